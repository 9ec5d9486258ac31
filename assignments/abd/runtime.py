"""The event loop of a node: messages, timers and persistent storage. You do not need to change this file.

Subclass `Node` and define a method `on_TYPE(message)` for each type of message. Handlers and timers run
one at a time, so they need no locks, but they must not block or sleep.
"""

import heapq
import itertools
import json
import os
import select
import sys
import time
from collections.abc import Callable
from pathlib import Path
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

    def start(self) -> None:
        """Runs once the node knows its name, before any handler. It also runs after each restart."""

    def reported_state(self) -> Body:
        """Returns the state to show in the report. It is read whenever the node has handled its input and timers."""
        return {}

    def send(self, dest: str, body: Body) -> None:
        """Sends a message, whose `body` must have a `type`. A node may send messages to itself."""
        self._write(self.id, dest, body)

    def reply(self, request: Message, body: Body) -> None:
        """Responds to a client's request."""
        self.send(request.src, {**body, "in_reply_to": request.body["msg_id"]})

    def forward(self, request: Message, dest: str) -> None:
        """Passes a client's request to another node, which receives it as if the client had sent it."""
        self._write(request.src, dest, request.body)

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
        # Renaming is atomic, so a kill in the middle of the write (possible with `--live`) keeps the old state.
        file = self._state_file()
        temporary = file.with_suffix(".tmp")
        temporary.write_text(json.dumps(state))
        temporary.replace(file)

    def load(self) -> Body:
        """Returns the state that was last saved, or an empty dictionary."""
        file = self._state_file()
        state: Body = json.loads(file.read_text()) if file.exists() else {}
        return state

    def show(self, **state: object) -> None:
        """Shows a state in the report. If you override `reported_state`, you do not need to call this."""
        log("@state", json.dumps(state))

    def run(self) -> None:
        """Handles messages and timers until standard input is closed."""
        partial_line = b""
        while True:
            while self._timers and self._timers[0][2].is_cancelled:
                heapq.heappop(self._timers)
            timeout = max(0, self._timers[0][0] - time.monotonic()) if self._timers else None
            if select.select([0], [], [], timeout)[0]:
                chunk = os.read(0, 1 << 16)
                if not chunk:
                    return
                *lines, partial_line = (partial_line + chunk).split(b"\n")
                for line in lines:
                    envelope = json.loads(line)
                    self._handle(Message(envelope["src"], envelope["body"]))
            while self._timers and self._timers[0][0] <= time.monotonic():
                _, _, timer = heapq.heappop(self._timers)
                if not timer.is_cancelled:
                    timer.callback()
            self.__report()
            sys.stdout.flush()

    def __report(self) -> None:
        report = json.dumps(self.reported_state() if hasattr(self, "majority") else {})
        if report != self.__last_report:
            self.__last_report = report
            log("@state", report)

    def _handle(self, message: Message) -> None:
        if message.body["type"] != "init":
            getattr(self, "on_" + message.body["type"])(message)
            return
        self.id, self.nodes = message.body["node_id"], message.body["node_ids"]
        self.peers = [node for node in self.nodes if node != self.id]
        self.majority = len(self.nodes) // 2 + 1
        self.reply(message, {"type": "init_ok"})
        self.start()

    def _write(self, src: str, dest: str, body: Body) -> None:
        sys.stdout.write(json.dumps({"src": src, "dest": dest, "body": body}) + "\n")

    def _state_file(self) -> Path:
        return Path(os.environ["ANACHRON_DISK"]) / "state.json"
