import os
import signal
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime
from decimal import Decimal

import pytest
import syncpay as s
from conftest import BIN, ROOT, certificate, run
from syncpay.outcomes import Step


def kind(outcome):
    return type(outcome).__name__, getattr(outcome, "code", None)


def test_every_type_is_made_and_errors_differ_by_type(start, connect):
    with connect(start().urls[0]) as client:
        hold = s.hold("../a", "b", Decimal("30.50"), timeout_seconds=999)
        sale = s.group([s.capture(hold.id, 20, final=False), s.payment("b", "fees", "0.10")])
        outcomes = client.send_all([
            s.define_currency("PTS", 0), s.open_account("../a", floor=-100, ceiling=5), hold, sale,
            s.void(hold.id), s.refund(sale.id, Decimal("1E-2"), member=0), sale,
            s.change_account("../a", ceiling=None, state="frozen", metadata={"k": "é"}),
            s.payment("../a", "b", 1), s.payment("c", "b", "0.001"),
            s.payment("b", "c", "all", balancing="sender").with_id(hold.id),
        ])  # fmt: skip
        assert list(map(kind, outcomes)) == [("Event", "applied")] * 8 + [
            ("Rejected", "account_frozen"),
            ("Refused", "amount_too_precise"),
            ("Refused", "transaction_id_reused"),
        ]
        account = client.account("../a")
        assert (account.sums.balance, account.metadata) == (Decimal("-19.99"), {"k": "é"})
        assert account.fields["ceiling"] is None and outcomes[6].is_duplicate
        assert client.account("nobody") is None and client.operation("none") is None
        assert client.operation(sale.id).entries == outcomes[3].entries
        assert len(list(client.events(follow=False))) == 8
        with pytest.raises(s.Rejected):
            client.send(s.void(hold.id))
        with pytest.raises(TypeError):
            s.payment("a", "b", 0.1)


def test_a_receipt_is_verified_and_no_changed_one_is(start):
    with s.Client(start().urls[1]) as client:
        operations = [s.payment("a", "b", 1), s.hold("a", "b", 1)]
        operations += [one.with_id(f"x/{n}") for n, one in enumerate(operations)]
        events = client.send_all(operations)
        policy = client.trust_policy()
        receipts = [client.receipt(one.id, policy) for one in operations]
    assert [one.sequence for one in receipts] == [one.sequence for one in events]
    text = receipts[0].text
    assert s.verify_receipt("\ufeff" + text.replace("\n", "\r\n"), policy).signers
    for place in range(text.rindex("\n\n")):
        changed = text[:place] + ("0" if text[place] > "@" else "Q") + text[place + 1 :]
        with pytest.raises(s.Unproven):
            s.verify_receipt(changed, policy)
    unsigned = text[: text.rindex("\n\n")] + "\n\n" + text.splitlines()[-1]
    other = (ROOT / "data/tests/cluster/node1/evidence/policy").read_text()
    for pair in (unsigned, policy), (text, other), (text, ""):
        with pytest.raises(s.Unproven):
            s.verify_receipt(*pair)


def test_a_receipt_proves_the_outcome_and_cannot_hide_a_rejection(start):
    with s.Client(start().urls[1]) as client:
        hold = s.hold("a", "zoë", "5.000", currency="KWD")
        plain, capture, late = s.payment("a", "b", "1.50"), s.capture(hold.id), s.void(hold.id)
        poor = s.payment("wallet", "b", 1)
        client.send_all([plain, hold, capture, late, s.open_account("wallet", floor=0), poor])
        policy = client.trust_policy()
        with pytest.raises(s.Refused, match="not_applied"):
            client.receipt(poor.id, policy)
        paid, captured, voided, unpaid = (
            client.receipt(one.id, policy, any_outcome=True) for one in (plain, capture, late, poor)
        )
    assert paid.steps == (Step("payment", "a", "b", Decimal("1.50"), "USD"),)
    assert captured.steps == (Step("capture", "a", "zoë", Decimal(5), "KWD"),)
    assert [one.outcome for one in (paid, captured, voided, unpaid)] == [
        "applied", "applied", "hold_captured", "insufficient_funds"
    ]  # fmt: skip
    with pytest.raises(s.Unproven, match="not applied"):
        s.verify_receipt(unpaid.text, policy)
    bare = unpaid.text[: unpaid.text.rindex("— ")]
    for forged in bare, bare + paid.text.splitlines()[-1], bare + captured.text.splitlines()[-1]:
        with pytest.raises(s.Unproven, match="hide a rejection|not in the signed tree"):
            s.verify_receipt(forged, policy, any_outcome=True)


