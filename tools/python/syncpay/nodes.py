"""The nodes of one cluster, and the tries of a request."""

import random
import re
import time
from collections.abc import Callable, Sequence

from .addresses import address_of, node_url, seed_url, without_passwords
from .attempts import MEMBERS, Call, Message, Reply, Request
from .errors import Refused, Unavailable
from .values import UNREADABLE, Fields

# A little more than a node takes to say that an outcome is unknown.
TRY_SECONDS = 4.0
# So long may cancelled calls wait for a node in vain, before it is checked, and then demoted.
_PATIENCE_SECONDS = 0.5
_CHECK_PATIENCE_SECONDS = 2.0
_USUAL = ("Accept", "*/*"), ("Accept-Encoding", "gzip, deflate"), ("User-Agent", "syncpay-python")


def _authorization(key: str) -> str:
    # A key from a file ends with a line break. Errors of h11 would quote the header.
    if not re.fullmatch(r"[!-~]+", key.strip()):
        raise ValueError("the key has a space, or a character that is not ASCII")
    return "Bearer " + key.strip()


class Nodes:
    """Finds the members, and sends nothing to an address before it has shown its cluster."""

    def __init__(
        self, seeds: Sequence[str], key: str | Callable[[], str] | None, has_tls_files: bool = False
    ) -> None:
        self.urls = [seed_url(seed, has_tls_files, bool(key)) for seed in seeds]
        if not self.urls:
            raise ValueError("give the URL of at least one node")
        if key and isinstance(key, str):
            _authorization(key)
        self.key = key
        self.is_secret = any(url.startswith("https:") for url in self.urls)
        # Whether the key may go to other hosts without TLS.
        self.may_be_plain = not key or any(seed.lower().startswith("http://") for seed in seeds)
        self.confirmed: frozenset[str] = frozenset()
        self.member_keys: frozenset[str] = frozenset()
        # Requests name it, and a node of another ledger refuses them.
        self.ledger: str | None = None
        # How long cancelled calls have waited for each node since its last reply, and until when.
        self._unanswered: dict[str, tuple[float, float]] = {}

    def _request(self, url: str, silence: float, deadline: float, message: Message) -> Request:
        key = self.key() if callable(self.key) else self.key
        address = address_of(url)
        headers = [("Host", address.authority), *_USUAL]
        if message.body:
            length = str(len(message.body))
            headers += ("Content-Type", "application/json"), ("Content-Length", length)
        if address.basic:
            headers.append(("Authorization", address.basic))
        elif key and (address.is_secure or not self.is_secret):
            headers.append(("Authorization", _authorization(key)))
        if self.ledger:
            headers.append(("Syncpay-Ledger", self.ledger))
        return Request(address, message, silence, deadline, headers)

    def _confirm(self, url: str, silence: float, deadline: float) -> Call[Reply | None]:
        """Learns the members from a node. Returns the failure if it is none of this cluster."""
        reply = yield self._request(url, silence, deadline, MEMBERS)
        reply.may_have_recorded = False
        if reply.status != 200:
            return reply
        try:
            return self._learn(url, reply.body)
        except UNREADABLE:
            return Reply(cause="no syncpay node responds there")

    def _learn(self, url: str, body: Fields) -> Reply | None:
        keys = {member["public_key"] for member in body["members"]} - {None}
        ledger = body.get("ledger")
        is_known = ledger is not None and ledger == self.ledger
        if not is_known and self.member_keys and not keys & self.member_keys:
            return Reply(cause="it belongs to another cluster")
        self.member_keys |= keys
        self.ledger = self.ledger or ledger
        # A cluster has no ledger at its very start.
        if self.ledger:
            self.confirmed |= {url}
        for member in body["members"]:
            found = node_url(member["client"]) if member["client"] else url
            may_be_plain = self.may_be_plain or address_of(found).is_loopback
            is_safe = found.startswith("https:") or (may_be_plain and not self.is_secret)
            is_reachable = address_of(url).is_loopback or not address_of(found).is_loopback
            if found not in self.urls and is_safe and is_reachable:
                self.urls = [*self.urls, found]
        return None

    def _demote(self, url: str) -> None:
        """A node that has failed is asked last from now on, and may be another node by then."""
        self.urls = [other for other in self.urls if other != url] + [url]
        self.confirmed = frozenset()

    def _note_cancelled(self, url: str, sent: float, was_check: bool) -> None:
        """A cancelled call says nothing about a node, but all callers' deadlines may be too short
        to find it frozen. So after a long silence, the next call first asks for the members, which
        a node answers at once. The node is demoted only if that stays unanswered too."""
        now = time.monotonic()
        waited, until = self._unanswered.get(url, (0, sent))
        waited += now - max(sent, until)
        is_patient = waited < (_CHECK_PATIENCE_SECONDS if was_check else _PATIENCE_SECONDS)
        self._unanswered[url] = (waited if is_patient else 0, now)
        if not is_patient:
            self.confirmed -= {url}
            if was_check:
                self._demote(url)

    def ask(
        self,
        seconds: float,
        request: Callable[[], Message],
        is_final: Callable[[Reply], bool],
        wait: float = 0,
        refuses_others: bool = False,
    ) -> Call[Reply]:
        """Sends `request()` to one node after the other, until a reply is final.

        `wait` is how long a node may wait before it answers. Raises Refused or Unavailable; with
        `refuses_others` the former, if another ledger is at all addresses.
        """
        began = time.monotonic()
        deadline, pause = began + seconds + wait, 0.05
        causes: dict[str, str] = {}
        while True:
            asked, retry_after, is_other_ledger = set(), 0.0, refuses_others
            while url := next((url for url in self.urls if url not in asked), None):
                asked.add(url)
                if time.monotonic() >= deadline:
                    raise Unavailable("; ".join(map(": ".join, causes.items())))
                # Later tries wait longer, so that a slow answer arrives.
                sent = time.monotonic()
                silence = max(TRY_SECONDS, sent - began)
                reply, is_check = None, url not in self.confirmed
                try:
                    if is_check:
                        reply = yield from self._confirm(url, silence, deadline)
                        self._unanswered[url] = (0, time.monotonic())
                    if reply is None:
                        is_check = False
                        step = self._request(url, silence + wait, deadline, request())
                        step.is_long_poll = wait > 0
                        reply = yield step
                        self._unanswered[url] = (0, time.monotonic())
                        if is_final(reply):
                            return reply
                except GeneratorExit:
                    self._note_cancelled(url, sent, is_check)
                    raise
                reply.raise_refusal()
                causes[without_passwords(url)] = reply.cause
                self._demote(url)
                retry_after = max(retry_after, reply.retry_after)
                is_other_ledger = is_other_ledger and reply.is_other_ledger
            if is_other_ledger:
                raise Refused(421, "other_ledger", "Another cluster is at the nodes' addresses")
            rest = min(max(pause, retry_after), 1) * random.uniform(0.5, 1)
            yield max(min(rest, deadline - time.monotonic()), 0)
            pause *= 2
