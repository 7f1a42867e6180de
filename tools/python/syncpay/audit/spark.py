"""`syncpay-spark`: the audit of a long log on Apache Spark."""

import argparse
import contextlib
import os
import shutil
import sys
import tempfile
from collections.abc import Sequence
from typing import Any

from pyarrow import fs
from pyspark.errors import PySparkException
from pyspark.sql import SparkSession

from . import jobs, reports
from .log import UNREADABLE, USAGE, AuditError, Log, Place, find_program
from .parquet import Parser, exported, write_manifest
from .verdict import VERDICTS, Verdict

# The verdicts that do not stop a report on the ledger.
OF_SIGNATURES = ("policy_out_of_date", "not_signed_enough", "other_log")


def _parser() -> Parser:
    parser = Parser(
        prog="syncpay-spark",
        description="Replays each segment of a log alone, and joins the results. The exit statuses"
        " are those of syncpay-audit; 11 means that the claims of a segment are false.",
    )
    shared = Parser(add_help=False)
    shared.add_argument("path", help="a data directory, backup or archive; or s3://BUCKET/PREFIX")
    shared.add_argument("--master", help="Spark's master; default: local[*]")
    shared.add_argument(
        "--conf", action="append", default=[], metavar="KEY=VALUE", help="for Spark"
    )
    shared.add_argument("--claims", help="a shared directory that has or gets missing claims")
    shared.add_argument("--program", help="syncpay-audit; default: the wheel's, or in PATH")
    shared.add_argument("--policy", help="whose signatures count; default: the log's own")
    for name, purpose in ("checkpoint", "a further checkpoint"), ("succession", "signed changes"):
        shared.add_argument(f"--{name}", action="append", default=[], help=purpose)
    shared.add_argument("--format", choices=["table", "json"], default="table")
    commands = parser.add_subparsers(dest="command", required=True, parser_class=Parser)

    def command(name: str, purpose: str) -> argparse.ArgumentParser:
        return commands.add_parser(name, parents=[shared], help=purpose, description=purpose)

    verify = command("verify", "check every byte, signature and claim")
    verify.add_argument(
        "--require-signatures", action="store_true", help="status 6 without --policy"
    )
    command("ledger", "rebuild the balances")
    limits = command("skew", "give each node's clock figures").add_mutually_exclusive_group()
    limits.add_argument("--tolerance", help="such as 100us, 1ms or 50ms")
    limits.add_argument("--profile", choices=["rts25-hft", "rts25", "cat"])
    export = command("export", "verify, then write Parquet up to the newest signed checkpoint")
    export.add_argument("output", help="a directory or prefix that does not exist")
    return parser


def _session(given: argparse.Namespace) -> Any:
    if not shutil.which("java") and "JAVA_HOME" not in os.environ:
        raise AuditError("Spark needs Java 17 or newer, such as Debian's default-jre-headless")
    settings = {
        "spark.ui.showConsoleProgress": str(sys.stderr.isatty()),
        "spark.log.level": "ERROR",
    }
    # Under spark-submit, Spark has its master already.
    master = given.master or ("" if "PYSPARK_GATEWAY_PORT" in os.environ else "local[*]")
    if master.startswith("local"):
        os.environ.setdefault("SPARK_LOCAL_IP", "127.0.0.1")
        os.environ.setdefault("PYSPARK_PYTHON", sys.executable)
        settings |= {"spark.driver.host": "127.0.0.1", "spark.ui.enabled": "false"}
    settings |= {"spark.master": master} if master else {}
    # A row is a block of many.
    settings["spark.sql.execution.arrow.maxRecordsPerBatch"] = "256"
    settings |= {key: value for key, _, value in (one.partition("=") for one in given.conf)}
    return SparkSession.builder.appName("syncpay").config(map=settings).getOrCreate()


def _provide_claims(log: Log, through: int, given: str | None, temporary: str | None) -> None:
    """Makes missing claims in one pass, if there is a directory that the executors can read."""
    if given:
        log.take_claims(Place.of(given))
    directory = given or temporary
    is_possible = log.root.is_for_program and "://" not in (directory or "")
    if log.lacks_claims(through) and directory and is_possible:
        print("syncpay-spark: claims are missing; one pass makes them", file=sys.stderr)
        log.make_claims(directory)


