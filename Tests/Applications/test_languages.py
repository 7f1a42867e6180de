"""The TypeScript and Go clients beyond the scenarios of test_clients.py, and pytest's fixtures."""

import re
import shutil
import sys
from pathlib import Path

import pytest
import syncpay as s
from conftest import (
    BIN,
    BUN,
    DENO,
    DENO_OPTIONS,
    ENVIRONMENT,
    HERE,
    ROOT,
    RUNTIMES,
    eventually,
    run,
)
from syncpay.testing import fresh_ledger


def test_every_call_of_the_typescript_client(start, node_project):
    variables = ENVIRONMENT | {"NODE_URL": start(1).urls[0]}
    output = run("node", "--test-reporter=tap", "calls.mjs", cwd=node_project, env=variables)
    assert "# pass 11" in output


def test_the_example_in_the_readme_of_the_typescript_package(start, node_project):
    readme = (node_project / "node_modules/syncpay/README.md").read_text()
    example = re.search("```js\n(.*?)```", readme, re.DOTALL)[1]
    example = example.replace("http://127.0.0.1:5001", start(1).urls[0])
    assert run("node", "--input-type=module", input=example, cwd=node_project) == "100.00\n"


@pytest.mark.parametrize("experiment", ["", pytest.param("jsonv2", marks=pytest.mark.slow)])
def test_every_call_of_the_go_client(experiment, start):
    variables = ENVIRONMENT | {"NODE_URL": start(1).urls[0], "GOEXPERIMENT": experiment}
    module = ROOT / "Tests/Applications/drivers/go"
    output = run("go", "test", "-v", "-count=1", "-vet=off", cwd=module, env=variables)
    assert output.count("--- PASS") == 9


def test_the_examples_of_the_go_client(start):
    variables = ENVIRONMENT | {"EXAMPLE_NODE": start(1).urls[0]}
    output = run("go", "test", "-v", "-count=1", "-vet=off", cwd=ROOT / "tools/go", env=variables)
    assert output.count("--- PASS") == 4


def test_the_test_ledger_can_demand_keys(monkeypatch):
    monkeypatch.setenv("PATH", BIN)
    settings = {"http.authentication": "required", "admin.socket": "admin.sock"}
    with fresh_ledger(strict=True, settings=settings) as url, s.Client(url) as client:
        assert client.send_all([s.payment("a", "b", 1)])[0].code == "credentials_missing"


def test_a_node_logs_the_trace_id_of_a_valid_traceparent(start):
    cluster = start(1, "log.level=debug")
    trace, span = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
    fields = {
        f"00-{trace}-{span}-01": True, f"cc-{trace}-{span}-01-later-parts": True,
        f"00-{trace}-{span}-01-": False, f"ff-{trace}-{span}-01": False,
        f"00-{trace.upper()}-{span}-01": False, f"00-{'0' * 32}-{span}-01": False,
        f"00-{trace}-{'0' * 16}-01": False, f"00-{trace}": False, "": False,
    }  # fmt: skip
    with cluster.http() as http:
        for number, (field, is_valid) in enumerate(fields.items()):
            http.get("/v1/totals", headers={"TraceParent": field, "X-Request-Id": f"r{number}r"})
            line = eventually(lambda n=number: re.search(f".*r{n}r.*", cluster.said()))[0]
            assert ("trace_id" in line, trace in line) == (is_valid, is_valid), field


APPLICATION = """
import os, pytest, syncpay
pytestmark = pytest.mark.syncpay(strict=True, settings={"admin.socket": "admin.sock"})

@pytest.mark.syncpay(settings={"log.level": "debug"})
def test_it(syncpay_client):
    with pytest.raises(syncpay.Rejected, match="unknown_account"):
        syncpay_client.send(syncpay.payment("a", "b", 1))
    print(open(f"/proc/self/task/{os.getpid()}/children").read(), file=open("pids", "w"))
    os.kill(os.getpid(), 9)
"""


def test_markers_add_up_and_a_killed_pytest_leaves_nothing(tmp_path):
    (tmp_path / "test_it.py").write_text(APPLICATION)
    variables = {"PATH": BIN, "PYTHONPATH": f"{ROOT}/tools/python", "TMPDIR": str(tmp_path)}
    words = sys.executable, "-B", "-m", "pytest", "-p", "syncpay.pytest_plugin", "test_it.py"
    run(*words, cwd=tmp_path, env=variables, status=-9)
    node = (tmp_path / "pids").read_text().split()[0]
    eventually(lambda: not Path(f"/proc/{node}/exe").exists() and not [*tmp_path.glob("syncpay-*")])


@pytest.mark.parametrize("runtime", [(*DENO, "test", *DENO_OPTIONS), (*BUN, "test")], ids=RUNTIMES)
def test_every_call_of_the_typescript_client_on_other_runtimes(runtime, start, node_project):
    variables = ENVIRONMENT | {"NODE_URL": start(1).urls[0]}
    assert "11 pass" in run(*runtime, "./calls.mjs", cwd=node_project, env=variables)


@pytest.mark.parametrize("target", ["bun", "node", "browser"])
def test_a_bundle_of_bun_keeps_the_library(target, start, node_project, tmp_path):
    readme = (node_project / "node_modules/syncpay/README.md").read_text()
    example = re.search("```js\n(.*?)```", readme, re.DOTALL)[1]
    source, bundle = node_project / f"{target}.mjs", tmp_path / "bundle.mjs"
    source.write_text(example.replace("http://127.0.0.1:5001", start(1).urls[0]))
    run(*BUN, "build", source, f"--target={target}", f"--outfile={bundle}")
    assert run(*RUNTIMES["bun"], bundle) == "100.00\n"


def test_go_get_fetches_the_module_once_it_is_named_and_tagged(tmp_path):
    repository, user = tmp_path / "repository", tmp_path / "user"
    shutil.copytree(ROOT / "tools", repository / "tools")
    shutil.copytree(HERE / "drivers/go", repository / "Tests/Applications/drivers/go")
    variables = ENVIRONMENT | {
        "GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": f"url.file://{repository}.insteadOf",
        "GIT_CONFIG_VALUE_0": "https://github.com/owner/syncpay", "GIT_ALLOW_PROTOCOL": "file",
        "GOPROXY": "direct", "GOSUMDB": "off", "GOMODCACHE": str(tmp_path / "cache"),
        "GOFLAGS": "-buildvcs=false -modcacherw",
    }  # fmt: skip
    git = "git", "-C", repository, "-c", "user.name=test", "-c", "user.email=test@example.com"
    run(*git, "init")
    run(*git, "add", ".")
    tag = run(
        repository / "tools/releasing/name_go_module.sh", "https://github.com/owner/syncpay.git"
    )
    [tag] = re.findall(r"^tools/go/v[\d.]+$", tag, re.MULTILINE)
    run(*git, "commit", "-am", "Name the module")
    run(*git, "tag", tag)
    run("go", "vet", "./...", cwd=repository / "Tests/Applications/drivers/go", env=ENVIRONMENT)
    module = (repository / "tools/go/go.mod").read_text().split()[1]
    user.mkdir()
    (user / "main.go").write_text(
        f'package main\nimport "{module}"\nfunc main() {{ print(syncpay.All) }}'
    )
    run("go", "mod", "init", "user", cwd=user, env=variables)
    run("go", "get", f"{module}@{tag.rpartition('/')[2]}", cwd=user, env=variables)
    assert run("go", "run", ".", cwd=user, env=variables) == "all"
