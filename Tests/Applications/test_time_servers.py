"""A time server votes once, and nodes cannot keep each other synchronized."""

import contextlib
import socket
import struct
import threading
import time
from types import SimpleNamespace

import pytest
from conftest import BIN, Cluster, eventually, named, payment, run

OFTEN = "time.server_poll_seconds_min=1", "time.server_poll_seconds_max=1"


@pytest.fixture
def time_server():
    """Starts servers whose time is so many seconds ahead. One stops when `is_up` is false."""
    sockets = []

    def serve(own, server, offset):
        with contextlib.suppress(OSError):
            while True:
                request, client = own.recvfrom(512)
                now = int((time.time() + offset + 2_208_988_800) * 2**32) % 2**64
                fields = 0x24, 1, 4, -20, 0, server.dispersion, b"GPS", now, request[40:48]
                if server.is_up:
                    own.sendto(struct.pack("!BBbbII4sQ8sQQ", *fields, now, now), client)

    def time_server(offset=0, dispersion=0.0001):
        sockets.append(own := socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        own.bind(("127.0.0.1", 0))
        port = own.getsockname()[1]
        server = SimpleNamespace(address=f"127.0.0.1:{port}", name=f"localhost:{port}", is_up=True)
        server.mapped = f"[::ffff:127.0.0.1]:{port}"
        server.dispersion = int(dispersion * 65536)
        threading.Thread(target=serve, args=(own, server, offset), daemon=True).start()
        return server

    yield time_server
    for own in sockets:
        own.close()


def stamp(cluster, n=0):
    response = cluster.http(n).post("/v1/payments", json=named(payment("a", "b")))
    return response.json()["event"]["stamp"] if response.is_success else {}


def state(cluster, n=0):
    found = stamp(cluster, n)
    return found.get("status"), found.get("reference")


@pytest.mark.parametrize("alias", ["address", "name", "mapped"])
def test_a_server_that_is_listed_twice_outvotes_no_other(start, time_server, alias):
    wrong, right = time_server(offset=5), time_server()
    servers = f"{wrong.address},{right.address},{getattr(wrong, alias)}"
    cluster = start(1, *OFTEN, f"time.servers={servers}")
    eventually(lambda: "lists one server twice" in cluster.said())
    words = f"{BIN}/syncpay", "clock", "--node", cluster.urls[0]
    eventually(lambda: "only 1 of 2 time sources agree" in run(*words, status=1))
    assert "the same server" in run(*words, status=1)
    assert state(cluster) == ("unsynchronized", "local")


@pytest.mark.slow
@pytest.mark.parametrize("is_one_cluster", [True, False])
def test_nodes_that_list_each_other_need_a_real_source(tmp_path, time_server, is_one_cluster):
    real = time_server()
    clusters = []
    for n in range(1 if is_one_cluster else 2):
        (tmp_path / f"{n}").mkdir()
        clusters.append(Cluster(tmp_path / f"{n}", 2 if is_one_cluster else 1, OFTEN, None))
    nodes = [(cluster, n) for cluster in clusters for n in range(cluster.count)]
    try:
        for (cluster, n), (other, m) in zip(nodes, nodes[::-1], strict=True):
            servers = f"{real.address},127.0.0.1:{other.ports[other.count + m]}"
            cluster.start(n, "syncpayd", f"--set=time.servers={servers}")
        eventually(lambda: all(cluster.is_ready(cluster.urls[n]) for cluster, n in nodes))
        eventually(lambda: {state(*node) for node in nodes} == {("synchronized", "external")})
        real.is_up = False
        eventually(lambda: ("synchronized", "external") not in {state(*node) for node in nodes})
    finally:
        for cluster, n in nodes:
            cluster.kill(n)


@pytest.mark.parametrize(("dispersion", "is_blamed"), [(10, False), (0.001, True)])
def test_the_doctor_blames_a_host_only_beyond_the_bound(start, time_server, dispersion, is_blamed):
    cluster = start(1, *OFTEN, f"time.servers={time_server(3, dispersion).address}")
    eventually(lambda: state(cluster) == ("synchronized", "external"))
    assert ("clock is wrong by at least" in cluster.doctor()[1]) == is_blamed
