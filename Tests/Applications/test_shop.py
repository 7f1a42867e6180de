"""The example shop of the guide "Beside your database", with a real PostgreSQL and real nodes."""

import itertools
import os
import random
import re
import signal
import subprocess
import sys
import textwrap
from decimal import Decimal

import pytest
import syncpay as s
from conftest import ENVIRONMENT, HERE, ROOT, eventually, run
from test_relay_targets import pooled

EXAMPLES = ROOT / "tools/python/examples"
GUIDE = (ROOT / "Sources/Manual/Guides/Database.md").read_text()
KILLED = -signal.SIGKILL
TOP_UP = 1000


class Shop:
    """The shop's commands. Ann has money, and Bob has none."""

    def __init__(self, cluster, database):
        self.cluster, self.database = cluster, database
        self.ids = (f"o{number}" for number in itertools.count())
        self.variables = ENVIRONMENT | {
            "PYTHONPATH": f"{EXAMPLES}:{ROOT}/tools/python",
            "SHOP_DATABASE": database.url,
            "SYNCPAY_NODES": ",".join(cluster.urls),
        }
        assert self.run("setup") == 0
        with self.ledger() as ledger:
            for name in "ann", "bob":
                ledger.send(s.open_account(name, "EUR", floor=0))
            ledger.send(s.payment("bank", "ann", TOP_UP, "EUR"))

    def ledger(self):
        return s.Client(self.cluster.urls, timeout=60)

    def start(self, *words, step=0, hold_seconds=600):
        command = [sys.executable, HERE / "drivers/killed_shop.py", str(step), *map(str, words)]
        return subprocess.Popen(command, env=self.variables | {"HOLD_SECONDS": str(hold_seconds)})

    def run(self, *words, **options):
        return self.start(*words, **options).wait(120)

    def said(self, command, status=0):
        return run(sys.executable, "-m", "shop", command, env=self.variables, status=status)

    def orders(self):
        return {row["order_id"]: row for row in self.database.rows("SELECT * FROM orders")}

    def wait_for_holds(self):
        with self.ledger() as ledger:
            eventually(lambda: not list(ledger.holds()))

    def drain(self):
        def is_drained():
            for worker in [self.start("work", "--once") for _ in range(2)]:
                worker.wait(120)
            return all(order["state"] != "pending" for order in self.orders().values())

        eventually(is_drained)

    def assert_agreement(self):
        """Compares both sides without the shop's own check, and then runs that too."""
        self.drain()
        self.wait_for_holds()
        paid = {id: one["amount"] for id, one in self.orders().items() if one["state"] == "paid"}
        with self.ledger() as ledger:
            moved = [
                (event.transaction_id.split("-")[1], event.amount)
                for event in ledger.events(prefix="shop", follow=False)
                if event.is_applied and event.type in ("payment", "capture")
            ]
            assert sorted(moved) == sorted(paid.items())
            assert ledger.account("ann", "EUR").available == TOP_UP - sum(paid.values())
        assert self.said("check") == ""


def disturb(shop, chance):
    """Sometimes restarts PostgreSQL or a node, as after a power failure."""
    if (number := chance.random()) < 0.06:
        shop.database.crash()
        shop.database.start()
    elif number < 0.15:
        n = chance.randrange(shop.cluster.count)
        shop.cluster.kill(n)
        shop.cluster.start(n)


def kill_at_every_step(shop, chance, prepare, *flags):
    """Runs the command that `prepare` returns, killed one step later each time, until it ends."""
    for step in itertools.count(1):
        words = prepare()
        process = shop.start(*flags, *words, step=step, hold_seconds=2)
        disturb(shop, chance)
        status = process.wait(120)
        if status == 0:
            return step
        assert status in (KILLED, 75), (words, step)
        # Some customers press the button again, and the others leave.
        if words[0] in ("order", "checkout") and chance.random() < 0.5:
            assert shop.run(*flags, *words, hold_seconds=2) in (0, 1, 75)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [int(os.environ.get("SYNCPAY_OUTBOX_SEED", "1"))])
