"""Totals that legs share, and several spending limits, on real nodes and through every client."""

import json
import subprocess

import syncpay
from conftest import BIN, ROOT, group, operate, payment, run, swift_program
from test_spending_limits import codes, opening

FUNDS = [opening("ann/promo", floor=0), opening("ann/cash", floor=0)]
FUNDS += [payment("bank", "ann/promo", "30"), payment("bank", "ann/cash", "100")]
LEGS = payment("ann/promo", "shop", "rest", balancing="sender"), payment("ann/cash", "shop", "rest")
ORDER = group(*LEGS, total="80", transaction_id="order")


def feed(http):
    return http.get("/v1/events?after=0").json()["events"]


def taken(answer):
    return [leg.get("amount") for leg in answer["operations"]]


def with_amount(http, amount):
    found = http.get(f"/v1/operations?currency=USD&amount={amount}").json()["operations"]
    return [one["transaction_id"] for one in found]


def test_every_output_has_what_each_leg_took(start, database, relay, tmp_path):
    cluster = start(1)
    short = group(LEGS[0], total="5", transaction_id="short")
    *_, order, rejected = operate(cluster.http(), [*FUNDS, ORDER, short])
    assert (taken(order), order["total"]) == (["30.00", "50.00"], "80.00")
    assert (rejected["code"], taken(rejected)) == ("total_not_reached", [None])

    cluster.restart()
    http, node = cluster.http(), f"--node={cluster.urls[0]}"
    [retried] = operate(http, [ORDER | {"total": 80.0}])
    assert retried["duplicate"]
    capped = ORDER | {"operations": [LEGS[0], LEGS[1] | {"amount_max": "80"}]}
    assert codes(http, ORDER | {"total": "81"}, capped) == ["transaction_id_reused"] * 2
    [found] = http.get("/v1/operations?currency=USD&amount=50").json()["operations"]
    for answer in retried, found, http.get("/v1/operations/order").json(), feed(http)[-2]:
        assert (taken(answer), answer["total"]) == (["30.00", "50.00"], "80.00")

    relay.once(node, "--to", database.url)
    rows = database.rows(
        "SELECT amount FROM syncpay.entries WHERE account = 'shop' ORDER BY number"
    )
    assert [row["amount"] for row in rows] == [30, 50]

    cluster.back_up()
    (tmp_path / "policy").write_text(cluster.ask("/v1/trust-policy").text)
    (tmp_path / "receipt").write_text(cluster.ask("/v1/receipts/order").text)
    proved = run(
        f"{BIN}/syncpay-audit", "verify-receipt", "receipt", "--policy=policy", cwd=tmp_path
    )
    backup = cluster.directory / "backup"
    for said in proved, run(f"{BIN}/syncpay-audit", "explain", backup, "--id=order"):
        assert all(amount in said for amount in ("30.00", "50.00", "total of 80")), said
    assert '"rest"' in run("python3", ROOT / "tools/read_segment.py", *cluster.files("log"))


def test_only_a_reader_of_every_leg_sees_the_total(guarded):
    secured = guarded()
    operate(secured.client("whole", "pay", "accounts"), [*FUNDS, ORDER])
    issuer = secured.client("issuer", "read:events=ann/promo")
    seen = [issuer.get("/v1/operations/order").json(), feed(issuer)[-1]]
    seen += issuer.get("/v1/operations?type=group").json()["operations"]
    assert len(seen) == 3
    for answer in seen:
        assert (taken(answer), "total" in answer) == (["30.00", None], False)
    shop = secured.client("shop", "read:events=shop")
    assert shop.get("/v1/operations/order").json()["total"] == "80.00"
    assert (with_amount(issuer, 80), with_amount(shop, 80)) == ([], ["order"])


def test_a_search_finds_a_group_by_its_total(start):
    http = start(1).http()
    back = [{"type": "refund", "payment": "order", "member": n, "amount": "rest"} for n in (1, 0)]
    requests = [
        ORDER,
        group(*back, total="60", transaction_id="back"),
        group(*back, total="61", transaction_id="too-much"),
        group(*LEGS, total="500", transaction_id="too-dear"),
    ]
    operate(http, [*FUNDS, *requests])
    for request in requests:
        assert with_amount(http, request["total"]) == [request["transaction_id"]]


