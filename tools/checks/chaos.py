#!/usr/bin/env python3
"""Runs a cluster under payment load with many kinds of faults, then checks its promises.

Each node runs in its own network namespace, with its own disk (tmpfs) and a system clock controlled
by libfaketime. Faults: SIGKILL, SIGSTOP, SIGTERM with other settings at the next start, all nodes
killed at once, cut links, slow links (through a relay in this process), full and hung disks, log
pipes that nobody reads, clocks that jump by up to a day, leadership transfers, members that are
added, replaced and removed, and certificates, authorities and evidence keys that are replaced while
the nodes run.

This script records which payments were acknowledged, independently of the nodes. At the end each of
them must be in the log files exactly once, and `syncpay-audit verify` must find no fault and no
difference between the nodes. Four more clients make all other operations (chaos_operations.py).
The output of `timeline --follow` must equal the timeline that is made afterwards (chaos_follow.py).
With --readers, a stream and two relays must arrive at the cluster's balances (chaos_readers.py),
and must stop after the cluster is restored from an older backup.

Needs root, iproute2 and libfaketime. Exit status: 0 all promises were kept; 1 one was broken;
3 this machine does not permit the test.
"""

import argparse
import asyncio
import errno
import fcntl
import glob
import http.client
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import chaos_operations
import chaos_readers
from chaos_follow import FollowedTimeline
from node_process import NodeProcess, flattened
from slow_flush import SlowDisks

FIRST = 3  # Number of voters that start the cluster.
LAST = 9  # Highest number that a new member can get.
HTTP, PEER, RELAY = 5001, 6001, 7000


def tell(text):
    """Prints a line. When the reader has closed the pipe, the run ends as after SIGTERM."""
    try:
        print(text, flush=True)
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        os.kill(os.getpid(), signal.SIGTERM)


def sh(*command, check=True):
    done = subprocess.run(command, capture_output=True, text=True)
    if check and done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip() or done.stdout.strip()}")
    return done


class Network:
    """A bridge with one network namespace per node."""

    def __init__(self, count):
        self.tag = f"chaos{os.getpid() % 10000}"
        self.subnet = random.randint(100, 250)
        self.count = count
        try:
            sh("ip", "link", "add", self.tag, "type", "bridge")
            sh("ip", "addr", "add", f"{self.host()}/24", "dev", self.tag)
            sh("ip", "link", "set", self.tag, "up")
            for n in range(1, count + 1):
                sh("ip", "netns", "add", self.space(n))
                sh("ip", "link", "add", self.link(n), "type", "veth", "peer", "name", "eth0", "netns", self.space(n))
                sh("ip", "link", "set", self.link(n), "master", self.tag, "up")
                self.inside(n, "ip", "addr", "add", f"{self.address(n)}/24", "dev", "eth0")
                self.inside(n, "ip", "link", "set", "eth0", "up")
                self.inside(n, "ip", "link", "set", "lo", "up")
        except Exception:
            self.remove()
            raise

    def space(self, n): return f"{self.tag}n{n}"
    def link(self, n): return f"{self.tag}v{n}"
    def host(self): return f"198.18.{self.subnet}.254"
    def address(self, n): return f"198.18.{self.subnet}.{n}"
    def inside(self, n, *command): return sh("ip", "netns", "exec", self.space(n), *command, check=False)
    def isolate(self, n, on): sh("ip", "link", "set", self.link(n), "down" if on else "up", check=False)

    def cut(self, a, b, on):
        """Drops what `a` sends to `b`, but not what `b` sends to `a`."""
        self.inside(a, "ip", "route", "add" if on else "del", "blackhole", f"{self.address(b)}/32")

    def remove(self):
        for n in range(1, self.count + 1):
            sh("ip", "netns", "del", self.space(n), check=False)
        sh("ip", "link", "del", self.tag, check=False)


