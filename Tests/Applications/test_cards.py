"""Adjusted holds, forced postings and blocked accounts, on real nodes."""

import json
import signal
from decimal import Decimal

import syncpay
from conftest import BIN, ROOT, events, eventually, group, named, operate, payment, run


def hold(id, amount="40", **more):
    return payment("ann", "shop", amount, type="hold", transaction_id=id, **more)


def adjust(id, **more):
    return {"type": "adjust_hold", "hold": id, **more}


def clearing(id, amount, **more):
    stated = {} if amount is None else {"amount": amount}
    return {"type": "capture", "hold": id, "force": True, **stated, **more}


def codes(http, *operations):
    return [one["code"] for one in operate(http, operations)]


def story():
    sent = [
        {"type": "open_account", "account": "ann", "floor": "0"}, payment("bank", "ann", "100"),
        hold("h", metadata={"stay": "7"}), adjust("h", amount="70"),
        adjust("h", timeout_seconds=900), group(adjust("h", amount="60"), adjust("h", amount="65")),
        {"type": "change_account", "account": "ann", "state": "receive_only"},
        clearing("h", "80"), group(clearing("h", "30"), payment("shop", "fees")),
        payment("ann", "shop", "9", force=True), {"type": "refund", "payment": "c1", "force": True},
    ]  # fmt: skip
    return [{"transaction_id": f"c{n}"} | one for n, one in enumerate(sent)]


def test_the_original_routes_name_force_also_in_a_rejection(start):
    http = start(1).http()
    operate(http, [{"type": "open_account", "account": "ann", "floor": "0"}])
    plain = {"sender": "ann", "receiver": "shop", "amount": 5, "force": True}
    for state, code in ("open", "insufficient_funds"), ("frozen", "account_frozen"):
        operate(http, [{"type": "change_account", "account": "ann", "state": state}])
        body = http.post("/payment", json=plain).json()
        assert (body["code"], body["ignored_fields"]) == (code, ["force"])


def test_retries_the_feed_search_and_exports_repeat_the_first_response(start):
    cluster = start(1, "segment.bytes_max=65536")
    first = operate(cluster.http(), story())
    assert {one["code"] for one in first} == {"applied"}
    assert [one["amount"] for one in first[3:5]] == ["70.00"] * 2
    assert [first[3]["entries"][0][name] for name in ("amount", "held_out")] == ["0.00", "70.00"]
    assert cluster.metric("ledger_forced_operations_total") == 4
    cluster.fill(3)
    cluster.restart()
    http = cluster.http()
    assert operate(http, story()) == [one | {"duplicate": True} for one in first]
    assert next(iter(events(http))).json()["events"][: len(first)] == first
    assert codes(http, story()[-2] | {"force": False}) == ["transaction_id_reused"]
    now = http.get("/v1/holds/h").json()
    assert [now[name] for name in ("amount", "captured", "remaining")] == [
        "65.00",
        "110.00",
        "0.00",
    ]

    def found(query):
        page = http.get(f"/v1/operations?order=asc&{query}").json()
        return [one["transaction_id"] for one in page["operations"]]

    assert found("force=true") == ["c7", "c8", "c9", "c10"]
    assert found("metadata.stay=7") == ["h", "c3", "c4", "c5", "c7", "c8"]
    node = f"--node={cluster.urls[0]}"
    for filters in [], ["--account=ann"]:
        export = f"{BIN}/syncpay", "export", node, *filters
        assert run(*export, "--output=ndjson").count('"force":true') == 4
        assert run(*export, "--force-column").count(",true\n") == 4
    for words in ["accounts", "entries", "ann"], ["find", "--account=ann"]:
        assert run(f"{BIN}/syncpay", *words, node).count(" true\n") == 4
    shown = json.loads(run(f"{BIN}/syncpay", "show", "h", node, "--format=json"))
    assert " ".join(one["amount"][:2] for one in shown["followed_by"]) == "70 70 60 65 80 30"


