"""Finds `syncpayd`, `syncpay` and `syncpay-audit`."""

import contextlib
import importlib.metadata
import os
import shutil


def find_program(name: str) -> str:
    """The path of a program: that of the wheel syncpay-programs, or else the one in PATH.

    The wheel's is found also if its environment is not activated. Raises FileNotFoundError.
    """
    with contextlib.suppress(importlib.metadata.PackageNotFoundError):
        for file in importlib.metadata.files("syncpay-programs") or []:
            path = os.path.abspath(str(file.locate()))
            if file.name == name and os.access(path, os.X_OK):
                return path
    if found := shutil.which(name):
        return os.path.abspath(found)
    raise FileNotFoundError(
        f"{name} was not found: install the wheel syncpay-programs, or run tools/install.sh of"
        " syncpay. Tests can instead use a sandbox in a container: set SYNCPAY_SANDBOX_URL."
    )
