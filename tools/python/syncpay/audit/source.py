"""`spark.read.format("syncpay")`: the operations or the entries of a log."""

from collections.abc import Iterator, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
from pyspark.sql.datasource import DataSource, DataSourceReader, InputPartition
from pyspark.sql.pandas.types import from_arrow_schema

from .jobs import ship, shipped
from .log import AuditError, Log, Place, find_program, summary_of

OPTIONS = {"path", "table", "program", "claims", "from", "to", "from_sequence", "to_sequence"}
MOST = (1 << 63) - 1


def register(spark: Any, program: str | None = None) -> None:
    """Registers the format, and sends what it needs to executors on other machines."""
    ship(spark, find_program(program))
    spark.dataSource.register(LogSource)


def _nanoseconds(text: str | None, default: int) -> int:
    if text is None:
        return default
    time = datetime.fromisoformat(text)
    since = time.replace(tzinfo=time.tzinfo or UTC) - datetime.fromtimestamp(0, UTC)
    return max(-MOST, min(MOST, since // timedelta(microseconds=1) * 1000))


class LogReader(DataSourceReader):  # type: ignore[misc]
    """One partition for each segment.

    Ranges are options. With `pushFilters`, Spark keeps a filter for later queries of the same
    frame, and these lose rows.
    """

    def __init__(self, options: Mapping[str, str]) -> None:
        if unknown := sorted({key.lower() for key in options} - OPTIONS):
            raise ValueError(f"there is no option {unknown[0]}; there are {sorted(OPTIONS)}")
        self.table = options.get("table", "operations")
        if self.table not in ("operations", "entries"):
            raise ValueError("the option table is operations or entries")
        self.program = find_program(options.get("program"))
        self.times = _nanoseconds(options.get("from"), -MOST), _nanoseconds(options.get("to"), MOST)
        self.events = int(options.get("from_sequence", 1)), int(options.get("to_sequence", MOST))
        log = Log(options["path"], self.program)
        self.through = log.evidence["committed_index"]
        if claims := options.get("claims"):
            log.take_claims(Place.of(claims))
        if log.lacks_claims(self.through):
            if not claims or "://" in claims or not log.root.is_for_program:
                raise AuditError(
                    "claims are missing: let the option claims name a directory for them"
                )
            log.make_claims(claims)
        self.first = log.segments[0]
        self.segments = log.segments_of(*self.events)

    def partitions(self) -> list[Any]:
        return [InputPartition(segment) for segment in self.segments] or [InputPartition(None)]

    def read(self, partition: Any) -> Iterator[Any]:
        if (segment := partition.value) is None:
            return
        time, sequence = pc.field("corrected"), pc.field("sequence")
        wanted = (time >= self.times[0]) & (time < self.times[1])
        wanted &= (sequence >= self.events[0]) & (sequence <= self.events[1])
        options = [f"--through={self.through}", f"--from={self.times[0]}", f"--to={self.times[1]}"]
        for name, batch in segment.read(shipped(self.program), [self.table], options):
            if name != "summary":
                yield from pa.Table.from_batches([batch]).filter(wanted).to_batches()
                continue
            summary = summary_of(batch)
            if summary["status"]:
                raise AuditError(f"{segment.file.path}: {summary['reason']}")
            # A segment outside the times was not read, and has no last batch.
            end = min((segment.successor or MOST) - 1, self.through)
            if summary.get("last_index", end) < end:
                raise AuditError(f"{segment.file.path}: the batches after it are missing")


class LogSource(DataSource):  # type: ignore[misc]
    @classmethod
    def name(cls) -> str:
        return "syncpay"

    def schema(self) -> Any:
        reader = LogReader(self.options)
        batches = list(reader.first.read(reader.program, [reader.table], ["--through=0"]))
        return from_arrow_schema(batches[0][1].schema)

    def reader(self, schema: Any) -> LogReader:
        return LogReader(self.options)