def test_receipts_and_the_second_reader_know_them(start, tmp_path):
    cluster = start(1)
    operate(cluster.http(), story())
    (tmp_path / "receipt").write_text(receipt := cluster.ask("/v1/receipts/c4").text)
    (tmp_path / "policy").write_text(policy := cluster.ask("/v1/trust-policy").text)
    [step] = syncpay.verify_receipt(receipt, policy).steps
    assert (step.type, step.amount) == ("adjust_hold", Decimal(70))
    for words in [
        [f"{BIN}/syncpay-audit", "verify-receipt", "receipt", "--policy=policy"],
        ["python3", ROOT / "tools/verify_evidence.py", "receipt", "receipt", "policy"],
    ]:
        assert "70.00 USD" in run(*words, cwd=tmp_path)
    cluster.back_up()
    for form, mark, count in (
        ("csv", ",true", 8),
        ("ndjson", '"force"', 8),
        ("hledger", "force:", 4),
    ):
        words = cluster.directory / "backup", f"--to={form}", f"--output={form}", "--force-column"
        run(f"{BIN}/syncpay-audit", "export", *words, cwd=tmp_path)
        assert (tmp_path / form).read_text().count(mark) == count
    read = run("python3", ROOT / "tools/read_segment.py", *cluster.directory.glob("backup/log/*"))
    assert [read.count(word) for word in ("adjust_hold", '"force"', "receive_only")] == [4, 4, 1]


def test_a_node_from_a_snapshot_has_the_same_deadlines(start):
    cluster = start(3, "snapshot.events_min=1")
    http = cluster.http()
    longer = group(payment("ann", "shop", type="hold", timeout_seconds=1), transaction_id="long")
    longer["operations"].append(adjust("long", member=0, timeout_seconds=9000))
    operate(http, [longer, hold("short", timeout_seconds=9000), hold("tip"), clearing("tip", "50")])
    assert cluster.ask("/v1/holds/tip", 2).is_success
    cluster.processes[2].send_signal(signal.SIGTERM)
    cluster.processes[2].wait()
    assert cluster.files("snapshots", 2)
    cluster.restart(2)
    assert codes(http, adjust("short", timeout_seconds=2)) == ["applied"]
    eventually(lambda: http.get("/v1/holds/short").json()["state"] == "expired")
    assert codes(http, clearing("short", None), clearing("short", "45")) == [
        "hold_expired",
        "applied",
    ]
    for n in range(3):
        assert [one["hold"] for one in cluster.ask("/v1/holds", n).json()["holds"]] == ["long"]
        assert cluster.ask("/v1/holds/short", n).json()["state"] == "expired"
    cluster.back_up()
    run(f"{BIN}/syncpay-audit", "verify", *(cluster.directory / f"node{n}" for n in range(3)))


def test_a_raise_needs_pay_and_force_its_own_role(guarded):
    node = guarded()
    issuer, shop = node.client("issuer", "pay=ann"), node.client("shop", "capture=shop")
    network = node.client("network", "capture=shop", "force")
    raised = adjust("h", amount="50", transaction_id="raise")
    assert codes(issuer, hold("h"), raised) == ["applied"] * 2
    assert codes(shop, raised) == ["hold_unknown"]
    lowered = shop.post("/v1/holds/h/adjust", json=named({"amount": "1"}))
    assert lowered.json()["code"] == "hold_unknown"
    assert codes(shop, clearing("h", "60"), group(clearing("h", "60"))) == ["role_missing"] * 2
    assert codes(issuer, payment("ann", "shop", force=True)) == ["role_missing"]
    assert codes(network, clearing("h", "60")) == ["applied"]


def test_force_is_refused_or_named_where_it_does_not_apply(start, tmp_path):
    cluster = start(1)
    http, forced = cluster.http(), payment("ann", "shop", force=True)
    void = {"type": "void", "hold": "h", "force": True}
    wrong = void, forced | {"balancing": "sender"}, adjust("h")
    assert codes(http, *wrong) == ["field_unknown", "force_invalid", "amount_missing"]
    for path, body in ("/payment", forced), ("/v1/payments", [forced]):
        response = http.post(path, json=body)
        assert "force" in response.text + str(response.headers)
    file = tmp_path / "file.csv"
    file.write_text("transaction_id,sender,receiver,amount,currency,force\nf,a,b,1,USD,true\n")
    words = "pay", f"--file={file}", f"--node={cluster.urls[0]}"
    assert "'force'" in run(f"{BIN}/syncpay", *words, status=64)
    run(f"{BIN}/syncpay", *words, "--ignore-column=force")
    assert cluster.metric("ledger_forced_operations_total") == 0


