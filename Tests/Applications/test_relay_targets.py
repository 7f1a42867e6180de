"""Receivers, proxies and databases as they are."""

import base64
import contextlib
import email.utils
import json
import os
import re
import select
import signal
import socket
import subprocess
import time
from datetime import datetime
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import httpx
import pytest
import syncpay as s
from conftest import ROOT, SECRETS, certificate, eventually, free_address, run
from servers import postgres, serving, webhook
from standardwebhooks import Webhook


@pytest.fixture
def node(start):
    """The option for a node that has the payments a and b."""
    cluster = start(1)
    cluster.pay("a", "b")
    return f"--node={cluster.urls[0]}"


@pytest.mark.parametrize(
    "rest",
    [
        b"Content-Length: 9\r\nConnection: close\r\n\r\nthanks",
        b"Content-Length: 9\r\n\r\nnever",
        b"Transfer-Encoding: chunked\r\n\r\nnot a chunk\r\n",
        b"Content-Encoding: gzip\r\nContent-Length: 2\r\n\r\nok",
    ],
)
def test_a_success_counts_whatever_its_body_is(rest, node, relay):
    def answer(post):
        post.wfile.write(b"HTTP/1.1 200 OK\r\n" + rest)
        if b"close" in rest:
            post.connection.shutdown(socket.SHUT_RDWR)

    with webhook(answer) as hook:
        relay.once(node, "--to", hook.url)
    assert [post.event["subject"] for post in hook.posts] == ["a", "b"]


def test_the_request_is_as_the_user_wrote_it(node, relay, tmp_path):
    (tmp_path / "fields").write_bytes("# ours\r\nAuthorization: Bearer a:b\r\n".encode("utf-16"))
    query = "topics[]=a|b&token=q8%2Fz%2B4%3D&rate=5%&x={y}"
    with webhook() as hook:
        words = node, "--to", f"{hook.url}/%7E[1]?{query}#part", "--header-file=fields"
        for field in "Webhook-Id: 1", "No colon", "A: 1\r\nB: 2":
            relay.once(*words, "--header", field, status=64)
        relay.once(*words, "--header", "X-Tenant:7")
    fields, target = hook.posts[0].headers, urlsplit(hook.posts[0].path)
    assert (target.path, parse_qs(target.query)) == ("/hook/%7E%5B1%5D", parse_qs(query))
    assert (fields["Authorization"], fields["X-Tenant"]) == ("Bearer a:b", "7")
    assert fields["User-Agent"].startswith("syncpay/")


def test_retry_after_may_be_a_date(node, relay):
    def answer(post):
        post.fields["Retry-After"] = email.utils.formatdate(time.time() + 600, usegmt=True)
        return 429

    with webhook(answer) as hook:
        process = relay(node, "--to", hook.url)
        pause = eventually(lambda: re.search(r"retrying in (\d+) ms", process.said()))
    assert 590_000 < int(pause[1]) <= 601_000


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_the_usual_variables_name_a_proxy(scheme, node, relay, tmp_path):
    tls, passed = certificate(tmp_path), []

    def forward(request):
        passed.append((request.command, request.path, request.headers["Proxy-Authorization"]))
        if request.command == "POST":
            fields = dict(request.headers)
            answer = httpx.post(request.path, content=request.body, headers=fields, trust_env=False)
            return answer.status_code
        with socket.create_connection(request.path.split(":")) as far:
            request.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            ends = {far: request.connection, request.connection: far}
            while data := (end := select.select(ends, [], [])[0][0]).recv(65536):
                ends[end].sendall(data)

    with webhook(tls=tls if scheme == "https" else None) as hook, serving(forward) as proxy:
        name, url = f"{scheme}_proxy", f"http://ann:p%40ss@{proxy}/"
        for n, (variables, is_used) in enumerate([
            ({name: url}, True),
            ({name.upper(): url, "NO_PROXY": "example.org,127.0.0.1:1,10.0.0.0/8"}, True),
            ({"ALL_PROXY": url}, True),
            ({name: url, "no_proxy": "a, 127.0.0.0/8"}, False),
            ({name: url, "NO_PROXY": hook.address}, False),
            ({name: url, "NO_PROXY": "*"}, False),
            ({"http_proxy" if scheme == "https" else "https_proxy": url}, False),
        ]):  # fmt: skip
            passed.clear()
            relay.once(node, "--to", hook.url, "--to-ca", tls[0], f"--state={n}", **variables)
            first = ("POST", hook.url) if scheme == "http" else ("CONNECT", hook.address)
            login = "Basic " + base64.b64encode(b"ann:p@ss").decode()
            assert set(passed) == ({(*first, login)} if is_used else set())
        assert hook.taken == ["a", "b"] * 7
        relay.once(node, "--to", hook.url, status=64, **{name: f"ftp://{proxy}"})


