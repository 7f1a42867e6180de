"""Runs the programs that measure, and keeps their figures."""

import json
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any, TypeVar

Row = dict[str, Any]
T = TypeVar("T")
ROOT = Path(__file__).resolve().parents[2]


class Failed(Exception):
    """Something could not be measured."""


def run(*command: object, directory: Path | None = None) -> str:
    words = [str(word) for word in command]
    try:
        done = subprocess.run(words, capture_output=True, text=True, cwd=directory, check=False)
    except OSError as error:
        raise Failed(f"{words[0]}: {error.strerror}") from error
    if done.returncode != 0:
        raise Failed(f"{' '.join(words)[:200]}: {(done.stderr or done.stdout).strip()[-500:]}")
    return done.stdout


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket()) for _ in range(count)]
        for one in sockets:
            one.bind(("127.0.0.1", 0))
        return [one.getsockname()[1] for one in sockets]


def until(check: Callable[[], T | None], problem: str) -> T:
    """The first value other than None that `check` returns."""
    end = time.monotonic() + 30
    while time.monotonic() < end:
        if (found := check()) is not None:
            return found
        time.sleep(0.05)
    raise Failed(f"{problem} after 30 s")


def medians(rows: list[Row]) -> Row:
    """The median of each number in these rows, and the range of their rates."""
    numbers = [name for name, value in rows[0].items() if isinstance(value, int | float)]
    middle = {name: statistics.median(row[name] for row in rows) for name in numbers}
    rates = [row["rate"] for row in rows]
    return rows[0] | middle | {"rate_min": min(rates), "rate_max": max(rates)}


class Lab:
    """One run of the evaluation."""

    def __init__(self, programs: Path, output: Path, is_quick: bool, resumes: bool) -> None:
        self.programs, self.output, self.is_quick = programs, output, is_quick
        # A round must include several passes of the index, and for batches the end of a segment.
        self.rounds, self.seconds = (1, 0.2) if is_quick else (3, 10.0)
        self.journal = output / "figures.json"
        (output / "data/figures").mkdir(parents=True, exist_ok=True)
        kept = resumes and self.journal.exists()
        self.figures: dict[str, Any] = json.loads(self.journal.read_text()) if kept else {}
        self.section = ""

    def size(self, full: T, quick: T) -> T:
        return quick if self.is_quick else full

    def once(self, name: str, measure: Callable[[], T]) -> T:
        """Measures, unless the run that is resumed has this figure."""
        key = f"{self.section}: {name}"
        if key not in self.figures:
            print(time.strftime("%H:%M:%S"), key, file=sys.stderr, flush=True)
            self.figures[key] = measure()
            self.journal.write_text(json.dumps(self.figures, indent=1))
        figure: T = self.figures[key]
        return figure

    def in_turn(self, cases: Mapping[str, Callable[[], list[Row]]]) -> dict[str, list[Row]]:
        """Measures every case once in each round. Returns the medians of each of its rows."""
        rounds = [
            {name: self.once(f"{name}, round {number + 1}", case) for name, case in cases.items()}
            for number in range(self.rounds)
        ]
        return {
            name: [medians(list(rows)) for rows in zip(*(r[name] for r in rounds), strict=True)]
            for name in cases
        }

    def bench(self, *arguments: object) -> list[Row]:
        """The rows of a report of syncpay-bench, each with the report's totals."""
        report = json.loads(run(self.programs / "syncpay-bench", *arguments, "--format", "json"))
        (section,) = report["benchmarks"]
        return [section["totals"] | row for row in section["results"]]

    def whole(self, *arguments: object) -> list[Row]:
        """The rows of a benchmark that takes its own medians."""
        toy = ["--toy"] * self.is_quick
        return self.once(" ".join(map(str, arguments)), lambda: self.bench(*arguments, *toy))

    def singles(self, clients: list[int], *options: object) -> list[Row]:
        """Single requests on a new cluster: one row for each number of clients."""
        warmup = self.size(1 + max(clients) // 1000, 0.1)
        rows = self.bench(
            "http", "--connections", ",".join(map(str, clients)), "--warmup", warmup,
            "--seconds", self.seconds, *self.load, *options,
        )  # fmt: skip
        for row in rows:
            if row["other_statuses"] != "none" or row["connection_errors"]:
                raise Failed(f"requests of {row['connections']} clients failed: {row}")
            row["rate"] = row.get("reads_per_second") or row["indexed_per_second"]
            row["p50_ms"], row["p99_ms"] = row["p50_us"] / 1000, row["p99_us"] / 1000
        return rows

    def batches(self, *options: object) -> list[Row]:
        """Batches of one client on a new cluster: one row."""
        seconds = max(self.seconds, 0.5)
        (row,) = self.bench("batches", "--clients", 1, "--seconds", seconds, *self.load, *options)
        row["rate"] = row["indexed_per_second"]
        row["p50_ms"], row["p99_ms"] = row["batch_p50_ms"], row["batch_p99_ms"]
        return [row]

    @property
    def load(self) -> list[object]:
        return ["--runs", 1, *self.size([], ["--accounts", "100"])]