def test_a_statement_has_an_empty_hold_that_was_raised(start):
    http = start(1).http()
    operate(http, [hold("h", balancing="sender"), adjust("h", amount="5")])
    found = http.get("/v1/accounts/ann/statement?from=2020-01-01&to=2200-01-01&dates=time").json()
    assert [one["remaining"] for one in found["open_holds"]] == ["-5.00"]


def test_the_python_client_offers_them(start, connect):
    with connect(start(1).urls) as client:
        client.send(syncpay.hold("ann", "shop", 5).with_id("h"))
        assert client.send(syncpay.adjust_hold("h", 7)).amount == 7
        client.send(syncpay.change_account("ann", state="receive_only"))
        client.send(syncpay.capture("h", 9, force=True))
        client.send(syncpay.payment("ann", "shop", 1, force=True))
        assert [one.amount for one in client.operations(only_forced=True)] == [1, 9]


def test_a_file_of_json_with_force_is_refused(start, tmp_path):
    (tmp_path / "a.ndjson").write_text(
        '{"transaction_id":"a","sender":"a","receiver":"b","amount":"1","force":true}\n' * 2
    )
    words = "pay", "--file=a.ndjson", f"--node={start(1).urls[0]}"
    assert run(f"{BIN}/syncpay", *words, cwd=tmp_path, status=64).count("'force': 'true'") == 1


def test_a_restriction_does_not_lift_a_stricter_one(start):
    cluster = start(1)
    operate(cluster.http(), [{"type": "open_account", "account": "ann"}])

    def change(*words, status=0):
        command = f"{BIN}/syncpay", "accounts", *words, "ann", f"--node={cluster.urls[0]}"
        said = run(*command, status=status)
        return cluster.ask("/v1/accounts/ann").json()["state"], said

    assert change("block", "--id=b")[0] == "receive_only"
    assert change("freeze")[0] == "frozen"
    state, said = change("block", status=1)
    assert state == "frozen" and "frozen" in said and "--lift" in said
    assert change("block", "--id=b")[0] == "frozen"
    assert change("close")[0] == "closed"
    assert [change(verb, status=1)[0] for verb in ("block", "freeze")] == ["closed"] * 2
    assert change("block", "--lift")[0] == "receive_only"
    cluster.kill(0)
    words = "accounts", "freeze", "ann", f"--node={cluster.urls[0]}", "--timeout=1"
    assert "did not apply" in run(f"{BIN}/syncpay", *words, status=2)


def test_without_the_search_show_says_that_more_may_have_followed(start):
    for is_on in True, False:
        cluster = start(1, f"search.enabled={str(is_on).lower()}")
        operate(cluster.http(), [hold("h"), adjust("h", timeout_seconds=900)])
        show = f"{BIN}/syncpay", "show", "h", f"--node={cluster.urls[0]}"
        assert ("may have followed" in run(*show)) != is_on
        assert json.loads(run(*show, "--format=json"))["followed_by_complete"] == is_on


def test_an_amount_with_too_many_decimals_is_named(start):
    http = start(1).http()
    operate(http, [hold("h")])
    wrong = [
        adjust("h", amount="50", expected_amount="40.001", transaction_id="a"),
        adjust("h", amount="50.001", expected_amount="40.001", transaction_id="b"),
    ]
    for _ in "first attempt", "retry":
        rejected = operate(http, wrong)
        assert [(one["code"], one["field"]) for one in rejected] == [
            ("amount_too_precise", "expected_amount"),
            ("amount_too_precise", "amount"),
        ]
        assert "expected_amount has more decimals" in rejected[0]["error"]
