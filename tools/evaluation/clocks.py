"""The sections on time: what accuracy costs, and what skew does to order."""

import json
import re
import tempfile
from pathlib import Path

from .lab import Failed, Lab, Row, free_ports, run
from .page import Table, figure
from .plots import Panel, draw

# A title, where `syncpay-sim clocks` prints its figure, and the limit in chrony's tests.
ACCURACY = [
    ("clocks with a reading outside its bound", r"(\d+) clocks with one outside", ""),
    ("median bound", r"bound: median ([^,]+),", ""),
    ("maximum error", r"once settled: at most (.+?) \(", "1 ms"),
    ("error, rms", r"rms of a clock at most (.+?) \(", "300 µs"),
    ("error below 1 ms after", r"after at most (\d+ s)", "120 s"),
]


def accuracy(lab: Lab) -> list[Table]:
    simulator = lab.programs / "syncpay-sim"
    seeds = lab.size("1..1000", "1..2")
    text = lab.once("clocks", lambda: run(simulator, "clocks", "--seeds", seeds))
    limits = []
    for title, pattern, limit in ACCURACY:
        if not (found := re.search(pattern, text)):
            raise Failed(f"syncpay-sim clocks did not print the {title}")
        rounded = re.sub(r"\d+\.\d+", lambda number: figure(float(number[0])), found[1])
        limits.append([title, rounded, limit])
    options = ["--format", "json", *lab.size([], ["--clocks", "1", "--hours", "2"])]
    plot = lab.output / "data/figures" / "clock-cost.svg"
    lines = lab.once("cost", lambda: run(simulator, "clock-cost", "--plot", plot, *options))
    rows = [row for row in map(json.loads, lines.splitlines()) if row["samples"] == 64]
    networks = list(dict.fromkeys(row["network"] for row in rows))
    costs: dict[int, list[str | float]] = {}
    for row in rows:
        start = [f"{row['poll_seconds']:,}", f"{row['datagrams_per_hour']:,}"]
        costs.setdefault(row["poll_seconds"], [*start]).append(row["bound_median_ns"] / 1e6)
    head = ["seconds between requests", "datagrams an hour"]
    return [
        Table(["", "syncpay", "chrony's limit"], limits),
        Table([*head, *(f"{name}: bound, ms" for name in networks)], list(costs.values())),
    ]


def pay_on_three_nodes(lab: Lab, directory: Path) -> None:
    """Leaves the stopped nodes' data in node1, node2 and node3."""
    ports = free_ports(6)
    members = [f"{number}=127.0.0.1:{ports[number + 2]}" for number in (1, 2, 3)]
    for number in (1, 2, 3):
        settings = {
            "node": {"id": number, "data_directory": str(directory / f"node{number}")},
            "cluster": {"name": "evaluation", "members": members},
            "http": {"host": "127.0.0.1", "port": ports[number - 1]},
        }
        (directory / f"node{number}.json").write_text(json.dumps(settings))
    place = ["--configs", directory, "--directory", directory / "run"]
    try:
        run(lab.programs / "syncpay", "cluster", "start", *place)
        lab.bench(
            "http", *(f"--node=http://127.0.0.1:{port}" for port in ports[:3]),
            "--connections", 6, "--warmup", 0, "--runs", 1, "--seconds", lab.size(10, 0.5),
        )  # fmt: skip
    finally:
        run(lab.programs / "syncpay", "cluster", "stop", *place)


def skew(lab: Lab) -> list[Table]:
    def measure() -> dict[str, Row]:
        disorders: dict[str, Row] = {}
        with tempfile.TemporaryDirectory(dir="/var/tmp", prefix="syncpay-skew-") as name:
            pay_on_three_nodes(lab, Path(name))
            for offset in ("100us", "1ms", "10ms", "100ms", "1s"):
                report = run(
                    lab.programs / "syncpay-audit", "skew", f"{name}/node1",
                    "--what-if", f"node2=+{offset}", "--format", "json",
                )  # fmt: skip
                doses = json.loads(report)["what_if"]["doses"]
                shares = {dose["permille"]: dose["disorder"] for dose in doses}
                disorders |= {"none": shares[0], offset: shares[1000]}
        return disorders

    rows = lab.once("what-if", measure)
    shares = [100 * row["affected"] / row["count"] for row in rows.values()]
    passed = [2 * row["inverted_pairs"] / row["count"] for row in rows.values()]
    axis = "error of one clock"
    panels = [
        Panel("payments out of order, %", axis, list(rows), {"": shares}),
        Panel("others that a payment changes places with, mean", axis, list(rows), {"": passed}),
    ]
    draw(lab, "skew", panels)
    head = [axis, "payments out of order, %", "changes places with, mean", "largest move, places"]
    moves = [f"{row['displacement_max']:,}" for row in rows.values()]
    return [Table(head, list(zip(rows, shares, passed, moves, strict=True)))]
