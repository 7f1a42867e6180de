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
        is_named = any(reason in done.stderr for reason in reasons)
        require(done.returncode == 1 and is_named, f"finalize at {node.name}: {done}")


def a_floor_holds(cluster: Cluster) -> None:
    """An account can be opened, and every node keeps it above its floor."""
    done = cluster.ask_at(cluster.nodes[1], "accounts", "open", "wallet", "--floor", "0")
    require(done.returncode == 0, f"accounts open: {done}")
    for node in cluster.members():
        payment = ("--from", "wallet", "--to", "shop", "--amount", "1", "--dry-run")
        done = cluster.ask_at(node, "pay", *payment)
        is_refused = "insufficient_funds" in done.stdout + done.stderr
        require(done.returncode == 1 and is_refused, f"pay at {node.name}: {done}")


def every_type_is_applied(cluster: Cluster) -> None:
    """Every type of operation works under this leader."""
    customer = cluster.new_customer()
    customer.open()
    while not (customer.outcomes["void applied"] and customer.outcomes["group applied"]):
        customer.buy()
    customer.use_card()
    customer.use_limit()
    customer.use_sources()
    customer.check_totals()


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
    every_type_is_applied,
    the_level_stays,
]
# Run once, under load.
AFTER_FINALIZE: list[Check] = [
    every_node_has_the_new_level,
    an_old_node_cannot_join,
    a_floor_holds,
    every_type_is_applied,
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
