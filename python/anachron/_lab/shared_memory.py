"""Removes the shared memory that killed servers leave behind. Does nothing except on Linux.

Named shared memory outlives its processes, and a server that receives SIGKILL cannot remove its own. An object
is removed only if it appeared after a server was started, belongs to that server, and is no longer in use.
An unmapped file is also removed if it is listed in a PostgreSQL control file that meets these conditions.
"""

from __future__ import annotations

import ctypes
import struct
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

SHM_DIRECTORY = "/dev/shm/"
IPC_RMID = 0
"""The `shmctl` command that removes a segment."""

POSTGRESQL_CONTROL_MAGIC = struct.pack("I", 0x9A503D32)
"""The first bytes of the file in which a PostgreSQL server lists the handles of its other shared memory files."""


class Segment(NamedTuple):
    """A System V shared memory segment."""

    id: int
    creator_pid: int


class File(NamedTuple):
    """A POSIX shared memory object. The inode distinguishes it from a later object with the same name."""

    path: str
    inode: int


class SharedMemory:
    """Tracks the shared memory of a lab's servers."""

    def __init__(self) -> None:
        self._preexisting: dict[str, set[Segment | File]] = {}
        self._segments: set[Segment] = set()
        self._files: set[File] = set()

    def before_start(self, node: str) -> None:
        """Records the objects that exist before a node's server starts, which it therefore did not create."""
        self._preexisting[node] = {*_list_segments(), *_list_files()}

    def track(self, node: str, pids: Iterable[int]) -> None:
        """Records the shared memory objects of a node's processes. Files are found only while a process is alive."""
        pids, preexisting = set(pids), self._preexisting.get(node)
        if preexisting is None:
            return
        self._segments |= {
            segment for segment in _list_segments() if segment.creator_pid in pids
        } - preexisting
        # Linux does not record the creator of a file, so attribute it to the server that maps it.
        self._files |= _mapped_files(pids) - preexisting

    def remove_unused(self) -> None:
        """Removes the tracked objects that no process has attached or mapped."""
        for segment, attachments in _list_segments().items():
            if segment in self._segments and attachments == 0:
                ctypes.CDLL(None).shmctl(segment.id, IPC_RMID, None)
        existing = _list_files()
        if files := self._files & existing:
            pids = [int(entry.name) for entry in Path("/proc").iterdir() if entry.name.isdecimal()]
            mapped = _mapped_files(pids)
            unused = files - mapped
            listed = {path for file in unused for path in _postgresql_files(file)}
            for file in unused | {file for file in existing - mapped if file.path in listed}:
                with suppress(OSError):
                    Path(file.path).unlink()


def _list_segments() -> dict[Segment, int]:
    """Maps each segment to its number of attachments."""
    header, *rows = [line.split() for line in _read_lines("/proc/sysvipc/shm")] or [[]]
    records = [dict(zip(header, row, strict=False)) for row in rows]
    return {Segment(int(record["shmid"]), int(record["cpid"])): int(record["nattch"]) for record in records}


def _list_files() -> set[File]:
    files = set()
    for path in Path(SHM_DIRECTORY).glob("*"):
        with suppress(OSError):
            files.add(File(str(path), path.lstat().st_ino))
    return files


def _mapped_files(pids: Iterable[int]) -> set[File]:
    files = set()
    for pid in pids:
        for line in _read_lines(f"/proc/{pid}/maps"):
            match line.split(maxsplit=5):
                case [_, _, _, _, inode, path] if path.startswith(SHM_DIRECTORY):
                    files.add(File(path, int(inode)))
    return files


def _postgresql_files(control: File) -> set[str]:
    """Returns the paths that a PostgreSQL control file may refer to, or nothing for any other file.

    On an idle standby, no process maps the statistics file, so only the control file reveals its owner.
    """
    with suppress(OSError, struct.error), Path(control.path).open("rb") as file:
        if file.read(4) == POSTGRESQL_CONTROL_MAGIC:
            # The layout depends on the version. Try every 32-bit word as a handle: handles are
            # random, so other words are unlikely to match a file.
            return {f"{SHM_DIRECTORY}PostgreSQL.{word}" for (word,) in struct.iter_unpack("I", file.read())}
    return set()


def _read_lines(path: str) -> list[str]:
    try:
        return Path(path).read_text(encoding="utf-8", errors="surrogateescape").splitlines()
    except OSError:
        return []
