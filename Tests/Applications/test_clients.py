"""One table of scenarios for the clients of all languages, and for `syncpay pay`.

A client takes part through a driver: a program that gets a time limit in seconds and the nodes'
URLs as arguments, and answers each line of its standard input with one line of words.

    send ID,SENDER,AMOUNT,N ...   pays shop, with references of N characters: a word for each
    together ID,SENDER,AMOUNT,N,START,LIMIT ...
                                  the same in concurrent calls: each begins after START ms, and is
                                  cancelled after LIMIT ms unless that is 0. With the sender -, it
                                  annotates the operation whose id is AMOUNT
    close                         closes the client: the number of its tasks that are left
    hurry                         pays shop, and cancels the call from outside after a second
    movements NAME FROM THROUGH   OPENING COUNT LAST_DATE CLOSING
    account NAME                  CURRENCY BALANCE, or none
    operation ID                  its code, or none
    read POSITION                 begins to read the events that exist: no word
    follow POSITION               the same, and waits for new ones
    next                          ID TYPE POSITION of the next event, or end

The words for outcomes and errors: applied, again, rejected:CODE, refused:CODE, in_doubt,
unavailable; and cancelled in asyncio. The variable KEY has an API key, and OPTIONS some of these
words: on and off for batching, key-function, transport for a custom one, and wrapped for a wrapper
around the global fetch.
"""

import itertools
import json
import os
import random
import re
import signal
import threading
import time
from contextlib import ExitStack
from types import SimpleNamespace

import gateway as g
import pytest
from conftest import RUNTIMES, certificate, eventually, operate, payment, recording, run, started
from servers import serving

COMMANDS = ["pay", "file"]
CLIENTS = ["python", "asyncio", "swift", "typescript", "go", *COMMANDS]


class World:
    """A cluster, and a proxy before a single node. `change` gives the pieces of each answer."""

    def __init__(self, start, stack, count, settings):
        self.change, self.byte_count_max = lambda answer: [answer], 1 << 20
        # What the proxy does to the next requests with operations; see gateway.py.
        self.faults, self.unfinished = iter(()), []
        if count == 1:
            self.urls = [stack.enter_context(serving(self.forward))]
            settings = [*settings, f"http.advertise={self.urls[0]}"]
        self.cluster = start(count, *settings)
        self.http = self.cluster.http()
        if count > 1:
            self.urls = self.cluster.urls[:1]

    def forward(self, request):
        if len(request.body) > self.byte_count_max:
            return 413

        def forward():
            headers = dict(request.headers)
            return self.http.request(
                request.command, request.path, content=request.body, headers=headers
            )

        if request.body and (fault := next(self.faults, None)):
            self.unfinished.append(request)
            try:
                return fault(request, forward)
            finally:
                self.unfinished.remove(request)
        answer = forward()
        pieces = [answer.content] if "members" in request.path else self.change(answer.content)
        if pieces is None:
            request.close_connection = True
            return None
        request.send_response(answer.status_code)
        request.send_header("Content-Type", answer.headers["Content-Type"])
        request.send_header("Transfer-Encoding", "chunked")
        request.end_headers()
        for piece in pieces:
            request.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
        request.wfile.write(b"0\r\n\r\n")


def answers(change):
    return lambda world: setattr(world, "change", change)


def replaced(old, new):
    return answers(lambda answer: [answer.replace(old.encode(), new.encode())])


def tries(*faults):
    """What happens to each try of the next operations. The last fault stays."""
    return lambda world: setattr(
        world, "faults", itertools.chain(faults, itertools.repeat(faults[-1]))
    )


def restarted(setting):
    def change(world):
        world.cluster.settings = [*world.cluster.settings, setting]
        world.cluster.restart()

    return change


def hidden_by(*faults):
    """Steps in which each fault hides an applied payment, and a node then refuses the retry."""
    return [
        step
        for n, fault in enumerate(faults)
        for step in (tries(fault, g.instead(*g.REVOKED)), (f"send p{n},ann,1,1", "in_doubt"))
    ]


def after_the_head(answer):
    """The body arrives when a client has seen the status."""
    time.sleep(0.02)
    yield answer


