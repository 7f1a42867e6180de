"""Whatever happens to the files of the index, a response is right or an error that goes away."""

import os
import random
import shutil
import signal
from decimal import Decimal

import pytest
from conftest import eventually, operate, payment, size
from test_final_figures import read


class Books:
    def __init__(self, cluster):
        self.cluster, self.count, self.folder = cluster, 0, cluster.directory / "node0/index"

    def pay(self):
        names = (f"c/{n}" for n in range(self.count, self.count + 10))
        operate(
            self.cluster.http(),
            [payment("bank", name, "7", value_date="2024-03-05", reference="r") for name in names],
        )
        self.count += 10

    def check(self):
        with self.cluster.http() as http:
            assert (
                Decimal(read(http, "/v1/accounts/bank", on="2024-03-31")["sent"]) == 7 * self.count
            )
            rows = read(http, "/v1/trial-balance", prefix="c/", limit=10000)["rows"]
            assert [row["closing"] for row in rows] == ["7.00"] * self.count
            assert (
                len(
                    read(http, "/v1/movements", account="bank", through="2024-03-31", limit=10000)[
                        "movements"
                    ]
                )
                == self.count
            )
            for name in "c/0", f"c/{self.count - 1}":
                assert (
                    len(read(http, "/v1/operations", reference="r", account=name)["operations"])
                    == 1
                )

    def restart(self, number):
        self.cluster.processes[0].end(number)
        self.cluster.restart()


@pytest.mark.slow
def test_flipped_bits_in_any_file_of_a_running_node(start):
    books, rng, hit = Books(start(1)), random.Random(94), set()
    for _ in range(size(120, quick=30)):
        for _ in range(2):
            books.pay()
            books.check()
        path = rng.choice(sorted(one for one in books.folder.iterdir() if one.is_file()))
        hit.add(path.name)
        with open(path, "r+b") as file:
            data = file.read()
            # Most of a file is zeros and outdated pages.
            used = [place for place in range(max(0, len(data) - 60000), len(data)) if data[place]]
            head = range(min(100, len(data)))
            for place in rng.sample(rng.choice([used, used, head]), rng.choice([1, 5])):
                file.seek(place)
                file.write(bytes([data[place] ^ 1 << rng.randrange(8)]))
        if number := rng.choice([None, None, signal.SIGTERM, signal.SIGKILL]):
            books.restart(number)
        books.check()
    assert hit == {"books.sqlite", "books.sqlite-wal", "books.sqlite-sums"}
    assert "it is rebuilt" in books.cluster.said()


def test_a_page_that_has_its_earlier_content_is_noticed(start):
    books = Books(start(1))
    path = books.folder / "books.sqlite"
    for page in 1, 2, 3:
        copies = []
        for _ in range(2):
            books.pay()
            books.check()
            books.cluster.processes[0].end(signal.SIGTERM)
            copies.append(path.read_bytes()[page * 4096 :][:4096])
            with open(path, "r+b") as file:
                file.seek(page * 4096)
                file.write(copies[0])
            books.cluster.restart()
        assert copies[0] != copies[1]
        books.check()


def test_runs_and_sums_recover_from_their_own_positions(start):
    books, rng = Books(start(1)), random.Random(149)

    def runs():
        return sorted((books.folder / "terms").glob("*.terms"))

    def search():
        found = read(books.cluster.http(), "/v1/operations", reference="r", limit=1000)
        assert [one["receiver"] for one in found["operations"]][::-1] == [
            f"c/{n}" for n in range(books.count)
        ]

    # Each stop seals a run. Only a read by date commits the sums.
    for number in [signal.SIGTERM] * 14 + [signal.SIGKILL, signal.SIGTERM]:
        books.pay()
        rng.choice([search, books.check])()
        books.restart(number)
    search()
    books.check()
    assert "it is rebuilt" not in books.cluster.said() and 1 < len(runs()) < 15
    for count, harm in enumerate(
        [os.remove, flip_first_byte, lambda path: os.truncate(path, 9)], 1
    ):
        books.pay()
        search()
        harm(runs()[0])
        search()
        books.check()
        eventually(lambda count=count: books.cluster.said().count("it is rebuilt") == count)
        eventually(runs)
    os.remove(books.folder / "books.sqlite")
    books.pay()
    search()
    books.check()


def flip_first_byte(path):
    with open(path, "r+b") as file:
        first = file.read(1)[0]
        file.seek(0)
        file.write(bytes([first ^ 1]))


