"""The scripts that run the slow checks, plant bugs and write the notices."""

import json
import shutil

import plant_bugs
import pytest
from conftest import BIN, ENVIRONMENT, ROOT, run


def script(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/bash\n{text}\n")
    path.chmod(0o755)


def test_slow_checks_share_one_build_and_continue_after_a_failure(tmp_path):
    script(
        tmp_path / "tools/building/setup.sh", f"cd {tmp_path}; build_kind() {{ echo BUILD $1; }}"
    )
    script(tmp_path / "tools/checks/test_clients.sh", "echo with $SYNCPAY_BIN")
    # Only the first of the group's two commands fails.
    script(tmp_path / ".build/release/syncpay-sim", '[ "$1" = clocks ] || exit 7')
    slow = "env", "-u", "SYNCPAY_BIN", shutil.copy(ROOT / "tools/test_slow.sh", tmp_path / "tools")
    output = run(*slow, "worlds", "clients", status=1)
    rows = [line.strip("| ").split(" | ") for line in output.splitlines()[-2:]]
    assert [(row[0], row[3]) for row in rows] == [
        ("worlds", "failed with status 7; see .build/slow/worlds.log"),
        ("clients", "passed"),
    ]
    assert output.count("BUILD release") == 1
    assert (tmp_path / ".build/slow/clients.log").read_text() == f"with {tmp_path}/.build/release\n"
    assert "BUILD release" in run(*slow, "clients")


@pytest.mark.parametrize("group", ["", "nothing", "upgrade applications"])
def test_an_unknown_group_of_slow_checks_is_refused(group):
    assert "default: all" in run(ROOT / "tools/test_slow.sh", group, status=64)


@pytest.mark.parametrize(
    ("event", "suffix", "status"),
    [("push", "", 0), ("push", "-rc1", 1), ("push", "1", 1), ("workflow_dispatch", "x", 0)],
)
def test_a_release_needs_a_tag_with_exactly_the_programs_version(event, suffix, status, tmp_path):
    workflow = (ROOT / ".github/workflows/release.yml").read_text()
    step = workflow.split("- id: version\n        run: |\n")[1].split("\n  slow:")[0]
    version, output = run(f"{BIN}/syncpayd", "--version").split()[1], tmp_path / "output"
    given = {"EVENT_NAME": event, "REF_NAME": f"v{version}{suffix}", "OUTPUT": str(output)}
    variables = ENVIRONMENT | {f"GITHUB_{name}": value for name, value in given.items()}
    run("bash", "-ec", step, cwd=ROOT, env=variables, status=status)
    assert output.read_text() == f"number={version}\n"


def test_a_skip_without_an_allowed_reason_fails_in_ci(tmp_path):
    (tmp_path / "test_skips.py").write_text(
        "import pytest\n"
        "def test_allowed(): pytest.skip('only root can act as another user')\n"
        "@pytest.mark.skip(reason='no tool')\n"
        "def test_other(): pass\n"
    )
    words = "pytest", "-p", "Applications.conftest", "-p", "no:cacheprovider", tmp_path
    path = f"{ROOT}/Tests:{ROOT}/tools/checks"
    given = ENVIRONMENT | {"SYNCPAY_BIN": BIN, "PYTHONPATH": path}
    assert "2 skipped" in run(*words, env=given | {"CI": ""})
    said = run(*words, env=given | {"CI": "true"}, status=1)
    assert "1 skipped, 1 error" in said and "not allowed with CI=true" in said


def test_the_notices_have_the_version_and_the_licence_of_each_dependency():
    notices = run(ROOT / "tools/releasing/notices.sh")
    pins = json.loads((ROOT / "Package.resolved").read_text())["pins"]
    assert pins and "\nSwift version " in notices and "\nLZ4 1." in notices
    for pin in pins:
        state = pin["state"]
        assert f"\n{pin['location']} {state['version']} {state['revision']}\n" in notices
        assert f"\n== {pin['identity']}/" in notices.lower()


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("if a < b {", {"if a >= b {", "if a <= b {"}),
        ("guard a, b.c(d, e) else { return }", {
            "guard true, b.c(d, e) else { return }", "guard a, true else { return }"}),
        ("guard let a, b else { return }", {"guard let a, true else { return }"}),
        ("return (a || b(c)) && d", {"return (a || false) && d", "return (a || b(c)) && true"}),
        ("let next = last + 1", {"let next = last + 0"}),
        ('func f() -> Set<Int> { g("a < b") }  // c == d', set()),
        ("precondition(a < b)", set()),
    ],
)  # fmt: skip
def test_bugs_are_planted_only_in_the_logic(line, expected):
    assert {changed for _, changed in plant_bugs.changes(line)} == expected


def test_a_seed_draws_the_same_bugs_of_every_kind_in_each_area():
    for area in plant_bugs.AREAS.values():
        drawn = plant_bugs.draw(area, 1)[:5]
        assert drawn == plant_bugs.draw(area, 1)[:5] != plant_bugs.draw(area, 2)[:5]
        assert len({bug.kind for bug in drawn}) == 3
