"""Converts the values of scenario fields to command-line text, and varied fields to data frame columns.

`vary` also accepts NumPy arrays, `Fraction` and `timedelta` values, and a flag takes a range, a NumPy array or a
pandas Series as a list. In the results, a varied duration is a time delta, and the column `PATH_ms` has it in
milliseconds. A scenario that is a dict must list any empirical delays itself, instead of naming
a file.
"""

from __future__ import annotations

import atexit
import hashlib
import json
import os
import re
import shutil
import tempfile
import warnings
from collections.abc import Mapping, Sequence
from datetime import timedelta
from decimal import Decimal
from fractions import Fraction
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypedDict

from . import _faults, _files
from ._errors import InputError

if TYPE_CHECKING:
    import pandas as pd

Program = str | os.PathLike[str] | Sequence[str | os.PathLike[str]]
Time = str | timedelta

# Windows limits a command line to 32,767 characters, and escapes each quote.
MAX_INLINE_LENGTH = 16_000
NANOSECONDS = {
    "ns": 1,
    "us": 10**3,
    "µs": 10**3,
    "ms": 10**6,
    "s": 10**9,
    "min": 60 * 10**9,
    "h": 3600 * 10**9,
}
DURATION = re.compile(rf"([+-]?\d+(?:\.\d+)?)({'|'.join(NANOSECONDS)})")


class Flags(TypedDict, total=False):
    """The flags that describe an experiment. `anachron run --help` explains each. In a sweep, each takes a list."""

    strategy: str | Sequence[str]
    nodes: int | Sequence[int]
    clients: int | Sequence[int]
    operations: int | Sequence[int]
    keys: int | Sequence[int]
    model: str | Sequence[str]
    duration: Time | Sequence[Time]
    latency: Time | Mapping[str, object] | Sequence[Time | Mapping[str, object]]
    jitter: Time | Sequence[Time]
    loss: float | str | Fraction | Sequence[float | str | Fraction]
    clock_skew: Time | Sequence[Time]
    clock_drift: float | str | Sequence[float | str]
    faults: _faults.Row | Sequence[_faults.Row]
    """The faults of every row, or a list of lists with those of each row, such as `[["partition"], ["crash", "drops"]]`.

    A fault may have a size, as in `"partition:100ms"`. A row can also be a dict of sizes, such as `{"lossy": 0.1}`.
    """
    benchmark: bool


def experiment_arguments(
    scenario: str | os.PathLike[str] | Mapping[str, object] | None,
    flags: Flags,
    program: Program | None,
    directory: str | os.PathLike[str] | None = None,
) -> list[str]:
    """Returns the argument that selects the scenario, if there is one, followed by the flags."""
    arguments = [] if scenario is None else [scenario_argument(scenario, directory)]
    for name, value in flags.items():
        if name not in Flags.__annotations__:
            raise TypeError(f"got an unexpected keyword argument {name!r}")
        if value is None:
            continue
        plain = json.loads(encode(value))
        if name == "benchmark":
            arguments += ["--benchmark"] if plain else []
            continue
        if name == "faults" and isinstance(plain, (list, dict)):
            plain = _faults.to_text(plain)
        parts = plain if isinstance(plain, list) else [plain]
        text = ",".join(part if isinstance(part, str) else encode(part) for part in parts)
        arguments.append(f"--{name.replace('_', '-')}={text}")
    if scenario is None and program is None and flags.get("strategy") is None:
        raise InputError(
            'expected a scenario, a strategy or a program\nhint: for example, pass `strategy="raft"`'
        )
    return arguments


def lists_of_one_value(flags: Flags) -> dict[str, object]:
    """Returns the only value of each such list, by its flag. The command takes it for a plain value, which has no column."""
    found = {}
    for name, value in flags.items():
        plain = json.loads(encode(value))
        # A list of strategies gives the variants, and all the faults of a list apply to every row.
        if isinstance(plain, list) and len(plain) == 1 and name not in ("strategy", "faults"):
            found[name.replace("_", "-")] = plain[0]
        elif name == "faults" and isinstance(plain, list) and len(plain) == 1 and _faults.has_rows(plain):
            found[name] = _faults.to_text(plain)
    return found


def encode(value: object) -> str:
    """Returns a field's value as JSON.

    Also accepts any sequence, NumPy and pandas values, fractions, decimals, paths and time deltas.
    """
    return json.dumps(value, default=_to_json)


CHAOS_NUMBER = 3


def chaos_arguments(chaos: int) -> list[str]:
    """Returns the argument for `True` or 3, which mean the same. The command refuses any other number."""
    # NumPy's booleans are not instances of `bool`.
    version = json.loads(encode(chaos))
    if not version:
        return []
    return ["--chaos"] if version is True or version == CHAOS_NUMBER else [f"--chaos={version}"]


def set_arguments(fields: Mapping[str, object] | None) -> list[str]:
    """Returns the arguments that override these fields."""
    return [word for path, value in (fields or {}).items() for word in ("--set", f"{path}={encode(value)}")]


def program_arguments(
    program: Program | None, options: Sequence[str], *, absolute: bool = False
) -> list[str]:
    """Returns `options` and the arguments that select a node program, in a form that further options may follow.

    With `absolute`, the program's files are found from any working directory.
    """
    words = [program] if isinstance(program, (str, os.PathLike)) else list(program or ())
    if program is not None and not words:
        raise InputError("program: expected an executable and its arguments, found an empty list")
    command = [
        str(Path(word).absolute()) if absolute and os.path.isfile(word) else os.fspath(word)  # noqa: PTH113 (a long word must not raise)
        for word in words
    ]
    end = options.index("--") if "--" in options else len(options)
    arguments = [*command[1:], *options[end + 1 :]]
    return [
        *options[:end],
        *(f"--bin={name}" for name in command[:1]),
        *(f"--arg={word}" for word in arguments),
    ]


