"""Links that delay everything, and lose nothing."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import syncpay as s
from conftest import Cluster, eventually
from slow_links import SlowLinks
from test_half_broken import leader, readiness


@pytest.fixture
def cluster(tmp_path):
    timeouts = "raft.election_milliseconds_min=1000", "raft.election_milliseconds_max=2000"
    made = Cluster(tmp_path, 3, timeouts, None)
    with SlowLinks(made.ports[3:]) as made.links:
        try:
            for n in range(3):
                made.start(n)
            eventually(lambda: all(map(made.is_ready, made.urls)))
            yield made
        finally:
            for n in made.processes:
                made.kill(n)


def test_a_follower_is_ready_only_while_its_requests_succeed(cluster):
    first = leader(cluster)
    slow = (first + 1) % 3
    cluster.links.grow_delay(slow, 0.7)
    name = f'peer_round_trip_seconds{{peer="node{first + 1}"}}'
    eventually(lambda: cluster.metric(name, slow) >= 1.4)
    assert readiness(cluster, slow) == "ready"
    assert cluster.ask("/v1/totals", slow).status_code == 200
    cluster.links.set_delay(slow, 1.5)
    eventually(lambda: readiness(cluster, slow) == "slow_link")
    assert cluster.ask("/v1/totals", slow).status_code == 503
    cluster.links.set_delay(slow, 0)
    eventually(lambda: readiness(cluster, slow) == "ready")


def test_a_leader_resigns_although_batches_are_in_flight(cluster):
    first, is_over = leader(cluster), threading.Event()

    def trade():
        while not is_over.wait(0.4):
            client.send_all(
                s.payment("a", "b", 1, reference=os.urandom(100).hex()) for _ in range(200)
            )

    with s.Client(cluster.urls[first - 1]) as client, ThreadPoolExecutor() as threads:
        for _ in range(6):
            threads.submit(trade)
        try:
            cluster.links.grow_delay(first, 3)
            eventually(lambda: leader(cluster) != first)
            eventually(lambda: isinstance(client.send_all([s.payment("a", "b", 1)])[0], s.Event))
        finally:
            is_over.set()
            cluster.links.set_delay(first, 0)
