"""Examples in help texts work, and errors name their real cause."""

import re

from conftest import BIN, run


def test_the_examples_for_an_account_work_one_after_the_other(start):
    cluster = start(1)
    for command in "open", "show", "entries", "set", "block", "freeze", "close", "reopen":
        text = run(f"{BIN}/syncpay", "accounts", command, "--help")
        example = re.search(r"Example: syncpay (.*?)\n\n", text, re.DOTALL)[1]
        run(f"{BIN}/syncpay", *example.split(), f"--node={cluster.urls[0]}")
    account = cluster.ask("/v1/accounts/ann?currency=EUR").json()
    assert account["spending_limit"]["per"] == "day"


def test_a_node_without_a_majority_is_not_reported_as_silent(start):
    cluster = start(3)
    cluster.kill(1)
    cluster.kill(2)
    said = run(f"{BIN}/syncpay", "balance", f"--node={cluster.urls[0]}", "--timeout=30", status=2)
    assert "no node could serve the request" in said and "no majority" in said
