"""A simulated bank: it books a month of payments as banks do, and writes its statement."""

import datetime
import random
from collections import defaultdict
from dataclasses import dataclass, field

FIRST, LAST = datetime.date(2025, 11, 1), datetime.date(2025, 11, 30)
OPENING = 5_000_000


@dataclass
class Payment:
    id: str
    day: datetime.date
    cents: int
    reference: str
    party: str


@dataclass
class Entry:
    day: datetime.date
    cents: int
    text: str
    # The payments that it truly is.
    payments: list = field(default_factory=list)
    # Whether formats that can do so give the ids of these.
    has_ids: bool = False


def money(cents, mark="."):
    return f"{'-' * (cents < 0)}{abs(cents) // 100}{mark}{abs(cents) % 100:02}"


class Month:
    """`payments` are the ledger's, `entries` the bank's, and the rest are planted differences."""

    def __init__(self, seed, count=400):
        chance = random.Random(seed)
        self.payments, self.entries = [], []
        for n in range(count):
            cents = chance.choice([1999, 5000, *(chance.randrange(100, 90_000) for _ in range(6))])
            is_payout = chance.random() < 0.6
            number = chance.randrange(10**6)
            words = [f"INV-{number}", f"Order {number} of the autumn collection", "Thank you", ""]
            self.payments.append(
                Payment(
                    f"pay-{seed}-{n:04}", FIRST + datetime.timedelta(chance.randrange(30)),
                    -cents if is_payout else cents, chance.choice(words), f"people/{n}",
                )
            )  # fmt: skip
        early = [one for one in self.payments if one.day.day < 20 and one.reference[:3] == "INV"]
        self.lost, self.short = early[:2]
        batches = defaultdict(list)
        for one in self.payments:
            if one is self.short:
                self.book(one.day, one.cents - 35, one.reference, [one])
            elif one is self.lost:
                continue
            elif one.cents < 0 and one.day.weekday() == 1:
                batches[one.day].append(one)
            else:
                day = one.day + datetime.timedelta(chance.choice([0, 0, 1, 2]))
                text = one.reference.upper()[: chance.choice([18, 140])]
                self.book(day, one.cents, text, [one], one.cents < 0 and chance.random() < 0.5)
        for day, batch in batches.items():
            total = sum(one.cents for one in batch)
            self.book(day + datetime.timedelta(1), total, "BULK", batch, chance.random() < 0.5)
        self.fees = [-250, -250, -1200, 17]
        for day, cents in zip([7, 7, 28, 28], self.fees, strict=True):
            self.book(FIRST.replace(day=day), cents, "CHARGES AND INTEREST", [])
        self.entries.sort(key=lambda entry: entry.day)
        self.later = [entry for entry in self.entries if entry.day > LAST]
        self.entries = self.entries[: len(self.entries) - len(self.later)]
        self.closing = OPENING + sum(entry.cents for entry in self.entries)

    def book(self, day, *more):
        while day.weekday() > 4:
            day += datetime.timedelta(1)
        self.entries.append(Entry(day, *more))


def single_id(entry):
    return entry.payments[0].id if entry.has_ids and len(entry.payments) == 1 else ""


def camt(entries, opening, first=FIRST, last=LAST):
    def amount(cents):
        side = "DBIT" if cents < 0 else "CRDT"
        return f'<Amt Ccy="EUR">{money(abs(cents))}</Amt><CdtDbtInd>{side}</CdtDbtInd>'

    def balance(code, cents, day):
        kind = f"<Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>"
        return f"<Bal>{kind}{amount(cents)}<Dt><Dt>{day}</Dt></Dt></Bal>"

    body = balance("OPBD", opening, first)
    body += balance("CLBD", opening + sum(entry.cents for entry in entries), last)
    for n, entry in enumerate(entries):
        parts = "".join(
            f"<TxDtls><Refs><EndToEndId>{one.id}</EndToEndId></Refs>{amount(one.cents)}</TxDtls>"
            for one in entry.payments * entry.has_ids
        )
        body += (
            f"<Ntry>{amount(entry.cents)}<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>{entry.day}</Dt>"
            f"</BookgDt><AcctSvcrRef>B{n}</AcctSvcrRef><NtryDtls>{parts}</NtryDtls>"
            f"<AddtlNtryInf>{entry.text}</AddtlNtryInf></Ntry>\n"
        )
    return (
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>'
        f"<Acct><Id><Othr><Id>4711</Id></Othr></Id></Acct>{body}</Stmt></BkToCstmrStmt></Document>"
    )


