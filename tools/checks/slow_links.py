"""Links between nodes on loopback whose delay can be set. They lose nothing."""

import contextlib
import itertools
import queue
import socket
import threading
import time
from collections.abc import Sequence
from typing import Self


class SlowLinks:
    """Each node reaches each other one through a listener of its own. Nodes count from 0."""

    def __init__(self, peer_ports: Sequence[int]) -> None:
        self._ports = peer_ports
        self._delays: dict[int, float] = {}
        self._listeners = {
            pair: socket.create_server(("127.0.0.1", 0))
            for pair in itertools.permutations(range(len(peer_ports)), 2)
        }
        for pair in self._listeners:
            threading.Thread(target=self._accept, args=pair, daemon=True).start()

    def members(self, node: int) -> str:
        """The setting `cluster.members` for this node."""
        ports = [
            port if other == node else self._listeners[node, other].getsockname()[1]
            for other, port in enumerate(self._ports)
        ]
        return ",".join(f"{number}=127.0.0.1:{port}" for number, port in enumerate(ports, 1))

    def set_delay(self, node: int, seconds: float) -> None:
        """Sets the delay of all links of a node, in each direction."""
        self._delays[node] = seconds

    def grow_delay(self, node: int, seconds: float) -> None:
        """Raises the delay by half a second each second, so that the links are never silent."""
        for step in range(1, round(seconds * 20) + 1):
            self.set_delay(node, step / 20)
            time.sleep(0.1)

    def _accept(self, one: int, other: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                near = self._listeners[one, other].accept()[0]
                threading.Thread(target=self._join, args=(near, one, other), daemon=True).start()

    def _join(self, near: socket.socket, one: int, other: int) -> None:
        address = "127.0.0.1", self._ports[other]
        with near, contextlib.suppress(OSError), socket.create_connection(address) as far:
            back = threading.Thread(target=self._carry, args=(far, near, one, other), daemon=True)
            back.start()
            self._carry(near, far, one, other)
            back.join()

    def _carry(self, source: socket.socket, target: socket.socket, *ends: int) -> None:
        pieces: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

        def read() -> None:
            with contextlib.suppress(OSError):
                while data := source.recv(1 << 16):
                    delay = max(self._delays.get(end, 0) for end in ends)
                    pieces.put((time.monotonic() + delay, data))
            pieces.put((0, b""))

        threading.Thread(target=read, daemon=True).start()
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for due, data in iter(pieces.get, (0, b"")):
                time.sleep(max(due - time.monotonic(), 0))
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for listener in self._listeners.values():
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()
