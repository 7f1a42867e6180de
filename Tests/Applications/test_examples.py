"""The examples of the manual, run outside the checkout as a user would."""

import re
import shutil
import sys

import pytest
from conftest import ENVIRONMENT, ROOT, run, swift_program

PAGE = (ROOT / "Sources/Manual/Clients.md").read_text()
OUTPUT = ["ann has 60.00", "rejected: insufficient_funds", "top-up-1 payment", "order-17 payment"]


def example(language):
    [code] = re.findall(f"```{language}\n(.*?)```", PAGE, re.DOTALL)
    assert code.count("\n") < 40
    return code


@pytest.mark.parametrize("source", ["wheel", pytest.param("git", marks=pytest.mark.slow)])
def test_the_python_package_installs_and_runs_the_example(source, start, tmp_path):
    environment = {k: v for k, v in ENVIRONMENT.items() if k != "PYTHONPATH"}
    copy = tmp_path / "syncpay"
    shutil.copytree(ROOT / "tools/python", copy / "tools/python")
    run(sys.executable, "-m", "venv", tmp_path / "venv")
    pip = [tmp_path / "venv/bin/pip", "--disable-pip-version-check", "--quiet"]
    if source == "wheel":
        run(*pip, "wheel", "--no-deps", "-w", tmp_path, copy / "tools/python", env=environment)
        [target] = tmp_path.glob("syncpay-*.whl")
    else:
        git = ["git", "-C", copy, "-c", "user.name=test", "-c", "user.email=test@example.org"]
        for arguments in ["init"], ["add", "."], ["commit", "-m", "The package"]:
            run(*git, *arguments)
        target = f"git+file://{copy}#subdirectory=tools/python"
    run(*pip, "install", target, env=environment)
    assert list(tmp_path.glob("venv/lib/*/site-packages/syncpay/py.typed"))
    (tmp_path / "wallet.py").write_text(example("python"))
    python = tmp_path / "venv/bin/python"
    output = run(python, "wallet.py", start(1).urls[0], cwd=tmp_path, env=environment)
    assert output.splitlines() == OUTPUT


def test_the_swift_example_needs_only_the_library(start, tmp_path):
    assert run(swift_program(example("swift"), tmp_path), start(1).urls[0]).splitlines() == OUTPUT
