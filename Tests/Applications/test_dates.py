"""Value dates, closings and the trial balance."""

import csv
import datetime
import json
import random
import re
import shutil
import sqlite3
import subprocess
import sys
from collections import Counter
from decimal import Decimal
from zoneinfo import ZoneInfo

import pytest
import syncpay as s
from conftest import BIN, ENVIRONMENT, ROOT, eventually, group, operate, payment, run, size

DAY = datetime.timedelta(days=1)


def today(zone="UTC"):
    return datetime.datetime.now(ZoneInfo(zone)).date()


def cli(cluster, *words, **options):
    return run(f"{BIN}/syncpay", *words, "--node", cluster.urls[0], **options)


def read(http, path, **query):
    found = http.get(path, params=query)
    assert found.status_code == 200, found.text
    return found.json()


def close(http, through, **more):
    return http.post("/v1/periods/close", json={"through": str(through), **more}).json()


def set_zone(http, zone):
    return http.post("/v1/policy", json={"key": "books.zone", "value": zone})


def on(http, account, day):
    return read(http, f"/v1/accounts/{account}", on=str(day))


def audit(cluster, *words):
    shutil.rmtree(cluster.directory / "backup", ignore_errors=True)
    cluster.back_up()
    return run(f"{BIN}/syncpay-audit", words[0], cluster.directory / "backup", *words[1:])


def test_a_value_date_is_part_of_the_operation(start):
    http = start(1).http()
    dated = payment("a", "b", "5", transaction_id="p", value_date="2020-02-29")
    first = http.post("/v1/payments", json=dated).json()
    assert first["value_date"] == first["entries"][0]["value_date"] == "2020-02-29"
    assert http.post("/v1/payments", json=dated).json()["duplicate"]
    for other in "2020-03-01", None:
        assert http.post("/v1/payments", json=dated | {"value_date": other}).status_code == 422
    assert http.get("/v1/events").json()["events"][0]["value_date"] == "2020-02-29"
    assert http.get("/v1/accounts/b/entries").json()["entries"][0]["value_date"] == "2020-02-29"

    wrong = ["1969-12-31", "2021-02-29", "2020-2-9", "2020-02-29T00:00", "", 20200229]
    made = operate(
        http,
        [payment("a", "b", value_date=day) for day in [*wrong, str(today() + 368 * DAY)]]
        + [payment("a", "b", type="hold", value_date="2020-01-01")]
        + [group(payment("a", "b", value_date="2020-01-01"))]
        + [payment("a", "b", value_date=day) for day in ("1970-01-01", str(today() + 365 * DAY))],
    )
    assert [one.get("field") for one in made] == ["value_date"] * 9 + [None] * 2
    assert [one["status"] for one in made] == ["error"] * 9 + ["applied"] * 2

    plain = {"sender": "a", "receiver": "c", "amount": 1, "value_date": "2020-01-01"}
    assert http.post("/payment", json=plain).json()["ignored_fields"] == ["value_date"]
    assert http.post("/v1/payments", json=[plain]).json()[0]["code"] == "field_unknown"
    assert on(http, "c", "2020-12-31")["balance"] == "0.00"


