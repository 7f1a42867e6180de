"""Concurrent calls share requests in every client, and each keeps its own outcome.

test_clients.py describes the drivers.
"""

import collections
import functools
import json
import os
import random
import threading
from contextlib import ExitStack, suppress

import gateway as g
import pytest
from conftest import BIN, eventually, operate, run, sockets, started
from servers import serving

CLIENTS = ["python", "asyncio", "swift", "typescript", "go"]
CANCELLED = {"cancelled", "in_doubt", "unavailable"}
every_client = pytest.mark.parametrize("client", CLIENTS)


class Gateways:
    """A gateway before each node. `choose(ids)` gives the fault for a request with operations."""

    def __init__(self, stack, count):
        self.choose, self.requests, self.sizes = lambda _: g.passed, [], []
        self.urls = [
            stack.enter_context(serving(functools.partial(self.forward, n))) for n in range(count)
        ]
        self.stack = stack

    def put_before(self, cluster, key=None):
        self.cluster = cluster
        self.nodes = [self.stack.enter_context(cluster.http(n)) for n in range(cluster.count)]
        for n in range(cluster.count):
            self.restart(n)

        def addresses(n):
            with cluster.http(n, key) as http:
                members = http.get("/v1/members").json().get("members", [])
            return [(member["client"] or "").removeprefix("http://") for member in members]

        for n, url in enumerate(cluster.urls):
            eventually(lambda n=n, url=url: cluster.is_ready(url) and addresses(n) == self.urls)

    def restart(self, n):
        self.cluster.kill(n)
        self.cluster.start(n, "syncpayd", f"--set=http.advertise={self.urls[n]}")

    def forward(self, n, request):
        def forward():
            options = {"content": request.body, "headers": dict(request.headers)}
            return self.nodes[n].request(request.command, request.path, **options)

        if not request.body:
            return g.passed(request, forward)
        ids = [operation["transaction_id"] for operation in json.loads(request.body)]
        self.requests.append(ids)
        self.sizes.append((len(ids), len(request.body)))
        return self.choose(ids)(request, forward)


@pytest.fixture
def world(client, driver, start):
    """One node behind a gateway. `connect` starts a driver, and returns its call `together`."""
    with ExitStack() as stack:
        gateways = Gateways(stack, 1)
        gateways.put_before(start(1))

        def connect(seconds=120, **variables):
            ask = started(driver(client), seconds, gateways, stack, **variables)
            return lambda calls: ask("together " + " ".join(calls)).split()

        gateways.connect = connect
        yield gateways


def calls(count, name="p", length=1, limit=0):
    return [f"{name}{n},ann,1,{length},0,{limit}" for n in range(count)]


def error(status, code):
    return {"error": "refused", "code": code, "source": "syncpay", "http_status": status}


@every_client
def test_calls_share_requests_within_the_limits_while_two_do_not_return(client, world):
    world.cluster.pay("first")
    sent = [*calls(300), *calls(200, "long", 120), "huge,ann,1,16000,0,0", "note,-,first,0,0,0"]
    held, complete = set(), threading.Event()

    def choose(ids):
        held.update(*world.requests[:2])
        if len(set().union(*world.requests)) == len(sent):
            complete.set()
        if held.intersection(ids):
            complete.wait(100)
        return g.passed

    world.choose = choose
    words = dict(zip((one.split(",")[0] for one in sent), world.connect()(sent), strict=True))
    # A request that has been held for long may have been sent again.
    assert complete.is_set() and words.pop("huge") in ("refused:json_string_too_long", "in_doubt")
    assert set(words.values()) <= {"applied", "again"}
    assert all(ids in (["huge"], ["note"]) for ids in world.requests if {"huge", "note"} & {*ids})
    shared = [(count, size) for count, size in world.sizes if count > 1]
    assert shared and all(count <= 100 and size <= 16_000 for count, size in shared)
    if client in ("asyncio", "typescript"):
        order = {one.split(",")[0]: place for place, one in enumerate(sent)}
        assert all(ids == sorted(ids, key=order.get) for ids in world.requests)


@every_client
def test_calls_with_one_id_are_all_sent(world):
    words = world.connect()(["same,ann,1,1,0,0", "same,ann,2,1,0,0"] * 20)
    assert sum(map(len, world.requests)) >= 40 and words.count("applied") <= 1
    assert {frozenset(words[0::2]) - {"applied"}, frozenset(words[1::2]) - {"applied"}} == {
        frozenset(["again"]),
        frozenset(["refused:transaction_id_reused"]),
    }


