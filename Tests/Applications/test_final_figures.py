"""A figure that is called final is right, private, and never changes."""

import csv
import datetime
import json
import random
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import gateway
import pytest
import syncpay as s
from conftest import BIN, ENVIRONMENT, eventually, group, operate, payment, run
from servers import serving
from test_released import unpack_operations


def read(http, path, **query):
    def response():
        found = http.get(path, params=query)
        assert found.status_code in (200, 503), found.text
        return found.status_code == 200 and found.json()

    return eventually(response)


def set_zone(http, name):
    http.post("/v1/policy", json={"key": "books.zone", "value": name}).raise_for_status()


def released_node(start, directory):
    """A node with the data of 1.3.0."""
    unpack_operations("d4bd6a75", directory)
    (directory / "backup").rename(directory / "old")
    (directory / "n1").rename(directory / "node0")
    return start(1, "cluster.name=operations", directory=directory)


def test_a_prefix_cannot_name_the_cached_totals_of_another_key(guarded):
    keys = guarded(1)
    market, both = (
        keys.client("m", "pay", "policy"),
        keys.client("b", "read:balance=a/", "read:balance=b/"),
    )
    own = keys.client("a", "read:balance=a/")
    operate(market, [payment("x", name, value_date="2024-03-05") for name in ("a/1", "b/1")])
    market.post("/v1/periods/close", json={"through": "2024-03-31"}).raise_for_status()
    sheet = read(both, "/v1/trial-balance", through="2024-03-31")
    assert (sheet["totals"][0]["closing"], sheet["filter"]["prefixes"]) == ("2.00", ["a/", "b/"])
    assert read(own, "/v1/trial-balance", through="2024-03-31", prefix="a/\0b/")["totals"] == []


def test_a_payment_that_is_logged_after_the_cut_off_is_in_the_next_statement(start):
    cluster = start(3, "payment.answer_milliseconds=60000", "time.report_seconds=1")
    cluster.pay("first")
    [leader] = (n for n in range(3) if cluster.metric("raft_is_leader", n))
    slow, other = {0, 1, 2} - {leader}
    sender, http, path = cluster.http(slow), cluster.http(other), "/v1/accounts/shop/statement"
    with ThreadPoolExecutor() as pool, cluster.http(slow) as watcher:
        for n in leader, other:
            cluster.processes[n].send_signal(signal.SIGSTOP)
        paid = pool.submit(operate, sender, [payment("bank", "shop", "100", transaction_id="late")])
        eventually(lambda: watcher.get("/transactions/late?consistency=local").status_code == 200)
        cluster.processes[slow].send_signal(signal.SIGSTOP)
        boundary = f"{time.time() + 0.1:.6f}"
        before, after = (
            {"from": "2020-01-01", "to": boundary},
            {"from": boundary, "to": "2090-01-01"},
        )
        cluster.kill(leader)
        cluster.start(leader)
        cluster.processes[other].send_signal(signal.SIGCONT)
        first = eventually(lambda: (found := read(http, path, **before))["complete"] and found)
        cluster.processes[slow].send_signal(signal.SIGCONT)
        assert int(paid.result()[0]["event"]["stamp"]["corrected"]) / 1e9 < float(boundary)
    following = read(http, path, **after)
    assert read(http, path, **before) == first and following["opening"] == first["closing"]
    assert [one["transaction_id"] for one in following["entries"]] == ["late"]
    cluster.back_up()
    for found in first, following:
        words = "--account=shop", f"--from={found['from']}", f"--to={found['to']}", "--format=json"
        command = f"{BIN}/syncpay-audit", "statement", cluster.directory / "backup", *words
        assert json.loads(subprocess.check_output(command)) == found


def test_today_and_the_limit_of_value_dates_follow_corrected_time(start):
    cluster = start(3)
    cluster.kill(0)
    cluster.start(0, "syncpayd-wrong-clock", "--clock-offset=-86400000")
    eventually(lambda: cluster.is_ready(cluster.urls[0]))
    http = cluster.http()
    eventually(lambda: read(http, "/status")["clock"]["correction"] > 86000)
    today = datetime.datetime.now(datetime.UTC).date()
    assert read(http, "/v1/periods")["today"] >= str(today)
    ahead = payment("a", "b", value_date=str(today + datetime.timedelta(366)))
    assert operate(http, [ahead])[0]["code"] == "applied"


