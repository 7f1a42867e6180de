"""Accounts, operations, the search and the actions."""

import os
import random
import re

import httpx
from acts import card, click, confirm, get, pay, post, syncpay, visit
from Applications.conftest import BIN, named, run
from playwright.sync_api import expect


def test_every_action_is_made_once_and_its_command_is_equal(start, page):
    url = start(1).urls[0]
    name = "-o'neil $HOME/x"

    def made(title, **fields):
        command = confirm(page, **fields)
        id = re.search(r"--id=(\S+)", command)[1]
        expect(page.locator("h1")).to_have_text(f"{title} {id}")
        before = get(url, "/v1/events").json()["events"]
        # The node refuses an id with other contents.
        run("sh", "-c", command, env={"PATH": f"{BIN}:{os.defpath}"})
        assert get(url, "/v1/events").json()["events"] == before
        assert (before[-1]["transaction_id"], before[-1]["code"]) == (id, "applied")

    visit(page, url, "accounts")
    click(page, "Open an account…")
    made("Open account", account=name, currency="EUR", floor="-5")
    visit(page, url)
    click(page, "Pay…")
    made("Payment", sender="bank", receiver=name, amount="100", currency="EUR", reference="a b")
    for hold in ["kept", "taken"]:
        post(url, "/v1/holds", hold, sender=name, receiver="shop", amount=30, currency="EUR")
    visit(page, url, "account", name=name)
    expect(page.locator(".figures")).to_contain_text("Available40.00")
    click(page, "Void…")
    made("Void")
    visit(page, url, "operation", id="taken")
    click(page, "Capture…")
    made("Capture", amount="12.5")
    click(page, "Refund…")
    made("Refund", amount="2.5")
    story = "capture.*released the other 17.502.50 refunded12.50 EUR.*refund.*2.50 EUR"
    expect(card(page, "Related")).to_contain_text(re.compile(story))
    card(page, "Related").get_by_role("link", name="taken").click()
    expect(card(page, "The hold now")).to_contain_text("capturedCaptured12.50")
    visit(page, url, "account", name=name)
    click(page, "Change limits…")
    made("Change account", floor="rule", ceiling="900")
    visit(page, url, "account", name=name)
    expect(card(page, "Limits")).to_contain_text("Floorby the cluster's ruleCeiling900.00")
    for limit, shown in ("50", "50.00 per daySpent in this period0.00"), ("none", "none"):
        click(page, "Spending limit…")
        made("Change account", spending_limit=limit)
        visit(page, url, "account", name=name)
        expect(card(page, "Limits")).to_contain_text("Spending limit" + shown)
    click(page, "Limits by period…")
    page.locator("dialog [name=restore_released]").select_option("true")
    made("Change account", day="40", year="700")
    visit(page, url, "account", name=name)
    expect(card(page, "Limits")).to_contain_text(re.compile("40.00 per day less.*700.00 per year"))
    expect(page.get_by_role("button", name="Spending limit…")).to_have_count(0)
    click(page, "Limits by period…")
    made("Change account", day="", year="")
    visit(page, url, "operation", id="taken")
    click(page, "Annotate…")
    made("Annotate", key="dispute", value="a=7")
    page.get_by_role("link", name="taken").click()
    expect(card(page, "Annotations")).to_contain_text("disputea=7")
    visit(page, url, "accounts", pattern="*/x")
    expect(page.locator("tbody a")).to_have_text([name])
    for query, complaint in ({"pattern": "x*"}, "stand alone"), ({"balance_min": "1.250"}, "ambig"):
        visit(page, url, "accounts", currency="EUR", **query)
        expect(page.locator(".bad")).to_contain_text(complaint)
    visit(page, url, "accounts", currency="eur", balance_max="-0.01")
    expect(page.locator("tbody a")).to_have_text(["bank"])
    visit(page, url, "account", name=name)
    expect(page.locator(".figures")).to_contain_text("Balance90.00 EUR")
    page.get_by_label("Form").select_option("csv")
    with page.expect_download() as download:
        click(page, "Download")
    assert ",refund,shop,2.50,90.00," in download.value.path().read_text()
    click(page, "Freeze…")
    made("Change account")
    visit(page, url, "account", name=name)
    click(page, "Pay from it…")
    page.locator("dialog [name=receiver]").fill("shop")
    page.locator("dialog [name=amount]").fill("1")
    page.keyboard.press("Enter")
    expect(page.locator("dialog")).to_contain_text("Rejected: account frozen")
    expect(page.get_by_role("button", name="Confirm")).to_have_count(0)
    page.keyboard.press("Escape")
    click(page, "Reopen…")
    made("Change account")


