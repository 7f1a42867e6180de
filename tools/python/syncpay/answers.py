"""What the ledger answers. Amounts are exact; arithmetic on them follows the decimal context."""

from dataclasses import dataclass, field, fields
from decimal import Decimal
from typing import Literal

from .tables import _AccountFields, _EntryFields, _OperationFields
from .values import Fields, exact, optional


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
class Account(_WithSums, _AccountFields):
    """An account. `fields` has everything that the node said."""

    name: str
    currency: str
    sums: Sums
    state: str
    version: int
    metadata: dict[str, str]
    fields: Fields = field(repr=False)

    @property
    def floor(self) -> Decimal | Literal["unlimited"] | None:
        """None if the rule `accounts.overdraft` decides."""
        if self.fields.get("floor") == "unlimited":
            return "unlimited"
        return optional(self.fields, "floor", exact)

    @classmethod
    def read(cls, given: Fields) -> "Account":
        return cls(
            given["account"], given["currency"], Sums.read(given), given["state"], given["version"],
            given["metadata"], given,
        )  # fmt: skip


@dataclass(frozen=True)
class Entry(_WithSums, _EntryFields):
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

    @classmethod
    def read(cls, given: Fields) -> "Entry":
        return cls(
            given["account"], given["currency"], given["number"], given["type"],
            given["other_account"], exact(given["amount"]), Sums.read(given), given,
        )  # fmt: skip


@dataclass(frozen=True)
class Event(_OperationFields):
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
class Trial(_OperationFields):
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
