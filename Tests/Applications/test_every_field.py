"""Each field of the API reaches every output and every client.

The lists of fields come from the node's OpenAPI document. So these tests fail for a new field until
`OPERATIONS` sends it, and until every output has it or `LEFT_OUT` names it.
"""

import csv
import inspect
import io
import json
import re
import sqlite3
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path

import pytest
import syncpay
from conftest import BIN, ROOT, Cluster, eventually, operate, run, swift_program
from test_released import client_names

SWIFT_SOURCES = "Sources/Client/SyncpayClient/*.swift"
DAY = "2024-03-05"
TEXTS = {"reference": "text", "metadata": {"end_to_end_id": "e", "payment_information_id": "p"}}
DATED = TEXTS | {"value_date": DAY}
ANN = {"account": "ann", "currency": "EUR"}
TRANSFER = {"sender": "ann", "receiver": "shop", "currency": "EUR"}
TERMS = ANN | {"floor": "0.00", "ceiling": "900.00", "metadata": {"tier": "a"}}
TERMS |= {"spending_limit": {"amount": "800.00", "per": "week"}}
LIMITS = {"balance_min": "0.00", "balance_max": "900.00"}
LIMITS |= {"available_min": "0.00", "available_max": "900.00"}
HOLD = {"type": "hold", "amount": "9.00", "balancing": "sender", "timeout_seconds": 900}
HOLD |= TRANSFER | TEXTS
PAYMENT = {"type": "payment", "amount": "3.00"} | TRANSFER | TEXTS
CHECK = {"type": "check", "entry_count": 1} | ANN | LIMITS
SEVERAL = {"spending_limits": [{"amount": "800.00", "per": "week", "restore_released": True}]}
SEVERAL["spending_limits"] += [{"amount": "990.00", "per": "year"}]
REST = {"amount": "rest", "amount_max": "1.00"}
SHARING = [PAYMENT | REST, HOLD | REST, {"type": "capture", "hold": "hold", "final": False} | REST]
SHARING += [{"type": "refund", "payment": "balancing"} | REST]
OPERATIONS = {
    "open": {"type": "open_account"} | TERMS,
    "card": {"type": "open_account", "account": "card", "currency": "EUR"} | SEVERAL,
    "change": {"type": "change_account", "state": "open", "expected_version": 1} | TERMS,
    "define": {"type": "define_currency", "currency": "PTS", "decimals": 1},
    "pay": PAYMENT | {"sender": "bank", "receiver": "ann", "amount": "90.00", "force": True}
    | DATED,
    "group": {"type": "group", "operations": [CHECK, HOLD, HOLD, PAYMENT]} | DATED,
    "hold": HOLD,
    "advice": PAYMENT | {"type": "hold", "force": True},
    "note": {"type": "annotate", "operation": "hold", "metadata": {"case": "7"}},
    "balancing": PAYMENT | {"balancing": "sender"},
    "adjust": {"type": "adjust_hold", "hold": "group", "member": 1, "amount": "8.00"}
    | {"timeout_seconds": 600, "expected_amount": "9.00", "force": True} | TEXTS,
    "capture": {"type": "capture", "hold": "group", "member": 1, "amount": "2.00"}
    | {"final": False, "force": True} | DATED,
    "void": {"type": "void", "hold": "group", "member": 2} | TEXTS,
    "refund": {"type": "refund", "payment": "group", "member": 3, "amount": "1.00", "force": True}
    | DATED,
    "share": {"type": "group", "total": "4.00", "operations": SHARING},
    "limits": {"type": "change_account"} | ANN | SEVERAL,
    "lift": {"type": "change_account", "state": "frozen", "lift": True} | ANN | {"account": "card"},
    "close": {"type": "close_period", "through": "2020-01-31", "unchanged_since": 0},
}  # fmt: skip

