"""Controls the processes of a lab's servers on a simulated host, which has no process table for psutil to read.

Each server starts in its own process group. A node consists of that group and any groups that its processes
create, as daemons and PostgreSQL's backends do.
"""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

CONNECTIONS = Path("/proc/net/anachron")
"""The simulator's table of the local port, remote port and process group of each open connection."""

GROUP_ORIGINS = Path("/proc/net/anachron-groups")
"""The simulator's table of each process group and the group from which it was created, oldest first."""

EXIT_POLL_INTERVAL = 0.001


@cache
def is_simulated() -> bool:
    """Returns whether this process runs on a host of `anachron cluster`."""
    try:
        # The simulator intercepts only attempts to open this file, so `exists` would not find it.
        CONNECTIONS.open("rb").close()
    except OSError:
        return False
    return True


class ProcessGroups:
    """Tracks the process groups of each node, with the same interface as `process_tree.ProcessTree`."""

    def __init__(self) -> None:
        self._children: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str, spawn: Callable[..., subprocess.Popen[bytes]]) -> int:
        """Starts a node's server by calling `spawn`, which must create a session, and returns its PID."""
        self._children[name] = spawn()
        return self._children[name].pid

    def _owners(self) -> dict[int, str]:
        """Maps process groups, including empty ones, to their nodes."""
        owners = {child.pid: name for name, child in self._children.items()}
        for group, origin in _read_table(GROUP_ORIGINS):
            if origin in owners:
                owners[group] = owners[origin]
        return owners

    def _send(self, name: str, number: int) -> bool:
        """Sends a signal to all groups of a node, and returns whether any process received it."""
        received = False
        for group, owner in self._owners().items():
            if owner == name:
                with suppress(ProcessLookupError):
                    os.killpg(group, number)
                    received = True
        return received

    def signal(self, name: str, number: int) -> None:
        """Sends a signal to all processes of a node. After SIGKILL, waits for them to exit."""
        if self._send(name, number) and number == signal.SIGKILL:
            self._children[name].wait()
            while self._send(name, number):
                time.sleep(EXIT_POLL_INTERVAL)

    def state(self, name: str) -> dict[str, Any]:
        """Returns whether a node has live processes, and the exit code of its initial process."""
        child = self._children.get(name)
        return {"running": self._send(name, 0), "code": None if child is None else child.poll()}

    def exposed_addresses(self, _: str) -> list[str]:
        """Returns no addresses, since no real machine can reach a simulated host."""
        return []

    def connection_owners(self) -> dict[tuple[int, int], str]:
        """Maps the local and remote port of each connection to the node that owns the local socket."""
        owners = self._owners()
        return {
            (local, remote): owners[group]
            for local, remote, group in _read_table(CONNECTIONS)
            if group in owners
        }

    def kill_all(self) -> None:
        """Kills every server. Shared memory needs no cleanup, because it is discarded with the simulated host."""
        for name in self._children:
            self.signal(name, signal.SIGKILL)


def _read_table(path: Path) -> list[list[int]]:
    return [[int(field) for field in line.split()] for line in path.read_bytes().splitlines()]
