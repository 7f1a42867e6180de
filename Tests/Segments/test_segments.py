"""`syncpay-audit segment`, the joins without Spark, and Parquet as DuckDB reads it."""

import csv
import hashlib
import json
import shutil
import subprocess
from collections import defaultdict
from dataclasses import replace
from decimal import Decimal

import duckdb
import pyarrow as pa
import pytest
from Applications.conftest import run
from logs import AUDIT, FORGERIES, Claims, audit, first_sequence, forge
from syncpay.audit import joins
from syncpay.audit.log import Log, Place, summary_of
from syncpay.audit.verdict import Verdict


def judge(path, *options, change=lambda summaries: None):
    log, summaries, batches = Log(str(path), AUDIT, options), [], defaultdict(list)
    marks = [f"--mark={one['index']}" for one in log.evidence["checkpoints"]]
    for segment in log.segments:
        *tables, (_, last) = segment.read(AUDIT, ["ids", "steps", "accounts"], marks)
        summaries.append(summary := summary_of(last))
        for name, batch in tables:
            batch.validate(full=True)
            at = pa.repeat(summary.get("first_sequence", 0), len(batch))
            batches[name].append(batch if name == "ids" else batch.append_column("at", at))
    false = []
    for name, some in batches.items():
        for _, block in joins.blocks_of(name, some, 3):
            is_chained = name != "ids"
            false += (
                joins.join_chained(name, joins.unpack([block]))[0]
                if is_chained
                else joins.join_ids([block])
            )
    change(summaries)
    return Verdict(summaries, false, log.evidence, log.evidence["committed_index"])


def test_backups_archives_and_one_pass_have_the_same_true_claims(made, tmp_path):
    node, backup, _ = made
    policy = f"--policy={backup}/trust-policy"
    audit("archive", node, tmp_path / "archive")
    audit("verify", node, "--write-claims", tmp_path / "claims")
    names = sorted(path.name for path in (backup / "claims").iterdir())
    assert len(names) > 8
    for name in names[:-2]:
        for other in tmp_path, tmp_path / "archive":
            assert (other / "claims" / name).read_bytes() == (backup / "claims" / name).read_bytes()
    for path in backup, tmp_path / "archive":
        for options in [], [policy]:
            verdict, single = judge(path, *options), audit("verify", path, *options)[1]
            assert (verdict.name, verdict.signed_through) == (
                single["verdict"],
                single["signed_through"],
            )
    assert judge(node).name == "unreadable" and "write-claims" in judge(node).sentence


@pytest.mark.parametrize("name", FORGERIES)
def test_a_fault_is_found_and_placed(made, tmp_path, name):
    _, backup, answers = made
    expected, file, words = forge(name, backup, tmp_path / "copy", answers)
    verdict = judge(tmp_path / "copy")
    assert (verdict.name, verdict.findings[0].file) == (expected, file), verdict.sentence
    assert words in verdict.sentence
    single = audit("verify", tmp_path / "copy", status=None)[0]
    assert (verdict.status, single) == ((11, 0) if expected == "false_claims" else (single, single))


def spread(path):
    """The findings of three threads, which must be those of one; and what only they say."""
    one, three = (
        audit("verify", path, "--jobs", jobs, status=None)[1]["nodes"][0]["log"] for jobs in "13"
    )
    threads, notes = three["segment_threads"], three["notes"]
    assert three | {"notes": one["notes"], "segment_threads": 1} == one
    return threads, any("claims could not be proven" in note for note in notes)


def test_the_single_command_spreads_backups_and_archives(made, tmp_path):
    audit("archive", made[0], tmp_path / "archive")
    assert spread(made[1]) == spread(tmp_path / "archive") == (3, False)
    assert spread(made[0]) == (1, False)


@pytest.mark.parametrize("name", FORGERIES)
def test_the_single_command_believes_no_false_claim(made, tmp_path, name):
    expected, file, _ = forge(name, made[1], copy := tmp_path / "copy", made[2])
    assert spread(copy)[1] == (expected == "false_claims")
    if expected != "false_claims":
        return
    # As the log's end and without its footer, only the joins contradict the segment.
    segments = Log(str(made[1]), AUDIT, ()).segments
    (segment,) = (one for one in segments if one.first_index == int(file[:20]))
    *_, (_, summary) = segment.read(AUDIT, [], [])
    data = (copy / "log" / file).read_bytes()[: summary_of(summary)["end_offset"]]
    for path in (copy / "log").iterdir():
        if path.name >= file:
            path.unlink()
    (copy / "log" / file).write_bytes(data)
    assert spread(copy) == (1, True)
    shutil.rmtree(copy / "claims")
    shutil.copytree(made[1] / "claims", copy / "claims")
    assert spread(copy) == (3, False)


def test_a_footer_that_agrees_with_an_id_applied_twice_is_a_fault_of_the_log(made, tmp_path):
    forge("id applied twice", made[1], tmp_path / "copy", made[2])

    def agree(summaries):
        for summary in summaries:
            summary.update(status=0, contradiction=None)

    assert judge(tmp_path / "copy", change=agree).name == "fault"


def test_one_table_is_one_stream_and_damaged_claims_are_named(made, tmp_path):
    shutil.copytree(made[1], copy := tmp_path / "copy")
    claims = Claims(copy, made[2]["fresh"]["event"]["sequence"])
    command = [AUDIT, "segment", claims.segment, "--table=operations"]
    table = pa.ipc.open_stream(
        subprocess.run(command, capture_output=True, check=True).stdout
    ).read_all()
    table.validate(full=True)
    rows = {row["transaction_id"]: row for row in table.to_pylist()}
    assert (rows["twice"]["status"], rows["second-refund"]["code"]) == (
        "duplicate",
        "above_refundable",
    )
    claims.path.write_bytes(claims.path.read_bytes()[:-1])
    done = subprocess.run(command, capture_output=True, check=False)
    assert done.returncode == 11 and b"corrupted" in done.stderr


