"""Drives the Python clients for test_clients.py, which describes the lines."""

import asyncio
import sys

import syncpay as s
from conftest import Awaited


def word(value):
    if isinstance(value, s.Event):
        return "again" if value.is_duplicate else "applied"
    if isinstance(value, s.Rejected | s.Refused):
        return f"{type(value).__name__.lower()}:{value.code}"
    return {s.InDoubt: "in_doubt", s.Unavailable: "unavailable"}[type(value)]


kind, timeout, *urls = sys.argv[1:]
client = (s.Client if kind == "blocking" else Awaited)(urls, timeout=float(timeout))
for line in sys.stdin:
    command, *words = line.split()
    try:
        if command == "send":
            fields = (one.split(",") for one in words)
            payments = [
                s.payment(sender, "shop", amount, reference="x" * int(length)).with_id(id)
                for id, sender, amount, length in fields
            ]
            answer = map(word, client.send_all(payments))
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
