"""The overview, while the cluster changes."""

import re
import signal

from acts import card, pay, syncpay, visit
from playwright.sync_api import expect


def test_the_overview_follows_payments_a_killed_leader_and_a_shifted_clock(start, page):
    cluster = start(3, "health.suspect_milliseconds=500", "health.down_milliseconds=1000")
    leader = int(re.search(r"node(\d)", syncpay(cluster.urls[0], "leader", "show"))[1]) - 1
    url, name = cluster.urls[leader - 1], f"node{leader + 1}"
    syncpay(url, "policy", "set", "clock.tolerance_us", "50000")
    page.goto(url)
    expect(page.get_by_role("status")).to_contain_text(f"All 3 nodes are up, and {name} leads")
    expect(card(page, "Needs attention")).to_contain_text("No backup was reported")
    expect(card(page, "Newest checkpoint")).to_contain_text(re.compile(r"node\d, node\d"))
    pay(url, "first")
    # A point of the line that is not at the bottom.
    expect(card(page, "Operations a second").locator(".chart > svg .line0")).to_have_attribute(
        "d", re.compile(r",\d\d?\.")
    )
    expect(card(page, "Response time").locator(".chart > svg .line0")).to_have_attribute(
        "d", re.compile("^M")
    )

    cluster.kill(leader)
    expect(page.get_by_role("status")).to_contain_text(
        f"leads, but there is no response from {name}"
    )
    expect(card(page, "Nodes").locator("tr", has_text=name)).to_contain_text("down")
    expect(card(page, "Needs attention")).to_contain_text(f"{name}: it does not respond")
    cluster.start(leader, "syncpayd-wrong-clock", "--clock-offset=300")
    expect(card(page, "Clocks")).to_contain_text(re.compile(name + r"(29|30)\d\sms ± \S+\s\S+off"))
    page.goto(cluster.urls[leader])
    expect(card(page, "Clocks")).to_contain_text(re.compile(name + r"(29|30)\d\sms"))
    expect(card(page, "Clocks").locator(".money")).to_have_count(3)
    expect(card(page, "Clocks").locator(".money", has_text="off")).to_have_count(1)
    page.goto(url)
    cluster.kill(leader)
    cluster.kill((leader + 1) % 3)
    expect(page.get_by_role("status")).to_contain_text("accepts no payments")


def test_a_dead_node_is_said_marked_and_recovered_from(start, page):
    cluster = start()
    pay(cluster.urls[0], "first")
    visit(page, cluster.urls[0], "account", name="ann")
    cluster.kill(0)
    expect(page.get_by_role("alert")).to_contain_text("This node does not respond")
    expect(page.get_by_role("link", name="Try node2")).to_have_attribute(
        "href", re.compile(f"^{cluster.urls[1]}/console#/account")
    )
    mark = "getComputedStyle(document.querySelector('h2'), '::after').content"
    assert "stale" in page.evaluate(mark)
    syncpay(cluster.urls[1], "pay", "--from=bank", "--to=ann", "--amount=5")
    page.get_by_role("searchbox").focus()
    cluster.start(0)
    expect(page.locator(".figures")).to_contain_text("Balance15.00 USD")
    expect(page.get_by_role("searchbox")).to_be_focused()
    expect(page.get_by_role("alert")).to_be_empty()
    assert "stale" not in page.evaluate(mark)
    cluster.processes[0].send_signal(signal.SIGSTOP)
    expect(page.get_by_role("alert")).to_contain_text("This node does not respond")
