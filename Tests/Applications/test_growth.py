"""What a node does about a history that keeps growing."""

import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from conftest import events, eventually, operate, payment

SMALL = "segment.bytes_max=65536", "ledger.payments_in_memory=1000"


def test_a_full_filter_is_reported_only_if_ids_need_it_and_forgets_none(start):
    for version in "74":
        cluster, sent = start(1, *SMALL, "ledger.id_filter_bytes=512"), []
        while cluster.metric("id_filter_used_ratio") < 14:
            now = f"{time.time_ns() // 10**6:012x}{version}"
            sent += (
                ids := [f"capture-{uuid.UUID(now + uuid.uuid4().hex[13:])}" for _ in range(500)]
            )
            cluster.pay(*ids)
        assert cluster.metric("id_filter_full_seconds") == 0
        assert ("filter of transaction ids is full" in cluster.doctor()[1]) == (version == "4")
        cluster.restart()
        for first in range(0, len(sent), 2000):
            cluster.pay(*sent[first : first + 2000])
        assert sum(len(page.json()["events"]) for page in events(cluster.http())) == len(sent)


def test_a_snapshot_does_not_list_the_events_that_moved_no_money(start):
    cluster = start(1, *SMALL, "snapshot.events_min=1000")
    operate(cluster.http(), [payment("ann", "shop", type="hold")] * 10)
    cluster.fill(5)
    data = eventually(lambda: cluster.files("snapshots"))[-1].read_bytes()
    offset, kinds = 64, set()
    for entry in range(int.from_bytes(data[-64:-56], "little"), len(data) - 64, 40):
        if data[entry] == 2:
            kinds.add(data[offset])
        offset += int.from_bytes(data[entry + 4 : entry + 8], "little")
    assert kinds == {1, 2, 3, 5, 6, 7}


def test_a_leader_lets_a_batch_fill(start):
    cluster = start(3, "batch.wait_milliseconds=50")

    def pay(client):
        with cluster.http(client % 3) as http:
            return [operate(http, [payment("ann", "shop")])[0]["event"]["index"] for _ in range(10)]

    begin = time.monotonic()
    with ThreadPoolExecutor(6) as clients:
        batches = {index for own in clients.map(pay, range(6)) for index in own}
    # However slow the machine is, each batch has waited.
    assert 10 <= len(batches) <= (time.monotonic() - begin) / 0.05
