"""`syncpay reconcile` against real nodes, with the statements of a simulated bank."""

import csv
import datetime
import json
import os
import random
import subprocess
from decimal import Decimal

import bank
import pytest
from conftest import BIN, ENVIRONMENT, ROOT, group, operate, payment, run

NOVEMBER = "--from=2025-11-01", "--through=2025-11-30"
SEEDS = range(int(os.environ.get("SYNCPAY_SEEDS", "2")))


def cli(cluster, *words, **options):
    return run(f"{BIN}/syncpay", *words, "--node", cluster.urls[0], **options)


def reconcile(cluster, *words, account="bank"):
    """The report, whose balances and exit status must agree with its items."""
    command = [f"{BIN}/syncpay", "reconcile", "--account", account, "--format=json", *words]
    done = subprocess.run(
        [*command, "--node", cluster.urls[0]], check=False, capture_output=True, env=ENVIRONMENT
    )
    assert done.stdout, done.stderr
    report = json.loads(done.stdout)
    assert done.returncode == (0 if report["explained"] else 1)
    *parts, ledger = (Decimal(amount) for amount in report["balances"].values())
    assert sum(parts) == ledger
    query = {"currency": report["currency"], "on": report["through"]}
    own = cluster.http().get(f"/v1/accounts/{account}", params=query).json()["balance"]
    assert ledger == Decimal(own) * (-1 if report["sign"] == "mirror" else 1)
    return report


def mirrored(cents, day, other, account="bank", **more):
    ends = (account, other) if cents > 0 else (other, account)
    return payment(*ends, bank.money(abs(cents)), currency="EUR", value_date=str(day), **more)


def book(cluster, month, account="bank"):
    operations = [mirrored(bank.OPENING, "2025-06-01", "capital", account)] + [
        mirrored(one.cents, one.day, one.party, account, transaction_id=one.id)
        | ({"reference": one.reference} if one.reference else {})
        for one in month.payments
    ]
    assert all(one["status"] == "applied" for one in operate(cluster.http(), operations))


def items(report, status):
    return [item for item in report["items"] if item["status"] == status]


def ids(found):
    return {one["id"] for item in found for one in item["ledger"]}


def test_no_match_is_false_and_every_planted_difference_is_found(start, tmp_path):
    cluster = start(1)
    shares = dict.fromkeys(bank.FORMATS, 0)
    for seed in SEEDS:
        month, account = bank.Month(seed), f"bank{seed}"
        book(cluster, month, account)
        for name, write in bank.FORMATS.items():
            (tmp_path / name).write_text(write(month.entries, bank.OPENING))
            report = reconcile(cluster, tmp_path / name, *NOVEMBER, account=account)
            assert not report["problems"]
            assert report["balances"]["bank_closing"] == bank.money(month.closing)
            for item in items(report, "matched") + items(report, "different"):
                entries = [month.entries[int(one["bank_reference"][1:])] for one in item["bank"]]
                assert item["why"]
                assert ids([item]) == {one.id for entry in entries for one in entry.payments}, item
            [different] = items(report, "different")
            assert (ids([different]), different["difference"]) == ({month.short.id}, "0.35")
            alone = sorted(item["bank"][0]["amount"] for item in items(report, "only_at_bank"))
            fees = [amount for amount in alone if int(Decimal(amount) * 100) in month.fees]
            assert fees == sorted(map(bank.money, month.fees))
            [lost] = [item for item in report["items"] if month.lost.id in ids([item])]
            assert lost["status"] in ("only_in_ledger", "uncertain")
            assert lost["age_days"] >= (bank.LAST - month.lost.day).days
            matched = sum(len(item["bank"]) for item in items(report, "matched"))
            shares[name] += matched / len(month.entries) / len(SEEDS)
    print({name: round(share, 3) for name, share in shares.items()})
    assert min(shares.values()) > 0.85


