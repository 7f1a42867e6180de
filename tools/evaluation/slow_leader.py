"""The failover of a leader whose links become slow, which needs proxies between the nodes."""

import itertools
import json
import tempfile
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

import syncpay
from node_process import NodeProcess
from slow_links import SlowLinks

from .lab import free_ports, until

CLIENT_COUNT = 6
DELAY_SECONDS = 3


def _leader(urls: list[str]) -> int | None:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for node, url in enumerate(urls):
        with suppress(OSError), direct.open(url + "/health", timeout=1) as response:
            if json.load(response)["is_leader"]:
                return node
    return None


def _pay(url: str, is_over: threading.Event) -> float:
    """Pays until the end, and returns the most seconds between two acknowledgements."""
    times = [time.monotonic()]
    with syncpay.Client(url, timeout=60) as client:
        while not is_over.wait(0.005):
            client.send(syncpay.payment("ann", "shop", 1))
            times.append(time.monotonic())
    return max(later - earlier for earlier, later in itertools.pairwise(times))


def slow_down_leader(programs: Path) -> tuple[float, float]:
    """Lets the delay of a new cluster's leader grow. Returns the milliseconds from the start of
    that until a payment under another leader, and the longest wait of a client."""
    ports, is_over = free_ports(6), threading.Event()
    urls = [f"http://127.0.0.1:{port}" for port in ports[:3]]
    with ExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))
        links = stack.enter_context(SlowLinks(ports[3:]))
        for node in range(3):
            settings = [
                f"node.id={node + 1}",
                f"node.data_directory={home}/{node}",
                f"http.port={ports[node]}",
                f"cluster.members={links.members(node)}",
            ]
            process = NodeProcess([f"{programs}/syncpayd"], settings, f"{home}/{node}.log", None)
            stack.callback(process.end)
        first = until(lambda: _leader(urls), "no leader")
        others = urls[:first] + urls[first + 1 :]
        threads = stack.enter_context(ThreadPoolExecutor(CLIENT_COUNT + 1))
        stack.callback(is_over.set)
        waits = [threads.submit(_pay, urls[n % 3], is_over) for n in range(CLIENT_COUNT)]
        time.sleep(2)
        began = time.monotonic()
        threads.submit(links.grow_delay, first, DELAY_SECONDS)
        second = until(lambda: _leader(others), "no successor")
        with syncpay.Client(others[second], timeout=60) as client:
            client.send(syncpay.payment("ann", "shop", 1))
        took = time.monotonic() - began
        is_over.set()
        return 1000 * took, 1000 * max(wait.result() for wait in waits)