def first_answer_lost(world):
    counter = itertools.count()
    world.change = lambda answer: [answer] if next(counter) else None


def paused(world):
    world.cluster.processes[0].send_signal(signal.SIGSTOP)
    os.waitpid(world.cluster.processes[0].pid, os.WUNTRACED)


def made(*operations):
    return lambda world: operate(world.http, list(operations))


def paid(count):
    return lambda world: world.cluster.pay(*(f"new{n}" for n in range(count)))


A, B = "a,ann,1,1", "b,ann,2,1"
LONG = [f"p{n},ann,1,{60_000 if n == 1100 else 100}" for n in range(1200)]
LONG[7] = "p7,shop,1,1"

# A step changes the world, or is a line with a pattern for its answer. $1 is the last group that a
# pattern has matched. A dictionary at the start has the cluster's size and settings, the time limit
# of a call, and whether the commands take part, which leave out the lines that read.
SCENARIOS = {
    "outcomes": [
        {"commands": True},
        made({"type": "open_account", "account": "poor", "floor": "0"}),
        (
            f"send {A} c,poor,1,1 d,shop,1,1",
            "applied rejected:insufficient_funds refused:same_account",
        ),
        (f"send {A}", "again"),
        ("send a,ann,5,1", "refused:transaction_id_reused"),
        ("operation c", "insufficient_funds"),
        ("operation d", "none"),
    ],
    "a lost answer": [
        first_answer_lost,
        (f"send {A} {B}", "again again"),
        ("account shop", "USD 3.00"),
    ],
    "all answers lost": [
        {"commands": True},
        answers(lambda _: None),
        (f"send {A}", "in_doubt"),
        ("account shop", "unavailable"),
    ],
    "a gateway's error after the payment": [
        {"commands": True, "seconds": 30},
        *hidden_by(*(g.afterwards(*error) for error in g.ERRORS), g.cut, g.echoed, g.lost),
        tries(g.afterwards(*g.ERRORS[5]), g.cut, g.passed),
        (f"send {A}", "again"),
    ],
    "a node's own word for every try": [
        {"commands": True, "seconds": 30},
        tries(g.instead(*g.BUSY), g.instead(*g.REVOKED)),
        (f"send {A}", "refused:api_key_invalid"),
    ],
    "an error without a node's mark is retried": [
        {"commands": True, "seconds": 30},
        tries(g.afterwards(403, {"error": "no such rule", "code": "role_missing"}), g.passed),
        (f"send {A}", "again"),
    ],
    "a limit that was lowered": [
        {"commands": True},
        ("send a,ann,50,1", "applied"),
        restarted("payment.amount_max=10"),
        ("send a,ann,50,1", "again"),
        ("send b,ann,50,1", "refused:amount_too_large"),
    ],
    "movements on several pages": [
        made(
            *(
                payment("bank", "eve", currency="EUR", value_date=f"2020-01-0{day}")
                for day in [1, *[2] * 1000, 3, 4]
            )
        ),
        ("movements eve 2020-01-02 2020-01-03", "1.00 1001 2020-01-03 1002.00"),
    ],
    "slow answers": [
        answers(lambda answer: time.sleep(4.3) or [answer]),
        (f"send {A}", "again"),
    ],
    "a dead node": [
        {"count": 3},
        (f"send {A}", "applied"),
        ("follow 0", ""),
        ("next", "a .*"),
        lambda world: world.cluster.kill(0),
        (f"send {B}", "applied|again"),
        ("next", "b .*"),
    ],
    "a node that hangs": [(f"send {A}", "applied"), paused, (f"send {B}", "in_doubt")],
    "another cluster": [
        (f"send {A}", "applied"),
        ("follow 0", ""),
        ("next", "a .*"),
        lambda world: world.cluster.replace(restores=False),
        paid(30),
        answers(after_the_head),
        (f"send {B}", "unavailable"),
        ("account shop", "unavailable"),
        ("next", "refused:other_ledger"),
        lambda world: world.http.get("/v1/operations/b").status_code == 404 or pytest.fail("paid"),
    ],
    "a restored cluster": [
        (f"send {A}", "applied"),
        lambda world: world.cluster.back_up(),
        (f"send {B}", "applied"),
        ("follow 0", ""),
        ("next", "a .*"),
        ("next", "b payment (.*)"),
        lambda world: world.cluster.replace(restores=True),
        paid(30),
        ("next", "refused:history_differs"),
        ("read $1", ""),
        ("next", "refused:history_differs"),
        (f"send {A} {B}", "again applied"),
    ],
    "reading ends, and goes on from a position": [
        (f"send {A}", "applied"),
        ("read 0", ""),
        ("next", "a payment (.*)"),
        (f"send {B}", "applied"),
        ("next", "end"),
        ("read $1", ""),
        ("next", "b .*"),
        ("next", "end"),
    ],
    "rights that become narrower": [
        (f"send {A}", "applied"),
        ("follow 0", ""),
        ("next", "a .*"),
        replaced('"events":[""]', '"events":["shop/"]'),
        (f"send {B}", "applied"),
        ("next", "refused:rights_changed"),
    ],
    "a long list": [
        {"settings": ["http.batch_events_max=100"], "seconds": 30},
        lambda world: setattr(world, "byte_count_max", 50_000),
        (
            "send " + " ".join(LONG),
            # A proxy's 413 is not a node's word, so what is not applied later stays in doubt.
            "(applied ){7}in_doubt (applied ){1092}in_doubt( applied){99}",
        ),
        (f"send {LONG[7]}", "refused:same_account"),
        ("account shop", "USD 1198.00"),
    ],
    "a body without an end": [
        answers(lambda _: itertools.repeat(b" ")),
        (f"send {A}", "in_doubt"),
        ("account shop", "unavailable"),
    ],
    "answers in another order": [
        answers(lambda answer: [json.dumps(json.loads(answer)[::-1]).encode()]),
        (f"send {A} {B}", "in_doubt in_doubt"),
    ],
    "an answer about another id": [
        {"commands": True},
        replaced('"a"', '"z"'),
        (f"send {A}", "in_doubt"),
        ("operation a", "unavailable"),
    ],
    "an amount that cannot be read": [
        replaced('"-1.00"', '"NaN"'),
        (f"send {A}", "in_doubt"),
        ("account ann", "unavailable"),
        ("read 0", ""),
        ("next", "unavailable"),
    ],
    "a new type of event": [
        (f"send {A}", "applied"),
        replaced('"payment"', '"netting","new":[{}]'),
        ("read 0", ""),
        ("next", "a netting .*"),
    ],
    "an account without its currency": [
        ("account eve", "none"),
        made(payment("bank", "eve", currency="EUR")),
        ("account eve", "EUR 1.00"),
        made(payment("bank", "eve", currency="CHF")),
        ("account eve", "refused:currency_ambiguous"),
    ],
    "a gateway changes the status of a rejection": [
        {"commands": True},
        made({"type": "open_account", "account": "poor", "floor": "0"}),
        tries(g.other_status(400), g.passed),
        ("send c,poor,1,1", "rejected:insufficient_funds"),
        tries(g.other_status(409), g.passed),
        ("send d,poor,1,1", "rejected:insufficient_funds"),
    ],
    "a gateway gives a refusal the status of a rejection": [
        {"commands": True},
        tries(g.other_status(409), g.passed),
        ("send c,shop,1,1", "refused:same_account|in_doubt"),
        tries(g.lost, g.instead(409, g.TOO_PRECISE)),
        (f"send {A}", "in_doubt"),
    ],
    "a rejected operation for all the money": [
        made(
            {"type": "open_account", "account": "ice", "floor": "0"},
            {"type": "change_account", "account": "ice", "state": "frozen"},
            payment("ice", "shop", "all", balancing="sender", transaction_id="all"),
        ),
        ("operation all", "account_frozen"),
    ],
}


