"""The pytest plugin that provides the `lab` fixture and the `--lab-*` options."""

from __future__ import annotations

import argparse
import platform
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from ._lab.lab import Lab
from ._lab.pytest_child import ResultWriter
from ._lab.pytest_parent import SimulatedRunner


def pytest_addoption(parser: pytest.Parser) -> None:
    """Registers the `--lab-*` options."""
    options = parser.getgroup("anachron")
    options.addoption(
        "--lab-seed",
        type=int,
        default=0,
        help="random seed for faults and workloads and, with --lab-simulate, for all timing",
    )
    options.addoption(
        "--lab-namespaces",
        action="store_true",
        help="run each server in a network namespace (Linux, as root)",
    )
    options.addoption(
        "--lab-simulate",
        action="store_true",
        help="run each test that uses `lab` deterministically, in virtual time (Linux on x86-64)",
    )
    # Marks the child pytest that `--lab-simulate` starts, and names the directory for its results.
    options.addoption("--lab-results", type=Path, help=argparse.SUPPRESS)


def pytest_configure(config: pytest.Config) -> None:
    """Registers the plugin for the parent or the child process of `--lab-simulate`, and validates its options."""
    if directory := config.getoption("--lab-results", default=None):
        config.pluginmanager.register(ResultWriter(config, directory))
    elif config.getoption("--lab-simulate", default=False):
        if (sys.platform, platform.machine()) != ("linux", "x86_64"):
            raise pytest.UsageError(
                "`--lab-simulate` requires Linux on x86-64\nhint: omit it to run the tests in real time"
            )
        if config.getoption("--lab-namespaces"):
            raise pytest.UsageError(
                "`--lab-namespaces` cannot be used with `--lab-simulate`\n"
                "hint: omit `--lab-namespaces`; the lab's proxies inject network faults in the simulator"
            )
        if not 0 <= config.getoption("--lab-seed") < 2**64:
            raise pytest.UsageError("`--lab-simulate` requires a `--lab-seed` from 0 to 2^64 - 1")
        config.pluginmanager.register(SimulatedRunner())


@pytest.fixture
def lab(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Lab]:
    """A `Lab` in the test's `tmp_path`. Its servers are killed when the test ends."""
    seed, namespaces, simulate = (
        request.config.getoption(name, default=0)
        for name in ("--lab-seed", "--lab-namespaces", "--lab-simulate")
    )
    if simulate:
        pytest.fail(
            "`--lab-simulate` cannot simulate a test that requests `lab` with `getfixturevalue`\n"
            "hint: add `lab` to the test's arguments",
            pytrace=False,
        )
    with Lab(tmp_path, seed=seed, namespaces=bool(namespaces)) as lab:
        yield lab
