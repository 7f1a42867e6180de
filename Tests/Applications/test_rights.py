"""A client learns nothing of other clients' money, and has exactly its present rights."""

import base64
import hashlib
import json
import re
import signal
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from urllib.parse import quote

import pytest
from conftest import BIN, ENVIRONMENT, eventually, group, named, operate, payment, run


def plant(http):
    """Operations of every type on marked accounts, alone and in groups with a member of shop/."""
    note = {"marked-key": "marked-value"}
    texts = {"reference": "marked-reference", "metadata": note}
    own, ids = payment("shop/till", "bank"), []
    for way in "alone", "grouped", "rejected":
        a, b = f"marked/{way}", "marked/other"
        hold = payment(a, b, "8642.07", type="hold", **texts)
        setup = [payment("bank", a, "86420.01"), hold, hold, hold]
        operate(
            http, [{**one, "transaction_id": f"marked-{way}{n}"} for n, one in enumerate(setup)]
        )
        for operation in [
            {"type": "open_account", "account": a + "2", "floor": "-8642", "metadata": note},
            {"type": "change_account", "account": a, "ceiling": "864200"},
            payment(a, b, "8642.03", **texts),
            hold,
            {"type": "capture", "hold": f"marked-{way}1", "amount": "8642.05"},
            {"type": "capture", "hold": f"marked-{way}2"},
            {"type": "void", "hold": f"marked-{way}3"},
            {"type": "refund", "payment": f"marked-{way}0", "amount": "8642.09"},
            payment(a, b, "all", balancing="sender"),
        ]:  # fmt: skip
            failing = [{"type": "void", "hold": "marked-absent"}] * (way == "rejected")
            sent = operation if way == "alone" else group(own, operation, *failing)
            [answer] = operate(http, [{**sent, "transaction_id": f"id{len(ids)}"}])
            assert (answer["code"] == "applied") == (way != "rejected"), answer
            ids.append(answer["transaction_id"])
    whole = {"type": "refund", "payment": "id11"}
    later = [
        {**whole, "transaction_id": "back"},
        group(own, own | {"type": "hold"}, transaction_id="own"),
    ]
    later += [group({"type": "refund", "payment": "id13"}, transaction_id="back-in-group")]
    assert {one["code"] for one in operate(http, later)} == {"applied"}
    return [*ids, "back", "own", "back-in-group"]


