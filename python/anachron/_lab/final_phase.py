"""Ends a workload with requests that expose lost data and a database that has not recovered.

| Model | Steps, which all clients start together |
|---|---|
| Registers, sets, counters, transactions, bank | Read everything, write, read the write back |
| Queue, stack | Insert an element, drain every key |
| Mutex | Release, then take and release every lock |
| Watch | As for registers, and then a watch must deliver a new write |

Every client must complete the reads. The other steps need to succeed for only one client, because a client may be
tied to a replica that rightly refuses writes.

A lock may stay held if an `acquire` or `release` of it has raised an error.
"""

from __future__ import annotations

import itertools
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Protocol

from .ledger import INSERTIONS, REMOVALS
from .workload import Request, RequestGenerator, Workload

RETRY_DELAY = 0.1
"""Seconds to wait before the first retry of a failed connection or request."""

MAX_RETRY_DELAY = 1.0

STEP_WAIT = 10.0
"""Seconds that a client waits for the others between two steps."""

REDELIVERY_WAIT = 30.0
"""Seconds for which an at-least-once queue may hide a message, as during a visibility timeout."""

FEW_ATTEMPTS = 4
"""The number of attempts at a request that a correct database need not grant."""

MAX_DELIVERIES = 10
"""The average number of deliveries per element after which a drain gives up."""

MAX_SHARED_READS = 100
"""The number of final reads above which the clients divide them, instead of each making all of them."""

NO_LOCK_RESPONSE = "no lock could be acquired"


class Client(Protocol):
    """One client of the pool."""

    index: int
    generator: RequestGenerator
    result: object
    """The result of the last request that had a response."""
    has_failed: bool
    """Whether the last request raised an error that guarantees that it had no effect."""

    def execute(self, request: Request) -> bool:
        """Executes and records a request, and returns whether it had a response."""


