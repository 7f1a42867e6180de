"""The questions of an incident: explain, who did it, what just happened, follow, and diff."""

import csv
import json
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import pytest
import syncpay as s
from conftest import (
    BIN,
    ENVIRONMENT,
    ROOT,
    eventually,
    every_type,
    flip,
    group,
    operate,
    payment,
    run,
)

AUDIT = f"{BIN}/syncpay-audit"


@pytest.fixture
def socket():
    # The path of a socket has at most 107 bytes.
    with tempfile.TemporaryDirectory() as home:
        yield f"{home}/socket"


def audit(*words, status=0):
    """The JSON objects on standard output."""
    command = [AUDIT, *map(str, words), "--format=json"]
    done = subprocess.run(command, check=False, capture_output=True, text=True, env=ENVIRONMENT)
    assert done.returncode == status, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def ids(rows):
    return [row.get("transaction_id") for row in rows]


def directories(cluster):
    return [f"{cluster.directory}/node{n}" for n in range(cluster.count)]


def stop(cluster):
    for process in cluster.processes.values():
        process.end(signal.SIGTERM)


def test_explain_shows_an_operation_with_its_family_and_its_principal(guarded):
    node = guarded()
    shop = node.client("shop", "pay", "capture")
    sent = [
        {"type": "void", "hold": "other", "transaction_id": "too-early"},
        payment("ann", "shop", "80", type="hold", transaction_id="order"),
        payment("bank", "bob", "1", transaction_id="unrelated"),
        {"type": "capture", "hold": "order", "amount": "60", "transaction_id": "sale"},
        {"type": "refund", "payment": "sale", "amount": "70", "transaction_id": "too-much"},
        {"type": "refund", "payment": "sale", "amount": "15", "transaction_id": "back"},
    ]
    operate(shop, sent)
    operate(shop, [payment("ann", "shop", type="hold", transaction_id="other")])
    stop(node.cluster)
    [data] = directories(node.cluster)
    [report] = audit("explain", data, "--id=sale")
    operation = report["operation"]
    assert (operation["principal"], operation["outcome"]) == ("shop", "applied")
    assert [(one["account"], one["amount"]) for one in operation["entries"]] == [
        ("ann", -60),
        ("shop", 60),
    ]
    related = [(one["relation"], one["event"]["transaction_id"]) for one in report["related"]]
    assert related == [("original", "order"), ("related", "too-much"), ("related", "back")]
    [report] = audit("explain", data, "--id=too-much")
    assert report["operation"]["reason"] and len(report["related"]) == 3
    for format in "table", "csv", "html":
        assert "back" in run(AUDIT, "explain", data, "--id=order", "--format", format)
    [early] = audit("explain", data, "--id=other")[0]["related"]
    assert early["event"]["transaction_id"] == "too-early"
    assert audit("explain", data, "--id=nothing")[0]["operation"] is None


def test_explain_names_the_leg_and_the_account_as_it_was_within_the_batch(start):
    cluster = start(1, lenient=False)
    legs = payment("bank", "shop"), payment("ann", "shop", "8", reference="second")
    sent = [
        {"type": "open_account", "account": "bank", "floor": "unlimited"},
        *({"type": "open_account", "account": name} for name in ("ann", "shop")),
        payment("bank", "ann", "10"),
        payment("ann", "shop", "3", type="hold", transaction_id="order"),
        group(*legs, transaction_id="bill", metadata={"table": "7"}),
        {"type": "change_account", "account": "ann", "state": "frozen"},
        {"type": "capture", "hold": "order", "transaction_id": "sale"},
        {"type": "change_account", "account": "ann", "state": "open"},
        payment("bank", "ann", "50"),
    ]
    operate(cluster.http(), sent)
    stop(cluster)
    [report] = audit("explain", *directories(cluster), "--id=bill")
    figures = [report["rejected_for"][key] for key in ("account", "balance", "available", "floor")]
    assert figures == ["ann", "10.00", "7.00", "0.00"] and report["operation"]["member"] == 1
    assert {"Metadata: table=7", "Reference of leg 1: second"} < set(report["summary"])
    [report] = audit("explain", *directories(cluster), "--id=sale")
    assert [report["rejected_for"][key] for key in ("account", "state")] == ["ann", "frozen"]


