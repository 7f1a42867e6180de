"""A node that is alive, but cannot do its work, stops nothing, and the doctor finds it."""

import fcntl
import json
import os
import re
import signal
import subprocess
import tempfile
from pathlib import Path

import httpx
import pytest
import syncpay as s
from conftest import (
    BIN,
    ROOT,
    Cluster,
    certificate,
    eventually,
    group,
    named,
    operate,
    payment,
    run,
)
from node_process import reserve_port
from slow_flush import SlowDisks


@pytest.fixture
def cluster(tmp_path):
    """Three nodes with `disks` that can hang. A busy host causes no election among them."""
    timeouts = "raft.election_milliseconds_min=1000", "raft.election_milliseconds_max=1500"
    made = Cluster(tmp_path, 3, timeouts, None)
    made.disks = SlowDisks(tmp_path)
    try:
        for n in range(3):
            made.variables[n] = made.disks.variables(n)
            made.start(n)
        eventually(lambda: all(map(made.is_ready, made.urls)))
        yield made
    finally:
        for n in made.processes:
            made.kill(n)


def leader(cluster):
    def leaders():
        return [n for n in range(3) if cluster.metric("raft_is_leader", n)]

    return eventually(lambda: len(found := leaders()) == 1 and found)[0]


def readiness(cluster, n):
    response = cluster.ask("/readyz", n)
    return response and response.json().get("code", "ready")


def findings(cluster):
    """The problems that the doctor reports."""
    found = [json.loads(line) for line in cluster.doctor()[1].splitlines()]
    return [finding for finding in found if finding["level"] == "problem"]


def hang_leader(cluster):
    """Hangs the leader's disk, and makes more payments than a leader may leave unflushed."""
    hung = leader(cluster)
    cluster.disks.delay(hung, 3600)
    with s.Client([url for n, url in enumerate(cluster.urls) if n != hung], timeout=120) as client:
        for _ in range(300):
            client.send(s.payment("bank", "shop", 1))
    eventually(lambda: readiness(cluster, hung) == "disk_stalled")
    return hung


def test_a_leader_whose_disk_hangs_gives_up_its_role_and_recovers(cluster):
    hung = hang_leader(cluster)
    eventually(lambda: leader(cluster) != hung)
    assert cluster.metric(r'stalled\{part="disk"}', hung) == 1
    assert "the disk of this node has stalled" in cluster.said(hung)
    refusal = cluster.http(hung).post("/v1/payments", json=named(payment("bank", "shop")))
    assert (refusal.status_code, refusal.json()["code"]) == (503, "disk_stalled")
    own = [one for one in findings(cluster) if one["node"] == f"node{hung + 1}"]
    assert {one["check"] for one in own} >= {"members", "flushes", "log"}
    assert "Troubleshoot.md#a-stalled-node" in {one["section"] for one in own}
    cluster.disks.delay(hung, 0)
    eventually(lambda: readiness(cluster, hung) == "ready")
    with s.Client(cluster.urls[hung], timeout=120) as client:
        assert client.account("shop").balance == 300


def test_a_node_that_starts_on_a_hung_disk_says_so(cluster):
    n = (leader(cluster) + 1) % 3
    cluster.kill(n)
    cluster.disks.delay(n, 3600)
    cluster.start(n)
    eventually(lambda: (said := cluster.ask("/readyz", n)) and said.json()["stalled_seconds"])
    assert [finding["check"] for finding in findings(cluster)] == ["flushes"]
    cluster.disks.delay(n, 0)
    eventually(lambda: readiness(cluster, n) == "ready")


def test_sigterm_ends_a_node_whose_disk_hangs(cluster):
    process = cluster.processes[hang_leader(cluster)]
    process.terminate()
    assert process.wait(60) == 74


