"""A client of the payment ledger syncpay."""

from .answers import Account, Entry, Event, Sums, Trial
from .client import AsyncClient, Client
from .errors import InDoubt, Refused, Rejected, SyncpayError, Unavailable, Unproven
from .operations import (
    REMAINING,
    Operation,
    adjust_hold,
    annotate,
    capture,
    change_account,
    check,
    close_period,
    define_currency,
    group,
    hold,
    open_account,
    payment,
    refund,
    split,
    void,
)
from .receipts import Receipt, verify_receipt
from .reports import (
    BalanceRange,
    Branch,
    Currency,
    Hold,
    Movement,
    Movements,
    Statement,
    StatementLine,
    Total,
    TrialBalance,
    TrialBalanceRow,
)
from .values import SpendingLimit

__all__ = [
    "REMAINING",
    "Account", "AsyncClient", "BalanceRange", "Branch", "Client", "Currency", "Entry", "Event",
    "Hold", "InDoubt", "Movement", "Movements", "Operation", "Receipt", "Refused", "Rejected",
    "SpendingLimit", "Statement", "StatementLine", "Sums", "SyncpayError", "Total", "Trial",
    "TrialBalance", "TrialBalanceRow", "Unavailable", "Unproven", "adjust_hold", "annotate",
    "capture", "change_account", "check", "close_period", "define_currency", "group", "hold",
    "open_account", "payment", "refund", "split", "verify_receipt", "void",
]  # fmt: skip
