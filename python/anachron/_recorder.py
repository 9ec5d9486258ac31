"""Records what clients of a real store ask and are told, from threads and asyncio tasks.

recorder = an.Recorder()

def client(store):
    with recorder.operation("write", key="x", arg=5):
        store.set("x", 5)
    with recorder.operation("read", key="x") as read:
        read.ret = int(store.get("x"))

assert an.check(recorder, model="register")
"""

from __future__ import annotations

import asyncio
import json
import os
import threading
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from itertools import count
from pathlib import Path
from typing import Any, BinaryIO
from uuid import uuid4
from weakref import WeakKeyDictionary

from ._outcomes import Classifier, ExceptionTypes
from ._values import Json, Lookalikes, exact


class Operation:
    """An operation that is under way. Set `ret` to the answer."""

    ret: object
    """What the store answered. A read, a `cas` or a `dequeue` needs it; `None` says that there was nothing."""
    node: str | None = None
    """The server that answered."""


class Recorder:
    """A history that grows while clients work. Any number of threads and tasks may use it at the same time.

    What the exceptions of common client libraries say of an operation is known. `unknown` are further exceptions after which
    nobody knows whether the operation happened; `refused` are those by which the store says that it certainly did not. All of
    these end the `with` block and go no further. Any other exception is recorded as unknown, too, and goes on.

    With a `file`, each call and each return is written down at once: what a test has seen is there even if it is killed.
    """

    def __init__(
        self,
        *,
        unknown: ExceptionTypes = (),
        refused: ExceptionTypes = (),
        file: str | os.PathLike[str] | Journal | None = None,
    ) -> None:
        self._classifier = Classifier(unknown, refused)
        self._journal = file if file is None or isinstance(file, Journal) else Journal(Path(file))
        self._lock = threading.Lock()
        self._numbers = count()
        self._clients: WeakKeyDictionary[object, int] = WeakKeyDictionary()
        self._operations: list[dict[str, Json]] = []

    def operation(
        self, f: str, *, key: int | str | None = None, arg: object = None, client: int | str | None = None
    ) -> AbstractContextManager[Operation]:
        """Records what happens in the `with` block as one operation, from its call to its return.

        `f` is the operation's name: `read`, `write`, `cas`, `enqueue`, … A client is the thread or the task that asks, if nothing
        else is said; it has one operation at a time. An `acquire` that is answered with `None` or `False` was refused.
        """
        return self._record(f, key, arg, client, self._classifier)

    @contextmanager
    def _record(
        self, f: str, key: int | str | None, arg: object, client: int | str | None, classifier: Classifier
    ) -> Iterator[Operation]:
        told = Operation()
        line: dict[str, Json] = {"client": self._client() if client is None else client}
        if key is not None:
            line["key"] = key
        line |= {"f": f, "arg": exact(arg, f"{f}, arg")}
        line |= {"call": self._moment("call", line), "return": None}
        self._operations.append(line)
        try:
            yield told
        except BaseException as error:
            outcome = classifier.classify(error)
            self._end(line, told, {"outcome": outcome or "unknown"})
            if outcome is None:
                raise
        else:
            if f == "acquire" and getattr(told, "ret", True) in (None, False):
                self._end(line, told, {"outcome": "fail"})
            else:
                answer = {"ret": exact(told.ret, f"{f}, ret")} if hasattr(told, "ret") else {}
                line["return"] = self._end(line, told, answer)

    def _end(self, line: dict[str, Json], told: Operation, said: dict[str, Json]) -> int:
        """Writes down how the operation ended, and says when."""
        if told.node is not None:
            said["node"] = told.node
        line |= said
        return self._moment("return", {"client": line["client"], **said})

    def _moment(self, event: str, line: dict[str, Json]) -> int:
        """The time, which the line gets in the file if there is one."""
        return time.monotonic_ns() if self._journal is None else self._journal.write(event, line, event)

    def _client(self) -> int:
        """The number of the task that asks, or else of the thread."""
        try:
            asking: object = asyncio.current_task() or threading.current_thread()
        except RuntimeError:
            asking = threading.current_thread()
        with self._lock:
            if asking not in self._clients:
                self._clients[asking] = next(self._numbers)
            return self._clients[asking]

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes the history as JSON Lines, whole or not at all. Operations that are still under way are unknown."""
        self._write(Path(path), from_first_call=False)

    def _write(self, target: Path, *, from_first_call: bool) -> None:
        lines = self._lines()
        since = min((line["call"] for line in lines), default=0) if from_first_call else 0
        for line in lines:
            line |= {name: line[name] - since for name in ("call", "return") if line[name] is not None}
        working = target.with_name(f".{target.name}.{uuid4().hex}")
        try:
            working.write_text("".join(json.dumps(line) + "\n" for line in lines), encoding="utf-8")
            working.replace(target)
        finally:
            working.unlink(missing_ok=True)

    def _lines(self) -> list[dict[str, Any]]:
        with self._lock:
            lines = [dict(line) for line in self._operations]
        if lines:
            lines[0]["time_unit"] = "ns"
        lookalikes = Lookalikes()
        for number, line in enumerate(lines):
            place = f"operation {number} ({line['f']} of client {line['client']})"
            lookalikes.see(line["arg"], place)
            lookalikes.see(line.get("ret"), place)
        lookalikes.refuse()
        return lines

    def __len__(self) -> int:
        return len(self._operations)

    def __repr__(self) -> str:
        return f"<Recorder with {len(self)} operations>"


class Journal:
    """A history in a file that grows, in the order of its times. They count from its first line.

    The file is there from the first call on, and can be judged from then on. Faults before that are written with it.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self._lock = threading.Lock()
        self._start: int | None = None
        self._before = b""
        self._file: BinaryIO | None = None
        # Whoever can't write there hears it now. What an earlier test left there is gone.
        path.open("wb").close()
        if path.is_file() and not path.is_symlink():
            path.unlink()
        self._head: dict[str, Json] = {"time_unit": "ns"}

    def write(self, event: str, fields: dict[str, Json], time_field: str) -> int:
        """Adds a line, and returns its time."""
        with self._lock:
            now = time.monotonic_ns()
            if self._start is None:
                self._start = now
            now -= self._start
            line = json.dumps({"event": event, **fields, time_field: now, **self._head}).encode() + b"\n"
            self._head = {}
            if self._file is None and event == "fault":
                self._before += line
                return now
            if self._file is None:
                self._file = self.path.open("wb", buffering=0)
                line = self._before + line
            self._file.write(line)
            return now
