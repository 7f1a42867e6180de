"""The verifier in the console, and its copy that works offline."""

import base64
import re
import subprocess

import httpx
from acts import card, click, get, pay, post, syncpay, visit
from Applications.conftest import ROOT, eventually
from playwright.sync_api import expect

OFFLINE = ROOT / "tools/verify_receipt.html"


def test_a_receipt_verifies_under_the_pinned_policy_and_not_for_another_payment(start, page):
    url = start().urls[0]
    pay(url, "first", amount="12.34", reference="rent")
    pay(url, "second")
    visit(page, url, "operation", id="first")
    page.get_by_role("link", name="pin a trust policy").click()
    click(page, "Take this node's")
    expect(page.locator("[name=policy]")).to_have_value(re.compile("quorum"))
    click(page, "Pin")
    expect(card(page, "Trust policy")).to_contain_text("Pinned in this browser")
    receipt = get(url, "/v1/payments/second/receipt").text
    page.locator("[name=receipt]").fill(receipt.replace("\nindex ", "\nindex 1"))
    click(page, "Verify")
    expect(card(page, "Verify a receipt")).to_contain_text("Not proven")
    visit(page, url, "operation", id="first")
    proven = "Verified in this browser.*Amount12.34 USDFrombankToannReferencerent.*node., node."
    expect(card(page, "Receipt")).to_contain_text(re.compile(proven))
    page.route("**/receipts/*", lambda route: route.fulfill(body=receipt))
    page.reload()
    expect(card(page, "Receipt")).to_contain_text("the receipt of another operation")


def offline(page, **files):
    subprocess.run([ROOT / "tools/verify_receipt.sh"], check=True)
    page.goto(OFFLINE.as_uri())
    for name, text in sorted(files.items(), key=lambda pair: pair[0] == "receipt"):
        data = text if isinstance(text, bytes) else text.encode()
        page.set_input_files("#" + name, {"name": name, "mimeType": "text/plain", "buffer": data})
    expect(page.get_by_role("status")).to_have_text(re.compile("^[✓✕]"))
    return page.get_by_role("status").text_content() + page.locator("dl").text_content()


