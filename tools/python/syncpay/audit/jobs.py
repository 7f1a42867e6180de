"""The jobs on Spark: each maps over the segments, and joins what they give."""

import json
import os
import tempfile
import zipfile
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

import pyarrow as pa
from pyspark import SparkFiles
from pyspark.sql import Window
from pyspark.sql import functions as sql

from . import joins
from .log import Json, Log, Place, Segment, summary_of
from .parquet import write_segment

# Bytes of segments for one task, and for one bucket of the joins.
TASK_BYTES = BUCKET_BYTES = 64 << 20
# Rows that a task gathers before it sends them.
GATHERED_ROWS = 1 << 20
BLOCKS = "bucket int, kind string, block binary"
JOINED = ("ids", "steps", "accounts")
Block = tuple[int, str, bytes]


def ship(spark: Any, program: str) -> None:
    """Sends the program and this package to the executors."""
    context = spark.sparkContext
    if any(name.endswith("/syncpay-audit.zip") for name in context.listFiles):
        return
    # Spark removes its own directory when it stops.
    archive = Path(tempfile.mkdtemp(dir=SparkFiles.getRootDirectory())) / "syncpay-audit.zip"
    with zipfile.ZipFile(archive, "w") as package:
        package.writestr("syncpay/__init__.py", "")
        package.write(Path(__file__).parents[1] / "programs.py", "syncpay/programs.py")
        for module in Path(__file__).parent.glob("*.py"):
            package.write(module, f"syncpay/audit/{module.name}")
    context.addPyFile(str(archive))
    context.addFile(program)


def shipped(program: str) -> str:
    """The program on an executor."""
    copy: str = SparkFiles.get(os.path.basename(program))
    return copy if os.path.exists(copy) else program


def _batch(blocks: Iterable[Block]) -> Any:
    schema = pa.schema([("bucket", pa.int32()), ("kind", pa.string()), ("block", pa.binary())])
    columns = list(zip(*blocks, strict=True)) or [(), (), ()]
    return pa.record_batch([list(column) for column in columns], schema=schema)


