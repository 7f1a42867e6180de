"""The sections on lost nodes: failover, rejoining and restarts."""

import json
import math
import signal
import statistics
import tempfile
from pathlib import Path

from slow_flush import SlowDisks

from .lab import ROOT, Lab, Row
from .page import BY_BATCH_SIZE, Table, figure
from .peers import etcd
from .plots import Panel, draw
from .slow_leader import slow_down_leader

HEAD = ["next payment: median / maximum, ms", "longest wait of a client: p90 / maximum, ms"]
SIGNALS = {"killed": signal.SIGKILL, "silent": signal.SIGSTOP}


def lose_leaders(lab: Lab, kills: int, *options: object) -> list[Row]:
    """Three rows: the next payment, the longest wait of a client, and the time to rejoin."""
    arguments = ["failover", "--kills", lab.size(kills, 1), *options]
    return lab.once(" ".join(map(str, arguments)), lambda: lab.bench(*arguments))


def cells(rows: list[Row]) -> list[str]:
    first, wait, *_ = rows
    return [
        f"{first['median_ms']:,} / {first['max_ms']:,}",
        f"{wait['p90_ms']:,} / {wait['max_ms']:,}",
    ]


def killed(lab: Lab) -> list[Row]:
    return lose_leaders(lab, 60)


def silent(lab: Lab) -> list[Row]:
    return lose_leaders(lab, 15, "--pause")


def hung(lab: Lab) -> list[Row]:
    def measure() -> list[Row]:
        with tempfile.TemporaryDirectory() as directory:
            library = SlowDisks(Path(directory)).library
            return lab.bench("failover", "--kills", lab.size(15, 1), "--hang-disk", library)

    return lab.once("failover with a hung disk", measure)


def behind_slow_links(lab: Lab) -> list[Row]:
    def row(times: list[float]) -> Row:
        ranked = sorted(map(round, times))
        middle, high = round(statistics.median(ranked)), ranked[math.ceil(0.9 * len(ranked)) - 1]
        return {"median_ms": middle, "p90_ms": high, "max_ms": ranked[-1]}

    def measure() -> list[Row]:
        runs = [slow_down_leader(lab.programs) for _ in range(lab.size(15, 1))]
        return [row([run[0] for run in runs]), row([run[1] for run in runs])]

    return lab.once("failover behind slow links", measure)


def on_etcd(lab: Lab, cause: str) -> list[float]:
    def measure() -> list[float]:
        with etcd() as cluster:
            return [cluster.failover(SIGNALS[cause]) for _ in range(lab.size(7, 1))]

    return lab.once(f"etcd, {cause}", measure)


def failover(lab: Lab) -> list[Table]:
    causes = {
        "stopped": lose_leaders(lab, 15, "--stop"),
        "killed": killed(lab),
        "killed, 200 clients": lose_leaders(lab, 30, "--clients", 200),
        "silent": silent(lab),
        "hung disk": hung(lab),
        "slow links": behind_slow_links(lab),
    }
    beats = {"50": causes["silent"]}
    for name, kills in (("fast-failover", 15), ("wan", 5)):
        raft = json.loads((ROOT / "configs" / name / "node1.json").read_text())["raft"]
        settings = [f"--set=raft.{key}={value}" for key, value in raft.items()]
        beats[str(raft["heartbeat_milliseconds"])] = lose_leaders(lab, kills, "--pause", *settings)
    beats = dict(sorted(beats.items(), key=lambda item: int(item[0])))
    peer = {cause: on_etcd(lab, cause) for cause in SIGNALS}

    def panel(title: str, axis: str, rows: dict[str, list[Row]]) -> Panel:
        series = {
            "next payment, median": [own[0]["median_ms"] for own in rows.values()],
            "longest wait of a client, p90": [own[1]["p90_ms"] for own in rows.values()],
        }
        return Panel(title, axis, [name.replace(", ", ",\n") for name in rows], series)

    draw(
        lab, "failover",
        [panel("ms, by cause", "", causes), panel("ms, silent leader", "heartbeat, ms", beats)],
    )  # fmt: skip
    of_etcd = [
        [f"etcd, {cause}", f"{figure(statistics.median(times))} / {figure(max(times))}", ""]
        for cause, times in peer.items()
    ]
    return [
        Table(["leader", *HEAD], [[name, *cells(own)] for name, own in causes.items()] + of_etcd),
        Table(["heartbeat, ms", *HEAD], [[name, *cells(own)] for name, own in beats.items()]),
    ]


def rejoining(lab: Lab) -> list[Table]:
    counts = lab.size([0, 100_000, 1_000_000, 3_000_000], [0, 1000])
    rows = {f"{count:,}": lose_leaders(lab, 3, "--missed", count)[2] for count in counts}
    times = {"": [row["median_ms"] for row in rows.values()]}
    draw(lab, "rejoin", [Panel("ms to rejoin", "missed payments", list(rows), times)])
    body = [[name, f"{row['median_ms']:,}", f"{row['max_ms']:,}"] for name, row in rows.items()]
    return [Table(["missed payments", "median, ms", "maximum, ms"], body)]


def restart(lab: Lab) -> list[Table]:
    large, tiny = (lab.whole("restart", "--nodes", 1, "--runs", 3, "--batch", n) for n in (1000, 1))
    body = [
        [one["start"], one["median_ms"] / 1000, other["median_ms"] / 1000, one["resident_mib"]]
        for one, other in zip(tiny, large, strict=True)
    ]
    return [Table(["start", *BY_BATCH_SIZE, "peak of memory, MiB"], body)]