def test_a_new_zone_ends_the_cursors_of_movements_from_before_it(start):
    http = start(1).http()
    operate(http, [payment("a", "b")] * 6)
    for zone in "Etc/GMT+12", "Pacific/Kiritimati":
        query = {"account": "b", "limit": 4}
        query["cursor"] = read(http, "/v1/movements", **query)["next_cursor"]
        assert len(read(http, "/v1/movements", **query)["movements"]) == 2
        set_zone(http, zone)
        assert http.get("/v1/movements", params=query).json()["code"] == "cursor_expired"


@pytest.mark.parametrize(
    ("moment", "words"),
    [("/v1/operations", "period_changed"), ("/v1/trial-balance", "changed meanwhile")],
)
def test_a_closing_locks_the_figures_shown_or_says_so(start, moment, words):
    cluster = start(1)
    http = cluster.http()
    periods = read(http, "/v1/periods")
    day = str(
        datetime.date.fromisoformat(periods["closed_through"] or "2024-05-30")
        + datetime.timedelta(1)
    )
    operate(
        http, [{"type": "open_account", "account": name, "floor": "unlimited"} for name in "xy"]
    )
    dates, seen = [day], []

    def forward(request):
        # Payments of other days go on all the time.
        is_due = "/v1/trial-balance" in seen and request.path.startswith(moment)
        dated = {"value_date": dates.pop()} if is_due and dates else {}
        seen.append(request.path.split("?")[0])
        assert operate(http, [payment("x", "y", **dated)])[0]["code"] == "applied"
        headers = {"Content-Type": "application/json"}
        response = http.request(
            request.command, request.path, content=request.body, headers=headers
        )
        gateway.passed(request, lambda: response)

    with serving(forward) as address:
        command = f"{BIN}/syncpay", "period", "close", "--through", day, f"--node=http://{address}"
        done = subprocess.run(
            command, input="yes\n", text=True, capture_output=True, env=ENVIRONMENT, check=False
        )
        assert done.returncode == 1 and words in done.stderr, done.stderr
        for _ in range(2):
            run(*command, "--id=again", input="yes\n")
    assert read(http, "/v1/periods")["closed_through"] == day
    cluster.back_up()
    said = run(f"{BIN}/syncpay-audit", "skew", cluster.directory / "backup", "--effects=hlc")
    assert "hlc time, none of" in said


def test_a_trial_balance_says_what_it_is_and_keeps_debit_and_credit_apart(start):
    cluster = start(1)
    http = cluster.http()
    set_zone(http, "Europe/Berlin")
    operate(
        http,
        [payment(*one, value_date="2024-03-05") for one in [("x", "c/a", "9"), ("c/b", "x", "4")]],
    )
    with s.Client(cluster.urls) as client:
        client.send(s.close_period("2024-03-31", unchanged_since=client.trial_balance().sequence))
        set_zone(http, "Asia/Tokyo")
        sheet = client.trial_balance(last="2024-03-31", depth=1)
    assert [(one.closing_debit, one.closing_credit) for one in sheet.rows + sheet.totals] == [
        (4, 9),
        (5, 0),
        (9, 9),
    ]
    assert sheet.ledger in http.get("/metrics").text
    cluster.back_up()
    audit = f"{BIN}/syncpay-audit", "trial-balance", cluster.directory / "backup"
    for form in "table", "html", "csv":
        words = "--through=2024-03-31", "--prefix=c/", "--depth=1", f"--format={form}"
        text = run(f"{BIN}/syncpay", "trial-balance", *words, "--node", cluster.urls[0])
        assert text == run(*audit, *words)
        assert all(
            one in text for one in (sheet.ledger, "Europe/Berlin", "begin with c/", "2024-03-31")
        )
    [row] = csv.DictReader(text.splitlines())
    assert (row["final"], Decimal(row["closing_debit"])) == ("true", 4)
    assert "UDS" in run(*audit, "--currency=UDS", status=64)