class Relay:
    """Forwards the connections of node 1 to its peers, with a configurable delay."""

    def __init__(self, network):
        self.delay = 0.0
        self.network = network
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        asyncio.set_event_loop(self.loop)
        for n in range(2, LAST + 1):
            self.loop.run_until_complete(
                asyncio.start_server(lambda r, w, n=n: self.carry(n, r, w), self.network.host(), RELAY + n))
        self.loop.run_forever()

    async def carry(self, n, reader, writer):
        try:
            there = await asyncio.wait_for(asyncio.open_connection(self.network.address(n), PEER), 2)
        except (OSError, asyncio.TimeoutError):
            return writer.close()
        await asyncio.gather(self.pump(reader, there[1]), self.pump(there[0], writer))

    async def pump(self, reader, writer):
        queue = asyncio.Queue()

        async def deliver():
            while (piece := await queue.get()) is not None:
                await asyncio.sleep(max(0, piece[0] - self.loop.time()))
                writer.write(piece[1])

        task = asyncio.ensure_future(deliver())
        try:
            while data := await reader.read(1 << 16):
                queue.put_nowait((self.loop.time() + self.delay, data))
        except OSError:
            pass
        queue.put_nowait(None)
        try:
            await task
            writer.close()
        except OSError:
            pass


class Certificates:
    """The nodes' certificates for TLS, and the authority that issues them."""

    RELOAD = 12  # Seconds after which every running node has read its files again.

    def __init__(self, program, directory):
        self.program, self.directory, self.count = program, directory, 0
        self.home = self.create()
        self.trust(self.home)

    def pki(self, *arguments): sh(self.program, "pki", *arguments)
    def file(self, name): return f"{self.directory}/{name}"

    def create(self):
        """Creates an authority. Returns its directory."""
        self.count += 1
        home = self.file(f"authority{self.count}")
        self.pki("init", home, "--cluster", "chaos")
        return home

    def trust(self, *homes):
        text = "".join(open(f"{home}/peer-ca.crt").read() for home in homes)
        self.replace("ca.crt", text)

    def issue(self, n):
        """Gives a node a new certificate and key."""
        exists = os.path.exists(f"{self.home}/node{n}.crt")
        self.pki("renew" if exists else "issue", self.home, str(n))
        for ending in ("key", "crt"):
            self.replace(f"node{n}.{ending}", open(f"{self.home}/node{n}.{ending}").read())

    def replace(self, name, text):
        with open(self.file(name + ".new"), "w") as file:
            file.write(text)
        os.rename(self.file(name + ".new"), self.file(name))

    def rotate(self, numbers):
        """Replaces the authority: both are trusted until every node has a certificate of the new one."""
        old, self.home = self.home, self.create()
        self.trust(old, self.home)
        time.sleep(self.RELOAD)
        for n in numbers:
            self.issue(n)
        time.sleep(self.RELOAD)
        self.trust(self.home)

    def settings(self, n):
        return {"certificate": self.file(f"node{n}.crt"), "key": self.file(f"node{n}.key"), "ca": self.file("ca.crt")}


