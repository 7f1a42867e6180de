"""Everything that a tenant can read is the same with and without another tenant's activity."""

import json
import random
import re

import pytest
from conftest import ROOT, eventually, group, operate, payment

# The values of these fields are sequence numbers, times or hashes.
POSITIONS = re.compile(
    r"sequence|time|stamp|hash|digest|position|^next$|watermark|^ledger$|^(at|made|expires|clock|hlc)$"
    r"|index|_key$|directory|^(client|peer|signature|fingerprint|opened_at|position_ids_after)$"
)
# Their responses are signed texts with the size of the log's tree.
EVIDENCE = ("receipt", "checkpoint", "consistency", "trust-policy", "succession")


def activity(chance, tenant, currencies, count):
    """Operations of every kind between a tenant's accounts and the bank."""
    names = [tenant, f"{tenant}/till", f"{tenant}/a/b"]
    for name in names:
        for currency in currencies:
            texts = {"metadata": {"tier": "gold"}, "transaction_id": f"open-{name}-{currency}"}
            yield {"type": "open_account", "account": name, "currency": currency, **texts}
    for number in range(count):
        own = {"transaction_id": f"{tenant}-{number}"}
        earlier = f"{tenant}-{chance.randrange(number + 1)}"
        texts = {"currency": chance.choice(currencies), "reference": chance.choice(["x", tenant])}
        texts["metadata"] = {"order": chance.choice(["1", tenant])}
        one, other = chance.sample(names, 2)
        yield own | chance.choice([
            payment("bank", one, "5", **texts), payment("bank", one, "5", **texts),
            payment(one, other, "2", **texts), payment(one, "bank", "1", type="hold", **texts),
            group(payment("bank", one, **texts), payment(one, other, **texts)),
            {"type": "capture", "hold": earlier}, {"type": "refund", "payment": earlier},
        ])  # fmt: skip


def requests(own, other):
    accounts = own, f"{own}/till", other, f"{other}/till", own + "/til"
    ids = [f"{tenant}-{number}" for tenant in (own, other) for number in range(8)]
    queries = {
        "prefix": ["", "t/", own, f"{own}/", f"{other}/"], "pattern": ["t/*", "*/*/till"],
        "account": accounts, "currency": ["EUR", "CHF"], "containing": ["till"],
        "reference": ["x", own, other], "original": ids, "type": ["payment", "hold", "group"],
        "status": ["applied", "rejected"], "includes": ["payment"], "order": ["asc"],
        "metadata.KEY": ["gold", "1", other], "state": ["open"], "depth": ["2"],
        "nearest": ["true"], "limit": ["2"], "amount": ["5&currency=EUR", "5&currency=CHF"],
    }  # fmt: skip
    for path, methods in json.loads((ROOT / "data/openapi.json").read_text())["paths"].items():
        if "get" not in methods or any(
            word in path for word in (*EVIDENCE, "console", "docs", "api")
        ):
            continue
        names = [one["name"] for one in methods["get"]["parameters"] if one.get("in") == "query"]
        pairs = [f"{name}={value}" for name in names for value in queries.get(name, [])]
        pairs = [pair.replace("KEY", "tier" if "gold" in pair else "order") for pair in pairs]
        needed = "from=2020-01-01&through=2200-01-01&" * ("movements" in path)
        needed += "from=2020-01-01&to=2200-01-01&" * ("statement" in path)
        for name in accounts if "{account}" in path else ids if "{" in path else [""]:
            for pair in ["", *pairs]:
                currency = "currency=EUR&" * ("{account}" in path and "currency" not in pair)
                yield re.sub("{.*}", name.replace("/", "%2F"), path) + f"?{needed}{currency}{pair}"


def without_positions(value):
    if isinstance(value, list):
        return list(map(without_positions, value))
    if not isinstance(value, dict):
        return value
    return {
        key: bool(one) if key == "next_cursor" else without_positions(one)
        for key, one in value.items()
        if not POSITIONS.search(key)
    }


def view(world, seed, own, other, other_count):
    office = world.client("office", "accounts", "pay", "read:events")
    tenant = world.client("tenant", f"read:balance={own}", f"read:events={own}", f"pay={own}")
    bank = {"type": "open_account", "account": "bank", "floor": "unlimited"}
    operate(office, [bank | {"currency": code, "transaction_id": code} for code in ("EUR", "CHF")])
    ours = list(activity(random.Random(seed), own, ["EUR"], 60))
    theirs = list(activity(random.Random(-seed), other, ["EUR", "CHF"], other_count))
    for part in range(3):
        operate(office, ours[part * 21 : part * 21 + 21])
        if other_count:
            operate(office, theirs[part * 4002 : part * 4002 + 4002])
    eventually(lambda: office.get("/v1/operations?limit=1").is_success)
    found = {}
    for target in requests(own, other):
        answer = tenant.get(target)
        found[target] = answer.status_code, without_positions(answer.json())
    return found


@pytest.mark.parametrize(("seed", "own", "other"), [(1, "t/1", "t/10"), (2, "t/1", "t/1-2")])
def test_a_tenant_reads_the_same_with_and_without_another(guarded, seed, own, other):
    world = guarded(lenient=False)
    alone = view(world, seed, own, other, 0)
    world.cluster.kill(0)
    together = view(guarded(lenient=False), seed, own, other, 12_000)
    assert sum(status == 200 for status, _ in alone.values()) > 120
    assert len(alone["/v1/accounts?"][1]["accounts"]) == 3
    for target, answer in alone.items():
        assert answer == together[target], target