def test_each_order_is_paid_once_or_not_at_all_wherever_the_shop_is_killed(start, database, seed):
    shop, chance = Shop(start(3), database), random.Random(seed)

    def new(command, customer="ann"):
        return command, next(shop.ids), customer, Decimal(chance.randrange(1, 500)) / 100

    def work():
        # A worker that is not killed first sends what the last one has left.
        shop.run("work", "--once")
        assert shop.run(*new(*next(kinds))) in (0, 75)
        return "work", "--once"

    def follow():
        shop.run("follow", "--once")
        assert shop.run(*new("order")) == 0
        shop.run("work", "--once")
        return "follow", "--once"

    assert kill_at_every_step(shop, chance, lambda: new("order")) > 6
    assert kill_at_every_step(shop, chance, lambda: new("checkout")) > 8
    shop.wait_for_holds()
    kinds = itertools.cycle([["order"], ["order", "bob"]])
    assert kill_at_every_step(shop, chance, work) > 10
    assert kill_at_every_step(shop, chance, follow) > 10
    shop.assert_agreement()
    reasons = {order["reason"] for order in shop.orders().values()}
    assert reasons == {"applied", "insufficient_funds"}
    outcomes = {row["outcome"] for row in database.rows("SELECT outcome FROM outbox")}
    assert "hold_expired" in outcomes


def test_without_the_outbox_a_kill_leaves_money_without_an_order(start, database):
    shop = Shop(start(1), database)
    for step in itertools.count(1):
        if shop.run("--no-outbox", "order", next(shop.ids), "ann", 1, step=step) == 0:
            break
    with pytest.raises(AssertionError):
        shop.assert_agreement()
    assert "unknown, the ledger has 1.00" in shop.said("check", status=1)


def test_a_checkout_reports_a_rejection_and_a_worker_outlasts_an_outage(start, database):
    shop = Shop(start(1), database)
    assert shop.run("checkout", "poor", "bob", 5) == 1
    assert shop.run("checkout", "held", "ann", 5) == 0
    shop.cluster.kill(0)
    assert shop.run("order", "plain", "ann", 7) == 0
    worker = shop.start("work")
    try:
        eventually(lambda: len(database.rows("SELECT 1 FROM outbox WHERE last_error > ''")) == 2)
        assert {order["state"] for order in shop.orders().values()} == {"pending"}
        shop.cluster.restart()
        shop.assert_agreement()
    finally:
        worker.kill()
        worker.wait()
    assert {id: one["state"] for id, one in shop.orders().items()} == dict.fromkeys(
        ["held", "plain"], "paid"
    )


def test_the_shop_refuses_orders_that_could_not_be_paid_as_they_are(start, database):
    shop = Shop(start(1), database)
    assert shop.run("order", "o1", "ann", TOP_UP) == 0
    assert shop.run("checkout", "o1", "ann", TOP_UP) == 0
    for words in ("o1", "ann", 2), ("x" * 94, "ann", 1), ("o2", "shop", 1), ("o2", "ann", "1.001"):
        assert shop.run("order", *words) == shop.run("checkout", *words) == 1
    with shop.ledger() as ledger:
        ledger.send(s.hold("ann", "shop", 1, "EUR", timeout_seconds=1).with_id("hold-late"))
        shop.wait_for_holds()
        assert shop.run("checkout", "late", "ann", 1, hold_seconds=1) == 1
        shop.assert_agreement()
        assert list(shop.orders()) == ["o1"]
        ledger.send(s.payment("bank", "shop", 1, "EUR", metadata={"order": "a\0b"}))
        ledger.send(s.refund("pay-o1", 1, metadata={"order": "o1"}))
    assert "o1: paid, the ledger has 999.00" in shop.said("check", status=1)