def marks(answer):
    """The marked texts and amounts in an answer, also in what it has in Base64."""
    found = re.findall(rb'marked[^"]*|(?<![0-9a-zA-Z.])8642[0-9]*\.[0-9]+', answer.content)
    for text in re.findall(rb"[A-Za-z0-9+/]{24,}", answer.content):
        found += re.findall(rb"marked", base64.b64decode(text[: len(text) // 4 * 4]))
    return found


def test_no_byte_of_any_answer_shows_another_prefix(guarded):
    node = guarded()
    bank = node.client("bank", "pay", "accounts", "read:events", "read:balance")
    roles = "pay", "capture", "accounts", "read:events", "read:balance"
    shop = node.client("shop", *(f"{role}=shop/" for role in roles))
    ids = plant(bank)
    eventually(lambda: bank.get(f"/v1/receipts/{ids[-1]}").is_success)
    names = {"account": ["shop/till", "bank"], "id": ids, "hold": ids}
    queries = [
        "", "?account=shop/till", "?prefix=shop/", "?entries=false", "?type=group,refund",
        "?member=0", "?member=1", "?at=2200-01-01T00:00:00Z",
        *(f"?from=2000-01-01T00:00:00Z&to=2200-01-01T00:00:00Z&format={form}"
          for form in ("json", "csv", "camt053")),
    ]  # fmt: skip
    shown, answered = set(), set()
    for path, methods in bank.get("/openapi.json").json()["paths"].items():
        name = "".join(re.findall("{(\\w+)}", path))
        known = {one["name"] for one in methods.get("get", {}).get("parameters", [])}
        fitting = [query for query in queries if set(re.findall("(\\w+)=", query)) <= known]
        for value in names.get(name, ["app.js"]) if "get" in methods else []:
            for target in (path.format(**{name: quote(value, "")}) + query for query in fitting):
                if "docs" in path or "console" in path:
                    continue
                answer = shop.get(target)
                assert not marks(answer), target
                answered |= {path} if answer.is_success else set()
                shown |= {path} if marks(bank.get(target)) else set()
    with shop.stream("GET", "/v1/events", headers={"Accept": "text/event-stream"}) as stream:
        for line in stream.iter_lines():
            assert "marked" not in line and "8642." not in line
            if "back-in-group" in line:
                break
    # The search finds the marks where they may be, and the shop is not simply refused.
    assert shown & answered >= {"/v1/events", "/v1/operations/{id}", "/v1/receipts/{id}"}
    members = shop.get("/v1/operations/id11").json()["operations"]
    assert (members[0]["sender"], members[1]) == ("shop/till", {"hidden": True})
    assert shop.get("/v1/receipts/id11").json()["code"] == "members_hidden"


def test_a_dry_run_checks_no_limit_of_a_foreign_account(guarded):
    node = guarded()
    bank, shop = node.client("bank", "pay", "accounts"), node.client("shop", "pay=shop/")
    limits = [("ann", {"ceiling": "5"}), ("shop/till", {"floor": "-50"})]
    operate(bank, [{"type": "open_account", "account": name, **limit} for name, limit in limits])

    def dry(http, amount, **more):
        return operate(http, [payment("shop/till", "ann", amount, **more)], "?dry_run=true")[0]

    assert dry(bank, "6")["code"] != "applied"
    for more in {}, {"type": "hold"}:
        answer = dry(shop, "6", **more)
        assert (answer["code"], answer["unchecked"]) == ("applied", ["ann"])
    (brief,) = operate(shop, [payment("shop/till", "ann", "6")], "?dry_run=true&entries=false")
    assert (brief["code"], brief["unchecked"]) == ("applied", ["ann"])
    assert dry(shop, "51")["code"] == "insufficient_funds"


def test_a_repetition_gets_the_first_answer_only_with_the_same_rights(guarded):
    node = guarded()
    first, second = (node.client(name, "pay=shop/") for name in ("first", "second"))
    operate(first, [payment("shop/a", "hotel", "5", type="hold", transaction_id="h")])
    capture = {"type": "capture", "hold": "h", "amount": "6"}
    sent = [
        capture | {"transaction_id": "c"},
        group(payment("shop/a", "b"), capture, transaction_id="g"),
    ]

    def outcomes(http):
        return [(one["code"], one.get("member")) for one in operate(http, sent)]

    assert outcomes(first) == outcomes(second) == [("above_hold", None), ("above_hold", 1)]
    stranger = node.client("stranger", "pay=other/")
    guesses = [sent[0] | {"amount": amount} for amount in "567"]
    for query in "", "?dry_run=true":
        assert [one["code"] for one in operate(stranger, guesses, query)] == ["hold_unknown"] * 3
    back = {"type": "refund", "payment": "own", "member": 0, "amount": "6"}
    own = [group(payment("shop/a", "shop/b"), back, transaction_id="own")]
    codes = [operate(http, own)[0]["code"] for http in (node.client("bank", "pay"), second)]
    assert codes == ["above_refundable"] * 2


@pytest.mark.parametrize("accept", ["application/json", "text/event-stream"])
@pytest.mark.parametrize("loss", ["key", "rule"])
def test_a_waiting_reader_gets_no_event_after_it_has_lost_its_right(accept, loss, guarded):
    node = guarded()
    bank, reader = node.client("bank", "pay", "metrics"), node.client("reader", "read:events")
    target = "/v1/events?type=payment" + "&wait=20" * (accept == "application/json")
    with ThreadPoolExecutor() as threads:
        waiting = threads.submit(reader.get, target, headers={"Accept": accept})
        eventually(lambda: re.search(r"\n\w+feed_readers\S* 1\n", bank.get("/metrics").text))
        revoke = "keys", "revoke", node.keys["reader"]
        node.admin(*revoke if loss == "key" else ("access", "set", "reader", "pay"))
        operate(bank, [payment("bank", "late")])
        text = waiting.result().text
    assert '"late"' not in text and ("api_key_invalid" if loss == "key" else "role_missing") in text


def lagging(nodes, admin, changes, requests):
    """The answers of a follower that was paused while changes were acknowledged."""
    cluster = nodes.cluster
    states = [cluster.http(n).get("/health").json()["is_leader"] for n in range(3)]
    leader, follower = cluster.http(states.index(True), admin), states.index(False)
    connections = [HTTPConnection("127.0.0.1", cluster.ports[follower]) for _ in requests]
    for connection in connections:
        connection.request("GET", "/ping")
        connection.getresponse().read()
    cluster.processes[follower].send_signal(signal.SIGSTOP)
    try:
        for path, body in changes:
            assert leader.post(path, json=body).is_success
        for connection, (key, path, body) in zip(connections, requests, strict=True):
            fields = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
            connection.request("POST" if body else "GET", path, body and json.dumps(body), fields)
    finally:
        cluster.processes[follower].send_signal(signal.SIGCONT)
    return [json.load(connection.getresponse()) for connection in connections]


def test_a_follower_that_lags_goes_by_the_newest_keys_and_rules(guarded):
    nodes = guarded(3)
    nodes.client("admin", "access", "pay")
    for n in range(3):
        nodes.client("app", "pay=old/", "read:events=old/")
        nodes.client("former", "read:events")
        old, former = nodes.keys["app"], nodes.keys["former"]
        eventually(
            lambda key=former: all(
                nodes.cluster.http(m, key).get("/v1/identity").is_success for m in range(3)
            )
        )
        new = f"syncpay_{n:016x}_{'5' * 64}"
        digest = hashlib.sha256(new.encode()).hexdigest()
        actions = [
            {"action": "set", "principal": "app", "rules": ["pay=new/", "read:events=new/"]},
            {"action": "add_key", "principal": "app", "id": f"{n:016x}", "secret_sha256": digest},
            {"action": "remove_key", "id": former.split("_")[1]},
        ]
        paid = payment("new/a", "b")
        changes = [("/v1/access", one) for one in actions]
        changes += [("/v1/payments", paid | {"transaction_id": f"late{n}"})]
        requests = [
            (new, "/v1/payments", named(paid)), (old, "/v1/payments", named(paid)),
            (old, f"/v1/operations/late{n}", None), (former, f"/v1/operations/late{n}", None),
            (old, "/v1/operations", [named(paid)]), (old, "/v1/payments", [named(paid)]),
        ]  # fmt: skip
        *single, [operation], [plain] = lagging(nodes, nodes.keys["admin"], changes, requests)
        assert [one["code"] for one in single] == ["applied"] * 3 + ["api_key_invalid"]
        assert operation["code"] == "applied" and plain["status"] == "success"


def test_a_backup_warns_if_its_key_may_not_report_it(guarded, tmp_path):
    node = guarded()
    for role in "audit", "backup":
        assert "no backup was reported" in node.admin("doctor")
        url = str(node.client(role, role).base_url)
        given = ENVIRONMENT | {"SYNCPAY_API_KEY": node.keys[role]}
        said = run(f"{BIN}/syncpay", "backup", tmp_path / role, "--node", url, env=given)
        assert ("needs the role 'backup'" in said) == (role == "audit")
    assert "no backup was reported" not in node.admin("doctor")
