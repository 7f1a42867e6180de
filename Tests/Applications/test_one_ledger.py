"""Nodes that have lost their data, or have halted, never make a second ledger."""

import json
import resource
import shutil
import signal

import httpx
import pytest
from conftest import BIN, eventually, reserve_port, run, size, slowed


def wipe(cluster, *nodes):
    for n in nodes:
        cluster.kill(n)
        shutil.rmtree(cluster.directory / f"node{n}")


def stays_empty(cluster, *nodes):
    """Empty nodes that may found a ledger have done so after 5 seconds."""
    for n in nodes:
        eventually(lambda n=n: cluster.ask("/metrics", n) and cluster.ask("/metrics", n).is_success)
        eventually(lambda n=n: cluster.metric("uptime_seconds", n) > 5)
    return all(cluster.metric("raft_term", n) == 0 for n in nodes)


@pytest.mark.parametrize("lost", [(1, 2), pytest.param((0, 1), marks=pytest.mark.slow)])
def test_empty_nodes_found_nothing_beside_a_ledger_and_remember_it(lost, start):
    cluster = start()
    cluster.pay("once")
    wipe(cluster, *lost)
    for n in lost:
        cluster.start(n)
    assert stays_empty(cluster, *lost)
    for n in lost:
        eventually((cluster.directory / f"node{n}/ledger-elsewhere").exists)
    for n in range(3):
        cluster.kill(n)
    for n in lost:
        cluster.start(n)
    assert stays_empty(cluster, *lost)
    assert "starts no new ledger" in cluster.ask("/readyz", lost[0]).json()["error"]


@pytest.mark.slow
def test_empty_nodes_wait_for_one_that_reads_its_log(start):
    cluster = start(3, "snapshot.events_min=0")
    # The slowed replay must last longer than the other nodes would wait.
    cluster.flood(size(250, quick=60))
    cluster.kill(0)
    cluster.start(0)
    with slowed(cluster.processes[0], 0.1):
        # Here the doctor learns the node's address from another member.
        eventually(lambda: "Wait until it" in cluster.doctor(cluster.urls[1])[1])
    cluster.kill(0)
    wipe(cluster, 1, 2)
    cluster.start(0)
    with slowed(cluster.processes[0], 0.1):
        eventually(lambda: cluster.ask("/readyz"))
        for n in 1, 2:
            cluster.start(n)
        assert stays_empty(cluster, 1, 2)
        assert cluster.ask("/status").json().get("code") == "starting"
        # The doctor waits only a second for a node, and this one may need longer.
        eventually(lambda: "Wait until it" in cluster.doctor()[1])
    eventually((cluster.directory / "node1/ledger-elsewhere").exists)


@pytest.mark.slow
def test_empty_nodes_wait_for_one_that_has_taken_the_address_of_a_member(start):
    cluster = start()
    cluster.kill(2)
    peers = [f"127.0.0.1:{port}" for port in cluster.ports[3:]]
    members = f"cluster.members=1={peers[0]},2={peers[1]},4={peers[2]}"
    cluster.settings = ["node.id=4", members, "cluster.join=true"]
    wipe(cluster, 0, 1, 2)
    cluster.start(2)
    eventually(lambda: cluster.ask("/readyz", 2))
    cluster.settings = []
    for n in 0, 1:
        cluster.start(n)
    assert stays_empty(cluster, 0, 1)


@pytest.mark.slow
def test_the_doctor_asks_for_the_setting_with_which_empty_nodes_found_nothing(start):
    cluster = start()
    cluster.pay("once")
    assert "cluster.may_found" in cluster.doctor()[1]
    cluster.settings = ["cluster.may_found=false"]
    for n in range(3):
        cluster.restart(n)
    assert "cluster.may_found" not in cluster.doctor()[1]
    wipe(cluster, 0, 1, 2)
    for n in range(3):
        cluster.start(n)
    assert stays_empty(cluster, 0, 1, 2)


