"""The audit's real outputs satisfy their JSON Schemas, and have no field that those lack."""

import json
import subprocess

from conftest import BIN, ROOT, eventually, every_type, operate, payment
from jsonschema import Draft202012Validator
from referencing import Registry, Resource

PATHS = {path.stem: path for path in (ROOT / "data/schemas").glob("*.json")}
OPENAPI = json.loads((ROOT / "data/openapi.json").read_text())["components"]["schemas"]


def closed(name):
    """The published schemas allow further fields, because later releases add some."""

    def close(one):
        return one | {"additionalProperties": False} if "properties" in one else one

    schema = json.loads(PATHS[name].read_text(), object_hook=close)
    Draft202012Validator.check_schema(schema)
    if name in ("timeline", "find"):
        request = dict.fromkeys(OPENAPI["Operation"]["properties"], True)
        schema["properties"] = request | schema["properties"]
    return Resource.from_contents(schema)


def test_every_report_satisfies_its_schema(start, tmp_path):
    cluster = start(1, "segment.bytes_max=65536")
    dated = payment("bank", "ann", value_date="2020-01-01", transaction_id="dated")
    operate(cluster.http(), [dated, {"type": "close_period", "through": "2020-01-02"}])
    (tmp_path / "receipt").write_text(cluster.ask("/v1/receipts/dated").text)
    old = cluster.ask("/v1/checkpoint").text
    (tmp_path / "old").write_text(old)
    operate(cluster.http(), [*every_type(), payment("bank", "ann", type="hold")])
    eventually(lambda: cluster.ask("/v1/checkpoint").text != old)
    (tmp_path / "proof").write_text(cluster.ask(f"/v1/consistency?from={old.split()[1]}").text)
    (tmp_path / "policy").write_text(cluster.ask("/v1/trust-policy").text)
    cluster.back_up()
    log, nodes = [cluster.directory / "backup"], sorted(ROOT.glob("data/tests/cluster/node*"))
    period = "--account=ann --from=2019-01-01 --to=2100-01-01"
    registry = Registry().with_resources((f"{name}.json", closed(name)) for name in PATHS)
    validated, errors = {"common"}, set()
    for line, inputs in [
        ("ledger", log), ("ledger --at=2100-01-01", log), ("ledger --account=ann", log),
        ("replay", log), ("verify", log), ("verify", nodes), ("skew", nodes),
        ("skew --effects=raw --what-if=node2=1s --profile=rts25", [ROOT / "data/skewed"]),
        ("timeline --all --provenance", log), ("timeline --journals --certain", nodes),
        ("find --account=ann", log), ("find --status=applied", log),
        ("measurements --provenance", nodes[:1]), ("archive", [nodes[0], "archive"]),
        ("trial-balance --depth=1", log), ("trial-balance --through=2020-01-02", log),
        (f"statement {period}", log), (f"statement {period} --dates=value", log),
        ("verify-receipt receipt --policy=policy", []),
        ("diff", [*log, *log]), ("explain --id=order-ann", [ROOT / "data/skewed"]),
        ("consistency old proof --policy=policy", []),
    ]:  # fmt: skip
        command = [f"{BIN}/syncpay-audit", *line.split(), *inputs, "--format=json"]
        done = subprocess.run(command, check=False, capture_output=True, text=True, cwd=tmp_path)
        assert done.returncode == 0, (line, done.stderr)
        report = "ledger-account" if line.startswith("ledger --account") else command[1]
        for name, text in (report, done.stdout), (f"{report}-summary", done.stderr):
            validator = Draft202012Validator({"$ref": f"{name}.json"}, registry=registry)
            for row in [row for row in text.splitlines() if row.startswith("{")][:300]:
                validated.add(name)
                found = validator.iter_errors(json.loads(row))
                errors |= {f"{name} {error.json_path}: {error.message[-150:]}" for error in found}
    assert not errors, "\n".join(sorted(errors))
    assert validated == set(PATHS)
