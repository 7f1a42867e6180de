"""A log with every type of operation in many segments, and forgeries of it."""

import datetime
import hashlib
import json
import os
import random
import shutil
import struct
import subprocess
from decimal import Decimal

import httpx
from Applications.conftest import BIN, eventually, named, run

AUDIT = f"{BIN}/syncpay-audit"
HEAD, ACCOUNT, STEPS, ID = 1, 2, 3, 4
NAMES = ['/Zoë//<&>"%41|,', "😀" * 100, "=1+2", *(f"customers/{n}/wallet" for n in range(40))]
AMOUNTS = {"EUR": "12.34", "JPY": "1250", "KWD": "1.250", "PTS": "0.0007"}
AMOUNTS |= {"ETH": "123456789012.345678901234567891", "USD_COIN": "1.250000"}


def audit(*arguments, status=0):
    command = [AUDIT, *arguments, "--format=json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert status is None or done.returncode == status, done.stderr
    return done.returncode, json.loads(done.stdout or "null", parse_float=Decimal)


class Trader:
    """Sends operations, and keeps the first answer to each id."""

    def __init__(self, urls):
        self.urls, self.answers, self.count = urls, {}, 0
        self.http = httpx.Client(trust_env=False, timeout=120)
        self.random = random.Random(1)

    def send(self, *operations):
        self.count += 1
        url = self.urls[self.count % len(self.urls)]
        answers = self.http.post(url + "/v1/operations", json=list(map(named, operations)))
        answers = answers.raise_for_status().json()
        for answer in answers:
            self.answers.setdefault(answer["transaction_id"], answer)
        return answers

    def step(self):
        sender, receiver = self.random.sample(NAMES, 2)
        currency = self.random.choice(list(AMOUNTS))
        step = {"sender": sender, "receiver": receiver, "currency": currency}
        return step | {"amount": AMOUNTS[currency], "reference": self.random.randbytes(12).hex()}

    def trade(self, round):
        """Operations that use those of earlier rounds, also ones that do not exist."""

        def earlier(kind):
            return f"{kind}-{self.random.randrange(round + 1)}-{self.random.randrange(12)}"

        operations = []
        for n in range(10):
            members = [{"type": "payment", **self.step()}, {"type": "hold", **self.step()}]
            known = {"type": "check", "account": NAMES[n], "currency": "ETH", "balance_min": "0"}
            members += [known] * (n == 1)
            new = {
                "payment": self.step(),
                "hold": self.step() | {"timeout_seconds": 1 if n == 0 else 9999},
                "group": {"operations": members},
                "capture": {"hold": earlier("hold")},
                "void": {"hold": earlier("group"), "member": 1},
                "refund": {"payment": earlier(self.random.choice(["payment", "group", "capture"]))},
            }
            operations += [op(kind, f"{kind}-{round}-{n}", **one) for kind, one in new.items()]
        operations += [op("payment", None, **self.step()) for _ in range(100)]
        operations += [op("payment", earlier("payment"), **self.step())]
        operations += [op("open_account", None, account=f"quiet/{round}", floor="0")]
        operations += [op("payment", None, sender=f"quiet/{round // 2}", receiver="x", amount="1")]
        operations += [op("change_account", None, account=f"quiet/{round // 3}", ceiling="9")]
        # Each round closes a day, so some dates are in days that earlier segments have closed.
        for one in operations:
            if one["type"] not in ("hold", "void") and self.random.random() < 0.1:
                day = day_of(round + self.random.randrange(-20, 40))
                one |= {"value_date": day} if "account" not in one else {}
        limit = {"amount": "5", "per": "month"}
        operations += [
            op("adjust_hold", None, hold=earlier("hold"), amount="900", timeout_seconds=9999),
            op("adjust_hold", None, hold=f"hold-{round}-1", amount="901", timeout_seconds=1),
            op("capture", None, hold=earlier("hold"), amount="999", force=True),
            op("change_account", None, account=f"quiet/{round // 4}", state="receive_only"),
            op("open_account", None, account=f"card/{round}", spending_limit=limit),
            op("payment", None, sender=f"card/{round // 3}", receiver="x", amount="2"),
            op("hold", None, sender=f"card/{round // 5}", receiver="x", amount="2", force=True),
            op("annotate", None, operation=earlier("payment"), metadata={"round": str(round)}),
        ]
        # Later rounds release what these holds have added to their senders' limits.
        limits = [{"amount": "40", "per": per, "restore_released": True} for per in ("day", "year")]
        held = op("hold", None, receiver="x", amount="rest", balancing="sender", amount_max="7")
        legs = [held | {"sender": f"wallet/{number}"} for number in (round, round // 2)]
        taken = op("capture", None, hold=f"shared-{round // 2}", amount="rest")
        operations += [
            op("open_account", None, account=f"wallet/{round}", floor=-99, spending_limits=limits),
            op("group", f"shared-{round}", total="10", operations=legs),
            op("group", None, total="8", operations=[taken | {"member": n} for n in (0, 1)]),
        ]
        self.send(*operations, op("close_period", None, through=day_of(round)))


def day_of(round):
    return str(datetime.date(2020, 1, 1) + datetime.timedelta(days=round))


def op(type, id, **fields):
    return {"type": type, **({"transaction_id": id} if id else {}), **fields}


def fill(cluster, backup, between):
    """Begins and ends the log with what the forgeries need. `between` adds the bulk."""
    trader = Trader(cluster.urls)
    rent = {"sender": "tenant", "receiver": "owner", "amount": "700.00"}
    trader.send(
        op("define_currency", None, currency="PTS", decimals=4),
        op("define_currency", None, currency="ETH", decimals=18),
        op("define_currency", None, currency="USD_COIN", decimals=6),
        op("payment", "twice", **rent), op("payment", "refunded", **rent),
        op("refund", "first-refund", payment="refunded"),
        op("hold", "held", **rent),
    )  # fmt: skip
    between(trader)
    trader.send(
        op("payment", "twice", **rent), op("refund", "second-refund", payment="refunded"),
        op("capture", "late-capture", hold="held"), op("payment", "fresh", **rent),
        op("payment", "too-late", **rent, value_date=day_of(0)),
    )  # fmt: skip
    # So that these are in a sealed segment, and expiries are over.
    sealed = len(trader.http.get(cluster.urls[0] + "/v1/log").json()["segments"])
    while len(trader.http.get(cluster.urls[0] + "/v1/log").json()["segments"]) < sealed + 2:
        trader.send(*(op("payment", None, **trader.step()) for _ in range(1000)))
    eventually(
        lambda: trader.http.get(cluster.urls[0] + "/v1/holds/hold-0-0").json()["state"] != "open"
    )
    run(f"{BIN}/syncpay", "backup", backup, "--node", cluster.urls[0])
    return trader


class Claims:
    """The file of the claims of the segment with an event, as items (SegmentClaims.md)."""

    def __init__(self, log, sequence):
        segments = sorted((log / "log").iterdir())
        self.segment = [one for one in segments if first_sequence(one) <= sequence][-1]
        (self.path,) = (log / "claims").glob(self.segment.stem + "-*")
        data = self.path.read_bytes()[:-32]
        size_end = next(n for n in range(16, 26) if data[n] < 128) + 1
        size = sum((byte & 127) << 7 * n for n, byte in enumerate(data[16:size_end]))
        at = size_end + 32 * size.bit_count()
        self.head, self.items = data[:at], []
        while at < len(data):
            kind, length = struct.unpack_from("<BI", data, at)
            self.items.append((kind, data[at + 5 : at + 5 + length]))
            at += 5 + length

    def change(self, kind, matches, new):
        """Replaces the one item that matches; by nothing if `new` returns None."""
        (place,) = (n for n, item in enumerate(self.items) if item[0] == kind and matches(item[1]))
        changed = new(self.items[place][1])
        self.items[place : place + 1] = [] if changed is None else [(kind, changed)]

    def save(self):
        items = (struct.pack("<BI", kind, len(data)) + data for kind, data in self.items)
        data = self.head + b"".join(items)
        self.path.unlink()
        self.path.write_bytes(data + hashlib.sha256(data).digest())


def first_sequence(segment):
    with open(segment, "rb") as file:
        return int.from_bytes(file.read(48)[40:], "little")


def id_key(id):
    """For a text that is no UUID: 127 bits of its SHA-256."""
    high, low = struct.unpack(">QQ", hashlib.sha256(id.encode()).digest()[:16])
    return struct.pack("<QQ", high, low & ~8)


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def forge(name, source, copy, answers):
    """Copies a backup with one fault. Returns the verdict, the segment, and words it must say."""
    shutil.copytree(source, copy, copy_function=os.link)
    event = {id: answer["event"]["sequence"] for id, answer in answers.items() if "event" in answer}
    segments = sorted((copy / "log").iterdir())
    middle = segments[len(segments) // 2]
    if name == "flipped byte":
        data = bytearray(middle.read_bytes())
        data[len(data) // 3] ^= 1
        middle.unlink()
        middle.write_bytes(data)
        return "fault", middle.name, "at offset"
    if name == "missing segment":
        middle.unlink()
        return "fault", segments[len(segments) // 2 + 1].name, f"batches {int(middle.stem)} to"
    if name == "missing end":
        segments[-1].unlink()
        return "cut", segments[-2].name, "the log ends at index"
    claims = Claims(copy, event["fresh"])
    if name == "id applied twice":
        claims.change(ID, lambda item: item[:16] == id_key("twice"), lambda item: None)
        words = f"applies the id of event {event['twice']} again"
    elif name == "opening balance":
        claims.change(
            ACCOUNT, lambda item: item.endswith(b"tenant"), lambda item: item[:8] + b"\7" + item[9:]
        )
        words = "'tenant' in USD opens with another balance"
    elif name in ("rule", "closing"):
        # A count with flags; no eras, and the last annotation; no zone, and a closed day of three
        # bytes; the rules.
        facts = claims.items[1][1]
        at = next(end + 1 for end in range(2, len(facts)) if facts[end] < 128)
        count, eras, books, rules = facts[0], facts[1:at], facts[at : at + 5], facts[at + 5 :]
        assert count > 127 and count & 0x20 and eras[0] == 0 and books[:2] == b"\0\1"
        # One more rule: holds.open_max, number 12, is 0. Or no day is closed.
        start = [count + 1, *eras, *books, 12, 0, 0] if name == "rule" else [count - 128, *eras]
        claims.items[1] = HEAD, bytes(start) + rules
        words = "other rules"
    elif name == "hold_unknown":
        claims.change(ID, lambda item: item[:16] == id_key("held"), lambda item: None)
        words = f"takes the id of event {event['held']} for unknown"
    elif name == "refund made twice":
        step = b"\1\0\0\0" + varint(event["refunded"] << 7)
        units = varint(70_000)
        claims.change(
            STEPS, lambda item: item.startswith(step), lambda item: item.removesuffix(units) + b"\0"
        )
        words = f"payment of event {event['refunded']} has other facts"
    else:
        assert name == "false duplicate"
        # An equal payment has the same fingerprint.
        twice = next(item for kind, item in claims.items if item[:16] == id_key("twice"))
        entry = struct.pack("<Q", event["first-refund"] << 9 | 1 << 8 | 1)
        claims.items.append((ID, id_key("fresh") + twice[16:24] + entry + bytes(16)))
        words = f"event {event['fresh']} uses an id as that of event"
    claims.save()
    return "false_claims", claims.segment.name, words


FORGERIES = [
    "flipped byte", "missing segment", "missing end", "id applied twice", "opening balance", "rule",
    "hold_unknown", "refund made twice", "false duplicate", "closing",
]  # fmt: skip
