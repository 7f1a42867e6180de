"""Currencies with long codes and many decimals, through every writer and reader."""

import csv
import json
import sqlite3
import struct
import sys
from decimal import Decimal

import pytest
import syncpay
from conftest import BIN, ENVIRONMENT, ROOT, eventually, group, operate, payment, run, swift_program
from servers import postgres

# 30 digits in each.
AMOUNTS = {
    "ETH": "123456789012.345678901234567891",
    "GOLD_999": "987654321098765432109876543211",
    "PTS": "7654321098765432109876543210.99",
}
ALWAYS = ["--from=2020-01-01T00:00:00Z", "--to=2200-01-01T00:00:00Z"]


def exact(text):
    return json.loads(text, parse_float=str, parse_int=str)


class Ledger:
    """In each currency, `ann` has got the amount on four ways, and returned it three times."""

    def __init__(self, cluster):
        self.cluster, self.http, self.url = cluster, cluster.http(), cluster.urls[0]
        for code, amount in AMOUNTS.items():
            self.cli("currencies", "define", code, f"--decimals={len(amount.partition('.')[2])}")
            plain = {"sender": "bank", "receiver": "ann", "currency": code}
            number = json.dumps(plain | {"transaction_id": f"{code}-old"})[:-1]
            number += f', "amount": {amount}}}'
            headers = {"Content-Type": "application/json"}
            for _ in range(2):
                answer = self.http.post("/payment", content=number, headers=headers)
                assert exact(answer.text)["amount"] == amount
            listed = [plain | {"amount": amount, "transaction_id": f"{code}-listed"}]
            assert self.http.post("/v1/payments", json=listed).json()[0]["status"] == "success"
            words = "--from=bank", "--to=ann", f"--amount={amount}", f"--currency={code}"
            assert amount in self.cli("hold", *words, f"--id={code}-hold", "--reference=order")
            said = self.cli("capture", f"{code}-hold", f"--amount={amount}", f"--id={code}")
            assert amount in said
            assert amount in self.cli("pay", *words, f"--id={code}-typed")
            refunds = [
                {"type": "refund", "payment": id, "amount": amount}
                for id in (f"{code}-old", f"{code}-listed", code)
            ]
            answers = operate(self.http, [*refunds[:2], group(refunds[2])])
            assert [one["entries"][0]["amount"] for one in answers] == ["-" + amount] * 3

    def cli(self, *words, **options):
        return run(f"{BIN}/syncpay", *words, "--node", self.url, **options)

    def balances(self):
        rows = self.http.get("/v1/accounts?prefix=ann").json()["accounts"]
        return {row["currency"]: row["balance"] for row in rows}


@pytest.fixture
def ledger(start):
    limits = "payment.amount_max_by_currency=ETH=1e12,GOLD_999=1e30,PTS=1e28,IDR=20000000000"
    return Ledger(start(1, limits))


def test_routes_and_the_python_client_are_exact_also_after_a_restart(ledger):
    for _ in range(2):
        assert ledger.balances() == AMOUNTS
        by_currency = exact(ledger.http.get("/get_ledger").text)["balances_by_currency"]
        assert {code: own["ann"] for code, own in by_currency.items()} == AMOUNTS
        rows = exact(ledger.http.get("/transactions").text)["transactions"]
        assert {(row["currency"], row["amount"]) for row in rows} == set(AMOUNTS.items())
        with syncpay.Client([ledger.url]) as client:
            for code, amount in AMOUNTS.items():
                assert client.account("ann", code).sums.balance == Decimal(amount)
                moved = {entry.amount.copy_abs() for entry in client.entries("ann", code)}
                assert moved == {0, Decimal(amount)}
        ledger.cluster.processes[0].terminate()
        ledger.cluster.processes[0].wait()
        ledger.cluster.restart()
    seen, query = [], {"limit": 1}
    while (page := ledger.http.get("/v1/accounts", params=query).json())["next_cursor"]:
        seen, query = seen + page["accounts"], query | {"cursor": page["next_cursor"]}
    assert [row["currency"] for row in seen + page["accounts"]] == [*AMOUNTS] * 2


