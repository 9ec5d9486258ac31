"""Simulates one run of a scenario and checks its history."""

from __future__ import annotations

import json
import os
import tempfile
from collections.abc import Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import _coverage, _executable, _frames, _parameters
from ._display import Renderable
from ._notices import Notice, read_notices
from ._temporary import PackedFile

if TYPE_CHECKING:
    import pandas as pd
    from typing_extensions import Unpack

OPERATION_COLUMNS = ["client", "key", "f", "arg", "ret", "call", "return", "outcome"]


def run(
    scenario: str | os.PathLike[str] | Mapping[str, object] | None = None,
    *,
    seed: int | None = None,
    variant: str | None = None,
    set: Mapping[str, object] | None = None,
    inject_bug: str | Sequence[str] = (),
    chaos: bool | int = False,
    program: _parameters.Program | None = None,
    options: Sequence[str] = (),
    **flags: Unpack[_parameters.Flags],
) -> Run:
    """Runs a scenario, given as a name from the catalogue, a file, or a dict with a file's fields.

    `flags` are those of the command line, such as `strategy="raft"`, `nodes=5` or `loss=0.05`. They modify the
    scenario, or build one if there is none.

    `set` overrides scenario fields, for example `{"cluster.network.latency": "5ms"}`. `inject_bug` names one
    or more bugs to inject into the strategy. `options` are extra arguments for `anachron run`.

    With `chaos`, the seed draws everything that the scenario and `set` do not name.

    `program` is a node program to run as the strategy, such as `"./node"` or `["python3", "raft.py"]`.
    """
    arguments = ["run", *_parameters.experiment_arguments(scenario, flags, program)]
    if seed is not None:
        arguments += ["--seed", str(seed)]
    if variant is not None:
        arguments += ["--variant", variant]
    arguments += _parameters.set_arguments(set)
    for name in [inject_bug] if isinstance(inject_bug, str) else inject_bug:
        arguments += ["--weaken", name]
    arguments += _parameters.chaos_arguments(chaos)
    return Run([*arguments, *_parameters.program_arguments(program, options)])


class Run(Renderable):
    """A simulated run and its verdict. A notebook displays its timeline and explanation.

    It is true exactly if `anachron run` exits with 0, so `assert run(...)` works.
    """

    def __init__(self, arguments: list[str]) -> None:
        output = _executable.call([*arguments, "--output", "jsonl"])
        self._exit_code = output.code
        records = output.records()
        self._operations = [record for record in records if record["kind"] == "operation"]
        self.explanations: list[dict[str, Any]] = [
            record for record in records if record["kind"] == "explanation"
        ]
        """One entry per non-linearizable object, with `headline`, `sentences` and `core` (the counterexample)."""
        self.facts: dict[str, Any] = next(record for record in records if record["kind"] == "run")
        """The `run` record of the JSON output."""
        # Lazy properties repeat the run. Pin its fingerprint in case the scenario file has changed.
        pinned = ["--engine", str(self.facts["engine"]), "--expect-run", self.facts["fingerprint"]]
        self._arguments = [*arguments, *pinned]

    def __getstate__(self) -> dict[str, Any]:
        # A long dict scenario is in a file that lasts only as long as this process, or as an unpickled run.
        scenario = self._arguments[1]
        is_temporary = "_directory" in vars(self) or _parameters.is_temporary_scenario(scenario)
        return {**vars(self), "_directory": PackedFile.read(Path(scenario))} if is_temporary else vars(self)

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        if packed := state.get("_directory"):
            self._directory, scenario = packed.unpack()
            self._arguments = [self._arguments[0], str(scenario), *self._arguments[2:]]

    @property
    def verdict(self) -> str:
        """`linearizable`, `not-linearizable`, `undecided` or `nothing-observed`."""
        return str(self.facts["verdict"])

    @property
    def anomaly(self) -> str | None:
        """The kind of violation, such as `stale-read`, or `None` if there is none."""
        anomaly: str | None = self.facts["anomaly"]
        return anomaly

    @property
    def failures(self) -> list[str]:
        """The failures that the verdict does not cover, such as a violated invariant or a loss of liveness."""
        return [failure["text"] for failure in self.facts["troubles"]]

    @property
    def coverage(self) -> dict[str, Any]:
        """The operations that succeeded, and the faults, commands, options and injected bugs that acted."""
        return dict(self.facts["coverage"])

    @property
    def warnings(self) -> list[str]:
        """The reasons to doubt that the run has tested its scenario, each with a remedy."""
        return _coverage.warnings(self.facts)

    @property
    def notices(self) -> list[Notice]:
        """Every failure, warning and note of the run."""
        return read_notices(self.facts)

    @property
    def counterexample(self) -> list[int]:
        """The indices of the rows in `operations` that demonstrate the violations."""
        return sorted({row for explanation in self.explanations for row in explanation["core"]})

    @property
    def replay(self) -> str:
        """A command that reproduces this run on any machine."""
        return str(self.facts["replay"])

    @cached_property
    def operations(self) -> pd.DataFrame:
        """The history, one row per operation, with times in nanoseconds. It can be passed to `check`."""
        return _frames.build_frame(self._operations, OPERATION_COLUMNS, integer_columns=["call", "return"])

    @cached_property
    def events(self) -> pd.DataFrame:
        """The trace in time order: messages, role changes, faults and crashes."""
        with tempfile.TemporaryDirectory(prefix="anachron-") as directory:
            trace = Path(directory, "trace.jsonl")
            _executable.call([*self._arguments, "--trace", str(trace)])
            events = [json.loads(line) for line in trace.read_bytes().split(b"\n") if line]
        names = [name for name in _frames.column_names(events) if name not in ("v", "kind")]
        return _frames.build_frame(events, names, integer_columns=["at_ns", "step"])

    def report(self, path: str | os.PathLike[str]) -> None:
        """Writes an HTML report of the run, which includes the scenario's other variants."""
        _executable.call([*self._arguments, "--report", os.fspath(path)])

    def _render(self, options: list[str]) -> str:
        output = _executable.call([*self._arguments, *options])
        return output.text + output.diagnostics

    def __bool__(self) -> bool:
        return self._exit_code == _executable.PASSED

    def __repr__(self) -> str:
        facts = self.facts
        remarks = _coverage.remarks({"failures": len(self.failures), "warnings": len(self.warnings)})
        result = f"{self.anomaly or self.verdict}{remarks}"
        return f"<Run {facts['scenario']} {facts['variant']} seed {facts['seed']}: {result}>"
