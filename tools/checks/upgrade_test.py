#!/usr/bin/env python3
"""Upgrades three nodes under load one by one, takes one back, upgrades it again, and finalizes.

While the versions are mixed, each of them leads once. After every step payments must be
acknowledged and checkpoints signed, also while a node is stopped. No client that retries may fail.
At the end each acknowledged payment must be in the files exactly once, and the audit must verify
them. Exit status: 0 all promises were kept; 1 one was broken.

A feature with a new level adds two functions: one to WHILE_MIXED, which shows that it is refused,
and one to AFTER_FINALIZE, which uses it.
"""

import argparse
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from chaos_operations import StoryError
from upgrade_cluster import BrokenPromiseError, Cluster, Node, has_programs, require

Check = Callable[[Cluster], None]


def the_level_stays(cluster: Cluster) -> None:
    """Nothing that the nodes do by themselves raises the log's level."""
    for node in cluster.running():
        level = node.levels()[0]
        require(level == cluster.first_level, f"the log of {node.name} has level {level}")


def finalize_names_an_old_member(cluster: Cluster) -> None:
    """Every node refuses to finalize, and names a member that is not upgraded."""
    if cluster.old_level == cluster.new_level:
        return
    old = [node.name for node in cluster.running() if node.programs == cluster.old]
    for node in cluster.running():
        done = cluster.ask_at(node, "cluster", "finalize")
        reasons = [f"{name} has level {cluster.old_level}" for name in old]
        # Nodes take requests to raise the level from level 3 on.
        if node.name in old and cluster.old_level < 3:
            reasons = [f"{node.url} runs an earlier version"]
        is_named = any(reason in done.stderr for reason in reasons)
        require(done.returncode == 1 and is_named, f"finalize at {node.name}: {done}")


def add_with_a_long_address(cluster: Cluster, node: Node) -> subprocess.CompletedProcess[str]:
    """Asks a node to add a learner whose address needs level 4, and is no valid host name."""
    return cluster.ask_at(node, "members", "add", "9", "--peer", "x" * 253 + ":6009")


def a_long_address_is_refused(cluster: Cluster) -> None:
    """No node logs an address that an old member could not read."""
    if cluster.old_level >= 4:
        return
    for node in cluster.running():
        done = add_with_a_long_address(cluster, node)
        # An old node refuses the text itself.
        is_named = node.programs == cluster.old or f"has level {cluster.old_level}" in done.stderr
        require(done.returncode == 1 and is_named, f"add at {node.name}: {done}")


def a_long_address_is_logged(cluster: Cluster) -> None:
    """A member with such an address can be added and removed."""
    node = cluster.nodes[1]
    done = add_with_a_long_address(cluster, node)
    require(done.returncode == 0, f"members add: {done}")
    done = cluster.ask_at(node, "members", "remove", "9")
    require(done.returncode == 0, f"members remove: {done}")


def an_account_is_refused(cluster: Cluster) -> None:
    """No node logs an operation that an old member could not apply."""
    if cluster.old_level >= 4:
        return
    for node in cluster.running():
        done = cluster.ask_at(node, "accounts", "open", "early", "--floor", "0")
        # An old node does not have the route.
        is_named = node.programs == cluster.old or f"has level {cluster.old_level}" in done.stderr
        require(done.returncode != 0 and is_named, f"accounts open at {node.name}: {done}")


def a_floor_holds(cluster: Cluster) -> None:
    """An account can be opened, and every node keeps it above its floor."""
    done = cluster.ask_at(cluster.nodes[1], "accounts", "open", "wallet", "--floor", "0")
    require(done.returncode == 0, f"accounts open: {done}")
    for node in cluster.members():
        payment = ("--from", "wallet", "--to", "shop", "--amount", "1", "--dry-run")
        done = cluster.ask_at(node, "pay", *payment)
        is_refused = "insufficient_funds" in done.stdout + done.stderr
        require(done.returncode == 1 and is_refused, f"pay at {node.name}: {done}")


def set_duplicate_window(cluster: Cluster, node: Node) -> subprocess.CompletedProcess[str]:
    return cluster.ask_at(node, "policy", "set", "payment.duplicate_window_seconds", "5")


def a_duplicate_window_is_refused(cluster: Cluster) -> None:
    """No node logs a rule that an old member does not know."""
    for node in cluster.running() if cluster.old_level < 7 else []:
        done = set_duplicate_window(cluster, node)
        require(done.returncode != 0, f"policy set at {node.name}: {done}")


