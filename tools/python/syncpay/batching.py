"""Lets concurrent calls of `send` share a request. Nothing here waits: see batchers.py."""

import copy
import time
from collections.abc import Callable
from contextlib import AbstractContextManager

from .attempts import Call, Message, Reply
from .errors import Unavailable
from .nodes import Nodes
from .sending import Line, events_about, record, request_for

# While so many requests are under way, further calls wait, but at most so long.
UNDER_WAY_COUNT, WAIT_SECONDS = 2, 0.01
# The most operations and bytes in a shared request.
BATCH_COUNT, BATCH_BYTES = 100, 16_000
# A node treats the whole request differently if it has one of these.
UNSHARED_TYPES = "annotate", "close_period", "define_currency"


def may_share(line: Line) -> bool:
    # The JSON is ASCII, so its length is its size.
    return line.type not in UNSHARED_TYPES and len(line.json) + len("[]") <= BATCH_BYTES


class Caller:
    """One call. `wake` tells it that its state has changed."""

    def __init__(self, line: Line, deadline: float, wake: Callable[[], None]) -> None:
        self.line = line
        self.deadline = deadline
        self.wake = wake
        # Whether its batch may still send its operation. If a caller is dismissed without an
        # outcome, it sends the operation alone.
        self.is_present = True

    def dismiss(self, cause: str | None = None) -> None:
        """Takes it out of its batch. With a cause, its call ends."""
        if cause is not None:
            self.line.end(Unavailable(cause))
        self.is_present = False
        self.wake()


class Batch:
    """The calls of one request.

    They have begun within WAIT_SECONDS, so the last one's deadline serves them all.
    """

    def __init__(self, deadline: float) -> None:
        self.callers: list[Caller] = []
        self.deadline = deadline
        self.byte_count = len("[")
        self.due = time.monotonic() + WAIT_SECONDS

    @property
    def present(self) -> list[Caller]:
        return [caller for caller in self.callers if caller.is_present]

    def has_room(self, line: Line) -> bool:
        is_small = self.byte_count + len(line.json) + 1 <= BATCH_BYTES
        return is_small and len(self.callers) < BATCH_COUNT and time.monotonic() < self.due

    def add(self, caller: Caller) -> None:
        self.callers.append(caller)
        self.deadline = caller.deadline
        self.byte_count += len(caller.line.json) + 1

    def send(
        self, nodes: Nodes, lock: AbstractContextManager[object], until: Caller | None = None
    ) -> Call[None]:
        """Sends the operations until all callers are dismissed, or until that one is."""
        sent: list[Caller] = []
        with lock:
            # An earlier attempt has no reply if the thread that made it was interrupted.
            for caller in self.present:
                caller.line.is_in_doubt |= caller.line.is_under_way

        def request() -> Message:
            with lock:
                sent[:] = self.present
                for caller in sent:
                    caller.line.is_under_way = True
            if not sent:
                raise Unavailable("all calls have ended")
            return request_for(caller.line for caller in sent)

        def is_final(reply: Reply) -> bool:
            lines = [caller.line for caller in sent]
            # Reading takes long, and threads that queue up behind a lock cost a switch each.
            items = events_about(reply, lines)
            with lock:
                may_stay_together = record(reply, lines, items)
                for caller in sent:
                    if caller.is_present and (caller.line.outcome or not may_stay_together):
                        caller.dismiss()
            return not self.present or bool(until and not until.is_present)

        failure: Unavailable | None = None
        try:
            yield from nodes.ask(self.deadline - time.monotonic(), request, is_final)
            return
        except Unavailable as error:
            failure = error
        except Exception:  # noqa: BLE001, S110
            # One operation may have caused a refusal. Alone, each call meets only its own error.
            pass
        with lock:
            for caller in self.present:
                if failure:
                    caller.line.end(copy.copy(failure))
                caller.dismiss()


class Queue:
    """Decides when a batch is sent, and then calls `start`."""

    def __init__(self, start: Callable[[Batch], None]) -> None:
        self._start = start
        self.waiting: Batch | None = None
        self.under_way: set[Batch] = set()

    def batch_for(self, line: Line, deadline: float) -> Batch:
        """The batch to which a call must be added. Unless it is `waiting`, it is sent at once."""
        if self.waiting and not self.waiting.has_room(line):
            self.flush()
        if self.waiting:
            return self.waiting
        batch, now = Batch(deadline), time.monotonic()
        # A KeyboardInterrupt can keep a caller from removing its batch.
        self.under_way -= {old for old in self.under_way if old.deadline + 1 < now}
        if len(self.under_way) < UNDER_WAY_COUNT:
            self.under_way.add(batch)
        else:
            self.waiting = batch
        return batch

    def flush(self) -> None:
        """Starts the batch that waits."""
        if batch := self.waiting:
            self.under_way.add(batch)
            self.waiting = None
            self._start(batch)

    def remove(self, batch: Batch) -> None:
        """Forgets a batch that has no callers left. If it was under way, the next one starts."""
        if batch is self.waiting:
            self.waiting = None
        elif batch in self.under_way:
            self.under_way.remove(batch)
            self.flush()

    def close(self, cause: str) -> None:
        """Ends the calls of all batches."""
        for batch in [*self.under_way, *filter(None, [self.waiting])]:
            for caller in batch.present:
                caller.dismiss(cause)
