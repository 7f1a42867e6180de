#!/usr/bin/env python3
"""Prints those of its arguments that the page Upgrading does not mention.

Each argument is a line of a list in data/tests/released: a name of the last release that is gone.
"""

import re
import sys
from collections.abc import Iterable
from pathlib import Path

PAGE = Path(__file__).resolve().parents[2] / "Sources/Manual/Reference/Upgrading.md"
WORD = re.compile(r"-{0,2}\w[\w-]*")


def parts(line: str) -> tuple[str, ...]:
    """The words of a line's name, without its kind, its declaration and Swift's argument labels."""
    name = re.split(r": | (?:conforms to|is|at|was) ", line)[0]
    name = re.sub(r"^(command|field|flag|metric|route|setting) |\((\w+:)*\)$", "", name)
    return tuple(WORD.findall(name))


def unmentioned(gone: Iterable[str], page: str | None = None) -> list[str]:
    """The lines whose name the page lacks.

    One line of the page must have the name and its owner in code spans, such as an option and its
    command. A name that is gone together with its owner needs no mention of its own.
    """
    text = PAGE.read_text() if page is None else page
    mentions = [
        set(WORD.findall(" ".join(re.findall(r"`([^`]+)`", line)))) for line in text.splitlines()
    ]
    names = {line: parts(line) for line in gone}
    mentioned = {name for name in names.values() if any(set(name[-2:]) <= m for m in mentions)}
    return sorted(
        line
        for line, name in names.items()
        if not any(name[:count] in mentioned for count in range(1, len(name) + 1))
    )


if __name__ == "__main__":
    for missing in unmentioned(sys.argv[1:]):
        print(missing)
