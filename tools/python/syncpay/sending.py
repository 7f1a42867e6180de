"""Sends lists of operations until each has a definite outcome."""

import contextlib
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from . import classifier
from .answers import Event
from .attempts import Call, Message, Reply, T
from .errors import InDoubt, Refused, Rejected, SyncpayError, Unavailable
from .nodes import Nodes
from .operations import Operation
from .values import UNREADABLE, Fields

# Most operations and bytes in one request. nginx takes 1 MiB by default.
LIST_COUNT, LIST_BYTES = 1000, 1_000_000
# A node refuses all operations of a request if one needs a feature level that the log lacks.
NOT_UPGRADED = "cluster_not_upgraded"

Outcomes = list[Event | SyncpayError]


@dataclass
class Line:
    """An operation as it is sent, and what its tries have shown."""

    id: str
    type: str
    json: str
    outcome: Event | SyncpayError | None = None
    is_in_doubt: bool = False
    # Whether it is in a shared attempt whose reply has not been recorded yet.
    is_under_way: bool = False

    def end(self, error: SyncpayError) -> Event | SyncpayError:
        """Decides it, if it is still open, with an error that says nothing of earlier tries."""
        if self.outcome is None and (self.is_in_doubt or self.is_under_way):
            self.outcome = InDoubt(self.id, str(error))
            self.outcome.__cause__ = error.__cause__
        self.outcome = self.outcome or error
        return self.outcome


def is_about(item: object, id: str) -> bool:
    """Whether something is a node's answer about the operation with this id."""
    if not isinstance(item, dict):
        return False
    named = item.get("transaction_id")
    # A node does not repeat an id that it cannot read.
    is_unnamed = named is None and item.get("http_status") == 400
    if "http_status" in item and (is_unnamed or not re.fullmatch(r"[!-~]{1,100}", id)):
        return True
    return named == id


def as_line(operation: Operation) -> Line:
    return Line(operation.id, operation.fields.get("type", ""), operation.to_json())


def request_for(lines: Iterable[Line], query: str = "") -> Message:
    body = "[" + ",".join([line.json for line in lines]) + "]"
    return Message("/v1/operations" + query, body.encode())


def items_about(
    reply: Reply, lines: list[Line], read: Callable[[Fields], T]
) -> list[T | Refused]:
    """The answers about these operations; none unless all can be read, and are about these."""
    if reply.status != 200:
        return []
    items, ids = reply.body, [line.id for line in lines]
    with contextlib.suppress(*UNREADABLE):
        if isinstance(items, list) and len(items) == len(ids) and all(map(is_about, items, ids)):
            return [
                Refused(int(item["http_status"]), item["code"], item["error"], item)
                if "http_status" in item
                else read({"type": line.type} | item)  # An answer without entries has no type.
                for item, line in zip(items, lines, strict=True)
            ]
    reply.cause, reply.may_have_recorded = "the response does not match the request", True
    return []


def send_all(
    nodes: Nodes, seconds: float, operations: Iterable[Operation], entries: bool = True
) -> Call[Outcomes]:
    return (yield from send_lines(nodes, seconds, list(map(as_line, operations)), entries))


def send_lines(
    nodes: Nodes, seconds: float, lines: list[Line], entries: bool = True
) -> Call[Outcomes]:
    failure: SyncpayError = Unavailable()
    try:
        for part in _parts(lines):
            yield from _send(nodes, seconds, part, entries)
    except Exception as error:
        if isinstance(error, Refused | Unavailable):
            failure = error
        elif any(line.outcome or line.is_in_doubt for line in lines):
            # For example, the function for tokens has raised it. It must not hide what is known.
            failure = Unavailable(f"{type(error).__name__}: {error}")
            failure.__cause__ = error
        else:
            raise
    # Later ones would fail in the same way, each after its own time.
    return [line.end(failure) for line in lines]


def _parts(lines: list[Line]) -> Iterator[list[Line]]:
    part: list[Line] = []
    size = 0
    for line in lines:
        if len(part) == LIST_COUNT or part and size + len(line.json) + 1 > LIST_BYTES:
            yield part
            part, size = [], 0
        part.append(line)
        size += len(line.json) + 1
    if part:
        yield part


def _brief_event(item: Fields) -> Event:
    brief = (item[name] for name in ("sequence", "transaction_id", "type", "code", "duplicate"))
    sequence, id, type, code, is_duplicate = brief
    return Event(sequence, id, type, code, is_duplicate, None, (), item)


def events_about(reply: Reply, lines: list[Line], entries: bool = True) -> list[Event | Refused]:
    read: Callable[[Fields], Event] = Event.read if entries else _brief_event
    return items_about(reply, lines, read)


def record(reply: Reply, lines: list[Line], items: list[Event | Refused]) -> bool:
    """Notes what an attempt says about each of its operations.

    Returns False if one of them may be the reason why others have no outcome.
    """
    for line in lines:
        line.is_in_doubt |= reply.may_have_recorded
        line.is_under_way = False
    for line, item in zip(lines, items, strict=False):
        if line.outcome:
            continue
        if isinstance(item, Event):
            line.outcome = item if item.is_applied else Rejected(item)
        elif classifier.ends_doubt(item.code):
            line.outcome = item
        elif classifier.is_transient(item.status, item.code):
            reply.cause = str(item)
            line.is_in_doubt |= classifier.leaves_doubt(item.status, item.code)
        else:
            line.end(item)
    if reply.status == 200:
        codes = {item.code for item in items if isinstance(item, Refused)}
        return bool(items) and NOT_UPGRADED not in codes
    needs_upgrade = reply.status and reply.body["code"] == NOT_UPGRADED
    return not needs_upgrade and not classifier.may_depend_on_contents(reply.http_status)


def _send(nodes: Nodes, seconds: float, lines: list[Line], entries: bool) -> Call[None]:
    """Gives each line its outcome, or raises the failure that later operations would meet too."""

    def take(reply: Reply) -> bool:
        record(reply, lines, events_about(reply, lines, entries))
        lines[:] = [line for line in lines if line.outcome is None]
        return not lines

    query = "" if entries else "?entries=false"
    try:
        yield from nodes.ask(seconds, lambda: request_for(lines, query), take)
    except Refused as error:
        # One operation may spoil a list's JSON, and a node or a proxy may take shorter ones.
        if error.status not in (400, 413):
            raise
        if half := len(lines) // 2:
            yield from _send(nodes, seconds, lines[:half], entries)
            yield from _send(nodes, seconds, lines[half:], entries)
        else:
            lines[0].end(error)