def test_a_search_commits_only_labels_and_annotations(start):
    books = Books(start(1))
    http, log = books.cluster.http(), books.folder / "books.sqlite-wal"
    read(http, "/v1/periods")
    before = log.stat().st_size
    operate(http, [payment("bank", "ann", transaction_id="p", reference="r")])
    assert len(read(http, "/v1/operations", reference="r")["operations"]) == 1
    assert log.stat().st_size == before
    operate(http, [{"type": "annotate", "operation": "p", "metadata": {"k": "v"}}])
    found = read(http, "/v1/operations", **{"metadata.k": "v", "type": "payment"})["operations"]
    assert [one["transaction_id"] for one in found] == ["p"]
    operate(http, [{"type": "open_account", "account": "bob", "metadata": {"k": "v"}}])
    found = read(http, "/v1/accounts", **{"metadata.k": "v"})["accounts"]
    assert [one["account"] for one in found] == ["bob"]


def test_lost_and_emptied_files(start):
    books = Books(start(1))
    for name in "books.sqlite", "books.sqlite-wal":
        for harm in (
            os.remove,
            lambda path: os.truncate(path, 0),
            lambda path: shutil.rmtree(path.parent),
        ):
            books.pay()
            books.check()
            harm(books.folder / name)
            books.check()


def test_a_crash_in_a_checkpoint_needs_the_whole_write_ahead_log(start):
    books = Books(start(1))
    for lost in 0, 1:
        books.pay()
        books.check()
        books.cluster.kill(0)
        log = books.folder / "books.sqlite-wal"
        (books.folder / "books.sqlite-checkpoint").write_text(str(log.stat().st_size // 4120))
        os.truncate(log, log.stat().st_size - lost)
        books.cluster.restart()
        books.check()
        assert books.cluster.said().count("it is rebuilt") == lost


def start_below_the_reserve(books):
    cluster = books.cluster
    cluster.settings = [
        f"storage.reserve_bytes={min(shutil.disk_usage(books.folder).free * 3, 1 << 40)}"
    ]
    cluster.start(0)
    eventually(lambda: (found := cluster.ask("/readyz")) and "disk" in found.text)


def test_below_the_reserve_it_serves_what_it_has_and_does_not_grow(start):
    cluster = start(1)
    books = Books(cluster)
    books.pay()
    books.check()
    cluster.processes[0].end(signal.SIGTERM)
    start_below_the_reserve(books)
    books.check()
    shutil.rmtree(books.folder)
    eventually(lambda: "disk is full" in cluster.said())
    assert cluster.ask("/v1/periods", waits=False).json()["code"] == "index_building"
    assert sum(path.stat().st_size for path in books.folder.iterdir()) == 0


def test_sums_do_not_wait_for_a_run_that_has_no_room(start):
    cluster = start(1)
    books = Books(cluster)
    for is_last in False, True:
        books.pay()
        books.check()
        cluster.processes[0].end(signal.SIGTERM)
        if not is_last:
            cluster.restart()
    min((books.folder / "terms").iterdir()).unlink()
    start_below_the_reserve(books)
    eventually(lambda: "indexing has stalled" in cluster.said())
    with cluster.http() as http:
        assert len(read(http, "/v1/trial-balance", prefix="c/")["rows"]) == books.count
    search = cluster.ask("/v1/operations?reference=r", waits=False).json()
    assert search["code"] == "index_building"
    assert "stalled" in search["error"]
    cluster.settings = []
    books.restart(signal.SIGTERM)
    books.check()


def test_a_stalled_index_reports_only_what_it_has_committed(start):
    cluster = start(1)
    books = Books(cluster)
    books.pay()
    books.check()
    books.pay()
    cluster.kill(0)
    start_below_the_reserve(books)
    problem = cluster.ask("/v1/trial-balance", waits=False).json()
    assert problem["code"] == "index_building"
    assert problem["indexed_sequence"] < problem["last_sequence"]


def test_an_index_that_is_ahead_of_the_ledger_gives_no_partial_page(start):
    cluster = start(3)
    books = Books(cluster)
    books.pay()
    books.check()
    books.pay()
    read(cluster.http(), "/v1/periods")
    for n in range(3):
        cluster.kill(n)
    cluster.start(0)
    path = "/v1/movements?account=bank&consistency=local"
    page = eventually(lambda: cluster.ask(path, waits=False)).json()
    assert "code" in page or Decimal(page["closing"]) == -7 * len(page["movements"])
    cluster.start(1)
    books.check()
    assert "it is rebuilt" not in cluster.said()
