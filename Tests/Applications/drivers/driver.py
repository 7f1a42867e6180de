"""Drives the Python clients for test_clients.py, which describes the lines."""

import asyncio
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import syncpay as s
from conftest import Awaited


def word(value):
    if isinstance(value, s.Event):
        return "again" if value.is_duplicate else "applied"
    if isinstance(value, s.Rejected | s.Refused):
        return f"{type(value).__name__.lower()}:{value.code}"
    return {s.InDoubt: "in_doubt", s.Unavailable: "unavailable"}[type(value)]


def operation(id, sender, amount, length, *_):
    if sender == "-":
        return s.annotate(amount, {id: "x"}).with_id(id)
    return s.payment(sender, "shop", amount, reference="x" * int(length)).with_id(id)


def in_threads(calls):
    gate = threading.Barrier(len(calls))

    def call(fields):
        gate.wait()
        time.sleep(int(fields[4]) / 1000)
        try:
            return word(client.send(operation(*fields)))
        except s.SyncpayError as error:
            return word(error)

    with ThreadPoolExecutor(len(calls)) as threads:
        return list(threads.map(call, calls))


async def in_tasks(calls):
    async def call(fields):
        await asyncio.sleep(int(fields[4]) / 1000)
        try:
            async with asyncio.timeout(int(fields[5]) / 1000 or None):
                return word(await client.client.send(operation(*fields)))
        except s.SyncpayError as error:
            return word(error)
        except TimeoutError:
            return "cancelled"

    return await asyncio.gather(*map(call, calls))


async def other_tasks():
    return len(asyncio.all_tasks()) - 1


kind, timeout, *urls = sys.argv[1:]
key, options = os.environ.get("KEY", ""), os.environ.get("OPTIONS", "").split()
client = (s.Client if kind == "blocking" else Awaited)(
    urls,
    timeout=float(timeout),
    key=(lambda: key) if "key-function" in options else key,
    batching=True if "on" in options else False if "off" in options else None,
)
for line in sys.stdin:
    command, *words = line.split()
    try:
        if command == "send":
            answer = map(word, client.send_all([operation(*one.split(",")) for one in words]))
        elif command == "together":
            calls = [one.split(",") for one in words]
            answer = in_threads(calls) if kind == "blocking" else client.wait(in_tasks(calls))
        elif command == "close" and kind == "blocking":
            client.close()
            answer = [threading.active_count() - 1]
        elif command == "close":
            answer = [client.wait(other_tasks())]
            client.aclose()
        elif command == "hurry":
            paying = client.client.send(s.payment("ann", "shop", 1))
            try:
                answer = [word(client.wait(asyncio.wait_for(paying, 1)))]
            except TimeoutError:
                answer = ["in_doubt"]
        elif command == "movements":
            found = client.movements(*words)
            answer = [found.opening, len(found.movements), found.movements[-1].date, found.closing]
        elif command == "account":
            account = client.account(words[0])
            answer = [account.currency, account.sums.balance] if account else ["none"]
        elif command == "operation":
            event = client.operation(words[0])
            answer = [event.code if event else "none"]
        elif command in ("read", "follow"):
            events, answer = client.events(words[0], follow=command == "follow"), []
        else:
            event = next(events, None)
            answer = [event.transaction_id, event.type, event.position] if event else ["end"]
    except s.SyncpayError as error:
        answer = [word(error)]
    print(*answer, flush=True)