@every_client
def test_an_operation_that_spoils_a_request_fails_alone(world):
    refusal = {"error": "not valid", "code": "json_lone_surrogate", "source": "syncpay"}
    world.choose = lambda ids: g.instead(400, refusal) if "bad0" in ids else g.passed
    words = world.connect()([*calls(15), *calls(1, "bad"), *calls(15, "q")])
    assert words.pop(15) == "refused:json_lone_surrogate" and set(words) <= {"applied", "again"}


@every_client
def test_an_operation_that_a_gateway_forbids_holds_up_no_other(world):
    seen = collections.Counter()

    def choose(ids):
        # Such an operation passes alone, so that the test waits for no timeout.
        is_forbidden = "bad" in "".join(ids) and len(ids) > 1
        seen[is_forbidden] += 1
        return g.instead(403, "<html>Forbidden</html>") if is_forbidden else g.passed

    world.choose = choose
    mixed = [one for pair in zip(calls(15), calls(15, "bad"), strict=True) for one in pair]
    assert set(world.connect()(mixed)) <= {"applied", "again"} and seen[True]


@every_client
@pytest.mark.parametrize("is_whole", [False, True])
def test_after_cluster_not_upgraded_each_operation_goes_alone(world, is_whole):
    def choose(ids):
        if len(ids) == 1:
            return g.passed
        items = [error(503, "cluster_not_upgraded") | {"transaction_id": id} for id in ids]
        whole = {"error": "refused", "code": "cluster_not_upgraded", "source": "syncpay"}
        return g.instead(503, whole) if is_whole else g.instead(200, items)

    world.choose = choose
    assert set(world.connect()(calls(40))) <= {"applied", "again"}
    assert max(map(len, world.requests)) > 1


@every_client
def test_the_calls_without_an_outcome_go_on_when_the_others_have_ended(world):
    def choose(ids):
        def respond(request, forward):
            busy = [error(503, "overloaded") | {"transaction_id": id} for id in ids]
            items = zip(ids, busy, forward().json(), strict=True)
            # The calls p… are refused until those that were decided have been left out.
            is_mixed = len({id[0] for id in ids}) > 1
            g.respond(request, 200, [b if is_mixed and id[0] == "p" else i for id, b, i in items])

        return respond

    world.choose = choose
    mixed = [one for pair in zip(calls(20, "q"), calls(20), strict=True) for one in pair]
    assert set(world.connect()(mixed)) <= {"applied", "again"}


@pytest.mark.parametrize("client", CLIENTS[1:])
def test_a_cancelled_call_is_left_out_of_later_attempts(world):
    world.choose = lambda ids: g.instead(*g.BUSY) if "x" in "".join(ids) else g.passed
    words = world.connect()([*calls(10), *calls(10, "x", limit=300), *calls(10, "q")])
    assert set(words[10:20]) <= CANCELLED and {*words[:10], *words[20:]} <= {"applied", "again"}


@every_client
def test_a_call_that_times_out_is_in_doubt_only_if_an_attempt_may_have_recorded_it(world):
    together, lost, said = world.connect(seconds=2), set(), {}

    def choose(ids):
        if len(ids) > 1 and not lost:
            lost.update(ids)
            return g.lost
        return g.instead(*g.BUSY)

    world.choose = choose
    # An attempt that is under way at the deadline leaves doubt too, so this may take several turns.
    for turn in range(20):
        names = (f"t{turn}-{n}" for n in range(40))
        said.update(zip(names, together(calls(40, f"t{turn}-")), strict=True))
        if lost and "unavailable" in said.values():
            break
    assert {said[id] for id in lost} == {"in_doubt"}
    assert set(said.values()) == {"in_doubt", "unavailable"}


@pytest.mark.parametrize(
    ("client", "options", "shares"),
    [
        *((one, "off", False) for one in CLIENTS),
        *((one, "key-function", False) for one in CLIENTS),
        *((one, "key-function on", True) for one in CLIENTS),
        ("typescript", "transport", False), ("typescript", "wrapped", False),
        ("typescript", "wrapped on", True), ("go", "transport", False),
    ],
)  # fmt: skip
def test_calls_share_nothing_by_default_if_their_credentials_can_differ(options, shares, world):
    assert set(world.connect(OPTIONS=options)(calls(40))) <= {"applied", "again"}
    assert (max(map(len, world.requests)) > 1) == shares


CONTEXTS = """
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";
import { Client, payment } from "syncpay";
const user = new AsyncLocalStorage();
subscribe("undici:request:create", ({ request }) => {
  if (request.method === "POST") console.log(user.getStore() ?? "nobody");
});
const client = new Client(process.env.URL, { timeoutMs: 120000 });
const pay = () => client.send(payment({ sender: "a", receiver: "b", amount: 1 }));
await Promise.all([..."abcdef"].map((name) => user.run(name, pay)));
"""


