"""The alerts and the dashboard, with promtool and a real Prometheus."""

import json
import re

import httpx
import pytest
import yaml
from Applications.conftest import BIN, ROOT, eventually, run
from files import CONFIGS, prometheus, stuck_follower

RULES = CONFIGS / "prometheus/alerts.yml"
ALERTS = yaml.safe_load(RULES.read_text())["groups"][0]["rules"]
PANELS = json.loads((CONFIGS / "prometheus/dashboard.json").read_text())["panels"]
QUERIES = [target["expr"] for panel in PANELS for target in panel["targets"]]


def test_every_alert_fires_is_silent_and_is_explained():
    path = CONFIGS / "prometheus/alerts_test.yml"
    run("promtool", "test", "rules", path)
    cases = [c for t in yaml.safe_load(path.read_text())["tests"] for c in t["alert_rule_test"]]
    names = [alert["alert"] for alert in ALERTS]
    assert {(c["alertname"], "exp_alerts" in c) for c in cases} == {
        (name, fires) for name in names for fires in (True, False)
    }
    page = (ROOT / "Sources/Manual/Guides/Troubleshoot.md").read_text()
    assert re.findall(r"^### (Syncpay\w+)\n\n\S", page, re.MULTILINE) == names
    runbooks = [alert["annotations"]["runbook"] for alert in ALERTS]
    assert runbooks == [f"Troubleshoot.md#{name.lower()}" for name in names]


def test_alerts_and_panels_use_metrics_that_exist():
    with stuck_follower() as url:
        text = (
            run(f"{BIN}/syncpayd", "--metrics") + httpx.get(url + "/metrics", trust_env=False).text
        )
    known = set(re.findall(r"^syncpay_\w+", text, re.MULTILINE))
    used = re.findall(r"syncpay_\w+", " ".join(QUERIES + [alert["expr"] for alert in ALERTS]))
    assert {name.removesuffix("_bucket") for name in used} - known == set()


@pytest.fixture
def watched(start, tmp_path):
    """Three nodes, and a function that asks the Prometheus that scrapes them."""
    cluster = start()
    with prometheus(tmp_path, RULES, {"syncpay": cluster.urls}) as ask:
        yield cluster, ask


def test_prometheus_fills_every_panel_and_fires_on_a_lost_majority(watched, tmp_path):
    cluster, ask = watched
    nodes = [f"--node={url}" for url in cluster.urls]
    run(f"{BIN}/syncpay", "backup", tmp_path / "backup", *nodes)
    eventually(lambda: ask("sum(up) == 3"))

    run(f"{BIN}/syncpay", "accounts", "open", "empty", "--floor=0", *nodes)

    def has_numbers(query):
        for sender in ["bank", "empty"]:
            payment = {"sender": sender, "receiver": "b", "amount": 1}
            httpx.post(cluster.urls[2] + "/payment", json=payment, trust_env=False, timeout=20)
        found = ask(query.replace("$job", "syncpay").replace("$__rate_interval", "10s"))
        return any(series["value"][1] != "NaN" for series in found)

    refusals = next(query for query in QUERIES if "refused_total" in query)
    for query in set(QUERIES) - {refusals}:
        print(query)
        eventually(lambda query=query: has_numbers(query))

    def firing():
        return {series["metric"]["alertname"] for series in ask('ALERTS{alertstate="firing"}')}

    assert firing() == set()
    eventually(lambda: not ask('ALERTS{severity="critical"}'))
    cluster.kill(0)
    cluster.kill(1)
    eventually(lambda: "SyncpayNoLeader" in firing(), seconds=120)
    eventually(lambda: has_numbers(refusals))
    cluster.start(0)
    eventually(lambda: "SyncpayNoLeader" not in firing())
