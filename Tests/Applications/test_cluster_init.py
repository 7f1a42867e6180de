"""`syncpay cluster init`, with nodes at three addresses in a network of the test's own."""

import json
import re
import ssl

import httpx
import pytest
from conftest import BIN, ENVIRONMENT, ROOT, eventually, run
from node_process import NodeProcess

PUBLIC = {"/health", "/ping", "/livez", "/readyz", "/openapi.json", "/docs", "/console"}


def init(directory, *hosts, status=0):
    words = [f"--host={host}" for host in hosts]
    return run(f"{BIN}/syncpay", "cluster", "init", directory, *words, status=status)


def test_the_cluster_is_closed_from_its_first_moment(outer, tmp_path, request):
    hosts, home = [outer, "127.0.0.2", "127.0.0.3"], tmp_path / "it's" / "payments"
    assert "systemctl restart" in init(home, *hosts)
    key = (home / "operator/operator.key").read_text().strip()
    for host in hosts:
        texts = {path.name: path.read_text() for path in (home / host).iterdir()}
        assert len(texts) == 6 and key[-64:] not in str(texts) and "-ca.key" not in str(list(texts))
        # The three hosts share their files and addresses here.
        text = (
            texts["syncpayd.json"].replace("0.0.0.0", host).replace("/run/syncpay/admin.sock", "")
        )
        (tmp_path / host).write_text(re.sub("/(etc|var/lib)/syncpay", str(home / host), text))
        command = f"{BIN}/syncpayd", f"--config={tmp_path / host}"
        request.addfinalizer(NodeProcess(command, [], tmp_path / f"{host}.log", ENVIRONMENT).end)

    tls = ssl.create_default_context(cafile=home / "operator/client-ca.crt")
    script = """. "$0"/operator/env; PATH=$1:$PATH
        syncpay accounts open bank --floor unlimited --timeout 60; syncpay accounts open shop/1
        syncpay access set shop pay=bank; export SYNCPAY_API_KEY=$(syncpay keys create shop)
        syncpay pay --from bank --to shop/1 --amount 777
        ! syncpay pay --from bank --to typo --amount 1
        . "$0"/operator/env; syncpay doctor; syncpay pki renew "$0"/operator 2"""
    assert re.search(r"ok +access\n.*ok +rules\n", run("sh", "-ec", script, home, BIN), re.DOTALL)
    paths = json.loads((ROOT / "data/openapi.json").read_text())["paths"]
    for host in hosts:
        with httpx.Client(base_url=f"https://{host}:5001", verify=tls, trust_env=False) as http:
            eventually(lambda http=http: http.get("/readyz").is_success)
            for path, method in [(one, verb) for one in paths for verb in paths[one]]:
                answer = http.request(method, re.sub("{.*}", "app.js", path))
                if path in PUBLIC or path == "/console/{file}":
                    assert answer.status_code == 200 and "_count" not in answer.text * (
                        path == "/health"
                    )
                elif not path.startswith("/v1/sandbox"):
                    assert answer.json()["code"] == "credentials_missing", path


def test_nothing_is_overwritten_and_secrets_are_private(tmp_path):
    init(tmp_path / "a", "one.example", "::1")
    files = {path: path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()}
    for path, content in files.items():
        is_secret = b"PRIVATE KEY" in content or b"syncpay_" in content
        assert path.stat().st_mode & (0o077 if is_secret else 0o027) == 0
    assert "nothing was written" in init(tmp_path / "a", "two.example", status=1)
    assert files == {path: path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()}


@pytest.mark.parametrize(
    "hosts",
    [[], ["a", "A"], ["operator"], ["../a"], ["a:5001"], ["https://a"], ["a,b"], ["0.0.0.0"]],
)
def test_wrong_hosts_are_refused(tmp_path, hosts):
    init(tmp_path / "a", *hosts, status=64)
    assert not list(tmp_path.iterdir())