def mt940(entries, opening):
    closing = opening + sum(entry.cents for entry in entries)
    lines = [":20:A", ":25:4711", ":28C:11/1", f":60F:C251031EUR{money(opening, ',')}"]
    for n, entry in enumerate(entries):
        amount = "CD"[entry.cents < 0] + money(abs(entry.cents), ",")
        lines.append(f":61:{entry.day:%y%m%d%m%d}{amount}NTRF{single_id(entry) or 'NONREF'}//B{n}")
        parts = (f"?2{at // 27}{entry.text[at : at + 27]}" for at in range(0, len(entry.text), 27))
        lines.append(":86:166?00TRANSFER" + "\r\n".join(parts))
    end = "CD"[closing < 0] + f"251130EUR{money(abs(closing), ',')}"
    return "\r\n".join([*lines, f":62F:{end}", "-"])


def bai2(entries, opening):
    lines = ["01,BANK,US,251201,0200,1,,,2/"]
    for day in (FIRST + datetime.timedelta(n) for n in range(30)):
        own = [(n, entry) for n, entry in enumerate(entries) if entry.day == day]
        closing = opening + sum(entry.cents for _, entry in own)
        total = opening + closing + sum(abs(entry.cents) for _, entry in own)
        lines += [
            f"02,US,BANK,1,{day:%y%m%d},,EUR,2/",
            f"03,4711,,010,{opening},,,015,{closing},,/",
        ]
        for n, entry in own:
            kind = 699 if entry.cents < 0 else 399
            lines += [f"16,{kind},{abs(entry.cents)},,B{n},{single_id(entry)}/", f"88,{entry.text}"]
        lines += [f"49,{total},{2 * len(own) + 2}/", f"98,{total},1,{2 * len(own) + 4}/"]
        opening = closing
    return "\n".join([*lines, f"99,0,30,{len(lines) + 1}/"])


def ofx(entries, opening):
    body = "".join(
        f"<STMTTRN>\n<TRNTYPE>OTHER\n<DTPOSTED>{entry.day:%Y%m%d}\n<TRNAMT>{money(entry.cents)}\n"
        f"<FITID>B{n}\n<REFNUM>{single_id(entry)}\n<MEMO>{entry.text}\n</STMTTRN>\n"
        for n, entry in enumerate(entries)
    )
    closing = money(opening + sum(entry.cents for entry in entries))
    return (
        "OFXHEADER:100\n\n<OFX><STMTRS><CURDEF>EUR<BANKACCTFROM><ACCTID>4711</BANKACCTFROM>"
        f"<BANKTRANLIST><DTSTART>20251101<DTEND>20251201{body}</BANKTRANLIST>"
        f"<LEDGERBAL><BALAMT>{closing}<DTASOF>20251130</LEDGERBAL></STMTRS></OFX>"
    )


def csv(entries, opening):
    rows = []
    for n, entry in enumerate(entries):
        opening += entry.cents
        amounts = f"{money(entry.cents, ',')};{money(opening, ',')}"
        rows.append(f"{entry.day:%d.%m.%Y};B{n};{single_id(entry)};{entry.text};{amounts};EUR")
    header = "Buchungstag;Bankreference;Kundenreferenz;Verwendungszweck;Betrag;Saldo;Währung"
    return "\n".join([header, *reversed(rows)])


FORMATS = {write.__name__: write for write in (camt, mt940, bai2, ofx, csv)}
