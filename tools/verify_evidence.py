#!/usr/bin/env python3
"""Verifies syncpay's receipts, consistency proofs and checkpoints without any code of syncpay.

It follows only the specifications: C2SP signed-note, tlog-checkpoint, tlog-cosignature,
tlog-policy, tlog-proof and tlog-witness (https://c2sp.org), and RFC 9162 section 2.1 for the
proofs; and the page OutcomeTree.md. Ed25519 comes from the package `cryptography`, SHA-256 from the standard library.

    verify_evidence.py receipt RECEIPT POLICY [SUCCESSION]
    verify_evidence.py consistency OLD_CHECKPOINT PROOF POLICY [SUCCESSION]
    verify_evidence.py checkpoint CHECKPOINT POLICY [SUCCESSION]

SUCCESSION (GET /v1/succession) contains the signed membership changes since the policy was made.
The script prints what is proven and exits with 0, or prints why it is not proven and exits with 1.
If nothing could be checked (a file or the package is missing), it exits with 2. A valid receipt of a
request that was not applied gives 10.
"""
import argparse, base64, decimal, hashlib, io, re, signal, struct, sys

try:
    from cryptography.exceptions import InvalidSignature
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
except ImportError:
    Ed25519PublicKey = None


class Unproven(Exception):
    pass


def signed_text(path: str) -> str:
    """A file as it was signed, before mail or an editor changed its encoding or its line ends."""
    with open(path, "rb") as file:
        raw = file.read()
    if raw[:2] in (b"\xff\xfe", b"\xfe\xff"):
        text = raw.decode("utf-16")
    elif b"\0" in raw[:2]:
        text = raw.decode("utf-16-le" if raw[0] else "utf-16-be")
    else:
        text = raw.decode("utf-8-sig")
    text = re.sub("\r*\n|\r", "\n", text).lstrip("\n").rstrip("\n \t")
    return text + "\n" if text else ""


def sha256(*parts):
    return hashlib.sha256(b"".join(parts)).digest()


def key(text):
    """Parses a verifier key, `name+id+base64` (signed-note, "Verifier keys").

    Returns its name, id, kind and public key.
    """
    name, given, rest = text.split("+", 2)
    raw = base64.b64decode(rest, validate=True)
    identity = sha256(name.encode(), b"\n", raw)[:4]
    if identity.hex() != given or raw[0] not in (1, 4) or len(raw) != 33:
        raise Unproven(f"malformed key {text}")
    return name, identity, raw[0], Ed25519PublicKey.from_public_bytes(raw[1:])


def policy(path):
    """Parses a tlog-policy: log keys, witnesses and groups by name, and the name of the quorum."""
    logs, members, quorum = [], {}, None
    for line in signed_text(path).split("\n"):
        words = line.split()
        if not words or words[0].startswith("#"):
            continue
        if words[0] == "log":
            logs.append(key(words[1]))
        elif words[0] == "witness":
            # A witness with another type of key, such as ML-DSA, is a group that never holds.
            known = base64.b64decode(words[2].split("+", 2)[2], validate=True)[0] in (1, 4)
            members[words[1]] = key(words[2]) if known else (1, [])
        elif words[0] == "group":
            count = {"all": len(words) - 3, "any": 1}.get(words[2]) or int(words[2])
            members[words[1]] = (count, words[3:])
        elif words[0] == "quorum":
            quorum = words[1]
        else:
            raise Unproven(f"policy: unknown line {line!r}")
    return logs, members, quorum


def members_event(path):
    """The event number of a policy's membership change (its comment `# members N`), or 0."""
    for line in signed_text(path).split("\n"):
        words = line.split()
        if words[:2] == ["#", "members"] and len(words) == 3:
            return int(words[2])
    return 0


def note(text):
    """Parses a signed note: its text, and its signatures as (name, key id, bytes)."""
    body, tail = text.rsplit("\n\n", 1)
    signatures = []
    for line in tail.splitlines():
        dash, name, blob = line.split(" ")
        raw = base64.b64decode(blob, validate=True)
        if dash != "\u2014":
            raise Unproven("malformed signature line")
        signatures.append((name, raw[:4], raw[4:]))
    return body + "\n", signatures


