#!/usr/bin/env python3
"""Reads syncpay segments. It follows only Formats.md and Ledger.md and shares no code with syncpay.
Verifies every checksum, hash, link and Merkle root, except LZ4's own checksums (use `lz4 -t`).
Prints each event as JSON. Exit status: 0 no fault, 1 a fault, 2 a file cannot be read."""
import argparse, datetime, hashlib, json, signal, struct, sys
sha = lambda data: hashlib.sha256(data).digest()
CLOCK, REFERENCE = ["unsynchronized", "synchronized", "holdover", "disrupted"], ["local", "cluster", "external"]
CROCKFORD, INDEX = "0123456789ABCDEFGHJKMNPQRSTVWXYZ", (b"STXN", b"SACC")

def need(condition, what):
    if not condition: raise ValueError(what)
def lz4_block(data):
    """Decodes a block (LZ4 block format 1.6.4)."""
    out, at = bytearray(), 0
    def length(count):
        nonlocal at
        more = 255 if count == 15 else 0
        while more == 255:
            more, at = data[at], at + 1
            count += more
        return count
    while at < len(data):
        token, at = data[at], at + 1
        count = length(token >> 4)
        out, at = out + data[at:at + count], at + count
        if at >= len(data): break
        offset, at = data[at] | data[at + 1] << 8, at + 2
        need(0 < offset <= len(out), "an LZ4 match starts before the data")
        for _ in range(length(token & 15) + 4): out.append(out[-offset])
    return bytes(out)
def lz4_frame(data):
    """Decodes a frame with independent blocks, block checksums and content size."""
    magic, flags, _, size, _ = struct.unpack_from("<IBBQB", data)
    need(magic == 0x184D2204 and flags & 0x78 == 0x78, "unexpected LZ4 frame header")
    out, at = b"", 15
    while (word := struct.unpack_from("<I", data, at)[0]):
        block = data[at + 4:at + 4 + (word & 0x7FFFFFFF)]
        out, at = out + (block if word >> 31 else lz4_block(block)), at + 8 + len(block)
    need(len(out) == size and at + 4 == len(data), "unexpected length of an LZ4 frame")
    return out

class Fields:
    """Reads the little-endian fields and LEB128 varints of one record."""
    def __init__(self, data): self.data, self.at = data, 0
    def take(self, count):
        self.at += count
        need(self.at <= len(self.data), "a record is too short")
        return self.data[self.at - count:self.at]
    def number(self, form): return struct.unpack("<" + form, self.take(struct.calcsize("<" + form)))[0]
    def varint(self):
        value = shift = 0
        while (byte := self.take(1)[0]) & 128: value, shift = value | (byte & 127) << shift, shift + 7
        return value | byte << shift
    def signed(self): return ((n := self.varint()) >> 1) ^ -(n & 1)
    def text(self, count): return self.take(count).decode()
    def name(self): return self.text(count if (count := self.number("B")) < 255 else self.number("H"))
    def stamp(self):
        clock, node, epoch, raw = self.number("B"), self.varint(), self.varint(), self.number("q")
        correction, bound, ahead, logical = self.signed(), self.varint(), self.signed(), self.varint()
        era = self.varint() if clock & 16 else 0
        return {"raw_ns": raw, "correction_ns": correction, "bound_ns": bound, "node": node, "epoch": epoch,
                "hlc_wall_ns": raw + correction + ahead, "hlc_logical": logical, "hlc_era": era,
                "status": CLOCK[clock & 3], "reference": REFERENCE[clock >> 2 & 3]}

def transaction_id(fields, flags):
    if flags & 1: return fields.text(fields.number("B"))
    bits = int.from_bytes(fields.take(16), "big")
    return "txn_" + "".join(CROCKFORD[bits >> 5 * place & 31] for place in range(25, -1, -1))
def payment(fields):
    flags, stamp, minor, currency = fields.number("B"), fields.stamp(), fields.varint(), fields.text(3)
    name = transaction_id(fields, flags)
    event = {"stamp": stamp, "transaction_id": name, "currency": currency, "minor_units": minor,
             "exponent": flags >> 2 & 7, "sender": fields.text(fields.varint()), "receiver": fields.text(fields.varint())}
    if flags & 2: event["reference"] = fields.text(fields.varint())
    return event | ({"principal": fields.name()} if flags & 32 else {})
def clock_report(fields):
    event = {"stamp": fields.stamp(), "drift_ppb": fields.signed()}
    return event | {"sources": [[fields.number("B"), fields.varint(), fields.signed(), fields.varint(),
                                 fields.varint(), fields.number("B")] for _ in range(fields.varint())]}
