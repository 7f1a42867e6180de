"""The files of configs/, as the tools that use them read them."""

import contextlib
import json
import subprocess

import httpx
import yaml
from Applications.conftest import ROOT, free_address, run

CONFIGS = ROOT / "configs"
CHART = CONFIGS / "helm/syncpay"


def compose():
    text = run("docker-compose", "-f", CONFIGS / "docker/compose.yaml", "config", "--format=json")
    return json.loads(text.replace("$$", "$"))["services"]


def objects(text):
    """The objects of a rendered chart, by kind and name."""
    return {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(text) if o}


def unit(name, key):
    lines = (CONFIGS / "systemd" / name).read_text().splitlines()
    return next(line.partition("=")[2] for line in lines if line.startswith(key + "="))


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
