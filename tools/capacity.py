#!/usr/bin/env python3
"""Measures the disk that a node needs for real payments, sent one at a time at given rates.

For each rate, three nodes on loopback first get single payments at random moments. That gives the
bytes of the log. Lists then fill segments with as many payments as a segment
holds at that rate, which gives the bytes of their index, ids and results.
"""

import argparse
import http.client
import json
import random
import socket
import subprocess
import tempfile
import time
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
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


def post(port: int, path: str, body: object) -> None:
    new = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    node = vars(connections).setdefault(str(port), new)
    node.request("POST", path, json.dumps(body).encode(), {"Content-Type": "application/json"})
    answer = node.getresponse()
    if (text := answer.read()) and answer.status != 200:
        raise SystemExit(f"capacity: {text.decode()}")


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


def paced(programs: Path, rate: float, seconds: float) -> tuple[float, float]:
    """The rate that was reached, and the bytes of log for each payment."""
    with cluster(programs, 3) as (ports, data), ThreadPoolExecutor(64) as clients:
        before = size(data / "log")
        start = due = time.monotonic()
        sent = []
        while (due := due + random.expovariate(rate)) < start + seconds:
            time.sleep(max(0, due - time.monotonic()))
            sent.append(clients.submit(post, random.choice(ports), "/payment", payment()))
        count = len([one.result() for one in sent])
        return count / (time.monotonic() - start), (size(data / "log") - before) / count


def derived(programs: Path, per_segment: int) -> tuple[float, float, float]:
    """Bytes of the segments' index, of ids and of results, for each payment."""
    # A payment in a list takes about 85 bytes of log.
    segment, ledger = {"bytes_max": max(85 * per_segment, 65536)}, {"payments_in_memory": 1000}
    with cluster(programs, 1, segment=segment, ledger=ledger) as (ports, data):
        while len(files := sorted(data.glob("results/*.results"))) < 2 or not list(
            data.glob("ids/*.ids")
        ):
            post(ports[0], "/v1/payments", [payment() for _ in range(min(per_segment // 20, 4000))])

        def events(path: Path) -> int:
            first, last = path.stem.split("-")
            return int(last) - int(first) + 1

        # The second segment has accounts that are open already. A footer ends with its length.
        footer = int.from_bytes(sorted(data.glob("log/*"))[1].read_bytes()[-8:-4], "little")
        ids = max(data.glob("ids/*.ids"), key=events)
        count = events(files[1])
        return footer / count, ids.stat().st_size / events(ids), files[1].stat().st_size / count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=Path(__file__).parents[1] / ".build/release")
    parser.add_argument("--rates", type=float, nargs="+", default=[10, 100, 1000])
    parser.add_argument("--seconds", type=float, default=60, help="at each rate")
    parser.add_argument("--segment-bytes", type=int, default=SEGMENT_BYTES)
    options = parser.parse_args()
    random.seed(1)
    print("| a second | log, bytes each | index | ids | results | GB a day | TB a year |")
    print("| ---: " * 7 + "|")
    for wanted in options.rates:
        rate, log = paced(options.bin, wanted, options.seconds)
        parts = [log, *derived(options.bin, int(options.segment_bytes / log))]
        year = sum(parts) * wanted * YEAR_SECONDS
        cells = [f"{wanted:,.0f} ({rate:,.0f} reached)", *(f"{part:.0f}" for part in parts)]
        print(
            "|", " | ".join([*cells, f"{year / 365e9:.3g}", f"{year / 1e12:.3g}"]), "|", flush=True
        )


if __name__ == "__main__":
    main()
