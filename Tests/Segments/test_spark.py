"""`syncpay-spark` and the data source, on a Spark with two executors."""

import json
import os
import signal
import socket
import subprocess
import sys
import threading
from decimal import Decimal
from pathlib import Path

import duckdb
import httpx
import pytest
from Applications.conftest import BIN, ROOT, Cluster, eventually, operate, payment, run
from logs import AUDIT, FORGERIES, audit, forge
from pyarrow import fs
from pyspark.sql import SparkSession
from pyspark.sql import functions as sql
from syncpay.audit.source import register
from syncpay.audit.spark import main

with socket.create_server(("127.0.0.1", 0)) as held:
    STORE = f"127.0.0.1:{held.getsockname()[1]}"
os.environ |= {
    "AWS_ENDPOINT_URL": "http://" + STORE, "AWS_ACCESS_KEY_ID": "auditor",
    "AWS_SECRET_ACCESS_KEY": "a test's secret", "AWS_EC2_METADATA_DISABLED": "true",
    "SPARK_LOCAL_IP": "127.0.0.1", "PYSPARK_PYTHON": sys.executable,
    "PATH": f"{BIN}:{os.environ['PATH']}",
}  # fmt: skip


@pytest.fixture(scope="module")
def spark(made):
    settings = {"spark.driver.host": "127.0.0.1", "spark.ui.enabled": "false"}
    settings |= {"spark.ui.showConsoleProgress": "false", "spark.sql.session.timeZone": "UTC"}
    session = SparkSession.builder.master("local-cluster[2,1,1024]").config(map=settings)
    with session.getOrCreate() as spark:
        yield spark


@pytest.fixture
def job(spark, capsys):
    def job(*arguments):
        status = main([*map(str, arguments), "--format=json"], spark)
        output = capsys.readouterr()
        return status, json.loads(output.out, parse_float=Decimal) if output.out else output.err

    return job


def same_ledger(ours, single):
    keys = "last_index", "payment_count", "accounts", "totals", "balanced"
    return (ours[0], [ours[1][key] for key in keys]) == (
        single[0],
        [single[1][key] for key in keys],
    )


def test_verdict_and_balances_are_those_of_the_single_command(job, made):
    node, backup, _ = made
    foreign = f"--policy={ROOT}/data/tests/cluster/node1/evidence/policy"
    for options in [f"--policy={backup}/trust-policy"], ["--require-signatures"], [foreign]:
        ours, single = (
            job("verify", backup, *options),
            audit("verify", backup, *options, status=None),
        )
        keys = "verdict", "exit_status", "signed_through"
        assert [ours[0], *map(ours[1].get, keys)] == [single[0], *map(single[1].get, keys)]
    assert same_ledger(job("ledger", backup), audit("ledger", backup))
    # It has no claims.
    assert same_ledger(job("ledger", node), audit("ledger", node))


@pytest.mark.parametrize("name", FORGERIES)
def test_a_fault_is_found_and_placed(job, made, tmp_path, name):
    expected, file, words = forge(name, made[1], copy := tmp_path / "copy", made[2])
    status, report = job("verify", copy)
    assert (report["verdict"], report["findings"][0]["file"]) == (expected, file)
    assert words in report["sentence"]
    if expected == "false_claims":
        assert status == 11
    else:
        assert status == audit("verify", copy, status=None)[0]
        assert job("ledger", copy)[0] == audit("ledger", copy, status=None)[0]


def descendants(pid):
    for task in Path(f"/proc/{pid}/task").glob("*/children"):
        try:
            children = task.read_text().split()
            for child in children:
                yield int(child), Path(f"/proc/{child}/cmdline").read_bytes()
                yield from descendants(child)
        except OSError:
            continue


def test_a_killed_executor_changes_nothing(job, made):
    results = []
    running = threading.Thread(target=lambda: results.append(job("ledger", made[1])))
    running.start()

    def busy_executor():
        for pid, line in descendants(os.getpid()):
            children = (child for _, child in descendants(pid))
            if b"CoarseGrainedExecutor" in line and any(b"\0segment\0" in c for c in children):
                return pid

    while not (pid := busy_executor()):
        assert running.is_alive(), "no executor was seen at work"
    os.kill(pid, signal.SIGKILL)
    running.join()
    assert same_ledger(results[0], audit("ledger", made[1]))


def test_skew_has_the_figures_of_the_single_command(job, made):
    status, ours = job("skew", made[1], "--profile=rts25")
    single = audit("skew", made[1], "--profile=rts25")[1]
    assert status == 0 and "syncpay-audit skew" in ours["left_out"]
    for found, expected in zip(ours["nodes"], single["nodes"], strict=True):
        assert found == {key: expected[key] for key in found} and len(found) == 6
    for part, whole in (ours, single), (ours["operations"], single["operations"]):
        assert part["tolerance"] == {key: whole["tolerance"][key] for key in part["tolerance"]}


