"""The client of a cluster."""

import json
import math
import re
import ssl
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Self
from urllib.parse import quote

from .answers import Account, Event, Fields
from .errors import InDoubt, Refused, Rejected, SyncpayError, Unavailable, Unproven
from .nodes import Nodes
from .operations import Operation
from .receipts import Receipt, verify_receipt

# Most operations and bytes in one request. nginx takes 1 MiB by default.
LIST_COUNT, LIST_BYTES = 1000, 1_000_000
# How long a node waits for an event. A node that hangs is left a little later.
WAIT_SECONDS = 5


def _segment(text: str) -> str:
    """Text as one part of a path. Dots too: httpx would resolve `..`."""
    return quote(text, safe="").replace(".", "%2E")


def _causes(causes: dict[str, str]) -> str:
    return "; ".join(f"{url}: {cause}" for url, cause in causes.items())


def _is_about(item: object, id: str) -> bool:
    """Whether something is a node's answer about the operation with this id."""
    if not isinstance(item, dict):
        return False
    named = item.get("transaction_id")
    if "http_status" in item and (named is None or not re.fullmatch(r"[!-~]{1,100}", id)):
        return True
    return named == id


class Client:
    """Sends each request to one node after the other, until there is a definite answer.

    `nodes`: one URL or several; the other members are found through them. `timeout`: seconds for
    one call, with all its tries. `key`: an API key or a token, or a function that returns one.
    `ca`: a file with the authorities of the nodes' certificates. `cert`: the files with this
    client's certificate and private key. Threads may share a client, and it may be used on both
    sides of a fork.
    """

    def __init__(
        self,
        nodes: str | Sequence[str],
        *,
        timeout: float = 10,
        key: str | Callable[[], str] | None = None,
        ca: str | None = None,
        cert: tuple[str, str] | None = None,
    ) -> None:
        tls = ssl.create_default_context(cafile=ca)
        if cert:
            tls.load_cert_chain(*cert)
        self._nodes = Nodes([nodes] if isinstance(nodes, str) else nodes, key, tls)
        self._timeout = timeout

    def close(self) -> None:
        """Closes all connections."""
        self._nodes.http.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(self, operation: Operation) -> Event:
        """Applies an operation once. Raises Rejected, Refused, InDoubt or Unavailable."""
        [outcome] = self.send_all([operation])
        if isinstance(outcome, SyncpayError):
            raise outcome
        return outcome

    def send_all(self, operations: Iterable[Operation]) -> list[Event | SyncpayError]:
        """Applies independent operations, and returns the outcome or the error of each.

        They are applied in order, unless a failure makes it send some of them again: use a group
        for those that need each other. The time limit holds for each request, of up to a thousand.
        """
        lines = [(op.id, json.dumps(op.fields | {"transaction_id": op.id})) for op in operations]
        outcomes: list[Event | SyncpayError] = []
        while len(outcomes) < len(lines):
            part: list[tuple[str, str]] = []
            size = 0
            for line in lines[len(outcomes) : len(outcomes) + LIST_COUNT]:
                size += len(line[1]) + 1
                if part and size > LIST_BYTES:
                    break
                part.append(line)
            decided, failure = self._send(part, set())
            outcomes += decided
            if failure:
                # Later ones would fail in the same way, each after its own time.
                outcomes += [failure] * (len(lines) - len(outcomes))
        return outcomes

    def _send(
        self, lines: list[tuple[str, str]], in_doubt: set[str]
    ) -> tuple[list[Event | SyncpayError], SyncpayError | None]:
        """The outcomes, and the failure that later operations would meet too.

        `in_doubt` has the ids that a try may have recorded.
        """
        outcomes: dict[int, Event | SyncpayError] = {}
        causes: dict[str, str] = {}
        open_places = list(range(len(lines)))

        def request() -> Fields:
            body = "[" + ",".join(lines[place][1] for place in open_places) + "]"
            return {"method": "POST", "path": "/v1/operations", "content": body}

        failure: SyncpayError | None
        cause: SyncpayError
        try:
            for url, reply in self._nodes.tries(self._timeout, request):
                reply.raise_refusal()
                ids = [lines[place][0] for place in open_places]
                items = reply.body if isinstance(reply.body, list) else []
                causes[url] = reply.cause
                if reply.status == 200 and not (
                    len(items) == len(ids) and all(map(_is_about, items, ids))
                ):
                    items, reply.may_have_recorded = [], True
                    causes[url] = "the answer is about other operations"
                if reply.may_have_recorded:
                    in_doubt.update(ids)
                for place, id, item in zip(open_places, ids, items, strict=False):
                    status = item.get("http_status")
                    if status is None:
                        event = Event.read(item)
                        outcomes[place] = event if event.is_applied else Rejected(event)
                    elif status >= 500:
                        causes[url] = f"{item['error']} ({item['code']})"
                        if status == 500 or item["code"] == "outcome_unknown":
                            in_doubt.add(id)
                    elif id in in_doubt and status != 422:
                        # This says nothing of the earlier try.
                        outcomes[place] = InDoubt(id, item["error"])
                    else:
                        outcomes[place] = Refused(status, item["code"], item["error"])
                open_places = [place for place in open_places if place not in outcomes]
                if not open_places:
                    return [outcomes[place] for place in range(len(lines))], None
            failure = cause = Unavailable(_causes(causes))
        except Refused as refusal:
            # One operation may spoil a list's JSON, and a node or a proxy may take shorter ones.
            failure = None if refusal.status in (400, 413) else refusal
            cause = refusal
        if failure is None and (half := len(open_places) // 2):
            for places in open_places[:half], open_places[half:]:
                if failure is None:
                    decided, failure = self._send([lines[place] for place in places], in_doubt)
                    outcomes.update(zip(places, decided, strict=True))
        for place in open_places:
            id, error = lines[place][0], failure or cause
            outcomes.setdefault(place, InDoubt(id, str(error)) if id in in_doubt else error)
        return [outcomes[place] for place in range(len(lines))], failure

    def get(self, path: str, **parameters: str | int | None) -> Any:
        """Reads any route from any node. JSON numbers with a point are Decimals.

        An answer in another format is a str, or bytes if it is no text.
        """
        query = {name: value for name, value in parameters.items() if value is not None}
        request = {"method": "GET", "path": path, "params": query or None}
        causes: dict[str, str] = {}
        for url, reply in self._nodes.tries(
            self._timeout, lambda: request, float(query.get("wait", 0))
        ):
            if reply.status == 200:
                return reply.body
            reply.raise_refusal()
            causes[url] = reply.cause
        raise Unavailable(_causes(causes))

    def _find(self, path: str, absence: str, **parameters: str | None) -> Any:
        try:
            return self.get(path, **parameters)
        except Refused as refusal:
            if refusal.code != absence:
                raise
            return None

    def account(self, name: str, currency: str | None = None) -> Account | None:
        """An account as it is now; None if it does not exist."""
        found = self._find("/v1/accounts/" + _segment(name), "unknown_account", currency=currency)
        return Account.read(found) if found else None

    def operation(self, id: str) -> Event | None:
        """The outcome of an operation, also if it was rejected; None if the id is unknown."""
        found = self._find("/v1/operations/" + _segment(id), "transaction_unknown")
        if found and not _is_about(found, id):
            raise Unavailable("the answer is about another operation")
        return Event.read(found) if found else None

    def events(
        self,
        after: int = 0,
        *,
        prefix: str | None = None,
        types: Sequence[str] = (),
        follow: bool = True,
    ) -> Iterator[Event]:
        """The events after a sequence, in order and each once, whichever nodes fail meanwhile.

        With `follow` it waits for new ones; without, it ends with those that exist when it begins.
        To go on after an error or a restart, pass the `sequence` of the last event.
        """
        wanted = types if isinstance(types, str) else ",".join(types)
        end = math.inf if follow else self.get("/v1/events", after="end", prefix=prefix)["next"]
        while True:
            page = self.get(
                "/v1/events", after=after, prefix=prefix, type=wanted or None,
                wait=WAIT_SECONDS if follow else 0,
            )  # fmt: skip
            yield from (one for one in map(Event.read, page["events"]) if one.sequence <= end)
            if page["next"] >= end:
                return
            after = page["next"]

    def trust_policy(self) -> str:
        """The public keys whose signatures count. Save them when you trust the nodes."""
        return str(self.get("/v1/trust-policy"))

    def receipt(self, id: str, policy: str, *, any_outcome: bool = False) -> Receipt:
        """The proof that an operation was applied, verified under a trust policy.

        With `any_outcome`, a rejected operation has one too.
        """
        name = _segment(id)
        text = self.get(f"/v1/receipts/{name}" if any_outcome else f"/v1/payments/{name}/receipt")
        receipt = verify_receipt(text, policy, any_outcome=any_outcome)
        if receipt.transaction_id != id:
            raise Unproven("the receipt is of another operation")
        return receipt
