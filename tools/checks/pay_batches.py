#!/usr/bin/env python3
"""Sends payments to a node in the packed form, many in each request.

Usage: tools/checks/pay_batches.py URL PAYMENTS.csv    sends them and prints an outcome for each
       tools/checks/pay_batches.py --hexdump            prints a request with two payments, byte by byte

It needs only Python's standard library, and shares no code with syncpay: it was written from the
description of `POST /v1/payments` in Formats.md. The file has a header line
with the columns transaction_id, sender, receiver and amount, and perhaps currency and reference. If
there is no answer, run the same command again: the ids prevent that anything is paid twice.
"""

import csv
import decimal
import re
import struct
import sys
import urllib.error
import urllib.request

MEDIA_TYPE = "application/vnd.syncpay.batch"
MAGIC = b"SPB1"
PAYMENTS_MAX = 8192
BODY_BYTES_MAX = 1 << 20

# ISO 4217: all other currencies have two decimals.
DECIMALS = {
    **dict.fromkeys(
        "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF".split(), 0
    ),
    **dict.fromkeys("BHD IQD JOD KWD LYD OMR TND".split(), 3),
    **dict.fromkeys("CLF UYW".split(), 4),
}

OUTCOMES = {
    1: "applied",
    2: "applied before",
    16: "refused: the id was used with other contents",
    17: "rejected: a balance would exceed 128 bits",
    18: "rejected: sender and receiver are the same account",
    19: "rejected: the ledger uses other decimals for the currency",
    20: "rejected: the ledger has too many accounts",
    21: "rejected: insufficient funds",
    22: "rejected: an account does not exist",
    128: "refused: malformed",
    129: "refused: the amount is too large",
    130: "refused: sender and receiver are the same account",
    131: "refused: you may not pay from this account",
    144: "not recorded: send it again",
    145: "in doubt: send it again",
}


def varint(value):
    """LEB128, the shortest form."""
    encoded = bytearray()
    while value >= 0x80:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


def text(value):
    """A text of UTF-8 with its length."""
    encoded = value.encode()
    return varint(len(encoded)) + encoded


def fields(payment):
    """The fields of one payment, in order, with their names."""
    currency = payment.get("currency") or "USD"
    try:
        minor_units = decimal.Decimal(payment["amount"]).scaleb(DECIMALS.get(currency, 2))
    except decimal.InvalidOperation:
        raise ValueError(f"{payment['amount']} is not a number") from None
    if minor_units != int(minor_units) or minor_units < 1:
        raise ValueError(f"{payment['amount']} is not an amount in {currency}")
    transaction_id = payment["transaction_id"].encode()
    reference = payment.get("reference") or ""
    yield "flags", bytes([1 | (2 if reference else 0)])
    yield "amount", varint(int(minor_units))
    yield "currency", currency.encode()
    yield "id", bytes([len(transaction_id)]) + transaction_id
    yield "sender", text(payment["sender"].strip())
    yield "receiver", text(payment["receiver"].strip())
    if reference:
        yield "reference", text(reference)


def unguarded(row: dict[str, str]) -> dict[str, str]:
    """A row without the apostrophes that `syncpay export` puts before formulas."""
    if "processed_by" not in row:
        return row
    return {name: re.sub("^'(?='*[-=+@])", "", text) if isinstance(text, str) else text
            for name, text in row.items()}


def requests(payments):
    """Divides payments into request bodies; yields each with its payments.

    Payments that cannot be written in this form come alone, with the reason instead of a body.
    """
    body, batch = b"", []
    for payment in payments:
        try:
            packed = b"".join(value for _, value in fields(payment))
        except (ValueError, TypeError, AttributeError, KeyError) as error:
            # A row with too few fields lacks a text, and raises one of the others.
            reason = str(error) if type(error) is ValueError else "a field is missing"
            yield None, [payment, reason]
            continue
        packed = struct.pack("<H", len(packed)) + packed
        if len(batch) == PAYMENTS_MAX or 8 + len(body) + len(packed) > BODY_BYTES_MAX:
            yield MAGIC + struct.pack("<I", len(batch)) + body, batch
            body, batch = b"", []
        body += packed
        batch.append(payment)
    if batch:
        yield MAGIC + struct.pack("<I", len(batch)) + body, batch


def outcomes(answer):
    """Code and event of each payment in an answer."""
    count = struct.unpack_from("<I", answer, 4)[0]
    if answer[:4] != MAGIC or len(answer) != 8 + 9 * count:
        raise ValueError("this is not an answer in the packed form")
    return list(struct.iter_unpack("<BQ", answer[8:]))


def send(url, body):
    """Sends one request; returns the outcomes."""
    request = urllib.request.Request(
        url.rstrip("/") + "/v1/payments", data=body, headers={"Content-Type": MEDIA_TYPE}
    )
    with urllib.request.urlopen(request, timeout=30) as answer:
        return outcomes(answer.read())


def hexdump():
    """Prints a request with two payments, one line for each field."""
    example = [
        {"transaction_id": "rent-1", "sender": "alice", "receiver": "bob", "amount": "150.75"},
        {"transaction_id": "rent-2", "sender": "Zoë", "receiver": "bob", "amount": "5",
         "currency": "JPY", "reference": "May"},
    ]
    lines = [(MAGIC, "magic"), (struct.pack("<I", len(example)), "count")]
    for payment in example:
        named = list(fields(payment))
        lines.append((struct.pack("<H", sum(len(value) for _, value in named)), "length"))
        lines += [(value, name) for name, value in named]
    offset = 0
    for value, name in lines:
        print(f"{offset:04x}  {value.hex(' '):<36}{name}")
        offset += len(value)
    assert b"".join(value for value, _ in lines) == next(requests(example))[0]


def main():
    if sys.argv[1:] == ["--hexdump"]:
        return hexdump()
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    is_complete = True
    with open(sys.argv[2], newline="", encoding="utf-8-sig") as file:
        for body, batch in requests(map(unguarded, csv.DictReader(file))):
            if body is None:
                is_complete = False
                print(batch[0].get("transaction_id"), f"not sent: {batch[1]}", 0, sep="\t")
                continue
            try:
                answers = send(sys.argv[1], body)
            except urllib.error.HTTPError as error:
                sys.exit(f"{error.code}: {error.read().decode()}")
            except OSError as error:
                sys.exit(f"no response: {error}; run the same command again")
            for payment, (code, event) in zip(batch, answers, strict=True):
                is_complete = is_complete and code in (1, 2)
                print(payment["transaction_id"], OUTCOMES.get(code, code), event, sep="\t")
    sys.exit(0 if is_complete else 1)


if __name__ == "__main__":
    main()
