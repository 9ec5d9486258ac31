"""Converts data frames to histories, and JSON output to data frames.

A history has one row per operation, with the fields of the JSON Lines format as columns. pandas converts
`None` to NaN and integers to floats. These conversions are undone where that is unambiguous; otherwise
`UncertainValue` names the row and column.

A named index level counts as a column, and an Arrow table is accepted if both pandas and pyarrow are installed.
Times may be numbers, timestamps or durations. Cells are read as follows:

- `5.0`: the integer 5.
- missing `ret`: the operation returned `null`.
- missing `return`: the outcome is unknown.
- a missing value in any other column: the field is omitted; a write without `arg` is an error.
- `None` as `arg` in an `object` column: a write of `null`.
- a datetime in `call` or `return`: a timestamp with nanosecond precision.
- `bytes`, infinity, or a float of magnitude 2⁵³ or more: rejected.
- a 32-bit or 16-bit float: rejected, unless it is an integer of magnitude below 2²⁴ (32-bit) or 2,048 (16-bit).
- integers of 2⁵³ or more, if all such integers in the column are exactly representable as floats: rejected, unless
  you convert the column with `astype(object)`.
- a value that appears both as a number and as a string, such as `5` and `"5"`: rejected.
- `key` in only some rows: rejected.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date, datetime, timedelta, timezone
from typing import TYPE_CHECKING, Any

from . import _fast_json
from ._errors import AnachronError, InputError, UncertainValue
from ._values import (
    FLOAT16_EXACT_LIMIT,
    FLOAT32_EXACT_LIMIT,
    FLOAT64_EXACT_LIMIT,
    MixedTypeDetector,
    reject_rounded_floats,
    to_json,
)

if TYPE_CHECKING:
    import pandas as pd

NULL_IF_MISSING = ("ret", "return")
"""Columns in which a missing cell means `null`: a read that found no value, or a call that never returned.

