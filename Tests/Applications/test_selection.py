"""Selecting accounts by a pattern, and reading several by name."""

import json
import random
import re
import threading
from decimal import Decimal

import pytest
from conftest import BIN, group, operate, payment, run
from test_released import read
from test_spending_limits import opening

PARTS = ["a", "ab", "é", "*", ""]


def selects(pattern, name):
    parts = ["[^/]*" if part == "*" else re.escape(part) for part in pattern.split("/")]
    return re.fullmatch("/".join(parts) + ".*" * pattern.endswith("/"), name)


def names(page):
    return [one["account"] for one in page]


def test_every_route_selects_the_same_accounts_within_the_permissions(guarded):
    secured, draw = guarded(), random.Random(1)

    def name():
        return "/".join(draw.choices(PARTS, k=draw.randint(1, 4))) or "a"

    balances = {name(): number for number in range(1, 200)}
    whole = secured.client("whole", "pay", "read:balance")
    operate(whole, [payment("bank", one, str(amount)) for one, amount in balances.items()])
    balances["bank"] = -sum(balances.values())
    narrow = secured.client("narrow", "read:balance=a/a", "read:balance=é/")
    for _ in range(60):
        query = {"pattern": name(), "prefix": draw.choice(["", "", "a", "a/ab/", "*"])}
        for http, allowed in (whole, ""), (narrow, ("a/a/", "é/")):
            expected = sorted(
                (one for one in balances if selects(query["pattern"], one)), key=str.encode
            )
            expected = [one for one in expected if one.startswith(query["prefix"])]
            expected = [one for one in expected if one.startswith(allowed) or one == "a/a"]
            tail = http.build_request("GET", "/", params=query).url.query.decode()
            assert names(read(http, f"/v1/accounts?limit=7&{tail}")) == expected, query
            sheet = http.get(f"/v1/trial-balance?{tail}").json()
            assert [row["name"] for row in sheet["rows"]] == expected, query
            total = [sum(balances[one] for one in expected)] if expected else []
            assert [Decimal(row["closing"]) for row in sheet["totals"]] == total, query
            totals = http.get(f"/v1/totals?{tail}").json()["totals"]
            assert [Decimal(row["balance"]) for row in totals] == total, query


def test_an_invalid_pattern_and_a_foreign_cursor_are_refused(start):
    http = start(1).http()
    operate(http, [payment("a/x", "b/x"), payment("a/y", "b/y")])
    for route in "accounts", "totals", "trial-balance":
        for pattern in "", "a*", "a/*b/c", "**", "a/" * 201, "%FF":
            response = http.get(f"/v1/{route}?pattern={pattern}")
            assert (response.status_code, response.json()["field"]) == (400, "pattern")
    cursor = http.get("/v1/trial-balance?pattern=*/x&limit=1").json()["next_cursor"]
    assert http.get(f"/v1/trial-balance?pattern=*/y&cursor={cursor}").status_code == 400


def test_names_are_read_in_all_currencies_and_unreadable_ones_are_left_out(guarded):
    secured = guarded()
    whole = secured.client("whole", "pay", "accounts", "read:balance")
    long = [f"a/{number:098}" for number in range(100)]
    paid = [payment("x", one, currency=code) for one in long for code in ("EUR", "USD")]
    operate(whole, [opening("a/tagged", metadata={"k": "v"}), *paid])
    narrow = secured.client("narrow", "read:balance=a/")

    def ask(given, **query):
        return narrow.get("/v1/accounts", params={"account": given, **query})

    page = ask(long[::-1]).json()
    assert (names(page["accounts"]), page["next_cursor"]) == (sorted(long * 2), None)
    assert ask(["x", "a/tagged", "a/tagged"]).text == ask(["a/absent", "a/tagged"]).text
    assert names(ask([long[0], "a/tagged"], **{"metadata.k": "v"}).json()["accounts"]) == [
        "a/tagged"
    ]
    assert len(ask(long, currency="EUR").json()["accounts"]) == 100
    assert len(read(narrow, f"/v1/accounts?limit=1&account={long[0]}&account={long[1]}")) == 4
    for given in [*long, "a/tagged"], [""]:
        assert (ask(given).status_code, ask(given).json()["field"]) == (400, "account")
    assert narrow.get("/v1/movements?account=a/1&account=a/2").status_code == 400


