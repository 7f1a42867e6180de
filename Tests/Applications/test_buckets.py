"""Backups in a bucket of a real store. SYNCPAY_STORE=seaweedfs chooses the other one."""

import contextlib
import hashlib
import itertools
import json
import os
import re
import shutil
import socket
import subprocess
import threading
import time
from datetime import datetime
from email.utils import formatdate

import httpx
import pytest
from conftest import BIN, certificate, eventually, every_type, free_address, operate, run
from stores import HOST, KEY, SECRET, Bucket, proxy, refusal

SMALL = "segment.bytes_max=65536", "scrub.bytes_per_second=0"


class Site:
    """A cluster with a bucket, and the commands for both."""

    def __init__(self, cluster, bucket):
        self.cluster, self.bucket, self.url = cluster, bucket, bucket.url
        self.variables = bucket.store.variables()
        self.nodes = [f"--node={url}" for url in cluster.urls]
        self.followers = []
        eventually(lambda: cluster.ask("/v1/checkpoint").is_success)
        self.keep_policy()

    def keep_policy(self, name="policy"):
        (self.cluster.directory / name).write_text(self.cluster.ask("/v1/trust-policy").text)

    def run(self, program, *words, status=0, **variables):
        options = {"env": self.variables | variables, "cwd": self.cluster.directory}
        return run(f"{BIN}/{program}", *map(str, words), status=status, **options)

    def json(self, program, *words, **more):
        return json.JSONDecoder().raw_decode(self.run(program, *words, "--format=json", **more))[0]

    def back_up(self, *words, **more):
        return self.run("syncpay", "backup", self.url, *self.nodes, *words, **more)

    def verify(self, *words, url=None, **more):
        return self.run("syncpay-audit", "verify", url or self.url, *words, **more)

    def restore(self, *words, policy="policy", **more):
        shutil.rmtree(self.cluster.directory / "drill", ignore_errors=True)
        words = "restore", self.url, "--data=drill", "--number=1", f"--policy={policy}", *words
        return (self.run if more.get("status") else self.json)("syncpay", *words, **more)

    def histories(self):
        listed = self.run("syncpay", "backup", "--list", self.url, "--format=json")
        return [json.loads(line) for line in listed.splitlines()]

    def status(self):
        return self.cluster.ask("/status?consistency=linearizable").json()

    def sequence(self):
        return int(self.status()["last_sequence"])

    def batches(self):
        return int(self.status()["commit_index"])

    def follow(self, *words, **variables):
        path = self.cluster.directory / f"follower{len(self.followers)}.log"
        command = [f"{BIN}/syncpay", "backup", self.url, *self.nodes, "--follow", "--format=json"]
        with open(path, "w") as log:
            process = subprocess.Popen(
                [*command, *words], env=self.variables | variables, stdout=log, stderr=log
            )
        process.said = path.read_text
        process.lines = lambda: [*map(json.loads, re.findall(r"(?m)^{.*}$", process.said()))]
        process.sequence = lambda: max([0, *(one["last_sequence"] for one in process.lines())])
        self.followers.append(process)
        return process

    def both_backups(self):
        """Waits until a directory has the same files. An idle leader may add an empty batch."""

        def files():
            self.back_up()
            self.run("syncpay", "backup", "--incremental", "backup", *self.nodes)
            paths = self.cluster.directory.glob("backup/log/*")
            found = {path.stem: path.read_bytes() for path in paths}
            return manifest(self.bucket)[1] == found and found

        return eventually(files, 30)

    def lose_all(self, *words):
        """Destroys the nodes, and restores them."""
        nodes = range(self.cluster.count)
        for n in nodes:
            self.cluster.kill(n)
            shutil.rmtree(self.cluster.directory / f"node{n}")
            own = f"--data=node{n}", f"--number={n + 1}", "--policy=policy"
            self.run("syncpay", "restore", self.url, *own, *words)
        for n in nodes:
            self.cluster.start(n, "syncpayd", "--vouch-for-log")
        eventually(lambda: all(map(self.cluster.is_ready, self.cluster.urls)))