class Node:
    def __init__(self, chaos, n):
        self.chaos, self.n = chaos, n
        self.home = f"{chaos.directory}/node{n}"
        self.data = f"{self.home}/data"
        self.clock = f"{chaos.directory}/clock{n}"
        self.log = f"{chaos.directory}/node{n}.log"
        self.process = None
        self.isOut = False  # Whether it is not a member: not yet, or no longer.
        os.makedirs(self.home)
        sh("mount", "-t", "tmpfs", "-o", "size=3g", "tmpfs", self.home)
        chaos.certificates.issue(n)
        self.jump(0)
        self.pipe, self.isRead = f"{chaos.directory}/pipe{n}", threading.Event()
        self.isRead.set()
        os.mkfifo(self.pipe)
        threading.Thread(target=self.collect, args=(os.open(self.pipe, os.O_RDWR),), daemon=True).start()

    def collect(self, pipe):
        """Copies the node's messages from a small pipe to its log file, while `isRead` is set."""
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 4096)
        with open(self.log, "ab", buffering=0) as log:
            while self.isRead.wait():
                log.write(os.read(pipe, 4096))

    def jump(self, seconds):
        with open(self.clock + ".new", "w") as file:
            file.write(f"{seconds:+d}s\n")
        os.rename(self.clock + ".new", self.clock)

    def settings(self):
        network, rng = self.chaos.network, self.chaos.random
        known = [m for m in self.chaos.nodes if m <= FIRST or m == self.n]
        members = [
            f"{m}={network.host()}:{RELAY + m}" if self.n == 1 and m != 1 else f"{m}={network.address(m)}:{PEER}"
            for m in sorted(known)]
        return {
            "node": {"id": self.n, "data_directory": self.data},
            # The stories pay between opened accounts and others.
            "cluster": {
                "name": "chaos", "members": members, "join": self.n > FIRST,
                "first_rules": "lenient",
            },
            "http": {"host": network.address(self.n), "port": HTTP, "authentication": "off"},
            "peer": self.chaos.certificates.settings(self.n),
            "payment": {"amount_max_by_currency": ["ETH=1000000000000"]},
            "segment": {"bytes_max": rng.choice([65_536, 1 << 20, 8 << 20])},
            "batch": {"in_flight_max": rng.choice([1, 4, 16])},
            "ledger": {"payments_in_memory": rng.choice([1000, 20_000, 2 << 20])},
            "raft": {"heartbeat_milliseconds": rng.choice([40, 50, 60])},
        }

    def program(self):
        """The words that run the node, and their environment."""
        environment = dict(
            os.environ, LD_PRELOAD=self.chaos.faketime, FAKETIME_TIMESTAMP_FILE=self.clock, FAKETIME_CACHE_DURATION="1",
            FAKETIME_DONT_FAKE_MONOTONIC="1", DONT_FAKE_MONOTONIC="1")
        environment.pop("FAKETIME", None)
        disk = self.chaos.disks.variables(self.n)
        environment |= disk | {"LD_PRELOAD": f"{self.chaos.faketime} {disk['LD_PRELOAD']}"}
        space = self.chaos.network.space(self.n)
        # HAZARD: Swift finds its arguments by their position before the environment, and a
        # preloaded library moves the environment. `env` runs in between, so that the library moves
        # it before the daemon starts.
        return ["ip", "netns", "exec", space, "/usr/bin/env", f"{self.chaos.bin}/syncpayd"], environment

    def start(self, *flags):
        words, environment = self.program()
        self.process = NodeProcess([*words, *flags], flattened(self.settings()), self.pipe, environment)

    def send(self, number):
        if self.process and self.process.poll() is None:
            self.process.send_signal(number)

    def end(self, number=signal.SIGKILL):
        if self.process is None:
            return
        if not self.process.end(number):
            self.chaos.fail(f"node {self.n} did not end within 30 s after signal {number}")
        if number == signal.SIGTERM and self.process.returncode not in (0, -signal.SIGKILL):
            self.chaos.fail(f"node {self.n} ended with {self.process.returncode} after SIGTERM")
        self.process = None

    def get(self, path, seconds=3):
        connection = http.client.HTTPConnection(self.chaos.network.address(self.n), HTTP, timeout=seconds)
        try:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read()
        finally:
            connection.close()

    def ready(self):
        try:
            return self.get("/readyz")[0] == 200
        except OSError:
            return False


def fill(path):
    """Creates a file that leaves at most 1 MiB of its disk free. A node may write meanwhile."""
    with open(path, "wb") as file:
        size = 0
        while True:
            room = os.statvfs(path)
            step = min(room.f_bavail * room.f_frsize - (1 << 20), 16 << 20)
            if step <= 0:
                return
            try:
                os.posix_fallocate(file.fileno(), size, step)
                size += step
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise


