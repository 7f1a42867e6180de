"""What people type at the command line, and what the commands tell them."""

import json
import os
import re
import signal
import subprocess
from datetime import date, timedelta
from pathlib import Path

import gateway
import pytest
from conftest import BIN, ENVIRONMENT, SECRETS, eventually, operate, payment, run
from servers import serving, webhook


@pytest.fixture
def cluster(start):
    cluster = start(1)
    cluster.syncpay = lambda line, status=0: run(
        f"{BIN}/syncpay", "--node", cluster.urls[0], *line.split(), status=status
    )
    return cluster


def test_the_manual_is_printed_outside_the_source(tmp_path):
    def manual(*words, status=0):
        return run(f"{BIN}/syncpay", "manual", *words, cwd=tmp_path, status=status)

    assert "Beside your database" in manual()
    said = run(f"{BIN}/syncpay-audit", "skew", "--help")
    named = said.split("run: syncpay manual ")[1].split()[0]
    assert manual(named).count("\n") > 50
    assert manual("troubleshoot#syncpaynoleader").count("\n#") == 0
    assert "Troubleshoot" in manual("Trouble", status=64)
    assert "lost-nodes" in manual("Troubleshoot#lost", status=64)


def test_a_command_without_standard_output_fails_instead_of_waiting(cluster):
    cluster.pay("a")
    for words in "manual Start", f"events --node={cluster.urls[0]}":
        said = run("sh", "-c", f"timeout 30 {BIN}/syncpay {words} >&-", status=74)
        assert "standard output cannot be written" in said


def test_a_repeated_rejection_says_that_the_id_is_used_up(cluster, tmp_path):
    cluster.syncpay("accounts open ann --floor 0")
    (tmp_path / "a.csv").write_text("transaction_id,sender,receiver,amount\nf,ann,b,5\n")
    transfer = "--from ann --to b --amount 5"
    for line in f"pay {transfer} --id p", f"hold {transfer} --id h", f"pay --file {tmp_path}/a.csv":
        assert "new id" not in cluster.syncpay(line, 1)
        again = cluster.syncpay(line, 1)
        assert "used up" in again and "new id" in again and "insufficient_funds" in again


@pytest.mark.parametrize(
    ("line", "typed", "meant"),
    [
        ("syncpay pay --form a --to b --amount 5", "--form", "--from"),
        ("syncpay hold --from a --to b --ammount=5", "--ammount", "--amount"),
        ("syncpay period close --thruogh 2020-01-01", "--thruogh", "--through"),
        ("syncpay-audit statement dir --acount a", "--acount", "--account"),
    ],
)
def test_a_mistyped_option_is_named(line, typed, meant):
    program, *words = line.split()
    said = run(f"{BIN}/{program}", *words, status=64)
    assert f"'{typed}'. Did you mean '{meant}'?" in said


def test_balances_and_accounts_by_currency(cluster):
    operate(cluster.http(), [
        payment("bank", "ann", "9", currency="EUR"), payment("bank", "bob"),
        payment("ann", "bank", "2", currency="EUR", type="hold"),
        {"type": "open_account", "account": "new"},
    ])  # fmt: skip
    row = {"account": "ann", "currency": "EUR", "balance": "9.00", "available": "7.00"}
    assert json.loads(cluster.syncpay("--format=json balance ann")) == row
    rows = [line.split() for line in cluster.syncpay("balance --currency eur").splitlines()]
    assert rows[1:] == [list(row.values()), ["bank", "EUR", "-9.00", "-9.00"]]
    assert "no account anne." in cluster.syncpay("balance anne")
    assert "no account ann in USD." in cluster.syncpay("balance ann --currency USD")
    assert "no account" not in cluster.syncpay("balance new")
    assert json.loads(cluster.syncpay("accounts --format json show ann")).items() >= row.items()
    assert "7.00" in cluster.syncpay("accounts entries ann")
    operate(cluster.http(), [payment("bank", "ann", currency="CHF")])
    assert "CHF, EUR" in cluster.syncpay("accounts show ann", 1)


def test_formats_and_periods_are_written_alike_everywhere(cluster):
    day = date.fromisoformat(cluster.pay("the-payment")[0]["entries"][0]["time"][:10])
    cluster.back_up()
    statement = "statement --account shop --from 2020-01-01"
    for line in "trial-balance", f"{statement} --through {day}":
        assert cluster.syncpay(f"{line} --format csv") == cluster.syncpay(f"{line} --as csv")
    assert cluster.syncpay("export --format=csv") == cluster.syncpay("export")

    def audit(line, status=0):
        words = *line.split(), cluster.directory / "backup"
        return run(f"{BIN}/syncpay-audit", *words, status=status)

    both = [statement, f"{statement} --dates value", "find --account shop"]
    for command, lines in [
        (cluster.syncpay, [*both, "transactions", "export", "accounts entries shop"]),
        (audit, [*both, "timeline"]),
    ]:
        for line in lines:
            assert "the-payment" in command(f"{line} --through {day}"), line
            assert "not both" in command(f"{line} --through {day} --to {day}", 64)
    assert "the-payment" not in cluster.syncpay(f"export --through {day - timedelta(1)}")


