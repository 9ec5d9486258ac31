"""The task that runs one shard of a sweep on a worker. It carries its input files and returns its results."""

from __future__ import annotations

import hashlib
import multiprocessing
import os
import platform
import shutil
import subprocess
import sys
import tempfile
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from . import _executable
from ._errors import AnachronError, InputError
from ._inputs import Inputs

WATCHDOG = """
import os, shutil, signal, sys
process = sys.stdin.read()
try:
    os.kill(int(process), getattr(signal, "SIGKILL", signal.SIGTERM))
finally:
    shutil.rmtree(sys.argv[1], ignore_errors=True)
"""
"""A program that cleans up after a worker that was killed, which it notices because its input ends."""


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


def run_shard(arguments: list[str], inputs: Inputs, build: Build, stop_file: str, attempt: str) -> bytes:
    """Runs a sweep next to its inputs, and returns its compressed results.

    The caller creates `stop_file` when it stops waiting. Only workers on its machine see that.
    """
    try:
        own = Build.local()
        if build.matches(own):
            return _sweep(arguments, inputs, stop_file, attempt)
    except AnachronError as error:
        raise type(error)(f"{_name()}: {error}", error.code) from error
    except OSError as error:
        raise AnachronError(f"{_name()}: {error}") from error
    raise InputError(
        f"{_name()} has another build: {own} instead of {build}\n"
        "hint: install the same build of the package on every machine"
    )


def _sweep(arguments: list[str], inputs: Inputs, stop_file: str, attempt: str) -> bytes:
    with tempfile.TemporaryDirectory(prefix="anachron-") as root, _watchdog(root) as watch:
        results = Path(root, f"{attempt}.jsonl")
        _executable.call(
            [*arguments, "--out", str(results)],
            directory=str(inputs.unpack(Path(root))),
            on_start=watch,
            on_poll=lambda: _is_awaited(stop_file),
        )
        return zlib.compress(results.read_bytes(), level=1)


@contextmanager
def _watchdog(directory: str) -> Iterator[Callable[[int], None]]:
    """Yields a function that takes a process ID. If this process dies, that one is killed and `directory` removed."""
    command = [sys.executable, "-I", "-S", "-c", WATCHDOG, directory]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as watchdog:
        try:
            yield lambda process: print(process, file=watchdog.stdin, flush=True)
        finally:
            watchdog.kill()


def _is_awaited(stop_file: str) -> bool:
    """Returns whether the caller still wants the result of this thread's task."""
    if worker := _dask_worker():
        # Dask cannot stop a thread. It only marks the task, if it is cancelled or its client disconnects.
        task = worker.state.tasks.get(worker.get_current_task())
        return task is not None and task.state != "cancelled"
    parent = multiprocessing.parent_process()
    return not os.access(stop_file, os.F_OK) and (parent is None or parent.is_alive())


def _dask_worker() -> Any:
    """Returns the Dask worker that runs this thread, or `None`."""
    with suppress(KeyError, ValueError):
        return sys.modules["distributed"].get_worker()
    return None


def _name() -> str:
    worker = _dask_worker()
    return f"worker {worker.address if worker else os.getpid()} on {platform.node()}"
