#!/usr/bin/env python3
"""Measures the disk that a node needs for real payments and checkouts, sent one at a time.

For each rate, three nodes on loopback first get single requests at random moments. That gives the
bytes of the log. Lists then fill segments with as many operations as a segment holds at that rate,
which gives the bytes of their footers, ids, results and search index. A checkout is two operations:
a hold, and a group that captures it and pays a fee.
"""

import argparse
import http.client
import json
import random
import shutil
import socket
import sqlite3
import statistics
import subprocess
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from itertools import product
from pathlib import Path
from threading import local

SEGMENT_BYTES = 64 << 20
YEAR_SECONDS = 365 * 86400
ACCOUNTS = [f"customers/{random.Random(n).getrandbits(32):08x}/wallet" for n in range(100_000)]
connections = local()


def payment() -> dict[str, str]:
    """As the benchmarks' real load: a UUID, long names, a reference, and one busy account."""
    sender, receiver = random.sample(ACCOUNTS, 2)
    return {
        "transaction_id": str(uuid.uuid4()), "sender": sender,
        "receiver": random.choice([receiver, "merchants/main/revenue"]),
        "amount": f"{random.randrange(1, 20_000) / 100:.2f}",
        "reference": f"Order {random.randrange(10**8)}, invoice 2026-{random.randrange(10**6)}",
    }  # fmt: skip


def checkout() -> list[Mapping[str, object]]:
    hold = payment() | {"type": "hold"}
    capture = {"type": "capture", "hold": hold["transaction_id"]}
    fee = {"type": "payment", "sender": hold["receiver"], "receiver": "fees", "amount": "0.30"}
    return [
        hold,
        {"type": "group", "transaction_id": str(uuid.uuid4()), "operations": [capture, fee]},
    ]


Load = Callable[[], list[Mapping[str, object]]]
LOADS: dict[str, Load] = {
    "payments": lambda: [payment() | {"type": "payment"}],
    "checkouts": checkout,
}


def request(port: int, path: str, body: str | None = None) -> bytes:
    """Sends JSON lines, or without them a GET."""
    new = http.client.HTTPConnection("127.0.0.1", port, timeout=600)
    node = vars(connections).setdefault(str(port), new)
    node.request("POST" if body else "GET", path, body, {"Content-Type": "application/x-ndjson"})
    answer = node.getresponse()
    text: bytes = answer.read()
    if answer.status != 200 or b'"error"' in text:
        raise SystemExit(f"capacity: {text[-1000:].decode()}")
    return text


def post(port: int, operations: list[Mapping[str, object]]) -> float:
    """Returns the seconds until the response."""
    start = time.monotonic()
    request(port, "/v1/operations?entries=false", "\n".join(map(json.dumps, operations)))
    return time.monotonic() - start


def metric(port: int, name: str) -> float:
    return float(request(port, "/metrics").split(f"\n{name} ".encode())[1].split()[0])


@contextmanager
def cluster(programs: Path, count: int, **settings: object) -> Iterator[tuple[list[int], Path]]:
    """The HTTP ports of new nodes, and the first one's directory."""
    with ExitStack() as held:
        listeners = [
            held.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(2 * count)
        ]
        ports = [listener.getsockname()[1] for listener in listeners]
    members = [f"{n + 1}=127.0.0.1:{port}" for n, port in enumerate(ports[count:])]
    with tempfile.TemporaryDirectory() as home:
        for n in range(count):
            node = {"id": n + 1, "data_directory": f"{home}/{n}"}
            own = {"node": node, "http": {"port": ports[n]}, "cluster": {"members": members}}
            Path(home, f"node{n + 1}.json").write_text(json.dumps(own | settings))
        command = [str(programs / "syncpay"), "cluster"]
        places = ["--configs", home, "--directory", home]
        try:
            subprocess.run([*command, "start", *places], check=True, stdout=subprocess.DEVNULL)
            yield ports[:count], Path(home, "0")
        finally:
            subprocess.run([*command, "stop", *places], check=False, stdout=subprocess.DEVNULL)


def size(folder: Path) -> int:
    return sum(path.stat().st_size for path in folder.glob("*"))


