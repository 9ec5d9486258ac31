"""Fast path that serializes columns of non-negative integers, booleans and short strings as JSON Lines.

    {"client": 0,"f":"write","ret":null,"arg":17}
    {"client":10,"f": "read","ret":  17         }

Values are padded with spaces so that all rows have the same length. NumPy can then format a column at a time,
without creating a Python object for each cell.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, Any, TypeAlias

from ._values import FLOAT64_EXACT_LIMIT

if TYPE_CHECKING:
    import numpy as np
    import pandas as pd

    Array: TypeAlias = np.ndarray[Any, np.dtype[Any]]

SPACE, ZERO, BRACE = b" 0{"

NULL = b"null"

FLOAT_DTYPES = ("float64", "double[pyarrow]")
"""The dtypes that pandas uses for an integer column with missing values."""

MAX_STRING_BYTES = 40
"""The maximum length of a JSON-encoded string. It is small because every cell is padded to the longest."""


def encode_rows(columns: Sequence[pd.Series[Any]], null_columns: Collection[str]) -> bytes | None:
    """Returns the rows as JSON Lines, or `None` if the fast path does not support their values.

    A missing cell is written as `null` in the columns listed in `null_columns`, and omitted in the others.
    """
    import numpy as np

    def repeat(text: bytes) -> Array:
        return np.broadcast_to(np.frombuffer(text, np.uint8), (len(columns[0]), len(text)))

    required: list[Array] = []
    optional: list[Array] = []
    for cells in columns:
        missing = cells.isna().to_numpy()
        has_missing = bool(missing.any())
        encoded = _encode_column(cells, has_missing)
        if encoded is None:
            return None
        if has_missing and cells.name in null_columns:
            encoded[missing] = np.frombuffer(NULL.rjust(encoded.shape[1]), np.uint8)
            has_missing = False
        field = np.hstack([repeat(f",{json.dumps(cells.name)}:".encode()), encoded])
        if has_missing:
            field[missing] = SPACE
        (optional if has_missing else required).append(field)
    if not required:
        return None
    lines = np.hstack([*required, *optional, repeat(b"}\n")])
    lines[:, 0] = BRACE
    return lines.tobytes()


def _encode_column(cells: pd.Series[Any], has_missing: bool) -> Array | None:
    """Encodes a column as fixed-width values. Returns `None` if the fast path does not support them.

    The bytes for missing cells are unspecified.
    """
    import numpy as np
    import pandas as pd

    inferred = pd.api.types.infer_dtype(cells, skipna=True)
    min_width = len(NULL) if has_missing else 1
    if inferred in ("string", "boolean"):
        codes, uniques = pd.factorize(cells)
        encoded = [json.dumps(value).encode() for value in uniques.tolist()] or [NULL]
        width = max(min_width, *map(len, encoded))
        table = b"".join(text.rjust(width) for text in encoded)
        return np.frombuffer(table, np.uint8).reshape(-1, width)[codes] if width <= MAX_STRING_BYTES else None
    if inferred == "floating" and str(cells.dtype).lower() in FLOAT_DTYPES:
        floats = cells.to_numpy("float64", na_value=0)
        if (floats != np.floor(floats)).any() or (np.abs(floats) >= FLOAT64_EXACT_LIMIT).any():
            return None
        numbers = floats.astype(np.int64)
    elif inferred == "integer" and cells.dtype.kind != "u":
        try:
            numbers = cells.to_numpy("int64", na_value=0)
        except OverflowError:
            return None
    else:
        return None
    return None if (numbers < 0).any() else _format_integers(numbers, max(min_width, len(str(numbers.max()))))


def _format_integers(numbers: Array, width: int) -> Array:
    """Formats non-negative integers as right-aligned ASCII digits, one row per number."""
    import numpy as np

    text = np.empty((len(numbers), width), np.uint8)
    for position in reversed(range(width)):
        quotients = numbers // 10
        digits = numbers - quotients * 10 + ZERO
        text[:, position] = digits if position == width - 1 else np.where(numbers > 0, digits, SPACE)
        numbers = quotients
    return text