def test_items_in_transit_are_found_in_the_next_statement(start, tmp_path):
    cluster, month = start(1), bank.Month(1)
    book(cluster, month)
    days = datetime.date(2025, 12, 1), datetime.date(2025, 12, 31)
    (tmp_path / "november").write_text(bank.camt(month.entries, bank.OPENING))
    (tmp_path / "december").write_text(bank.camt(month.later, month.closing, *days))
    late = {one.id for entry in month.later for one in entry.payments}
    assert late
    assert not late & ids(items(reconcile(cluster, tmp_path / "november"), "matched"))
    for files in ["december"], ["december", "november"]:
        report = reconcile(cluster, *(tmp_path / name for name in files))
        assert late <= ids(items(report, "matched") + items(report, "uncertain"))
        assert len(late & ids(items(report, "matched"))) > len(late) / 2


def ruled(tmp_path, *rows):
    """The option for a file with these rules."""
    (tmp_path / "rules").write_text("text,direction,amount_max,account\n" + "\n".join(rows))
    return f"--rules={tmp_path}/rules"


def test_a_proposal_is_booked_once_whatever_is_repeated(start, tmp_path):
    cluster, proposal = start(1), tmp_path / "fees.csv"
    days = [bank.FIRST.replace(day=day) for day in (3, 12, 12, 25)]
    entries = [bank.Entry(day, -250, '=Fee, "monthly"') for day in days]
    operate(cluster.http(), [mirrored(900, "2025-10-01", "capital")])
    cli(cluster, "period", "close", "--through=2025-11-10", "--yes")
    (tmp_path / "a").write_text(bank.camt(entries[:3], 900, last=days[2]))
    (tmp_path / "b").write_text(bank.csv(entries[1:], 650))

    def propose(*files):
        words = "--propose", proposal, "--signs=amount", ruled(tmp_path, "fee,out,5")
        report = reconcile(cluster, *(tmp_path / name for name in files), *words)
        return report, [row["value_date"] for row in csv.DictReader(proposal.open())]

    assert propose("a")[1] == ["2025-11-11", "2025-11-12", "2025-11-12"]
    # A rejected payment has used up its id.
    first = next(csv.DictReader(proposal.open()))["transaction_id"]
    operate(cluster.http(), [mirrored(-250, days[0], "suspense", transaction_id=first)])
    assert len(propose("a")[1]) == 3
    assert first not in proposal.read_text()
    for _ in range(2):
        cli(cluster, "pay", "--file", proposal)
    assert propose("b")[1] == ["2025-11-25"]
    cli(cluster, "period", "close", "--through=2026-03-31", "--yes")
    assert propose("b", "a")[1] == ["2026-04-01"]
    cli(cluster, "pay", "--file", proposal)
    for files in "a", "b", "ab":
        report, dates = propose(*files)
        assert (report["explained"], dates) == (True, [])
    assert cluster.http().get("/v1/accounts/suspense?currency=EUR").json()["balance"] == "-10.00"


def test_a_pain_001_comes_back_as_camt_053_without_an_open_item(start, tmp_path):
    cluster, debtor = start(1), "DE89370400440532013000"
    transfers = "".join(
        f"<CdtTrfTxInf><PmtId><EndToEndId>{name}</EndToEndId></PmtId><Amt>"
        '<InstdAmt Ccy="EUR">12.50</InstdAmt></Amt><CdtrAcct><Id><Othr><Id>staff</Id></Othr></Id>'
        "</CdtrAcct></CdtTrfTxInf>"
        for name in ["E-1", "E-1", "E-2", "NOTPROVIDED", "NOTPROVIDED"]
    )
    (tmp_path / "in.xml").write_text(
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.09"><CstmrCdtTrfInitn>'
        "<GrpHdr><MsgId>m</MsgId><NbOfTxs>5</NbOfTxs></GrpHdr><PmtInf><PmtInfId>RUN-7</PmtInfId>"
        f"<DbtrAcct><Id><IBAN>{debtor}</IBAN></Id></DbtrAcct>{transfers}</PmtInf>"
        "</CstmrCdtTrfInitn></Document>"
    )
    cli(cluster, "pay", "--file", tmp_path / "in.xml")
    today = datetime.datetime.now(datetime.UTC).date()
    period = [f"--from={today - datetime.timedelta(1)}", f"--to={today + datetime.timedelta(2)}"]
    out = tmp_path / "out.xml"
    for dates in "time", "value":
        words = "statement", "--account", debtor, "--currency=EUR", "--as=camt053", "--dates", dates
        out.write_text(cli(cluster, *words, *period))
        for account in debtor, "staff":
            report = reconcile(cluster, out, account=account)
            assert (report["explained"], report["counts"]["matched"]) == (True, 5)
    wrong = reconcile(cluster, out, "--sign=mirror", "--propose", tmp_path / "no", account=debtor)
    assert "--sign same" in wrong["problems"][0]
    assert not (tmp_path / "no").exists()
    # A bank books the file as one entry, and names it.
    out.write_text(bank.camt([bank.Entry(today, -6250, "RUN-7")], 0, today, today))
    [item] = reconcile(cluster, out, "--sign=same", account=debtor)["items"]
    assert (item["status"], item["why"], len(item["ledger"])) == ("matched", "id of the batch", 5)


