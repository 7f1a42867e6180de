"""The manual's procedures for the chart, with this test in the place of Kubernetes."""

import json
import re
import shutil
import socket
import threading

from Applications.conftest import ENVIRONMENT, ROOT, eventually, run
from files import CHART, kubernetes, objects

NAME = "payments-syncpay"
DOMAIN = f"{NAME}-peers.default.svc.cluster.local"
# Stands in for kubectl and helm: it asks the test what to run.
PROGRAM = """#!/usr/bin/env python3
import json, os, socket, sys
with socket.socket(socket.AF_UNIX) as test:
    test.connect(os.path.dirname(sys.argv[0]) + "/socket")
    test.sendall(json.dumps(sys.argv[1:]).encode() + b"\\n")
    command = json.load(test.makefile())
os.execvp(command[0], command)
"""


class Kubernetes:
    def __init__(self, lab, image):
        self.lab, self.image, self.release, self.running = lab, image, None, {}
        self.helm("install", "--set=clusterName=payments")
        for pod in [*self.made["ConfigMap"]["data"], f"{NAME}-backup"]:
            lab.add(f"{pod}.{DOMAIN}")

    def helm(self, verb, *words):
        """Helm itself merges the values: its driver `memory` reads the earlier release."""
        releases = self.lab.directory / "releases"
        releases.write_text(json.dumps([self.release] if self.release else []))
        driver = {"HELM_DRIVER": "memory", "HELM_MEMORY_DRIVER_DATA": str(releases)}
        with kubernetes({}) as api:
            command = "helm", verb, "payments", CHART, "--dry-run=client", *api, *words
            text = run(*command, "--output=json", env=ENVIRONMENT | driver)
        self.release = json.JSONDecoder().raw_decode(text)[0]
        self.release["info"]["status"] = "deployed"
        self.made = {kind: one for (kind, _), one in objects(self.release["manifest"]).items()}
        for pod, text in self.made["ConfigMap"]["data"].items():
            (self.volume(pod, "pods") / "new").write_text(text)
            (self.volume(pod, "pods") / "new").rename(self.volume(pod, "pods") / pod)

    def volume(self, pod, name):
        path = self.lab.directory / ("payments/operator" if name == "secret" else f"{name}-{pod}")
        run("install", "-d", path)
        run("chown", *["-R"] * (name == "secret"), "10001:10001", path)
        return path

    def inside(self, pod, container, **others):
        mounts = container["volumeMounts"]
        volumes = [(self.volume(pod, m["name"]), m["mountPath"], m.get("readOnly")) for m in mounts]
        others["POD"] = pod
        given = {e["name"]: e.get("value") or others[e["name"]] for e in container.get("env", [])}
        host = f"{pod}.{DOMAIN}"
        return self.lab.inside(host, self.image.root, volumes, "10001:10001", given, True)

    def spec(self, pod):
        if pod.endswith("backup"):
            return self.made["Pod"]["spec"]
        return self.made["StatefulSet"]["spec"]["template"]["spec"]

    def stop(self, pod):
        if self.running.pop(pod, None):
            run(*self.lab.entry(f"{pod}.{DOMAIN}"), "sh", "-c", "pkill -9 -u 10001; true")

    def start(self, pod):
        self.stop(pod)
        shutil.rmtree(self.volume(pod, "tls"))
        first, node = self.spec(pod)["initContainers"][0], self.spec(pod)["containers"][0]
        run(*self.inside(pod, first), *first["command"])
        self.lab.spawn([*self.inside(pod, node), *node["command"]])
        self.running[pod] = True

    def carry_out(self, words):
        """Returns the command that the caller becomes."""
        words = words[2:] if words[0] == "-n" else words
        if words[0] == "exec":
            pod = next(word for word in words if word.startswith(NAME))
            return (
                self.inside(pod, self.spec(pod)["containers"][0]) + words[words.index("--") + 1 :]
            )
        if words[0] == "upgrade":
            self.helm("upgrade", *words[3:])
        for word in words[1:] if words[0] == "delete" else []:
            pod = re.sub("^(pod/|pvc/data-)", "", word)
            if word.startswith("pvc/"):
                self.stop(pod)
                shutil.rmtree(self.volume(pod, "data"))
            elif pod.startswith(NAME):
                self.start(pod)
        return ["true"]

    def serve(self, listener):
        while True:
            with listener.accept()[0] as caller:
                words = json.loads(caller.makefile().readline())
                caller.sendall(json.dumps(list(map(str, self.carry_out(words)))).encode())

    def ask(self, pod):
        url = f"https://{NAME}-{pod}.{DOMAIN}:5001/readyz"
        return self.lab.sh(f"curl -sk --noproxy '*' {url} || true")


