"""The steps of a release that need no Docker engine, against a registry on loopback."""

import json
import subprocess
import tarfile
import tomllib

import httpx
import yaml
from Applications.conftest import ENVIRONMENT, OFFLINE, ROOT, eventually, free_address, run

VERSION = tomllib.loads((ROOT / "tools/python/pyproject.toml").read_text())["project"]["version"]
RELEASE = ROOT / "tools/releasing/release.sh"
JOBS = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]


def is_up(address):
    try:
        return httpx.get(f"http://{address}/v2/", trust_env=False).is_success
    except httpx.TransportError:
        return False


def test_the_pushed_chart_names_the_published_image(tmp_path):
    address, settings = free_address(), tmp_path / "registry.yml"
    storage = {"filesystem": {"rootdirectory": str(tmp_path / "stored")}}
    settings.write_text(json.dumps({"version": 0.1, "storage": storage, "http": {"addr": address}}))
    with subprocess.Popen(["docker-registry", "serve", settings]) as registry:
        try:
            eventually(lambda: is_up(address))
            run(RELEASE, "chart", tmp_path, f"{address}/Owner")
            run(RELEASE, "push-chart", tmp_path, f"{address}/Owner")
            chart = f"oci://{address}/owner/charts/syncpay"
            rendered = run("helm", "template", chart, f"--version={VERSION}", "--plain-http")
        finally:
            registry.kill()
    assert f'image: "{address}/owner/syncpay:{VERSION}"' in rendered
    run(RELEASE, "chart", tmp_path, "")
    rendered = run("helm", "template", tmp_path / f"syncpay-chart-{VERSION}.tgz")
    assert f'image: "syncpay:{VERSION}"' in rendered


def test_the_clients_packages_have_what_the_registries_require(tmp_path):
    variables = ENVIRONMENT | OFFLINE | {"SYNCPAY_REPOSITORY": "https://git.example/o/syncpay"}
    run(ROOT / "tools/package_clients.sh", tmp_path, env=variables)
    run("twine", "check", "--strict", *tmp_path.glob("*.whl"))
    with tarfile.open(tmp_path / f"syncpay-node-{VERSION}.tgz") as archive:
        package = json.load(archive.extractfile("package/package.json"))
    assert package["repository"]["url"] == "git+https://git.example/o/syncpay.git"


def test_only_a_tag_publishes_and_only_where_the_owner_has_turned_that_on():
    writers = {name for name, job in JOBS.items() if "write" in job.get("permissions", {}).values()}
    assert writers == {"release", "pypi", "npm", "image", "chart"}
    assert JOBS["release"]["if"] == "github.event_name == 'push'"
    checklist = (ROOT / "Sources/Manual/Internals/Releasing.md").read_text()
    for name in writers - {"release"}:
        assert JOBS[name]["needs"] == ("image" if name == "chart" else "release")
        assert JOBS[name]["environment"].startswith(name)
        assert JOBS[name]["if"] == f"vars.PUBLISH_{name.upper()} == 'true'"
        assert f"`PUBLISH_{name.upper()}`" in checklist
    assert JOBS["packages"]["strategy"]["fail-fast"] is False