def test_limits_and_forms_that_cannot_hold_an_amount_refuse_it_by_name(ledger):
    sent = [
        payment("a", "b", "1500000", currency="IDR"),
        payment("a", "b", "1500000", currency="EUR"),
        payment("a", "b", "1000000000000", currency="ETH"),
        payment("a", "b", "1000000000000.000000000000000001", currency="ETH"),
        payment("a", "b", "0.0000000000000000001", currency="ETH"),
        {"type": "open_account", "account": "c", "currency": "GOLD_999", "floor": -(10**30)},
        {"type": "open_account", "account": "d", "currency": "GOLD_999", "floor": -(10**30) - 1},
    ]
    assert [one["code"] for one in operate(ledger.http, sent)] == [
        "applied", "amount_too_large", "applied", "amount_too_large", "amount_too_precise",
        "applied", "floor_too_large",
    ]  # fmt: skip
    one = b"\1\5ETH\1x\1a\1b"
    packed = b"SPB1" + struct.pack("<IH", 1, len(one)) + one
    headers = {"Content-Type": "application/vnd.syncpay.batch"}
    assert ledger.http.post("/v1/payments", content=packed, headers=headers).content[8] == 132
    for code in "ETH", "GOLD_999":
        words = "statement", "--account=ann", f"--currency={code}", *ALWAYS, "--as=camt053"
        assert f"camt.053 cannot hold {code}" in ledger.cli(*words, status=1)


def test_an_export_is_paid_again_with_its_totals(ledger, start, tmp_path):
    run("sh", "-c", f"{BIN}/syncpay export --node {ledger.url} >all.csv", cwd=tmp_path)
    other = start(1, *ledger.cluster.settings)
    totals = []
    for code, amount in AMOUNTS.items():
        decimals = len(amount.partition(".")[2])
        operate(other.http(), [{"type": "define_currency", "currency": code, "decimals": decimals}])
        units = 7 * int(amount.replace(".", ""))
        totals.append(f"--expect-total={code}={Decimal(f'{units}E-{decimals}'):f}")
    words = f"{BIN}/syncpay", "pay", "--file", tmp_path / "all.csv", "--node", other.urls[0]
    assert "not match the file, which has" in run(
        *words, *totals[1:], "--expect-total=ETH=1", status=64
    )
    assert "21 made" in run(*words, *totals)
    ledger.http = other.http()
    assert ledger.balances() == AMOUNTS


def test_receipts_prove_the_amount(ledger, tmp_path):
    (tmp_path / "policy").write_text(policy := ledger.http.get("/v1/trust-policy").text)
    for code, amount in AMOUNTS.items():
        for id in code, f"{code}-old", f"{code}-hold":
            path = f"/v1/receipts/{id}"
            eventually(lambda path=path: ledger.http.get(path).is_success)
            (tmp_path / "receipt").write_text(text := ledger.http.get(path).text)
            (step,) = syncpay.verify_receipt(text, policy).steps
            assert (step.amount, step.currency) == (Decimal(amount), code)
            for command in (
                [f"{BIN}/syncpay-audit", "verify-receipt", "receipt", "--policy=policy"],
                [sys.executable, ROOT / "tools/verify_evidence.py", "receipt", "receipt", "policy"],
            ):
                assert f"{amount} {code}" in run(*command, cwd=tmp_path)