def test_an_empty_majority_founds_nothing_and_the_doctor_finds_a_second_ledger(start):
    cluster = start()
    cluster.pay("once")
    cluster.kill(0)
    wipe(cluster, 1, 2)
    for n in 1, 2:
        cluster.start(n)
    assert stays_empty(cluster, 1, 2)
    assert "it waits for node1" in cluster.ask("/readyz", 1).json()["error"]
    cluster.settings = [f"node.data_directory={cluster.directory}/other"]
    cluster.start(0)
    eventually(lambda: cluster.ask("/readyz") and cluster.ask("/readyz").is_success)
    cluster.kill(0)
    cluster.settings = []
    eventually(lambda: cluster.ask("/readyz", 1) and cluster.ask("/readyz", 1).is_success)
    cluster.start(0)
    eventually(lambda: cluster.ask("/metrics") and "ledger_info{" in cluster.ask("/metrics").text)
    status, findings = cluster.doctor()
    assert status == 1 and "different ledgers: node1; node2 and node3" in findings


@pytest.mark.slow
def test_the_doctor_finds_two_leaders_after_a_forced_start(start):
    cluster = start()
    cluster.pay("once")
    for n in range(3):
        cluster.kill(n)
    # The sides must not reach each other, or the old one learns that it is outdated and resigns.
    ports = cluster.ports
    cluster.ports = ports[:3] + [reserve_port() for _ in range(3)]
    cluster.start(0, "syncpayd", "--force-new-cluster")
    cluster.ports = ports
    eventually(lambda: cluster.is_ready(cluster.urls[0]))
    for n in 1, 2:
        cluster.start(n)
    eventually(lambda: cluster.is_ready(cluster.urls[1]))
    status, findings = cluster.doctor()
    assert status == 1 and "each the leader of a separate ledger" in findings
    nodes = [f"--node={url}" for url in cluster.urls]
    assert "ledger of only one" in run(f"{BIN}/syncpay", "backup", cluster.directory / "b", *nodes)
    assert not cluster.metric("backup_last_success_timestamp_seconds", 1)


def test_a_node_remembers_that_it_has_halted(start):
    cluster = start(1, "log.format=json")
    cluster.fill(1)
    process = cluster.processes[0]
    resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (30_000, 30_000))
    with pytest.raises(httpx.TransportError):
        cluster.fill(1)
    assert process.wait(60) == 70
    cluster.start(0)
    assert cluster.processes[0].wait(60) == 70
    last = [json.loads(line) for line in cluster.said().splitlines()][-1]
    assert "storage failed" in last["message"] and "node0/halted" in last["message"]
    (cluster.directory / "node0/halted").unlink()
    cluster.restart()


@pytest.mark.parametrize("fault", ["node.id=0", "nothing=1", "http.certificate=none"])
def test_invalid_settings_are_reported_in_the_format_of_the_log(fault, tmp_path):
    (tmp_path / "node.json").write_text('{"log": {"format": "json"}, "node": {"id": 1}}')
    words = "--config=node.json", "--set=cluster.members=1=127.0.0.1:1", f"--set={fault}"
    said = run(f"{BIN}/syncpayd", *words, status=1, cwd=tmp_path, env={"SYNCPAY_NODE_I": "1"})
    assert [json.loads(line)["level"] for line in said.splitlines()][-1] == "critical"


def test_a_node_says_why_it_ends_without_memory_or_after_a_crash(start):
    cluster = start(1, "log.format=json")
    process = cluster.processes[0]
    resource.prlimit(process.pid, resource.RLIMIT_AS, (1, 1))
    with pytest.raises(httpx.TransportError):
        for n in range(2000):
            cluster.pay(*(f"{n}-{m}" for m in range(2000)))
    assert process.wait(60) == 71
    assert "out of memory" in json.loads(cluster.said().splitlines()[-1])["message"]
    cluster.restart()
    cluster.processes[0].send_signal(signal.SIGILL)
    eventually(lambda: "has crashed" in cluster.said())