def test_a_hang_up_reads_key_secret_and_fields_again(guarded, relay, tmp_path):
    node = guarded()
    node.client("bank", "pay")
    files = {name: tmp_path / name for name in ("api-key-file", "secret-file", "header-file")}

    def write(n):
        node.client(f"relay{n}", "read:events", "read:balance")
        texts = node.keys[f"relay{n}"], SECRETS[n], f"X-Turn: {n}"
        for path, text in zip(files.values(), texts, strict=True):
            path.write_text(text + "\n")

    def delivered(id):
        node.cluster.pay(id, key=node.keys["bank"])
        eventually(lambda: id in hook.taken)
        return hook.posts[-1]

    write(0)
    with webhook() as hook:
        options = (f"--{name}={path}" for name, path in files.items())
        process = relay(f"--node={node.cluster.urls[0]}", "--to", hook.url, *options)
        posts = [delivered("a")]
        files["secret-file"].write_text("half")
        process.send_signal(signal.SIGHUP)
        posts.append(delivered("b"))
        assert "The previous credentials stay in use" in process.said()
        write(1)
        process.send_signal(signal.SIGHUP)
        node.admin("access", "set", "relay0")
        posts.append(delivered("c"))
    for post, n in zip(posts, [0, 0, 1], strict=True):
        Webhook(SECRETS[n]).verify(post.body, dict(post.headers))
        assert post.headers["X-Turn"] == str(n)
    assert hook.taken == ["a", "b", "c"]


def test_an_event_is_skipped_only_by_name_and_the_lag_is_a_metric(start, relay, tmp_path):
    cluster, address = start(1), free_address()
    node = f"--node={cluster.urls[0]}"
    first = cluster.pay("a", "bad", "c")[0]["event"]["sequence"]

    def metric(name):
        text = httpx.get(f"http://{address}/metrics", trust_env=False).text
        return sum(map(int, re.findall(f"^syncpay_relay_{name} (\\d+)", text, re.MULTILINE)))

    with webhook(lambda post: 422 if post.event["subject"] == "bad" else 204) as hook:
        stuck = relay(node, "--to", hook.url, "--metrics", address, f"--skip={first}")
        event = eventually(lambda: re.search(r"event (\S+): .* --skip", stuck.said()))[1]
        cluster.pay(*(f"later{n}" for n in range(50)))
        eventually(lambda: metric("lag_events") >= 52)
        assert (metric("position"), metric("delivered_total")) == (first, 1)
        assert metric("failures_total") > 0 and hook.taken == ["a"]
        stuck.kill()
        stuck.wait()
        down = relay(node, "--to", f"http://{free_address()}", "--state=down", f"--skip={first}")
        assert "is skipped" not in eventually(lambda: "retrying" in down.said() and down.said())
        assert "is skipped" in relay.once(node, "--to", hook.url, "--skip", event)
    assert hook.taken[:3] == ["a", "c", "later0"] and len(hook.taken) == 52
    record = json.loads((tmp_path / "syncpay-relay.position.skipped").read_text())
    assert record["body"]["subject"] == "bad" and "422" in record["reason"]


@pytest.mark.parametrize("programs", [None, f"{ROOT}/.build/postgres14/bin"], ids=["newest", "14"])
def test_a_role_needs_only_its_schema(programs, start, relay):
    with s.Client((cluster := start(1)).urls) as client, postgres(programs) as database:
        empty = s.payment("nobody", "b", "all", balancing="sender")
        client.send_all([s.open_account("nobody", floor=0), empty, s.payment("a", "b", 1)])
        events = list(client.events(follow=False))
        database.execute("CREATE ROLE app LOGIN; REVOKE TEMPORARY ON DATABASE postgres FROM PUBLIC")
        words = f"--node={cluster.urls[0]}", "--to", database.url.replace("relay@", "app@")
        assert "CREATE on the schema" in relay.once(*words, status=1)
        database.execute("CREATE SCHEMA syncpay AUTHORIZATION app")
        relay.once(*words)
        rows = database.rows("SELECT * FROM syncpay.operations ORDER BY sequence")
    assert [row["code"] for row in rows] == [event.code for event in events]
    times = rows[-1]["time"], events[-1].entries[0].fields["time"]
    assert datetime.fromisoformat(times[0]) == datetime.fromisoformat(times[1])