def test_a_changed_field_needs_a_new_check_and_a_lost_answer_pays_once(start, page):
    url = start(1).urls[0]
    visit(page, url)
    click(page, "Pay…")
    for name, value in {"sender": "bank", "receiver": "ann", "amount": "1"}.items():
        page.locator(f"dialog [name={name}]").fill(value)
    click(page, "Check")
    expect(page.get_by_role("button", name="Confirm")).to_be_focused()
    page.locator("dialog [name=amount]").fill("1.250")
    click(page, "Check")
    expect(page.locator("dialog")).to_contain_text("1.250 is ambiguous. Write 1250, or 1.25.")
    page.locator("dialog [name=amount]").fill("7")
    expect(page.get_by_role("button", name="Confirm")).to_have_count(0)
    click(page, "Check")
    page.route("**/v1/payments", lambda route: (route.fetch(), route.abort()), times=1)
    click(page, "Confirm")
    expect(page.locator("dialog")).to_contain_text("It may have been applied")
    expect(page.locator("dialog [name=amount]")).to_be_disabled()
    refusal = {"error": "The key is revoked", "code": "api_key_invalid", "source": "syncpay"}
    for response, text in [
        ({"status": 401, "json": refusal}, "The key is revoked"),
        ({"body": '{"status":"app'}, "The response cannot be read"),
    ]:
        page.route("**/v1/payments", lambda route, _, r=response: route.fulfill(**r), times=1)
        click(page, "Send again")
        expect(page.locator("dialog")).to_contain_text(f"{text}. It may have been applied")
    click(page, "Send again")
    expect(page.locator("h1")).to_contain_text("Payment console-")
    assert get(url, "/v1/accounts/ann").json()["balance"] == "7.00"


def test_amounts_are_exact_and_the_search_finds_ids_accounts_and_sequences(start, page):
    url = start(1, "payment.amount_max=900000000000000").urls[0]
    sequence = pay(url, "big", receiver="c/ann", amount="899999999999999.99")["event"]["sequence"]
    pay(url, "c/ann", receiver="c/ann", amount="0.02")
    post(url, "/v1/accounts", "open", account="empty", floor=0)
    pay(url, "short", sender="empty", status=409)
    visit(page, url)
    for text, title, shown in [
        ("big", "Payment big", "899,999,999,999,999.99 USD"),
        ("short", "Payment short", "add money to it, or lower its floor"),
        (str(sequence), f"Search {sequence}", "only the event with the sequence number"),
        ("bank", "Account bank", "−900,000,000,000,000.01 USD"),
        ("ANN", "Account c/ann", "900,000,000,000,000.01"),
        ("c/ann", "Search c/ann", "Operationsc/ann"),
        ("987654", "Search 987654", "must match exactly"),
    ]:
        page.keyboard.press("/")
        page.get_by_role("searchbox").fill(text)
        page.keyboard.press("Enter")
        expect(page.locator("h1")).to_have_text(title)
        expect(page.locator("main")).to_contain_text(shown)


def test_a_balance_within_a_stamp_is_a_range(start, page):
    url = start().urls[0]
    time = pay(url, "first")["entries"][0]["time"]
    visit(page, url, "account", name="ann", at=time)
    expect(card(page, "Balance at a time")).to_contain_text("0.00 to 10.00 USD")
    page.get_by_label("Time", exact=True).fill("yesterday")
    click(page, "Show")
    expect(card(page, "Balance at a time").locator(".bad")).to_be_visible()


def test_branches_agree_with_the_accounts(start, page):
    url, chance = start(1).urls[0], random.Random(1)
    names = {"".join(chance.choices("ab/.é", k=chance.randint(1, 6))) for _ in range(300)}
    names |= {f"a/many/{n}/wallet" for n in range(12_000)}
    paid = [(name, chance.choice(["USD", "JPY"])) for name in sorted(names)] + [("ab", "EUR")]
    for part in paid[:6000], paid[6000:]:
        rows = [{"sender": "z", "receiver": n, "amount": 1, "currency": c} for n, c in part]
        httpx.post(
            url + "/v1/payments", json=list(map(named, rows)), trust_env=False
        ).raise_for_status()
    for prefix, limit in [("a", 1), ("a/", 3), ("b/", 2), ("a/many/", 1000), ("ab", 99), ("q", 5)]:
        expected = {}
        for name, currency in sorted(paid, key=lambda pair: (pair[0].encode(), pair[1])):
            if name.startswith(prefix):
                part, slash, _ = name[len(prefix) :].partition("/")
                counts = expected.setdefault((prefix + part + slash, not slash), {})
                counts[currency] = counts.get(currency, 0) + 1
        found, more = [], {}
        while more.get("cursor", True):
            answer = get(url, "/v1/branches", prefix=prefix, limit=limit, **more).json()
            found, more = found + answer["branches"], {"cursor": answer["next_cursor"]}
        assert [
            ((b["name"], b["is_account"]), {t["currency"]: t["accounts"] for t in b["totals"]})
            for b in found
        ] == list(expected.items())
        assert all(float(t["balance"]) == t["accounts"] for b in found for t in b["totals"])
    visit(page, url, "accounts", prefix="a/")
    page.get_by_role("link", name="many/").first.click()
    expect(page.locator("tbody tr")).to_have_count(50)
    page.get_by_role("link", name="Next page").click()
    expect(page.get_by_role("link", name="First page")).to_be_visible()
    assert "cursor=" in page.url and syncpay(url, "balance", "a/many/0/wallet")


