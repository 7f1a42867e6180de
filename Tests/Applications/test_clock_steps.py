"""Balances at a time and the order of payments, where clocks are wrong or have no source."""

import json
import signal
import subprocess
from datetime import UTC, datetime

from conftest import BIN, eventually, group, operate, payment, run


def pay(cluster, name, sender, receiver, amount):
    """Pays through the account `transit`, and returns the true time after that."""
    legs = payment(sender, "transit", amount), payment("transit", receiver, amount)
    sent = [group(*legs) | {"transaction_id": name}]
    eventually(lambda: operate(cluster.http(), sent)[0]["code"] in ("applied", "duplicate"))
    return datetime.now(UTC).isoformat().replace("+00:00", "Z")


def restart(cluster, offset):
    for n in range(cluster.count):
        cluster.processes[n].end(signal.SIGTERM)
    for n in range(cluster.count):
        cluster.start(n, "syncpayd-wrong-clock", f"--clock-offset={offset * 1000}")
    eventually(lambda: all(cluster.ask("/readyz", n) for n in range(cluster.count)))


def ranges(cluster, time, account="ann"):
    """The least and greatest balance, by the node and by the audit."""
    live = cluster.http().get(f"/v1/accounts/{account}", params={"at": time}).json()
    words = "ledger", f"{cluster.directory}/node0", f"--at={time}", "--format=json"
    rows = json.loads(run(f"{BIN}/syncpay-audit", *words))["accounts"]
    row = next((row for row in rows if row["account"] == account), {"least": 0, "greatest": 0})
    return {
        (float(live["balance_least"]), float(live["balance_greatest"])),
        (float(row["least"]), float(row["greatest"])),
    }


def statements(cluster, start, end):
    """Ann's statement, by the node and by the audit."""
    live = cluster.http().get("/v1/accounts/ann/statement", params={"from": start, "to": end})
    data = [f"{cluster.directory}/node{n}" for n in range(cluster.count)]
    words = "--account=ann", f"--from={start}", f"--to={end}", "--format=json"
    audited = run(f"{BIN}/syncpay-audit", "statement", *data, *words)
    return live.json(), json.loads(audited.splitlines()[0])


def test_a_clock_step_leaves_only_the_time_of_the_wrong_clock_uncertain(start):
    cluster = start(1, "time.kernel=false")
    pay(cluster, "gift", "bank", "ann", "5")
    restart(cluster, 3600)
    during = pay(cluster, "top-up", "bank", "ann", "100")
    hold = payment("bank", "bob", type="hold", timeout_seconds=600, transaction_id="order")
    operate(cluster.http(), [hold])
    restart(cluster, 0)
    eventually(lambda: cluster.ask("/readyz").json().get("code") == "clock_unfit")
    run(f"{BIN}/syncpay", "clock", "step", f"--node={cluster.urls[0]}")
    eventually(lambda: cluster.is_ready(cluster.urls[0]))
    after = pay(cluster, "purchase", "ann", "shop", "30")
    pay(cluster, "later", "bank", "shop", "1")
    assert ranges(cluster, during) == {(5, 105)}
    # A group is atomic, so it counts as one.
    assert ranges(cluster, during, "transit") == {(0, 0)}
    assert ranges(cluster, after) == {(75, 75)}
    assert ranges(cluster, "2020-01-01T00:00:00Z") == {(0, 0)}
    assert cluster.http().get("/v1/accounts/ann", params={"at": after}).json()["by_own_clock"]
    for statement in statements(cluster, "2020-01-01", during):
        assert [one["transaction_id"] for one in statement["uncertain"]] == ["top-up"]
    expires = datetime.fromisoformat(cluster.ask("/v1/holds/order").json()["expires"])
    assert 500 < (expires - datetime.fromisoformat(during)).total_seconds() < 900
    cluster.back_up()
    words = "restore", "backup", "--data=restored", "--number=1", "--policy=policy", "--format=json"
    said = run(f"{BIN}/syncpay", *words, cwd=cluster.directory)
    assert 0 <= json.loads(said.splitlines()[0])["age_seconds"] < 900


def test_a_statement_counts_the_entries_of_wrong_clocks_at_the_step(start):
    cluster = start(3, "time.kernel=false")
    restart(cluster, 3600)
    eventually(lambda: cluster.ask("/status").json()["clock"]["status"] == "synchronized")
    during = pay(cluster, "top-up", "bank", "ann", "100")
    restart(cluster, 0)
    words = [f"{BIN}/syncpay", "clock", "step", *(f"--node={url}" for url in cluster.urls)]
    eventually(lambda: b"era 1" in subprocess.run(words, check=False, capture_output=True).stdout)
    after = pay(cluster, "gift", "bank", "ann", "5")
    end = pay(cluster, "purchase", "ann", "shop", "30")
    pay(cluster, "later", "bank", "shop", "1")
    for statement in statements(cluster, "2020-01-01", during):
        assert "top-up" in [one["transaction_id"] for one in statement["uncertain"]]
    for statement in statements(cluster, after, end):
        balances = [float(statement[side]["balance"]) for side in ("opening", "closing")]
        assert balances == [105, 75]
