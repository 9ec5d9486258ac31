"""A register, for the rows that measure a model written in Python."""

from typing import Any

initial = None


def step(value: int | None, op: Any) -> tuple[int | None, int | None]:
    """Return the next value and the result."""
    return (op.arg, None) if op.f == "write" else (value, value)


def read_only(op: Any) -> bool:
    """Return whether the operation leaves the value unchanged."""
    return bool(op.f == "read")
