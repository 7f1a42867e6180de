"""What any release stored opens, and what the last one offered stays: see data/tests/released."""

import datetime
import importlib
import inspect
import json
import os
import re
import shutil
import tarfile
import tempfile
from pathlib import Path
from urllib.parse import quote

import pytest
from conftest import BIN, ROOT, run
from gone_names import unmentioned
from stores import Bucket

RELEASED = ROOT / "data/tests/released"


def signature(name, function):
    """A line for each parameter. One without a default has a second line, which no call may add."""
    for place, one in enumerate(inspect.signature(function).parameters.values()):
        position = "" if one.kind in (one.KEYWORD_ONLY, one.VAR_KEYWORD) else f" at {place}"
        yield f"{name}({one.name}){position}"
        is_needed = one.default is one.empty and one.kind not in (
            one.VAR_POSITIONAL,
            one.VAR_KEYWORD,
        )
        yield f"{name}({one.name}) " + ("is needed" if is_needed else "is optional")


def python_names():
    package = importlib.import_module("syncpay")
    for name in package.__all__:
        value = getattr(package, name)
        yield name
        if not inspect.isclass(value):
            yield from signature(name, value) if callable(value) else ()
            continue
        yield from (f"{name} is a {base.__name__}" for base in value.__mro__[1:])
        yield from (f"{name}.{field}" for field in getattr(value, "__annotations__", {}))
        for member, inner in inspect.getmembers(value):
            is_function = inspect.isfunction(inner) or inspect.ismethod(inner)
            if not member.startswith("_") or is_function and member in ("__init__", "__enter__"):
                yield f"{name}.{member}"
                yield from signature(f"{name}.{member}", inner) if is_function else ()


def client_names(language):
    drivers = ROOT / "Tests/Applications/drivers"
    if language == "go":
        return run("go", "run", "./names", ROOT / "tools/go", cwd=drivers / "go").splitlines()
    if language == "typescript":
        compiler = Path(shutil.which("tsc")).resolve().parents[1]
        index = ROOT / "tools/typescript/src/index.ts"
        return run("node", drivers / "names.mjs", compiler, index).splitlines()
    return [line for line in python_names() if "._" not in line or ".__" in line]


def broken_names(old, new):
    """The names that are gone, and the arguments that a call of the release does not give."""
    gone = {line for line in old - new if not line.endswith(" is needed")}
    needed = {line for line in new - old if line.endswith(" is needed")}
    return gone | {line for line in needed if line.split("(")[0] in old}


@pytest.mark.parametrize("language", ["python", "typescript", "go"])
def test_the_public_names_of_a_client_stay(language):
    """tools/releasing/add_release.sh sets SYNCPAY_WRITE_RELEASE."""
    offered = set(client_names(language))
    if path := os.environ.get("SYNCPAY_WRITE_RELEASE"):
        Path(f"{path}.{language}-api").write_text("".join(f"{line}\n" for line in sorted(offered)))
    [file] = RELEASED.glob(f"*.{language}-api")
    old = set(file.read_text().splitlines())
    assert any("Client" in line for line in old)
    assert not unmentioned(broken_names(old, offered))


def test_a_lost_name_needs_a_mention_with_its_owner():
    gone = ["flag syncpay pay --fast", "flag syncpay hold --fast", "Old: struct Old", "Old.id is x"]
    gone += ["Op.void(_:member:): static func void()", "setting time.fast", "metric syncpay_slow"]
    page = "`syncpay pay` has no `--fast`.\n`Old` is gone, and syncpay_slow.\n`hold`, `Op.void`"
    assert unmentioned(gone, page) == [gone[1], gone[6], gone[5]]


def test_a_lost_name_and_a_new_required_argument_are_found():
    old = {"pay", "pay(0) is needed", "Hold"}
    assert not broken_names(old, {"pay", "pay(0) is optional", "Hold", "new", "new(0) is needed"})
    assert broken_names(old, {"pay", "pay(0) is needed", "pay(0).fee is needed"}) == {
        "Hold",
        "pay(0).fee is needed",
    }


def described(value, path=""):
    """The facts of an OpenAPI document by their paths. Alternatives and list items share one."""
    if isinstance(value, dict):
        for key, inner in value.items():
            is_field = path.endswith("/properties")
            if is_field or key not in ("description", "summary", "examples", "info"):
                yield from described(inner, path if key == "anyOf" else f"{path}/{key}")
    elif isinstance(value, list):
        for inner in value:
            name = inner.get("name") if isinstance(inner, dict) else None
            yield from described(inner, f"{path}/{name}" if name else path)
    else:
        yield path, value


