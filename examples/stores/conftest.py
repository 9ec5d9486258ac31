"""Provides the `lab` fixture and the `--lab-*` options. Not needed if `anachron` is installed with pip."""

import pytest

from anachron import _pytest as plugin


def pytest_addoption(pluginmanager: pytest.PytestPluginManager) -> None:
    if not pluginmanager.is_registered(plugin):
        pluginmanager.register(plugin)
