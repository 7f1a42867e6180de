"""The nodes of one cluster, and the tries of a request."""

import ipaddress
import json
import os
import random
import re
import ssl
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

import httpx

from .errors import Refused

# A little more than a node takes to say that an outcome is unknown.
TRY_SECONDS = 4.0


@dataclass
class Reply:
    """What became of one try. `status` is 0 without an answer of a node."""

    status: int = 0
    body: Any = None
    cause: str = ""
    may_have_recorded: bool = False
    retry_after: float = 0

    def raise_refusal(self) -> None:
        """Raises if no further try can succeed."""
        if 400 <= self.status < 500 and self.status not in (408, 425, 429):
            raise Refused(self.status, self.body["code"], self.body.get("error", ""))


def _is_loopback(url: str) -> bool:
    host = httpx.URL(url).host
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def without_passwords(text: str) -> str:
    """Text with URLs, fit for a message."""
    return re.sub(r"(^|://)[^/\s]*@", r"\1", text)


def _authorization(key: str) -> str:
    # A key from a file ends with a line break. Errors of httpx would quote the header.
    if not re.fullmatch(r"[!-~]+", key.strip()):
        raise ValueError("the key has a space, or a character that is not ASCII")
    return "Bearer " + key.strip()


def _url(text: str) -> str:
    url = (text if "://" in text else "http://" + text).rstrip("/")
    if not url.startswith(("http://", "https://")) or not httpx.URL(url).host:
        raise ValueError(f"{without_passwords(text)!r} is not a node's URL; write http://HOST:PORT")
    return url


def _reply(answer: httpx.Response, content: bytes) -> Reply:
    status, delay = answer.status_code, answer.headers.get("Retry-After", "")
    kind, asked = answer.headers.get("Content-Type", ""), answer.request
    # Any other page comes from a proxy.
    is_page = asked.url.path.startswith(("/docs", "/console")) or b"=html" in asked.url.query
    if status == 200 and asked.method == "GET" and (is_page or "html" not in kind):
        if kind.startswith(("text/", "application/xml")):
            return Reply(status, content.decode(errors="replace"))
        if kind and "json" not in kind:
            return Reply(status, content)
    try:
        body = json.loads(content, parse_float=Decimal)
        cause = "" if status == 200 else f"{body['error']} ({body['code']})"
    except (ValueError, KeyError, TypeError):
        if status == 413:
            return Reply(status, {"code": "body_too_large", "error": "A proxy refuses the size"})
        return Reply(cause=f"no syncpay node answers there ({status})", may_have_recorded=True)
    in_doubt = status == 500 or status != 200 and body["code"] == "outcome_unknown"
    return Reply(status, body, cause, in_doubt, int(delay) if delay.isdecimal() else 0)


class Nodes:
    """Finds the members, and sends nothing to an address before it has shown its cluster."""

    def __init__(
        self, seeds: Sequence[str], key: str | Callable[[], str] | None, tls: ssl.SSLContext
    ) -> None:
        self.urls = [_url(seed) for seed in seeds]
        if not self.urls:
            raise ValueError("give the URL of at least one node")
        if key and isinstance(key, str):
            _authorization(key)
        self.key = key
        self.is_secret = any(url.startswith("https:") for url in self.urls)
        self.tls = tls
        self.pool = self._new_pool()
        self.confirmed: frozenset[str] = frozenset()
        self.member_keys: frozenset[str] = frozenset()

    def _new_pool(self) -> tuple[int, httpx.Client]:
        # Without a limit, so that threads which wait for events leave connections for payments.
        limits = httpx.Limits(max_connections=None, max_keepalive_connections=100)
        return os.getpid(), httpx.Client(verify=self.tls, trust_env=False, limits=limits)

    @property
    def http(self) -> httpx.Client:
        """The connections of this process. On its parent's, it would read the parent's answers."""
        if self.pool[0] != os.getpid():
            self.pool = self._new_pool()
        return self.pool[1]

    def _ask(
        self, url: str, silence: float, deadline: float, method: str, path: str, **options: Any
    ) -> Reply:
        """One try. It ends after `silence` seconds without a byte, or at the deadline."""
        key = self.key() if callable(self.key) else self.key
        headers = {"Content-Type": "application/json"}
        if key and (url.startswith("https:") or not self.is_secret):
            headers["Authorization"] = _authorization(key)
        seconds = max(min(silence, deadline - time.monotonic()), 0.001)
        try:
            with self.http.stream(
                method, url + path, headers=headers, timeout=seconds, **options
            ) as answer:
                pieces: list[bytes] = []
                for piece in answer.iter_bytes():
                    if pieces and time.monotonic() > deadline:
                        raise httpx.ReadTimeout("the answer arrives too slowly")
                    pieces.append(piece)
        except (httpx.TransportError, httpx.DecodingError) as error:
            is_unsent = isinstance(error, httpx.ConnectError | httpx.ConnectTimeout)
            return Reply(cause=str(error) or type(error).__name__, may_have_recorded=not is_unsent)
        return _reply(answer, b"".join(pieces))

    def _confirm(self, url: str, deadline: float) -> Reply | None:
        """Learns the members from a node. Returns the failure if it is none of this cluster."""
        reply = self._ask(url, TRY_SECONDS, deadline, "GET", "/v1/members")
        reply.may_have_recorded = False
        if reply.status != 200:
            return reply
        if not isinstance(reply.body, dict) or "members" not in reply.body:
            return Reply(cause="no syncpay node answers there")
        keys = {member["public_key"] for member in reply.body["members"]} - {None}
        if self.member_keys and not keys & self.member_keys:
            return Reply(cause="it belongs to another cluster")
        self.member_keys |= keys
        self.confirmed |= {url}
        for member in reply.body["members"]:
            found = _url(member["client"]) if member["client"] else url
            is_safe = found.startswith("https:") or not self.is_secret
            is_reachable = _is_loopback(url) or not _is_loopback(found)
            if found not in self.urls and is_safe and is_reachable:
                self.urls = [*self.urls, found]
        return None

    def tries(
        self, seconds: float, request: Callable[[], dict[str, Any]], wait: float = 0
    ) -> Iterator[tuple[str, Reply]]:
        """Sends `request()` to one node after the other, until the caller or the time stops it.

        `wait` is how long a node may wait before it answers.
        """
        deadline, pause = time.monotonic() + seconds + wait, 0.05
        while True:
            asked, retry_after = set(), 0.0
            while url := next((url for url in self.urls if url not in asked), None):
                asked.add(url)
                if time.monotonic() >= deadline:
                    return
                reply = None if url in self.confirmed else self._confirm(url, deadline)
                reply = reply or self._ask(url, TRY_SECONDS + wait, deadline, **request())
                yield without_passwords(url), reply
                # It has failed: it is asked last from now on, and may be another node by then.
                self.urls = [other for other in self.urls if other != url] + [url]
                self.confirmed = frozenset()
                retry_after = max(retry_after, reply.retry_after)
            rest = min(max(pause, retry_after), 1) * random.uniform(0.5, 1)
            time.sleep(max(min(rest, deadline - time.monotonic()), 0))
            pause *= 2
