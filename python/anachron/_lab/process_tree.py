"""Controls the processes of a lab's servers on a real machine, where psutil can list them."""

from __future__ import annotations

import contextlib
import ctypes
import signal
import subprocess
import sys
from collections.abc import Callable
from ipaddress import ip_address
from typing import Any

import psutil

if __package__:
    from .shared_memory import SharedMemory
else:  # The supervisor runs as a script.
    from shared_memory import SharedMemory  # type: ignore[import-not-found, no-redef]

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
"""Options of Linux's `prctl`."""


class ProcessTree:
    """Tracks the processes of each node: the one that was started, and its descendants."""

    def __init__(self, node_variable: str) -> None:
        """`node_variable` is the environment variable that identifies the node of a daemonized process."""
        self._node_variable = node_variable
        self._children: dict[str, subprocess.Popen[bytes]] = {}
        self._shared_memory = SharedMemory()
        self._libc = ctypes.CDLL(None) if sys.platform == "linux" else None
        if self._libc is not None:
            # Adopt servers that daemonize, which would otherwise be reparented to init.
            self._libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)

    def start(self, name: str, spawn: Callable[..., subprocess.Popen[bytes]]) -> int:
        """Starts a node's server by calling `spawn` with extra arguments for `Popen`, and returns its PID."""
        self._shared_memory.before_start(name)
        self._children[name] = spawn(preexec_fn=self._die_with_parent if self._libc else None)
        return self._children[name].pid

    def _die_with_parent(self) -> None:
        """Asks the kernel to kill the server if the supervisor dies before it can clean up."""
        assert self._libc is not None
        self._libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)

    def descendants(self) -> dict[psutil.Process, str | None]:
        """Maps each descendant of the supervisor to its node, or to `None`. Scans the process table once."""
        nodes = {child.pid: name for name, child in self._children.items() if child.poll() is None}
        owners: dict[psutil.Process, str | None] = {}
        for process in psutil.Process().children(recursive=True):  # Parents come first.
            with contextlib.suppress(psutil.NoSuchProcess):
                # A reparented process is identified by its environment.
                owners[process] = (
                    nodes.get(process.pid)
                    or nodes.get(process.ppid())
                    or _getenv(process, self._node_variable)
                )
                if name := owners[process]:
                    nodes[process.pid] = name
        return owners

    def processes(self, name: str) -> list[psutil.Process]:
        """Returns the live processes of a node."""
        return [
            process for process, node in self.descendants().items() if node == name and _is_alive(process)
        ]

    def signal(self, name: str, number: int) -> None:
        """Sends a signal to all processes of a node. After SIGKILL, waits for them to exit."""
        signalled: set[psutil.Process] = set()
        # Repeat, because a process may fork while the others are being signalled.
        while new := [process for process in self.processes(name) if process not in signalled]:
            self._shared_memory.track(name, (process.pid for process in new))
            for process in new:
                signalled.add(process)
                with contextlib.suppress(psutil.NoSuchProcess):
                    process.send_signal(number)
            if number == signal.SIGTERM:
                break
        if number == signal.SIGKILL:
            if (child := self._children.get(name)) is not None:
                child.wait()
            psutil.wait_procs(list(signalled), timeout=10)

    def state(self, name: str) -> dict[str, Any]:
        """Returns whether a node has live processes, and the exit code of its initial process."""
        child = self._children.get(name)
        processes = self.processes(name)
        # Record the shared memory now, in case the server later crashes without being signalled.
        self._shared_memory.track(name, (process.pid for process in processes))
        return {"running": bool(processes), "code": None if child is None else child.poll()}

    def exposed_addresses(self, name: str) -> list[str]:
        """Returns the non-loopback addresses on which a node listens."""
        addresses = set()
        for process in self.processes(name):
            addresses |= {
                str(entry.laddr.ip) for entry in _connections(process) if entry.status == psutil.CONN_LISTEN
            }
        return sorted(address for address in addresses if not ip_address(address).is_loopback)

    def connection_owners(self) -> dict[tuple[int, int], str]:
        """Maps the local and remote port of each connection to the node that owns the local socket.

        New connections wait for this lookup during a fault, so it must be fast. On Linux, reading the
        system-wide connection table takes most of the time, so the table is read once for all processes.
        """
        nodes = {process: name for process, name in self.descendants().items() if name}
        names = {process.pid: name for process, name in nodes.items()}
        if sys.platform == "linux":
            connections = [(entry.pid, entry) for entry in psutil.net_connections("tcp")]
        else:
            connections = [(process.pid, entry) for process in nodes for entry in _connections(process)]
        return {
            (entry.laddr.port, entry.raddr.port): names[pid]
            for pid, entry in connections
            if pid in names and entry.laddr and entry.raddr
        }

    def kill_all(self) -> None:
        """Kills every descendant of the supervisor, and removes the shared memory that they leave behind."""
        try:
            for process, name in self.descendants().items():
                if name is not None:
                    self._shared_memory.track(name, [process.pid])
        finally:
            self._kill_descendants()
        self._shared_memory.remove_unused()

    def _kill_descendants(self) -> None:
        for _ in range(100):
            remaining = [
                process for process in psutil.Process().children(recursive=True) if _is_alive(process)
            ]
            if not remaining:
                return
            for process in remaining:
                with contextlib.suppress(psutil.NoSuchProcess):
                    process.kill()
            psutil.wait_procs(remaining, timeout=0.2)


def _connections(process: psutil.Process) -> list[Any]:
    try:
        return list(process.net_connections("tcp"))
    except psutil.Error:
        return []


def _is_alive(process: psutil.Process) -> bool:
    try:
        return process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def _getenv(process: psutil.Process, name: str) -> str | None:
    try:
        return process.environ().get(name)
    except psutil.Error:
        return None
