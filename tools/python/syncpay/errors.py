"""Why a call has no result. The type says what became of an operation."""

from .answers import Event
from .values import Fields


class SyncpayError(Exception):
    """The base of all errors of this package."""

    def __reduce__(self) -> tuple[object, ...]:
        # By default, pickle and copy would call the constructor with the message alone.
        return _restored, (type(self), self.args), self.__dict__


def _restored(kind: type[SyncpayError], args: tuple[object, ...]) -> SyncpayError:
    return kind.__new__(kind, *args)


class Rejected(SyncpayError):
    """The ledger has logged and rejected the operation. Its id stays rejected."""

    def __init__(self, event: Event) -> None:
        super().__init__(f"{event.fields.get('error', 'rejected')} ({event.code})")
        self.event = event
        self.code = event.code


class Refused(SyncpayError):
    """A node has refused the request, and logged nothing: it is wrong, or not allowed."""

    def __init__(self, status: int, code: str, message: str, fields: Fields | None = None) -> None:
        super().__init__(f"{message} ({code})")
        self.fields = fields or {}
        self.status = status
        self.code = code


class InDoubt(SyncpayError):
    """The time is up, and the operation may have been applied. Send it again with the same id."""

    def __init__(self, transaction_id: str, cause: str) -> None:
        super().__init__(f"{transaction_id} may or may not have been applied: {cause}")
        self.transaction_id = transaction_id


class Unavailable(SyncpayError):
    """The time is up, and this call has changed nothing."""


class Unproven(SyncpayError):
    """A receipt does not prove its operation."""
