"""Finding accounts by state and balance, and operations by prefix and amount."""

from conftest import group, operate, payment
from test_annotations import audited, search
from test_declines import ids
from test_released import read, unpack_operations
from test_spending_limits import opening


def test_accounts_by_state_and_balance(start):
    http = start(1).http()
    frozen = {"type": "change_account", "account": "b", "state": "frozen", "metadata": {"k": "v"}}
    euros = payment("c", "a", "9", currency="EUR")
    operate(http, [payment("a", "b", "0.01"), opening("c", metadata={"k": "v"}), euros, frozen])
    for query, names in {
        "currency=USD&balance_max=-0.01": "a",
        "currency=USD&balance_min=0&balance_max=0": "c",
        "currency=EUR&balance_min=-9": "ac",
        "state=frozen": "b",
        "state=open&metadata.k=v": "c",
        "currency=USD&balance_min=0.01&metadata.k=v": "b",
    }.items():
        found = read(http, f"/v1/accounts?limit=1&{query}")
        assert "".join(one["account"] for one in found) == names, query
    for path, field in {
        "accounts?balance_min=1": "balance_min",
        "accounts?currency=USD&balance_max=0.001": "balance_max",
        "accounts?currency=USD&balance_min=2&balance_max=1": "balance_min",
        "accounts?state=shut": "state",
        "operations?amount=1": "amount",
        "operations?amount=-1&currency=USD": "amount",
        "operations?prefix=users": "prefix",
    }.items():
        response = http.get(f"/v1/{path}")
        assert (response.status_code, response.json()["field"]) == (400, field)


STORY = {
    "open": opening("users/ann", floor=0),
    "top-up": payment("bank", "users/ann", "20"),
    "declined": payment("users/ann", "shops/a", "21"),
    "hold": payment("users/ann", "shops/a", "7", type="hold"),
    "too-much": {"type": "capture", "hold": "hold", "amount": "21"},
    "sale": group({"type": "capture", "hold": "hold"}, payment("shops/a", "fees/x", "2")),
    "sweep": payment("users/ann", "a/b/c/d/e/f", "20", balancing="sender"),
    "deep": group(payment("a/b/c/d/x/f", "bank", "7", currency="EUR"), payment("x", "y")),
}


def tell(http):
    operate(http, [one | {"transaction_id": id} for id, one in STORY.items()])


def test_operations_by_prefix_and_amount(start):
    queries = {
        "prefix=shops/": ["declined", "hold", "too-much", "sale"],
        "prefix=users/": list(STORY)[:-1],
        "prefix=a/b/c/d/e/": ["sweep"],
        "currency=USD&amount=7": ["hold", "sale"],
        "currency=USD&amount=21.00": ["declined", "too-much"],
        "currency=USD&amount=20": ["top-up"],
        "currency=USD&amount=13.0": ["sweep"],
    }
    for settings in [], ["search.enabled=false"]:
        cluster = start(1, *settings)
        tell(cluster.http())
        assert {query: search(cluster.http(), query) for query in queries} == queries
    cluster.back_up()
    assert {query: audited(cluster, query) for query in queries} == queries


def test_hidden_legs_do_not_match(guarded):
    node = guarded()
    tell(node.client("all", "pay", "accounts"))
    fees = node.client("fees", "read:events=fees/")
    assert search(fees, "prefix=shops/") == search(fees, "currency=USD&amount=2") == ["sale"]
    assert search(fees, "prefix=users/") == search(fees, "currency=USD&amount=7") == []


def test_an_old_index_is_rebuilt_with_prefixes_and_amounts(start, tmp_path):
    unpack_operations("9c4771c7", tmp_path)
    (tmp_path / "n1").rename(tmp_path / "node0")
    cluster = start(1, "cluster.name=operations", directory=tmp_path)
    http = cluster.http()
    path = "/v1/operations?limit=1000&type=payment&status=applied"
    old = next(one for one in read(http, path) if "/" in one["sender"])
    amount, currency, prefix = old["amount"], old["currency"], old["sender"].split("/")[0] + "/"
    operate(http, [payment(old["sender"], old["receiver"], amount, currency=currency, force=True)])
    payments = read(http, path)
    same = [one for one in payments if (one["amount"], one["currency"]) == (amount, currency)]
    assert len(same) > 1
    assert ids(read(http, f"{path}&amount={amount}&currency={currency}")) == ids(same)
    under = [p for p in payments if any(p[n].startswith(prefix) for n in ("sender", "receiver"))]
    assert ids(read(http, f"{path}&prefix={prefix}")) == ids(under)
    assert "of another release" in cluster.said() and "corrupted" not in cluster.said()