SUMS = {"available", "received", "sent", "held_amount"}
BANK = {"end_to_end_id", "payment_information_id"}
OF_BOOKS = {"earliest", "latest", "date"} | BANK
OF_STATEMENTS = SUMS | {"member", "payment_information_id"}
OF_EXPORTS = SUMS | BANK | {"member", "original_reference"}
# The fields of entries that an output leaves out on purpose.
LEFT_OUT = {
    "response": OF_BOOKS | {"original_reference", "held_amount"},
    "postgres": OF_BOOKS | {"original_reference", "held_amount"},
    "list": OF_BOOKS,
    "statement": OF_STATEMENTS,
    "statement.csv": OF_STATEMENTS | {"end_to_end_id"},
    "export": OF_EXPORTS,
    "parquet": SUMS | BANK | {"original_reference", "date"},
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("cluster"), 1, [], None)
    made.start(0)
    try:
        eventually(lambda: made.is_ready(made.urls[0]))
        for id, one in OPERATIONS.items():
            if id == "close":
                one["unchanged_since"] = made.ask("/status").json()["last_sequence"]
            [answer] = operate(made.http(), [one | {"transaction_id": id}])
            assert answer["code"] == "applied", answer
        made.back_up()
        yield made
    finally:
        made.kill(0)


@pytest.fixture(scope="module")
def schemas(cluster):
    return cluster.ask("/openapi.json").json()["components"]["schemas"]


def request_fields(schemas):
    """The fields of each type of operation."""
    found = {}
    for name, schema in schemas.items():
        if re.fullmatch(r"\w+(Item|Member)", name) and "type" in schema.get("properties", {}):
            [type] = schema["properties"]["type"]["enum"]
            names = set(schema["properties"]) - {"type", "transaction_id"}
            found[type] = found.get(type, set()) | names
    return found


def entry_fields(schemas):
    """The fields of an entry in a list, in a statement, and of a movement."""
    lists = [("Statement", "entries"), ("MovementPage", "movements")]
    others = [schemas[page]["properties"][name]["items"] for page, name in lists]
    return [set(one["properties"]) for one in [schemas["Entry"], *others]]


def plain(value):
    """A value of any output as text. Times differ in their precision, so only presence counts."""
    if value in (None, "") or value is False:
        return None
    if isinstance(value, list | tuple):
        return [plain(one) for one in value]
    if isinstance(value, syncpay.SpendingLimit):
        value = vars(value)
    if isinstance(value, dict) and "per" in value:
        return [plain(value.get(name)) for name in ("amount", "per", "restore_released")]
    text = str(value).lower()
    if re.match(r"\d{4}-\d\d-\d\d[t ]\d|\d{19}$", text):
        return "time"
    return f"{Decimal(text):.2f}" if re.fullmatch(r"-?\d+(\.\d+)?", text) else text


PERIOD = "currency=EUR&from=2020-01-01&to=2200-01-01&dates=time"


@pytest.fixture(scope="module")
def entries(cluster, schemas):
    """Ann's entries by their numbers, with all that the API says about them."""
    found = {}
    pages = [
        cluster.ask("/v1/accounts/ann/statement?" + PERIOD.replace("=time", "=value")).json()[
            "entries"
        ],
        cluster.ask("/v1/movements?account=ann&currency=EUR").json()["movements"],
        cluster.ask(f"/v1/accounts/ann/statement?{PERIOD}").json()["entries"],
        cluster.ask("/v1/accounts/ann/entries?currency=EUR").json()["entries"],
    ]
    for entry in (entry for page in pages for entry in page):
        found.setdefault(entry["number"], {}).update({k: plain(v) for k, v in entry.items()})
    used = {name for entry in found.values() for name, value in entry.items() if value}
    # A single node proves no interval, but these two must at least be there as null.
    assert used | {"earliest", "latest"} == set.union(*entry_fields(schemas))
    return found


def compare(rows, entries, left_out, name):
    """Ann's rows have every field of her entries, with its value."""
    rows = [row for row in rows if row.get("account", "ann") == "ann"]
    assert sorted(int(row["number"]) for row in rows) == sorted(entries), name
    for row in rows:
        for field, value in entries[int(row["number"])].items():
            # Only a statement by dates and the exports have the day.
            if field not in left_out and (field != "date" or row.get("date")):
                assert plain(row.get(field)) == value, f"{name}: {field} of {row}"


