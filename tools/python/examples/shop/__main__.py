"""The shop's commands. SHOP_DATABASE has the URL of PostgreSQL, and SYNCPAY_NODES the nodes."""

import argparse
import os
import signal
import sys
import time
from decimal import Decimal, InvalidOperation

import psycopg
import syncpay

from . import check, database, feed, orders, worker


def amount(text: str) -> Decimal:
    try:
        return Decimal(text)
    except InvalidOperation as error:
        raise ValueError(text) from error


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser("shop", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("setup", help="create the tables and the shop's account")
    for name, text in ("order", "accept an order"), ("checkout", "reserve the money first"):
        command = commands.add_parser(name, help=text)
        command.add_argument("id")
        command.add_argument("customer")
        command.add_argument("amount", type=amount)
    for name, text in ("work", "send the outbox"), ("follow", "copy the feed"):
        command = commands.add_parser(name, help=text)
        command.add_argument("--once", action="store_true", help="stop when nothing is left")
    commands.add_parser("check", help="compare the orders with the ledger")
    commands.add_parser("repair", help="repair the differences after a restore")
    return parser.parse_args(words)


def run(given: argparse.Namespace, db: database.Database, ledger: syncpay.Client) -> int:
    match given.command:
        case "setup":
            db.execute(database.TABLES)
            ledger.send(syncpay.open_account(orders.SHOP, orders.CURRENCY).with_id("open-shop-eur"))
        case "order":
            orders.place(db, orders.Order(given.id, given.customer, given.amount))
        case "checkout":
            orders.check_out(db, ledger, orders.Order(given.id, given.customer, given.amount))
        case "work" | "follow":
            step = worker.send_due if given.command == "work" else feed.copy_events
            while (count := step(db, ledger)) or not given.once:
                time.sleep(0 if count else 0.2)
        case "check" | "repair":
            found = (check.differences if given.command == "check" else check.repair)(db, ledger)
            for one in found:
                print(f"{one.order_id}: {one.state or 'unknown'}, the ledger has {one.received}")
            return int(bool(found) and given.command == "check")
    return 0


def main(words: list[str]) -> int:
    """Returns 1 for a rejection or a difference, 70 for a bug, and 75 to ask for a retry."""
    given = parse(words)
    url = os.environ.get("SHOP_DATABASE")
    nodes = os.environ.get("SYNCPAY_NODES")
    if not url or not nodes:
        print("shop: set SHOP_DATABASE and SYNCPAY_NODES", file=sys.stderr)
        return 64
    try:
        with (
            database.connect(url) as db,
            syncpay.Client(nodes.split(","), key=os.environ.get("SYNCPAY_API_KEY")) as ledger,
        ):
            return run(given, db, ledger)
    except (syncpay.Rejected, syncpay.Refused, orders.InvalidOrderError) as error:
        print(f"shop: {error}", file=sys.stderr)
        return 1
    except (psycopg.ProgrammingError, psycopg.DataError, psycopg.IntegrityError) as error:
        print(f"shop: the database does not fit this program: {error}", file=sys.stderr)
        return 70
    # Any other error of the database may pass, such as being read-only during a failover.
    except (syncpay.InDoubt, syncpay.Unavailable, psycopg.Error) as error:
        print(f"shop: try again: {error}", file=sys.stderr)
        return 75


if __name__ == "__main__":
    # The first process of a container gets only the signals that it handles.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    sys.exit(main(sys.argv[1:]))