def test_changes_of_rules_have_their_principal(guarded):
    node = guarded(3, lenient=False)
    node.client("ops", "policy", "operate")
    cluster, env = node.cluster, ENVIRONMENT | {"SYNCPAY_API_KEY": node.keys["ops"]}
    # Two of the nodes forward the request to the leader.
    for n, url in enumerate(cluster.urls):
        run(f"{BIN}/syncpay", "policy", "set", "retain.days", str(n + 1), f"--node={url}", env=env)
    run(f"{BIN}/syncpay", "policy", "set", "books.zone", "Etc/GMT-1", f"--node={url}", env=env)
    node.admin("policy", "set", "retain.days", "9")
    stop(cluster)
    expected = [f"policy: retain.days = {n}, by ops" for n in (1, 2, 3)]
    for command in "timeline", "find":
        rows = audit(command, *directories(cluster), "--principal=ops")
        changes = [row["change"] for row in rows]
        assert changes == [*expected, "policy: books.zone = Etc/GMT-1, by ops"]


def test_explain_names_the_wrong_clock_and_the_refusals(start):
    [report] = audit("explain", ROOT / "data/skewed", "--id=order-ann")
    assert "Node 2's system clock was fast" in report["clocks"][0]
    cluster = start(3)
    cluster.pay("first")
    cluster.kill(1)
    cluster.kill(2)
    eventually(lambda: cluster.ask("/readyz").json().get("code") == "no_majority")
    cluster.http().post("/v1/payments", json=payment("a", "b", transaction_id="refused"))
    cluster.processes[0].end(signal.SIGTERM)
    [report] = audit("explain", *directories(cluster), "--id=refused")
    assert report["operation"] is None and [one["node"] for one in report["refusals"]] == [1]


def test_timeline_and_find_have_the_same_filters(guarded):
    node = guarded()
    for name in "ann", "bob":
        sent = [
            payment("bank", name, transaction_id=f"{name}-1", reference="r"),
            payment("bank", name, type="hold", transaction_id=f"{name}-2"),
        ]
        operate(node.client(name, "pay"), sent)
    stop(node.cluster)
    [data] = directories(node.cluster)
    for words, expected in [
        (["--principal=bob"], ["bob-1", "bob-2"]),
        (["--principal=ann", "--type=hold"], ["ann-2"]),
        (["--reference=r"], ["ann-1", "bob-1"]),
        (["--id=bob-2"], ["bob-2"]),
        (["--id=bob-2", "--principal=ann"], []),
    ]:
        for command in "timeline", "find":
            assert ids(audit(command, data, *words)) == expected, (command, words)
    for command in "timeline", "find":
        assert ", by bob" in run(AUDIT, command, data, "--id=bob-1")
        text = run(AUDIT, command, data, "--id=bob-1", "--format=csv")
        assert next(csv.DictReader(text.splitlines()))["principal"] == "bob"


def test_last_and_past_count_back_from_the_end_of_the_log(start):
    cluster = start(1)
    legs = [payment("bank", name) for name in "abc"]
    operate(cluster.http(), [payment("bank", "shop"), group(*legs), payment("bank", "shop")])
    stop(cluster)
    whole = audit("timeline", *directories(cluster))
    for count in range(7):
        last = audit("timeline", *directories(cluster), f"--last={count}")
        assert last == whole[max(0, len(whole) - count) :]
    sample = ROOT / "data/skewed"
    whole = audit("timeline", sample, "--all")
    assert audit("timeline", sample, "--all", "--past=1h") == whole
    assert 0 < len(audit("timeline", sample, "--all", "--past=5s")) < len(whole)
    counts = [audit("skew", sample, f"--past={past}")[0]["operations"] for past in ("1d", "1ms")]
    assert [one["count"] for one in counts] == [12, 0]
    assert "not a duration" in run(AUDIT, "timeline", sample, "--past=soon", status=64)


def timeline(*words):
    """The rows of a timeline, and its last line."""
    command = [AUDIT, "timeline", *words, "--format=json", "--provenance"]
    done = subprocess.run(command, check=True, capture_output=True, text=True, env=ENVIRONMENT)
    end = next(line for line in done.stderr.splitlines() if line.startswith("{"))
    return [json.loads(line) for line in done.stdout.splitlines()], json.loads(end)


def answers(*paths):
    """The answers to some small questions, and the derived files that they came from."""
    found, derived = [], set()
    for id in "old2", "old7", "old11", "oldx", "new3", "new9", "expiring":
        [report] = audit("explain", *paths, f"--id={id}")
        derived.update(report["provenance"].get("derived_from", []))
        found.append([report[key] for key in ("operation", "related", "received", "elections")])
    for option in "--limit=5", "--last=20", "--last=900":
        rows, end = timeline(*paths, option)
        derived.update(end["provenance"].get("derived_from", []))
        found.append(rows)
    return found, {Path(path).suffix or Path(path).name for path in derived}


