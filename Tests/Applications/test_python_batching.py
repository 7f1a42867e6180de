"""Shared requests in Python: threads, interruptions, forks, contexts and closing."""

import asyncio
import contextvars
import multiprocessing
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import gateway as g
import pytest
import syncpay as s
from conftest import eventually
from test_batching import Gateways


@pytest.fixture
def world(start, monkeypatch):
    """A node behind a gateway that holds the requests with an id `held…` until `release` is set."""
    # Calls wait until a request returns, and a request that is held is not sent again.
    monkeypatch.setattr("syncpay.batching.WAIT_SECONDS", 600)
    monkeypatch.setattr("syncpay.batchers.WAIT_SECONDS", 600)
    monkeypatch.setattr("syncpay.nodes.TRY_SECONDS", 600)
    with ExitStack() as stack:
        gateways = Gateways(stack, 1)
        gateways.put_before(start(1))
        gateways.release = threading.Event()
        gateways.threads = stack.enter_context(ThreadPoolExecutor(20))
        stack.callback(gateways.release.set)

        def choose(ids):
            if ids[0].startswith("held"):
                gateways.release.wait()
            return g.passed

        gateways.choose = choose
        yield gateways


def payment(id):
    return s.payment("ann", "shop", 1).with_id(id)


def occupy(world, client):
    """Starts the two requests behind which further calls wait."""
    held = [world.threads.submit(client.send, payment(f"held{n}")) for n in range(2)]
    eventually(lambda: len(world.requests) == 2)
    return held


def waiting_count(client):
    batch = client._batcher._own_queue()[0].waiting
    return len(batch.present) if batch else 0


@pytest.mark.parametrize("is_sent", [False, True])
def test_a_keyboard_interrupt_changes_no_other_call(is_sent, world):
    others, interrupted = [], threading.Event()

    def interrupt():
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
        interrupted.wait()

    def direct():
        # The main thread is the first in the batch.
        eventually(lambda: waiting_count(client) == 1)
        others.extend(world.threads.submit(client.send, payment(f"p{n}")) for n in range(5))
        eventually(lambda: waiting_count(client) == 6)
        if is_sent:
            world.choose = lambda _: interrupt() or g.passed
        else:
            interrupt()
        world.release.set()

    earlier = signal.signal(signal.SIGINT, signal.default_int_handler)
    with s.Client(world.urls, timeout=600) as client:
        occupy(world, client)
        directing = world.threads.submit(direct)
        try:
            with pytest.raises(KeyboardInterrupt):
                client.send(payment("main"))
        finally:
            signal.signal(signal.SIGINT, earlier)
            interrupted.set()
        directing.result()
        assert [other.result().is_duplicate for other in others] == [False] * 5
        assert bool(client.operation("main")) == is_sent
    assert [len(ids) for ids in world.requests] == [1, 1, 5 + is_sent]


def test_a_forked_child_starts_with_an_empty_queue(world):
    context = multiprocessing.get_context("fork")
    with s.Client(world.urls, timeout=600) as client:
        occupy(world, client)
        waiting = world.threads.submit(client.send, payment("parent"))
        eventually(lambda: waiting_count(client) == 1)
        child = context.Process(target=client.send, args=[payment("child")], daemon=True)
        child.start()
        child.join(120)
        assert child.exitcode == 0 and world.requests[2:] == [["child"]]
        world.release.set()
        assert not waiting.result().is_duplicate


def test_closing_ends_the_waiting_threads(world):
    with s.Client(world.urls, timeout=600) as client:
        held = occupy(world, client)
        waiting = [world.threads.submit(client.send, payment(f"p{n}")) for n in range(5)]
        eventually(lambda: waiting_count(client) == 5)
    errors = [type(call.exception(120)) for call in held + waiting]
    assert errors == [s.InDoubt] * 2 + [s.Unavailable] * 5 and len(world.requests) == 2


def test_closing_ends_the_waiting_tasks(world):
    async def errors():
        async with s.AsyncClient(world.urls, timeout=600) as client:
            # Two go alone, a hundred fill a batch, and the rest waits.
            ids = [f"held{n}" for n in range(105)]
            calls = [asyncio.create_task(client.send(payment(id))) for id in ids]
            await asyncio.to_thread(eventually, lambda: len(world.requests) == 3)
        ended = await asyncio.gather(*calls, return_exceptions=True)
        assert len(asyncio.all_tasks()) == 1
        return list(map(type, ended))

    assert asyncio.run(errors()) == [s.InDoubt] * 102 + [s.Unavailable] * 3


def test_a_shared_request_sees_no_callers_context(world):
    user, seen = contextvars.ContextVar("user", default="nobody"), []

    async def pay(client, name):
        user.set(name)
        await client.send(payment(name))

    async def pay_all():
        options = {"key": lambda: seen.append(user.get()), "batching": True, "timeout": 600}
        async with s.AsyncClient(world.urls, **options) as client:
            await asyncio.gather(*(pay(client, name) for name in "abcde"))

    asyncio.run(pay_all())
    assert set(seen) == {"a", "b", "nobody"}