def test_the_audit_hledger_sqlite_and_postgres_agree(ledger, relay, tmp_path):
    ledger.cluster.back_up()
    backup = ledger.cluster.directory / "backup"

    def audit(*words):
        return run(f"{BIN}/syncpay-audit", *words, cwd=tmp_path)

    audit("verify", backup)
    accounts = exact(audit("ledger", backup, "--format=json").splitlines()[0])["accounts"]
    assert {r["currency"]: r["balance"] for r in accounts if r["account"] == "ann"} == AMOUNTS
    second = run(sys.executable, ROOT / "tools/read_segment.py", *(backup / "log").glob("*.lz4"))
    for code, amount in AMOUNTS.items():
        assert f'"minor_units": {amount.replace(".", "")}' in second
        for form in "table", "csv", "json":
            assert audit("timeline", backup, f"--format={form}").count(amount) >= 7
        words = "statement", "--account=ann", f"--currency={code}", *ALWAYS
        own = ledger.cli(*words, "--as=csv")
        assert amount in own and own in audit(*words, backup, "--format=csv")

    audit("export", backup, "--to=hledger", "--output=journal")
    words = "bal", "ann", "-N", "-O", "csv", "--layout=bare"
    _, *rows = csv.reader(run("hledger", "-f", "journal", *words, cwd=tmp_path).splitlines())
    assert {row[1].strip('"'): row[2] for row in rows} == AMOUNTS
    said = audit("export", backup, "--to=sqlite", "--output=books.db")
    assert "cannot hold some amounts in ETH, GOLD_999, PTS" in said
    query = "select distinct currency, amount, amount_minor from entries where amount > '1'"
    found = sqlite3.connect(tmp_path / "books.db").execute(query).fetchall()
    assert sorted(found) == [(*pair, None) for pair in AMOUNTS.items()]
    with postgres() as database:
        relay.once("--node", ledger.url, "--to", database.url)
        rows = database.rows(
            "SELECT currency, sum(amount)::text FROM syncpay.entries"
            " WHERE account = 'ann' GROUP BY 1"
        )
        assert {row["currency"]: row["sum"] for row in rows} == AMOUNTS


SWIFT = """
import SyncpayClient
import SyncpayKit

try await LedgerClient.with(.init(nodes: [CommandLine.arguments[1]])) { client in
  for code in ["ETH", "GOLD_999", "PTS"] {
    guard let ann = try await client.account("ann", currency: code) else { continue }
    let all = ann.sums.balance
    let parts = try LedgerOperation.split(
      all, currency: code, decimals: all.decimals, from: "ann",
      among: [("a", 1), ("b", 2), ("c", 0)])
    let same = LedgerOperation.check(
      "ann", currency: code, entryCount: ann.entryCount, balanceMin: all)
    let paid = try await client.send(.group([same] + parts))
    print(code, paid.entries.filter { $0.account != "ann" }.map(\\.amount).reduce(.zero, +))
  }
}
let log = try PaymentLog(directories: [CommandLine.arguments[2]])
try log.forEachPayment { print($0.id, $0.minorUnits); return false }
"""


@pytest.mark.slow
def test_the_tables_of_the_audit_keep_their_columns(start):
    cluster = start(1)
    currencies = [("ETH", 18), ("GOLD_999", 0)]
    made = [{"type": "define_currency", "currency": c, "decimals": d} for c, d in currencies]
    amounts = [("1.5", "EUR"), ("1.5", "ETH"), ("150000", "ETH"), ("7", "GOLD_999")]
    operate(cluster.http(), made + [payment("bank", "ann", a, currency=c) for a, c in amounts])
    cluster.back_up()
    for words in ["timeline"], ["ledger", "--account=ann"]:
        lines = run(f"{BIN}/syncpay-audit", *words, cluster.directory / "backup").splitlines()
        places = [line.index(" bank ") for line in lines if " bank " in line]
        assert len(places) == 4 and len(set(places)) == 1, lines


def test_the_swift_libraries_are_exact(ledger, tmp_path):
    program = swift_program(SWIFT, tmp_path)
    said = run(program, ledger.url, ledger.cluster.directory / "node0", env=ENVIRONMENT)
    assert all(f"{code} {amount}\n" in said for code, amount in AMOUNTS.items())
    units = AMOUNTS["ETH"].replace(".", "")
    assert f"ETH-old {units}\n" in said