def test_the_operations_use_every_field_and_every_read_repeats_it(cluster, schemas):
    sent = [*OPERATIONS.values(), CHECK, *SHARING]
    for type, names in request_fields(schemas).items():
        assert names == {name for one in sent if one["type"] == type for name in one} - {"type"}

    def repeats(asked, given):
        legs = zip(asked.get("operations", []), given.get("operations", []), strict=True)
        if asked.get("amount") == "rest":
            asked = asked | {"amount": "1.00", "rest": True}
        same = all(given.get(k) == v for k, v in asked.items() if k != "operations")
        return same and all(repeats(*pair) for pair in legs)

    retried = [one | {"transaction_id": id} for id, one in OPERATIONS.items()]
    node = f"--node={cluster.urls[0]}"
    reads = {
        "retry": operate(cluster.http(), retried),
        "look-up": [cluster.ask(f"/v1/operations/{id}").json() for id in OPERATIONS],
        "search": cluster.ask("/v1/operations?order=asc").json()["operations"],
        "feed": cluster.ask("/v1/events?after=0").json()["events"],
        "show": [
            json.loads(run(f"{BIN}/syncpay", "show", id, node, "--format=json"))
            for id in OPERATIONS
        ],
    }
    for name, answers in reads.items():
        for asked, given in zip(retried, answers, strict=True):
            assert repeats(asked, given), f"{name}: {given}"
            assert set(given) - {"holds", "followed_by", "followed_by_complete"} <= set(
                schemas["Operation"]["properties"]
            )


def test_every_output_has_every_field_of_an_entry(cluster, entries, database, relay, tmp_path):
    def check(kind, name, rows):
        compare(rows, entries, LEFT_OUT[kind], name)

    def table(text):
        return list(csv.DictReader(io.StringIO(text)))

    def of_operations(operations):
        return [entry for one in operations for entry in one["entries"]]

    check("response", "feed", of_operations(cluster.ask("/v1/events?after=0").json()["events"]))
    check("response", "search", of_operations(cluster.ask("/v1/operations").json()["operations"]))
    node, backup = f"--node={cluster.urls[0]}", cluster.directory / "backup"
    path = f"/v1/accounts/ann/statement?{PERIOD}&format=csv"
    check("statement.csv", "node", table(cluster.ask(path).text))
    words = ["--account=ann", "--currency=EUR", "--dates=time"]
    words += ["--from=2020-01-01", "--to=2200-01-01"]
    for name, command in {
        "syncpay": [f"{BIN}/syncpay", "statement", node, *words, "--as"],
        "audit": [f"{BIN}/syncpay-audit", "statement", backup, *words, "--format"],
    }.items():
        check("statement", name, json.loads(run(*command, "json").splitlines()[0])["entries"])
        lines = [line for line in run(*command, "csv").splitlines() if line.count(",") > 14]
        check("statement.csv", name, table("\n".join(lines)))

    for form in "csv", "ndjson", "sqlite":
        export = "export", backup, f"--to={form}", f"--output={form}", "--all-columns"
        run(f"{BIN}/syncpay-audit", *export, cwd=tmp_path)
    check("export", "csv", table((tmp_path / "csv").read_text()))
    check("export", "ndjson", list(map(json.loads, (tmp_path / "ndjson").read_text().splitlines())))
    connection = sqlite3.connect(tmp_path / "sqlite")
    connection.row_factory = sqlite3.Row
    check("export", "sqlite", list(map(dict, connection.execute("SELECT * FROM entries"))))
    connection.close()

    relay.once(node, "--to", database.url)
    check("postgres", "postgres", database.rows("SELECT * FROM syncpay.entries"))
    # The table of an earlier release gets the column, with the values of its earlier rows.
    database.execute("ALTER TABLE syncpay.entries DROP force")
    relay.once(node, "--to", database.url)
    check("postgres", "completed", database.rows("SELECT * FROM syncpay.entries"))
    # So do the rows that an earlier release writes after a rollback.
    database.execute(
        "UPDATE syncpay.entries SET force = false;"
        " UPDATE syncpay.position SET details = details - 'columns'"
    )
    relay.once(node, "--to", database.url)
    check("postgres", "rolled back", database.rows("SELECT * FROM syncpay.entries"))
    database.execute("ALTER TABLE syncpay.entries ALTER force TYPE text")
    assert "was not created by the relay" in relay.once(node, "--to", database.url)

    check("parquet", "parquet", parquet_rows(cluster, "entries", tmp_path))


