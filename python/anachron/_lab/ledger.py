"""Tracks what all clients of a workload have done, to aim later requests. The checker never sees this state."""

from __future__ import annotations

import threading
from collections import Counter, defaultdict
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .workload import Request

OVERWRITES = frozenset({"write", "cas", "delete"})
INSERTIONS = frozenset({"enqueue", "push"})
REMOVALS = frozenset({"dequeue", "pop"})
QUERIES = frozenset({"read", "contains", "watch", "poll"})


class Ledger:
    """A summary of the requests and their results. Any thread may use it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._recent_writes: set[str] = set()
        self._undelivered: defaultdict[str, set[object]] = defaultdict(set)
        self._delivered: set[object] = set()
        self._unanswered_removals: Counter[str] = Counter()
        self.used_keys: set[object] = set()
        """The keys of all requests so far."""
        self.unverified: set[str] = set()
        """The keys that were written before an error, and that no client has read since."""
        self.uncertain_locks: set[str] = set()
        """The locks that may be held forever, because an `acquire` or a `release` raised an error."""
        self.added: list[tuple[str, object]] = []
        """The key and element of each acknowledged `add`."""
        self.revisions: defaultdict[str, list[int]] = defaultdict(list)
        """The revisions that writes have reported, by key."""
        self.insertions = 0
        """The number of attempts to enqueue or push."""
        self.has_written = False
        """Whether any request other than a query has been acknowledged."""

    def on_call(self, request: Request) -> None:
        """Records the start of a request."""
        with self._lock:
            self.used_keys.update(request.keys())
            self.insertions += request.f in INSERTIONS

    def on_result(self, request: Request, result: object) -> None:
        """Records a response."""
        f, key = request.f, request.key
        with self._lock:
            self.has_written |= request.is_write()
            if key is None:
                return
            if f == "read":
                self.unverified.discard(key)
            elif f in OVERWRITES:
                self._recent_writes.add(key)
                if f == "write" and type(result) is int:
                    self.revisions[key].append(result)
            elif f == "add":
                self.added.append((key, request.arg))
            elif f in INSERTIONS and request.arg not in self._delivered:
                self._undelivered[key].add(request.arg)
            elif f in REMOVALS and isinstance(result, int):
                self._delivered.add(result)
                self._undelivered[key].discard(result)

    def on_error(self, request: Request | None, *, has_failed: bool) -> None:
        """Records an error in a request, or in connecting. It may be the sign of a fault that has lost recent writes.

        With `has_failed`, the request certainly had no effect.
        """
        with self._lock:
            self.unverified |= self._recent_writes
            self._recent_writes.clear()
            if request is None or request.key is None:
                return
            if request.f == "release" or (request.f == "acquire" and not has_failed):
                self.uncertain_locks.add(request.key)
            elif request.f in REMOVALS and not has_failed:
                self._unanswered_removals[request.key] += 1

    def backlog(self, key: str) -> int:
        """Returns the least number of elements that a correct queue or stack still holds."""
        with self._lock:
            return max(0, len(self._undelivered[key]) - self._unanswered_removals[key])
