"""Selects the command-line options that `pytest --lab-simulate` passes to the pytest on the simulated host.

Options that select tests, distribute them or write reports apply only to the parent.
"""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Container, Iterable, Iterator

import pytest

# The options that affect how a test is loaded, how it runs or how its failure is described.
FORWARDED_OPTIONS = (
    *("-p", "-c", "--config-file", "-o", "--override-ini", "--rootdir", "--confcutdir", "--import-mode"),
    *("-W", "--pythonwarnings", "--assert", "--log-level", "--tb"),
)
FORWARDED_FLAGS = (
    *("--disable-plugin-autoload", "--runxfail", "-l", "--showlocals", "--full-trace"),
    *("--setup-only", "--setup-plan"),
)
# pytest's short options that take no value, and can therefore start a group such as `-vl`.
SHORT_FLAGS = ("-l", "-q", "-s", "-v", "-x")


class _OptionRecorder:
    """Stands in for `pytest.Parser` and its groups, to find the options that a hook adds."""

    def __init__(self) -> None:
        self.max_values: dict[str, int] = {}

    def addoption(self, *names: str, action: object = "store", nargs: object = None, **_: object) -> None:
        if isinstance(nargs, int):
            count = nargs
        elif nargs in ("+", "*"):
            count = sys.maxsize
        else:
            count = int(nargs == "?" or action in ("store", "append", "extend"))
        self.max_values.update(dict.fromkeys(names, count))

    def getgroup(self, *_: object, **__: object) -> _OptionRecorder:
        return self

    def addini(self, *_: object, **__: object) -> None:
        """Ignores a setting, since the child reads the same configuration file."""


def forwarded_options(config: pytest.Config) -> list[str]:
    """Returns the arguments for the forwarded options and for those that a `conftest.py` defines."""
    max_values = {
        **dict.fromkeys(FORWARDED_OPTIONS, 1),
        **dict.fromkeys(FORWARDED_FLAGS, 0),
        **_conftest_options(config),
    }
    arguments = [
        *config.getini("addopts"),
        *shlex.split(os.environ.get("PYTEST_ADDOPTS", "")),
        *map(str, config.invocation_params.args),
    ]
    paths = list(config.getoption("file_or_dir"))
    flags = {*SHORT_FLAGS, *(name for name, count in max_values.items() if count == 0)}
    selected, is_forwarded, remaining_values = [], False, 0
    for argument in _split_short_flags(arguments, flags):
        is_option = argument.startswith("--") or (argument.startswith("-") and argument[1:2].isalpha())
        # argparse accepts a value that starts with a dash if it contains a space.
        if is_option and not (remaining_values and " " in argument.partition("=")[0]):
            name = argument.partition("=")[0] if argument.startswith("--") else argument[:2]
            is_forwarded = name in max_values
            remaining_values = max_values.get(name, 0) if argument == name else 0
        elif remaining_values:
            remaining_values -= 1
        elif argument in paths:
            is_forwarded = False
        if is_forwarded:
            selected.append(argument)
    return selected


def _split_short_flags(arguments: Iterable[str], flags: Container[str]) -> Iterator[str]:
    """Expands groups of short options: `-vlWerror` becomes `-v`, `-l` and `-Werror`."""
    for argument in arguments:
        rest = argument
        while len(rest) > 2 and rest[:2] in flags:
            yield rest[:2]
            rest = "-" + rest[2:]
        yield rest


def _conftest_options(config: pytest.Config) -> dict[str, int]:
    """Maps each option that a `conftest.py` defines to the largest number of values that it takes."""
    recorder = _OptionRecorder()
    arguments = {"parser": recorder, "pluginmanager": config.pluginmanager}
    for hook in config.hook.pytest_addoption.get_hookimpls():
        if hook.plugin_name.endswith("conftest.py"):
            hook.function(*(arguments[name] for name in hook.argnames))
    return recorder.max_values