def test_a_leader_resigns_although_its_log_file_is_on_the_hung_disk(cluster):
    for n in range(3):
        cluster.kill(n)
        cluster.variables[n] |= {"SLOW_LOG": "1"}
        cluster.start(n)
    eventually(lambda: all(map(cluster.is_ready, cluster.urls)))
    hung = hang_leader(cluster)
    cluster.disks.delay(hung, 0)
    eventually(lambda: "the disk of this node has stalled" in cluster.said(hung))


def test_a_log_that_nobody_reads_stops_no_payment_and_keeps_its_last_lines(tmp_path):
    port, (reader, writer) = reserve_port(), os.pipe()
    fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
    settings = (
        "node.id=1", f"node.data_directory={tmp_path}/data", f"http.port={port}", "log.level=debug",
        f"cluster.members=1=127.0.0.1:{reserve_port()}",
    )  # fmt: skip
    command = [f"{BIN}/syncpayd", *(f"--set={setting}" for setting in settings)]
    url = f"http://127.0.0.1:{port}"
    with subprocess.Popen(command, stderr=writer) as node, open(reader) as log:
        os.close(writer)
        try:
            with s.Client(url, timeout=120) as client, httpx.Client(trust_env=False) as http:
                client.send(s.payment("bank", "shop", 1))
                while "dropped_total 0\n" in http.get(url + "/metrics", timeout=120).text:
                    for _ in range(500):
                        client.get("/ping")
                client.send(s.payment("bank", "shop", 1))
            node.terminate()
            said = log.read()
        finally:
            node.kill()
    assert "log messages were dropped" in said and re.search(r"\] stopped$", said, re.MULTILINE)


def test_the_doctor_reports_a_link_that_two_running_nodes_lack(start):
    cluster = start(3)
    # The second and the third node each look for the other where nobody listens.
    for n, other in (1, 2), (2, 1):
        ports = cluster.ports[3:]
        ports[other] = reserve_port()
        members = ",".join(f"{m + 1}=127.0.0.1:{port}" for m, port in enumerate(ports))
        cluster.kill(n)
        cluster.settings = [f"cluster.members={members}"]
        cluster.start(n)

    def links():
        return {(f["node"], f["finding"]) for f in findings(cluster) if f["check"] == "links"}

    lost = {("node2", "it does not hear node3"), ("node3", "it does not hear node2")}
    eventually(lambda: links() == lost)


def test_the_doctor_reports_certificate_files_that_cannot_be_loaded(start, tmp_path):
    ca, key = certificate(tmp_path)
    served = tmp_path / "served.crt"
    served.write_bytes(Path(ca).read_bytes())
    [url] = start(1, f"http.certificate={served}", f"http.key={key}", ca=ca).urls
    served.write_text("not a certificate")
    words = f"{BIN}/syncpay", "doctor", f"--node={url}", f"--ca={ca}"
    eventually(lambda: "cannot be loaded" in run(*words, status=1))


def test_the_manual_has_every_section_that_the_doctor_names():
    sources = (ROOT / "Sources/Node/Telemetry/Diagnosis").glob("*.swift")
    named = {n for path in sources for n in re.findall(r'"(\w+\.md.*?)"', path.read_text())}
    assert len(named) > 10
    for section in named:
        assert run(f"{BIN}/syncpay", "manual", section).startswith("#")


def test_a_retry_that_cannot_be_confirmed_is_in_doubt_on_every_route(start):
    cluster = start(3)
    note = {"type": "annotate", "operation": "plain", "metadata": {"bank": "B-1"}}
    requests = [
        ("/v1/currencies", {"currency": "GOLD", "decimals": 6}),
        ("/v1/payments", payment("a", "b", currency="GOLD", transaction_id="plain")),
        ("/v1/operations/plain/annotate", {"transaction_id": "note", "metadata": {"a": "b"}}),
        ("/v1/operations", [note | {"transaction_id": "listed"}]),
        ("/v1/periods/close", {"transaction_id": "january", "through": "2020-01-31"}),
    ]
    with cluster.http() as http:
        for path, body in requests:
            eventually(lambda path=path, body=body: http.post(path, json=body).is_success)
        cluster.kill(1)
        cluster.kill(2)
        eventually(lambda: readiness(cluster, 0) == "no_majority")
        for path, body in requests[1:]:
            assert http.post(path, json=body).json()["code"] == "outcome_unknown", path
        path, body = requests[-1]
        assert http.post(path + "?dry_run=true", json=body).json()["code"] == "read_unconfirmed"


