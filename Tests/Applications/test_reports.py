"""The audit's reports agree with a node's responses, on a random log with every type of event."""

import csv
import json
import os
import random
import shutil
import subprocess
from decimal import Decimal

import pytest
from conftest import (
    BIN,
    ROOT,
    Cluster,
    events,
    eventually,
    every_type,
    flip,
    group,
    operate,
    payment,
    run,
)

NAMES = ["ann", "bob", "eve", "shop"]
MOVING = "payment", "capture", "refund"
COLUMNS = "transaction_id", "sender", "receiver", "amount", "currency", "reference", "value_date"
COLUMNS += "hold", "payment"


def random_operations(rng):
    originals = {"hold": [{"hold": "2"}], "payment": [{"payment": "1"}]}

    def part():
        return rng.choice([{"amount": "1"}, {"amount": "99"}, {}])

    def member(id, place):
        name, other = rng.sample(NAMES, 2)
        amount, position = str(rng.randint(1, 40)), {} if place is None else {"member": place}
        hold, paid = (rng.choice(originals[kind][-3:]) for kind in ("hold", "payment"))
        one = rng.choice([
            payment(name, other, amount, reference=f"r{id}"),
            payment(name, other, "all", balancing="sender"),
            payment(name, other, amount, type="hold", timeout_seconds=1),
            payment(name, other, amount, type="hold", balancing="sender", reference="h"),
            {"type": "capture", **part(), "final": False, **hold},
            {"type": "void", **hold},
            {"type": "adjust_hold", "amount": amount, **hold},
            {"type": "adjust_hold", "timeout_seconds": 1, **hold},
            {"type": "capture", "amount": amount, "force": True, **hold},
            {"type": "refund", **part(), **paid},
            {"type": "change_account", "account": name, "floor": f"-{amount}0"},
            *[{"type": "check", "account": name, "balance_min": "-999"}] * bool(position),
        ])  # fmt: skip
        if one["type"] in originals:
            originals[one["type"]].append({one["type"]: id} | position)
        return one

    for id in (f"x{n}" for n in range(150)):
        one = group(*(member(id, n) for n in range(3))) if rng.random() < 0.4 else member(id, None)
        if one["type"] in (*MOVING, "group") and rng.random() < 0.3:
            one["value_date"] = "2021-02-03"
        yield one | {"transaction_id": id}


@pytest.fixture(scope="module", params=os.environ.get("REPORT_SEEDS", "1").split())
def log(request, tmp_path_factory):
    log = Cluster(tmp_path_factory.mktemp("log"), 1, ["segment.bytes_max=65536"], None)
    log.start(0)
    request.addfinalizer(lambda: log.kill(0))
    eventually(lambda: log.is_ready(log.urls[0]))
    http = log.http()
    operate(http, [
        *every_type(), {"type": "define_currency", "currency": "PTS", "decimals": 0},
        {"type": "close_period", "through": "2020-01-01"},
        *(payment("bank", name, "50") for name in NAMES),
        *random_operations(random.Random(request.param)),
        group(payment("bank", "transit", "70"), payment("transit", "fees", "69")),
        payment("bank", "late", type="hold", transaction_id="h"), {"type": "capture", "hold": "h"},
        {"type": "annotate", "operation": "h", "metadata": {"dispute": "D-1"}},
        payment("bank", "shop", type="hold", timeout_seconds=2, transaction_id="last"),
    ])  # fmt: skip
    eventually(lambda: http.get("/v1/holds/last").json()["state"] == "expired")
    log.events = [one for page in events(http) for one in page.json()["events"]]
    log.back_up()
    # A new type of operation fails here until this log has it.
    schema = http.get("/openapi.json").json()["components"]["schemas"]["Member"]
    types = {one["type"] for event in log.events for one in [event, *event.get("operations", [])]}
    assert types == set(schema["properties"]["type"]["examples"])
    return log


def audit(log, command, *words, format="json"):
    """The rows, and what follows them."""
    words = f"{BIN}/syncpay-audit", command, log.directory / "backup", f"--format={format}", *words
    done = subprocess.run(words, check=True, capture_output=True, text=True)
    rows = done.stdout.splitlines()
    if format == "json":
        rows = [json.loads(line, parse_float=str) for line in rows]
    return list(csv.DictReader(rows)) if format == "csv" else rows, done.stderr


def cells(row):
    return (row.get("kind") or row["type"], *(str(row.get(name, "")) for name in COLUMNS))


def assert_rows(log, expected, *words):
    for format in "json", "csv":
        rows = [row for row in audit(log, *words, format=format)[0] if row.get("transaction_id")]
        assert list(map(cells, rows)) == list(map(cells, expected)), (words, format)
    # The table has the same facts in the same order.
    lines = iter(audit(log, *words, format="table")[0])
    for row in expected:
        facts = [f" {row['event']['sequence']} ", row["transaction_id"]]
        facts += [row.get(name, "") for name in ("sender", "hold", "payment", "floor")]
        facts += [row.get("amount", "")] * ("sender" in row)
        assert any(all((fact or "") in line for fact in facts) for line in lines), (words, facts)


