"""A gateway before one node, which can fail in the ways that real ones do."""

import json
import time

# Errors that gateways write themselves. Some use the same words as a node.
ERRORS = [
    (503, {"statusCode": 503, "code": "FST_ERR_HANDLER_TIMEOUT", "error": "Service Unavailable"}),
    (503, {"code": "overloaded", "error": "try later"}),
    (503, {"code": 503, "error": "upstream failed"}),
    (504, {"code": "gateway_timeout", "error": "upstream failed"}),
    (507, {"code": "disk_full", "error": "the response cannot be buffered"}),
    (400, {"code": "bad_request", "error": "invalid upstream response"}),
    (403, {"code": "forbidden", "error": "the response is blocked"}),
    (408, {"code": "request_timeout", "error": "too slow"}),
    (409, {"code": "conflict", "error": "the request was rejected"}),
    (413, "<html>Too large</html>"),
    (413, {"code": "body_too_large", "error": "the response is too large"}),
    (400, {"code": "json_parse_error", "error": "invalid upstream response"}),
    (421, "Misdirected Request"),
    (422, {"code": "validation_failed", "error": "invalid upstream response"}),
    (429, {"code": "rate_limited", "error": "slow down"}),
    (404, "<html>Not found</html>"),
    (200, {"status": "success"}),
    (202, ""),
]
BUSY = 503, {"error": "too many payments wait", "code": "overloaded", "source": "syncpay"}
REVOKED = 401, {"error": "the key is revoked", "code": "api_key_invalid", "source": "syncpay"}
# The body of a refusal whose code is also that of a rejection.
TOO_PRECISE = {"error": "too many decimals", "code": "amount_too_precise", "source": "syncpay"}


def respond(request, status, body, missing=0):
    """Sends a response. With `missing`, the connection ends so many bytes too early."""
    if not isinstance(body, bytes):
        body = (body if isinstance(body, str) else json.dumps(body)).encode()
    request.send_response(status)
    request.send_header("Content-Type", "application/json")
    request.send_header("Content-Length", str(len(body) + missing))
    request.end_headers()
    request.wfile.write(body)
    request.close_connection = missing > 0


# A fault gets a request, and a function that passes it on and returns the node's response.


def instead(status, body):
    """The node does not get the request."""
    return lambda request, _: respond(request, status, body)


def afterwards(status, body):
    """The node's response is replaced."""
    return lambda request, forward: respond(request, status, forward() and body)


def passed(request, forward):
    response = forward()
    respond(request, response.status_code, response.content)


def dropped(request, _):
    request.close_connection = True


def lost(request, forward):
    dropped(request, forward())


def cut(request, forward, missing=0):
    response = forward()
    respond(request, response.status_code, response.content[: len(response.content) // 2], missing)


def echoed(request, forward):
    respond(request, 200, forward() and request.body)


def unmarked(request, forward):
    """Passes the node's response on without the field that shows who wrote it."""
    response = forward()
    respond(request, response.status_code, response.content.replace(b',"source":"syncpay"', b""))


def other_status(status):
    """Passes the node's body on, but with this status."""
    return lambda request, forward: respond(request, status, forward().content)


def random_fault(rng, seconds):
    """Delays are up to `seconds`."""
    delay, status = rng.uniform(0, seconds), rng.choice(ERRORS)[0]

    def late(request, forward):
        time.sleep(delay)
        passed(request, forward)

    return rng.choice([
        passed, unmarked, dropped, lost, cut, echoed, late, other_status(status),
        lambda request, forward: cut(request, forward, missing=9), instead(*rng.choice(ERRORS)),
        *[afterwards(*rng.choice(ERRORS))] * 6, instead(*BUSY), instead(*REVOKED),
    ])  # fmt: skip
