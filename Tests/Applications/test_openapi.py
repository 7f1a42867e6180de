import importlib
import json
import socket
import sys

import httpx
import pytest
import syncpay as s
from conftest import ENVIRONMENT, ROOT, run
from openapi_spec_validator import validate


def test_the_served_document_is_valid_and_the_one_in_data(start):
    served = httpx.get(start(1).urls[0] + "/openapi.json", trust_env=False).json()
    validate(served)
    assert served == json.loads((ROOT / "data/openapi.json").read_text())


@pytest.mark.slow
def test_schemathesis_finds_nothing(start, tmp_path):
    url = start(1).urls[0]
    with s.Client(url) as client:
        # What the document's examples name.
        hold = s.hold("wallets/ann", "shop", 90, "EUR", timeout_seconds=9999).with_id("order-17")
        sale = s.group([s.capture(hold.id, 1, final=False), s.payment("shop", "fees", 1, "EUR")])
        client.send_all([hold, sale, s.refund(sale.id), s.payment("a", "b", 1, reference="r")])
        client.receipt(sale.id, client.trust_policy())
    (tmp_path / "schemathesis.toml").write_text('[parameters]\n"query.wait" = 0\n')
    idle = socket.create_server(("127.0.0.1", 0))
    environment = ENVIRONMENT | {
        "IDLE_PEER": f"127.0.0.1:{idle.getsockname()[1]}",
        "SCHEMATHESIS_HOOKS": "schemathesis_hooks",
        "PYTHONPATH": str(ROOT / "Tests/Applications"),
        "no_proxy": "127.0.0.1",
    }
    command = ["schemathesis", "run", url + "/openapi.json", "--checks=all", "--seed=1"]
    with idle:
        run(*command, "--max-examples=20", "--no-color", cwd=tmp_path, env=environment)


def test_a_generated_client_runs_the_story_of_the_wallet(start, tmp_path, monkeypatch):
    url = start(1).urls[0]
    run(
        "openapi-python-client", "generate", "--path", ROOT / "data/openapi.json", "--meta=none",
        "--output-path", tmp_path / "generated",
    )  # fmt: skip
    monkeypatch.setattr(sys, "path", [str(tmp_path), *sys.path])
    m = importlib.import_module("generated.models")
    client = importlib.import_module("generated").Client(url, httpx_args={"trust_env": False})

    def call(name, *path, **options):
        function = importlib.import_module("generated.api.default." + name)
        return function.sync(*path, client=client, **options)

    def open_account(name, currency="EUR", **fields):
        body = m.OpenAccountRequest.from_dict({"account": name, "currency": currency, **fields})
        assert call("open_account", body=body).code == "applied"

    def pay(sender, receiver, amount, currency="EUR", options=(), **fields):
        given = {"sender": sender, "receiver": receiver, "amount": amount, "currency": currency}
        return call("pay", body=m.PaymentRequest.from_dict(given | fields), **dict(options))

    def change(state):
        body = m.ChangeAccountRequest.from_dict({"currency": "EUR", "state": state})
        return call("change_account", ann, body=body).code

    ann = "wallets/ann"
    open_account("bank", floor="unlimited")
    open_account(ann, floor=0, ceiling="500", metadata={"tier": "basic"})
    open_account("shop")
    for key in "accounts.open", "accounts.overdraft":
        body = m.RuleChange.from_dict({"key": key, "value": "no"})
        assert call("set_rule", body=body).status == "done"
    pay("bank", ann, 100, transaction_id="top-up-1")
    order = pay(ann, "shop", "40.00", reference="books", options={"idempotency_key": "order-17"})
    assert [entry.balance for entry in order.entries] == ["60.00", "40.00"]
    assert call("get_operation", "order-17").event.sequence == order.event.sequence
    assert pay(ann, "shop", 75, options={"dry_run": True}).code == "insufficient_funds"
    entries = call("list_entries", ann, currency="EUR").entries
    assert [entry.amount for entry in entries] == ["100.00", "-40.00"]
    assert call("get_totals", prefix="wallets/").totals[0].balance == "60.00"
    assert change("frozen") == change("open") == "applied"
    assert pay(ann, "bank", "all", balancing="sender", transaction_id="sweep").amount == "60.00"
    assert change("closed") == "applied"
    assert [one.state for one in call("list_accounts").accounts] == ["open", "open", "closed"]
    call("define_currency", body=m.DefineCurrencyRequest(currency="PTS", decimals=0))
    open_account("rewards", "PTS", floor="unlimited")
    open_account(ann, "PTS")
    pay("rewards", ann, 40, "PTS", transaction_id="points")
    assert call("get_account", ann, currency="PTS").balance == "40"
    assert call("get_account", "nobody").code == "unknown_account"
    assert len(call("list_events").events) == 13
