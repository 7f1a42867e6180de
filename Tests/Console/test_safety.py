"""Keys, hostile names, and pages of other origins."""

import functools
import http.server
import re
import threading
from urllib.parse import quote

import httpx
import pytest
from acts import card, click, confirm, get, pay, post, syncpay, visit
from playwright.sync_api import expect


def test_a_restricted_key_sees_only_its_prefix_and_stays_in_its_tab(start, page, tmp_path):
    socket = f"unix:{tmp_path}/s"
    cluster = start(1, f"admin.socket={tmp_path}/s")
    url = cluster.urls[0]
    for name in ["shop/a1", "shop/a2/x", "shop/secret", "secret/1"]:
        pay(url, "to-" + name, receiver=name)
    members = [
        {"type": "payment", "sender": sender, "receiver": receiver, "amount": "1"}
        for sender, receiver in [("secret/1", "bank"), ("shop/a1", "fees"), ("fees", "shop/a1")]
    ]
    post(url, "/v1/groups", "payout", operations=members)
    roles = "pay", "read:balance", "read:events"
    rules = [f"{role}=shop/a{n}" for role in roles for n in (1, 2)]
    syncpay(socket, "access", "set", "clerk", *rules)
    key = re.search(r"syncpay_\w+", syncpay(socket, "keys", "create", "clerk"))[0]
    cluster.kill(0)
    cluster.settings += ("http.authentication=required",)
    cluster.start(0)
    syncpay(socket, "leader", "show")

    visit(page, url, "accounts")
    for typed, shown in [("syncpay_wrong", "unknown, revoked or expired"), (key, "2 accounts")]:
        page.get_by_label("API key").fill(typed)
        page.keyboard.press("Enter")
        expect(page.locator("main")).to_contain_text(shown)
    expect(page.locator("tbody tr")).to_have_text([re.compile("^shop/2.*20.00 USD$")])
    expect(page.get_by_role("button", name="Open an account")).to_have_count(0)
    for view, shown in {
        "accounts?prefix=shop/": "a2/",
        "operations": "to-shop/a1",
        "order?id=payout": "Paid1.00",
        "operation?id=payout": "It concerns only other accounts",
        "search?q=secre": "No operation has this id",
        "settings": "pay=shop/a",
        "": "This needs the role operate",
        "account?name=shop/a1": "Balance10.00",
    }.items():
        page.goto(f"{url}/console#/{view}")
        expect(page.locator("main")).to_contain_text(shown)
        assert "secret" not in page.locator("main").inner_text()
    expect(page.get_by_role("button", name="Freeze")).to_have_count(0)
    click(page, "Pay from it…")
    assert key not in confirm(page, receiver="bank", amount="1")
    expect(card(page, "Request")).to_contain_text("Sent byclerk")
    page.goto(f"{url}/console#/account?name=secret/1")
    expect(page.locator("h1")).to_have_text("Not allowed")

    assert page.context.storage_state() == {"cookies": [], "origins": []}
    other = page.context.new_page()
    visit(other, url)
    expect(other.locator("h1")).to_have_text("Sign in")
    click(page, "Sign out")
    expect(page.locator("h1")).to_have_text("Sign in")


@pytest.mark.parametrize(
    "name", ["<img src=x onerror=alert(1)>", "\"'><b>x</b>/&amp;#?%41+/entries", "..", "__proto__"]
)
def test_hostile_names_stay_text(start, page, name):
    url = start(1).urls[0]
    id = "id" + name.replace(" ", "")
    pay(url, id, receiver=name, reference=name, metadata={name: "<script>alert(2)</script>"})
    post(url, "/v1/holds", "hold", sender=name, receiver="shop", amount=1)
    visit(page, url, "operations")
    page.get_by_role("link", name=id, exact=True).click()
    expect(card(page, "Request")).to_contain_text(f"{name}{name}<script>alert(2)</script>")
    assert page.locator("main :is(img, b, script)").count() == 0
    page.get_by_role("link", name=name, exact=True).first.click()
    expect(page.locator("h1")).to_have_text(f"Account {name}")
    expect(card(page, "Entries")).to_contain_text(f"bank{name}10.00")
    click(page, "Freeze…")
    expect(page.locator("dialog h2")).to_have_text(f"Freeze {name}")
    assert page.locator(":is(main, dialog) :is(img, b, script)").count() == 0
    confirm(page)
    assert get(url, "/v1/accounts/" + quote(name + " ", safe="")).json()["state"] == "frozen"


