"""Real nodes on loopback, for the tests that tools/checks/test_applications.sh runs."""

import asyncio
import base64
import contextlib
import ctypes
import functools
import importlib
import inspect
import os
import re
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import httpx
import pytest
from node_process import NodeProcess, reserve_port

BIN = os.environ["SYNCPAY_BIN"]
ROOT = Path(__file__).resolve().parents[2]
HERE = ROOT / "Tests/Applications"
ENVIRONMENT = {
    k: v
    for k, v in os.environ.items()
    if not k.startswith(("SYNCPAY_", "PG")) and not k.lower().endswith("_proxy")
}
OFFLINE = {"npm_config_offline": "true", "npm_config_update_notifier": "false"}
SECRETS = ["whsec_" + base64.b64encode(bytes([n]) * 32).decode() for n in (1, 2)]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """With CI=true a skipped test fails, unless .ci/allowed-skips has its reason."""
    report = yield
    if report.skipped:
        line = f"skipped: {report.longrepr[2]}\n"
        check = ROOT / "tools/checks/check_skips.sh"
        done = subprocess.run(check, input=line, check=False, capture_output=True, text=True)
        if done.returncode:
            report.outcome, report.longrepr = "failed", done.stdout
    return report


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


def sockets(process="self"):
    """The names of a process's sockets."""
    names = set()
    for path in Path(f"/proc/{process}/fd").iterdir():
        with contextlib.suppress(OSError):
            names.add(os.readlink(path))
    return {name for name in names if name.startswith("socket:")}


def size(full, quick):
    """The size of a slow test: the full one with optimized programs, as tools/test_slow.sh has."""
    return quick if " build]" in run(f"{BIN}/syncpayd", "--version") else full


def flip(path):
    """Changes the byte in the middle of a file."""
    with open(path, "r+b") as file:
        file.seek(os.path.getsize(path) // 2)
        byte = file.read(1)[0]
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte ^ 255]))


@contextlib.contextmanager
def slowed(process, pause=0.02):
    """Gives a process a small share of the time, so that a short replay is a long one."""
    is_over = threading.Event()

    def throttle():
        while not is_over.is_set():
            process.send_signal(signal.SIGSTOP)
            time.sleep(pause)
            process.send_signal(signal.SIGCONT)
            time.sleep(0.001)

    (thread := threading.Thread(target=throttle)).start()
    try:
        yield process
    finally:
        is_over.set()
        thread.join()


@contextlib.contextmanager
def sandbox(*flags, **variables):
    """The process of `syncpay sandbox`, with its `url` and a client `http`."""
    command, env = [f"{BIN}/syncpay", "sandbox", "--port=0", *flags], ENVIRONMENT | variables
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as process:
        try:
            process.url = process.stdout.readline().strip()
            options = {"trust_env": False, "timeout": 120, "verify": False}
            with PatientClient(base_url=process.url, **options) as process.http:
                yield process
        finally:
            process.terminate()


def free_address():
    return f"127.0.0.1:{reserve_port()}"


def swift_program(source, directory):
    """Compiles as another package, and links with the objects of `syncpay` and `SyncpayKit`."""
    (directory / "main.swift").write_text(source)
    listed = shlex.split(Path(f"{BIN}/syncpay.product/Objects.LinkFileList").read_text())
    objects = [path for path in listed if "/syncpay.build/" not in path]
    kit = ROOT.glob("Sources/Client/SyncpayKit/*.swift")
    objects += [f"{BIN}/SyncpayKit.build/{path.name}.o" for path in kit]
    (directory / "objects").write_text("\n".join(map(shlex.quote, objects)))
    built = sorted({path.removeprefix(BIN + "/").split("/")[0] for path in objects})
    maps = [f"{BIN}/{name}/module.modulemap" for name in built]
    maps = [path for path in maps if os.path.exists(path)]
    maps += ROOT.glob("Sources/Base/C*/**/module.modulemap")
    for name in (name.removesuffix(".build") for name in built):
        maps += Path(BIN).parents[1].glob(f"checkouts/*/Sources/{name}/include/module.modulemap")
    options = [word for path in maps for word in ("-Xcc", f"-fmodule-map-file={path}")]
    run(
        "swiftc", "main.swift", "-swift-version", "6", "-package-name", "other", "-o", "program",
        "-I", f"{BIN}/Modules", *options, "@objects", "-static-stdlib", "-llz4", "-lstdc++",
        "-use-ld=lld", cwd=directory,
    )  # fmt: skip
    return directory / "program"


def certificate(directory):
    """The files of a certificate for 127.0.0.1 that is its own authority, and of its key."""
    files = f"{directory}/tls.crt", f"{directory}/tls.key"
    run(
        "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
        "-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2",
        "-out", files[0], "-keyout", files[1],
    )  # fmt: skip
    return files


