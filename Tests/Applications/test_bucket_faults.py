"""A backup that reports success can be restored, and is the right one."""

import datetime
import hashlib
import json
import shutil
import signal
import time
import urllib.parse

import pytest
import test_buckets
from conftest import eventually
from stores import KEY, SECRET, proxy, refusal

site = test_buckets.site
BRIEF = {"AWS_MAX_ATTEMPTS": "2"}


def test_a_restore_needs_only_the_log_and_the_newest_manifest(site):
    s = site()
    for step, count in enumerate([0, 0, 0, 2, 0, 0, 0]):
        s.cluster.fill(count)
        s.cluster.pay(f"p{step}")
        s.back_up()
    newest, end = s.bucket.names("/history-")[0], s.histories()[0]["last_sequence"]
    active = s.bucket.names("/pieces/")[-1].rpartition("/")[0]
    for key in s.bucket.names():
        content = s.bucket[key]
        del s.bucket[key]
        for is_removed in True, False:
            if "/segments/" in key or key.startswith(active):
                assert key in s.restore(status=1)
            elif key != newest:
                assert s.restore()["events"] == end, key
            elif is_removed:
                words = "restore", s.url, "--data=older", "--number=1", "--policy=policy"
                assert "which no manifest signs" in s.run("syncpay", *words)
            else:
                advice = s.restore(status=1).rpartition(" pass ")[2].strip(".\n").split()
                assert s.restore(*advice)["events"] < end
            s.bucket[key] = content[:-9] + bytes([content[-9] ^ 1]) + content[-8:]
        s.bucket[key] = content
    # Another writer's object has the same batches.
    for key in s.bucket.names("/segments/")[0], s.bucket.names(active)[1]:
        s.bucket[key + ".1"], s.bucket[key] = s.bucket[key], b"x"
    assert s.restore()["events"] == end


def test_a_longer_piece_of_another_writer_replaces_a_lost_one(site):
    s = site()
    for id in "abcd":
        s.cluster.pay(id)
        s.back_up()
    first, lost, third, _ = s.bucket.names("/pieces/")
    joined = s.bucket[first] + s.bucket[lost] + s.bucket[third]
    stem = first.rsplit("-", 2)[0]
    s.bucket[f"{stem}-{len(joined)}-{hashlib.sha256(joined).hexdigest()}"] = joined
    del s.bucket[lost]
    assert s.restore()["events"] == s.histories()[0]["last_sequence"]


@pytest.mark.slow
def test_uploads_go_on_while_an_early_renewal_hangs(site, tmp_path):
    s = site()
    end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=30)
    keys = {"Version": 1, "AccessKeyId": KEY, "SecretAccessKey": SECRET}
    (tmp_path / "keys").write_text(json.dumps(keys | {"Expiration": end.isoformat()}))
    script = f"cd {tmp_path}; cat keys && rm keys || while [ ! -e go ]; do touch on; sleep 1; done"
    (tmp_path / "config").write_text(f"[default]\ncredential_process = sh -c '{script}'\n")
    s.variables |= {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}
    follower = s.follow(AWS_CONFIG_FILE=str(tmp_path / "config"))
    eventually((tmp_path / "on").exists, 60)
    s.cluster.pay("meanwhile")
    count = s.sequence()
    eventually(lambda: follower.sequence() >= count)
    (tmp_path / "go").touch()


def test_forks_that_write_at_the_same_moment_get_separate_histories(site, store):
    old, new = site(), site()
    old.back_up()
    new.url = old.url
    shutil.copy(old.cluster.directory / "policy", new.cluster.directory)
    new.lose_all(f"--key={old.cluster.directory}/node0/evidence/key")
    old.cluster.pay("old")
    for n in range(20):
        new.cluster.pay(f"new{n}")
    raced = []

    def change(request, forward):
        if request.command == "PUT" and not raced:
            raced.append(new.back_up())
        return forward()

    with proxy(store, change) as seen:
        assert "history-2 begins" in old.back_up(AWS_ENDPOINT_URL=seen.url)
    for one, id in zip(old.histories(), ["new19", "old"], strict=True):
        assert f",{id}," in old.run("syncpay-audit", "timeline", one["history"], "--format=csv")
    old.cluster.pay("last")
    assert "will not choose this backup" in old.back_up()
    assert "will not choose" not in new.back_up()
    assert ",new19," in old.run("syncpay-audit", "timeline", old.url, "--format=csv")


