"""Concurrent callers in Python: callers.py LIBRARY KIND CALLERS SECONDS URL...

KIND is `payment` or `balance`. After a warm-up of a quarter of the time, it prints one line of
JSON: the latency of each call in microseconds, and the seconds of real time and of processor time.
"""

import asyncio
import json
import random
import sys
import time
import uuid
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import asyncpg
import psycopg_pool
import syncpay

PAY = "select pay(%s, %s, %s, 150, 'Order 2026-10000000')"
READ = "select * from accounts where name = %s"
# The most connections of a pool for PostgreSQL.
POOL_SIZE = 32

LIBRARY, KIND, *_SIZES = sys.argv[1:5]
CALLERS, SECONDS, URLS = int(_SIZES[0]), float(_SIZES[1]), sys.argv[5:]


def wallets() -> tuple[str, str]:
    """Two different ones of 1,000 accounts."""
    one = random.randrange(1000)
    return f"customers/{one}/wallet", f"customers/{(one + random.randrange(1, 1000)) % 1000}/wallet"


def with_client(client: syncpay.Client | syncpay.AsyncClient) -> Callable[[], Any]:
    if KIND == "balance":
        return lambda: client.account(wallets()[0], "USD")
    return lambda: client.send(syncpay.payment(*wallets(), "1.50", reference="Order 2026-10000000"))


def query() -> tuple[str, tuple[str, ...]]:
    return (READ, wallets()[:1]) if KIND == "balance" else (PAY, (str(uuid.uuid4()), *wallets()))


def with_psycopg() -> Callable[[], object]:
    size = min(CALLERS, POOL_SIZE)
    pool = psycopg_pool.ConnectionPool(URLS[0], min_size=size, kwargs={"autocommit": True})
    pool.wait()

    def call() -> object:
        with pool.connection() as connection:
            return connection.execute(*query()).fetchone()

    return call


async def with_asyncpg() -> Callable[[], Awaitable[object]]:
    size = min(CALLERS, POOL_SIZE)
    pool = await asyncpg.create_pool(URLS[0], min_size=size, max_size=size, ssl=False)
    texts = {PAY: PAY % ("$1", "$2", "$3"), READ: READ % "$1"}

    async def call() -> object:
        text, values = query()
        return await pool.fetchrow(texts[text], *values)

    return call


class Period:
    """The calls that begin within some seconds."""

    def __init__(self, seconds: float) -> None:
        self.microseconds: list[int] = []
        self.began = time.monotonic()
        self.used = time.process_time()
        self.end = self.began + seconds

    def note(self, start: float, result: object) -> None:
        if result is None:
            raise LookupError("an account is missing")
        self.microseconds.append(int((time.monotonic() - start) * 1e6))

    def report(self) -> str:
        seconds, used = time.monotonic() - self.began, time.process_time() - self.used
        return json.dumps({"microseconds": self.microseconds, "seconds": seconds, "used": used})


def in_threads() -> str:
    call = with_psycopg() if LIBRARY == "psycopg" else with_client(syncpay.Client(URLS))

    def repeat(period: Period) -> None:
        while (start := time.monotonic()) < period.end:
            period.note(start, call())

    with ThreadPoolExecutor(CALLERS) as threads:
        for seconds in SECONDS / 4, SECONDS:
            list(threads.map(repeat, [period := Period(seconds)] * CALLERS))
        return period.report()


async def in_tasks() -> str:
    call = await with_asyncpg() if LIBRARY == "asyncpg" else with_client(syncpay.AsyncClient(URLS))

    async def repeat(period: Period) -> None:
        while (start := time.monotonic()) < period.end:
            period.note(start, await call())

    for seconds in SECONDS / 4, SECONDS:
        await asyncio.gather(*map(repeat, [period := Period(seconds)] * CALLERS))
    return period.report()


print(in_threads() if LIBRARY in ("threads", "psycopg") else asyncio.run(in_tasks()))
