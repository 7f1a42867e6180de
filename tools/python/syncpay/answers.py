"""What the ledger answers. Amounts are exact; arithmetic on them follows the decimal context."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field, fields
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Literal, TypeVar

Fields = dict[str, Any]
Value = TypeVar("Value")
# What the `read` methods raise for an answer that has another form.
UNREADABLE = (ArithmeticError, AttributeError, LookupError, TypeError, ValueError)
_AMOUNT = re.compile(r"-?[0-9]+(\.[0-9]+)?")


def exact(text: str) -> Decimal:
    """An amount. Decimal itself would also take NaN."""
    if not _AMOUNT.fullmatch(text):
        raise ValueError(f"{text!r} is not an amount")
    return Decimal(text)


def _optional(given: Fields, name: str, read: Callable[[Any], Value]) -> Value | None:
    return None if given.get(name) is None else read(given[name])


def _amount(given: Fields) -> Decimal | None:
    # A rejected operation has what was asked for.
    is_absent = given.get("amount", "all") == "all"
    return None if is_absent else exact(given["amount"])


@dataclass(frozen=True)
class Sums:
    """The sums of an account at one moment."""

    balance: Decimal
    available: Decimal
    received: Decimal
    sent: Decimal
    held_in: Decimal
    held_out: Decimal

    @classmethod
    def read(cls, given: Fields) -> "Sums":
        return cls(*(exact(given[one.name]) for one in fields(cls)))


class _WithSums:
    """Offers each of the sums as an attribute."""

    sums: Sums

    @property
    def balance(self) -> Decimal:
        return self.sums.balance

    @property
    def available(self) -> Decimal:
        return self.sums.available

    @property
    def received(self) -> Decimal:
        return self.sums.received

    @property
    def sent(self) -> Decimal:
        return self.sums.sent

    @property
    def held_in(self) -> Decimal:
        return self.sums.held_in

    @property
    def held_out(self) -> Decimal:
        return self.sums.held_out


@dataclass(frozen=True)
class Account(_WithSums):
    """An account. `fields` has everything that the node said."""

    name: str
    currency: str
    sums: Sums
    state: str
    version: int
    metadata: dict[str, str]
    fields: Fields = field(repr=False)

    @property
    def entry_count(self) -> int:
        return int(self.fields["entry_count"])

    @property
    def floor(self) -> Decimal | Literal["unlimited"] | None:
        """None if the rule `accounts.overdraft` decides."""
        if self.fields.get("floor") == "unlimited":
            return "unlimited"
        return _optional(self.fields, "floor", exact)

    @property
    def ceiling(self) -> Decimal | None:
        return _optional(self.fields, "ceiling", exact)

    @classmethod
    def read(cls, given: Fields) -> "Account":
        return cls(
            given["account"], given["currency"], Sums.read(given), given["state"], given["version"],
            given["metadata"], given,
        )  # fmt: skip


@dataclass(frozen=True)
class Entry(_WithSums):
    """The change of one account by one step, and its sums after that.

    `fields` has everything that the node said.
    """

    account: str
    currency: str
    number: int
    type: str
    other_account: str
    amount: Decimal
    sums: Sums
    fields: Fields = field(default_factory=dict, repr=False, compare=False)

    @property
    def transaction_id(self) -> str:
        return str(self.fields["transaction_id"])

    @property
    def sequence(self) -> int | None:
        """The position of its operation in the log; None in a dry run."""
        return _optional(self.fields, "sequence", int)

    @property
    def time(self) -> datetime | None:
        """The corrected time of its operation, in UTC; None in a dry run."""
        return _optional(self.fields, "time", datetime.fromisoformat)

    @property
    def member(self) -> int | None:
        """Its position in a group."""
        return _optional(self.fields, "member", int)

    @property
    def reference(self) -> str | None:
        return _optional(self.fields, "reference", str)

    @property
    def value_date(self) -> date | None:
        return _optional(self.fields, "value_date", date.fromisoformat)

    @property
    def force(self) -> bool:
        return bool(self.fields.get("force"))

    @property
    def original_reference(self) -> str | None:
        """In a list of entries: the reference of the hold or the payment that it refers to."""
        return _optional(self.fields, "original_reference", str)

    @property
    def held_amount(self) -> Decimal | None:
        """In a list of entries: what a hold reserved, or what a void or an expiry released."""
        return _optional(self.fields, "held_amount", exact)

    @classmethod
    def read(cls, given: Fields) -> "Entry":
        return cls(
            given["account"], given["currency"], given["number"], given["type"],
            given["other_account"], exact(given["amount"]), Sums.read(given), given,
        )  # fmt: skip


@dataclass(frozen=True)
class Event:
    """An operation with its outcome, or an expiry. `fields` has everything that the node said.

    In the feed it has a `position`: where to go on after it.
    """

    sequence: int
    transaction_id: str
    type: str
    code: str
    is_duplicate: bool
    amount: Decimal | None
    entries: tuple[Entry, ...]
    fields: Fields = field(repr=False)
    position: str | None = field(default=None, compare=False)

    @property
    def is_applied(self) -> bool:
        return self.code == "applied"

    @classmethod
    def read(cls, given: Fields, position: str | None = None) -> "Event":
        return cls(
            given["event"]["sequence"], given["transaction_id"], given["type"], given["code"],
            given["duplicate"], _amount(given),
            tuple(Entry.read(entry) for entry in given["entries"]), given, position,
        )  # fmt: skip


@dataclass(frozen=True)
class Trial:
    """What a dry run says. `unchecked`: the accounts whose limits the client may not try out."""

    code: str
    is_duplicate: bool
    amount: Decimal | None
    entries: tuple[Entry, ...]
    unchecked: tuple[str, ...]
    fields: Fields = field(repr=False)

    @property
    def is_applied(self) -> bool:
        return self.code == "applied"

    @classmethod
    def read(cls, given: Fields) -> "Trial":
        return cls(
            given["code"], given["duplicate"],
            _amount(given),
            tuple(map(Entry.read, given["entries"])), tuple(given.get("unchecked", ())), given,
        )  # fmt: skip
