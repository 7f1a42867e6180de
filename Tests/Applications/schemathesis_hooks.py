"""What JSON Schema cannot say of this API. Every other failure of schemathesis counts."""

import os

import schemathesis

# Refusals of requests that the schema allows: the code, and a part of the sentence.
BEYOND_SCHEMA = [
    # It depends on another field.
    ("amount_missing", "timeout_seconds, or both"),
    ("same_account", ""),
    ("field_unsupported", ""),
    ("transaction_id_differs", ""),
    ("_too_precise", ""),
    ("amount_invalid", "needs the field balancing"),
    ("force_invalid", "false with balancing"),
    ("spending_limits_invalid", "absent if the request has spending_limit"),
    ("spending_limits_invalid", "at most one limit for each period"),
    ("total_invalid", "absent unless a leg has"),
    ("amount_max_invalid", "absent unless amount is"),
    ("parameter_invalid", "also needs the parameter currency"),
    ("parameter_invalid", "must be an amount in"),
    ("parameter_invalid", "must not be greater than balance_max"),
    ("parameter_invalid", "not both"),
    ("parameter_invalid", "with to later than from"),
    ("parameter_invalid", "dry run of a batch request"),
    ("parameter_invalid", "The parameter on cannot be combined with"),
    ("parameter_invalid", "must not be after"),
    ("value_invalid", ""),
    # It depends on the cluster's state or settings.
    ("transaction_id_reused", ""),
    ("currency_unknown", ""),
    ("currency_invalid", "a code outside ISO 4217"),
    ("_too_large", ""),
    ("cursor_invalid", ""),
    ("node_unknown", ""),
    ("other_member", ""),
    ("members_malformed", ""),
    ("parameter_invalid", "newest checkpoint"),
    ("parameter_invalid", "the last event"),
    # It is a number, a time, an address or a rule in a string, or a property of Unicode.
    ("amount_not_positive", ""),
    ("total_invalid", "an amount that is above 0"),
    ("expected_amount_invalid", "the hold's current total"),
    ("parameter_invalid", "is not a time"),
    ("field_invalid", "must be a time"),
    ("_invalid", "must be a day"),
    ("field_invalid", "must be host:port"),
    ("field_invalid", "must be a list of"),
    ("_invalid", "control"),
    ("_empty", "white space"),
    ("metadata_invalid", ""),
]


@schemathesis.hook
def before_call(context, case, kwargs):
    """A node connects to a member that is added, so that must be the test's own address."""
    peer = case.body.get("peer") if isinstance(case.body, dict) else None
    if case.path == "/v1/members" and isinstance(peer, str) and ":" in peer:
        case.body["peer"] = os.environ["IDLE_PEER"]


@schemathesis.hook
def filter_failure(context, failure, case, response):
    name = type(failure).__name__
    try:
        body = response.json()
    except ValueError:
        return True
    if name == "RejectedPositiveData":
        code, sentence = body["code"], body["error"]
        return not any(code.endswith(end) and part in sentence for end, part in BEYOND_SCHEMA)
    if name == "AcceptedNegativeData" and response.status_code == 413:
        return False
    if name == "UnsupportedMethodResponse" and case.path.endswith("/annotate"):
        # An id may contain slashes, so this is a read of an operation whose id ends like the route.
        return failure.method != "GET"
    if name == "ServerError" and case.path == "/v1/cluster/finalize":
        # A level of a later version is answered 503 until the members have it.
        return body["code"] != "cluster_not_upgraded"
    if name == "AcceptedNegativeData" and isinstance(body, list):
        # A list is answered 200, with the refusal in the place of its element.
        # A null amount under a used id is compared with the logged request first, which gives 422.
        return not any(item.get("http_status") in (400, 422) for item in body)
    return True
