"""Bounds the connections of the client for asyncio, whose callers can be thousands of tasks."""

import asyncio
import time
from collections.abc import Awaitable, Callable

from .attempts import Reply, Request

# The most reads that are under way to one node, and the most writes.
CONNECTION_COUNT = 64


class Lane:
    """The attempts of one kind to one node. Those beyond the limit wait for their turn."""

    def __init__(self) -> None:
        self._slots = asyncio.Semaphore(CONNECTION_COUNT)
        # When an attempt has last ended with a response, and when one has ended without.
        self._answered = 0.0
        self._failed = 0.0

    async def run(self, request: Request, attempt: Callable[[Request], Awaitable[Reply]]) -> Reply:
        began = time.monotonic()
        if not self._slots.locked():
            await self._slots.acquire()
        else:
            try:
                async with asyncio.timeout(request.deadline - began):
                    await self._slots.acquire()
            except TimeoutError:
                return Reply(cause="no free connection in time")
        try:
            # Otherwise each waiting attempt would find out for itself that a node is frozen.
            if self._failed > began > self._answered:
                return Reply(cause="earlier requests have got no response")
            reply = await attempt(request)
            if reply.http_status:
                self._answered = time.monotonic()
            else:
                self._failed = time.monotonic()
            return reply
        finally:
            self._slots.release()
