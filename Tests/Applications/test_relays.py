"""Relays deliver every event, whatever fails."""

import fcntl
import json
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import termios
from decimal import Decimal

import pytest
import syncpay as s
from chaos_readers import Postgres, Receiver
from cloudevents.v1.http import from_http
from conftest import BIN, ENVIRONMENT, ROOT, SECRETS, certificate, eventually, run
from servers import serving
from standardwebhooks import Webhook

NAMES = ["'); DROP TABLE syncpay.entries; --", "\\.", '\\u0000 "é" $$ :x', "\\"]


def operate(client, rounds):
    operations = []
    for n in range(rounds):
        name = NAMES[n % len(NAMES)]
        hold = s.hold(name, "shop", "2.50", reference=name, metadata={"\n": "\0\\"})
        sale = s.group([s.capture(hold.id, 2), s.payment("shop", "fees", "0.07")])
        operations += [hold, sale, s.refund(sale.id, 1, member=0), s.void(hold.id)]
    client.send_all(operations)


def test_a_webhook_gets_every_event_signed_and_in_order(start, relay, tmp_path):
    cluster, posts, statuses = start(), [], [307, 500]
    ca, private = certificate(tmp_path)

    def take(headers, body):
        posts.append((headers, body, status := statuses.pop(0) if statuses else 200))
        return status

    receiver = Receiver(take)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(ca, private)
    receiver.socket = tls.wrap_socket(receiver.socket, server_side=True)
    receiver.begin()
    to = ["--to", f"https://127.0.0.1:{receiver.server_port}/hook?a=1", "--to-ca", ca]
    with s.Client(cluster.urls[1], timeout=30) as client:
        first = relay(*to, "--node", cluster.urls[0])
        operate(client, 50)
        eventually(lambda: len(posts) > 20)
        assert relay(*to, "--node", cluster.urls[0]).wait() == 1
        cluster.kill(0)
        operate(client, 50)
        eventually(lambda: len(posts) > 220)
        first.kill()
        first.wait()
        operate(client, 5)
        assert relay(*to, "--node", cluster.urls[1], "--once").wait() == 0
        expected = [event.fields for event in client.events(follow=False)]
        delivered = {}
        for headers, body, status in posts:
            for secret in SECRETS:
                Webhook(secret).verify(body, headers)
            event = from_http(headers, body)
            assert headers["path"] == "/hook?a=1" and "." not in headers["webhook-id"]
            assert event["sequence"] == f"{event.data['event']['sequence']:020}"
            if status == 200:
                delivered.setdefault(headers["webhook-id"], event.data)
        assert list(delivered.values()) == expected
        assert json.loads(posts[0][1])["type"] == "syncpay.hold.applied"

        assert relay(*to, "--node", cluster.urls[1], "--type", "hold").wait() == 1
        statuses.append(410)
        operate(client, 1)
        assert relay(*to, "--node", cluster.urls[1]).wait() == 1
    log = "".join(path.read_text() for path in tmp_path.glob("relay*.log"))
    for words in "not followed", "another relay", "other filters", "no more events", ", lag ":
        assert words in log
    assert "a=1" not in log
    receiver.shutdown()


def test_the_receivers_of_these_tests_ignore_a_request_that_a_kill_has_cut_off():
    bodies = []
    receiver = Receiver(lambda _, body: bodies.append(body) or 200)
    receiver.begin()
    with serving(lambda request: bodies.append(request.body) or 200) as address:
        for port in receiver.server_port, int(address.split(":")[1]):
            for body in b"", b"{", b"{}":
                with socket.create_connection(("127.0.0.1", port), timeout=30) as sender:
                    sender.sendall(b"POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\n" + body)
                    sender.shutdown(socket.SHUT_WR)
                    sender.recv(1)
    receiver.shutdown()
    assert bodies == [b"{}", b"{}"]


def test_postgresql_gets_every_event_once(start, relay):
    cluster, database = start(), Postgres()
    try:
        with s.Client(cluster.urls[1], timeout=30) as client:
            to = ["--to", database.url, *(f"--node={url}" for url in cluster.urls)]
            rivals = [relay(*to), relay(*to)]
            operate(client, 300)
            eventually(lambda: database.rows("SELECT 1 FROM syncpay.entries LIMIT 1"))
            database.crash()
            cluster.kill(0)
            operate(client, 300)
            database.start()
            rivals[0].kill()
            operate(client, 4)
            events = list(client.events(follow=False))
            last = f"SELECT 1 FROM syncpay.position WHERE next >= {events[-1].sequence}"
            eventually(lambda: database.rows(last))
            rows = database.rows("SELECT * FROM syncpay.operations ORDER BY sequence")
            assert [(r["sequence"], r["code"], r["amount"], r["reference"]) for r in rows] == [
                (e.sequence, e.code, e.amount, e.fields.get("reference")) for e in events
            ]
            assert rows[0]["document"]["metadata"] == {"\n": "\ufffd\\"}
            balances = database.rows("SELECT account, balance FROM syncpay.balances")
            assert {row["account"]: row["balance"] for row in balances} == {
                name: client.account(name).sums.balance for name in [*NAMES, "shop", "fees"]
            }
            after = f"--after={events[-9].sequence}"
            only = ["--schema=fees", "--prefix=fees", "--type=group", after, "--once"]
            assert relay(*to, *only).wait() == 0
            total = database.rows("SELECT sum(amount) FROM fees.entries WHERE account = 'fees'")
            assert total == [{"sum": Decimal("0.14")}]
            assert relay(*to, "--prefix=fees").wait() == 1
    finally:
        database.remove()


