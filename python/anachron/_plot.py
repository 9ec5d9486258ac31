"""Plots of sweep results."""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from . import _files

CONVERTED_KINDS = {".pdf": _files.PDF, ".png": _files.PNG}


@dataclass(frozen=True)
class Plot:
    """An SVG plot, displayed inline in a notebook."""

    svg: str = field(repr=False)
    _convert: Callable[[str], bytes] | None = field(default=None, repr=False, compare=False)
    """Returns the image in the format of a file extension."""

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes the plot as PDF or PNG if `path` has that extension, and otherwise as SVG.

        PDF and PNG require `rsvg-convert`. Raises `InputError` instead of replacing a file of another format.
        """
        suffix = Path(path).suffix.lower()
        if suffix in CONVERTED_KINDS and self._convert:
            _files.write(Path(path), self._convert(suffix), CONVERTED_KINDS[suffix])
        else:
            _files.write(Path(path), self.svg.encode(), _files.SVG)

    def _repr_svg_(self) -> str:
        return self.svg