In other columns the field is omitted, so a write with a missing `arg` is an error rather than a write of
`null`. The exception is an explicit `None` in `arg`, which also means `null`.
"""

VALUE_COLUMNS = ("arg", "ret")

BATCH_ROWS = 16_384
"""The number of rows serialized per batch."""


def as_dataframe(history: object) -> pd.DataFrame | None:
    """Returns `history` as a pandas data frame, or `None` if it is neither that nor an Arrow-compatible table."""
    if _is_pandas_frame(history):
        return history  # type: ignore[return-value]
    if type(history).__name__ == "LazyFrame":
        raise InputError("a lazy frame has no rows yet\nhint: pass `frame.collect()`")
    if not hasattr(history, "__arrow_c_stream__"):
        return None
    try:
        import pandas as pd
        import pyarrow as pa
    except ImportError as error:
        raise AnachronError(
            "Arrow data frames require pandas and pyarrow\nhint: pip install pandas pyarrow"
        ) from error
    # Without the mapper, integer columns with nulls would become floats.
    return pa.table(history).to_pandas(  # type: ignore[no-any-return]
        types_mapper=lambda dtype: pd.ArrowDtype(dtype) if pa.types.is_integer(dtype) else None
    )


def _is_pandas_frame(history: object) -> bool:
    """Returns whether `history` is a pandas data frame, without importing pandas."""
    return any(
        base.__module__.split(".")[0] == "pandas" and base.__name__ == "DataFrame"
        for base in type(history).__mro__
    )


def _with_index_columns(frame: pd.DataFrame) -> pd.DataFrame:
    """Turns the named levels of the index into columns, unless they repeat one."""
    import pandas as pd

    levels = [
        level
        for level, name in enumerate(frame.index.names)
        if name is not None
        and not (
            sum(column == name for column in frame.columns) == 1
            and pd.Index(frame[name]).equals(frame.index.get_level_values(level))
        )
    ]
    return frame.reset_index(levels, allow_duplicates=True) if levels else frame


def to_json_lines(frame: pd.DataFrame, declared: Mapping[str, str] | None = None) -> Iterator[bytes]:
    """Yields the history as JSON Lines, in batches of rows. `declared` has the fields of the mapped columns."""
    frame = _with_index_columns(frame)
    names = list(frame.columns)
    if invalid := [name for name in names if not isinstance(name, str)]:
        raise UncertainValue(f"column name {invalid[0]!r} is not a string")
    if duplicate := next((name for name in names if names.count(name) > 1), None):
        raise UncertainValue(f"duplicate column {duplicate!r}")
    fields = {name: (declared or {}).get(name, name) for name in names}
    key = next((name for name in [*(declared or {}), "key"] if fields.get(name) == "key"), None)
    columns = [_Column(name, fields[name], frame[name]) for name in names]
    _reject_mixed_types([frame[name] for name in names if fields[name] in VALUE_COLUMNS])
    _reject_lost_nulls(frame, fields)
    # The location of the first timestamp with a time zone (`True`) and of the first without one (`False`).
    zone_locations: dict[bool, str] = {}
    key_presence: set[bool] = set()
    null_columns = _null_columns(frame, fields)
    for start in range(0, len(frame), BATCH_ROWS):
        batch = [column.slice(start, BATCH_ROWS) for column in columns]
        if null_columns is not None and (encoded := _fast_json.encode_rows(batch, null_columns)):
            yield encoded
            continue
        serialized = [column.serialize(start, zone_locations) for column in columns]
        if key is not None:
            key_presence |= {text is not None for text in serialized[names.index(key)]}
        yield _join_columns(names, serialized).encode()
    if len(zone_locations) > 1:
        raise UncertainValue(f"{zone_locations[True]} has a time zone, but {zone_locations[False]} does not")
    if key is not None and len(key_presence) > 1:
        keys = columns[names.index(key)]
        row = next(row for row, text in enumerate(keys.serialize(0, {}, len(frame))) if text is None)
        raise UncertainValue(f"row {row}, {key}: missing, although other rows have a key")


def _reject_lost_nulls(frame: pd.DataFrame, fields: Mapping[str, str]) -> None:
    """Raises if a write has no argument in a column of strings, where pandas turns `None` into NaN."""
    import pandas as pd

    columns = {field: name for name, field in fields.items()}
    if "f" not in columns or "arg" not in columns:
        return
    arguments = frame[columns["arg"]]
    if not isinstance(arguments.dtype, pd.StringDtype):
        return
    is_lost = arguments.isna().to_numpy() & frame[columns["f"]].isin(["write", "put"]).to_numpy(bool)
    if is_lost.any():
        raise UncertainValue(
            f"row {is_lost.argmax()}, {columns['arg']}: missing in a write\n"
            "hint: pandas turns `None` into NaN in a column of strings; to write `null`, create the frame "
            "with `dtype=object`"
        )


def _null_columns(frame: pd.DataFrame, fields: Mapping[str, str]) -> Collection[str] | None:
    """Returns the columns in which a missing cell means `null`, or `None` if each cell must be examined.

    The result is `None` if a key is missing, or if `arg` mixes `None`, which means `null`, with NaN or `NA`.
    """
    columns = [name for name, field in fields.items() if field in NULL_IF_MISSING]
    for name, field in fields.items():
        if field == "key" and frame[name].isna().any():
            return None
        if field == "arg" and frame[name].dtype == object:
            cell_types = set(map(type, frame[name].to_numpy()[frame[name].isna().to_numpy()]))
            if cell_types == {type(None)}:
                columns.append(name)
            elif type(None) in cell_types:
                return None
    return columns


def _join_columns(names: Sequence[str], serialized: Sequence[Sequence[str | None]]) -> str:
    """Joins serialized columns into JSON Lines, omitting the fields whose value is `None`."""
    if all(None in column for column in serialized):
        rows = (zip(names, row, strict=True) for row in zip(*serialized, strict=True))
        return "".join(
            "{" + ", ".join(f"{json.dumps(name)}: {text}" for name, text in row if text) + "}\n"
            for row in rows
        )
    required = [name for name, column in zip(names, serialized, strict=True) if None not in column]
    template = ", ".join(f"{json.dumps(name)}: ".replace("%", "%%") + "%s" for name in required)
    columns: list[Sequence[str | None]] = [
        column for name, column in zip(names, serialized, strict=True) if name in required
    ]
    for name, column in zip(names, serialized, strict=True):
        if name not in required:
            prefix = f"{', ' if template else ''}{json.dumps(name)}: "
            columns.append(["" if text is None else prefix + text for text in column])
            template += "%s"
    return "".join(map(f"{{{template}}}\n".__mod__, zip(*columns, strict=True)))


class _Column:
    """Serializes the cells of one column."""

    def __init__(self, name: str, field: str, cells: pd.Series[Any]) -> None:
        self._field = field
        self.name, self._cells = name, cells
        dtype = str(getattr(cells.dtype, "categories", cells).dtype).lower()
        self._narrow_float_limit = _narrow_float_limit(dtype)
        if dtype.startswith(("int", "uint")):
            _reject_rounded_integers(cells, name)
        self._cache: dict[str, str] = {}
        """A cache of serialized strings, which repeat often."""

    def slice(self, start: int, count: int) -> pd.Series[Any]:
        """Returns `count` cells, starting at row `start`."""
        return self._cells.iloc[start : start + count]

    def serialize(
        self, start: int, zone_locations: dict[bool, str], count: int = BATCH_ROWS
    ) -> list[str | None]:
        """Serializes `count` cells. `None` means that the field is omitted."""
        cells = self.slice(start, count).tolist()
        cell_types = set(map(type, cells))
        if cell_types == {int}:
            return list(map(str, cells))
        if cell_types <= {int, type(None)}:
            null = self._serialize_cell(None, start, zone_locations)
            return [null if cell is None else str(cell) for cell in cells]
        if cell_types == {float} and self._narrow_float_limit is None:
            return self._serialize_floats(cells, start, zone_locations)
        if cell_types == {str}:
            self._cache |= {text: json.dumps(text) for text in set(cells) - self._cache.keys()}
            return [self._cache[text] for text in cells]
        return [self._serialize_cell(cell, start + row, zone_locations) for row, cell in enumerate(cells)]

    def _serialize_floats(
        self, cells: list[float], start: int, zone_locations: dict[bool, str]
    ) -> list[str | None]:
        """Serializes floats, which are usually integers from a column with missing values."""
        missing = "null" if self._field in NULL_IF_MISSING else None
        return [
            missing
            if cell != cell
            else str(int(cell))
            if -FLOAT64_EXACT_LIMIT < cell < FLOAT64_EXACT_LIMIT and cell.is_integer()
            else self._serialize_cell(cell, start + row, zone_locations)
            for row, cell in enumerate(cells)
        ]

    def _serialize_cell(self, cell: Any, row: int, zone_locations: dict[bool, str]) -> str | None:
        if type(cell) is int:
            return str(cell)
        if cell is None:
            return "null" if self._field in VALUE_COLUMNS or self._field in NULL_IF_MISSING else None
        if _is_missing(cell):
            return "null" if self._field in NULL_IF_MISSING else None
        location = f"row {row}, {self.name}"
        if isinstance(cell, date) and self._field not in VALUE_COLUMNS:
            return json.dumps(_format_timestamp(cell, location, zone_locations))
        if isinstance(cell, timedelta) and self._field not in VALUE_COLUMNS:
            return str(cell // timedelta(microseconds=1) * 1000 + getattr(cell, "nanoseconds", 0))
        if self._narrow_float_limit is not None:
            reject_rounded_floats(cell, location, self._narrow_float_limit)
        return json.dumps(to_json(cell, location, from_frame=True))


def _narrow_float_limit(dtype: str) -> float | None:
    """Returns the limit of exact integers for a 16-bit or 32-bit float dtype, or `None` for any other dtype."""
    if "float16" in dtype or "halffloat" in dtype:
        return FLOAT16_EXACT_LIMIT
    return FLOAT32_EXACT_LIMIT if "float32" in dtype or "float[" in dtype else None


def _is_missing(cell: object) -> bool:
    import pandas as pd

    return cell is pd.NA or cell is pd.NaT or (isinstance(cell, float) and cell != cell)


def _reject_mixed_types(values: Sequence[pd.Series[Any]]) -> None:
    """Raises if a value appears both as a number and as a string. Skips purely numeric frames."""
    import pandas as pd

    if all(
        pd.api.types.infer_dtype(cells) in ("integer", "floating", "boolean", "empty") for cells in values
    ):
        return
    detector = MixedTypeDetector()
    for cells in values:
        for row, cell in enumerate(cells.tolist()):
            if not _is_missing(cell):
                detector.add(cell, f"row {row}, {cells.name}")
    detector.validate()


def _reject_rounded_integers(column: pd.Series[Any], name: str) -> None:
    """Raises if the integers may have been rounded as floats, as after `convert_dtypes` or `fillna(0).astype(int)`.

    Few large integers are exactly representable as floats. If every large value in a column is, the column
    has probably been rounded.
    """
    import numpy as np

    is_present = column.notna().to_numpy()
    numbers = column[is_present].to_numpy("uint64" if column.dtype.kind == "u" else "int64")
    is_large = (numbers >= FLOAT64_EXACT_LIMIT) | (numbers <= -FLOAT64_EXACT_LIMIT)
    large = numbers[is_large]
    if len(large) and (large.astype(np.float64).astype(large.dtype) == large).all():
        row, cell = np.flatnonzero(is_present)[is_large][0], large[0]
        raise UncertainValue(
            f"row {row}, {name}: {cell} may have been rounded by a conversion to float\n"
            f"hint: if it is exact, use frame.astype({{{name!r}: object}})"
        )


def _format_timestamp(cell: date, location: str, zone_locations: dict[bool, str]) -> str:
    """Formats a timestamp as ISO 8601 in UTC, at full precision."""
    if not isinstance(cell, datetime):
        raise UncertainValue(f"{location}: {cell} is a date without a time")
    has_zone = cell.tzinfo is not None
    zone_locations.setdefault(has_zone, location)
    return (cell.astimezone(timezone.utc).replace(tzinfo=None) if has_zone else cell).isoformat() + "Z"


def build_frame(
    rows: Iterable[Mapping[str, Any]], columns: Sequence[str], integer_columns: Sequence[str] = ()
) -> pd.DataFrame:
    """Builds a data frame without converting integers to floats.

    `integer_columns` get the nullable `Int64` dtype. All other columns hold Python objects.
    """
    try:
        import pandas as pd
    except ImportError as error:
        raise AnachronError("data frames require pandas\nhint: pip install pandas") from error

    rows = list(rows)
    series = {
        name: pd.Series(
            [row.get(name) for row in rows], dtype="Int64" if name in integer_columns else "object"
        )
        for name in columns
    }
    return pd.DataFrame(series, index=range(len(rows)))


def column_names(rows: Iterable[Mapping[str, Any]]) -> list[str]:
    """Returns the keys of all rows in order of first appearance."""
    return list(dict.fromkeys(name for row in rows for name in row))