def test_offline_every_type_verifies_and_no_change_does(start, page):
    url, other = start().urls[0], start(1).urls[0]
    made = pay(url, None, amount=5, currency="JPY")["transaction_id"]
    post(url, "/v1/accounts", "open", account="zoë", currency="KWD")
    post(url, "/v1/holds", "hold", sender="ann", receiver="shop", amount="0.07")
    post(url, "/v1/holds/hold/adjust", "lower", amount="0.05")
    post(url, "/v1/operations/hold/annotate", "note", metadata={"case": "7"})
    pay(url, "forced", force=True)
    post(url, "/v1/holds/hold/capture", "capture")
    pay(url, "sweep", sender="shop", amount="9", balancing="sender")
    post(url, "/v1/currencies", "token", currency="WETH", decimals=18)
    wide = "999999.999999999999999999"
    post(url, "/v1/holds", "wide", sender="ann", receiver="shop", amount=wide, currency="WETH")
    post(url, "/v1/holds/wide/void", "wide-void", reference="late")
    pay(url, "dated", value_date="2021-11-30")
    post(url, "/v1/periods/close", "closing", through="2021-11-30")
    policy = eventually(lambda: get(url, "/v1/trust-policy").text)
    for id, shown in {
        "dated": "paymentAmount10.00 USDValue date2021-11-30Frombank",
        "closing": "close_periodClosed through2021-11-30ZoneUTC",
        made: "paymentAmount5 JPY",
        "open": "open_accountCurrencyKWDAccountzoë",
        "hold": "holdAmount0.07 USDFromannToshop",
        "lower": "adjust_holdOfholdAppliedadjust_hold of 0.05 USD",
        "forced": "paymentAmount10.00 USD, forced",
        "note": "annotateOfholdAnnotationcase: 7",
        "capture": "captureOfhold",
        "wide": f"holdAmount{wide} WETHFromannToshopAppliedhold of {wide} WETH from ann",
        "wide-void": f"voidOfwideAppliedvoid of {wide} WETH",
        "sweep": "paymentAmountat most 9.00 USD",
    }.items():
        receipt = get(url, f"/v1/payments/{id}/receipt").text
        assert f"Id{id}Type{shown}" in offline(page, receipt=receipt, policy=policy)
    windows = receipt.replace("\n", "\r\n").encode("utf-16")
    assert offline(page, receipt=windows, policy=policy).startswith("✓")

    lines = receipt.split("\n")
    record = base64.b64decode(lines[1][6:]).replace(b"ann", b"eve")
    changes = [
        receipt.replace(lines[1][6:], base64.b64encode(record).decode()),
        receipt.replace(lines[3] + "\n", ""),
        receipt.replace("\nbatch ", "\nbatch 1"),
        re.sub(r"— \S+/node\d .*\n", "", receipt) + (lines[-3] + "\n") * 3,
        receipt[: len(receipt) // 3],
        "<html>",
    ]
    for changed in changes:
        assert offline(page, receipt=changed, policy=policy).startswith("✕ Not proven")
    pay(other, "sweep")
    forged = get(other, "/v1/payments/sweep/receipt").text
    assert "no log of the policy" in offline(page, receipt=forged, policy=policy)


def test_offline_a_receipt_shows_its_outcome_and_cannot_hide_a_rejection(start, page):
    url = start().urls[0]
    pay(url, "plain")
    post(url, "/v1/accounts", "open", account="wallet", floor="0")
    post(url, "/v1/holds", "hold", sender="ann", receiver="zoë", amount="0.07")
    post(url, "/v1/holds/hold/void", "void")
    request = {"transaction_id": "poor", "sender": "wallet", "receiver": "shop", "amount": "1"}
    assert httpx.post(url + "/v1/payments", json=request).status_code > 400
    policy = eventually(lambda: get(url, "/v1/trust-policy").text)
    plain, void, poor = (get(url, f"/v1/receipts/{id}").text for id in ("plain", "void", "poor"))
    assert "the ledger applied it" in offline(page, receipt=plain, policy=policy)
    assert "void of 0.07 USD from ann to zoë" in offline(page, receipt=void, policy=policy)
    assert offline(page, receipt=poor, policy=policy).startswith(
        "✕ Verified: the ledger did not apply it (insufficient_funds)"
    )
    bare = poor[: poor.rindex("— ")]
    for forged in bare, bare + plain.splitlines()[-1], bare + void.splitlines()[-1]:
        assert offline(page, receipt=forged, policy=policy).startswith("✕ Not proven")
    old = {
        "receipt": (ROOT / "data/tests/cluster/receipt.txt").read_text(),
        "policy": (ROOT / "data/tests/cluster/node1/evidence/policy").read_text(),
    }
    assert "does not prove that it was applied" in offline(page, **old)


def test_an_old_policy_needs_the_succession_after_all_keys_have_changed(start, page):
    urls = start().urls
    # A node always signs with its first key too.
    for number in "123":
        syncpay(urls[0], "members", "rotate-key", number)
    pay(urls[0], "before")
    old = get(urls[0], "/v1/payments/before/receipt").text
    policy = get(urls[0], "/v1/trust-policy").text
    for number in "123":
        syncpay(urls[0], "members", "rotate-key", number)

    def without_the_old_keys():
        text = get(urls[0], f"/v1/payments/{pay(urls[0], None)['transaction_id']}/receipt").text
        return offline(page, receipt=text, policy=policy).startswith("✕") and text

    new = eventually(without_the_old_keys)
    succession = get(urls[0], "/v1/succession").text
    for receipt in old, new:
        assert offline(page, receipt=receipt, policy=policy, succession=succession).startswith("✓")
