"""Runs calls, blocking or with asyncio. A call is a generator of requests and pauses."""

import asyncio
import contextlib
import json
import os
import ssl
import time
from collections.abc import AsyncIterator, Generator, Iterator
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, Generic, TypeVar

import httpx

from . import classifier
from .errors import Refused

T = TypeVar("T")
Pool = TypeVar("Pool", httpx.Client, httpx.AsyncClient)


@dataclass
class Request:
    """One try. It ends after `silence` seconds without a byte, or at the deadline."""

    silence: float
    deadline: float
    # Arguments for httpx, with the key.
    options: dict[str, Any] = field(repr=False)

    @property
    def timeout(self) -> float:
        return max(min(self.silence, self.deadline - time.monotonic()), 0.001)


@dataclass
class Reply:
    """What became of one try. `status` is 0 without an answer of a node."""

    status: int = 0
    body: Any = None
    cause: str = ""
    may_have_recorded: bool = False
    retry_after: float = 0
    # An exception that is no failure of the network, such as that of a closed client.
    error: Exception | None = None

    @property
    def is_other_ledger(self) -> bool:
        return self.status == 421 and self.body["code"] == "other_ledger"

    def raise_refusal(self) -> None:
        """Raises if no further try can succeed."""
        if self.error:
            raise self.error
        # A gateway may have passed an operation on, and then only another try gives its outcome.
        if self.status in (0, 200) or self.may_have_recorded and self.status != 413:
            return
        is_old = classifier.refuses_position(self.body)
        if not is_old and not classifier.is_transient(self.status, self.body["code"]):
            raise Refused(self.status, self.body["code"], self.body.get("error", ""), self.body)


# A float asks for a pause of so many seconds.
Call = Generator[Request | float, Reply, T]
# A call that hands out lists of items as it goes.
Listing = Generator[Request | float | list[T], Reply, None]
FAILURES = (httpx.TransportError, httpx.DecodingError, OSError)


def _reply(answer: httpx.Response, content: bytes) -> Reply:
    status, delay = answer.status_code, answer.headers.get("Retry-After", "")
    kind, asked = answer.headers.get("Content-Type", ""), answer.request
    # Any other page comes from a proxy.
    is_page = asked.url.path.startswith(("/docs", "/console")) or b"=html" in asked.url.query
    if status == 200 and asked.method == "GET" and (is_page or "html" not in kind):
        if kind.startswith(("text/", "application/xml")):
            return Reply(status, content.decode(errors="replace"))
        if kind and "json" not in kind:
            return Reply(status, content)
    try:
        body = json.loads(content, parse_float=Decimal)
        cause = "" if status == 200 else body["error"] + " (" + body["code"] + ")"
    except (ValueError, KeyError, TypeError, ArithmeticError, RecursionError):
        if status == 413:
            body = {"code": "body_too_large", "error": "A proxy refused the request as too large"}
            return Reply(status, body, may_have_recorded=True)
        return Reply(cause=f"no syncpay node responds there ({status})", may_have_recorded=True)
    is_write = asked.method == "POST" and b"dry_run" not in asked.url.query
    in_doubt = status != 200 and (
        not classifier.is_of_node(status, body) or classifier.leaves_doubt(status, body["code"])
    )
    seconds = float(delay) if delay.isdecimal() else 0
    return Reply(status, body, cause, is_write and in_doubt, seconds)


def _failure(error: Exception) -> Reply:
    if not isinstance(error, FAILURES):
        return Reply(may_have_recorded=True, error=error)
    is_unsent = isinstance(error, httpx.ConnectError | httpx.ConnectTimeout)
    return Reply(cause=str(error) or type(error).__name__, may_have_recorded=not is_unsent)


class Connections(Generic[Pool]):
    """The connections of this process. On its parent's, it would read the parent's answers."""

    def __init__(self, kind: type[Pool], tls: ssl.SSLContext) -> None:
        self._kind: type[Pool] = kind
        self._tls = tls
        self._pools: dict[int, Pool] = {os.getpid(): self._new()}

    def _new(self) -> Pool:
        # Without a limit, so that readers which wait for events leave connections for payments.
        limits = httpx.Limits(max_connections=None, max_keepalive_connections=100)
        return self._kind(verify=self._tls, trust_env=False, limits=limits)

    @property
    def http(self) -> Pool:
        pools = self._pools
        if os.getpid() not in pools:
            self._pools = pools = {os.getpid(): self._new()}
        return pools[os.getpid()]


class Blocking(Connections[httpx.Client]):
    def _do(self, step: Request | float) -> Reply:
        if not isinstance(step, Request):
            time.sleep(step)
            return Reply()
        pieces: list[bytes] = []
        try:
            with self.http.stream(timeout=step.timeout, **step.options) as answer:
                for piece in answer.iter_bytes():
                    if pieces and time.monotonic() > step.deadline:
                        raise TimeoutError("the response arrives too slowly")
                    pieces.append(piece)
        except Exception as error:  # noqa: BLE001
            return _failure(error)
        return _reply(answer, b"".join(pieces))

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


class Awaiting(Connections[httpx.AsyncClient]):
    async def _do(self, step: Request | float) -> Reply:
        if not isinstance(step, Request):
            await asyncio.sleep(step)
            return Reply()
        try:
            # A little later than httpx, whose errors say whether anything was sent.
            async with asyncio.timeout(step.deadline - time.monotonic() + 0.1):
                answer = await self.http.request(timeout=step.timeout, **step.options)
        except Exception as error:  # noqa: BLE001
            return _failure(error)
        return _reply(answer, answer.content)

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