def _require_sound(verdict: Verdict, passing: tuple[str, ...]) -> None:
    if verdict.status and verdict.name not in passing:
        # To the single command's reports, a damaged log is one that cannot be read.
        is_unreadable = bool(passing) and verdict.is_broken and verdict.name == "fault"
        raise AuditError(verdict.sentence, UNREADABLE if is_unreadable else verdict.status)


def _skew(spark: Any, log: Log, given: argparse.Namespace) -> reports.Report:
    options = [
        f"--{name}={vars(given)[name]}" for name in ("tolerance", "profile") if vars(given)[name]
    ]
    summaries, spreads = jobs.clocks(spark, log, options)
    verdict = Verdict(summaries, [], log.evidence | {"checkpoints": []}, through=0)
    _require_sound(verdict, OF_SIGNATURES)
    return reports.skew(verdict, spreads)


def _open(given: argparse.Namespace) -> Log:
    options = [f"--policy={given.policy}"] if given.policy else []
    options += [
        f"--{name}={one}" for name in ("checkpoint", "succession") for one in vars(given)[name]
    ]
    return Log(given.path, find_program(given.program), options)


def _run(
    given: argparse.Namespace, log: Log, spark: Any, cleanup: contextlib.ExitStack
) -> tuple[reports.Report, int]:
    out = Place.of(given.output) if given.command == "export" else None
    if out and out.files.get_file_info(out.path).type != fs.FileType.NotFound:
        raise AuditError(f"{given.output} exists; name another", USAGE)
    through = log.signed_end()["index"] if out else log.evidence["committed_index"]
    if spark is None:
        spark = _session(given)
        cleanup.callback(spark.stop)
    jobs.ship(spark, log.program)
    if given.command == "skew":
        return _skew(spark, log, given), 0
    is_here = spark.sparkContext.master.startswith("local")
    temporary = cleanup.enter_context(tempfile.TemporaryDirectory()) if is_here else None
    _provide_claims(log, through, given.claims, temporary)
    limit = (1 << 63) - 1 if given.command == "verify" else through
    joined = jobs.replay(spark, log, limit, keeps_balances=given.command == "ledger")
    verdict = Verdict(joined.summaries, joined.false_claims, log.evidence, through)
    if given.command == "verify":
        is_lax = given.require_signatures and verdict.name not in (*VERDICTS, "intact")
        report, lines = reports.verify(verdict, joined)
        status = report["exit_status"] = 6 if is_lax else verdict.status
        return (report, lines), status
    _require_sound(verdict, () if out else OF_SIGNATURES)
    if not out:
        report, lines = reports.ledger(verdict, joined)
        return (report, lines), 0 if report["balanced"] else 1
    end = log.signed_end()
    count = write_manifest(log, out, jobs.export(spark, log, through, out), end)
    report = {"entries": count, "last_index": through, "last_sequence": end["sequence"]}
    return (report, [exported(given.output, count, end)]), 0


def main(arguments: Sequence[str] | None = None, spark: Any = None) -> int:
    """Runs a command line, on a session that exists or on a new one. Returns the exit status."""
    given = _parser().parse_args(arguments)
    try:
        with contextlib.ExitStack() as cleanup:
            log = _open(given)
            (report, lines), status = _run(given, log, spark, cleanup)
    except (AuditError, OSError, PySparkException) as error:
        # Spark's message has the executor's traceback, whose last line is the cause.
        cause = str(error).strip().splitlines()[-1]
        print(f"syncpay-spark: {cause}", file=sys.stderr)
        return error.status if isinstance(error, AuditError) else UNREADABLE
    if log.evidence.get("sandbox"):
        report["sandbox"] = True
        lines.append("This ledger is a sandbox for tests, and its clock can be moved.")
    print(reports.as_json(report) if given.format == "json" else "\n".join(lines))
    return status
