"""The commands never take an incomplete response for a result, and respect the roles of keys."""

import json
from contextlib import contextmanager

import gateway
import pytest
from conftest import BIN, ENVIRONMENT, operate, payment, run
from servers import serving


@contextmanager
def proxy(cluster, fault):
    http = cluster.http()

    def handle(request):
        headers = {"Content-Type": request.headers["Content-Type"] or "application/json"}
        fault(
            request,
            lambda: http.request(
                request.command, request.path, content=request.body, headers=headers
            ),
        )

    with serving(handle) as address:
        yield f"--node=http://{address}", "--timeout=1"


def without(field):
    def fault(request, forward):
        response = forward()
        body = json.loads(
            response.content, object_hook=lambda one: {k: one[k] for k in one if k != field}
        )
        gateway.respond(request, response.status_code, body)

    return fault


def test_a_missing_field_is_an_error(start):
    cluster = start(1)
    operate(cluster.http(), [payment("bank", "ann", "5")])
    for command, fields, status in [
        ("export", "code amount sender receiver currency transaction_id", 1),
        ("statement --account=ann --from=2020-01-01 --to=2040-01-01", "date", 1),
        ("accounts show ann", "balance", 2),
        ("trial-balance", "name", 2),
        ("pay --from=bank --to=ann --amount=1", "status", 2),
    ]:
        for field in "nothing", *fields.split():
            with proxy(cluster, without(field)) as options:
                expected = 0 if field == "nothing" else status
                run(f"{BIN}/syncpay", *command.split(), *options, status=expected)


@pytest.mark.parametrize("command", ["import", "resend"])
def test_a_refused_retry_after_a_lost_response_is_in_doubt(start, tmp_path, command):
    path, faults = tmp_path / "rows", [gateway.lost]
    path.write_text(
        "transaction_id,sender,receiver,amount,date\na,bank,ann,1,2026-01-01\n"
        if command == "import"
        else json.dumps(payment("bank", "ann", transaction_id="a"))
    )

    def fault(request, forward):
        if request.command == "GET" or "dry_run" in request.path:
            return gateway.passed(request, forward)
        return (faults.pop() if faults else gateway.instead(*gateway.REVOKED))(request, forward)

    with proxy(start(1), fault) as options:
        assert "may have been applied" in run(f"{BIN}/syncpay", command, path, *options, status=2)


def test_each_command_needs_only_its_own_role(guarded, tmp_path):
    keys = guarded()

    def command(role, *words, status):
        keys.client(role, role)
        variables = ENVIRONMENT | {"SYNCPAY_API_KEY": keys.keys[role]}
        node = "--node", keys.cluster.urls[0]
        return run(f"{BIN}/syncpay", *words, *node, env=variables, status=status)

    command("policy", "period", "close", "--through=2024-05-31", "--yes", status=0)
    said = command("policy", "pay", "--from=a", "--to=b", "--amount=1", status=1)
    assert "policy needs the role pay" in said
    rows = "".join(f"p{n},bank,ann,1\n" for n in range(50))
    (tmp_path / "rows.csv").write_text("transaction_id,sender,receiver,amount\n" + rows)
    said = command("accounts", "pay", "--file", tmp_path / "rows.csv", status=1)
    assert said.count("role_missing") == 1
