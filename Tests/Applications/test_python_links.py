"""The Python client in other processes, and behind links that misbehave."""

import copy
import http.server
import itertools
import json
import multiprocessing
import pickle
import threading
import traceback

import pytest
import syncpay as s
from conftest import eventually


@pytest.fixture
def link(start):
    """Starts a node behind a proxy. `change(request, answer)` gives the pieces to send."""
    servers = []

    def link(change, *settings):
        class Proxy(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def log_message(self, *_):
                pass

            def do_GET(self):
                body = self.rfile.read(int(self.headers["Content-Length"] or 0))
                if len(body) > 50_000:
                    return self.send_error(413)
                fields = {"Content-Type": "application/json"}
                answer = node.request(self.command, self.path, content=body, headers=fields)
                self.send_response(answer.status_code)
                self.send_header("Content-Type", answer.headers["Content-Type"])
                self.send_header("Transfer-Encoding", "chunked")
                self.end_headers()
                is_changed = "members" not in self.path
                for piece in change(self, answer.content) if is_changed else [answer.content]:
                    self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
                self.wfile.write(b"0\r\n\r\n")

            do_POST = do_GET

        servers.append(server := http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy))
        server.handle_error = lambda *_: None
        address = f"127.0.0.1:{server.server_port}"
        node = start(1, f"http.advertise={address}", *settings).http()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return address

    yield link
    for server in servers:
        server.shutdown()


def test_a_forked_process_has_its_own_connections_and_hands_back_errors(link):
    ports = []
    url = link(lambda request, answer: ports.append(request.client_address[1]) or [answer])
    context = multiprocessing.get_context("fork")
    outcomes = context.Queue()
    with s.Client(url) as client:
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


@pytest.mark.parametrize("change", [lambda items: items[::-1], lambda items: items[:1], len])
def test_no_answer_about_another_operation_is_accepted(change, link, connect):
    url = link(lambda _, answer: [json.dumps(change(json.loads(answer))).encode()])
    with connect(url, timeout=2) as client:
        outcomes = client.send_all([s.payment("a", "b", 1), s.payment("a", "a", 1)])
    assert [type(one) for one in outcomes] == [s.InDoubt] * 2


def test_an_operation_always_has_an_id():
    for id, error in (None, TypeError), (17, TypeError), ("", ValueError), (" ", ValueError):
        with pytest.raises(error):
            s.payment("a", "b", 1).with_id(id)


def test_a_list_is_divided_until_each_operation_has_its_own_outcome(link, connect):
    sent = [s.payment("a", "b", 1, metadata={"note": "x" * 100}) for _ in range(1200)]
    sent[7] = s.payment("a", "b", 1, reference="\ud83d")
    sent[1100] = s.payment("a", "b", 1, reference="x" * 60_000)
    with connect(link(lambda _, answer: [answer], "http.batch_events_max=100")) as client:
        outcomes = client.send_all(sent)
    refused = {n: one.status for n, one in enumerate(outcomes) if isinstance(one, s.Refused)}
    sequences = [one.sequence for one in outcomes if isinstance(one, s.Event)]
    assert refused == {7: 400, 1100: 413}
    assert len(sequences) == 1198 and sequences == sorted(sequences)


def test_an_answer_without_an_end_does_not_outlast_the_timeout(link, connect):
    url = link(lambda *_: itertools.repeat(b" "))
    with connect(url, timeout=1) as client, pytest.raises(s.Unavailable):
        client.account("a")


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


def test_no_error_has_a_secret(start):
    cluster, secret = start(1), "hush"
    with s.Client(cluster.urls, key=secret + "\r\n") as client:
        assert client.account("a") is None
    cluster.kill(0)
    address = cluster.urls[0].removeprefix("http://")
    for url, key in [
        (address, f"{secret}\n{secret}"), (address, lambda: f"{secret} é"), (address, secret),
        (f"http://ann:{secret}@{address}", None), (f"ftp://ann:{secret}@{address}", None),
    ]:  # fmt: skip
        with pytest.raises((ValueError, s.Unavailable)) as error:
            s.Client(url, key=key, timeout=0.2).account("a")
        assert secret not in "".join(traceback.format_exception(error.value))
