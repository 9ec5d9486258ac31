"""Deterministic simulation and linearizability checking for distributed databases.

>>> import anachron as an
>>> an.run("lost-acked-write-on-failover").verdict
'not-linearizable'

`run` simulates a scenario with one seed, and `sweep` with many. `check` checks a history from a file, a data
frame or a `Recorder`. `Lab` starts a real database, runs a workload against it and injects faults.

This package wraps the `anachron` executable, which is installed with it.
"""

from ._check import ANY, Verdict, check
from ._errors import AnachronError, InputError, UncertainValue
from ._lab.lab import Lab, NotLinearizable
from ._lab.servers import Node
from ._plot import Plot
from ._recorder import Operation, Recorder
from ._run import Run, run
from ._sweep import Sweep, sweep

__all__ = [
    "ANY",
    "AnachronError",
    "InputError",
    "Lab",
    "Node",
    "NotLinearizable",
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
