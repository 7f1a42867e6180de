import os
from pathlib import Path

import pytest
from Applications.conftest import BIN, Cluster, eventually, run
from logs import fill

# With a number, the log has about as many operations, in segments of a real size.
OPERATIONS = int(os.environ.get("SYNCPAY_OPERATIONS", "0"))


def bulk(trader):
    """Each round has every type. In a large log, plain payments make up most of it."""
    for round in range(max(60, OPERATIONS // 20_000)):
        trader.trade(round)
        for part in range(4 * bool(OPERATIONS)):
            lines = (
                f'{{"transaction_id":"{round:08x}-{part:04x}-4000-8000-{n:012x}","amount":"{n}.5",'
                f'"sender":"customers/{(n * 7 + round) % 10_000}","receiver":"shops/{n % 97}"}}\n'
                for n in range(5000)
            )
            trader.http.post(
                trader.urls[0] + "/v1/payments", content="".join(lines),
                headers={"content-type": "application/x-ndjson"},
            ).raise_for_status()  # fmt: skip


@pytest.fixture(scope="session")
def made(tmp_path_factory):
    """A stopped node's directory, its backup, and the answers that clients got."""
    directory = tmp_path_factory.mktemp("log")
    size = max(65_536, OPERATIONS // 10)
    # A node does not log the repetition of an id that has left its memory.
    settings = [f"segment.bytes_max={size}", f"ledger.payments_in_memory={OPERATIONS + 10**6}"]
    settings.append("payment.amount_max_by_currency=ETH=1e12")
    cluster = Cluster(directory, 1 if OPERATIONS else 3, settings, None)
    try:
        for n in range(cluster.count):
            cluster.start(n)
        eventually(lambda: all(map(cluster.is_ready, cluster.urls)))
        trader = fill(cluster, directory / "backup", bulk)
    finally:
        for n in cluster.processes:
            cluster.kill(n)
    return directory / "node0", directory / "backup", trader.answers


@pytest.fixture(scope="session")
def command():
    """Runs a command of the installed package."""
    environment = os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}"}
    return lambda name, *arguments, status=0, **more: run(
        Path(os.environ["SYNCPAY_PYTHON_BIN"]) / name, *arguments, status=status,
        env=environment | more,
    )  # fmt: skip
