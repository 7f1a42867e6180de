"""Annotations, on real nodes and in the audit."""

import json
import shutil

from conftest import BIN, eventually, every_type, group, operate, payment, run
from test_declines import ids
from test_released import read
from test_spending_limits import codes


def note(target, id=None, **pairs):
    return {"type": "annotate", "operation": target, "metadata": pairs, "transaction_id": id}


def look_up(http, id):
    def complete():
        found = http.get(f"/v1/operations/{id}").json()
        return "annotations_unavailable" not in found and found

    return eventually(complete)


def search(http, query):
    return ids(read(http, f"/v1/operations?order=asc&limit=2&{query}"))


def audited(cluster, query, *more):
    """The ids that the audit finds in the cluster's backup, for the same query as `search`."""
    words = [f"--{pair}".replace("metadata.", "metadata=") for pair in query.split("&")]
    command = f"{BIN}/syncpay-audit", "find", cluster.directory / "backup", "--format=json"
    return ids(map(json.loads, run(*command, *words, *more).splitlines()[:-1]))


def test_only_applied_operations_with_money_can_be_annotated(start):
    http = start(1).http()
    notes = [note(str(n), case="7") for n in range(15)]
    expected = [
        "applied" if n in (1, 2, 3, 4, 6, 7, 8, 9) else "operation_unknown" for n in range(15)
    ]
    for query in "?dry_run=true", "":
        found = codes(http, *notes, *every_type(), *notes, query=query)
        assert (set(found[:15]), found[-15:]) == ({"operation_unknown"}, expected)
    for query in "?dry_run=true", "":
        assert codes(http, *notes, query=query) == expected
    wrong = note("1"), group(note("1", a="b")), note("1", a="b") | {"member": 0}
    assert codes(http, *wrong) == ["metadata_invalid", "type_invalid", "field_unknown"]
    nested = note("1", "n", a="b"), note("n", a="b"), note("own", "own", a="b")
    assert codes(http, *nested) == ["applied", "operation_unknown", "operation_unknown"]


def test_reads_and_searches_have_them_and_a_retry_does_not(start):
    cluster = start(1)
    http = cluster.http()
    paid = payment("users/ann", "shop", transaction_id="p", metadata={"order": "1"})
    [first, _] = operate(http, [paid, payment("x", "y", transaction_id="x/annotate")])
    body = {"transaction_id": "a", "metadata": {"bank": "old", "empty": ""}}
    assert http.post("/v1/operations/p/annotate", json=body).json()["operation"] == "p"
    assert http.get("/v1/operations/x/annotate").json()["sender"] == "x"
    operate(http, [note("p", "b", bank="new", case="7"), note("p", "a", bank="old", empty="")])
    assert operate(http, [paid]) == [first | {"duplicate": True}]
    queries = {
        "metadata.bank=old": ["p", "a"],
        "metadata.bank=old&metadata.case=7&metadata.order=1": ["p"],
        "metadata.bank=old&account=x": [],
        "metadata.order=1": ["p"],
        "original=p": ["a", "b"],
        "prefix=users/": ["p", "a", "b"],
    }
    cluster.back_up()
    assert {query: audited(cluster, query) for query in queries} == queries
    assert audited(cluster, "metadata.case=7", "--limit=1") == ["p"]
    for _ in range(2):
        found = look_up(cluster.http(), "p")
        assert found["annotations"] == {"bank": "new", "case": "7", "empty": ""}
        assert found["metadata"] == {"order": "1"}
        assert {query: search(cluster.http(), query) for query in queries} == queries
        cluster.kill(0)
        shutil.rmtree(cluster.directory / "node0/index")
        cluster.restart()


def test_a_read_says_what_it_lacks(start):
    cluster = start(1, "search.enabled=false")
    http = cluster.http()
    cluster.pay("many", "long")
    operate(http, [note("many", **{f"k{n}": "v"}) for n in range(1000)])
    assert "annotations_truncated" not in look_up(http, "many")
    operate(http, [note("many", last="v")])
    operate(http, [note("long", **{f"{n:02}": "v" * 1022}) for n in range(65)])
    for id, count, oldest in ("many", 1000, "k0"), ("long", 64, "00"):
        found = look_up(http, id)
        assert found["annotations_truncated"] and len(found["annotations"]) == count
        assert oldest not in found["annotations"]

    cluster.kill(0)
    shutil.rmtree(cluster.directory / "node0/index")
    (cluster.directory / "node0/index").write_text("not a directory")
    cluster.restart()
    found = cluster.ask("/v1/operations/many").json()
    assert found["annotations_unavailable"] and "annotations" not in found


def test_the_role_must_cover_every_sender(guarded):
    node = guarded()
    sent = {
        "sale": group(payment("ann", "shop"), payment("shop", "fees")),
        "hold": payment("ann", "shop", type="hold"),
        "capture": {"type": "capture", "hold": "hold"},
        "refund": {"type": "refund", "payment": "capture"},
    }
    requests = [one | {"transaction_id": id} for id, one in sent.items()]
    notes = [note(id, case="7") for id in sent]
    shop = node.client("shop", "pay", "annotate=shop")
    expected = ["operation_unknown"] * 3 + ["applied"]
    assert codes(shop, *requests, *notes)[4:] == codes(shop, *notes) == expected
    decoy = payment("shop", "x", transaction_id="hold")
    assert codes(shop, decoy, notes[1]) == ["transaction_id_reused", "operation_unknown"]
    assert codes(node.client("payer", "pay"), notes[0]) == ["role_missing"]
    both = node.client("both", "annotate=ann", "annotate=shop")
    assert codes(both, note("sale", "n", case="8")) == ["applied"]
    guesses = note("sale", "n", case="8"), note("sale", "n", case="9")
    assert codes(shop, *guesses) == ["operation_unknown"] * 2

    fees = node.client("fees", "read:events=fees")
    assert look_up(fees, "sale")["annotations"] == look_up(fees, "n")["metadata"] == {"case": "8"}
    assert ids(fees.get("/v1/events?after=0").json()["events"]) == ["sale", "n"]
    assert (search(fees, "metadata.case=8"), search(fees, "metadata.case=7")) == (["sale", "n"], [])
    assert fees.get("/v1/receipts/n").json()["code"] == "members_hidden"
    assert node.client("other", "read:events=x").get("/v1/operations/n").status_code == 404


def test_annotations_return_as_soon_as_the_index_can_be_written(start):
    cluster = start(1)
    note = {"type": "annotate", "operation": "paid", "metadata": {"case": "7"}}
    operate(cluster.http(), [payment("a", "b", transaction_id="paid"), note])
    cluster.kill(0)
    index = cluster.files("index")[0].parent
    shutil.rmtree(index)
    index.touch()
    cluster.start(0)
    eventually(lambda: "indexing has stalled" in cluster.said())
    eventually(lambda: "annotations_unavailable" in cluster.ask("/v1/operations/paid").json())
    index.unlink()
    # An index that nobody reads commits only after 30 seconds.
    eventually(lambda: "annotations" in cluster.ask("/v1/operations/paid").json(), seconds=25)
