"""The steps of an attempt, for a thread that blocks.

A failure of the network is returned, not raised. A signal's handler runs while the thread waits,
and whatever it raises must reach the caller, even a TimeoutError or another OSError.
"""

import contextlib
import os
import select
import socket
import threading
import time
from concurrent.futures import Future, wait
from typing import Any

from .addresses import Address
from .attempts import Request
from .connections import READ_BYTES

# What getaddrinfo returns for one address.
Found = tuple[socket.AddressFamily, socket.SocketKind, int, str, Any]
# The lookups that are under way, by process and address.
_LOOKUPS: dict[tuple[int, Address], Future[list[Found] | OSError]] = {}


def seconds_for_address(end: float, count: int) -> float:
    """The time for the first of `count` addresses, which must all be tried by `end`."""
    return max(end - time.monotonic(), 0.001) / count


def _is_ready(connected: socket.socket, seconds: float, to_send: bool) -> bool:
    if hasattr(select, "poll"):
        poller = select.poll()
        poller.register(connected, select.POLLOUT if to_send else select.POLLIN)
        return bool(poller.poll(seconds * 1000))
    readers, writers = ([], [connected]) if to_send else ([connected], [])
    return any(select.select(readers, writers, writers, seconds))


def look_up(address: Address) -> Future[list[Found] | OSError]:
    """Resolves a name in a thread, because the resolver has no timeout. Concurrent callers share
    that thread, so that a name which hangs uses up nothing."""
    key = os.getpid(), address
    new: Future[list[Found] | OSError] = Future()
    # One caller must not cancel it for the others.
    new.set_running_or_notify_cancel()

    def resolve() -> None:
        found: list[Found] | OSError
        try:
            found = [*socket.getaddrinfo(address.host, address.port, type=socket.SOCK_STREAM)]
        except OSError as error:
            found = error
        finally:
            _LOOKUPS.pop(key, None)
        new.set_result(found)

    if address.ip:
        family = socket.AF_INET if address.ip.version == 4 else socket.AF_INET6
        new.set_result([(family, socket.SOCK_STREAM, 0, "", (address.host, address.port))])
    elif (running := _LOOKUPS.setdefault(key, new)) is not new:
        return running
    else:
        try:
            threading.Thread(target=resolve, name="syncpay-resolver", daemon=True).start()
        except BaseException:
            _LOOKUPS.pop(key, None)
            raise
    return new


def _connect_to(found: Found, seconds: float) -> socket.socket | OSError:
    with contextlib.ExitStack() as unless_connected:
        try:
            new = unless_connected.enter_context(socket.socket(*found[:3]))
            new.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                new.connect(found[4])
        except OSError as error:
            return error
        if not _is_ready(new, seconds, to_send=True):
            return TimeoutError()
        if code := new.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            return OSError(code, os.strerror(code))
        unless_connected.pop_all()
        return new


def connect(request: Request) -> socket.socket | OSError:
    """One time limit covers the name and all its addresses."""
    end = time.monotonic() + request.seconds_left()
    lookup = look_up(request.address)
    addresses = lookup.result() if wait([lookup], request.seconds_left()).done else TimeoutError()
    if isinstance(addresses, OSError):
        return addresses
    result: socket.socket | OSError = OSError(f"{request.address.host} has no address")
    for place, found in enumerate(addresses):
        result = _connect_to(found, seconds_for_address(end, len(addresses) - place))
        if not isinstance(result, OSError):
            break
    return result


def receive(connected: socket.socket, request: Request) -> bytes | OSError:
    while not request.is_late and _is_ready(connected, request.seconds_left(), to_send=False):
        try:
            return connected.recv(READ_BYTES)
        except BlockingIOError:
            continue
        except OSError as error:
            return error
    return TimeoutError()


def send(connected: socket.socket, data: bytes, request: Request) -> bytes | OSError:
    rest = memoryview(data)
    while rest:
        try:
            rest = rest[connected.send(rest) :]
            continue
        except BlockingIOError:
            pass
        except OSError as error:
            return error
        if request.is_late or not _is_ready(connected, request.seconds_left(), to_send=True):
            return TimeoutError()
    return b""
