"""`GET /v1/operations`, accounts by metadata, and their index."""

import json
import os
import random
import shutil
import signal

import pytest
import syncpay as s
from conftest import (
    BIN,
    eventually,
    every_type,
    flip,
    group,
    operate,
    payment,
    run,
    size,
    swift_program,
)

TEXTS = ["17", "017", "é", "é", "É", "a b", "a+b", "a&b=c", "%41", "A", '"x" OR *', "'; --"]
TEXTS += ["=1+2", "😀", "NEAR(a)", "\\", "x" * 100]
KEYS = ["order", "Order", "a.b", "k=&", "é", "é", "́"]
NAMES = [f"{kind}/{n}" for kind in ("shops", "customers") for n in range(4)] + ["bank", "fees"]
TYPES = ["payment", "hold", "capture", "void", "refund", "group", "open_account", "change_account"]
TYPES += ["define_currency", "close_period"]

# What each operation can be found by, from a relay's tables alone.
TERMS = """
SET search_path = {schema};
CREATE TABLE members AS
  SELECT sequence, transaction_id AS id, status, n - 1 AS place, m, document
  FROM operations,
    jsonb_array_elements(coalesce(document->'operations', jsonb_build_array(document)))
    WITH ORDINALITY x(m, n)
  WHERE type <> 'expiry' AND NOT m ? 'hidden';
CREATE TABLE named AS
  SELECT a.sequence, a.place, a.m ? 'hold' AS ends_hold, b.sequence AS other, b.place AS its_place,
    b.m, b.document
  FROM members a JOIN members b ON b.id = coalesce(a.m->>'hold', a.m->>'payment')
    AND b.place = coalesce((a.m->>'member')::int, b.place)
  WHERE a.status = 'applied' AND b.m->>'type' IN (
    CASE WHEN a.m ? 'hold' THEN 'hold' ELSE 'payment' END, 'capture');
CREATE TABLE texts AS SELECT sequence, unnest(ARRAY[m, document]) AS t FROM (
  SELECT sequence, m, document FROM members UNION ALL SELECT sequence, m, document FROM named
  UNION ALL SELECT a.sequence, b.m, b.document
  FROM named a JOIN named b ON (b.sequence, b.place) = (a.other, a.its_place) AND b.ends_hold) x;
-- A rejected leg also concerns the accounts of its hold or payment, if the ledger had found that.
-- The office's tables have all of these, and a reader finds only the postings that it may see.
CREATE TABLE attempts AS
  WITH RECURSIVE found (sequence, m) AS (
    SELECT sequence, m FROM members JOIN office.operations o USING (sequence)
    WHERE o.status = 'rejected' AND place + (code IN ('hold_unknown', 'payment_unknown'))::int
      <= CASE o.type WHEN 'group' THEN (o.document->>'member')::int ELSE 0 END
    UNION SELECT a.sequence, b.m
    FROM found a JOIN office.members b ON b.id = coalesce(a.m->>'hold', a.m->>'payment')
      AND b.place = coalesce((a.m->>'member')::int, b.place)
    WHERE CASE WHEN a.m ? 'hold' THEN b.m->>'type' = 'hold'
      ELSE b.m->>'type' IN ('payment', 'capture') END)
  SELECT * FROM found WHERE m->>'sender' ~ '^({visible})' OR m->>'receiver' ~ '^({visible})';
CREATE TABLE terms (sequence, name, value) AS
  SELECT sequence, 'reference', t->>'reference' FROM texts
  UNION SELECT sequence, 'metadata.' || key, value FROM texts, jsonb_each_text(t->'metadata')
  UNION SELECT sequence, 'original', coalesce(m->>'hold', m->>'payment') FROM members
  UNION SELECT sequence, 'account', unnest(ARRAY[m->>'sender', m->>'receiver',
    CASE WHEN m->>'type' IN ('open_account', 'change_account', 'check') THEN m->>'account' END])
    FROM members
  UNION SELECT sequence, 'account', unnest(ARRAY[account COLLATE "default", other_account])
    FROM entries
  UNION SELECT sequence, 'account', unnest(ARRAY[m->>'sender', m->>'receiver']) FROM attempts
  UNION SELECT sequence, 'currency', m->>'currency' FROM attempts
  UNION SELECT sequence, 'currency', m->>'currency' FROM members
  UNION SELECT sequence, 'currency', currency FROM entries
  UNION SELECT sequence, 'type', type FROM operations
  UNION SELECT sequence, 'status', status FROM operations;
INSERT INTO terms SELECT DISTINCT sequence, 'prefix', substring(value FROM '^.*/')
  FROM terms WHERE name = 'account';
CREATE INDEX ON terms (sequence, name);
ANALYZE;
"""
SEARCH = """
SELECT ARRAY(
  SELECT transaction_id FROM {0}.operations o
  WHERE type <> 'expiry' AND time >= coalesce((q->>'from')::timestamptz, time)
    AND time < coalesce((q->>'to')::timestamptz, 'infinity') AND NOT EXISTS (
      SELECT FROM jsonb_each_text(q - 'from' - 'to') f WHERE NOT EXISTS (
        SELECT FROM {0}.terms t WHERE (t.sequence, t.name, t.value) = (o.sequence, f.key, f.value)))
  ORDER BY sequence) AS ids
FROM jsonb_array_elements($searches${1}$searches$::jsonb) WITH ORDINALITY x(q, n) ORDER BY n
"""


