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


def test_errors_say_what_to_do(start, tmp_path):
    backup = (f"{BIN}/syncpay", "backup", str(tmp_path / "b"), f"--node={start(1).urls[0]}")
    run(*backup)
    assert "--incremental" in run(*backup, status=1)
    run(*backup, "--incremental")
    policy, missing = f"--policy={tmp_path}/b/trust-policy", str(tmp_path / "nope")
    assert "is missing" in run(f"{BIN}/syncpay-audit", "verify-receipt", missing, policy, status=2)


def test_the_help_of_every_program_begins_with_an_example():
    for program in "syncpay", "syncpay-audit", "syncpay-bench", "syncpay-sim":
        listed = run(f"{BIN}/{program}", "--help").split("SUBCOMMANDS:", 1)[1]
        for name in re.findall(r"^  ([a-z][\w-]+)", listed, re.MULTILINE):
            text = run(f"{BIN}/{program}", name, "--help")
            assert text.split("\n\n")[1].startswith("Example: "), (program, name)