def test_a_restore_says_how_old_it_is_and_knows_a_downloaded_bucket(site):
    s = site()
    s.back_up()
    words = "--data=d", "--number=1", "--policy=policy", "--until=2200-01-01"
    said = " ".join(s.run("syncpay", "restore", s.url, *words).split())
    assert "days before --until" in said and " ago." in said
    assert s.restore()["last_time"][:16] == s.histories()[0]["last_time"][:16]
    for key in s.bucket.names():
        (path := s.cluster.directory / "copy" / key).parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(s.bucket[key])
    s.url = "copy"
    assert all("of a bucket" in said for said in (s.restore(status=1), s.verify(status=2)))


def test_a_first_upload_must_be_readable_and_needs_no_manifest_to_be_protected(site, store):
    s, denied = site(), refusal(403, "AccessDenied")
    with proxy(store, lambda one, go: denied if "Range" in one.headers else go()) as seen:
        s.back_up(status=1, AWS_ENDPOINT_URL=seen.url)
    for key in s.bucket.names("/history-"):
        assert s.restore()["events"] > 0
        del s.bucket[key]
    s.cluster.replace(restores=False)
    eventually(lambda: s.cluster.ask("/v1/checkpoint").is_success)
    assert "--new-ledger" in s.back_up(status=1)


def test_only_the_stores_own_response_counts_as_stored(site, store):
    s = site()
    page = {"ETag": '"1"', "Content-Type": "text/html"}
    answers = refusal(200, "InternalError"), (200, page, b"Soon"), (202, {}, b""), (200, page, b"")
    for answer in answers:
        with proxy(store, lambda one, go, a=answer: a if one.command == "PUT" else go()) as seen:
            s.back_up(status=2, AWS_ENDPOINT_URL=seen.url, **BRIEF)
    s.back_up()
    with proxy(store, lambda one, go: answers[1] if "Range" in one.headers else go()) as seen:
        assert "not a complete" in s.back_up(status=2, AWS_ENDPOINT_URL=seen.url, **BRIEF)
    assert len(s.histories()) == 1


@pytest.mark.parametrize("failure", [(403, "InvalidObjectState"), (500, "InternalError")])
def test_a_short_cold_or_unreadable_object_is_repaired(site, store, failure):
    s = site()
    s.cluster.fill(5)
    s.back_up()
    first, *_, last = s.bucket.names("/segments/")
    s.bucket[first] = b""
    assert "is stored again" in s.back_up()

    def change(request, forward):
        if request.command == "GET" and request.path.endswith(last):
            return refusal(*failure)
        status, fields, body = forward()
        return status, fields, body.replace(b">STANDARD<", b">GLACIER<")

    with proxy(store, change) as seen:
        s.variables |= {"AWS_ENDPOINT_URL": seen.url} | BRIEF
        assert "cold storage" in s.back_up(status=1)
        assert "cannot read this object" in s.restore(status=1)
        assert s.back_up("--check-all").count("is stored again") == 1
        assert s.restore()["events"] == s.sequence()


def test_a_restore_resumes_after_an_outage(site, store):
    s = site()
    s.cluster.fill(9)
    s.back_up()
    # The headers at both ends are read first, for their version.
    _, first, second, *_, last, _ = s.bucket.names("/segments/")

    def change(_, forward):
        return None if any(last in one.path for one in seen.requests) else forward()

    with proxy(store, change) as seen:
        s.restore("--timeout=1", status=2, AWS_ENDPOINT_URL=seen.url)
    changed = sorted(s.cluster.directory.glob("drill.partial/log/*"))[2]
    changed.write_bytes(changed.read_bytes()[::-1])
    with proxy(store) as seen:
        assert s.restore(AWS_ENDPOINT_URL=seen.url)["events"] == s.sequence()
    assert any(second in one.path for one in seen.requests)
    assert not any(first in one.path for one in seen.requests)


def test_a_slow_upload_and_many_failures_are_outlasted(site, store):
    s, tries = site(settings=()), []
    s.cluster.fill(8)

    def change(request, forward):
        if len(request.body or b"") > 100_000:
            time.sleep(2)  # The link is slower than --timeout.
        if request.command == "GET" and "/pieces/" in request.path and len(tries) < 9:
            tries.append(request.path)
            return (
                refusal(503, "SlowDown") if tries[1:] else refusal(400, "KMS.ThrottlingException")
            )
        return forward()

    with proxy(store, change) as seen:
        follower = s.follow("--timeout=1", AWS_ENDPOINT_URL=seen.url)
        eventually(follower.sequence)
        assert s.restore(AWS_ENDPOINT_URL=seen.url)["events"] >= follower.sequence()


