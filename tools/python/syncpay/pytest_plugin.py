"""The fixtures that pytest finds once this package is installed."""

from collections.abc import Iterator
from typing import Any

import pytest

from .client import Client
from .testing import Clock, fresh_ledger


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "syncpay(strict, settings, time, url): the test's ledger")


@pytest.fixture
def syncpay_url(request: pytest.FixtureRequest) -> Iterator[str]:
    """The URL of an empty ledger that only this test has."""
    options: dict[str, Any] = {"settings": {}}
    # From the module's marker to the test's own.
    for marker in reversed(list(request.node.iter_markers("syncpay"))):
        if marker.args:
            raise TypeError("the marker syncpay takes only keywords, such as strict=True")
        settings = options["settings"] | dict(marker.kwargs.get("settings") or {})
        options |= {**marker.kwargs, "settings": settings}
    with fresh_ledger(**options) as url:
        yield url


@pytest.fixture
def syncpay_client(syncpay_url: str) -> Iterator[Client]:
    """A client of that ledger."""
    with Client(syncpay_url) as client:
        yield client


@pytest.fixture
def syncpay_clock(syncpay_url: str) -> Clock:
    """The clock of that ledger, which the test can move forward."""
    return Clock(syncpay_url)