@pytest.fixture
def site(start, store):
    sites = []

    def site(count=1, settings=SMALL, **options):
        sites.append(Site(start(count, *settings), Bucket(store, **options)))
        return sites[-1]

    yield site
    for process in (process for one in sites for process in one.followers):
        process.kill()
        process.wait()


def manifest(bucket, key=None):
    """Reads a log as Formats.md says: the newest manifest, and the files by their names."""
    key = key or bucket.names("/history-")[0]
    folder = key[: key.index("history-")]
    newest = json.loads(bucket[key])
    files = manifest(bucket, folder + newest["base"])[1] if newest["base"] else {}
    for name in newest["objects"]:
        _, first, offset = [*name.split("-")[0].split("/"), "0"][:3]
        files[first] = files.get(first, b"")[: int(offset)] + bucket[folder + name]
    return newest, files


@pytest.mark.slow
def test_every_report_reads_from_a_bucket_what_it_reads_from_a_directory(site):
    s = site(prefix="a b+c&é/log")
    with s.cluster.http() as http:
        for round in range(3):
            operate(http, every_type(f"r{round}-"))
            s.cluster.fill(4)
            s.back_up()
        operate(http, [{"type": "refund", "payment": "r0-1", "amount": "1"}])
    files = s.both_backups()
    for key in s.bucket.names():
        content = s.bucket[key]
        assert key.endswith(f"-{len(content)}-{hashlib.sha256(content).hexdigest()}")
    assert len(files) > 8
    for report, *words in [
        ["ledger"], ["ledger", "--account=annr1-"], ["timeline"], ["skew"], ["trial-balance"],
        ["find", "--id=r0-1"], ["checkpoints"],
        ["statement", "--account=shop", "--from=2020-01-01", "--to=2021-01-01"],
    ]:  # fmt: skip
        ours, theirs = (s.run("syncpay-audit", report, at, *words) for at in (s.url, "backup"))
        ours = re.sub(r',"bucket":.*}', "}", ours.replace(s.url, "backup"))
        assert ours.split() == theirs.split(), report
    for at, name in (s.url, "ours"), ("backup", "theirs"):
        s.run("syncpay-audit", "export", at, "--to=csv", f"--output={name}")
    assert len({(s.cluster.directory / name).read_text() for name in ("ours", "theirs")}) == 1
    s.run("syncpay-audit", "archive", s.url + "/", "archive")
    s.verify("backup", "--policy=policy", "--require-signatures", TMPDIR="/nowhere")
    assert s.restore()["events"] == s.sequence()


@pytest.mark.slow
def test_a_changed_missing_or_older_object_is_named(site):
    s = site()
    for count in 3, 0, 0:
        s.cluster.fill(count)
        s.cluster.pay(os.urandom(4).hex())
        s.back_up()
    keys = s.bucket.names()
    for key, other in zip(keys, keys[1:] + keys[:1], strict=True):
        content = s.bucket[key]
        for wrong in content[:-1] + bytes([content[-1] ^ 1]), s.bucket[other], content + b"x", None:
            if wrong:
                s.bucket[key] = wrong
            else:
                del s.bucket[key]
            if not wrong and key == keys[0]:
                # Only a checkpoint from elsewhere shows that the newest manifest is gone.
                (s.cluster.directory / "kept").write_text(json.loads(content)["checkpoint"])
                s.verify("--policy=policy", "--checkpoint=kept", status=3)
            else:
                assert key in s.verify("--policy=policy", status=1)
        if "/history-" not in key:
            assert "/trust/" in key or key in s.restore(status=1)
            assert key in s.run("syncpay-audit", "ledger", s.url, status=2)
        s.bucket[key] = content
    s.verify()


def test_a_check_of_all_repairs_without_overwriting(site):
    s = site()
    s.cluster.fill(4)
    s.back_up()
    first, second, *_ = s.bucket.names("/segments/")
    piece = s.bucket.names("/pieces/")[0]
    s.bucket[first], s.bucket[piece] = b"older", b"older"
    del s.bucket[second]
    assert s.back_up("--check-all").count("is stored again") == 3
    assert s.bucket[first] == s.bucket[piece] == b"older"
    s.verify()
    for round in range(3):
        assert s.restore()["events"] == s.sequence()
        s.cluster.pay(f"after{round}")
        s.back_up()
    del s.bucket[s.bucket.names("/history-")[0]]
    s.bucket[s.bucket.names("/history-")[0]] = b"{}"
    assert "history-2 begins" in s.back_up()
    s.verify("--policy=policy")


