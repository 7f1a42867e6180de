"""The largest requests leave room for other clients, and answers come in bounded parts."""

from concurrent.futures import ThreadPoolExecutor

from conftest import events, group, named, operate, payment


def wide_groups(http, count):
    """Groups g0, g1, … of 64 payments."""
    members = [payment(f"a{n}", f"b{n}") for n in range(64)]
    for first in range(0, count, 128):
        numbers = range(first, min(count, first + 128))
        operate(http, [group(*members, transaction_id=f"g{n}") for n in numbers])


def refunds(count):
    return [named({"type": "refund", "payment": f"g{n}"}) for n in range(count)]


def test_others_pay_between_the_parts_of_a_long_list_and_the_leader_stays(start):
    cluster = start(3)
    http, other = cluster.http(), cluster.http(1)
    wide_groups(http, 1024)
    term = http.get("/v1/leader").json()["term"]
    with ThreadPoolExecutor() as threads:
        for query in "?dry_run=true", "":
            long = threads.submit(http.post, "/v1/operations" + query, json=refunds(1024))
            paid = []
            while not long.done():
                paid += [one["event"]["sequence"] for one in operate(other, [payment("x", "y")])]
            answer = long.result()
            assert answer.headers["transfer-encoding"] == "chunked"
            assert [(one["code"], len(one["entries"])) for one in answer.json()] == [
                ("applied", 128)
            ] * 1024
    first, last = (answer.json()[n]["event"]["sequence"] for n in (0, -1))
    assert any(first < sequence < last for sequence in paid)
    assert http.get("/v1/leader").json()["term"] == term


def test_pages_of_the_feed_are_bounded_in_bytes(start):
    http = start(1).http()
    metadata = {f"{n:x}": "\x01" * 63 for n in range(16)}
    members = [payment(f"a{n}", f"b{n}", metadata=metadata) for n in range(32)]
    ids = [f"g{n}" for n in range(100)]
    for id in ids:
        assert operate(http, [group(*members, transaction_id=id)])[0]["code"] == "applied"
    for query in "limit=10000", "limit=10000&entries=false":
        pages = list(events(http, query))
        assert max(len(page.content) for page in pages) < 7 << 20
        assert [one["transaction_id"] for page in pages for one in page.json()["events"]] == ids


def test_pages_of_transactions_pass_over_wide_groups_without_a_gap(start):
    http = start(1).http()
    wide_groups(http, 600)
    operate(http, refunds(600))
    found = {}
    for order in "asc", "desc":
        query, found[order] = {"account": "b7", "limit": 500, "order": order}, []
        while query.get("cursor", "") is not None:
            page = http.get("/transactions", params=query).json()
            found[order] += [(one["transaction_id"], one["sender"]) for one in page["transactions"]]
            query["cursor"] = page["next_cursor"]
    assert found["asc"][:600] == [(f"g{n}", "a7") for n in range(600)]
    assert len(set(found["asc"])) == 1200 and found["asc"] == found["desc"][::-1]
