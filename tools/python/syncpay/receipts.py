"""Verifies receipts: C2SP tlog-proof under a tlog-policy, with the tree of RFC 9162."""

import base64
import struct
from dataclasses import dataclass, field
from decimal import Decimal

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from .errors import Unproven
from .operations import compact_id
from .outcomes import Step, proven_statement, read_statement, sha256, tree_root
from .tables import RECORD_KINDS

# The kinds of keys (C2SP signed-note).
LOG, WITNESS = 1, 4
# The kind of a plain payment's record. The other operations have an envelope.
PAYMENT = 1
# Lines among the signatures: a witness's under the first three lines alone, and the outcome.
PLAIN, OUTCOME = "— syncpay/plain/", "— syncpay/outcome "


@dataclass(frozen=True)
class Receipt:
    """A request that is in the signed log, and what the ledger did with it."""

    sequence: int
    # None if no client sent the event.
    transaction_id: str | None
    signers: tuple[str, ...]
    # "applied", "duplicate" or the code of the rejection. None if the receipt does not prove it:
    # it is from before feature level 5.
    outcome: str | None
    steps: tuple[Step, ...]
    # The receipt, to keep.
    text: str = field(repr=False)


def _bytes(text: str) -> bytes:
    return base64.b64decode(text, validate=True)


def _has_signed(key: str, body: str, signatures: list[str]) -> bool:
    name, _, encoded = key.split("+", 2)
    raw = _bytes(encoded)
    key_id = sha256(name.encode(), b"\n", raw)[:4]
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
    head = "".join(line + "\n" for line in body.split("\n")[:3])
    plain = ["— " + line.removeprefix(PLAIN) for line in signatures if line.startswith(PLAIN)]
    for kind, name, *rest in lines:
        if kind == "log":
            is_origin = name.split("+")[0] == body.split("\n")[0]
            has_log = has_log or is_origin and _has_signed(name, body, signatures)
        elif kind == "witness":
            key = rest[0]
            satisfied[name] = _has_signed(key, body, signatures) or _has_signed(key, head, plain)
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


def _varint(record: bytes, at: int) -> tuple[int, int]:
    """A number, and the offset after it."""
    count = next(n for n, byte in enumerate(record[at:] + b"\0", 1) if byte < 128)
    return sum((record[at + n] & 127) << 7 * n for n in range(count)), at + count


def _request(record: bytes) -> tuple[str | None, Step | None]:
    """The id of a client's record, and what a plain payment asks for."""
    kind, flags, clock = record[3:6]
    if kind not in RECORD_KINDS:
        return None, None
    at = 6
    # The stamp. Zero stands for a varint.
    for size in [0, 0, 8, 0, 0, 0, 0] + [0] * (clock >> 4 & 1):
        at = at + size if size else _varint(record, at)[1]
    if kind == PAYMENT:
        units, at = _varint(record, at)
        currency, at = record[at : at + 3].decode(), at + 3
    if flags & 1:
        id, at = record[at + 1 : at + 1 + record[at]].decode("ascii"), at + 1 + record[at]
    else:
        id, at = compact_id(int.from_bytes(record[at : at + 16], "big")), at + 16
    if kind != PAYMENT:
        return id, None
    names = []
    for _ in range(2):
        count, at = _varint(record, at)
        names.append(record[at : at + count].decode())
        at += count
    return id, Step("payment", names[0], names[1], Decimal(f"{units}E-{flags >> 2 & 7}"), currency)


def _outcome(
    record: bytes, sequence: int, extensions: list[str], last_line: str
) -> tuple[str | None, tuple[Step, ...]]:
    heads = [line.split(" ") for line in extensions if line.startswith("outcomes ")]
    id, plain = _request(record)
    if not heads or id is None:
        return None, ()
    proof = _bytes(last_line.removeprefix(OUTCOME)) if last_line.startswith(OUTCOME) else b""
    if proof[:4] != b"out1":
        raise Unproven("its outcome was removed, so it may hide a rejection")
    statement = proven_statement(proof[4:], record, sequence, int(heads[0][1]), _bytes(heads[0][2]))
    if statement:
        return read_statement(statement)
    if plain is None:
        raise Unproven("it lacks its outcome")
    return "applied", (plain,)


def verify_receipt(text: str, policy: str, *, any_outcome: bool = False) -> Receipt:
    """Verifies a receipt with nothing but the public keys.

    Raises Unproven; without `any_outcome` also if it proves that the request was not applied.
    """
    try:
        lines = text.removeprefix("\ufeff").replace("\r\n", "\n").strip()
        proof, checkpoint, signatures = lines.split("\n\n")
        title, extra, place, *path = proof.split("\n")
        if title != "c2sp.org/tlog-proof@v1":
            raise Unproven("it is not a receipt")
        signers = _signers(checkpoint + "\n", signatures.split("\n"), policy.removeprefix("\ufeff"))
        record, index = _bytes(extra.removeprefix("extra ")), int(place.removeprefix("index "))
        _, size, root, *extensions = checkpoint.split("\n")
        hashes = [_bytes(line) for line in path[:65]]
        if tree_root(sha256(b"\0", record), index, int(size), hashes) != _bytes(root):
            raise Unproven("the event is not in the signed tree")
        outcome, steps = _outcome(record, index + 1, extensions, signatures.split("\n")[-1])
        if outcome not in (None, "applied") and not any_outcome:
            raise Unproven(f"it proves that the request was not applied ({outcome})")
        return Receipt(index + 1, _request(record)[0], signers, outcome, steps, text)
    except InvalidSignature as error:
        raise Unproven("a signature is invalid") from error
    except (ValueError, KeyError, IndexError, struct.error) as error:
        raise Unproven(f"the receipt or the policy is malformed: {error}") from error
