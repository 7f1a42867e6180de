"""`syncpay import` against real nodes."""

import collections
import datetime
import json
import random
import re
import shlex
import signal
import subprocess
from decimal import Decimal
from zoneinfo import ZoneInfo

import pytest
from conftest import BIN, ENVIRONMENT, ROOT, eventually, operate, payment, run, size

HEADER = "transaction_id,sender,receiver,amount,currency,date\n"
JOURNAL = "transaction_id,account,debit,credit,currency,date\n"


def cli(cluster, *words, status=0, **options):
    return run(f"{BIN}/syncpay", *words, "--node", cluster.urls[0], status=status, **options)


def history(tmp_path, *rows, header=HEADER):
    (tmp_path / "history.csv").write_text(header + "".join(f"{row}\n" for row in rows))
    return tmp_path / "history.csv"


def report(cluster, *words, status=0):
    said = cli(cluster, *words, "--format=json", status=status)
    return json.JSONDecoder().raw_decode(said)[0]


def findings(found):
    return {
        (one["code"], one.get("account") or one.get("currency")): [r["line"] for r in one["rows"]]
        for one in found["ledger"]["findings"]
    }


def opened(name, **more):
    return {"type": "open_account", "account": name, "currency": "EUR", **more}


def strict(start, count=1):
    cluster = start(count)
    cli(cluster, "policy", "strict")
    operate(cluster.http(), [opened("bank", floor="unlimited"), opened("shop")])
    return cluster


def balance(cluster, name):
    return cluster.http().get(f"/v1/accounts/{name}?currency=EUR").json()["balance"]


def logged(cluster):
    return cluster.http().get("/v1/operations?limit=1000").json()["operations"]


def test_every_problem_is_listed_and_nothing_is_sent(start, tmp_path):
    cluster = strict(start)
    operate(cluster.http(), [
        opened("full", ceiling="5"), opened("iced"),
        {"type": "change_account", "account": "iced", "currency": "EUR", "state": "frozen"},
        payment("bank", "shop", "9", currency="EUR", transaction_id="other"),
        payment("shop", "bank", "99", currency="EUR", transaction_id="used")
        | {"value_date": "2022-01-01"},
        {"type": "hold", "sender": "shop", "receiver": "bank", "amount": "8", "currency": "EUR"},
    ])  # fmt: skip
    cli(cluster, "period", "close", "--through=2020-12-31", "--yes")
    path = history(
        tmp_path, "a,bank,new,1,EUR,2022-01-01", "b,shop,bank,2,EUR,2022-01-01",
        "c,bank,full,6,EUR,2022-01-01", "d,bank,iced,1,EUR,2022-01-01",
        "e,bank,shop,1,EUR,2020-12-31", "other,bank,shop,9,EUR,2022-01-01",
        "used,shop,bank,99,EUR,2022-01-01", "f,bank,shop,1,MILES,2022-01-01",
        "g,bank,shop,0,EUR,2022-01-01",
    )  # fmt: skip
    before = logged(cluster)
    found = findings(report(cluster, "import", path, status=1))
    assert found.pop(("currency_unknown", "MILES")) == [9]
    assert list(found.values()) == [[2], [3, 8], [4], [5], [6], [7], [8], [10]]
    assert list(found)[:7] == [
        ("unknown_account", "new"), ("insufficient_funds", "shop"), ("above_ceiling", "full"),
        ("account_frozen", "iced"), ("period_closed", None), ("transaction_id_reused", None),
        ("id_used_up", None),
    ]  # fmt: skip
    cli(cluster, "import", path, "--force", "--open-accounts", status=1)
    assert logged(cluster) == before


