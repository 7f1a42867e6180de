#!/usr/bin/env python3
"""Searches among 200,000 payments on one node, before and after its restart.

It starts the syncpayd in PATH, on port 5901 of the loopback interface. It fails if a search misses
its payment, or if the node rebuilds its index.
"""

import json
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

COUNT, BATCH_COUNT, SEARCH_COUNT, WAIT_SECONDS = 200_000, 1000, 200, 120
SETTINGS = {
    "node": {"id": 1, "data_directory": "data"},
    "cluster": {"members": ["1=127.0.0.1:6901"]},
    "http": {"host": "127.0.0.1", "port": 5901},
}


def request(path: str, body: object = None) -> Any:
    """Repeats a request until it succeeds, because the node may be starting or indexing."""
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json"}
    message = urllib.request.Request(f"http://127.0.0.1:5901{path}", data, headers)
    end = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            with urllib.request.urlopen(message, timeout=WAIT_SECONDS) as response:
                return json.load(response)
        except OSError:
            if time.monotonic() > end:
                raise
            time.sleep(0.2)


@contextmanager
def node(directory: Path) -> Iterator[None]:
    """Runs the node, and fails if it has rebuilt its index meanwhile."""
    with (directory / "node.log").open("w+") as log:
        command = ["syncpayd", "--config", "node.json"]
        process = subprocess.Popen(command, cwd=directory, stdout=log, stderr=log)
        try:
            request("/readyz")
            yield
        finally:
            process.terminate()
            process.wait()
            log.seek(0)
            if complaints := [line for line in log if "rebuilt" in line or " error " in line]:
                sys.exit(complaints[0])


def pay() -> None:
    """Makes the payments, each with an order of its own."""
    common = {"type": "payment", "receiver": "shop", "amount": "1.00", "currency": "USD"}
    for first in range(0, COUNT, BATCH_COUNT):
        payments = [
            common
            | {"transaction_id": f"p{n}", "sender": f"c{n % 5000}", "metadata": {"order": f"o{n}"}}
            for n in range(first, first + BATCH_COUNT)
        ]
        request("/v1/operations?entries=false", payments)


def search() -> None:
    """Searches for orders from the whole log."""
    for number in range(COUNT - 1, 0, -COUNT // SEARCH_COUNT):
        found = request(f"/v1/operations?metadata.order=o{number}")["operations"]
        if [one["transaction_id"] for one in found] != [f"p{number}"]:
            sys.exit(f"the search for order {number} has found {found}")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        Path(home, "node.json").write_text(json.dumps(SETTINGS))
        with node(Path(home)):
            pay()
            search()
        with node(Path(home)):
            search()
    print(f"{2 * SEARCH_COUNT} searches among {COUNT} payments found their payment.")