def a_duplicate_window_is_logged(cluster: Cluster) -> None:
    """The rule can be set once all members have its level."""
    done = set_duplicate_window(cluster, cluster.nodes[1])
    require(done.returncode == 0, f"policy set: {done}")


def card_operations_are_refused(cluster: Cluster) -> None:
    """No node logs an operation or a field that an old member does not know."""
    legs = Path(cluster.directory, "legs.json")
    legs.write_text('[{"type": "payment", "sender": "a", "receiver": "b", "amount": "rest"}]')
    commands = [
        (7, ["adjust", "absent", "--amount=1"]),
        (7, ["pay", "--from=a", "--to=b", "--amount=1", "--force"]),
        (7, ["accounts", "block", "absent"]),
        (8, ["accounts", "open", "limited", "--spending-limit=1", "--per=day"]),
        (8, ["accounts", "set", "absent", "--spending-limit=none"]),
        (8, ["hold", "--from=a", "--to=b", "--amount=1", "--force"]),
        (8, ["adjust", "absent", "--amount=1", "--expected-amount=0"]),
        (8, ["annotate", "absent", "--metadata=a=b"]),
        (9, ["accounts", "open", "limited", "--spending-limit=1", "--per=year"]),
        (9, ["accounts", "set", "absent", "--spending-limits=day=1", "--spending-limits=week=2"]),
        (9, ["accounts", "set", "absent", "--spending-limit=1", "--per=day", "--restore-released"]),
        (9, ["group", f"--file={legs}", "--total=1"]),
    ]
    for node in cluster.running():
        for words in (words for level, words in commands if cluster.old_level < level):
            done = cluster.ask_at(node, *words)
            reason = f"has level {cluster.old_level}"
            is_named = node.programs == cluster.old or reason in done.stderr
            require(done.returncode != 0 and is_named, f"{words} at {node.name}: {done}")


def card_operations_are_applied(cluster: Cluster) -> None:
    """They work once all members have their level."""
    customer = cluster.new_customer()
    customer.open()
    customer.use_card()
    customer.use_limit()
    customer.use_sources()
    customer.check_totals()


def every_type_is_applied(cluster: Cluster) -> None:
    """Accounts, currencies, holds, captures, voids, groups and refunds work under this leader."""
    if not cluster.customers:
        return
    customer = cluster.new_customer()
    customer.open()
    while not (customer.outcomes["void applied"] and customer.outcomes["group applied"]):
        customer.buy()
    customer.check_totals()


def checkpoints_cover_no_outcomes(cluster: Cluster) -> None:
    """New nodes sign the same text as old ones."""
    if cluster.first_level < 5:
        for node in cluster.running():
            status, text = node.get("/v1/checkpoint")
            require(status == 200 and b"\noutcomes " not in text, f"{node.name} signs {text!r}")


def checkpoints_cover_outcomes(cluster: Cluster) -> None:
    """A majority signs the same tree of outcomes, also of the events before the upgrade."""
    node = cluster.nodes[1]
    cluster.wait_for("signed outcomes", lambda: b"\noutcomes " in node.get("/v1/checkpoint")[1])


def every_node_has_the_new_level(cluster: Cluster) -> None:
    """The log has the level of the new version."""
    for node in cluster.running():
        level = node.levels()[0]
        require(level == cluster.new_level, f"the log of {node.name} has level {level}")


def an_old_node_cannot_join(cluster: Cluster) -> None:
    """Both the old node and the command that would add it say why."""
    if cluster.old_level == cluster.new_level:
        return
    node = cluster.nodes[4] = Node(cluster, 4)
    node.start()
    for member in cluster.running():
        refusal = f"{member.name} refuses this node: the cluster uses features"
        cluster.wait_for(refusal, reports(node, refusal))
    done = cluster.ask_at(cluster.nodes[1], "members", "add", "4", "--peer", node.peer_address(4))
    is_named = f"node4 has level {cluster.old_level}" in done.stderr
    require(done.returncode == 1 and is_named, f"members add: {done}")
    node.end(signal.SIGTERM)


def reports(node: Node, problem: str) -> Callable[[], bool]:
    """The condition that a node lists a problem in its health."""
    return lambda: problem.lower() in str(node.read("/health")).lower()


# Run under each version's leader, while all three nodes run and not all are upgraded.
WHILE_MIXED: list[Check] = [
    finalize_names_an_old_member,
    a_long_address_is_refused,
    an_account_is_refused,
    a_duplicate_window_is_refused,
    card_operations_are_refused,
    every_type_is_applied,
    checkpoints_cover_no_outcomes,
    the_level_stays,
]
# Run once, under load.
AFTER_FINALIZE: list[Check] = [
    every_node_has_the_new_level,
    an_old_node_cannot_join,
    a_long_address_is_logged,
    a_floor_holds,
    card_operations_are_applied,
    a_duplicate_window_is_logged,
    checkpoints_cover_outcomes,
]


