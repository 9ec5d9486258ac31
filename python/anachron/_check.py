"""Checks whether a history is linearizable."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from . import _columns, _executable, _frames, _model, _temporary, _values
from ._display import Renderable
from ._errors import InputError
from ._notices import Notice, format_notices, read_notices
from ._recorder import Recorder
from ._run import OPERATION_COLUMNS

if TYPE_CHECKING:
    import pandas as pd

    History: TypeAlias = str | os.PathLike[str] | pd.DataFrame | Recorder | Iterable[Mapping[str, object]]


class Anything:
    """The type of `ANY`."""

    def __repr__(self) -> str:
        return "anachron.ANY"


ANY: Final = Anything()
"""Pass as `initial` to accept any initial value that is consistent with an object's operations."""


def check(
    history: History,
    *,
    model: str | _model.Model | object | None = None,
    initial: object = None,
    expect: str | None = None,
    mapping: str | os.PathLike[str] | None = None,
    strict: bool = False,
    options: Sequence[str] = (),
) -> Verdict:
    """Checks a history given as a file, a data frame, a `Recorder` or an iterable of dicts.

    `model` is the data type of the objects, such as `register`, `queue` or `mutex`. By default it is inferred
    from the operations. It may also be a custom `Model`, whose exceptions propagate. `initial` is the objects'
    value before the first write. `expect` is a guarantee to require instead of linearizability, such as
    `causal`, `snapshot-isolation` or `at-least-once`. `mapping` declares what the fields mean: either the
    rules as a string, such as `"key = args[0], read = 0"`, or the `Path` of a file with them. With `strict`, a
    field that is neither used nor declared as ignored is an error. `options` are extra arguments for
    `anachron check`.

    Raises `InputError` if the history is invalid or its verdict depends on an ambiguous field, or the subclass
    `UncertainValue` if a type conversion may have altered a value, as when pandas rounds a number.
    """
    arguments = ["check"]
    if isinstance(model, str):
        arguments += ["--model", model]
    custom = None if isinstance(model, str) else model
    if isinstance(mapping, str):
        arguments.append(f"--names={mapping}")
    elif mapping is not None:
        arguments.append(f"--mapping={os.fspath(mapping)}")
    arguments += [*initial_option(initial), *["--strict"] * strict, *options]
    if expect is not None:
        arguments.append(f"--expect={expect}")
    if isinstance(history, (str, os.PathLike)):
        return Verdict(arguments, os.fspath(history), model=custom)
    directory = _temporary.Directory()
    file = Path(directory.name, "history.jsonl")
    if isinstance(history, Recorder):
        history._write(file, relative_times=True)
    else:
        _write_history(history, file, _columns.declared_fields(arguments))
    try:
        return Verdict(arguments, file.name, directory, model=custom)
    except InputError as error:
        # The error refers to a temporary file. Point to the caller's operation instead.
        location = re.compile(re.escape(file.name) + r":(\d+):\d+")
        message = location.sub(lambda match: f"operation {int(match[1]) - 1}", str(error))
        raise InputError(message, error.code) from None


OUTPUT_OPTIONS = ("--report", "--certificate", "--junit")
"""The options of `anachron check` that name an output file."""


def _split_output_options(arguments: Sequence[str]) -> tuple[list[str], list[str]]:
    """Splits off the options that write files, and makes all paths absolute."""
    rest, outputs = [], []
    remaining = iter(arguments)
    for argument in remaining:
        option, has_value, path = argument.partition("=")
        if option in OUTPUT_OPTIONS:
            path = path if has_value else next(remaining, "")
            outputs.append(f"{option}={Path(path).absolute()}")
        elif option in ("--model-file", "--mapping"):
            rest.append(f"{option}={Path(path if has_value else next(remaining, '')).absolute()}")
        else:
            rest.append(argument)
    return rest, outputs


def initial_option(initial: object) -> list[str]:
    """Returns the `--initial` arguments for an initial value."""
    if initial is None:
        return []
    return [
        "--initial",
        "any" if isinstance(initial, Anything) else json.dumps(_values.to_json(initial, "initial")),
    ]


def _write_history(
    history: pd.DataFrame | Iterable[Mapping[str, object]], file: Path, fields: Mapping[str, str]
) -> None:
    with file.open("wb") as out:
        if (frame := _frames.as_dataframe(history)) is not None:
            out.writelines(_frames.to_json_lines(frame, fields))
            return
        rows = [_values.row_to_json(row, f"operation {index}") for index, row in enumerate(history)]
        _values.reject_mixed_types(rows)
        out.writelines(json.dumps(row).encode() + b"\n" for row in rows)


