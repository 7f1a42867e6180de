"""Runs an ordinary node for a test whose settings a sandbox does not accept."""

import contextlib
import os
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from .control import FAILURES, START_SECONDS, request
from .programs import find_program

GUARD = 'exec >/dev/null 2>&1; read -r _; kill -9 "$1"; command -p rm -rf "$2"'


def setting_flags(settings: Mapping[str, object]) -> list[str]:
    texts = {k: str(v).lower() if isinstance(v, bool) else v for k, v in settings.items()}
    return [f"--set={k}={v}" for k, v in texts.items()]


@contextlib.contextmanager
def plain_node(strict: bool, settings: Mapping[str, object]) -> Iterator[str]:
    """Runs one node with an empty ledger, yields its URL, and removes it afterwards."""
    # The variables of an application's real cluster must not reach this one.
    variables = {k: v for k, v in os.environ.items() if not k.startswith("SYNCPAY_")}
    with tempfile.TemporaryDirectory(prefix="syncpay-") as home, contextlib.ExitStack() as stack:
        rules = {"cluster.first_rules": "strict" if strict else "lenient"}
        yield _start(Path(home), {**rules, **settings}, variables, stack)


def _start(
    home: Path,
    settings: Mapping[str, object],
    variables: dict[str, str],
    stack: contextlib.ExitStack,
) -> str:
    log = home / "log"
    # Another process may take a port between its choice and its use.
    for attempt in range(5):
        with socket.create_server(("127.0.0.1", 0)) as one, socket.socket() as other:
            other.bind(("127.0.0.1", 0))
            port, peer = one.getsockname()[1], other.getsockname()[1]
        own = {
            "node.id": 1, "node.data_directory": home / f"data{attempt}", "http.port": port,
            "cluster.members": f"1=127.0.0.1:{peer}", "cluster.name": home.name, **settings,
        }  # fmt: skip
        command = [find_program("syncpayd"), *setting_flags(own)]
        with log.open("w") as output:
            node = subprocess.Popen(command, env=variables, cwd=home, stdout=output, stderr=output)
        stack.enter_context(node)
        stack.callback(node.kill)
        # Its input ends if this process is killed.
        words = ["/bin/sh", "-c", GUARD, "-", str(node.pid), str(home)]
        guard = subprocess.Popen(words, stdin=subprocess.PIPE, start_new_session=True)
        stack.enter_context(guard)
        stack.callback(guard.kill)
        url = f"{'https' if own.get('http.certificate') else 'http'}://127.0.0.1:{own['http.port']}"
        if _becomes_ready(node, url, str(own["cluster.name"])):
            return url
        if "in use" not in log.read_text():
            break
    raise RuntimeError("the node has not started:\n" + log.read_text()[-2000:])


def _becomes_ready(node: "subprocess.Popen[bytes]", url: str, name: str) -> bool:
    deadline = time.monotonic() + START_SECONDS
    while node.poll() is None and time.monotonic() < deadline:
        with contextlib.suppress(*FAILURES):
            if request(url, "/readyz", is_trusted=True)[0] == 200:
                # The name shows that no other node has taken the port, unless a key is needed.
                status, metrics = request(url, "/metrics", is_trusted=True)
                if status == 401 or name in metrics:
                    return True
        time.sleep(0.01)
    return False
