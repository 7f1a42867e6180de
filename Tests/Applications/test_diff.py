"""`syncpay-audit diff` against what real nodes say about both histories, and `syncpay resend`."""

import json
import random
import shutil
import signal
import subprocess
from datetime import UTC, datetime, timedelta

import pytest
from conftest import BIN, ENVIRONMENT, eventually, every_type, group, operate, payment, run

NAMES = "ann", "bob", "cyd"


class Loss:
    """A node whose history is lost after a backup. `old` is the directory that still has it."""

    def __init__(self, start):
        self.cluster = start(1, "time.kernel=false", lenient=False)
        self.data, self.old = self.cluster.directory / "node0", self.cluster.directory / "old"
        self.file = self.cluster.directory / "lost.jsonl"
        limited = [{"type": "open_account", "account": name} for name in (*NAMES, "fees", "tax")]
        free = [{"type": "open_account", "account": name} for name in ("bank", "shop")]
        self.send(*limited, *(one | {"floor": "unlimited"} for one in free))
        self.send(*(payment("bank", name, "20") for name in NAMES))
        self.send(payment("ann", "shop", "5", type="hold", transaction_id="held"))
        self.cluster.back_up()

    def send(self, *operations):
        return operate(self.cluster.http(), operations) if operations else []

    def stop(self):
        self.cluster.processes[0].end(signal.SIGTERM)

    def restore(self, days=0):
        self.stop()
        if not self.old.exists():
            shutil.copytree(self.data, self.old)
        self.cluster.replace(restores=True)
        if days:
            self.stop()
            self.cluster.start(0, "syncpayd-wrong-clock", f"--clock-offset={days * 86_400_000}")
            eventually(lambda: self.cluster.is_ready(self.cluster.urls[0]))

    def diff(self):
        self.stop()
        words = "diff", self.old, self.data, f"--resend={self.file}", "--format=json"
        command = [f"{BIN}/syncpay-audit", *words]
        done = subprocess.run(command, check=False, capture_output=True, env=ENVIRONMENT)
        report = json.loads(done.stdout)
        assert done.returncode == (12 if report["lost"] else 0), done.stderr
        return report

    def resend(self, status=0):
        self.cluster.restart()
        url = f"--node={self.cluster.urls[0]}"
        return run(f"{BIN}/syncpay", "resend", self.file, url, status=status)

    def state(self):
        """The accounts, the open holds, and the figures of the days on which a test can book."""
        http, today = self.cluster.http(), datetime.now(UTC).date()
        fields = "account", "balance", "held_out", "floor", "ceiling", "state", "metadata"
        accounts = [http.get(f"/v1/accounts/{name}").json() for name in (*NAMES, "shop")]
        holds = http.get("/v1/holds").json()["holds"]
        days = [today + timedelta(days=n) for n in range(-3, 4)]
        tables = [http.get(f"/v1/trial-balance?from={day}&through={day}").json() for day in days]
        return (
            [[one.get(name) for name in fields] for one in accounts],
            sorted((one["transaction_id"], one["remaining"]) for one in holds),
            [table["rows"] for table in tables],
        )


def drawn(draw, number, is_dated):
    name, other = draw.sample(NAMES, 2)
    day = str(datetime.now(UTC).date() - timedelta(days=draw.randint(1, 3)))
    dated = {"value_date": day} if is_dated else {}
    change = {"type": "change_account", "account": name}
    operation = draw.choice([
        payment("bank", name, "7", **dated),
        payment(name, other, draw.choice(["3", "99"]), **dated),
        payment(name, "shop", "2", type="hold"), {"type": "void", "hold": f"op{number - 1}"},
        {"type": "adjust_hold", "hold": "held", "amount": str(draw.randint(1, 9))},
        change | {"ceiling": str(draw.randint(500, 900))},
        change | {"metadata": {"n": str(number)}},
        {"type": "change_account", "account": "cyd", "state": draw.choice(["open", "frozen"])},
    ])  # fmt: skip
    return operation | {"transaction_id": f"op{number}"}


@pytest.mark.parametrize("seed", [1, 2])
def test_diff_passes_exactly_if_nothing_is_lost_and_the_nodes_agree(start, seed):
    draw, loss = random.Random(seed), Loss(start)
    sent = [drawn(draw, number, is_dated=seed % 2 == 0) for number in range(16)]
    sent += [
        {"type": "change_account", "account": "bob", "floor": floor, "transaction_id": floor}
        for floor in ("-1", "-2")
    ]
    applied = [
        one for one, got in zip(sent, loss.send(*sent), strict=True) if got["code"] == "applied"
    ]
    before, verdicts = loss.state(), []
    for days, swap_count, drop_count in (0, 0, 0), (2, 0, 0), (0, 1, 0), (0, 30, 0), (3, 2, 1):
        again = applied.copy()
        if swap_count == 1:
            again.append(again.pop(-2))
        for _ in range(swap_count):
            place = draw.randrange(len(again) - 1)
            again.insert(draw.randrange(len(again)), again.pop(place))
        for _ in range(drop_count):
            again.pop(draw.randrange(len(again)))
        loss.restore(days)
        is_whole = [one["code"] for one in loss.send(*again)] == ["applied"] * len(applied)
        is_same = is_whole and loss.state() == before
        report = loss.diff()
        assert report["lost"] != is_same, (again, report["operations"], report["states"])
        verdicts.append((is_whole, is_same))
    assert {(True, True), (True, False), (False, False)} == set(verdicts)