def test_a_closed_day_takes_nothing_and_stays_as_it_is(start):
    cluster = start(3)
    http = cluster.http()
    assert read(http, "/v1/periods") | {"today": None} == {
        "zone": "UTC", "today": None, "closed_through": None, "closings": [],
    }  # fmt: skip
    hold = payment("a", "b", "9", type="hold", transaction_id="h")
    capture = {"type": "capture", "hold": "h", "value_date": "2021-11-30", "transaction_id": "c"}
    operate(http, [hold, capture, payment("a", "b", "1")])
    assert not on(http, "b", "2021-11-30")["final"]
    assert close(http, today() + DAY)["code"] == "period_not_over"
    would = http.post("/v1/periods/close?dry_run=true", json={"through": "2021-11-30"}).json()
    assert would["code"] == "applied" and read(http, "/v1/periods")["closed_through"] is None

    late = {"type": "refund", "payment": "unknown", "value_date": "2021-11-30"}
    closing = {"type": "close_period", "through": "2021-11-30", "transaction_id": "november"}
    refund = {"type": "refund", "payment": "c", "amount": "2", "value_date": "2021-12-01"}
    made = operate(http, [closing, late, refund, closing | {"transaction_id": "x"}, group(closing)])
    codes = ["applied", "period_closed", "applied", "period_closed", "type_invalid"]
    assert [one["code"] for one in made] == codes
    assert (made[1]["field"], made[3]["field"], made[0]["zone"]) == ("value_date", "through", "UTC")

    final = read(http, "/v1/trial-balance", through="2021-11-30")
    assert final["final"] and final["closed_by"]["transaction_id"] == "november"
    assert [(row["name"], row["closing"]) for row in final["rows"]] == [
        ("a", "-9.00"),
        ("b", "9.00"),
    ]
    assert set_zone(http, "Asia/Tokyo").is_success
    assert close(http, "2021-11-30", transaction_id="november")["duplicate"]
    for n in range(3):
        cluster.restart(n)
        assert (
            read(cluster.http(n), "/v1/trial-balance", through="2021-11-30")["rows"]
            == final["rows"]
        )
        assert operate(cluster.http(n), [late])[0]["code"] == "period_closed"
    assert "closed through 2021-11-30" in audit(cluster, "verify")
    own = json.loads(audit(cluster, "trial-balance", "--through=2021-11-30", "--format=json"))
    assert all(own[key] == final[key] for key in ("rows", "totals", "final", "closed_by"))


def test_a_new_zone_moves_open_days_only(start):
    cluster = start(1)
    http = cluster.http()
    for wrong in "Mars/Olympus", "../../etc/passwd", "localtime", "right/UTC", "Europe", "":
        assert set_zone(http, wrong).json()["code"] == "value_invalid"
    # These are 26 hours apart, so they never have the same day.
    west, east = "Etc/GMT+12", "Pacific/Kiritimati"
    assert set_zone(http, west).is_success
    made = operate(http, [payment("a", "b", "7")])[0]["entries"][0]["time"]
    time = datetime.datetime.fromisoformat(made)
    early, late = (time.astimezone(ZoneInfo(zone)).date() for zone in (west, east))
    assert [on(http, "b", day)["balance"] for day in (early - DAY, early)] == ["0.00", "7.00"]
    assert set_zone(http, east).is_success
    assert [on(http, "b", day)["balance"] for day in (late - DAY, late)] == ["0.00", "7.00"]

    # In the west, the day that the east has closed is not over.
    assert close(http, late - DAY)["code"] == "applied"
    assert set_zone(http, west).is_success
    operate(http, [payment("a", "b", "1")])
    assert [on(http, "b", day)["balance"] for day in (late - DAY, late)] == ["0.00", "8.00"]
    days = f"--from={late}", f"--to={late + DAY}"
    words = "statement", "--account=b", "--dates=value", *days
    listed = cli(cluster, *words, "--as=csv")
    assert [row["date"] for row in csv.DictReader(listed.splitlines())] == [str(late)] * 2
    assert listed in audit(cluster, *words, "--format=csv")
    assert "Etc/GMT+12" in cli(cluster, "policy", "get", "books.zone")


def history(count, seed=1):
    """Payments, groups, captures and refunds of three years, in no order of their dates."""
    rng, made = random.Random(seed), []
    names = ["bank", "fees", "shops/a", "shops/b"] + [f"customers/{n}/wallet" for n in range(12)]

    def paying(**more):
        amount = f"{rng.randrange(1, 900)}.{rng.randrange(100):02}"
        return payment(*rng.sample(names, 2), amount, currency=rng.choice(["EUR", "USD"]), **more)

    def dated():
        return {"value_date": str(datetime.date(2021, 1, 1) + rng.randrange(1095) * DAY)}

    for n in range(count):
        made += rng.choice(
            [
                [paying(**dated())],
                [paying()],
                [group(paying(), paying(), **dated())],
                [
                    paying(type="hold", transaction_id=f"h{n}"),
                    {"type": "capture", "hold": f"h{n}", "transaction_id": f"c{n}", **dated()},
                    {"type": "refund", "payment": f"c{n}", "amount": "0.5", **dated()},
                ],
            ]
        )
    return made


