"""A read shows what was acknowledged before it."""

import os
import time
from pathlib import Path

from conftest import eventually, operate, payment


def read(http, after):
    """On a busy machine, the starved follower may answer that it cannot confirm the read."""

    def confirmed():
        answer = http.get(f"/v1/events?after={after}&consistency=linearizable")
        return answer.status_code != 503 and answer.json()

    return eventually(confirmed, 300)


def test_a_follower_whose_loop_is_often_interrupted_shows_each_acknowledged_payment(start):
    cluster = start(3)
    leads = [cluster.ask("/health", n).json()["is_leader"] for n in range(3)]
    follower = leads.index(False)
    # A thread that the loop wakes then runs before the loop goes on.
    for thread in Path(f"/proc/{cluster.processes[follower].pid}/task").iterdir():
        if "ELT" in (thread / "comm").read_text():
            os.setpriority(os.PRIO_PROCESS, int(thread.name), 19)
        os.sched_setaffinity(int(thread.name), {min(os.sched_getaffinity(0))})
    with cluster.http(leads.index(True)) as writer, cluster.http(follower) as reader:
        after, end = 0, time.monotonic() + 60
        for n in range(500):
            operate(writer, [payment("bank", "shop", transaction_id=f"p{n}")])
            page = read(reader, after)
            assert [event["transaction_id"] for event in page["events"]] == [f"p{n}"]
            after = page["next"]
            # A round can take seconds on a busy machine.
            if time.monotonic() > end:
                break
