"""The section on checkouts: holds, their captures with a fee, and pages of entries."""

from functools import partial

from .lab import Lab, Row
from .page import Table, rate
from .payments import HEAD
from .peers import postgres

WORKS = ["checkouts in lists", "pages of entries", "single checkouts, 64 clients"]
LOCAL_PAGES = "the same with `consistency=local`"


def on_syncpay(lab: Lab, *options: object) -> list[Row]:
    """One row for each of the works, and one for pages that are read locally."""
    rows = lab.bench("checkouts", *options, *["--toy"] * lab.is_quick)
    return [row | {"rate": row["indexed_per_second"]} for row in rows]


def on_postgres(lab: Lab) -> list[Row]:
    """One row for each of the works, and one for single checkouts without a busy account."""
    with postgres(lab.size(20_000, 100)) as cluster:
        lists, singles = lab.size(((25, 4000), (64, 10)), ((2, 20), (2, 1)))
        return [*cluster.checkouts(*lists, *singles), cluster.even_checkouts(*singles)]


def figures(lab: Lab) -> dict[str, list[Row]]:
    return lab.in_turn(
        {
            "syncpay": partial(on_syncpay, lab),
            "without entries": partial(on_syncpay, lab, "--no-entries"),
            "PostgreSQL": partial(on_postgres, lab),
        }
    )


def titles(own: list[Row]) -> list[str]:
    """The works, with the mean size of the pages that were read."""
    size = f"pages of {own[1]['entries_per_page']:.0f} entries"
    return [work.replace("pages of entries", size) for work in WORKS]


def checkouts(lab: Lab) -> list[Table]:
    own, brief, (*peer, even) = figures(lab).values()
    sides = zip(titles(own), own[:-1], peer, strict=True)
    body = [[work, rate(mine), rate(other)] for work, mine, other in sides]
    # PostgreSQL's primary asks no standby before it reads, so its figure is that of a local read.
    body.insert(2, [LOCAL_PAGES, rate(own[-1]), rate(peer[1])])
    body[1][-1] = ""
    body.insert(1, ["the same with `entries=false`", rate(brief[0]), ""])
    body.append(["the same without a busy account", "", rate(even)])
    return [Table([HEAD, "syncpay", "PostgreSQL"], body)]
