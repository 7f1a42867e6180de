"""The rules of a new ledger, and the accounts that were never opened."""

import json

import pytest
from conftest import BIN, operate, payment, run


def rules(cluster):
    found = {one["key"]: one["value"] for one in cluster.http().get("/v1/policy").json()["policy"]}
    return found["accounts.open"], found["accounts.overdraft"]


def codes(http, *operations, query=""):
    return [one["code"] for one in operate(http, list(operations), query)]


def opening(name, **more):
    return {"type": "open_account", "account": name, **more}


VALUES = {"safe": ("safe", "no"), "strict": ("no", "no"), "lenient": ("yes", "yes")}


@pytest.mark.parametrize("first", [None, *VALUES])
def test_a_new_ledger_logs_its_rules_and_keeps_them(start, first):
    cluster = start(3, *[f"cluster.first_rules={first}"] * bool(first), lenient=False)
    assert rules(cluster) == VALUES[first or "safe"]
    for name, values in VALUES.items():
        run(f"{BIN}/syncpay", "policy", name, "--node", cluster.urls[1])
        assert rules(cluster) == values


def test_a_dry_run_knows_the_other_currencies_of_a_name(start):
    http = start(1, lenient=False).http()
    assert codes(http, opening("ann", currency="EUR")) == ["applied"]
    tried = payment("ann", "bob"), payment("alice", "bob")
    for query in "?dry_run=true", "":
        assert codes(http, *tried, query=query) == ["unknown_account", "applied"]
    for one in tried[0], {"type": "change_account", "account": "ann", "state": "frozen"}:
        assert "is opened in another currency" in operate(http, [one])[0]["error"]
    assert http.get("/v1/accounts/bob").json()["opened"] is False
    [answer] = operate(http, [opening("shop"), payment("bob", "shop")])[1:]
    assert "bob was never opened in USD; open it with POST /v1/accounts" in answer["error"]


def test_credentials_use_only_opened_accounts_and_adopt_money_only_with_a_role(guarded, tmp_path):
    secured = guarded(1, "http.authentication=optional", lenient=False)
    anyone, shop = secured.cluster.http(), secured.client("shop", "pay", "open")
    made = payment("a", "b"), payment("b", "c"), payment("a", "d", type="hold")
    assert set(codes(anyone, *made)) == {"applied"}
    for one in payment("a", "b"), payment("a", "b", metadata={"k": "v"}), payment("x", "y"):
        assert codes(shop, one) == ["unknown_account"]
    (tmp_path / "f.csv").write_text("transaction_id,sender,receiver,amount,currency\nr,a,b,1,USD\n")
    secured.client("app", "pay", "read:balance")
    words = f"{BIN}/syncpay", "import", tmp_path / "f.csv", "--node", secured.cluster.urls[0]
    assert "a was never opened" in run(
        *words, status=1, env={"SYNCPAY_API_KEY": secured.keys["app"]}
    )
    adoptions = [opening(name, floor="0") for name in "bcd"]
    assert codes(shop, *adoptions) == ["applied", "account_exists", "account_exists"]
    office = secured.client("office", "accounts=c")
    assert codes(office, adoptions[1]) == ["applied"]
    assert codes(shop, payment("c", "b")) == ["applied"]


@pytest.mark.parametrize(
    ("rows", "missing"),
    [("bank,ann,5,EUR", "ann"), ("bank,ann,5,USD", "an account"), ("alice,bob,5,EUR", None)],
)
def test_the_check_of_an_import_knows_the_safe_rules(start, tmp_path, rows, missing):
    cluster = start(1, lenient=False)
    operate(cluster.http(), [opening("bank", currency="EUR", floor="unlimited")])
    (tmp_path / "old.csv").write_text(f"transaction_id,sender,receiver,amount,currency\nr,{rows}\n")
    words = f"{BIN}/syncpay", "import", tmp_path / "old.csv", "--node", cluster.urls[0]
    said = run(*words, status=1 if missing else 0)
    if missing:
        assert f"{missing} does not exist" in said and "no row was sent" in said
        assert cluster.http().get("/v1/operations/r").status_code == 404
    if missing == "ann":
        run(*words, "--open-accounts")
        assert "opened" not in cluster.http().get("/v1/accounts/ann?currency=EUR").json()


def test_lenient_rules_that_somebody_has_chosen_are_only_a_warning(start):
    def severities(cluster):
        findings = map(json.loads, cluster.doctor()[1].splitlines())
        return [one["level"] for one in findings if "mistyped" in json.dumps(one)]

    assert severities(start(1)) == ["warning"]
    assert severities(start(1, lenient=False)) == []
