"""What a failed try proves about an operation.

An operation is "not made" only if no try can have reached a node, or if a node itself says so for
every try. Everything else is in doubt.
"""

from .values import Fields

# The codes with which nodes before 1.4.0, which do not mark their errors, refuse a batch request.
UNMARKED_CODES = frozenset({
    "api_key_invalid", "authorization_repeated", "certificate_refused", "json_lone_surrogate",
    "certificate_required", "credentials_disagree", "credentials_missing", "other_ledger",
    "path_unknown", "payments_elsewhere", "role_missing", "tls_required", "token_refused",
    "too_many_failures", "too_many_payments", "json_not_utf8", "json_string_too_long",
    "json_too_many_members",
})  # fmt: skip


def is_of_node(status: int, error: Fields) -> bool:
    """Whether a node has written an error response, and not a gateway."""
    is_known = status // 100 == 4 and error["code"] in UNMARKED_CODES
    return error.get("source") == "syncpay" or is_known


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


def refuses_position(error: Fields) -> bool:
    """Whether the error may be that of a node before 1.3.0, which cannot check a position."""
    is_marked = error.get("source") == "syncpay"
    return not is_marked and (error["code"], error.get("field")) == ("parameter_invalid", "after")
