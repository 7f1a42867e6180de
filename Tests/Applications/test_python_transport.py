"""The HTTP of the Python client: what gateways do, and what happens to its sockets."""

import asyncio
import base64
import contextlib
import gzip
import inspect
import json
import math
import os
import pydoc
import random
import signal
import socket
import ssl
import threading
import time
import typing
import zlib
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor

import httpx
import pytest
import syncpay as s
from conftest import BIN, certificate, eventually, run, sandbox, sockets
from syncpay.addresses import address_of

MEMBERS = json.dumps({"members": []}).encode()


def response(body=b"{}", *fields, status=200):
    lines = [b"HTTP/1.1 %d X" % status, b"Content-Length: %d" % len(body), *fields]
    return b"\r\n".join([*lines, b"", body])


class Server:
    """Calls `handle(connection, head)` for each request but the one for the members.

    It has not read the body then. If it returns bytes, they are sent and the connection stays open.
    """

    def __init__(self, handle, host="127.0.0.1", tls=None):
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self.listener = socket.create_server((host, 0), family=family, backlog=1000)
        self.port = self.listener.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        self.handle, self.tls, self.heads, self.connections = handle, tls, [], []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                connection = self.listener.accept()[0]
                threading.Thread(target=self.serve, args=[connection], daemon=True).start()

    def serve(self, connection):
        with contextlib.suppress(OSError):
            if self.tls:
                connection = self.tls.wrap_socket(connection, server_side=True)
            self.connections.append(connection)
            with connection:
                while head := self.head(connection):
                    if b"/v1/members " in head:
                        connection.sendall(response(MEMBERS))
                        continue
                    self.heads.append(head.decode())
                    if not (answer := self.handle(connection, head)):
                        return
                    connection.sendall(answer)

    def head(self, connection):
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            if not (byte := connection.recv(1)):
                return None
            head += byte
        return head

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


BODY = json.dumps({"text": "é" * 100_000}).encode()
CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
FORMS = {
    "gzip": response(gzip.compress(BODY), b"Content-Encoding: GZIP"),
    "two members": response(
        gzip.compress(BODY[:9]) + gzip.compress(BODY[9:]), b"Content-Encoding: identity,\tx-gzip"
    ),
    "deflate": response(zlib.compress(BODY), b"Content-Encoding: deflate"),
    "raw deflate": response(zlib.compress(BODY, wbits=-15), b"Content-Encoding: deflate"),
    "two codings": response(gzip.compress(zlib.compress(BODY)), b"Content-Encoding: deflate, gzip"),
    "chunks": CHUNKED + b"1\r\n%s\r\n%x\r\n%s\r\n0\r\n\r\n" % (BODY[:1], len(BODY) - 1, BODY[1:]),
    "an early hint": b"HTTP/1.1 103 Early Hints\r\n\r\n" + response(BODY),
    "until the end": b"HTTP/1.0 200 OK\r\n\r\n" + BODY,
}


@pytest.mark.parametrize("form", FORMS)
def test_a_response_is_read_in_every_form(form, connect):
    server = Server(lambda connection, _: connection.sendall(FORMS[form]))
    with server, connect(server.url) as client:
        assert client.get("/x") == json.loads(BODY)
    assert len(server.heads) == 1


def test_a_corrupted_response_is_no_crash_and_leaves_no_socket(connect):
    rng, body = random.Random(1), b'{"a":1}'
    samples = [
        response(gzip.compress(body), b"Content-Encoding: gzip", b"Retry-After: 1"),
        response(b'{"code":"x","error":"y"}', b"Retry-After: 1", status=400),
        CHUNKED + b"7\r\n%s\r\n0\r\n\r\n" % body,
        b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\n" + body,
    ]

    def corrupted(connection, _):
        data = bytearray(rng.choice(samples))
        for _ in range(rng.randrange(3)):
            place = rng.randrange(len(data))
            data[place : place + rng.randrange(3)] = rng.randbytes(rng.randrange(3))
        connection.sendall(data)

    with Server(corrupted) as server, connect(server.url, timeout=0.02) as client:
        before = sockets()
        while len(server.heads) < 150:
            with contextlib.suppress(s.Unavailable, s.Refused):
                client.get("/x")
        # One idle connection may be left, with both its ends.
        eventually(lambda: len(sockets() - before) <= 2)


@pytest.mark.parametrize(
    ("path", "query"),
    [
        ("/a b/é/%2E%2E/x%2Fy", {}), ("/a/../b/./c#part", {}), ("/a?b=c d&e=é", {}),
        ("/a?b=1", {"c": "x y&z=é/+"}), ("/a", {"flag": True, "n": 7, "list": ["x", "y"]}),
    ],
)  # fmt: skip
def test_a_target_is_escaped_as_httpx_does(path, query):
    with Server(lambda *_: response()) as server, s.Client(server.url + "/under/it/") as client:
        client.get(path, **query)
        expected = httpx.Request("GET", f"{server.url}/under/it{path}", params=query or None)
    assert server.heads[0].split()[1] == expected.url.raw_path.decode()


