"""A rejected capture, void, adjustment or refund concerns the accounts that it refers to."""

import json

from conftest import BIN, group, operate, payment, run
from test_released import read, unpack_operations


def story():
    """Operations, each with its code and with whether it concerns ann."""
    raised = {"type": "adjust_hold", "hold": "hold", "amount": "500"}
    own_hold = payment("ann", "shop", type="hold")
    return {
        "open": ({"type": "open_account", "account": "ann", "floor": "0"}, "applied", True),
        "early": ({"type": "void", "hold": "hold"}, "hold_unknown", False),
        "top-up": (payment("bank", "ann", "100"), "applied", True),
        "hold": (payment("ann", "shop", "80", type="hold"), "applied", True),
        "raise": (raised, "insufficient_funds", True),
        "in-group": (group(payment("x", "y"), raised), "insufficient_funds", True),
        "unreached": (group(payment("x", "x2"), {"type": "void", "hold": "no"}, raised),
                      "hold_unknown", False),
        "capture": ({"type": "capture", "hold": "hold", "amount": "81"}, "above_hold", True),
        "refund": ({"type": "refund", "payment": "top-up"}, "insufficient_funds", True),
        "own": (group(own_hold, raised | {"hold": "own", "member": 0}), "insufficient_funds", True),
        "void": ({"type": "void", "hold": "hold"}, "applied", True),
        "again": ({"type": "void", "hold": "hold"}, "hold_voided", True),
    }  # fmt: skip


def ids(operations):
    return [one["transaction_id"] for one in operations]


def tell(http):
    sent = [one | {"transaction_id": id} for id, (one, _, _) in story().items()]
    assert [one["code"] for one in operate(http, sent)] == [one[1] for one in story().values()]
    return [id for id, one in story().items() if one[2]]


def test_the_search_the_feed_and_the_audit_find_them(start):
    for settings in [], ["search.enabled=false"]:
        cluster = start(1, *settings)
        expected = tell(cluster.http())
        assert ids(cluster.ask("/v1/events?after=0&prefix=ann").json()["events"]) == expected
        if not settings:
            page = cluster.ask("/v1/operations?order=asc&account=ann&currency=USD").json()
            assert ids(page["operations"]) == expected
    cluster.back_up()
    words = "find", cluster.directory / "backup", "--account=ann", "--status=rejected"
    lines = run(f"{BIN}/syncpay-audit", *words, "--format=json").splitlines()
    found = {json.loads(line).get("transaction_id") for line in lines} - {None}
    assert found == {id for id in expected if story()[id][1] != "applied"}


def test_the_owner_reads_them_and_a_stranger_learns_no_account(guarded):
    node = guarded()
    expected = tell(node.client("all", "pay", "accounts"))
    ann = node.client("ann", "read:events=ann")
    assert ids(ann.get("/v1/events?after=0").json()["events"]) == expected
    assert ids(ann.get("/v1/operations?order=asc").json()["operations"]) == expected
    assert [id for id in story() if ann.get(f"/v1/operations/{id}").is_success] == expected
    legs = ann.get("/v1/operations/in-group").json()["operations"]
    assert [leg.get("hidden", False) for leg in legs] == [True, False]

    stranger = node.client("stranger", "pay=s", "read:events=s2")
    [guess] = operate(stranger, [{"type": "adjust_hold", "hold": "hold", "amount": "1"}])
    assert guess["code"] == "hold_unknown"
    assert ids(stranger.get("/v1/operations").json()["operations"]) == [guess["transaction_id"]]
    assert stranger.get("/v1/operations?currency=USD").json()["operations"] == []
    assert ids(ann.get("/v1/events?after=0").json()["events"]) == expected


def test_an_old_index_is_rebuilt_and_finds_them(start, tmp_path):
    unpack_operations("9c4771c7", tmp_path)
    (tmp_path / "n1").rename(tmp_path / "node0")
    cluster = start(1, "cluster.name=operations", directory=tmp_path)
    http = cluster.http()
    path = "/v1/operations?limit=1000&type=adjust_hold&status=rejected"
    declined = [one for one in read(http, path) if one["code"] == "insufficient_funds"]
    name = declined[0]["account"]
    found = ids(read(http, f"{path}&account={name}"))
    assert {one["transaction_id"] for one in declined if one["account"] == name} <= set(found)
    assert "of another release" in cluster.said() and "corrupted" not in cluster.said()


def test_a_missing_permission_is_named_as_far_as_that_reveals_nothing(guarded):
    node = guarded()
    sent = {"paid": payment("ann", "shop"), "held": payment("ann", "shop", type="hold")}
    operate(node.client("all", "pay"), [one | {"transaction_id": id} for id, one in sent.items()])

    def reason(client, operation):
        [answer] = operate(client, [operation])
        assert answer["code"] in ("payment_unknown", "hold_unknown")
        return answer["error"]

    ann = node.client("ann", "pay=ann", "read:events=ann")
    assert "role pay for shop" in reason(ann, {"type": "refund", "payment": "paid"})
    shop = node.client("shop", "capture=shop", "read:balance=shop")
    assert "role pay for ann" in reason(shop, {"type": "adjust_hold", "hold": "held", "amount": 2})
    refused = node.client("reader", "read:events").post("/v1/holds/held/adjust", json={"amount": 2})
    assert refused.json()["error"].endswith("needs the role pay")
    stranger = node.client("stranger", "pay=x", "read:events=x")
    for type, field, id in ("refund", "payment", "paid"), ("void", "hold", "held"):
        forbidden, absent = (reason(stranger, {"type": type, field: one}) for one in (id, "no"))
        assert forbidden == absent and "role pay" in absent