@functools.cache
def system_tls():
    """Loading the authorities costs far more than a request, so clients that poll share them."""
    return ssl.create_default_context()


class PatientClient(httpx.Client):
    """Repeats a read while the node's index catches up, as the client libraries do.

    The index has a low priority, and a node waits only three seconds for it. On a busy host that is
    too short, above all after a restore.
    """

    def get(self, *arguments, **options):
        def response():
            found = httpx.Client.get(self, *arguments, **options)
            return (found.status_code != 503 or '"index_building"' not in found.text) and found

        return eventually(response, seconds=120)


# The commands that run a module on the other runtimes of JavaScript. They download nothing.
QUIET = "env", "DENO_NO_UPDATE_CHECK=1", "DO_NOT_TRACK=1", "NO_COLOR=1"
DENO, BUN = ((*QUIET, f"{ROOT}/.build/runtimes/bin/{name}") for name in ("deno", "bun"))
DENO_OPTIONS = "-A", "--no-check", "--cached-only", "--node-modules-dir=manual"
RUNTIMES = {"deno": (*DENO, "run", *DENO_OPTIONS), "bun": (*BUN, "--no-install")}


class Cluster:
    # Most tests pay from accounts that they never open.
    rules = ("cluster.first_rules=lenient",)

    def __init__(self, directory, count, settings, ca):
        self.directory, self.count, self.settings, self.ca = directory, count, settings, ca
        self.ports = [reserve_port() for _ in range(2 * count)]
        scheme = "https" if ca else "http"
        self.urls = [f"{scheme}://127.0.0.1:{port}" for port in self.ports[:count]]
        # The process of each node, and its environment.
        self.processes, self.variables = {}, {}
        self.links = None

    def start(self, n, program="syncpayd", *flags):
        peers = ",".join(f"{m + 1}=127.0.0.1:{p}" for m, p in enumerate(self.ports[self.count :]))
        peers = self.links.members(n) if self.links else peers
        settings = [
            f"node.id={n + 1}", f"node.data_directory={self.directory}/node{n}",
            f"cluster.members={peers}", f"http.port={self.ports[n]}", *self.rules,
            *(setting.replace("{n}", str(n)) for setting in self.settings),
        ]  # fmt: skip
        log = f"{self.directory}/node{n}.log"
        variables = self.variables.get(n, {})
        self.processes[n] = NodeProcess([f"{BIN}/{program}", *flags], settings, log, variables)

    def http(self, n=0, key=None):
        headers = {"Authorization": f"Bearer {key}"} if key else {}
        options = {"trust_env": False, "timeout": 300, "verify": system_tls()}
        return PatientClient(base_url=self.urls[n], headers=headers, **options)

    def kill(self, n):
        self.processes[n].end()

    def restart(self, n=0):
        self.kill(n)
        self.start(n)
        eventually(lambda: self.is_ready(self.urls[n]))

    def said(self, n=0):
        return (self.directory / f"node{n}.log").read_text()

    def files(self, folder, n=0):
        found = (self.directory / f"node{n}" / folder).glob("*")
        return sorted(path for path in found if path.suffix != ".partial")

    def ask(self, path, n=0, waits=True):
        """The response; None while the node does not listen. `waits`: for the node's index."""
        with contextlib.suppress(httpx.TransportError), self.http(n) as http:
            return http.get(path) if waits else http.request("GET", path)

    def metric(self, name, n=0):
        found = re.search(rf"^syncpay_{name} (\S+)", self.ask("/metrics", n).text, re.MULTILINE)
        return found and float(found[1])

    def doctor(self, *nodes):
        """Its exit status, and its findings as one text."""
        words = [f"--node={url}" for url in nodes or self.urls]
        command = [f"{BIN}/syncpay", "doctor", "--format=json", *words]
        done = subprocess.run(command, check=False, capture_output=True, text=True, env=ENVIRONMENT)
        return done.returncode, done.stdout

    def fill(self, count):
        """Makes about so many segments of 64 KiB."""
        with self.http() as http:
            for _ in range(count):
                notes = (os.urandom(60).hex() for _ in range(400))
                operate(http, [payment("bank", "shop", reference=note) for note in notes])

    def settle(self):
        """Waits until no node will read its present sealed segments by itself.

        A node's index reads each event once. Damage that it meets is repaired at once.
        """

        def end(n):
            return self.ask("/status", n).json()["last_sequence"]

        last = max(map(end, range(self.count)))
        for n in range(self.count):
            eventually(lambda n=n: end(n) >= last and self.metric("index_lag_events", n) == 0)

    def damage(self):
        """Adds segments, and damages four on the first node and one on each other node.

        Returns the first node's files with their right bytes.
        """
        known = len(self.files("log"))
        self.fill(9)
        self.settle()
        paths = [self.files("log", n)[known : known + 6] for n in range(self.count)]
        for n, own in enumerate(paths):
            sealed = re.compile(f"first={int(own[-1].stem)} .* segment sealed")
            eventually(lambda n=n, sealed=sealed: sealed.search(self.said(n)))
        whole = {path: path.read_bytes() for path in [paths[0][0], *paths[0][3:]]}
        for n, own in enumerate(paths):
            flip(own[n])
        for path, share in zip(paths[0][3:], [0, 0.5, 0.999], strict=True):
            os.truncate(path, int(len(whole[path]) * share))
        return whole

    def assert_reported(self, whole, output):
        """Checks that a backup has named what `damage` did, and that the node repairs it."""
        for path in whole:
            assert f"{self.urls[0]} has no intact copy of {path.name}" in output
        eventually(lambda: all(path.read_bytes() == bytes for path, bytes in whole.items()))

    def flood(self, count):
        """Makes so many lists of 8,000 payments."""
        with self.http() as http:
            body = {"json": [{"sender": "bank", "receiver": "shop", "amount": 1}] * 8000}
            for _ in range(count):
                key = {"Idempotency-Key": new_id()}
                assert http.post("/v1/payments", headers=key, **body).is_success

    def back_up(self):
        (self.directory / "policy").write_text(self.http().get("/v1/trust-policy").text)
        run(f"{BIN}/syncpay", "backup", self.directory / "backup", "--node", self.urls[0])

    def replace(self, restores):
        """Loses the only node, and starts one at its address: from the backup, or a new one."""
        self.kill(0)
        shutil.rmtree(self.directory / "node0")
        if restores:
            words = "restore", "backup", "--data=node0", "--number=1", "--policy=policy"
            run(f"{BIN}/syncpay", *words, cwd=self.directory)
        self.start(0, "syncpayd", *["--vouch-for-log"] * restores)
        eventually(lambda: self.is_ready(self.urls[0]))

    def pay(self, *ids, receiver="shop", key=None):
        with self.http(key=key) as http:
            return operate(http, [payment("bank", receiver, transaction_id=id) for id in ids])

    def is_ready(self, url):
        tls = ssl.create_default_context(cafile=self.ca) if self.ca else system_tls()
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

    def start(count=3, *settings, ca=None, directory=None, lenient=True):
        directory = directory or tmp_path / f"cluster{len(clusters)}"
        directory.mkdir(exist_ok=True)
        clusters.append(cluster := Cluster(directory, count, settings, ca))
        if not lenient:
            cluster.rules = ()
        for n in range(count):
            cluster.start(n)
        eventually(lambda: all(map(cluster.is_ready, cluster.urls)))
        return cluster

    yield start
    for cluster in clusters:
        for n in cluster.processes:
            cluster.kill(n)