def test_a_host_name_is_encoded_as_httpx_does():
    for url in "http://straße.example:5001", "https://Bücher.example", "http://[::1]:80":
        assert address_of(url).authority == httpx.URL(url).netloc.decode()


def test_a_password_in_the_url_and_an_ipv6_address(connect):
    try:
        server, host = Server(lambda *_: response(), "::1"), "[::1]"
    except OSError:
        # This host has no IPv6.
        server, host = Server(lambda *_: response()), "localhost"
    with server, connect(f"http://ann:p%40ss%2F@{host}:{server.port}") as client:
        assert client.get("/x") == {}
    assert f"Host: {host}:{server.port}\r\n" in server.heads[0]
    assert f"Authorization: Basic {base64.b64encode(b'ann:p@ss/').decode()}\r\n" in server.heads[0]


def test_tls_checks_the_server_and_shows_the_clients_certificate(connect, tmp_path):
    files = certificate(tmp_path)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=files[0])
    tls.verify_mode = ssl.CERT_REQUIRED
    tls.load_cert_chain(*files)
    with Server(lambda *_: response(BODY), tls=tls) as server:
        url = f"https://127.0.0.1:{server.port}"
        with connect(url, ca=files[0], cert=files) as client:
            assert [client.get("/x") for _ in range(3)] == [json.loads(BODY)] * 3
        assert len(server.connections) == 1
        for other, options in [
            (url, {"cert": files}), (url, {"ca": files[0]}),
            (url.replace("127.0.0.1", "localhost"), {"ca": files[0], "cert": files}),
        ]:  # fmt: skip
            with connect(other, timeout=0.3, **options) as client, pytest.raises(s.Unavailable):
                client.send(s.payment("a", "b", 1))
    assert len(server.heads) == 3


def test_a_413_that_arrives_before_the_body_is_sent_is_read(connect):
    refusal = b'{"code":"body_too_large","error":"too large","source":"syncpay"}'
    server = Server(lambda connection, _: connection.sendall(response(refusal, status=413)))
    with server, connect(server.url, timeout=60) as client, pytest.raises(s.Refused, match="large"):
        client.send(s.payment("a", "b", 1, reference="x" * 30_000_000))
    assert len(server.heads) == 1


def test_a_write_is_not_repeated_behind_the_classifiers_back(connect):
    refusal = b'{"code":"api_key_invalid","error":"revoked","source":"syncpay"}'
    answers = iter([None, response(refusal, b"Connection: close", status=401)])
    server = Server(lambda *_: next(answers))
    with server, connect(server.url, timeout=60) as client, pytest.raises(s.InDoubt, match="revok"):
        client.send(s.payment("a", "b", 1))
    assert len(server.heads) == 2


def test_an_idle_connection_that_the_server_has_closed_is_not_used(connect):
    refusal = b'{"code":"api_key_invalid","error":"revoked","source":"syncpay"}'

    def handle(_, head):
        return response(refusal, status=401) if head.startswith(b"POST") else response()

    with Server(handle) as server, connect(server.url, timeout=60) as client:
        client.get("/x")
        server.connections[0].shutdown(socket.SHUT_RDWR)
        with pytest.raises(s.Refused):
            client.send(s.payment("a", "b", 1))


def test_cancelled_calls_leave_no_socket():
    async def cancel_reads(url):
        rng, before = random.Random(1), sockets()
        async with s.AsyncClient(url, timeout=60) as client:
            for _ in range(200):
                tasks = [asyncio.create_task(client.account("ann")) for _ in range(10)]
                for _ in range(rng.randrange(12)):
                    await asyncio.sleep(0)
                for task in tasks[1:]:
                    task.cancel()
                await asyncio.wait(tasks)
                assert len(sockets() - before) <= 10
        assert not sockets() - before

    with sandbox() as ledger:
        asyncio.run(cancel_reads(ledger.url))


def test_a_client_works_in_one_event_loop_after_another():
    async def job(client):
        return await asyncio.gather(*(client.send(s.payment("a", "b", 1)) for _ in range(9)))

    with sandbox("--no-strict") as ledger:
        before, client = sockets(), s.AsyncClient(ledger.url, timeout=60)
        events = [event for _ in range(4) for event in asyncio.run(job(client))]
        asyncio.run(client.aclose())
        assert not sockets() - before
    assert [event.is_duplicate for event in events] == [False] * 36


