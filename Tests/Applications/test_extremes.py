"""The least and greatest value of every parameter, field and option ends no program with a trap."""

import itertools
import json
import random
import re
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import pytest
from conftest import BIN, ENVIRONMENT, eventually, every_type, operate, run

INTEGERS = [0, 1, -1] + [
    sign * 2**bits + step
    for bits in (16, 31, 32, 55, 63, 64)
    for sign in (1, -1)
    for step in (-1, 0)
]
TIMES = [
    "1677-09-21T00:12:43.145224192Z", "1677-09-21T00:12:43.145224193Z", "1970-01-01T00:00:00Z",
    "2262-04-11T23:47:16.854775806Z", "2262-04-11T23:47:16.854775807Z",
]  # fmt: skip
AMOUNTS = [
    "900000000000000",
    "92233720368547758.07",
    "-92233720368547758.07",
    "9223372036854775807",
    "1e308",
]
KNOWN = {"account": "ann", "hold": "2", "payment": "6", "id": "6", "file": "app.js"}


class Drawing:
    """Values for the schemas of an OpenAPI document."""

    def __init__(self, document, peer):
        self.schemas, self.peer = document["components"]["schemas"], peer
        self.random = random.Random(1)

    def forms(self, schema):
        if "$ref" in schema:
            return self.forms(self.schemas[schema["$ref"].rsplit("/", 1)[1]])
        return [form for one in schema.get("anyOf", []) for form in self.forms(one)] or [schema]

    def ends(self, name, schema):
        """All extreme values of a scalar."""
        found = []
        for form in self.forms(schema):
            if name in ("peer", "client"):
                # A node connects to a member that is added.
                found += [self.peer]
            elif "enum" in form or "boolean" in form["type"]:
                found += form.get("enum", [True, False])
            elif "integer" in form["type"] or name in ("after", "value", "Last-Event-ID"):
                numbers = [form[end] for end in ("minimum", "maximum") if end in form] + INTEGERS
                found += numbers if "integer" in form["type"] else map(str, numbers)
            elif name in ("from", "to", "at", "expires"):
                found += TIMES
            elif name in ("amount", "floor", "ceiling"):
                found += AMOUNTS
            elif "string" in form["type"]:
                longest = form.get("maxLength", 100)
                found += [self.usual(name, form), "!", "~" * longest, "\U0010fffd" * longest]
        return list(dict.fromkeys(found))

    def usual(self, name, schema):
        form = self.forms(schema)[0]
        kind = form["type"]
        if "object" in kind:
            fields = form.get("properties", {})
            return {key: self.usual(key, fields[key]) for key in form.get("required", [])}
        if "array" in kind:
            return [self.usual(name, form["items"])]
        if "integer" in kind:
            return form.get("minimum", 1)
        given = {**KNOWN, "id": "0" * 16, "sender": "bank", "peer": self.peer, "currency": "USD"}
        return given.get(name) or form.get("enum", form.get("examples", ["0" * 64]))[0]

    def bodies(self, name, schema):
        """Values in which one field after the other is extreme."""
        for form in self.forms(schema):
            if "array" in form["type"]:
                items = list(self.bodies(name, form["items"]))
                yield from ([item] for item in items) if name else [items]
                yield from [items[:1] * form["maxItems"]] if name and "maxItems" in form else []
            elif "properties" in form:
                for key, inner in form["properties"].items():
                    usual = self.usual(name, form)
                    yield from ({**usual, key: one} for one in self.bodies(key, inner))
            elif "object" in form["type"]:
                yield {f"{n:x}": "\0" * 63 for n in range(16)}
            else:
                yield from self.ends(name, form)

    def inputs(self, path, parameters):
        """Every pair of extreme values, or of very many pairs a drawn part, beside usual values."""
        ends = {one["name"]: self.ends(one["name"], one["schema"]) for one in parameters}
        usual = {p["name"]: KNOWN.get(p["name"], 0) for p in parameters if p.get("required")}
        if "statement" in path:
            for times in itertools.combinations(TIMES, 2):
                for form in ends["format"]:
                    yield {**usual, "from": times[0], "to": times[1], "format": form}
        if "cursor" in ends:
            ends["cursor"] += [f"s{n:x}-{{mark}}" for n in INTEGERS if n >= 0] + ["USD9a00", "aff"]
        # A poll ends with the first event.
        ends.pop("wait", None)
        singles = [{name: value} for name, values in ends.items() for value in values]
        pairs = [a | b for a, b in itertools.combinations(singles, 2) if a.keys() != b.keys()]
        for chosen in [{}, *singles, *self.random.sample(pairs, min(len(pairs), 150))]:
            yield usual | chosen


def ledger(start):
    cluster = start(1, "payment.amount_max=900000000000000", "segment.bytes_max=65536")
    currency = {"type": "define_currency", "currency": "PTS", "decimals": 4}
    operate(cluster.http(), [currency, *every_type()])
    return cluster