def membership(fields):
    event = {"stamp": fields.stamp()}
    for name in ("voters", "outgoing", "learners"):
        event[name] = [fields.number("H") for _ in range(fields.number("B"))]
    event["members"] = [[fields.number("H"), fields.name(), fields.name(),
                         fields.number("Q"), fields.take(fields.number("B")).hex()] for _ in range(fields.number("B"))]
    more = fields.number("B") if fields.at < len(fields.data) else 0
    if more & 2: event["names"] = [fields.name() for _ in event["members"]]
    if more & 4: event["evidence_keys"] = [fields.take(fields.number("B")).hex() for _ in event["members"]]
    return event | ({"forced": True} if more & 1 else {})
def log_progress(fields):
    event = {"stamp": fields.stamp(), "monotonic_ns": fields.varint(), "start": [fields.varint() for _ in range(5)]}
    at, marks = list(event["start"]), []
    for _ in range(fields.number("H")):
        flags, clock = fields.number("B"), [fields.signed() for _ in range(4)]
        for bit, places in enumerate([(0, 1), (2,), (3,), (4,)]):
            if flags >> bit & 1:
                for place in places: at[place] += fields.signed()
        marks.append(clock + at)
    return event | {"marks": marks}
def access(fields):
    event = {"stamp": fields.stamp(), "by": fields.name(), "action": fields.number("B")}
    if event["action"] == 1:
        return event | {"principal": fields.name(), "rules": [
            [fields.number("B"), fields.text(fields.number("B"))] for _ in range(fields.number("B"))]}
    event["id"] = fields.number("Q")
    if event["action"] == 2:
        event |= {"principal": fields.name(), "secret_sha256": fields.take(32).hex(), "expires": fields.number("q")}
    return event
def operation(content):
    """The decoder of a record with the envelope of operations."""
    def decode(fields):
        flags, event = fields.number("B"), {"stamp": fields.stamp()}
        event["transaction_id"] = transaction_id(fields, flags)
        if flags & 32: event["principal"] = fields.name()
        if flags & 2: event["scope"] = {role: [fields.take(fields.varint()).hex() for _ in range(fields.number("B"))]
                                        for role in ("pay", "capture")}
        if flags & 4: event["value_date"] = day(fields)
        return event | content(fields)
    return decode
def currency(f): return {"currency": f.text(f.number("B") if f.data[f.at] < 65 else 3), "exponent": f.number("B")}
def string(fields): return fields.text(fields.varint())
def floor(fields): return fields.signed() if (form := fields.number("B")) == 2 else [None, "unlimited"][form]
def ceiling(fields): return fields.signed() if fields.number("B") else None
def metadata(fields): return {string(fields): string(fields) for _ in range(fields.number("B"))}
def present(fields, **readers): return {name: read(fields) for name, read in readers.items() if fields.number("B")}
def spending_limit(f):
    limit = {"per": ["day", "week", "month", "year"][((mark := f.number("B")) & 15) - 1], "minor_units": f.varint()}
    return limit | ({"restore_released": True} if mark & 16 else {})
def spending_limits(f, flags): return {"spending_limits": [spending_limit(f) for _ in range(f.number("B"))]} if flags & 4 else {}
def open_account(f):
    event = currency(f) | {"account": string(f), "floor": floor(f), "ceiling": f.signed() if (flags := f.number("B")) & 1 else None}
    return event | ({"spending_limit": spending_limit(f)} if flags & 2 else {}) | spending_limits(f, flags) | {"metadata": metadata(f)}
def change_account(f):
    event = currency(f) | {"account": string(f)} | present(f, floor=floor, ceiling=ceiling, state=lambda f: [
        "open", "frozen", "closed", "receive_only"][f.number("B")], metadata=metadata)
    if (flags := f.number("B")) & 1: event["expected_version"] = f.varint()
    if flags & 8: event["lift"] = True
    return event | ({"spending_limit": spending_limit(f) if f.number("B") else None} if flags & 2 else {}) | spending_limits(f, flags)
def adjust_hold(f):
    event = original(f, "hold") | ({"amount": decimal(f)} if (flags := f.number("B")) & 1 else {}) | {"timeout_seconds": f.varint()}
    return event | force(flags & 2) | ({"expected_amount": decimal(f) if f.number("B") else "0"} if flags & 4 else {})
