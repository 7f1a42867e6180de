"""Files are paid to the right account, with the right amount, once."""

import collections
import datetime
import hashlib
import json
import random
import re
import subprocess
import zoneinfo
from xml.sax.saxutils import escape

import pytest
from conftest import BIN, ENVIRONMENT, events, group, operate, payment, run

Row = collections.namedtuple("Row", "id receiver amount text")


def pain(rows, sender="shop", day="2025-01-06", is_named=True, encoding="UTF-8"):
    transfers = "".join(
        f"<CdtTrfTxInf><PmtId><EndToEndId>{row.id if is_named else 'NOTPROVIDED'}</EndToEndId>"
        f'</PmtId><Amt><InstdAmt Ccy="EUR">{row.amount}</InstdAmt></Amt><CdtrAcct><Id><Othr><Id>'
        f"{row.receiver}</Id></Othr></Id></CdtrAcct><RmtInf><Ustrd>{escape(row.text)}</Ustrd>"
        "</RmtInf></CdtTrfTxInf>\n"
        for row in rows
    )
    return (
        f'<?xml version="1.0" encoding="{encoding}"?>\n'
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.03"><CstmrCdtTrfInitn>'
        f"<GrpHdr><MsgId>m</MsgId><CreDtTm>2025-01-06T09:00:00</CreDtTm><NbOfTxs>{len(rows)}"
        f"</NbOfTxs></GrpHdr>\n<PmtInf><ReqdExctnDt>{day}</ReqdExctnDt><DbtrAcct><Id><Othr><Id>"
        f"{sender}</Id></Othr></Id></DbtrAcct>\n{transfers}</PmtInf></CstmrCdtTrfInitn></Document>"
    )


def pay(cluster, content, *words, env=ENVIRONMENT, is_pipe=False):
    """The exit status, and all that was said."""
    path = cluster.directory / "payments"
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    path.with_name("payments.with-ids").unlink(missing_ok=True)
    command = [f"{BIN}/syncpay", "pay", f"--node={cluster.urls[0]}", *words, "--file"]
    done = subprocess.run(
        [*command, "-" if is_pipe else path], input=path.read_bytes(), check=False,
        capture_output=True, env=env,
    )  # fmt: skip
    return done.returncode, (done.stdout + done.stderr).decode()


def paid(cluster, sender="shop"):
    pages = events(cluster.http(), f"prefix={sender}&entries=false")
    return [one for page in pages for one in page.json()["events"] if one["code"] == "applied"]


def table(rows, sender, separator=","):
    lines = [("transaction_id", "sender", "receiver", "amount", "currency", "reference")]
    lines += [(sender + row.id, sender, row.receiver, row.amount, "EUR", row.text) for row in rows]
    return "".join(separator.join(line) + "\n" for line in lines)


def objects(rows, sender):
    header, *lines = (line.split(",") for line in table(rows, sender).splitlines())
    return [json.dumps(dict(zip(header, line, strict=True)), ensure_ascii=False) for line in lines]


def bare(rows, _):
    return "".join(f"{row.receiver},{row.amount},{row.text}".rstrip(",") + "\n" for row in rows)


WITHOUT_IDS = "--from={0} --currency=EUR --ids={0}x"
# Each has what writes it, and its options.
FORMS = {
    "csv": (table, ""),
    "semicolons": (lambda rows, sender: "Payouts\n" + table(rows, sender, ";"), ""),
    "json": (lambda rows, sender: "[" + ",\n".join(objects(rows, sender)) + "]", ""),
    "ndjson": (lambda rows, sender: "\n".join(objects(rows, sender)), ""),
    "without ids": (
        lambda rows, sender: (
            "receiver,amount,reference\n" + bare(rows, sender).replace("0\n", "0,\n")
        ),
        WITHOUT_IDS,
    ),
    "if there is no header": (
        bare,
        WITHOUT_IDS + " --column=receiver=1 --column=amount=2 --column=reference=3",
    ),
    "pain": (pain, ""),
    "pain without ids": (lambda rows, sender: pain(rows, sender, is_named=False), ""),
    "pain in Latin-1": (lambda rows, sender: pain(rows, sender, encoding="ISO-8859-1"), ""),
}


