"""The `Node` API for controlling servers, and the connection to the supervisor process."""

from __future__ import annotations

import ctypes
import json
import os
import shlex
import shutil
import socket
import stat
import subprocess
import sys
import tempfile
import threading
import time
import warnings
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from .._errors import AnachronError
from .process_groups import is_simulated

if TYPE_CHECKING:
    from .faults import FaultLog

LOG_TAIL_LINES = 12
"""The number of lines of a server's log to include in an error."""

POLL_INTERVAL = 0.05


class SupervisorHandle:
    """A handle to the supervisor process in `supervisor.py`."""

    def __init__(self, *, namespaces: bool) -> None:
        if os.name == "nt":
            raise AnachronError("`Lab` requires Linux or macOS")
        if namespaces and is_simulated():
            raise AnachronError(
                "network namespaces are not available in the simulator\nhint: remove `namespaces=True`"
            )
        if not is_simulated() and find_spec("psutil") is None:
            raise AnachronError("`Lab` requires psutil\nhint: pip install psutil")
        script = Path(__file__).with_name("supervisor.py")
        self._process = subprocess.Popen(
            [sys.executable, str(script), *(["namespaces"] if namespaces else [])],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            encoding="utf-8",
            start_new_session=True,
        )
        self._lock = threading.Lock()
        self._original_namespace_fd: int | None = None
        if path := self.request("network")["path"]:
            self._original_namespace_fd = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            _enter_namespace(os.open(path, os.O_RDONLY))

    def request(self, action: str, **fields: object) -> dict[str, Any]:
        """Sends a request and waits for the response."""
        assert self._process.stdin is not None and self._process.stdout is not None
        with self._lock:
            try:
                self._process.stdin.write(json.dumps({"action": action, **fields}) + "\n")
                self._process.stdin.flush()
                line = self._process.stdout.readline()
            except (OSError, ValueError):
                line = ""
        if not line:
            raise AnachronError("the lab has been shut down, or its supervisor process has crashed")
        response: dict[str, Any] = json.loads(line)
        if "error" in response:
            raise AnachronError(response["error"])
        return response

    def close(self) -> None:
        """Shuts down the supervisor and waits until it has killed every server."""
        assert self._process.stdin is not None and self._process.stdout is not None
        with self._lock:
            self._process.stdin.close()
            self._process.wait()
            self._process.stdout.close()
            if self._original_namespace_fd is not None:
                _enter_namespace(self._original_namespace_fd)
                self._original_namespace_fd = None


def _enter_namespace(namespace_fd: int) -> None:
    """Moves this thread, and any thread or process that it starts, into a network namespace.

    Closes `namespace_fd` on success.
    """
    if ctypes.CDLL(None, use_errno=True).setns(namespace_fd, 0) != 0:
        raise AnachronError(f"cannot enter the lab's network namespace: {os.strerror(ctypes.get_errno())}")
    os.close(namespace_fd)


class Ports(NamedTuple):
    """A server's listening port and the proxy port that forwards to it."""

    public: int
    """The port that clients and other nodes connect to. Network faults are injected here."""
    listen: int
    """The port that the server binds to."""


