"""What both clients can do. Nothing here waits: see transport.py."""

import contextlib
import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Literal, NamedTuple
from urllib.parse import quote

from . import sending
from .addresses import target_of
from .answers import Account, Entry, Event, Sums, Trial
from .attempts import Call, Listing, Message, Reply, T
from .errors import Refused, SyncpayError, Unproven
from .nodes import Nodes
from .operations import Amount, Day, Operation, _exact, day_text
from .receipts import Receipt, verify_receipt
from .reports import (
    BalanceRange,
    Branch,
    Currency,
    Hold,
    Movement,
    Movements,
    Statement,
    Total,
    TrialBalance,
    TrialBalanceRow,
)
from .values import UNREADABLE, Fields, exact

# How long a node waits for an event. A node that hangs is left a little later.
WAIT_SECONDS = 5
PAGE_COUNT = 1000

Time = datetime | date | str


def _having(part: str, text: object) -> str:
    if not isinstance(text, str) or part not in text:
        raise ValueError("the text has another form")
    return text


def _segment(text: str) -> str:
    """Text as one part of a path. Dots too, because `..` would be resolved."""
    return quote(text, safe="").replace(".", "%2E")


def _time(time: Time | None) -> str | None:
    if isinstance(time, datetime) and time.utcoffset() is None:
        raise ValueError("a datetime needs a time zone")
    return time.isoformat() if isinstance(time, date) else time


def _pairs(metadata: Mapping[str, str] | None) -> dict[str, str]:
    if not all(isinstance(value, str) for value in (metadata or {}).values()):
        raise TypeError("the values of metadata are strings")
    return {"metadata." + key: value for key, value in (metadata or {}).items()}


def _all(name: str, read: Callable[[Fields], T]) -> Callable[[Fields], list[T]]:
    return lambda body: list(map(read, body[name]))


def _about(id: str, read: Callable[[Fields], T]) -> Callable[[Fields], T]:
    def checked(body: Fields) -> T:
        if body["transaction_id"] != id:
            raise ValueError("the response is about another operation")
        return read(body)

    return checked


class _Page(NamedTuple):
    """A page of the feed."""

    events: list[Event]
    next: int
    position: str
    rights: dict[str, list[str]]

    @classmethod
    def read(cls, body: Fields) -> "_Page":
        pairs = zip(body["events"], body["positions"], strict=True)
        events = [Event.read(*pair) for pair in pairs]
        return cls(events, int(body["next"]), str(body["position"]), dict(body["rights"]))

    def covers(self, rights: dict[str, list[str]]) -> bool:
        return all(
            prefix.startswith(tuple(self.rights[kind]))
            for kind, prefixes in rights.items()
            for prefix in prefixes
        )


