"""Backups with a node's state, and restores that replay only the end of the log."""

import base64
import contextlib
import fcntl
import hashlib
import itertools
import random
import re
import shutil
import signal
import subprocess

import pytest
from conftest import BIN, Cluster, events, eventually, every_type, flip, operate, payment
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from stores import proxy, refusal
from test_buckets import SMALL, site  # noqa: F401
from test_cards import story

SETTINGS = *SMALL, "ledger.payments_in_memory=1000", "snapshot.events_min=1000"
# Otherwise a busy machine leaves the end of a long list of old ids in doubt.
SETTINGS += ("payment.answer_milliseconds=60000",)


@pytest.fixture
def filled(site):  # noqa: F811
    """A cluster with every type of operation in its files of ids and results."""

    def filled(count=1, place="directory"):
        one = site(count, SETTINGS)
        one.url = one.url if place == "bucket" else "backup"
        one.home, one.sent = one.cluster.directory, every_type("old") + story()
        operate(one.cluster.http(), one.sent + one.sent)
        grow(one, 8)
        return one

    return filled


def grow(one, count=4):
    def newest():
        return [one.cluster.files("snapshots", n)[-1:] for n in range(one.cluster.count)]

    before = newest()
    one.cluster.fill(count)
    eventually(lambda: all(old != new for old, new in zip(before, newest(), strict=True)))
    new = every_type(f"at{len(one.sent)}-")
    operate(one.cluster.http(), new)
    one.sent += new


def restore(one, *words, data="drill", number=1, status=0):
    shutil.rmtree(one.home / data, ignore_errors=True)
    own = f"--data={data}", f"--number={number}", "--policy=policy", *words
    return one.run("syncpay", "restore", one.url, *own, status=status)


def responses(one, data):
    """What a node on a restored directory responds to reads, retries and late operations."""
    shutil.rmtree(one.home / "node0")
    (one.home / data).rename(one.home / "node0")
    one.cluster.start(0, "syncpayd", "--vouch-for-log")
    eventually(lambda: one.cluster.is_ready(one.cluster.urls[0]))
    with one.cluster.http() as http:
        feed = [event for page in events(http) for event in page.json()["events"]]
        paths = {
            "/v1/accounts": "accounts",
            "/v1/accounts/annold/entries": "entries",
            "/v1/accounts/ann/entries": "entries",
            "/v1/operations?force=true": "operations",
            "/v1/holds": "holds",
            "/v1/operations?account=annold": "operations",
            "/transactions?limit=1000": "transactions",
        }
        read = [http.get(path).json()[field] for path, field in paths.items()]
        old = [payment("a", "b", transaction_id=event["transaction_id"]) for event in feed]
        retried = operate(http, one.sent + old)
        late = operate(
            http,
            [
                {"type": "capture", "hold": "old2"},
                {"type": "refund", "payment": "old1", "amount": "1"},
            ],
        )
    one.cluster.kill(0)
    return feed, read, retried, [(done["status"], done.get("amount")) for done in late]


@pytest.mark.parametrize("place", ["directory", "bucket"])
def test_after_kills_a_restored_node_responds_like_one_that_replayed(filled, place):
    one, chance = filled(place=place), random.Random(1)

    def with_kills(*words, result=None):
        for longest in itertools.count(1):
            with contextlib.suppress(subprocess.TimeoutExpired):
                options = {
                    "env": one.variables,
                    "cwd": one.home,
                    "timeout": chance.uniform(0, 0.02 * longest),
                }
                return subprocess.run(
                    [f"{BIN}/syncpay", *words, "--with-state"], check=True, **options
                )
            if result and result.exists():
                break
        return None

    for _ in range(2):
        grow(one)
        with_kills("backup", one.url, "--incremental", *one.nodes)
    one.cluster.kill(0)
    with_kills(
        "restore", one.url, "--data=fast", "--number=1", "--policy=policy", result=one.home / "fast"
    )
    assert "equals a replay" in one.verify("--with-state", url="fast")
    assert "no such directory" in one.verify("--with-state", url="fats", status=2)
    assert "is a file" in one.verify("--with-state", url="policy", status=2)
    assert list(one.home.glob("fast/ids/*.ids"))
    assert "saved state" not in restore(one, data="slow")
    fast = responses(one, "fast")
    assert "snapshot=0" in re.findall(".*log recovered", one.cluster.said())[-1]
    for ours, theirs in zip(fast, responses(one, "slow"), strict=True):
        assert ours == theirs


