"""Runs the batches of batching.py, in the callers' threads or in tasks."""

import asyncio
import contextlib
import contextvars
import os
import queue
import threading
import time
from collections.abc import Callable

from .answers import Event
from .attempts import Call
from .batching import WAIT_SECONDS, Batch, Caller, Queue, may_share
from .errors import SyncpayError
from .nodes import Nodes
from .operations import Operation
from .sending import Line, as_line, send_lines
from .transport import CLOSED, Awaiting, Blocking

# A thread that waits for another thread's request gives up so long after its deadline.
_GRACE_SECONDS = 0.2


def _alone(nodes: Nodes, line: Line, deadline: float) -> Call[object]:
    return send_lines(nodes, deadline - time.monotonic(), [line])


def _event(line: Line) -> Event:
    if isinstance(line.outcome, SyncpayError):
        raise line.outcome
    assert line.outcome
    return line.outcome


class _Thread(Caller):
    def __init__(self, line: Line, deadline: float) -> None:
        wakes: queue.SimpleQueue[None] = queue.SimpleQueue()
        super().__init__(line, deadline, lambda: wakes.put(None))
        self._wakes = wakes
        self.is_main = threading.current_thread() is threading.main_thread()
        self.batch: Batch | None = None
        # Whether the other callers may be waiting for this one.
        self.is_needed = False

    def wait(self, until: float) -> bool:
        """Returns False if nothing has woken it in time."""
        seconds = max(until - time.monotonic(), 0)
        try:
            self._wakes.get(timeout=seconds if seconds < threading.TIMEOUT_MAX / 2 else None)
        except queue.Empty:
            return False
        return True


def _sender(batch: Batch) -> Caller | None:
    """The caller whose thread sends a batch.

    A KeyboardInterrupt reaches only the main thread, and would lose the response for all callers.
    That thread therefore sends a batch only if it is alone in it.
    """
    main = None
    for caller in batch.callers:
        if caller.is_present:
            if not (isinstance(caller, _Thread) and caller.is_main):
                return caller
            main = caller
    return main


def _wake_sender(batch: Batch) -> None:
    if sender := _sender(batch):
        sender.wake()


class ThreadBatcher:
    """One of the waiting callers sends each batch, so it needs no thread of its own."""

    def __init__(self, transport: Blocking, nodes: Nodes, timeout: float) -> None:
        self._transport = transport
        self._nodes = nodes
        self._timeout = timeout
        self._queues: dict[int, tuple[Queue, threading.RLock]] = {}

    def _own_queue(self) -> tuple[Queue, threading.RLock]:
        """A forked child has none of its parent's threads, so it has its own queue and lock."""
        pid = os.getpid()
        # The lock is reentrant, because a signal's handler may close the client.
        return self._queues.get(pid) or self._queues.setdefault(
            pid, (Queue(_wake_sender), threading.RLock())
        )

    def send(self, operation: Operation) -> Event:
        line, deadline = as_line(operation), time.monotonic() + self._timeout
        if may_share(line):
            batches, lock = self._own_queue()
            caller = _Thread(line, deadline)
            try:
                with lock:
                    caller.batch = batches.batch_for(line, deadline)
                    caller.batch.add(caller)
                self._take_part(caller, caller.batch, batches, lock)
            finally:
                if caller.is_present or caller.is_needed:
                    with lock:
                        self._leave(caller, batches)
        if not line.outcome:
            self._transport.run(_alone(self._nodes, line, deadline))
        return _event(line)

    def _take_part(
        self, caller: _Thread, batch: Batch, batches: Queue, lock: threading.RLock
    ) -> None:
        while caller.is_present:
            # This order needs no lock, because nobody joins a batch that no longer waits.
            is_waiting = batch is batches.waiting
            is_sender = _sender(batch) is caller
            caller.is_needed |= is_sender
            if is_sender and is_waiting:
                if not caller.wait(batch.due):
                    with lock:
                        if batch is batches.waiting:
                            batches.flush()
            elif is_sender and len(batch.callers) == 1:
                with lock:
                    if not caller.is_present:
                        return
                    caller.is_present = False
                self._transport.run(_alone(self._nodes, caller.line, caller.deadline))
            elif is_sender:
                # The request is not this caller's alone, so it does not see the caller's context.
                sending = batch.send(self._nodes, lock, until=caller)
                contextvars.Context().run(self._transport.run, sending)
            elif not caller.wait(caller.deadline + _GRACE_SECONDS):
                with lock:
                    caller.is_needed = True
                    caller.dismiss("no response in time")

    def _leave(self, caller: _Thread, batches: Queue) -> None:
        caller.is_present = False
        if not caller.batch:
            return
        if sender := _sender(caller.batch):
            sender.wake()
        else:
            batches.remove(caller.batch)

    def close(self) -> None:
        batches, lock = self._own_queue()
        with lock:
            batches.close(CLOSED)