def test_the_forms_agree_and_the_report_serves_as_decided_matches(start, tmp_path):
    cluster, month = start(1), bank.Month(0, 60)
    month.entries[0].text += " &lt;script&gt;"
    book(cluster, month)
    (file := tmp_path / "statement").write_text(bank.camt(month.entries, bank.OPENING))
    report = reconcile(cluster, file)
    words = "reconcile", "--account=bank", file
    for form in "table", "html":
        text = cli(cluster, *words, f"--as={form}", status=1)
        assert all(name in text for name in ids(report["items"]))
        assert form == "table" or "<script" not in text
    lines = cli(cluster, *words, "--as=csv", status=1).splitlines()
    rows = [row for row in csv.DictReader(lines) if row["item"].isdigit()]
    assert {row["ledger_id"] for row in rows} - {""} == ids(report["items"])
    with open(tmp_path / "decided", "w", encoding="utf-16") as decided:
        writer = csv.DictWriter(decided, rows[0], delimiter=";")
        writer.writeheader()
        writer.writerows(row | {"note": "seen" * (row["status"] != "matched")} for row in rows)
    assert reconcile(cluster, file, "--matches", tmp_path / "decided")["explained"]


@pytest.mark.parametrize(
    ("words", "status", "reason"),
    [
        (["--account=bank", "two"], 64, "--bank-account"),
        (["--account=bank", "two", "--bank-account=47 11"], 1, "no account bank in EUR"),
        (["--account=bank", "one", "--currency=usd"], 64, "they are in EUR"),
        (["--account=bank", "one", "--propose=./one"], 64, "must not name an input file"),
        (["--account=bank", "one", "--matches=one"], 64, "one: no line names"),
        (["--show", "absent"], 64, "absent cannot be read"),
        (["--show", "one", "one"], 0, "specified twice"),
        (["one"], 64, "--account"),
    ],
)
def test_what_cannot_be_compared_is_refused(start, tmp_path, words, status, reason):
    text = bank.mt940([], 100)
    (tmp_path / "one").write_text(text)
    (tmp_path / "two").write_text(text + "\n" + text.replace("4711", "4712"))
    assert reason in cli(start(1), "reconcile", *words, status=status, cwd=tmp_path)


def test_pages_of_movements_have_each_entry_once_while_payments_go_on(guarded):
    node, chance = guarded(), random.Random(1)
    http, today = (
        node.client("all", "pay", "read:balance"),
        datetime.datetime.now(datetime.UTC).date(),
    )

    def one():
        day = chance.choice([None, today, today - datetime.timedelta(chance.randrange(9))])
        own = payment("bank", "shop", str(chance.randrange(1, 99)))
        return chance.choice([own, group(own, own, own)]) | (
            {"value_date": str(day)} if day else {}
        )

    operate(http, [one() for _ in range(200)])
    query = {"account": "bank", "from": str(today - datetime.timedelta(4)), "limit": 7}
    found, page = [], {"next_cursor": ""}
    while page["next_cursor"] is not None:
        operate(http, [one()])
        cursor = {"cursor": page["next_cursor"]} if page["next_cursor"] else {}
        page = http.get("/v1/movements", params=query | cursor).json()
        found += page["movements"]
    days = {"from": query["from"], "to": str(today + datetime.timedelta(2)), "dates": "value"}
    whole = http.get("/v1/accounts/bank/statement", params=days).json()
    assert [row["number"] for row in found] == sorted(row["number"] for row in whole["entries"])
    assert [page["opening"], page["closing"]] == [
        whole[end]["balance"] for end in ("opening", "closing")
    ]
    assert http.get("/v1/movements", params=query | cursor | {"account": "shop"}).status_code == 400
    other = node.client("other", "read:balance=shop")
    assert other.get("/v1/movements", params=query).status_code == 403


