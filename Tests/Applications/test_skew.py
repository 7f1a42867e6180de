"""The skew report covers every operation, and its figures of plain payments cover only those."""

import contextlib
import itertools
import json
import os
import pty
import re
import subprocess

import pytest
from conftest import BIN, events, eventually, every_type, group, operate, payment, run


def test_a_log_without_plain_payments_can_violate_a_tolerance(start):
    cluster = start(1)
    operate(cluster.http(), [group(payment("a", "b")), payment("a", "b", type="hold")])
    cluster.back_up()
    page = cluster.directory / "skew.html"
    said = run(
        f"{BIN}/syncpay-audit", "skew", cluster.directory / "backup", "--profile=cat",
        "--fail-on=violation", "--effects=raw", "--html", page, status=8,
    )  # fmt: skip
    for text in said, page.read_text():
        assert "None of 2 operations is proven" in text and "Order of 2 operations" in text
        assert "none of 2 operations would have had another result" in " ".join(text.split())


@pytest.mark.slow
def test_the_page_marks_an_outage_and_the_election_after_it(start):
    cluster = start(3)
    eventually(
        lambda: all(
            cluster.ask("/status", n).json()["clock"]["status"] == "synchronized" for n in range(3)
        )
    )
    cluster.pay("first")
    [leader] = (n for n in range(3) if cluster.metric("raft_is_leader", n))
    cluster.kill(leader)
    page = cluster.directory / "skew.html"

    def marked():
        others = (cluster.directory / f"node{n}" for n in range(3))
        run(f"{BIN}/syncpay-audit", "skew", *others, "--html", page)
        return all(
            f">{mark}" in page.read_text()
            for mark in (f"outage of node {leader + 1}", "election of node")
        )

    eventually(marked)
    widths = set(re.findall(r'<polyline [^>]*class="s(\d)" stroke-width="(.*?)"', page.read_text()))
    assert len({width for _, width in widths}) == len(widths) > 1


def test_operations_and_plain_payments_have_their_own_figures(start):
    cluster = start(3)
    sent = [*every_type(), *(payment("a", "b") for _ in range(6))]
    for n, one in enumerate(sent):
        operate(cluster.http(n % 3), [one])
    logged = [one for page in events(cluster.http()) for one in page.json()["events"]]
    logged = [one for one in logged if one["type"] != "expiry"]
    cluster.back_up()
    words = "skew", cluster.directory / "backup", "--tolerance=1us", "--what-if=node2=-9000s"
    report = json.loads(subprocess.check_output([f"{BIN}/syncpay-audit", *words, "--format=json"]))
    plain = [one for one in logged if one["type"] == "payment"]
    assert (report["payment_count"], report["operations"]["count"]) == (len(plain), len(sent))
    parts = ("payments", report, plain), ("operations", report["operations"], logged)
    for noun, figures, own in parts:
        assert report["verdict"][f"{noun}_out_of_tolerance"] == len(own)
        assert sum(one[noun] for one in figures["tolerance"]["violations"]) == len(own)
        stamps = sorted((one["event"]["stamp"] for one in own), key=lambda s: int(s["corrected"]))
        pairs = list(itertools.combinations([stamp["node"] for stamp in stamps], 2))
        assert sum(figures["all_pairs"].values()) == len(pairs)
        # The slow clock puts each operation of node 2 before all of the other nodes.
        inverted = sum(first != second == "node2" for first, second in pairs)
        assert figures["what_if"]["doses"][-1]["disorder"]["inverted_pairs"] == inverted > 0


def test_a_terminal_gets_the_summary_and_a_period_only_its_own_operations(start):
    cluster = start(1)
    sent = [operate(cluster.http(), [payment("a", "b")])[0] for _ in range(5)]
    cluster.back_up()
    times = [one["entries"][0]["time"] for one in sent]
    words = [f"{BIN}/syncpay-audit", "skew", cluster.directory / "backup"]
    part = json.loads(run(*words, f"--from={times[1]}", f"--to={times[4]}", "--format=json"))
    assert part["operations"]["count"] == 3
    empty = "--from=2001-01-01", "--to=2001-01-02", "--what-if=node1=+1s", "--effects=raw"
    assert run(*words, *empty, "--format=csv").startswith("node,stamps,offset min (ns),")
    assert "before the end" in run(*words, f"--from={times[4]}", f"--to={times[1]}", status=64)

    def on_terminal(*more):
        ours, theirs = pty.openpty()
        with subprocess.Popen([*words, *more], stdout=theirs), open(ours, "rb", 0) as screen:
            os.close(theirs)
            shown = b""
            with contextlib.suppress(OSError):
                while chunk := screen.read(4096):
                    shown += chunk
        return shown.decode()

    assert len(on_terminal().splitlines()) <= 15 and "drift ppm" not in on_terminal()
    assert "Synchronization" in on_terminal("--details") and "drift ppm" in run(*words)
