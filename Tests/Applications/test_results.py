"""A node gets a lost file of results again while it serves."""

import pytest
from conftest import eventually, group, operate, payment


@pytest.mark.parametrize(
    ("count", "source", "fault"),
    [
        (1, "a replay", "missing"),
        pytest.param(1, "a replay", "cut", marks=pytest.mark.slow),
        (3, "node ", "damaged"),
    ],
)
def test_reads_and_refunds_get_their_results_again(count, source, fault, start):
    cluster = start(count, "segment.bytes_max=65536", "ledger.payments_in_memory=1000")
    http = cluster.http()
    operate(http, [group(payment("ann", "bob", "7"), payment("bob", "tax"), transaction_id="old")])
    for _ in range(60):
        operate(http, [payment("bank", "shop")] * 200)
    entries = "/v1/accounts/shop/entries?limit=1000"
    before = http.get(entries).json()
    folder = cluster.directory / "node0/results"
    eventually(lambda: len(list(folder.iterdir())) >= 3)
    first = min(folder.iterdir())
    whole = first.read_bytes()

    def lose():
        if fault == "missing":
            first.unlink()
        else:
            first.write_bytes(whole[:100] if fault == "cut" else bytes(len(whole)))

    refund = [{"type": "refund", "payment": "old", "transaction_id": "back"}]
    # A start closes the files that are open.
    for use in "read", "refund":
        cluster.kill(0)
        cluster.start(0)
        eventually(lambda: cluster.is_ready(cluster.urls[0]))
        lose()
        if use == "read":
            assert (
                eventually(lambda: (page := http.get(entries)).is_success and page).json() == before
            )
        else:
            answer = eventually(lambda: (one := operate(http, refund)[0]).get("entries") and one)
            amounts = [entry["amount"] for entry in answer["entries"]]
            assert amounts == ["-1.00", "1.00", "-7.00", "7.00"]
        eventually(lambda: first.exists() and first.read_bytes() == whole)
    log = (cluster.directory / "node0.log").read_text()
    assert cluster.processes[0].poll() is None
    assert [line for line in log.splitlines() if "are restored" in line and source in line]


def test_an_open_file_is_restored_although_it_still_has_another_name(start, tmp_path):
    cluster = start(1, "segment.bytes_max=65536")
    http = cluster.http()
    for _ in range(60):
        operate(http, [payment("bank", "shop")] * 200)
    entries = "/v1/accounts/shop/entries?limit=1000"
    before = http.get(entries).json()
    first = eventually(lambda: len(cluster.files("results")) >= 3 and min(cluster.files("results")))
    whole = first.read_bytes()

    def replace():
        (tmp_path / "backup").hardlink_to(first)
        (tmp_path / "junk").write_bytes(bytes(len(whole)))
        (tmp_path / "junk").replace(first)

    def is_restored():
        page = http.get(entries)
        assert page.status_code == 503 or page.json() == before
        return page.is_success and first.exists() and first.read_bytes() == whole

    for lose in lambda: first.rename(tmp_path / "moved"), replace:
        # This opens the file.
        assert http.get(entries).json() == before
        lose()
        eventually(is_restored)
