"""A sandbox for a test: an empty ledger, with a clock that the test can move."""

import contextlib
import errno
import json
import os
import socket
import subprocess
import tempfile
import threading
from collections.abc import Iterator, Mapping
from datetime import date, datetime, timedelta
from time import monotonic, sleep
from typing import Any
from urllib.parse import urlsplit

from .control import FAILURES, request
from .plain_node import plain_node, setting_flags
from .programs import find_program

TURN_SECONDS = 600
# With settings that begin like this, a test gets an ordinary node, whose clock cannot be moved.
PLAIN_NODE_SETTINGS = (
    "node.id", "node.data_directory", "archive.", "cluster.members", "cluster.join",
    "cluster.may_found", "peer.", "time.",
)  # fmt: skip

# The sandboxes that this process has started, each with its administration socket if it has one.
_started: dict[str, str | None] = {}
# The process and the thread that hold each lock of a running sandbox, by its port.
_holders: dict[int, tuple[int, int]] = {}


def sandbox_key(url: str) -> str | None:
    """Returns SYNCPAY_SANDBOX_KEY, unless this process has started the sandbox itself."""
    return None if url in _started else os.environ.get("SYNCPAY_SANDBOX_KEY") or None


class Clock:
    """The clock of the sandbox at `url`. `key` is an API key with the role `policy`."""

    def __init__(self, url: str, *, key: str | None = None) -> None:
        self._url, self._key = url, key or sandbox_key(url)

    def now(self) -> datetime:
        """Returns the sandbox's time, which keeps running between requests."""
        return self.advance(0)

    def advance(self, duration: timedelta | float) -> datetime:
        """Moves the time forward by a timedelta or by seconds, and returns the new time.

        All holds that are due have expired when it returns.
        """
        seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
        return self._move({"advance_seconds": seconds})

    def advance_to(self, time: datetime | date | str) -> datetime:
        """Moves the time forward to `time`. Without a time zone, it is in UTC."""
        return self._move({"time": _text(time)})

    def _move(self, body: Mapping[str, object]) -> datetime:
        return datetime.fromisoformat(_post(self._url, "sandbox/clock", body, self._key)["time"])


class Sandbox(Clock):
    """The clock, the rules and the reset of the sandbox at `url`."""

    def set_rule(self, name: str, value: str | int) -> None:
        """Sets a rule of the cluster, such as `clock.policy`, until the next reset."""
        _post(self._url, "policy", {"key": name, "value": str(value)}, self._key)

    def reset(
        self,
        *,
        keep_identity: bool = False,
        strict: bool | None = None,
        time: datetime | date | str | None = None,
    ) -> None:
        """Empties the ledger. By default it gets the rules and the time of the sandbox's start.

        With `keep_identity`, it keeps its id and its API keys, so that running clients continue to
        work. That is always so if this object has a key.
        """
        body: dict[str, object] = {"keep_identity": True} if keep_identity or self._key else {}
        body |= {} if strict is None else {"strict": bool(strict)}
        body |= {"time": _text(time)} if time else {}
        _post(self._url, "sandbox/reset", body, self._key)


@contextlib.contextmanager
def fresh_ledger(
    *,
    strict: bool = True,
    settings: Mapping[str, object] | None = None,
    time: datetime | date | str | None = None,
    url: str | None = None,
    key: str | None = None,
    keep_identity: bool = False,
) -> Iterator[str]:
    """Runs a sandbox with an empty ledger on loopback, yields its URL, and removes it afterwards.

    With `strict`, only accounts that were opened exist, and none is overdrawn without a floor.
    Otherwise the ledger has the lenient rules.
    `settings` are those of syncpayd, such as `{"payment.amount_max": 500}`, and `time` is the
    initial time. If `url` or SYNCPAY_SANDBOX_URL names a running sandbox, it is reset and used.
    `key` (or SYNCPAY_SANDBOX_KEY) and `keep_identity` are for that reset: see `Sandbox.reset`.
    """
    settings = dict(settings or {})
    if url := (url or os.environ.get("SYNCPAY_SANDBOX_URL", "")).rstrip("/"):
        if settings:
            raise ValueError("a running sandbox keeps its settings: pass them to syncpay sandbox")
        with _turn(url):
            Sandbox(url, key=key).reset(keep_identity=keep_identity, strict=bool(strict), time=time)
            yield url
    elif not time and _needs_plain_node(settings):
        with plain_node(strict, settings) as url:
            yield url
    else:
        flags = ["--strict" if strict else "--no-strict"]
        with _sandbox(flags + ([f"--time={_text(time)}"] if time else []), settings) as url:
            yield url


def _needs_plain_node(settings: Mapping[str, object]) -> bool:
    # A relative socket belongs in the node's temporary directory, and not in the test's.
    is_relative = not os.path.isabs(str(settings.get("admin.socket") or "/"))
    return is_relative or any(name.startswith(PLAIN_NODE_SETTINGS) for name in settings)


@contextlib.contextmanager
def _sandbox(flags: list[str], settings: dict[str, object]) -> Iterator[str]:
    command = [
        find_program("syncpay"), "sandbox", *flags, f"--port={settings.pop('http.port', 0)}",
        f"--bind={settings.pop('http.host', '') or '127.0.0.1'}", *setting_flags(settings),
    ]  # fmt: skip
    with (
        tempfile.TemporaryFile() as log,
        subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True) as process,
    ):
        url = ""
        try:
            if not (url := process.stdout.readline().strip() if process.stdout else ""):
                log.seek(0)
                reason = log.read()[-2000:].decode(errors="replace")
                raise RuntimeError(f"the node has not started:\n{reason}")
            _started[url] = str(settings.get("admin.socket", "")) or None
            yield url
        finally:
            _started.pop(url, None)
            process.terminate()


@contextlib.contextmanager
def _turn(url: str) -> Iterator[None]:
    """Waits until no other test on this machine uses the sandbox.

    The lock is the UDP port with the sandbox's port number, as in the Go and TypeScript clients.
    The kernel releases it if the process is killed.
    """
    port, deadline = max(urlsplit(url).port or 0, 1024), monotonic() + TURN_SECONDS
    holder = os.getpid(), threading.get_ident()
    if _holders.get(port) == holder:
        raise RuntimeError(f"this test already uses the sandbox at {url}, which has one ledger")
    with socket.socket(type=socket.SOCK_DGRAM) as lock:
        # A forked worker may outlive its test, and must not keep the lock.
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=lock.close)
        while True:
            try:
                lock.bind(("127.0.0.1", port))
                break
            except OSError as error:
                if error.errno != errno.EADDRINUSE or monotonic() > deadline:
                    raise RuntimeError(f"cannot lock {url} with UDP port {port}") from error
                sleep(0.01)
        _holders[port] = holder
        try:
            yield
        finally:
            del _holders[port]


def _text(time: datetime | date | str) -> str:
    return time if isinstance(time, str) else time.isoformat()


def _post(url: str, route: str, body: Mapping[str, object], key: str | None = None) -> Any:
    admin = None if key else _started.get(url)
    try:
        status, text = request(
            url, f"/v1/{route}", body, key=key, is_trusted=url in _started,
            socket_path=admin,
        )  # fmt: skip
    except FAILURES as error:
        raise RuntimeError(f"the sandbox at {url} does not respond: {error}") from error
    if status == 404:
        raise RuntimeError(f"{url} is not a sandbox")
    if status // 100 != 2:
        raise RuntimeError(f"the sandbox has refused the request: {text}")
    return json.loads(text)
