"""Converts the keyword `faults` to the value of `--faults`, and finds the size in which the rows of a sweep differ.

>>> to_text([{"partition": "100ms"}, {"lossy": {"drop": 0.1, "lasting": "1s"}, "crash": None}])
'partition:100ms/lossy:drop=0.1:lasting=1s,crash'
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

Row = str | Sequence[str] | Mapping[str, object]
"""The faults of one row: their names, or a mapping from each name to `None`, a size, or several sizes by name."""


def has_rows(faults: list[Any]) -> bool:
    """Returns whether each item of a list is a row, and not one fault."""
    return any(isinstance(item, (list, dict)) for item in faults)


def to_text(faults: object) -> str:
    """Returns the value of `--faults`, in which commas separate the faults of a row and slashes the rows."""
    if isinstance(faults, dict):
        return ",".join(name + _sizes_text(sizes) for name, sizes in faults.items()) or "none"
    if isinstance(faults, list):
        return ("/" if has_rows(faults) else ",").join(map(to_text, faults)) or "none"
    return str(faults)


def _sizes_text(sizes: object) -> str:
    if isinstance(sizes, dict):
        return "".join(f":{name}={size}" for name, size in sizes.items())
    return "" if sizes is None else f":{sizes}"


def varied_sizes(rows: Sequence[str]) -> dict[str, str]:
    """Returns the size of each row, if the rows differ in nothing but that size. Otherwise the result is empty."""
    words = {row: re.split("([,:=])", row) for row in rows}
    if len({len(parts) for parts in words.values()}) > 1:
        return {}
    columns = list(zip(*words.values(), strict=True))
    varied = [column for column in columns if len(set(column)) > 1]
    if len(words) == 1:
        varied = [column for column in columns if column[0][:1].isdigit()]
    return dict(zip(words, varied[0], strict=True)) if len(varied) == 1 else {}