def pages(http, path="/v1/operations", **query):
    while query.get("cursor", True):
        answer = eventually(
            lambda: (found := http.get(path, params=query)).status_code != 503 and found
        )
        assert answer.status_code == 200, answer.text
        query["cursor"] = answer.json()["next_cursor"]
        yield answer.json()


def ids(http, **query):
    return [one["transaction_id"] for page in pages(http, **query) for one in page["operations"]]


def names(http, **query):
    found = pages(http, "/v1/accounts", **query)
    return [(one["account"], one["currency"]) for page in found for one in page["accounts"]]


def trade(rng, count):
    """Every type, also in groups, rejected and repeated."""
    made, holds, paid = [], [{"hold": "none"}], [{"payment": "none"}]

    def texts():
        pairs = {key: rng.choice([*TEXTS, ""]) for key in rng.sample(KEYS, rng.randrange(3))}
        return {"metadata": pairs} | ({"reference": rng.choice(TEXTS)} if rng.randrange(2) else {})

    def member(id, **place):
        kind = rng.choice(["payment", "hold"] * 3 + ["capture", "refund"] * 2 + ["void", "change"])
        money = payment(*rng.sample(NAMES, 2), "50", currency=rng.choice(["EUR", "JPY"]), type=kind)
        if kind == "change":
            account = {"account": money["sender"], "currency": money["currency"]}
            return {"type": "change_account", **account, "metadata": texts()["metadata"]}
        fields = {
            "capture": rng.choice(holds[-9:]) | {"amount": "9", "final": False},
            "void": rng.choice(holds[-9:]),
            "refund": rng.choice(paid[-9:]),
        }.get(kind, money)
        if kind == "hold":
            holds.append({"hold": id, **place})
        if kind in ("payment", "capture"):
            paid.append({"payment": id, **(place if rng.randrange(3) else {})})
        return {"type": kind, **fields, **texts()}

    for n in range(count):
        id = f"op-{n}"
        if n % 3:
            made.append(member(id) | {"transaction_id": id})
        else:
            members = [member(id, member=place) for place in range(rng.randint(1, 3))]
            made.append(group(*members, transaction_id=id, **texts()))
    others = [
        {"type": "define_currency", "currency": "PTS", "decimals": 0},
        {"type": "close_period", "through": "2020-01-01"},
        payment("bank", "shops/1", type="hold", timeout_seconds=1, reference="17"),
        made[5],
        made[7] | {"reference": "reused"},
    ]
    return every_type("e") + made + others


def searches(rng, count, times, accounts):
    def one():
        filters = [
            ("reference", rng.choice([*TEXTS, "reused"])),
            *(("metadata." + key, rng.choice([*TEXTS, ""])) for key in rng.sample(KEYS, 2)),
            ("original", f"op-{rng.randrange(600)}"), ("account", rng.choice(accounts)),
            ("currency", rng.choice(["EUR", "JPY", "USD", "PTS"])), ("type", rng.choice(TYPES)),
            ("prefix", rng.choice(["shops/", "customers/"])),
            ("status", rng.choice(["applied", "rejected"])),
            ("from", rng.choice(times)), ("to", rng.choice(times)),
        ]  # fmt: skip
        first = rng.choice(filters[:8])
        return dict([first, *rng.sample(filters, rng.choice([0, 0, 1, 2]))])

    return [{}] + [one() for _ in range(count)]


