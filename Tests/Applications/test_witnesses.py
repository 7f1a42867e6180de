"""Nodes with outside witnesses: ours, one of another make, and ones that misbehave."""

import base64
import hashlib
import json
import re
import shutil
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest
import syncpay as s
from conftest import BIN, ROOT, eventually, free_address, run, system_tls

OTHER = ROOT / ".build/witness/bin/aics-witness"


def get(url):
    return httpx.get(url, trust_env=False, timeout=30, verify=system_tls())


def count(node, witness, result):
    series = f'witness_submissions_total{{witness="{witness}",result="{result}"}}'
    return float(get(node + "/metrics").text.split(series)[1].split()[0])


@pytest.fixture
def spawn(tmp_path):
    """Starts a program whose output goes to a file, and ends it after the test."""
    processes = []

    def spawn(name, *command):
        with open(tmp_path / name, "w") as log:
            processes.append(subprocess.Popen(command, stdout=log, stderr=log, cwd=tmp_path))
        return processes[-1]

    yield spawn
    for process in processes:
        process.kill()
        process.wait()


def own_witness(spawn, directory, address, name="audit"):
    """Its process, and its entry for the nodes."""
    command = ["witness", "--name", name, "--policy", "nodes.txt", "--state", name]
    process = spawn(f"{name}.log", f"{BIN}/syncpay", *command, "--listen", address)
    log = directory / f"{name}.log"
    return process, eventually(lambda: re.search(r"witnesses=(\S+)\n", log.read_text()))[1]