def test_what_the_store_has_lost_is_uploaded_again(site):
    s = site()
    s.cluster.fill(4)
    s.back_up()
    s.cluster.back_up()
    for is_restored in False, True:
        del s.bucket[s.bucket.names("/segments/")[0]]
        del s.bucket[s.bucket.names("/pieces/")[-1]]
        if is_restored:
            s.cluster.replace(restores=True)
        assert "is stored again" in s.back_up()
        s.verify()
    assert len(s.histories()) == 2


@pytest.mark.slow
def test_a_follower_notices_lost_objects_and_new_members(site):
    s = site(3)
    s.nodes = s.nodes[:1]
    follower = s.follow()
    for id in "a", "b":
        s.cluster.pay(id)
        eventually(lambda: follower.sequence() == s.sequence())
    del s.bucket[s.bucket.names("/pieces/")[-1]]
    s.cluster.kill(0)
    eventually(lambda: "is stored again" in follower.said(), 100)
    s.verify()


def test_of_two_histories_of_one_log_the_longer_one_is_read(site):
    s = site()
    s.back_up()
    s.cluster.pay("later")
    s.back_up()
    newest, older, _ = s.bucket.names("/history-1/")
    s.bucket[older.replace("history-1", "history-2")] = s.bucket[older]
    assert ",later," in s.run("syncpay-audit", "timeline", s.url, "--format=csv")
    s.verify(url=f"s3://{s.bucket.name}/{newest}")


def test_a_prefix_follows_the_restore_marks_or_refuses_to_choose(site):
    s = site()
    s.back_up()
    early = s.sequence()
    s.cluster.back_up()
    s.cluster.pay("abandoned")
    s.back_up()
    s.cluster.kill(0)
    shutil.copytree(data := s.cluster.directory / "node0", old := s.cluster.directory / "old")
    s.cluster.replace(restores=True)
    s.cluster.pay("live")
    s.back_up()
    s.cluster.kill(0)
    shutil.rmtree(data)
    old.rename(data)
    s.cluster.restart()
    s.cluster.pay("latest", "but", "abandoned-too")
    s.back_up()
    timeline = s.run("syncpay-audit", "timeline", s.url, "--format=csv")
    assert ",live," in timeline and "abandoned" not in timeline
    assert s.restore(f"--until={early}")["events"] <= early

    s.cluster.replace(restores=True)
    s.back_up()
    assert "no restore mark shows" in " ".join(s.restore(status=64).split())
    assert sorted(len(one["restore_marks"]) for one in s.histories())[-2:] == [1, 1]


def test_a_restore_refuses_wrong_options_before_it_reads_the_log(site, store):
    s = site()
    s.cluster.fill(3)
    s.back_up()
    asked = []

    def change(request, forward):
        answer = forward()
        asked.append((request.path, len(answer[2])))
        return answer

    (s.cluster.directory / "key").write_text("no key")
    with proxy(store, change) as seen:
        for words in ["--number=7"], ["--number=1", "--join"], ["--number=1", "--key=key"]:
            own = "restore", s.url, "--data=drill", "--policy=policy", *words
            s.run("syncpay", *own, status=1, AWS_ENDPOINT_URL=seen.url)
    # Only the first header of the log may be read, which shows its ledger.
    assert asked and all(count < 5000 for path, count in asked if "/segments/" in path)


def test_after_a_restore_both_histories_stay(site):
    s = site()
    s.cluster.fill(6)
    s.back_up()
    kept = s.sequence()
    s.cluster.pay("lost")
    s.cluster.fill(3)
    s.back_up()
    before = {key: s.bucket[key] for key in s.bucket.names()}
    s.lose_all(f"--until={kept}")
    s.cluster.pay("new")
    s.keep_policy("later")
    assert "history-2 begins" in s.back_up()
    s.cluster.fill(3)
    assert "warning" not in s.back_up()
    assert all(s.bucket[key] == content for key, content in before.items())
    old, new = (one["history"] for one in s.histories())
    for url, policy, has, lacks in (old, "policy", "lost", "new"), (new, "later", "new", "lost"):
        s.verify(f"--policy={policy}", "--require-signatures", url=url)
        timeline = s.run("syncpay-audit", "timeline", url, "--format=csv")
        assert f",{has}," in timeline and f",{lacks}," not in timeline
    assert f"This one is read: {new}" in s.verify("--policy=later")
    assert all(words in s.restore(status=1) for words in ("does not match", f"specify {old}"))
    for s.url in new, new.rpartition("/")[0]:
        assert f"specify {s.bucket.url}." in s.back_up(status=64)