def test_another_origin_can_neither_frame_nor_pay(start, page, tmp_path):
    url = start(1).urls[0]
    (tmp_path / "index.html").write_text(f'<iframe src="{url}/console"></iframe>')
    files = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), files)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    attempt = """([url, type, mode]) => fetch(url + "/payment", {method: "POST", mode,
        headers: {"Content-Type": type}, body: '{"sender":"a","receiver":"b","amount":1}'})
        .then((answer) => answer.status, () => "blocked")"""
    try:
        page.goto(f"http://127.0.0.1:{server.server_port}/")
        assert page.frames[1].url.startswith("chrome-error:")
        for type in ["application/json", "text/plain", "text/plain;application/json"]:
            for mode in ["cors", "no-cors"]:
                assert page.evaluate(attempt, [url, type, mode]) in ("blocked", 0)
    finally:
        server.shutdown()
    # A page whose own name leads to the node.
    rebound = url.replace("127.0.0.1", "rebound.test")
    assert page.goto(rebound + "/ping").status == 403
    for path in "/v1/accounts", "/get_ledger", "/metrics":
        assert page.evaluate("(path) => fetch(path).then((one) => one.status)", path) == 403
    assert page.evaluate(attempt, ["", "application/json", "cors"]) == 403
    assert get(url, "/v1/events").json()["events"] == []
    page.goto(url + "/ping")
    assert page.evaluate(attempt, ["", "application/json", "cors"]) == 200
    # An application behind a proxy needs its name in http.host_names.
    body, origin = {"sender": "a", "receiver": "b", "amount": 1}, {"Origin": "http://app.test"}
    assert httpx.post(url + "/payment", json=body, headers=origin, trust_env=False).is_error


def test_programs_keep_their_host_names_and_browsers_need_a_known_one(start, page):
    url = start(1, "http.host_names=Known.test").urls[0]
    host = {"Host": "pay.example.net:" + url.rpartition(":")[2]}
    for fields, status in [
        ({}, 200),
        ({"User-Agent": "node", "Accept-Language": "*", "Sec-Fetch-Mode": "cors"}, 200),
        ({"User-Agent": "Mozilla/5.0 (Windows NT 10.0) WindowsPowerShell/5.1"}, 200),
        ({"User-Agent": "Mozilla/5.0 (compatible; a monitor)"}, 200),
        # Behind a proxy.
        ({"User-Agent": "Mozilla/5.0", "Host": "pay.example.net"}, 403),
        ({"User-Agent": "Mozilla/5.0", "Host": "known.test"}, 200),
        ({"User-Agent": "Mozilla/5.0"}, 403),
        ({"User-Agent": "curl/8", "Accept-Language": "*", "Priority": "u=4"}, 403),
    ]:
        answer = httpx.get(url + "/v1/accounts", headers=host | fields, trust_env=False)
        assert answer.status_code == status, fields
    visit(page, url.replace("127.0.0.1", "rebound.test"))
    expect(page.locator("main")).to_contain_text("http.host_names")
    visit(page, url.replace("127.0.0.1", "known.test"))
    expect(page.get_by_role("status")).to_contain_text("Payments are accepted")


def test_a_setting_turns_the_console_off(start, page):
    on, off = start(1).urls[0], start(1, "http.console=false").urls[0]
    for path in ["/", "/console/"]:
        assert page.goto(on + path).url == on + "/console"
    assert get(on, "/").status_code == get(on, "/console/..%2Fconsole").status_code == 404
    for path in ["/", "/console", "/console/app.js"]:
        assert page.goto(off + path).status == 404