def test_the_data_source_and_the_export_have_the_same_rows(job, spark, made, tmp_path):
    _, backup, answers = made
    register(spark, AUDIT)
    first, last = (answers[id]["event"]["sequence"] for id in ("payment-20-0", "payment-23-0"))
    source = spark.read.format("syncpay").options(from_sequence=first, to_sequence=last)
    out = tmp_path / "out"
    assert job("export", backup, out)[0] == 0
    for table in "operations", "entries":
        frame = source.option("table", table).load(str(backup))
        files = spark.read.parquet(f"{out}/{table}").where(sql.col("sequence").between(first, last))
        rows = sorted(map(repr, frame.collect()))
        assert rows == sorted(map(repr, files.drop("day").collect())) and len(rows) > 300
        # A filter must not stay with the frame.
        assert 0 < frame.where("type = 'hold'").count() < frame.count() == len(rows)
        assert frame.rdd.getNumPartitions() < len(list((backup / "log").iterdir())) // 2
        query = (
            f"select sum(amount) from '{out}/{table}/*/*.parquet'"
            f" where sequence between {first} and {last}"
        )
        assert frame.agg(sql.sum("amount")).first()[0] == duckdb.sql(query).fetchall()[0][0]
    times = frame.agg(sql.min("time").cast("string"), sql.max("time").cast("string")).first()
    period = spark.read.format("syncpay").options(**{"from": times[0], "to": times[1]})
    exported = spark.read.parquet(f"{out}/operations").where(
        f"time >= '{times[0]}' and time < '{times[1]}'"
    )
    assert period.load(str(backup)).count() == exported.count() > 0


def reads_what_a_backup_has_uploaded(job, spark, directory):
    cluster, url = Cluster(directory, 1, ["segment.bytes_max=65536"], None), "s3://audit/live"
    cluster.start(0)
    try:
        eventually(lambda: cluster.is_ready(cluster.urls[0]))
        for _ in range(2):
            cluster.fill(3)
            with cluster.http() as http:
                last = operate(http, [payment("bank", "shop") for _ in range(10)])
            run(f"{BIN}/syncpay", "backup", url, f"--node={cluster.urls[0]}", env=os.environ)
    finally:
        cluster.kill(0)
    assert job("verify", url)[0] == job("skew", url)[0] == 0
    single = json.loads(
        run(AUDIT, "ledger", url, "--format=json", env=os.environ), parse_float=Decimal
    )
    assert same_ledger(job("ledger", url), (0, single))
    register(spark)
    options = {"claims": str(directory / "claims"), "from_sequence": last[0]["event"]["sequence"]}
    assert spark.read.format("syncpay").options(**options).load(url).count() == 10
    parquet = Path(sys.executable).with_name("syncpay-parquet")
    assert "4840 entries" in run(parquet, url, directory / "books", env=os.environ)


def test_it_reads_and_writes_an_object_store(job, spark, made, tmp_path):
    secrets = {"MINIO_ROOT_USER": "auditor", "MINIO_ROOT_PASSWORD": "a test's secret"}
    quiet = {"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "HOME": str(tmp_path)}
    command = [
        ROOT / ".build/minio/bin/minio",
        "server",
        "--quiet",
        "--address",
        STORE,
        tmp_path / "s3",
    ]

    def is_up():
        try:
            return httpx.get(f"http://{STORE}/minio/health/cluster", trust_env=False).is_success
        except httpx.TransportError:
            return False

    with subprocess.Popen(command, env=secrets | quiet, stderr=subprocess.DEVNULL) as minio:
        try:
            eventually(is_up)
            store = fs.S3FileSystem(
                endpoint_override="http://" + STORE, region="us-east-1", allow_bucket_creation=True
            )
            store.create_dir("audit")
            fs.copy_files(str(made[1]), "audit/backup", destination_filesystem=store)
            assert same_ledger(job("ledger", "s3://audit/backup"), audit("ledger", made[1]))
            status, report = job("export", "s3://audit/backup", "s3://audit/out")
            with store.open_input_file("audit/out/manifest.json") as file:
                assert (status, json.load(file)["entries"]) == (0, report["entries"])
            assert job("verify", "s3://audit/nothing")[0] == 2
            reads_what_a_backup_has_uploaded(job, spark, tmp_path)
        finally:
            minio.kill()


def test_the_command_needs_no_set_up(command, made):
    assert "Consistent, signed up to batch" in command("syncpay-spark", "verify", made[1])
