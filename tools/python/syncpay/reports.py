"""What reads return, other than accounts and events. `fields` has everything that the node said."""

from dataclasses import dataclass, field
from datetime import date, datetime
from decimal import Decimal

from .answers import Sums
from .tables import _HoldFields, _MovementFields, _StatementLineFields
from .values import Fields, exact


@dataclass(frozen=True)
class Hold(_HoldFields):
    """Reserved money. `member` is its position, if a group has made it."""

    transaction_id: str
    member: int | None
    state: str
    sender: str
    receiver: str
    currency: str
    amount: Decimal
    captured: Decimal
    remaining: Decimal
    expires: datetime | None
    fields: Fields = field(repr=False)

    @classmethod
    def read(cls, given: Fields) -> "Hold":
        expires = given.get("expires")
        return cls(
            given["transaction_id"], given.get("member"), given["state"], given["sender"],
            given["receiver"], given["currency"], exact(given["amount"]),
            exact(given["captured"]), exact(given["remaining"]),
            datetime.fromisoformat(expires) if expires else None, given,
        )  # fmt: skip


@dataclass(frozen=True)
class Total:
    """The sums of some accounts in one currency."""

    currency: str
    account_count: int
    sums: Sums

    @classmethod
    def read(cls, given: Fields) -> "Total":
        return cls(given["currency"], given["accounts"], Sums.read(given))


@dataclass(frozen=True)
class Branch:
    """An account, or a name that ends with `/` and stands for all accounts below it."""

    name: str
    is_account: bool
    totals: tuple[Total, ...]

    @classmethod
    def read(cls, given: Fields) -> "Branch":
        return cls(given["name"], given["is_account"], tuple(map(Total.read, given["totals"])))


@dataclass(frozen=True)
class Currency:
    """A currency's code, and the decimals of its amounts."""

    code: str
    decimals: int
    fields: Fields = field(repr=False)

    @classmethod
    def read(cls, given: Fields) -> "Currency":
        return cls(given["currency"], given["decimals"], given)


@dataclass(frozen=True)
class BalanceRange:
    """The bounds of a past balance. They allow for entries whose time no stamp proves."""

    least: Decimal
    greatest: Decimal
    fields: Fields = field(repr=False)

    @classmethod
    def read(cls, given: Fields) -> "BalanceRange":
        least, greatest = (
            exact(given.get(name + "_with_undatable") or given[name])
            for name in ("balance_least", "balance_greatest")
        )
        return cls(least, greatest, given)


@dataclass(frozen=True)
class StatementLine(_StatementLineFields):
    """An entry in a statement, with the balance after it."""

    number: int
    transaction_id: str
    type: str
    other_account: str
    amount: Decimal
    balance: Decimal
    reference: str | None
    time: datetime
    fields: Fields = field(repr=False)

    @classmethod
    def read(cls, given: Fields) -> "StatementLine":
        return cls(
            given["number"], given["transaction_id"], given["type"], given["other_account"],
            exact(given["amount"]), exact(given["balance"]), given["reference"],
            datetime.fromisoformat(given["time"]), given,
        )  # fmt: skip


@dataclass(frozen=True)
class Statement:
    """The entries of a period, and the balances before and after them."""

    account: str
    currency: str
    opening: Decimal
    lines: tuple[StatementLine, ...]
    closing: Decimal
    fields: Fields = field(repr=False)

    @classmethod
    def read(cls, given: Fields) -> "Statement":
        return cls(
            given["account"], given["currency"], exact(given["opening"]["balance"]),
            tuple(map(StatementLine.read, given["entries"])), exact(given["closing"]["balance"]),
            given,
        )  # fmt: skip


@dataclass(frozen=True)
class TrialBalanceRow:
    """The sums of an account in a period, or of those below a name. A total has no name."""

    name: str | None
    currency: str
    opening: Decimal
    received: Decimal
    sent: Decimal
    closing: Decimal
    # The debit and the credit balances of its accounts, each added up.
    closing_debit: Decimal | None = field(default=None, compare=False)
    closing_credit: Decimal | None = field(default=None, compare=False)

    @classmethod
    def read(cls, given: Fields) -> "TrialBalanceRow":
        sums = [exact(given[name]) for name in ("opening", "received", "sent", "closing")]
        sums += (exact(given[name]) for name in ("closing_debit", "closing_credit"))
        return cls(given.get("name"), given["currency"], *sums)


@dataclass(frozen=True)
class TrialBalance:
    """The sums of accounts in a period, by date. Those of a final one never change."""

    rows: tuple[TrialBalanceRow, ...]
    totals: tuple[TrialBalanceRow, ...]
    is_final: bool
    sequence: int
    ledger: str | None = field(default=None, compare=False)
    zone: str | None = field(default=None, compare=False)

    @classmethod
    def read(cls, given: Fields) -> "TrialBalance":
        rows, totals = (tuple(map(TrialBalanceRow.read, given[key])) for key in ("rows", "totals"))
        return cls(
            rows, totals, given["final"], given["sequence"], given.get("ledger"), given.get("zone")
        )


@dataclass(frozen=True)
class Movement(_MovementFields):
    """An entry that moved money, with its day in the books."""

    number: int
    transaction_id: str
    date: date
    amount: Decimal
    other_account: str
    reference: str | None
    end_to_end_id: str | None
    payment_information_id: str | None
    fields: Fields = field(default_factory=dict, repr=False, compare=False)

    @classmethod
    def read(cls, given: Fields) -> "Movement":
        return cls(
            given["number"], given["transaction_id"], date.fromisoformat(given["date"]),
            exact(given["amount"]), given["other_account"], given.get("reference"),
            given.get("end_to_end_id"), given.get("payment_information_id"), given,
        )  # fmt: skip


@dataclass(frozen=True)
class Movements:
    """The movements of an account in a period, in the order of the log, with its balances."""

    account: str
    currency: str
    opening: Decimal
    movements: tuple[Movement, ...]
    closing: Decimal

    @classmethod
    def read(cls, given: Fields) -> "Movements":
        return cls(
            given["account"], given["currency"], exact(given["opening"]),
            tuple(map(Movement.read, given["movements"])), exact(given["closing"]),
        )  # fmt: skip
