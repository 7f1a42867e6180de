"""Verifies receipts: C2SP tlog-proof under a tlog-policy, with the tree of RFC 9162."""

import base64
import hashlib
from dataclasses import dataclass, field

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from .errors import Unproven
from .operations import compact_id

# The kinds of keys (C2SP signed-note).
LOG, WITNESS = 1, 4
# The kinds of records: a plain payment, and the operations with an envelope.
PAYMENT, ENVELOPED = 1, {4, *range(12, 20)}


@dataclass(frozen=True)
class Receipt:
    """A request that is in the signed log. That does not prove that the ledger applied it."""

    sequence: int
    # None if no client sent the event.
    transaction_id: str | None
    signers: tuple[str, ...]
    # The receipt, to keep.
    text: str = field(repr=False)


def _hash(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def _bytes(text: str) -> bytes:
    return base64.b64decode(text, validate=True)


def _has_signed(key: str, body: str, signatures: list[str]) -> bool:
    name, _, encoded = key.split("+", 2)
    raw = _bytes(encoded)
    key_id = _hash(name.encode(), b"\n", raw)[:4]
    for line in signatures:
        _, signer, blob = line.split(" ")
        signature, message = _bytes(blob), body
        if signer != name or signature[:4] != key_id or raw[0] not in (LOG, WITNESS):
            continue
        if raw[0] == WITNESS:
            message = f"cosignature/v1\ntime {int.from_bytes(signature[4:12], 'big')}\n{body}"
        start = 12 if raw[0] == WITNESS else 4
        Ed25519PublicKey.from_public_bytes(raw[1:]).verify(signature[start:], message.encode())
        return True
    return False


def _signers(body: str, signatures: list[str], policy: str) -> tuple[str, ...]:
    """The witnesses that have signed a checkpoint. Raises unless they satisfy the policy."""
    satisfied, witnesses, has_log, quorum = {"none": True}, [], False, ""
    lines = [line.split() for line in policy.splitlines() if line.strip()[:1] not in ("", "#")]
    for kind, name, *rest in lines:
        if kind == "log":
            is_origin = name.split("+")[0] == body.split("\n")[0]
            has_log = has_log or is_origin and _has_signed(name, body, signatures)
        elif kind == "witness":
            satisfied[name] = _has_signed(rest[0], body, signatures)
            witnesses += [name] if satisfied[name] else []
        elif kind == "group":
            members = set(rest[1:])
            needed = len(members) if rest[0] == "all" else 1 if rest[0] == "any" else int(rest[0])
            satisfied[name] = sum(satisfied[member] for member in members) >= max(needed, 1)
        elif kind == "quorum":
            quorum = name
        else:
            raise ValueError(f"the policy has a line {kind}")
    if not has_log or not satisfied[quorum]:
        raise Unproven("it lacks signatures that the policy requires")
    return tuple(witnesses)


def _root(leaf: bytes, index: int, size: int, path: list[bytes]) -> bytes:
    """The root of a tree of `size` leaves, by its definition (RFC 9162, 2.1.3.1)."""
    if size == 1 or not path:
        return leaf if size == 1 and not path else b""
    left = 1 << (size - 1).bit_length() - 1
    if index < left:
        below = _root(leaf, index, left, path[:-1])
        return below and _hash(b"\1", below, path[-1])
    below = _root(leaf, index - left, size - left, path[:-1])
    return below and _hash(b"\1", path[-1], below)


def _transaction_id(record: bytes) -> str | None:
    kind, flags, clock = record[3:6]
    if kind != PAYMENT and kind not in ENVELOPED:
        return None
    # The stamp, then a payment's amount and currency. Zero stands for a varint.
    sizes = [0, 0, 8, 0, 0, 0, 0] + [0] * (clock >> 4 & 1) + ([0, 3] if kind == PAYMENT else [])
    at = 6
    for size in sizes:
        at += size or next(n for n, byte in enumerate(record[at:] + b"\0", 1) if byte < 128)
    if flags & 1:
        return record[at + 1 : at + 1 + record[at]].decode("ascii")
    return compact_id(int.from_bytes(record[at : at + 16], "big"))


def verify_receipt(text: str, policy: str) -> Receipt:
    """Verifies a receipt with nothing but the public keys. Raises Unproven."""
    try:
        lines = text.removeprefix("\ufeff").replace("\r\n", "\n").strip()
        proof, checkpoint, signatures = lines.split("\n\n")
        title, extra, place, *path = proof.split("\n")
        if title != "c2sp.org/tlog-proof@v1":
            raise Unproven("it is not a receipt")
        signers = _signers(checkpoint + "\n", signatures.split("\n"), policy.removeprefix("\ufeff"))
        record, index = _bytes(extra.removeprefix("extra ")), int(place.removeprefix("index "))
        _, size, root, *_ = checkpoint.split("\n")
        found = _root(_hash(b"\0", record), index, int(size), [_bytes(line) for line in path[:65]])
        if not 0 <= index < int(size) or not found or found != _bytes(root):
            raise Unproven("the event is not in the signed tree")
        return Receipt(index + 1, _transaction_id(record), signers, text)
    except InvalidSignature as error:
        raise Unproven("a signature is invalid") from error
    except (ValueError, KeyError, IndexError) as error:
        raise Unproven(f"the receipt or the policy is malformed: {error}") from error