def test_a_layout_is_written_once_and_reads_the_next_file(start, tmp_path):
    cluster, file, layout = start(1), tmp_path / "bank.csv", tmp_path / "bank.layout"
    operate(cluster.http(), [mirrored(900, "2025-10-01", "capital")])
    file.write_text("Day;Sum;Way;Balance\n13/10/2025;1,50;Sent;9,00\n")
    words = "reconcile", "--show", file, "--column=date=Day", "--column=amount=Sum"
    words += "--column=sign=Way", f"--write-layout={layout}"
    assert "--word 'debit=sent'" in cli(cluster, *words, status=64)
    cli(cluster, *words, "--word=debit=Sent")
    layout.write_text(layout.read_text(), encoding="utf-16", newline="\r\n")
    file.write_text("Day;Sum;Way;Balance\n03/11/2025;1.000;Sent;-991\nTotal;1.000;;\n")
    words = "--layout", layout, "--propose", tmp_path / "fees"
    report = reconcile(cluster, file, *words)
    [withheld] = report["withheld"]
    assert (report["left_out"]["total"], withheld["why"]) == (1, "no rule fits it")
    reconcile(cluster, file, *words, *withheld["option"].split())
    [row] = csv.DictReader((tmp_path / "fees").open())
    assert (row["receiver"], row["amount"], row["value_date"]) == ("bank", "1000.00", "2025-11-03")


def test_a_payment_file_is_paid_in_the_currency_that_it_names(start, tmp_path):
    cluster, file = start(1), tmp_path / "payouts.csv"
    for code in "ETH", "USD1":
        cluster.http().post("/v1/currencies", json={"currency": code, "decimals": 4})

    def pay(id, title, amount, *words, **more):
        file.write_text(f"transaction_id,sender,receiver,{title}\n{id},a,b,{amount}\n")
        return cli(cluster, "pay", "--file", file, f"--column=amount={title}", *words, **more)

    assert "2.5000 ETH" in pay("a", "amount_eth", "2.5")
    assert "2.5000 USD1" in pay("b", "Amount (USD1)", "2.5")
    assert "'STETH'" in pay("c", "Amount (stETH)", "2.5", status=64)
    assert "may be in the currency USD1" in pay("d", "amount", "USD1 250.75", status=64)
    assert " 250.7500 USD1" in pay("d", "amount", "USD1 250.75", "--currency=USD1")


def test_recorded_proposals_exports_and_rows_are_recognized(start, tmp_path):
    cluster, recorded = start(1), ROOT / "Tests/Applications/recorded"
    http = cluster.http()
    operate(http, json.loads((recorded / "operations.json").read_text()))
    words = "--propose", tmp_path / "proposal.csv", "--signs=column"
    for one in reconcile(cluster, recorded / "statement.csv", *words)["withheld"]:
        words += tuple(one["option"].split())
    reconcile(cluster, recorded / "statement.csv", *words)
    new = [row[:-1] for row in csv.reader(words[1].open())]
    assert new == list(csv.reader((recorded / "proposal.csv").open()))
    for name in "proposal.csv", "transfers.xml":
        cli(cluster, "pay", "--file", recorded / name)
    assert reconcile(cluster, recorded / "statement.csv", *words)["explained"]
    before = http.get("/v1/accounts").json()["accounts"]
    # A spreadsheet has dropped the columns that mark an export, and no id ends with /0.
    with open(tmp_path / "export.csv", "w") as cut:
        csv.writer(cut).writerows(row[:6] for row in csv.reader((recorded / "export.csv").open()))
    for folder in recorded, tmp_path:
        cli(cluster, "pay", "--file", folder / "export.csv")
    assert http.get("/v1/accounts").json()["accounts"] == before
    other = (recorded / "transfers.xml").read_text().replace("BBAN", "BGNR", 1)
    assert "scheme" in cli(cluster, "pay", "--file", "-", input=other, status=64)


