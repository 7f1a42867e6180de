"""What the people who answer customers do: the list of operations, the search and an order."""

import csv
import datetime
import re
import shutil

from acts import card, click, confirm, get, pay, post, visit
from Applications.conftest import eventually, group, operate, payment, sandbox
from playwright.sync_api import expect

ADA = {"sender": "customers/ada/wallet", "receiver": "shop", "currency": "EUR"}


def sell(url):
    """An order of 30, of which 20 are captured with a fee."""
    texts = {"reference": "Teapot", "metadata": {"order": "17"}}
    post(url, "/v1/holds", "h", amount=30, **ADA, **texts)
    fee = payment("shop", "fees", "2", currency="EUR")
    steps = [fee, {"type": "capture", "hold": "h", "amount": "20"}]
    post(url, "/v1/groups", "sale", operations=steps)


def search(page, text):
    page.get_by_role("searchbox").fill(text)
    page.keyboard.press("Enter")


def test_from_an_orders_number_to_a_partial_refund_in_four_clicks(start, page):
    url = start(1).urls[0]
    sell(url)
    visit(page, url)
    expect(card(page, "Money")).to_contain_text("EUR22.000.00")
    page.evaluate("addEventListener('mousedown', () => window.clicks = (window.clicks ?? 0) + 1)")
    page.get_by_role("searchbox").click()
    page.keyboard.type("order:17\n")
    expect(page.locator("h1")).to_have_text("Order h")
    click(page, "Refund…")
    page.keyboard.type("5")
    click(page, "Check")
    click(page, "Confirm")
    expect(page.locator("h1")).to_contain_text("Refund console-")
    assert page.evaluate("clicks") == 4
    assert get(url, "/v1/accounts/shop", currency="EUR").json()["balance"] == "13.00"
    search(page, "Teapot")
    figures = "Reserved30.00 EURCaptured20.00 EURFees and other payments2.00 EURRefunded5.00 EUR"
    expect(page.locator(".figures")).to_contain_text(figures + "Left to refund15.00 EUR")

    visit(page, url, "operation", id="sale")
    click(page, "Refund all…")
    expect(page.locator("dialog [name=amount]")).to_have_count(0)
    confirm(page)
    expect(card(page, "Request")).to_contain_text("17.00 EUR")
    visit(page, url, "operations")
    expect(page.locator(".operations li").first.locator(".money")).to_have_text(
        ["15.00 EUR", "2.00 EUR"]
    )
    visit(page, url, "order", id="sale")
    expect(page.get_by_role("button", name="Refund")).to_have_count(0)


def test_orders_that_share_groups_stay_apart(start, page):
    cluster = start(1)
    holds = [
        payment(name, "shop", amount, type="hold", metadata={"order": name})
        for name, amount in [("ann", "40"), ("bob", "70")]
    ]
    first, second = ({"type": "capture", "hold": "both", "member": n} for n in (0, 1))
    fee = payment("shop", "fees", "3")
    operations = {
        "both": group(*holds),
        "day": group(first | {"amount": "10"}, fee, second, fee),
        "back": {"type": "refund", "payment": "day", "member": 2, "amount": "50"},
        "sale": group(payment("cy", "shop", "100"), fee, reference="Lamp"),
        "part": {"type": "refund", "payment": "sale", "member": 0, "amount": "10"},
        "other": {"type": "refund", "payment": "day", "member": 1, "reference": "damaged"},
        "plain": payment("dan", "shop", reference="damaged"),
    }
    operate(cluster.http(), [one | {"transaction_id": id} for id, one in operations.items()])
    for text, figures, absent in [
        ("order:ann", "Reserved40.00Captured10.00Refunded0.00Left to refund10.00", "bob"),
        ("order=bob", "Reserved70.00Captured70.00Refunded50.00Left to refund20.00", "ann"),
        ("Lamp", "Paid100.00Fees and other payments3.00Refunded10.00Left to refund90.00", "bob"),
    ]:
        visit(page, cluster.urls[0], "search", q=text)
        pattern = re.sub(r"(\.\d\d)", r"\1 USD", figures)
        expect(page.locator(".figures")).to_contain_text(pattern)
        expect(page.locator("main")).not_to_contain_text(absent)
        expect(page.locator(".heading button")).to_have_text("Refund…")
    visit(page, cluster.urls[0], "order", id="back")
    expect(page.locator(".texts")).to_have_text("order: bob")
    visit(page, cluster.urls[0], "search", q="damaged")
    expect(card(page, "Operations").locator("li")).to_have_count(2)


def test_the_box_suggests_accounts_and_an_account_shows_holds_and_currencies(start, page):
    url = start(1).urls[0]
    sell(url)
    visit(page, url)
    click(page, "Pay…")
    expect(page.locator("dialog [name=currency]")).to_have_value("EUR")
    page.keyboard.press("Escape")
    pay(url, "yen", receiver=ADA["sender"], currency="JPY")
    page.get_by_role("searchbox").fill("ada/")
    expect(page.locator("#suggestions li")).to_have_count(2)
    page.keyboard.press("Shift+Tab")
    expect(page.locator("#suggestions")).to_be_empty()
    page.get_by_role("searchbox").fill("ada")
    expect(page.locator("#suggestions li")).to_have_count(2)
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    expect(page.locator("h1")).to_have_text("Account customers/ada/wallet")
    expect(page.locator("h1")).to_be_focused()
    expect(page.locator("#suggestions")).to_be_empty()
    expect(card(page, "Entries").last).to_contain_text("30.00 held")
    page.get_by_role("link", name="10 JPY").click()
    expect(page.locator(".figures")).to_contain_text("Balance10 JPY")


