"""Tables in Markdown, and their places on a page."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from .lab import Failed, Row

TABLE = re.compile(r"(?:^\|.*\n)+", re.MULTILINE)
SECTION = re.compile(r"(?=^## )", re.MULTILINE)
BY_BATCH_SIZE = ["seconds, 1 payment in a batch", "1,000 in a batch"]


def figure(value: float) -> str:
    """Three significant digits, and at most two decimals; an integer has none."""
    rounded = float(f"{value:.3g}")
    is_whole = isinstance(value, int) or rounded >= 100 or rounded == 0
    return f"{rounded:,.{0 if is_whole else 1 if rounded >= 10 else 2}f}"


def ranged(row: Row) -> str:
    """The median rate of the rounds, with the lowest and the highest."""
    return f"{figure(row['rate'])} [{figure(row['rate_min'])}–{figure(row['rate_max'])}]"


def rate(row: Row) -> str:
    """A rate with its range and its latencies."""
    return f"{ranged(row)} ({figure(row['p50_ms'])} / {figure(row['p99_ms'])})"


def counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'s' * (count != 1)}"


@dataclass
class Table:
    head: Sequence[str]
    rows: Sequence[Sequence[str | float]]

    def __str__(self) -> str:
        rows = [[c if isinstance(c, str) else figure(c) for c in row] for row in self.rows]
        rule = [
            "---:" if place and all(row[place][:1] in "0123456789" for row in rows) else "---"
            for place in range(len(self.head))
        ]
        return "".join(f"| {' | '.join(cells)} |\n" for cells in [self.head, rule, *rows])


def with_tables(page: str, heading: str, tables: Sequence[Table]) -> str:
    """The page with these tables in place of those under a heading. Its text stays."""
    sections = SECTION.split(page)
    for place, section in enumerate(sections):
        if section.partition("\n")[0].lstrip("# ") != heading:
            continue
        texts = TABLE.split(section)
        if len(texts) != len(tables) + 1:
            raise Failed(f"'{heading}' has {len(texts) - 1} tables; {len(tables)} were measured")
        filled = (text + str(table) for text, table in zip(texts, [*tables, ""], strict=True))
        return "".join([*sections[:place], *filled, *sections[place + 1 :]])
    raise Failed(f"the page has no heading '{heading}'")