@contextmanager
def serving(answer):
    """The URL of a server that answers with `answer(path, body)`, a status and a text."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            status, text = answer(self.path, self.rfile.read(int(self.headers["content-length"])))
            with suppress(ConnectionError):
                self.send_response(status)
                self.send_header("content-length", str(len(text.encode())))
                self.end_headers()
                self.wfile.write(text.encode())

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@contextmanager
def paying(node):
    """Makes the log grow, so that each checkpoint is another."""
    is_over = threading.Event()

    def pay():
        with s.Client(node) as client:
            while not is_over.wait(0.1):
                client.send(s.payment("a", "b", 1))

    with ThreadPoolExecutor() as pool:
        payer = pool.submit(pay)
        try:
            yield
        finally:
            is_over.set()
        payer.result()


def awaited_receipt(client, id, policy):
    """A node waits for witnesses for only a few seconds."""

    def receipt():
        with suppress(s.Unproven):
            return client.receipt(id, policy)

    return eventually(receipt)


def save_policy(cluster, directory):
    policy = eventually(
        lambda: re.match(r"(?s).*node3.*", get(cluster.urls[0] + "/v1/trust-policy").text)
    )
    (directory / "nodes.txt").write_text(policy[0])
    return policy[0]


def restart(cluster, entries, *flags, nodes=(0, 1, 2)):
    cluster.settings = ["evidence.witnesses=" + ",".join(entries)]
    for n in nodes:
        cluster.kill(n)
    for n in nodes:
        cluster.start(n, "syncpayd", *flags)
    eventually(lambda: all(map(cluster.is_ready, cluster.urls)))


def requiring(policy, *entries):
    keys = {entry.split("#")[1].split("+")[0]: entry.split("#")[1] for entry in entries}
    lines = [f"witness {name} {key}" for name, key in keys.items()]
    lines += [f"group both all members {' '.join(keys)}", "quorum both"]
    return policy.replace("quorum members", "\n".join(lines))


def test_receipts_have_the_cosignatures_of_both_forms_also_after_a_restart(start, spawn, tmp_path):
    cluster, address = start(), free_address()
    policy = save_policy(cluster, tmp_path)
    ours, own_entry = own_witness(spawn, tmp_path, free_address())
    key = re.search(r"other\+\S+", run(OTHER, "init", "--name", "other", cwd=tmp_path))[0]
    for log in re.findall(r"^log (\S+)", policy, re.MULTILINE):
        run(OTHER, "add-log", "--origin", log.split("+")[0], "--vkey", log, cwd=tmp_path)
    other = spawn("other.log", OTHER, "serve", "--listen", address)
    entries = own_entry, f"http://{address}#{key}"
    restart(cluster, entries)
    eventually(lambda: all(count(url, "other", "cosigned") for url in cluster.urls))
    strict = requiring(policy, *entries)
    (tmp_path / "strict.txt").write_text(strict)
    for url in cluster.urls:
        with s.Client(url) as client:
            client.send(payment := s.payment("a", "b", 1))
            receipt = awaited_receipt(client, payment.id, strict)
    assert {"audit", "other"} < set(receipt.signers) and receipt.outcome == "applied"
    assert "\n— audit " in receipt.text and "\n— syncpay/plain/other " in receipt.text
    without = re.sub("— syncpay/plain/other .*\n", "", receipt.text)
    for text, statuses in (receipt.text, (0, 0)), (without, (4, 1)):
        (tmp_path / "receipt").write_text(text)
        audit = f"{BIN}/syncpay-audit", "verify-receipt", "receipt", "--policy", "strict.txt"
        run(*audit, status=statuses[0], cwd=tmp_path)
        second = sys.executable, ROOT / "tools/verify_evidence.py", "receipt", "receipt"
        run(*second, "strict.txt", status=statuses[1], cwd=tmp_path)
    (tmp_path / "seen").write_text(get(own_entry.split("#")[0] + "/checkpoint").text)
    verify = f"{BIN}/syncpay-audit", "verify", cluster.directory / "node2", "--checkpoint", "seen"
    run(*verify, "--policy", "nodes.txt", cwd=tmp_path)

    for witness in ours, other:
        witness.kill()
    restart(cluster, entries)
    with s.Client(cluster.urls[2]) as client:
        assert client.receipt(payment.id, strict).signers
        client.send(later := s.payment("a", "b", 1))
        assert client.receipt(later.id, policy).outcome == "applied"
        with pytest.raises(s.Unproven):
            client.receipt(later.id, strict)


def test_a_fork_from_a_restored_backup_is_refused_and_reported(start, spawn, tmp_path):
    cluster, address = start(), free_address()
    policy, node = save_policy(cluster, tmp_path), cluster.urls[0]
    witness, entry = own_witness(spawn, tmp_path, address)
    restart(cluster, [entry])
    run(f"{BIN}/syncpay", "backup", tmp_path / "backup", "--node", node)
    with s.Client(node) as client:
        # The size must not be a power of two, whose proofs cannot show the other history.
        lost = client.send_all([s.payment("a", "b", 1) for _ in range(600)])[-1]
        awaited_receipt(client, lost.transaction_id, requiring(policy, entry))
    witness.kill()
    witness.wait()
    for n in range(3):
        cluster.kill(n)
        data = cluster.directory / f"node{n}"
        shutil.copy(data / "evidence/key", tmp_path / "key")
        shutil.rmtree(data)
        restore = "restore", "backup", "--data", data, "--number", str(n + 1), "--key", "key"
        run(f"{BIN}/syncpay", *restore, "--policy", "nodes.txt", cwd=tmp_path)
    assert own_witness(spawn, tmp_path, address)[1] == entry
    seen = get(f"http://{address}/checkpoint").text
    origin = hashlib.sha256(seen.split("\n")[0].encode()).hexdigest()
    assert get(f"http://{address}/{origin}/checkpoint").text == seen
    assert get(f"http://{address}/{origin[::-1]}/checkpoint").status_code == 404
    restart(cluster, [entry], "--vouch-for-log")
    eventually(lambda: count(node, "audit", "ahead"))
    assert get(f"http://{address}/health").status_code == 200
    with s.Client(node) as client:
        other = client.send_all([s.payment("a", "c", 1) for _ in range(1000)])[-1]
        eventually(lambda: count(node, "audit", "inconsistent"))
        with pytest.raises(s.Unproven):
            client.receipt(other.transaction_id, requiring(policy, entry))
    assert "FORK" in (tmp_path / "audit.log").read_text()
    assert get(f"http://{address}/health").status_code == 409
    assert get(f"http://{address}/checkpoint").text == seen
    proof = "consistency", "audit/fork.before", "audit/fork", "--policy", "nodes.txt"
    assert "does not prove" in run(f"{BIN}/syncpay-audit", *proof, status=1, cwd=tmp_path)

    (tmp_path / "copy").mkdir()
    shutil.copy(tmp_path / "audit/key", tmp_path / "copy")
    (tmp_path / "copy/checkpoint").write_text(seen[:-20])
    command = ["witness", "--name", "audit", "--policy", "nodes.txt", "--state", "copy"]
    assert "corrupted" in run(f"{BIN}/syncpay", *command, status=1, cwd=tmp_path)


def test_witnesses_that_hang_or_lie_hold_up_nothing_and_show_in_the_metrics(start, spawn, tmp_path):
    cluster, is_over = start(), threading.Event()
    policy, node = save_policy(cluster, tmp_path), cluster.urls[0]
    good = own_witness(spawn, tmp_path, free_address())[1]

    def badly(path, _):
        name = path.split("/")[1]
        if name == "hangs":
            is_over.wait()
        text = {"huge": "x" * 100_000, "lies": "— lies " + "A" * 102 + "==\n"}.get(name, "")
        return 404 if name == "stranger" else 200, text

    results = {"hangs": "unreachable", "lies": "invalid", "huge": "invalid", "stranger": "refused"}
    with serving(badly) as base, s.Client(node) as client:
        try:
            restart(cluster, [good, *(f"{base}/{name}#{made_up_key(name)}" for name in results)])
            with paying(node):
                eventually(lambda: count(node, "audit", "cosigned") >= 3)
            assert count(node, "hangs", "unreachable") == 0
            eventually(lambda: all(count(node, *pair) for pair in results.items()))
            client.send(payment := s.payment("a", "b", 1))
            assert "audit" in client.receipt(payment.id, requiring(policy, good)).signers
            cluster.processes[0].terminate()
            assert cluster.processes[0].wait(60) == 0
        finally:
            is_over.set()


def test_a_slow_witness_holds_up_no_quick_one_and_a_receipt_gets_both(start, spawn, tmp_path):
    cluster, address = start(), free_address()
    policy, node = save_policy(cluster, tmp_path), cluster.urls[0]
    quick = own_witness(spawn, tmp_path, free_address())[1]
    key = own_witness(spawn, tmp_path, address, "slow")[1].split("#")[1]

    def slowly(path, body):
        """Answers only when the quick witness has gone on to a later checkpoint."""
        before = count(node, "audit", "cosigned")
        eventually(lambda: is_over.is_set() or count(node, "audit", "cosigned") > before + 1)
        answer = httpx.post(f"http://{address}{path}", content=body, trust_env=False)
        return answer.status_code, answer.text

    is_over = threading.Event()
    with serving(slowly) as base, s.Client(node) as client:
        entries = quick, f"{base}#{key}"
        restart(cluster, entries, nodes=[0])
        client.send(payment := s.payment("a", "b", 1))
        with paying(node):
            receipt = awaited_receipt(client, payment.id, requiring(policy, *entries))
            is_over.set()
        assert {"audit", "slow"} < set(receipt.signers)


def made_up_key(name):
    raw = b"\4" + hashlib.sha256(name.encode()).digest()
    id = hashlib.sha256(name.encode() + b"\n" + raw).hexdigest()[:8]
    return f"{name}+{id}+{base64.b64encode(raw).decode()}"


@pytest.mark.parametrize("entry", ["http://127.0.0.1:1", "ftp://h#KEY", "http://127.0.0.1:1#w+0+A"])
def test_a_wrong_entry_is_named_at_the_start(entry, tmp_path):
    settings = "node.id=1", "cluster.members=1=127.0.0.1:1", "evidence.witnesses=" + entry
    flags = [f"--set={one.replace('KEY', made_up_key('w'))}" for one in settings]
    done = subprocess.run(
        [f"{BIN}/syncpayd", *flags], capture_output=True, cwd=tmp_path, check=False
    )
    assert done.returncode != 0 and b"evidence.witnesses: " in done.stderr


@pytest.mark.parametrize(("seconds", "status"), [(3600, 8), (20, 0)])
def test_only_a_witness_shows_that_all_clocks_are_fast(start, spawn, tmp_path, seconds, status):
    cluster, address = start(), free_address()
    policy = save_policy(cluster, tmp_path)
    _, entry = own_witness(spawn, tmp_path, address)
    (tmp_path / "both").write_text(f"witness audit {entry.split('#')[1]}\n{policy}")
    cluster.settings = [f"evidence.witnesses={entry}", "time.kernel=false"]
    for n in range(3):
        cluster.kill(n)
    for n in range(3):
        cluster.start(n, "syncpayd-wrong-clock", f"--clock-offset={seconds * 1000}")
    eventually(lambda: all(map(cluster.is_ready, cluster.urls)))
    cluster.pay("p")
    (tmp_path / "strict").write_text(strict := requiring(policy, entry))
    with s.Client(cluster.urls) as client:
        (tmp_path / "receipt").write_text(awaited_receipt(client, "p", strict).text)
    words = f"{BIN}/syncpay-audit", "verify-receipt", "receipt", "--policy=strict"
    assert ("Warning: the timestamp" in run(*words, cwd=tmp_path)) == (status != 0)
    (tmp_path / "seen").write_text(get(f"http://{address}/checkpoint").text)
    data = [cluster.directory / f"node{n}" for n in range(3)]
    eventually(lambda: any((one / "evidence/witnessed").exists() for one in data))
    cluster.back_up()
    run(
        f"{BIN}/syncpay",
        "restore",
        cluster.directory / "backup",
        "--data",
        tmp_path / "restored",
        "--number=1",
        "--policy",
        tmp_path / "nodes.txt",
    )
    for n in range(3):
        cluster.kill(n)

    def clocks(*words, status=0):
        command = f"{BIN}/syncpay-audit", *words, *data, "--format=json"
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False)
        assert done.returncode == status, done
        found = json.loads(done.stdout).get("witness_clocks", [])
        return [(one["late_events"] > 0, one["signature_checked"]) for one in found]

    given, strict = (
        ("--checkpoint=seen", "--policy=both"),
        ("skew", "--fail-on=violation"),
    )
    assert clocks("verify", *given) == clocks("skew", *given) == [(status == 8, True)]
    assert clocks(*strict, status=status) == [(status == 8, False)]
    assert clocks(*strict, "--witness-allowance=0s", status=8) == [(True, False)]
    assert ("warning: The witness audit" in run(f"{BIN}/syncpay-audit", "verify", *data)) == (
        status == 8
    )
    said = run(f"{BIN}/syncpay-audit", "skew", *data, "--profile=cat")
    assert ("a witness contradicts the bounds" in said) == (status == 8)
    for one in data:
        (one / "evidence/witnessed").unlink(missing_ok=True)
    assert clocks(*strict) == []
    # A changed time makes the cosignature false, and then it accuses nobody.
    text, signature = (tmp_path / "seen").read_text().rsplit(" ", 1)
    changed = bytearray(base64.b64decode(signature))
    changed[8] -= 1
    (tmp_path / "seen").write_text(f"{text} {base64.b64encode(changed).decode()}\n")
    assert clocks(*strict, *given, status=2) == []
    # So does a line under a key that the policy does not have.
    changed[0] ^= 1
    (tmp_path / "seen").write_text(f"{text} {base64.b64encode(changed).decode()}\n")
    assert clocks(*strict, *given, status=2) == []


def test_verify_with_a_required_witness_accepts_later_checkpoints(start, spawn, tmp_path):
    cluster = start(1)
    policy = eventually(lambda: (got := cluster.ask("/v1/trust-policy")).is_success and got.text)
    (tmp_path / "nodes.txt").write_text(policy)
    witness, entry = own_witness(spawn, tmp_path, free_address())
    (tmp_path / "strict").write_text(strict := requiring(policy, entry))
    words = f"{BIN}/syncpay-audit", "verify", cluster.directory / "node0", "--policy=strict"
    cluster.pay("unseen")
    eventually(lambda: cluster.ask("/v1/receipts/unseen").is_success)
    cluster.processes[0].end(signal.SIGTERM)
    assert "a required witness" in " ".join(run(*words, cwd=tmp_path, status=4).split())
    restart(cluster, [entry], nodes=[0])
    cluster.pay("seen")
    with s.Client(cluster.urls) as client:
        awaited_receipt(client, "seen", strict)
    eventually((cluster.directory / "node0/evidence/witnessed").exists)
    witness.kill()
    cluster.pay("later")
    eventually(lambda: cluster.ask("/v1/receipts/later").is_success)
    cluster.processes[0].end(signal.SIGTERM)
    assert "not signed yet" in " ".join(run(*words, cwd=tmp_path).split())
