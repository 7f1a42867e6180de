"""Checks the claims of segments against each other (SegmentClaims.md).

Rows travel in blocks, one for each bucket of keys, and a bucket is checked with array operations.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

# Most findings that one bucket reports; the earliest ones count.
FINDINGS_MAX = 20
# The roles of an id's row.
NEW, KNOWN, REFUNDED, ABSENT = range(4)
HIGH, LOW, FINGERPRINT, ENTRY, PARTIES, AMOUNT, USE = range(7)
APPLIED = 1
CHAINED = ["hash", "key", "opening", "closing"]
SUMS = ("balance", "held_in", "held_out")
BALANCES = ["account", "currency", "decimals", "entries", *(f"{name}_minor" for name in SUMS)]


@dataclass(frozen=True)
class FalseClaim:
    # An event of the segment that claims it.
    sequence: int
    clause: str
    # Whether the ledger's digest would certainly be another one with the true claim.
    changes_digest: bool


def _id_hashes(rows: Any) -> Any:
    mixed = (rows[:, HIGH] * np.uint64(0x9E3779B97F4A7C15)) ^ rows[:, LOW]
    return mixed * np.uint64(0xD6E8FEB86659FD93)


def _split(rows: Any, hashes: Any, count: int) -> Iterator[tuple[int, Any]]:
    buckets = ((hashes >> np.uint64(32)) % np.uint64(count)).astype(np.min_scalar_type(count))
    order = np.argsort(buckets, kind="stable")
    ends = np.cumsum(np.bincount(buckets, minlength=count))
    rows = rows.take(order, axis=0) if isinstance(rows, np.ndarray) else rows.take(order)
    for bucket, (start, end) in enumerate(zip([0, *ends], ends, strict=False)):
        if end > start:
            yield bucket, rows[int(start) : int(end)]


def pack(table: Any) -> bytes:
    sink = pa.BufferOutputStream()
    with pa.ipc.new_stream(sink, table.schema) as stream:
        stream.write(table)
    return bytes(sink.getvalue())


def unpack(blocks: Iterable[bytes]) -> Any:
    return pa.concat_tables(pa.ipc.open_stream(block).read_all() for block in blocks)


def blocks_of(name: str, batches: list[Any], count: int) -> Iterator[tuple[int, bytes]]:
    """Divides the rows of `ids`, `accounts` or `steps` among `count` buckets."""
    table = pa.Table.from_batches(batches)
    if name == "ids":
        rows = np.column_stack([column.to_numpy().view(np.uint64) for column in table.columns])
        return ((bucket, part.tobytes()) for bucket, part in _split(rows, _id_hashes(rows), count))
    hashes = table["hash"].to_numpy().view(np.uint64)
    return ((bucket, pack(part)) for bucket, part in _split(table, hashes, count))


def join_ids(blocks: Iterable[bytes]) -> list[FalseClaim]:
    """Only the first record of an id is new, and what later segments know of it is true."""
    rows = np.frombuffer(b"".join(blocks), dtype=np.uint64).reshape(-1, 7)
    hashes = _id_hashes(rows)
    ordered = np.sort(hashes)
    repeated = np.unique(ordered[1:][ordered[1:] == ordered[:-1]])
    is_shared = np.zeros(len(rows), dtype=bool)
    if len(repeated):
        is_shared = repeated[np.searchsorted(repeated, hashes) % len(repeated)] == hashes
    rows = rows[is_shared | (rows[:, USE] & 3 != NEW)]
    is_text = rows[:, ENTRY] >> 8 & 1
    order = np.lexsort(
        (rows[:, USE], rows[:, USE] & 3 != NEW, is_text, rows[:, LOW], rows[:, HIGH])
    )
    rows = rows[order]
    keys = np.column_stack([rows[:, HIGH], rows[:, LOW], is_text[order]])
    is_first = np.ones(len(rows), dtype=bool)
    is_first[1:] = (keys[1:] != keys[:-1]).any(axis=1)
    # The first record of each row's id, if it has one.
    first = rows[np.flatnonzero(is_first)[np.cumsum(is_first) - 1]]
    role, event = rows[:, USE] & 3, rows[:, USE] >> 2
    exists = (first[:, USE] & 3 == NEW) & (first[:, USE] >> 2 < event)
    is_same = (rows[:, FINGERPRINT:PARTIES] == first[:, FINGERPRINT:PARTIES]).all(axis=1)
    is_same &= (role != REFUNDED) | (rows[:, PARTIES:USE] == first[:, PARTIES:USE]).all(axis=1)
    is_false = np.where((role == NEW) | (role == ABSENT), exists, ~(exists & is_same))
    places = np.flatnonzero(is_false)
    earliest = places[np.argsort(event[places])][:FINDINGS_MAX]
    return [_false_id(rows[n], first[n] if exists[n] else None) for n in earliest]


def _false_id(row: Any, first: Any) -> FalseClaim:
    event, role = divmod(int(row[USE]), 4)
    if first is None:
        clause = f"event {event} uses an id as that of event {row[ENTRY] >> 9}, which lacks it"
        return FalseClaim(event, clause, False)
    other = int(first[USE]) >> 2
    if role == NEW:
        verb = "applies" if row[ENTRY] & 255 == first[ENTRY] & 255 == APPLIED else "decides"
        return FalseClaim(event, f"event {event} {verb} the id of event {other} again", True)
    if role == ABSENT:
        return FalseClaim(event, f"event {event} takes the id of event {other} for unknown", False)
    return FalseClaim(event, f"event {event} uses false facts of event {other}", False)


def join_chained(name: str, table: Any) -> tuple[list[FalseClaim], Any]:
    """Each opening equals the closing before it, and the first is absent.

    `at` is an event of each row's segment. Also returns the last row of each key.
    """
    table = table.sort_by([(column, "ascending") for column in ("hash", "key", "at")])
    keys, closings = (table[column].combine_chunks() for column in ("key", "closing"))
    continues = pc.equal(keys[1:], keys[:-1])
    earlier = pa.concat_arrays([pa.array([b""]), pc.if_else(continues, closings[:-1], b"")])
    wrong = table.append_column("earlier", earlier).filter(pc.not_equal(table["opening"], earlier))
    earliest = wrong.sort_by("at").slice(0, FINDINGS_MAX).to_pylist()
    found = [_false_link(name, row) for row in earliest]
    return found, table.filter(pa.concat_arrays([pc.invert(continues), pa.array([True])]))


def _false_link(table: str, row: dict[str, Any]) -> FalseClaim:
    claimed, true = row["opening"], row["earlier"]
    is_changed = claimed != row["closing"]
    if table == "steps":
        event = int.from_bytes(row["key"], "big")
        what = "is taken for absent" if not claimed else "has other facts than before"
        return FalseClaim(row["at"], f"the hold or payment of event {event} {what}", is_changed)
    key = row["key"]
    # The code of a wide currency follows its length.
    start = 2 + key[1] if key[0] & 128 else 4
    code = key[2:start] if key[0] & 128 else key[3:0:-1]
    name = f"the account {key[start:].decode()!r} in {code.decode()}"
    # The balance follows the account's number.
    if claimed and true and claimed[4:20] != true[4:20]:
        return FalseClaim(row["at"], f"{name} opens with another balance than it had", is_changed)
    what = "is taken for absent" if not claimed else "opens with another state than it had"
    return FalseClaim(row["at"], f"{name} {what}", False)
