"""The section on checkouts: holds, their captures with a fee, and pages of entries."""

from functools import partial

from .lab import Lab, Row
from .page import Table, rate
from .payments import HEAD
from .peers import postgres

WORKS = ["checkouts in lists", "pages of entries", "single checkouts, 64 clients"]


def on_syncpay(lab: Lab, *options: object) -> list[Row]:
    """One row for each of the works."""
    rows = lab.bench("checkouts", *options, *["--toy"] * lab.is_quick)
    return [row | {"rate": row["indexed_per_second"]} for row in rows]


def on_postgres(lab: Lab) -> list[Row]:
    with postgres(lab.size(20_000, 100)) as cluster:
        return cluster.checkouts(*lab.size((25, 4000, 64, 4), (2, 20, 2, 1)))


def figures(lab: Lab) -> dict[str, list[Row]]:
    return lab.in_turn(
        {
            "syncpay": partial(on_syncpay, lab, "--no-entries"),
            "entries": partial(on_syncpay, lab),
            "PostgreSQL": partial(on_postgres, lab),
        }
    )


def checkouts(lab: Lab) -> list[Table]:
    rows = figures(lab)
    sides = zip(WORKS, rows["syncpay"], rows["PostgreSQL"], strict=True)
    body = [[work, rate(own), rate(peer)] for work, own, peer in sides]
    body.insert(1, ["the same, with entries in the response", rate(rows["entries"][0]), ""])
    return [Table([HEAD, "syncpay", "PostgreSQL"], body)]
