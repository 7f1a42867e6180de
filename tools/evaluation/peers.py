"""etcd and PostgreSQL, each with three replicas on loopback and its defaults for durability."""

import base64
import json
import os
import shutil
import signal
import struct
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from .lab import Failed, Row, free_ports, run, until

SINGLE_PAYMENT = r"""
\set one random({least}, 1) * random(0, {last})
\set two (:one + random(1, {last})) % ({last} + 1)
\set sender case when random(0, 1) = 0 then :one else :two end
\set receiver :one + :two - :sender
select pay(gen_random_uuid()::text, wallet(:sender), wallet(:receiver), 150, 'Order 2026-10000000')
"""
CHECKOUTS = r"""
select hold_all(array_agg(h)) as ids from some_holds({size}, {accounts}) h \gset
select capture_all(:ids, 120)
"""
SINGLE_CHECKOUT = r"""
select hold(h) as id from some_holds(1, {accounts}) h \gset
select capture(:id, 120)
"""
# Each client has its own account for fees, so no checkout waits for that lock.
EVEN_CHECKOUT = SINGLE_CHECKOUT.replace("120", "120, 'fees/' || :client_id")
PAGE = r"""
\set customer random({accounts} / 20 + 1, {accounts} - 1)
select * from entries where account = wallet(:customer) order by number desc limit 50
"""


