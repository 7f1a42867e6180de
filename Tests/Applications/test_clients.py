"""One table of scenarios for the clients of all languages.

A client takes part through a driver: a program that gets a time limit in seconds and the nodes'
URLs as arguments, and answers each line of its standard input with one line of words.

    send ID,SENDER,AMOUNT,N ...   pays shop, with references of N characters: a word for each
    account NAME                  CURRENCY BALANCE, or none
    operation ID                  its code, or none
    read POSITION                 begins to read the events that exist: no word
    follow POSITION               the same, and waits for new ones
    next                          ID TYPE POSITION of the next event, or end

The words for outcomes and errors: applied, again, rejected:CODE, refused:CODE, in_doubt,
unavailable.
"""

import itertools
import json
import os
import re
import signal
import subprocess
import sys
import time
from contextlib import ExitStack

import pytest
from conftest import ROOT, certificate, operate, payment, run, swift_program
from servers import serving

HERE = ROOT / "Tests/Applications"


@pytest.fixture(
    scope="module",
    params=["python", pytest.param("asyncio", marks=pytest.mark.slow), "swift", "typescript", "go"],
)
def driver(request, tmp_path_factory):
    if request.param == "typescript":
        return ["node", request.getfixturevalue("node_project") / "driver.mjs"]
    if request.param == "go":
        program = tmp_path_factory.mktemp("driver") / "driver"
        run("go", "build", "-o", program, cwd=HERE / "drivers/go")
        return [program]
    if request.param == "swift":
        source = (HERE / "drivers/driver.swift").read_text()
        return [swift_program(source, tmp_path_factory.mktemp("driver"))]
    kind = "blocking" if request.param == "python" else "asyncio"
    return [sys.executable, HERE / "drivers/driver.py", kind]


class World:
    """A cluster, and a proxy before a single node. `change` gives the pieces of each answer."""

    def __init__(self, start, stack, count, settings):
        self.change, self.byte_count_max = lambda answer: [answer], 1 << 20
        # Replaces that of the answers to operations.
        self.status = None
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
        answer = self.http.request(
            request.command, request.path, content=request.body, headers=dict(request.headers)
        )
        pieces = [answer.content] if "members" in request.path else self.change(answer.content)
        if pieces is None:
            request.close_connection = True
            return None
        request.send_response(self.status if self.status and request.body else answer.status_code)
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


def gateway(status, code):
    def change(world):
        world.status = status
        world.change = lambda _: [json.dumps({"code": code, "error": "upstream failed"}).encode()]

    return change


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


def of_the_release(answer):
    """As a node of the release 484cbf6a refuses a whole position."""
    error = {"error": "after must be a whole number", "code": "parameter_invalid", "field": "after"}
    return [json.dumps(error).encode() if b"history_differs" in answer else answer]


def without_positions(answer):
    """As a node of the release 484cbf6a gives a page."""
    page = json.loads(answer)
    return [json.dumps({name: page[name] for name in ("events", "next", "watermark")}).encode()]


A, B = "a,ann,1,1", "b,ann,2,1"
LONG = [f"p{n},ann,1,{60_000 if n == 1100 else 100}" for n in range(1200)]
LONG[7] = "p7,shop,1,1"

# A step changes the world, or is a line with a pattern for its answer. $1 is the last group that a
# pattern has matched. A dictionary at the start has the cluster's size and settings.
SCENARIOS = {
    "outcomes": [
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
        answers(lambda _: None),
        (f"send {A}", "in_doubt"),
        ("account shop", "unavailable"),
    ],
    "a gateway's error after the payment": [
        gateway(504, "gateway_timeout"),
        (f"send {A}", "in_doubt"),
        gateway(503, 503),
        (f"send {B}", "in_doubt"),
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
    "pages without positions": [
        (f"send {A} {B}", "applied applied"),
        answers(without_positions),
        ("read 0", ""),
        ("next", r"a payment (\d+)"),
        ("read $1", ""),
        ("next", "b .*"),
        ("next", "end"),
    ],
    "a node that cannot check a position": [
        answers(of_the_release),
        ("follow 1-0123456789abcdef", ""),
        ("next", "unavailable"),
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
        {"settings": ["http.batch_events_max=100"]},
        lambda world: setattr(world, "byte_count_max", 50_000),
        (
            "send " + " ".join(LONG),
            "(applied ){7}refused:same_account (applied ){1092}[a-z]+:body_too_large( applied){99}",
        ),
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
    "a rejected operation for all the money": [
        made(
            {"type": "open_account", "account": "ice", "floor": "0"},
            {"type": "change_account", "account": "ice", "state": "frozen"},
            payment("ice", "shop", "all", balancing="sender", transaction_id="all"),
        ),
        ("operation all", "account_frozen"),
    ],
}


@pytest.mark.parametrize(
    "name", [pytest.param(n, marks=[pytest.mark.slow] * ("slow" in n)) for n in SCENARIOS]
)
def test_every_client(name, driver, start):
    steps = SCENARIOS[name]
    options, steps = (steps[0], steps[1:]) if isinstance(steps[0], dict) else ({}, steps)
    waits = any(
        isinstance(step, tuple) and re.search("in_doubt|unavailable", step[1]) for step in steps
    )
    with ExitStack() as stack:
        world = World(start, stack, options.get("count", 1), options.get("settings", []))
        command = [*driver, "1.5" if waits else "30", *world.urls]
        environment = os.environ | {"PYTHONPATH": f"{HERE}:{ROOT}/tools/checks:{ROOT}/tools/python"}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        process = subprocess.Popen(command, text=True, env=environment, **pipes)
        stack.enter_context(process)
        stack.callback(process.kill)
        kept = ""
        for step in steps:
            if callable(step):
                step(world)
                continue
            print(step[0].replace("$1", kept), file=process.stdin, flush=True)
            answer = process.stdout.readline()
            match = re.fullmatch(f"(?:{step[1]})\n", answer)
            assert match, f"{step[0][:50]}: {answer}"
            kept = match[1] if match.groups() else kept


@pytest.mark.parametrize(
    ("driver", "variable"),
    [("typescript", "NODE_EXTRA_CA_CERTS"), ("go", "AUTHORITY")],
    indirect=["driver"],
)
def test_tls_needs_the_authority(driver, variable, start, tmp_path):
    ca, key = certificate(tmp_path)
    [url] = start(1, f"http.certificate={ca}", f"http.key={key}", ca=ca).urls
    assert run(*driver, "1.5", url, input=f"send {A}\n") == "unavailable\n"
    trusting = os.environ | {variable: ca}
    assert run(*driver, "30", url, input=f"send {A}\n", env=trusting) == "applied\n"