def scenario_argument(
    scenario: str | os.PathLike[str] | Mapping[str, object], directory: str | os.PathLike[str] | None = None
) -> str:
    """Returns the argument that selects a scenario.

    A mapping becomes JSON text, so that replay commands and workers need no file. If that is too long for a command
    line, it is saved in `directory`, or in a temporary one that lasts as long as this process.
    """
    if not isinstance(scenario, Mapping):
        return os.fspath(scenario)
    text = encode({"id": "scenario", **scenario})
    if len(text) <= MAX_INLINE_LENGTH:
        return text
    name = f"scenario-{hashlib.sha256(text.encode()).hexdigest()[:16]}.json"
    file = Path(temporary_directory() if directory is None else directory, name).resolve()
    file.parent.mkdir(parents=True, exist_ok=True)
    content = text.encode()
    _files.write(file, content, _files.Kind("an unedited copy of this scenario", content.startswith))
    return str(file)


def is_temporary_scenario(argument: str) -> bool:
    """Returns whether `scenario_argument` has returned a file that lasts only as long as this process."""
    is_created = temporary_directory.cache_info().currsize > 0
    return is_created and Path(argument).parent == Path(temporary_directory()).resolve()


@cache
def temporary_directory() -> str:
    """Returns a directory that lasts as long as this process."""
    directory = tempfile.mkdtemp(prefix="anachron-")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    return directory


def _to_json(value: Any) -> object:
    if isinstance(value, timedelta):
        # Only a `pandas.Timedelta` has nanoseconds.
        nanoseconds = value // timedelta(microseconds=1) * 1000 + getattr(value, "nanoseconds", 0)
        return f"{Decimal(nanoseconds) / 10**6:f}ms"
    if isinstance(value, Fraction):
        return str(value) if value.denominator > 1 else value.numerator
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, Decimal):
        return float(value)
    if isinstance(value, Sequence) and not isinstance(value, (bytes, bytearray)):
        return list(value)

    library = type(value).__module__.partition(".")[0]
    if library == "numpy" and value.dtype.kind in "biufUO":
        return value.tolist()
    if library == "pandas" and hasattr(value, "tolist"):
        return value.tolist()
    raise InputError(f"{value!r} of type {type(value).__name__} is not a valid value for a scenario field")


def convert_column(frame: pd.DataFrame, path: str, values: Sequence[object]) -> None:
    """Gives the column of a varied field a type that sorts numerically, if all its `values` have one.

    Numbers, ratios and percentages become numbers. Durations become time deltas, and are also added in milliseconds
    as the column `PATH_ms`. Faults keep their text. If they differ in only one size, that is added as `faults_ms` or,
    unless it is a duration, as `faults_size`.
    """
    import pandas as pd

    cells = frame[path].tolist()
    if all(type(value) is int for value in values):
        frame[path] = frame[path].infer_objects()
    elif _are_distinct_numbers(values):
        frame[path] = pd.Series([_number(cell) for cell in cells], dtype="float64")
    elif _are_durations(values):
        frame[path] = pd.Series([_nanoseconds(cell) for cell in cells], dtype="int64").astype(
            "timedelta64[ns]"
        )
        _add_column(frame, f"{path}_ms", [_milliseconds(cell) for cell in cells])
    elif path == "faults" and (sizes := _faults.varied_sizes([str(value) for value in values])):
        if _are_durations(list(sizes.values())):
            _add_column(frame, "faults_ms", [_milliseconds(sizes[cell]) for cell in cells])
        elif _are_distinct_numbers(list(sizes.values())):
            _add_column(frame, "faults_size", [_number(sizes[cell]) for cell in cells])


def _add_column(frame: pd.DataFrame, name: str, numbers: list[float | None]) -> None:
    import pandas as pd

    with warnings.catch_warnings():
        # pandas warns about adding even one column to a frame with many metrics.
        warnings.simplefilter("ignore", pd.errors.PerformanceWarning)
        frame[name] = pd.Series(numbers, dtype="float64")


def _are_durations(values: Sequence[object]) -> bool:
    return all(_nanoseconds(value) is not None for value in values)


def _are_distinct_numbers(values: Sequence[object]) -> bool:
    """Returns whether the values can become numbers without merging rows, as the versions `1.1` and `1.10` would."""
    numbers = {str(value): _number(value) for value in values}
    return None not in numbers.values() and len({*numbers.values()}) == len(numbers)


def _number(value: object) -> float | None:
    try:
        text = str(value)
        if text.endswith("ppm"):
            return float(Fraction(text.removesuffix("ppm")) / 10**6)
        return float(Fraction(text[:-1]) / 100 if text.endswith("%") else Fraction(text))
    except (ValueError, ZeroDivisionError, OverflowError):
        return None


def _nanoseconds(value: object) -> int | None:
    match = DURATION.fullmatch(str(value))
    return round(Fraction(match[1]) * NANOSECONDS[match[2]]) if match else None


def _milliseconds(value: object) -> float | None:
    nanoseconds = _nanoseconds(value)
    return None if nanoseconds is None else nanoseconds / 10**6
