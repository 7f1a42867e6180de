"""The recipe for NTS in the guide to deploying, with a real NTS server on loopback."""

import getpass
import re
import subprocess
import time

import pytest
from conftest import ROOT, certificate, eventually, reserve_port

CHRONYD = ROOT / ".build/time-tools/root/usr/sbin/chronyd"


@pytest.fixture
def chronyd(tmp_path):
    """Starts daemons that never set the host's clock, and returns the files of their output."""
    processes = []

    def chronyd(name, *lines):
        own = "cmdport 0", "bindcmdaddress /", f"pidfile {tmp_path}/{name}.pid"
        command = (
            CHRONYD,
            "-4",
            "-d",
            "-x",
            "-U",
            "-u",
            getpass.getuser(),
            "-F",
            "0",
            *lines,
            *own,
        )
        with open(tmp_path / f"{name}.log", "w") as log:
            processes.append(subprocess.Popen(command, stdout=log, stderr=log))
        return tmp_path / f"{name}.log"

    yield chronyd
    for process in processes:
        process.terminate()
        process.wait()


@pytest.mark.parametrize("is_trusted", [True, False])
def test_a_node_follows_its_chrony_only_with_the_right_certificate(
    start, chronyd, tmp_path, is_trusted
):
    (tmp_path / "other").mkdir()
    (own, key), (other, _) = certificate(tmp_path), certificate(tmp_path / "other")
    ntp, exchange, local = (reserve_port() for _ in range(3))
    chronyd(
        "server", f"port {ntp}", f"ntsport {exchange}", f"ntsservercert {own}", "ntsprocesses 0",
        f"ntsserverkey {key}", "local stratum 1", "bindaddress 127.0.0.1", "allow 127.0.0.1",
    )  # fmt: skip
    guide = (ROOT / "Sources/Manual/Guides/Deploy.md").read_text()
    recipe = re.search(r"(?s)# /etc/chrony/conf.d/syncpay.conf\n(.*?)```", guide)[1].splitlines()
    options = recipe[0].split(maxsplit=2)[2]
    log = chronyd(
        "client", f"server 127.0.0.1 port {ntp} ntsport {exchange} minpoll 0 {options}",
        *(line for line in recipe if not line.startswith("server")), f"port {local}",
        "nosystemcert", f"ntstrustedcerts {own if is_trusted else other}",
    )  # fmt: skip
    eventually(lambda: ("Selected source" if is_trusted else "NOT trusted") in log.read_text())
    cluster = start(1, f"time.servers=127.0.0.1:{local}", "time.kernel=false")

    def clock():
        return cluster.ask("/status").json()["clock"]

    if is_trusted:
        eventually(lambda: clock()["reference"] == "external")
        before, found, after = time.time_ns(), clock(), time.time_ns()
        assert (
            before - found["bound"] * 1e9 <= int(found["corrected"]) <= after + found["bound"] * 1e9
        )
        assert "outvote" not in cluster.doctor()[1]
        mixed = start(1, f"time.servers=127.0.0.1:{local},127.0.0.1:{ntp}")
        assert "outvote" in mixed.doctor()[1]
    else:
        eventually(
            lambda: "synchronized" in str([one.get("last_failure") for one in clock()["sources"]])
        )
        assert clock()["reference"] == "local"
        assert "authdata" in (advice := cluster.doctor()[1]) and "time.servers" not in advice