def test_a_shared_request_in_typescript_sees_no_callers_context(start, node_project):
    variables = os.environ | {"URL": start(1).urls[0]}
    said = run("node", "--input-type=module", input=CONTEXTS, cwd=node_project, env=variables)
    assert set(said.split()) == {"a", "b", "nobody"}


def logged(cluster):
    """The first outcome and the amount of each id, by the audit of the nodes' logs."""
    directories = [cluster.directory / f"node{n}" for n in range(cluster.count)]
    words = "timeline", *directories, "--all", "--order=log", "--format=json"
    found = {}
    for line in run(f"{BIN}/syncpay-audit", *words).splitlines():
        if line.startswith("{") and (row := json.loads(line)).get("transaction_id"):
            found.setdefault(row["transaction_id"], (row["outcome"], row.get("amount")))
    return found


def random_calls(rng, wave, count):
    """Calls as (id, sender, amount, start, limit). Only `poor` and the users may be debited."""
    made = []
    for number in range(count):
        id, amount = f"{wave}-{number}", 1
        sender = rng.choices(["users/ann", "users/poor", "stranger", "shop"], [30, 1, 1, 1])[0]
        if made and rng.random() < 0.1:
            id, sender, *_ = rng.choice(made[-50:])
            amount = rng.choice([1, 2])
        limit = rng.randint(1, 60) if rng.random() < 0.1 else 0
        made.append((id, sender, amount, number // 2, limit))
    return made


def check(said, log):
    """Compares each call's verdict with the log."""
    twins = collections.Counter((id, amount) for (id, _, amount, *_), _ in said)
    firsts = collections.Counter(call[0] for call, word in said if word == "applied")
    assert max(firsts.values()) == 1
    refusals = {"stranger": "refused:account_not_allowed", "shop": "refused:same_account"}
    for (id, sender, amount, _, limit), word in said:
        outcome, logged_amount = log.get(id, (None, None))
        is_logged = outcome is not None and logged_amount == amount
        context = id, sender, amount, limit, word, log.get(id)
        if sender in refusals:
            # After a lost response, a refusal says nothing about the first attempt.
            assert outcome is None and word in {refusals[sender], *CANCELLED}, context
        elif word in CANCELLED:
            assert limit, context
            assert word != "unavailable" or not is_logged or twins[id, amount] > 1, context
        elif word == "refused:transaction_id_reused":
            assert outcome is not None and not is_logged, context
        else:
            expected = {"applied": "applied", "again": "applied"}.get(word, word.split(":")[-1])
            assert is_logged and outcome == expected, context
            assert (outcome == "applied") == (sender == "users/ann"), context


@pytest.mark.slow
@pytest.mark.parametrize("seed", os.environ.get("BATCHING_SEEDS", "1").split())
@every_client
def test_every_verdict_agrees_with_the_audit_while_nodes_die(client, seed, driver, guarded):
    rng, faults = random.Random(f"{seed} {client}"), random.Random(seed)
    node, said = guarded(3), []
    with node.client("bank", "accounts") as bank:
        operate(bank, [{"type": "open_account", "account": "users/poor", "floor": "0"}])
    node.client("app", "pay=users/").close()
    with ExitStack() as stack:
        gateways = Gateways(stack, 3)
        gateways.put_before(node.cluster, node.keys["app"])
        ask = started(driver(client), 300, gateways, stack, KEY=node.keys["app"])
        assert ask("send first,users/ann,1,1") in ("applied\n", "again\n")
        for wave in range(3):
            victims = [wave]

            def choose(ids, victims=victims):
                # Each node is killed once, so the leader and the client's node are among them.
                if int(ids[-1].split("-")[1]) > 300:
                    with suppress(IndexError):
                        node.cluster.kill(victims.pop())
                cuts = [g.lost, g.dropped, functools.partial(g.cut, missing=9)]
                return faults.choice(cuts) if faults.random() < 0.1 else g.passed

            gateways.choose = choose
            made = random_calls(rng, wave, 1000)
            items = (f"{id},{who},{amount},1,{at},{limit}" for id, who, amount, at, limit in made)
            said += zip(made, ask("together " + " ".join(items)).split(), strict=True)
            gateways.restart(wave)
            eventually(lambda: all(map(node.cluster.is_ready, node.cluster.urls)))
        assert max(map(len, gateways.requests)) > 1
        gateways.choose = lambda _: g.passed
        assert ask("send last-0,users/ann,1,1") in ("applied\n", "again\n")
        eventually(lambda: ask("close") == "0\n")
        eventually(lambda: len(sockets(ask.pid)) <= (2 if client == "asyncio" else 0))
    for n in range(3):
        node.cluster.processes[n].end(15)
    check(said, logged(node.cluster))