def breaks(old, new):
    """What a client of the document `old` cannot rely on in `new`."""
    before, after = set(described(old)), set(described(new))
    found = set()
    for path, value in before - after:
        later = [other for place, other in after if place == path]
        limit = path.rsplit("/", 1)[-1][:3]
        is_wider = limit in ("max", "min") and all(
            other > value if limit == "max" else other < value for other in later
        )
        if not is_wider:
            found.add(f"{path} was {value}")
    requests, waiting = set(), [v for p, v in before if "/requestBody/" in p and p.endswith("$ref")]
    while waiting:
        if (name := waiting.pop()[1:]) not in requests:
            requests.add(name)
            waiting += [v for p, v in before if p.startswith(name + "/") and p.endswith("$ref")]
    routes = {p.removesuffix("operationId") for p, _ in before if p.endswith("/operationId")}
    for path, value in after - before:
        is_field = path.removesuffix("/required") in requests
        is_parameter = any(path.startswith(route + "parameters/") for route in routes)
        if path.endswith("/required") and (is_field or is_parameter and value):
            found.add(f"{path} is new: {value}")
    return found


def test_the_openapi_document_loses_nothing_that_upgrading_does_not_mention(start):
    [file] = RELEASED.glob("*-openapi.json")
    old, new = json.loads(file.read_text()), start(1).http().get("/openapi.json").json()
    found = breaks(old, new)
    # Upgrading names a schema and its field, or a route and its parameter.
    keywords = r"/(properties|parameters|schema|items|type|pattern|enum|required|m(ax|in)\w+)\b"
    names = [re.sub(keywords, "", re.sub(" is new: |/required was ", "/", one)) for one in found]
    names = [re.sub(r"/(get|post|patch)\b|(?<=\w)(Request|Item|Member)\b", "", n) for n in names]
    assert not unmentioned(re.sub(r"(?<=[a-z])(?=[A-Z])", "_", name).lower() for name in names)
    schemas = new["components"]["schemas"]
    del schemas["Entry"]["properties"]["member"]
    schemas["HoldRequest"]["required"].append("reference")
    schemas["GroupRequest"]["properties"]["operations"]["maxItems"] = 63
    assert len(breaks(old, new) - found) == 3


def is_past(moment):
    return moment and datetime.datetime.fromisoformat(moment) <= datetime.datetime.now(datetime.UTC)


def keeps(old, new):
    """Answers may gain fields, and their sentences may change."""
    if isinstance(old, dict) and is_past(old.get("resets")):
        # A spending limit has begun a new period since the recording.
        lasting = {key: value for key, value in old.items() if key not in ("spent", "resets")}
        return keeps(lasting, new) and float(new["spent"]) == 0 and new["resets"] > old["resets"]
    if isinstance(old, dict):
        return isinstance(new, dict) and all(
            key in new and (key == "error" or keeps(value, new[key])) for key, value in old.items()
        )
    if isinstance(old, list):
        return isinstance(new, list) and len(old) == len(new) and all(map(keeps, old, new))
    return old == new


def read(http, path):
    """The answer of a route; of a list, the items of all its pages."""
    page = http.get(path).json()
    if "next_cursor" not in page:
        return page
    items = next(value for value in page.values() if isinstance(value, list))
    rest = (
        page["next_cursor"] and f"{path.split('&cursor=')[0]}&cursor={quote(page['next_cursor'])}"
    )
    return items + (read(http, rest) if rest else [])


def unpack_operations(commit, directory):
    with tarfile.open(RELEASED / f"{commit}-operations.tar.gz") as archive:
        archive.extractall(directory)


@pytest.mark.parametrize("commit", ["484cbf6a", "d4bd6a75", "9c4771c7", "ca59430c", "b36240ce"])
@pytest.mark.parametrize(
    "removed", [[], pytest.param(["snapshots", "ids", "results", "index"], marks=pytest.mark.slow)]
)
def test_stored_operations_keep_their_answers_and_digests(commit, removed, start, tmp_path):
    unpack_operations(commit, tmp_path)
    expected = json.loads((tmp_path / "expected.json").read_text())
    data = (tmp_path / "n1").rename(tmp_path / "node0")
    for folder in data.iterdir():
        if folder.name in removed:
            shutil.rmtree(folder)

    def audit(*words, status=0):
        run(f"{BIN}/syncpay-audit", *words, "--policy", tmp_path / "trusted.txt", status=status)

    for receipt in (tmp_path / "receipts").iterdir():
        audit("verify-receipt", receipt, status=10 if receipt.name.endswith("rejected") else 0)
    audit("verify", tmp_path / "backup")
    audit("verify", data)
    settings = "segment.bytes_max=65536", "ledger.payments_in_memory=1000"
    http = start(1, "cluster.name=operations", *settings, directory=tmp_path).http()
    # The release's derived files are used as they are.
    said = (tmp_path / "node0.log").read_text()
    assert removed or not any(word in said for word in ("snapshot=none", "skipped", "missing"))
    assert len(expected["answers"]) > 2400
    expected["answers"].get("/v1/periods", {}).pop("today", None)  # The day of the recording.
    for path, old in expected["answers"].items():
        assert keeps(old, read(http, path)), path
    said = (tmp_path / "node0.log").read_text()
    assert "corrupted" not in said
    # Only the index has another format, and it is rebuilt once.
    if commit == "b36240ce" and not removed:
        assert said.count("is rebuilt") == said.count("the index is of another release") == 1
    answers = http.post("/v1/operations", json=expected["sent"]).json()
    for sent, answer in zip(expected["sent"], answers, strict=True):
        old = expected["answers"][f"/v1/operations/{sent['transaction_id']}"]
        assert answer["duplicate"] and keeps(
            {k: old[k] for k in ("code", "event", "entries")}, answer
        )