@pytest.mark.parametrize(
    "form",
    [
        pytest.param(form, marks=[] if form in ("csv", "without ids", "pain") else pytest.mark.slow)
        for form in FORMS
    ],
)
def test_a_changed_file_pays_nothing_twice_and_leaves_nothing_out_in_silence(form, start):
    cluster, (write, options) = start(1), FORMS[form]
    complete_count = 0
    for seed in range(16):
        chance, sender = random.Random(f"{form} {seed}"), f"shop{seed}/"
        # The first row may have an amount that the nodes refuse.
        amounts = [chance.choice(["7.10", "9000000000.00"]), *["10.00"] * 3, "12.50", "3.30"]
        pool = [
            Row(f"r{n}", f"bäcker{n}", amount, chance.choice(["", "Miete März"]))
            for n, amount in enumerate(amounts)
        ]
        before = pool[: chance.randint(2, 5)]
        after = list(before)
        match seed % 4:
            case 0:
                after.insert(chance.randint(0, len(after)), pool[5])
            case 1:
                del after[chance.choice([0, -1, 1])]
            case 2:
                after.insert(chance.randrange(len(after)), after.pop())
        first = write(before, sender).encode("latin-1" if "Latin" in form else "utf-8")
        text = write(after, sender).replace("\n", chance.choice(["\n", "\r\n"]))
        words = options.format(sender).split()
        assert pay(cluster, first, *words)[0] in (0, 1), seed
        plain = "latin-1" if "Latin" in form else "utf-8"
        second = text.encode(chance.choice([plain, "utf-8-sig", "utf-16"]))
        status, said = pay(cluster, second, *words, is_pipe=not words and seed % 3 == 0)
        made = [(one["receiver"], one["amount"]) for one in paid(cluster, sender)]
        allowed = [(row.receiver, row.amount) for row in pool if len(row.amount) < 9]
        assert len(set(made)) == len(made) and set(made) <= set(allowed), (seed, said)
        missing = [row for row in after if (row.receiver, row.amount) not in made]
        if status == 64:
            assert seed % 4 != 3 and "Nothing was paid" in said, (seed, said)
        else:
            named = re.findall(r"^line \d+.*: refused", said, re.MULTILINE)
            assert len(named) == len(missing) and (status == 0) == (not missing), (seed, said)
            complete_count += 1
    assert complete_count >= 4


ROWS = [Row("e1", "ann", "10.00", ""), Row("e2", "bob", "20.00", "Rent")]


def test_next_months_file_is_not_taken_for_this_ones(start):
    cluster = start(1)
    assert pay(cluster, pain(ROWS))[0] == pay(cluster, pain(ROWS), "--ids=x")[0] == 0
    status, said = pay(cluster, pain(ROWS, day="2025-02-06"))
    assert status == 64 and "new MsgId" in said and len(paid(cluster)) == 2
    period = "--from=2020-01-01", "--to=2200-01-01", "--currency=EUR", "--as=camt053"
    text = run(
        f"{BIN}/syncpay", "statement", f"--node={cluster.urls[0]}", "--account=shop", *period
    )
    assert re.findall("<EndToEndId>(.*?)<", text) == ["e1", "e2"]


def test_a_paid_message_with_other_contents_needs_an_option(start):
    cluster, renamed = start(1), [row._replace(id=row.id + "x") for row in ROWS]
    assert pay(cluster, pain(ROWS))[0] == 0
    longer = [*ROWS, Row("e3", "eve", "5.00", "")]
    for rows in renamed, [ROWS[0], renamed[1]], longer:
        for words in [], ["--dry-run"]:
            status, said = pay(cluster, pain(rows), *words)
            assert status == 64 and "--allow-changed-message" in said
    for made in "1 made, 2 made before", "0 made, 3 made before":
        assert made in pay(cluster, pain(longer), "--allow-changed-message")[1]
    higher = pain([ROWS[0], ROWS[1]._replace(amount="21.00")])
    assert pay(cluster, higher, "--allow-changed-message")[0] == 64 and len(paid(cluster)) == 3


