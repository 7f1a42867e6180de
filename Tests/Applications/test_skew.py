"""The skew report covers every operation, and its figures of plain payments cover only those."""

import itertools
import json
import subprocess

from conftest import BIN, events, every_type, group, operate, payment, run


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
        assert "other than plain payments" in " ".join(text.split())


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
