#!/usr/bin/env python3
"""Measures on one node what grows with its history.

'history' sends checkouts among 20,000 accounts, with ascending ids and a filter of 1 MiB. At each
size it reports the memory of the node and of verify, and the snapshot's bytes for sealed segments.
'filter' reports the processor time of new payments with random ids while such a filter overflows.
"""

import argparse
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from itertools import count
from pathlib import Path

from capacity import cluster, connections, metric, request, size

LIST = 2000
serials = count()


def send_checkouts(port: int) -> int:
    """Returns the number of events."""
    lines, now = [], f"{time.time_ns() // 10**6:012x}7"
    for _ in range(LIST):
        name, shop = f"{now}{next(serials):018x}", f'"shops/{random.randrange(1000)}"'
        lines.append(
            f'{{"type":"hold","transaction_id":"{name}0","receiver":{shop},"amount":"40",'
            f'"sender":"customers/{random.randrange(19_000)}"}}\n{{"type":"group",'
            f'"transaction_id":"{name}1","operations":[{{"type":"capture","hold":"{name}0"}},'
            f'{{"type":"payment","sender":{shop},"receiver":"fees","amount":"1.20"}}]}}'
        )
    request(port, "/v1/operations?entries=false", "\n".join(lines))
    return 2 * LIST


def run(*words: object) -> tuple[float, float]:
    """The seconds and the peak megabytes of a command."""
    start = time.monotonic()
    _, status, usage = os.wait4(
        subprocess.Popen([*map(str, words)], stdout=subprocess.DEVNULL).pid, 0
    )
    if status:
        sys.exit(f"growth: {words} failed")
    # The node has closed connections that were idle meanwhile.
    vars(connections).clear()
    return time.monotonic() - start, usage.ru_maxrss / 1000


def sealed_part(snapshot: bytes) -> tuple[int, int]:
    """The number of a snapshot's sealed segments, and its bytes for them and for past events."""
    offset, segments, total = 64, 0, 0
    for entry in range(int.from_bytes(snapshot[-64:-56], "little"), len(snapshot) - 64, 40):
        end = offset + int.from_bytes(snapshot[entry + 4 : entry + 8], "little")
        kind, item = snapshot[offset] if snapshot[entry] == 2 else 0, offset + 8
        while kind == 6 and item < end and snapshot[item] == 1:
            item += 83 + next(n for n in count() if snapshot[item + 82 + n] < 128)
            segments += 1
        total += end - offset if kind == 4 else item - offset - 8
        offset = end
    return segments, total


def restores(programs: Path, port: int, home: Path) -> None:
    """Compares the times from the start of a restore to the first payment."""
    syncpay, backup, data = programs / "syncpay", home / "backup", home / "restored"
    took, peak = run(syncpay, "backup", backup, "--with-state", f"--node=http://127.0.0.1:{port}")
    print(f"backup: {took:.1f} s, {peak:.0f} MB")
    places = "--configs", home, "--directory", home
    run(syncpay, "cluster", "stop", *places)
    settings = json.loads((home / "node1.json").read_text())
    settings["node"]["data_directory"] = str(data)
    (home / "restored.settings").write_text(json.dumps(settings))
    for flags in ["--with-state"], []:
        start = time.monotonic()
        own = "--data", data, "--number=1", "--trust-backup"
        took, _ = run(syncpay, "restore", backup, *own, *flags)
        words = [f"{programs}/syncpayd", f"--config={home}/restored.settings", "--vouch-for-log"]
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as node:
            try:
                run(
                    syncpay,
                    "pay",
                    "--from=a",
                    "--to=b",
                    "--amount=1",
                    "--timeout=3600",
                    f"--node=http://127.0.0.1:{port}",
                )
            finally:
                node.kill()
        print(
            "restore", *flags, f"{took:.1f} s, first payment after {time.monotonic() - start:.1f} s"
        )
        shutil.rmtree(data)
    script = 'mkdir "$2" && cp -r "$1/log" "$1/state" "$2" && sync -f "$2"'
    script += ' && find "$2" -type f -exec openssl sha256 {} +'
    print(
        f"copying and hashing: {run('sh', '-c', script, 'sh', backup, data)[0]:.1f} s", flush=True
    )
    for path in backup, data:
        shutil.rmtree(path)
    run(syncpay, "cluster", "start", *places, "--wait=600")