class FinalPhase:
    """The last requests of all clients. Each client's thread calls `run`."""

    def __init__(self, workload: Workload, count: int, timeout: float) -> None:
        self._workload, self._count, self._timeout = workload, count, timeout
        self._barrier = threading.Barrier(count)
        self._aborted = threading.Event()
        self._reached: set[str] = set()
        self.pending: dict[int, str] = {}
        """For each client that is retrying a step or has given up, what has not happened."""
        self.progressed_at = 0.0
        """The monotonic time at which a request last brought the phase closer to its end."""

    def abort(self) -> None:
        """Makes all clients skip their remaining requests."""
        self._aborted.set()
        self._barrier.abort()

    def run(self, client: Client) -> None:
        """Makes one client's requests, until they are done or none has made progress within the timeout."""
        self.progressed_at = time.monotonic()
        operations = self._workload.operations
        steps: list[Callable[[Client], None]]
        if "acquire" in operations:
            steps = [self._release, self._take_locks]
        elif operations & REMOVALS:
            steps = [self._write, self._drain]
        else:
            steps = [self._read, self._write, *([self._watch] if "watch" in operations else [])]
        try:
            for step in steps:
                with suppress(threading.BrokenBarrierError):
                    self._barrier.wait(STEP_WAIT)
                step(client)
        except _Stopped:
            self._barrier.abort()

    def _retry(self, client: Client, problem: str, attempt: Callable[[], bool], shared: bool = False) -> None:
        """Repeats `attempt` until it succeeds or, with `shared`, until another client has solved `problem`."""
        self.pending[client.index] = problem
        for delay in retry_delays():
            if self._aborted.is_set():
                raise _Stopped
            if attempt():
                self._reached.add(problem)
                self.progressed_at = time.monotonic()
                break
            if shared and problem in self._reached:
                break
            if time.monotonic() >= self.progressed_at + self._timeout:
                raise _Stopped
            self._aborted.wait(delay)
        del self.pending[client.index]

    def _read(self, client: Client) -> None:
        reads = self._workload.final_reads()
        if len(reads) > MAX_SHARED_READS:
            reads = reads[client.index :: self._count] or reads[:1]
        for request in reads:
            self._retry(client, "the final reads did not succeed", partial(client.execute, request))

    def _write(self, client: Client) -> None:
        key = self._workload.keys[client.index % len(self._workload.keys)]
        attempts = 0

        def attempt() -> bool:
            nonlocal attempts
            attempts += 1
            request = client.generator.write(key)
            if request is None or client.execute(request):
                return True
            # If no write has ever succeeded, the test is inconclusive, and there is nothing to recover.
            return attempts >= FEW_ATTEMPTS and not self._workload.ledger.has_written

        self._retry(client, "no write succeeded", attempt, shared=True)
        if not self._workload.operations & INSERTIONS:
            for request in self._workload.reads([key]):
                self._retry(client, "the final reads did not succeed", partial(client.execute, request))

    def _drain(self, client: Client) -> None:
        ledger = self._workload.ledger
        f = min(self._workload.operations & REMOVALS)
        emptied_at: dict[str, float] = {}
        remaining = MAX_DELIVERIES * (ledger.insertions + 1)

        def attempt(key: str) -> bool:
            nonlocal remaining
            while client.execute(Request(f, key, (key,), None)):
                if client.result is None:
                    if key not in emptied_at:
                        emptied_at[key] = self.progressed_at = time.monotonic()
                    may_reappear = self._workload.is_at_least_once and ledger.backlog(key) > 0
                    return not may_reappear or time.monotonic() >= emptied_at[key] + REDELIVERY_WAIT
                if (remaining := remaining - 1) <= 0 or self._aborted.is_set():
                    return True
                self.progressed_at = time.monotonic()
            return False

        for key in self._workload.used_keys():
            self._retry(client, f"`{key}` could not be drained", partial(attempt, key), shared=True)

    def _release(self, client: Client) -> None:
        if not self._aborted.is_set() and (request := client.generator.release()) is not None:
            client.execute(request)

    def _take_locks(self, client: Client) -> None:
        def acquire(key: str) -> bool:
            if client.execute(Request("acquire", key, (key,), None)):
                self._reached.add(NO_LOCK_RESPONSE)
            is_held = client.generator.release() is not None
            self._release(client)
            return is_held

        for key in self._workload.used_keys():
            problem, attempts = f"the lock `{key}` could not be acquired", 0

            def attempt(key: str = key, problem: str = problem) -> bool:
                nonlocal attempts
                attempts += 1
                if problem in self._reached or acquire(key):
                    return True
                return attempts >= FEW_ATTEMPTS and key in self._workload.ledger.uncertain_locks

            self._retry(client, problem, attempt, shared=True)

        # A client that waits for a held lock times out, as it does if the server is dead. Only an unused lock tells them apart.
        unused = (f"unused{client.index}-{number}" for number in itertools.count())
        self._retry(
            client,
            NO_LOCK_RESPONSE,
            lambda: NO_LOCK_RESPONSE in self._reached or acquire(next(unused)),
            shared=True,
        )

    def _watch(self, client: Client) -> None:
        """Requires a watch to deliver a new write. An open watch thereby reveals any change that it has skipped."""
        generator = client.generator

        def attempt() -> bool:
            key = generator.watched_key or self._workload.keys[0]
            if generator.watched_key is None and not client.execute(generator.watch(key, None)):
                return False
            write = generator.write(key)
            if write is None or not client.execute(write):
                return not self._workload.ledger.has_written
            empty_polls = 0
            for _ in range(MAX_SHARED_READS):
                if not client.execute(Request("poll", key, (), None)):
                    return False
                events = client.result if isinstance(client.result, list) else []
                if any(event.get("value") == write.arg for event in events):
                    return True
                if not events and (empty_polls := empty_polls + 1) >= FEW_ATTEMPTS:
                    break
                self._aborted.wait(0 if events else RETRY_DELAY * 2**empty_polls)
            # The watch may start at a future revision, or the server may have cancelled it.
            generator.watched_key = None
            return False

        self._retry(client, "no watch delivered a new write", attempt, shared=True)


class _Stopped(Exception):
    """The phase was aborted or has timed out."""


def retry_delays() -> Iterator[float]:
    """Yields the delays of an exponential backoff, in seconds."""
    delay = RETRY_DELAY
    while True:
        yield delay
        delay = min(2 * delay, MAX_RETRY_DELAY)