def test_a_state_that_cannot_be_used_leads_to_a_replay(filled):
    one, other = filled(), filled()
    for each in one, other:
        assert "the state of node 1" in each.back_up("--with-state")
    assert "signed only by node 1" in restore(one, "--with-state")
    assert "equals a replay" in one.verify("--with-state")
    state = one.home / "backup/state"
    for pattern in "snapshots/*", "ids/*", "results/*":
        flip(path := min(state.glob(pattern)))
        assert f"{path.name} differs from its signed hash" in restore(one, "--with-state")
        assert not list(one.home.glob("drill/" + pattern))
        one.verify("--with-state", status=1)
        one.back_up("--with-state", "--incremental")
        assert "from the saved state" in restore(one, "--with-state")
    text = (state / "list").read_text()
    for changed, reason in (
        (re.sub(r"file \S+\.ids .*\n", "", text), "not signed by a voter"),
        ((other.home / "backup/state/list").read_text(), "not signed by a voter"),
        (text.replace("state 1", "state 2"), "was written by another version"),
    ):
        (state / "list").write_text(changed)
        assert re.search(f"whole log was replayed.*{reason}", restore(one, "--with-state"))


@pytest.mark.parametrize("folder", ["ids", "results"])
def test_a_node_signs_no_damaged_file_and_repairs_it(filled, folder):
    one = filled()
    one.cluster.settle()
    flip(one.cluster.files(folder)[0])
    assert "is corrupted or missing" in one.back_up("--with-state", status=1)
    eventually(lambda: one.cluster.ask("/v1/state").is_success)
    one.run("syncpay", "members", "rotate-key", 1, *one.nodes)
    one.back_up("--with-state", "--incremental")
    assert "from the saved state" in restore(one, "--with-state")
    min(one.home.glob("backup/state/results/*")).unlink()
    assert "is missing" in one.verify(status=1)


