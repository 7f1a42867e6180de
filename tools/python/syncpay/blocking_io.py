"""The steps of an attempt, for a thread that blocks.

A failure of the network is returned, not raised. A signal's handler runs while the thread waits,
and whatever it raises must reach the caller, even a TimeoutError or another OSError.
"""

import contextlib
import os
import queue
import select
import socket
import threading
import time
from typing import Any

from .attempts import Request
from .connections import READ_BYTES

# What getaddrinfo returns for one address.
Found = tuple[socket.AddressFamily, socket.SocketKind, int, str, Any]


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


def _resolve(request: Request) -> list[Found] | OSError:
    answers: queue.SimpleQueue[list[Found] | OSError] = queue.SimpleQueue()
    address = request.address

    def look_up() -> None:
        try:
            answers.put([*socket.getaddrinfo(address.host, address.port, type=socket.SOCK_STREAM)])
        except OSError as error:
            answers.put(error)

    if address.ip:
        look_up()
    else:
        # The resolver has no timeout of its own.
        threading.Thread(target=look_up, name="syncpay-resolver", daemon=True).start()
    try:
        return answers.get(timeout=request.seconds_left())
    except queue.Empty:
        return TimeoutError()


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
    addresses = _resolve(request)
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
