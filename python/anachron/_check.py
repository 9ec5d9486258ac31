"""Judges a history: is there an order of its operations that explains what every client saw?"""

from __future__ import annotations

import json
import os
import re
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from . import _frames, _program, _values
from ._display import Shown
from ._errors import InputError
from ._recorder import Recorder
from ._run import OPERATION

if TYPE_CHECKING:
    import pandas as pd

    History: TypeAlias = str | os.PathLike[str] | pd.DataFrame | Recorder | Iterable[Mapping[str, object]]


class Anything:
    """The type of `ANY`."""

    def __repr__(self) -> str:
        return "anachron.ANY"


ANY: Final = Anything()
"""As `initial`: whatever explains the operations of an object."""


def check(
    history: History,
    *,
    model: str | None = None,
    initial: object = None,
    options: Sequence[str] = (),
) -> Verdict:
    """Judges a file, a data frame, a `Recorder`, or operations as dicts.

    `model` says what the objects are (`register`, `queue`, `mutex`, …; guessed if missing), `initial` what they hold before they
    are first written. `options` takes anything else that `anachron check --help` has.

    Raises `UncertainValue` if pandas may have changed a number on its way here.
    """
    arguments = ["check"]
    if model is not None:
        arguments += ["--model", model]
    arguments += [*initial_option(initial), *options]
    if isinstance(history, (str, os.PathLike)):
        return Verdict(arguments, os.fspath(history))
    folder = tempfile.TemporaryDirectory(prefix="anachron-")
    file = Path(folder.name, "history.jsonl")
    if isinstance(history, Recorder):
        history._write(file, from_first_call=True)
    else:
        _write(history, file)
    try:
        return Verdict(arguments, file.name, folder)
    except InputError as error:
        # The program names a line of a file that the caller has never seen.
        place = re.compile(re.escape(file.name) + r":(\d+):\d+: ")
        message = place.sub(lambda found: f"operation {int(found[1]) - 1}: ", str(error))
        raise InputError(message, error.code) from None


WRITES = ("--report", "--certificate")
"""Options of `check` that name a file to write."""


def _apart(arguments: Sequence[str]) -> tuple[list[str], list[str]]:
    """The arguments without those that write files, and these, with paths that hold in every folder."""
    others, writing = [], []
    left = iter(arguments)
    for argument in left:
        option, is_joined, path = argument.partition("=")
        if option in WRITES:
            path = path if is_joined else next(left, "")
            writing.append(f"{option}={Path(path).absolute()}")
        else:
            others.append(argument)
    return others, writing


def initial_option(initial: object) -> list[str]:
    """What objects hold at the beginning, as the program is told it."""
    if initial is None:
        return []
    return [
        "--initial",
        "any" if isinstance(initial, Anything) else json.dumps(_values.exact(initial, "initial")),
    ]


def _write(history: pd.DataFrame | Iterable[Mapping[str, object]], file: Path) -> None:
    with file.open("wb") as out:
        if (frame := _frames.frame_of(history)) is not None:
            out.writelines(_frames.lines(frame))
            return
        rows = [_values.fields(row, f"operation {number}") for number, row in enumerate(history)]
        _values.seen(rows)
        out.writelines(json.dumps(row).encode() + b"\n" for row in rows)


class Verdict(Shown):
    """What the judge found. It counts as true only if the history is linearizable, so `assert check(…)` means what it says."""

    def __init__(
        self, arguments: list[str], file: str, folder: tempfile.TemporaryDirectory[str] | None = None
    ) -> None:
        # The program runs in the history's folder, where that has a short name.
        self.arguments, writing = _apart(arguments)
        """The command that judged it, without the file."""
        self._file = file
        self._folder = folder  # It is removed with this object.
        output = self._call([*writing, "--output", "jsonl"])
        self._exit_code = output.code
        said = output.objects()
        self._operations = [line for line in said if line["kind"] == "operation"]
        self.explanations: list[dict[str, Any]] = [line for line in said if line["kind"] == "explanation"]
        """For each object that is not linearizable: `headline`, `sentences`, and the `core` of operations that shows it."""
        self.notes: list[str] = [line["said"] for line in said if line["kind"] in ("note", "hint")]
        """How the history was understood, and what else might be meant."""
        self.facts: dict[str, Any] = next(line for line in said if line["kind"] == "verdict")
        """Everything that the program tells of the history as a whole."""

    @property
    def verdict(self) -> str:
        """`linearizable`, `not-linearizable`, `undecided` or `nothing-observed`."""
        return str(self.facts["verdict"])

    @property
    def anomaly(self) -> str | None:
        """The kind of the first violation, such as `stale-read`."""
        return str(self.explanations[0]["anomaly"]) if self.explanations else None

    @property
    def model(self) -> str:
        """What the objects were taken for."""
        return str(self.facts["model"])

    @property
    def headline(self) -> str:
        """The first violation in a sentence, or else the verdict."""
        return str(self.explanations[0]["headline"]) if self.explanations else self.verdict

    def report(self, path: str | os.PathLike[str]) -> None:
        """Writes the history with its proof as a page for a browser."""
        self._call(["--report", str(Path(path).absolute())])

    @cached_property
    def levels(self) -> dict[str, str]:
        """How far the history is from linearizable: `holds`, `violated`, … for each weaker model, such as `sequential`."""
        said = self._call(["--levels", "--output", "jsonl"]).objects()
        return {line["level"]: line["state"] for line in said if line["kind"] == "level"}

    @cached_property
    def core(self) -> pd.DataFrame:
        """The few operations that show the violations, as they were understood. Empty if there is none.

        A column `node` has the servers that answered, if the history tells them.
        """
        columns = OPERATION + ["node"] * any("node" in line for line in self._operations)
        return _frames.table(self._operations, columns, whole=["call", "return"])

    def __bool__(self) -> bool:
        return self.verdict == "linearizable"

    @property
    def _expectation(self) -> str | None:
        """The value of `--expect`, if it was passed."""
        arguments = iter(self.arguments)
        for argument in arguments:
            option, has_value, value = argument.partition("=")
            if option == "--expect":
                return value if has_value else next(arguments, None)
        return None

    def _call(self, options: list[str]) -> _program.Said:
        folder = None if self._folder is None else self._folder.name
        return _program.call([*self.arguments, *options, "--", self._file], folder=folder)

    def _picture(self, options: list[str]) -> str:
        return self._call(options).text

    def __repr__(self) -> str:
        told = (
            self.explanations[0]["headline"]
            if self.explanations
            else f"{self.facts['operations']} operations"
        )
        return f"<{self.verdict}: {told}>"
