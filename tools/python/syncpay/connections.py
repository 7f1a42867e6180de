"""Connections with HTTP/1.1 and TLS, and their pool.

Nothing here waits. An exchange is a generator that yields each step for which it needs the socket,
and transport.py performs the steps, blocking or with asyncio. A socket therefore belongs to no
event loop, and an exchange that is cancelled closes it at once.
"""

import contextlib
import gzip
import socket
import ssl
import time
import zlib
from collections import deque
from collections.abc import Callable, Generator
from typing import NamedTuple, TypeVar

import h11

from .addresses import Address

T = TypeVar("T")
# An exchange yields bytes that must be sent, or None to get the next bytes that arrive.
Exchange = Generator[bytes | None, bytes, T]

# The failures of TLS, and of a response that is missing or malformed.
FAILURES = (ssl.SSLError, gzip.BadGzipFile, EOFError, h11.ProtocolError, zlib.error)
READ_BYTES = 1 << 16
# The most idle connections to one address, and how long they may be idle. Gateways end idle
# connections too, and a write that meets such an end is in doubt.
IDLE_COUNT, IDLE_SECONDS = 100, 5.0
_HEAD_BYTES = 100 * 1024


class Response(NamedTuple):
    status: int
    # The names are in lower case.
    headers: dict[bytes, bytes]
    content: bytes


class Connection:
    """A socket that does not block, with the state of HTTP and TLS."""

    def __init__(self, connected: socket.socket, address: Address) -> None:
        self.socket = connected
        self.address = address
        self.idle_since = 0.0
        self._http = h11.Connection(h11.CLIENT, _HEAD_BYTES)
        self._tls: ssl.SSLObject | None = None
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()

    def __del__(self) -> None:
        self.socket.close()

    def handshake(self, context: ssl.SSLContext) -> Exchange[None]:
        # A certificate's name has no final dot (RFC 6066 §3).
        host = self.address.host.removesuffix(".")
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
        yield from self._with_tls(self._tls.do_handshake)

    def exchange(
        self, method: str, target: str, headers: list[tuple[str, str]], body: bytes
    ) -> Exchange[Response]:
        """Sends a request once, and returns its response."""
        data = self._http.send(h11.Request(method=method, target=target, headers=headers))
        if body:
            data += self._http.send(h11.Data(data=body))
        data += self._http.send(h11.EndOfMessage())
        if self._tls:
            self._tls.write(data)
            data = self._outgoing.read()
        try:
            yield data
        except ConnectionError:
            # A server may refuse a large body and close the connection without reading it.
            self._http.send_failed()
        return (yield from self._response())

    def _response(self) -> Exchange[Response]:
        head: h11.Response | None = None
        pieces: list[bytes] = []
        while True:
            data = yield from self._receive()
            if not data and not head:
                raise EOFError("the connection was closed without a response")
            self._http.receive_data(data)
            while (event := self._http.next_event()) is not h11.NEED_DATA:
                if type(event) is h11.Response:
                    head = event
                elif type(event) is h11.Data:
                    pieces.append(event.data)
                elif type(event) is h11.EndOfMessage and head:
                    fields = list(head.headers)
                    content = _decoded(b"".join(pieces), fields)
                    return Response(head.status_code, dict(fields), content)
                elif type(event) is not h11.InformationalResponse:
                    raise EOFError("the response is not HTTP/1.1")

    def _receive(self) -> Exchange[bytes]:
        """The next bytes of the response; none at the end of the connection."""
        if not (tls := self._tls):
            return (yield None)
        try:
            return (yield from self._with_tls(lambda: tls.read(READ_BYTES)))
        except (ssl.SSLEOFError, ssl.SSLZeroReturnError):
            return b""

    def _with_tls(self, operation: Callable[[], T]) -> Exchange[T]:
        """Repeats an operation of TLS until it has the bytes that it needs."""
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                return operation()
            if self._outgoing.pending:
                yield self._outgoing.read()
            if data := (yield None):
                self._incoming.write(data)
            else:
                self._incoming.write_eof()

    def prepare_reuse(self) -> bool:
        """Returns False unless an exchange has ended cleanly, with nothing after its response."""
        http = self._http
        is_done = http.our_state is http.their_state is h11.DONE
        if not is_done or any(http.trailing_data) or self._incoming.pending:
            return False
        http.start_next_cycle()
        self.idle_since = time.monotonic()
        return True

    @property
    def is_quiet(self) -> bool:
        """False if the server has closed an idle connection, or has sent something on it."""
        try:
            self.socket.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False


def _decoded(content: bytes, fields: list[tuple[bytes, bytes]]) -> bytes:
    codings = b",".join([value for name, value in fields if name == b"content-encoding"])
    if not content or not codings:
        return content
    for coding in map(bytes.strip, reversed(codings.lower().split(b","))):
        if coding in (b"gzip", b"x-gzip"):
            content = gzip.decompress(content)
        elif coding == b"deflate":
            try:
                content = zlib.decompress(content)
            except zlib.error:
                # Some servers omit the header of zlib (RFC 9110 §8.4.1.2).
                content = zlib.decompress(content, -zlib.MAX_WBITS)
    return content


class Pool:
    """The connections of one client in one process.

    Threads share a pool without a lock, because each change of a deque or a set is atomic.
    """

    def __init__(self) -> None:
        self.is_closed = False
        # The connection that was used last is at the right.
        self._idle: dict[Address, deque[Connection]] = {}
        self._busy: set[Connection] = set()

    def take(self, address: Address) -> Connection | None:
        """An idle connection, if there is one. It must be given to `release`."""
        oldest = time.monotonic() - IDLE_SECONDS
        with contextlib.suppress(IndexError):
            for idle in list(self._idle.values()):
                while idle and idle[0].idle_since < oldest:
                    idle.popleft().socket.close()
            idle = self._idle.get(address) or deque()
            while not (connection := idle.pop()).is_quiet:
                connection.socket.close()
            self._busy.add(connection)
            return connection
        return None

    def adopt(self, connected: socket.socket, address: Address) -> Connection:
        """A new connection. It must be given to `release`."""
        connection = Connection(connected, address)
        # Some systems refuse that if the server has closed it, which the exchange will find.
        with contextlib.suppress(OSError):
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._busy.add(connection)
        return connection

    def release(self, connection: Connection) -> None:
        self._busy.discard(connection)
        idle = self._idle.setdefault(connection.address, deque())
        if len(idle) < IDLE_COUNT and connection.prepare_reuse():
            idle.append(connection)
        else:
            connection.socket.close()
        if self.is_closed:
            self.close_idle()

    def close_idle(self) -> None:
        for idle in list(self._idle.values()):
            with contextlib.suppress(IndexError):
                while True:
                    idle.pop().socket.close()

    def close(self) -> None:
        """Closes the idle connections, and ends the exchanges on the others."""
        self.is_closed = True
        self.close_idle()
        for connection in list(self._busy):
            with contextlib.suppress(OSError):
                connection.socket.shutdown(socket.SHUT_RDWR)
