"""Requests and readers that must not get a wrong answer."""

import json
import random
import socket

import pytest
from conftest import BIN, Cluster, eventually, every_type, named, operate, payment, run


def exchange(cluster, request):
    """The head and the first bytes of the body of the answer to a raw request."""
    with socket.create_connection(("127.0.0.1", cluster.ports[0]), timeout=60) as connection:
        connection.sendall(request)
        got = b""
        while b"\n\n" not in got and (more := connection.recv(65536)):
            got += more
    return got.split(b"\r\n\r\n", 1)


def test_readers_of_all_kinds_get_the_entries_of_the_ledger(start):
    http = start(1).http()
    operate(http, [one for n in range(12) for one in every_type(f"r{n}-")])
    kinds = ["", "", "entries=false", "prefix=shop", "type=refund,group", "prefix=ann&type=hold"]
    draw, compared = random.Random(1), 0
    for _ in range(6):
        after = 0
        # Each page goes on where a reader of another kind has ended.
        while (page := http.get(f"/v1/events?after={after}&limit=4&{draw.choice(kinds)}").json())[
            "events"
        ]:
            after = page["next"]
            for event in (event for event in page["events"] if event["entries"]):
                looked_up = http.get(f"/v1/operations/{event['transaction_id']}").json()
                assert event["entries"] == looked_up["entries"]
                compared += 1
    assert compared > 100


@pytest.mark.parametrize("path", ["/payment", "/v1/payments"])
def test_a_field_that_would_change_what_moves_is_refused(path, start):
    http = start(1).http()

    def send(**fields):
        body = {"sender": "ann", "receiver": "bob", "amount": 1, **fields}
        if path == "/payment":
            return http.post(path, json=body).json()
        return http.post(path, json=[body]).json()[0]

    for name, value in [
        ("type", "hold"), ("Type", "REFUND"), ("type", "group"), ("balancing", "sender"),
        ("timeout_seconds", 60), ("timeoutSeconds", 60), ("dry_run", True), ("hold", "h"),
    ]:  # fmt: skip
        answer = send(**{name: value})
        assert (answer["code"], answer["field"]) == ("field_unsupported", name)
    assert http.get("/v1/accounts/bob").status_code == 404
    for name, value in [
        ("type", "payment"),
        ("type", "rent"),
        ("balancing", None),
        ("metadata", {}),
    ]:
        answer = send(**{name: value})
        if path == "/payment":
            assert answer["ignored_fields"] == [name]
        elif value == "payment":
            assert answer["code"] == "transaction_id_missing"
        else:
            assert (answer["code"], answer["field"]) == ("field_unknown", name)
    assert send(reference=None, transaction_id="own")["status"] == "success"
    assert send(transaction_id=None, transactionId="given")["transaction_id"] == "given"


def test_a_target_that_is_not_utf8_names_no_account(start):
    cluster = start(1)
    operate(cluster.http(), [payment("bank", "M\ufffdller")])

    def status(target):
        return exchange(cluster, b"GET " + target + b" HTTP/1.0\r\n\r\n")[0].split()[1]

    assert status(b"/v1/accounts/M%EF%BF%BDller") == b"200"
    for name in b"M%F6ller", b"M\xf6ller":
        for target in b"/v1/accounts/%s", b"/v1/accounts/%s/entries", b"/get_ledger?account=%s":
            assert status(target % name) == b"400", target % name


def test_a_stream_has_chunks_only_where_they_are_allowed_and_one_line_for_each_field(start):
    cluster = start(1)
    note = "".join(map(chr, [*range(0x200), *range(0x2020, 0x2030)]))
    operate(cluster.http(), [payment("bank", "ann", metadata={"note": note})])
    rest = b" /v1/events HTTP/1.%d\r\nHost: node\r\nAccept: text/event-stream\r\n\r\n"
    head, body = exchange(cluster, b"GET" + rest % 0)
    assert b"chunked" not in head and b"X-Accel-Buffering: no" in head
    first, second, end = body.decode().splitlines()[:3]
    assert first.startswith("id: ") and not end
    assert json.loads(second.removeprefix("data: "))["metadata"] == {"note": note}
    assert b"Transfer-Encoding: chunked" in exchange(cluster, b"GET" + rest % 1)[0]
    assert exchange(cluster, b"HEAD" + rest % 1)[1] == b""


def test_counts_leave_no_type_of_operation_out(start):
    cluster = start(1)
    http = cluster.http()
    answers = [operate(http, [one])[0] for one in every_type()]
    rejected = [one["transaction_id"] for one in answers if one["code"] != "applied"]
    status = http.get("/status").json()
    assert (status["transaction_count"], status["movement_count"], len(rejected)) == (2, 10, 3)
    head, row = run(f"{BIN}/syncpay", "status", "--node", cluster.urls[0]).splitlines()[:2]
    assert row[: head.index("movements") + len("movements")].endswith(" 10")
    metrics = http.get("/metrics").text
    assert "ledger_movements_total 10\n" in metrics
    assert f'ack_duration_seconds_count{{role="leader"}} {len(answers)}\n' in metrics
    cluster.processes[0].terminate()
    cluster.processes[0].wait()

    def audit(command):
        return run(f"{BIN}/syncpay-audit", command, f"{cluster.directory}/node0", "--format=json")

    replay = json.loads(audit("replay"))
    figures = "applied", "operations_applied", "operations_rejected", "movements"
    assert [replay[name] for name in figures] == [2, 11, 3, 10]
    rows = [json.loads(line) for line in audit("timeline").splitlines() if line.startswith("{")]
    assert [
        row["transaction_id"] for row in rows if row["outcome"] == "insufficient_funds"
    ] == rejected
    assert json.loads(audit("skew"))["other_operation_count"] == 11


def test_a_new_cluster_takes_every_operation_as_soon_as_it_takes_a_payment(tmp_path):
    cluster = Cluster(tmp_path, 3, (), None)
    try:
        for n in range(3):
            cluster.start(n)
        for n in range(3):
            eventually(lambda n=n: socket.socket().connect_ex(("127.0.0.1", cluster.ports[n])) == 0)
            http, plain = cluster.http(n), {"sender": "a", "receiver": "b", "amount": "1"}
            eventually(lambda http=http, plain=plain: http.post("/payment", json=plain).is_success)
            for query in "?dry_run=true", "":
                for path in "/v1/payments", "/v1/holds":
                    assert http.post(path + query, json=named(plain)).json()["code"] == "applied"
    finally:
        for n in cluster.processes:
            cluster.kill(n)
