"""`syncpay-parquet`: a log as Parquet files, partitioned by day."""

import argparse
import hashlib
import json
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NoReturn

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from .joins import CHAINED
from .log import UNREADABLE, USAGE, AuditError, Json, Log, Place, Segment, find_program, summary_of

TABLES = ("operations", "entries", "accounts")
ROW_GROUP = 122_880


class DayFile:
    """The rows of one table, one day and one segment."""

    def __init__(self, out: Place, name: str, schema: Any, mode: int) -> None:
        self.name, self.file, self.count = name, out / name, 0
        self.waiting: list[Any] = []
        self.file.create(mode)
        self.writer = pq.ParquetWriter(
            self.file.path, schema, filesystem=out.files, compression="zstd"
        )

    def add(self, batch: Any) -> None:
        self.waiting.append(batch)
        self.count += len(batch)
        if sum(map(len, self.waiting)) >= ROW_GROUP:
            self._write()

    def _write(self) -> None:
        if self.waiting:
            self.writer.write_table(pa.Table.from_batches(self.waiting))
        self.waiting = []

    def finish(self) -> Json:
        self._write()
        self.writer.close()
        with self.file.files.open_input_file(self.file.path) as file:
            digest = hashlib.sha256()
            while piece := file.read(1 << 20):
                digest.update(piece)
        return {"file": self.name, "sha256": digest.hexdigest(), "rows": self.count}


def _by_day(batch: Any) -> Iterator[tuple[str, Any]]:
    days = batch["time"].cast(pa.timestamp("us")).cast(pa.date32())
    found = pc.unique(days)
    for day in found:
        yield str(day), batch if len(found) == 1 else batch.filter(pc.equal(days, day))


def write_segment(segment: Segment, program: str, through: int, out: Place) -> list[Json]:
    """Writes the files of one segment, and returns their lines of the manifest.

    A repetition replaces the same files.
    """
    files: dict[str, DayFile] = {}
    for table, batch in segment.read(program, TABLES, [f"--through={through}"]):
        if table == "summary":
            if (summary := summary_of(batch))["status"]:
                raise AuditError(f"{segment.file.path}: {summary['reason']}", summary["status"])
            continue
        if table == "accounts":
            batch = batch.filter(batch["state"].is_valid()).drop_columns(CHAINED)
        for day, rows in _by_day(batch.replace_schema_metadata(None)):
            name = f"{table}/day={day}/seg-{segment.first_index:020}.parquet"
            if name not in files:
                files[name] = DayFile(out, name, rows.schema, segment.file.mode_of_copies())
            files[name].add(rows)
    return [file.finish() for file in files.values()]


def write_manifest(log: Log, out: Place, files: list[Json], end: Json) -> int:
    """Ties the files to the signed checkpoint `end`. Returns the number of entries."""
    count = sum(int(file["rows"]) for file in files if file["file"].startswith("entries/"))
    manifest = {
        "format": "parquet", "files": sorted(files, key=lambda file: str(file["file"])),
        "entries": count, "after_index": 0, "last_index": end["index"],
        "last_sequence": end["sequence"], "checkpoint": end["text"],
    }  # fmt: skip
    (out / "manifest.json").create(log.segments[0].file.mode_of_copies())
    with out.files.open_output_stream((out / "manifest.json").path) as file:
        file.write(json.dumps(manifest, indent=1).encode() + b"\n")
    return count


def exported(output: str, count: int, end: Json) -> str:
    signers = ", ".join(end["signers"])
    return f"{output}: {count} entries, up to event {end['sequence']}, which {signers} signed."


class Parser(argparse.ArgumentParser):
    """Ends with the exit status that `syncpay-audit` has for a wrong command line."""

    def error(self, message: str) -> NoReturn:
        self.print_usage(sys.stderr)
        self.exit(USAGE, f"{self.prog}: {message}\n")


def export(directory: str, output: str, program: str, options: Sequence[str]) -> str:
    elsewhere = AuditError("it needs local directories; syncpay-spark export takes a store", USAGE)
    if "://" in directory.removeprefix("s3://") + output:
        raise elsewhere
    if os.path.lexists(output):
        raise AuditError(f"{output} exists; name another directory", USAGE)
    log = Log(directory, program, options)
    if not log.root.is_for_program:
        raise elsewhere
    end = log.signed_end()
    partial = Place.of(f"{output.rstrip('/')}.{os.getpid()}.partial")
    try:
        # Claims that it has made itself need no joins.
        with tempfile.TemporaryDirectory() as claims, ThreadPoolExecutor(os.cpu_count()) as pool:
            if (report := log.make_claims(claims, options))["exit_status"]:
                raise AuditError(report["sentence"], report["exit_status"])
            segments = [one for one in log.segments if one.first_index <= end["index"]]
            files: list[Json] = []
            work = pool.map(
                lambda one: write_segment(one, program, end["index"], partial), segments
            )
            for done, written in enumerate(work, 1):
                files += written
                if sys.stderr.isatty():
                    print(f"\r{done} of {len(segments)} segments\r", end="", file=sys.stderr)
        count = write_manifest(log, partial, files, end)
        os.rename(partial.path, output)
    finally:
        shutil.rmtree(partial.path, ignore_errors=True)
    return exported(output, count, end)


def main() -> int:
    parser = Parser(
        prog="syncpay-parquet",
        description="Verifies a log, and writes its operations, entries and accounts up to its"
        " newest signed checkpoint. OUT gets its name when it is complete.",
    )
    parser.add_argument("directory", metavar="DIR", help="a data directory, backup or archive")
    parser.add_argument("output", metavar="OUT", help="a directory that does not exist")
    parser.add_argument("--policy", help="whose signatures count; default: the log's own")
    parser.add_argument("--program", help="syncpay-audit; default: the one in PATH")
    given = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    options = [f"--policy={given.policy}"] if given.policy else []
    try:
        print(export(given.directory, given.output, find_program(given.program), options))
    except (AuditError, OSError) as error:
        print(f"{parser.prog}: {error}", file=sys.stderr)
        return error.status if isinstance(error, AuditError) else UNREADABLE
    return 0