def test_a_new_ledger_with_the_same_name_needs_a_flag(site):
    s = site()
    s.cluster.fill(3)
    s.back_up()
    follower = s.follow()
    eventually(follower.sequence)
    s.cluster.replace(restores=False)
    eventually(lambda: "--new-ledger" in follower.said())
    assert "has another ledger" in s.back_up(status=1) and s.restore()["events"] > s.sequence()
    s.back_up("--new-ledger")
    assert "several ledgers" in s.restore(status=64) and len(s.histories()) == 2
    for one in s.histories():
        s.verify(url=one["history"])


@pytest.mark.parametrize("kind", ["bucket", "directory"])
def test_a_restore_until_lists_what_it_leaves_out(kind, site):
    s = site()
    s.url = s.url if kind == "bucket" else "hourly"
    ends = []
    for step in range(4):
        s.cluster.fill(2 if step < 2 else 0)
        s.cluster.pay(f"a{step}", f"b{step}")
        if step == 2:
            s.run(
                "syncpay",
                "period",
                "close",
                "--through=2020-01-31",
                "--yes",
                "--id=january",
                *s.nodes,
            )
        s.back_up("--incremental")
        ends.append((s.sequence(), datetime.now().astimezone().isoformat()))
    for limit in ends[2][0], ends[2][0] + 1, ends[2][1]:
        restored = s.restore(f"--until={limit}")
        assert (restored["events"], restored["left_out"]["applied"]) == (ends[2][0], 2)
    lines = (s.cluster.directory / "drill/left-out.jsonl").read_text().splitlines()
    assert [json.loads(line)["transaction_id"] for line in lines] == ["a3", "b3"]
    assert s.restore(f"--until={ends[3][0]}")["left_out"] is None
    assert "through 2020-01-31 (january)" in s.restore(f"--until={ends[0][0]}", status=1)
    assert not list(s.cluster.directory.glob("drill*"))
    restored = s.restore(f"--until={ends[0][1]}", "--reopen-periods")
    assert restored["events"] == ends[0][0] and len(restored["left_out"]["closings"]) == 1
    assert "that early" in s.restore("--until=5", status=1)
    assert "ends with event" in s.restore("--until=1767000000", status=1)

    # The operator's policy is of members who came later.
    s.run("syncpay", "members", "rotate-key", "1", *s.nodes)
    eventually(
        lambda: (
            s.cluster.ask("/v1/trust-policy").text != (s.cluster.directory / "policy").read_text()
        )
    )
    s.cluster.pay("last")
    s.back_up("--incremental")
    words = (f"--until={ends[2][0]}",)
    s.keep_policy("later")
    assert s.restore(*words, policy="later")["events"] == ends[2][0]

    if kind == "bucket":
        del s.bucket[s.bucket.names("/pieces/")[-1]]
    else:
        last = max(s.cluster.directory.glob("hourly/log/*"))
        last.write_bytes(last.read_bytes()[:-9])
    s.restore(status=1)
    assert "may contain a period closing" in s.restore(words[0], status=1)
    assert "only up to event" in s.restore("--until=2200-01-01", status=1)
    assert s.restore(words[0], "--reopen-periods")["left_out"]["unread"]
    s.restore(*words, "--reopen-periods", policy="later", status=1)


@pytest.mark.slow
def test_a_segment_comes_from_a_node_that_has_it_intact(site):
    s = site(3)
    for _ in range(2):
        s.cluster.assert_reported(s.cluster.damage(), s.back_up())
    s.verify("--policy=policy")


