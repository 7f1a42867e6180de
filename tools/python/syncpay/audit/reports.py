"""The reports of `syncpay-spark`: the fields of the single command's JSON, and lines of text."""

import json
import re
from collections import Counter
from datetime import UTC, datetime
from decimal import Decimal, localcontext
from typing import Any

from .jobs import Joined
from .joins import SUMS
from .log import Json
from .verdict import Verdict

# Most violations of a tolerance that are listed.
VIOLATIONS_MAX = 10_000
LEFT_OUT = (
    "drift, figures over time, the order of payments, contradicted bounds, narrowed bounds and"
    " what-if are left to syncpay-audit skew"
)
Report = tuple[Json, list[str]]


def as_json(value: Any) -> str:
    """Like `json.dumps`, with decimals as exact numbers."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{json.dumps(k)}:{as_json(v)}" for k, v in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(as_json, value)) + "]"
    return f"{value:f}" if isinstance(value, Decimal) else json.dumps(value)


def _table(rows: list[list[Any]], left: int) -> list[str]:
    """The first `left` columns are aligned to the left."""
    cells = [[re.sub(r"[\x00-\x1f\x7f-\x9f]", "?", str(cell)) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    return [
        "  ".join(c.ljust(widths[n]) if n < left else c.rjust(widths[n]) for n, c in enumerate(row))
        for row in cells
    ]


def verify(verdict: Verdict, joined: Joined) -> Report:
    events = verdict.chain[-1]["last_sequence"] if verdict.chain else 0
    report = {
        "verdict": verdict.name, "exit_status": verdict.status, "sentence": verdict.sentence,
        "signed_through": verdict.signed_through, "segments": len(joined.summaries),
        "events": events, "shuffled_bytes": joined.shuffled_bytes,
        "findings": [vars(finding) for finding in verdict.findings],
    }  # fmt: skip
    return report, [f"{len(joined.summaries):,} segments, {events:,} events.", verdict.sentence]


def ledger(verdict: Verdict, joined: Joined) -> Report:
    last = [one for one in verdict.chain if "replayed_index" in one][-1]
    rows = sorted(joined.balances, key=lambda row: (row["account"].encode(), row["currency"]))
    accounts: list[Json] = []
    totals: dict[str, Json] = {}
    with localcontext(prec=80):
        for row in rows:
            currency = row["currency"]
            sums = {name: row[f"{name}_minor"].scaleb(-row["decimals"]) for name in SUMS}
            accounts.append({"account": row["account"], "currency": currency, **sums})
            total = totals.setdefault(
                currency, {"currency": currency, "account_count": 0, "sum": 0}
            )
            total["account_count"] += 1
            total["sum"] += sums["balance"]
    is_balanced = not any(total["sum"] for total in totals.values())
    pending = verdict.chain[-1]["last_index"] - last["replayed_index"]
    report = {
        "last_index": last["replayed_index"], "pending_batches": pending,
        "payment_count": last["payment_count"], "accounts": accounts,
        "totals": [totals[currency] for currency in sorted(totals)], "balanced": is_balanced,
    }  # fmt: skip
    titles = ["account", "currency", "balance", "held_in", "held_out"]
    cells = ([f"{v:f}" if isinstance(v, Decimal) else v for v in one.values()] for one in accounts)
    lines = _table([titles, *cells], left=2)
    lines.append(
        f"{last['payment_count']:,} payments up to batch {last['replayed_index']}. The balances "
        + ("sum to zero in each currency." if is_balanced else "DO NOT sum to zero.")
    )
    return report, lines + [f"{pending} batches are not certainly committed."] * (pending > 0)


def _time(nanoseconds: int) -> str:
    seconds, rest = divmod(nanoseconds, 10**9)
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%S}.{rest:09}Z"


def _tolerance(clocks: list[Json], field: str, noun: str) -> Json:
    """Joins the reports of the segments, in the order of the log."""
    violations: list[Json] = []
    # By node, the violation that its last payment belongs to.
    running: dict[int, Json | None] = {}
    for clock in clocks:
        part, node = clock[field], clock["node"]
        runs = [{"node": node, **run} for run in part["violations"]]
        last = running.get(node)
        if last and part["begins_outside"] and runs[0]["reason"] == last["reason"]:
            first = runs.pop(0)
            last.update(to=first["to"], sequence_last=first["sequence_last"])
            last[noun] += first[noun]
            last["bound_max_ns"] = max(last["bound_max_ns"], first["bound_max_ns"])
        violations += runs[: VIOLATIONS_MAX - len(violations)]
        if part[noun]:
            running[node] = (runs[-1] if runs else last) if part["ends_outside"] else None
    parts = [clock[field] for clock in clocks]
    violations.sort(key=lambda run: (run["from"], run["node"]))
    return {
        "name": parts[0]["name"], "tolerance_ns": parts[0]["tolerance_ns"],
        noun: sum(part[noun] for part in parts),
        "covered": sum(part["covered"] for part in parts),
        "violations": [
            run | {"from": _time(run["from"]), "to": _time(run["to"])} for run in violations
        ],
    }  # fmt: skip


def skew(verdict: Verdict, spreads: list[Any]) -> Report:
    clocks = [clock for one in verdict.chain for clock in one["clocks"]]
    nodes: dict[int, Json] = {}
    for node, figure, stamps, least, median, greatest in sorted(map(tuple, spreads)):
        found = nodes.setdefault(node, {"node": node, "stamps": stamps})
        found[figure] = {"min": least, "median": median, "max": greatest}
    for node, found in nodes.items():
        own = [clock for clock in clocks if clock["node"] == node]
        statuses: Counter[str] = Counter()
        for clock in own:
            statuses.update({one["status"]: one["stamps"] for one in clock["statuses"]})
        found.update(epochs=len({n for clock in own for n in clock["epochs"]}), statuses=statuses)
    report: Json = {"nodes": list(nodes.values()), "left_out": LEFT_OUT}
    titles = ["node", "stamps", "offset ns: min", "median", "max", "bound ns: min", "median", "max"]
    rows = [
        [one["node"], one["stamps"], *one["offset_ns"].values(), *one["bound_ns"].values()]
        for one in nodes.values()
    ]
    lines = _table([titles, *rows], left=1)
    if clocks and "tolerance" in clocks[0]:
        within = report["tolerance"] = _tolerance(clocks, "tolerance", "payments")
        noun = "payments"
        # An older syncpay-audit counts only plain payments.
        if all("operation_tolerance" in clock for clock in clocks):
            every = _tolerance(clocks, "operation_tolerance", "operations")
            report["operations"] = {"tolerance": every}
            if every["operations"] > within["payments"]:
                within, noun = every, "operations"
        lines.append(
            f"{within['covered']:,} of {within[noun]:,} {noun} are proven within {within['name']}."
        )
    return report, [*lines, LEFT_OUT.capitalize() + "."]
