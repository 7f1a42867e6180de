"""What only the Python client must get right. test_clients.py has what all clients share."""

import asyncio
import copy
import itertools
import multiprocessing
import pickle
import threading
from datetime import UTC, date
from decimal import Decimal

import gateway
import pytest
import syncpay as s
from conftest import eventually
from servers import serving


def test_a_forked_process_has_its_own_connections_and_hands_back_errors(start):
    ports, context = [], multiprocessing.get_context("fork")
    outcomes = context.Queue()

    def forward(request):
        if "members" not in request.path:
            ports.append(request.client_address[1])
        answer = node.request(
            request.command, request.path, content=request.body, headers=dict(request.headers)
        )
        request.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(answer.content))
        request.wfile.write(answer.content)

    with serving(forward) as url, s.Client(url) as client:
        node = start(1, f"http.advertise={url}").http()
        client.send(s.open_account("ann", floor=0))
        sent = [s.payment("ann", "b", 1), s.payment("a", "a", 1)]
        child = context.Process(target=lambda: outcomes.put(client.send_all(sent)))
        child.start()
        rejected, refused = outcomes.get(timeout=60)
        child.join()
        client.account("ann")
    assert ports[0] == ports[2] != ports[1]
    assert (rejected.event.code, refused.status) == ("insufficient_funds", 400)
    for error in rejected, refused, s.InDoubt("id", "why"), s.Unavailable("why"):
        for twin in pickle.loads(pickle.dumps(error)), copy.copy(error):
            assert (type(twin), str(twin), vars(twin)) == (type(error), str(error), vars(error))


def test_an_operation_always_has_an_id():
    for id, error in (None, TypeError), (17, TypeError), ("", ValueError), (" ", ValueError):
        with pytest.raises(error):
            s.payment("a", "b", 1).with_id(id)


def test_a_text_that_spoils_a_lists_json_refuses_only_its_operation(start, connect):
    sent = [s.payment("a", "b", 1, reference="\ud83d" if n == 7 else "r") for n in range(20)]
    with connect(start(1).urls) as client:
        outcomes = client.send_all(sent)
    assert [n for n, one in enumerate(outcomes) if not isinstance(one, s.Event)] == [7]


def test_reading_ends_under_traffic_and_waiting_readers_leave_room(start, connect):
    cluster = start(1)
    with connect(cluster.urls) as client:
        client.send_all([s.payment("a", "b", 1) for _ in range(3)])
        existing = itertools.islice(client.events(follow=False), 20)
        assert len([client.send(s.payment("a", "b", 1)) for _ in existing]) == 3
        period = {"from": "2020-01-01", "to": "2200-01-01"}
        for form in "csv", "camt053":
            assert "6.00" in client.get("/v1/accounts/b/statement", format=form, **period)
        readers = [
            threading.Thread(target=next, args=[client.events(prefix="late")], daemon=True)
            for _ in range(110)
        ]
        for reader in readers:
            reader.start()
        eventually(lambda: "feed_readers 110" in cluster.http().get("/metrics").text)
        client.send(s.payment("a", "late", 1))
        for reader in readers:
            reader.join()


def test_following_from_the_end_loses_nothing_when_a_request_is_sent_again(start, connect):
    def forward(request):
        if "wait=5" in request.path and not lost:
            lost.append(cluster.pay("meanwhile"))
            return 502
        if "wait=5" in request.path:
            cluster.pay("later")
        answer = cluster.http().get(request.path)
        request.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(answer.content))
        request.wfile.write(answer.content)

    with serving(forward) as url, connect(url) as client:
        lost, cluster = [], start(1, f"http.advertise={url}")
        assert next(client.events("end")).transaction_id == "meanwhile"


def test_a_failing_token_function_hides_no_outcome(start, connect):
    faults, outage = [gateway.lost, gateway.passed], OSError("the issuer does not respond")

    def token():
        if not faults:
            raise outage
        return ""

    def forward(request):
        options = {"content": request.body, "headers": dict(request.headers)}
        fault = faults.pop() if request.body else gateway.passed
        fault(request, lambda: node.request(request.command, request.path, **options))

    with serving(forward) as url, connect(url, key=token, timeout=60) as client:
        node = start(1, f"http.advertise={url}").http()
        outcomes = client.send_all([s.payment("a", "b", 1) for _ in range(2001)], entries=False)
        assert list(map(type, outcomes)) == [s.Event] * 1000 + [s.InDoubt] * 1000 + [s.Unavailable]
        assert outcomes[1000].__cause__ is outcomes[2000].__cause__ is outage
        with pytest.raises(OSError, match="issuer"):
            client.send(s.payment("a", "b", 1))


def test_entries_and_accounts_have_an_attribute_for_every_field(start):
    cluster = start(1)
    schemas = cluster.ask("/openapi.json").json()["components"]["schemas"]
    with s.Client(cluster.urls) as client:
        client.send_all([
            s.open_account("ann", floor=-9), s.open_account("bob", floor="unlimited", ceiling=7),
            s.hold("ann", "bob", 5, reference="order").with_id("h"),
            s.group([s.capture("h")]).with_value_date("2020-01-02"),
        ])  # fmt: skip
        (held, captured), (ann, bob) = client.entries("ann"), client.accounts()
    for value in held, ann:
        assert set(schemas[type(value).__name__]["properties"]) - set(dir(value)) <= {"account"}
    assert (ann.floor, ann.ceiling, ann.balance) == (Decimal(-9), None, -5)
    assert (bob.floor, bob.ceiling) == ("unlimited", 7)
    assert (held.transaction_id, held.reference, held.held_amount) == ("h", "order", 5)
    assert (captured.value_date, captured.member) == (date(2020, 1, 2), 0)
    assert (captured.original_reference, captured.time.tzinfo) == ("order", UTC)


def test_a_cancelled_wait_for_events_does_not_change_the_node(start):
    cluster = start(3)

    async def nodes():
        async with s.AsyncClient(cluster.urls) as client:
            before = await client.get("/ping")
            waiting = asyncio.ensure_future(anext(client.events()))
            await asyncio.to_thread(eventually, lambda: cluster.metric("feed_readers"))
            waiting.cancel()
            await asyncio.wait([waiting])
            return before["node_id"], (await client.get("/ping"))["node_id"]

    assert asyncio.run(nodes()) == ("node1", "node1")
