"""A node is closed by default: its start, its first principal, its files and its restores."""

import json
import os
import re
import shutil

import pytest
import syncpay as s
from conftest import (
    BIN,
    ENVIRONMENT,
    ROOT,
    certificate,
    eventually,
    operate,
    payment,
    recording,
    run,
)

ORDER = {"transaction_id": "order", "sender": "alice", "receiver": "bob", "amount": 1}


def check(*settings, status=0, **variables):
    own = "node.id=1", "cluster.members=1=127.0.0.1:6001", "node.data_directory=data"
    flags = [f"--set={one}" for one in (*own, *settings)]
    return run(f"{BIN}/syncpayd", "--check", *flags, status=status, env=ENVIRONMENT | variables)


def opening(name, **more):
    return {"type": "open_account", "account": name, **more}


@pytest.mark.parametrize("host", ["0.0.0.0", "::", "192.0.2.1", "pay.example", "127.example"])
def test_a_listener_that_others_reach_needs_a_decision(host, tmp_path):
    said = check(f"http.host={host}", status=1)
    assert "http.authentication" in said and "http.client_ca" in said
    check(f"http.host={host}", "http.authentication=off")
    check(f"http.host={host}", "http.authentication=required", "admin.socket=s")
    crt, key = certificate(tmp_path)
    tls = f"http.host={host}", f"http.certificate={crt}", f"http.key={key}"
    check(*tls, status=1)
    check(*tls, f"http.client_ca={crt}")


def test_every_shipped_configuration_is_closed_or_on_loopback():
    paths = [*ROOT.glob("configs/**/node*.json"), *ROOT.glob("configs/*/syncpayd.json")]
    for http in (json.loads(path.read_text())["http"] for path in paths):
        assert http["host"] == "127.0.0.1" or http["authentication"] == "required"


def test_the_data_directory_is_required():
    flags = "--set=node.id=1", "--set=cluster.members=1=127.0.0.1:6001"
    assert "data/node1" in run(f"{BIN}/syncpayd", *flags, status=1)
    assert "warning" in check("node.data_directory=")


@pytest.mark.parametrize(
    ("name", "meant"),
    [
        ("SYNCPAY_HTTP_AUTH", "HTTP_AUTHENTICATION"),
        ("SYNCPAY_HTTP_AUTHORIZATION", "HTTP_AUTHENTICATION"),
        ("SYNCPAY_AUTHENTICATION", "HTTP_AUTHENTICATION"),
        ("SYNCPAY_HTTP_REQUIRE_AUTH", "HTTP_AUTHENTICATION"),
        ("SYNCPAY__HTTP__AUTHENTICATION", "HTTP_AUTHENTICATION"),
        ("SYNCPAYD_HTTP_AUTHENTICATION", "HTTP_AUTHENTICATION"),
        ("SYNCPY_HTTP_AUTHENTICATION", "HTTP_AUTHENTICATION"),
        ("syncpay_http_authentication", "HTTP_AUTHENTICATION"),
        ("SYNCPAY_HTTP_CLIENTCA", "HTTP_CLIENT_CA"),
        ("SYNCPAY_HTTP_CERT", "HTTP_CERTIFICATE"),
        ("SYNCPAY_DATA_DIR", "NODE_DATA_DIRECTORY"),
        ("SYNCPAY_TIME_SERVER", "TIME_SERVERS"),
    ],
)
def test_a_variable_that_nearly_names_a_setting_stops_the_start(name, meant):
    assert f"did you mean SYNCPAY_{meant}?" in check(status=1, **{name: "required"})


def test_no_variable_of_our_own_programs_stops_the_start():
    lines = run(f"{BIN}/syncpayd", "--settings", "--format=json").splitlines()
    settings = {"SYNCPAY_" + json.loads(one)["key"].upper().replace(".", "_") for one in lines}
    places = [ROOT / name for name in ("tools", "configs", "Sources/Commands", "Sources/Client")]
    own = set(run("grep", "-rohIE", "SYNCPAY_[A-Z_]+[A-Z]", *places).split()) - settings
    assert {"SYNCPAY_KEY", "SYNCPAY_SANDBOX_URL", "SYNCPAY_WEBHOOK_SECRET"} < own
    check(**dict.fromkeys([*own, "SYNCPAY_URL", "SYNCPAY_VERSION", "SYNCPAY_LEDGER_URL"], "x"))


