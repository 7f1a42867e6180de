"""Runs calls, blocking or with asyncio. A call is a generator of requests and pauses."""

import asyncio
import contextlib
import os
import socket
import ssl
import time
from collections.abc import AsyncIterator, Generator, Iterator
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from . import blocking_io
from .addresses import Address
from .attempts import MEMBERS, Call, Listing, Reply, Request, T, reply_to
from .connections import FAILURES, READ_BYTES, Connection, Pool
from .errors import Unavailable
from .lanes import Lane

CLOSED = "the client has been closed"


class _Closed(Unavailable, RuntimeError):
    """It ends a call that was under way, and is a mistake of the program for a later call."""


class _Attempt:
    """Makes the steps of one attempt, and never sends its request a second time.

    Before it has a `connection`, a step asks for a socket. The later steps are those of an
    exchange; see connections.py.
    """

    def __init__(self, request: Request) -> None:
        self.request = request
        self.connection: Connection | None = None
        # What a step has met. Any other exception may come from the handler of a signal.
        self.failure: Exception | None = None

    def steps(self, pool: Pool, tls: ssl.SSLContext) -> Generator[bytes | None, Any, Reply]:
        address, message = self.request.address, self.request.message
        is_sent = False
        try:
            self.connection = None if pool.is_closed else pool.take(address)
            if not self.connection and not pool.is_closed:
                self.connection = pool.adopt((yield None), address)
                if address.is_secure:
                    yield from self.connection.handshake(tls)
            if not self.connection or pool.is_closed:
                return Reply(error=_Closed(CLOSED))
            is_sent = True
            response = yield from self.connection.exchange(
                "POST" if message.body else "GET", address.prefix + message.target,
                self.request.headers, message.body,
            )  # fmt: skip
            return reply_to(message, response)
        except Exception as error:
            if error is not self.failure and not isinstance(error, FAILURES):
                raise
            if isinstance(error, TimeoutError):
                cause = "no response in time" if is_sent else "no connection in time"
                return Reply(cause=cause, may_have_recorded=is_sent)
            if isinstance(error, (OSError, *FAILURES)):
                return Reply(cause=str(error) or type(error).__name__, may_have_recorded=is_sent)
            return Reply(may_have_recorded=is_sent, error=error)
        finally:
            if self.connection:
                pool.release(self.connection)


