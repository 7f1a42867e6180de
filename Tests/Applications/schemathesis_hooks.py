"""What JSON Schema cannot say of this API. Every other failure of schemathesis counts."""

import schemathesis

# Refusals of values whose validity depends on another field, on the cluster's state or on Unicode.
DEPENDENT = {
    "same_account", "currency_unknown", "amount_too_precise", "amount_too_large",
    "amount_not_positive", "transaction_id_differs", "cursor_invalid",
}  # fmt: skip


@schemathesis.hook
def filter_failure(context, failure, case, response):
    name = type(failure).__name__
    try:
        body = response.json()
    except ValueError:
        return True
    if name == "RejectedPositiveData":
        return body.get("code") not in DEPENDENT
    if name == "AcceptedNegativeData" and isinstance(body, list):
        # A list is answered 200, with the refusal in the place of its element.
        return not any(item.get("http_status") == 400 for item in body)
    return True
