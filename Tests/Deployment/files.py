"""The files of configs/, as the tools that use them read them."""

import json

import yaml
from Applications.conftest import ROOT, run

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