def history(programs: Path, sizes: list[int], restored: int, scale: int) -> None:
    settings = {
        "ledger": {"id_filter_bytes": 1 << 20, "payments_in_memory": (2 << 20) // scale},
        "snapshot": {"events_min": 2_000_000 // scale},
        "segment": {"bytes_max": (64 << 20) // scale},
    }
    with cluster(programs, 1, **settings) as ([port], data):
        sent = 0
        for wanted in sorted({*sizes, restored} - {0}):
            # Memory rises and falls with each segment, so it is sampled over a few of them.
            samples = []
            while sent < wanted:
                sent += send_checkouts(port)
                if sent > wanted - 2_000_000 and sent % (10 * LIST) == 0 or sent >= wanted:
                    samples.append(metric(port, "process_resident_memory_bytes") / 1e6)
            median = statistics.median(samples)
            print(f"{sent:,} events: node {median:.0f} MB, at most {max(samples):.0f}")
            print(
                *(
                    f"{name} {size(data / name) / 1e6:.0f} MB"
                    for name in ("log", "results", "snapshots")
                ),
                sep=", ",
            )
            if wanted in sizes:
                print(
                    "verify: {:.1f} s, {:.0f} MB".format(
                        *run(programs / "syncpay-audit", "verify", data / "log/.")
                    )
                )
                part = sealed_part(max(data.glob("snapshots/*.snapshot")).read_bytes())
                print("snapshot: {} sealed segments in {} bytes".format(*part), flush=True)
            if wanted == restored:
                restores(programs, port, data.parent)


def overflow(programs: Path, scale: int) -> None:
    bits, held = (8 << 20) // scale, max(100_000 // scale, 1000)
    ledger = {"id_filter_bytes": bits // 8, "payments_in_memory": held}
    segment = {"bytes_max": max((2 << 20) // scale, 65536)}
    with cluster(programs, 1, ledger=ledger, segment=segment) as ([port], _):

        def pay(total: int, version: int) -> None:
            for _ in range(0, total, LIST):
                line = f'{{"transaction_id":"{time.time_ns() // 10**6:012x}{version}%019x",'
                line += '"sender":"a%d","receiver":"b","amount":1}'
                request(
                    port,
                    "/v1/payments",
                    "\n".join(line % (random.getrandbits(76), n) for n in range(LIST)),
                )

        sent = 0
        for each in 14, 4, 1:
            # Ascending ids fill the filter like others, in less time.
            pay(bits // each - sent, 7)
            while metric(port, "syncpay_index_lag_events"):
                time.sleep(0.1)
            before, measured = metric(port, "process_cpu_seconds_total"), max(2 * held, LIST)
            pay(measured, 4)
            took = metric(port, "process_cpu_seconds_total") - before
            print(f"{each} bits: {took / measured * 1e6:.1f} microseconds a payment", flush=True)
            sent = bits // each + measured


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("measurement", choices=["history", "filter"])
    parser.add_argument("--bin", type=Path, default=Path(__file__).parents[2] / ".build/release")
    parser.add_argument("--events", type=int, nargs="+", default=[5_000_000, 50_000_000])
    parser.add_argument("--restore-at", type=int, default=20_000_000, help="events; 0 for never")
    parser.add_argument("--scale", type=int, default=1, help="divides the node's sizes, for a test")
    options = parser.parse_args()
    random.seed(1)
    if options.measurement == "history":
        history(options.bin, options.events, options.restore_at, options.scale)
    else:
        overflow(options.bin, options.scale)


if __name__ == "__main__":
    main()
