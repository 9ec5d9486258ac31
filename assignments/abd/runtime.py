"""The event loop of a node: messages, timers and persistent storage. You do not need to change this file.

Subclass `Node` and define a method `on_TYPE(message)` for each type of message. Handlers and timers run
one at a time, so they need no locks, but they must not block, sleep or start threads.
"""

# Importing pathlib would slow down each of the many starts of a node.
# ruff: noqa: PTH105, PTH110, PTH118, PTH123

from __future__ import annotations

import _thread
import heapq
import itertools
import json
import os
import select
import sys
import time
from collections.abc import Callable
from typing import Any

Body = dict[str, Any]

# Maelstrom error codes. Each of these four guarantees that the request had no effect.
NOT_SUPPORTED = 10
TEMPORARILY_UNAVAILABLE = 11
KEY_DOES_NOT_EXIST = 20
PRECONDITION_FAILED = 22


def error(code: int, text: str) -> Body:
    """Returns the body of an error response."""
    return {"type": "error", "code": code, "text": text}


def execute(store: dict[str, Any], request: Body) -> Body:
    """Executes a `read`, `write` or `cas` on `store`, and returns the body of the response."""
    # A key may be a number, but the keys of a JSON object are strings.
    key = str(request["key"])
    if request["type"] == "write":
        store[key] = request["value"]
        return {"type": "write_ok"}
    if key not in store:
        return error(KEY_DOES_NOT_EXIST, "key not found")
    if request["type"] == "read":
        return {"type": "read_ok", "value": store[key]}
    if store[key] != request["from"]:
        return error(PRECONDITION_FAILED, f"the value is {store[key]}")
    store[key] = request["to"]
    return {"type": "cas_ok"}


def log(*values: object) -> None:
    """Prints to standard error, which appears in the report. Standard output is only for messages."""
    print(*values, file=sys.stderr)


class Message:
    """A message from the client or node `src`."""

    def __init__(self, src: str, body: Body) -> None:
        self.src = src
        self.body = body


class Timer:
    """A callback that `Node.after` has scheduled."""

    def __init__(self, callback: Callable[[], object]) -> None:
        self.callback = callback
        self.is_cancelled = False

    def cancel(self) -> None:
        """Prevents the callback from running. Does nothing if it has already run."""
        self.is_cancelled = True


