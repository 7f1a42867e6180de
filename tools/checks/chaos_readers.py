"""The readers of chaos.py: a stream of the feed, and relays to a webhook and to PostgreSQL.

Each adds up the entries that it gets. The relays, the receiver and the database fail too. After a
restore from an older backup, each must stop.
"""

import base64
import contextlib
import glob
import http.client
import http.server
import json
import os
import random
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from decimal import Context, Decimal
from typing import Any

from node_process import reserve_port

# By account and currency: the balance and the number of entries.
Balances = dict[tuple[str, str], tuple[Decimal, int]]


def by_account(rows: list[dict[str, Any]]) -> Balances:
    return {(r["account"], r["currency"]): (Decimal(r["balance"]), r["entry_count"]) for r in rows}


class Postgres:
    """A server of its own on loopback."""

    def __init__(self, programs: str | None = None) -> None:
        self.bin = programs or os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/initdb")))
        self.home = tempfile.mkdtemp(prefix="syncpay-postgres-")
        # The server refuses to run as root.
        self.user = "nobody" if os.geteuid() == 0 else None
        if self.user:
            shutil.chown(self.home, self.user)
        self.port = reserve_port()
        self.url = f"postgres://relay@127.0.0.1:{self.port}/postgres"
        self.tool("initdb", "--no-sync", "-U", "relay", "-E", "UTF8", "--no-locale")
        self.start()

    def tool(self, name: str, *arguments: str) -> None:
        command = [f"{self.bin}/{name}", "-D", f"{self.home}/data", *arguments]
        subprocess.run(command, user=self.user, cwd=self.home, check=True, capture_output=True)

    def start(self) -> None:
        options = f"-h 127.0.0.1 -p {self.port} -k {self.home}"
        self.tool("pg_ctl", "start", "-l", f"{self.home}/log", "-o", options)

    def crash(self) -> None:
        self.tool("pg_ctl", "stop", "-m", "immediate")

    def remove(self) -> None:
        self.crash()
        shutil.rmtree(self.home)

    def execute(self, statements: str) -> None:
        subprocess.run(["psql", "-Xq", self.url, "-c", statements], check=True)

    def rows(self, query: str) -> list[Any]:
        """The rows of a query as dictionaries; none if it fails."""
        command = ["psql", "-XAt", self.url, "-c", f"SELECT to_json(q) FROM ({query}) q"]
        environment = os.environ | {"PGCLIENTENCODING": "UTF8"}
        output = subprocess.run(command, check=False, capture_output=True, env=environment).stdout
        return [json.loads(line, parse_float=Decimal) for line in output.splitlines()]


class Receiver(http.server.ThreadingHTTPServer):
    """A webhook on loopback. `take` gets the header and the body, and returns the status."""

    def __init__(self, take: Callable[[dict[str, str], bytes], int]) -> None:
        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                length: int = int(self.headers["Content-Length"])
                body: bytes = self.rfile.read(length)
                if len(body) < length:  # The relay was killed while it sent the request.
                    return
                self.send_response(take(dict(self.headers) | {"path": self.path}, body))
                self.send_header("Location", "/elsewhere")
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_: Any) -> None:
                pass

        super().__init__(("127.0.0.1", 0), Handler)

    def begin(self) -> None:
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: Any) -> None:
        """A relay that is killed breaks its connection."""


class Sums:
    """Adds up events, which must come in order."""

    def __init__(self) -> None:
        self.balances: Balances = {}
        self.last = 0
        self.count = 0

    def add(self, event: dict[str, Any]) -> None:
        self.count += 1
        for entry in event["entries"]:
            key = entry["account"], entry["currency"]
            balance, count = self.balances.get(key, (Decimal(0), 0))
            self.balances[key] = Context(prec=60).add(balance, Decimal(entry["amount"])), count + 1
        self.last = event["event"]["sequence"]