def test_a_message_that_was_paid_in_part_is_continued_with_the_right_to_pay(guarded):
    node = guarded()
    node.client("app", "pay=shop")
    env = ENVIRONMENT | {"SYNCPAY_API_KEY": node.keys["app"]}
    parts = pain(ROWS[:1]), pain(ROWS[1:], "other")
    block = re.search("<PmtInf>.*</PmtInf>", parts[1], re.DOTALL)[0]
    both = parts[0].replace("</PmtInf>", "</PmtInf>" + block).replace("Txs>1<", "Txs>2<")
    assert "1 made, 1 refused" in pay(node.cluster, both, env=env)[1]
    node.admin("access", "set", "app", "pay=shop", "pay=other")
    assert "1 made, 1 made before" in pay(node.cluster, both, env=env)[1]
    assert pay(node.cluster, both.replace(">e2<", ">e9<"), env=env)[0] == 64


def test_generated_ids_are_checked_with_the_right_to_pay(guarded):
    node = guarded()
    node.client("app", "pay=shop")
    env, head = ENVIRONMENT | {"SYNCPAY_API_KEY": node.keys["app"]}, "receiver,amount\n"
    words = "--from=shop", "--ids=wages"
    assert pay(node.cluster, head + "ann,1\nbob,2\n", *words, env=env)[0] == 0
    for rows in "eve,3\nann,1\nbob,2\n", "\n\nann,1\nbob,2\n", "x,0\nx,0\nann,1\n":
        status, said = pay(node.cluster, head + rows, *words, env=env)
        assert status == 64 and "was used before" in said
    assert "1 made, 2 made" in pay(node.cluster, head + "ann,1\nbob,2\neve,3\n", *words, env=env)[1]


@pytest.mark.parametrize("is_pipe", [False, True])
def test_an_iban_with_wrong_digits_must_be_an_account(start, is_pipe):
    cluster, row = start(1), Row("e3", "DE00123456780000000001", "5.00", "")
    status, said = pay(cluster, table([*ROWS, row], "shop"), is_pipe=is_pipe)
    assert status == 64 and "line 4: the IBAN" in said and not paid(cluster)
    assert pay(cluster, table([row], "shop"), "--allow-invalid-ibans", is_pipe=is_pipe)[0] == 0
    assert pay(cluster, table([row._replace(id="e4")], "shop"), is_pipe=is_pipe)[0] == 0
    assert len(paid(cluster)) == 2


def test_another_spelling_of_the_debtor_does_not_pay_again(start):
    cluster, iban = start(1), "DE89 3704 0044 0532 0130 00"
    assert [pay(cluster, pain(ROWS, name))[0] for name in (iban, iban, iban.replace(" ", ""))] == [
        0,
        0,
        64,
    ]
    assert len(paid(cluster, "DE89")) == 2


def test_a_file_that_the_release_has_paid_is_recognized(start):
    cluster = start(1)
    stem = "pain-" + hashlib.sha256(b"shop\0m\0NOTPROVIDED").hexdigest()[:32]
    earlier = [
        payment("shop", row.receiver, row.amount, currency="EUR", transaction_id=f"{stem}-{n}")
        | {"reference": row.text or "NOTPROVIDED"}
        for n, row in enumerate(ROWS, 1)
    ]
    operate(cluster.http(), earlier)
    longer = pain([*ROWS, Row("", "eve", "5.00", "")], is_named=False)
    assert pay(cluster, pain(ROWS, is_named=False))[0] == 0 and pay(cluster, longer)[0] == 64
    status, said = pay(cluster, longer, "--allow-changed-message")
    assert status == 0 and "1 made, 2 made before" in said
    later = pain(ROWS, is_named=False, day="2199-01-01")
    assert "was paid before 2199" in pay(cluster, later, "--ignore-column=ReqdExctnDt")[1]


