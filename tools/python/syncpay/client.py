"""The clients of a cluster."""

import functools
import inspect
import ssl
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Sequence
from typing import Any, Concatenate, ParamSpec, Self, get_args

from .answers import Event
from .attempts import Call, Listing, T
from .batchers import TaskBatcher, ThreadBatcher
from .calls import Calls
from .nodes import Nodes
from .operations import Operation
from .transport import Awaiting, Blocking

P = ParamSpec("P")


def _like(call: Callable[..., object], items: Any) -> Callable[[T], T]:
    """Gives a method the name, text and parameters of a call, and the type that its caller gets.

    `items` is the type of iterator for a listing, and None for any other call.
    """
    signature = inspect.signature(call)
    steps, _, result = get_args(signature.return_annotation)
    if items:
        result = items[get_args(get_args(steps)[-1])[0]]

    def decorate(method: Any) -> Any:
        functools.update_wrapper(method, call)
        method.__signature__ = signature.replace(return_annotation=result)
        method.__annotations__ = call.__annotations__ | {"return": result}
        return method

    return decorate


def _blocking(
    call: Callable[Concatenate[Calls, P], Call[T]],
) -> Callable[Concatenate["Client", P], T]:
    @_like(call, None)
    def method(self: "Client", /, *args: P.args, **options: P.kwargs) -> T:
        return self._connections.run(call(self._calls, *args, **options))

    return method


def _iterated(
    call: Callable[Concatenate[Calls, P], Listing[T]],
) -> Callable[Concatenate["Client", P], Iterator[T]]:
    @_like(call, Iterator)
    def method(self: "Client", /, *args: P.args, **options: P.kwargs) -> Iterator[T]:
        return self._connections.items(call(self._calls, *args, **options))

    return method


def _awaited(
    call: Callable[Concatenate[Calls, P], Call[T]],
) -> Callable[Concatenate["AsyncClient", P], Coroutine[Any, Any, T]]:
    @_like(call, None)
    async def method(self: "AsyncClient", /, *args: P.args, **options: P.kwargs) -> T:
        return await self._connections.run(call(self._calls, *args, **options))

    return method


def _streamed(
    call: Callable[Concatenate[Calls, P], Listing[T]],
) -> Callable[Concatenate["AsyncClient", P], AsyncIterator[T]]:
    @_like(call, AsyncIterator)
    def method(self: "AsyncClient", /, *args: P.args, **options: P.kwargs) -> AsyncIterator[T]:
        return self._connections.items(call(self._calls, *args, **options))

    return method


class _Base:
    def __init__(
        self,
        nodes: str | Sequence[str],
        *,
        timeout: float = 10,
        key: str | Callable[[], str] | None = None,
        ca: str | None = None,
        cert: tuple[str, str] | None = None,
        batching: bool | None = None,
    ) -> None:
        tls = ssl.create_default_context(cafile=ca)
        if cert:
            tls.load_cert_chain(*cert)
        cluster = Nodes([nodes] if isinstance(nodes, str) else nodes, key, bool(ca or cert))
        self._calls = Calls(cluster, timeout)
        # A function may return another user's key for each call.
        self._is_batching = not callable(key) if batching is None else batching
        self._connect(tls, cluster, timeout)

    def _connect(self, tls: ssl.SSLContext, nodes: Nodes, timeout: float) -> None:
        raise NotImplementedError


class Client(_Base):
    """Sends each request to one node after the other, until there is a definite answer.

    `nodes`: one URL or several; the other members are found through them. `timeout`: seconds for
    one call, with all its tries. `key`: an API key or a token, or a function that returns one.
    `ca`: a file with the authorities of the nodes' certificates. `cert`: the files with this
    client's certificate and private key. `batching`: whether concurrent calls of `send` share
    requests; by default they do, unless `key` is a function. Threads may share a client, and it may
    be used on both sides of a fork.
    """

    def _connect(self, tls: ssl.SSLContext, nodes: Nodes, timeout: float) -> None:
        self._connections = Blocking(tls)
        self._batcher = ThreadBatcher(self._connections, nodes, timeout)

    def close(self) -> None:
        """Closes all connections, and ends the calls that wait."""
        self._batcher.close()
        self._connections.pool.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(self, operation: Operation) -> Event:
        """Applies an operation once. Raises Rejected, Refused, InDoubt or Unavailable."""
        if self._is_batching:
            return self._batcher.send(operation)
        return self._connections.run(self._calls.send(operation))

    send_all = _blocking(Calls.send_all)
    dry_run = _blocking(Calls.dry_run)
    dry_run_all = _blocking(Calls.dry_run_all)
    get = _blocking(Calls.get)
    account = _blocking(Calls.account)
    sums_after = _blocking(Calls.sums_after)
    balance_at = _blocking(Calls.balance_at)
    statement = _blocking(Calls.statement)
    balance_on = _blocking(Calls.balance_on)
    statement_by_dates = _blocking(Calls.statement_by_dates)
    movements = _blocking(Calls.movements)
    trial_balance = _blocking(Calls.trial_balance)
    closed_through = _blocking(Calls.closed_through)
    totals = _blocking(Calls.totals)
    currencies = _blocking(Calls.currencies)
    hold = _blocking(Calls.hold)
    operation = _blocking(Calls.operation)
    trust_policy = _blocking(Calls.trust_policy)
    receipt = _blocking(Calls.receipt)
    accounts = _iterated(Calls.accounts)
    entries = _iterated(Calls.entries)
    branches = _iterated(Calls.branches)
    holds = _iterated(Calls.holds)
    operations = _iterated(Calls.operations)
    events = _iterated(Calls.events)


class AsyncClient(_Base):
    """The same as Client, for the tasks of asyncio. It works in one event loop after another.

    An operation whose task is cancelled may have been applied.
    """

    def _connect(self, tls: ssl.SSLContext, nodes: Nodes, timeout: float) -> None:
        self._connections = Awaiting(tls)
        self._batcher = TaskBatcher(self._connections, nodes, timeout)

    async def aclose(self) -> None:
        """Closes all connections, and ends the calls that wait."""
        self._connections.pool.close()
        await self._batcher.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def send(self, operation: Operation) -> Event:
        """Applies an operation once. Raises Rejected, Refused, InDoubt or Unavailable."""
        if self._is_batching:
            return await self._batcher.send(operation)
        return await self._connections.run(self._calls.send(operation))

    send_all = _awaited(Calls.send_all)
    dry_run = _awaited(Calls.dry_run)
    dry_run_all = _awaited(Calls.dry_run_all)
    get = _awaited(Calls.get)
    account = _awaited(Calls.account)
    sums_after = _awaited(Calls.sums_after)
    balance_at = _awaited(Calls.balance_at)
    statement = _awaited(Calls.statement)
    balance_on = _awaited(Calls.balance_on)
    statement_by_dates = _awaited(Calls.statement_by_dates)
    movements = _awaited(Calls.movements)
    trial_balance = _awaited(Calls.trial_balance)
    closed_through = _awaited(Calls.closed_through)
    totals = _awaited(Calls.totals)
    currencies = _awaited(Calls.currencies)
    hold = _awaited(Calls.hold)
    operation = _awaited(Calls.operation)
    trust_policy = _awaited(Calls.trust_policy)
    receipt = _awaited(Calls.receipt)
    accounts = _streamed(Calls.accounts)
    entries = _streamed(Calls.entries)
    branches = _streamed(Calls.branches)
    holds = _streamed(Calls.holds)
    operations = _streamed(Calls.operations)
    events = _streamed(Calls.events)
