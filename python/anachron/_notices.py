"""Reads the notices of a result: its failures, warnings and notes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Notice:
    """A failure, a warning or a note about a result."""

    code: str
    """A stable name for programs."""
    level: str
    """`failure`, `warning` or `note`. A warning is a reason to doubt a pass, which `--strict` rejects."""
    subject: str | None
    """The history, variant or row that the notice is about, or `None` if it is about the whole result."""
    text: str
    """What is the case."""
    hint: str | None
    """What to do about it."""

    @classmethod
    def from_json(cls, fields: Mapping[str, Any]) -> Notice:
        """Converts an element of the JSON field `notices`."""
        return cls(fields["code"], fields["level"], fields["subject"], fields["text"], fields["hint"])

    def __str__(self) -> str:
        subject = f"{self.subject}: " if self.subject else ""
        hints = "".join(f"\nhint: {hint}" for hint in (self.hint or "").splitlines())
        return f"{self.level}: {subject}{self.text}{hints}"


def read_notices(record: Mapping[str, Any]) -> list[Notice]:
    """Returns the notices of a JSON record, if it has any."""
    return [Notice.from_json(fields) for fields in record.get("notices", [])]


def format_notices(notices: Iterable[Notice]) -> str:
    """Returns the lines of each distinct notice."""
    return "".join(f"{notice}\n" for notice in dict.fromkeys(notices))
