"""A client of the payment ledger syncpay."""

from .answers import Account, Entry, Event, Sums
from .client import Client
from .errors import InDoubt, Refused, Rejected, SyncpayError, Unavailable, Unproven
from .operations import (
    Operation,
    capture,
    change_account,
    define_currency,
    group,
    hold,
    open_account,
    payment,
    refund,
    void,
)
from .receipts import Receipt, verify_receipt

__all__ = [
    "Account", "Client", "Entry", "Event", "InDoubt", "Operation", "Receipt", "Refused", "Rejected",
    "Sums", "SyncpayError", "Unavailable", "Unproven", "capture", "change_account",
    "define_currency", "group", "hold", "open_account", "payment", "refund", "verify_receipt",
    "void",
]  # fmt: skip