class _LoopQueue(Queue):
    """The batches of one event loop. Each has a timer while it waits, and then a task."""

    def __init__(self, run: Callable[[Batch], "asyncio.Task[None]"]) -> None:
        super().__init__(self._begin)
        self.loop = asyncio.get_running_loop()
        self._run = run
        self.handles: dict[Batch, asyncio.TimerHandle | asyncio.Task[None]] = {}

    def _begin(self, batch: Batch) -> None:
        self.handles[batch].cancel()
        self.handles[batch] = task = self._run(batch)
        task.add_done_callback(lambda _: self._end(batch))

    def _end(self, batch: Batch) -> None:
        # The callers that the response has woken have run by now, so their next operations are in
        # the batch that this starts.
        for caller in batch.present:
            caller.dismiss("the request was cancelled")
        self.remove(batch)

    def remove(self, batch: Batch) -> None:
        if handle := self.handles.pop(batch, None):
            handle.cancel()
        super().remove(batch)


class TaskBatcher:
    """A task sends each shared batch, so that any of its callers can be cancelled."""

    def __init__(self, transport: Awaiting, nodes: Nodes, timeout: float) -> None:
        self._transport = transport
        self._nodes = nodes
        self._timeout = timeout
        self._queue: _LoopQueue | None = None

    def _task(self, batch: Batch) -> "asyncio.Task[None]":
        sending = batch.send(self._nodes, contextlib.nullcontext())
        # The request is not one caller's alone, so it sees no caller's context.
        return asyncio.create_task(self._transport.run(sending), context=contextvars.Context())

    async def send(self, operation: Operation) -> Event:
        line, deadline = as_line(operation), time.monotonic() + self._timeout
        if may_share(line):
            batches = self._queue
            if not batches or batches.loop is not asyncio.get_running_loop():
                batches = self._queue = _LoopQueue(self._task)
            batch = batches.batch_for(line, deadline)
            if batch is batches.waiting:
                await self._wait(line, deadline, batch, batches)
            else:
                try:
                    await self._transport.run(_alone(self._nodes, line, deadline))
                finally:
                    batches.remove(batch)
        if not line.outcome:
            await self._transport.run(_alone(self._nodes, line, deadline))
        return _event(line)

    async def _wait(self, line: Line, deadline: float, batch: Batch, batches: _LoopQueue) -> None:
        if not batch.callers:
            batches.handles[batch] = batches.loop.call_later(WAIT_SECONDS, batches.flush)
        woken: asyncio.Future[None] = batches.loop.create_future()
        caller = Caller(line, deadline, lambda: None if woken.done() else woken.set_result(None))
        batch.add(caller)
        try:
            await woken
        except asyncio.CancelledError:
            caller.is_present = False
            if not any(other.is_present for other in batch.callers):
                batches.remove(batch)
            raise

    async def close(self) -> None:
        if (batches := self._queue) and batches.loop is asyncio.get_running_loop():
            batches.close(CLOSED)
            tasks = [one for one in batches.handles.values() if isinstance(one, asyncio.Task)]
            for batch in list(batches.handles)[::-1]:
                batches.remove(batch)
            await asyncio.gather(*tasks, return_exceptions=True)