def test_a_lost_volume_is_replaced_and_all_nodes_are_restored(lab, image, tmp_path):
    cluster, pods = Kubernetes(lab, image), [f"{NAME}-{n}" for n in range(3)]
    (tmp_path / "bin").mkdir()
    for name in "kubectl", "helm":
        (tmp_path / "bin" / name).write_text(PROGRAM)
        (tmp_path / "bin" / name).chmod(0o755)
    listener = socket.create_server(str(tmp_path / "bin/socket"), family=socket.AF_UNIX)
    threading.Thread(target=cluster.serve, args=[listener], daemon=True).start()
    notes = re.findall(r"^  (.*)", cluster.release["info"]["notes"], re.MULTILINE)
    pages = [ROOT / f"Sources/Manual/Guides/{name}.md" for name in ("Deploy", "Recovery")]
    replace, restore = (re.findall(r"(?s)```sh\n(.*?)```", page.read_text())[-1] for page in pages)

    def sh(*lines):
        admin = next(line for line in notes if line.startswith("admin()"))
        start = "PATH=$PWD/bin:$PATH; export no_proxy='*'; . payments/operator/env"
        return lab.sh("\n".join([start, admin, *lines]))

    def are_ready():
        return all('"ok"' in cluster.ask(n) for n in range(3))

    sh(*(line for line in notes if line.startswith("syncpay ")))
    for pod in pods:
        cluster.start(pod)
    eventually(are_ready)
    url = f"https://{pods[0]}.{DOMAIN}:5001"
    client = f"export SYNCPAY_NODES={url} SYNCPAY_API_KEY=$(cat shop.key)"
    sh(*(line for line in notes if line.startswith("admin ")))
    sh("admin access set shop pay accounts read:balance audit; admin keys create shop > shop.key")
    sh(client, "syncpay accounts open a --floor unlimited", "syncpay accounts open b")
    sh(client, "syncpay pay --from a --to b --amount 12.34")
    cluster.helm("upgrade", "--reuse-values", "--set=mayFound=false")
    sh(f"kubectl delete pvc/data-{pods[2]} pod/{pods[2]}")
    eventually(lambda: "refused_by_peers" in cluster.ask(2))

    sh(replace)
    eventually(are_ready)
    assert re.search(r"4 +node4 +voter", sh("admin members list"))
    sh(*(line for line in notes if "evidence/key" in line))
    template = cluster.made["CronJob"]["spec"]["jobTemplate"]["spec"]["template"]
    job = template["spec"]["containers"][0]
    key = (tmp_path / "backup.key").read_text()
    run(*cluster.inside(f"{NAME}-backup", job, SYNCPAY_API_KEY=key), *job["command"])
    fetch = f'-H "Authorization: Bearer $SYNCPAY_API_KEY" {url}/v1/trust-policy'
    sh(client, f"curl -fsk {fetch} > trusted.txt")

    sh(*(f"kubectl delete pvc/data-{pod} pod/{pod}" for pod in pods))
    eventually(lambda: "another number" in cluster.ask(0))
    sh(restore)
    eventually(are_ready)
    assert "12.34" in sh(client, "syncpay balance b")

    login = lab.store("books")
    secret = "[default]\n" + "".join(f"{name}={value}\n" for name, value in login.items())
    for pod in *pods, f"{NAME}-backup":
        (cluster.volume(pod, "bucket") / "credentials").write_text(secret)
    values = f"bucket.url=s3://books,bucket.env.AWS_ENDPOINT_URL={login['AWS_ENDPOINT_URL']}"
    cluster.helm("upgrade", "--reuse-values", "--set", values)
    sh(client, "syncpay pay --from a --to b --amount 1")
    uploader = cluster.made["Deployment"]["spec"]["template"]["spec"]["containers"][0]
    once = [word for word in uploader["command"] if not word.startswith(("--follow", "--metrics"))]
    run(*cluster.inside(f"{NAME}-backup", uploader, SYNCPAY_API_KEY=key), *once)
    sh(*(f"kubectl delete pvc/data-{pod} pod/{pod}" for pod in pods))
    sh(restore)
    eventually(are_ready)
    assert "13.34" in sh(client, "syncpay balance b")