class Node:
    """One member of a cluster."""

    id: str
    """The name of this node."""
    nodes: list[str]
    """The names of all nodes, in the same order on every node."""
    peers: list[str]
    """The names of the other nodes."""
    majority: int
    """The size of the smallest majority of `nodes`."""

    def __init__(self) -> None:
        self._timers: list[tuple[float, int, Timer]] = []
        self._timer_ids = itertools.count()
        self.__last_report = "{}"
        self.__outbox: list[tuple[str, str]] | None = None

    def start(self) -> None:
        """Runs once the node knows its name, before any handler. It also runs after each restart."""

    def reported_state(self) -> Body:
        """Returns the state to show in the report. It is read whenever the node has handled its input and timers."""
        return {}

    def send(self, dest: str, body: Body) -> None:
        """Sends a message, whose `body` must have a `type`. A node may send messages to itself."""
        self.__write(self.id, dest, body)

    def reply(self, request: Message, body: Body) -> None:
        """Responds to a client's request."""
        self.send(request.src, {**body, "in_reply_to": request.body["msg_id"]})

    def forward(self, request: Message, dest: str) -> None:
        """Passes a client's request to another node, which receives it as if the client had sent it."""
        self.__write(request.src, dest, request.body)

    def after(self, seconds: float, callback: Callable[[], object]) -> Timer:
        """Runs `callback` once, after a delay."""
        timer = Timer(callback)
        heapq.heappush(self._timers, (time.monotonic() + seconds, next(self._timer_ids), timer))
        return timer

    def every(self, seconds: float, callback: Callable[[], object]) -> None:
        """Runs `callback` periodically, for as long as the node is up."""

        def tick() -> None:
            self.after(seconds, tick)
            callback()

        self.after(seconds, tick)

    def save(self, state: Body) -> None:
        """Replaces the node's persistent state. Nothing else survives a crash."""
        file, data = self._state_file(), json.dumps(state).encode()
        can_lose_power = "ANACHRON_POWER_LOSS" in os.environ
        if isinstance(_input, _Lockstep) and not can_lose_power:
            # A node is killed only between steps. On Windows, a virus scanner can make the renaming below fail.
            with open(os.open(file, os.O_WRONLY | os.O_CREAT), "wb") as stream:
                stream.write(data)
                stream.truncate()
            return
        # Renaming is atomic, so a kill in the middle of the write (possible with `--live`) keeps the old state.
        with open(file + ".tmp", "wb") as stream:
            stream.write(data)
        if can_lose_power:
            _sync(file + ".tmp")
        os.replace(file + ".tmp", file)
        if can_lose_power:
            _sync(os.environ["ANACHRON_DISK"])

    def load(self) -> Body:
        """Returns the state that was last saved, or an empty dictionary."""
        if not os.path.exists(self._state_file()):
            return {}
        with open(self._state_file(), "rb") as stream:
            state: Body = json.load(stream)
        return state

    def show(self, **state: object) -> None:
        """Shows a state in the report. If you override `reported_state`, you do not need to call this."""
        log("@state", json.dumps(state))

    def run(self) -> None:
        """Handles messages and timers until standard input is closed."""
        while True:
            while self._timers and self._timers[0][2].is_cancelled:
                heapq.heappop(self._timers)
            lines = _input.receive(max(0, self._timers[0][0] - time.monotonic()) if self._timers else None)
            if lines is None:
                return
            # Messages wait for the report of the state that they depend on, even if a handler takes time.
            self.__outbox = []
            try:
                self.__step(lines)
            finally:
                # Sorting keeps a run from depending on the order of a set of nodes, which varies between machines.
                outbox, self.__outbox = sorted(self.__outbox, key=lambda item: str(item[0])), None
                sys.stdout.write("".join([line for _, line in outbox]))

    def __step(self, lines: list[bytes]) -> None:
        for line in lines:
            envelope = json.loads(line)
            self.__handle(Message(envelope["src"], envelope["body"]))
        while self._timers and self._timers[0][0] <= time.monotonic():
            _, _, timer = heapq.heappop(self._timers)
            if not timer.is_cancelled:
                timer.callback()
        self.__report()

    def __report(self) -> None:
        state = self.reported_state() if hasattr(self, "majority") else {}
        report = _encode_report(state)
        if report != self.__last_report:
            self.__last_report = report
            log("@state", report)

    def __handle(self, message: Message) -> None:
        if message.body["type"] != "init":
            getattr(self, "on_" + message.body["type"])(message)
            return
        self.id, self.nodes = message.body["node_id"], message.body["node_ids"]
        self.peers = [node for node in self.nodes if node != self.id]
        self.majority = len(self.nodes) // 2 + 1
        if "ANACHRON_POWER_LOSS" in os.environ:
            # A kill may have interrupted `save` before its last sync.
            _sync(os.environ["ANACHRON_DISK"])
        self.reply(message, {"type": "init_ok"})
        self.start()

    def __write(self, src: str, dest: str, body: Body) -> None:
        line = json.dumps({"src": src, "dest": dest, "body": body}) + "\n"
        if self.__outbox is None:
            sys.stdout.write(line)
        else:
            self.__outbox.append((dest, line))

    def _state_file(self) -> str:
        return os.path.join(os.environ["ANACHRON_DISK"], "state.json")


# The rest of this file connects a node to Anachron. You do not need to read it.

_encode_report = json.JSONEncoder(skipkeys=True, default=lambda value: {"python": repr(value)}).encode