@pytest.mark.parametrize("zone", ["Pacific/Kiritimati", "Pacific/Pago_Pago"])
def test_today_is_the_users(zone, start):
    cluster, today = start(1), datetime.datetime.now(zoneinfo.ZoneInfo(zone)).date()
    for days, status in (1, 64), (0, 0):
        file = pain(ROWS, day=today + datetime.timedelta(days))
        assert pay(cluster, file, env=ENVIRONMENT | {"TZ": zone})[0] == status


def test_an_export_pays_nothing_into_its_cluster_and_everything_into_another(start):
    cluster, other = start(1), start(1)
    sale = payment("ann", "seller", "47.50"), payment("ann", "fees", "2.50")
    operations = {
        "early/1": sale[1], "early": group(*sale), "late": group(*sale), "late/1": sale[1],
        "x" * 100: group(*sale), "back": {"type": "refund", "payment": "late"},
    }  # fmt: skip
    operate(cluster.http(), [{**one, "transaction_id": id} for id, one in operations.items()])

    def balances(of):
        return [
            (a["account"], a["balance"]) for a in of.http().get("/v1/accounts").json()["accounts"]
        ]

    def export(*words):
        return run(f"{BIN}/syncpay", "export", f"--node={cluster.urls[0]}", *words).rsplit("\n", 2)[
            0
        ]

    before, text = balances(cluster), export()
    ids = [line.split(",")[0] for line in text.splitlines()[1:]]
    assert len(set(ids)) == 10 and {"early/0", "early/1", "late/0", "late/1", "back/1"} < set(ids)
    cut = "\n".join(",".join(line.split(",")[:6]) for line in text.splitlines() if "~" not in line)
    for content in text, export("--output=ndjson"), export("--account=fees"), cut:
        for is_pipe in False, True:
            status, said = pay(cluster, content, is_pipe=is_pipe)
            assert status == 0 and " 0 made," in said and balances(cluster) == before, said
    assert pay(other, text)[0] == pay(other, text)[0] == 0 and balances(other) == before


def test_who_cannot_read_operations_is_refused_the_steps_of_an_export(guarded):
    node = guarded()
    operate(node.client("app", "pay"), [group(payment("a", "b"), transaction_id="g")])
    text = "transaction_id,sender,receiver,amount,currency\ng/0,a,b,1,USD\nh/0,a,b,1,USD\n"
    status, said = pay(node.cluster, text, env=ENVIRONMENT | {"SYNCPAY_API_KEY": node.keys["app"]})
    assert status == 1 and "1 made, 1 refused" in said and "read:events" in said


def test_every_typed_amount_is_checked(start, tmp_path):
    cluster = start(1)
    operations = [{"type": "define_currency", "currency": "PTS", "decimals": 3}]
    for code in "EUR", "KWD", "PTS":
        operations += [
            payment("a", "b", "9000", type=type, currency=code, transaction_id=type + code)
            for type in ("hold", "payment")
        ]
    operate(cluster.http(), operations)
    for code in "EUR", "KWD", "PTS":
        member = {"type": "capture", "hold": f"hold{code}", "amount": "1.250"}
        (tmp_path / "group").write_text(json.dumps([member]))
        for command in [
            f"hold --from a --to b --amount 1.250 --currency {code}",
            f"capture hold{code} --amount 1.250",
            f"refund payment{code} --amount 1.250",
            f"group --pay a,b,1.250,{code}",
            f"group --file {tmp_path}/group",
            f"accounts open c --currency {code} --floor -1.250",
            f"accounts set b --currency {code} --ceiling 99.250",
        ]:
            words = f"{BIN}/syncpay", *command.split(), f"--node={cluster.urls[0]}", "--dry-run"
            if code == "EUR":
                assert "is ambiguous" in run(*words, status=64)
                assert re.search(r"(1|99)250\.00", run(*words, "--decimal-mark=comma"))
            else:
                assert re.search(r"(1|99)\.250\b", run(*words))
