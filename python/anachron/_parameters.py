"""Converts the values of scenario fields to command-line text, and varied fields to data frame columns."""

from __future__ import annotations

import json
import re
import warnings
from collections.abc import Sequence
from datetime import timedelta
from decimal import Decimal
from fractions import Fraction
from typing import TYPE_CHECKING, Any

from ._errors import InputError

if TYPE_CHECKING:
    import pandas as pd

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


def encode(value: object) -> str:
    """Returns a field's value as JSON. Also accepts NumPy values, fractions, decimals and time deltas."""
    return json.dumps(value, default=_to_json)


def _to_json(value: Any) -> object:
    if isinstance(value, timedelta):
        microseconds = value // timedelta(microseconds=1)
        return f"{Decimal(microseconds) / 1000:f}ms"
    if isinstance(value, Fraction):
        return str(value) if value.denominator > 1 else value.numerator
    if isinstance(value, Decimal):
        return float(value)
    if type(value).__module__ == "numpy" and value.dtype.kind in "biufU":
        return value.tolist()
    raise InputError(f"{value!r} of type {type(value).__name__} is not a valid value for a scenario field")


def convert_column(frame: pd.DataFrame, path: str, values: Sequence[object]) -> None:
    """Gives the column of a varied field a type that sorts numerically, if all its `values` have one.

    Numbers and ratios become numbers. Durations become ordered categories, and are also added in milliseconds
    as the column `PATH_ms`.
    """
    import pandas as pd

    cells = frame[path].tolist()
    if all(type(value) is int for value in values):
        frame[path] = frame[path].infer_objects()
    elif all(_number(value) is not None for value in values):
        frame[path] = pd.Series([_number(cell) for cell in cells], dtype="float64")
    elif all(_milliseconds(value) is not None for value in values):
        categories = sorted(dict.fromkeys(map(str, values)), key=lambda text: _milliseconds(text) or 0)
        frame[path] = pd.Categorical(cells, categories=categories, ordered=True)
        with warnings.catch_warnings():
            # pandas warns about adding even one column to a frame with many metrics.
            warnings.simplefilter("ignore", pd.errors.PerformanceWarning)
            frame[f"{path}_ms"] = pd.Series([_milliseconds(cell) for cell in cells], dtype="float64")


def _number(value: object) -> float | None:
    try:
        return float(Fraction(str(value)))
    except (ValueError, ZeroDivisionError, OverflowError):
        return None


def _milliseconds(value: object) -> float | None:
    match = DURATION.fullmatch(str(value))
    return float(Fraction(match[1]) * NANOSECONDS[match[2]] / 10**6) if match else None