def test_resend_makes_every_type_again_and_later_operations_are_no_difference(start):
    loss = Loss(start)
    yesterday = str(datetime.now(UTC).date() - timedelta(days=1))
    shares = payment("bob", "shop", "rest", amount_max="1"), payment("bank", "shop", "rest")
    sent = [
        *every_type("x"),
        {"type": "define_currency", "currency": "PTS", "decimals": 0},
        payment("issuer", "member", "5", currency="PTS"),
        payment("cyd", "shop", "all", balancing="sender", transaction_id="sweep"),
        {"type": "annotate", "operation": "sweep", "metadata": {"why": "closed"}},
        group(*shares, total="4", value_date=yesterday),
        {"type": "close_period", "through": yesterday},
    ]
    applied = [one for one in sent if loss.send(one)[0]["code"] == "applied"]
    loss.restore()
    report = loss.diff()
    assert len(report["rejected"]) == len(sent) - len(applied) == 3
    assert f"{len(applied)} operations applied, and 0 before" in loss.resend()
    assert f"0 operations applied, and {len(applied)} before" in loss.resend()
    assert loss.send(sent[16])[0]["duplicate"]
    loss.send(
        payment("bank", "annx", "3"),
        {"type": "capture", "hold": "held"},
        payment("bob", "shop", type="hold"),
        {"type": "change_account", "account": "annx", "state": "frozen", "metadata": {"a": "b"}},
    )
    report = loss.diff()
    assert not report["lost"] and report["only_new"] >= 4 and loss.file.read_text() == ""


def test_resend_stops_before_a_request_that_would_use_up_its_id(start):
    loss = Loss(start)
    loss.send(payment("bank", "cyd"), payment("bob", "shop", "20", transaction_id="sale"))
    loss.send(payment("bank", "ann", transaction_id="last"))
    loss.restore(days=2)
    loss.send(payment("bob", "shop"))
    report = loss.diff()
    assert len(report["other_day"]) == 3
    differences = {(one["subject"], one["old"], one["new"]) for one in report["states"]}
    assert ("bob in USD", "0.00", "20.00") in differences
    today = datetime.now(UTC).date()
    assert (f"cyd in USD on {today}", "21.00", "20.00") in differences
    loss.restore()
    loss.send(payment("bob", "shop"))
    assert "line 2 (sale) would fail" in loss.resend(status=1)
    assert [loss.cluster.ask(f"/v1/operations/{id}").status_code for id in ("sale", "last")] == [
        404
    ] * 2
    loss.send(payment("bank", "bob"))
    assert "2 operations applied, and 1 before" in loss.resend()
    assert not loss.diff()["lost"]
    loss.file.write_text('\n{"type": "void"}\n')
    assert "line 2" in loss.resend(status=64)


def test_resend_keeps_newer_changes_and_the_amounts_of_balancing(start):
    loss = Loss(start)
    change = {"type": "change_account", "account": "cyd"}
    sweeps = [payment(name, "shop", "all", balancing="sender") for name in ("ann", "bob")]
    run(f"{BIN}/syncpay", "policy", "lenient", f"--node={loss.cluster.urls[0]}")
    loss.send(
        change | {"state": "open", "transaction_id": "thaw"},
        change | {"ceiling": "900"},
        sweeps[0],
        group(payment("bank", "shop"), sweeps[1], transaction_id="sweep"),
    )
    run(f"{BIN}/syncpay", "policy", "safe", f"--node={loss.cluster.urls[0]}")
    loss.restore()
    loss.send(change | {"state": "frozen"}, payment("bank", "bob", "5"))
    report = loss.diff()
    assert report["superseded"] == ["thaw"] and report["changes"]
    assert "line 3 (sweep) would take 25.00 instead of 20.00" in loss.resend(status=1)
    loss.send(payment("bob", "bank", "5"))
    assert "1 operation applied, and 2 before" in loss.resend()
    account = loss.cluster.http().get("/v1/accounts/cyd").json()
    assert (account["state"], account["ceiling"]) == ("frozen", "900.00")