def test_no_request_stops_a_node(start):
    cluster = ledger(start)
    http = cluster.http()
    with socket.socket() as idle:
        idle.bind(("127.0.0.1", 0))
        document = http.get("/openapi.json").json()
        drawing = Drawing(document, f"127.0.0.1:{idle.getsockname()[1]}")
        routes = [(p, m, one) for p, ways in document["paths"].items() for m, one in ways.items()]
        changes = ("/v1/members", "/v1/policy", "/v1/leader", "/v1/cluster/finalize")
        routes.sort(
            key=lambda route: (route[1] != "get" and route[0] in changes, route[1] == "get")
        )
        count = 0
        for path, method, operation in routes:
            parameters = operation.get("parameters", [])
            places = {one["name"]: one["in"] for one in parameters}
            content = operation.get("requestBody", {}).get("content", {})
            schema = content.get("application/json", {}).get("schema")
            usual = {name: KNOWN.get(name, "") for name in re.findall("{(\\w+)}", path)}
            cases = [
                (one, schema and drawing.usual("", schema))
                for one in drawing.inputs(path, parameters)
            ]
            for body in drawing.bodies("", schema) if schema else []:
                cases += [(usual | {"dry_run": True}, body)] * ("dry_run" in places) + [
                    (usual, body)
                ]
            first = http.get(path.format(**usual) + "?limit=1").text if "cursor" in places else ""
            mark = re.search(r'"next_cursor":"s\w+-(\w+)', first)
            for values, body in cases:
                texts = {
                    name: (json.dumps(v) if isinstance(v, bool) else str(v)).replace(
                        "{mark}", mark[1] if mark else "0"
                    )
                    for name, v in values.items()
                }
                answer = http.request(
                    method, path.format(**{name: quote(text) for name, text in texts.items()}),
                    params={k: v for k, v in texts.items() if places[k] == "query"},
                    headers={k: quote(v) for k, v in texts.items() if places[k] == "header"},
                    json=body,
                )  # fmt: skip
                assert answer.status_code != 500, (method, path, values, body, answer.text)
                count += 1
    assert count > 3000 and http.get("/livez").is_success


def commands(program):
    """The words of each command, with its arguments."""
    waiting = [([], json.loads(run(f"{BIN}/{program}", "--experimental-dump-help"))["command"])]
    while waiting:
        words, command = waiting.pop()
        inner = [one for one in command.get("subcommands", []) if one["commandName"] != "help"]
        waiting += [([*words, one["commandName"]], one) for one in inner]
        if not inner:
            yield words, command.get("arguments", [])


@pytest.mark.slow
def test_no_option_ends_a_command_with_a_trap(start, tmp_path):
    cluster = ledger(start)
    data = f"{cluster.directory}/node0"
    eventually(lambda: cluster.http().get("/v1/checkpoint").is_success)
    usual = {
        **KNOWN, "original": "2", "sender": "bank", "receiver": "ann", "amount": "1",
        "currency": "PTS", "decimals": "4", "principal": "p", "directory": data,
        "directories": data, "from": TIMES[0], "to": TIMES[3], "key": "accounts.open",
    }  # fmt: skip
    numbers = [0, -1, 255, 2**16 - 1, 2**32 - 1, 2**63 - 1, -(2**63), 2**64 - 1]
    numbers += ["1e308", "inf", "nan", "9223372036854775807s", "106751d", AMOUNTS[1]]
    # These run until they are stopped, start nodes, or connect to what an option names.
    endless = {"demo", "cluster", "relay", "witness", "members", "archive", "upgrade", "restore"}
    endless |= {"sandbox"}
    addresses = {"node", "cluster", "proxy"}
    lines, seen = [], set()
    for program in "syncpay", "syncpay-audit":
        for words, arguments in commands(program):
            named = {
                one.get("preferredName", {}).get("name", one.get("valueName")): one
                for one in arguments
                if one["kind"] != "flag"
            }
            given = {
                name: one.get("allValues", [usual.get(one["valueName"], usual.get(name, "1"))])[0]
                for name, one in named.items()
                if not one["isOptional"] or one["kind"] == "positional"
            }
            if words == ["pay"]:
                given = {"from": "bank", "to": "ann", "amount": "1"}
            if program == "syncpay" and "node" in named:
                given["node"] = cluster.urls[0]
            for name, one in named.items():
                is_address = program == "syncpay" and name in addresses
                if endless & set(words) or is_address or "allValues" in one:
                    continue
                is_time = name in ("from", "to", "at", "moment")
                if not is_time and (name, one.get("abstract")) in seen:
                    continue
                seen.add((name, one.get("abstract")))
                changes = [
                    {name: value} for value in (TIMES + numbers[5:7] if is_time else numbers)
                ]
                for form in named.get("format", {}).get("allValues", []) if name == "to" else []:
                    changes += [{name: time, "format": form} for time in (TIMES[1], TIMES[4])]
                for texts in (given | change for change in changes):
                    options = [
                        f"--{k}={v}" for k, v in texts.items() if named[k]["kind"] == "option"
                    ]
                    rest = [str(v) for k, v in texts.items() if named[k]["kind"] != "option"]
                    lines.append([f"{BIN}/{program}", *words, *options, "--", *rest])

    def status(line):
        return subprocess.run(
            line, check=False, cwd=tmp_path, env=ENVIRONMENT | {"SWIFT_BACKTRACE": "enable=no"},
            stdin=subprocess.DEVNULL, capture_output=True, timeout=120,
        ).returncode  # fmt: skip

    with ThreadPoolExecutor(3) as threads:
        statuses = list(threads.map(status, lines))
    assert not [line for line, status in zip(lines, statuses, strict=True) if status < 0]
    assert statuses.count(0) > 200 and cluster.http().get("/livez").is_success
