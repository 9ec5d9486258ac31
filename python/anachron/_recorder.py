"""Records a history from threads or asyncio tasks that use a real database.

For example:

    recorder = an.Recorder()

    def client(store):
        with recorder.operation("write", key="x", arg=5):
            store.set("x", 5)
        with recorder.operation("read", key="x") as read:
            read.ret = int(store.get("x"))

    # Run `client` in several threads, and then:
    assert an.check(recorder, model="register")
"""

from __future__ import annotations

import json
import os
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Any, BinaryIO
from weakref import WeakKeyDictionary

from . import _files
from ._outcomes import Classifier, ExceptionTypes
from ._values import Json, MixedTypeDetector, to_json


class Operation:
    """An operation in progress. Set `ret` to its result."""

    ret: object
    """The result. Required for operations such as `read`, `cas` and `dequeue`; `None` is recorded as `null`."""
    node: str | None = None
    """The name of the server that responded."""
    _error: str | None = None


class Recorder:
    """Records a history. Any number of threads and tasks can share a recorder.

    Network errors and the exceptions of common client libraries are classified automatically. `unknown` lists
    more exception types after which the operation may or may not have taken effect. `failed` lists types that
    guarantee that it had no effect. The `with` block suppresses a classified exception. Any other exception
    is recorded as unknown and propagates.

    If `file` is given, each call and return is written to it immediately, so the history survives if the
    process is killed. It replaces an earlier history, but any other file at that path raises `InputError`.

    Times in that file start at 0. `save` instead writes those of the machine's monotonic clock, so the files of several
    local processes can be concatenated if their client names differ.
    """

    def __init__(
        self,
        *,
        unknown: ExceptionTypes = (),
        failed: ExceptionTypes = (),
        file: str | os.PathLike[str] | Journal | None = None,
    ) -> None:
        self._classifier = Classifier(unknown, failed)
        self._journal = file if file is None or isinstance(file, Journal) else Journal(Path(file))
        self._lock = threading.Lock()
        self._client_ids = count()
        self._clients: WeakKeyDictionary[object, int] = WeakKeyDictionary()
        self._operations: list[dict[str, Json]] = []

    def operation(
        self, f: str, *, key: int | str | None = None, arg: object = None, client: int | str | None = None
    ) -> AbstractContextManager[Operation]:
        """Records the body of a `with` block as one operation.

        `f` is the name of the operation, such as `read`, `write` or `cas`. `client` defaults to an ID for the
        current task or thread. A client must run one operation at a time. An `acquire` whose result is `None`
        or `False` is recorded as failed.
        """
        return self._record(f, key, arg, client, self._classifier)

    @contextmanager
    def _record(
        self, f: str, key: int | str | None, arg: object, client: int | str | None, classifier: Classifier
    ) -> Iterator[Operation]:
        operation = Operation()
        record: dict[str, Json] = {"client": self._current_client_id() if client is None else client}
        if key is not None:
            record["key"] = key
        record |= {"f": f, "arg": to_json(arg, f"{f}, arg")}
        record |= {"call": self._log_event("call", record), "return": None}
        self._operations.append(record)
        try:
            yield operation
        except BaseException as error:
            outcome = classifier.classify(error)
            self._complete(record, operation, {"outcome": outcome or "unknown"})
            if outcome is None:
                raise
        else:
            # Compare by identity, because a fencing token of 0 equals `False`.
            granted = getattr(operation, "ret", True)
            if (f == "acquire" and granted is None) or (f in ("acquire", "transfer") and granted is False):
                self._complete(record, operation, {"outcome": "fail"})
            else:
                result = {"ret": to_json(operation.ret, f"{f}, ret")} if hasattr(operation, "ret") else {}
                record["return"] = self._complete(record, operation, result)

    def _complete(self, record: dict[str, Json], operation: Operation, fields: dict[str, Json]) -> int:
        """Records the end of an operation and returns its timestamp."""
        if operation.node is not None:
            fields["node"] = operation.node
        if operation._error is not None:
            # The checker takes an `error` such as "lock timeout" to mean that the outcome is unknown.
            fields["note" if fields.get("outcome") == "fail" else "error"] = operation._error
        record |= fields
        return self._log_event("return", {"client": record["client"], **fields})

    def _log_event(self, event: str, record: dict[str, Json]) -> int:
        """Returns the current timestamp, and appends the event to the journal if there is one."""
        return time.monotonic_ns() if self._journal is None else self._journal.write(event, record, event)

    def _current_client_id(self) -> int:
        """Returns the client ID of the current task, or of the current thread outside asyncio."""
        caller: object = threading.current_thread()
        # No task can be running unless asyncio, which is slow to import, has been imported.
        if current_task := getattr(sys.modules.get("asyncio"), "current_task", None):
            with suppress(RuntimeError):
                caller = current_task() or caller
        with self._lock:
            if caller not in self._clients:
                self._clients[caller] = next(self._client_ids)
            return self._clients[caller]

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes the history atomically as JSON Lines. Operations still in progress have an unknown outcome.

        Raises `InputError` instead of replacing a file that is not a history.
        """
        self._write(Path(path), relative_times=False)

    def _write(self, target: Path, *, relative_times: bool) -> None:
        records = self._snapshot()
        origin = min((record["call"] for record in records), default=0) if relative_times else 0
        for record in records:
            record |= {name: record[name] - origin for name in ("call", "return") if record[name] is not None}
        _files.write(
            target, "".join(json.dumps(record) + "\n" for record in records).encode(), _files.HISTORY
        )

    def _snapshot(self) -> list[dict[str, Any]]:
        """Returns a validated copy of the operations recorded so far."""
        with self._lock:
            records = [dict(record) for record in self._operations]
        if records:
            records[0]["time_unit"] = "ns"
        detector = MixedTypeDetector()
        for index, record in enumerate(records):
            location = f"operation {index} ({record['f']} of client {record['client']})"
            detector.add(record["arg"], location)
            detector.add(record.get("ret"), location)
        detector.validate()
        return records

    def __len__(self) -> int:
        return len(self._operations)

    def __repr__(self) -> str:
        return f"<Recorder with {len(self)} operations>"


class Journal:
    """An append-only history in a file or a stream. Timestamps start at zero and strictly increase.

    A file is created when the first operation starts, so it is a valid history whenever it exists. Earlier
    fault events are buffered until then. `header` has extra fields for the first line.
    """

    def __init__(self, target: Path | BinaryIO, header: dict[str, Json] | None = None) -> None:
        self._target = target
        self._lock = threading.Lock()
        self._start: int | None = None
        self._latest = -1
        self._buffered: list[dict[str, Json]] = []
        self._calls: dict[Json, dict[str, Json]] = {}
        self.is_jepsen = False
        """Whether to write Jepsen's events, the only format that has transfers. Set it before the first operation."""
        self._header: dict[str, Json] = {"time_unit": "ns", **(header or {})}
        if isinstance(target, Path):
            _files.ensure_replaceable(target, _files.HISTORY)
            # Fail early if the path is not writable, and discard any history from an earlier test.
            target.open("wb").close()
            if target.is_file() and not target.is_symlink():
                target.unlink()

    def write(self, event: str, fields: dict[str, Json], time_field: str) -> int:
        """Appends an event and returns its timestamp, which is also written to the field `time_field`."""
        with self._lock:
            now = time.monotonic_ns()
            if self._start is None:
                self._start = now
            # A virtual clock may not advance between events, and equal timestamps would hide their order.
            now = self._latest = max(now - self._start, self._latest + 1)
            self._buffered.append({"event": event, **fields, time_field: now, **self._header})
            self._header = {}
            if isinstance(self._target, Path):
                if event == "fault":
                    return now
                self._target = self._target.open("wb", buffering=0)
            events = map(self._to_jepsen, self._buffered) if self.is_jepsen else self._buffered
            self._target.write("".join(json.dumps(line) + "\n" for line in events).encode())
            self._target.flush()
            self._buffered = []
            return now

    def _to_jepsen(self, event: dict[str, Json]) -> dict[str, Json]:
        extra: dict[str, Json] = {
            name: event[name] for name in ("error", "note", "model", "negative_balances") if name in event
        }
        if event["event"] == "fault":
            return {"process": "nemesis", "type": "info", "f": event["name"], "time": event["at"]}
        if event["event"] == "call":
            call = self._calls[event["client"]] = event
            kind = "invoke"
        else:
            call = self._calls[event["client"]]
            kind = {"fail": "fail", "unknown": "info"}.get(event.get("outcome", ""), "ok")
        value, now = event.get("ret", call["arg"]), event[event["event"]]
        return {
            "process": event["client"],
            "type": kind,
            "f": call["f"],
            "value": value,
            "time": now,
            **extra,
        }
