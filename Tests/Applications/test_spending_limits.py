"""Spending limits and the role `open`, on real nodes and through every client."""

from decimal import Decimal

import syncpay
from conftest import BIN, ROOT, eventually, group, named, operate, payment, run

LIMIT = {"amount": "50.00", "per": "month"}


def opening(name, **more):
    return {"type": "open_account", "account": name, **more}


def codes(http, *operations, query=""):
    return [one["code"] for one in operate(http, list(operations), query)]


def test_every_route_is_limited_until_the_next_period(start, tmp_path):
    cluster = start(1)
    http = cluster.http()
    operate(http, [opening("ann", spending_limit=LIMIT), payment("ann", "shop", "30")])
    plain = {"sender": "ann", "receiver": "shop", "amount": 21}
    for path in "/payment", "/v1/payments", "/v1/holds", "/v1/payments?dry_run=true":
        body = http.post(path, json=named(plain)).json()
        assert (body["code"], body["account"]) == ("above_spending_limit", "ann")
    (tmp_path / "file.csv").write_text(
        "transaction_id,sender,receiver,amount\na,ann,x,15\nb,ann,y,14\n"
    )
    words = "pay", "--file=file.csv", "--dry-run", f"--node={cluster.urls[0]}"
    assert "spending limit" in run(f"{BIN}/syncpay", *words, cwd=tmp_path)

    cluster.restart()
    before = cluster.ask("/v1/accounts/ann").json()["spending_limit"]
    assert before == LIMIT | {"spent": "30.00", "resets": before["resets"]}
    assert before["resets"].endswith("-01T00:00:00.000000Z")
    listed = cluster.ask("/v1/accounts").json()["accounts"]
    assert [one["spending_limit"] for one in listed] == [before, None]

    cluster.kill(0)
    cluster.settings = ["time.kernel=false"]
    cluster.start(0, "syncpayd-wrong-clock", f"--clock-offset={32 * 86_400_000}")
    eventually(lambda: cluster.is_ready(cluster.urls[0]))
    after = cluster.ask("/v1/accounts/ann").json()["spending_limit"]
    assert after["spent"] == "0.00" and after["resets"] > before["resets"]
    for query in "?dry_run=true", "":
        found = codes(cluster.http(), payment("ann", "x", "50"), payment("ann", "x"), query=query)
        assert found == ["applied", "above_spending_limit"]
    cluster.back_up()
    run(f"{BIN}/syncpay-audit", "verify", cluster.directory / "backup")
    read = run("python3", ROOT / "tools/read_segment.py", *cluster.files("log"))
    assert '"month"' in read


def test_an_invalid_limit_is_refused(start):
    http = start(1).http()
    invalid = ["50", {}, [LIMIT], {"amount": "5"}, LIMIT | {"per": "hour"}, LIMIT | {"spent": "0"}]
    invalid += [LIMIT | {"amount": amount} for amount in ("-1", "all", None, True)]
    found = codes(http, *(opening("a", spending_limit=one) for one in invalid))
    assert set(found) == {"spending_limit_invalid"}
    others = [opening("a", spending_limit=LIMIT | {"amount": n}) for n in ("0.001", 1e30, 0)]
    expected = ["spending_limit_too_precise", "spending_limit_too_large", "applied"]
    assert codes(http, *others, payment("a", "b")) == [*expected, "above_spending_limit"]


def test_the_role_open_cannot_create_money(guarded):
    http = guarded().client("signup", "open=users/")
    forbidden = [opening("users/a", floor=floor) for floor in (None, "unlimited", "-0.01")]
    forbidden += [
        opening("users/a"),
        {"type": "change_account", "account": "users/a", "floor": 0},
        payment("users/a", "users/b"),
    ]
    for one in forbidden:
        assert codes(http, one, group(opening("users/c", floor=0), one)) == ["role_missing"] * 2
    assert "explicit floor" in http.post("/v1/accounts", json={"account": "users/a"}).text
    currency = {"type": "define_currency", "currency": "PTS", "decimals": 0}
    assert codes(http, opening("x", floor=0), currency) == ["account_not_allowed", "role_missing"]
    assert http.post("/v1/accounts", json=opening("users/a", floor="0")).is_success
    assert http.post("/v1/groups", json=group(opening("users/b", floor=5))).is_success
    assert codes(http, opening("users/c", floor=0, spending_limit=LIMIT)) == ["applied"]