def force(is_forced): return {"force": True} if is_forced else {}
def detailed_payment(f):
    event = {**currency(f), "sender": string(f), "receiver": string(f), "minor_units": f.varint(),
             "balancing": [None, "sender", "receiver", "both", None][mark := f.number("B")], "all": (form := f.number("B")) == 1} | force(mark == 4)
    if form == 2: event |= rest(f)
    return event | present(f, reference=string) | {"metadata": metadata(f)}
def member(mark): return {"member": mark - 1} if mark else {}
def original(f, name):
    event = {name: string(f)} | member((mark := f.number("B")) & 127)
    return event | present(f, reference=string) | {"metadata": metadata(f)} if mark & 128 else event
def check(f): return currency(f) | {"account": string(f)} | present(f, **dict.fromkeys(
    ["entry_count", "balance_min", "balance_max", "available_min", "available_max"], Fields.signed))
def decimal(f): return f"{f.varint()}e{f.signed()}"
def rest(f): return {"rest": True} | ({"amount_max": decimal(f) if form == 1 else "0"} if (form := f.number("B")) else {})
def captured(f): return {"amount": decimal(f)} if (form := f.number("B")) == 1 else rest(f) if form else {}
def group(f):
    total = {"total": decimal(f)} if (count := f.number("B")) & 128 else {}
    members = [{"type": (kind := (OPERATIONS | {21: ("check", check)})[f.number("B")])[0]} | kind[1](f) for _ in range(count & 127)]
    return total | {"operations": members} | present(f, reference=string) | {"metadata": metadata(f)}
def day(f): return str(datetime.date(1970, 1, 1) + datetime.timedelta(f.signed()))
def zone(f): return {"zone": string(f), "offset": f.signed(), "changes": [[f.varint(), f.signed()] for _ in range(f.varint())]}
def expiry(f): return {"stamp": f.stamp(), "hold_sequence": (hold := f.varint()) >> 7} | member(hold & 127)
OPERATIONS = {4: ("open_account", open_account), 12: ("change_account", change_account), 13: ("define_currency", currency),
              14: ("payment", detailed_payment), 15: ("hold", lambda f: detailed_payment(f) | {"timeout_seconds": f.varint()}),
              16: ("capture", lambda f: original(f, "hold") | captured(f) | {"final": (flags := f.number("B")) & 1 == 1} | force(flags & 2)),
              24: ("adjust_hold", adjust_hold),
              26: ("annotate", lambda f: original(f, "operation") | present(f, fingerprint=lambda f: f.number("Q"))),
              17: ("void", lambda f: original(f, "hold")),
              18: ("refund", lambda f: original(f, "payment") | force((flags := f.number("B")) & 2) | ({"amount": decimal(f)} if flags & 1 else {})
                   | (rest(f) if flags & 4 else {}) | present(f, reference=string)), 19: ("group", group),
              23: ("close_period", lambda f: {"through": day(f)} | zone(f) | ({"unchanged_since": f.varint()} if f.at < len(f.data) else {}))}
KINDS = {1: ("payment", payment), 2: ("clock_report", clock_report), 3: ("beacon", lambda f: {"stamp": f.stamp()}),
         5: ("members", membership), 6: ("policy", lambda f: {"stamp": f.stamp(), "key": f.number("H"), "value": f.signed()}),
         7: ("leadership", lambda f: {"stamp": f.stamp(), "target": f.number("H")}), 8: ("clock_measurement", lambda f: {
             "stamp": f.stamp(), "monotonic_ns": f.varint(), "source": [f.number("B"), f.varint(), f.signed(), f.varint(),
                                                                        f.varint(), f.number("B")]}),
         9: ("log_progress", log_progress), 10: ("node_event", lambda f: {
             "stamp": f.stamp(), "topic": f.number("B"), "peer": f.varint(), "number": f.varint(),
             "transaction_id": f.text(f.number("B")), "word": f.text(f.number("B"))}),
         11: ("access", access), 20: ("expiry", expiry), 22: ("zone", lambda f: {"stamp": f.stamp()} | zone(f)),
         25: ("restore_mark", lambda f: {"stamp": f.stamp(), "id": f.number("Q"), "previous": f.number("Q")}),
         **{n: (name, operation(read)) for n, (name, read) in OPERATIONS.items()}}
class Tree:
    """The Merkle tree of RFC 6962 section 2.1, stored as its right edge."""
    def __init__(self): self.size, self.edge, self.tiles = 0, [], []
    def add(self, digest):
        level = 0
        while self.size >> level & 1:
            digest, level = sha(b"\1" + self.edge.pop() + digest), level + 1
            if level == 8: self.tiles.append(digest)
        self.edge.append(digest)
        self.size += 1
    def root(self):
        digest = self.edge[-1] if self.edge else sha(b"")
        for left in reversed(self.edge[:-1]): digest = sha(b"\1" + left + digest)
        return digest

