"""The fixtures that pytest finds once this package is installed."""

import asyncio
from collections.abc import Iterator
from typing import Any

import pytest

from .client import AsyncClient, Client
from .testing import Clock, Sandbox, fresh_ledger, sandbox_key


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "syncpay(strict, settings, time, url, key, keep_identity): the test's ledger"
    )


def _options(request: pytest.FixtureRequest) -> dict[str, Any]:
    options: dict[str, Any] = {"settings": {}}
    # From the module's marker to the test's own.
    for marker in reversed(list(request.node.iter_markers("syncpay"))):
        if marker.args:
            raise TypeError("the marker syncpay takes only keywords, such as strict=False")
        settings = options["settings"] | dict(marker.kwargs.get("settings") or {})
        options |= {**marker.kwargs, "settings": settings}
    return options


def _key(request: pytest.FixtureRequest, url: str) -> str | None:
    return _options(request).get("key") or sandbox_key(url)


@pytest.fixture
def syncpay_url(request: pytest.FixtureRequest) -> Iterator[str]:
    """The URL of an empty ledger that only this test has."""
    with fresh_ledger(**_options(request)) as url:
        yield url


@pytest.fixture
def syncpay_client(request: pytest.FixtureRequest, syncpay_url: str) -> Iterator[Client]:
    """A client of that ledger."""
    with Client(syncpay_url, key=_key(request, syncpay_url)) as client:
        yield client


@pytest.fixture
def syncpay_async_client(request: pytest.FixtureRequest, syncpay_url: str) -> Iterator[AsyncClient]:
    """A client of that ledger for asyncio. It works with any plugin that runs async tests."""
    client = AsyncClient(syncpay_url, key=_key(request, syncpay_url))
    yield client
    # asyncio.run would unset the event loop that such a plugin may keep for later tests.
    loop = asyncio.new_event_loop()
    try:
        loop.run_until_complete(client.aclose())
    finally:
        loop.close()


@pytest.fixture
def syncpay_clock(request: pytest.FixtureRequest, syncpay_url: str) -> Clock:
    """The clock of that ledger, which the test can move forward."""
    return Clock(syncpay_url, key=_key(request, syncpay_url))


@pytest.fixture
def syncpay_sandbox(request: pytest.FixtureRequest, syncpay_url: str) -> Sandbox:
    """The clock of that ledger, with its rules and its reset."""
    return Sandbox(syncpay_url, key=_key(request, syncpay_url))