def proposed(cluster, tmp_path, rules, *words):
    """Reconciles the file `statement`, and returns the report and the proposed rows."""
    words += "--account=bank", "--as=json", "--signs=amount", tmp_path / "statement"
    words += f"--propose={tmp_path}/new", ruled(tmp_path, rules)
    report = json.JSONDecoder().raw_decode(cli(cluster, "reconcile", *words, status=1))[0]
    return report, list(csv.DictReader((tmp_path / "new").open()))


def test_an_entry_that_the_ledger_has_months_away_is_withheld(start, tmp_path):
    cluster = start(1)
    later = mirrored(-7000, "2025-12-01", "supplier", transaction_id="later")
    operate(cluster.http(), [mirrored(-5000, "2025-03-01", "cheques"), later])
    rows = "-50,Fee", "-70,Fee", "-4,Fee"
    text = "Date,Amount,Text" + "".join(f"\n2025-07-09,{row}" for row in rows)
    (tmp_path / "statement").write_text(text)
    report, rows = proposed(cluster, tmp_path, "fee,out,99,costs/bank")
    assert not rows and all("--opening-balance" in one["why"] for one in report["withheld"])
    balances = "--opening-balance", "0", "--closing-balance", "-124"
    report, [row] = proposed(cluster, tmp_path, "fee,out,99,costs/bank", *balances)
    assert [one["amount"] for one in report["withheld"]] == ["-50.00", "-70.00"]
    assert (row["sender"], row["amount"]) == ("costs/bank", "4.00")
    assert sum("such as fees and interest" in note for note in report["notes"]) == 1
    assert len(proposed(cluster, tmp_path, "", *report["withheld"][0]["option"].split())[1]) == 1


def proposal(cluster, tmp_path, account, rule, rows, *words, **options):
    """Reconciles some rows of a CSV file, and returns the path of the proposal."""
    path = tmp_path / f"proposal{len(list(tmp_path.glob('proposal*')))}"
    (tmp_path / "statement").write_text("Date,Text,Amount,Balance\n" + "\n".join(rows))
    words += f"--account={account}", "--signs=amount", f"--propose={path}", ruled(tmp_path, rule)
    cli(cluster, "reconcile", tmp_path / "statement", *words, status=1, **options)
    assert len(path.read_text().splitlines()) > 1
    return path


def held(http, account):
    return -Decimal(http.get(f"/v1/accounts/{account}?currency=EUR").json()["balance"])


@pytest.mark.parametrize("command", [["import"], ["pay", "--file"]], ids=["import", "pay"])
def test_a_transfer_between_own_accounts_is_booked_once(start, tmp_path, command):
    cluster = start(1)
    http = cluster.http()
    operate(http, [mirrored(500_00, "2025-10-01", "capital", name) for name in ("main", "side")])
    first = proposal(cluster, tmp_path, "main", "sweep,out,99,side", ["2025-11-10,Sweep,-50,450"])
    second = proposal(cluster, tmp_path, "side", "sweep,in,99,main", ["2025-11-12,Sweep,50,550"])
    joined = first.read_text() + second.read_text()
    assert "one by one" in cli(cluster, *command, "-", input=joined, status=64)
    for _ in range(2):
        cli(cluster, *command, first)
        assert "out of date" in cli(cluster, *command, second, status=1)
    assert "out of date" in cli(cluster, *command, "-", input=second.read_text(), status=1)
    assert held(http, "side") == 550


@pytest.mark.parametrize("order", [1, -1], ids=["in order", "reversed"])
@pytest.mark.parametrize("is_moved", [False, True], ids=["two fees", "one that moves"])
def test_proposals_of_one_account_that_are_paid_late_book_each_fee_once(
    start, tmp_path, order, is_moved
):
    cluster = start(1)
    operate(cluster.http(), [mirrored(500_00, "2025-10-01", "capital")])
    early, late = "2025-10-31,Fee,-12,488", f"2025-11-03,Fee,-12,{488 if is_moved else 476}"
    downloads = [early], [late] if is_moved else [early, late]
    paths = [proposal(cluster, tmp_path, "bank", "fee,out,25", rows) for rows in downloads][::order]
    cli(cluster, "pay", "--file", paths[0])
    cli(cluster, "pay", "--file", paths[1], status=int(is_moved))
    assert held(cluster.http(), "bank") == (488 if is_moved else 476)


