"""Checks, references of originals, splits, strict rules, and what rejections say."""

import csv
import json
import os
import pty
import random
import subprocess
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal, localcontext

import pytest
import syncpay
from conftest import BIN, ENVIRONMENT, eventually, group, named, operate, payment, run

ALWAYS = ["--from=2020-01-01T00:00:00Z", "--to=2200-01-01T00:00:00Z"]


def check(account, **conditions):
    return {"type": "check", "account": account, **conditions}


def cli(cluster, *words, **options):
    return run(f"{BIN}/syncpay", *words, "--node", cluster.urls[0], **options)


def test_of_64_clients_with_one_condition_exactly_one_wins(start):
    cluster = start()
    clients = [cluster.http(n % 3) for n in range(64)]
    operate(clients[0], [payment("bank", "pot")])
    with ThreadPoolExecutor(64) as pool:
        for count in range(1, 11):
            sent = [group(check("pot", entry_count=count), payment("bank", "pot"))]
            answers = list(pool.map(lambda http, sent=sent: operate(http, sent)[0], clients))
            lost = [(a["code"], a["field"], a["member"]) for a in answers if not a["entries"]]
            assert lost == [("check_failed", "entry_count", 0)] * 63
    assert clients[1].get("/v1/accounts/pot").json()["balance"] == "11.00"


def test_a_check_and_a_suggestion_need_the_right_to_read(guarded):
    node = guarded()
    bank = node.client("bank", "pay", "read:balance")
    shop = node.client("shop", "pay=shop/", "read:balance=shop/")
    operate(bank, [payment("bank", "secret/ann"), payment("bank", "shop/till")])
    for query in "", "?dry_run=true":
        sent = [group(check(name, balance_min=1)) for name in ("secret/ann", "nobody", "shop/till")]
        answers = operate(shop, sent, query)
        assert [one.get("http_status", one["code"]) for one in answers] == [403, 403, "applied"]
    assert bank.get("/v1/accounts/secret%2Fan?nearest=true").json()["nearest"] == "secret/ann"
    operate(bank, [payment("bank", "shop2/tull")])
    assert shop.get("/v1/accounts/shop%2Ftull?nearest=true").json()["nearest"] == "shop/till"


def test_a_rejection_names_the_account_to_those_who_may_know_it(guarded):
    node = guarded()
    bank = node.client("bank", "pay", "accounts", "read:balance", "read:events")
    shop = node.client("shop", "pay=shop/", "read:balance=shop/")
    frozen = {"type": "change_account", "account": "ann", "state": "frozen"}
    hold = payment("ann", "shop/till", "5", type="hold", transaction_id="hold")
    sale = group(payment("ann", "shop/till"), payment("ann", "shop/fees"), transaction_id="sale")
    capture = {"type": "capture", "hold": "hold", "transaction_id": "taken"}
    operate(bank, [hold, capture, sale, frozen])
    refunds = [{"type": "refund", "payment": name} for name in ("taken", "sale")]
    for query in "?dry_run=true", "":
        answers = operate(bank, [*refunds, group(refunds[0])], query)
        assert {(one["code"], one["account"]) for one in answers} == {("account_frozen", "ann")}
        hidden = operate(shop, refunds[:1], query)[0]
        assert hidden["code"] == "account_frozen" and "ann" not in json.dumps(hidden)
    assert bank.get("/v1/operations/" + answers[0]["transaction_id"]).json()["account"] == "ann"
    pairs = ("ann", "bob"), ("bob", "cy"), ("bob", "ann")
    sent = [{"sender": sender, "receiver": receiver, "amount": 1} for sender, receiver in pairs]
    items = bank.post("/v1/payments", json=list(map(named, sent))).json()
    found = [(item.get("field"), item.get("account")) for item in items]
    assert found == [("sender", "ann"), (None, None), ("receiver", "ann")]