def signed(verifier, text, signatures):
    """Whether a key has signed the text. An invalid signature with the key's id is an error."""
    name, identity, kind, public = verifier
    for who, which, raw in signatures:
        if (who, which) != (name, identity):
            continue
        message = text.encode()
        if kind == 4:  # tlog-cosignature: a time, then the signature
            time = int.from_bytes(raw[:8], "big")
            message, raw = f"cosignature/v1\ntime {time}\n{text}".encode(), raw[8:]
        try:
            public.verify(raw, message)
        except InvalidSignature:
            raise Unproven(f"invalid signature of {name}")
        return True
    return False


def members_line(text):
    """The last membership change before a checkpoint: event number and record hash, or None."""
    for line in note(text)[0].splitlines()[5:6]:
        words = line.split(" ")
        if words[0] == "members":
            return int(words[1]), base64.b64decode(words[2], validate=True)
    return None


def voters(record, origin):
    """Creates a policy: a majority of the voters in a membership record (Ledger.md, kind 5)."""
    at = 4
    if record[3] != 5 or int.from_bytes(record[:3], "little") != len(record) - 4:
        raise Unproven("a succession step's record is not a membership change")

    def number(form):
        nonlocal at
        at += struct.calcsize("<" + form)
        return struct.unpack_from("<" + form, record, at - struct.calcsize("<" + form))[0]

    def varint():
        while number("B") & 128:
            pass

    def skip():
        nonlocal at
        count = number("B")
        count = number("H") if count == 255 else count
        at += count

    clock, *_ = number("B"), varint(), varint(), number("q"), varint(), varint(), varint(), varint()  # the stamp
    if clock & 16:
        varint()
    lists = [[number("H") for _ in range(number("B"))] for _ in range(3)]
    keys = {}
    for _ in range(number("B")):
        node = number("H")
        skip(), skip(), number("Q")
        keys[node] = record[at + 1 : at + 1 + record[at]]
        skip()
    more = number("B") if at < len(record) else 0
    if more & 2:
        [skip() for _ in keys]
    if more & 4:  # Evidence keys replace the keys that identify the nodes.
        for node in keys:
            keys[node] = record[at + 1 : at + 1 + record[at]] or keys[node]
            skip()
    logs, members = [], {}
    for node in lists[0]:
        if len(keys[node]) == 32:
            for kind, name, put in (
                (1, origin, lambda k: logs.append(k)),
                (4, f"{origin}/node{node}", lambda k: members.__setitem__(f"node{node}", k)),
            ):
                raw = bytes([kind]) + keys[node]
                put((name, sha256(name.encode(), b"\n", raw)[:4], kind, Ed25519PublicKey.from_public_bytes(raw[1:])))
    need = len(lists[0]) // 2 + 1
    members["members"] = (need, [n for n in members])
    if len(logs) < need:
        raise Unproven("a succession step names fewer keys than a majority needs")
    return logs, members, "members"


def succession(text, trust, first):
    """Follows signed membership changes from a policy: ascending [(event, hash, index, policy)]."""
    chain = [(first, b"", 0, trust)]
    for step in text.split("syncpay-succession/v1\n")[1:]:
        record, signed_note = step.split("\n\n", 1)
        record = base64.b64decode(record.strip(), validate=True)
        named = members_line(signed_note)
        if named is None or named[1] != sha256(b"\0", record):
            raise Unproven("a succession step's checkpoint names another membership change")
        if named[0] <= chain[-1][0]:
            continue
        try:
            origin = verified(signed_note, chain[-1][3])[0]
        except Unproven:
            continue  # This step is before the policy's members, who did not sign it.
        chain.append((*named, batch(signed_note), with_outside(voters(record, origin), trust, origin)))
    return chain


def with_outside(new, first, origin):
    """Adds what the first policy requires of witnesses that are not nodes. Its nodes count as present."""
    if first[2] == "none":
        return new
    members = dict(new[1])
    for name, member in first[1].items():
        if len(member) == 2:
            member = (member[0], ["policy's " + n for n in member[1]])
        elif member[0].startswith(origin + "/node"):
            member = (0, [])
        members["policy's " + name] = member
    members["both"] = (2, [new[2], "policy's " + first[2]])
    return new[0], members, "both"


def batch(text):
    return int(note(text)[0].splitlines()[3].split(" ")[1])