def test_a_hold_shows_its_expiry_and_a_capture_what_becomes_of_the_rest(start, page):
    url = start(1).urls[0]
    post(url, "/v1/holds", "long", amount=30, timeout_seconds=86400, **ADA)
    post(url, "/v1/holds", "short", amount=7, timeout_seconds=1, **ADA)
    visit(page, url, "operation", id="long")
    expect(card(page, "The hold now")).to_contain_text(re.compile(r"Expires2\d+-"))
    click(page, "Capture…")
    page.locator("dialog [name=amount]").fill("10")
    click(page, "Check")
    expect(page.locator("dialog")).to_contain_text("The other 20.00 EUR are released")
    page.get_by_label("What is not captured").select_option("false")
    assert "--not-final" in confirm(page)
    expect(card(page, "Related")).to_contain_text("20.00 held until")
    eventually(lambda: get(url, "/v1/holds/short").json()["state"] == "expired")
    visit(page, url, "order", id="short")
    expect(page.locator(".operations li").last).to_contain_text(re.compile("expiry.*7.00 EUR"))


def test_operations_follow_pause_filter_turn_pages_and_are_saved(start, page):
    cluster = start(1)
    url, rows = cluster.urls[0], page.locator(".operations li")
    visit(page, url, "feed")
    pay(url, "first", amount="1234.5", reference='=1+"2"')
    expect(rows).to_have_text([re.compile("first.*bank → ann.*1,234.50 USD")])
    click(page, "Pause")
    sell(url)
    # The frame asks for the node's health as often as the list would ask for operations.
    for _ in range(3):
        page.wait_for_event("response", lambda answer: "/health" in answer.url)
    expect(rows).to_have_count(1)
    click(page, "Go on")
    expect(rows).to_have_count(3)
    operate(cluster.http(), [payment("a", "b")] * 1100)
    expect(rows).to_have_count(50)
    with page.expect_download() as download:
        click(page, "Download CSV")
    saved = list(csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines()))
    assert len(saved) == 1104 and saved[-1]["reference"] == '\'=1+"2"'
    assert (saved[-2]["amount"], saved[-2]["metadata"]) == ("30.00", '{"order":"17"}')
    page.get_by_role("link", name="Next page").click()
    expect(page.get_by_role("link", name="First page")).to_be_visible()

    today = datetime.datetime.now(datetime.UTC).date()
    page.get_by_label("Metadata").fill("order:17")
    page.get_by_label("Type").select_option("hold")
    page.get_by_label("Logged through").fill(str(today))
    click(page, "Filter")
    expect(rows).to_have_text([re.compile("Teapot")])
    visit(page, url, "operations", last=today - datetime.timedelta(days=2))
    expect(page.locator("main")).to_contain_text("There is no such operation")
    visit(page, url, "operations", pair="17")
    expect(page.locator(".bad")).to_contain_text("key:value")


def test_an_operation_is_shown_while_the_index_does_not_go_on(start, page):
    cluster = start(1)
    sell(cluster.urls[0])
    cluster.kill(0)
    shutil.rmtree(folder := cluster.directory / "node0/index")
    folder.write_text("in the way")
    cluster.restart()
    visit(page, cluster.urls[0], "operation", id="sale")
    expect(card(page, "Related")).to_contain_text(re.compile("Teapot.*More operations may belong"))


def test_a_sandbox_says_so_and_offers_the_statement_of_its_own_month(page):
    with sandbox("--no-strict", "--time=2040-03-15") as box:
        operate(box.http, [payment("bank", "ann")])
        page.goto(f"{box.url}/console#/account?name=ann&currency=USD")
        expect(page.locator("header")).to_contain_text("This is a sandbox.")
        expect(card(page, "Statement").locator("[name=from]")).to_have_value("2040-03-01")


def test_the_page_and_the_csv_have_a_shared_total_and_annotations(start, page):
    cluster = start(1)
    legs = [payment("promo", "shop", "rest", amount_max="30"), payment("cash", "shop", "rest")]
    order = {"type": "group", "transaction_id": "order", "total": "80", "operations": legs}
    note = {"type": "annotate", "operation": "order", "metadata": {"case": "7"}}
    operate(cluster.http(), [order, note])
    visit(page, cluster.urls[0], "operation", id="order")
    expect(card(page, "Request")).to_contain_text("Shared total80.00 USD")
    expect(card(page, "Steps")).to_contain_text("takes the rest, up to 30.00")
    visit(page, cluster.urls[0], "operations", type="group")
    with page.expect_download() as download:
        click(page, "Download CSV")
    saved = csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines())
    assert [(row["amount"], row["total"], row["annotations"]) for row in saved] == [
        (amount, "80.00", '{"case":"7"}') for amount in ("30.00", "50.00")
    ]