def _sync(path: str) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


class _Pipe:
    """Standard input, for a node that uses the operating system's clocks, as with `--live`."""

    def __init__(self) -> None:
        self.partial_line = b""
        self.chunks: Any = None

    def receive(self, timeout: float | None) -> list[bytes] | None:
        """Waits for at most `timeout` seconds. Returns the lines that have arrived, or `None` at the end of the input."""
        sys.stdout.flush()
        chunk = self.read(timeout)
        if chunk == b"":
            return None
        *lines, self.partial_line = (self.partial_line + (chunk or b"")).split(b"\n")
        return lines

    def read(self, timeout: float | None) -> bytes | None:
        """Returns the bytes that are available, or `None` after the timeout."""
        if sys.platform != "win32":
            return os.read(0, 1 << 16) if select.select([0], [], [], timeout)[0] else None
        # On Windows, `select` accepts only sockets.
        import queue
        import threading

        if self.chunks is None:
            self.chunks = queue.SimpleQueue()
            threading.Thread(target=self.copy_input, daemon=True).start()
        try:
            return bytes(self.chunks.get(timeout=timeout))
        except queue.Empty:
            return None

    def copy_input(self) -> None:
        """Moves standard input to the queue."""
        while chunk := os.read(0, 1 << 16):
            self.chunks.put(chunk)
        self.chunks.put(b"")