def test_a_partial_refund_without_a_leg_does_not_blame_permissions(guarded):
    secured = guarded()
    operate(secured.client("whole", "pay", "accounts"), [*FUNDS, ORDER])
    refund = {"type": "refund", "payment": "order", "amount": "1"}
    [said] = map(json.dumps, operate(secured.client("shop", "pay=shop"), [refund]))
    assert "must name one of its legs" in said
    assert "permission" not in said


def test_the_node_checks_a_total_against_its_maximum(start):
    http = start(1, "payment.amount_max=70").http()
    operate(http, [payment("ann/cash", "shop", "60", transaction_id="paid")])
    refund = {"type": "refund", "payment": "paid", "amount": "rest"}
    assert codes(http, ORDER, group(refund, total="80")) == [
        "amount_too_large",
        "total_not_reached",
    ]


# Each client holds 80 from two sources under two limits, and then reads across accounts.
SAID = ["80.00", "20.00", "60.00", "year", "60.00", "2", "0", "1", "10.00", "1"]


def test_the_python_client(start, connect):
    cluster = start(1)
    operate(cluster.http(), FUNDS)
    limits = [syncpay.SpendingLimit(90, per, restore_released=True) for per in ("year", "month")]
    first = syncpay.hold("ann/promo", "shop", "rest", balancing="sender", amount_max=20)
    with connect(cluster.urls) as client:
        client.send(syncpay.change_account("ann/cash", spending_limits=limits))
        held = client.send(
            syncpay.group([first, syncpay.hold("ann/cash", "shop", "rest")], total=80)
        )
        named = list(client.accounts(names=["ann/promo", "absent", "ann/cash"]))
        last = named[0].spending_limits[-1]
        said = [held.total, *(leg["amount"] for leg in held.operations), last.per, last.spent]
        said += [len(named), len(list(client.accounts(names=[])))]
        said += [len(list(client.accounts(pattern="*/promo")))]
        said += [client.totals(pattern="*/promo")[0].sums.available]
        said += [len(client.trial_balance(pattern="*/promo").rows)]
    assert list(map(str, said)) == SAID


SCRIPT = """
import * as s from "syncpay";
const client = new s.Client(process.argv[1]);
const all = async (list) => { const found = []; for await (const one of list) found.push(one); return found; };
const spending_limits = ["year", "month"].map((per) => ({ amount: 90, per, restore_released: true }));
await client.send(s.changeAccount({ account: "ann/cash", spending_limits }));
const leg = { receiver: "shop", amount: "rest" };
const first = s.hold({ ...leg, sender: "ann/promo", balancing: "sender", amount_max: 20 });
const held = await client.send(s.group([first, s.hold({ ...leg, sender: "ann/cash" })], { total: 80 }));
const named = await all(client.accounts({ names: ["ann/promo", "absent", "ann/cash"] }));
const last = named[0].spending_limits.at(-1);
const pattern = "*/promo";
console.log([
  held.total, ...held.operations.map((one) => one.amount), last.per, last.spent, named.length,
  (await all(client.accounts({ names: [] }))).length, (await all(client.accounts({ pattern }))).length,
  (await client.totals({ pattern }))[0].available, (await client.trialBalance({ pattern })).rows.length,
].join(" "));
"""  # noqa: E501

GO = """package main

import (
	"context"
	"fmt"
	"os"

	s "syncpay.local/syncpay"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	client := must(s.NewClient(s.Config{Nodes: os.Args[1:2]}))
	limits := []s.SpendingLimit{{Amount: "90", Per: "year", RestoreReleased: true}, {Amount: "90", Per: "month"}}
	must(client.Send(ctx, s.New(s.ChangeAccount{Account: "ann/cash", SpendingLimits: limits})))
	first := s.Hold{Sender: "ann/promo", Receiver: "shop", Amount: s.Rest, Balancing: "sender", AmountMax: "20"}
	second := s.Hold{Sender: "ann/cash", Receiver: "shop", Amount: s.Rest}
	held := must(client.Send(ctx, s.New(s.Group{Members: []s.Request{first, second}, Total: "80"})))
	named := must(client.AccountsNamed(ctx, "", "ann/promo", "absent", "ann/cash"))
	last, count := named[0].SpendingLimits[1], 0
	for range client.Accounts(ctx, s.AccountQuery{Pattern: "*/promo"}) {
		count++
	}
	fmt.Println(
		held.Total, held.Entries[0].HeldOut, held.Entries[2].HeldOut, last.Per, last.Spent, len(named),
		len(must(client.AccountsNamed(ctx, ""))), count, must(client.TotalsMatching(ctx, "*/promo"))[0].Available,
		len(must(client.TrialBalance(ctx, s.TrialBalanceQuery{Pattern: "*/promo"})).Rows),
	)
}
"""  # noqa: E501

