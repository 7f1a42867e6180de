"""The first answer comes from the ledger and all later ones from its files. They are equal."""

import pytest
import syncpay
from conftest import every_type, group, operate, payment

BRIEF = ["transaction_id", "status", "code", "duplicate", "sequence"]


@pytest.fixture
def cluster(start):
    return start(3)


def briefly(answer):
    return {name: (answer | answer["event"])[name] for name in BRIEF}


def test_first_answers_equal_repetitions_on_another_node(cluster):
    wide = [group(*[payment(f"a{n}", f"b{n}") for n in range(64)]) for _ in range(300)]
    # The entries of so many steps are not all kept for the answer.
    sent = every_type() + [one | {"transaction_id": f"g{n}"} for n, one in enumerate(wide)]
    sent += [{"type": "refund", "payment": f"g{n}", "transaction_id": f"r{n}"} for n in range(300)]
    first = operate(cluster.http(), sent)
    assert [one["duplicate"] for one in first] == [False] * len(sent)
    assert [one | {"duplicate": False} for one in operate(cluster.http(1), sent)] == first
    assert first[13]["member"] == 1 and len(first[-1]["entries"]) == 128


def test_a_list_without_entries_has_the_outcomes_alone(cluster):
    http = cluster.http()
    wrong = [payment("a", "a", transaction_id="same"), payment("x", "y", transaction_id="1"), 7]
    sent = wrong[:1] + every_type() + every_type()[:2] + wrong[1:]
    dry = operate(http, sent, "?entries=false&dry_run=true")
    first = operate(http, sent, "?entries=false")
    full = operate(http, sent)
    assert [first[n] for n in (0, -2, -1)] == [full[n] for n in (0, -2, -1)]
    assert [one["http_status"] for one in (first[0], first[-2], first[-1])] == [400, 422, 400]
    assert [list(one) for one in first[1:-2]] == [BRIEF] * 16
    assert [one["duplicate"] for one in first[1:-2]] == [False] * 14 + [True] * 2
    expected = list(map(briefly, full[1:-2]))
    assert [one | {"duplicate": True} for one in first[1:-2]] == expected
    assert operate(http, sent, "?entries=false")[1:-2] == expected
    assert dry[1:-2] == [{name: one[name] for name in BRIEF[:-1]} for one in first[1:-2]]
    assert http.post("/v1/operations?entries=no", json=sent).status_code == 400


def test_the_python_client_sends_without_entries(cluster):
    with syncpay.Client(cluster.urls) as client:
        hold = syncpay.hold("a", "b", "5")
        sent = [hold, syncpay.capture(hold.id), syncpay.void(hold.id)]
        held, captured, voided = client.send_all(sent, entries=False)
        assert (held.type, captured.type, captured.entries) == ("hold", "capture", ())
        assert captured.sequence == client.send(sent[1]).sequence
        assert isinstance(voided, syncpay.Rejected) and str(voided) == "rejected (hold_captured)"
        sent = [syncpay.hold("a", "a", "5"), syncpay.payment("a", "b", "5")]
        refused, paid = client.send_all([one.with_id("twice") for one in sent], entries=False)
        assert isinstance(refused, syncpay.Refused) and paid.type == "payment"