def test_the_administration_socket_moves_no_money_on_any_route(start):
    with tempfile.TemporaryDirectory() as home:
        cluster = start(1, f"admin.socket={home}/socket")
        operate(cluster.http(), [payment("a", "b", "9", type="hold", transaction_id="held")])
        transport = httpx.HTTPTransport(uds=f"{home}/socket")
        with httpx.Client(transport=transport, base_url="http://localhost", timeout=120) as local:
            opening = {"type": "open_account", "account": "c"}
            capture = {"type": "capture", "hold": "held"}
            moving = [payment("a", "b"), payment("a", "b", type="hold"), capture]
            answers = operate(local, [*moving, group(opening, payment("a", "c")), opening])
            assert [one["code"] for one in answers] == ["payments_elsewhere"] * 4 + ["applied"]
            for path, body in ("groups", group(payment("a", "b"))), ("holds/held/capture", {}):
                assert local.post("/v1/" + path, json=body).json()["code"] == "payments_elsewhere"


def test_a_search_by_prefix_or_amount_shows_nothing_of_another_tenants_volume(guarded):
    node = guarded()
    platform = node.client("platform", "pay")
    tenant = node.client("tenant", "read:events=shops/a/")
    operate(platform, [payment("bank", "shops/a/sales", "9.99", transaction_id="own")])
    operate(platform, [payment("bank", "shops/b/sales", "9.99")] * 5000, "?entries=false")

    def page(query):
        found = tenant.get("/v1/operations?" + query).json()
        return [one["transaction_id"] for one in found["operations"]], found["next_cursor"]

    # On a busy host, any page may end early.
    eventually(lambda: page("prefix=shops/b/") == page("prefix=shops/c/") == ([], None))
    for query in "prefix=shops/", "prefix=shops/a/", "amount=9.99&currency=USD":
        eventually(lambda query=query: page(query) == (["own"], None))


def test_an_outdated_node_forms_no_majority_and_is_not_listed_from(start):
    cluster = start(3)
    with s.Client(cluster.urls, timeout=120) as client:
        client.send(s.payment("bank", "shop", 1))
        eventually(lambda: cluster.ask("/v1/accounts/shop").is_success)
        cluster.processes[0].end(signal.SIGTERM)
        for number in range(20):
            client.send(s.payment("bank", "shop", 1).with_id(f"lost-{number}"))
    eventually(lambda: cluster.ask("/v1/operations/lost-19", 1).is_success)
    for n in 2, 1:
        cluster.processes[n].end(signal.SIGTERM)
    cluster.start(0, "syncpayd", "--force-new-cluster")
    eventually(lambda: readiness(cluster, 0) == "ready")
    cluster.pay("new")
    cluster.start(1)
    eventually(lambda: readiness(cluster, 1) == "outdated")
    said = run(f"{BIN}/syncpay", "transactions", f"--node={cluster.urls[1]}")
    assert "is outdated" in said
    running = [found for found in findings(cluster) if "does not respond" not in found["finding"]]
    assert {found["section"] for found in running} == {"Recovery.md#if-an-old-node-returns"}
    cluster.kill(0)
    cluster.start(2)
    eventually(lambda: readiness(cluster, 2) and cluster.metric(r'peer_up\{peer="node2"}', 2))
    # A node without a leader refuses a payment only after three election timeouts.
    response = cluster.http(2).post("/v1/payments", json=payment("a", "b", transaction_id="new"))
    assert response.status_code == 503 and readiness(cluster, 2) != "ready"
