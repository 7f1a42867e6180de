"""What goes wrong on a node reaches its metrics and the doctor."""

from conftest import BIN, eventually, flip, run


def test_repaired_damage_is_still_reported_after_a_restart(start):
    cluster = start(3, "segment.bytes_max=65536", "scrub.pause_seconds=1")
    cluster.fill(4)
    assert "corrupted" not in cluster.doctor()[1]
    flip(cluster.files("log")[1])
    eventually(lambda: "a sealed segment is repaired" in cluster.said())
    assert cluster.metric(r'damage_found_total\{part="log"}') == 1
    cluster.restart()
    assert "a file was corrupted" in cluster.doctor()[1]


def test_an_index_that_meets_damage_names_the_segment_to_the_operator_alone(start):
    cluster = start(1, "segment.bytes_max=65536", "scrub.bytes_per_second=0")
    cluster.fill(4)
    cluster.settle()
    flip(segment := cluster.files("log")[1])
    (cluster.directory / "node0/index/books.sqlite").unlink()
    eventually(lambda: "indexing has stalled" in cluster.said())
    assert f"reason=segment {segment.name} is corrupted or missing [" in cluster.said()
    answer = cluster.ask("/v1/periods", waits=False).json()
    assert answer["code"] == "index_building" and segment.name not in answer["error"]
    assert "indexing has stalled: the node's log says why" in answer["error"]


def test_an_absent_archive_is_no_damage_and_is_not_copied_back(start, tmp_path):
    cluster = start(2, "segment.bytes_max=65536", "scrub.pause_seconds=1")
    nodes = f"--node={cluster.urls[0]}"

    cluster.fill(8)
    run(f"{BIN}/syncpay", "policy", "set", "archive.after_days", "1", nodes)
    eventually(lambda: "archive.after_days has no effect" in cluster.doctor()[1])
    cluster.settle()
    archive = tmp_path / "archive"
    archive.mkdir()
    # What the rule does after a day.
    for path in cluster.files("log")[:-2]:
        path.symlink_to(path.rename(archive / path.name))
    links = [path for path in cluster.files("log") if path.is_symlink()]
    cluster.restart()
    eventually(lambda: "ledger_info{" in cluster.ask("/metrics").text)
    cluster.settle()
    archive.rename(tmp_path / "away")
    archive.mkdir()
    passes = cluster.ask("/status").json()["scrub"]["passes"]
    eventually(lambda: cluster.ask("/status").json()["scrub"]["passes"] > passes + 1)
    assert all(path.is_symlink() for path in links)
    status, findings = cluster.doctor()
    assert status == 1 and "not accessible" in findings and "corrupted" not in findings
    # One file that a mounted archive lacks is damage.
    (tmp_path / "away").rename(archive)
    links[-1].readlink().unlink()
    eventually(lambda: not links[-1].is_symlink())
    archive.rename(tmp_path / "away")
    # A reader gets what it needs.
    eventually(lambda: cluster.ask("/v1/events?after=500&limit=1").is_success)


def test_the_doctor_sees_a_key_that_expires(guarded):
    cluster = guarded()
    cluster.client("shop", "pay")
    assert cluster.cluster.doctor(f"unix:{cluster.socket}")[0] == 0
    cluster.admin("keys", "create", "shop", "--days=1")
    status, findings = cluster.cluster.doctor(f"unix:{cluster.socket}")
    assert status == 1 and "an API key expires in 23 hours" in findings


def test_the_disk_is_watched_also_without_a_reserve(start):
    cluster = start(1, "storage.reserve_bytes=0")
    assert eventually(lambda: cluster.metric("disk_free_bytes"))


def test_over_a_socket_the_doctor_distinguishes_guarded_peers_from_dead_ones(guarded):
    cluster = guarded(3)
    eventually(lambda: cluster.cluster.doctor(f"unix:{cluster.socket}")[0] == 0)
    assert "could not be examined" in cluster.cluster.doctor(f"unix:{cluster.socket}")[1]
    cluster.cluster.kill(2)
    eventually(lambda: "does not respond" in cluster.cluster.doctor(f"unix:{cluster.socket}")[1])