@pytest.mark.slow
def test_a_thousand_searches_equal_those_in_postgresql(guarded, relay, database):
    rng, keys = random.Random(1), guarded(1, "segment.bytes_max=65536")
    cluster = keys.cluster
    rules = {
        "office": ["pay", "accounts", "policy", "read:events", "read:balance", "backup"],
        "shop": ["read:events=shops/1", "read:balance=shops/1"],
        "desk": ["read:events=customers/", "read:balance=customers/", "read:balance=fees"],
    }
    readers = {name: keys.client(name, *own) for name, own in rules.items()}
    operations = trade(rng, 600)
    for first in range(0, len(operations), 50):
        operate(readers["office"], operations[first : first + 50])
    url = "--node", cluster.urls[0]
    for name, key in keys.keys.items():
        relay.once("--to", database.url, f"--schema={name}", *url, SYNCPAY_API_KEY=key)
        visible = "|".join(rule.partition("=")[2] for rule in rules[name])
        database.execute(TERMS.format(schema=name, visible=visible))
    times = [row["time"] for row in database.rows("SELECT time FROM office.operations")]
    hit_count = 0

    def compare(count):
        nonlocal hit_count
        for name, accounts in ("office", NAMES), ("shop", NAMES[1:2]), ("desk", NAMES[4:8]):
            asked = searches(rng, count, times, accounts)
            rows = database.rows(SEARCH.format(name, json.dumps(asked)))
            for query, row in zip(asked, rows, strict=True):
                order, limit = rng.choice(["asc", "desc"]), max(3, len(row["ids"]) // 2)
                found = ids(readers[name], **query, order=order, limit=limit)
                assert found == row["ids"][:: 1 if order == "asc" else -1], (name, query)
                hit_count += bool(found)
                # The command takes no key with a "=".
                if name == "office" and rng.randrange(6) == 0 and "=" not in "".join(query):
                    assert audited(query) == row["ids"], query

    def audited(query):
        words = (
            ("--metadata", f"{name[9:]}={value}") if "." in name else (f"--{name}", value)
            for name, value in ({"from": "2000-01-01"} | query).items()
        )
        command = f"{BIN}/syncpay-audit", "find", cluster.directory / "backup", "--limit=9999"
        lines = map(json.loads, run(*command, *sum(words, ()), "--format=json").splitlines())
        return [line["transaction_id"] for line in lines if "outcome" in line]

    keys.admin("backup", cluster.directory / "backup")
    compare(size(170, quick=60))
    path = cluster.directory / "node0/index/books.sqlite"

    def runs():
        return sorted(path.parent.glob("terms/*.terms"))

    def scatter(*files):
        for file in files:
            data = bytearray(file.read_bytes())
            for page in range(0, len(data) - 4096, 4096):
                data[page + rng.randrange(4096)] ^= 4
            file.write_bytes(data)

    for end, damage in [
        (signal.SIGKILL, lambda: None),
        (signal.SIGKILL, lambda: flip(f"{path}-wal")),
        (signal.SIGTERM, lambda: None),
        (signal.SIGTERM, lambda: runs()[0].unlink()),
        (signal.SIGTERM, lambda: scatter(*runs())),
        (signal.SIGTERM, lambda: scatter(path)),
        (signal.SIGTERM, lambda: os.truncate(path, path.stat().st_size // 2)),
        (signal.SIGKILL, lambda: shutil.rmtree(path.parent)),
    ]:
        cluster.processes[0].send_signal(end)
        cluster.processes[0].wait(60)
        damage()
        cluster.restart()
        compare(size(33, quick=12))
    assert hit_count > size(500, quick=180)
    assert cluster.said().count("it is rebuilt") >= 3


def test_one_search_finds_an_order_as_look_ups_show_it(start):
    cluster = start(3)
    order = {"reference": "Teapot", "metadata": {"order": "17", "zero": "\0"}}
    capture = {"type": "capture", "hold": "h", "amount": "20"}
    operations = [
        payment("ann", "shop", "30", type="hold", transaction_id="h", **order),
        payment("bob", "shop", transaction_id="other", metadata={"order": "18"}),
        group(capture, payment("shop", "fees", "2"), transaction_id="sale"),
        {"type": "refund", "payment": "sale", "member": 0, "amount": "5", "transaction_id": "r"},
        {"type": "refund", "payment": "sale", "member": 0, "amount": "99", "transaction_id": "no"},
        {"type": "refund", "payment": "sale", "transaction_id": "rest"},
    ]
    operate(cluster.http(), operations)
    http = cluster.http(1)
    for query in {"reference": "Teapot"}, {"metadata.order": "17", "metadata.zero": "\0"}:
        assert ids(http, **query) == ["rest", "r", "sale", "h"]
    assert ids(http, original="sale", order="asc") == ["r", "no", "rest"]
    assert ids(http, type="hold,group") == ["sale", "h"]
    [page] = pages(http)
    assert page["operations"] == [
        http.get("/v1/operations/" + one["transaction_id"]).json() for one in operations[::-1]
    ]
    cursor = next(pages(http, reference="Teapot", limit=3))["next_cursor"]
    assert ids(cluster.http(2), reference="Teapot", cursor=cursor) == ["h"]
    for query, code in [
        (f"cursor={cursor}", "cursor_invalid"),
        (f"reference=Teapot&order=asc&cursor={cursor}", "cursor_invalid"),
        ("cursor=sffffffffffffffff-0", "cursor_invalid"),
        ("metadata=1", "parameter_unknown"), ("metadata.%ff=1", "parameter_unknown"),
        ("metadata.=1", "parameter_invalid"), ("metadata.a=1&metadata.a=2", "parameter_repeated"),
        ("&".join(f"metadata.{n}=1" for n in range(17)), "parameter_invalid"),
        ("type=expiry", "parameter_invalid"), ("status=open", "parameter_invalid"),
        ("original=a+b", "parameter_invalid"), ("currency=ZZZ", "currency_unknown"),
    ]:  # fmt: skip
        answer = http.get("/v1/operations?" + query)
        assert (answer.status_code, answer.json()["code"]) == (400, code), query

    words = f"{BIN}/syncpay", "find", "--node", cluster.urls[2], "--metadata=order=17"
    table = [line.split()[1:4] for line in run(*words, "--order=asc", "--limit=2").splitlines()]
    assert table[1:4] == [["h", "hold", "applied"]] + [
        ["sale", kind, "applied"] for kind in ("capture", "payment")
    ]
    run(*words, "--type=wrong", status=64)
    table = [line.split()[4:7] for line in run(*words, "--limit=1").splitlines()]
    assert table[1:3] == [["fees", "shop", "2.00"], ["shop", "ann", "15.00"]]
    cluster.back_up()
    words = f"{BIN}/syncpay-audit", "find", cluster.directory / "backup", "--original=sale"
    assert "outcome: above_refundable" in run(*words, "--status=rejected")
    assert "rest:" in run(*words, "--newest-first", "--limit=1")
    with s.Client(cluster.urls) as client:
        found = client.operations(metadata={"order": "17"}, types=["refund"], order="asc")
        assert [one.transaction_id for one in found] == ["r", "rest"]


def test_a_hidden_text_shows_neither_in_hits_nor_in_a_cursor(guarded):
    keys = guarded()
    office, shop = keys.client("office", "pay"), keys.client("shop", "read:events=shop")
    foreign = payment("a", "b", reference="secret", metadata={"tag": "x"})
    own = payment("a", "shop", metadata={"tag": "x"})
    operate(
        office,
        [
            foreign,
            group(foreign, payment("a", "shop"), transaction_id="mixed", reference="all"),
            {"type": "refund", "payment": "mixed", "transaction_id": "back"},
            own | {"transaction_id": "own"},
        ],
    )
    assert ids(shop, reference="secret") == [] and ids(shop, reference="all") == ["back", "mixed"]
    [page] = pages(shop, limit=1, **{"metadata.tag": "x"})
    assert [one["transaction_id"] for one in page["operations"]] == ["own"]
    assert shop.get("/v1/operations?account=b").status_code == 403
    assert office.get("/v1/operations").status_code == 403
    operate(office, [foreign] * 5000)
    counts = [len(page["operations"]) for page in pages(shop)]
    assert counts == [3]


def test_accounts_are_found_by_their_present_metadata(guarded):
    keys = guarded()
    http, desk = (
        keys.client("all", "accounts", "read:balance"),
        keys.client("d", "read:balance=c/1"),
    )
    present, operations, rng = {}, [], random.Random(1)
    for _ in range(1500):
        key = f"c/{rng.randrange(400)}/Wallet", rng.choice(["EUR", "JPY"])
        pairs = {"tier": rng.choice(["gold", "basic"]), "zone": str(rng.randrange(9))}
        kind = "change_account" if key in present else "open_account"
        operations.append({"type": kind, "account": key[0], "currency": key[1], "metadata": pairs})
        present[key] = pairs
    operate(
        http, [group(*operations[:9]), *operations[9:], operations[0] | {"metadata": {"a": "b"}}]
    )
    for wanted in {"tier": "gold"}, {"tier": "basic", "zone": "3"}, {"a": "b"}:
        query = {"metadata." + key: value for key, value in wanted.items()}
        expected = sorted(key for key, pairs in present.items() if wanted.items() <= pairs.items())
        assert names(http, **query, limit=150) == expected
        assert names(desk, **query, limit=7) == [key for key in expected if key[0][:4] == "c/1/"]
        assert names(http, **query, currency="EUR", containing="7/wAL") == [
            key for key in expected if key[1] == "EUR" and "7/W" in key[0]
        ]
        with s.Client(keys.cluster.urls, key=keys.keys["all"]) as client:
            assert len(list(client.accounts(metadata=wanted))) == len(expected)
    assert names(desk, containing="1/w") == sorted(key for key in present if "/1/" in key[0])
    assert "c/" in keys.admin("accounts", "list", "--metadata=tier=gold", "--containing=wallet")


def test_settings_limit_the_keys_or_turn_the_index_off(start):
    cluster = start(1, "search.metadata_keys=order,shop")
    pairs = {"order": "1", "note": "1"}
    operate(cluster.http(), every_type() + [payment("a", "b", metadata=pairs)] * 700)
    whole, refunds = ids(cluster.http()), ids(cluster.http(), type="refund", account="bank")
    assert len(whole) == 714 and refunds == ["8"]

    def refusal(query):
        answer = cluster.http().get("/v1/" + query).json()
        return answer.get("code") == "not_indexed" and answer["error"]

    assert len(ids(cluster.http(), **{"metadata.order": "1"})) == 701
    assert "search.metadata_keys" in refusal("operations?metadata.note=1")
    assert refusal("accounts?metadata.tier=a")
    cluster.settings = ("search.enabled=false",)
    cluster.restart()
    assert ids(cluster.http()) == whole == ids(cluster.http(), order="asc")[::-1]
    assert ids(cluster.http(), type="refund", account="bank") == refunds
    for query in "reference=top-up", "original=2", "metadata.order=1":
        assert "search.enabled" in refusal("operations?" + query)
    assert cluster.http().get("/v1/trial-balance").is_success
    cluster.settings = ()
    cluster.restart()
    assert len(ids(cluster.http(), **{"metadata.note": "1"})) == 700


def test_the_swift_client_searches(start, tmp_path):
    cluster = start(1)
    operate(cluster.http(), every_type() + [payment("a", "b", metadata={"k=&é": ""})])
    source = f"""
        import SyncpayClient
        let client = try LedgerClient(.init(nodes: ["{cluster.urls[0]}"]))
        for try await one in client.operations(reference: "top-up") {{ print(one.transactionID) }}
        for try await one in client.operations(metadata: ["k=&é": ""]) {{ print(one.type) }}
        let rejected = client.operations(types: ["hold"], isApplied: false)
        for try await one in rejected {{ print(one.code) }}
        for try await one in client.accounts(metadata: ["tier": "a"]) {{ print(one.name) }}
    """
    printed = run(swift_program(source, tmp_path)).split()
    assert printed == ["8", "1", "payment", "insufficient_funds", "ann"]
