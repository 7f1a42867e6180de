"""A position means one history, one receiver and the same rights."""

import json
import tarfile

import pytest
from conftest import ROOT, eventually
from servers import postgres, webhook


def named(word, count):
    return [f"{word}{n}" for n in range(count)]


@pytest.mark.parametrize("restores", [True, False])
def test_a_node_refuses_a_position_of_another_history(restores, start):
    cluster = start(1)
    cluster.pay("kept")
    cluster.back_up()
    cluster.pay(*named("lost", 5))
    before = cluster.http().get("/v1/events").json()
    kept, lost = before["positions"][0], before["positions"][3]
    assert before["position"].startswith(f"{before['next']}-")
    cluster.replace(restores)
    cluster.pay(*named("new", 30))
    http = cluster.http()

    def code(query, **fields):
        return http.get(f"/v1/events?{query}", headers=fields).json().get("code")

    stream = {"Accept": "text/event-stream"}
    assert code(f"after={lost}") == code(f"after={lost}&consistency=local") == "history_differs"
    assert code("after=0", **stream, **{"Last-Event-ID": lost}) == "history_differs"
    assert code(f"after=9{lost}&consistency=local") == "after_beyond_log"
    assert code(f"after={kept}") == (None if restores else "history_differs")
    assert code(f"after={lost.split('-')[0]}") is None
    assert code(f"after={lost}0") == code("after=0-0123456789abcdef") == "parameter_invalid"
    with http.stream("GET", "/v1/events?id=position", headers=stream) as answer:
        first = next(answer.iter_lines())
    assert first == "id: " + http.get("/v1/events").json()["positions"][0]


def test_all_nodes_give_the_same_positions_however_the_pages_are_cut(start):
    cluster = start(3, "segment.bytes_max=65536")
    for part in range(6):
        cluster.pay(*named(f"p{part}-", 400))
    whole = cluster.http().get("/v1/events?limit=10000&entries=false").json()["positions"]
    found, after = [], "0"
    while len(found) < len(whole):
        page = cluster.http(len(found) % 3).get(f"/v1/events?after={after}&limit=133").json()
        found, after = found + page["positions"], page["position"]
    assert found == whole and len({one.split("-")[1] for one in whole}) >= 6


@pytest.mark.parametrize("restores", [True, False])
def test_relays_stop_at_another_history_and_say_how_to_go_on(restores, start, relay, tmp_path):
    cluster = start(1)
    node = f"--node={cluster.urls[0]}"
    with webhook() as hook, webhook() as other, postgres() as database:
        cluster.pay("kept")
        cluster.back_up()
        cluster.pay(*named("lost", 5))
        running = relay(node, "--to", other.url, "--state=other")
        targets = {hook.url: "remove syncpay-relay.position", database.url: "TRUNCATE"}
        for target in targets:
            relay.once(node, "--to", target)
        eventually(lambda: len(other.taken) == 6)
        cluster.replace(restores)
        cluster.pay(*named("new", 30))
        said = {to: relay.once(node, "--to", to, status=1) for to in targets}
        assert all(advice in said[to] for to, advice in targets.items())
        assert running.wait(60) == 1 and "start over" in running.said()
        assert hook.taken == other.taken == ["kept", *named("lost", 5)]

        (tmp_path / "syncpay-relay.position").unlink()
        database.execute("TRUNCATE" + said[database.url].split("TRUNCATE")[1].rstrip(".\n"))
        for target in targets:
            relay.once(node, "--to", target)
        now = ["kept"] * restores + named("new", 30)
        rows = database.rows("SELECT transaction_id FROM syncpay.operations ORDER BY sequence")
        assert hook.taken[6:] == [row["transaction_id"] for row in rows] == now
        assert len({post.id for post in hook.posts}) == 36


def test_events_of_the_release_keep_their_ids(start, relay, tmp_path):
    with tarfile.open(ROOT / "data/tests/released/484cbf6a-operations.tar.gz") as archive:
        archive.extractall(tmp_path)
    (tmp_path / "n1").rename(tmp_path / "node0")
    cluster = start(1, "cluster.name=operations", directory=tmp_path)
    node = f"--node={cluster.urls[0]}"
    after = cluster.http().get("/v1/events?after=end").json()["next"] - 200
    cluster.pay("after")
    with webhook() as hook:
        relay.once(node, "--to", hook.url, f"--after={after}")
    *old, new = hook.posts
    assert len(old) > 20 and all(post.id == f"evt_operations_{post.event['id']}" for post in old)
    assert new.id == f"evt_operations_{new.event['position']}" and "-" in new.id


