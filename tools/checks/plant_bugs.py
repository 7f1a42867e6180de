#!/usr/bin/env python3
"""Plants small bugs in the source, one at a time, and reports whether the nearest tests find them.

The same seed draws the same bugs from the same source. A bug that does not compile is replaced by
the next one. Each bug is planted in the working tree, so do not edit or commit during a run.
Exit status: 0 if all bugs were found, 1 if one survived, 2 if the tests fail without a bug.
"""

import argparse
import contextlib
import os
import random
import re
import resource
import signal
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


@dataclass(frozen=True)
class Area:
    folders: list[str]
    targets: list[str]


@dataclass(frozen=True)
class Bug:
    path: Path
    line: int
    kind: str
    text: str

    def __str__(self) -> str:
        return f"{self.path.relative_to(ROOT)}:{self.line}: {self.kind}: {self.text.strip()}"


AREAS = {
    "money": Area(["Core/Ledger/Rules"], ["LedgerTests"]),
    "permissions": Area(
        ["Core/LedgerRecords/Access", "Node/NodeAPI/Access"], ["NodeServerTests", "LedgerTests"]
    ),
    "recovery": Area(["Core/SegmentLog/Recovery"], ["SegmentLogTests"]),
    "timeline": Area(
        ["Audit/ClockAudit/Timeline", "Audit/ClockAudit/Ordering"], ["AuditTests"]
    ),
}
REPLACEMENTS = {
    "flipped comparison": {"<": ">=", "<=": ">", ">": "<=", ">=": "<", "==": "!=", "!=": "=="},
    "off by one": {"<": "<=", "<=": "<", ">": ">=", ">=": ">", "+ 1": "+ 0", "- 1": "- 0"},
}


def condition_end(code: str, start: int) -> int:
    """Returns the end of the condition that begins at `start`."""
    depth = 0
    for token in re.compile(r"[][(),]| (&&|\|\||else\b|[{}?])").finditer(code, start):
        if token[0] in "([":
            depth += 1
        elif depth == 0:
            return token.start()
        elif token[0] in ")]":
            depth -= 1
    return len(code.rstrip())


def changes(line: str) -> Iterator[tuple[str, str]]:
    """Yields the kind and the changed text of each bug that can be planted in a line."""
    code = re.sub(r'"(\\.|[^"\\])*"', lambda found: "_" * len(found[0]), line).split("//")[0]
    if re.search(r"\b(assert|precondition)|\bcanary\b", code):
        return
    for found in re.finditer(r"(?<= )([<>]=?|[=!]=)(?= )|[-+] 1\b", code):
        for kind, table in REPLACEMENTS.items():
            if found[0] in table:
                yield kind, line[: found.start()] + table[found[0]] + line[found.end() :]
    for found in re.finditer(r"\bguard |&& |\|\| |, ", code):
        before, start = code[: found.start()], found.end()
        is_clause = re.match(r" *(guard|if) [^{]*$", before) and (
            sum(map(before.count, "([")) == sum(map(before.count, ")]"))
        )
        if (found[0] != ", " or is_clause) and not re.match("let |var |case ", code[start:]):
            neutral = "false" if found[0] == "|| " else "true"
            yield "dropped condition", line[:start] + neutral + line[condition_end(code, start) :]


def draw(area: Area, seed: int) -> list[Bug]:
    """Returns all possible bugs of an area in random order, with the kinds taking turns."""
    bugs = [
        Bug(path, number, kind, text)
        for folder in area.folders
        for path in sorted((ROOT / "Sources" / folder).glob("*.swift"))
        for number, line in enumerate(path.read_text().split("\n"), 1)
        for kind, text in changes(line)
    ]
    random.Random(seed).shuffle(bugs)
    kinds: dict[str, list[Bug]] = {}
    for bug in bugs:
        kinds.setdefault(bug.kind, []).append(bug)
    return [bug for turn in zip_longest(*kinds.values()) for bug in turn if bug]


@contextlib.contextmanager
def planted(bug: Bug) -> Iterator[None]:
    original = bug.path.read_text()
    lines = original.split("\n")
    lines[bug.line - 1] = bug.text
    try:
        bug.path.write_text("\n".join(lines))
        yield
    finally:
        bug.path.write_text(original)


class BuildError(Exception):
    """The tests did not start."""


def first_failure(command: list[str]) -> str | None:
    """Runs tests until one of them fails, and returns its message, or None if all pass."""
    has_started = False
    with subprocess.Popen(
        command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        errors="replace", start_new_session=True,
    ) as tests:  # fmt: skip
        try:
            for line in tests.stdout or []:
                has_started |= "Test run started" in line
                if has_started and line.startswith("✘ ") and "known issue" not in line:
                    return line.strip()[:160]
            status = tests.wait()
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(tests.pid, signal.SIGTERM)
    if not has_started:
        raise BuildError
    return f"the tests crashed or hung, with status {status}" if status else None


def try_bugs(bugs: list[Bug], count: int, command: list[str]) -> list[bool]:
    """Returns whether each of the first `count` bugs that compile was found."""
    found: list[bool] = []
    for bug in bugs:
        if len(found) == count:
            break
        print(bug, flush=True)
        try:
            with planted(bug):
                failure = first_failure(command)
        except BuildError:
            print("  does not compile", flush=True)
            continue
        print(f"  found: {failure}" if failure else "  SURVIVED", flush=True)
        found.append(failure is not None)
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(2**32))
    parser.add_argument("--count", type=int, default=5, help="bugs in each area (default: 5)")
    parser.add_argument("--area", action="append", choices=AREAS, help="repeatable (default: all)")
    parser.add_argument("--debug", action="store_true", help="use the debug build")
    options = parser.parse_args()
    for number in signal.SIGTERM, signal.SIGHUP:
        # An exception lets `planted` restore the file.
        signal.signal(number, signal.default_int_handler)
    # A bug can make a loop allocate without end, which must not take all of the host's memory.
    limit = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 2
    resource.setrlimit(resource.RLIMIT_DATA, (limit, limit))
    print(f"Seed {options.seed}", flush=True)
    found: list[bool] = []
    for name in options.area or AREAS:
        command = ["tools/test.sh", *["--debug"] * options.debug]
        command += [word for target in AREAS[name].targets for word in ("--only", target)]
        try:
            failure = first_failure(command)
        except BuildError:
            failure = "see .build/build.log"
        if failure:
            print(f"{' '.join(command)} fails without a bug: {failure}", file=sys.stderr)
            return 2
        found += try_bugs(draw(AREAS[name], options.seed), options.count, command)
    print(f"The tests found {sum(found)} of {len(found)} bugs.")
    return 0 if all(found) else 1


if __name__ == "__main__":
    sys.exit(main())
