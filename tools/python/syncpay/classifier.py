"""What a failed try proves about an operation.

An operation is "not made" only if no try can have reached a node, or if a node itself says so for
every try. Everything else is in doubt.
"""

from .values import Fields


def is_of_node(error: Fields) -> bool:
    """Whether a node has written an error response, and not a gateway."""
    return error.get("source") == "syncpay"


def leaves_doubt(status: int, code: str) -> bool:
    """Whether a try may have made an operation in spite of a node's own error."""
    return code == "outcome_unknown" or not (status // 100 == 4 or status in (503, 507))


def is_transient(status: int, code: str) -> bool:
    """Whether the same request may succeed later or at another node."""
    return status // 100 != 4 or status in (408, 425, 429) or code == "other_ledger"


def may_depend_on_contents(status: int) -> bool:
    """Whether a node or a gateway may refuse a whole request because of one operation in it."""
    return status // 100 == 4 and status not in (408, 421, 425, 429)


def ends_doubt(code: str) -> bool:
    """Whether a node's refusal holds for earlier tries too. Others speak only for their own."""
    return code == "transaction_id_reused"