class Chaos:
    customers = []
    followed = None
    readers = None

    def __init__(self, options):
        self.bin, self.directory = options.bin, options.directory
        self.random = random.Random(options.seed)
        self.hasReaders = options.readers
        self.faketime = next(iter(glob.glob("/usr/lib/*/faketime/libfaketime.so.1")), None)
        if os.geteuid() != 0 or not self.faketime:
            tell("chaos.py needs root and libfaketime. Nothing was run.")
            sys.exit(3)
        self.deadline = time.monotonic() + 60 * options.minutes
        self.failures, self.counts = [], {}
        self.acknowledged, self.doubtful, self.lock = set(), set(), threading.Lock()
        self.lastAnswer, self.longestSilence = time.monotonic(), 0.0
        os.makedirs(self.directory, exist_ok=True)
        try:
            self.network = Network(LAST)
        except RuntimeError as error:
            tell(f"Network namespaces cannot be created here: {error}")
            sys.exit(3)
        self.relay = Relay(self.network)
        self.disks = SlowDisks(Path(self.directory))
        self.certificates = Certificates(f"{self.bin}/syncpay", self.directory)
        self.nodes = {}
        for n in range(1, FIRST + 1):
            self.nodes[n] = Node(self, n)
        self.isPaying = True

    def say(self, text): tell(f"{time.strftime('%H:%M:%S')} {text}")

    def fail(self, text):
        self.failures.append(text)
        self.say("FAILED: " + text)

    def members(self): return [node for node in self.nodes.values() if not node.isOut]

    # Payments

    def pay(self, client):
        rng, number = random.Random(client), 0
        while self.isPaying:
            number += 1
            name = f"chaos-{client}-{number}"
            body = json.dumps({
                "transaction_id": name, "sender": f"payer{rng.randrange(20)}", "receiver": f"shop{rng.randrange(20)}",
                "amount": rng.randrange(1, 10_000) / 100})
            end = time.monotonic() + 40
            while True:
                node = rng.choice(self.members())
                connection = http.client.HTTPConnection(self.network.address(node.n), HTTP, timeout=6)
                try:
                    connection.request("POST", "/payment", body, {"Content-Type": "application/json"})
                    status = connection.getresponse().status
                except (OSError, http.client.HTTPException):
                    status = 0
                finally:
                    connection.close()
                if status == 200:
                    with self.lock:
                        now = time.monotonic()
                        self.longestSilence = max(self.longestSilence, now - self.lastAnswer)
                        self.lastAnswer = now
                        self.acknowledged.add(name)
                    break
                if status and status not in (503, 507):
                    self.fail(f"{name} was answered {status} by node {node.n}")
                    break
                if time.monotonic() > end or not self.isPaying:
                    with self.lock:
                        self.doubtful.add(name)
                    break
                time.sleep(0.05)

    # Faults

    def strike(self):
        rng = self.random
        node = rng.choice(self.members())
        other = rng.choice([one for one in self.members() if one is not node])
        span = rng.uniform(0.3, 6)
        faults = {
            "kill": 4, "pause": 3, "restart": 3, "all": 1, "isolate": 3, "one way": 2, "slow link": 2, "full disk": 1,
            "clock": 3, "transfer": 2, "member": 2, "certificate": 2, "authority": 1,
            "evidence key": 3, "hung disk": 2, "full log pipe": 1}
        kind = rng.choices(list(faults), list(faults.values()))[0]
        self.counts[kind] = self.counts.get(kind, 0) + 1
        self.say(f"{kind}: node {node.n}, {span:.1f} s")
        if kind == "kill":
            node.end()
            time.sleep(span)
            node.start()
        elif kind == "pause":
            node.send(signal.SIGSTOP)
            time.sleep(span)
            node.send(signal.SIGCONT)
        elif kind == "restart":
            node.end(signal.SIGTERM)
            node.start()
        elif kind == "all":
            for one in self.members():
                one.end()
            for one in self.members():
                one.start()
        elif kind == "isolate":
            self.network.isolate(node.n, True)
            time.sleep(span)
            self.network.isolate(node.n, False)
        elif kind == "one way":
            self.network.cut(node.n, other.n, True)
            time.sleep(span)
            self.network.cut(node.n, other.n, False)
        elif kind == "slow link":
            self.relay.delay = rng.choice([0.01, 0.05, 0.2])
            time.sleep(span)
            self.relay.delay = 0.0
        elif kind == "full disk":
            fill(f"{node.home}/filler")
            time.sleep(span + 2)
            os.remove(f"{node.home}/filler")
        elif kind == "hung disk":
            self.disks.delay(node.n, 3600)
            time.sleep(span + 3)
            self.disks.delay(node.n, 0)
        elif kind == "full log pipe":
            self.fillPipe(node, span + 3)
        elif kind == "clock":
            node.jump(int(rng.choice([-1, 1]) * 10 ** rng.uniform(0, 4.9)))
            time.sleep(span)
            node.jump(0)
        elif kind == "transfer":
            self.command("leader", "transfer")
        elif kind == "certificate":
            self.certificates.issue(node.n)
        elif kind == "authority":
            self.certificates.rotate([one.n for one in self.members()])
        elif kind == "evidence key":
            self.changeKey(node)
        elif kind == "member":
            # Keep node 1, because its links go through the relay.
            self.change(rng.choice([one for one in self.members() if one.n != 1]))

    def fillPipe(self, node, seconds):
        """Stops reading a node's messages, and makes it log failed requests. It must go on responding."""
        node.isRead.clear()
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            try:
                node.get("/nothing", seconds=20)
            except TimeoutError:
                self.fail(f"node {node.n} does not respond while its log is not read")
            except (OSError, http.client.HTTPException):
                pass  # It may still be starting.
            time.sleep(0.05)
        node.isRead.set()

    def command(self, *arguments):
        """Runs an operator command. A refusal by the cluster is not always a failure."""
        nodes = [part for one in self.members() for part in ("--node", f"http://{self.network.address(one.n)}:{HTTP}")]
        return subprocess.run(
            [f"{self.bin}/syncpay", *arguments, *nodes, "--timeout", "20"], capture_output=True, text=True)

    def changeKey(self, node):
        """Gives a node a new evidence key. Half of the nodes are killed meanwhile."""
        asking = threading.Thread(target=self.askForKey, args=(node,))
        asking.start()
        if self.random.random() < 0.5:
            time.sleep(self.random.uniform(0, 0.3))
            node.end()
            node.start()
        asking.join()

    def askForKey(self, node):
        if self.ask("members", "rotate-key", str(node.n)):
            self.counts["new evidence key"] = self.counts.get("new evidence key", 0) + 1

    def change(self, node):
        """Replaces a node by a new one."""
        number = max(self.nodes) + 1
        if number > LAST:
            return
        new = Node(self, number)
        self.nodes[number] = new
        new.isOut = True
        new.start()
        address = f"{self.network.address(number)}:{PEER}"
        if self.ask("members", "add", str(number), "--peer", address):
            for _ in range(20):
                isDone = self.ask("members", "replace", str(node.n), "--with", str(number))
                # If the answer was lost or late, the list of members shows whether the change was
                # made.
                if isDone or self.voters() == {one.n for one in self.members()} - {node.n} | {number}:
                    new.isOut, node.isOut = False, True
                    node.end()
                    return self.say(f"node {number} has replaced node {node.n}")
                time.sleep(1)
            self.fail(f"node {number} could not replace node {node.n}")
            self.ask("members", "remove", str(number))
        new.end()

    def voters(self):
        """The numbers of the voters; empty without an answer or during a membership change."""
        listed = self.command("members", "list", "--format", "json")
        if listed.returncode != 0:
            return set()
        listed = json.loads(listed.stdout)
        return set() if listed["changing"] else {one["id"] for one in listed["members"] if one["role"] == "voter"}

    def ask(self, *arguments):
        """Runs an operator command and logs a refusal. Returns whether it succeeded."""
        done = self.command(*arguments)
        if done.returncode != 0:
            self.say(f"{' '.join(arguments)}: {' '.join((done.stderr + done.stdout).split())}")
        return done.returncode == 0

    # End of the run

    def wait(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if all(node.ready() for node in self.members()):
                return True
            time.sleep(0.2)
        return False

    def settle(self):
        for node in self.members():
            if node.process is None or node.process.poll() is not None:
                self.fail(f"node {node.n} had ended unexpectedly; see {node.log}")
                node.start()
        if not self.wait(40):
            # The log may be ahead of the clocks, if a majority of the clocks was wrong at the same
            # time.
            self.say("stepping the log's time: " + self.command("clock", "step").stdout.strip())
            if not self.wait(60):
                for node in self.members():
                    try:
                        self.say(f"node {node.n}: {node.get('/readyz')}")
                    except OSError as error:
                        self.say(f"node {node.n}: {error}")
                self.fail("not all members accept payments 100 s after the faults")

    def judge(self):
        data = [node.data for node in self.members()]
        verified = subprocess.run([f"{self.bin}/syncpay-audit", "verify", *data], capture_output=True, text=True)
        self.say(verified.stdout.strip().splitlines()[-1] if verified.stdout.strip() else verified.stderr.strip())
        if verified.returncode != 0:
            self.fail(f"syncpay-audit verify ended with {verified.returncode}")
        applied, rows = {}, []
        timeline = subprocess.Popen(
            [f"{self.bin}/syncpay-audit", "timeline", "--format", "json", *data], stdout=subprocess.PIPE, text=True)
        for line in timeline.stdout:
            event = json.loads(line)
            if event.get("kind") == "payment" and event.get("outcome") == "applied":
                if event["transaction_id"].startswith(chaos_operations.PREFIX):
                    rows.append(event)
                    continue
                applied[event["transaction_id"]] = applied.get(event["transaction_id"], 0) + 1
        if timeline.wait() != 0:
            self.fail(f"syncpay-audit timeline ended with {timeline.returncode}")
        if differing := chaos_operations.differences(self.customers, rows):
            self.fail(f"{len(differing)} movements are only in the log, or not there: {differing[:5]}")
        if self.customers:
            outcomes = sum((one.outcomes for one in self.customers[1:]), self.customers[0].outcomes)
            self.say("operations: " + ", ".join(f"{kind} {count}" for kind, count in sorted(outcomes.items())))
        lost = [name for name in self.acknowledged if name not in applied]
        twice = [name for name, count in applied.items() if count > 1]
        unknown = [name for name in applied if name not in self.acknowledged and name not in self.doubtful]
        for what, names in [("lost", lost), ("applied twice", twice), ("applied but never sent", unknown)]:
            if names:
                self.fail(f"{len(names)} payments {what}: {sorted(names)[:5]}")
        self.say(
            f"{len(self.acknowledged)} payments acknowledged, {len(self.doubtful)} in doubt, {len(applied)} in the log; "
            f"longest time without an acknowledgement {self.longestSilence:.1f} s; faults: "
            + ", ".join(f"{kind} {count}" for kind, count in sorted(self.counts.items())))

    def payMany(self, prefix, count):
        """Makes payments, and returns their ids."""
        with open(f"{self.directory}/{prefix}.csv", "w") as file:
            file.write("transaction_id,sender,receiver,amount\n")
            file.writelines(f"{prefix}{n},bank,{prefix},1\n" for n in range(count))
        if not self.ask("pay", "--file", file.name):
            self.fail(f"the payments {prefix} were not made")
        return {f"{prefix}{n}" for n in range(count)}

    def backUp(self):
        """Makes a backup, and payments that the readers get and the restore loses."""
        with open(f"{self.directory}/policy", "wb") as file:
            file.write(self.members()[0].get("/v1/trust-policy")[1])
        if not self.ask("backup", f"{self.directory}/backup"):
            self.fail("there is no backup")
        self.acknowledged |= self.payMany("lost", 100)

    def restore(self):
        """Loses all nodes. The restored log gets longer than the lost one before a reader sees it."""
        self.readers.pause(True)
        for node in self.members():
            shutil.rmtree(node.data)
            sh(f"{self.bin}/syncpay", "restore", f"{self.directory}/backup", "--data", node.data,
               "--number", str(node.n), "--policy", f"{self.directory}/policy")
            node.start("--vouch-for-log")
        self.settle()
        self.payMany("restored", 2000)
        self.readers.pause(False)
        for name in self.readers.going_on("restored"):
            self.fail(f"the reader {name} goes on after the restore")
        self.say("restored from an older backup")

    def run(self):
        for node in self.members():
            node.start()
        if not self.wait(30):
            self.fail("the cluster did not start")
            return
        self.followed = FollowedTimeline(
            f"{self.bin}/syncpay-audit", [node.data for node in self.members()], Path(self.directory))
        clients = [threading.Thread(target=self.pay, args=(client,), daemon=True) for client in range(8)]
        self.lastAnswer = time.monotonic()
        self.customers = [
            chaos_operations.Customer(number, lambda: (self.network.address(random.choice(self.members()).n), HTTP), True)
            for number in range(4)]
        buyers = [
            threading.Thread(target=one.run, args=(lambda: self.isPaying, self.fail), daemon=True)
            for one in self.customers]
        if self.hasReaders:
            self.readers = chaos_readers.Readers(
                os.path.abspath(f"{self.bin}/syncpay"), self.directory,
                lambda: [(self.network.address(node.n), HTTP) for node in self.members()])
        for client in clients + buyers:
            client.start()
        while time.monotonic() < self.deadline and not self.failures:
            time.sleep(self.random.uniform(0.2, 4))
            self.strike()
        self.isPaying = False
        for client in clients:
            client.join()
        self.settle()
        for buyer in buyers:
            buyer.join()
        if self.readers:
            self.backUp()
            for name in self.readers.differing():
                self.fail(f"the balances of the reader {name} differ from the cluster's")
            self.say(f"readers: {self.readers.streamed.count} events, {len(self.readers.posted.balances)} accounts")
        for node in self.members():
            node.end(signal.SIGTERM)
        self.judge()
        if problem := self.followed.problem():
            self.fail(problem)
        if self.readers and not self.failures:
            self.restore()

    def clean(self):
        self.isPaying = False
        if self.followed:
            self.followed.close()
        if self.readers:
            self.readers.close()
        for node in self.nodes.values():
            if node.process and node.process.poll() is None:
                node.send(signal.SIGCONT)
                node.process.kill()
                node.process.wait()
        if self.failures:
            kept = f"{self.directory}/kept"
            for node in self.nodes.values():
                shutil.copytree(node.data, f"{kept}/node{node.n}", dirs_exist_ok=True, ignore_dangling_symlinks=True)
            tell(f"The nodes' data directories are in {kept}, and their logs are beside it.")
        for node in self.nodes.values():
            sh("umount", node.home, check=False)
        self.network.remove()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True, help="directory of the programs")
    parser.add_argument("--directory", required=True, help="an empty directory for all files of the run")
    parser.add_argument("--minutes", type=float, default=20)
    parser.add_argument("--readers", action="store_true", help="also read the feed; needs PostgreSQL")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Only for --help.
    options = parser.parse_args()
    signal.signal(signal.SIGPIPE, signal.SIG_IGN)
    for name in ("syncpayd", "syncpay", "syncpay-audit"):
        if not os.access(f"{options.bin}/{name}", os.X_OK):
            parser.error(f"{options.bin}/{name} is not a program; build it with 'swift build'")
    # Clean up also if the run is ended with SIGTERM.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    chaos = Chaos(options)
    try:
        chaos.say(f"seed {options.seed}, {options.minutes:g} minutes")
        chaos.run()
    except (Exception, KeyboardInterrupt, SystemExit) as error:  # Clean up after any error.
        chaos.fail(f"{type(error).__name__}: {error}")
        raise
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)  # A second signal must not interrupt this.
        chaos.clean()
    if chaos.failures:
        tell("\n".join(["Promises were broken:", *chaos.failures]))
        sys.exit(1)
    tell("All promises were kept.")


if __name__ == "__main__":
    main()