SWIFT = """
import SyncpayClient
try await LedgerClient.with(.init(nodes: [CommandLine.arguments[1]])) { client in
  let limits: [LedgerPeriodLimit] = [.init(90, per: .year, restoresReleased: true), .init(90, per: .month)]
  _ = try await client.send(.changeAccount("ann/cash").with(spendingLimits: limits))
  let first = LedgerOperation.hold(nil, from: "ann/promo", to: "shop", balancing: .sender)
  let second = LedgerOperation.hold(nil, from: "ann/cash", to: "shop")
  let held = try await client.send(.group([first.takingRest(atMost: 20), second.takingRest()]).with(total: 80))
  let named = try await client.accounts(named: ["ann/promo", "absent", "ann/cash"])
  let last = named[0].spendingLimits![1]
  var count = 0
  for try await _ in client.accounts(pattern: "*/promo") { count += 1 }
  print(
    held.total!, held.entries[0].sums.heldOut, held.entries[2].sums.heldOut, last.per.rawValue, last.spent!, named.count,
    try await client.accounts(named: []).count, count, try await client.totals(pattern: "*/promo")[0].sums.available,
    try await client.trialBalance(pattern: "*/promo").rows.count)
}
"""  # noqa: E501


def test_the_other_clients(start, node_project, tmp_path):
    (tmp_path / "main.go").write_text(GO)
    module = ROOT / "Tests/Applications/drivers/go"
    for command, directory in (
        (["node", "--input-type=module", "-e", SCRIPT], node_project),
        (["go", "run", tmp_path / "main.go"], module),
        ([swift_program(SWIFT, tmp_path)], tmp_path),
    ):
        cluster = start(1)
        operate(cluster.http(), FUNDS)
        assert run(*command, cluster.urls[0], cwd=directory).split()[: len(SAID)] == SAID


def test_the_commands(start, tmp_path):
    cluster = start(1)
    operate(cluster.http(), FUNDS)

    def made(*words):
        said = run(f"{BIN}/syncpay", *words, f"--node={cluster.urls[0]}", "--format=json")
        return json.loads(said.splitlines()[0])

    limits = "--spending-limits=month=90", "--spending-limits=year=99", "--restore-released"
    made("accounts", "set", "ann/cash", *limits)
    (tmp_path / "legs.json").write_text(json.dumps([leg | {"type": "hold"} for leg in LEGS]))
    held = made("group", "--file", tmp_path / "legs.json", "--total=80", "--id=order")
    assert taken(held) == ["30.00", "50.00"]

    def spent():
        return [one["spent"] for one in made("accounts", "show", "ann/cash")["spending_limits"]]

    assert spent() == ["50.00"] * 2
    cluster.restart()
    made("void", "order", "--member=1")
    assert spent() == ["0.00"] * 2


def test_the_commands_refuse_what_is_ambiguous(start, tmp_path):
    cluster = start(1)
    (tmp_path / "order.json").write_text(json.dumps(ORDER))
    for words, message in (
        (["group", "--file", tmp_path / "order.json", "--total=8"], "differs from the file's"),
        (["accounts", "open", "a", "--spending-limits=day=5,month=40"], "once for each limit"),
    ):
        command = [f"{BIN}/syncpay", *words, f"--node={cluster.urls[0]}"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert (done.returncode, message in done.stderr) == (64, True), done.stderr
    assert feed(cluster.http()) == []
