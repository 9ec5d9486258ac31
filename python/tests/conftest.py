"""Shared fixtures. Tests run `ANACHRON_PROGRAM`, which defaults to the debug build."""

import os
from pathlib import Path

import pytest

from anachron import _pytest as plugin

ROOT = Path(__file__).parents[2]

os.environ.setdefault("ANACHRON_PROGRAM", str(ROOT / "target/ci/anachron"))
# Dask workers and the notebook kernel also import the package.
os.environ["PYTHONPATH"] = str(ROOT / "python")


def pytest_addoption(pluginmanager: pytest.PytestPluginManager) -> None:
    """Loads the package's plugin, which pytest does only if the package is installed."""
    if not pluginmanager.is_registered(plugin):
        pluginmanager.register(plugin)


@pytest.fixture(scope="session")
def root() -> Path:
    """The root directory of the repository."""
    return ROOT
