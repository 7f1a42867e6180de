"""Every alert fires in a real Prometheus. Only the waiting times of the rules are removed."""

import base64
import hashlib
import http.server
import re
import shutil
import threading
import time

import yaml
from Applications.conftest import BIN, Cluster, certificate, eventually, flip, free_address, run
from files import CONFIGS, discover, prometheus, stuck_follower

# These need a broken node, or a long time. The value of one metric of a real scrape is replaced.
RECORDED = {
    "SyncpayApplyStuck": ("raft_commit_index", lambda: 1e9),
    "SyncpaySlowFlushes": (r'log_fsync_duration_seconds_bucket{le="\+Inf"}', time.time),
    "SyncpayResultsLost": ("results_lost_files", lambda: 1),
    "SyncpayEquivocation": ("equivocations_total", lambda: 1),
    "SyncpayRaftFault": (r"raft_faults_total\S+", lambda: 1),
    "SyncpayImbalance": (r"ledger_imbalance\S+", lambda: -1),
    "SyncpayWitnessSilent": (r"witness_age_seconds\S+", lambda: 301),
    "SyncpayOldHold": ("ledger_oldest_hold_age_seconds", lambda: 32 * 86400),
    "SyncpayArchiveFails": ("archive_failures_total", time.time),
}


def replaying(scrape):
    class Changed(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            # A node has this metric only after ten minutes.
            text = scrape + "syncpay_disk_full_seconds 100\n"
            text = re.sub(r"(?m)^(syncpay_id_filter_\w+) .*", r"\1 1", text)
            for name, value in RECORDED.values():
                text = re.sub(rf"(?m)^(syncpay_{name}) .*", rf"\1 {value()}", text)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(text.encode())

    server = http.server.HTTPServer(("127.0.0.1", 0), Changed)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


def test_every_alert_fires(start, tmp_path_factory):
    home = tmp_path_factory.mktemp("a")
    rules = yaml.safe_load((CONFIGS / "prometheus/alerts.yml").read_text())
    waiting = {rule["alert"] for rule in rules["groups"][0]["rules"]}
    for rule in rules["groups"][0]["rules"]:
        rule.pop("for", None)
    (home / "rules.yml").write_text(yaml.dump(rules))
    cluster = start(
        3, "segment.bytes_max=65536", "scrub.pause_seconds=1", f"admin.socket={home}/{{n}}"
    )
    cluster.fill(4)
    raw = b"\4" + bytes(32)
    name = "w+" + hashlib.sha256(b"w\n" + raw).hexdigest()[:8]
    witness = f"http://{free_address()}#{name}+{base64.b64encode(raw).decode()}"
    witnessed = start(1, f"evidence.witnesses={witness}")
    witnessed.pay("a")
    crt, key = certificate(home)
    settings = f"http.certificate={crt}", f"http.key={key}", f"storage.reserve_bytes={10**12}"
    lone = Cluster(home, 1, settings, crt)
    jobs = {
        "syncpay": cluster.urls,
        "lone-syncpay": lone.urls,
        "recorded-syncpay": [replaying(witnessed.ask("/metrics").text)],
    }

    def admin(words):
        run(f"{BIN}/syncpay", *words.split(), f"--node=unix:{home}/0")

    with prometheus(home, home / "rules.yml", jobs) as ask:

        def fire(names, job="syncpay"):
            for name in names.split():
                print(name := "Syncpay" + name.removeprefix("Syncpay"))
                eventually(lambda name=name: ask(f'ALERTS{{alertname="{name}",job="{job}"}}'), 120)
                waiting.discard(name)

        fire(" ".join([*RECORDED, "DiskFilling", "IDFilterFilling"]), "recorded-syncpay")
        assert {one["metric"]["alertname"] for one in ask('ALERTS{job="syncpay"}')} <= {
            "SyncpayNoBackup"
        }
        with stuck_follower() as url:
            discover(home, {**jobs, "bucket": [url], "mistaken-syncpay": [url]})
            fire("NoMetrics", "mistaken-syncpay")
            fire("BucketBehind", "bucket")
        lone.start(0)
        try:
            fire("DiskFull CertificateExpires", "lone-syncpay")
        finally:
            lone.kill(0)
        for words in [
            "access set shop pay", "keys create shop --days 1", "policy set archive.after_days 1",
            "policy set clock.tolerance_us 1", *["leader transfer"] * 6,
        ]:  # fmt: skip
            admin(words)
        flip(cluster.files("log")[1])
        fire("NoBackup KeyExpires ArchiveAbsent ClockBound LeaderChanges DamageFound")
        for _ in range(3):
            cluster.restart(2)
            eventually(lambda: cluster.metric("uptime_seconds", 2) > 3)
        cluster.kill(2)
        with cluster.http() as client:
            for _ in range(1100):
                client.post("/payment", json={"sender": "a", "receiver": "b", "amount": 1})
        fire("Restarts NodeDown PeerLost FollowerBehind")
        cluster.kill(1)
        flip(cluster.files("log")[2])
        fire("NoLeader PaymentsRefused DamagedSegment CheckpointOld")
        # The same node, 50 minutes later.
        later = re.sub(r"(?m)^(syncpay_clock_void\S+) .*", r"\1 599", cluster.ask("/metrics").text)
        discover(home, {**jobs, "later-syncpay": [replaying(later)]})
        fire("ClockWithoutSource", "later-syncpay")
        cluster.kill(0)
        flip(cluster.files("log")[2])
        for n in 1, 2:
            shutil.rmtree(cluster.directory / f"node{n}")
            cluster.start(n)
        eventually(lambda: cluster.ask("/readyz", 1) and cluster.ask("/readyz", 1).is_success)
        cluster.start(0)
        fire("TwoLedgers")
        discover(home, {})
        fire("NoTargets")
    assert not waiting