def test_small_questions_use_derived_files_and_replay_without_them(start, tmp_path):
    cluster = start(1, "segment.bytes_max=65536", "snapshot.events_min=1000")
    http, [data] = cluster.http(), map(Path, directories(cluster))
    cluster.fill(2)
    expiring = payment("bank", "shop", type="hold", timeout_seconds=1, transaction_id="expiring")
    operate(http, [*every_type("old"), payment("a", "b", transaction_id="oldx"), expiring])
    cluster.fill(3)
    eventually(lambda: http.get("/v1/holds/expiring").json()["state"] == "expired")
    note = {"type": "annotate", "operation": "oldx", "metadata": {"a": "b"}}
    operate(http, [note, {"type": "capture", "hold": "old2", "amount": "1"}])
    cluster.fill(1)
    stop(cluster)
    older = shutil.copytree(data / "snapshots", tmp_path / "older")
    cluster.restart()
    cluster.fill(2)
    operate(cluster.http(), [*every_type("new"), {"type": "refund", "payment": "old3"}])
    cluster.back_up()
    stop(cluster)

    # Without their footers, all segments are read and replayed.
    plain = shutil.copytree(data / "log", tmp_path / "whole" / "log")
    for path in plain.iterdir():
        content = path.read_bytes()
        if path != max(plain.iterdir()):
            path.write_bytes(content[: -int.from_bytes(content[-8:-4], "little")])
    shutil.copy(data / "hardstate", plain.parent)
    expected, derived = answers(tmp_path / "whole")
    assert derived == set() and [len(one[1]) for one in expected[:7]] == [3, 1, 0, 1, 1, 0, 1]

    before = {path: path.stat().st_mtime_ns for path in data.rglob("*")}
    assert answers(data) == (expected, {".snapshot", "results"})
    assert answers(cluster.directory / "backup") == (expected, {".claims"})
    text = run(AUDIT, "timeline", data, "--last=1")
    assert timeline(data, "--past=1ms")[1]["provenance"]["not_read"]["first_index"] == 1
    assert "Not read: " in text and "which only 'verify' proves" in text
    provenance = timeline(data, "--limit=1")[1]["provenance"]
    schema = json.loads((ROOT / "data/schemas/common.json").read_text())["$defs"]["provenance"]
    assert provenance.keys() <= schema["properties"].keys() and provenance["derived_from"] == []
    unread = provenance["not_read"]
    assert list(unread) == schema["properties"]["not_read"]["required"]
    assert unread["first_index"] == provenance["last_index"] + 1
    assert before == {path: path.stat().st_mtime_ns for path in data.rglob("*")}
    shutil.rmtree(data / "snapshots")
    assert answers(data) == (expected, set())
    shutil.copytree(older, data / "snapshots")
    assert answers(data) == (expected, {".snapshot", "results"})
    for path in (data / "results").iterdir():
        path.write_bytes(path.read_bytes()[::-1])
    assert answers(data)[0] == expected
    # A batch that is damaged in one directory is read from another.
    for path in (data / "log").iterdir():
        flip(path)
    assert answers(data, tmp_path / "whole")[0] == expected


def test_the_last_rows_of_killed_nodes_are_committed_by_their_majority(start):
    cluster = start(3, "segment.bytes_max=65536", "snapshot.events_min=500")
    cluster.fill(5)
    cluster.pay("last")
    for n in range(3):
        cluster.kill(n)
    for paths in directories(cluster), directories(cluster)[:1]:
        rows, end = timeline(*paths, "--last=3")
        whole, whole_end = timeline(*paths)
        assert rows == whole[-3:]
        assert [end[key] for key in ("committed", "pending")] == [
            whole_end[key] for key in ("committed", "pending")
        ]


def test_follow_equals_the_later_timeline_across_segments_and_killed_nodes(start, tmp_path):
    cluster = start(3, "segment.bytes_max=65536")
    cluster.pay("early")
    output = tmp_path / "followed"
    command = [AUDIT, "timeline", *directories(cluster), "--format=json", "--window=0.5", "--all"]
    with (
        output.open("w") as file,
        subprocess.Popen([*command, "--follow"], stdout=file) as follower,
        s.Client(cluster.urls, timeout=120) as client,
    ):
        try:
            for n in range(3):
                cluster.fill(2)
                cluster.kill(n)
                client.send(s.refund("early", "0.01").with_id(f"without-{n}"))
                eventually(lambda n=n: f'"without-{n}"' in output.read_text())
                cluster.restart(n)
            stop(cluster)
            follower.send_signal(signal.SIGINT)
            assert follower.wait(60) == 0
        finally:
            follower.kill()
    assert len(cluster.files("log")) > 4
    later = audit(*command[1:], "--committed-only")
    assert [json.loads(line) for line in output.read_text().splitlines()] == later


