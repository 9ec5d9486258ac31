"""Deterministic simulation and linearizability checking for distributed databases.

>>> import anachron as an
>>> an.run("lost-acked-write-on-failover").verdict
'not-linearizable'

`run` simulates a scenario with one seed, and `sweep` with many. `check` checks a history from a file, a data
frame or a `Recorder`. `Lab` starts a real database, runs a workload against it and injects faults.

This package wraps the `anachron` executable, which is installed with it.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ._check import ANY, Verdict, check
    from ._errors import AnachronError, InputError, UncertainValue
    from ._lab.lab import Lab, NotLinearizable
    from ._lab.servers import Node
    from ._model import Model, ModelOperation
    from ._notices import Notice
    from ._plot import Plot
    from ._recorder import Operation, Recorder
    from ._run import Run, run
    from ._sweep import Sweep, sweep

__all__ = [
    "ANY",
    "AnachronError",
    "InputError",
    "Lab",
    "Model",
    "ModelOperation",
    "Node",
    "NotLinearizable",
    "Notice",
    "Operation",
    "Plot",
    "Recorder",
    "Run",
    "Sweep",
    "UncertainValue",
    "Verdict",
    "check",
    "run",
    "sweep",
]

_EXPORTS = {
    "._check": ("ANY", "Verdict", "check"),
    "._errors": ("AnachronError", "InputError", "UncertainValue"),
    "._lab.lab": ("Lab", "NotLinearizable"),
    "._lab.servers": ("Node",),
    "._model": ("Model", "ModelOperation"),
    "._notices": ("Notice",),
    "._plot": ("Plot",),
    "._recorder": ("Operation", "Recorder"),
    "._run": ("Run", "run"),
    "._sweep": ("Sweep", "sweep"),
}
"""The names that each module exports. Modules are imported on first use to keep startup fast, because a client
process in a simulation starts once per seed and needs few of them."""

if not TYPE_CHECKING:  # A type checker would otherwise accept any attribute.

    def __getattr__(name: str) -> object:
        for module, names in _EXPORTS.items():
            if name in names:
                globals()[name] = value = getattr(import_module(module, __name__), name)
                return value
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})