def checkpoint(text, chain):
    """Verifies a checkpoint under the policy, or under the policy of the members that it names."""
    named = members_line(text)
    for event, hashed, index, _ in chain[1:]:
        if index <= batch(text) and (named is None or named[0] < event or (named[0] == event and named[1] != hashed)):
            raise Unproven("the members that signed it had been replaced before")
    reached = [step for step in chain if named and step[:2] == named]
    before = [step for step in chain if step[0] < (named[0] if named else 1)] or chain[:1]
    try:
        return verified(text, (reached or before)[-1][3])
    except Unproven as problem:
        if named and not reached and named[0] > chain[-1][0]:
            raise Unproven(
                f"the policy is out of date: no signed membership change leads to the signers ({problem})")
        raise


def witnessed(verifier, body, signatures):
    """Whether a witness has signed a checkpoint, or its first three lines alone (Formats.md)."""
    prefix = "syncpay/plain/"
    plain = [(name[len(prefix):], *rest) for name, *rest in signatures if name.startswith(prefix)]
    head = "".join(line + "\n" for line in body.split("\n")[:3])
    return signed(verifier, body, signatures) or signed(verifier, head, plain)


def verified(text, trust):
    """Verifies a checkpoint under one policy. Returns origin, size, root and witness names."""
    logs, members, quorum = trust
    body, signatures = note(text)
    origin, size, root = body.splitlines()[:3]
    if not any(log[0] == origin and signed(log, body, signatures) for log in logs):
        raise Unproven("it has no signature of a trusted log")
    present = {n for n, m in members.items() if len(m) == 4 and witnessed(m, body, signatures)}

    def holds(name):
        member = members[name]
        return name in present if len(member) == 4 else sum(map(holds, member[1])) >= member[0]

    if quorum != "none" and not holds(quorum):
        raise Unproven("it has fewer witness signatures than the policy requires")
    return origin, int(size), base64.b64decode(root, validate=True), sorted(present)


def rise(node, last):
    while node % 2 == 0 and node:
        node, last = node >> 1, last >> 1
    return node, last


def inclusion(leaf, index, size, path):
    """Computes the root from a leaf and its inclusion path (RFC 9162, 2.1.3.2)."""
    if index >= size:
        raise Unproven("the event index is beyond the tree")
    node, last = index, size - 1
    for sibling in path:
        if not last:
            raise Unproven("the path is too long")
        if node % 2 or node == last:
            leaf = sha256(b"\1", sibling, leaf)
            node, last = rise(node, last)
        else:
            leaf = sha256(b"\1", leaf, sibling)
        node, last = node >> 1, last >> 1
    return leaf if not last else None


def consistency(old, size, path, root):
    """Computes the roots of both trees from a consistency proof (RFC 9162, 2.1.4.2)."""
    if old == size:
        return root, root
    nodes = path if old & (old - 1) else [root] + path
    node, last = old - 1, size - 1
    while node % 2:
        node, last = node >> 1, last >> 1
    first = second = nodes[0]
    for sibling in nodes[1:]:
        if not last:
            raise Unproven("the path is too long")
        if node % 2 or node == last:
            first, second = sha256(b"\1", sibling, first), sha256(b"\1", sibling, second)
            node, last = rise(node, last)
        else:
            second = sha256(b"\1", second, sibling)
        node, last = node >> 1, last >> 1
    return first, (second if not last else None)


def outcome(record, sequence, text):
    """Verifies a receipt's outcome (OutcomeTree.md). Returns its code and a line for each step."""
    body, signatures = note(text)
    heads = [line.split(" ") for line in body.split("\n")[3:] if line.startswith("outcomes ")]
    if not heads or record[3] not in (1, 4, *range(12, 20), 23, 24):
        return None, []
    size, root = int(heads[0][1]), base64.b64decode(heads[0][2], validate=True)
    parts = [raw for name, mark, raw in signatures if (name, mark) == ("syncpay/outcome", b"out1")]
    if len(parts) != 1:
        raise Unproven("its outcome was removed, so it may hide a rejection")
    rest, leaves = io.BytesIO(parts[0]), []
    for _ in range(rest.read(1)[0]):
        index, leaf = struct.unpack("<Q40s", rest.read(48))
        path = [rest.read(32) for _ in range(rest.read(1)[0])]
        if inclusion(sha256(b"\0", leaf), index, size, path) != root:
            raise Unproven("an outcome is not in the signed tree")
        leaves.append((index, *struct.unpack("<Q32s", leaf)))
    statement = rest.read()
    if not statement:
        before = max((index for index, event, _ in leaves if event < sequence), default=-1)
        after = min((index for index, event, _ in leaves if event > sequence), default=size)
        if record[3] != 1 or before + 1 != after:
            raise Unproven("its outcome was changed, so it may hide a rejection")
        return 1, []
    if [leaf[1:] for leaf in leaves] != [(sequence, sha256(b"syncpay outcome 1", record, statement))]:
        raise Unproven("its outcome was changed, so it may hide a rejection")
    rest, steps = io.BytesIO(statement[4:]), []
    while head := rest.read(2):
        kind, size = head[0] & 127, 16 if head[0] & 128 else 8
        moved, held = (int.from_bytes(rest.read(size), "little", signed=True) for _ in range(2))
        decimals = rest.read(1)[0]
        code = rest.read(rest.read(1)[0]) if head[0] & 128 else rest.read(3)[::-1]
        names = [rest.read(*struct.unpack("<H", rest.read(2))).decode() for _ in range(2)]
        name = ("payment", "hold", "capture", "void", "expiry", "refund", "adjust_hold")[kind]
        amount = decimal.Decimal(f"{moved if kind in (0, 2, 5, 6) else abs(held)}E-{decimals}")
        steps.append(f"{name} of {amount:f} {code.decode()} from {names[0]!r} to {names[1]!r}")
    return statement[0], steps


