"""What can be asked of the ledger. A currency is USD if it is None."""

import json
import secrets
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from types import EllipsisType
from typing import Literal, NoReturn

from .values import Fields, SpendingLimit

Amount = Decimal | int | str
Balancing = Literal["sender", "receiver", "both"]
Metadata = Mapping[str, str]
Day = date | str
Limit = SpendingLimit | Mapping[str, Amount]


class _Remaining(Enum):
    REMAINING = "remaining"


# The amount of a capture or a refund that takes all that remains.
REMAINING = _Remaining.REMAINING


def day_text(day: Day) -> str:
    """A day as 2026-11-30. The day of a datetime would depend on a zone."""
    if isinstance(day, datetime) or not isinstance(day, date | str):
        raise TypeError(f"a day is a date or a str, and not {day!r}")
    return str(day)


def compact_id(bits: int) -> str:
    """The text of an id of 128 bits."""
    digits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
    return "txn_" + "".join(digits[bits >> shift & 31] for shift in range(125, -1, -5))


def new_id() -> str:
    """A ULID. Ids that ascend with time cost a node least."""
    return compact_id(time.time_ns() // 1_000_000 << 80 | secrets.randbits(80))


class _NewID(str):
    """An id that the client has made, and not its caller."""


class _DroppingID(_NewID):
    """The new id of a group that has a leg with an id of the caller's."""


@dataclass(frozen=True)
class Operation:
    """It has its id from its creation on, so sending the same value again is always safe."""

    fields: Fields
    id: str = field(default_factory=lambda: _NewID(new_id()))

    def __post_init__(self) -> None:
        # A node makes a new id for each request without one, so a retry would pay again.
        if not isinstance(self.id, str):
            raise TypeError(f"an id is a str, and not {self.id!r}")
        if not self.id.strip():
            raise ValueError("an id must not be empty")

    def with_id(self, id: str) -> "Operation":
        """The same with an id that the application can derive again after its own crash."""
        return replace(self, id=str(id) if isinstance(id, _NewID) else id)

    def with_value_date(self, day: Day) -> "Operation":
        """The same payment, capture, refund or group, booked on a day."""
        return replace(self, fields=self.fields | {"value_date": day_text(day)})

    def to_json(self) -> str:
        """The operation with its id, as the HTTP API takes it. Store this text to send it later."""
        # Legs have no ids, so a second run of the application would pay again.
        if isinstance(self.id, _DroppingID):
            reason = "a leg has an id, but its group has none; call with_id on the group"
            raise ValueError(reason)  # noqa: TRY004
        return json.dumps(self.fields | {"transaction_id": self.id}, separators=(",", ":"))

    @classmethod
    def from_json(cls, text: str | bytes) -> "Operation":
        """Reads what `to_json` or another client has stored. Raises ValueError for other texts."""
        fields = json.loads(text, parse_float=_inexact, parse_constant=_inexact)
        if not isinstance(fields, dict) or not all(
            isinstance(fields.get(name), str) for name in ("type", "transaction_id")
        ):
            raise ValueError("a stored operation is an object with a type and a transaction_id")
        return cls(fields, fields.pop("transaction_id"))


def _inexact(number: str) -> NoReturn:
    raise ValueError(f"a stored operation has its amounts as strings, and not as {number}")


def _exact(amount: Amount | None) -> str | None:
    if amount is None or isinstance(amount, str):
        return amount
    if isinstance(amount, bool) or not isinstance(amount, Decimal | int):
        raise TypeError(f"an amount is a Decimal, an int or a str, and not {amount!r}")
    return format(Decimal(amount), "f")


def _part(amount: Amount | _Remaining) -> str | None:
    # None is what a failed look-up or computation gives, so it must not move everything.
    if amount is None:
        raise TypeError("an amount is not None; omit it, or pass REMAINING, for all that remains")
    return None if isinstance(amount, _Remaining) else _exact(amount)


def _limit(limit: SpendingLimit | Mapping[str, Amount] | None) -> Fields | None:
    if isinstance(limit, SpendingLimit):
        restores = {"restore_released": True} if limit.restore_released else {}
        return {"amount": _exact(limit.amount), "per": limit.per} | restores
    return None if limit is None else {**limit, "amount": _exact(limit.get("amount"))}


def _limits(limits: Iterable[Limit] | None) -> list[Fields | None] | None:
    return None if limits is None else [_limit(one) for one in limits]


def _make(kind: str, metadata: Metadata | None = None, **fields: object) -> Operation:
    fields["metadata"] = None if metadata is None else dict(metadata)
    return Operation({"type": kind} | {k: v for k, v in fields.items() if v is not None})


def payment(
    sender: str,
    receiver: str,
    amount: Amount,
    currency: str | None = None,
    *,
    reference: str | None = None,
    metadata: Metadata | None = None,
    balancing: Balancing | None = None,
    force: bool = False,
    amount_max: Amount | None = None,
) -> Operation:
    """Moves money. With `balancing`, `amount` is the most to move, and may be "all".

    `force` ignores all limits, and the states frozen and receive_only.
    """
    return _make(
        "payment", metadata, sender=sender, receiver=receiver, amount=_exact(amount),
        currency=currency, reference=reference, balancing=balancing, force=force or None,
        amount_max=_exact(amount_max),
    )  # fmt: skip


def hold(
    sender: str,
    receiver: str,
    amount: Amount,
    currency: str | None = None,
    *,
    timeout_seconds: int | None = None,
    reference: str | None = None,
    metadata: Metadata | None = None,
    balancing: Balancing | None = None,
    force: bool = False,
    amount_max: Amount | None = None,
) -> Operation:
    """Reserves money. `force` ignores limits and blocked accounts."""
    return _make(
        "hold", metadata, sender=sender, receiver=receiver, amount=_exact(amount),
        currency=currency, reference=reference, balancing=balancing,
        timeout_seconds=timeout_seconds, force=force or None, amount_max=_exact(amount_max),
    )  # fmt: skip


def capture(
    hold: str,
    amount: Amount | _Remaining = REMAINING,
    *,
    member: int | None = None,
    final: bool = True,
    reference: str | None = None,
    metadata: Metadata | None = None,
    force: bool = False,
    amount_max: Amount | None = None,
) -> Operation:
    """Moves what the hold with this id has reserved: `amount`, or all that remains.

    With `force`, it may take more, also from a frozen account or after the hold has ended.
    """
    return _make(
        "capture", metadata, hold=hold, amount=_part(amount), member=member, final=final,
        reference=reference, force=force or None, amount_max=_exact(amount_max),
    )  # fmt: skip


def adjust_hold(
    hold: str,
    amount: Amount | None = None,
    *,
    member: int | None = None,
    timeout_seconds: int | None = None,
    reference: str | None = None,
    metadata: Metadata | None = None,
    expected_amount: Amount | None = None,
    force: bool = False,
) -> Operation:
    """Gives an open hold a new total, which includes what was captured, or a timeout from now.

    With `expected_amount`, it is rejected unless the hold still has that total.
    """
    return _make(
        "adjust_hold", metadata, hold=hold, amount=_exact(amount), member=member,
        timeout_seconds=timeout_seconds, reference=reference,
        expected_amount=_exact(expected_amount), force=force or None,
    )  # fmt: skip


def void(
    hold: str,
    *,
    member: int | None = None,
    reference: str | None = None,
    metadata: Metadata | None = None,
) -> Operation:
    """Releases the hold with this id."""
    return _make("void", metadata, hold=hold, member=member, reference=reference)


def refund(
    payment: str,
    amount: Amount | _Remaining = REMAINING,
    *,
    member: int | None = None,
    reference: str | None = None,
    metadata: Metadata | None = None,
    force: bool = False,
    amount_max: Amount | None = None,
) -> Operation:
    """Moves money back along the payment, capture or group with this id."""
    return _make(
        "refund", metadata, payment=payment, amount=_part(amount), member=member,
        reference=reference, force=force or None, amount_max=_exact(amount_max),
    )  # fmt: skip


def annotate(operation: str, metadata: Metadata) -> Operation:
    """Adds metadata to the applied operation with this id."""
    return _make("annotate", metadata, operation=operation)


def check(
    account: str,
    currency: str | None = None,
    *,
    entry_count: int | None = None,
    balance_min: Amount | None = None,
    balance_max: Amount | None = None,
    available_min: Amount | None = None,
    available_max: Amount | None = None,
) -> Operation:
    """A member of a group that rejects the group unless the account meets all that is given."""
    return _make(
        "check", account=account, currency=currency, entry_count=entry_count,
        balance_min=_exact(balance_min), balance_max=_exact(balance_max),
        available_min=_exact(available_min), available_max=_exact(available_max),
    )  # fmt: skip


def split(
    sender: str,
    shares: Mapping[str, Amount],
    amount: Amount,
    currency: str | None = None,
    *,
    decimals: int,
) -> list[Operation]:
    """Payments that divide an amount by shares, as members of a group. They add up to it exactly.

    `shares` has the share of each receiver, and `decimals` are those of the currency. Each gets
    its share, rounded down to a minor unit. The units that are left go to those that lost most by
    that, and among equals to the earlier ones. A part may be 0.
    """
    # Decimal would round at 28 digits.
    units = Fraction(_exact(amount) or "") * 10 ** max(decimals, 0)
    if units < 0 or units.denominator != 1 or not 0 <= decimals <= 18:
        raise ValueError(f"{amount} is no amount with {decimals} decimals")
    weights = [Fraction(_exact(share) or "") for share in shares.values()]
    if not any(weights) or min(weights) < 0:
        raise ValueError("shares must be 0 or more, and one must be more")
    total = sum(weights)
    exact = [units * weight / total for weight in weights]
    parts = list(map(int, exact))
    order = sorted(range(len(parts)), key=lambda place: parts[place] - exact[place])
    for place in order[: int(units) - sum(parts)]:
        parts[place] += 1
    return [
        payment(sender, receiver, Decimal(f"{part}E-{decimals}"), currency)
        for receiver, part in zip(shares, parts, strict=True)
    ]


def group(
    members: Iterable[Operation],
    *,
    reference: str | None = None,
    metadata: Metadata | None = None,
    total: Amount | None = None,
) -> Operation:
    """Applies all of its members or none. If one of them has your id, the group needs one too.

    The payments, holds, captures and refunds whose amount is "rest" share `total`. Each asks for
    what the earlier ones have left, up to its `amount_max`.
    """
    given = list(members)
    legs = [one.fields for one in given]
    made = _make("group", metadata, operations=legs, reference=reference, total=_exact(total))
    if all(isinstance(one.id, _NewID) for one in given):
        return made
    return replace(made, id=_DroppingID(made.id))


def open_account(
    account: str,
    currency: str | None = None,
    *,
    floor: Amount | None = None,
    ceiling: Amount | None = None,
    metadata: Metadata | None = None,
    spending_limit: SpendingLimit | Mapping[str, Amount] | None = None,
    spending_limits: Iterable[Limit] | None = None,
) -> Operation:
    """Opens an account. `floor` may be "unlimited"."""
    return _make(
        "open_account", metadata, account=account, currency=currency, floor=_exact(floor),
        ceiling=_exact(ceiling), spending_limit=_limit(spending_limit),
        spending_limits=_limits(spending_limits),
    )  # fmt: skip


def change_account(
    account: str,
    currency: str | None = None,
    *,
    floor: Amount | EllipsisType | None = ...,
    ceiling: Amount | EllipsisType | None = ...,
    state: Literal["open", "frozen", "closed", "receive_only"] | None = None,
    metadata: Metadata | None = None,
    expected_version: int | None = None,
    spending_limit: SpendingLimit | Mapping[str, Amount] | EllipsisType | None = ...,
    spending_limits: Iterable[Limit] | None = None,
    lift: bool = False,
) -> Operation:
    """Changes what is given. None removes a floor, a ceiling or the spending limits.

    `spending_limits` replaces all limits, and `spending_limit` the one with the shortest period.
    Without `lift`, freezing or blocking an account with a stricter state is rejected.
    """
    made = _make(
        "change_account", metadata, account=account, currency=currency, state=state,
        expected_version=expected_version, spending_limits=_limits(spending_limits),
        lift=lift or None,
    )  # fmt: skip
    for name, limit in (("floor", floor), ("ceiling", ceiling)):
        if not isinstance(limit, EllipsisType):
            made.fields[name] = _exact(limit)
    if not isinstance(spending_limit, EllipsisType):
        made.fields["spending_limit"] = _limit(spending_limit)
    return made


def define_currency(currency: str, decimals: int) -> Operation:
    """Defines a currency outside ISO 4217."""
    return _make("define_currency", currency=currency, decimals=decimals)


def close_period(through: Day, *, unchanged_since: int | None = None) -> Operation:
    """Closes all days up to and including one, for good.

    With `unchanged_since`, it is rejected unless the figures are still those of the trial balance
    with this `sequence`.
    """
    return _make("close_period", through=day_text(through), unchanged_since=unchanged_since)