def test_the_first_principal_closes_the_ledger_for_good(guarded):
    world = guarded(3, "snapshot.events_min=1", "segment.bytes_max=65536", mode="", lenient=False)
    cluster = world.cluster
    assert cluster.http().post("/payment", json=ORDER).is_success
    cluster.kill(2)
    with cluster.http(1).stream(
        "GET", "/v1/events", headers={"Accept": "text/event-stream"}
    ) as feed:
        assert "authentication is required" in world.admin("access", "set", "office", "accounts")
        assert "authentication" not in world.admin("access", "set", "office", "accounts", "pay")
        operate(http := world.client("office", "accounts"), [opening("secret")])
        rest = feed.read().decode()
    assert "credentials_missing" in rest and "secret" not in rest
    for _ in range(3):
        operate(http, [opening(os.urandom(30).hex()) for _ in range(900)])

    # This node has missed the principal, and gets a payment before it has caught up.
    cluster.start(2)
    eventually(lambda: cluster.ask("/livez", 2))
    late = ORDER | {"transaction_id": "late"}
    assert (
        eventually(
            lambda: (
                (status := cluster.http(2).post("/payment", json=late).status_code) != 503
                and status
            )
        )
        == 401
    )

    world.admin("access", "set", "office")
    cluster.kill(0)
    cluster.start(0)
    eventually(lambda: cluster.is_ready(cluster.urls[0]))
    for n in range(3):
        assert cluster.ask("/v1/accounts", n).status_code == 401


def test_the_doctor_finds_keys_that_nobody_checks_and_permissions_that_cover_nothing(guarded):
    world = guarded(1, mode="off", lenient=False)
    operate(world.cluster.http(), [opening(name) for name in ("cus_1", "t/10/till", "t/2/till")])
    assert '"check":"access"' not in world.cluster.doctor()[1]
    world.admin("access", "set", "shop", "pay=cus_", "pay=t/1", "pay=t/2", "pay=t/3", "pay=u/")
    status, findings = world.cluster.doctor()
    assert status == 1 and "a revoked key still pays" in findings
    assert re.findall(r"the permission (\S+) of shop covers no", findings) == [
        "pay=cus_",
        "pay=t/1",
    ]
    words = "access", "set", "shop", "pay=t/*/till", f"--node=unix:{world.socket}"
    assert "not a pattern" in run(f"{BIN}/syncpay", *words, status=1)


def test_a_prefix_covers_whole_parts_in_every_write(guarded):
    world = guarded(lenient=False)
    office = world.client("office", "accounts", "pay")
    names = "t/1", "t/1/till", "t/10", "t/10/till", "t/1-a"
    operate(office, [opening(name, floor="unlimited") for name in (*names, "x")])
    roles = "pay", "capture", "accounts", "annotate"
    tenant = world.client("one", *(f"{role}=t/1" for role in roles))
    for number, name in enumerate(names):
        made = [
            payment("x", name),
            payment(name, "x", type="hold"),
            payment("x", name, type="hold"),
            payment(name, "x"),
        ]
        ids = [one["transaction_id"] for one in operate(office, made)]
        tried = [
            payment(name, "x"),
            {"type": "refund", "payment": ids[0]},
            {"type": "void", "hold": ids[1]},
            {"type": "capture", "hold": ids[2]},
            {"type": "annotate", "operation": ids[3], "metadata": {"a": "b"}},
            {"type": "change_account", "account": name, "ceiling": "100"},
        ]
        assert [one["code"] == "applied" for one in operate(tenant, tried)] == [number < 2] * 6


def test_metrics_need_a_role_and_stay_readable_without_a_leader(guarded):
    world = guarded(3, lenient=False)
    monitor, shop = world.client("monitor", "metrics"), world.client("shop", "pay")
    operator, cluster = world.client("operator", "operate"), world.cluster
    assert not {"transaction_count", "movement_count"} & set(cluster.ask("/health").json())
    assert monitor.get("/status").status_code == 403

    def statuses():
        return [
            one.get("/metrics").status_code for one in (cluster.http(), shop, monitor, operator)
        ]

    assert statuses() == [401, 403, 200, 200]
    for n in 1, 2:
        cluster.kill(n)
    eventually(lambda: operator.get("/status").status_code == 503)
    refusal = operator.get("/status").json()
    assert refusal["code"] == "access_unknown" and "It is not ready: " in refusal["error"]
    assert statuses() == [401, 403, 200, 200]


@pytest.mark.parametrize("page", ["page.example:8080", "page.example", "a_b.example:99999"])
def test_a_foreign_page_is_refused_at_every_port(start, page):
    http = start(1, lenient=False).http()
    for headers in {"Origin": f"http://{page}"}, {"Host": page, "Referer": f"http://{page}/"}:
        assert http.get("/v1/accounts", headers=headers).json()["code"] == "origin_unknown"
    assert http.get("/v1/accounts", headers={"Origin": "http://localhost:8080"}).is_success


def test_a_ca_makes_an_address_without_a_scheme_secure(tmp_path):
    crt, _ = certificate(tmp_path)
    with recording("127.0.0.1") as (address, seen):
        run(
            f"{BIN}/syncpay",
            "balance",
            "a",
            f"--node={address}",
            f"--ca={crt}",
            "--timeout=1",
            status=2,
        )
        with s.Client(address, ca=crt, timeout=1) as client, pytest.raises(s.Unavailable):
            client.account("a")
    assert {data[:1] for data in seen} == {b"\x16"}