def test_an_unreadable_row_delays_only_its_own_order(start, database):
    shop = Shop(start(1), database)
    for name in "bad", "good":
        assert shop.run("order", name, "ann", 1) == 0
    database.execute("UPDATE outbox SET operation = '{' WHERE order_id = 'bad'")
    assert shop.run("work", "--once") == 0
    states = {id: one["state"] for id, one in shop.orders().items()}
    assert states == {"bad": "pending", "good": "paid"}
    assert len(database.rows("SELECT 1 FROM outbox WHERE last_error > ''")) == 1


def test_a_worker_handles_sigterm_as_a_containers_first_process_must(start, database):
    shop = Shop(start(1), database)
    assert shop.run("order", "o1", "ann", 1) == 0
    with subprocess.Popen([sys.executable, "-m", "shop", "work"], env=shop.variables) as worker:
        try:
            eventually(lambda: shop.orders()["o1"]["state"] == "paid")
        finally:
            worker.terminate()
        assert worker.wait(30) == 128 + signal.SIGTERM


def test_the_shop_asks_for_a_retry_while_its_database_is_read_only(start, database):
    shop = Shop(start(1), database)
    shop.variables["PGOPTIONS"] = "-c default_transaction_read_only=on"
    assert shop.run("order", "o1", "ann", 3) == 75
    shop.variables["PGOPTIONS"] = "-c search_path=missing"
    assert shop.run("order", "o1", "ann", 3) == 70


def test_the_shop_works_behind_pgbouncer(start, database):
    shop = Shop(start(1), database)
    with pooled(database) as shop.variables["SHOP_DATABASE"]:
        for _ in range(2):
            for _ in range(2):
                place_three(shop, next(shop.ids))
            shop.assert_agreement()


def place_three(shop, prefix):
    assert shop.run("order", f"{prefix}1", "ann", 1) == 0
    assert shop.run("checkout", f"{prefix}2", "ann", 2) == 0
    assert shop.run("order", f"{prefix}3", "bob", 3) == 0


def test_the_shop_agrees_again_after_its_database_was_restored(start, database):
    shop = Shop(start(1), database)
    place_three(shop, "early")
    dump = run("pg_dump", "--clean", "--inserts", database.url)
    shop.cluster.back_up()
    place_three(shop, "late")
    shop.assert_agreement()
    run("psql", "-Xq", "-vON_ERROR_STOP=1", database.url, input=dump)
    shop.drain()
    assert re.findall(r"(\w+): unknown", shop.said("check", status=1)) == ["late1", "late2"]
    shop.said("repair")
    # A customer who retries a recovered order does not pay again.
    assert shop.run("order", "late2", "ann", 2) == 0
    shop.assert_agreement()
    assert shop.orders()["late2"]["reason"] == "recovered"
    shop.cluster.replace(restores=True)
    shop.said("repair")
    shop.assert_agreement()


def test_the_shop_agrees_again_after_the_ledger_was_restored(start, database):
    shop = Shop(start(1), database)
    place_three(shop, "early")
    shop.drain()
    shop.cluster.back_up()
    place_three(shop, "late")
    shop.assert_agreement()
    shop.cluster.replace(restores=True)
    assert re.search("after_beyond_log|history_differs", shop.said("check", status=1))
    assert re.findall(r"(\w+): paid", shop.said("repair")) == ["late1", "late2"]
    shop.assert_agreement()
    assert [order["state"] for order in shop.orders().values()].count("paid") == 4


def test_the_guide_is_short_and_shows_only_code_of_the_shop():
    assert len(re.sub(r"```.*?```", "", GUIDE, flags=re.DOTALL).split()) <= 900
    source = "".join(path.read_text() for path in (EXAMPLES / "shop").glob("*.py"))
    blocks = re.findall(r"```python\n(.*?)```", GUIDE, re.DOTALL)
    assert len(blocks) >= 4
    for block in blocks:
        assert any(textwrap.indent(block, " " * depth) in source for depth in (0, 4, 8)), block