@pytest.mark.parametrize("commit", ["484cbf6a", "d4bd6a75", "9c4771c7", "ca59430c", "b36240ce"])
def test_the_snapshot_of_a_release_serves_as_a_saved_state(commit, start, tmp_path):
    unpack_operations(commit, tmp_path)
    (tmp_path / "n1").rename(tmp_path / "node0")
    cluster = start(1, "cluster.name=operations", directory=tmp_path)

    def command(program, *words):
        return run(f"{BIN}/{program}", *words, "--with-state", cwd=tmp_path)

    command("syncpay", "backup", "backup", "--incremental", f"--node={cluster.urls[0]}")
    words = "restore", "backup", "--data=restored", "--number=1", "--policy=trusted.txt"
    assert "from the saved state" in command("syncpay", *words)
    for directory in "backup", "restored":
        assert "equals a replay" in command("syncpay-audit", "verify", directory)


@pytest.mark.parametrize("commit", ["9c4771c7", "ca59430c", "b36240ce"])
def test_the_saved_state_of_a_release_restores(commit, tmp_path):
    unpack_operations(commit, tmp_path)
    words = "restore", "backup", "--data=restored", "--number=1", "--policy=trusted.txt"
    assert "from the saved state" in run(f"{BIN}/syncpay", *words, "--with-state", cwd=tmp_path)
    words = "verify", "restored", "--with-state"
    assert "equals a replay" in run(f"{BIN}/syncpay-audit", *words, cwd=tmp_path)


@pytest.mark.parametrize("commit", ["d4bd6a75", "9c4771c7", "ca59430c", "b36240ce"])
def test_the_bucket_of_a_release_verifies_and_restores(commit, store, tmp_path):
    unpack_operations(commit, tmp_path)
    bucket, objects = Bucket(store, prefix="ledger"), tmp_path / "bucket"
    for path in filter(Path.is_file, objects.rglob("*")):
        bucket[str(path.relative_to(objects))] = path.read_bytes()

    def command(program, *words):
        return run(f"{BIN}/{program}", *words, cwd=tmp_path, env=store.variables())

    def balances(directory):
        report = command("syncpay-audit", "ledger", directory, "--format=json")
        return json.JSONDecoder().raw_decode(report)[0]["accounts"]

    policy = "--policy=trusted.txt"
    command("syncpay-audit", "verify", bucket.url, policy)
    command("syncpay", "restore", bucket.url, "--data=restored", "--number=1", policy)
    assert balances("restored") == balances("n1") != []


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")
def test_an_upgrade_says_when_it_cannot_keep_the_group():
    with tempfile.TemporaryDirectory() as directory:
        run("tar", "-C", directory, "-xf", ROOT / "data/tests/released/c65e216.tar.gz")
        program = shutil.copy(f"{BIN}/syncpay", directory)
        run("chown", "-R", "65534:65533", directory)
        owner = {"user": 65534, "group": 65534, "extra_groups": []}
        node = next(Path(directory).rglob("hardstate")).parent
        assert "belonged to group 65533" in run(program, "upgrade", node, **owner)


@pytest.mark.parametrize(
    "file, line",
    [
        ("tools/python/pyproject.toml", 'version = "{}"'),
        ("tools/typescript/package.json", '  "version": "{}",'),
        ("configs/helm/syncpay/Chart.yaml", 'appVersion: "{}"'),
    ],
)
def test_a_package_has_the_version_of_the_programs(file, line):
    version = run(f"{BIN}/syncpay", "--version").split()[1]
    assert line.format(version) in (ROOT / file).read_text().splitlines()


def test_the_manual_names_the_image_of_this_version():
    version = run(f"{BIN}/syncpay", "--version").split()[1]
    text = "".join(page.read_text() for page in (ROOT / "Sources/Manual/Guides").glob("*.md"))
    assert set(re.findall(r"syncpay(?::|-image-)(\d[\d.]*)", text)) == {version}
    assert all(f" syncpay:{version}" in line for line in re.findall(r"(?m)^docker run .*", text))
