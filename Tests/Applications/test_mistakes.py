"""With the default settings, a slip in a request gives an error, and moves no money."""

import json
import socket

import pytest
import syncpay
from conftest import BIN, eventually, group, operate, payment, run


@pytest.fixture
def node(start):
    """Ann has paid 10 to the shop and holds 20 for it, of her 100."""
    cluster = start(1, lenient=False)
    floors = {"bank": "unlimited", "ann": "0", "shop": "0"}
    made = [{"type": "open_account", "account": n, "floor": floor} for n, floor in floors.items()]
    made += [payment("bank", "ann", "100", transaction_id="top-up")]
    made += [payment("ann", "shop", "10", transaction_id="sale")]
    made += [payment("ann", "shop", "20", type="hold", transaction_id="order")]
    assert {one["code"] for one in operate(cluster.http(), made)} == {"applied"}
    return cluster


def balance(node, name="shop"):
    return node.http().get(f"/v1/accounts/{name}?currency=USD").json()["balance"]


def test_only_an_absent_amount_takes_all_that_remains(node):
    null = {"amount": None}
    legs = [
        {"type": "refund", "payment": "sale"} | null,
        {"type": "capture", "hold": "order"} | null,
    ]
    legs += [{"type": "adjust_hold", "hold": "order", "timeout_seconds": 9} | null]
    requests = [one | {"transaction_id": "slip"} for one in legs + [group(leg) for leg in legs]]
    assert {one.get("http_status") for one in operate(node.http(), requests)} == {400}
    for make in syncpay.capture, syncpay.refund:
        with pytest.raises(TypeError, match="REMAINING"):
            make("order", None)
    assert balance(node) == "10.00"
    with syncpay.Client(node.urls[0]) as client:
        client.send(syncpay.capture("order", syncpay.REMAINING))
        client.send(syncpay.refund("sale"))
    assert balance(node) == "20.00"


PLAIN = {"sender": "ann", "receiver": "shop", "amount": "1"}


@pytest.mark.parametrize(
    "name",
    [
        "idempotency_key", "IdempotencyKey", "idempotence_token", "transation_id",
        "transaction_idd", "id", "txn_id", "tx_id", "requestId", "payment_id", "curency",
        "Currancy", "currency_code", "ccy",
    ],
)  # fmt: skip
def test_a_near_miss_of_the_id_or_the_currency_is_refused(node, name):
    for path in "/payment", "/pay":
        answer = node.http().post(path, json=PLAIN | {name: "JPY"}).json()
        assert (answer["code"], answer["field"]) == ("field_unknown", name)
    assert balance(node) == "10.00"


def test_only_the_predecessors_routes_ignore_other_fields(node):
    http, named = node.http(), PLAIN | {"transaction_id": "t", "currency": "USD"}
    others = {"id": "t", "order_id": "7", "original_currency": "EUR", "value_date": "2026-01-02"}
    for name, value in others.items():
        [answer] = http.post("/v1/payments", json=[named | {name: value}]).json()
        assert (answer["code"], answer["field"]) == ("field_unknown", name)
    assert balance(node) == "10.00"
    assert http.post("/payment", json=named | others).json()["ignored_fields"] == list(others)


def test_a_group_does_not_drop_the_ids_of_its_legs(node):
    made = syncpay.group([syncpay.payment("ann", "shop", 30).with_id("order-1")])
    with syncpay.Client(node.urls[0]) as client:
        for use in client.send, syncpay.Operation.to_json:
            with pytest.raises(ValueError, match="with_id"):
                use(made.with_value_date("2026-01-02"))
        for _ in range(2):
            client.send(made.with_id("order-1"))
        client.send(syncpay.group([syncpay.payment("ann", "shop", 1)]))
    assert balance(node) == "41.00"


def test_a_blocked_account_is_not_called_frozen(node):
    http = node.http()
    with syncpay.Client(node.urls[0]) as client:
        for state, word in ("receive_only", "is blocked"), ("frozen", "is frozen"):
            client.send(syncpay.change_account("ann", state=state))
            for path in "/payment", "/v1/payments", "/v1/holds":
                for _ in range(2):
                    answer = http.post(path, json=PLAIN | {"transaction_id": state + path}).json()
                    assert answer["code"] == "account_frozen" and word in answer["error"]
        with pytest.raises(syncpay.Rejected, match="state_stricter"):
            client.send(syncpay.change_account("ann", state="receive_only"))
        client.send(syncpay.change_account("ann", state="receive_only", lift=True))


