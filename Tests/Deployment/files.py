"""The files of configs/, as the tools that use them read them."""

import contextlib
import http.server
import json
import subprocess
import threading

import httpx
import yaml
from Applications.conftest import BIN, ROOT, free_address, run

CONFIGS = ROOT / "configs"
CHART = CONFIGS / "helm/syncpay"
# The shipped configurations have the strict rules.
FIRST_PAYMENT = (
    "syncpay accounts open alice --floor unlimited; syncpay accounts open bob; "
    "syncpay pay --from alice --to bob --amount 12.34"
)


# The first key of `syncpay cluster init` cannot pay.
FIRST_KEY_PAYMENT = (
    "syncpay access set shop pay accounts read:balance --timeout 60; "
    f"export SYNCPAY_API_KEY=$(syncpay keys create shop); {FIRST_PAYMENT}"
)


def compose():
    text = run("docker-compose", "-f", CONFIGS / "docker/compose.yaml", "config", "--format=json")
    return json.loads(text.replace("$$", "$"))["services"]


def objects(text):
    """The objects of a rendered chart, by kind and name."""
    return {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(text) if o}


@contextlib.contextmanager
def kubernetes(installed):
    """A mock of the API that has these objects, by their paths. Gives helm's options for it."""
    rendered = objects(run("helm", "template", CHART, "--set=backup.open=true")).values()
    answers = {
        "/version": {"major": "1", "minor": "33", "gitVersion": "v1.33.0"},
        "/api": {"versions": ["v1"]},
        "/apis": {"groups": []},
        **installed,
    }
    for version in {one["apiVersion"] for one in rendered}:
        kinds = {one["kind"] for one in rendered if one["apiVersion"] == version}
        listed = [{"name": f"{kind.lower()}s", "kind": kind, "namespaced": True} for kind in kinds]
        path = "/api/v1" if version == "v1" else f"/apis/{version}"
        answers[path] = {"groupVersion": version, "resources": listed}
        if version != "v1":
            versions = [{"groupVersion": version, "version": "v1"}]
            answers["/apis"]["groups"].append({"name": version[:-3], "versions": versions})

    class API(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = answers.get(self.path.split("?")[0])
            self.send_response(200 if body else 404)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(body or {}).encode())

    with http.server.HTTPServer(("127.0.0.1", 0), API) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        try:
            yield f"--kube-apiserver={url}", "--disable-openapi-validation"
        finally:
            server.shutdown()


def unit(name, key):
    lines = (CONFIGS / "systemd" / name).read_text().splitlines()
    return next(line.partition("=")[2] for line in lines if line.startswith(key + "="))


@contextlib.contextmanager
def stuck_follower():
    """A backup whose node and store do not answer. Gives the URL of its metrics."""
    address, nobody = free_address(), f"http://{free_address()}"
    login = {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_ENDPOINT_URL": nobody}
    words = "backup", "s3://books", "--follow", f"--metrics={address}", f"--node={nobody}"
    with subprocess.Popen([f"{BIN}/syncpay", *words], env=login, stderr=subprocess.PIPE) as process:
        try:
            assert b"Retrying" in process.stderr.readline()
            yield f"http://{address}"
        finally:
            process.kill()


def discover(directory, jobs):
    """Sets the targets of `prometheus`: URLs by their job."""
    groups = [
        {
            "targets": [url.partition("://")[2]],
            "labels": {"job": job, "__scheme__": url.partition(":")[0]},
        }
        for job, urls in jobs.items()
        for url in urls
    ]
    (directory / "targets.new").write_text(json.dumps(groups))
    (directory / "targets.new").rename(directory / "targets.json")


@contextlib.contextmanager
def prometheus(directory, rules, jobs):
    """Runs Prometheus, and gives a function that asks it."""
    discover(directory, jobs)
    found = {"file_sd_configs": [{"files": ["targets.json"], "refresh_interval": "1s"}]}
    settings = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(rules)],
        "scrape_configs": [
            {"job_name": "all", "tls_config": {"insecure_skip_verify": True}, **found}
        ],
    }
    (directory / "prometheus.yml").write_text(json.dumps(settings))
    address = free_address()
    options = ["--config.file=prometheus.yml", "--storage.tsdb.path=data"]
    server = subprocess.Popen(
        ["prometheus", f"--web.listen-address={address}", *options], cwd=directory
    )

    def ask(query):
        try:
            url = f"http://{address}/api/v1/query"
            answer = httpx.get(url, params={"query": query}, trust_env=False)
        except httpx.TransportError:
            return []
        assert answer.status_code in (200, 503), answer.text
        return answer.json()["data"]["result"] if answer.is_success else []

    try:
        yield ask
    finally:
        server.kill()
        server.wait()
