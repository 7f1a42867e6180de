"""Verifies the outcome in a receipt, as the page OutcomeTree.md describes it."""

import hashlib
import io
import struct
from dataclasses import dataclass
from decimal import Decimal

from .errors import Unproven
from .tables import OUTCOME_CODES, POSTING_TYPES


@dataclass(frozen=True)
class Step:
    """What an applied operation did to two accounts."""

    type: str
    sender: str
    receiver: str
    # What it moved, reserved or released.
    amount: Decimal
    currency: str


def sha256(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def tree_root(leaf: bytes, index: int, size: int, path: list[bytes]) -> bytes | None:
    """The root of a tree of `size` leaves, by its definition (RFC 9162, 2.1.3.1)."""
    if size == 1 or not path or not 0 <= index < size:
        return leaf if (index, size) == (0, 1) and not path else None
    left = 1 << (size - 1).bit_length() - 1
    if index < left:
        below = tree_root(leaf, index, left, path[:-1])
        return below and sha256(b"\1", below, path[-1])
    below = tree_root(leaf, index - left, size - left, path[:-1])
    return below and sha256(b"\1", path[-1], below)


def proven_statement(proof: bytes, record: bytes, sequence: int, size: int, root: bytes) -> bytes:
    """What the tree says of a record; empty if it has no leaf for it. Raises Unproven."""
    rest, leaves = io.BytesIO(proof), []
    for _ in range(rest.read(1)[0]):
        index, leaf = struct.unpack("<Q40s", rest.read(48))
        path = [rest.read(32) for _ in range(rest.read(1)[0])]
        if tree_root(sha256(b"\0", leaf), index, size, path) != root:
            raise Unproven("an outcome is not in the signed tree")
        leaves.append((index, *struct.unpack("<Q32s", leaf)))
    statement = rest.read()
    own = (sequence, sha256(b"syncpay outcome 1", record, statement))
    before = max((index for index, event, _ in leaves if event < sequence), default=-1)
    after = min((index for index, event, _ in leaves if event > sequence), default=size)
    if not ([leaf[1:] for leaf in leaves] == [own] if statement else before + 1 == after):
        raise Unproven("its outcome was changed, so it may hide a rejection")
    return statement


def read_statement(statement: bytes) -> tuple[str, tuple[Step, ...]]:
    """The outcome's code, and the steps."""
    rest, steps = io.BytesIO(statement[4:]), []
    while head := rest.read(2):
        kind = POSTING_TYPES[head[0] & 127]
        if head[0] & 128:
            *amounts, decimals, length = struct.unpack("<16s16sBB", rest.read(34))
            moved, held = (int.from_bytes(one, "little", signed=True) for one in amounts)
            code = rest.read(length)
        else:
            moved, held, decimals, code = struct.unpack("<qqB3s", rest.read(20))
            code = code[::-1]
        names = [rest.read(*struct.unpack("<H", rest.read(2))).decode() for _ in range(2)]
        units = abs(held) if kind in ("hold", "void", "expiry") else moved
        amount = Decimal(f"{units}E-{decimals}")
        steps.append(Step(kind, names[0], names[1], amount, code.decode()))
    return OUTCOME_CODES.get(statement[0], f"code {statement[0]}"), tuple(steps)