def test_setting_one_pair_keeps_the_others(node):
    def change(id, *pairs):
        words = [f"--metadata={pair}" for pair in pairs]
        run(
            f"{BIN}/syncpay",
            "accounts",
            "set",
            "ann",
            f"--id={id}",
            f"--node={node.urls[0]}",
            *words,
        )
        return node.http().get("/v1/accounts/ann").json()["metadata"]

    assert change("a", "kyc=passed", "tier=basic") == {"kyc": "passed", "tier": "basic"}
    assert change("b", "tier=gold") == {"kyc": "passed", "tier": "gold"}
    assert change("c", "kyc=") == {"tier": "gold"}
    # A retry repeats its first request, and changes nothing.
    assert change("b", "tier=gold") == {"tier": "gold"}
    assert change("d", "tier=") == {}


def test_a_node_that_is_cut_off_denies_no_payment(start):
    cluster = start(3, lenient=False)
    for n in 1, 2:
        cluster.kill(n)
    eventually(lambda: not cluster.is_ready(cluster.urls[0]))
    for path, status in ("/transactions/rent", 404), ("/transactions", 200):
        assert cluster.http().get(path).json()["code"] == "read_unconfirmed"
        assert cluster.http().get(path + "?consistency=local").status_code == status


def test_a_single_node_expires_no_hold_by_an_unconfirmed_clock(start):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        cluster = start(1, f"time.servers=127.0.0.1:{silent.getsockname()[1]}", "time.kernel=false")
        hold = payment("ann", "shop", type="hold", transaction_id="order", timeout_seconds=86400)
        assert operate(cluster.http(), [hold])[0]["code"] == "applied"
        cluster.kill(0)
        cluster.start(0, "syncpayd-wrong-clock", f"--clock-offset={30 * 86_400_000}")
        eventually(lambda: cluster.is_ready(cluster.urls[0]))
        # The leader looks for due holds before it logs any batch.
        assert {one["code"] for id in "ab" for one in cluster.pay(id)} == {"applied"}
        assert cluster.http().get("/v1/holds/order").json()["state"] == "open"


def test_a_demo_pays_in_no_ledger_that_somebody_else_has_started(node, tmp_path):
    settings = {"node": {"id": 1, "data_directory": str(node.directory / "node0")}}
    settings |= {"cluster": {"members": ["1=127.0.0.1:1"]}, "http": {"port": node.ports[0]}}
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs/node1.json").write_text(json.dumps(settings))
    for demo in "payment", "stress", "validation":
        said = run(f"{BIN}/syncpay", "demo", demo, "--configs=configs", cwd=tmp_path, status=1)
        assert "was not started by" in said
    assert len(node.http().get("/v1/accounts").json()["accounts"]) == 3


def test_a_request_that_moves_money_needs_an_id(node):
    http, hold = node.http(), "/v1/holds/order"
    legs = [
        payment("ann", "shop"),
        payment("ann", "shop", type="hold"),
        group(payment("ann", "shop")),
    ]
    legs += [{"type": "refund", "payment": "sale"}, {"type": "capture", "hold": "order"}]
    legs += [{"type": "adjust_hold", "hold": "order", "amount": "30"}]
    paths = "/v1/payments", "/v1/holds", "/v1/groups", "/v1/payments/sale/refund"
    for path, one in zip([*paths, f"{hold}/capture", f"{hold}/adjust"], legs, strict=True):
        answer = http.post(path, json=one)
        assert (answer.status_code, answer.json()["code"]) == (400, "transaction_id_missing")
        assert http.post("/v1/operations", json=[one]).json()[0]["code"] == "transaction_id_missing"
        assert http.post(path + "?dry_run=true", json=one).json()["code"] == "applied"
    assert http.post("/v1/payments", json=[PLAIN]).json()[0]["code"] == "transaction_id_missing"
    assert balance(node) == "10.00"
    assert http.post(f"{hold}/void", json={}).json()["code"] == "applied"
    assert http.post("/payment", json=PLAIN).is_success


def test_credentials_need_an_id_on_the_predecessors_routes_too(guarded):
    secured = guarded(lenient=False)
    http = secured.client("shop", "pay", "accounts")
    operate(http, [{"type": "open_account", "account": n, "floor": "-9"} for n in ("ann", "shop")])
    for path in "/payment", "/pay":
        assert http.post(path, json=PLAIN).json()["code"] == "transaction_id_missing"
    secured.admin("policy", "set", "payment.duplicate_window_seconds", "600")
    answers = [http.post(path, json=PLAIN).json() for path in ("/payment", "/v1/payments")]
    assert answers[0]["transaction_id"] == answers[1]["transaction_id"]


