"""Temporary directories that live as long as the result that refers to them."""

from __future__ import annotations

import os
import shutil
import tempfile
import weakref
import zlib
from dataclasses import dataclass
from pathlib import Path


class Directory:
    """A directory that is deleted with this object. Unlike `TemporaryDirectory`, it does not warn about that."""

    def __init__(self) -> None:
        self.name = tempfile.mkdtemp(prefix="anachron-")
        weakref.finalize(self, _remove, self.name, os.getpid())

    def __reduce__(self) -> str:
        raise TypeError("a temporary directory cannot be pickled, because it is deleted with its owner")


def _remove(directory: str, owner: int) -> None:
    # A forked worker has a copy of each object, but the directory still belongs to its parent.
    if os.getpid() == owner:
        shutil.rmtree(directory, ignore_errors=True)


@dataclass(frozen=True)
class PackedFile:
    """The copy of a file that a pickled result carries, because the original may be gone when it is loaded."""

    name: str
    compressed: bytes

    @staticmethod
    def read(file: Path) -> PackedFile:
        return PackedFile(file.name, zlib.compress(file.read_bytes(), level=1))

    def matches(self, file: Path) -> bool:
        """Returns whether `file` exists and has the same content."""
        return file.is_file() and file.read_bytes() == zlib.decompress(self.compressed)

    def unpack(self) -> tuple[Directory, Path]:
        """Writes the file to a new directory, and returns both."""
        directory = Directory()
        file = Path(directory.name, self.name)
        file.write_bytes(zlib.decompress(self.compressed))
        return directory, file
