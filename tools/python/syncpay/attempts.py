"""One attempt of a request, and what its response or its failure means."""

import json
import time
from collections.abc import Generator
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, NamedTuple, TypeVar

from . import classifier
from .addresses import Address
from .connections import Response
from .errors import Refused

T = TypeVar("T")
_DECODER = json.JSONDecoder(parse_float=Decimal)


class Message(NamedTuple):
    """A request, for any node. Its method is POST if it has a body."""

    target: str
    body: bytes = b""


MEMBERS = Message("/v1/members")


@dataclass
class Request:
    """One try. It ends after `silence` seconds without a byte, or at the deadline."""

    address: Address
    message: Message
    silence: float
    deadline: float
    # They include the key.
    headers: list[tuple[str, str]] = field(repr=False)
    # Whether the node may wait for events before it responds.
    is_long_poll: bool = False

    @property
    def is_late(self) -> bool:
        return time.monotonic() > self.deadline + 0.1

    def seconds_left(self) -> float:
        """How long the next step may wait."""
        return max(min(self.silence, self.deadline - time.monotonic()), 0.001)


@dataclass
class Reply:
    """What became of one try. `status` is 0 without an answer of a node."""

    status: int = 0
    body: Any = None
    cause: str = ""
    may_have_recorded: bool = False
    retry_after: float = 0
    # An exception that is no failure of the network, such as that of a closed client.
    error: Exception | None = None
    # The status of any response, also of one that no node has written.
    http_status: int = 0

    @property
    def is_other_ledger(self) -> bool:
        return self.status == 421 and self.body["code"] == "other_ledger"

    def raise_refusal(self) -> None:
        """Raises if no further try can succeed."""
        if self.error:
            raise self.error
        # A gateway may have passed an operation on, and then only another try gives its outcome.
        if self.status in (0, 200) or self.may_have_recorded and self.status != 413:
            return
        if not classifier.is_transient(self.status, self.body["code"]):
            raise Refused(self.status, self.body["code"], self.body.get("error", ""), self.body)


# A float asks for a pause of so many seconds.
Call = Generator[Request | float, Reply, T]
# A call that hands out lists of items as it goes.
Listing = Generator[Request | float | list[T], Reply, None]


def reply_to(message: Message, response: Response) -> Reply:
    reply = _read(message, response)
    reply.http_status = response.status
    return reply


def _read(message: Message, response: Response) -> Reply:
    status, headers, content = response
    kind = headers.get(b"content-type", b"")
    path, _, query = message.target.partition("?")
    # Any other page comes from a proxy.
    is_page = path.startswith(("/docs", "/console")) or "=html" in query
    if status == 200 and not message.body and (is_page or b"html" not in kind):
        if kind.startswith((b"text/", b"application/xml")):
            return Reply(status, content.decode(errors="replace"))
        if kind and b"json" not in kind:
            return Reply(status, content)
    try:
        body = _DECODER.decode(content.decode(json.detect_encoding(content), "surrogatepass"))
        if status == 200:
            return Reply(status, body)
        cause = body["error"] + " (" + body["code"] + ")"
    except (ValueError, KeyError, TypeError, ArithmeticError, RecursionError):
        if status == 413:
            body = {"code": "body_too_large", "error": "A proxy refused the request as too large"}
            return Reply(status, body, may_have_recorded=True)
        return Reply(cause=f"no syncpay node responds there ({status})", may_have_recorded=True)
    is_write = bool(message.body) and "dry_run" not in query
    is_of_node = classifier.is_of_node(body)
    in_doubt = not is_of_node or classifier.leaves_doubt(status, body["code"])
    delay = headers.get(b"retry-after", b"")
    return Reply(status, body, cause, is_write and in_doubt, float(delay) if delay.isdigit() else 0)