def test_the_relay_sends_no_password_in_clear_to_another_host(outer, start):
    def without_tls(connection):
        while len(data := connection.recv(4096)) == 8:
            connection.sendall(b"N")
        if not data:
            return b""
        connection.sendall(b"R\0\0\0\x08\0\0\0\x03")
        reply = connection.recv(4096)
        fields = b"SFATAL\0C28P01\0Mpassword authentication failed\0\0"
        connection.sendall(b"E" + (len(fields) + 4).to_bytes(4) + fields)
        return reply

    node = start(1, lenient=False).urls[0]
    for host, url, variables, is_plain in [
        (outer, "relay@HOST:PORT/books", {}, False),
        (outer, "relay@localhost:PORT/books?hostaddr=HOST", {}, False),
        (outer, "relay@localhost:PORT/books?host=HOST", {}, False),
        (outer, "/books?port=PORT", {"PGHOST": outer, "PGSSLMODE": ""}, False),
        (outer, "relay@HOST:PORT/books?sslmode=prefer", {}, True),
        (outer, "relay@HOST:PORT/books", {"PGSSLMODE": "disable"}, True),
        ("127.0.0.1", "relay@HOST:PORT/books", {}, True),
    ]:
        with recording(host, without_tls) as (address, seen):
            target = "postgres://" + url.replace("HOST", host).replace(
                "PORT", address.split(":")[1]
            )
            environment = ENVIRONMENT | {"PGPASSWORD": "made-up"} | variables
            words = "relay", "--once", f"--to={target}", f"--node={node}"
            said = run(f"{BIN}/syncpay", *words, env=environment, status=1)
        assert any(b"made-up" in data for data in seen) == is_plain == ("sslmode" not in said), url


def test_files_are_no_more_open_than_0640_or_their_source(start, tmp_path):
    cluster = start(1)
    cluster.pay("a")
    cluster.back_up()
    (cluster.directory / "old.html").touch(0o644)

    def modes(name):
        script = f"""umask 0; PATH={BIN}:$PATH
            for form in csv sqlite hledger; do
                syncpay-audit export backup --to $form --output {name}.$form
            done
            syncpay-audit skew backup --html {name}.html
            syncpay restore backup --data {name}.data --number 1 --policy policy"""
        run("sh", "-ec", script, cwd=cluster.directory)
        paths = [*cluster.directory.glob(f"{name}.*"), *cluster.directory.glob(f"{name}.data/**/*")]
        return {path.stat().st_mode & 0o777 for path in paths if path.is_file()}

    assert modes("old") == {0o640}
    (cluster.directory / "backup").chmod(0o700)
    assert modes("private") == {0o600}


def restore(cluster, *words, status=0):
    shutil.rmtree(cluster.directory / "restored", ignore_errors=True)
    command = f"{BIN}/syncpay", "restore", "backup", "--data=restored", "--number=1", *words
    said = run(*command, cwd=cluster.directory, status=status)
    assert [path.name for path in cluster.directory.glob("restored*")] == ["restored"] * (
        not status
    )
    return said


def test_a_restore_trusts_no_keys_of_the_backup(start):
    real, other = start(1, lenient=False), start(1, lenient=False)
    for cluster in real, other:
        cluster.pay("rent")
        cluster.back_up()
    key = "--key=node0/evidence/key"
    assert "--trust-backup" in restore(real, status=64)
    restore(real, key)
    shutil.rmtree(real.directory / "backup")
    shutil.copytree(other.directory / "backup", real.directory / "backup")
    assert "has not signed" in restore(real, key, status=1)
    restore(real, "--policy=policy", status=1)
    assert "were trusted" in restore(real, "--trust-backup")


def test_a_restore_to_a_time_lists_what_it_would_revive(guarded):
    world = guarded(lenient=False)
    cluster, operator = world.cluster, world.client("operator", "operate")

    def back_up():
        world.admin("backup", "--incremental", cluster.directory / "backup")
        end = operator.get("/status").json()["last_sequence"]
        return f"--until={end}"

    world.client("shop", "pay=a", "pay=b/1", "read:balance")
    first = back_up()
    world.admin("access", "set", "shop", "pay=a/", "pay=b", "read:balance")
    world.admin("keys", "revoke", world.keys["shop"])
    second = back_up()
    world.client("new", "pay")
    back_up()
    key = "--key=node0/evidence/key"
    said = restore(cluster, key, first, status=1)
    assert re.findall(r"permission (\S+)", said) == ["pay=a"]
    assert world.keys["shop"].split("_")[1] in said and "--revive-access" in said
    assert restore(cluster, key, first, "--revive-access").count("Revived: ") == 2
    assert "Revived" not in restore(cluster, key, second)


def test_a_key_that_has_signed_a_backup_also_vouches_for_its_saved_state(start):
    cluster = start(1, "snapshot.events_min=1", "segment.bytes_max=65536")
    cluster.fill(3)
    eventually(lambda: cluster.files("snapshots"))
    words = "backup", "--with-state", cluster.directory / "backup", f"--node={cluster.urls[0]}"
    run(f"{BIN}/syncpay", *words)
    assert "from the saved state" in restore(cluster, "--key=node0/evidence/key", "--with-state")