def test_limits_count_the_earlier_rows_once_however_far_away(start, tmp_path):
    cluster = strict(start)
    rows = [f"in-{n},bank,shop,1,EUR,2022-01-01" for n in range(2500)]
    rows += [rows[0], "out,shop,bank,2500,EUR,2022-01-02"]
    path = history(tmp_path, *rows, "over,shop,bank,0.01,EUR,2022-01-02")
    expected = {("insufficient_funds", "shop"): [2504]}
    assert findings(report(cluster, "import", path, "--dry-run", status=1)) == expected
    words = "pay", "--file", path, "--dry-run", "--column=value_date=date"
    assert findings(report(cluster, *words)) == expected
    assert report(cluster, "import", history(tmp_path, *rows))["made"] == 2501
    assert balance(cluster, "shop") == "0.00"


def test_only_the_rows_that_need_it_are_forced_and_a_later_run_knows_them(start, tmp_path):
    cluster = strict(start)
    path = history(tmp_path, "a,shop,ada,5,EUR,2022-01-01", "b,bank,shop,7,EUR,2022-01-02")
    cli(cluster, "import", path, "--open-accounts", status=1)
    cli(cluster, "import", path, "--open-accounts", "--force")
    forced = {one["transaction_id"] for one in logged(cluster) if one.get("force")}
    assert forced == {"a"}
    for words in [], ["--force"]:
        again = report(cluster, "import", path, *words)
        assert (again["made"], again["made_before"]) == (0, 2)
    assert balance(cluster, "shop") == "2.00"


def test_an_import_needs_its_roles_before_it_sends(guarded, tmp_path):
    made = guarded()
    made.admin("policy", "strict")
    made.admin("accounts", "open", "bank", "--currency=EUR", "--floor=unlimited")
    path = history(tmp_path, "a,bank,shop,5,EUR,2022-01-01", "b,shop,bank,6,EUR,2022-01-01")

    def attempt(rules, *words, status=1):
        made.client("mover", *rules)
        key = ENVIRONMENT | {"SYNCPAY_API_KEY": made.keys["mover"]}
        return cli(made.cluster, "import", path, "--open-accounts", *words, status=status, env=key)

    assert "read:balance" in attempt(["pay"])
    assert "insufficient_funds" in attempt(["pay", "read:balance"])
    assert "cannot be sent with --force" in attempt(["pay", "read:balance"], "--force")
    assert "cannot be opened" in attempt(["pay", "read:balance", "force"], "--force")
    assert "Booked 2 rows" in attempt(
        ["pay", "read:balance", "force", "accounts"], "--force", status=0
    )


def test_balances_are_compared_as_numbers_before_anything_is_sent(start, tmp_path):
    cluster, stated = start(1), tmp_path / "balances.csv"
    cli(cluster, "policy", "set", "books.zone", "Europe/Berlin")
    operate(cluster.http(), [payment("bank", "ada", "1", currency="EUR", value_date="2021-05-05")])
    path = history(
        tmp_path, "a,bank,ada,10.5000,EUR,2022-12-31 22:59:59+00,7",
        "b,bank,ada,2,EUR,2022-12-31 23:30:00+00,",
        header=HEADER.replace("\n", ",metadata.Order\n"),
    )  # fmt: skip

    def compare(*balances, status):
        rows = zip(["2022-12-31,ada", "2022-12-31,bank", "2023-01-01,ada"], balances, strict=True)
        lines = [f"{start},EUR,{amount}\n" for start, amount in rows]
        stated.write_text("date,account,currency,balance\n" + "".join(lines))
        return report(cluster, "import", path, "--balances", stated, status=status)["balances"]

    wrong = compare("11.5", "11.5", "13.501", status=1)["differences"]
    assert [(one["line"], one["balance"]) for one in wrong] == [(3, "-11.50"), (4, "13.50")]
    assert len(logged(cluster)) == 1
    assert compare("11.5000", "-11.5", "13.50", status=0)["forecast"] is False
    found = {one["transaction_id"]: one for one in logged(cluster)}
    assert (found["a"]["metadata"], found["b"]["value_date"]) == ({"Order": "7"}, "2023-01-01")


