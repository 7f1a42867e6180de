"""Reads of any kind and number leave memory, descriptors and time for payments."""

import datetime
import re
import resource
import socket
import subprocess
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.error import HTTPError

from conftest import eventually, group, named, operate, payment
from test_final_figures import read

STATEMENT = "/v1/accounts/shop/statement?from=2020-01-01&to=2090-01-01&dates=time"


def filled(start):
    cluster = start(1, "segment.bytes_max=65536", "snapshot.events_min=1")
    http = cluster.http()
    operate(
        http,
        [
            payment("bank", "shop", transaction_id="p"),
            payment("a", "b", type="hold", transaction_id="h"),
        ],
    )
    rows = [named(payment("bank", "shop", reference="invoice " * 20 + "1")) for _ in range(6000)]
    http.post("/v1/payments", json=rows).raise_for_status()
    read(http, "/v1/periods")
    return cluster


def send(cluster, target):
    client = socket.create_connection(("127.0.0.1", cluster.ports[0]), timeout=120)
    client.sendall(f"GET {target} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode())
    return client


def test_every_route_at_once_under_caps_on_memory_and_descriptors(start):
    cluster = filled(start)
    http, pid = cluster.http(), cluster.processes[0].pid
    values = {"account": "shop", "id": "p", "hold": "h", "name": f"{1:020}.lz4", "file": "app.js"}
    queries = {
        "statement": STATEMENT.split("?")[1],
        "movements": "account=shop&limit=10000",
        "consistency": "from=1",
    }
    targets = [
        f"{path.format(**values)}?{queries.get(path.split('/')[-1], '')}"
        for path, methods in http.get("/openapi.json").json()["paths"].items()
        if "get" in methods
    ] + [STATEMENT.replace("=time", "=value"), *["/v1/trial-balance"] * 15]
    snapshot = eventually(lambda: re.search(r"\d+\.snapshot", http.get("/v1/state").text))[0]
    targets = [one.replace(f"state/{values['name']}", f"state/{snapshot}") for one in targets] * 6
    data = int(re.search(r"VmData:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) << 10
    resource.prlimit(pid, resource.RLIMIT_DATA, [data + (400 << 20)] * 2)
    count = len(list(Path(f"/proc/{pid}/fd").iterdir()))
    resource.prlimit(pid, resource.RLIMIT_NOFILE, [count + len(targets) + 64] * 2)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def get(target):
        try:
            with opener.open(cluster.urls[0] + target, timeout=120) as response:
                return response.read() is not None
        except HTTPError as error:
            # Only the administration socket shows permissions.
            assert error.code == (403 if target == "/v1/access?" else 503), (target, error.read())
            return error.code == 403

    def index_descriptors():
        return subprocess.getoutput(f"ls -l /proc/{pid}/fd").count("/index/")

    with ThreadPoolExecutor(len(targets)) as pool:
        reads = [pool.submit(eventually, lambda one=one: get(one), 300) for one in targets]
        while not all(one.done() for one in reads):
            assert operate(http, [payment("x", "y")])[0]["code"] == "applied"
        assert all(one.result() for one in reads)
    # SQLite keeps one for each connection that was open at the same time.
    assert index_descriptors() <= 16 and "Too many open files" not in cluster.said()


def test_a_read_ends_when_its_client_leaves_but_not_when_it_only_stops_sending(start):
    cluster = filled(start)
    # They would fill the queue of long reads, and the last client would be refused.
    for _ in range(4):
        clients = [send(cluster, STATEMENT) for _ in range(100)]
        read(cluster.http(), "/v1/periods")
        for client in clients:
            client.close()
    with send(cluster, STATEMENT) as client:
        client.shutdown(socket.SHUT_WR)
        response = client.makefile("rb").read()
    assert response.startswith(b"HTTP/1.1 200") and response.count(b'"invoice ') == 6000


def test_only_the_entries_of_a_statement_count_toward_its_limit(start):
    http = start(1, "search.enabled=false").http()
    imported = group(*[payment("bank", "shop")] * 64, value_date="2022-06-15")
    for _ in range(10):
        operate(http, [imported] * 157, "?entries=false")
    today = datetime.date.fromisoformat(read(http, "/v1/periods")["today"])
    operate(http, [payment("bank", "shop", value_date=str(today))])
    days = {"from": today, "to": today + datetime.timedelta(1)}
    assert len(read(http, "/v1/accounts/bank/statement", dates="value", **days)["entries"]) == 1