def month_ends():
    return [datetime.date(2021 + n // 12, n % 12 + 1, 1) - DAY for n in range(1, 37)]


def balances(rows):
    return {(row["name"], row["currency"]): Decimal(row["closing"]) for row in rows}


def test_node_audit_hledger_and_sql_agree_on_every_month(start, relay, database, tmp_path):
    cluster = start(1, "segment.bytes_max=65536")
    http = cluster.http()
    assert set_zone(http, "Europe/Berlin").is_success
    answers = operate(http, history(1500))
    assert {one["code"] for one in answers} == {"applied"}
    assert close(http, "2021-12-31")["code"] == "applied"
    audit(cluster, "export", "--to=hledger", "--output", tmp_path / "all.journal")
    audit(
        cluster, "export", "--to=hledger", "--signs=accountants", "--output", tmp_path / "a.journal"
    )
    audit(cluster, "export", "--to=sqlite", "--output", tmp_path / "all.db")
    exported = sqlite3.connect(tmp_path / "all.db")
    relay("--to", database.url, "--node", cluster.urls[0])
    eventually(
        lambda: database.rows("SELECT 1 FROM syncpay.operations WHERE type = 'close_period'")
    )
    page = (ROOT / "Sources/Manual/Guides/Events.md").read_text()
    relayed = re.search("```sql\n(.*?)```", page, re.DOTALL)[1]

    def hledger(name, end):
        words = "balance", "--flat", "-N", "-O", "csv", "--layout=bare", f"--end={end + DAY}"
        rows = csv.DictReader(run("hledger", "-f", tmp_path / name, *words).splitlines())
        return {
            (r["account"].replace(":", "/"), r["commodity"]): Decimal(r["balance"]) for r in rows
        }

    for end in month_ends()[:: size(1, quick=11)]:
        expected = Counter()
        for entry in (entry for one in answers for entry in one["entries"]):
            if entry.get("value_date", "9") <= str(end):
                expected[entry["account"], entry["currency"]] += Decimal(entry["amount"])
        query = {"from": str(end.replace(day=1)), "through": str(end)}
        found = read(http, "/v1/trial-balance", **query)
        assert balances(found["rows"]) == expected and found["final"] == (end.year == 2021)
        assert {(total["opening"], total["closing"]) for total in found["totals"]} == {
            ("0.00", "0.00")
        }
        assert Decimal(on(http, "bank", end)["balance"]) == expected["bank", "USD"]
        words = (
            "trial-balance",
            cluster.directory / "backup",
            *(f"--{k}={v}" for k, v in query.items()),
        )
        own = json.loads(run(f"{BIN}/syncpay-audit", *words, "--format=json"))
        assert (own["rows"], own["totals"]) == (found["rows"], found["totals"])
        assert Counter(hledger("all.journal", end)) == expected
        rows = database.rows(relayed.replace("2026-11-30", str(end)))
        assert Counter({(r["account"], r["currency"]): r["balance"] for r in rows}) == expected
        sums = (
            "SELECT account, currency, sum(amount_minor) FROM entries WHERE date <= ? GROUP BY 1, 2"
        )
        assert {
            (a, c): Decimal(n) / 100 for a, c, n in exported.execute(sums, [str(end)])
        } == expected
    assert hledger("a.journal", end) == {key: -value for key, value in expected.items()}

    march = {"from": "2022-03-01", "to": "2022-04-01", "dates": "value"}
    statement = read(http, "/v1/accounts/bank/statement", **march)
    listed = [(entry["date"], entry["number"]) for entry in statement["entries"]]
    entries = (e for one in answers for e in one["entries"] if e["currency"] == "USD")
    dated = [(e.get("value_date", ""), e["number"]) for e in entries if e["account"] == "bank"]
    assert listed and listed == sorted(one for one in dated if one[0].startswith("2022-03"))
    ends = [on(http, "bank", day)["balance"] for day in ("2022-02-28", "2022-03-31")]
    assert [statement[end]["balance"] for end in ("opening", "closing")] == ends
    bank = http.get("/v1/accounts/bank/statement", params=march | {"format": "camt053"}).text
    assert f"<ValDt><Dt>{listed[0][0]}</Dt></ValDt>" in bank


def test_pages_have_one_sequence_on_any_node_while_payments_go_on(start):
    cluster = start(3)
    http = cluster.http()
    operate(http, history(200))
    for query in {}, {"depth": 1}, {"prefix": "customers/", "depth": 2}, {"currency": "EUR"}:
        whole = read(http, "/v1/trial-balance", through="2022-06-30", **query)
        rows, more, n, sequences = [], {}, 0, set()
        while more.get("cursor", True):
            page = read(
                cluster.http(n % 3),
                "/v1/trial-balance",
                through="2022-06-30",
                limit=3,
                **query,
                **more,
            )
            assert page["totals"] == whole["totals"] and len(page["rows"]) <= 3
            sequences.add(page["sequence"])
            rows, more, n = rows + page["rows"], {"cursor": page["next_cursor"]}, n + 1
            moved = payment("shops/a", f"new{n}", currency="EUR", value_date="2021-05-05")
            operate(http, [moved])
        assert rows == whole["rows"] and n > 1 and len(sequences) == 1
    grouped = read(http, "/v1/trial-balance", depth=1, currency="USD")["rows"]
    assert [row["name"] for row in grouped] == ["bank", "customers/", "fees", "shops/"]
    cursor = read(http, "/v1/trial-balance", limit=1)["next_cursor"]
    wrong = [{"cursor": cursor, "depth": 1}, {"cursor": "x"}, {"depth": 0}, {"through": "soon"}]
    for query in [*wrong, {"from": "2022-01-02", "through": "2022-01-01"}]:
        assert http.get("/v1/trial-balance", params=query).status_code == 400
    assert set_zone(http, "Asia/Tokyo").is_success
    assert (
        http.get("/v1/trial-balance", params={"cursor": cursor}).json()["code"] == "cursor_expired"
    )


def test_a_lost_or_damaged_index_is_made_again(start):
    cluster = start(1)
    operate(cluster.http(), history(300))
    rows = read(cluster.http(), "/v1/trial-balance")["rows"]
    path = cluster.directory / "node0/index/books.sqlite"

    def changing(statement):
        with sqlite3.connect(path) as database:
            assert database.execute(statement).rowcount > 0
        database.close()

    for damage in (
        lambda: shutil.rmtree(path.parent),
        lambda: changing("UPDATE sums SET block = block + 100 WHERE name = x'62616e6b'"),
        lambda: changing("DELETE FROM sums WHERE name = x'62616e6b'"),
        lambda: (changing("DELETE FROM state"), path.write_bytes(b"x" * 8192)),
    ):
        cluster.kill(0)
        damage()
        cluster.restart()
        assert read(cluster.http(), "/v1/trial-balance")["rows"] == rows
    shutil.rmtree(path.parent)
    operate(cluster.http(), [payment("bank", "new")])
    assert on(cluster.http(), "new", today() + DAY)["balance"] == "1.00"


def test_rights_decide_who_closes_and_which_rows_are_shown(guarded):
    cluster = guarded()
    payer, keeper = cluster.client("payer", "pay"), cluster.client("keeper", "policy")
    operate(payer, history(50))
    assert payer.post("/v1/periods/close", json={"through": "2020-01-01"}).status_code == 403
    assert (
        operate(payer, [{"type": "close_period", "through": "2020-01-01"}])[0]["http_status"] == 403
    )
    assert cluster.admin("period", "close", "--through=2020-01-01", "--yes").count("applied") == 1
    assert keeper.get("/v1/trial-balance").status_code == 403
    found = read(
        cluster.client("shop", "read:balance=shops/"), "/v1/trial-balance", depth=1, currency="EUR"
    )
    assert [row["name"] for row in found["rows"]] == ["shops/"]
    assert found["totals"][0]["closing"] == found["rows"][0]["closing"]


def test_the_commands_date_show_and_ask(start):
    cluster = start(1)
    date = "--date=2021-11-30"
    cli(cluster, "pay", "--from=bank", "--to=ann", "--amount=1200", date, "--id=p")
    cli(cluster, "hold", "--from=ann", "--to=shop", "--amount=50", "--id=h")
    cli(cluster, "capture", "h", date)
    cli(cluster, "refund", "p", "--amount=100", date)
    cli(cluster, "group", "--pay=ann,shop,1", date)
    cli(cluster, "pay", "--from=a", "--to=b", "--amount=1", "--date=30.11.2021", status=64)
    shown = " ".join(cli(cluster, "trial-balance", "--through=2021-11-30").split())
    assert "ann 0.00 151.00 1,200.00 1,049.00 Cr bank 0.00 1,200.00 100.00 1,100.00 Dr" in shown
    for form in "table", "csv", "html":
        own = cli(cluster, "trial-balance", "--through=2021-11-30", f"--as={form}")
        assert (
            own.splitlines()[-3:]
            == audit(
                cluster, "trial-balance", "--through=2021-11-30", f"--format={form}"
            ).splitlines()[-3:]
        )

    words = "period", "close", "--through=2021-11-30"
    assert "1,049.00 Cr" in cli(cluster, *words, input="no\n", status=1)
    command = [f"{BIN}/syncpay", *words, "--node", cluster.urls[0]]
    silent = subprocess.run(command, stdin=subprocess.DEVNULL, env=ENVIRONMENT, check=False)
    assert silent.returncode == 1 and "no closed day" in cli(cluster, "period", "show")
    assert "not over" in cli(cluster, "period", "close", f"--through={today() + DAY}", status=1)
    assert "applied" in cli(cluster, *words, "--id=november", input="yes\n")
    assert "closed through 2021-11-30" in cli(cluster, "period")
    assert "closed by november" in cli(cluster, "trial-balance", "--through=2021-11-30")
    assert "closed period" in cli(cluster, "refund", "p", date, status=1)


def test_a_file_with_dates_is_paid_once_also_through_its_copy(start, tmp_path):
    cluster, file = start(1), tmp_path / "a.csv"
    head = "sender,receiver,amount,currency,Date\na,b,5,USD,30.11.2021\na,b,1,USD,\n"
    words = "pay", "--file", file, "--column=value_date=Date", "--ids=run"
    file.write_text(head + "a,b,2,USD,01/02/2021\n")
    assert "line 4: the date '01/02/2021' is ambiguous" in cli(cluster, *words, status=64)
    file.write_text(head + "a,b,2,USD,1 Dec 2021\n")
    assert "line 3: the row has no date" in cli(cluster, *words, status=64)
    words += (f"--date={today()}",)
    assert "2021-12-01" in cli(cluster, *words, "--dry-run")
    assert "3 made." in cli(cluster, *words)
    assert "5.00" in cli(cluster, "accounts", "show", "b", "--on=2021-11-30")
    days = "2021-11-29", "2021-11-30", "2021-12-01", today() + DAY
    found = [on(cluster.http(), "b", day)["balance"] for day in days]
    assert found == ["0.00", "5.00", "7.00", "8.00"]
    close(cluster.http(), "2021-12-31")
    again = "pay", "--file", f"{file}.with-ids"
    assert "3 made before" in cli(cluster, *again)
    file.write_text("transaction_id,sender,receiver,amount,currency,Date\nx,a,b,5,USD,2022-01-05\n")
    cli(cluster, "pay", "--file", file, "--ignore-column=Date")
    assert "a new id would pay again" in cli(cluster, *words[:4], status=1)


def test_an_export_takes_its_dates_to_another_cluster(start, tmp_path):
    first = start(1)
    # At any time, one of these zones has another day than UTC.
    is_early = datetime.datetime.now(datetime.UTC).hour < 11
    cli(first, "policy", "set", "books.zone", "Etc/GMT+12" if is_early else "Etc/GMT-14")
    operate(first.http(), history(40))

    def books(cluster):
        days = "2022-06-30", today() - DAY, today(), today() + DAY
        return [read(cluster.http(), "/v1/trial-balance", through=day)["rows"] for day in days]

    def export(*words):
        command = [f"{BIN}/syncpay", "export", *words, "--node", first.urls[0]]
        return subprocess.run(command, capture_output=True, text=True, env=ENVIRONMENT, check=True)

    text = export().stdout
    assert export("--dates", "--from=2020-01-01").stdout == text
    for name, content in ("a.csv", text), ("a.ndjson", export("--output=ndjson").stdout):
        (tmp_path / name).write_text(content)
        words, second = ("pay", "--file", tmp_path / name), start(1)
        cli(second, *words)
        assert books(second) == books(first)
        assert "0 made," in cli(first, *words)


def test_a_relay_adds_the_dates_to_earlier_tables(start, relay, database):
    cluster = start(1)
    words = "--to", database.url, "--node", cluster.urls[0]
    relay.once(*words)
    database.execute("ALTER TABLE syncpay.entries DROP value_date")
    operate(cluster.http(), [payment("a", "b", value_date="2021-11-30")])
    relay.once(*words)
    for table in "operations", "entries":
        rows = database.rows(f"SELECT DISTINCT value_date FROM syncpay.{table}")
        assert rows == [{"value_date": "2021-11-30"}]


@pytest.mark.slow
def test_metrics_and_the_doctor_report_an_index_that_does_not_go_on(start):
    cluster = start(1)
    operate(cluster.http(), history(5))
    read(cluster.http(), "/v1/periods")
    assert cluster.metric("index_size_bytes") > 0 == cluster.metric("index_stopped")
    assert re.search(r"ok +index\n +node1: \d+ MB, \d+ events behind", cli(cluster, "doctor"))
    cluster.kill(0)
    shutil.rmtree(folder := cluster.directory / "node0/index")
    folder.write_text("in the way")
    cluster.restart()
    eventually(lambda: cluster.metric("index_stopped"))
    assert cluster.metric("index_lag_events") > 0 and "indexing has stalled" in cluster.doctor()[1]
    folder.unlink()
    eventually(lambda: cluster.metric("index_stopped") == cluster.metric("index_lag_events") == 0)


def test_the_python_client_dates_reads_and_proves_a_closing(start, tmp_path, monkeypatch):
    monkeypatch.setattr("syncpay.calls.PAGE_COUNT", 2)
    day = datetime.date(2021, 11, 30)
    with s.Client(start(1).urls) as client:
        client.send_all(s.payment("a", f"b{n}", 5).with_value_date(day) for n in range(4))
        client.send(s.payment("a", "b0", 1))
        assert client.closed_through() is None and client.balance_on("b0", day) == 5
        client.send(s.close_period(day).with_id("closing"))
        [late] = client.send_all([s.payment("a", "b", 1).with_value_date(day).with_id("late")])
        assert late.code == "period_closed" and client.closed_through() == day
        books = client.trial_balance(last=day)
        assert books.is_final and [row.closing for row in books.rows] == [-20, 5, 5, 5, 5]
        assert client.statement_by_dates("a", day, day + DAY).closing == -20
        with pytest.raises(TypeError):
            client.balance_on("a", datetime.datetime.now())
        policy = client.trust_policy()
        assert client.receipt("late", policy, any_outcome=True).outcome == "period_closed"
        receipt = client.receipt("closing", policy)
    assert (receipt.transaction_id, receipt.outcome) == ("closing", "applied")
    files = tmp_path / "receipt", tmp_path / "policy"
    files[0].write_text(receipt.text)
    files[1].write_text(policy)
    second = run(sys.executable, ROOT / "tools/verify_evidence.py", "receipt", *files)
    assert "outcome: applied" in second
    own = run(f"{BIN}/syncpay-audit", "verify-receipt", files[0], "--policy", files[1])
    assert "2021-11-30" in own


def test_the_log_has_the_offsets_that_python_has(start):
    cluster = start(1)
    http = cluster.http()
    zones = "Europe/Dublin America/Nuuk Australia/Lord_Howe Africa/Casablanca Pacific/Apia"
    zones += " Asia/Kathmandu America/Santiago Asia/Gaza Africa/Cairo Antarctica/Troll"
    for zone in zones.split():
        assert set_zone(http, zone).is_success
    operate(http, [payment("a", "b", value_date="2021-11-30")])
    close(http, "2021-12-31")
    cluster.back_up()
    segments = sorted((cluster.directory / "backup").glob("**/log/*.lz4"))
    lines = run(sys.executable, ROOT / "tools/read_segment.py", *segments).splitlines()
    events = [json.loads(line) for line in lines if line.startswith("{")]
    assert [one["value_date"] for one in events if one["kind"] == "payment"] == ["2021-11-30"]
    logged = [one for one in events if "zone" in one]
    assert [one["zone"] for one in logged] == [*zones.split(), "Antarctica/Troll"]
    for event in logged:
        zone, second, offset = ZoneInfo(event["zone"]), 0, event["offset"]
        for distance, following in [*event["changes"], (None, None)]:
            end = 4_102_444_800 if distance is None else second + distance
            for time in *range(second, end, 20 * 86_400), end - 1:
                true = datetime.datetime.fromtimestamp(time, zone).utcoffset().total_seconds()
                assert true == offset, (zone, time)
            second, offset = end, following