def parquet_rows(cluster, table, directory):
    script = f"""if True:
        import json, pyarrow.parquet
        from syncpay.audit.parquet import export
        export("{cluster.directory / "backup"}", "out", "{BIN}/syncpay-audit", [])
        print(json.dumps(pyarrow.parquet.read_table("out/{table}").to_pylist(), default=str))"""
    return json.loads(run(ROOT / ".build/segments/bin/python", "-c", script, cwd=directory))


def test_every_output_has_every_field_of_an_account(cluster, schemas, tmp_path):
    account = cluster.ask("/v1/accounts/ann?currency=EUR").json()
    # Only an account without a floor can have the field opened.
    assert set(account) == set(schemas["Account"]["properties"]) - {"opened"}
    assert all(plain(value) for name, value in account.items() if name != "held_in"), account
    node = f"--node={cluster.urls[0]}"
    show = f"{BIN}/syncpay", "accounts", "show", "ann", "--currency=EUR", node
    listed = run(f"{BIN}/syncpay", "accounts", "list", "--account=ann", node, "--format=json")
    with syncpay.Client(cluster.urls) as client:
        read = client.account("ann", "EUR")
    rows = parquet_rows(cluster, "accounts", tmp_path)
    row = max((one for one in rows if one["account"] == "ann"), key=lambda one: one["sequence"])
    row["spending_limits"] = json.loads(row["spending_limits"])
    first = {"amount": row["spending_limit"], "per": row["spending_period"]}
    outputs = {
        "list": cluster.ask("/v1/accounts?account=ann").json()["accounts"][0],
        "accounts show": json.loads(run(*show, "--format=json")),
        "accounts list": json.loads(listed),
        "python": {name: getattr(read, name) for name in account},
        "parquet": row
        | {"entry_count": row["entries"], "spending_limit": first | {"restore_released": True}},
    }
    # A segment has only the metadata that it has set itself.
    left_out = {"parquet": {"available", "metadata"}}
    for output, given in outputs.items():
        for name in account.keys() - left_out.get(output, set()):
            assert plain(given.get(name)) == plain(account[name]), f"{output}: {name}"
    shown = run(*show)
    assert all(name in shown for name in account.keys() - {"account", "spending_limit"}), shown
    for fields in (
        {name.removeprefix("Account.") for name in client_names("typescript")},
        set(re.findall(r'json:"(\w+)', "".join(map(Path.read_text, ROOT.glob("tools/go/*.go"))))),
        set(re.findall(r'"(\w+)"', "".join(map(Path.read_text, ROOT.glob(SWIFT_SOURCES))))),
    ):
        assert set(account) <= fields


def test_every_output_of_an_operation_has_its_annotations(cluster):
    node, backup = f"--node={cluster.urls[0]}", cluster.directory / "backup"
    for said in (
        cluster.ask("/v1/operations/hold").text,
        cluster.ask("/v1/operations?type=hold").text,
        *(
            run(f"{BIN}/syncpay", *words, node, "--format=json")
            for words in (["show", "hold"], ["find", "--type=hold"])
        ),
        run(f"{BIN}/syncpay", "show", "hold", node),
        run(f"{BIN}/syncpay-audit", "explain", backup, "--id=hold"),
    ):
        assert re.search(r"case\W+7", said), said
    with syncpay.Client(cluster.urls) as client:
        assert client.operation("hold").annotations == {"case": "7"}