def test_a_new_account_is_announced_and_a_token_is_exact(start, page):
    url = start(1, "payment.amount_max_by_currency=WETH=1e12").urls[0]
    wide = {"currency": "WETH", "amount": "123456789012.345678901234567891"}
    post(url, "/v1/currencies", "token", currency="WETH", decimals=18)
    post(url, "/v1/holds", "order", sender="bank", receiver="wallets/ann", reference="tea", **wide)
    post(url, "/v1/holds/order/capture", "sale")
    visit(page, url, "account", name="wallets/ann")
    expect(card(page, "Entries")).to_contain_text("for tea123,456,789,012.345678901234567891")
    visit(page, url)
    click(page, "Pay…")
    for currency, receiver, words in [
        ("WETH", "wallet/ann", "wallet/ann in WETH. The nearest name is wallets/ann."),
        ("USD", "wallets/ann", "wallets/ann in USD. That name has WETH."),
    ]:
        typed = {"sender": "bank", "receiver": receiver, "amount": "1", "currency": currency}
        for name, value in typed.items():
            page.locator(f"dialog [name={name}]").fill(value)
        click(page, "Check")
        expect(page.locator("dialog")).to_contain_text("This opens the account " + words)


def test_the_books_open_down_to_entries_and_are_closed(start, page):
    url = start(1).urls[0]
    pay(url, "first", receiver="shops/a/till", amount="1200", value_date="2021-11-30")
    pay(url, "second", receiver="shops/b", amount="5", value_date="2021-10-01")
    pay(url, "later", receiver="shops/b")
    visit(page, url, "books", through="2021-11-30")
    books = card(page, "Trial balance")
    expect(books).to_contain_text(re.compile("Open.*shops/5.000.001,200.001,205.00 USD"))
    with page.expect_download() as download:
        click(page, "Download CSV")
    words = "trial-balance", "--from=2021-11-01", "--through=2021-11-30", "--as=csv"
    assert download.value.path().read_text("utf-8-sig").replace('"', "") == run(
        f"{BIN}/syncpay", *words, "--node", url
    )
    pay(url, "unseen", value_date="2021-11-29")
    click(page, "Close a period…")
    click(page, "Check")
    expect(page.locator("dialog")).to_contain_text("may have changed")
    click(page, "Cancel")
    for name in "shops/", "a/", "shops/a/till":
        books.get_by_role("link", name=name, exact=True).click()
    expect(card(page, "Entries by date")).to_contain_text("2021-11-30firstpaymentbank")
    click(page, "Close a period…")
    assert "period close --through=2021-11-30" in confirm(page)
    expect(card(page, "Request")).to_contain_text("Closed through2021-11-30ZoneUTC")
    visit(page, url, "books", through="2021-11-30")
    expect(books).to_contain_text("never change")
    expect(card(page, "Closings")).to_contain_text("2021-11-30")
    visit(page, url, "account", name="shops/a/till")
    page.get_by_label("First day").fill("2021-11-01")
    page.get_by_label("Day after the last").fill("2021-12-01")
    with page.expect_download() as download:
        click(page, "Download")
    assert "<td>first" in download.value.path().read_text()


def test_an_order_has_its_raise_and_its_late_clearing(start, page):
    url = start(1).urls[0]
    post(url, "/v1/holds", "stay", sender="ann", receiver="hotel", amount="100")
    visit(page, url, "operation", id="stay")
    click(page, "Adjust…")
    run("sh", "-c", confirm(page, amount="140", timeout_seconds="600"), env={"PATH": f"{BIN}:/bin"})
    visit(page, url, "account", name="ann")
    click(page, "Block spending…")
    assert "accounts block" in confirm(page)
    assert get(url, "/v1/accounts/ann").json()["state"] == "receive_only"
    post(url, "/v1/holds/stay/capture", "room", amount="130")
    post(url, "/v1/holds/stay/capture", "minibar", amount="25", force=True)
    visit(page, url, "order", id="stay")
    story = "adjust hold.*new total.*140.00.*released the other 10.00.*130.00.*forced.*25.00"
    expect(card(page, "What happened")).to_contain_text(re.compile(story))
    expect(page.locator(".figures")).to_contain_text("Reserved140.00 USDCaptured155.00")
    visit(page, url, "operations", force="true")
    expect(page.locator(".operations > li")).to_have_count(1)