def test_a_change_of_a_name_with_several_currencies_needs_one(node):
    http, freeze = node.http(), {"type": "change_account", "account": "ann", "state": "frozen"}
    euros = {"type": "open_account", "account": "ann", "currency": "EUR"}
    first = {"type": "change_account", "account": "ann", "transaction_id": "first"}
    assert operate(http, [group(euros, freeze)])[0]["code"] == "currency_missing"
    answers = operate(http, [first, euros, freeze, group(freeze)])
    assert [one["code"] for one in answers] == ["applied"] * 2 + ["currency_missing"] * 2
    assert operate(http, [first])[0]["duplicate"]
    assert http.patch("/v1/accounts/ann", json=freeze).json()["code"] == "currency_missing"

    def restrict(*words, status=0):
        run(f"{BIN}/syncpay", "accounts", *words, "ann", "--node", node.urls[0], status=status)
        return [one["state"] for one in http.get("/v1/accounts?account=ann").json()["accounts"]]

    assert restrict("freeze", status=1) == ["open", "open"]
    assert restrict("freeze", "--currency=EUR") == ["frozen", "open"]
    for _ in range(2):
        assert restrict("block", "--all-currencies", "--id=b") == ["frozen", "receive_only"]
    assert restrict("block", "--all-currencies", "--lift") == ["receive_only"] * 2
    assert restrict("freeze", "--all-currencies") == ["frozen"] * 2


def test_a_statement_for_days_covers_the_days_of_the_books(node):
    operate(node.http(), [payment("bank", "shop", "75", value_date="2022-01-31")])
    asked = (
        "statement",
        "--account=shop",
        "--format=json",
        "--from=20220101",
        "--through=2022-01-31",
    )
    online = f"{BIN}/syncpay", *asked, "--node", node.urls[0]
    path = "/v1/accounts/shop/statement?from=2022-01-01&to=2022-02-01"
    assert json.loads(run(*online))["closing"]["balance"] == "75.00"
    assert node.http().get(path).json()["closing"]["balance"] == "75.00"
    assert json.loads(run(*online, "--dates=time"))["entries"] == []
    assert node.http().get(path + "&dates=time").json()["entries"] == []
    assert "--dates time" in run(*online, "--zone=Europe/Berlin", status=64)
    offline = f"{BIN}/syncpay-audit", *asked, node.directory / "node0"
    eventually(lambda: '"75.00"' in run(*offline))


def test_null_is_no_currency_and_no_leg(node):
    slips = [
        payment("ann", "shop", currency=None),
        {"type": "refund", "payment": "sale", "member": None},
    ]
    assert [one["field"] for one in operate(node.http(), slips)] == ["currency", "member"]
    assert balance(node) == "10.00"


def test_a_retry_of_what_an_earlier_release_took_gets_its_outcome(node):
    http, back = node.http(), {"type": "refund", "payment": "sale", "transaction_id": "back"}
    paid = PLAIN | {"transaction_id": "paid"}
    operate(http, [back, paid | {"type": "payment"}])
    assert operate(http, [back | {"amount": None}])[0]["duplicate"]
    assert http.post("/payment", json=paid | {"idempotency_key": "k"}).headers["idempotency-hit"]
    assert http.post("/v1/payments", json=[paid | {"note": "n"}]).json()[0]["event"]["duplicate"]


def test_a_header_that_resembles_the_idempotency_key_is_refused(node):
    for name in "X-Idempotency-Key", "idempotency_key":
        answer = node.http().post("/payment", json=PLAIN, headers={name: "k"})
        assert answer.json()["code"] == "field_unknown"
    assert balance(node) == "10.00"


def test_a_command_drops_no_value_of_an_option(node):
    words = f"{BIN}/syncpay", "pay", "--from=ann", "--to=shop", "--node", node.urls[0]
    for twice in ["--amount", "1", "--amount=9"], ["--amount=1", "--id=a", "--id", "b"]:
        assert "is given twice" in run(*words, *twice, status=64)
    run(*words, "--amount=1", "--amount", "1", "--metadata=a=1", "--metadata=b=2")
    assert balance(node) == "11.00"