def test_a_skipped_segment_has_its_first_sequence(made):
    segment = Log(str(made[1]), AUDIT).segments[2]
    *_, (_, batch) = segment.read(AUDIT, [], ["--to=0"])
    assert summary_of(batch)["notes"] == [] and "last_index" not in summary_of(batch)
    as_in_a_bucket = replace(segment, file=Place(None, segment.file.path))
    assert as_in_a_bucket.first_sequence() == first_sequence(segment.file.path) > 1


@pytest.mark.parametrize("sequence", [0, 1, 1 << 62])
def test_a_damaged_header_hides_no_segment_of_a_range(made, tmp_path, sequence):
    shutil.copytree(made[1], copy := tmp_path / "copy")
    log = Log(str(copy), AUDIT)
    middle = len(log.segments) // 2
    wanted, damaged = log.segments[middle - 1 : middle + 2], log.segments[middle]
    events = wanted[0].first_sequence(), wanted[-1].first_sequence()
    assert log.segments_of(*events) == [*wanted, log.segments[middle + 2]]
    with open(damaged.file.path, "r+b") as file:
        file.seek(40)
        file.write(sequence.to_bytes(8, "little"))
    assert damaged in log.segments_of(*events)
    *_, (_, batch) = damaged.read(AUDIT, [], ["--to=0"])
    assert summary_of(batch)["status"] == 1


def exact(row, key):
    """An amount. The column with four decimals has it too, unless it needs more."""
    value = Decimal(f"{row[key + '_minor']}E-{row['decimals']}")
    is_short = not f"{value:f}".partition(".")[2][4:].strip("0")
    assert row[key] == (value if is_short else None)
    return value


def test_duckdb_reads_every_value_exactly(made, command, tmp_path):
    node, backup, answers = made
    command("syncpay-parquet", backup, out := tmp_path / "out")
    run(AUDIT, "export", backup, "--to=csv", "--raw-text", "--output", tmp_path / "entries.csv")
    manifest = json.loads((out / "manifest.json").read_text())
    other = json.loads((tmp_path / "entries.csv.manifest").read_text())
    own = {"format", "file", "sha256", "last_time", "events_left_out", "zone"}
    own |= {"signs", "asserted_through"}  # These concern hledger journals.
    assert all(manifest[key] == other[key] for key in set(other) - own)
    assert not any(path.stat().st_mode & 0o027 for path in out.rglob("*.*") if path.is_file())
    files = {str(path.relative_to(out)): path.read_bytes() for path in out.rglob("*.parquet")}
    assert {file["file"]: file["sha256"] for file in manifest["files"]} == {
        name: hashlib.sha256(data).hexdigest() for name, data in files.items()
    }

    def rows(table, rest=""):
        query = f"from read_parquet('{out}/{table}/*/*.parquet', hive_partitioning=true) {rest}"
        return duckdb.sql(query).to_arrow_table().to_pylist()

    entries = {(row["account"], row["currency"], row["number"]): row for row in rows("entries")}
    with open(tmp_path / "entries.csv", newline="", encoding="utf-8") as file:
        listed = list(csv.DictReader(file))
    assert len(listed) == len(entries) and {"expiry", "void", "refund"} < {
        r["type"] for r in listed
    }
    for line in listed:
        row = entries[line["account"], line["currency"], int(line["number"])]
        for key in "amount", "balance", "held_in", "held_out":
            assert exact(row, key) == Decimal(line[key])
        for key in "sequence", "transaction_id", "type", "other_account", "reference", "value_date":
            assert str(row[key] or "") == line[key]
        assert str(row["day"]) == line["time"][:10] and row["corrected"] % 10**9 == int(
            line["time"][20:29]
        )
        assert int(row["time"].timestamp()) == row["corrected"] // 10**9

    first = {
        row["transaction_id"]: row for row in rows("operations", "where original_sequence is null")
    }
    for id, answer in answers.items():
        row, event = first[id], answer["event"]
        assert (row["code"] or "applied", row["sequence"]) == (answer["code"], event["sequence"])
        assert [str(row[key]) for key in ("corrected", "bound")] == [
            event["stamp"][key] for key in ("corrected", "bound")
        ]
        assert str(row["value_date"]) == answer.get("value_date", "None")
        if answer["code"] == "applied" and "sender" in answer:
            assert row["sender"] == answer["sender"]
            assert exact(row, "amount") == Decimal(answer["amount"])
    assert first["too-late"]["code"] == "period_closed"

    newest = "qualify row_number() over (partition by account, currency order by sequence desc) = 1"
    keys = "account", "currency", "balance", "held_in", "held_out"
    balances = {
        (row["account"], row["currency"], *(exact(row, key) for key in keys[2:]))
        for row in rows("accounts", newest)
    }
    assert balances == {
        tuple(row[key] for key in keys) for row in audit("ledger", backup)[1]["accounts"]
    }
    sums = rows("entries", "select sum(amount_minor) as total group by currency")
    assert [row["total"] for row in sums] == [0] * 7

    command("syncpay-parquet", backup, out, status=64)
    command("syncpay-parquet", node, tmp_path / "of-node")
    forge("flipped byte", backup, tmp_path / "copy", answers)
    assert "Not intact" in command("syncpay-parquet", tmp_path / "copy", tmp_path / "bad", status=1)
    assert not list(tmp_path.glob("bad*"))
