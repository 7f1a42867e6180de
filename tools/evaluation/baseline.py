"""Compares this build with another one."""

from functools import partial
from pathlib import Path

from .checkouts import WORKS, on_syncpay
from .lab import Lab, Row
from .page import Table


def compare(lab: Lab, other: Path) -> list[Table]:
    """Both builds get the load of this build's syncpay-bench, in turn."""

    def pay(options: str, programs: Path) -> list[Row]:
        rows = lab.batches(*options.split(), "--daemon", programs / "syncpayd")
        return [rows[0] | {"work": f"batches {options}"}]

    def buy(programs: Path) -> list[Row]:
        rows = on_syncpay(lab, "--daemon", programs / "syncpayd")
        works = [*WORKS, "local pages"]
        return [row | {"work": work} for work, row in zip(works, rows, strict=True)]

    def audit(programs: Path) -> list[Row]:
        events = lab.size(10_000_000, 10_000)
        rows = lab.bench(
            "audit", "--report", "ledger", "--report", "verify", "--events", events, "--runs", 1,
            "--program", programs / "syncpay-audit",
        )  # fmt: skip
        return [{"work": row["report"], "rate": events / max(row["seconds"], 0.01)} for row in rows]

    loads = ["--form packed", "--form ndjson", "--form operations", "--load compact"]
    works = {"checkouts": partial(buy)} | {options: partial(pay, options) for options in loads}
    works["audit"] = partial(audit)
    body = []
    for name, work in works.items():
        cases = {f"{name}, other": partial(work, other), name: partial(work, lab.programs)}
        for old, new in zip(*lab.in_turn(cases).values(), strict=True):
            body.append([f"`{new['work']}`", old["rate"], new["rate"], new["rate"] / old["rate"]])
    return [Table(["a second", "other build", "this build", "ratio"], body)]