def test_the_python_client_has_every_field(cluster, schemas, entries):
    for type, names in request_fields(schemas).items():
        # The method with_value_date gives any operation its date, and a group takes `members`.
        taken = {"value_date", "operations", *inspect.signature(getattr(syncpay, type)).parameters}
        assert names <= taken, type

    def attributes(values, names):
        return [{name: getattr(one, name) for name in names} for one in values]

    listed, in_statement, of_movement = entry_fields(schemas)
    with syncpay.Client(cluster.urls) as client:
        found = client.entries("ann", "EUR")
        compare(attributes(found, listed), entries, LEFT_OUT["list"], "entries")
        period = datetime.fromisoformat("2020-01-01T00Z"), datetime.fromisoformat("2200-01-01T00Z")
        lines = client.statement("ann", *period, "EUR").lines
        compare(attributes(lines, in_statement), entries, LEFT_OUT["statement"], "statement")
        first = attributes(client.movements("ann", currency="EUR").movements, of_movement)[0]
        assert (first["force"], first["date"]) == (True, date.fromisoformat(DAY))
        for id, asked in OPERATIONS.items():
            event = client.operation(id)
            for name in asked.keys() - {"operations"}:
                assert plain(getattr(event, name)) == plain(asked[name]), name


GO = """package main

import (
	"context"
	"encoding/json"
	"os"

	s "syncpay.local/syncpay"
)

func main() {
	client, _ := s.NewClient(s.Config{Nodes: os.Args[1:2]})
	out := json.NewEncoder(os.Stdout)
	for _, id := range os.Args[2:] {
		event, _ := client.Operation(context.Background(), id)
		out.Encode(event)
	}
}
"""


def test_the_go_client_has_every_field(cluster, schemas, entries, tmp_path):
    sources = "".join(path.read_text() for path in ROOT.glob("tools/go/[ro]*.go"))
    for type, names in request_fields(schemas).items():
        assert all(f'"{name}' in sources for name in names), type
    (tmp_path / "main.go").write_text(GO)
    module = ROOT / "Tests/Applications/drivers/go"
    output = run("go", "run", tmp_path / "main.go", cluster.urls[0], *OPERATIONS, cwd=module)
    events = list(map(json.loads, output.splitlines()))
    for asked, given in zip(OPERATIONS.values(), events, strict=True):
        assert all(given[name] == asked[name] for name in asked.keys() - {"operations"}), given
    rows = [entry for event in events for entry in event["entries"]]
    compare(rows, entries, LEFT_OUT["response"], "Go")
    tags = re.findall(r'json:"(\w+)', (ROOT / "tools/go/tables.go").read_text())
    assert set.union(*entry_fields(schemas)) - set(tags) <= set(syncpay.Sums.__annotations__)


def test_the_types_of_the_typescript_client_have_every_field(schemas):
    declared = set(client_names("typescript"))
    types = dict(zip(["Entry", "StatementLine", "Movement"], entry_fields(schemas), strict=True))
    types["LedgerEvent"] = schemas["Operation"]["properties"]
    for type, names in types.items():
        assert {f"{type}.{name}" for name in names} <= declared
    source = (ROOT / "tools/typescript/src/operations.ts").read_text()
    for type, names in request_fields(schemas).items():
        assert all(re.search(rf"\b{name}\b", source) for name in names), type


def test_the_swift_client_has_every_field(cluster, schemas, entries, tmp_path):
    source = (ROOT / "Sources/Client/SyncpayClient/LedgerOperation.swift").read_text()
    source += (ROOT / "Sources/Client/SyncpayClient/LedgerClient+Dates.swift").read_text()
    for type, names in request_fields(schemas).items():
        assert all(f'"{name}"' in source for name in names), type

    def member(name):
        words = re.sub(r"_(id$|.)", lambda found: found[1].upper(), name)
        is_sum = name in syncpay.Sums.__annotations__
        return "isForced" if name == "force" else "sums." * is_sum + words

    names = sorted(entry_fields(schemas)[0])
    program = f"""
        import SyncpayClient
        func text(_ value: (some Any)?) -> String {{ value.map {{ "\\($0)" }} ?? "" }}
        try await LedgerClient.with(.init(nodes: ["{cluster.urls[0]}"])) {{ client in
          for try await one in client.entries(of: "ann", currency: "EUR") {{
            let cells: [String] = [{", ".join(f"text(one.{member(name)})" for name in names)}]
            print(cells.joined(separator: ","))
          }}
        }}"""
    output = run(swift_program(program, tmp_path)).replace("false", "")
    compare(list(csv.DictReader(io.StringIO(output), names)), entries, LEFT_OUT["list"], "Swift")