def check_mixed(cluster: Cluster) -> None:
    """Runs the checks of a mixed cluster under an old and under a new leader."""
    for programs in (cluster.old, cluster.new):
        cluster.lead(next(node for node in cluster.running() if node.programs == programs))
        for check in WHILE_MIXED:
            check(cluster)


def start_old(cluster: Cluster, clients: int) -> None:
    """Starts the cluster with the old version, and the load."""
    cluster.say("starting three nodes of the old version")
    for node in cluster.members():
        node.start()
    for node in cluster.members():
        cluster.wait_for(f"{node.name} accepts payments", node.ready)
    cluster.start_load(clients)
    cluster.require_progress()
    cluster.first_level, cluster.old_level = cluster.nodes[1].levels()
    if cluster.first_level >= 4:
        cluster.start_operations()


def upgrade_all(cluster: Cluster) -> None:
    """Upgrades the nodes one by one."""
    for node in cluster.members():
        cluster.say(f"upgrading {node.name}")
        cluster.stop(node)
        cluster.start(node, cluster.new)
        cluster.new_level = node.levels()[1]
        if node is not cluster.members()[-1]:
            check_mixed(cluster)
    the_level_stays(cluster)


def take_back(cluster: Cluster, node: Node) -> None:
    """Takes an upgraded node back, with the files that the new version has written."""
    cluster.say(f"taking {node.name} back")
    cluster.stop(node)
    if cluster.first_level < cluster.new_level:
        done = cluster.ask_at(cluster.running()[0], "cluster", "finalize")
        is_named = f"{node.name} does not respond" in done.stderr
        require(done.returncode == 1 and is_named, f"finalize without {node.name}: {done}")
    command = [f"{cluster.old}/syncpay-audit", "verify", node.data]
    audit = subprocess.run(command, capture_output=True, text=True, check=False)
    require(audit.returncode == 0, f"the old audit of {node.name}: {audit}")
    cluster.start(node, cluster.old)
    check_mixed(cluster)
    cluster.say(f"killing {node.name}, and upgrading it again")
    cluster.stop(node, signal.SIGKILL)
    cluster.start(node, cluster.new)
    the_level_stays(cluster)


def finalize(cluster: Cluster) -> None:
    """Raises the level through a follower."""
    cluster.lead(cluster.nodes[2])
    done = cluster.ask_at(cluster.nodes[1], "cluster", "finalize")
    require(done.returncode == 0, f"finalize: {done}")
    cluster.say(f"finalized from level {cluster.first_level}: {done.stdout.strip()}")
    for check in AFTER_FINALIZE:
        check(cluster)
        cluster.require_progress()


def judge(cluster: Cluster) -> None:
    """Stops everything, and compares the files with what the clients were told."""
    cluster.stop_load()
    require(not cluster.doubtful, f"clients gave up on {sorted(cluster.doubtful)[:5]}")
    for node in cluster.members():
        node.end(signal.SIGTERM)
        for line in Path(node.log).read_text().splitlines():
            require("critical" not in line.lower(), f"{node.name} has logged: {line}")
    cluster.judge()


def main() -> int:
    """Runs the test, and returns the exit status."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--old", required=True, help="directory of the old programs")
    parser.add_argument("--new", required=True, help="directory of the new programs")
    parser.add_argument("--directory", required=True, help="an empty directory for all files")
    parser.add_argument("--clients", type=int, default=4, help="number of paying clients")
    options = parser.parse_args()
    for programs in (options.old, options.new):
        if not has_programs(programs):
            parser.error(f"{programs} lacks syncpayd, syncpay or syncpay-audit")
    if options.old == options.new or options.clients < 1:
        parser.error("the test needs two directories of programs, and at least one client")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    cluster = Cluster(options.old, options.new, options.directory)
    try:
        start_old(cluster, options.clients)
        upgrade_all(cluster)
        take_back(cluster, cluster.nodes[1])
        finalize(cluster)
        judge(cluster)
    except (BrokenPromiseError, StoryError) as error:
        cluster.fail(str(error))
    finally:
        cluster.clean()
    cluster.say("Promises were broken." if cluster.failures else "All promises were kept.")
    return 1 if cluster.failures else 0


if __name__ == "__main__":
    sys.exit(main())
