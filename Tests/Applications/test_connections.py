"""How a node accepts and ends the connections of clients."""

import json
import resource
import signal
import socket
import ssl
from collections import Counter

import pytest
from conftest import certificate, eventually


def test_an_unfinished_handshake_does_not_delay_a_stop(start, tmp_path):
    ca, key = certificate(tmp_path)
    cluster = start(1, f"http.certificate={ca}", f"http.key={key}", "http.idle_seconds=600", ca=ca)
    hello = ssl.MemoryBIO()
    context = ssl.create_default_context(cafile=ca)
    with pytest.raises(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="127.0.0.1").do_handshake()
    with socket.create_connection(("127.0.0.1", cluster.ports[0])) as connection:
        connection.sendall(hello.read())
        assert connection.recv(1)
        assert cluster.processes[0].end(signal.SIGTERM)
    assert cluster.processes[0].returncode == 0


@pytest.mark.parametrize("uses_tls", [False, True])
def test_bytes_after_the_last_request_do_not_cut_its_response(uses_tls, start, tmp_path):
    """RFC 9112, section 9.6."""
    ca, key = certificate(tmp_path)
    settings = [f"http.certificate={ca}", f"http.key={key}"] * uses_tls
    cluster = start(1, *settings, ca=ca if uses_tls else None)
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    if uses_tls:
        context = ssl.create_default_context(cafile=ca)
        connection = context.wrap_socket(connection, server_hostname="127.0.0.1")
    with connection:
        connection.connect(("127.0.0.1", cluster.ports[0]))
        connection.sendall(b"GET /openapi.json HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
        response = b""
        while piece := connection.recv(4096):
            response += piece
            connection.sendall(b"\r\n")
    assert json.loads(response.partition(b"\r\n\r\n")[2])["paths"]


def test_a_node_without_file_descriptors_pauses_and_recovers(start):
    cluster = start(1)
    cluster.pay("first")
    cluster.settle()
    pid, warning = cluster.processes[0].pid, "a connection was not accepted"
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    with socket.create_connection(("127.0.0.1", cluster.ports[0]), timeout=60) as connection:
        connection.sendall(b"GET /ping HTTP/1.1\r\nHost: a\r\n\r\n")
        eventually(lambda: cluster.said().count(warning) >= 10)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        assert connection.recv(12) == b"HTTP/1.1 200"
    seconds = Counter(line.split()[0] for line in cluster.said().splitlines() if warning in line)
    assert len(seconds) >= 3


@pytest.mark.parametrize("accepted", ["application/json", "text/event-stream"])
def test_a_client_that_has_ended_its_side_still_waits_for_events(accepted, start):
    cluster = start(1)
    with socket.create_connection(("127.0.0.1", cluster.ports[0]), timeout=60) as connection:
        head = f"GET /v1/events?after=0&wait=60 HTTP/1.1\r\nHost: n\r\nAccept: {accepted}\r\n\r\n"
        connection.sendall(head.encode())
        connection.shutdown(socket.SHUT_WR)
        received = connection.recv(1)
        cluster.pay("later")
        while b'"later"' not in received:
            piece = connection.recv(65536)
            assert piece, received
            received += piece
    assert received.startswith(b"HTTP/1.1 200") and b"stopping" not in received
    eventually(lambda: cluster.metric("feed_readers") == 0)


def test_a_long_poll_ends_when_its_client_closes_after_a_probe(start):
    cluster = start(1)
    with socket.create_connection(("127.0.0.1", cluster.ports[0]), timeout=60) as connection:
        connection.sendall(b"GET /v1/events?after=end&wait=60 HTTP/1.1\r\nHost: n\r\n\r\n")
        eventually(lambda: cluster.metric("feed_readers") == 1)
        connection.shutdown(socket.SHUT_WR)
        assert b"HTTP/1.1 ".startswith(connection.recv(9))
    eventually(lambda: cluster.metric("feed_readers") == 0, seconds=40)