@pytest.mark.slow
def test_what_no_retry_cures_ends_the_relay(start, relay):
    cluster = start(1)
    node = f"--node={cluster.urls[0]}"
    with postgres() as database:
        for url, cause in [
            (database.url + "x", 'database "postgresx" does not exist'),
            (database.url.replace("relay@", "nobody@"), 'role "nobody" does not exist'),
            (database.url + "?sslmode=perhaps", "sslmode"),
            (database.url + "?connect_timeout=5s", "connect_timeout"),
            (database.url + "?options=-cwork_men%3D1", "work_men"),
        ]:
            assert cause in relay.once(node, "--to", url, status=1)
        cluster.pay("a")
        running = relay(node, "--to", database.url)
        eventually(lambda: database.rows("SELECT 1 FROM syncpay.operations"))
        database.execute("TRUNCATE syncpay.position")
        cluster.pay("b")
        assert running.wait(60) == 1 and "was removed" in running.said()
        assert "have events, but no position" in relay.once(node, "--to", database.url, status=1)

        database.execute(
            "TRUNCATE syncpay.operations, syncpay.entries;"
            " ALTER TABLE syncpay.entries ADD loaded timestamptz NOT NULL DEFAULT now();"
            " ALTER TABLE syncpay.operations ADD CHECK (transaction_id <> 'p13')"
        )
        cluster.pay(*(f"p{n}" for n in range(20)))
        skip = re.search(r"--skip [-\w]+", relay.once(node, "--to", database.url, status=1))[0]
        assert len(database.rows("SELECT 1 FROM syncpay.operations")) == 15
        relay.once(node, "--to", database.url, *skip.split())
        assert len(database.rows("SELECT 1 FROM syncpay.operations")) == 21
        [row] = database.rows("SELECT convert_from(event, 'UTF8')::json FROM syncpay.skipped")
        assert row["convert_from"]["transaction_id"] == "p13"
        database.execute("DROP TABLE syncpay.entries CASCADE")
        cluster.pay("c")
        assert "does not exist" in relay.once(node, "--to", database.url, status=1)


@pytest.mark.slow
def test_an_idle_relay_notices_that_the_database_has_lost_transactions(node, relay):
    with postgres() as database:
        relay(node, "--to", database.url)
        eventually(lambda: database.rows("SELECT 1 FROM syncpay.operations"))
        database.execute(
            "TRUNCATE syncpay.operations, syncpay.entries; UPDATE syncpay.position SET next = 0"
        )
        eventually(lambda: len(database.rows("SELECT 1 FROM syncpay.operations")) == 2)


@contextlib.contextmanager
def pooled(database):
    """Gives the URL of a PgBouncer that shares one session among all transactions."""
    address, home = free_address(), Path(database.home)
    (home / "users").write_text('"relay" ""\n')
    (home / "pool.ini").write_text(
        f"[databases]\npostgres = host=127.0.0.1 port={database.port}\n[pgbouncer]\n"
        f"listen_addr = 127.0.0.1\nlisten_port = {address.split(':')[1]}\nunix_socket_dir =\n"
        "auth_type = trust\nauth_file = users\npool_mode = transaction\ndefault_pool_size = 1\n"
    )
    environment = {"PATH": os.environ["PATH"] + ":/usr/sbin"}
    words = "pgbouncer", "-q", "pool.ini"
    pool = subprocess.Popen(words, user=database.user, cwd=home, env=environment)
    try:
        url = f"postgres://relay@{address}/postgres"
        eventually(lambda: subprocess.call(["pg_isready", "-qd", url]) == 0)
        yield url
    finally:
        pool.kill()
        pool.wait()


def test_no_setting_stays_in_a_pool(node, relay):
    with postgres() as database, pooled(database) as url:
        query = "SELECT name, setting FROM pg_settings WHERE name !~ '^plpgsql'"
        before = run("psql", "-XA", url, "-c", query)
        relay.once(node, "--to", url)
        assert run("psql", "-XA", url, "-c", query) == before
