"""Checks of the units, the compose file and the chart that start nothing."""

import json
import shlex
import shutil

import pytest
from Applications.conftest import BIN, run
from files import CHART, CONFIGS, compose, kubernetes, objects, unit


def test_systemd_accepts_the_units_and_finds_them_hardened(tmp_path):
    for path in (CONFIGS / "systemd").iterdir():
        (tmp_path / path.name).write_text(path.read_text().replace("=/usr/bin/", f"={BIN}/"))
    verify = ["systemd-analyze", "verify", "--recursive-errors=no", "--man=no"]
    assert run(*verify, *tmp_path.iterdir()) == ""
    for name in ["syncpayd.service", "syncpay-backup.service", "syncpay-bucket.service"]:
        run("systemd-analyze", "security", "--offline=true", "--threshold=20", tmp_path / name)


@pytest.mark.parametrize("place", ["debian", "docker"])
def test_a_node_accepts_the_settings(place):
    run(f"{BIN}/syncpayd", "--check", "--config", CONFIGS / place / "syncpayd.json")


def test_compose_publishes_on_loopback_and_shares_no_key():
    services = compose()
    ports = [port for service in services.values() for port in service.get("ports", [])]
    assert len(ports) == 4 and {port["host_ip"] for port in ports} == {"127.0.0.1"}
    volumes = [v["source"] for n in "123" for v in services["node" + n]["volumes"]]
    assert len(set(volumes)) == 6
    given = [v["source"] for v in services["settings"]["volumes"] if "operator" in v["source"]]
    assert [path.rpartition("/")[2] for path in given] == ["client-ca.crt"]


@pytest.mark.parametrize(
    ("release", "values"),
    [
        ("a", "bucket.url=s3://books/a,bucket.env.AWS_MAX_ATTEMPTS=3"),
        ("a", "bucket.url=s3://books/a,bucket.restoring=true,bucket.serviceAccountName=role"),
        ("a", "replicas=3"),
        ("l" * 53, "replicas=6,founders=5,shareHosts=true,storage.className=fast"),
        ("b", "archive.enabled=true,backup.open=true,numbers.1=7,paused={0},mayFound=false"),
        ("syncpay", r"backup.enabled=false,tls.files.node1\.crt=x,settings.http\.threads=2"),
    ],
)
def test_the_chart_is_valid(tmp_path, release, values):
    run("helm", "lint", "--strict", CHART, "--set", values)
    text = run("helm", "template", release, CHART, "--set", values)
    (tmp_path / "all.yaml").write_text(text)
    report = run("kubernetes-validate", "--strict", tmp_path / "all.yaml")
    assert report.count(" passed for ") == len(objects(text)) >= 5
    for kind, name in objects(text):
        assert len(name) <= (52 if kind in ("StatefulSet", "CronJob") else 63)


def test_settings_of_the_chart_reach_the_node_as_written(tmp_path):
    (tmp_path / "values.yaml").write_text(
        "settings: {segment.bytes_max: 134217728, time.kernel: false, http.authentication: 'off'}"
    )
    text = run("helm", "template", "syncpay", CHART, "-f", tmp_path / "values.yaml")
    node = objects(text)["StatefulSet", "syncpay"]["spec"]["template"]["spec"]["containers"][0]
    given = {e["name"]: e.get("value") for e in node["env"]}
    assert given["SYNCPAY_SEGMENT_BYTES_MAX"] == "134217728"
    assert (given["SYNCPAY_TIME_KERNEL"], given["SYNCPAY_HTTP_AUTHENTICATION"]) == ("false", "off")
    assert given["SYNCPAY_CLUSTER_FIRST_RULES"] == "strict"
    assert "founders" in run("helm", "template", CHART, "--set=founders=2", status=1)


def test_the_uploader_is_scraped_and_stops_for_a_restore():
    for is_restoring in False, True:
        values = f"--set=bucket.url=s3://books,bucket.restoring={str(is_restoring).lower()}"
        operator = "--api-versions=monitoring.coreos.com/v1"
        made = objects(run("helm", "template", "syncpay", CHART, values, operator))
        kinds = "Deployment", "Service", "ServiceMonitor"
        uploader, service, monitor = (made[kind, "syncpay-bucket"] for kind in kinds)
        assert uploader["spec"]["replicas"] == (0 if is_restoring else 1)
        assert ("AWS_" in str(made["StatefulSet", "syncpay"])) == is_restoring
        assert service["spec"]["selector"] == uploader["spec"]["template"]["metadata"]["labels"]
        assert monitor["spec"]["selector"]["matchLabels"] == service["metadata"]["labels"]
        nodes, peers = made["ServiceMonitor", "syncpay"]["spec"], made["Service", "syncpay-peers"]
        assert nodes["selector"]["matchLabels"] == peers["metadata"]["labels"]
        assert nodes["endpoints"][0]["authorization"]["credentials"]["name"] == "syncpay-metrics"


def test_the_unit_gives_flags_to_one_start(tmp_path):
    def flags():
        before = unit("syncpayd.service", "ExecStartPre").replace("/run/", f"{tmp_path}/")
        run(*shlex.split(before.lstrip("+")))
        file = tmp_path / unit("syncpayd.service", "EnvironmentFile").removeprefix("-/run/")
        return file.exists() and file.read_text()

    (tmp_path / "syncpayd.once").write_text("FLAGS=--force-new-cluster")
    assert [flags(), flags()] == ["FLAGS=--force-new-cluster", False]


def test_what_one_pod_is_changes_no_other_and_numbers_are_checked():
    def rendered(values):
        return objects(run("helm", "template", "syncpay", CHART, "--set", values))

    before, after = rendered("replicas=3"), rendered("numbers.2=4,paused={2},mayFound=false")
    assert [key for key in before if before[key] != after[key]] == [("ConfigMap", "syncpay-pods")]
    assert before["StatefulSet", "syncpay"]["spec"]["updateStrategy"]["type"] == "OnDelete"
    for values, words in (
        ("numbers.2=4,replicas=4", "two pods"),
        ("numbers.0=3,numbers.2=5", "never"),
    ):
        assert words in run("helm", "template", CHART, "--set", values, status=1)


def test_an_upgrade_keeps_the_installed_claims_and_says_how_to_enlarge_them(tmp_path):
    installed = objects(run("helm", "template", "syncpay", CHART))["StatefulSet", "syncpay"]

    # The notes as a template, because `helm template` does not print them.
    chart = shutil.copytree(CHART, tmp_path / "chart")
    notes = (chart / "templates/NOTES.txt").read_text()
    defined = '{{ define "notes" }}' + notes + "{{ end }}"
    shown = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: m}\n"
    shown += 'text: {{ include "notes" . | quote }}'
    (chart / "templates/notes.yaml").write_text(defined + shown)
    with kubernetes({"/apis/apps/v1/namespaces/default/statefulsets/syncpay": installed}) as api:
        helm = "helm", "template", "syncpay", chart, "--dry-run=server", "--take-ownership", *api
        made = objects(run(*helm, "--set=storage.size=200Gi"))
        assert "--cascade=orphan" in run(*helm, "--set=archive.enabled=true", status=1)
    assert made["StatefulSet", "syncpay"] == installed
    assert "patch pvc data-syncpay-2" in made["ConfigMap", "m"]["text"]


def test_the_shipped_configurations_have_the_strict_rules():
    for place in "debian", "docker":
        settings = json.loads((CONFIGS / place / "syncpayd.json").read_text())
        assert settings["cluster"]["first_rules"] == "strict"