def test_a_closed_client_ends_its_requests_and_sends_nothing_more():
    outcomes = []
    with Server(lambda connection, _: connection.makefile("rb").read() and None) as server:
        client = s.Client(server.url, timeout=600)
        payments = [s.payment("a", "b", 1)]
        thread = threading.Thread(target=lambda: outcomes.extend(client.send_all(payments)))
        thread.start()
        eventually(lambda: server.heads)
        client.close()
        thread.join()
        with pytest.raises(RuntimeError, match="closed") as error:
            client.send(payments[0])
    assert isinstance(error.value, s.Unavailable)
    assert (list(map(type, outcomes)), len(server.heads)) == ([s.InDoubt], 1)


def test_an_exception_of_a_signals_handler_reaches_the_caller():
    for error in TimeoutError(), ConnectionResetError(104, "own"), ValueError():

        def ring(*_, error=error):
            raise error

        def interrupt(connection, _):
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
            connection.recv(1 << 16) and connection.recv(1)

        # Tests may run in another thread, which cannot handle signals.
        if not (child := os.fork()):
            signal.signal(signal.SIGUSR1, ring)
            try:
                with Server(lambda *given: time.sleep(0.3) or interrupt(*given)) as server:
                    s.Client(server.url, timeout=5).send(s.payment("a", "b", 1))
            except BaseException as raised:  # noqa: BLE001
                os._exit(raised is not error)
            os._exit(2)
        assert os.waitpid(child, 0)[1] == 0, repr(error)


def test_a_name_that_hangs_or_has_dead_addresses_leaves_time_for_the_next_node(
    connect, monkeypatch
):
    real, released = socket.getaddrinfo, threading.Event()
    with contextlib.ExitStack() as stack, Server(lambda *_: response(BODY)) as server:
        # A listener whose queue is full drops further connections.
        full = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0))
        stack.enter_context(socket.create_connection(full.getsockname()))

        def resolve(host, port, *rest, **options):
            if host == "hung.test":
                released.wait(30)
            if host.endswith(".test"):
                return real(*full.getsockname(), *rest, **options) * 3
            return real(host, port, *rest, **options)

        monkeypatch.setattr(socket, "getaddrinfo", resolve)
        monkeypatch.setattr("syncpay.nodes.TRY_SECONDS", 1)
        for name in "dead.test", "hung.test":
            with connect([name, server.url], timeout=2.9) as client:
                try:
                    assert client.get("/x") == json.loads(BODY)
                finally:
                    if name == "hung.test":
                        released.set()


def test_a_name_may_end_in_a_dot(connect, tmp_path, monkeypatch):
    run(f"{BIN}/syncpay", "pki", "init", tmp_path)
    run(f"{BIN}/syncpay", "pki", "issue", tmp_path, "1", "--host=pay.test")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(tmp_path / "node1-http.crt", tmp_path / "node1-http.key")
    real = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *a, **k: real("127.0.0.1", *a, **k))
    with (
        Server(lambda *_: response(BODY), tls=tls) as server,
        connect(f"https://pay.test.:{server.port}", ca=str(tmp_path / "client-ca.crt")) as client,
    ):
        assert client.get("/x") == json.loads(BODY)


def test_threads_share_a_client_without_a_time_limit():
    with (
        sandbox("--no-strict") as ledger,
        s.Client(ledger.url, timeout=math.inf) as client,
        ThreadPoolExecutor(16) as threads,
    ):
        events = threads.map(client.send, [s.payment("a", "b", 1) for _ in range(160)])
        assert all(event.is_applied for event in events)


def test_help_shows_what_a_call_returns():
    for client, items in (s.Client, Iterator), (s.AsyncClient, AsyncIterator):
        assert inspect.signature(client.totals).return_annotation == list[s.Total]
        assert typing.get_type_hints(client.events)["return"] == items[s.Event]
        assert "Generator" not in pydoc.render_doc(client)


def test_waiting_reads_use_few_connections_and_do_not_delay_a_write():
    released = threading.Event()

    def answer(connection, head):
        if head.startswith(b"POST"):
            return released.set()
        return released.wait(60) and response()

    async def call(url):
        async with s.AsyncClient(url, timeout=60) as client:
            reads = asyncio.gather(*(client.get("/x") for _ in range(1000)))
            await asyncio.to_thread(eventually, lambda: len(server.heads) >= 64)
            write = asyncio.create_task(client.send(s.payment("a", "b", 1)))
            assert await reads == [{}] * 1000
            write.cancel()

    most = 0
    with Server(answer) as server:

        def counting(*given):
            nonlocal most
            most = max(most, sum(one.fileno() >= 0 for one in server.connections))
            return answer(*given)

        server.handle = counting
        asyncio.run(call(server.url))
    assert 64 <= most <= 140