@pytest.mark.parametrize(
    "arguments, words",
    [
        (["--to", "kafka://127.0.0.1"], "--to must be"),
        (["--to", "http://receiver.invalid/"], "use https://"),
        (["--to", "https://127.0.0.1/"], "must have a secret"),
        (["--to", "postgres://127.0.0.1", "--schema", 'a"b'], "--schema must be"),
        (["--to", "postgres://127.0.0.1", "--after", "x"], "--after must be"),
        (["--to", "postgres://127.0.0.1", "--after", "7-abc"], "--after must be"),
        (["--to", "postgres://127.0.0.1", "--skip", "next"], "--skip must be"),
        (["--to", "postgres://127.0.0.1", "--metrics", "9100"], "--metrics must be"),
    ],
)
def test_a_wrong_command_line_says_why(arguments, words, tmp_path):
    assert words in run(f"{BIN}/syncpay", "relay", *arguments, status=64, cwd=tmp_path)


@pytest.mark.parametrize(
    "command, length, count",
    [("events --follow", 1, 200), ("events --follow", 650, 40), ("export --output ndjson", 1, 900)],
)
def test_a_signal_leaves_no_half_line(command, length, count, start):
    cluster = start(1)
    with s.Client(cluster.urls) as client:
        notes = {"note": "\x01" * length}
        client.send_all([s.payment("a", "b", 1, metadata=notes) for _ in range(count)])
    words = [f"{BIN}/syncpay", *command.split(), "--node", cluster.urls[0]]
    with subprocess.Popen(words, stdout=subprocess.PIPE, env=ENVIRONMENT) as process:

        def waiting():
            count = fcntl.ioctl(process.stdout, termios.FIONREAD, bytes(4))
            return int.from_bytes(count, sys.byteorder)

        try:
            eventually(lambda: waiting() > 32_000)
        finally:
            process.terminate()
        text = process.stdout.read()
    assert process.returncode in (-signal.SIGTERM, 143) and text.endswith(b"}\n")
    assert 0 < len(list(map(json.loads, text.splitlines()))) <= count


def test_the_manuals_recipe_for_kafka_publishes_each_event_once(start, tmp_path):
    """The broker is the one that librdkafka has for tests."""
    page = (ROOT / "Sources/Manual/Guides/Events.md").read_text()
    [recipe] = [code for code in re.findall("```text\n(.*?)```", page, re.DOTALL) if "kcat" in code]
    cluster, ids = start(1), [f"p{n}" for n in range(40)]
    environment = ENVIRONMENT | {"SYNCPAY_NODES": cluster.urls[0]}
    environment["PATH"] = f"{BIN}:{environment['PATH']}"

    def publish(broker, status=0):
        script = recipe.replace("broker:9092", broker).replace(" --follow", "")
        return run("bash", "-c", script, status=status, env=environment)

    mock = ["kcat", "-P", "-b127.0.0.1:1", "-tledger", "-Xtest.mock.num.brokers=1"]
    with subprocess.Popen(mock, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as kafka:
        broker = re.search(r"127\.0\.0\.1:\d+", kafka.stderr.readline())[0]
        cluster.pay(*ids[:10])
        cluster.back_up()
        publish(broker)
        cluster.pay(*ids[10:])
        publish(broker)
        # Only the first command fails.
        (tmp_path / "kcat").write_text(
            f'#!/bin/sh\n[ "$1" != -C ] && exec {shutil.which("kcat")} "$@"\nexit 9\n'
        )
        (tmp_path / "kcat").chmod(0o755)
        path = environment["PATH"]
        environment["PATH"] = f"{tmp_path}:{path}"
        publish(broker, status=9)
        environment["PATH"] = path
        cluster.replace(restores=True)
        cluster.pay(*(f"new{n}" for n in range(60)))
        assert "history_differs" in publish(broker, status=1)
        lines = run(*f"kcat -C -b {broker} -t ledger -p 0 -e -q".split()).splitlines()
    assert [json.loads(line)["transaction_id"] for line in lines] == ids