def test_entries_and_statements_show_the_reference_of_the_original(start, tmp_path):
    cluster = start(1)
    http = cluster.http()

    def hold(name, **more):
        return payment("ann", "shop", "9", type="hold", reference=name, transaction_id=name, **more)

    sale = group(
        payment("ann", "shop", reference="goods"), payment("ann", "fees", "2"),
        payment("ann", "tax", "0"), reference="sale", transaction_id="sale",
    )  # fmt: skip
    made = operate(
        http,
        [
            hold("taken"), hold("dropped"), sale,
            {"type": "capture", "hold": "taken", "reference": "shipped", "transaction_id": "ship"},
            {"type": "void", "hold": "dropped", "metadata": {"why": "late"}},
            {"type": "refund", "payment": "ship", "metadata": {"why": "broken"}},
            {"type": "refund", "payment": "sale"},
            hold("plain"), {"type": "capture", "hold": "plain", "transaction_id": "quiet"},
            {"type": "refund", "payment": "quiet"},
            hold("late", timeout_seconds=1),
        ],
    )  # fmt: skip
    assert {one["code"] for one in made} == {"applied"} and "original_ref" not in json.dumps(made)
    assert (made[3]["reference"], made[5]["metadata"]) == ("shipped", {"why": "broken"})
    eventually(lambda: http.get("/v1/holds/late").json()["state"] == "expired")
    expected = [None] * 5 + ["taken", "dropped", "shipped", "sale", "goods"]
    expected += [None, "plain", "plain", None, "late"]
    for limit in 1, 100:
        found, query = [], {"limit": limit}
        while query.get("cursor", True):
            page = http.get("/v1/accounts/ann/entries", params=query).json()
            found += [entry.get("original_reference") for entry in page["entries"]]
            query["cursor"] = page["next_cursor"]
        assert found == expected
    assert len(http.get("/v1/accounts/ann/entries?reference=taken").json()["entries"]) == 1
    cluster.back_up()
    words = "statement", "--account=ann", *ALWAYS
    own = cli(cluster, *words, "--as=csv")
    rows = csv.DictReader(own.splitlines())
    assert [row["original_reference"] or None for row in rows] == expected
    assert own in run(f"{BIN}/syncpay-audit", *words, cluster.directory / "backup", "--format=csv")

    shown = " ".join(cli(cluster, "show", "taken").split())
    assert "captured 9.00 9.00 0.00 USD" in shown and "ship capture 9.00 USD" in shown
    late = json.loads(cli(cluster, "show", "late", "--format=json"))
    assert (late["holds"][0]["state"], late["followed_by"][0]["type"]) == ("expired", "expiry")


def at_terminal(*words):
    """What a command writes to a terminal."""
    main, other = pty.openpty()
    subprocess.run(words, stdout=other, stderr=other, env=ENVIRONMENT, check=True, timeout=60)
    said = " ".join(os.read(main, 1 << 16).decode().split())
    os.close(main), os.close(other)
    return said


def test_strict_rules_reject_a_typo_and_a_forgotten_currency(start, tmp_path):
    cluster = start(1)
    cli(cluster, "accounts", "open", "bank", "--currency=EUR", "--floor=unlimited")
    cli(cluster, "accounts", "open", "wallets/c1", "--currency=EUR", "--floor=0")
    words = f"{BIN}/syncpay", "pay", "--node", cluster.urls[0], "--amount=5", "--currency=EUR"
    assert "opens" not in at_terminal(*words, "--from=bank", "--to=wallets/c1")
    said = at_terminal(*words, "--from=bank", "--to=wallet/c1")
    assert "this opens the account 'wallet/c1' in EUR. The nearest name is 'wallets/c1'." in said
    assert "opens" in at_terminal(*words, "--from=bank", "--to=wallet/c2", "--dry-run")
    listed = tmp_path / "listed.csv"
    listed.write_text("transaction_id,sender,receiver,amount,currency\nf,bank,other/c3,1,EUR\n")
    said = at_terminal(*words[:4], f"--file={listed}")
    assert "opens the account 'other/c3'" in said and "'bank'" not in said
    assert "syncpay policy safe" in cluster.doctor()[1]

    cli(cluster, "policy", "strict")
    assert "policy safe" not in cluster.doctor()[1] + cluster.ask("/v1/findings").text

    def failure(*words):
        return cli(cluster, *words, "--id", str(random.random()), status=1)

    for command in "pay", "hold":
        said = failure(command, "--from=wallets/c1", "--to=bank", "--amount=5")
        assert "was rejected" in said and "refused" not in said
        assert "the sender wallets/c1 does not exist in USD" in said and "has EUR" in said
        said = failure(command, "--from=bank", "--to=walets/c1", "--amount=5", "--currency=EUR")
        assert "the receiver walets/c1 does not" in said and "nearest name is 'wallets/c1'" in said
    said = failure("group", "--pay=bank,wallet/c1,1", "--pay=wallet/c1,bank,7", "--currency=EUR")
    reason = "the sender wallet/c1 would fall below its floor"
    assert f"was rejected at leg 1 (counted from 0): {reason}" in said
    assert "was refused: Sender and" in failure("pay", "--from=a", "--to=a", "--amount=5")


def test_a_split_loses_no_minor_unit():
    def parts(amount, decimals, *shares):
        named = {str(n): share for n, share in enumerate(shares)}
        members = syncpay.split("a", named, amount, decimals=decimals)
        return [one.fields["amount"] for one in members]

    assert parts(100, 2, 1, 1, 1) == ["33.34", "33.33", "33.33"]
    assert parts("0.05", 2, "0.3", 0, Decimal("0.7")) == ["0.02", "0.00", "0.03"]
    chance = random.Random(1)
    with localcontext(prec=60):
        for _ in range(200):
            amount = Decimal(chance.randrange(10**30)).scaleb(-18)
            shares = [chance.randrange(1, 10**6) for _ in range(chance.randint(1, 64))]
            found = list(map(Decimal, parts(amount, 18, *shares)))
            errors = [abs(p - amount * s / sum(shares)) for p, s in zip(found, shares, strict=True)]
            assert sum(found) == amount and max(errors) < Decimal("1e-18")
    for wrong in ("0.001", 2, 1), (-1, 2, 1), (1, 2, 0), (1, 2, 2, -1), (1, 2), ("NaN", 2, 1):
        with pytest.raises(ValueError):
            parts(*wrong)