def test_imported_history_is_pointed_out_wherever_timestamps_hide_it(start, tmp_path):
    cluster = start(1)
    cli(cluster, "import", history(tmp_path, "a,bank,ada,70,EUR,2022-02-10"))
    assert "bank  -70.00  EUR" in cli(cluster, "policy", "strict")
    cluster.back_up()
    for start_day, end, is_noted in (
        ("2022-04-01", "2022-05-01", True),
        ("2021-01-01", "2022-01-01", False),
    ):
        words = "--account=ada", "--currency=EUR", f"--from={start_day}", f"--to={end}"
        words += ("--dates=time",)
        page = cli(cluster, "statement", *words)
        assert ("--dates value" in page) == is_noted
        assert page in run(
            f"{BIN}/syncpay-audit", "statement", cluster.directory / "backup", *words
        )
        assert (
            "--dates value" in cli(cluster, "accounts", "show", "ada", f"--at={end}")
        ) == is_noted
        assert (
            "--dates value" in cli(cluster, "accounts", "entries", "ada", f"--to={end}")
        ) == is_noted
    assert "2022-02-10" in cli(cluster, "accounts", "entries", "ada")
    assert "dated 2022-02-10" in cli(cluster, "transactions")
    for command in "find", "transactions", "export":
        assert "--value-date-from" in cli(cluster, command, "--to=2023-01-01")
    assert "dated 2022-02-10" in run(
        f"{BIN}/syncpay-audit", "ledger", cluster.directory / "backup", "--account=ada"
    )


def test_a_pain_001_can_be_booked_on_its_execution_date(start, tmp_path):
    account = "<{0}Acct><Id><Othr><Id>{1}</Id></Othr></Id></{0}Acct>".format
    (tmp_path / "old.xml").write_text(
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.03"><CstmrCdtTrfInitn>'
        "<GrpHdr><MsgId>m</MsgId><NbOfTxs>1</NbOfTxs></GrpHdr><PmtInf><PmtMtd>TRF</PmtMtd>"
        f"<ReqdExctnDt>2022-03-02</ReqdExctnDt>{account('Dbtr', 'bank')}<CdtTrfTxInf>"
        '<PmtId><EndToEndId>e</EndToEndId></PmtId><Amt><InstdAmt Ccy="EUR">5</InstdAmt></Amt>'
        f"{account('Cdtr', 'ada')}</CdtTrfTxInf></PmtInf></CstmrCdtTrfInitn></Document>"
    )
    cluster = start(1)
    for _ in range(2):
        cli(cluster, "import", tmp_path / "old.xml", "--column=value_date=ReqdExctnDt")
    assert [one["value_date"] for one in logged(cluster)] == ["2022-03-02"]


def importing(cluster, *words):
    nodes = [f"--node={url}" for url in cluster.urls]
    return subprocess.Popen(
        [f"{BIN}/syncpay", "import", *words, *nodes],
        env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    )  # fmt: skip


def test_a_rejection_stops_the_import_and_its_rows_need_new_ids(start, tmp_path):
    cluster = strict(start)
    operate(cluster.http(), [opened("late")])
    rows = [f"r{n},bank,{'late' if n == 9000 else 'shop'},1,EUR,2022-01-01" for n in range(20_000)]
    path = history(tmp_path, *rows)
    process = importing(cluster, path)
    with cluster.http() as http:
        while http.get("/v1/operations/r0").status_code == 404:
            assert process.poll() is None
    process.send_signal(signal.SIGSTOP)
    cli(cluster, "accounts", "freeze", "late", "--currency=EUR")
    process.send_signal(signal.SIGCONT)
    said = process.communicate()[0]
    assert process.returncode == 1 and "line 9002, r9000: rejected, and needs a new id" in said
    assert "the receiver late is frozen" in said
    assert cluster.http().get("/v1/operations/r19999").status_code == 404
    cli(cluster, "accounts", "reopen", "late", "--currency=EUR")
    assert findings(report(cluster, "import", path, status=1)) == {("id_used_up", None): [9002]}
    path.write_text(path.read_text().replace("r9000,", "again,"))
    cli(cluster, "import", path)
    assert (balance(cluster, "shop"), balance(cluster, "late")) == ("19999.00", "1.00")