def test_lists_and_the_feed_go_on_when_their_node_is_killed(start, connect):
    cluster = start()
    payments = [s.payment("a", "b", "0.01") for _ in range(3500)]
    with connect(cluster.urls[0], timeout=30) as client, ThreadPoolExecutor() as pool:
        sending, ids = pool.submit(client.send_all, payments), []
        for event in client.events(types=["payment"]):
            ids.append(event.transaction_id)
            if len(ids) == 10:
                cluster.kill(0)
            if len(ids) == len(payments):
                break
        assert sorted(ids) == sorted(one.id for one in payments)
        assert set(map(kind, sending.result())) == {("Event", "applied")}
        assert client.account("b").sums.balance == 35


def test_the_deadline_says_what_is_known_and_no_other_cluster_is_asked(start, connect):
    cluster, other = start(1), start(1)
    with connect(cluster.urls + other.urls, timeout=2) as client:
        client.send(s.open_account("a"))
        cluster.processes[0].send_signal(signal.SIGSTOP)
        os.waitpid(cluster.processes[0].pid, os.WUNTRACED)
        with pytest.raises(s.InDoubt, match="^p "):
            client.send(s.payment("a", "b", 1).with_id("p"))
        cluster.kill(0)
        with pytest.raises(s.Unavailable, match="another cluster"):
            client.send(s.payment("a", "b", 1))


def test_tls_with_a_key(start, tmp_path, connect):
    ca, private = certificate(tmp_path)
    cluster = start(
        1, f"http.certificate={ca}", f"http.key={private}", "http.authentication=required",
        f"admin.socket={tmp_path}/s", ca=ca,
    )  # fmt: skip
    socket = f"--node=unix:{tmp_path}/s"
    run(f"{BIN}/syncpay", "access", "set", "app", "pay=w/", socket)
    output = run(f"{BIN}/syncpay", "keys", "create", "app", socket)
    key = next(word for word in output.split() if word.startswith("syncpay_"))
    with connect(cluster.urls, ca=ca, key=lambda: key) as client:
        assert client.send(s.payment("w/1", "b", 1)).fields["principal"] == "app"
        with pytest.raises(s.Refused, match="account_not_allowed"):
            client.send(s.payment("b", "w/1", 1))
    with connect(cluster.urls, ca=ca) as client, pytest.raises(s.Refused, match="credentials"):
        client.account("b")
    distrust = pytest.raises(s.Unavailable, match="CERTIFICATE_VERIFY_FAILED")
    with connect(cluster.urls, key=key, timeout=1) as client, distrust:
        client.account("b")


def test_every_read_has_a_typed_call_and_lists_go_over_pages(start, connect):
    with connect(start(1).urls) as client:
        hold = s.hold("shop", "bank", 5, "EUR", timeout_seconds=999)
        sales = [s.payment(f"w/{n:04}", "shop", 1, "EUR", reference=f"r{n}") for n in range(1100)]
        events = client.send_all([*sales, hold, s.group([hold]).with_id("g")])
        assert [one.name for one in client.accounts("w/")] == [f"w/{n:04}" for n in range(1100)]
        assert [one.number for one in client.entries("shop")] == list(range(1, 1103))
        assert next(client.entries("shop", order="desc")).sums.available == 1090
        assert [one.other_account for one in client.entries("shop", reference="r7")] == ["w/0007"]
        assert client.sums_after("shop", events[9].sequence).balance == 10
        assert client.balance_at("shop", datetime(2200, 1, 1, tzinfo=UTC)).greatest == 1100
        statement = client.statement("shop", date(2020, 1, 1), "2200-01-01")
        assert (statement.opening, statement.lines[7].reference, statement.closing) == (
            0,
            "r7",
            1100,
        )
        assert [(one.account_count, one.sums.sent) for one in client.totals("w/")] == [(1100, 1100)]
        assert [one.name for one in client.branches()] == ["bank", "shop", "w/"]
        assert {one.code: one.decimals for one in client.currencies()}["KWD"] == 3
        holds = list(client.holds("shop", "EUR"))
        assert holds == [client.hold(hold.id), client.hold("g", 0)] and not client.hold("none")
        assert holds[1].member == 0 and holds[0].expires > statement.lines[0].time

        void = s.void(hold.id)
        trials = client.dry_run_all([void, s.void(hold.id), s.payment("a", "a", 1)])
        assert [one.code for one in trials] == ["applied", "hold_voided", "same_account"]
        assert client.dry_run(void).entries == client.send(void).entries

        assert client.account("shop").currency == "EUR" and not client.account("shop", "USD")
        client.send(s.open_account("shop", "CHF"))
        with pytest.raises(s.Refused, match="CHF, EUR"):
            client.account("shop")
        with pytest.raises(ValueError, match="time zone"):
            client.balance_at("shop", datetime(2020, 1, 1))
