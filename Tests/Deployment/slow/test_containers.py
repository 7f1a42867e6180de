"""The image, and the containers of the compose file and of the chart as processes from it."""

import json
import re

from Applications.conftest import eventually, run
from files import CHART, CONFIGS, FIRST_KEY_PAYMENT, compose, objects


def volume(lab, name):
    """A directory that belongs to the image's user, as the engines arrange it."""
    run("install", "-d", "-o10001", "-g10001", lab.directory / name)
    return lab.directory / name


def test_the_image_takes_a_payment_and_is_healthy(lab, image):
    image.do("from", "--name=node", "syncpay")
    lab.add("host")
    inside = [
        *lab.entry("host"),
        *image.buildah,
        "run",
        f"-v{volume(lab, 'data')}:/var/lib/syncpay",
        f"-v{volume(lab, 'settings')}:/etc/syncpay",
        "node",
    ]
    assert run("stat", "-c%u", f"{image.root}/etc/syncpay") == "10001\n"
    lab.sh("syncpay cluster init payments --host host; tar -C payments/host -cf settings.tar .")
    with open(lab.directory / "settings.tar") as archive:
        run(*inside, "tar", "-C", "/etc/syncpay", "-x", stdin=archive)
    assert run(*inside, "id", "-u") == "10001\n"
    assert "PostgreSQL" in run(*inside, "psql", "--version")
    assert not lab.succeeds(*inside, *image.health)
    lab.spawn([*inside, *image.config["Cmd"]])
    eventually(lambda: lab.succeeds(*inside, *image.health))
    assert "12.34" in lab.sh(f". payments/operator/env; {FIRST_KEY_PAYMENT}; syncpay balance bob")
    lab.sh("syncpay balance bob --node host:5001 --ca payments/operator/client-ca.crt", status=1)


def test_the_compose_file_forms_a_cluster_with_tls(lab, image, tmp_path):
    services = compose()

    def inside(name):
        service = services[name]
        volumes = [
            (
                volume(lab, v["source"]) if v["type"] == "volume"
                else v["source"].replace(f"{CONFIGS}/docker", str(tmp_path)),
                v["target"], v.get("read_only"),
            )
            for v in service["volumes"]
        ]  # fmt: skip
        return lab.inside(
            name, image.root, volumes, service.get("user", image.config["User"]),
            service.get("environment", {}), service.get("read_only"),
        )  # fmt: skip

    nodes = ["node1", "node2", "node3"]
    lab.sh("syncpay cluster init syncpay --host node1 --host node2 --host node3")

    def carry_out(task):
        lab.add(task)
        for _ in range(2):
            run(*inside(task), *services[task]["command"])

    carry_out("settings")
    for name in nodes:
        lab.add(name)
        lab.spawn([*inside(name), *image.config["Cmd"]])
    for name in nodes:
        eventually(lambda name=name: lab.succeeds(*inside(name), *image.health))
    carry_out("monitor-key")
    assert "12.34" in lab.sh(f". syncpay/operator/env; {FIRST_KEY_PAYMENT}; syncpay balance bob")
    for given in services["prometheus"]["volumes"][:2]:
        run("cp", given["source"], tmp_path / given["target"].rpartition("/")[2])
    lab.expect_monitored("prometheus.yml")


