"""Lets clients work on a store: each in a thread of its own, with a connection of its own, one operation after another."""

from __future__ import annotations

import inspect
import threading
import time
import warnings
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .._errors import AnachronError
from .._outcomes import Classifier
from .._recorder import Recorder
from .workload import ANSWERS, WEIGHTS, Asked, Client, Workload, as_written

Make = Callable[[int], Any]
"""Connects one client, by its number."""

BEFORE_NEXT_TRY = 0.1
"""Seconds until a client that got no connection tries again."""

LAST_ANSWERS_AFTER = 15.0
"""Seconds that a store may take to recover before the last reads count as unanswered."""


def operations_of(make: Make) -> frozenset[str]:
    """What a client can do. One is connected for a moment, since `make` may be any function."""
    store = make(0)
    operations = frozenset(name for name in dir(store) if name in WEIGHTS or name == "release")
    _close(store)
    for name in sorted(operations):
        # Calling it would do nothing, and the write would be recorded as successful.
        if inspect.iscoroutinefunction(getattr(store, name)):
            raise AnachronError(
                f"client method `{name}` is async, but clients run in threads\n"
                "hint: call the coroutine from a regular method with `loop.run_until_complete`"
            )
    return operations


class Crowd:
    """The clients of a test while they work."""

    def __init__(
        self,
        workload: Workload,
        recorder: Recorder,
        make: Make,
        number: int,
        rate: float,
        classifier: Classifier,
    ) -> None:
        self._classifier = classifier
        self._workload, self._recorder, self._make = workload, recorder, make
        self._pause = number / rate
        self._stop = threading.Event()
        self._settled = threading.Event()
        self._threads = [
            threading.Thread(target=self._work, args=(one,), daemon=True) for one in range(number)
        ]
        self.errors: Counter[str] = Counter()
        """What went wrong how often, in the words of the client library."""
        self.mistake: BaseException | None = None
        """An exception that comes from the test itself."""

    def start(self) -> None:
        """Lets them begin."""
        for thread in self._threads:
            thread.start()

    def wait(self, seconds: float) -> bool:
        """Waits; false if a client stopped for a mistake in the test."""
        return not self._stop.wait(seconds)

    def finish(self, *, last_reads: bool) -> None:
        """Ends the work. Then, with all faults over, each client reads once more what there is, so that lost writes are seen."""
        if not last_reads:
            self._settled.set()
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _work(self, number: int) -> None:
        try:
            work = _Work(self, number)
            due = time.monotonic()
            while not self._stop.is_set():
                work.ask(work.choices.next())
                due = max(due + self._pause, time.monotonic() - self._pause)
                self._stop.wait(due - time.monotonic())
            if self._settled.is_set() or self.mistake:
                return
            until = time.monotonic() + LAST_ANSWERS_AFTER
            for asked in work.choices.last():
                while not work.ask(asked) and time.monotonic() < until:
                    time.sleep(BEFORE_NEXT_TRY)
            work.close()
        except BaseException as error:
            self.mistake = self.mistake or error
            self._stop.set()


class _Work:
    """One client at work."""

    def __init__(self, crowd: Crowd, number: int) -> None:
        self._crowd, self._number = crowd, number
        self.choices: Client = crowd._workload.client(number)
        self._store: Any = None

    def ask(self, asked: Asked) -> bool:
        """Does one operation; true if it was answered."""
        if self._store is None and not self._connect():
            return False
        answered = False
        with self._crowd._recorder._record(
            asked.f, asked.key, asked.arg, self._number, self._crowd._classifier
        ) as operation:
            try:
                answer = as_written(getattr(self._store, asked.f)(*asked.arguments))
            except BaseException as error:
                self._failed(asked, error)
                raise
            finally:
                operation.node = _node(self._store)
            if asked.f in ANSWERS:
                operation.ret = bool(answer) if asked.f in ("cas", "contains") else answer
            answered = True
        if answered:
            self.choices.heard(asked, answer)
        return answered

    def _connect(self) -> bool:
        try:
            self._store = self._crowd._make(self._number)
        except Exception as error:
            if self._crowd._classifier.classify(error) is None:
                raise
            self._crowd.errors[_said(error)] += 1
            time.sleep(BEFORE_NEXT_TRY)
            return False
        _warn_of_resends(self._store)
        return True

    def _failed(self, asked: Asked, error: BaseException) -> None:
        """After an error the client connects anew: an answer that comes late must not be taken for the next one."""
        self._crowd.errors[_said(error)] += 1
        self.choices.failed(asked)
        self.close()

    def close(self) -> None:
        """Gives up the connection."""
        _close(self._store)
        self._store = None


def _close(store: object) -> None:
    if hasattr(store, "close"):
        with suppress(Exception):
            store.close()


def _said(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}"[:120]


def _node(store: object) -> str | None:
    """The server that a client asks, if it says so in an attribute `node`."""
    node = getattr(store, "node", None)
    return None if node is None else str(getattr(node, "name", node))


def _warn_of_resends(store: object) -> None:
    """Looks for connections of redis-py that send a command again after a time-out."""
    for value in vars(store).values() if hasattr(store, "__dict__") else ():
        if type(value).__module__.split(".")[0] not in ("redis", "valkey") or not hasattr(value, "get_retry"):
            continue
        retry = value.get_retry()
        times = getattr(retry, "_retries", 0) if retry is not None else 0
        if times:
            warnings.warn(
                f"this client sends a command again after a time-out, {times} times: a write may take effect twice, and even one "
                "healthy server looks broken then. Connect with retry=Retry(NoBackoff(), 0)",
                stacklevel=2,
            )
            return