def test_an_export_names_its_zone_and_warns_of_broken_assertions(start, tmp_path):
    cluster = start(1)
    http, backup = cluster.http(), tmp_path / "backup"

    def export(name, *words, **fields):
        [made] = operate(http, [payment("a", "b", **fields)])
        run(
            f"{BIN}/syncpay",
            "backup",
            *["--incremental"] * backup.exists(),
            backup,
            "--node",
            cluster.urls[0],
        )
        said = run(
            f"{BIN}/syncpay-audit",
            "export",
            backup,
            "--to=hledger",
            "--output",
            name,
            *words,
            cwd=tmp_path,
        )
        zone = json.loads((tmp_path / f"{name}.manifest").read_text())["zone"]
        is_utc = (
            f"{made['entries'][0]['time'][:10]} ({made['event']['sequence']})"
            in (tmp_path / name).read_text()
        )
        return "assertions" in said, zone, is_utc

    assert export("1") == (False, "UTC", True)
    assert not export("2", "--since=1.manifest", value_date=read(http, "/v1/periods")["today"])[0]
    assert export("3", "--since=2.manifest", value_date="2024-05-20")[0]
    set_zone(http, zone := "Pacific/Kiritimati" if time.gmtime().tm_hour >= 11 else "Etc/GMT+12")
    assert export("4")[1] == zone and export("5", "--zone=UTC") == (False, "UTC", True)
    assert not export("6", "--since=4.manifest", value_date="2024-05-20")[0]


def test_searches_by_value_date_and_by_member_also_cover_old_events(start, tmp_path):
    cluster, rng = released_node(start, tmp_path), random.Random(4)
    http = cluster.http()
    days = [
        str(datetime.date(1970, 1, 1) + datetime.timedelta(rng.randrange(20000))) for _ in range(40)
    ]
    refund = {"type": "refund", "payment": "none"}
    operate(
        http,
        [
            group(payment("x", "y"), *[refund] * (n % 2), value_date=day)
            for n, day in enumerate(days)
        ],
    )

    def found(**query):
        page = read(http, "/v1/operations", limit=1000, **query)
        return page["operations"] + (
            found(**query | {"cursor": page["next_cursor"]}) if page["next_cursor"] else []
        )

    every = found()
    old = sorted({one["value_date"] for one in every[40:] if "value_date" in one})
    for first, last in (
        sorted(rng.choices(days + old[:1] * 20 + old[-1:] * 20, k=2)) for _ in range(6)
    ):
        wanted = [one for one in every if first <= one.get("value_date", "") <= last]
        assert found(value_date_from=first, value_date_through=last) == wanted != []
    wanted = [
        one for one in every if "refund" in (step["type"] for step in one.get("operations", [one]))
    ]
    assert found(includes="refund", order="asc") == wanted[::-1]
    ids = [
        one["transaction_id"] for one in wanted if "" < one.get("value_date", "") <= "2000-01-01"
    ]
    with s.Client(cluster.urls) as client:
        assert len(
            list(client.operations(includes="refund", value_date_through="2000-01-01"))
        ) == len(ids)
    cluster.back_up()
    for program, source in (
        ("syncpay", f"--node={cluster.urls[0]}"),
        ("syncpay-audit", tmp_path / "backup"),
    ):
        said = run(
            f"{BIN}/{program}",
            "find",
            source,
            "--includes=refund",
            "--value-date-through=2000-01-01",
        )
        assert [one["transaction_id"] for one in every[:40] if one["transaction_id"] in said] == ids
    for wrong in "includes=refnud", "value_date_from=2024-02-01&value_date_through=2024-01-31":
        assert http.get(f"/v1/operations?{wrong}").status_code == 400
    assert "corrupted" not in cluster.said()


def test_a_command_waits_for_the_index(start):
    http, left = start(1).http(), [{"error": "behind", "code": "index_building"}] * 4

    def forward(request):
        if left and request.path.startswith("/v1/trial-balance"):
            return gateway.respond(request, 503, left.pop())
        return gateway.passed(request, lambda: http.get(request.path))

    with serving(forward) as address:
        run(f"{BIN}/syncpay", "trial-balance", "--timeout=60", f"--node=http://{address}")


def test_a_statement_of_an_idle_node_without_time_sources_becomes_complete(start):
    http = start(1).http()
    operate(http, [payment("a", "b", "1")])
    query = {"from": "2020-01-01", "to": f"{time.time():.6f}"}
    eventually(lambda: http.get("/v1/accounts/b/statement", params=query).json()["complete"])
