"""A node as a process, for all tests and checks in Python."""

import random
import signal
import socket
import subprocess
from collections import deque
from collections.abc import Iterable, Mapping
from pathlib import Path

# Below Linux's range for outgoing connections, so that none takes a port before its server does.
PORTS = range(11_000, 32_000)
RESERVED_COUNT_MAX = 256
_reservations: deque[socket.socket] = deque()


def reserve_port() -> int:
    """A TCP port of the loopback interface that no other test gets, also while its server is down.

    A socket stays bound to it without listening. That socket gets SO_REUSEADDR only after it is
    bound, so it admits a server with this option, but no other reservation (socket(7)).
    """
    for port in random.SystemRandom().sample(PORTS, 100):
        held = socket.socket()
        try:
            held.bind(("127.0.0.1", port))
        except OSError:
            held.close()
            continue
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        _reservations.append(held)
        if len(_reservations) > RESERVED_COUNT_MAX:
            _reservations.popleft().close()
        return port
    raise OSError("no port is free")


def flattened(sections: Mapping[str, Mapping[str, object]]) -> list[str]:
    """Settings as a configuration file has them, as `key=value`."""

    def text(value: object) -> str:
        if isinstance(value, list):
            return ",".join(value)
        return str(value).lower() if isinstance(value, bool) else str(value)

    return [
        f"{section}.{key}={text(value)}"
        for section, settings in sections.items()
        for key, value in settings.items()
    ]


class NodeProcess(subprocess.Popen[bytes]):
    """Runs `words` with settings as `key=value`, and appends its output to `log`."""

    def __init__(
        self,
        words: Iterable[str],
        settings: Iterable[str],
        log: str | Path,
        environment: Mapping[str, str] | None,
    ) -> None:
        command = [*words, *(f"--set={one}" for one in ("time.kernel=false", *settings))]
        with open(log, "ab") as output:
            # SIGXFSZ stays ignored, so that a limit of file sizes makes writes fail.
            super().__init__(
                command, stdout=output, stderr=output, env=environment, restore_signals=False
            )

    def end(self, number: int = signal.SIGKILL, seconds: float = 30) -> bool:
        """Sends a signal, and waits. Returns false if the node had to be killed after that."""
        self.send_signal(number)
        try:
            self.wait(seconds)
        except subprocess.TimeoutExpired:
            self.kill()
            self.wait()
            return False
        return True