class Verdict(Renderable):
    """The result of a check. It is true exactly if `anachron check` exits with 0, so `assert check(...)` works.

    The history must then be linearizable, or meet `expect` if that is given. A bank only needs a constant total.

    A pickled verdict carries its history, unless that was given as a path.
    """

    def __init__(
        self,
        arguments: list[str],
        file: str,
        directory: _temporary.Directory | None = None,
        *,
        model: object = None,
    ) -> None:
        # Output files are written only by the first command, not by those that lazy properties run.
        self.arguments, outputs = _split_output_options(arguments)
        """The arguments of the `anachron` command, without the history file and the options that write files."""
        self._file = file
        self._model = model
        self._directory = directory  # Deleted when this object is garbage collected.
        output = self._call([*outputs, "--output", "jsonl"])
        self._exit_code = output.code
        records = output.records()
        self._operations = [record for record in records if record["kind"] == "operation"]
        self.explanations: list[dict[str, Any]] = [
            record for record in records if record["kind"] == "explanation"
        ]
        """One entry per non-linearizable object, with `headline`, `sentences` and `core` (the counterexample)."""
        self.notes: list[str] = [record["said"] for record in records if record["kind"] in ("note", "hint")]
        """Notes on how the input was interpreted, and hints about options that would interpret it differently."""
        self.facts: dict[str, Any] = next(record for record in records if record["kind"] == "verdict")
        """The `verdict` record of the JSON output."""
        self.notices: list[Notice] = read_notices(self.facts)
        """The failures, warnings and notes, which the command's other outputs have too."""
        self.guarantee: dict[str, Any] | None = next(
            (record for record in records if record["kind"] == "guarantee"), None
        )
        """The result for the expected guarantee, with its `state` and `evidence`, or `None` if none was expected."""

    def __getstate__(self) -> dict[str, Any]:
        if self._directory is None:
            return vars(self)
        return {
            **vars(self),
            "_directory": _temporary.PackedFile.read(Path(self._directory.name, self._file)),
        }

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        if packed := state["_directory"]:
            self._directory, _ = packed.unpack()

    @property
    def verdict(self) -> str:
        """`linearizable`, `not-linearizable`, `undecided`, `nothing-observed` or a bank's `constant-total`.

        A sequentially consistent history without times is `sequential`.
        """
        return str(self.facts["verdict"])

    @property
    def anomaly(self) -> str | None:
        """The kind of the first violation, such as `stale-read`, or `None` if there is none."""
        return str(self.explanations[0]["anomaly"]) if self.explanations else None

    @property
    def model(self) -> str:
        """The model that the history was checked against."""
        return str(self.facts["model"])

    @property
    def ignored_fields(self) -> list[str]:
        """The fields that the verdict does not cover, including those that the mapping declares as ignored."""
        return list(self.facts.get("ignored_fields", []))

    @cached_property
    def mapping(self) -> str:
        """The mapping that the history was read with, including what was inferred. `check` accepts it."""
        records = self._call(["--print-mapping", "--output", "jsonl"]).records()
        return str(next(record["text"] for record in records if record["kind"] == "mapping"))

    @property
    def headline(self) -> str:
        """A one-line description of the first violation, or the verdict if there is none."""
        return str(self.explanations[0]["headline"]) if self.explanations else self.verdict

    def report(self, path: str | os.PathLike[str]) -> None:
        """Writes an HTML report with the history and its explanation."""
        self._call(["--report", str(Path(path).absolute())])

    @cached_property
    def levels(self) -> dict[str, str]:
        """The result for each consistency or isolation level, such as `{"sequential": "holds"}`."""
        records = self._call(["--levels", "--output", "jsonl"]).records()
        return {record["level"]: record["state"] for record in records if record["kind"] == "level"}

    @cached_property
    def counterexample(self) -> pd.DataFrame:
        """The operations that demonstrate the violations. Empty if there are none.

        Includes a `node` column if the history records which server responded.
        """
        columns = OPERATION_COLUMNS + ["node"] * any("node" in record for record in self._operations)
        return _frames.build_frame(self._operations, columns, integer_columns=["call", "return"])

    def __bool__(self) -> bool:
        return self._exit_code == _executable.PASSED

    @property
    def _expectation(self) -> str | None:
        """The value of `--expect`, if it was passed."""
        arguments = iter(self.arguments)
        for argument in arguments:
            option, has_value, value = argument.partition("=")
            if option == "--expect":
                return value if has_value else next(arguments, None)
        return None

    def _call(self, options: list[str]) -> _executable.Output:
        # Run in the temporary directory, so that the output shows a short file name.
        directory = None if self._directory is None else self._directory.name
        if self._model is None:
            return _executable.call([*self.arguments, *options, "--", self._file], directory=directory)
        arguments = [*self.arguments, "--model-file=-", *options, "--", self._file]
        try:
            reply = _model.Server(self._model).reply
            return _executable.converse(arguments, _model.PREFIX, reply, directory=directory)
        except _model.InvalidModel as error:
            raise InputError(str(error), _executable.BAD_INPUT) from None

    def _render(self, options: list[str]) -> str:
        # The text itself explains a failure.
        remarks = (notice for notice in self.notices if notice.level != "failure")
        return self._call(options).text + format_notices(remarks)

    def __repr__(self) -> str:
        count = sum(notice.level == "warning" for notice in self.notices)
        doubts = f", with {count} warning{'s' * (count > 1)}" if count else ""
        if self.guarantee is not None:
            return f"<{self.guarantee['guarantee']}: {self.guarantee['state']}{doubts}>"
        summary = (
            self.explanations[0]["headline"]
            if self.explanations
            else f"{self.facts['operations']} operations"
        )
        return f"<{self.verdict}: {summary}{doubts}>"