# They share their code with another client, so only the slow group runs their scenarios.
SECOND_FORMS = "asyncio", *RUNTIMES


def scenario(name):
    steps = SCENARIOS[name]
    return (steps[0], steps[1:]) if isinstance(steps[0], dict) else ({}, steps)


@pytest.mark.parametrize(
    ("client", "name"),
    [
        pytest.param(one, name, marks=[pytest.mark.slow] * ("slow" in name or one in SECOND_FORMS))
        for one, name in itertools.product([*CLIENTS, *RUNTIMES], SCENARIOS)
        if one not in COMMANDS or scenario(name)[0].get("commands")
    ],
)
def test_every_client(client, name, driver, start):
    options, steps = scenario(name)
    if client in COMMANDS:
        steps = [step for step in steps if callable(step) or step[0].startswith("send")]
    waits = any(
        isinstance(step, tuple) and re.search("in_doubt|unavailable", step[1]) for step in steps
    )
    with ExitStack() as stack:
        world = World(start, stack, options.get("count", 1), options.get("settings", []))
        ask = started(driver(client), options.get("seconds", 1.5 if waits else 30), world, stack)
        kept = ""
        for step in steps:
            if callable(step):
                step(world)
                continue
            answer = ask(step[0].replace("$1", kept))
            wanted = step[1]
            if client in RUNTIMES and step[0].startswith("send"):
                wanted = re.sub(r"unavailable|refused:\w+", r"(?:\g<0>|in_doubt)", wanted)
            match = re.fullmatch(f"(?:{wanted})\n", answer)
            assert match, f"{step[0][:50]}: {answer}"
            kept = match[1] if match.groups() else kept


