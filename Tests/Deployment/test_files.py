"""Checks of the units, the compose file and the chart that start nothing."""

import pytest
from Applications.conftest import BIN, run
from files import CHART, CONFIGS, compose, objects


def test_systemd_accepts_the_units_and_finds_them_hardened(tmp_path):
    for path in (CONFIGS / "systemd").iterdir():
        (tmp_path / path.name).write_text(path.read_text().replace("=/usr/bin/", f"={BIN}/"))
    verify = ["systemd-analyze", "verify", "--recursive-errors=no", "--man=no"]
    assert run(*verify, *tmp_path.iterdir()) == ""
    for name in ["syncpayd.service", "syncpay-backup.service"]:
        run("systemd-analyze", "security", "--offline=true", "--threshold=20", tmp_path / name)


@pytest.mark.parametrize("place", ["debian", "docker"])
def test_a_node_accepts_the_settings(place):
    run(f"{BIN}/syncpayd", "--check", "--config", CONFIGS / place / "syncpayd.json")


def test_compose_publishes_on_loopback_and_shares_no_key():
    services = compose()
    ports = [port for service in services.values() for port in service.get("ports", [])]
    assert len(ports) == 4 and {port["host_ip"] for port in ports} == {"127.0.0.1"}
    volumes = [v["source"] for n in "123" for v in services["node" + n]["volumes"]]
    assert len(set(volumes)) == 6 and "authority" not in volumes


@pytest.mark.parametrize(
    ("release", "values"),
    [
        ("a", "replicas=3"),
        ("l" * 53, "replicas=6,founders=5,shareHosts=true,storage.className=fast"),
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
    assert "founders" in run("helm", "template", CHART, "--set=founders=2", status=1)
