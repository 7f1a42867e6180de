"""A loopback cluster whose nodes run either of two versions, for upgrade_test.py.

The clients, the record of what was acknowledged and the final audit are those of chaos.py.
"""

import http.client
import importlib
import json
import os
import random
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any

from chaos_operations import Customer

# chaos.py has no types.
chaos: Any = importlib.import_module("chaos")

FOUNDERS = (1, 2, 3)
WAIT_SECONDS = 90
PAYMENTS_PER_STEP = 200


class BrokenPromiseError(Exception):
    """A check of the upgrade has failed."""


def require(condition: object, failure: str) -> None:
    """Ends the test unless the condition holds."""
    if not condition:
        raise BrokenPromiseError(failure)


class Loopback:
    """Gives each node a loopback address of its own, so that several runs do not meet."""

    def __init__(self) -> None:
        self.prefix = f"127.{random.randint(1, 254)}.{random.randint(0, 255)}"

    def address(self, number: int) -> str:
        """The address of a node."""
        return f"{self.prefix}.{number}"


class Node(chaos.Node):  # type: ignore[misc]
    """A node with its files. `programs` is the directory of the version that it runs."""

    def __init__(self, cluster: "Cluster", number: int) -> None:
        self.chaos, self.n = cluster, number
        self.name = f"node{number}"
        self.url = f"http://{cluster.network.address(number)}:{chaos.HTTP}"
        self.home = self.data = f"{cluster.directory}/{self.name}"
        self.log = self.pipe = f"{self.data}.log"
        self.programs = cluster.old
        self.process: subprocess.Popen[bytes] | None = None
        self.isOut = number not in FOUNDERS
        cluster.certificates.issue(number)

    def peer_address(self, number: int) -> str:
        """Where a node of this cluster listens for its peers."""
        return f"{self.chaos.network.address(number)}:{chaos.PEER}"

    def settings(self) -> dict[str, dict[str, object]]:
        """Small limits make the node write every kind of file during the test."""
        members = [f"{m}={self.peer_address(m)}" for m in sorted({*FOUNDERS, self.n})]
        return {
            "node": {"id": self.n, "data_directory": self.data},
            "cluster": {"name": "chaos", "members": members, "join": self.n not in FOUNDERS},
            "http": {
                "host": self.chaos.network.address(self.n),
                "port": chaos.HTTP,
                "authentication": "off",
            },
            "peer": self.chaos.certificates.settings(self.n),
            "segment": {"bytes_max": 65_536},
            "ledger": {"payments_in_memory": 1000},
        }

    def program(self) -> tuple[list[str], None]:
        """The node runs in the network and the environment of the test."""
        return [f"{self.programs}/syncpayd"], None

    def read(self, path: str) -> Any:
        """The JSON answer to a GET request; an empty object if there is none."""
        try:
            return json.loads(self.get(path)[1])
        except (OSError, ValueError, http.client.HTTPException):
            return {}

    def levels(self) -> tuple[int, int]:
        """The feature levels of the log and of the node's version."""
        rules = self.chaos.wait_for(
            f"{self.name} lists the rules",
            lambda: self.read("/v1/policy?consistency=linearizable").get("policy"),
        )
        rule = next(rule for rule in rules if rule["key"] == "cluster.feature_level")
        return int(rule["value"]), int(rule["values"].split()[-1])


