"""What follows a restore that has dropped events."""

import copy
import datetime
import random
import shutil
import signal
from collections import Counter

import pytest
from conftest import BIN, Cluster, events, eventually, operate, payment, run, size
from node_process import NodeProcess
from stores import Bucket
from test_buckets import Site
from test_released import unpack_operations
from test_retries import plain

SETTINGS = "segment.bytes_max=65536", "ledger.payments_in_memory=1000", "snapshot.events_min=1000"


class Hosts(Cluster):
    """Three hosts whose nodes can be replaced and restored."""

    def __init__(self, directory):
        super().__init__(directory, 3, SETTINGS, None)
        self.numbers = [1, 2, 3]

    def start(self, n, program="syncpayd", *flags):
        peers = zip(self.numbers, self.ports[3:], strict=True)
        settings = [
            f"node.id={self.numbers[n]}", f"node.data_directory={self.directory}/node{n}",
            "cluster.members=" + ",".join(f"{m}=127.0.0.1:{port}" for m, port in peers),
            f"http.port={self.ports[n]}", *self.settings,
        ]  # fmt: skip
        log = f"{self.directory}/node{n}.log"
        self.processes[n] = NodeProcess([f"{BIN}/{program}", *flags], settings, log, {})

    def syncpay(self, *words, at=None, status=0):
        node = [] if at is None else [f"--node={self.urls[at]}"]
        return run(f"{BIN}/syncpay", *map(str, words), *node, cwd=self.directory, status=status)

    def code(self, n):
        """Why a node is not ready; "ready" if it is."""
        response = self.ask("/readyz", n)
        return response and ("ready" if response.is_success else response.json()["code"])

    def wait(self, *nodes, code="ready"):
        eventually(lambda: all(self.code(n) == code for n in nodes))

    def keep_policy(self):
        (self.directory / "policy").write_text(self.ask("/v1/trust-policy").text)

    def keep_keys(self):
        for n in range(3):
            shutil.copy(self.directory / f"node{n}/evidence/key", self.directory / f"key{n}")

    def save(self, *words):
        shutil.rmtree(self.directory / "backup", ignore_errors=True)
        self.syncpay("backup", "backup", *words, at=0)

    def saved_numbers(self):
        listed = self.syncpay("backup", "--list", "--members", "backup")
        lines = [line for line in listed.splitlines() if "its log is read" not in line]
        return [int(line.split("=")[0]) for line in lines]

    def restore(self, n, *words, has_key=True):
        self.kill(n)
        shutil.rmtree(self.directory / f"node{n}")
        own = f"--data=node{n}", f"--number={self.numbers[n]}", *[f"--key=key{n}"] * has_key
        return self.syncpay("restore", "backup", "--policy=policy", *own, *words)

    def recover(self, nodes, *words, keys=(0, 1, 2)):
        for n in nodes:
            self.kill(n)
        for n in nodes:
            self.restore(n, *words, has_key=n in keys)
        # An old node that runs could win the first election.
        paused = [process for n, process in self.processes.items() if n not in nodes]
        for process in paused:
            process.send_signal(signal.SIGSTOP)
        for n in nodes:
            self.start(n, "syncpayd", "--vouch-for-log")
        self.wait(*nodes)
        for process in paused:
            process.send_signal(signal.SIGCONT)

    def renumber(self, n):
        """Replaces a node by an empty one with a new number."""
        self.kill(n)
        at = (n + 1) % 3
        self.wait(at)
        self.syncpay("members", "remove", self.numbers[n], at=at)
        shutil.rmtree(self.directory / f"node{n}")
        self.numbers[n] = number = max(self.numbers) + 1
        self.start(n, "syncpayd", "--set=cluster.join=true")
        self.syncpay("members", "add", number, f"--peer=127.0.0.1:{self.ports[3 + n]}", at=at)
        self.syncpay("members", "promote", number, "--timeout=60", at=at)
        self.wait(0, 1, 2)


@pytest.fixture
def hosts(tmp_path):
    hosts = Hosts(tmp_path)
    try:
        for n in range(3):
            hosts.start(n)
        eventually(lambda: all(map(hosts.is_ready, hosts.urls)))
        hosts.pay("kept")
        hosts.save()
        hosts.keep_policy()
        hosts.keep_keys()
        yield hosts
    finally:
        for n in hosts.processes:
            hosts.kill(n)


def assert_confirms_nothing(http):
    """The node has the payment `lost` in its log. After a restart it may not have applied it."""
    assert http.get("/v1/operations/kept?consistency=local").is_success
    for path in "/v1/payments", "/payment":
        response = http.post(path, json=plain("lost"))
        assert (response.status_code, response.json()["code"]) == (503, "outcome_unknown"), path
    listed = http.post("/v1/operations", json=[plain("lost", type="payment")])
    assert "outcome_unknown" in listed.text and "duplicate" not in listed.text
    for path in "/v1/operations/lost", "/v1/accounts/b", "/get_ledger":
        assert http.get(path).status_code == 503, path