def _map(
    spark: Any, segments: list[Segment], schema: str, work: Callable[[list[Segment]], Iterator[Any]]
) -> Any:
    """The record batches that `work` makes of runs of segments."""
    least = 4 * spark.sparkContext.defaultParallelism
    count = min(len(segments), max(least, sum(one.size for one in segments) // TASK_BYTES))
    shared = spark.sparkContext.broadcast(segments)

    def run(numbers: Iterable[Any]) -> Iterator[Any]:
        return work([shared.value[n] for batch in numbers for n in batch["id"].to_pylist()])

    return spark.range(len(segments), numPartitions=max(count, 1)).mapInArrow(run, schema)


@dataclass
class Replay:
    """Replays each segment from its claims, and gives its rows to the buckets."""

    program: str
    through: int
    # The batches that checkpoints cover, ascending.
    marks: list[int]
    bucket_count: int
    keeps_balances: bool

    def _columns(self, table: str) -> list[str]:
        has_balances = self.keeps_balances and table == "accounts"
        return [*joins.CHAINED, "at", *(joins.BALANCES if has_balances else [])]

    def __call__(self, segments: list[Segment]) -> Iterator[Any]:
        gathered: dict[str, list[Any]] = defaultdict(list)
        for segment in segments:
            end = segment.successor or 1 << 64
            start = bisect_left(self.marks, segment.first_index)
            marks = self.marks[start : bisect_left(self.marks, end)]
            options = [f"--through={self.through}", *(f"--mark={index}" for index in marks)]
            *batches, (_, last) = segment.read(shipped(self.program), JOINED, options)
            summary = summary_of(last)
            yield _batch(
                [
                    (
                        segment.first_index % self.bucket_count,
                        "summary",
                        last["json"][0].as_py().encode(),
                    )
                ]
            )
            for name, batch in batches:
                if len(batch) and name != "ids":
                    at = pa.repeat(summary["first_sequence"], len(batch))
                    gathered[name].append(batch.append_column("at", at).select(self._columns(name)))
                elif len(batch):
                    gathered[name].append(batch)
            count = sum(len(batch) for batches in gathered.values() for batch in batches)
            if count >= GATHERED_ROWS or segment is segments[-1]:
                for name, rows in gathered.items():
                    blocks = joins.blocks_of(name, rows, self.bucket_count)
                    yield _batch((bucket, name, block) for bucket, block in blocks)
                gathered.clear()


def _join(bucket: Any, keeps_balances: bool) -> Any:
    blocks = defaultdict(list)
    for kind, block in zip(bucket["kind"].to_pylist(), bucket["block"].to_pylist(), strict=True):
        blocks[kind].append(block)
    size = sum(len(block) for some in blocks.values() for block in some)
    results: list[Block] = [(0, "size", str(size).encode())]
    results += [(0, "summary", block) for block in blocks["summary"]]
    false = joins.join_ids(blocks.pop("ids", []))
    for name in "steps", "accounts":
        if not blocks[name]:
            continue
        found, last = joins.join_chained(name, joins.unpack(blocks.pop(name)))
        false += found
        if name == "accounts" and keeps_balances:
            results.append((0, "balances", joins.pack(last.select(joins.BALANCES).drop_null())))
    results += [(0, "false", json.dumps(asdict(claim)).encode()) for claim in false]
    return pa.Table.from_batches([_batch(results)])


@dataclass
class Joined:
    """What the driver collects. It grows with segments and accounts, and not with events."""

    summaries: list[Json] = field(default_factory=list)
    false_claims: list[joins.FalseClaim] = field(default_factory=list)
    balances: list[Json] = field(default_factory=list)
    # Before Spark's compression.
    shuffled_bytes: int = 0


def replay(spark: Any, log: Log, through: int, keeps_balances: bool = False) -> Joined:
    least = 2 * spark.sparkContext.defaultParallelism
    count = max(least, sum(one.size for one in log.segments) // BUCKET_BYTES)
    marks = sorted({one["index"] for one in log.evidence["checkpoints"]})
    blocks = _map(
        spark, log.segments, BLOCKS, Replay(log.program, through, marks, count, keeps_balances)
    )
    buckets = blocks.repartition(count, "bucket").groupBy("bucket")
    joined = Joined()
    results = buckets.applyInArrow(lambda bucket: _join(bucket, keeps_balances), BLOCKS).collect()
    for _, kind, block in results:
        if kind == "summary":
            joined.summaries.append(json.loads(block))
        elif kind == "false":
            joined.false_claims.append(joins.FalseClaim(**json.loads(block)))
        elif kind == "balances":
            joined.balances += joins.unpack([bytes(block)]).to_pylist()
        else:
            joined.shuffled_bytes += int(block)
    return joined


def export(spark: Any, log: Log, through: int, out: Place) -> list[Json]:
    """Writes the Parquet files, and returns their lines of the manifest."""
    program = log.program

    def work(segments: list[Segment]) -> Iterator[Any]:
        for segment in segments:
            files = write_segment(segment, shipped(program), through, out)
            yield _batch((0, "file", json.dumps(file).encode()) for file in files)

    segments = [one for one in log.segments if one.first_index <= through]
    return [json.loads(row.block) for row in _map(spark, segments, BLOCKS, work).collect()]


def clocks(spark: Any, log: Log, options: Sequence[str]) -> tuple[list[Json], list[Any]]:
    """The summaries, and for each node and figure its number, least, median and greatest value."""
    program = log.program
    schema = "node long, figure string, value long, stamps long"

    def work(segments: list[Segment]) -> Iterator[Any]:
        for segment in segments:
            for name, batch in segment.read(
                shipped(program), ["clocks"], ["--through=0", *options]
            ):
                if name == "summary":
                    nothing = pa.nulls(1, pa.int64())
                    columns = [nothing, batch["json"], nothing, nothing]
                    batch = pa.record_batch(columns, names=["node", "figure", "value", "stamps"])
                yield batch

    rows = _map(spark, log.segments, schema, work).persist()
    summaries = [json.loads(row.figure) for row in rows.where("node is null").collect()]
    counts = rows.where("node is not null").groupBy("node", "figure", "value").sum("stamps")
    figure = Window.partitionBy("node", "figure")
    stamps = sql.sum("sum(stamps)")
    # The lower of the middle two.
    is_upper_half = 2 * stamps.over(figure.orderBy("value")) >= stamps.over(figure)
    spreads = (
        counts.withColumn("upper", sql.when(is_upper_half, sql.col("value")))
        .groupBy("node", "figure")
        .agg(stamps, sql.min("value"), sql.min("upper"), sql.max("value"))
        .collect()
    )
    rows.unpersist()
    return summaries, spreads