def main(command, *files):
    count = 2 if command == "consistency" else 1
    text = [signed_text(name) for name in files[:count]]
    steps = "".join(signed_text(name) for name in files[count + 1 :])
    trust = succession(steps, policy(files[count]), members_event(files[count]))
    if command == "receipt":
        head, tail = text[0].split("\n\n", 1)
        lines = head.splitlines()
        if lines[0] != "c2sp.org/tlog-proof@v1" or not lines[1].startswith("extra "):
            raise Unproven("the file is not a receipt")
        record = base64.b64decode(lines[1][6:], validate=True)
        index = int(lines[2].removeprefix("index "))
        origin, size, root, names = checkpoint(tail, trust)
        path = [base64.b64decode(line, validate=True) for line in lines[3:]]
        if inclusion(sha256(b"\0", record), index, size, path) != root:
            raise Unproven("the event is not in the tree")
        code, moves = outcome(record, index + 1, tail)
        print(f"proven: event {index + 1} of {size} of {origin}, signed by {', '.join(names)}")
        verdicts = {None: "not covered by this receipt", 1: "applied", 2: "a repetition"}
        print("outcome:", verdicts.get(code, f"rejected with code {code}"), *moves, sep="\n  " if moves else " ")
        if code not in (None, 1):
            sys.exit(10)
    elif command == "consistency":
        _, old, old_root, _ = checkpoint(text[0], trust)
        head, tail = text[1].split("\n\n", 1)
        origin, size, root, names = checkpoint(tail, trust)
        path = [base64.b64decode(line, validate=True) for line in head.splitlines()[1:]]
        if int(head.splitlines()[0].removeprefix("old ")) != old or old > size:
            raise Unproven("the proof is for other tree sizes")
        if consistency(old, size, path, old_root) != (old_root, root):
            raise Unproven("the older log is not the beginning of the newer one")
        print(f"proven: {old} events are the beginning of {size} of {origin}")
    else:
        origin, size, _, names = checkpoint(text[0], trust)
        print(f"proven: {origin} with {size} events, signed by {', '.join(names)}")


def arguments(parser):
    """Parses the command line: the command, then its files in the order of `main`."""
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    for name, purpose, files in (
        ("receipt", "verify that a payment is in the log, and its outcome", ["receipt"]),
        ("consistency", "verify that a log continues an older one", ["old_checkpoint", "proof"]),
        ("checkpoint", "verify the signatures of a checkpoint", ["checkpoint"]),
    ):
        command = commands.add_parser(name, help=purpose, description=purpose)
        for file in files + ["policy"]:
            command.add_argument(file)
        command.add_argument("succession", nargs="?")
    return [value for value in vars(parser.parse_args()).values() if value is not None]


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # End quietly when the reader closes the pipe.
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    given = arguments(parser)
    if Ed25519PublicKey is None:
        parser.exit(2, "The Python package 'cryptography' is missing. On Debian or Ubuntu: "
                       "apt install python3-cryptography; from PyPI: pip install cryptography\n")
    try:
        main(*given)
    except OSError as problem:
        parser.exit(2, f"{problem.filename} cannot be read: {problem.strerror}\n")
    except (Unproven, ValueError, IndexError, KeyError, struct.error) as problem:
        sys.exit(f"not proven: {problem}")
