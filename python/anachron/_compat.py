"""Support for the deprecated names of keyword arguments.

These aliases of keywords, methods and attributes work, but type checkers reject the keywords:

| Alias | Current name |
|---|---|
| `story=`, `weaken=`, `measure=`, `refused=` | `scenario=`, `inject_bug=`, `metric=`, `failed=` |
| `folder=`, `.folder`, `.core`, `node.runs` | `directory=`, `.directory`, `.counterexample`, `node.running` |
| `lab.cut`, `lab.does`, `lab.lose`, `lab.end` | `lab.partition`, `lab.custom`, `lab.drop_packets`, `lab.close` |
| `fault.lasts`, `fault.begin` | `fault.duration`, `fault.inject` |
| `lasts=`, `off=`, `by=` | `duration=`, `peers=`, `delay=` |
| `share=`, `number=`, `make=` | `probability=`, `count=`, `factory=` |
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import ParamSpec, TypeVar

P = ParamSpec("P")
R = TypeVar("R")

RENAMED = {
    "by": "delay",
    "folder": "directory",
    "lasts": "duration",
    "make": "factory",
    "measure": "metric",
    "number": "count",
    "off": "peers",
    "refused": "failed",
    "share": "probability",
    "story": "scenario",
    "weaken": "inject_bug",
}
"""Maps each deprecated name to its replacement."""


def keyword_aliases(*names: str) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """Makes a function also accept the deprecated aliases of the parameters in `names`."""
    aliases = {old: new for old, new in RENAMED.items() if new in names}

    def decorate(function: Callable[P, R]) -> Callable[P, R]:
        @wraps(function)
        def wrapper(*args: P.args, **kwargs: P.kwargs) -> R:
            __tracebackhide__ = True  # Hide this frame in pytest's tracebacks.
            for old in aliases.keys() & kwargs.keys():
                new = aliases[old]
                if new in kwargs:
                    raise TypeError(f"{function.__qualname__}() got both `{new}` and its alias `{old}`")
                kwargs[new] = kwargs.pop(old)
            return function(*args, **kwargs)

        return wrapper

    return decorate
