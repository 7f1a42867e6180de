"""What the tests do to a node and to a page."""

from urllib.parse import quote, urlencode

import httpx
from Applications.conftest import BIN, new_id, run, system_tls
from playwright.sync_api import expect


def post(url, path, name, status=200, **fields):
    body = {"transaction_id": name or new_id(), **fields}
    answer = httpx.post(url + path, json=body, trust_env=False, verify=system_tls())
    assert answer.status_code == status, answer.text
    return answer.json()


def pay(url, name, sender="bank", receiver="ann", amount="10", **more):
    return post(url, "/v1/payments", name, sender=sender, receiver=receiver, amount=amount, **more)


def get(url, path, **query):
    return httpx.get(url + path, params=query, trust_env=False, timeout=30, verify=system_tls())


def syncpay(url, *arguments):
    return run(f"{BIN}/syncpay", *arguments, "--node", url, "--timeout=30").strip()


def visit(page, url, view="", **query):
    page.goto("about:blank")
    page.goto(f"{url}/console#/{view}?{urlencode(query, quote_via=quote)}")
    expect(page.locator("h1")).to_be_visible()


def card(page, title):
    return page.locator("section", has=page.get_by_role("heading", name=title))


def click(page, name):
    page.get_by_role("button", name=name, exact=True).first.click()


def confirm(page, **fields):
    """Fills in the open dialog, checks and confirms. Returns the command that it has shown."""
    for name, value in fields.items():
        page.locator(f"dialog [name={name}]").fill(value)
    click(page, "Check")
    command = page.locator("dialog pre").inner_text()
    click(page, "Confirm")
    expect(page.locator("dialog")).to_have_count(0)
    return command
