"""Reads the values of JSON fields."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from typing import Any, TypeVar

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


def optional(given: Fields, name: str, read: Callable[[Any], Value]) -> Value | None:
    return None if given.get(name) is None else read(given[name])


@dataclass(frozen=True)
class SpendingLimit:
    """The most that an account may spend in each "day", "week", "month" or "year", in UTC.

    A limit that was read from an account has a Decimal amount, and also `spent` and `resets`.
    With `restore_released`, the limit gives back what a hold releases.
    """

    amount: Decimal | int | str
    per: str
    spent: Decimal | None = None
    resets: datetime | None = None
    restore_released: bool = False

    @classmethod
    def read(cls, given: Fields) -> "SpendingLimit":
        resets = optional(given, "resets", datetime.fromisoformat)
        spent, restores = optional(given, "spent", exact), bool(given.get("restore_released"))
        return cls(exact(given["amount"]), given["per"], spent, resets, restores)

    @classmethod
    def read_all(cls, given: list[Fields]) -> "list[SpendingLimit]":
        return [cls.read(one) for one in given]