def test_names_are_read_at_one_moment(start):
    cluster = start(1)
    ring = [f"ring/{number}" for number in range(100)]
    done = threading.Event()

    def pay():
        http = cluster.http()
        while not done.is_set():
            operate(
                http,
                [
                    group(payment(ring[0], ring[n]), payment(ring[n], ring[-1]))
                    for n in range(1, 99)
                ],
            )

    payer = threading.Thread(target=pay)
    payer.start()
    try:
        http, seen = cluster.http(), set()
        while len(seen) < 20:
            found = http.get("/v1/accounts", params={"account": ring}).json()["accounts"]
            assert sum(Decimal(one["balance"]) for one in found) == 0
            seen |= {one["balance"] for one in found[:1]}
    finally:
        done.set()
        payer.join()


def test_the_commands(start):
    cluster = start(1)
    paid = {"c/1/promo": "3", "c/1/cash": "1250", "c/2/promo": "4", "c/2/promo/old": "9"}
    operate(cluster.http(), [payment("bank", *one) for one in paid.items()])
    node, pattern = f"--node={cluster.urls[0]}", "--pattern=c/*/promo"

    def lines(*words):
        said = run(f"{BIN}/syncpay", *words, node, "--format=json")
        return [json.loads(line) for line in said.splitlines() if line.startswith("{")]

    assert names(lines("accounts", "list", pattern)) == ["c/1/promo", "c/2/promo"]
    assert names(lines("accounts", "list", "--account=bank", "--account=x")) == ["bank"]
    assert lines("accounts", "totals", pattern)[0]["balance"] == "7.00"
    cluster.back_up()
    audit = f"{BIN}/syncpay-audit", "trial-balance", cluster.directory / "backup"
    [sheet] = lines("trial-balance", pattern)
    audited = json.loads(run(*audit, pattern, "--format=json").splitlines()[0])
    assert [sheet[key] for key in ("rows", "filter")] == [audited["rows"], audited["filter"]]
    assert "accounts that match c/*/promo" in run(*audit, pattern)
    assert "must stand alone" in run(*audit, "--pattern=c/1*", status=64)


@pytest.mark.parametrize(
    "words", ["find --amount", "accounts list --balance-min", "accounts list --balance-max"]
)
def test_a_filter_reads_its_amount_as_pay_does(start, words):
    cluster = start(1)
    points = {"type": "define_currency", "currency": "PTS", "decimals": 2}
    paid = [payment("bank", "ann", "1250"), payment("bank", "ann", "1.25", currency="KWD")]
    operate(cluster.http(), [points, *paid])

    def said(amount, currency, *more, status=0):
        options = f"--currency={currency}", f"--node={cluster.urls[0]}"
        return run(f"{BIN}/syncpay", *words.split(), amount, *options, *more, status=status)

    assert "is ambiguous" in said("1.250", "USD", status=64)
    assert "ann" in said("1.250", "USD", "--decimal-mark=comma")
    assert "ann" in said("1,250.00", "USD")
    assert "ann" in said("1.250", "KWD")
    assert said("1.250", "PTS").count("read as a decimal mark") == 1


def test_named_accounts_are_the_same_among_few_and_many_currencies(start):
    http = start(1).http()
    operate(
        http, [payment("bank", name, currency=code) for name in "abc" for code in ("EUR", "USD")]
    )

    def pages(query):
        first = http.get(f"/v1/accounts?account=c&account=a&account=x&limit=3{query}").json()
        keys = [(one["account"], one["currency"]) for one in first["accounts"]]
        return keys, first["next_cursor"]

    before = pages(""), pages("&currency=USD")
    assert before[0][0] == [("a", "EUR"), ("a", "USD"), ("c", "EUR")] and before[0][1]
    assert before[1] == ([("a", "USD"), ("c", "USD")], None)
    tokens = [
        {"type": "define_currency", "currency": f"TOKEN{n}", "decimals": 2} for n in range(40)
    ]
    assert {one["code"] for one in operate(http, tokens)} == {"applied"}
    assert (pages(""), pages("&currency=USD")) == before
