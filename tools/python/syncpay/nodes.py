"""The nodes of one cluster, and the tries of a request."""

import ipaddress
import random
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


def _url(text: str) -> str:
    url = (text if "://" in text else "http://" + text).rstrip("/")
    if not url.startswith(("http://", "https://")) or not httpx.URL(url).host:
        raise ValueError(f"{text!r} is not a node's URL; write http://HOST:PORT")
    return url


class Nodes:
    """Finds the members, and sends nothing to an address before it has shown its cluster."""

    def __init__(
        self, seeds: Sequence[str], key: str | Callable[[], str] | None, tls: ssl.SSLContext
    ) -> None:
        self.urls = [_url(seed) for seed in seeds]
        if not self.urls:
            raise ValueError("give the URL of at least one node")
        self.key = key
        self.is_secret = any(url.startswith("https:") for url in self.urls)
        self.http = httpx.Client(verify=tls, trust_env=False)
        self.confirmed: frozenset[str] = frozenset()
        self.member_keys: frozenset[str] = frozenset()

    def _ask(self, url: str, seconds: float, method: str, path: str, **options: Any) -> Reply:
        key = self.key() if callable(self.key) else self.key
        headers = {"Content-Type": "application/json"}
        if key and (url.startswith("https:") or not self.is_secret):
            headers["Authorization"] = f"Bearer {key}"
        try:
            answer = self.http.request(
                method, url + path, headers=headers, timeout=max(seconds, 0.001), **options
            )
        except httpx.TransportError as error:
            is_unsent = isinstance(
                error, httpx.ConnectError | httpx.ConnectTimeout | httpx.PoolTimeout
            )
            return Reply(cause=str(error) or type(error).__name__, may_have_recorded=not is_unsent)
        status, delay = answer.status_code, answer.headers.get("Retry-After", "")
        if status == 200 and answer.headers.get("Content-Type", "").startswith("text/plain"):
            return Reply(status, answer.text)
        try:
            body = answer.json(parse_float=Decimal)
            cause = "" if status == 200 else f"{body['error']} ({body['code']})"
        except (ValueError, KeyError, TypeError):
            return Reply(cause=f"no syncpay node answers there ({status})", may_have_recorded=True)
        in_doubt = status == 500 or status != 200 and body["code"] == "outcome_unknown"
        return Reply(status, body, cause, in_doubt, int(delay) if delay.isdecimal() else 0)

    def _confirm(self, url: str, seconds: float) -> Reply | None:
        """Learns the members from a node. Returns the failure if it is none of this cluster."""
        reply = self._ask(url, seconds, "GET", "/v1/members")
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
                left = deadline - time.monotonic()
                if left <= 0:
                    return
                is_known = url in self.confirmed
                reply = None if is_known else self._confirm(url, min(left, TRY_SECONDS))
                left = min(deadline - time.monotonic(), TRY_SECONDS + wait)
                reply = reply or self._ask(url, left, **request())
                yield url, reply
                # It has failed: it is asked last from now on, and may be another node by then.
                self.urls = [other for other in self.urls if other != url] + [url]
                self.confirmed = frozenset()
                retry_after = max(retry_after, reply.retry_after)
            rest = min(max(pause, retry_after), 1) * random.uniform(0.5, 1)
            time.sleep(max(min(rest, deadline - time.monotonic()), 0))
            pause *= 2