class Cluster(chaos.Chaos):  # type: ignore[misc]
    """Three nodes under load. `old` and `new` are the directories of the two versions."""

    def __init__(self, old: str, new: str, directory: str) -> None:
        self.old, self.new, self.directory = old, new, directory
        self.bin = new
        self.failures: list[str] = []
        self.counts: dict[str, int] = {}
        self.acknowledged: set[str] = set()
        self.doubtful: set[str] = set()
        self.lock = threading.Lock()
        self.lastAnswer, self.longestSilence = time.monotonic(), 0.0
        self.isPaying = True
        self.clients: list[threading.Thread] = []
        self.customers: list[Customer] = []
        self.network = Loopback()
        self.certificates = chaos.Certificates(f"{old}/syncpay", directory)
        self.nodes = {number: Node(self, number) for number in FOUNDERS}
        # The feature levels of the old cluster's log and of the two versions, once they are known.
        self.first_level = self.old_level = self.new_level = 0

    def running(self) -> list[Node]:
        """The members that were started and not stopped."""
        return [node for node in self.members() if node.process]

    def wait_for(self, what: str, condition: Callable[[], Any]) -> Any:
        """Waits until the condition returns something true, and returns that."""
        end = time.monotonic() + WAIT_SECONDS
        while not (result := condition()):
            for node in self.running():
                require(node.process and node.process.poll() is None, f"{node.name} has ended")
            require(time.monotonic() < end, f"not within {WAIT_SECONDS} s: {what}")
            time.sleep(0.1)
        return result

    def start_load(self, count: int) -> None:
        """Starts clients that repeat each payment until it is acknowledged."""
        self.lastAnswer = time.monotonic()
        self.clients = [
            threading.Thread(target=self.pay, args=(client,), daemon=True)
            for client in range(count)
        ]
        for client in self.clients:
            client.start()

    def new_customer(self) -> Customer:
        """A client that makes every type of operation, and checks each answer."""
        customer = Customer(
            len(self.customers), lambda: (self.network.address(random.choice(FOUNDERS)), chaos.HTTP)
        )
        self.customers.append(customer)
        return customer

    def start_operations(self) -> None:
        """Lets such a client buy until the load ends."""
        work = (lambda: self.isPaying, self.fail)
        client = threading.Thread(target=self.new_customer().run, args=work, daemon=True)
        self.clients.append(client)
        client.start()

    def stop_load(self) -> None:
        """Ends the clients."""
        self.isPaying = False
        for client in self.clients:
            client.join()

    def require_progress(self) -> None:
        """Requires that further payments are acknowledged, and signed for on each running node."""
        wanted = len(self.acknowledged) + PAYMENTS_PER_STEP
        self.wait_for("payments are acknowledged", lambda: len(self.acknowledged) >= wanted)
        for node in self.running():
            self.require_checkpoint(node)
        require(not self.doubtful, f"clients gave up on {sorted(self.doubtful)[:5]}")
        require(not self.failures, "see above")

    def require_checkpoint(self, node: Node) -> None:
        """Requires that a majority signs a checkpoint with all that the node has applied."""
        applied = self.wait_for(
            f"{node.name} has events", lambda: node.read("/status").get("last_sequence")
        )
        self.wait_for(
            f"{node.name} has a signed checkpoint of {applied} events",
            lambda: (node.read("/status").get("checkpoint") or {}).get("size", 0) >= applied,
        )

    def stop(self, node: Node, number: signal.Signals = signal.SIGTERM) -> None:
        """Stops a node. The other two must go on, so both must sign the same checkpoints."""
        node.end(number)
        self.counts[number.name] = self.counts.get(number.name, 0) + 1
        self.require_progress()

    def start(self, node: Node, programs: str) -> None:
        """Starts a stopped node with a version."""
        node.programs = programs
        node.start()
        self.wait_for(f"{node.name} accepts payments", node.ready)
        self.require_progress()

    def lead(self, node: Node) -> None:
        """Makes a node the leader, by requests to another node."""
        asked = next(other for other in self.running() if other is not node)

        def leads() -> bool:
            self.ask_at(asked, "leader", "transfer", "--to", str(node.n))
            return bool(node.read("/status").get("is_leader"))

        self.wait_for(f"{node.name} leads", leads)
        self.require_progress()

    def ask_at(self, node: Node, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs a command of the new version at a node. Its errors are one line."""
        command = [f"{self.new}/syncpay", *arguments, "--node", node.url, "--timeout", "20"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        done.stderr = " ".join(done.stderr.split())
        return done

    def clean(self) -> None:
        """Ends the clients and all nodes."""
        self.isPaying = False
        for node in self.nodes.values():
            node.end()


def has_programs(directory: str) -> bool:
    """Whether a directory has the three programs."""
    names = ("syncpayd", "syncpay", "syncpay-audit")
    return all(os.access(f"{directory}/{name}", os.X_OK) for name in names)
