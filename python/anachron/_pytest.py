"""The pytest plugin that provides the `lab` fixture."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from ._lab.lab import Lab


def pytest_addoption(parser: pytest.Parser) -> None:
    """Registers the `--lab-*` options."""
    options = parser.getgroup("anachron")
    options.addoption("--lab-seed", type=int, default=0, help="random seed for faults and workloads")
    options.addoption(
        "--lab-namespaces",
        action="store_true",
        help="run each server in a network namespace (Linux, as root)",
    )


@pytest.fixture
def lab(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Lab]:
    """A `Lab` in the test's `tmp_path`. Its servers are killed when the test ends."""
    seed, namespaces = (
        request.config.getoption(name, default=0) for name in ("--lab-seed", "--lab-namespaces")
    )
    with Lab(tmp_path, seed=seed, namespaces=bool(namespaces)) as lab:
        yield lab