@pytest.fixture
def outer():
    """Moves the test into a network of its own, and gives an address there that is not loopback."""
    libc, network, address = ctypes.CDLL(None, use_errno=True), 0x40000000, "198.18.0.1"
    with open("/proc/thread-self/ns/net") as before:
        if libc.unshare(network):
            pytest.skip(f"no network namespaces here: {os.strerror(ctypes.get_errno())}")
        try:
            script = (
                f"PATH=$PATH:/usr/sbin:/sbin; ip link set lo up; ip address add {address} dev lo"
            )
            run("sh", "-ec", script)
            yield address
        finally:
            assert libc.setns(before.fileno(), network) == 0


@contextlib.contextmanager
def recording(host, talk=lambda connection: connection.recv(4096)):
    """A server that lists what `talk` returns for each connection. Gives its address and list."""
    server, seen = socket.create_server((host, 0)), []

    def serve():
        with contextlib.suppress(OSError):
            while True:
                with server.accept()[0] as connection, contextlib.suppress(OSError):
                    seen.append(talk(connection))

    threading.Thread(target=serve, daemon=True).start()
    with server:
        yield f"{host}:{server.getsockname()[1]}", seen
        server.shutdown(socket.SHUT_RDWR)


@pytest.fixture
def database():
    with importlib.import_module("servers").postgres() as server:
        yield server


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """A store with the interface of S3: MinIO, or the one that SYNCPAY_STORE names."""
    kind = os.environ.get("SYNCPAY_STORE", "minio")
    made = importlib.import_module("stores").Store(kind, tmp_path_factory.mktemp("store"))
    yield made
    made.kill()


@pytest.fixture(scope="session")
def packages(tmp_path_factory):
    """The directory with all packages. SYNCPAY_PACKAGES may name one, since they take minutes."""
    if given := os.environ.get("SYNCPAY_PACKAGES"):
        return Path(given)
    directory = tmp_path_factory.mktemp("packages")
    print(run(ROOT / "tools/package.sh", directory, env=os.environ))
    return directory


