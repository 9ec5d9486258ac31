"""Writes the package's output files, without replacing a file of another kind."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from ._errors import InputError

MAX_START_BYTES = 1 << 24
"""The most that is read of a file to recognize it. The first line of a history may hold a large value."""


@dataclass(frozen=True)
class Kind:
    """A kind of output file."""

    name: str
    """The noun for error messages, with its article."""
    matches: Callable[[bytes], object]
    """Returns a true value if a file that starts with these bytes is of this kind."""


def _is_history(start: bytes) -> bool:
    try:
        record = json.loads(start.partition(b"\n")[0])
    except (ValueError, RecursionError):
        return False
    if not isinstance(record, dict):
        return False
    # A lab's history may start with a fault.
    return record.get("event") == "fault" or ("f" in record and ("client" in record or "process" in record))


HISTORY = Kind("a history in JSON Lines", _is_history)
SVG = Kind("an SVG image", re.compile(rb"\s*(<\?xml[^>]*>\s*)?<svg\b").match)
PDF = Kind("a PDF document", re.compile(rb"%PDF-").match)
PNG = Kind("a PNG image", re.compile(rb"\x89PNG").match)


def ensure_replaceable(path: Path, kind: Kind) -> None:
    """Raises `InputError` if `path` is a file that is neither empty nor of this kind."""
    if not path.is_file():
        return
    with path.open("rb") as file:
        start = file.read(MAX_START_BYTES)
    if start and not kind.matches(start):
        raise InputError(
            f"cannot write to `{path}`: the file exists, and is not {kind.name}\n"
            "hint: choose another path, or delete the file"
        )


def write(path: Path, content: bytes, kind: Kind) -> None:
    """Writes a file atomically, unless it has another kind. Follows symbolic links, and writes pipes and devices directly."""
    ensure_replaceable(path, kind)
    if path.exists() and not path.is_file():
        path.write_bytes(content)
        return
    target = path.resolve()
    temporary = target.with_name(f".{target.name}.{os.urandom(16).hex()}")
    try:
        temporary.write_bytes(content)
        if target.exists():
            temporary.chmod(target.stat().st_mode)
        temporary.replace(target)
    finally:
        temporary.unlink(missing_ok=True)