@pytest.mark.parametrize("seed", os.environ.get("GATEWAY_SEEDS", "1").split())
@pytest.mark.parametrize("client", [*CLIENTS, *RUNTIMES])
def test_every_outcome_agrees_with_the_ledger_behind_a_faulty_gateway(client, seed, driver, start):
    rng, said = random.Random(f"{seed} {client}"), {}
    with ExitStack() as stack:
        world = World(start, stack, 1, [])
        made({"type": "open_account", "account": "poor", "floor": "0"})(world)
        ask = started(driver(client), 0.6, world, stack)
        eventually(lambda: ask(f"send {A}") in ("applied\n", "again\n"))
        for call in range(16):
            faults = [g.random_fault(rng, 0.8) for _ in range(rng.randrange(3))]
            endings = g.passed, g.passed, g.instead(*g.REVOKED), g.instead(*g.BUSY)
            tries(*faults, rng.choice(endings))(world)
            ids = [f"{call}-{n}" for n in range(1 if client == "pay" else rng.randint(1, 4))]
            senders = rng.choices(["ann", "poor", "shop"], [4, 1, 1], k=len(ids))
            payments = (f"{id},{sender},1,1" for id, sender in zip(ids, senders, strict=True))
            said.update(zip(ids, ask("send " + " ".join(payments)).split(), strict=True))
        eventually(lambda: not world.unfinished)
        for id, word in said.items():
            code = world.http.get(f"/v1/operations/{id}").json()["code"]
            kind, _, reason = word.partition(":")
            meant = {"applied": "applied", "again": "applied", "rejected": reason, "in_doubt": code}
            assert code == meant.get(kind, "transaction_unknown"), f"{id}: {word}"
    assert {"applied", "again"} & set(said.values())


@pytest.mark.parametrize("client", ["typescript", *RUNTIMES])
def test_a_refusal_of_a_request_that_fetch_may_have_repeated_leaves_doubt(client, driver, start):
    with ExitStack() as stack:
        world = World(start, stack, 1, [])
        ask = started(driver(client), 30, world, stack, OPTIONS="transport")
        assert ask("send first,ann,1,1 self,shop,1,1") == "applied refused:same_account\n"
        for refusal in g.REVOKED, (400, g.TOO_PRECISE | {"code": "amount_too_large"}):
            tries(g.instead(*refusal))(world)
            assert ask(f"send {A}") == "in_doubt\n"


@pytest.mark.parametrize("client", ["asyncio", "typescript", "go"])
def test_many_calls_work_with_few_files(client, driver, start):
    with ExitStack() as stack:
        world = SimpleNamespace(urls=start(1).urls)
        ask = started(["prlimit", "-n200", *driver(client)], 60, world, stack, OPTIONS="off")
        calls = " ".join(f"p{n},ann,1,1,0,0" for n in range(600))
        assert set(ask(f"together {calls}").split()) == {"applied"}
        assert len(os.listdir(f"/proc/{ask.pid}/fd")) < 190