def test_a_list_that_nobody_fetched_is_signed_with_the_present_key(filled):
    one = filled()
    one.cluster.settle()
    # While a lease lasts, the node waits to open the file. Its signal is ignored by default.
    with (path := one.cluster.files("snapshots")[-1]).open("rb") as snapshot:
        fcntl.fcntl(snapshot, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(snapshot, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        response = one.cluster.ask(f"/v1/state?last_index={int(path.stem)}")
        assert response.json()["code"] == "state_preparing"
    one.run("syncpay", "members", "rotate-key", 1, *one.nodes)
    one.back_up("--with-state")
    assert "from the saved state" in restore(one, "--with-state")


def test_a_changed_object_of_a_state_is_found_and_repaired(filled):
    one = filled(place="bucket")
    one.back_up("--with-state")
    key = one.bucket.names("/state/ids/")[0]
    one.bucket[key] = one.bucket[key][::-1]
    assert key in one.verify(status=1)
    assert "whole log was replayed" in restore(one, "--with-state")
    one.back_up("--check-all")
    assert "from the saved state" in restore(one, "--with-state")
    key = one.bucket.names("/state/history")[-1]
    text = one.bucket[key].replace(b"state 1", b"state 2")
    later = key.rsplit("-", 3)[0] + "-9999999999"
    one.bucket[f"{later}-{len(text)}-{hashlib.sha256(text).hexdigest()}"] = text
    assert "was written by another version" in one.verify(status=1)


def test_the_state_of_a_fork_is_not_used(filled):
    one = filled()
    one.back_up()
    shutil.copy(one.home / "node0/evidence/key", one.home / "key")
    grow(one)
    one.run("syncpay", "backup", "fork", "--with-state", *one.nodes)
    one.cluster.kill(0)
    assert "has no saved state" in restore(one, "--with-state", "--key=key", data="node0")
    one.cluster.start(0, "syncpayd", "--vouch-for-log")
    eventually(lambda: one.cluster.is_ready(one.cluster.urls[0]))
    one.cluster.pay("other")
    grow(one, 30)
    one.back_up("--incremental")
    shutil.copytree(one.home / "fork/state", one.home / "backup/state")
    assert "does not match this log" in restore(one, "--with-state")


@pytest.mark.parametrize("place", ["directory", "bucket"])
def test_a_restore_to_an_earlier_point_uses_no_later_snapshot(filled, place):
    one = filled(place=place)
    end = one.json("syncpay", "backup", one.url, "--with-state", *one.nodes)["last_sequence"]
    grow(one)
    one.back_up("--with-state", "--incremental")
    assert one.restore("--with-state")["state_sequence"] > end
    earlier = one.restore("--with-state", f"--until={end}")["state_sequence"]
    assert earlier <= end if place == "bucket" else earlier is None


def test_increments_stay_with_one_node_and_a_new_member_joins_from_them(filled):
    one = filled(3)
    cluster = one.cluster

    def back_up():
        signer = re.search(r"state of node (\d)", one.back_up("--with-state", "--incremental"))[1]
        return int(signer), min(one.home.glob("backup/state/results/*")).stat().st_ino

    signer, inode = back_up()
    cluster.kill(signer - 1)
    other, same = back_up()
    assert other != signer and same == inode
    cluster.restart(signer - 1)
    grow(one)
    assert back_up() == (other, inode)
    one.back_up("--incremental")
    assert "members up to 3" in restore(one, "--with-state", "--join", number=3, status=1)
    assert "from the saved state" in restore(one, "--with-state", "--join", data="node3", number=4)
    grow(one)
    new = Cluster(one.home, 4, [*SETTINGS, "cluster.join=true"], None)
    new.ports[4:7], new.processes = cluster.ports[3:], cluster.processes
    new.start(3)
    one.run("syncpay", "members", "add", 4, f"--peer=127.0.0.1:{new.ports[7]}", *one.nodes)
    eventually(lambda: new.is_ready(new.urls[3]))
    assert "snapshot=0" in new.said(3) and "key is missing" not in new.said(3)
    assert "equals a replay" in one.verify("--with-state", url="node3")
    one.run("syncpay", "members", "promote", 4, *one.nodes)
    outcomes = [
        [done.get("event") for done in operate(new.http(3) if n else cluster.http(), one.sent)]
        for n in (0, 1)
    ]
    assert outcomes[0] == outcomes[1] and any(outcomes[0])


def test_listed_files_outlive_merges_and_are_signed_as_the_manual_says(filled):
    one = filled()
    text = eventually(lambda: (got := one.cluster.ask("/v1/state")).is_success and got.text)
    files = [line.split()[1:] for line in text.splitlines() if line.startswith("file ")]
    while any((one.home / "node0/ids" / name).exists() for name, *_ in files):
        grow(one)
    assert any(name.endswith(".ids") for name, *_ in files)
    for name, _, digest in files:
        assert hashlib.sha256(one.cluster.ask(f"/v1/state/{name}").content).hexdigest() == digest
    for name in "key", "..%2Fevidence%2Fkey", "1.snapshot":
        assert one.cluster.ask(f"/v1/state/{name}").status_code == 404
    signed, signature = text.split("signature ")
    key = base64.b64decode(re.search(r"key=(\S+) .*public key", one.cluster.said())[1])
    message = b"syncpay-state\0" + hashlib.sha256(signed.encode()).digest()
    Ed25519PublicKey.from_public_bytes(key).verify(bytes.fromhex(signature), message)


def test_a_follower_saves_the_state_once_a_day(site):  # noqa: F811
    one = site(1, SETTINGS)
    one.sent = []
    assert "no node has a snapshot yet" in one.back_up("--with-state")
    first = one.follow("--with-state")
    grow(one)
    eventually(lambda: "the state of node 1" in first.said())
    grow(one)
    second = one.follow("--with-state")
    # Each of these uploads takes a second, and the first look at the state comes after one.
    for number in range(4):
        one.cluster.pay(f"later{number}")
        eventually(lambda last=one.sequence(): second.sequence() >= last)  # noqa: B008
    assert len(one.bucket.names("/state/history-")) == 1


def test_a_follower_replaces_a_state_that_a_rotation_has_voided(filled):
    one = filled(place="bucket")
    follower = one.follow("--with-state")
    eventually(lambda: "the state of node 1" in follower.said())
    one.run("syncpay", "members", "rotate-key", 1, *one.nodes)
    eventually(lambda: follower.said().count("the state of node 1") > 1)
    assert "from the saved state" in restore(one, "--with-state")


@pytest.mark.parametrize("folder", ["snapshots", "ids", "results"])
def test_a_file_that_is_corrupted_after_it_was_hashed_is_replaced(filled, folder):
    one = filled()
    one.cluster.settle()
    eventually(lambda: one.cluster.ask("/v1/state").is_success)
    flip(one.cluster.files(folder)[-1 if folder == "snapshots" else 0])
    command = [f"{BIN}/syncpay", "backup", "backup", "--incremental", "--with-state", *one.nodes]
    eventually(lambda: subprocess.run(command, cwd=one.home, check=False).returncode == 0)
    assert "from the saved state" in restore(one, "--with-state")


@pytest.mark.slow
def test_an_outage_of_the_store_causes_no_full_replay(filled, store):
    one = filled(place="bucket")
    one.back_up("--with-state")

    def change(request, forward):
        return refusal(503, "SlowDown") if "/state/ids/" in request.path else forward()

    words = "restore", one.url, "--data=drill", "--number=1", "--policy=policy", "--with-state"
    with proxy(store, change) as seen:
        said = one.run("syncpay", *words, status=2, AWS_ENDPOINT_URL=seen.url)
    assert "replayed" not in said
    assert "from the saved state" in one.run("syncpay", *words)
