"""A retry gets its first outcome, and equal payments without ids can count as retries."""

import struct
import time
from concurrent.futures import ThreadPoolExecutor

from conftest import BIN, eventually, group, operate, payment, run


def set_rule(cluster, name, value):
    run(f"{BIN}/syncpay", "policy", "set", name, str(value), "--node", cluster.urls[0])
    for n in range(cluster.count):
        cluster.ask("/v1/policy?consistency=linearizable", n).raise_for_status()


def plain(id=None, amount="50", **more):
    return {"transaction_id": id, "sender": "a", "receiver": "b", "amount": amount, **more}


def packed_codes(http, *ids):
    """The codes for payments of 50.00 from a to b in the packed form."""
    items = [b"\x01\x88\x27USD" + bytes([len(id)]) + id.encode() + b"\x01a\x01b" for id in ids]
    body = b"SPB1" + struct.pack("<I", len(ids))
    body += b"".join(struct.pack("<H", len(item)) + item for item in items)
    headers = {"Content-Type": "application/vnd.syncpay.batch"}
    return list(http.post("/v1/payments", content=body, headers=headers).content[8::9])


def test_lower_limits_refuse_only_new_operations_on_every_route(start):
    cluster = start(1, "segment.bytes_max=65536", "ledger.payments_in_memory=1000")
    http = cluster.http()
    operate(http, [
        {"type": "open_account", "account": "poor", "floor": "0"},
        {"type": "define_currency", "currency": "PTS", "decimals": 0},
    ])  # fmt: skip
    sent = [
        ("/v1/payments", payment("a", "b", "50")),
        ("/v1/payments", payment("poor", "b", "50")),
        ("/v1/payments", payment("a", "b", "5", currency="PTS")),
        ("/v1/payments", payment("b", "c", "all", currency="PTS", balancing="sender")),
        ("/v1/holds", payment("a", "b", "50", type="hold")),
        ("/v1/groups", group(payment("a", "b"), payment("a", "b", "50"))),
    ]
    operations = [one | {"transaction_id": f"p{n}"} for n, (_, one) in enumerate(sent)]
    first = [one | {"duplicate": True} for one in operate(http, operations)]
    cluster.fill(8)
    cluster.settings += ("payment.amount_max=10", "payment.amount_max_by_currency=PTS=0.5")
    cluster.restart()

    assert operate(http, operations) == first
    assert all(one["duplicate"] for one in operate(http, operations, "?dry_run=true"))
    for n, (path, one) in enumerate(sent):
        assert http.post(path, json=one, headers={"Idempotency-Key": f"p{n}"}).json() == first[n]
        assert http.post(path, json=one | {"transaction_id": "new"}).status_code == 400
    singles = [plain("p0"), plain("p0", "60"), plain("new"), plain()]
    codes = [None, "transaction_id_reused", "amount_too_large", "amount_too_large"]
    assert [http.post("/payment", json=one).json().get("code") for one in singles] == codes
    assert [one.get("code") for one in http.post("/v1/payments", json=singles).json()] == codes
    assert packed_codes(http, "p0", "new", "p4") == [2, 129, 16]
    assert http.get("/v1/accounts/b").json()["balance"] == "101.00"


def test_a_node_that_cannot_look_an_id_up_does_not_refuse_by_a_limit(start):
    cluster = start(3, "payment.amount_max=10")
    cluster.kill(1)
    cluster.kill(2)
    eventually(lambda: cluster.ask("/v1/totals").status_code == 503)
    http = cluster.http()
    assert http.post("/payment", json=plain("p")).json()["code"] == "outcome_unknown"
    assert http.post("/payment", json=plain()).json()["code"] == "amount_too_large"
    assert http.post("/payment", json=plain("p", "-1")).json()["code"] == "amount_not_positive"


def test_the_rule_for_clocks_refuses_only_the_new_operations_of_a_batch(start):
    cluster = start(1)
    cluster.pay("a", "b")
    set_rule(cluster, "clock.tolerance_us", 1)
    set_rule(cluster, "clock.policy", "refuse")
    eventually(lambda: cluster.ask("/readyz").status_code == 503)
    codes = [one["code"] for one in cluster.pay("a", "new", "b")]
    assert codes == ["applied", "clock_unfit", "applied"]


def test_permissions_come_before_limits(guarded):
    keys = guarded(1, "payment.amount_max=10")
    assert keys.client("all", "pay").post("/payment", json=plain("p", "5")).is_success
    other = keys.client("other", "pay=other/")
    for path in "/payment", "/v1/payments":
        assert [other.post(path, json=plain(id)).status_code for id in "pq"] == [403, 403]
    assert packed_codes(other, "p", "q") == [131, 131]


def test_an_amount_may_have_leading_zeros_on_every_route(start):
    http = start(1).http()
    assert http.post("/payment", json=plain("p", "06272")).json()["amount"] == 6272
    assert http.post("/v1/payments", json=[plain("p", "006272.0")]).json()[0]["event"]["duplicate"]
    assert http.post("/v1/payments", json=plain("p", "06272")).json()["duplicate"]