def lose_payment(hosts):
    # The second batch shows a node that restarts that the first one was committed.
    for id in "committed", "lost":
        assert hosts.http(2).post("/v1/payments", json=plain(id)).is_success


@pytest.mark.parametrize("is_restarted", [False, True])
def test_an_old_node_confirms_nothing_and_disturbs_nobody(hosts, is_restarted):
    lose_payment(hosts)
    if is_restarted:
        hosts.kill(2)
    hosts.recover([0, 1])
    if is_restarted:
        hosts.start(2)
    hosts.wait(2, code="outdated")
    assert_confirms_nothing(hosts.http(2))
    assert hosts.ask("/v1/receipts/committed", 2).status_code == 503
    assert "outdated" in hosts.doctor()[1]

    for n in 0, 1:
        hosts.kill(n)
    for n in 0, 1:
        hosts.start(n)
    hosts.wait(0, 1)
    assert hosts.http().post("/v1/payments", json=plain("lost")).json()["duplicate"] is False

    eventually((hosts.directory / "node2/outdated").exists)
    timeline = run(f"{BIN}/syncpay-audit", "timeline", hosts.directory / "node0")
    mark = timeline.split("restore mark ")[1][:16]
    assert mark in run(f"{BIN}/syncpay-audit", "verify", hosts.directory / "node0")
    assert f'mark="{mark}"' in hosts.ask("/metrics").text
    assert (hosts.metric("restore_marks"), hosts.metric("restore_mark_owed")) == (1, 0)

    for n in range(3):
        hosts.kill(n)
    hosts.start(2)
    hosts.wait(2, code="outdated")


@pytest.mark.parametrize("is_restarted", [False, True])
def test_a_node_that_is_cut_off_confirms_no_retry(hosts, is_restarted):
    lose_payment(hosts)
    for n in range(2 + is_restarted):
        hosts.kill(n)
    if is_restarted:
        hosts.start(2)
    hosts.wait(2, code="no_majority")
    assert_confirms_nothing(hosts.http(2))


def test_a_node_that_merely_lags_catches_up(hosts):
    hosts.kill(2)
    hosts.wait(0, 1)
    hosts.pay("later")
    hosts.save()
    hosts.recover([0, 1])
    hosts.start(2)
    hosts.wait(2)
    assert hosts.ask("/v1/operations/later", 2).is_success
    assert hosts.metric("restore_marks", 2) == 1


def test_a_backup_lists_members_that_the_previous_voters_could_not_sign(hosts, store):
    hosts.kill(2)
    hosts.recover([0, 1], keys=[0])
    hosts.pay("later")
    hosts.keep_policy()
    hosts.save()
    assert hosts.saved_numbers() == [1, 2, 3]
    site = Site(hosts, Bucket(store))
    site.back_up()
    listed = site.run("syncpay", "backup", "--list", "--members", site.url)
    assert f"3=127.0.0.1:{hosts.ports[5]}" in listed and "its log is read" in listed
    (hosts.directory / "backup/succession").write_text("damaged\n")
    listed = hosts.syncpay("backup", "--list", "--members", "backup")
    assert "note: backup/succession: " in listed and f"3=127.0.0.1:{hosts.ports[5]}" in listed
    (hosts.directory / "backup/succession").unlink()
    assert hosts.saved_numbers() == [1, 2, 3]
    hosts.save()
    hosts.keep_keys()
    hosts.recover([0, 1, 2], keys=[0, 1])
    assert hosts.ask("/v1/operations/later", 2).is_success


def test_a_forced_cluster_has_a_mark(hosts):
    for n in range(3):
        hosts.kill(n)
    hosts.start(0, "syncpayd", "--force-new-cluster")
    hosts.wait(0)
    eventually(lambda: hosts.metric("restore_marks") == 1)
    hosts.restart()
    assert hosts.metric("restore_marks") == 1


def test_the_restore_of_an_old_backup_gets_its_mark(start, tmp_path):
    unpack_operations("9c4771c7", tmp_path)
    cluster = start(1)
    cluster.settings = ["cluster.name=operations"]
    cluster.kill(0)
    shutil.rmtree(data := cluster.directory / "node0")
    words = "restore", "backup", f"--data={data}", "--number=1", "--policy=trusted.txt"
    run(f"{BIN}/syncpay", *words, cwd=tmp_path)
    cluster.start(0, "syncpayd", "--vouch-for-log")
    eventually(lambda: cluster.is_ready(cluster.urls[0]))
    eventually(lambda: cluster.metric("restore_marks") == 1)
    assert cluster.metric("restore_mark_owed") == 0


