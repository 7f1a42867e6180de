"""The clients of chaos.py that make holds, captures, voids, groups and refunds.

Each client has accounts of its own and makes one operation at a time, so it knows every answer
in advance, except whether a hold has expired. It keeps its own list of what moved.
"""

import datetime
import http.client
import json
import random
import time
from collections import Counter
from collections.abc import Callable
from decimal import Decimal
from typing import Any

# The ids of these clients begin with it.
PREFIX = "op-"
FIRST_DAY = datetime.date(1980, 1, 1)
Body = dict[str, Any]
# Id, sender, receiver and amount.
Movement = tuple[str, str, str, int]


class StoryError(Exception):
    """An answer is not the expected one, or there is none."""


class Customer:
    """One client. `address` draws the host and the port of a node.

    `mints`: it also uses what needs feature levels 6 to 9.
    """

    def __init__(
        self, number: int, address: Callable[[], tuple[str, int]], mints: bool = False
    ) -> None:
        self.mints, self.closes, self.day = mints, mints and number == 0, FIRST_DAY
        self.name = f"{PREFIX}{number}"
        self.address = address
        self.random = random.Random(number)
        self.wallet, self.shop, self.fees = (f"{self.name}/{n}" for n in ("wallet", "shop", "fees"))
        self.moved: list[Movement] = []
        self.outcomes: Counter[str] = Counter()

    def send(self, method: str, path: str, body: str | None = None) -> Any:
        """Sends a request to any node until one answers it."""
        end = time.monotonic() + 240
        while time.monotonic() < end:
            connection = http.client.HTTPConnection(*self.address(), timeout=6)
            try:
                connection.request(method, path, body, {"Content-Type": "application/json"})
                response = connection.getresponse()
                answer = json.loads(response.read())
                item = answer[0] if isinstance(answer, list) else answer
                if item.get("http_status", response.status) not in (503, 507):
                    return item
            except (OSError, http.client.HTTPException):
                pass
            finally:
                connection.close()
            time.sleep(0.05)
        raise StoryError(f"no answer to {method} {path} {body}")

    def make(self, body: Body, *codes: str) -> str | None:
        """Makes an operation that must have one of the codes. Returns its id if it was applied."""
        name = f"{self.name}-{self.outcomes.total()}"
        answer = self.send("POST", "/v1/operations", json.dumps([body | {"transaction_id": name}]))
        if answer["code"] not in (codes or ("applied",)):
            raise StoryError(f"{name}: {body} was answered {answer}")
        self.outcomes[f"{body['type']} {answer['code']}"] += 1
        return name if answer["code"] == "applied" else None

    def note(self, name: str | None, sender: str, receiver: str, amount: int) -> None:
        """Notes what an applied operation has moved."""
        self.moved.append((name or "", sender, receiver, amount))

    def open(self) -> None:
        """Opens the wallet."""
        self.make({"type": "open_account", "account": self.wallet, "floor": "unlimited"})
        self.make({"type": "change_account", "account": self.wallet, "floor": 0})
        points = {"type": "define_currency", "currency": "PTS", "decimals": 0}
        self.make(points, "applied", "currency_exists")

    def buy(self) -> None:
        """Tops up, reserves, ends the hold in some way, and refunds."""
        amount = self.random.randrange(10, 100)
        parties = {"sender": self.wallet, "receiver": self.shop}
        top_up = self.make(payment("bank", self.wallet, amount))
        self.note(top_up, "bank", self.wallet, amount)
        timeout, start = self.random.choice([None, None, 1, 2]), time.monotonic()
        hold = self.make({"type": "hold", **parties, "amount": amount, "timeout_seconds": timeout})
        if not timeout:
            self.make(payment(self.wallet, self.shop, 1), "insufficient_funds")
        elif self.random.random() < 0.3:
            time.sleep(timeout + self.random.uniform(-0.05, 0.05))
        ends = ("applied", "hold_expired") if timeout else ("applied",)
        if self.random.random() < 0.3:
            ended = self.make({"type": "void", "hold": hold}, *ends)
            last = "hold_voided"
        else:
            members = [{"type": "capture", "hold": hold, "amount": amount - 3}]
            members.append(payment(self.shop, self.fees, 2))
            ended = self.make({"type": "group", "operations": members}, *ends)
            last = "hold_captured"
            if ended:
                self.refund(ended, amount - 3)
        # Cluster time may run a little faster than this machine's.
        if not ended and time.monotonic() - start < 0.95 * (timeout or 0):
            raise StoryError(f"{hold} has expired early")
        self.make({"type": "capture", "hold": hold}, last if ended else "hold_expired")
        back = self.make({"type": "refund", "payment": top_up})
        self.note(back, self.wallet, "bank", amount)

    def refund(self, sale: str, amount: int) -> None:
        """Refunds a part of a capture, and then all of its group."""
        self.note(sale, self.wallet, self.shop, amount)
        self.note(sale, self.shop, self.fees, 2)
        part = {"type": "refund", "payment": sale, "member": 0}
        self.note(self.make(part | {"amount": 4}), self.shop, self.wallet, 4)
        self.make(part | {"amount": amount - 3}, "above_refundable")
        rest = self.make({"type": "refund", "payment": sale})
        self.note(rest, self.fees, self.shop, 2)
        self.note(rest, self.shop, self.wallet, amount - 4)

    def mint(self) -> None:
        """Moves a token with 18 decimals under a condition, and takes it back."""
        mint, eth = f"{self.name}/mint", {"currency": "ETH"}
        amount = self.random.choice([1, 9, 10, 10**6, 10**12 - 1, 10**12])
        issue = self.make(payment(mint, self.wallet, amount) | eth)
        self.note(issue, mint, self.wallet, amount)
        check = {"type": "check", "account": self.wallet, **eth}
        spend = payment(self.wallet, self.shop, amount) | eth
        above = check | {"balance_min": f"{amount - 1}.{'0' * 17}1", "balance_max": 0}
        self.make({"type": "group", "operations": [above, spend]}, "check_failed")
        members = [check | {"available_min": amount}, spend, spend | {"amount": 0}]
        sale = self.make({"type": "group", "operations": members})
        self.note(sale, self.wallet, self.shop, amount)
        self.note(sale, self.wallet, self.shop, 0)
        returns = (sale, self.shop, self.wallet), (issue, self.wallet, mint)
        for original, sender, receiver in returns:
            back = self.make({"type": "refund", "payment": original, "metadata": {"why": "test"}})
            self.note(back, sender, receiver, amount)

    def use_card(self) -> None:
        """Raises a hold, blocks the wallet, clears more than was held, and refunds all."""
        top_up = self.make(payment("bank", self.wallet, 9))
        self.note(top_up, "bank", self.wallet, 9)
        hold = self.make(payment(self.wallet, self.shop, 5) | {"type": "hold"})
        adjust = {"type": "adjust_hold", "hold": hold}
        state = {"type": "change_account", "account": self.wallet, "currency": "USD"}
        self.make(adjust | {"amount": 10}, "insufficient_funds")
        self.make(adjust | {"amount": 8, "timeout_seconds": 86_400})
        self.make(state | {"state": "receive_only"})
        self.make(adjust | {"amount": 9}, "account_frozen")
        self.make(adjust | {"amount": 7, "timeout_seconds": 1})
        time.sleep(self.random.choice([0, 0, 0, 1.05]))
        for amount in 12, 3:
            sale = self.make({"type": "capture", "hold": hold, "amount": amount, "force": True})
            self.note(sale, self.wallet, self.shop, amount)
            back = self.make({"type": "refund", "payment": sale})
            self.note(back, self.shop, self.wallet, amount)
        back = self.make({"type": "refund", "payment": top_up, "force": True})
        self.note(back, self.wallet, "bank", 9)
        self.make(state | {"state": "open"})

    def use_limit(self) -> None:
        """Forces a hold past a spending limit, annotates it, and removes the limit again."""
        change = {"type": "change_account", "account": self.shop, "currency": "USD"}
        held = payment(self.shop, self.fees, 5) | {"type": "hold"}
        limit = change | {"spending_limit": {"amount": 4, "per": "day"}}
        # Each rejected amount exceeds the whole limit, so that midnight changes no outcome.
        self.make(limit)
        self.make(payment(self.shop, self.fees, 5), "above_spending_limit")
        hold = self.make(held | {"force": True})
        adjust = {"type": "adjust_hold", "hold": hold, "amount": 10, "expected_amount": 5}
        self.make(adjust, "above_spending_limit")
        self.make(adjust | {"force": True})
        self.make(adjust, "amount_changed")
        self.make({"type": "annotate", "operation": hold, "metadata": {"advice": hold}})
        found = self.send("GET", f"/v1/operations/{hold}")
        if found.get("annotations") != {"advice": hold} and "annotations_unavailable" not in found:
            raise StoryError(f"{hold} was read as {found}")
        self.make({"type": "void", "hold": hold})
        self.make(change | {"spending_limit": None})

    def use_sources(self) -> None:
        """Holds from two sources under two limits, ships a part, cancels the rest, and refunds."""
        credit, cash = self.wallet, f"{self.name}/cash"
        limits = [{"amount": 80, "per": per, "restore_released": True} for per in ("day", "year")]
        top_up = self.make(payment("bank", credit, 30))
        self.note(top_up, "bank", credit, 30)
        first = payment(credit, self.shop, 0) | {"amount": "rest", "balancing": "sender"}
        second = payment(cash, self.shop, 0) | {"amount": "rest"}
        self.make(shared(31, first), "total_not_reached")
        self.make({"type": "open_account", "account": cash}, "applied", "account_exists")
        change = {"type": "change_account", "account": cash, "floor": "unlimited"}
        self.make(change | {"spending_limits": limits})
        order = self.make(shared(80, first | {"type": "hold"}, second | {"type": "hold"}))
        ship = {"type": "capture", "hold": order, "amount": "rest", "final": False}
        sale = self.make(shared(40, ship | {"member": 0}, ship | {"member": 1}))
        self.make({"type": "void", "hold": order, "member": 1})
        # Without the 40 that the void gave back, this would exceed both limits.
        again = self.make(second | {"type": "hold", "amount": 70})
        self.make({"type": "void", "hold": again})
        refund = {"type": "refund", "payment": sale, "amount": "rest"}
        back = self.make(shared(40, refund | {"member": 1}, refund | {"member": 0}))
        for source, amount in (credit, 30), (cash, 10):
            self.note(sale, source, self.shop, amount)
            self.note(back, self.shop, source, amount)
        self.note(self.make({"type": "refund", "payment": top_up}), credit, "bank", 30)
        self.make(change | {"spending_limits": []})

    def close_day(self) -> None:
        """Dates a payment and its refund, and closes their day. Only one client may do this."""
        self.day += datetime.timedelta(days=1)
        dated = {"value_date": str(self.day)}
        top_up = self.make(payment("bank", self.wallet, 1) | dated)
        self.note(top_up, "bank", self.wallet, 1)
        back = self.make({"type": "refund", "payment": top_up} | dated)
        self.note(back, self.wallet, "bank", 1)
        closing = {"type": "close_period", "through": str(self.day)}
        if self.make(closing, "applied", "period_not_over"):
            self.make(payment("bank", self.wallet, 1) | dated, "period_closed")
        sums = self.send("GET", f"/v1/accounts/{self.wallet}?on={self.day}")
        if Decimal(sums["sent"]) != (self.day - FIRST_DAY).days or Decimal(sums["balance"]):
            raise StoryError(f"{self.name} has {sums}")

    def check_totals(self) -> None:
        """Everything has gone back to the bank, and nothing is reserved."""
        for total in self.send("GET", f"/v1/totals?prefix={self.name}/")["totals"]:
            if any(Decimal(total[name]) for name in ("balance", "held_in", "held_out")):
                raise StoryError(f"{self.name} has {total}")

    def run(self, goes_on: Callable[[], bool], fail: Callable[[str], None]) -> None:
        """Buys until `goes_on` is false."""
        try:
            self.open()
            if self.mints:
                token = {"type": "define_currency", "currency": "ETH", "decimals": 18}
                self.make(token, "applied", "currency_exists")
            while goes_on():
                self.buy()
                if self.mints:
                    self.mint()
                    self.use_card()
                    self.use_limit()
                    self.use_sources()
                if self.closes:
                    self.close_day()
            self.check_totals()
        except StoryError as error:
            fail(str(error))


def payment(sender: str, receiver: str, amount: int) -> Body:
    """The body of a payment."""
    return {"type": "payment", "sender": sender, "receiver": receiver, "amount": amount}


def shared(total: int, *legs: Body) -> Body:
    """The body of a group whose legs share a total."""
    return {"type": "group", "total": total, "operations": legs}


def differences(customers: list[Customer], rows: list[Body]) -> list[Movement]:
    """The movements that only the clients have, or only the applied rows of the timeline."""
    noted = Counter(movement for customer in customers for movement in customer.moved)
    logged = Counter((r["transaction_id"], r["sender"], r["receiver"], r["amount"]) for r in rows)
    return sorted((noted - logged) + (logged - noted))