def test_follow_shows_a_single_nodes_payment_and_ends_after_a_restore(start, tmp_path):
    cluster = start(1, "time.kernel=false")
    cluster.pay("kept")
    cluster.back_up()
    output = tmp_path / "followed"
    command = [AUDIT, "timeline", *directories(cluster), "--follow", "--last=1"]
    with output.open("w") as file, subprocess.Popen(command, stdout=file) as follower:
        try:
            cluster.pay("lost")
            eventually(lambda: "lost" in output.read_text())
            cluster.replace(restores=True)
            assert follower.wait(60) == 2
        finally:
            follower.kill()
    assert "payments received by 1 of 1 node" in output.read_text()
    stop(cluster)
    assert "restore mark" in run(AUDIT, "explain", *directories(cluster), "--id=lost")


def test_follow_reads_around_damage_or_fails_with_its_rows(start, tmp_path):
    cluster = start(1, "segment.bytes_max=65536")
    cluster.pay("oldest")
    cluster.fill(5)
    cluster.pay("newest")
    stop(cluster)
    copies = [shutil.copytree(*directories(cluster), tmp_path / name) for name in "abc"]
    segments = [sorted((copy / "log").iterdir()) for copy in copies]
    flip(segments[0][2])
    segments[1][3].unlink()
    segments[2][-1].unlink()
    for copy in copies:
        ordinary = subprocess.run([AUDIT, "timeline", copy], check=False, capture_output=True)
        assert ordinary.returncode != 0
        assert "oldest" in run(AUDIT, "timeline", copy, "--follow", status=ordinary.returncode)
        said = run(AUDIT, "timeline", copy, "--follow", "--last=5", status=ordinary.returncode)
        assert "applied" not in said
    output = tmp_path / "followed"
    command = [AUDIT, "timeline", *copies[:2], "--follow"]
    with output.open("w") as file, subprocess.Popen(command, stdout=file) as follower:
        try:
            eventually(lambda: "newest" in output.read_text())
            follower.send_signal(signal.SIGINT)
            assert follower.wait(60) == 0
        finally:
            follower.kill()


def test_follow_notices_damage_in_what_is_written_later(start, tmp_path):
    cluster = start(1)
    cluster.pay("early")
    stop(cluster)
    copy = shutil.copytree(*directories(cluster), tmp_path / "copy")
    cluster.restart()
    for id in "damaged", "later", "last":
        cluster.pay(id)
    stop(cluster)
    [path], [grown] = (copy / "log").iterdir(), cluster.files("log")
    rest = grown.read_bytes()[path.stat().st_size :].replace(b"damaged", b"Damaged")
    output = tmp_path / "followed"
    command = [AUDIT, "timeline", copy, "--follow"]
    with output.open("w") as file, subprocess.Popen(command, stdout=file) as follower:
        try:
            eventually(lambda: "early" in output.read_text())
            with path.open("ab") as log:
                log.write(rest)
            assert follower.wait(60) == 2
        finally:
            follower.kill()


@pytest.mark.parametrize("count", [0, 2, 4, 9])
def test_follow_begins_with_the_last_rows_even_within_the_window(start, tmp_path, count):
    cluster = start(3)
    legs = [payment("bank", name) for name in "abc"]
    operate(cluster.http(), [payment("bank", "shop"), group(*legs), payment("bank", "shop")])
    stop(cluster)
    whole, output = audit("timeline", *directories(cluster), "--committed-only"), tmp_path / "out"
    command = [AUDIT, "timeline", *directories(cluster), "--follow", f"--last={count}"]
    with output.open("w") as file, subprocess.Popen(command, stdout=file) as follower:
        try:
            eventually(output.read_text)
            follower.send_signal(signal.SIGINT)
            assert follower.wait(60) == 0
        finally:
            follower.kill()
    assert f"\n{min(count, len(whole))} events, " in output.read_text()