def read(path, before):
    """Reads a segment. `before`: (index, sequence, hash, tree) after the previous one, or None."""
    data = open(path, "rb").read()
    need(data[:4] == b"P*M\x18" and data[8:12] == b"SPFH" and data[88:96] == sha(data[8:88])[:8], "invalid file header")
    index, sequence, previous = *struct.unpack_from("<QQ", data, 32), data[48:80]
    tree = before[3] if before else Tree() if sequence == 1 else None
    need(not before or before[:3] == (index, sequence, previous), "the segment does not continue the previous one")
    if tree: tree.tiles = []
    start, at, marks = (index, sequence, tree and list(tree.edge)), 96, []
    while data[at + 8:at + 12] == b"SPBH":
        header = data[at:at + 236]
        need(header[:8] == b"P*M\x18\xe4\0\0\0" and header[228:] == sha(header[8:228])[:8], f"invalid header of batch {index}")
        flags, number, _, events_from, count, size = struct.unpack_from("<HQQQII", header, 14)
        frame = data[at + 236:at + 236 + struct.unpack_from("<I", header, 224)[0]]
        records, place, leaves = lz4_frame(frame) if frame else b"", 0, b""
        need((number, events_from, header[160:192]) == (index, sequence, previous), f"batch {index} does not continue the chain")
        need(len(records) == size, f"wrong length of the records of batch {index}")
        if not marks or at - marks[-1] >= 65536: marks.append(at)
        for _ in range(count):
            end = place + 4 + int.from_bytes(records[place:place + 3], "little")
            fields, (kind, decode) = Fields(records[place + 4:end]), KINDS[records[place + 3]]
            print(json.dumps({"sequence": sequence, "index": index, "kind": kind} | decode(fields)))
            need(fields.at == len(fields.data), f"invalid length of the record of event {sequence}")
            leaf = sha(b"\0" + records[place:end])
            if tree: tree.add(leaf)
            leaves += leaf
            place, sequence = end, sequence + 1
        need(place == len(records), f"invalid length of the records of batch {index}")
        need(sha(header[8:192] + leaves) == header[192:224], f"wrong hash of batch {index}")
        index, previous, at = index + 1, header[192:224], at + 236 + len(frame)
    if at < len(data): footer(data[at:], start, (index, sequence, previous), tree, marks)
    return index, sequence, previous, tree

def footer(data, start, end, tree, marks):
    at, sections, checked = 192, {}, data[8:192]
    while at < len(data) - 40:
        tag, size = data[at:at + 4], struct.unpack_from("<I", data, at + 4)[0]
        content = sections[tag] = data[at + 8:at + 8 + size]
        need(tag not in INDEX or sha(content[56:]) == content[16:48], "wrong digest of an index in the footer")
        checked, at = checked + data[at:at + (64 if tag in INDEX else 8 + size)], at + 8 + size
    need(data[8:12] == b"SPFT" and data[-4:] == b"SPFE" and data[-40:-8] == sha(checked), "invalid footer")
    offsets = [struct.unpack_from("<Q", sections[b"SIDX"], n + 32)[0] for n in range(0, len(sections[b"SIDX"]), 40)]
    need(struct.unpack_from("<QQQQ", data, 16) == (start[0], end[0] - 1, start[1], end[1] - 1), "wrong range in the footer")
    need(data[72:104] == end[2] and offsets == marks, "wrong last hash or sparse index in the footer")
    hashes = [sections[b"STRE"][n:n + 32] for n in range(0, len(sections[b"STRE"]), 32)]
    need(not tree or hashes == [tree.root()] + start[2] + tree.edge + tree.tiles, "wrong Merkle tree in the footer")

if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # End quietly when the reader closes the pipe.
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("segment", nargs="+", help="the segments of one log without gaps: node1/log/*.lz4")
    state = None
    for name in sorted(parser.parse_args().segment):
        try: state = read(name, state)
        except OSError as problem: parser.exit(2, f"{name} cannot be read: {problem.strerror}\n")
        except (ValueError, KeyError, IndexError, struct.error) as problem: sys.exit(f"{name}: {problem}")
    if state: print(f"{state[0] - 1} batches, {state[1] - 1} events, last hash {state[2].hex()}, "
                    f"root {state[3].root().hex() if state[3] else 'unknown'}", file=sys.stderr)