def test_what_is_signed_is_saved_at_a_stop_and_without_a_majority(site):
    s = site(3)
    follower = s.follow("--interval=3600")
    eventually(follower.sequence)
    s.cluster.pay("before-stop")
    follower.send_signal(signal.SIGTERM)
    follower.wait()
    assert "before-stop" in s.run("syncpay-audit", "timeline", s.url, "--format=csv")
    s.cluster.pay("signed")
    count = s.sequence()
    eventually(lambda: int(s.cluster.ask("/v1/checkpoint").text.split("\n")[1]) >= count)
    for n in 1, 2:
        s.cluster.kill(n)
    assert "has all signed" in s.back_up("--timeout=2", status=2)
    assert s.restore()["events"] >= count


@pytest.mark.parametrize("kind", ["token", "process"])
def test_credentials_are_renewed_before_they_expire_and_when_refused(site, store, tmp_path, kind):
    if store.kind != "minio":
        pytest.skip("needs MinIO's service for temporary credentials")
    s, issued, revoked, forms = site(), [], set(), []

    def change(request, forward):
        if request.path != "/":
            is_over = request.headers["x-amz-security-token"] in revoked
            return refusal(400, "ExpiredToken") if is_over else forward()
        role = {"RoleArn": "arn:x:x:x:x:role/backup", "RoleSessionName": "backup"}
        made = store.client("sts").assume_role(**role)["Credentials"]
        end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(0, 3600 if issued else 4)
        made["Expiration"] = end.isoformat()
        issued.append(made["SessionToken"])
        if kind == "process":
            return 200, {}, json.dumps(made | {"Version": 1}).encode()
        forms.append(urllib.parse.parse_qs(request.body.decode()))
        text = "".join(f"<{name}>{value}</{name}>" for name, value in made.items())
        for name in "Credentials", "AssumeRoleWithWebIdentityResult", "Response":
            text = f"<{name}>{text}</{name}>"
        return 200, {}, text.encode()

    with proxy(store, change) as seen:
        s.variables |= {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}
        s.variables["AWS_ENDPOINT_URL"], path = seen.url, tmp_path / kind
        if kind == "token":
            s.variables |= {"AWS_WEB_IDENTITY_TOKEN_FILE": str(path), "AWS_ROLE_ARN": "arn:a/b"}
            assert "cannot be read" in s.back_up(status=64)
            path.write_text("first+token\n")
        else:
            s.variables["AWS_CONFIG_FILE"] = str(path)
            path.write_text("[default]\ncredential_process = echo hunter2\n")
            assert "hunter2" not in s.back_up(status=1)
            keys = f"aws_access_key_id = {KEY}\naws_secret_access_key = {SECRET}"
            path.write_text(f"[default]\nrole_arn = arn:a/b\nsource_profile = default\n{keys}\n")
            assert "has a role_arn" in s.back_up(status=64)
            path.write_text(f"[default]\ncredential_process = curl -s --noproxy '*' {seen.url}/\n")
        follower = s.follow()
        eventually(lambda: len(issued) == 2)
        if kind == "token":
            path.write_text("second")
        revoked.update(issued)
        s.cluster.pay("one")
        eventually(lambda: follower.sequence() == s.sequence())
        assert len(issued) == 3 and "Retrying" not in follower.said()
    tokens = [form["WebIdentityToken"][0] for form in forms]
    assert kind == "process" or tokens == ["first+token", "first+token", "second"]


@pytest.mark.parametrize("option", ["--sse=AES256", "--sse=aws:kms", "--sse-kms-key-id=books"])
def test_every_object_is_encrypted_as_asked(site, store, option):
    if store.kind != "minio":
        pytest.skip("needs MinIO's key service")
    s = site()
    s.back_up("--sse=AES256", "--sse-kms-key-id=books", status=64)
    s.back_up(option)
    heads = [store.s3.head_object(Bucket=s.bucket.name, Key=key) for key in s.bucket.names()]
    wanted = "AES256" if "AES" in option else "aws:kms"
    assert {head["ServerSideEncryption"] for head in heads} == {wanted}
    assert s.restore()["events"] == s.sequence()