@pytest.mark.slow
def test_under_load_the_reported_lag_is_true_through_every_failure(site, store):
    s = site(3, ObjectLockEnabledForBucket=True)
    rule = {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}
    lock = {"ObjectLockEnabled": "Enabled", "Rule": rule}
    store.s3.put_object_lock_configuration(Bucket=s.bucket.name, ObjectLockConfiguration=lock)
    acknowledged, samples, is_over, metrics = [], [], threading.Event(), free_address()

    def load():
        with httpx.Client(trust_env=False, timeout=2) as http:
            for round, url in enumerate(itertools.cycle(s.cluster.urls)):
                body = [
                    {"type": "payment", "transaction_id": f"p{round}-{n}", "sender": "a"}
                    | {"receiver": "b", "amount": "1", "reference": os.urandom(30).hex()}
                    for n in range(10)
                ]
                with contextlib.suppress(httpx.TransportError):
                    answer = http.post(f"{url}/v1/operations", json=body)
                    for one in answer.json() if answer.is_success else []:
                        if one.get("status") == "applied":
                            acknowledged.append(
                                (time.time(), one["event"]["sequence"], one["transaction_id"])
                            )
                with contextlib.suppress(httpx.TransportError):
                    asked, text = time.time(), http.get(f"http://{metrics}/metrics").text
                    found = dict(re.findall(r"(?m)^syncpay_bucket_(\w+) (\d+)", text))
                    samples.append(
                        (asked - int(found["lag_seconds"]), int(found.get("last_sequence", 0)))
                    )
                if is_over.wait(0.02):
                    return

    def goes_on():
        now = time.time()
        eventually(lambda: samples and samples[-1][0] > now, 120)

    (thread := threading.Thread(target=load)).start()
    try:
        follower = s.follow(f"--metrics={metrics}")
        goes_on()
        follower.kill()
        follower.wait()
        follower = s.follow(f"--metrics={metrics}", AWS_MAX_ATTEMPTS="2")
        goes_on()
        leader = next(n for n in range(3) if s.cluster.ask("/status", n).json()["is_leader"])
        for n in dict.fromkeys([leader, 0]):
            s.cluster.kill(n)
            goes_on()
            s.cluster.restart(n)
        store.kill()
        try:
            eventually(lambda: "s behind" in follower.said().rpartition("}")[2])
        finally:
            store.start()
        goes_on()
        follower.kill()
        s.lose_all()
    finally:
        is_over.set()
        thread.join()
    lines = [line for one in s.followers for line in one.lines()]
    samples += [
        (datetime.fromisoformat(one["complete_as_of"]).timestamp(), one["last_sequence"])
        for one in lines
    ]
    for moment, sequence in set(samples):
        assert all(own <= sequence for at, own, _ in acknowledged if at < moment)
    timeline = s.run("syncpay-audit", "timeline", s.cluster.directory / "node1", "--format=csv")
    due = {id for at, _, id in acknowledged if at < max(samples)[0]}
    assert len(due) > 100 and due <= set(re.findall(r"p\d+-\d+", timeline))
    assert len(s.histories()) == 1
    s.verify("--policy=policy", "--require-signatures")
    versions = store.s3.list_object_versions(Bucket=s.bucket.name)
    assert all(one["IsLatest"] for one in versions["Versions"]) and "DeleteMarkers" not in versions


def test_requests_grow_with_what_is_new(site, store):
    s = site()
    s.cluster.fill(20)
    with proxy(store) as seen:

        def backs_up_twice_without_a_new_batch():
            """At any time, a node may log an event about its clock, or add an empty batch."""
            s.url, before = Bucket(store).url, s.batches()
            s.back_up()
            seen.requests.clear()
            s.back_up(AWS_ENDPOINT_URL=seen.url)
            return s.batches() == before and before

        before = eventually(backs_up_twice_without_a_new_batch)
        assert [one.command for one in seen.requests] == ["GET"] * 7
        follower = s.follow(AWS_ENDPOINT_URL=seen.url)
        eventually(follower.sequence)
        seen.requests.clear()
        for round in range(2):
            s.cluster.pay(f"p{round}")
            eventually(lambda: follower.sequence() == s.sequence())
        commands = [one.command for one in seen.requests]
        puts, new = commands.count("PUT"), s.batches() - before
        assert 4 <= puts <= 2 * new + 1 and len(commands) <= puts + 2 * new


