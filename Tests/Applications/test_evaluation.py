"""The parts of tools/evaluate.sh that decide what a figure means. `--quick` runs all of it."""

import re
import sys

import pytest
from conftest import BIN, ROOT, run
from evaluation.lab import Failed, Lab
from evaluation.page import Table, figure, ranged, with_tables
from evaluation.peers import postgres

PAGE = "# Top\n\n| a |\n\n## One\n\nA | B\n\n| old |\n\nText\n\n| older |\n\n## Two\n| b |\n"


def test_only_the_tables_under_the_heading_change():
    tables = [Table(["n", "rate"], [["x", 12_345]]), Table(["n", "who"], [["y", "etcd"]])]
    assert with_tables(PAGE, "One", tables) == PAGE.replace(
        "| old |\n", "| n | rate |\n| --- | ---: |\n| x | 12,300 |\n"
    ).replace("| older |\n", "| n | who |\n| --- | --- |\n| y | etcd |\n")


@pytest.mark.parametrize("heading", ["One", "Three"])
def test_a_page_without_a_place_for_each_table_is_refused(heading):
    with pytest.raises(Failed, match=heading):
        with_tables(PAGE, heading, [Table(["n"], [])])


def test_figures_have_three_digits():
    values = [5, 0.123, 9.996, 99.96, 341_499]
    assert [figure(value) for value in values] == ["5", "0.12", "10.0", "100", "341,000"]


def test_cases_take_turns_and_a_resumed_run_measures_only_what_is_missing(tmp_path):
    order, values = [], iter([1, 10, 9, 30, None, 2, 20])

    def case(name):
        order.append(name)
        if (value := next(values)) is None:
            raise Failed("the node ended")
        return [{"rate": value}]

    cases = {"a": lambda: case("a"), "b": lambda: case("b")}
    with pytest.raises(Failed):
        Lab(tmp_path, tmp_path, is_quick=False, resumes=False).in_turn(cases)
    rows = Lab(tmp_path, tmp_path, is_quick=False, resumes=True).in_turn(cases)
    assert {name: ranged(row) for name, [row] in rows.items()} == {
        "a": "2 [1–9]",
        "b": "20 [10–30]",
    }
    assert "".join(order) == "ababaab"


@pytest.mark.slow
def test_postgresql_does_the_work_of_a_ledger():
    with postgres(accounts=1000) as peer:
        assert peer.load(clients=2, seconds=1)["rate"] > 0
        assert peer.load(clients=1, seconds=1, size=500)["rate"] > 0
        peer.query("select pay(id, sender, receiver, amount, reference) from payments limit 5")
        peer.query(
            "select pay_all(array_agg((id, sender, receiver, amount, reference)::payment))"
            " from (select * from payments limit 5) as old"
        )
        wrong = """
            select count(*) from accounts left join (
              select name, sum(change) as total from payments,
                lateral (values (sender, -amount), (receiver, amount)) as entries (name, change)
              group by name
            ) as sums using (name) where balance <> coalesce(total, 0)"""
        assert peer.query(wrong) == "0"
        busy = "select avg((wallet(0) in (sender, receiver))::int) from payments"
        assert 0.35 < float(peer.query(busy)) < 0.65
        assert peer.query("select count(*) from payments where sender = receiver") == "0"
        with pytest.raises(Failed, match="check constraint"):
            peer.query("select pay('big', wallet(1), wallet(2), 1e15::bigint, '')")


def test_postgresql_does_the_work_of_checkouts():
    with postgres(accounts=100) as peer:
        assert all(row["rate"] > 0 for row in peer.checkouts(3, 50, clients=4, seconds=1))
        count = int(peer.query("select count(*) from holds"))
        assert count > 150 and peer.query("select count(*) from holds where is_open") == "0"
        assert peer.query("select balance from accounts where name = wallet(0)") == f"{120 * count}"
        sums = "select sum(balance), sum(abs(held)), sum(entries) from accounts"
        assert peer.query(sums) == f"0|0|{6 * count}"
        wrong = """
            select count(*) from (
              select *, sum(change) over so_far as total, count(*) over so_far as place
              from entries window so_far as (partition by account order by number)
            ) as running where balance <> total or number <> place"""
        assert peer.even_checkouts(clients=4, seconds=1)["rate"] > 0
        more = int(peer.query("select count(*) from holds")) - count
        fees = "select count(*), sum(balance) from accounts where name ~ '^fees' and balance > 0"
        assert peer.query(fees) == f"4|{120 * more}"
        assert peer.query(wrong) == "0"
        with pytest.raises(Failed, match="no rows"):
            peer.query("select capture(id, 1) from holds limit 1")
        peer.query("""
            do $$ begin
              perform hold(('big', wallet(9), wallet(2), 1e15::bigint, ''));
              raise 'the floor has not stopped the hold';
            exception when check_violation then null; end $$""")


@pytest.mark.slow
def test_the_capacity_is_measured():
    words = "--bin", BIN, "--rates=50", "--seconds=1", "--segment-bytes=1000000"
    rows = run(sys.executable, ROOT / "tools/checks/capacity.py", *words).splitlines()[-2:]
    payments, checkouts = ([*map(int, row.split("|")[2:7])] for row in rows)
    log, footers, ids, results, index = payments
    assert log > 200 and 4 < footers < 100 and 8 <= ids < 16 and 8 < results < 100 and index > 8
    assert checkouts[3] > results


@pytest.mark.slow
def test_the_growth_is_measured():
    words = sys.executable, ROOT / "tools/checks/growth.py", "--bin", BIN, "--scale=1000"
    said = run(*words, "history", "--events=12000", "--restore-at=12000")
    segments, total = map(int, re.search(r"(\d+) sealed segments in (\d+) bytes", said).groups())
    assert 0 < total <= 300 * segments and said.count("first payment after") == 2
    assert run(*words, "filter").count("microseconds") == 3
