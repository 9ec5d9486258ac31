"""Copies the input files of a sweep to workers that do not share the caller's disk."""

from __future__ import annotations

import hashlib
import json
import os
import re
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

STRING_OR_COMMENT = re.compile(r'("(?:[^"\\]|\\.)*")|//[^\n]*|/\*.*?\*/', re.DOTALL)
DELAY_FILE = re.compile(r'("empirical"\s*:\s*\{\s*"file"\s*:\s*)"([^"]*)"')
FILE_FIELD = re.compile(r'"file"\s*:\s*("(?:[^"\\]|\\.)*")')


@dataclass(frozen=True)
class Inputs:
    """A scenario and its files of measured delays."""

    files: dict[str, bytes]
    """The compressed contents, by their path relative to the scenario."""

    @staticmethod
    def pack(scenario: Path | None, arguments: Sequence[str]) -> Inputs:
        """Reads the files of a valid sweep. `scenario` is `None` unless it is a file."""
        base = scenario.parent if scenario else Path()
        # These names label the rows, so they cannot change.
        names = [name for name in _overridden_files(arguments) if not Path(name).anchor]
        files = {name: (base / name).read_bytes() for name in names if (base / name).is_file()}

        def rename(match: re.Match[str]) -> str:
            delays = (base / match[2]).read_bytes()
            name = f"delays-{hashlib.sha256(delays).hexdigest()}.txt"
            files[name] = delays
            return f'{match[1]}"{name}"'

        if scenario:
            data = scenario.read_bytes()
            text = STRING_OR_COMMENT.sub(
                lambda match: match[1] or " ", data.decode(json.detect_encoding(data))
            )
            files[scenario.name] = DELAY_FILE.sub(rename, text).encode()
        return Inputs({name: zlib.compress(content, level=1) for name, content in files.items()})

    def unpack(self, root: Path) -> Path:
        """Writes the files below `root`, and returns the directory to which their paths are relative."""
        depth = max((Path(name).parts.count(os.pardir) for name in self.files), default=0)
        base = root.joinpath(*["nested"] * depth)
        for name, content in self.files.items():
            (base / name).parent.mkdir(parents=True, exist_ok=True)
            (base / name).write_bytes(zlib.decompress(content))
        return base


def _overridden_files(arguments: Sequence[str]) -> Iterator[str]:
    """Yields the delay files that the values of `--set` and `--vary` name."""
    for argument in arguments:
        yield from map(json.loads, FILE_FIELD.findall(argument))
        _, _, values = argument.partition(".empirical.file=")
        try:
            yield from json.loads(f"[{values}]")
        except json.JSONDecodeError:
            yield from values.split(",")