@pytest.mark.slow
def test_small_pieces_are_merged(site):
    s = site(settings=())
    follower = s.follow("--interval=0.01")
    while len(follower.lines()) < 70:
        s.cluster.pay(os.urandom(4).hex())
        eventually(lambda: follower.sequence() == s.sequence())
    follower.kill()
    s.both_backups()
    with proxy(s.bucket.store) as seen:
        s.restore(AWS_ENDPOINT_URL=seen.url)
    assert len({one.path for one in seen.requests if "/pieces/" in one.path}) < 12
    assert s.restore(f"--until={s.sequence() - 30}")["events"] == s.sequence() - 30
    s.verify()


@pytest.mark.slow
def test_each_request_may_fail_once_in_each_way(site, store):
    s = site(settings=["segment.bytes_max=10000000"])
    with s.cluster.http() as http:
        for _ in range(22):
            text = [os.urandom(250).hex() for _ in range(1000)]
            body = [{"sender": "a", "receiver": "b", "amount": 1, "type": "payment"}] * 1000
            operate(http, [one | {"metadata": {"a": a}} for one, a in zip(body, text, strict=True)])
    tries = {}

    def change(request, forward):
        name = request.command, request.path
        tries[name] = count = tries.get(name, 0) + 1
        if count == 1:
            return refusal(
                200 if "uploadId" in request.path and request.command == "POST" else 503, "SlowDown"
            )
        answer = forward()
        if count == 3 and "list-type" in request.path:
            return *answer[:2], answer[2][:-9]
        return None if count == 2 else answer

    with proxy(store, change) as seen:
        s.back_up(AWS_ENDPOINT_URL=seen.url)
    assert any("partNumber=2" in one.path for one in seen.requests)
    assert not any(key.endswith(".1") for key in s.bucket.names())
    assert s.restore()["events"] == s.sequence()


def test_lists_in_pages_a_wrong_clock_and_a_store_without_conditions(site, store):
    s = site()
    s.back_up()
    for number in range(9):
        s.bucket[s.histories()[0]["history"].split("/", 3)[3] + f"/0{number}"] = b"a stranger's"
    s.cluster.pay("one")

    def change(request, forward):
        # The proxy's clock is ten minutes ahead, which the store behind it still accepts.
        now = time.time() + 600
        if abs(datetime.fromisoformat(request.headers["x-amz-date"]).timestamp() - now) > 300:
            return refusal(403, "RequestTimeTooSkewed", Date=formatdate(now, usegmt=True))
        return refusal(501, "") if "If-None-Match" in request.headers else forward()

    with proxy(store, change) as seen:
        s.back_up(AWS_ENDPOINT_URL=seen.url)
    first, second = (datetime.fromisoformat(one.headers["x-amz-date"]) for one in seen.requests[:2])
    swapped = re.compile(rb"(<Contents>.*?</Contents>)(<Contents>.*</Contents>)", re.DOTALL)

    def unordered(_, forward):
        status, fields, body = forward()
        return status, fields, swapped.sub(rb"\2\1", body)

    with proxy(store, unordered) as other:
        assert "in their order" in s.verify(status=2, AWS_ENDPOINT_URL=other.url)
    assert (second - first).total_seconds() > 300
    assert any("continuation-token" in one.path for one in seen.requests)
    assert s.restore()["events"] == s.sequence()


def test_the_files_of_aws_both_styles_of_address_and_tls(site, store, tmp_path):
    s = site()
    for name in "AWS_ENDPOINT_URL", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY":
        del s.variables[name]
    s.variables |= {"HOME": str(tmp_path), "AWS_PROFILE": "books"}
    (tmp_path / ".aws").mkdir()
    config = f"[profile books]\nendpoint_url = http://{HOST}\ns3 =\n  addressing_style = virtual\n"
    (tmp_path / ".aws/config").write_text(config)
    with proxy(store) as seen:
        s.variables["http_proxy"] = s.variables["https_proxy"] = seen.url
        assert "no credentials" in s.back_up(status=64)
        login = f"[books]\r\naws_access_key_id={KEY}\r\naws_secret_access_key = {SECRET}\r\n"
        (tmp_path / ".aws/credentials").write_text(login)
        s.back_up()
        assert {one.headers["Host"] for one in seen.requests} == {f"{s.bucket.name}.{HOST}"}
    with proxy(store, tls=certificate(tmp_path)) as seen:
        s.variables = store.variables(AWS_ENDPOINT_URL=seen.url)
        assert "AWS_CA_BUNDLE" in s.verify(status=2)
        s.verify(AWS_CA_BUNDLE=f"{tmp_path}/tls.crt")


