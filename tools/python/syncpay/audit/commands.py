"""The entry points, which say what to install if an extra of the package is missing."""

import importlib
import sys


def _run(extra: str) -> int:
    try:
        module = importlib.import_module(f"{__package__}.{extra}")
    except ModuleNotFoundError as error:
        print(
            f"syncpay-{extra} needs {error.name}: pip install 'syncpay[{extra}]'", file=sys.stderr
        )
        return 2
    return int(module.main())


def parquet() -> int:
    return _run("parquet")


def spark() -> int:
    return _run("spark")
