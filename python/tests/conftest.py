"""Shared fixtures. Tests run `ANACHRON_PROGRAM`, which defaults to the debug build."""

import os
from pathlib import Path

import pytest

from anachron._pytest import lab

__all__ = ["lab"]

ROOT = Path(__file__).parents[2]

os.environ.setdefault("ANACHRON_PROGRAM", str(ROOT / "target/debug/anachron"))
# Dask workers and the notebook kernel also import the package.
os.environ["PYTHONPATH"] = str(ROOT / "python")


@pytest.fixture(scope="session")
def root() -> Path:
    """The root directory of the repository."""
    return ROOT