class Calls:
    def __init__(self, nodes: Nodes, timeout: float) -> None:
        self._nodes, self._timeout = nodes, timeout

    def send(self, operation: Operation) -> Call[Event]:
        [outcome] = yield from self.send_all([operation])
        if isinstance(outcome, SyncpayError):
            raise outcome
        return outcome

    def send_all(
        self, operations: Iterable[Operation], *, entries: bool = True
    ) -> Call[list[Event | SyncpayError]]:
        """Applies independent operations, and returns the outcome or the error of each.

        They are applied in order, unless a failure makes it send some of them again: use a group
        for those that need each other. The time limit holds for each request, of up to a thousand.
        Without `entries` it is faster, and an event has no entries, amount or sentence.
        """
        return sending.send_all(self._nodes, self._timeout, operations, entries)

    def dry_run(self, operation: Operation) -> Call[Trial]:
        """What `send` would do now. Nothing is logged, and a rejection is no error."""
        [trial] = yield from self.dry_run_all([operation])
        if isinstance(trial, Refused):
            raise trial
        return trial

    def dry_run_all(self, operations: Iterable[Operation]) -> Call[list[Trial | Refused]]:
        """The same for operations that are applied in order. They must fit into one request."""
        lines = list(map(sending.as_line, operations))
        request = sending.request_for(lines, "?dry_run=true")

        trials: list[Trial | Refused] = []

        def is_final(reply: Reply) -> bool:
            trials[:] = sending.items_about(reply, lines, Trial.read)
            for trial in trials:
                if isinstance(trial, Refused) and trial.status >= 500:
                    reply.cause = str(trial)
            return bool(trials) and not reply.cause

        if lines:
            yield from self._nodes.ask(self._timeout, lambda: request, is_final)
        return trials

    def get(self, /, path: str, **parameters: str | int | None) -> Call[Any]:
        """Reads any route from any node. JSON numbers with a point are Decimals.

        An answer in another format is a str, or bytes if it is no text.
        """
        return self._read(path, parameters, lambda body: body)

    def _read(self, path: str, query: Fields, read: Callable[[Any], T]) -> Call[T]:
        """An answer that `read` does not understand counts as none."""
        given = {name: value for name, value in query.items() if value is not None}
        request = Message(target_of(path, given))
        values: list[T] = []

        def is_final(reply: Reply) -> bool:
            if reply.status == 200:
                reply.cause = "the response does not match the request"
                with contextlib.suppress(*UNREADABLE):
                    values.append(read(reply.body))
            return bool(values)

        wait, is_feed = float(given.get("wait", 0)), path == "/v1/events"
        yield from self._nodes.ask(self._timeout, lambda: request, is_final, wait, is_feed)
        return values[0]

    def _get(self, path: str, query: Fields, read: Callable[[Fields], T]) -> Call[T]:
        """Without a currency in `query`, an account that has only one is taken in that."""
        try:
            return (yield from self._read(path, query, read))
        except Refused as refusal:
            currencies = refusal.fields.get("currencies", [])
            if query.get("currency") or not currencies:
                raise
            if len(currencies) > 1:
                message = refusal.fields["error"]
                raise Refused(404, "currency_ambiguous", message, refusal.fields) from None
        query["currency"] = currencies[0]
        return (yield from self._read(path, query, read))

    def _find(
        self, path: str, query: Fields, absence: str, read: Callable[[Fields], T]
    ) -> Call[T | None]:
        try:
            return (yield from self._get(path, query, read))
        except Refused as refusal:
            if refusal.code != absence:
                raise
            return None

    def _pages(self, path: str, read: Callable[[Fields], T], **query: object) -> Listing[T]:
        asked: Fields = {**query, "limit": PAGE_COUNT, "cursor": None}
        items = _all(path.rsplit("/", 1)[1], read)
        while True:
            found, asked["cursor"] = yield from self._get(
                path, asked, lambda page: (items(page), page["next_cursor"])
            )
            yield found
            if not asked["cursor"]:
                return

    def account(self, name: str, currency: str | None = None) -> Call[Account | None]:
        """An account as it is now; None if it does not exist.

        Here and in the other reads of an account, no currency means USD, or else its only one.
        """
        path = "/v1/accounts/" + _segment(name)
        return self._find(path, {"currency": currency}, "unknown_account", Account.read)

    def sums_after(self, name: str, sequence: int, currency: str | None = None) -> Call[Sums]:
        """The sums of an account after an event."""
        query = {"currency": currency, "at_sequence": sequence}
        return self._get("/v1/accounts/" + _segment(name), query, Sums.read)

    def balance_at(self, name: str, time: Time, currency: str | None = None) -> Call[BalanceRange]:
        """The balance of an account at a time, as far as the error bounds of the stamps say."""
        query = {"currency": currency, "at": _time(time)}
        return self._get("/v1/accounts/" + _segment(name), query, BalanceRange.read)

    def accounts(
        self,
        prefix: str | None = None,
        currency: str | None = None,
        *,
        pattern: str | None = None,
        names: Iterable[str] | None = None,
        metadata: Mapping[str, str] | None = None,
        state: Literal["open", "frozen", "closed", "receive_only"] | None = None,
        balance_min: Amount | None = None,
        balance_max: Amount | None = None,
    ) -> Listing[Account]:
        """The accounts that pass all given filters, in the order of their names.

        In a `pattern` such as `customers/*/promo`, a `*` stands for one part of a name. Up to 100
        `names` are read at one moment, and unknown ones are left out. The bounds of the balance are
        inclusive, and need a currency.
        """
        if isinstance(names, str):
            raise TypeError("names is a list of names, not one name")
        listed = None if names is None else list(names)
        if listed == []:
            return
        yield from self._pages(
            "/v1/accounts", Account.read, prefix=prefix, currency=currency, state=state,
            pattern=pattern, account=listed,
            balance_min=_exact(balance_min), balance_max=_exact(balance_max), **_pairs(metadata),
        )  # fmt: skip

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
        """The statement of an account from `start` to before `end`. Days are those of the books."""
        query = {"currency": currency, "from": _time(start), "to": _time(end)}
        path = f"/v1/accounts/{_segment(name)}/statement"
        return self._get(path, query, Statement.read)

    def balance_on(self, name: str, day: Day, currency: str | None = None) -> Call[Decimal]:
        """The balance from the operations that are dated up to and including a day."""
        query = {"currency": currency, "on": day_text(day)}
        path = "/v1/accounts/" + _segment(name)
        return self._get(path, query, lambda body: exact(body["balance"]))

    def statement_by_dates(
        self, name: str, start: Day, end: Day, currency: str | None = None
    ) -> Call[Statement]:
        """The statement of an account from the day `start` to before the day `end`."""
        days = {"from": day_text(start), "to": day_text(end)}
        query = {"currency": currency, "dates": "value", **days}
        return self._get(f"/v1/accounts/{_segment(name)}/statement", query, Statement.read)

    def movements(
        self,
        name: str,
        first: Day | None = None,
        last: Day | None = None,
        currency: str | None = None,
    ) -> Call[Movements]:
        """The entries of an account that moved money in a period, by date. Both days count."""
        query: Fields = {"account": name, "currency": currency, "limit": PAGE_COUNT}
        query |= {"from": first and day_text(first), "through": last and day_text(last)}
        found: list[Movement] = []
        while True:
            page, query["cursor"] = yield from self._get(
                "/v1/movements", query, lambda one: (Movements.read(one), one["next_cursor"])
            )
            found += page.movements
            if not query["cursor"]:
                return replace(page, movements=tuple(found))

    def trial_balance(
        self,
        first: Day | None = None,
        last: Day | None = None,
        *,
        prefix: str | None = None,
        pattern: str | None = None,
        depth: int | None = None,
        currency: str | None = None,
    ) -> Call[TrialBalance]:
        """Both days count. With `depth`, accounts are added up by so many parts of their names."""
        query: Fields = {"prefix": prefix, "pattern": pattern, "depth": depth, "currency": currency}
        query |= {"from": first and day_text(first), "through": last and day_text(last)}
        query["limit"] = PAGE_COUNT
        rows: list[TrialBalanceRow] = []
        while True:
            page, query["cursor"] = yield from self._read(
                "/v1/trial-balance", query, lambda one: (TrialBalance.read(one), one["next_cursor"])
            )
            rows += page.rows
            if not query["cursor"]:
                return replace(page, rows=tuple(rows))

    def closed_through(self) -> Call[date | None]:
        """The last day that is closed; None if none is."""

        def read(body: Fields) -> date | None:
            day = body["closed_through"]
            return date.fromisoformat(day) if day else None

        return self._read("/v1/periods", {}, read)

    def totals(self, prefix: str | None = None, *, pattern: str | None = None) -> Call[list[Total]]:
        """The sums of the accounts with a prefix or a pattern, for each currency."""
        query = {"prefix": prefix, "pattern": pattern}
        return self._read("/v1/totals", query, _all("totals", Total.read))

    def branches(self, prefix: str | None = None) -> Listing[Branch]:
        """The names that continue a prefix up to the next `/`, with their totals."""
        return self._pages("/v1/branches", Branch.read, prefix=prefix)

    def currencies(self) -> Call[list[Currency]]:
        """The currencies of ISO 4217, and the defined ones."""
        return self._read("/v1/currencies", {}, _all("currencies", Currency.read))

    def hold(self, id: str, member: int | None = None) -> Call[Hold | None]:
        """A hold as it is now, also after its end; None if there is none."""
        path = "/v1/holds/" + _segment(id)
        return self._find(path, {"member": member}, "hold_unknown", _about(id, Hold.read))

    def holds(self, account: str | None = None, currency: str | None = None) -> Listing[Hold]:
        """The open holds."""
        return self._pages("/v1/holds", Hold.read, account=account, currency=currency)

    def operation(self, id: str) -> Call[Event | None]:
        """The outcome of an operation, also if it was rejected; None if the id is unknown."""
        path = "/v1/operations/" + _segment(id)
        return self._find(path, {}, "transaction_unknown", _about(id, Event.read))

    def operations(
        self,
        *,
        reference: str | None = None,
        metadata: Mapping[str, str] | None = None,
        original: str | None = None,
        account: str | None = None,
        currency: str | None = None,
        types: Sequence[str] = (),
        status: Literal["applied", "rejected"] | None = None,
        start: Time | None = None,
        end: Time | None = None,
        order: Literal["asc", "desc"] = "desc",
        includes: Sequence[str] = (),
        value_date_from: Day | None = None,
        value_date_through: Day | None = None,
        only_forced: bool = False,
        prefix: str | None = None,
        amount: Amount | None = None,
    ) -> Listing[Event]:
        """The logged operations that pass all given filters, also rejected ones.

        Texts match exactly. A group matches by its members too, and an applied capture, void or
        refund by the texts of its hold or payment. `original` is the id of that hold or payment.
        `includes` is like `types`, and also matches members. Both value dates are inclusive.
        `prefix` selects accounts and must end in "/". `amount` needs a currency.
        """
        included = includes if isinstance(includes, str) else ",".join(includes)
        wanted = types if isinstance(types, str) else ",".join(types)
        return self._pages(
            "/v1/operations", Event.read, reference=reference, original=original, account=account,
            currency=currency, type=wanted or None, status=status, order=order,
            prefix=prefix, amount=_exact(amount),
            includes=included or None, force="true" if only_forced else None,
            value_date_from=day_text(value_date_from) if value_date_from else None,
            value_date_through=day_text(value_date_through) if value_date_through else None,
            **{"from": _time(start), "to": _time(end)}, **_pairs(metadata),
        )  # fmt: skip

    def events(
        self,
        after: int | str = 0,
        *,
        prefix: str | None = None,
        types: Sequence[str] = (),
        follow: bool = True,
    ) -> Listing[Event]:
        """The events after a position or sequence, in order and each once, whichever nodes fail.

        With `follow` it waits for new ones; without, it ends with those that exist when it begins.
        To go on after an error or a restart, pass the `position` of the last event. That is refused
        if the cluster has another history up to there: it is another one, or was restored from an
        earlier backup. "end" begins with what happens after the first event is asked for.
        """
        wanted = types if isinstance(types, str) else ",".join(types)
        query = {"prefix": prefix, "type": wanted or None, "wait": WAIT_SECONDS if follow else 0}
        end, position = math.inf, str(after)
        rights: dict[str, list[str]] = {}
        # A request for the end that is sent again would pass what happens meanwhile.
        if not follow or position == "end":
            last = yield from self._read(
                "/v1/events", {"after": "end", "prefix": prefix}, _Page.read
            )
            end = end if follow else last.next
            position = last.position if position == "end" else position
        while True:
            page = yield from self._read("/v1/events", {"after": position, **query}, _Page.read)
            if not page.covers(rights):
                message = (
                    "The client's permissions were reduced, so it would miss events or entries"
                )
                raise Refused(403, "rights_changed", message)
            yield [one for one in page.events if one.sequence <= end]
            if page.next >= end:
                return
            position, rights = page.position, page.rights

    def trust_policy(self) -> Call[str]:
        """The public keys whose signatures count. Save them when you trust the nodes."""
        return self._read("/v1/trust-policy", {}, lambda text: _having("\nquorum ", text))

    def receipt(self, id: str, policy: str, *, any_outcome: bool = False) -> Call[Receipt]:
        """The proof that an operation was applied, verified under a trust policy.

        With `any_outcome`, a rejected operation has one too.
        """
        name = _segment(id)
        path = f"/v1/receipts/{name}" if any_outcome else f"/v1/payments/{name}/receipt"
        text = yield from self._read(path, {}, lambda text: _having("\n— ", text))
        receipt = verify_receipt(text, policy, any_outcome=any_outcome)
        if receipt.transaction_id != id:
            raise Unproven("the receipt is of another operation")
        return receipt
