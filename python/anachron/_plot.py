"""Plots of sweep results."""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True)
class Plot:
    """An SVG plot, displayed inline in a notebook."""

    svg: str = field(repr=False)
    _convert: Callable[[str], bytes] | None = field(default=None, repr=False, compare=False)
    """Returns the image in the format of a file extension."""

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes the plot as PDF or PNG if `path` has that extension, and otherwise as SVG.

        PDF and PNG require `rsvg-convert`.
        """
        suffix = Path(path).suffix.lower()
        if suffix in (".pdf", ".png") and self._convert:
            Path(path).write_bytes(self._convert(suffix))
        else:
            Path(path).write_text(self.svg, encoding="utf-8")

    def _repr_svg_(self) -> str:
        return self.svg