def test_temporary_credentials_that_cannot_delete_are_read_again(site, store, tmp_path):
    if store.kind != "minio":
        pytest.skip("needs MinIO's service for temporary credentials")
    s = site()
    actions = ["s3:PutObject", "s3:GetObject", "s3:ListBucket"]
    statement = {
        "Effect": "Allow",
        "Action": actions,
        "Resource": [f"arn:aws:s3:::{s.bucket.name}*"],
    }
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    tokens = []

    def renew():
        role = {"RoleArn": "arn:x:x:x:x:role/backup", "RoleSessionName": "backup", "Policy": policy}
        made = store.client("sts").assume_role(**role)["Credentials"]
        (tmp_path / "credentials").write_text(
            f"[default]\naws_access_key_id={made['AccessKeyId']}\n"
            f"aws_secret_access_key={made['SecretAccessKey']}\naws_session_token={made['SessionToken']}\n"
        )
        tokens.append(made["SessionToken"])

    def change(request, forward):
        token = request.headers["x-amz-security-token"]
        return refusal(400, "ExpiredToken", token) if token in expired else forward()

    expired = []
    renew()
    with proxy(store, change) as seen:
        unset = dict.fromkeys(["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"], "")
        files = {"AWS_SHARED_CREDENTIALS_FILE": f"{tmp_path}/credentials"}
        follower = s.follow(AWS_ENDPOINT_URL=seen.url, **unset, **files)
        eventually(follower.sequence)
        expired += tokens
        s.cluster.pay("one")
        eventually(lambda: "ExpiredToken" in follower.said())
        renew()
        eventually(lambda: follower.sequence() == s.sequence())
    assert not any(token[:40] in follower.said() for token in tokens)


def test_mistakes_get_a_clear_answer(site, store):
    s = site()
    wrong = s.back_up("--follow", status=1, AWS_SECRET_ACCESS_KEY="mistyped-secret")
    assert "SignatureDoesNotMatch" in wrong and "mistyped" not in wrong
    assert "has no backup" in s.verify(status=2)
    assert "--policy" in s.run("syncpay", "restore", s.url, "--data=d", "--number=1", status=64)
    assert "no profile 'typo'" in s.back_up(status=64, AWS_PROFILE="typo")
    assert "cannot be read" in s.back_up(status=64, AWS_CONFIG_FILE="/nowhere")
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        url = f"http://127.0.0.1:{frozen.getsockname()[1]}"
        words = "backup", "--list", s.url, "--timeout=0.2"
        assert "no response in time" in s.run("syncpay", *words, status=2, AWS_ENDPOINT_URL=url)
    nowhere = {"AWS_ENDPOINT_URL": f"http://{free_address()}", "AWS_MAX_ATTEMPTS": "1"}
    assert "connection refused" in s.back_up(status=2, **nowhere)
    assert "hunter2" not in s.back_up(status=64, AWS_ENDPOINT_URL="http://me:hunter2@127.0.0.1:1")
    with proxy(store) as other:
        fields = {"Location": other.url, "x-amz-bucket-region": "eu-west-1"}
        with proxy(store, lambda *_: refusal(301, "PermanentRedirect", **fields)) as seen:
            assert "AWS_REGION=eu-west-1" in s.back_up(status=1, AWS_ENDPOINT_URL=seen.url)
    assert not other.requests
    for s.url in "s3://", "s3://a", "s3://bucket/a//b", "s3://bucket/../b", "gs://bucket/a":
        s.back_up(status=64)
    s.url = f"s3://{s.bucket.name}/" + "/".join(["x" * 99] * 8) + "x"
    s.back_up()
    s.verify()
    s.url += "x"
    assert "at most 800 bytes" in s.back_up(status=64)
