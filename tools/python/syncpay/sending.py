"""Sends lists of operations until each has a definite outcome."""

import contextlib
import json
import re
from collections.abc import Callable, Iterable
from typing import NamedTuple

from .answers import UNREADABLE, Event, Fields
from .errors import InDoubt, Refused, Rejected, SyncpayError, Unavailable
from .nodes import Nodes
from .operations import Operation
from .transport import Call, Reply, T

# Most operations and bytes in one request. nginx takes 1 MiB by default.
LIST_COUNT, LIST_BYTES = 1000, 1_000_000

Outcomes = list[Event | SyncpayError]


class Line(NamedTuple):
    """An operation as it is sent."""

    id: str
    type: str
    json: str


def is_about(item: object, id: str) -> bool:
    """Whether something is a node's answer about the operation with this id."""
    if not isinstance(item, dict):
        return False
    named = item.get("transaction_id")
    if "http_status" in item and (named is None or not re.fullmatch(r"[!-~]{1,100}", id)):
        return True
    return named == id


def as_line(operation: Operation) -> Line:
    fields = operation.fields | {"transaction_id": operation.id}
    return Line(operation.id, fields.get("type", ""), json.dumps(fields))


def request_for(lines: Iterable[Line], entries: bool = True) -> Fields:
    body = "[" + ",".join(line.json for line in lines) + "]"
    query = "" if entries else "?entries=false"
    return {"method": "POST", "path": "/v1/operations" + query, "content": body}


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
    reply.cause, reply.may_have_recorded = "the answer does not fit the request", True
    return []


def send_all(
    nodes: Nodes, seconds: float, operations: Iterable[Operation], entries: bool = True
) -> Call[Outcomes]:
    operations = list(operations)
    lines = list(map(as_line, operations))
    outcomes: Outcomes = []
    while len(outcomes) < len(lines):
        part: list[Line] = []
        size = 0
        for line in lines[len(outcomes) : len(outcomes) + LIST_COUNT]:
            size += len(line.json) + 1
            if part and size > LIST_BYTES:
                break
            part.append(line)
        decided, failure = yield from _send(nodes, seconds, part, entries, set())
        outcomes += decided
        if failure:
            # Later ones would fail in the same way, each after its own time.
            outcomes += [failure] * (len(lines) - len(outcomes))
    return outcomes


def _send(
    nodes: Nodes, seconds: float, lines: list[Line], entries: bool, in_doubt: set[str]
) -> Call[tuple[Outcomes, SyncpayError | None]]:
    """The outcomes, and the failure that later operations would meet too.

    `in_doubt` has the ids that a try may have recorded.
    """
    outcomes: dict[int, Event | SyncpayError] = {}
    open_lines = dict(enumerate(lines))

    def read(item: Fields) -> Event:
        if entries:
            return Event.read(item)
        brief = (item[name] for name in ("sequence", "transaction_id", "type", "code", "duplicate"))
        sequence, id, type, code, is_duplicate = brief
        return Event(sequence, id, type, code, is_duplicate, None, (), item)

    def request() -> Fields:
        return request_for(open_lines.values(), entries)

    def take(reply: Reply) -> bool:
        ids = [line.id for line in open_lines.values()]
        items = items_about(reply, list(open_lines.values()), read)
        if reply.may_have_recorded:
            in_doubt.update(ids)
        for place, id, item in zip(list(open_lines), ids, items, strict=False):
            if isinstance(item, Event):
                outcomes[place] = item if item.is_applied else Rejected(item)
            elif item.status >= 500:
                reply.cause = str(item)
                if item.status == 500 or item.code == "outcome_unknown":
                    in_doubt.add(id)
                continue
            elif id in in_doubt and item.status != 422:
                # This says nothing of the earlier try.
                outcomes[place] = InDoubt(id, str(item))
            else:
                outcomes[place] = item
            del open_lines[place]
        return not open_lines

    failure: SyncpayError | None = None
    try:
        yield from nodes.ask(seconds, request, take)
    except (Refused, Unavailable) as error:
        # One operation may spoil a list's JSON, and a node or a proxy may take shorter ones.
        if not (isinstance(error, Refused) and error.status in (400, 413)):
            failure = error
        places, half = list(open_lines), len(open_lines) // 2
        for part in places[:half], places[half:]:
            if half and failure is None:
                rest = [lines[place] for place in part]
                decided, failure = yield from _send(nodes, seconds, rest, entries, in_doubt)
                outcomes.update(zip(part, decided, strict=True))
        cause = failure or error
        for place, (id, _, _) in open_lines.items():
            outcomes.setdefault(place, InDoubt(id, str(cause)) if id in in_doubt else cause)
    return [outcomes[place] for place in range(len(lines))], failure
