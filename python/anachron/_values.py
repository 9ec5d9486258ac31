"""Converts Python values to JSON, rejecting those that a type conversion may have altered.

>>> to_json(5.0, "ret"), to_json((1, None), "arg")
(5, [1, None])

pandas stores an integer column with missing values as floats, which represent every integer only up to 2**53.
For example, 2**53 + 1 is rounded to 2**53. A float of that size may therefore not be the original number.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from decimal import Decimal
from typing import Any

from ._errors import InputError, UncertainValue

Json = Any
"""`None`, a bool, a number, a string, or a list or dict of these."""

FLOAT64_EXACT_LIMIT = 2.0**53
"""The magnitude from which a 64-bit float may be a rounded integer."""

FLOAT32_EXACT_LIMIT = 2.0**24
"""The magnitude from which a 32-bit float may be a rounded integer."""

FLOAT16_EXACT_LIMIT = 2.0**11
"""The magnitude from which a 16-bit float may be a rounded integer."""


def to_json(value: object, location: str, *, from_frame: bool = False) -> Json:
    """Converts a value to JSON types.

    `location` identifies the value in error messages. With `from_frame`, large floats are rejected because they
    may be rounded integers.
    """
    if value is None or isinstance(value, (bool, str)):
        return str(value) if isinstance(value, str) else value
    if isinstance(value, int):
        return int(value)
    if isinstance(value, float):
        return _float_to_json(float(value), location, from_frame)
    if isinstance(value, Decimal):
        return _decimal_to_json(value, location)
    if isinstance(value, Mapping):
        if invalid := [key for key in value if not isinstance(key, str)]:
            raise UncertainValue(f"{location}: dict key {invalid[0]!r} is not a string")
        return {str(key): to_json(item, location, from_frame=from_frame) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [to_json(item, location, from_frame=from_frame) for item in value]
    if type(value).__module__ == "numpy":
        return _numpy_to_json(value, location, from_frame)
    hint = "\nhint: decode it to a string or a number" if isinstance(value, bytes) else ""
    raise UncertainValue(
        f"{location}: {value!r} of type {type(value).__name__} is not JSON serializable{hint}"
    )


def _float_to_json(value: float, location: str, from_frame: bool) -> Json:
    if not math.isfinite(value):
        raise UncertainValue(f"{location}: {value} is not a finite number")
    if from_frame and abs(value) >= FLOAT64_EXACT_LIMIT:
        raise UncertainValue(
            f"{location}: {value:.0f} may be an integer that was rounded to a float\n"
            "hint: create the column with dtype 'object'"
        )
    return int(value) if value.is_integer() and abs(value) < FLOAT64_EXACT_LIMIT else value


def _decimal_to_json(value: Decimal, location: str) -> Json:
    if value.is_finite():
        if value == value.to_integral_value():
            return int(value)
        if Decimal(repr(float(value))) == value:
            return float(value)
    raise UncertainValue(f"{location}: {value} has no exact JSON representation\nhint: pass it as a string")


def _numpy_to_json(value: Any, location: str, from_frame: bool) -> Json:
    """Converts a NumPy scalar or array without importing NumPy."""
    kind, width = value.dtype.kind, value.dtype.itemsize
    if kind not in "biufUO":
        raise UncertainValue(f"{location}: {value!r} of type {value.dtype} is not JSON serializable")
    native = value.tolist()
    if kind == "f" and width != 8:
        reject_rounded_floats(native, location, FLOAT16_EXACT_LIMIT if width == 2 else FLOAT32_EXACT_LIMIT)
    return to_json(native, location, from_frame=from_frame)


def reject_rounded_floats(value: Any, location: str, limit: float) -> None:
    """Raises unless the value consists of integers whose magnitude is below `limit`."""
    for item in value if isinstance(value, list) else [value]:
        if isinstance(item, list):
            reject_rounded_floats(item, location, limit)
        elif not (float(item).is_integer() and abs(item) < limit):
            raise UncertainValue(
                f"{location}: {item} may have been rounded to a float with fewer than 64 bits\nhint: use dtype 'float64'"
            )


class MixedTypeDetector:
    """Detects a value that appears both as a number and as a string.

    The checker treats `"5"` and `5` as different values. A client library that returns strings, or a CSV file
    with inconsistent column types, would therefore cause a spurious violation.
    """

    def __init__(self) -> None:
        self._numbers: dict[int | float, str] = {}
        self._strings: dict[int | float, tuple[str, str]] = {}

    def add(self, value: Json, location: str) -> None:
        """Records an argument or a result."""
        if isinstance(value, str):
            if (number := _parse_number(value)) is not None:
                self._strings.setdefault(number, (value, location))
        elif isinstance(value, (int, float)) and not isinstance(value, bool):
            self._numbers.setdefault(value, location)
        elif isinstance(value, (list, dict)):
            for item in value.values() if isinstance(value, dict) else value:
                self.add(item, location)

    def validate(self) -> None:
        """Raises `UncertainValue` if a value has appeared in both forms."""
        for number, (text, location) in self._strings.items():
            if number in self._numbers:
                raise UncertainValue(
                    f"{location}: the string {text!r} would not match the number {number} in {self._numbers[number]}\n"
                    "hint: convert both to the same type"
                )


def _parse_number(text: str) -> int | float | None:
    if not text or len(text) > 400 or text[0] not in "+-.0123456789":
        return None
    for parse in (int, float):
        try:
            number = parse(text)
        except ValueError:
            continue
        return number if math.isfinite(number) else None
    return None


def row_to_json(row: object, location: str) -> dict[str, Json]:
    """Converts an operation that was given as a dict."""
    if not isinstance(row, Mapping):
        raise InputError(
            f"{location}: expected a dict such as {{'client': 0, 'f': 'read', …}}, found {type(row).__name__}"
        )
    return {name: to_json(value, f"{location}, {name}") for name, value in row.items()}


def reject_mixed_types(rows: Iterable[Mapping[str, Json]], row_label: str = "operation") -> None:
    """Raises if a value appears in the operations both as a number and as a string."""
    detector = MixedTypeDetector()
    for index, row in enumerate(rows):
        for name in ("arg", "ret"):
            detector.add(row.get(name), f"{row_label} {index}, {name}")
    detector.validate()
