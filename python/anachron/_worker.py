"""The task that runs one shard of a sweep on a worker. It carries its input files and returns its results."""

from __future__ import annotations

import hashlib
import json
import platform
import re
import shutil
import tempfile
import zlib
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from . import _executable
from ._errors import InputError

STRING_OR_COMMENT = re.compile(r'("(?:[^"\\]|\\.)*")|//[^\n]*|/\*.*?\*/', re.DOTALL)
DELAY_FILE = re.compile(r'("empirical"\s*:\s*\{\s*"file"\s*:\s*)"([^"]*)"')

abandoned: set[str] = set()
"""The IDs of the attempts whose caller has stopped waiting. Only workers in the caller's process see them."""


@dataclass(frozen=True)
class Build:
    """The identity of an executable."""

    version: str
    system: str
    checksum: str

    @staticmethod
    def local() -> Build:
        """Identifies this machine's executable."""
        path = Path(shutil.which(_executable.find()) or _executable.find())
        return _identify(path, path.stat().st_mtime_ns)

    def matches(self, other: Build) -> bool:
        """Returns whether both are the same file, or were built from one commit for different platforms."""
        is_port = self.system != other.system and "commit" in self.version
        return self.version == other.version and (is_port or self.checksum == other.checksum)

    def __str__(self) -> str:
        return f"{self.version} ({self.system}, SHA-256 {self.checksum[:12]})"


@cache
def _identify(path: Path, _modified: int) -> Build:
    version = ", ".join(_executable.call(["--version"]).text.splitlines())
    system = f"{platform.system()} {platform.machine()}"
    return Build(version, system, hashlib.sha256(path.read_bytes()).hexdigest())


def pack(scenario: Path) -> dict[str, bytes]:
    """Returns a valid scenario and its files of measured delays, renamed to fit in one directory."""
    files: dict[str, bytes] = {}

    def rename(match: re.Match[str]) -> str:
        delays = (scenario.parent / match[2]).read_bytes()
        name = f"delays-{hashlib.sha256(delays).hexdigest()}.txt"
        files[name] = delays
        return f'{match[1]}"{name}"'

    data = scenario.read_bytes()
    text = STRING_OR_COMMENT.sub(lambda match: match[1] or " ", data.decode(json.detect_encoding(data)))
    files[scenario.name] = DELAY_FILE.sub(rename, text).encode()
    return files


def run_shard(arguments: list[str], files: dict[str, bytes], build: Build, attempt: str) -> bytes:
    """Runs a sweep next to `files`, and returns its compressed results."""
    if not build.matches(own := Build.local()):
        raise InputError(
            f"the worker on {platform.node()} has another build: {own} instead of {build}\n"
            "hint: install the same build of the package on every machine"
        )
    with tempfile.TemporaryDirectory(prefix="anachron-") as directory:
        for name, content in files.items():
            Path(directory, name).write_bytes(content)
        results = Path(directory, f"{attempt}.jsonl")
        if files:
            arguments = [arguments[0], str(Path(directory, arguments[1])), *arguments[2:]]
        _executable.call([*arguments, "--out", str(results)], on_poll=lambda: attempt not in abandoned)
        return zlib.compress(results.read_bytes(), level=1)