class Model:
    """The payments of the live history by their ids, and its last closed day."""

    def __init__(self):
        self.payments, self.closed = {}, None

    def pay(self, hosts, rng):
        first = self.closed or datetime.date(2024, 1, 1)
        sent = [
            payment(
                *rng.sample("abcd", 2), str(rng.randint(1, 9)),
                transaction_id=f"p{rng.getrandbits(64)}",
                value_date=str(first + datetime.timedelta(rng.randint(1, 20))),
            )
            for _ in range(rng.choice([5, 700]))
        ]  # fmt: skip
        outcomes = operate(hosts.http(rng.randrange(3)), sent)
        assert {one["code"] for one in outcomes} == {"applied"}
        self.payments |= {one["transaction_id"]: one for one in sent}

    def close(self, hosts, rng):
        self.closed = (self.closed or datetime.date(2024, 1, 1)) + datetime.timedelta(10)
        body = {"through": str(self.closed)}
        assert hosts.http(rng.randrange(3)).post("/v1/periods/close", json=body).is_success

    def balances(self, through="9999"):
        sums = Counter()
        for one in self.payments.values():
            if one["value_date"] <= through:
                sums[one["sender"]] -= int(one["amount"])
                sums[one["receiver"]] += int(one["amount"])
        return {account: amount for account, amount in sums.items() if amount}

    def compare(self, http, lost, rng):
        def read(path):
            response = http.get(path)
            assert response.is_success, response.text
            return response.json()

        def balances(query):
            rows = read(f"/v1/trial-balance?{query}")["rows"]
            found = {row["name"]: float(row["closing"]) for row in rows}
            return {name: amount for name, amount in found.items() if name in "abcd" and amount}

        assert read("/v1/periods")["closed_through"] == (self.closed and str(self.closed))
        assert balances(f"through={self.closed}") == self.balances(str(self.closed))
        assert balances("through=2025-01-01") == self.balances()
        for account, amount in self.balances().items():
            assert float(read(f"/v1/accounts/{account}?currency=USD")["balance"]) == amount
        for id in rng.sample(sorted(self.payments), 5):
            assert read(f"/v1/operations/{id}")["value_date"] == self.payments[id]["value_date"]
            assert operate(http, [self.payments[id]])[0]["duplicate"]
            assert http.get(f"/v1/receipts/{id}").is_success
        for id in rng.sample(sorted(lost), 5):
            assert http.get(f"/v1/operations/{id}").status_code == 404
        feed = [one["transaction_id"] for page in events(http) for one in page.json()["events"]]
        assert [id for id in feed if id[0] == "p"] == list(self.payments)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(size(4, 1)))
def test_rounds_of_disasters_agree_with_a_model(hosts, seed):
    rng, model, lost = random.Random(seed), Model(), set()
    for round, keys in enumerate(rng.sample(["all", "some", "none", "stale"], 4), 1):
        hosts.keep_keys()
        model.pay(hosts, rng)
        for step in rng.sample(["rotate", "replace", "close"], 3):
            n = rng.randrange(3)
            if step == "rotate":
                hosts.syncpay("members", "rotate-key", hosts.numbers[n], at=n)
            elif step == "replace" and keys != "stale":
                hosts.renumber(n)
            elif step == "close":
                model.close(hosts, rng)
            model.pay(hosts, rng)
        if keys != "stale":
            hosts.keep_keys()
        state = ["--with-state"] * rng.randrange(2)
        hosts.save(*state)
        assert hosts.saved_numbers() == sorted(hosts.numbers)

        abandoned = copy.deepcopy(model)
        abandoned.pay(hosts, rng)
        abandoned.close(hosts, rng)
        lost |= set(abandoned.payments) - set(model.payments)
        hosts.ask("/v1/periods", 2).raise_for_status()
        restored = range(rng.choice([2, 3]))
        kept = {"some": [rng.choice(restored)], "none": []}.get(keys, restored)
        hosts.recover(restored, *state, keys=kept)
        if len(restored) == 2:
            hosts.wait(2, code="outdated")
            assert "outdated" in hosts.doctor(hosts.urls[0])[1]
            hosts.renumber(2)
        model.pay(hosts, rng)
        for n in range(3):
            model.compare(hosts.http(n), lost, rng)
            assert hosts.metric("restore_marks", n) == round
            eventually(lambda n=n: hosts.metric("evidence_key_missing", n) == 0)
        if keys != "all":
            hosts.save()
            hosts.keep_policy()