def test_the_chart_forms_a_cluster_with_the_longest_names(lab, image, tmp_path):
    release, namespace = "release-" + "r" * 45, "namespace-" + "n" * 53
    options = [release, CHART, "-n", namespace, "--set=replicas=4,bucket.url=s3://books"]
    made = json.loads(run("helm", "install", *options, "--dry-run=client", "-ojson"))
    by_kind = {kind: one for (kind, _), one in objects(made["manifest"]).items()}
    name, nodes = by_kind["StatefulSet"]["metadata"]["name"], by_kind["StatefulSet"]["spec"]
    domain = f"{nodes['serviceName']}.{namespace}.svc.cluster.local"
    pods, spec = [f"{name}-{n}" for n in range(4)], nodes["template"]["spec"]
    notes = re.findall(r"^  (.*)", made["info"]["notes"], re.MULTILINE)
    lab.sh("\n".join(line for line in notes if line.startswith("syncpay ")))
    (tmp_path / "pki").symlink_to("syncpay/operator")
    run("chown", "-R", "10001", tmp_path / "syncpay")
    for pod, text in by_kind["ConfigMap"]["data"].items():
        (volume(lab, pod + "pods") / pod).write_text(text)

    def inside(pod, container):
        volumes = [
            (
                tmp_path / "pki" if m["name"] == "secret" else volume(lab, pod + m["name"]),
                m["mountPath"], m.get("readOnly"),
            )
            for m in container["volumeMounts"]
        ]  # fmt: skip
        key = tmp_path / "backup.key"
        others = {"POD": pod, "SYNCPAY_API_KEY": key.read_text() if key.exists() else ""}
        environment = {e["name"]: e.get("value") or others[e["name"]] for e in container["env"]}
        return lab.inside(f"{pod}.{domain}", image.root, volumes, "10001:10001", environment, True)

    def passes(pod, probe):
        url = f"https://{pod}.{domain}:5001{node[probe]['httpGet']['path']}"
        return lab.succeeds(*lab.outside, "curl", "-fsk", "--noproxy", "*", url)

    def admin(*arguments):
        socket = "--node=unix:/var/lib/syncpay/admin.sock"
        return run(*inside(pods[0], node), "syncpay", *arguments, socket, "--timeout=60")

    first, node = spec["initContainers"][0], spec["containers"][0]
    for pod in pods:
        # The name of a later pod does not exist while the earlier ones start.
        lab.add(f"{pod}.{domain}")
        run(*inside(pod, first), *first["command"])
        lab.spawn([*inside(pod, node), *node["command"]])
    for pod in pods[:3]:
        eventually(lambda pod=pod: passes(pod, "readinessProbe"))
    eventually(lambda: passes(pods[3], "livenessProbe"))
    assert not passes(pods[3], "readinessProbe")
    run(*inside(pods[1], node), *image.health)
    admin("members", "add", "4", f"--peer={pods[3]}.{domain}:6001")
    eventually(lambda: passes(pods[3], "readinessProbe"))

    (tmp_path / "exec").write_text(
        "#!/usr/bin/env python3\nimport os, sys\n"
        f"os.execvp('nsenter', {inside(pods[0], node)!r} + sys.argv[sys.argv.index('--') + 1:])"
    )
    (tmp_path / "exec").chmod(0o755)
    lines = [line.replace("kubectl", "./exec") for line in notes if line.startswith("admin")]
    lines += [f"admin accounts open {name} --floor unlimited" for name in "ab"]
    lab.sh("\n".join([*lines, "admin access set shop pay", "admin keys create shop > shop.key"]))
    pay = f"syncpay pay --from a --to b --amount 12.34 --node https://{pods[2]}.{domain}:5001"
    lab.sh(f"{pay} --ca pki/client-ca.crt", status=1)
    assert "prometheus" in lab.sh(f". pki/env; syncpay access --node {pods[2]}.{domain}:5001")
    # That node learns of the key with the next heartbeat.
    keyed = f"SYNCPAY_API_KEY=$(cat shop.key) {pay} --ca pki/client-ca.crt"
    eventually(lambda: lab.succeeds(*lab.outside, "sh", "-c", keyed))

    job = by_kind["CronJob"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"][0]
    lab.add(f"job.{domain}")
    for _ in range(2):
        run(*inside("job", job), *job["command"])
    assert "12.34" in lab.sh("syncpay-audit ledger jobbackups/hourly")

    follower = by_kind["Deployment"]["spec"]["template"]["spec"]["containers"][0]
    login = lab.store("books")
    follower["env"].append({"name": "AWS_ENDPOINT_URL", "value": login["AWS_ENDPOINT_URL"]})
    lines = "".join(f"{name}={value}\n" for name, value in login.items())
    (volume(lab, "jobbucket") / "credentials").write_text("[default]\n" + lines)
    lab.spawn([*inside("job", follower), *follower["command"]])
    audit = f"env no_proxy='*' {' '.join(lines.split())} syncpay-audit ledger s3://books || true"
    eventually(lambda: "12.34" in lab.sh(audit))
