"""The fixtures that pytest finds once this package is installed."""

from collections.abc import Iterator

import pytest

from .client import Client
from .testing import fresh_ledger


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "syncpay(strict, settings): how the test's ledger is set up")


@pytest.fixture
def syncpay_url(request: pytest.FixtureRequest) -> Iterator[str]:
    """The URL of an empty ledger that only this test has."""
    marker = request.node.get_closest_marker("syncpay")
    with fresh_ledger(**(marker.kwargs if marker else {})) as url:
        yield url


@pytest.fixture
def syncpay_client(syncpay_url: str) -> Iterator[Client]:
    """A client of that ledger."""
    with Client(syncpay_url) as client:
        yield client