def test_sigterm_ends_a_followed_timeline_that_nobody_reads(start):
    cluster = start(1)
    operate(cluster.http(), [payment("bank", "shop") for _ in range(3000)])
    command = [AUDIT, "timeline", *directories(cluster), "--follow", "--last=3000"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as follower:
        try:
            assert follower.stdout.readline()
            follower.terminate()
            assert follower.wait(25) == 128 + signal.SIGTERM
        finally:
            follower.kill()


def test_diff_lists_what_a_restore_has_lost_until_it_is_made_again(start, tmp_path, socket):
    cluster = start(1, f"admin.socket={socket}")
    url, [new] = f"--node=unix:{socket}", directories(cluster)
    opening = {"type": "open_account", "account": "ann", "floor": "0"}
    operate(cluster.http(), [opening, payment("bank", "ann", "10", transaction_id="kept")])
    cluster.back_up()
    lost = [
        payment("bank", "ann", "100", transaction_id="top-up"),
        payment("ann", "shop", "50", transaction_id="purchase"),
        payment("ann", "shop", "99", transaction_id="sweep", balancing="sender"),
        payment("bank", "bob", "1", transaction_id="reused"),
        payment("bank", "bob", "2", transaction_id="again"),
        payment("bank", "bob", "0.01", transaction_id="noted", metadata={"order": "1"}),
    ]
    operate(cluster.http(), lost)
    run(f"{BIN}/syncpay", "access", "set", "shop", "pay", url)
    cluster.processes[0].end(signal.SIGTERM)
    old = shutil.copytree(new, tmp_path / "old")
    assert audit("diff", old, new)[0]["operations"] == []
    cluster.replace(restores=True)
    operate(cluster.http(), [*lost[1:3], lost[3] | {"amount": "3"}, lost[4]])
    operate(cluster.http(), [lost[5] | {"metadata": {"order": "2"}}])
    run(f"{BIN}/syncpay", "access", "set", "other", "pay", url)
    cluster.processes[0].end(signal.SIGTERM)
    [report] = audit("diff", old, new, status=12)
    assert {one["transaction_id"]: one["difference"] for one in report["operations"]} == {
        "top-up": "missing",
        "purchase": "other_outcome",
        "sweep": "other_amounts",
        "reused": "other_contents",
        "noted": "other_contents",
    }
    assert report["sent_again"] == 1 and "shop may pay" in report["changes"][0]["text"]
    assert [report[side]["amounts"][0]["moved"] for side in ("old", "new")] == [211.01, 13.01]
    for format in "table", "csv", "html":
        assert "top-up" in run(AUDIT, "diff", old, new, "--format", format, status=12)
    assert "another reference, metadata or date" in run(AUDIT, "diff", old, new, status=12)
    cluster.restart()
    cluster.replace(restores=True)
    operate(cluster.http(), lost)
    run(f"{BIN}/syncpay", "access", "set", "shop", "pay", url)
    cluster.processes[0].end(signal.SIGTERM)
    assert audit("diff", old, new)[0]["sent_again"] == 6
    # An earlier change that is made again undoes a later one.
    for rules in ("pay", "annotate"), ("annotate", "pay"):
        cluster.restart()
        cluster.replace(restores=True)
        for rule in rules:
            run(f"{BIN}/syncpay", "access", "set", "shop", rule, url)
        cluster.processes[0].end(signal.SIGTERM)
        shutil.copytree(new, tmp_path / rules[-1])
    [report] = audit("diff", tmp_path / "annotate", tmp_path / "pay", status=12)
    assert [one["text"] for one in report["changes"]] == ["(access: shop may annotate)"]
    assert "different ledgers" in run(AUDIT, "diff", old, ROOT / "data/skewed", status=7)
    assert "the old one first" in run(AUDIT, "diff", new, old, status=64)


def test_verify_names_a_damaged_footer_and_not_the_refund_that_needed_it(start):
    cluster = start(1, "segment.bytes_max=65536")
    with cluster.http() as http:
        for n in range(400):
            operate(http, [payment("a", "b", transaction_id=f"p{n}")])
            operate(http, [{"type": "refund", "payment": f"p{n}"}])
    cluster.processes[0].end(signal.SIGTERM)
    path = cluster.files("log")[1]
    whole = path.read_bytes()
    for place in range(whole.rfind(b"SPFT") + 12, len(whole), 150):
        path.write_bytes(whole[:place] + bytes([whole[place] ^ 1]) + whole[place + 1 :])
        said = run(f"{BIN}/syncpay-audit", "verify", cluster.directory / "node0", status=1)
        assert "the seal was changed" in said
