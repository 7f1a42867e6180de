"""Backups that can be restored, whatever a node's disk or their own has lost."""

import json
import os
import shutil
import subprocess
import tempfile

import gateway
import pytest
from conftest import BIN, flip, run
from servers import serving

QUIET = "segment.bytes_max=65536", "scrub.bytes_per_second=0"


def back_up(cluster, *more, status=0):
    nodes = [f"--node={url}" for url in cluster.urls]
    words = "backup", "--incremental", cluster.directory / "hourly", *nodes, *more
    return run(f"{BIN}/syncpay", *words, status=status)


def restores(cluster):
    shutil.rmtree(cluster.directory / "drill", ignore_errors=True)
    words = "restore", "hourly", "--data=drill", "--number=1", "--trust-backup"
    return "replayed" in run(f"{BIN}/syncpay", *words, cwd=cluster.directory)


def test_an_increment_repairs_what_the_backup_has_lost(start):
    cluster = start(1, *QUIET)
    cluster.fill(8)
    back_up(cluster)
    segment = sorted((cluster.directory / "hourly/log").iterdir())[1]
    listing = cluster.directory / "hourly/SHA256SUMS"

    def relist(change):
        lines = listing.read_text().splitlines(keepends=True)
        listing.write_text("".join(change(one) if segment.name in one else one for one in lines))

    for fault in [
        lambda: segment.write_bytes(b""),
        lambda: flip(segment),
        segment.unlink,
        lambda: relist(lambda _: ""),
        lambda: relist(lambda line: "0" * 64 + line[64:]),
        lambda: flip(listing),
        listing.unlink,
    ]:
        fault()
        back_up(cluster)
        assert restores(cluster)
    flip(segment)
    flip(cluster.files("log")[1])
    before = {path: path.read_bytes() for path in [listing, *segment.parent.iterdir()]}
    assert "was not changed" in back_up(cluster, status=1)
    assert all(path.read_bytes() == bytes for path, bytes in before.items())
    (cluster.directory / "hourly/checkpoint").write_text("")
    assert "the next run then makes a full backup" in back_up(cluster, status=1)


def test_each_segment_comes_from_a_node_that_has_it_intact(start):
    cluster = start(3, *QUIET)
    for _ in range(2):
        cluster.assert_reported(cluster.damage(), back_up(cluster))
        assert restores(cluster)


@pytest.mark.parametrize("first", ["root", "owner", "whole", "empty"])
def test_a_run_as_root_leaves_the_backup_to_its_owner(first, start):
    if os.getuid() != 0:
        pytest.skip("only root can act as another user")
    cluster = start(1, *QUIET)
    with tempfile.TemporaryDirectory() as home:
        os.chown(home, 10001, 10001)
        program = shutil.copy(f"{BIN}/syncpay", home)
        command = [program, "backup", "--incremental", f"{home}/b", "--node", cluster.urls[0]]
        owner = {"user": 10001, "group": 10001, "extra_groups": []}
        if first == "whole":
            run(*command[:2], *command[3:])
        elif first == "empty":
            os.mkdir(f"{home}/b")
        for who in first, "root", "owner":
            cluster.fill(2)
            run(*command, cwd="/", umask=0o027, **(owner if who == "owner" else {}))
        assert run("find", f"{home}/b", "-user", "root") == ""
        os.chmod(home, 0o555)
        assert "cannot write to the parent directory" in run(*command, cwd="/", status=1, **owner)
        run("chown", "-R", "root", f"{home}/b")
        assert "chown -R 10001" in run(*command, cwd="/", status=1, **owner)


def test_the_first_run_warns_of_a_mount_point_and_the_next_is_refused(start):
    tried = subprocess.run(["unshare", "--mount", "true"], check=False, capture_output=True)
    if tried.returncode:
        pytest.skip(f"file systems cannot be mounted here: {tried.stderr}")
    cluster = start(1, *QUIET)
    (disk := cluster.directory / "hourly").mkdir()
    mounted = "unshare", "--mount", "sh", "-c", 'mount --bind "$0" "$0" && exec "$@"', disk
    command = *mounted, f"{BIN}/syncpay", "backup", "--incremental", disk, "--node", cluster.urls[0]
    assert f"the next run will fail, because {disk} is a mount point" in run(*command)
    assert f"{disk} is a mount point" in run(*command, status=1)
    assert "mount point" not in back_up(cluster)


@pytest.mark.slow
def test_the_share_that_is_hashed_rotates(start):
    cluster = start(1, "segment.bytes_max=16777216")
    rows = cluster.directory / "rows.csv"
    lines = (f"{n},a,b,1,{os.urandom(100).hex()}\n" for n in range(1_700_000))
    rows.write_text("transaction_id,sender,receiver,amount,reference\n" + "".join(lines))
    run(f"{BIN}/syncpay", "pay", "--file", rows, "--node", cluster.urls[0])
    back_up(cluster)
    segment = sorted((cluster.directory / "hourly/log").iterdir())[-2]
    times = segment.stat().st_atime, segment.stat().st_mtime
    flip(segment)
    os.utime(segment, times)
    assert json.loads(back_up(cluster, "--format=json"))["segments_unread"] > 0
    assert "is copied again" in back_up(cluster)
    assert json.loads(back_up(cluster, "--check-all", "--format=json"))["segments_unread"] == 0


def test_a_backup_waits_for_the_first_checkpoint_of_a_node(start):
    unsigned = {"error": "retry", "code": "not_signed_yet", "source": "syncpay"}
    faults = [gateway.instead(503, unsigned)] * 5

    def forward(request):
        fault = faults.pop() if faults and request.path == "/v1/checkpoint" else gateway.passed
        fault(request, lambda: node.get(request.path))

    with serving(forward) as url:
        cluster = start(1, f"http.advertise={url}")
        node = cluster.http()
        cluster.pay("a")
        run(f"{BIN}/syncpay", "backup", cluster.directory / "hourly", f"--node={url}")
    assert not faults and restores(cluster)