def summary(microseconds: list[int], seconds: float, size: int = 1) -> Row:
    """Rate and latencies of requests that have `size` payments each."""
    if not microseconds:
        raise Failed("no request was answered")
    times = sorted(microseconds)
    p50, p99 = (times[len(times) * part // 100] / 1000 for part in (50, 99))
    return {"rate": len(times) * size / seconds, "p50_ms": p50, "p99_ms": p99}


class Etcd:
    """Puts of 150 bytes to one key over gRPC, by h2load, to the leader."""

    def __init__(self, directory: Path) -> None:
        ports = free_ports(6)
        self.directory, self.clients, self.peers = directory, ports[:3], ports[3:]
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def launch(self, number: int, state: str) -> None:
        members = ",".join(f"m{n}=http://127.0.0.1:{port}" for n, port in enumerate(self.peers))
        client, peer = (f"http://127.0.0.1:{ports[number]}" for ports in (self.clients, self.peers))
        self.processes[number] = subprocess.Popen(
            ["etcd", "--name", f"m{number}", "--data-dir", self.directory / f"m{number}",
             "--listen-client-urls", client, "--advertise-client-urls", client,
             "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
             "--initial-cluster", members, "--initial-cluster-state", state],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
        )  # fmt: skip

    def stop(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    def ask(self, number: int, path: str, body: Row, seconds: float = 2) -> Row | None:
        """The answer of the JSON gateway; None if there is none."""
        url = f"http://127.0.0.1:{self.clients[number]}/v3/{path}"
        try:
            with urllib.request.urlopen(url, json.dumps(body).encode(), seconds) as answer:
                return dict(json.load(answer))
        except (OSError, ValueError):
            return None

    def leader(self) -> int:
        """Waits until all three members know a leader."""

        def agreed() -> int | None:
            states = [self.ask(number, "maintenance/status", {}) or {} for number in range(3)]
            if not all(state.get("leader") for state in states):
                return None
            leads = [state["leader"] == state["header"]["member_id"] for state in states]
            return leads.index(True) if leads.count(True) == 1 else None

        return until(agreed, "etcd has no leader")

    def revision(self, number: int) -> int:
        status = until(lambda: self.ask(number, "maintenance/status", {}), "etcd does not answer")
        return int(status["header"]["revision"])

    def load(self, clients: int, seconds: int) -> Row:
        leader = self.leader()
        put = b"\x0a\x08benchkey" + b"\x12\x96\x01" + b"x" * 150  # etcdserverpb.PutRequest
        body, log = self.directory / "put", self.directory / "latencies"
        body.write_bytes(b"\0" + struct.pack(">I", len(put)) + put)
        log.unlink(missing_ok=True)
        before = self.revision(leader)
        run(
            "h2load", "-D", seconds, "--warm-up-time", 1, "-c", clients, "-m", 1, "-t", 1,
            "-d", body, "-H", "content-type: application/grpc", "-H", "te: trailers",
            "--log-file", log, f"http://127.0.0.1:{self.clients[leader]}/etcdserverpb.KV/Put",
        )  # fmt: skip
        rows = [line.split() for line in log.read_text().splitlines()]
        times = [int(row[2]) for row in rows if row[1] == "200"]
        # gRPC reports errors with status 200.
        if (made := self.revision(leader) - before) < len(times):
            raise Failed(f"etcd answered {len(times)} puts and made {made}")
        return summary(times, seconds)

    def failover(self, cause: signal.Signals) -> float:
        """Milliseconds from a signal to the leader until another member acknowledges a put."""
        leader, key = self.leader(), base64.b64encode(b"after").decode()
        self.processes[leader].send_signal(cause)
        start, tries = time.monotonic(), 0
        while not self.ask((leader + 1 + tries % 2) % 3, "kv/put", {"key": key}, 0.2):
            tries += 1
            if time.monotonic() > start + 30:
                raise Failed("etcd has no new leader after 30 s")
        took = time.monotonic() - start
        self.processes[leader].kill()
        self.processes[leader].wait()
        self.launch(leader, "existing")
        return took * 1000


@contextmanager
def etcd() -> Iterator[Etcd]:
    with tempfile.TemporaryDirectory(dir="/var/tmp", prefix="syncpay-etcd-") as directory:
        cluster = Etcd(Path(directory))
        try:
            for number in range(3):
                cluster.launch(number, "new")
            yield cluster
        finally:
            cluster.stop()


class Postgres:
    """Real payments by pgbench, through the functions of postgres.sql."""

    def __init__(self, directory: Path, accounts: int) -> None:
        versions = list(Path("/usr/lib/postgresql").glob("*/bin/pg_basebackup"))
        if not versions:
            raise Failed("PostgreSQL is not installed")
        self.programs = max(versions, key=lambda path: float(path.parts[-3])).parent
        self.directory, self.accounts, self.ports = directory, accounts, free_ports(3)
        self.user: list[str] = []
        if os.getuid() == 0:  # The server refuses to run as root.
            shutil.chown(directory, "postgres", "postgres")
            self.user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]

    def command(self, name: str, *arguments: object) -> str:
        return run(*self.user, self.programs / name, *arguments, directory=self.directory)

    def client(self, name: str, *arguments: object) -> str:
        address = ["-h", "127.0.0.1", "-p", str(self.ports[0]), "-U", "bench"]
        return self.command(name, *address, *arguments, "postgres")

    def query(self, text: str) -> str:
        return self.client("psql", "-qAt", "-c", text).strip()

    def launch(self, number: int, stack: ExitStack) -> None:
        settings = {
            "port": self.ports[number], "listen_addresses": "127.0.0.1", "max_connections": 400,
            "unix_socket_directories": "", "shared_buffers": "256MB", "max_wal_size": "4GB",
            "synchronous_standby_names": "ANY 1 (s1, s2)",
        }  # fmt: skip
        with (self.directory / str(number) / "postgresql.conf").open("a") as file:
            file.writelines(f"{name} = '{value}'\n" for name, value in settings.items())
        stack.callback(self.stop, number)
        self.command("pg_ctl", "-D", number, "-l", f"{number}.log", "-w", "start")

    def stop(self, number: int) -> None:
        with suppress(Failed):
            self.command("pg_ctl", "-D", number, "-m", "immediate", "stop")

    def start(self, stack: ExitStack) -> None:
        self.command("initdb", "-D", 0, "-U", "bench", "-A", "trust", "--no-locale", "--no-sync")
        self.launch(0, stack)
        for number in (1, 2):
            source = f"host=127.0.0.1 port={self.ports[0]} user=bench application_name=s{number}"
            self.command("pg_basebackup", "-D", number, "-R", "-d", source, "-c", "fast")
            self.launch(number, stack)
        standbys = "select count(*) from pg_stat_replication where sync_state = 'quorum'"
        until(lambda: self.query(standbys) == "2" or None, "PostgreSQL lacks a standby")
        self.query(Path(__file__).with_name("postgres.sql").read_text())
        self.query(f"insert into accounts select wallet(generate_series(0, {self.accounts - 1}))")
        self.query("vacuum analyze")

    def load(self, clients: int, seconds: int, size: int = 1, is_even: bool = False) -> Row:
        """`is_even`: single payments have no busy account."""
        script = (
            SINGLE_PAYMENT.format(least=int(is_even), last=self.accounts - 1)
            if size == 1
            else f"select pay_all(array_agg(p)) from some_payments({size}, {self.accounts}) p"
        )
        return self.for_seconds(script, clients, seconds, size)

    def checkouts(self, rounds: int, size: int, clients: int, seconds: int) -> list[Row]:
        """Lists, pages and single checkouts, as `syncpay-bench checkouts` makes them."""
        self.query(Path(__file__).with_name("checkouts.sql").read_text())
        lists, page, single = (
            script.format(size=size, accounts=self.accounts)
            for script in (CHECKOUTS, PAGE, SINGLE_CHECKOUT)
        )

        def counted(script: str, count: int, size: int) -> Row:
            times = [took for _, took in self.pgbench(script, "-t", count)]
            return summary(times, sum(times) / 1e6, size)

        paid = counted(lists, rounds, size)
        self.query("analyze")
        return [paid, counted(page, 400 * rounds, 1), self.for_seconds(single, clients, seconds, 1)]

    def even_checkouts(self, clients: int, seconds: int) -> Row:
        """Single checkouts without a busy account. Call `checkouts` first."""
        self.query(f"insert into accounts select 'fees/' || generate_series(0, {clients - 1})")
        return self.for_seconds(EVEN_CHECKOUT.format(accounts=self.accounts), clients, seconds, 1)

    def for_seconds(self, script: str, clients: int, seconds: int, size: int) -> Row:
        # Each connection is a new process, whose first payments are slow. They do not count.
        ends = self.pgbench(script, "-c", clients, "-T", 1 + clients // 50 + seconds)
        last = ends[-1][0]
        start = max((end for end, _ in ends if end <= last - seconds), default=ends[0][0])
        return summary([took for end, took in ends if end > start], last - start, size)

    def pgbench(self, script: str, *options: object) -> list[tuple[float, int]]:
        """When each run of the script has ended, and how many microseconds it took."""
        (self.directory / "pay.sql").write_text(script)
        usual = ["-n", "-M", "prepared", "-f", "pay.sql", "--log", "--log-prefix=load"]
        self.client("pgbench", *usual, *options)
        (log,) = self.directory.glob("load.*")
        rows = [line.split() for line in log.read_text().splitlines()]
        log.unlink()
        return [(int(row[4]) + int(row[5]) / 1e6, int(row[2])) for row in rows]


@contextmanager
def postgres(accounts: int) -> Iterator[Postgres]:
    with ExitStack() as stack:
        scratch = tempfile.TemporaryDirectory(dir="/var/tmp", prefix="syncpay-postgres-")
        cluster = Postgres(Path(stack.enter_context(scratch)), accounts)
        cluster.start(stack)
        yield cluster
