"""A lost file of ids or of results costs no replay of the whole log, and a replay is resumed."""

import re
import shutil
import signal

import pytest
from conftest import eventually, every_type, flip, operate, payment, slowed

SMALL = "segment.bytes_max=65536", "ledger.payments_in_memory=1000", "snapshot.events_min=2000"


def history(cluster):
    """Operations of all kinds and their repetitions, all old by the end; and a probe of them."""
    sent = []
    with cluster.http() as http:
        for n in range(12):
            sent += every_type(f"t{n}-")
            # Of an earlier round: a repetition, another content under an id, and a late refund.
            late = {"type": "refund", "payment": "t0-1", "amount": "1", "transaction_id": f"r{n}"}
            sent += [late, sent[1], {**sent[1], "amount": "3"}]
            operate(http, sent[-17:])
            operate(http, [payment("bank", "shop", transaction_id=f"{n}/{m}") for m in range(2000)])
            sent.append(payment("bank", "shop", transaction_id=f"{n}/7"))
        operate(http, [payment("bank", "shop")] * 3000)

    def probe():
        with cluster.http() as http:
            return operate(http, sent), http.get("/v1/operations/t0-1").json()

    return probe


def stop(cluster):
    cluster.processes[0].terminate()
    assert cluster.processes[0].wait(60) == 0


def last_snapshot(cluster):
    return re.findall(r"snapshot=(\S+) .*log recovered", cluster.said())[-1]


def test_lost_files_of_ids_are_made_again_without_a_replay(start):
    cluster = start(1, *SMALL)
    probe = history(cluster)
    before = probe()
    assert before[1]["transaction_id"] == "t0-1"

    def first(change):
        return lambda: change(cluster.files("ids")[0])

    def remove_all():
        shutil.rmtree(cluster.directory / "node0/ids")

    def cut(path):
        path.write_bytes(path.read_bytes()[:-1])

    for fault in first(lambda path: path.unlink()), first(flip), first(cut), remove_all:
        stop(cluster)
        fault()
        cluster.restart()
        assert last_snapshot(cluster) != "none" and cluster.metric(r'damage\S+"ids"}') >= 1
        assert probe() == before
    for path in cluster.files("ids"):
        with open(path, "r+b") as file:
            file.write(bytes(path.stat().st_size))
    eventually(lambda: probe() == before)
    assert cluster.metric("ledger_imbalance\\S+") == 0 and "was skipped" not in cluster.said()
    # 2 and twelve times 1 are refunded of 100.
    refund = {"type": "refund", "payment": "t0-1", "amount": "87"}
    assert operate(cluster.http(), [refund])[0]["code"] == "above_refundable"


@pytest.mark.parametrize("count", [1, 3])
def test_missing_results_are_restored_while_the_node_serves(count, start):
    cluster = start(count, *SMALL)
    probe = history(cluster)
    before = probe()
    stop(cluster)
    cluster.restart()
    # The next start applies this again, and needs the first file for it.
    operate(cluster.http(), [{"type": "refund", "payment": "t0-9", "amount": "1"}])
    cluster.kill(0)
    files = {path: path.read_bytes() for path in cluster.files("results")[:-2:2]}
    for path in files:
        path.unlink()
    cluster.restart()
    assert last_snapshot(cluster) != "none"
    eventually(lambda: cluster.metric("results_lost_files") == 0)
    assert all(path.read_bytes() == whole for path, whole in files.items())
    assert probe()[0] == before[0]
    assert "a file was corrupted or missing" in cluster.doctor()[1]


def test_a_rebuild_of_ids_asks_for_all_its_damaged_results_at_once(start):
    cluster = start(1, *SMALL)
    probe = history(cluster)
    before = probe()
    stop(cluster)
    cluster.restart()
    for path in cluster.files("ids")[0], *cluster.files("results"):
        with open(path, "r+b") as file:
            file.write(bytes(path.stat().st_size))
    eventually(lambda: cluster.ask("/v1/operations/0%2F7").is_success)
    eventually(lambda: probe() == before)
    assert cluster.said().count("ids is missing or corrupted") < 6


@pytest.mark.slow
def test_a_replay_shows_its_progress_ends_at_a_signal_and_goes_on(start):
    cluster = start(1, "segment.bytes_max=262144", "ledger.payments_in_memory=20000")
    cluster.flood(100)
    balance = cluster.ask("/v1/accounts/shop").json()["balance"]
    cluster.kill(0)
    for folder in "snapshots", "ids", "results":
        shutil.rmtree(cluster.directory / "node0" / folder, ignore_errors=True)

    def progress():
        answer = cluster.ask("/readyz")
        assert not answer or answer.json()["code"] == "starting"
        return answer and answer.json()["percent"] and answer.json()

    for end in signal.SIGKILL, signal.SIGTERM:
        saved = cluster.files("snapshots")
        cluster.start(0)
        with slowed(cluster.processes[0]) as process:
            assert eventually(progress)["seconds_left"] > 0 and cluster.ask("/livez").is_success
            eventually(lambda saved=saved: cluster.files("snapshots") != saved)
            process.send_signal(end)
            assert process.wait(60) == (0 if end == signal.SIGTERM else -end)
    assert cluster.said().count("log recovered") == 1 and "seconds_left=" in cluster.said()
    cluster.restart()
    assert last_snapshot(cluster) != "none"
    assert cluster.ask("/v1/accounts/shop").json()["balance"] == balance

    stop(cluster)
    max(cluster.files("ids"), key=lambda path: path.stat().st_size).unlink()
    cluster.start(0)
    with slowed(cluster.processes[0]):
        assert "file of old transaction ids" in eventually(progress)["error"]
