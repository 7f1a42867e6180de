"""A relay brings the tables of an earlier release up to date, and delivers whatever happens."""

import subprocess

import pytest
from conftest import eventually, operate, payment

EARLIER = """
    ALTER TABLE syncpay.entries DROP force; ALTER TABLE syncpay.operations DROP value_date;
    UPDATE syncpay.position SET details = details - 'columns';
"""
APPEND_ONLY = """
    CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no'; END $$;
    CREATE TRIGGER append_only BEFORE UPDATE ON syncpay.entries
        FOR EACH ROW EXECUTE FUNCTION refuse()
"""
SILENT = APPEND_ONLY.replace("RAISE 'no'", "RETURN NULL")
VIEW = """
    ALTER TABLE syncpay.entries RENAME TO stored;
    CREATE VIEW syncpay.entries AS SELECT * FROM syncpay.stored
"""


@pytest.fixture
def earlier(start, relay, database):
    """A node, whose events are in tables that lack two columns. Their rows fill several steps."""
    cluster = start(1)
    cluster.words = "--to", database.url, "--node", cluster.urls[0]
    plain = [payment(f"customers/{n}", "shop") for n in range(3000)]
    with cluster.http() as http:
        for sender in "ann", "zoe":
            operate(http, [*plain, payment(sender, "zoo", force=True, value_date="2021-11-30")])
    relay.once(*cluster.words)
    database.execute(EARLIER)
    return cluster


def count(database, rows):
    found = database.rows(f"SELECT count(*) FROM syncpay.{rows}")
    return found[0]["count"] if found else None


@pytest.mark.slow
def test_a_long_report_delays_neither_other_readers_nor_the_delivery(earlier, relay, database):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(["psql", "-XAtq", database.url], **pipes) as report:
        print("BEGIN; SELECT count(*) FROM syncpay.entries;", file=report.stdin, flush=True)
        assert report.stdout.readline() == "12004\n"
        running = relay(*earlier.words)
        operate(earlier.http(), [payment("bob", "zoo", force=True)])
        eventually(lambda: count(database, "entries") == 12006, 30)
        assert running.said().count("will retry") == 1
    eventually(lambda: count(database, "entries WHERE force") == 6)
    assert count(database, "operations WHERE value_date = '2021-11-30'") == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "advice"), [(APPEND_ONLY, "UPDATE"), (SILENT, "UPDATE"), (VIEW, "ALTER")]
)
def test_a_relay_that_may_not_change_a_table_delivers(change, advice, earlier, relay, database):
    database.execute(change)
    earlier.pay("later")
    assert f"until the table's owner runs: {advice}" in relay.once(*earlier.words)
    assert count(database, "entries WHERE transaction_id = 'later'") == 2


def test_a_relay_names_the_column_that_a_copying_trigger_lacks(earlier, relay, database):
    database.execute("""
        CREATE TABLE history (LIKE syncpay.entries);
        CREATE FUNCTION copy() RETURNS trigger LANGUAGE plpgsql
            AS $$ BEGIN INSERT INTO history SELECT new.*; RETURN new; END $$;
        CREATE TRIGGER copy AFTER INSERT ON syncpay.entries FOR EACH ROW EXECUTE FUNCTION copy()
    """)
    earlier.pay("later")
    assert "entries.force" in relay.once(*earlier.words, status=1)
    database.execute("ALTER TABLE history ADD force boolean")
    relay.once(*earlier.words)
    assert count(database, "entries WHERE transaction_id = 'later'") == 2