def paced(
    programs: Path, load: Load, rate: float, seconds: float, wait: int
) -> tuple[float, float, float]:
    """The rate that was reached, the median response time, and the log's bytes for an operation."""

    def send(port: int) -> list[float]:
        return [post(port, [one]) for one in load()]

    with (
        cluster(programs, 3, batch={"wait_milliseconds": wait}) as (ports, data),
        ThreadPoolExecutor(64) as clients,
    ):
        rate /= len(send(ports[0]))
        before = size(data / "log")
        start = due = time.monotonic()
        sent = []
        while (due := due + random.expovariate(rate)) < start + seconds:
            time.sleep(max(0, due - time.monotonic()))
            sent.append(clients.submit(send, random.choice(ports)))
        times = [took for one in sent for took in one.result()]
        reached = len(times) / (time.monotonic() - start)
        return reached, statistics.median(times), (size(data / "log") - before) / len(times)


def indexed(port: int, data: Path) -> int:
    """Bytes of the index's database, once it has caught up."""
    while metric(port, "syncpay_index_lag_events"):
        time.sleep(0.1)
    request(port, "/v1/periods")
    # The node has locked its own file.
    copy = shutil.copytree(data / "index", data.parent / f"index-{uuid.uuid4()}")
    with closing(sqlite3.connect(f"{copy}/books.sqlite")) as index:
        pages, page = (
            index.execute(f"PRAGMA {name}").fetchone()[0] for name in ("page_count", "page_size")
        )
        return int(pages * page)


def derived(programs: Path, load: Load, per_segment: int) -> list[float]:
    """Bytes of the segments' footers, of ids, of results and of the index, for each operation."""
    # An operation in a list takes about 85 bytes of log.
    segment = {"bytes_max": max(85 * per_segment, 65536)}
    ledger = {"payments_in_memory": max(1000, per_segment * 4 * (load is checkout))}
    with cluster(programs, 1, segment=segment, ledger=ledger) as (ports, data):
        sent, first_index = 0, 0
        while len(files := sorted(data.glob("results/*.results"))) < 2 or not all(
            list(data.glob(pattern)) for pattern in ("ids/*.ids", "index/terms/*.terms")
        ):
            if files and not first_index:
                sent, first_index = 0, indexed(ports[0], data)
            post(
                ports[0],
                batch := [one for _ in range(min(per_segment // 20, 2000)) for one in load()],
            )
            sent += len(batch)
        index = (indexed(ports[0], data) - first_index) / sent

        def events(path: Path) -> int:
            first, last = path.stem.split("-")
            return int(last) - int(first) + 1

        # The second segment has accounts that are open already. A footer ends with its length.
        footer = int.from_bytes(sorted(data.glob("log/*"))[1].read_bytes()[-8:-4], "little")
        ids = max(data.glob("ids/*.ids"), key=events)
        terms = max(data.glob("index/terms/*.terms"), key=events)
        count = events(files[1])
        return [
            footer / count,
            ids.stat().st_size / events(ids),
            files[1].stat().st_size / count,
            index + terms.stat().st_size / events(terms),
        ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=Path(__file__).parents[2] / ".build/release")
    parser.add_argument("--rates", type=float, nargs="+", default=[10, 100, 1000])
    parser.add_argument("--seconds", type=float, default=60, help="at each rate")
    parser.add_argument("--segment-bytes", type=int, default=SEGMENT_BYTES)
    parser.add_argument("--loads", nargs="+", choices=list(LOADS), default=list(LOADS))
    parser.add_argument(
        "--waits", type=int, nargs="+", help="only compare these values of batch.wait_milliseconds"
    )
    options = parser.parse_args()
    random.seed(1)
    rest = (
        "wait, ms | median response, ms"
        if options.waits
        else "footers | ids | results | index | GB a day | TB a year"
    )
    print(f"| operations a second | log, bytes each | {rest} |")
    print("| ---: " * (rest.count("|") + 3) + "|")
    for name, wanted, wait in product(options.loads, options.rates, options.waits or [0]):
        rate, median, log = paced(options.bin, LOADS[name], wanted, options.seconds, wait)
        cells = [f"{name}, {wanted:,.0f} ({rate:,.0f} reached)", f"{log:.0f}"]
        if options.waits:
            cells += [str(wait), f"{median * 1000:.1f}"]
        else:
            parts = derived(options.bin, LOADS[name], int(options.segment_bytes / log))
            year = (log + sum(parts)) * wanted * YEAR_SECONDS
            cells += [
                *(f"{part:.0f}" for part in parts),
                f"{year / 365e9:.3g}",
                f"{year / 1e12:.3g}",
            ]
        print("|", " | ".join(cells), "|", flush=True)


if __name__ == "__main__":
    main()
