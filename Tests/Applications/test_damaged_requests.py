"""In a default ledger whose accounts are all opened, a request with one slip is refused, is
rejected, or does once what it literally says."""

import random
import string
from collections import Counter
from decimal import Decimal

import pytest
from conftest import operate, payment

# Some differ by one letter, so that a slip can name another opened account.
NAMES = ["bank", "wallets/ann", "wallets/anne", "wallets/an", "shop", "shops"]
AMOUNTS = [None, "", "0", "-3", "3,5", "3.001", "1e1", "35", "9000", "all", "rest", True, [3], " 3"]


def misspelled(text, chance):
    at, letter = chance.randrange(len(text)), chance.choice(string.ascii_letters)
    head, tail = text[:at], text[at + 1 :]
    forms = [head + tail, head + letter + tail, head + letter + text[at:], text + "e", text + "s"]
    return chance.choice([*forms, head + tail[:1] + text[at] + tail[1:], text.swapcase()])


def damaged(fields, chance, keeps_id):
    """The fields with at most one slip, and the same as the node may understand them."""
    name = chance.choice([name for name in fields if name != "type"])
    rest = {other: value for other, value in fields.items() if other != name}
    kind = chance.choice(["value", "value", "name", "omission", "none"])
    if kind == "name":
        # A node that accepts another spelling of a field must take it for that field.
        return rest | {misspelled(name, chance): fields[name]}, fields
    if kind == "omission" and not (keeps_id and name == "transaction_id"):
        return rest, rest
    if kind != "value" or name == "transaction_id":
        return fields, fields
    values = {"amount": AMOUNTS, "currency": ["USD", "GBP", "eur", "EUE", "", None]}
    value = chance.choice(values.get(name) or [misspelled(fields[name], chance)])
    return (rest | {name: value},) * 2


def literal_effect(fields, original):
    """What the fields say, as changes by account, currency and sum."""
    kind = fields.get("type", "payment")
    if kind in ("payment", "hold"):
        sender, receiver, currency = fields["sender"], fields["receiver"], fields["currency"]
        amount, currency = Decimal(fields["amount"]), currency.upper()
    else:
        assert fields.get("hold", fields.get("payment")) == original["transaction_id"]
        sender, receiver, currency = original["sender"], original["receiver"], "EUR"
        amount = Decimal(fields.get("amount", original["amount"]))
    assert amount > 0
    if kind == "hold":
        return {(sender, currency, "held_out"): amount}
    amount *= -1 if kind == "refund" else 1
    effect = {(sender, currency, "balance"): -amount, (receiver, currency, "balance"): amount}
    if kind == "capture":
        effect[sender, currency, "held_out"] = -Decimal(original["amount"])
    return effect


def sums(http):
    accounts = http.get("/v1/accounts").json()["accounts"]
    assert [(one["account"], one["currency"]) for one in accounts] == [
        (name, "EUR") for name in sorted(NAMES)
    ]
    assert all(Decimal(one["available"]) >= 0 for one in accounts if one["account"] != "bank")
    return {
        (one["account"], "EUR", name): Decimal(one[name])
        for one in accounts
        for name in ("balance", "held_out")
    }


def valid_request(http, number, chance):
    """A path, the fields of an operation, how they become the body, and what they refer to."""
    sender, receiver = chance.sample(NAMES, 2)
    plain = {"sender": sender, "receiver": receiver, "amount": "3", "currency": "EUR"}
    kind = chance.choice(["plain", "plain", "payment", "hold", "capture", "refund"])
    if kind == "plain":
        ways = [("/payment", dict), ("/v1/payments", dict), ("/v1/payments", lambda one: [one])]
        return *chance.choice(ways), plain, None

    def as_group(one):
        outer = {name: value for name, value in one.items() if value == f"r{number}"}
        return outer | {"operations": [{n: v for n, v in one.items() if n not in outer}]}

    path, wrap = chance.choice([("/v1/operations", lambda one: [one]), ("/v1/groups", as_group)])
    if kind in ("payment", "hold"):
        return path, wrap, plain | {"type": kind}, None
    field = "hold" if kind == "capture" else "payment"
    original = plain | {"type": field, "amount": "5", "transaction_id": f"original-{number:04}-x"}
    assert operate(http, [original])[0]["code"] == "applied"
    return path, wrap, {"type": kind, field: original["transaction_id"], "amount": "3"}, original


@pytest.mark.parametrize("seed", [1, 2])
def test_a_slip_moves_no_money_that_the_request_does_not_name(start, seed):
    chance, http, counts = random.Random(seed), start(1, lenient=False).http(), Counter()
    made = [{"type": "open_account", "account": name, "currency": "EUR"} for name in NAMES]
    made[0]["floor"] = "unlimited"
    made += [payment("bank", name, "1000", currency="EUR") for name in NAMES[1:]]
    assert {one["code"] for one in operate(http, made)} == {"applied"}
    for number in range(400):
        path, wrap, fields, original = valid_request(http, number, chance)
        fields |= {"transaction_id": f"r{number}"}
        # The predecessor's route takes payments without ids, and each of those is a new one.
        sent, meant = damaged(fields, chance, keeps_id=path == "/payment")
        before = sums(http)
        answers = [http.post(path, json=wrap(sent)).json() for _ in range(2)]
        first = answers[0][0] if isinstance(answers[0], list) else answers[0]
        is_applied = first.get("status") in ("applied", "success")
        changes = {key: new - before[key] for key, new in sums(http).items() if new != before[key]}
        assert changes == (literal_effect(meant, original) if is_applied else {}), (path, sent)
        assert is_applied or sent != fields, (path, first)
        counts[first.get("status", "error")] += 1
    assert min(counts[status] for status in ("applied", "success", "rejected", "error")) > 10