class _Lockstep:
    """Standard input, clocks and randomness, for a node that takes its virtual time from Anachron.

    See Anachron's docs/node-runtime.md#lockstep. Times are in nanoseconds.
    """

    MONOTONIC, WALL = 0, 1
    SYSTEM_CLOCKS = (time.monotonic_ns, time.time_ns)
    # Each reading advances a clock, so that no two are equal. A node that gets too far ahead waits for virtual time.
    TICK, MAX_LEAD = 1_001, 1_000_000

    def __init__(self, setting: str, is_supervised: bool) -> None:
        self.is_supervised, self.thread = is_supervised, _thread.get_ident()
        seed, *self.now = map(int, setting.split())
        self.readings = list(self.now)
        self.inbox: list[bytes] = []
        self.replace_library(seed)
        print("@lockstep", flush=True)
        self.start_step()

    def receive(self, timeout: float | None) -> list[bytes] | None:
        """Waits for at most `timeout` seconds, and returns the lines that have arrived."""
        if not self.inbox and timeout != 0:
            self.wait(None if timeout is None else self.deadline(timeout))
        lines, self.inbox = self.inbox, []
        return lines

    def deadline(self, seconds: float) -> int:
        """Returns the monotonic time after a delay."""
        return min(self.readings[self.MONOTONIC] + int(min(seconds, 1e9) * 1e9) + 1, 2**64 - 1)

    def wait(self, deadline: int | None) -> None:
        """Ends the step, and waits for the next."""
        threading = sys.modules.get("threading")
        if not self.is_supervised and threading and threading.active_count() > 1:
            raise RuntimeError("threads cannot run in lockstep; use `self.after` and `self.every` instead")
        sys.stderr.flush()
        sys.stdout.write("@idle\n" if deadline is None else f"@idle {deadline}\n")
        sys.stdout.flush()
        self.start_step()

    def start_step(self) -> None:
        """Reads the clocks and the messages of a step."""
        for line in sys.stdin.buffer:
            if line.startswith(b"@step"):
                return
            if line.startswith(b"@time"):
                for clock, now in enumerate(map(int, line.split()[1:3])):
                    is_set_back = now < self.now[clock]
                    self.readings[clock] = now if is_set_back else max(now, self.readings[clock])
                    self.now[clock] = now
            else:
                self.inbox.append(line)
        sys.exit()

    def is_other_thread(self) -> bool:
        """Returns whether the caller is a thread that takes its time from the supervisor."""
        return self.is_supervised and _thread.get_ident() != self.thread

    def read_clock(self, clock: int) -> int:
        """Returns the time on one of the two clocks."""
        if self.is_other_thread():
            return self.SYSTEM_CLOCKS[clock]()
        if self.readings[clock] - self.now[clock] > self.MAX_LEAD:
            self.wait(self.now[self.MONOTONIC] + self.MAX_LEAD)
        self.readings[clock] += self.TICK
        return self.readings[clock] - self.TICK

    def sleep(self, seconds: float) -> None:
        """Lets virtual time pass without handling messages."""
        if self.is_other_thread():
            select.select([], [], [], seconds)
            return
        deadline = self.deadline(seconds)
        while self.now[self.MONOTONIC] < deadline:
            self.wait(deadline)

    def replace_library(self, seed: int) -> None:
        """Makes the standard library use the virtual clocks and the seed."""
        import datetime
        import random

        class DateTime(datetime.datetime):
            @classmethod
            def now(cls, tz: datetime.tzinfo | None = None) -> Any:
                return cls.fromtimestamp(time.time(), tz)

            @classmethod
            def utcnow(cls) -> Any:
                return cls.now(datetime.timezone.utc).replace(tzinfo=None)

        def reseed(generator: random.Random, a: Any = None, version: int = 2) -> None:
            original_seed(generator, entropy.getrandbits(128) if a is None else a, version)

        def in_ns(clock: int) -> Callable[[], int]:
            return lambda: self.read_clock(clock)

        def in_seconds(clock: int) -> Callable[[], float]:
            return lambda: self.read_clock(clock) / 1e9

        def at_now(convert: Callable[[float], object]) -> object:
            class Converter:
                # Unlike a function, this does not become a method where a class stores it, as in `logging`.
                def __call__(self, seconds: float | None = None) -> object:
                    return convert(time.time() if seconds is None else seconds)

            return Converter()

        entropy, original_seed = random.Random(seed), random.Random.seed
        replacements: list[tuple[object, str, object]] = [
            (time, "sleep", self.sleep),
            (datetime, "datetime", DateTime),
            (os, "urandom", entropy.randbytes),
            (random, "_urandom", entropy.randbytes),
            (random.Random, "seed", reseed),
            (random, "seed", reseed.__get__(vars(random)["_inst"])),
        ]
        if hasattr(time, "clock_gettime"):
            replacements += [
                (time, "clock_gettime_ns", lambda clock: self.read_clock(int(clock == time.CLOCK_REALTIME))),
                (time, "clock_gettime", lambda clock: time.clock_gettime_ns(clock) / 1e9),
            ]
        replacements += [
            (time, name, at_now(getattr(time, name))) for name in ("gmtime", "localtime", "ctime")
        ]
        for name in ("time", "monotonic", "perf_counter", "process_time", "thread_time"):
            clock = self.WALL if name == "time" else self.MONOTONIC
            replacements += [(time, name, in_seconds(clock)), (time, name + "_ns", in_ns(clock))]
        # Holding the originals keeps their IDs from being reused.
        originals = [(getattr(owner, name, object()), new) for owner, name, new in replacements]
        by_identity = {id(old): new for old, new in originals}
        for owner, name, new in replacements:
            setattr(owner, name, new)
        # The program may already have run `from time import monotonic`.
        for name, module in list(sys.modules.items()):
            if name.partition(".")[0] not in getattr(sys, "stdlib_module_names", ()):
                variables = getattr(module, "__dict__", {})
                for variable, value in list(variables.items()):
                    if id(value) in by_identity:
                        variables[variable] = by_identity[id(value)]
        random.seed()


_offer = os.environ.pop("ANACHRON_LOCKSTEP_OFFER", None)
_setting = os.environ.pop("ANACHRON_LOCKSTEP", _offer)
_input = _Lockstep(_setting, is_supervised=_offer is not None) if _setting else _Pipe()