def test_equal_payments_without_ids_are_one_window_apart(start):
    cluster = start(3)
    set_rule(cluster, "payment.duplicate_window_seconds", 1)
    clients, times, count = [cluster.http(n) for n in range(3)], {}, 0
    while len(times) < 4:
        count, began = count + 1, time.time_ns()
        path = ["/payment", "/v1/payments"][count % 2]
        answer = clients[count % 3].post(path, json=plain()).json()
        id, made = answer["transaction_id"], int(answer["event"]["stamp"]["corrected"])
        assert answer["duplicate"] == (id in times) and began - made < 1.2e9
        assert id in times or made - max(times.values(), default=0) > 0.99e9
        times[id] = made
    assert cluster.ask("/v1/accounts/b").json()["balance"] == "200.00"


def test_a_node_follows_a_new_window_as_soon_as_it_shows_the_rule(start):
    cluster = start(3)
    first, other = cluster.http(0), cluster.http(1)
    for number, seconds in enumerate([3600, 0] * 5, 1):
        rule = {"key": "payment.duplicate_window_seconds", "value": str(seconds)}
        first.post("/v1/policy", json=rule).raise_for_status()
        other.get("/v1/policy?consistency=linearizable").raise_for_status()
        both = [other.post("/payment", json=plain(amount=str(number))).json() for _ in range(2)]
        assert (both[0]["transaction_id"] == both[1]["transaction_id"]) == (seconds > 0)


def test_only_single_payments_of_one_principal_without_ids_are_merged(guarded):
    keys = guarded()
    one, other = keys.client("one", "pay", "read:balance"), keys.client("other", "pay")

    def count(path, body, client=one):
        """How many payments or holds two equal requests make."""
        before = one.get("/v1/accounts/b").json().get("entry_count", 0)
        with ThreadPoolExecutor() as threads:
            assert all(threads.map(lambda _: client.post(path, json=body).is_success, range(2)))
        return one.get("/v1/accounts/b").json()["entry_count"] - before

    assert one.post("/payment", json=plain()).json()["code"] == "transaction_id_missing"
    keys.admin("policy", "set", "payment.duplicate_window_seconds", "86400")
    assert count("/payment", plain()) == 1
    assert count("/pay", plain(amount=50.0, currency="USD")) == 0
    assert count("/payment", plain(), other) == 1
    assert count("/payment", plain("own")) == 1
    pairs = {"a": "1", "b": "2"}
    for more in {"reference": "r"}, {"metadata": pairs}, {"value_date": "2020-01-02"}:
        assert count("/v1/payments", plain(**more)) == 1
    assert count("/v1/payments", plain(metadata={"b": "2", "a": "1"})) == 0
    for more in {"metadata": pairs}, {"metadata": {"a": "2"}}, {"valueDate": "2020-01-02"}:
        assert count("/payment", plain(**more)) == 1
    for more in {"metadata": {"b": "2", "a": "1"}}, {"metadata": {}}, {"timestamp": 7}:
        assert count("/pay", plain(**more)) == 0
    refused = [one.post("/v1/holds", json=plain()).json()]
    for path in "/v1/payments", "/v1/operations":
        refused += one.post(path, json=[plain(type="payment")]).json()
    assert [answer["code"] for answer in refused] == ["transaction_id_missing"] * 3
    keys.cluster.settings += ("payment.amount_max=10",)
    keys.cluster.restart()
    assert count("/payment", plain()) == 0


def test_a_decline_without_an_id_names_the_window(start):
    cluster = start(1)
    set_rule(cluster, "payment.duplicate_window_seconds", 3600)
    operate(cluster.http(), [{"type": "open_account", "account": "a", "floor": "0"}])
    for path in "/payment", "/v1/payments", "/payment":
        error = cluster.http().post(path, json=plain()).json()["error"]
        assert "3600 seconds" in error and "transaction_id" in error and "add money" not in error
    assert "add money" in cluster.http().post("/payment", json=plain("own")).json()["error"]


def test_the_rejected_refund_of_a_group_keeps_naming_the_account_at_fault(start):
    cluster = start(1, "segment.bytes_max=65536")
    http, sellers = cluster.http(), ["s0", "s1", "s2"]
    operate(http, [
        *({"type": "open_account", "account": name, "floor": "0"} for name in sellers),
        group(*(payment("buyer", name) for name in sellers), transaction_id="sale"),
        payment("s1", "bank"),
    ])  # fmt: skip
    refund = {"type": "refund", "payment": "sale"}
    sent = [refund | {"transaction_id": "r"}, group(payment("a", "b"), refund, transaction_id="g")]
    for query in "?dry_run=true", "":
        assert [one["account"] for one in operate(http, sent, query)] == ["s1", "s1"]
    operate(http, [payment("bank", "s1"), payment("s2", "bank")])
    cluster.fill(3)
    cluster.restart()
    assert [one["account"] for one in operate(http, sent)] == ["s1", "s1"]
    cluster.kill(0)
    run(f"{BIN}/syncpay-audit", "verify", cluster.directory / "node0")
