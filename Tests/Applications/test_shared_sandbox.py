"""One running sandbox for many tests, and for a service that keeps running between them."""

import subprocess
import sys
import tempfile

import pytest
import syncpay as s
from conftest import BIN, ENVIRONMENT, HERE, ROOT, run, sandbox
from syncpay.testing import Sandbox, fresh_ledger


@pytest.fixture
def guarded_sandbox():
    """A sandbox that demands keys. Its `variables` name it and a key for tests."""
    with tempfile.TemporaryDirectory() as home:
        flags = "--set=http.authentication=required", f"--set=admin.socket={home}/socket"
        with sandbox("--no-strict", "--time=2030-01-15", *flags, TMPDIR=home) as box:
            node, roles = f"--node=unix:{home}/socket", ["pay", "read:balance", "read:events"]
            run(f"{BIN}/syncpay", "access", "set", "tests", "policy", "backup", *roles, node)
            box.key = run(f"{BIN}/syncpay", "keys", "create", "tests", node).split()[0]
            box.variables = ENVIRONMENT | {
                "SYNCPAY_SANDBOX_URL": box.url,
                "SYNCPAY_SANDBOX_KEY": box.key,
            }
            yield box


def test_a_running_client_survives_a_reset_that_keeps_the_identity(guarded_sandbox, tmp_path):
    box = guarded_sandbox
    with s.Client(box.url, key=box.key) as service:
        for count in 3, 1, 9:
            service.send_all(s.payment("ann", "shop", 1) for _ in range(count))
            assert service.account("shop").balance == count
            *_, last = service.events(follow=False)
            Sandbox(box.url, key=box.key).reset()
            assert service.account("shop") is None
            with pytest.raises(s.Refused, match="reset.*(history_differs|after_beyond_log)"):
                next(service.events(last.position))
        service.send(s.payment("ann", "shop", 7))
    variables = ENVIRONMENT | {"SYNCPAY_API_KEY": box.key}
    run(f"{BIN}/syncpay", "backup", tmp_path / "backup", f"--node={box.url}", env=variables)
    assert "7.00" in run(f"{BIN}/syncpay-audit", "ledger", tmp_path / "backup")


def test_a_second_ledger_in_one_test_is_refused_at_once():
    with sandbox() as box:
        with fresh_ledger(url=box.url), pytest.raises(RuntimeError, match="already uses"):
            fresh_ledger(url=box.url).__enter__()
        with fresh_ledger(url=box.url, keep_identity=True):
            pass


PYTHON = """
import asyncio, pytest, syncpay

@pytest.mark.syncpay(strict=False)
@pytest.mark.parametrize("again", [1, 2])
def test_it(syncpay_async_client, syncpay_sandbox, again):
    assert syncpay_sandbox.now().year == 2030
    event = asyncio.run(syncpay_async_client.send(syncpay.payment("a", "b", 1)))
    assert event.entries[0].number == 1
    syncpay_sandbox.set_rule("accounts.overdraft", "no")
    with pytest.raises(syncpay.Rejected):
        asyncio.run(syncpay_async_client.send(syncpay.payment("a", "b", 1)))
"""


def test_the_fixtures_of_pytest_use_a_key(guarded_sandbox, tmp_path):
    (tmp_path / "test_it.py").write_text(PYTHON)
    variables = guarded_sandbox.variables | {"PYTHONPATH": f"{ROOT}/tools/python"}
    words = sys.executable, "-B", "-m", "pytest", "-p", "syncpay.pytest_plugin", "test_it.py"
    assert "2 passed" in run(*words, cwd=tmp_path, env=variables)


TYPESCRIPT = """
import assert from "node:assert/strict";
import { mock } from "node:test";
import { payment } from "syncpay";
import { startSandbox } from "syncpay/testing";

mock.timers.enable({ apis: ["Date", "setTimeout", "setInterval", "setImmediate"] });
const waiting = startSandbox({ strict: false });
process.stdin.once("data", () => console.log("waiting"));
const sandbox = await waiting;
mock.timers.reset();
const pay = () => sandbox.client.send(payment({ sender: "a", receiver: "b", amount: 1 }));
assert.equal((await sandbox.now()).getUTCFullYear(), 2030);
await pay();
await sandbox.reset();
assert.equal((await pay()).entries[0].number, 1);
await sandbox.setRule("accounts.overdraft", "no");
await assert.rejects(pay(), { code: "insufficient_funds" });
await sandbox.stop();
"""


def test_typescript_gets_its_turn_with_mocked_timers(guarded_sandbox, node_project):
    command = "node", "--no-warnings", "--input-type=module", "--eval", TYPESCRIPT
    options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with fresh_ledger(url=guarded_sandbox.url, key=guarded_sandbox.key):
        test = subprocess.Popen(command, cwd=node_project, env=guarded_sandbox.variables, **options)
        print(file=test.stdin, flush=True)
        assert test.stdout.readline() == "waiting\n"
    try:
        test.communicate(timeout=60)
    finally:
        test.kill()
    assert test.returncode == 0


@pytest.mark.parametrize(
    ("pattern", "status"), [("Turn", 0), ("Subtests", 1), ("Paused", 1), ("Twice", 1)]
)
def test_go_tests_take_turns_or_say_why_they_cannot(pattern, status, guarded_sandbox):
    command = "go", "test", "-count=1", "-vet=off", "-parallel=2", "-timeout=60s", "-run", pattern
    module = HERE / "drivers/go"
    said = run(*command, "./shared", cwd=module, env=guarded_sandbox.variables, status=status)
    assert "timed out" not in said and ("cannot end while" in said) == bool(status)