def timeline_rows(event, shows_all):
    movements = [one for one in event["entries"][1::2] if one["type"] in MOVING]
    if not movements:
        yield from [event] * (shows_all or event["status"] == "rejected")
        return
    shared = {k: v for k, v in event.items() if k in ("transaction_id", "value_date", "event")}
    for place, member in enumerate(event.get("operations", [event])):
        own = [one for one in movements if one.get("member", 0) == place]
        for one in own:
            step = payment(one["other_account"], one["account"], one["amount"])
            yield member | shared | step | {"currency": one["currency"]}
        yield from [member | shared] * (shows_all and not own)


def accounts(log, row):
    """The accounts of a row. One that was not applied has those of its original."""
    if "operations" in row:
        return {name for one in row["operations"] for name in accounts(log, one)}
    id = row.get("hold") or row.get("payment")
    if "sender" in row or not id:
        return {row.get(name) for name in ("sender", "receiver", "account")}
    original = next(one for one in log.events if one["transaction_id"] == id)
    return accounts(log, original["operations"][row["member"]] if "member" in row else original)


@pytest.mark.parametrize("shows_all", [False, True])
def test_the_timeline_has_every_row_under_every_filter(log, shows_all):
    expected = [row for event in log.events for row in timeline_rows(event, shows_all)]
    words = "timeline", *["--all"] * shows_all
    assert_rows(log, expected, *words)
    for name in NAMES:
        own = [row for row in expected if name in accounts(log, row)]
        assert_rows(log, own, *words, f"--account={name}")
        assert_rows(log, own[:20], *words, f"--account={name}", "--limit=20")


def test_a_search_finds_what_the_node_finds(log):
    for name, value in (
        ("from", "2020-01-01"),
        ("status", "rejected"),
        ("type", "adjust_hold"),
        ("reference", "h"),
    ):
        expected, query = [], {name: value, "order": "asc"}
        while query.get("cursor", "") is not None:
            page = log.http().get("/v1/operations", params=query).json()
            expected, query["cursor"] = expected + page["operations"], page["next_cursor"]
        assert_rows(log, expected, "find", f"--{name}={value}", "--limit=999")
    summary = json.loads(audit(log, "find", "--type=hold")[1].splitlines()[-1])
    assert summary["committed"] and summary["pending"] is None


def test_a_look_up_gives_the_amount_of_a_sweep_and_of_an_expiry(log):
    sweeps = [one for one in log.events if "balancing" in one]
    for event in *sweeps[:5], log.events[-1]:
        assert_rows(log, [event], "find", f"--sequence={event['event']['sequence']}")


def test_a_look_up_says_that_its_replay_failed(start):
    cluster = start(1, "segment.bytes_max=65536")
    cluster.fill(5)
    operate(cluster.http(), [payment("ann", "bob", type="hold", timeout_seconds=1)])
    cluster.back_up()
    backup = cluster.directory / "backup"
    flip(min(backup.glob("log/*.lz4")))
    for format in "table", "json", "csv":
        words = "find", backup, "--account=ann", f"--format={format}"
        assert "expiries may be missing" in run(f"{BIN}/syncpay-audit", *words, status=2)


def test_a_look_up_of_an_account_has_its_expiries(log):
    def found(*words):
        return [row["sequence"] for row in audit(log, "find", *words)[0]]

    for name in NAMES:
        own = [one["event"]["sequence"] for one in log.events if name in accounts(log, one)]
        assert found(f"--account={name}", "--limit=999") == own
        assert found(f"--account={name}", "--limit=2", "--newest-first") == own[:-3:-1]


def test_the_ledger_of_an_account_has_its_movements(log):
    for name in *NAMES, "late":
        entries = [
            (one["sequence"], one["amount"], one["balance"])
            for event in log.events
            for one in event["entries"]
            if one["account"] == name and one["type"] in MOVING
        ]
        rows = audit(log, "ledger", f"--account={name}")[0]
        assert [(row["sequence"], row["amount"], row["balance"]) for row in rows] == entries
        said = audit(log, "ledger", f"--account={name}", "--at=event:1")[1]
        assert f"the first is event {entries[0][0]} " in said


def test_a_single_node_gives_exact_balances_by_its_own_clock(log):
    [before] = audit(log, "ledger", "--at=2025-01-01")[0]
    assert before["accounts"] == [] and before["at"]["by_own_clock"]
    [sheet] = audit(log, "ledger", "--at=2100-01-01")[0]
    assert "transit" in [row["account"] for row in sheet["accounts"]]
    for row in sheet["accounts"]:
        entries = (one for event in log.events for one in event["entries"])
        total = sum(Decimal(one["amount"]) for one in entries if one["account"] == row["account"])
        said = log.ask(f"/v1/accounts/{row['account']}?at=2100-01-01").json()
        for name in "least_with_undatable", "greatest_with_undatable":
            assert Decimal(row[name]) == Decimal(said[f"balance_{name}"]) == total


def test_a_look_up_does_not_deny_a_payment_in_an_emptied_log(tmp_path):
    shutil.copytree(ROOT / "data/skewed", tmp_path / "log")
    for segment in tmp_path.rglob("*.lz4"):
        segment.write_bytes(b"")
    said = run(f"{BIN}/syncpay-audit", "find", tmp_path / "log", "--id=top-up-ann", status=2)
    assert "that could be read" in said