def test_the_python_client(start, connect):
    with connect(start(1).urls) as client:
        client.send(syncpay.open_account("a/1", spending_limit=syncpay.SpendingLimit(4, "month")))
        client.send(syncpay.payment("a/1", "b", 3).with_id("p"))
        client.send(syncpay.annotate("p", {"case": "7"}))
        [account] = client.accounts(currency="USD", state="open", balance_max=Decimal("-0.01"))
        assert (account.spending_limit.spent, account.spending_limit.resets.day) == (3, 1)
        [found] = client.operations(prefix="a/", amount=3, currency="USD")
        assert found.annotations == {"case": "7"}
        for limit in account.spending_limit, None:
            client.send(syncpay.change_account("a/1", spending_limit=limit))
            assert client.account("a/1").spending_limit == limit


SCRIPT = """
import * as s from "syncpay";
const client = new s.Client(process.argv[1]);
await client.send(s.openAccount({ account: "a/1", spending_limit: { amount: 4n, per: "month" } }));
await client.send(s.payment({ sender: "a/1", receiver: "b", amount: 3 }).withId("p"));
await client.send(s.annotate({ operation: "p", metadata: { case: "7" } }));
for await (const one of client.accounts({ currency: "USD", state: "open", balance_max: -1 })) {
  for (const spending_limit of [one.spending_limit, null]) {
    await client.send(s.changeAccount({ account: one.account, spending_limit }));
    console.log((await client.account("a/1")).spending_limit?.spent ?? "none");
  }
}
for await (const one of client.operations({ prefix: "a/", amount: "3", currency: "USD" })) {
  console.log(one.annotations.case);
}
"""

GO = """package main

import (
	"context"
	"fmt"
	"os"

	s "syncpay.local/syncpay"
)

func main() {
	ctx := context.Background()
	client, _ := s.NewClient(s.Config{Nodes: os.Args[1:2]})
	send := func(operation s.Operation) {
		if _, err := client.Send(ctx, operation); err != nil {
			panic(err)
		}
	}
	first := &s.SpendingLimit{Amount: "4", Per: "month"}
	send(s.New(s.OpenAccount{Account: "a/1", SpendingLimit: first}))
	send(s.WithID("p", s.Payment{Sender: "a/1", Receiver: "b", Amount: "3"}))
	send(s.New(s.Annotate{Operation: "p", Metadata: s.Metadata{"case": "7"}}))
	overdrawn := s.AccountQuery{Currency: "USD", State: "open", BalanceMax: "-1"}
	for one := range client.Accounts(ctx, overdrawn) {
		for _, limit := range []*s.SpendingLimit{one.SpendingLimit, {Amount: s.NoLimit}} {
			send(s.New(s.ChangeAccount{Account: one.Name, SpendingLimit: limit}))
			if now, _ := client.Account(ctx, "a/1", ""); now.SpendingLimit == nil {
				fmt.Println("none")
			} else {
				fmt.Println(now.SpendingLimit.Spent)
			}
		}
	}
	for one := range client.Operations(ctx, s.Search{Prefix: "a/", Amount: "3", Currency: "USD"}) {
		fmt.Println(one.Annotations["case"])
	}
}
"""


def test_the_typescript_client(start, node_project):
    said = run("node", "--input-type=module", "-e", SCRIPT, start(1).urls[0], cwd=node_project)
    assert said.split()[:3] == ["3.00", "none", "7"]


def test_the_go_client(start, tmp_path):
    (tmp_path / "main.go").write_text(GO)
    module = ROOT / "Tests/Applications/drivers/go"
    said = run("go", "run", tmp_path / "main.go", start(1).urls[0], cwd=module)
    assert said.split() == ["3.00", "none", "7"]
