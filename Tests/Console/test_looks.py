"""Every view of the live demo, in both colours and at both widths."""

import os
import re
import signal
import subprocess

import httpx
import pytest
from acts import card, click, get, post, visit
from Applications.conftest import BIN, ENVIRONMENT, ROOT, eventually, sandbox
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    options = {"cwd": tmp_path_factory.mktemp("live"), "env": ENVIRONMENT, "text": True}
    demo = subprocess.Popen([f"{BIN}/syncpay", "demo", "live"], stdout=subprocess.PIPE, **options)
    try:
        url = re.search(r"(http\S+)/console", demo.stdout.readline())[1]
        eventually(lambda: get(url, "/v1/events", type="refund").json()["events"])
        yield url
    finally:
        demo.send_signal(signal.SIGINT)
        demo.wait(30)

    def is_gone():
        try:
            get(url, "/ping")
        except httpx.TransportError:
            return True

    eventually(is_gone)


# Contrast depends only on the colour, and overflow only on the width.
LOOKS = [("light", 1280), ("dark", 375)]
LOOKS += [("dark", 1280), ("light", 375)] * ("SYNCPAY_PICTURES" in os.environ)


@pytest.mark.parametrize(("colour", "width"), LOOKS)
def test_axe_finds_nothing_and_nothing_overflows(shop, page, colour, width):
    def check(name):
        if directory := os.environ.get("SYNCPAY_PICTURES"):
            page.screenshot(path=f"{directory}/{name}-{colour}-{width}.png", full_page=True)
        found = Axe().run(page)
        assert found.violations_count == 0, name + found.generate_report()
        assert page.evaluate("document.documentElement.scrollWidth") <= width, name

    page.emulate_media(color_scheme=colour)
    page.set_viewport_size({"width": width, "height": 800})
    events = get(shop, "/v1/events").json()["events"]
    sale = next(event for event in events if event["type"] == "refund")["payment"]
    rejected = next(event for event in events if event["status"] == "rejected")
    visit(page, shop)
    expect(card(page, "Clocks")).to_contain_text(re.compile(r"node3\d\d[.\d]*\sms"))
    expect(card(page, "Response time")).to_contain_text("median: ")
    expect(card(page, "Money")).to_contain_text("EUR")
    check("overview")
    visit(page, shop, "receipt")
    click(page, "Take this node's")
    expect(page.locator("[name=policy]")).not_to_have_value("")
    click(page, "Pin")
    expect(card(page, "Trust policy")).to_contain_text("Pinned")
    check("receipt")
    visit(page, shop, "operation", id=sale)
    expect(card(page, "Receipt")).to_contain_text("Verified")
    check("group")
    visit(page, shop, "operation", id=get(shop, "/v1/holds").json()["holds"][-1]["hold"])
    check("hold")
    for view, query in {
        "operation": {"id": rejected["transaction_id"]},
        "accounts": {"prefix": "customers/"},
        "books": {},
        "operations": {},
        "order": {"id": sale},
        "settings": {},
        "search": {"q": "Teapot"},
        "account": {"name": rejected["sender"], "currency": "EUR", "at": "2100-01-01"},
    }.items():
        visit(page, shop, view, **query)
        check(view)
        if view == "operations" and width < 800:
            assert page.locator(".operations li").nth(5).bounding_box()["y"] < 800
    page.get_by_role("searchbox").fill("a")
    expect(page.locator("#suggestions li")).to_have_count(8)
    check("suggestions")
    page.keyboard.press("Escape")
    click(page, "Pay from it…")
    for name, value in {"sender": "bank", "receiver": "shop/sales", "amount": "0.01"}.items():
        page.locator(f"dialog [name={name}]").fill(value)
    click(page, "Check")
    expect(page.locator("dialog pre")).to_be_visible()
    check("action")


def test_a_month_of_a_wallet_is_the_picture_of_the_readme(page):
    """SYNCPAY_WRITE_DOCS=1 writes data/figures/console.png."""
    wallet = "customers/8f14e45f/wallet"
    days = [(2, "Top-up", "200.00"), (3, "Coffee beans", "18.40"), (6, "Desk lamp", "49.90")]
    days += [(10, "Notebook", "12.50"), (13, "Headphones", "79.00"), (16, "Top-up", "150.00")]
    days += [(19, "Backpack", "64.95"), (24, "Tea", "9.80"), (26, "Rain jacket", "89.00")]
    with sandbox("--time=2026-11-01") as box:
        for name, floor in ("bank", "unlimited"), (wallet, "0"), ("shop/sales", "0"):
            post(box.url, "/v1/accounts", f"open-{name}", account=name, currency="EUR", floor=floor)
        for day, text, amount in days:
            time = f"2026-11-{day:02}T{9 + day % 9:02}:{day * 7 % 60:02}:{day * 13 % 60:02}Z"
            box.http.post("/v1/sandbox/clock", json={"time": time}).raise_for_status()
            fields = {"amount": amount, "currency": "EUR", "reference": text}
            if text == "Top-up":
                fields |= {"sender": "bank", "receiver": wallet}
                post(box.url, "/v1/payments", f"top-up-{day}", **fields)
                continue
            order = f"order-{1000 + day * 31}"
            fields |= {"sender": wallet, "receiver": "shop/sales", "timeout_seconds": 7 * 86_400}
            post(box.url, "/v1/holds", order, **fields)
            if day < 26:
                box.http.post("/v1/sandbox/clock", json={"advance_seconds": 71_000 + day * 97})
                post(box.url, f"/v1/holds/{order}/capture", order.replace("order", "shipment"))
        visit(page, box.url, "account", name=wallet, currency="EUR")
        expect(card(page, "Open holds")).to_contain_text("89.00")
        expect(card(page, "Entries")).to_contain_text("115.45")
        if "SYNCPAY_WRITE_DOCS" in os.environ:
            page.locator("#sandbox").evaluate("banner => banner.remove()")
            page.set_viewport_size({"width": 1280, "height": 990})
            page.screenshot(path=ROOT / "data/figures/console.png")
