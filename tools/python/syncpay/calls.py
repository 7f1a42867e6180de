"""What both clients can do. Nothing here waits: see transport.py."""

import math
from collections.abc import Callable, Iterable, Sequence
from datetime import date, datetime
from typing import Any, Literal
from urllib.parse import quote

from . import sending
from .answers import Account, Entry, Event, Fields, Sums, Trial
from .errors import Refused, SyncpayError, Unavailable, Unproven
from .nodes import Nodes
from .operations import Operation
from .receipts import Receipt, verify_receipt
from .reports import BalanceRange, Branch, Currency, Hold, Statement, Total
from .transport import Call, Listing, Reply, T

# How long a node waits for an event. A node that hangs is left a little later.
WAIT_SECONDS = 5
PAGE_COUNT = 1000

Time = datetime | date | str


def _segment(text: str) -> str:
    """Text as one part of a path. Dots too: httpx would resolve `..`."""
    return quote(text, safe="").replace(".", "%2E")


def _time(time: Time | None) -> str | None:
    if isinstance(time, datetime) and time.utcoffset() is None:
        raise ValueError("a datetime needs a time zone")
    return time.isoformat() if isinstance(time, date) else time


class Calls:
    def __init__(self, nodes: Nodes, timeout: float) -> None:
        self._nodes, self._timeout = nodes, timeout

    def send(self, operation: Operation) -> Call[Event]:
        """Applies an operation once. Raises Rejected, Refused, InDoubt or Unavailable."""
        [outcome] = yield from self.send_all([operation])
        if isinstance(outcome, SyncpayError):
            raise outcome
        return outcome

    def send_all(self, operations: Iterable[Operation]) -> Call[list[Event | SyncpayError]]:
        """Applies independent operations, and returns the outcome or the error of each.

        They are applied in order, unless a failure makes it send some of them again: use a group
        for those that need each other. The time limit holds for each request, of up to a thousand.
        """
        return sending.send_all(self._nodes, self._timeout, operations)

    def dry_run(self, operation: Operation) -> Call[Trial]:
        """What `send` would do now. Nothing is logged, and a rejection is no error."""
        [trial] = yield from self.dry_run_all([operation])
        if isinstance(trial, Refused):
            raise trial
        return trial

    def dry_run_all(self, operations: Iterable[Operation]) -> Call[list[Trial | Refused]]:
        """The same for operations that are applied in order. They must fit into one request."""
        lines = list(map(sending.as_line, operations))
        request = sending.request_for(lines) | {"params": {"dry_run": "true"}}

        def is_final(reply: Reply) -> bool:
            items = sending.items_about(reply, [id for id, _ in lines])
            for item in items:
                if item.get("http_status", 200) >= 500:
                    reply.cause = f"{item['error']} ({item['code']})"
            return bool(items) and not reply.cause

        if not lines:
            return []
        reply = yield from self._nodes.ask(self._timeout, lambda: request, is_final)
        return [
            Refused(item["http_status"], item["code"], item["error"], item)
            if "http_status" in item
            else Trial.read(item)
            for item in reply.body
        ]

    def get(self, /, path: str, **parameters: str | int | None) -> Call[Any]:
        """Reads any route from any node. JSON numbers with a point are Decimals.

        An answer in another format is a str, or bytes if it is no text.
        """
        query = {name: value for name, value in parameters.items() if value is not None}
        request = {"method": "GET", "path": path, "params": query or None}
        wait = float(query.get("wait", 0))
        reply = yield from self._nodes.ask(
            self._timeout, lambda: request, lambda reply: reply.status == 200, wait
        )
        return reply.body

    def _get(self, path: str, query: Fields) -> Call[Any]:
        """Without a currency in `query`, an account that has only one is taken in that."""
        try:
            return (yield from self.get(path, **query))
        except Refused as refusal:
            currencies = refusal.fields.get("currencies", [])
            if query.get("currency") or len(currencies) != 1:
                raise
        query["currency"] = currencies[0]
        return (yield from self.get(path, **query))

    def _find(self, path: str, absence: str, **query: str | int | None) -> Call[Any]:
        try:
            return (yield from self._get(path, query))
        except Refused as refusal:
            is_ambiguous = refusal.fields.get("currencies") and not query.get("currency")
            if refusal.code != absence or is_ambiguous:
                raise
            return None

    def _pages(self, path: str, read: Callable[[Fields], T], **query: str | None) -> Listing[T]:
        asked: Fields = {**query, "limit": PAGE_COUNT, "cursor": None}
        while True:
            page = yield from self._get(path, asked)
            yield list(map(read, page[path.rsplit("/", 1)[1]]))
            asked["cursor"] = page["next_cursor"]
            if not asked["cursor"]:
                return

    def account(self, name: str, currency: str | None = None) -> Call[Account | None]:
        """An account as it is now; None if it does not exist.

        Here and in the other reads of an account, no currency means USD, or else its only one.
        """
        path = "/v1/accounts/" + _segment(name)
        found = yield from self._find(path, "unknown_account", currency=currency)
        return Account.read(found) if found else None

    def sums_after(self, name: str, sequence: int, currency: str | None = None) -> Call[Sums]:
        """The sums of an account after an event."""
        query = {"currency": currency, "at_sequence": sequence}
        return Sums.read((yield from self._get("/v1/accounts/" + _segment(name), query)))

    def balance_at(self, name: str, time: Time, currency: str | None = None) -> Call[BalanceRange]:
        """The balance of an account at a time, as far as the error bounds of the stamps say."""
        query = {"currency": currency, "at": _time(time)}
        return BalanceRange.read((yield from self._get("/v1/accounts/" + _segment(name), query)))

    def accounts(self, prefix: str | None = None, currency: str | None = None) -> Listing[Account]:
        """The accounts in the order of their names."""
        return self._pages("/v1/accounts", Account.read, prefix=prefix, currency=currency)

    def entries(
        self,
        name: str,
        currency: str | None = None,
        *,
        start: Time | None = None,
        end: Time | None = None,
        reference: str | None = None,
        order: Literal["asc", "desc"] = "asc",
    ) -> Listing[Entry]:
        """The entries of an account."""
        return self._pages(
            f"/v1/accounts/{_segment(name)}/entries", Entry.read, currency=currency,
            reference=reference, order=order, **{"from": _time(start), "to": _time(end)},
        )  # fmt: skip

    def statement(
        self, name: str, start: Time, end: Time, currency: str | None = None
    ) -> Call[Statement]:
        """The statement of an account for the period from `start` to before `end`."""
        query = {"currency": currency, "from": _time(start), "to": _time(end)}
        path = f"/v1/accounts/{_segment(name)}/statement"
        return Statement.read((yield from self._get(path, query)))

    def totals(self, prefix: str | None = None) -> Call[list[Total]]:
        """The sums of the accounts with a prefix, for each currency."""
        return list(map(Total.read, (yield from self.get("/v1/totals", prefix=prefix))["totals"]))

    def branches(self, prefix: str | None = None) -> Listing[Branch]:
        """The names that continue a prefix up to the next `/`, with their totals."""
        return self._pages("/v1/branches", Branch.read, prefix=prefix)

    def currencies(self) -> Call[list[Currency]]:
        """The currencies of ISO 4217, and the defined ones."""
        return list(map(Currency.read, (yield from self.get("/v1/currencies"))["currencies"]))

    def hold(self, id: str, member: int | None = None) -> Call[Hold | None]:
        """A hold as it is now, also after its end; None if there is none."""
        found = yield from self._find("/v1/holds/" + _segment(id), "hold_unknown", member=member)
        return Hold.read(found) if found else None

    def holds(self, account: str | None = None, currency: str | None = None) -> Listing[Hold]:
        """The open holds."""
        return self._pages("/v1/holds", Hold.read, account=account, currency=currency)

    def operation(self, id: str) -> Call[Event | None]:
        """The outcome of an operation, also if it was rejected; None if the id is unknown."""
        found = yield from self._find("/v1/operations/" + _segment(id), "transaction_unknown")
        if found and not sending.is_about(found, id):
            raise Unavailable("the answer is about another operation")
        return Event.read(found) if found else None

    def events(
        self,
        after: int = 0,
        *,
        prefix: str | None = None,
        types: Sequence[str] = (),
        follow: bool = True,
    ) -> Listing[Event]:
        """The events after a sequence, in order and each once, whichever nodes fail meanwhile.

        With `follow` it waits for new ones; without, it ends with those that exist when it begins.
        To go on after an error or a restart, pass the `sequence` of the last event.
        """
        wanted = types if isinstance(types, str) else ",".join(types)
        end = math.inf
        if not follow:
            end = (yield from self.get("/v1/events", after="end", prefix=prefix))["next"]
        while True:
            page = yield from self.get(
                "/v1/events", after=after, prefix=prefix, type=wanted or None,
                wait=WAIT_SECONDS if follow else 0,
            )  # fmt: skip
            yield [one for one in map(Event.read, page["events"]) if one.sequence <= end]
            if page["next"] >= end:
                return
            after = page["next"]

    def trust_policy(self) -> Call[str]:
        """The public keys whose signatures count. Save them when you trust the nodes."""
        return str((yield from self.get("/v1/trust-policy")))

    def receipt(self, id: str, policy: str, *, any_outcome: bool = False) -> Call[Receipt]:
        """The proof that an operation was applied, verified under a trust policy.

        With `any_outcome`, a rejected operation has one too.
        """
        name = _segment(id)
        path = f"/v1/receipts/{name}" if any_outcome else f"/v1/payments/{name}/receipt"
        text = yield from self.get(path)
        receipt = verify_receipt(text, policy, any_outcome=any_outcome)
        if receipt.transaction_id != id:
            raise Unproven("the receipt is of another operation")
        return receipt