@pytest.mark.parametrize("client", ["asyncio", "swift", "typescript", "go"])
def test_a_cancelled_call_does_not_change_the_node(client, driver, start):
    with ExitStack() as stack:
        world = World(start, stack, 1, [])
        other = World(lambda *_: world.cluster, stack, 1, [])
        world.urls += other.urls
        ask = started(driver(client), 30, world, stack)
        assert ask(f"send {A}") in ("applied\n", "again\n")
        tries(g.instead(*g.REVOKED))(other)
        for turn in range(3):
            released = threading.Event()
            tries(lambda *_, released=released: released.wait(30), g.passed)(world)
            assert ask(f"together c{turn},ann,1,1,0,100") != "applied\n"
            released.set()
            tries(g.passed)(world)
            assert ask(f"send p{turn},ann,1,1") == "applied\n"


@pytest.mark.parametrize("client", ["asyncio", "swift", "typescript", "go"])
def test_calls_with_short_deadlines_leave_a_frozen_node(client, driver, start):
    with ExitStack() as stack:
        world = World(start, stack, 3, [])
        ask = started(driver(client), 30, world, stack)
        assert ask(f"send {A}") in ("applied\n", "again\n")
        paused(world)
        eventually(lambda: ask("hurry") == "applied\n")


@pytest.mark.parametrize(
    ("client", "variable"), [("typescript", "NODE_EXTRA_CA_CERTS"), ("go", "AUTHORITY")]
)
def test_tls_needs_the_authority(client, driver, variable, start, tmp_path):
    driver = driver(client)
    ca, key = certificate(tmp_path)
    [url] = start(1, f"http.certificate={ca}", f"http.key={key}", ca=ca).urls
    assert run(*driver, "1.5", url, input=f"send {A}\n") == "unavailable\n"
    trusting = os.environ | {variable: ca}
    assert run(*driver, "30", url, input=f"send {A}\n", env=trusting) == "applied\n"


@pytest.mark.parametrize("client", ["python", "asyncio", "typescript", "go", "swift", "pay"])
def test_a_key_leaves_the_host_in_clear_only_if_the_address_says_so(driver, client, request):
    command, key = driver(client), "syncpay_" + "a" * 16 + "_" + "b" * 64
    other = request.getfixturevalue("outer")
    for scheme, host, is_plain in (
        ("", other, False),
        ("http://", other, True),
        ("", "127.0.0.1", True),
    ):
        with recording(host) as (address, seen), ExitStack() as stack:
            world = SimpleNamespace(urls=[scheme + address])
            started(command, 3, world, stack, KEY=key, SYNCPAY_API_KEY=key)("send a,bank,1,1")
            assert (key.encode() in eventually(lambda s=seen: b"".join(s))) == is_plain


@pytest.mark.parametrize("client", ["python", "typescript", "go", "swift", "pay"])
def test_a_key_does_not_follow_a_member_to_another_host_in_clear(driver, client, request):
    command, other = driver(client), request.getfixturevalue("outer")
    guarded = request.getfixturevalue("guarded")
    with recording(other) as (address, seen), ExitStack() as stack:
        world = guarded(2, lenient=False)
        world.client("shop", "pay")
        cluster, key = world.cluster, world.keys["shop"]
        cluster.settings = [*cluster.settings, f"http.advertise={address}"]
        cluster.restart(1)
        eventually(lambda: address in cluster.http(key=key).get("/v1/members").text)
        seeds = SimpleNamespace(urls=[cluster.urls[0].removeprefix("http://")])
        ask = started(command, 2, seeds, stack, KEY=key, SYNCPAY_API_KEY=key)
        assert ask("send a,bank,1,1") == "rejected:unknown_account\n"
        cluster.kill(0)
        assert ask("send b,bank,1,1") in ("unavailable\n", "in_doubt\n")
    assert not any(key.encode() in data for data in seen)