@pytest.mark.parametrize("order", [1, -1], ids=["in order", "reversed"])
@pytest.mark.parametrize(
    "later", ["2025-11-10,Fees,-7,493", "2025-11-19,Fee,-5,493"], ids=["joined", "moved far"]
)
def test_a_fee_that_the_bank_changes_between_two_proposals_is_booked_once(
    start, tmp_path, order, later
):
    cluster = start(1)
    operate(cluster.http(), [mirrored(500_00, "2025-10-01", "capital")])
    rows = ["2025-11-10,Fee,-2,498", "2025-11-10,Fee,-5,493"]
    changed = [later] if "Fees" in later else [rows[0], later]
    paths = [
        proposal(cluster, tmp_path, "bank", "fee,out,25,fees", rows),
        proposal(cluster, tmp_path, "bank", "fee,out,25,fees\nfees,out,25,costs", changed),
    ][::order]
    cli(cluster, "pay", "--file", paths[0])
    assert "out of date" in cli(cluster, "pay", "--file", paths[1], status=1)
    assert held(cluster.http(), "bank") == 493


def test_a_proposal_is_not_paid_without_the_right_to_check_it(guarded, tmp_path):
    node = guarded()
    http = node.client("office", "pay", "read:balance")
    node.client("payer", "pay")
    office, payer = (ENVIRONMENT | {"SYNCPAY_API_KEY": key} for key in node.keys.values())
    # An equal payment that the proposal has seen does not make it out of date.
    operate(http, [mirrored(-100, "2025-11-09", "suspense", reference="Fee A17")])
    rows = "2025-11-09,Fee A17,-1,-1", "2025-11-10,Fee,-1,-2"
    path = proposal(node.cluster, tmp_path, "bank", "fee,out,25", rows, env=office)
    assert "read:balance" in cli(node.cluster, "pay", "--file", path, env=payer, status=1)
    assert held(http, "bank") == -1
    cli(node.cluster, "pay", "--file", path, env=office)
    assert held(http, "bank") == -2


def test_a_file_with_several_accounts_needs_the_bank_account(start, tmp_path):
    cluster = start(1)
    operate(cluster.http(), [mirrored(100, "2025-10-01", "capital", "bank/NL01")])
    rows = "NL01,2025-11-03,Fee,-3,-2\nNL02,2025-11-03,Fee,-2,5\n"
    (tmp_path / "statement").write_text("Account,Date,Text,Amount,Balance\n" + rows)
    words = tmp_path / "statement", "--signs=amount", f"--propose={tmp_path}/new"
    words += (ruled(tmp_path, "fee,out,5"),)
    [withheld] = reconcile(cluster, *words, account="bank/NL01")["withheld"]
    assert "--bank-account" in withheld["why"]
    assert not reconcile(cluster, *words, "--bank-account=NL01", account="bank/NL01")["withheld"]


def test_a_held_withdrawal_is_not_proposed_and_matches_by_its_annotation(start, tmp_path):
    cluster = start(1)
    http = cluster.http()
    today = http.get("/v1/periods").json()["today"]
    holds = [
        payment(name, "bank", "75", type="hold", currency="EUR", transaction_id=name)
        for name in ("ann", "bob")
    ]
    operate(http, holds)
    rows = f"{today},-75,Transfer B-5521,-75\n{today},-75,Transfer B-5522,-150\n{today},-1,Fee,-151"
    (tmp_path / "statement").write_text("Date,Amount,Text,Balance\n" + rows)
    report, rows = proposed(cluster, tmp_path, "transfer,out,99")
    assert not rows and ["hold" in one["why"] for one in report["withheld"]] == [True, True, False]
    operate(http, [
        {"type": "annotate", "operation": "ann", "metadata": {"bank_reference": "B-5522"}},
        {"type": "capture", "hold": "ann", "transaction_id": "first"},
        {"type": "capture", "hold": "bob", "transaction_id": "second"},
        {"type": "annotate", "operation": "second", "metadata": {"trace": "B-0000"}},
        {"type": "annotate", "operation": "second", "metadata": {"trace": "B-5521"}},
    ])  # fmt: skip
    report, [row] = proposed(cluster, tmp_path, "fee,out,5")
    matches = [(one["ledger"][0]["id"], one["why"]) for one in items(report, "matched")]
    assert matches == [("second", "annotation"), ("first", "annotation")]
    assert row["amount"] == "1.00"