class Transport:
    """The connections of a client."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._pools = {os.getpid(): Pool()}

    @property
    def pool(self) -> Pool:
        """That of this process. On its parent's connections, it would read the parent's answers."""
        pid = os.getpid()
        if pid not in self._pools:
            self._pools = {pid: Pool()}
        return self._pools[pid]


class Blocking(Transport):
    def _do(self, step: Request | float) -> Reply:
        if not isinstance(step, Request):
            time.sleep(step)
            return Reply()
        attempt = _Attempt(step)
        with contextlib.closing(attempt.steps(self.pool, self._tls)) as steps:
            try:
                data = next(steps)
                while True:
                    result = self._perform(attempt, data)
                    if isinstance(result, OSError):
                        attempt.failure = result
                        data = steps.throw(result)
                    else:
                        data = steps.send(result)
            except StopIteration as end:
                reply: Reply = end.value
                return reply

    def _perform(self, attempt: _Attempt, data: bytes | None) -> socket.socket | bytes | OSError:
        if not attempt.connection:
            return blocking_io.connect(attempt.request)
        if data is None:
            return blocking_io.receive(attempt.connection.socket, attempt.request)
        return blocking_io.send(attempt.connection.socket, data, attempt.request)

    def run(self, call: Call[T]) -> T:
        step = _advance(call, None)
        while not isinstance(step, _End):
            step = _advance(call, self._do(step))
        return step.value

    def items(self, listing: Listing[T]) -> Iterator[T]:
        step = _advance(listing, None)
        while not isinstance(step, _End):
            if isinstance(step, list):
                yield from step
            step = _advance(listing, Reply() if isinstance(step, list) else self._do(step))


class Awaiting(Transport):
    _loop: asyncio.AbstractEventLoop | None = None
    # Reads have their own, so that slow ones leave connections for payments.
    _lanes: dict[tuple[Address, bool], Lane]

    async def _do(self, step: Request | float) -> Reply:
        if not isinstance(step, Request):
            await asyncio.sleep(step)
            return Reply()
        loop = asyncio.get_running_loop()
        if loop is not self._loop:
            # On Windows, a socket stays with the first event loop that has waited for it.
            self._loop = loop
            self._lanes = {}
            self.pool.close_idle()
        if step.is_long_poll:
            return await self._attempt(step)
        key = step.address, bool(step.message.body) or step.message is MEMBERS
        lane = self._lanes.get(key) or self._lanes.setdefault(key, Lane())
        return await lane.run(step, self._attempt)

    async def _attempt(self, step: Request) -> Reply:
        loop = asyncio.get_running_loop()
        attempt = _Attempt(step)
        with contextlib.closing(attempt.steps(self.pool, self._tls)) as steps:
            try:
                data = next(steps)
                while True:
                    try:
                        result = await self._perform(loop, attempt, data)
                    except Exception as error:  # noqa: BLE001
                        attempt.failure = error
                        data = steps.throw(error)
                    else:
                        data = steps.send(result)
            except StopIteration as end:
                reply: Reply = end.value
                return reply

    async def _perform(
        self, loop: asyncio.AbstractEventLoop, attempt: _Attempt, data: bytes | None
    ) -> socket.socket | bytes:
        request = attempt.request
        if request.is_late:
            raise TimeoutError
        if not attempt.connection:
            return await self._connect(loop, request)
        connected = attempt.connection.socket
        if data is None:
            # Other tasks get their turn even if the response is always there at once. On a busy
            # loop it arrives meanwhile, which saves a timer and a registration of the socket.
            await asyncio.sleep(0)
            seconds = request.seconds_left()
            with contextlib.suppress(BlockingIOError):
                return connected.recv(READ_BYTES)
            async with asyncio.timeout(seconds):
                return await loop.sock_recv(connected, READ_BYTES)
        rest = memoryview(data)
        while rest:
            try:
                rest = rest[connected.send(rest) :]
            except BlockingIOError:
                if request.is_late:
                    raise TimeoutError from None
                async with asyncio.timeout(request.seconds_left()):
                    await loop.sock_sendall(connected, rest[:READ_BYTES])
                rest = rest[READ_BYTES:]
        return b""

    async def _connect(self, loop: asyncio.AbstractEventLoop, request: Request) -> socket.socket:
        end = time.monotonic() + request.seconds_left()
        lookup = blocking_io.look_up(request.address)
        if not lookup.done():
            async with asyncio.timeout(request.seconds_left()):
                await asyncio.wrap_future(lookup)
        if isinstance(found := lookup.result(), OSError):
            raise found
        failure = OSError(f"{request.address.host} has no address")
        for place, (family, kind, protocol, _, address) in enumerate(found):
            try:
                with contextlib.ExitStack() as unless_connected:
                    new = unless_connected.enter_context(socket.socket(family, kind, protocol))
                    new.setblocking(False)
                    # An address that drops packets leaves time for the host's other addresses.
                    seconds = blocking_io.seconds_for_address(end, len(found) - place)
                    async with asyncio.timeout(seconds):
                        await loop.sock_connect(new, address)
                    unless_connected.pop_all()
                    return new
            except OSError as error:
                failure = error
        raise failure

    async def run(self, call: Call[T]) -> T:
        # Closing tells a call at once that its task was cancelled.
        with contextlib.closing(call):
            step = _advance(call, None)
            while not isinstance(step, _End):
                step = _advance(call, await self._do(step))
        return step.value

    async def items(self, listing: Listing[T]) -> AsyncIterator[T]:
        with contextlib.closing(listing):
            step = _advance(listing, None)
            while not isinstance(step, _End):
                for item in step if isinstance(step, list) else []:
                    yield item
                reply = Reply() if isinstance(step, list) else await self._do(step)
                step = _advance(listing, reply)


@dataclass
class _End(Generic[T]):
    value: T


Step = TypeVar("Step")


def _advance(call: Generator[Step, Reply, T], reply: Reply | None) -> Step | _End[T]:
    try:
        return next(call) if reply is None else call.send(reply)
    except StopIteration as end:
        return _End(end.value)