class Readers:
    """`addresses` returns the hosts and ports of the members."""

    def __init__(
        self, program: str, directory: str, addresses: Callable[[], list[tuple[str, int]]]
    ) -> None:
        self.program, self.directory, self.addresses = program, directory, addresses
        self.streamed, self.posted = Sums(), Sums()
        self.is_striking = self.is_reading = True
        self.position, self.is_stream_refused, self.is_paused = "0", False, False
        self.posted_ids: set[str] = set()
        self.lock = threading.Lock()
        self.database = Postgres()
        self.receiver = Receiver(self.receive)
        self.receiver.begin()
        targets = [f"http://127.0.0.1:{self.receiver.server_port}/", self.database.url]
        self.relays = {target: self.relay(target) for target in targets}
        self.striker = threading.Thread(target=self.strike, daemon=True)
        self.striker.start()
        self.streamer = threading.Thread(target=self.stream, daemon=True)
        self.streamer.start()

    def relay(self, target: str) -> subprocess.Popen[bytes]:
        nodes = [f"--node={host}:{port}" for host, port in self.addresses()]
        secret = {"SYNCPAY_WEBHOOK_SECRET": "whsec_" + base64.b64encode(os.urandom(32)).decode()}
        with open(f"{self.directory}/relays.log", "ab") as log:
            return subprocess.Popen(
                [self.program, "relay", "--to", target, *nodes],
                cwd=self.directory, env=os.environ | secret, stderr=log,
            )  # fmt: skip

    def receive(self, _: dict[str, str], body: bytes) -> int:
        event = json.loads(body)["data"]
        with self.lock:
            self.posted_ids.add(event["transaction_id"])
            if event["event"]["sequence"] > self.posted.last:
                self.posted.add(event)
        # The event is stored, but the relay does not learn that.
        return 500 if self.is_striking and random.random() < 0.0005 else 204

    def stream(self) -> None:
        headers = {"Accept": "text/event-stream"}
        while self.is_reading and not self.is_stream_refused:
            connection = http.client.HTTPConnection(*random.choice(self.addresses()), timeout=8)
            try:
                path = f"/v1/events?id=position&after={self.position}"
                connection.request("GET", path, None, headers)
                answer, position = connection.getresponse(), self.position
                self.is_stream_refused = answer.status == 409
                for line in answer:
                    if line.startswith(b"id: "):
                        position = line[4:].decode().strip()
                    elif line.startswith(b'data: {"type"') and line.endswith(b"\n"):
                        self.streamed.add(json.loads(line[6:]))
                        self.position = position
            except (OSError, http.client.HTTPException):
                pass
            connection.close()
            time.sleep(0.1)
            while self.is_paused:
                time.sleep(0.1)

    def strike(self) -> None:
        while self.is_striking:
            time.sleep(random.uniform(1, 10))
            target = random.choice([*self.relays, None])
            if target is None:
                self.database.crash()
                self.database.start()
                continue
            self.relays[target].kill()
            self.relays[target].wait()
            self.relays[target] = self.relay(target)

    def stored(self) -> Balances:
        """The balances in PostgreSQL, where its view agrees with the sums of its entries."""
        rows = self.database.rows(
            "SELECT * FROM syncpay.balances NATURAL JOIN (SELECT account, currency, sum(amount) AS"
            " balance, count(*) AS entry_count FROM syncpay.entries GROUP BY 1, 2) sums"
        )
        return by_account(rows)

    def expected(self) -> Balances:
        nodes = [f"--node={host}:{port}" for host, port in self.addresses()]
        command = [self.program, "accounts", "list", "--limit=999999", "--format=json", *nodes]
        lines = subprocess.run(command, capture_output=True, check=True).stdout.splitlines()
        rows = [row for row in map(json.loads, lines) if row["entry_count"]]
        return by_account(rows)

    def differing(self) -> list[str]:
        """Ends the faults, and returns the readers that do not reach the cluster's balances."""
        self.is_striking = False
        self.striker.join()
        deadline = time.monotonic() + 600
        while True:
            found = {
                "stream": self.streamed.balances, "webhook": self.posted.balances,
                "PostgreSQL": self.stored(),
            }  # fmt: skip
            expected = self.expected()
            differing = [name for name in found if found[name] != expected or not expected]
            if not differing or time.monotonic() > deadline:
                return differing
            time.sleep(2)

    def pause(self, is_paused: bool) -> None:
        self.is_paused = is_paused
        for relay in self.relays.values():
            relay.send_signal(signal.SIGSTOP if is_paused else signal.SIGCONT)

    def going_on(self, prefix: str) -> list[str]:
        """The readers that do not stop after a restore. The new events' ids have the prefix."""
        for relay in self.relays.values():
            with contextlib.suppress(subprocess.TimeoutExpired):
                relay.wait(90)
        self.streamer.join(90)
        query = f"SELECT 1 FROM syncpay.operations WHERE starts_with(transaction_id, '{prefix}')"
        webhook, database = self.relays.values()
        has_stopped = {
            "stream": self.is_stream_refused,
            "webhook": webhook.poll() == 1
            and not any(id.startswith(prefix) for id in self.posted_ids),
            "PostgreSQL": database.poll() == 1 and not self.database.rows(query),
        }
        # Neither may a relay that starts again go on.
        for name, target in zip(["webhook", "PostgreSQL"], self.relays, strict=True):
            self.relays[target].kill()
            self.relays[target].wait()
            self.relays[target] = self.relay(target)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.relays[target].wait(30)
            has_stopped[name] &= self.relays[target].poll() == 1
        return [name for name in has_stopped if not has_stopped[name]]

    def close(self) -> None:
        self.is_striking = self.is_reading = False
        self.striker.join()
        for relay in self.relays.values():
            relay.kill()
            relay.wait()
        self.database.remove()