class Node:
    """One server of the database under test, with its data directory, ports and processes."""

    def __init__(
        self, name: str, directory: Path, user: str | None, supervisor: SupervisorHandle, fault_log: FaultLog
    ) -> None:
        self.name = name
        self.directory = directory
        """The data directory, initially empty."""
        self.log = directory.with_name(f"{directory.name}.log")
        """The file that receives the server's standard output and standard error."""
        self._supervisor, self._fault_log = supervisor, fault_log
        self._ports: dict[str, Ports] = {}
        self._command: list[str] = []
        self._environment: dict[str, str] = {}
        self._ready: Callable[[], object] | None = None
        self._timeout = 0.0
        self._lifecycle_lock = threading.RLock()
        """Held during startup, so that the server is not paused, stopped or killed until `start` returns."""
        self._run_as = _prepare_user(user, directory)

    @property
    def host(self) -> str:
        """The address that the server binds to and that others connect to."""
        return str(self._supervisor.request("host", node=self.name)["host"])

    @property
    def port(self) -> int:
        """The port that clients and other nodes connect to. The server must advertise this port."""
        return self.ports().public

    @property
    def listen(self) -> int:
        """The port that the server must bind to."""
        return self.ports().listen

    def ports(self, name: str = "") -> Ports:
        """Returns a named pair of ports, for servers that need several: `node.ports("peers").listen`."""
        if name not in self._ports:
            listen = _free_port()
            public = self._supervisor.request("proxy", node=self.name, listen=listen)["port"]
            self._ports[name] = Ports(public, listen)
        return self._ports[name]

    def run(self, *command: object) -> None:
        """Runs a command to completion, for example to initialize the data directory."""
        job = f"{self.name} {command[0]}"
        self._launch(job, _to_argv(command))
        while (state := self._supervisor.request("state", node=job))["running"]:
            time.sleep(POLL_INTERVAL)
        if state["code"] != 0:
            raise AnachronError(
                f"{self.name}: {command[0]} exited with code {state['code']}{self._log_tail()}"
            )

    def start(
        self,
        *command: object,
        ready: Callable[[], object] | None = None,
        wait: bool = True,
        timeout: float = 30,
        **environment: str,
    ) -> None:
        """Starts the server and waits until it is ready.

        `command` is the executable and its arguments, either separately or as one string. Extra keyword
        arguments are environment variables. If `command` is omitted, the previous command, environment, `ready`
        and `timeout` are reused, and only `wait` has an effect.

        The server is ready when all of its ports accept connections and `ready()`, if given, neither raises
        nor returns `False`. If servers need each other to become ready, start them with `wait=False` and then
        call `wait()`.
        """
        if command:
            self._command, self._environment = _to_argv(command), environment
            self._ready, self._timeout = ready, timeout
        if not self._command:
            raise AnachronError(
                f"{self.name} has no previous command to restart\nhint: pass a command to `start`"
            )
        with self._lifecycle_lock:
            self._launch(self.name, self._command)
            self._fault_log.record_end("kill", self)
            if wait:
                self.wait()

    def _launch(self, name: str, command: list[str]) -> None:
        if shutil.which(command[0]) is None:
            raise AnachronError(f"{self.name}: executable not found: {command[0]}")
        self._supervisor.request(
            "start",
            node=name,
            namespace=self.name,
            command=command,
            directory=str(self.directory),
            log=str(self.log),
            env=self._environment,
            user=self._run_as,
        )

    def wait(self) -> None:
        """Waits until the server is ready."""
        deadline, reason = time.monotonic() + self._timeout, ""
        while time.monotonic() < deadline:
            state = self._supervisor.request("state", node=self.name)
            if not state["running"]:
                raise AnachronError(f"{self.name} exited with code {state['code']}{self._log_tail()}")
            try:
                for ports in self._ports.values():
                    reason = f"port {ports.listen} is not accepting connections"
                    socket.create_connection((self.host, ports.listen), 1).close()
                reason = "the `ready` check failed"
                if self._ready is None or self._ready() is not False:
                    self._warn_if_exposed()
                    return
            except Exception as error:
                reason += f" ({error})"
            time.sleep(POLL_INTERVAL)
        raise AnachronError(f"{self.name} is not ready after {self._timeout:g} s: {reason}{self._log_tail()}")

    def _warn_if_exposed(self) -> None:
        if addresses := self._supervisor.request("exposed", node=self.name)["addresses"]:
            warnings.warn(
                f"{self.name} is listening on {', '.join(addresses)}, which other machines may be able to reach\n"
                "hint: bind it to 127.0.0.1",
                stacklevel=4,
            )

    def _log_tail(self) -> str:
        try:
            lines = self.log.read_text(encoding="utf-8", errors="replace").splitlines()[-LOG_TAIL_LINES:]
        except OSError:
            lines = []
        return "".join(f"\n  {line}" for line in lines) if lines else " (no output)"

    def pause(self) -> None:
        """Suspends the server's processes with SIGSTOP. Its connections stay open."""
        self._signal("pause", starts_fault="pause")

    def resume(self) -> None:
        """Resumes a paused server."""
        self._signal("resume", ends_fault="pause")

    def kill(self) -> None:
        """Kills the server's processes with SIGKILL. `start()` restarts it with the same data directory."""
        self._signal("kill", starts_fault="kill")

    def stop(self, timeout: float = 30) -> None:
        """Sends SIGTERM and waits for the server to exit."""
        self._signal("stop", starts_fault="kill")
        deadline = time.monotonic() + timeout
        while self.running:
            if time.monotonic() > deadline:
                raise AnachronError(f"{self.name} did not exit within {timeout:g} s of SIGTERM")
            time.sleep(POLL_INTERVAL)

    def _signal(self, signal: str, *, starts_fault: str | None = None, ends_fault: str | None = None) -> None:
        with self._lifecycle_lock:
            if starts_fault is not None:
                self._fault_log.record_start(starts_fault, self)
            self._supervisor.request("signal", node=self.name, signal=signal)
            if ends_fault is not None:
                self._fault_log.record_end(ends_fault, self)

    @property
    def running(self) -> bool:
        """Whether any of the server's processes is alive, including paused ones."""
        return bool(self._supervisor.request("state", node=self.name)["running"])

    def __repr__(self) -> str:
        return f"<Node {self.name}>"


def _to_argv(command: tuple[object, ...]) -> list[str]:
    return shlex.split(str(command[0])) if len(command) == 1 else [str(argument) for argument in command]


def _prepare_user(name: str | None, directory: Path) -> str | None:
    """Returns the user to run the server as, or `None` if no user is given or this process is not root.

    Makes that user the owner of the data directory, and makes its parents within the temporary directory
    traversable.
    """
    if name is None or os.geteuid() != 0:
        return None
    shutil.chown(directory, name, name)
    temp_root = Path(tempfile.gettempdir()).resolve()
    for parent in directory.parents:
        if not parent.stat().st_mode & stat.S_IXOTH:
            if not parent.is_relative_to(temp_root):
                raise AnachronError(
                    f"user {name} cannot access {directory}: {parent} lacks execute permission for others"
                )
            parent.chmod(parent.stat().st_mode | stat.S_IXOTH)
    return name


def _free_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        port: int = listener.getsockname()[1]
        return port
