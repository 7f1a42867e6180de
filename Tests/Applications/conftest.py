"""Real nodes on loopback, for the tests that tools/test_applications.sh runs."""

import asyncio
import importlib
import inspect
import os
import socket
import ssl
import subprocess
import threading
import time
from pathlib import Path

import httpx
import pytest

BIN = os.environ["SYNCPAY_BIN"]
ROOT = Path(__file__).resolve().parents[2]
ENVIRONMENT = {k: v for k, v in os.environ.items() if not k.startswith("SYNCPAY_")}


def eventually(condition, seconds=60):
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.05)
    return value


def run(*command, status=0, **options):
    options.setdefault("env", ENVIRONMENT)
    done = subprocess.run(
        command, check=False, capture_output=True, text=True, timeout=900, **options
    )
    assert done.returncode == status, done.stdout[-200_000:] + done.stderr[-5000:]
    return done.stdout + done.stderr


def certificate(directory):
    """The files of a certificate for 127.0.0.1 that is its own authority, and of its key."""
    files = f"{directory}/tls.crt", f"{directory}/tls.key"
    run(
        "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
        "-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2",
        "-out", files[0], "-keyout", files[1],
    )  # fmt: skip
    return files


class Cluster:
    def __init__(self, directory, count, settings, ca):
        self.directory, self.count, self.settings, self.ca = directory, count, settings, ca
        held = [socket.create_server(("127.0.0.1", 0)) for _ in range(2 * count)]
        self.ports = [one.getsockname()[1] for one in held]
        for one in held:
            one.close()
        scheme = "https" if ca else "http"
        self.urls = [f"{scheme}://127.0.0.1:{port}" for port in self.ports[:count]]
        self.processes = {}

    def start(self, n, program="syncpayd", *flags):
        peers = ",".join(f"{m + 1}=127.0.0.1:{p}" for m, p in enumerate(self.ports[self.count :]))
        settings = [
            f"node.id={n + 1}", f"node.data_directory={self.directory}/node{n}",
            f"cluster.members={peers}", f"http.port={self.ports[n]}", "time.kernel=false",
            *(setting.replace("{n}", str(n)) for setting in self.settings),
        ]  # fmt: skip
        with open(f"{self.directory}/node{n}.log", "a") as log:
            command = [f"{BIN}/{program}", *flags, *(f"--set={setting}" for setting in settings)]
            self.processes[n] = subprocess.Popen(command, stdout=log, stderr=log, env={})

    def http(self, n=0, key=None):
        headers = {"Authorization": f"Bearer {key}"} if key else {}
        return httpx.Client(base_url=self.urls[n], headers=headers, trust_env=False, timeout=300)

    def kill(self, n):
        self.processes[n].kill()
        self.processes[n].wait()

    def is_ready(self, url):
        tls = ssl.create_default_context(cafile=self.ca)
        try:
            with httpx.Client(base_url=url, verify=tls, trust_env=False) as http:
                members = http.get("/v1/members").json().get("members", [])
                is_known = all(member["client"] for member in members) or self.count == 1
                return http.get("/readyz").is_success and is_known
        except httpx.TransportError:
            return False


@pytest.fixture
def start(tmp_path):
    """Starts a cluster, and ends it after the test."""
    clusters = []

    def start(count=3, *settings, ca=None, directory=None):
        directory = directory or tmp_path / f"cluster{len(clusters)}"
        directory.mkdir(exist_ok=True)
        clusters.append(cluster := Cluster(directory, count, settings, ca))
        for n in range(count):
            cluster.start(n)
        eventually(lambda: all(map(cluster.is_ready, cluster.urls)))
        return cluster

    yield start
    for cluster in clusters:
        for n in cluster.processes:
            cluster.kill(n)


def payment(sender, receiver, amount="1", **more):
    return {"type": "payment", "sender": sender, "receiver": receiver, "amount": amount, **more}


def group(*members, **more):
    return {"type": "group", "operations": list(members), **more}


def operate(http, operations, query=""):
    """The answers to a list."""
    answer = http.post("/v1/operations" + query, json=operations)
    assert answer.status_code == 200, answer.text
    return answer.json()


def every_type(name=""):
    """Operations of every type with the ids NAME0, NAME1, …: 10 movements, and 3 rejections."""
    operations = [
        {"type": "open_account", "account": f"ann{name}", "floor": "0", "metadata": {"tier": "a"}},
        payment("bank", f"ann{name}", "100", reference="top-up"),
        payment(f"ann{name}", "shop", "40", type="hold", timeout_seconds=31_536_000),
        {"type": "capture", "hold": f"{name}2", "amount": "5", "final": False},
        payment(f"ann{name}", "shop", "7", type="hold"),
        {"type": "void", "hold": f"{name}4"},
        group(payment(f"ann{name}", "shop", "3"), payment("shop", "fees"), payment("shop", "tax")),
        {"type": "refund", "payment": f"{name}6"},
        {"type": "refund", "payment": f"{name}1", "amount": "2"},
        payment(f"ann{name}", "shop", "9", balancing="sender", metadata={"order": "1"}),
        {"type": "change_account", "account": f"ann{name}", "ceiling": "900"},
        payment(f"ann{name}", "shop", "999"),
        payment(f"ann{name}", "shop", "999", type="hold"),
        group(payment("shop", "fees"), payment(f"ann{name}", "shop", "999")),
    ]
    return [{**one, "transaction_id": f"{name}{n}"} for n, one in enumerate(operations)]


def events(http, query=""):
    """The pages of the feed, up to its present end."""
    after = 0
    while (page := http.get(f"/v1/events?after={after}&{query}")).json()["next"] != after:
        yield page
        after = page.json()["next"]


class Awaited:
    """An AsyncClient with blocking calls, so that the same tests drive both clients."""

    def __init__(self, *arguments, **options):
        self.client = importlib.import_module("syncpay").AsyncClient(*arguments, **options)
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def wait(self, awaitable):
        async def result():
            return await awaitable

        return asyncio.run_coroutine_threadsafe(result(), self.loop).result()

    def __getattr__(self, name):
        def call(*arguments, **options):
            value = getattr(self.client, name)(*arguments, **options)
            if inspect.isasyncgen(value):
                return iter(lambda: self.wait(anext(value, None)), None)
            return self.wait(value)

        return call

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.wait(self.client.aclose())
        self.loop.call_soon_threadsafe(self.loop.stop)


@pytest.fixture(params=["blocking", "asyncio"])
def connect(request):
    """Makes a Python client of each kind."""
    return importlib.import_module("syncpay").Client if request.param == "blocking" else Awaited
