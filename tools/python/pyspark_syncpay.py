"""Spark finds the format `syncpay` by this module's name."""

from syncpay.audit.source import LogSource as DefaultSource

__all__ = ["DefaultSource"]