@pytest.fixture(scope="session")
def client_packages(tmp_path_factory):
    """The directory with the clients' packages."""
    directory = tmp_path_factory.mktemp("packages")
    run(ROOT / "tools/package_clients.sh", directory)
    return directory


@pytest.fixture(scope="session")
def node_project(client_packages, tmp_path_factory):
    """A directory with the TypeScript client's package, and the programs that test it."""
    directory = tmp_path_factory.mktemp("node")
    [package] = client_packages.glob("*node*.tgz")
    run("npm", "install", "--prefix=.", package, cwd=directory, env=ENVIRONMENT | OFFLINE)
    for path in ROOT.glob("Tests/Applications/drivers/*.mjs"):
        shutil.copy(path, directory)
    return directory


@pytest.fixture(scope="session")
def driver(request, tmp_path_factory):
    """Gives the command of a client's driver; see test_clients.py."""

    @functools.cache
    def driver(client):
        if client == "typescript":
            return ["node", request.getfixturevalue("node_project") / "driver.mjs"]
        if client in RUNTIMES:
            return [*RUNTIMES[client], request.getfixturevalue("node_project") / "driver.mjs"]
        if client == "go":
            program = tmp_path_factory.mktemp("driver") / "driver"
            run("go", "build", "-o", program, cwd=HERE / "drivers/go")
            return [program]
        if client == "swift":
            source = (HERE / "drivers/driver.swift").read_text()
            return [swift_program(source, tmp_path_factory.mktemp("driver"))]
        if client in ("pay", "file"):
            return [sys.executable, HERE / "drivers/command.py", client]
        kind = "blocking" if client == "python" else "asyncio"
        return [sys.executable, HERE / "drivers/driver.py", kind]

    return driver


def started(command, seconds, world, stack, **variables):
    """Starts a driver. Returns the function that sends it a line, and returns its answer."""
    environment = os.environ | {"PYTHONPATH": f"{HERE}:{ROOT}/tools/checks:{ROOT}/tools/python"}
    environment |= variables
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    words = *command, str(seconds), *world.urls
    process = stack.enter_context(subprocess.Popen(words, text=True, env=environment, **pipes))
    stack.callback(process.kill)

    def ask(line):
        print(line, file=process.stdin, flush=True)
        return process.stdout.readline()

    ask.pid = process.pid
    return ask


class Guarded:
    """A cluster that demands keys."""

    def __init__(self, cluster, path):
        self.cluster, self.socket, self.keys = cluster, path, {}

    def admin(self, *words):
        return run(f"{BIN}/syncpay", *words, "--node", f"unix:{self.socket}")

    def client(self, name, *rules):
        self.admin("access", "set", name, *rules)
        self.keys[name] = self.admin("keys", "create", name).split()[0]
        return self.cluster.http(key=self.keys[name])


@pytest.fixture
def guarded(start):
    # The path of a socket has at most 107 bytes.
    with tempfile.TemporaryDirectory() as home:

        def guarded(count=1, *more, mode="required", **options):
            own = f"http.authentication={mode}", f"admin.socket={home}/{{n}}"
            cluster = start(count, *own, *more, **options)
            return Guarded(cluster, f"{home}/0")

        yield guarded


@pytest.fixture
def relay(tmp_path):
    """Starts relays, and ends them after the test. `said()` is what one has written."""
    started = []

    def relay(*arguments, **variables):
        path = tmp_path / f"relay{len(started)}.log"
        environment = ENVIRONMENT | {"SYNCPAY_WEBHOOK_SECRET": " ".join(SECRETS)} | variables
        with open(path, "w") as log:
            command = [f"{BIN}/syncpay", "relay", *arguments]
            started.append(subprocess.Popen(command, cwd=tmp_path, env=environment, stderr=log))
        started[-1].said = path.read_text
        return started[-1]

    def once(*arguments, status=0, **variables):
        process = relay(*arguments, "--once", **variables)
        assert process.wait(60) == status, process.said()
        return process.said()

    relay.once = once
    yield relay
    for process in started:
        process.kill()
        process.wait()


def payment(sender, receiver, amount="1", **more):
    return {"type": "payment", "sender": sender, "receiver": receiver, "amount": amount, **more}


def group(*members, **more):
    return {"type": "group", "operations": list(members), **more}


def new_id():
    """An id of the form that nodes and clients generate."""
    bits = time.time_ns() // 10**6 << 80 | int.from_bytes(os.urandom(10))
    letters = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
    return "txn_" + "".join(letters[bits >> shift & 31] for shift in range(125, -1, -5))


def named(operation):
    """The operation with an id: its own, or a new one."""
    if not isinstance(operation, dict) or "transaction_id" in operation:
        return operation
    return operation | {"transaction_id": new_id()}


def operate(http, operations, query=""):
    """The answers to a list. Operations without an id get a new one."""
    operations = list(map(named, operations))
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
