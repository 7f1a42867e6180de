"""The quick paths of single requests, against the general ones."""

from conftest import every_type, operate, payment


def without_position(response):
    entries = [one | {"sequence": 0, "time": ""} for one in response["entries"]]
    return response | {"event": None, "expires": None, "entries": entries}


def test_operations_get_the_same_responses_alone_and_in_a_batch_request(start):
    alone, together = start(1).http(), start(1).http()
    singly = [operate(alone, [one])[0] for one in every_type()]
    expected = operate(together, every_type())
    assert [*map(without_position, singly)] == [*map(without_position, expected)]
    for sent, first in zip(every_type(), singly, strict=True):
        assert operate(alone, [sent]) == [first | {"duplicate": True}]
        found = alone.get(f"/v1/operations/{sent['transaction_id']}").json()
        assert first.items() <= found.items()


def test_a_page_is_the_same_wherever_the_holds_of_its_entries_are(start):
    http = start(1).http()
    hold = payment("ann", "inn", "2", type="hold", transaction_id="stay", reference="room 7")
    capture = {"type": "capture", "hold": "stay", "transaction_id": "bill"}
    added = [hold, capture, {"type": "refund", "payment": "bill"}]
    for one in [*every_type(), payment("bank", "ann", "50"), *added]:
        operate(http, [one])

    def entries(account, **query):
        while True:
            page = http.get(f"/v1/accounts/{account}/entries", params=query).json()
            yield from page["entries"]
            if not page["next_cursor"]:
                return
            query["cursor"] = page["next_cursor"]

    for account in "ann", "shop", "inn":
        whole = [*entries(account, **{"from": "2020-01-01T00:00:00Z"})]
        for limit in 1, 2, 3, 100:
            assert [*entries(account, limit=limit)] == whole
            assert [*entries(account, limit=limit, order="desc")] == whole[::-1]
    assert [(one["other_account"], one.get("original_reference")) for one in whole] == [
        ("ann", None), ("ann", "room 7"), ("ann", "room 7"),
    ]  # fmt: skip


def test_a_balance_is_the_same_with_and_without_a_task(start):
    http = start(1).http()
    operate(http, every_type())
    for account, currency, status in ("ann", "USD", 200), ("shop", "USD", 200), ("ann", "EUR", 404):
        path = f"/v1/accounts/{account}?currency={currency}"
        short, usual = http.get(path), http.get(path + "&nearest=false")
        assert (short.status_code, short.json()) == (status, usual.json())