def test_a_short_timeout_leaves_time_to_pay_beside_a_frozen_node(start):
    cluster = start(3)
    cluster.processes[2].send_signal(signal.SIGSTOP)
    words = "pay", "--from=a", "--to=b", "--amount=1", "--timeout=1", "--node", cluster.urls[0]
    eventually(lambda: subprocess.call([f"{BIN}/syncpay", *words]) == 0)


def test_a_missing_permission_says_nothing_of_an_earlier_run(guarded, tmp_path):
    keys = guarded()
    keys.client("app", "pay=other/")
    (tmp_path / "a.csv").write_text("transaction_id,sender,receiver,amount\nf,a,b,5\n")
    variables = {"SYNCPAY_API_KEY": keys.keys["app"], "SYNCPAY_NODES": keys.cluster.urls[0]}
    for line in "--from a --to b --amount 5 --id f", f"--file {tmp_path}/a.csv":
        said = run(f"{BIN}/syncpay", "pay", *line.split(), env=variables, status=1)
        assert "an earlier" in said.lower()


def test_a_payment_has_the_output_of_v1_whatever_its_options(cluster):
    for id, more in ("plain", ""), ("tagged", "--metadata order=17"):
        line = f"pay --format json --from ann --to bob --amount 1.5 --id {id} {more}"
        shown, stored = (
            json.loads(cluster.syncpay(line)),
            cluster.http().get(f"/v1/operations/{id}"),
        )
        assert shown["amount"] == "1.50"
        assert shown.items() <= stored.json().items()


@pytest.mark.parametrize(
    ("line", "field"),
    [
        ("balance", "available"), ("balance bob", "balance"), ("accounts list", "accounts"),
        ("accounts totals", "totals"), ("transactions", "sender"), ("currencies", "in_ledger"),
        ("period show", "closed_through"), ("trial-balance", "rows"), ("find", "next_cursor"),
        ("policy get", "set"), ("leader show", "term"), ("members list", "health"),
        ("status", "applied_index"), ("export", "closings"),
    ],
)  # fmt: skip
def test_a_field_that_a_response_lacks_is_an_error(line, field, start):
    def forward(request):
        response = node.get(request.path)
        body = response.content.replace(f'"{field}":'.encode(), b'"other":')
        gateway.respond(request, response.status_code, body)

    with serving(forward) as url:
        node = start(1, f"http.advertise={url}").http()
        operate(node, [payment("ann", "bob")])
        said = run(f"{BIN}/syncpay", *line.split(), "--timeout=1", "--node", url, status=2)
    assert re.search(rf"no valid field \S*{field}", said)


def test_a_gateways_error_leaves_an_operators_request_in_doubt(start):
    def forward(request):
        options = {"content": request.body, "headers": dict(request.headers)}
        fault = gateway.afterwards(*error) if request.body else gateway.passed
        fault(request, lambda: node.request(request.command, request.path, **options))

    with serving(forward) as url:
        node = start(1, f"http.advertise={url}").http()
        words = "policy", "set", "holds.open_max", "5", "--node", url
        for error in (one for one in gateway.ERRORS if one[0] in (200, 408, 429, 503)):
            assert "it is not known whether" in run(f"{BIN}/syncpay", *words, status=2), error


@pytest.mark.parametrize("command", ["events", "relay"])
def test_sigterm_ends_the_first_process_of_a_container(command, start, tmp_path):
    namespace = "unshare", "--map-root-user", "--pid", "--fork", "--kill-child"
    tried = subprocess.run([*namespace, "true"], check=False, capture_output=True, text=True)
    if tried.returncode:
        pytest.skip(f"no process namespaces here: {tried.stderr}")
    cluster = start(1)
    cluster.pay("a")
    with webhook() as hook:
        words = ["--follow"] if command == "events" else ["--to", hook.url]
        words = *namespace, f"{BIN}/syncpay", command, *words, f"--node={cluster.urls[0]}"
        variables = ENVIRONMENT | {"SYNCPAY_WEBHOOK_SECRET": SECRETS[0]}
        outer = subprocess.Popen(words, cwd=tmp_path, env=variables, stdout=subprocess.PIPE)
        try:
            eventually(lambda: hook.taken or command == "events" and outer.stdout.readline())
            first = Path(f"/proc/{outer.pid}/task/{outer.pid}/children").read_text()
            os.kill(int(first), signal.SIGTERM)
            assert outer.wait(30) == 128 + signal.SIGTERM
        finally:
            outer.kill()