def test_a_history_that_uses_up_a_spending_limit_needs_an_option(start, tmp_path):
    cluster = strict(start)
    limit = {"amount": "500.00", "per": "month"}
    operate(cluster.http(), [opened("ann", spending_limit=limit)])
    rows = ["in,bank,ann,900,EUR,2022-01-03", "out,ann,shop,100,EUR,2022-01-04"]
    assert "spending" not in cli(cluster, "import", history(tmp_path, rows[0]))
    path = history(tmp_path, *rows, "more,ann,shop,20,EUR,2022-02-04")
    assert "They use up 120.00 EUR of ann." in cli(cluster, "import", path, status=1)
    assert balance(cluster, "ann") == "900.00"
    found = report(cluster, "import", path, "--use-spending-limits")
    assert (found["ledger"]["spending"][0]["amount"], found["made"]) == ("120.00", 2)
    assert "spending" not in cli(cluster, "import", path)


def test_the_guide_takes_a_wrong_import_back(start, tmp_path):
    cluster = start(1)
    files = {
        "wrong.csv": HEADER + "a,bank,shop,5,EUR,2022-01-03\n",
        "wrong-journal.csv": JOURNAL + "j,bank,3,,EUR,2022-01-03\nj,shop,,3,EUR,2022-01-03\n",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
        cli(cluster, "import", tmp_path / name, *["--journal"] * ("journal" in name))
    page = (ROOT / "Sources/Manual/Guides/Migrate.md").read_text()
    for line, left in zip(
        re.findall("^syncpay (import wrong.*)", page, re.MULTILINE), (3, 0), strict=True
    ):
        cli(cluster, *line.split(), cwd=tmp_path)
        found = cluster.http().get("/v1/accounts/shop?currency=EUR&on=2022-01-03").json()
        assert Decimal(found["balance"]) == left


@pytest.mark.parametrize("command", [["import"], ["pay", "--file"]], ids=["import", "pay"])
def test_unread_columns_are_named_once_and_a_layout_serves_the_next_file(start, tmp_path, command):
    cluster, layout = start(1), tmp_path / "layout"
    header = "transaction_id,sender,receiver,amount,currency,tila,It's me\n"
    rows = "a,bank,shop,1,EUR,luonnos,x", "b,bank,shop,20,EUR,valmis,y"
    path = history(tmp_path, *rows, header=header)
    said = cli(cluster, *command, path, status=64)
    assert "'tila': 'luonnos', 'valmis'" in said and not logged(cluster)
    pasted = shlex.split(said.splitlines()[-1])
    assert pasted == ["--ignore-column", "tila", "--ignore-column", "It's me"]
    words = "--only=tila=valmis", *pasted[2:], "--expect-count=1", "--write-layout", layout
    assert report(cluster, *command, path, *words)["left_out"] == 1
    history(tmp_path, "c,bank,shop,300,EUR,valmis,z", "d,bank,shop,4000,EUR,uusi,z", header=header)
    cli(cluster, *command, path, "--layout", layout)
    assert balance(cluster, "shop") == "320.00"
    history(tmp_path, "e,bank,shop,1,EUR,valmis,z,K", header=header.replace("\n", ",D/K\n"))
    assert "'D/K': 'K'" in cli(cluster, *command, path, "--layout", layout, status=64)


def test_a_file_that_was_paid_with_generated_ids_is_not_imported_with_others(start, tmp_path):
    cluster = start(1)
    path = history(tmp_path, "bank,shop,1,EUR", header="sender,receiver,amount,currency\n")
    cli(cluster, "pay", "--file", path, "--ids=rent")
    assert "with-ids exists" in cli(cluster, "import", path, "--ids=rent", status=64)


def test_a_general_ledger_with_words_and_cents_is_imported(start, tmp_path):
    cluster, layout = start(1), tmp_path / "layout"
    lines = "2,bank,250,S,2022-01-04", "1,debtor,1000,S,2022-01-03", "2,debtor,250,H,2022-01-04"
    path = history(
        tmp_path, *lines, "1,sales,1000,H,2022-01-03", header="Nr,account,amount,S/H,date\n"
    )
    words = "--journal", "--column=transaction_id=Nr", "--currency=EUR", "--minor-units"
    cli(
        cluster,
        "import",
        path,
        *words,
        "--word=debit=S",
        "--word=credit=H",
        "--write-layout",
        layout,
    )
    assert [balance(cluster, name) for name in ("bank", "debtor")] == ["-2.50", "-7.50"]
    assert [one["transaction_id"] for one in logged(cluster)] == ["2", "1"]
    assert report(cluster, "import", path, "--layout", layout)["made_before"] == 2
    said = cli(cluster, "pay", "--file", path, "--layout", layout, status=64)
    assert "only 'syncpay import' reads journals" in said


def seeded_history(count, seed):
    """Rows in which no wallet is overdrawn, and the balances at each month end in Berlin."""
    chance, cents = random.Random(seed), collections.Counter()
    time, rows, ends = datetime.datetime(2021, 1, 1, tzinfo=datetime.UTC), [], {}
    for number in range(count):
        time += datetime.timedelta(seconds=chance.randrange(2 * 730 * 86_400 // count))
        wallet, amount = f"wallets/{chance.randrange(150)}", chance.randrange(1, 9000)
        sender, receiver = (wallet, "shop") if cents[wallet] >= amount else ("bank", wallet)
        day = time.astimezone(ZoneInfo("Europe/Berlin")).date()
        end = (day.replace(day=28) + datetime.timedelta(4)).replace(day=1) - datetime.timedelta(1)
        if end not in ends:
            cents = ends[end] = cents.copy()
        cents.update({sender: -amount, receiver: amount})
        rows.append(f"old-{number},{sender},{receiver},{Decimal(amount) / 100:.4f},EUR,{time}")
    return rows, ends


def as_journal(rows):
    """Four lines for each payment, which also move one franc."""
    for name, sender, receiver, amount, _, time in (row.split(",") for row in rows):
        yield f"{name},{receiver},,{amount},EUR,{time}"
        yield f"{name},bank,1,,CHF,{time}"
        yield f"{name},{sender},{amount},,EUR,{time}"
        yield f"{name},shop,,1,CHF,{time}"


def test_each_entry_of_a_journal_is_checked_and_booked_as_a_whole(start, tmp_path):
    cluster = strict(start)
    wide = ["w,bank,64,,EUR,2022-01-03", *(f"w,c/{n},,1,EUR,2022-01-03" for n in range(64))]
    split = [f"s/1,{line},EUR,2022-01-04" for line in ("c/0,3,", "shop,,2", "tax,,1")]
    odd = ["o,bank,5,,EUR,2022-01-05", "o,shop,,4,EUR,2022-01-05"]
    words = "import", history(tmp_path, *wide, *split, *odd, header=JOURNAL), "--journal"
    assert findings(report(cluster, *words, "--open-accounts", status=1)) == {
        ("insufficient_funds", "c/0"): [67],
        ("entry_unbalanced", None): [70],
    }
    assert len(logged(cluster)) == 2
    history(tmp_path, *wide, *split, header=JOURNAL)
    assert "Booked 2 entries." in cli(cluster, *words, "--open-accounts", "--force")
    assert [balance(cluster, name) for name in ("c%2F0", "c%2F63", "tax")] == [
        "-2.00",
        "1.00",
        "1.00",
    ]
    group = cluster.http().get("/v1/operations/w").json()
    assert (group["type"], group["value_date"]) == ("group", "2022-01-03")
    assert report(cluster, *words)["made_before"] == 2


@pytest.mark.slow
@pytest.mark.parametrize("is_journal", [False, True], ids=["payments", "journal"])
def test_a_seeded_history_survives_kills_of_the_command_and_of_nodes(start, tmp_path, is_journal):
    cluster, count = strict(start, 3), size(250_000, 12_000)
    operate(cluster.http(), [opened("bank", floor="unlimited", currency="CHF")])
    cli(cluster, "policy", "set", "books.zone", "Europe/Berlin")
    rows, ends = seeded_history(count, 1)
    stated = [
        f"{end},{name},EUR,{Decimal(cents) / 100}\n"
        for end, balances in ends.items()
        for name, cents in balances.items()
    ]
    (tmp_path / "ends.csv").write_text("date,account,currency,balance\n" + "".join(stated))
    words = history(tmp_path, *rows), "--open-accounts", "--balances", tmp_path / "ends.csv"
    if is_journal:
        history(tmp_path, *as_journal(rows), header=JOURNAL)
        words += ("--journal",)
    for n in range(3):
        process, watched = importing(cluster, *words), f"/v1/operations/old-{n * count // 4}"
        eventually(lambda: process.poll() is not None or cluster.ask(watched, n).is_success, 300)  # noqa: B023
        cluster.kill(n)
        if n != 1:
            process.kill()
        cluster.start(n)
        if n == 1:
            later = f"/v1/operations/old-{count // 2 - 1}"
            eventually(lambda: process.poll() is not None or cluster.ask(later).is_success, 300)  # noqa: B023
            process.kill()
        assert process.wait() in (0, 2, -signal.SIGKILL), process.stdout.read()
        eventually(lambda: all(map(cluster.is_ready, cluster.urls)))
    assert f"agree with the ledger: all {len(stated):,}" in cli(cluster, "import", *words)
    for end, balances in ends.items():
        found = cluster.http(2).get(f"/v1/trial-balance?through={end}").json()["rows"]
        euros = [row for row in found if row["currency"] == "EUR"]
        assert {row["name"]: Decimal(row["closing"]) * 100 for row in euros} == dict(balances)
    francs = cluster.http().get("/v1/accounts/bank?currency=CHF").json()["balance"]
    assert Decimal(francs) == -count * is_journal


@pytest.mark.parametrize("source", [0, 1], ids=["postgresql", "hledger"])
@pytest.mark.slow
def test_the_exports_of_the_guide_are_imported(start, database, tmp_path, source):
    database.execute("""
        CREATE TABLE transfers AS
        SELECT n AS id, 'customers/' || n % 7 AS payer, 'shops/' || n % 3 AS payee,
          (n * 37 % 1000 + 1.25)::numeric(12, 2) AS amount, 'EUR' AS currency,
          'Order, ' || n AS memo, date '2021-01-01' + n * 17 % 1095 AS booked_on
        FROM generate_series(1, 1500) n""")
    (tmp_path / "old.journal").write_text(
        "".join(
            "{booked_on} {memo}\n  {payer}  {amount} EUR\n  fees  -0.10 EUR\n  {payee}\n\n".format(
                **row
            ).replace("/", ":")
            for row in database.rows("SELECT * FROM transfers")
        )
    )
    page = (ROOT / "Sources/Manual/Guides/Migrate.md").read_text().split("## Exporting")[1 + source]
    run("bash", "-ec", re.findall("```sh\n(.*?)```", page, re.DOTALL)[0], cwd=tmp_path,
        env=ENVIRONMENT | {"OLD": database.url})  # fmt: skip
    words = tmp_path / "history.csv", "--balances", tmp_path / "balances.csv"
    found = report(start(1), "import", *words, *["--ids=old"] * source)
    assert found["made"] == 1500 and found["balances"]["stated"] >= 350
