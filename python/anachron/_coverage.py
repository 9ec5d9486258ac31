"""Reads the account of what a run or a sweep has exercised."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def warnings(record: Mapping[str, Any]) -> list[str]:
    """Returns the warnings of a `run` or `sweep` record. One that does not record coverage has none."""
    return [f"{item['text']}; {item['hint']}" for item in record.get("coverage", {}).get("warnings", [])]


def remarks(counts: Mapping[str, int]) -> str:
    """Formats the counts that are not zero for a `repr`, as in ` (failed: 3, warnings: 1)`."""
    parts = [f"{name}: {count}" for name, count in counts.items() if count]
    return f" ({', '.join(parts)})" if parts else ""