def test_a_position_of_the_release_is_continued(start, relay, tmp_path):
    """That relay may have delivered the page after its position, under the plain ids."""
    cluster = start(1, "cluster.name=books")
    node, after = f"--node={cluster.urls[0]}", cluster.pay("a", "b")[0]["event"]["sequence"]
    feed = json.dumps({"cluster": "books", "prefix": "", "types": ""}, separators=(",", ":"))
    (tmp_path / "syncpay-relay.position").write_text(f'{{"feed":{feed},"next":{after}}}\n')
    with webhook() as hook, postgres() as database:
        relay.once(node, "--to", hook.url)
        cluster.pay("c")
        relay.once(node, "--to", hook.url)
        assert hook.taken == ["b", "c"] and ["-" in post.id for post in hook.posts] == [False, True]

        relay.once(node, "--to", database.url)
        database.execute(
            "ALTER TABLE syncpay.position DROP details; CREATE ROLE guest LOGIN;"
            " GRANT USAGE ON SCHEMA syncpay TO guest;"
            " GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA syncpay TO guest"
        )
        cluster.pay("d")
        assert "ALTER TABLE" in relay.once(node, "--to", database.url.replace("relay@", "guest@"))
        cluster.pay("e")
        relay.once(node, "--to", database.url)
        assert len(database.rows("SELECT 1 FROM syncpay.operations")) == 5
        assert "-" in database.rows("SELECT * FROM syncpay.position")[0]["details"]["position"]


def test_nothing_wrong_is_stored_and_a_position_is_one_receivers(start, relay):
    cluster = start(1)
    node = f"--node={cluster.urls[0]}"
    cluster.pay("a")
    with webhook() as hook, webhook() as other, postgres() as database:
        for to in hook.url, database.url:
            for wrong in "--after=999", "--after=1-0123456789abcdef", "--type=pay":
                relay.once(node, "--to", to, wrong, status=1)
            relay.once(node, "--to", to)
            assert "only at the first start" in relay.once(node, "--to", to, "--after=0")
        assert hook.taken == ["a"] and database.rows("SELECT 1 FROM syncpay.operations")
        cluster.pay("b")
        for url in other.url, hook.url + "?tenant=2":
            assert "--moved" in relay.once(node, "--to", url, "--after=0", status=1)
        relay.once(node, "--to", other.url, "--moved")
        relay.once(node, "--to", other.url)
        assert (hook.taken, other.taken) == (["a"], ["b"])


def test_missing_rights_stop_a_relay_before_it_passes_an_event(guarded, relay):
    node = guarded()
    cluster = node.cluster
    node.client("bank", "pay")
    node.client("relay", "read:events=shop/")
    key, url = {"SYNCPAY_API_KEY": node.keys["relay"]}, f"--node={cluster.urls[0]}"

    def pay(id):
        cluster.pay(id, receiver="wallets/ann", key=node.keys["bank"])

    def allow(*rules):
        node.admin("access", "set", "relay", *rules)

    pay("a")
    with webhook() as hook, postgres() as database:
        to_hook, to_database = (url, "--to", hook.url), (url, "--to", database.url)
        for rule in "read:events=shop/", "read:events=wallets/b":
            allow(rule, "read:balance")
            relay.once(*to_hook, "--prefix=wallets/", status=1, **key)
        for rules in [], ["read:balance=shop/"]:
            allow("read:events", *rules)
            assert "read:balance" in relay.once(*to_database, status=1, **key)
        allow("read:events=wallets/", "read:balance=wallets/")
        relay.once(*to_database, **key)
        assert database.rows("SELECT balance FROM syncpay.balances") == [{"balance": 1}]

        running = relay(*to_hook, **key)
        eventually(lambda: hook.taken)
        allow("read:events=shop/", "read:balance")
        pay("b")
        assert running.wait(60) == 1 and "Restore its permissions" in running.said()
        allow("read:events=wallets/", "read:balance")
        relay.once(*to_hook, **key)
        assert hook.taken == ["a", "b"]

        allow("read:events", "read:balance")
        assert "--accept-rights" in relay.once(*to_hook, status=1, **key)
        relay.once(*to_hook, "--accept-rights", **key)
        relay.once(*to_hook, **key)


def test_a_stream_follows_wider_rights_at_once_and_ends_at_narrower_ones(guarded):
    node = guarded()
    node.client("bank", "pay")
    http = node.client("reader", "read:events=ann")
    with http.stream("GET", "/v1/events", headers={"Accept": "text/event-stream"}) as answer:
        lines = (line for line in answer.iter_lines() if '"code"' in line)
        node.admin("access", "set", "reader", "read:events=ann", "read:events=shop")
        node.cluster.pay("new", key=node.keys["bank"])
        node.cluster.pay("old", receiver="ann", key=node.keys["bank"])
        assert '"transaction_id":"new"' in next(lines) and '"transaction_id":"old"' in next(lines)
        node.admin("access", "set", "reader", "read:events=ann")
        assert "rights_changed" in next(lines)
