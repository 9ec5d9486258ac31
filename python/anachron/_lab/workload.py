"""Generates random requests from the operations that a client implements.

A client has one method per operation, named as in histories: `read(key)`, `write(key, value)` and so on. Each
written value is a unique integer, so a read identifies the write that it observed.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from typing import NamedTuple

from .._errors import AnachronError

MODELS: tuple[tuple[str, set[str], set[str]], ...] = (
    ("transactions", {"txn"}, set()),
    ("mutex", {"acquire", "release"}, set()),
    ("queue", {"enqueue", "dequeue"}, set()),
    ("stack", {"push", "pop"}, set()),
    ("counter", {"increment", "read"}, set()),
    ("set", {"add", "read"}, {"remove", "contains"}),
    ("set", {"add", "contains"}, {"remove"}),
    ("register", {"read", "write"}, set()),
    ("cas-register", {"read", "write", "cas"}, set()),
    ("key-value", {"read", "write", "delete"}, {"cas"}),
)
"""Each model with its required and optional client methods."""

WEIGHTS = {
    "read": 5,
    "write": 3,
    "cas": 2,
    "delete": 1,
    "add": 3,
    "remove": 1,
    "contains": 3,
    "increment": 3,
    "txn": 1,
    "enqueue": 1,
    "dequeue": 1,
    "push": 1,
    "pop": 1,
    "acquire": 1,
}
"""The relative frequency of each operation. `release` has none: it follows each successful `acquire`."""

HAS_RESULT = frozenset({"read", "cas", "contains", "dequeue", "pop", "txn", "acquire", "remove"})
"""The operations whose result is recorded in the history."""

DEFAULT_KEYS = ("x", "y", "z")

MAX_STEPS = 4
"""The maximum number of steps in a transaction."""


class Request(NamedTuple):
    """One operation, with the `arguments` for the client's method and the `arg` for the history."""

    f: str
    key: str | None
    arguments: tuple[object, ...]
    arg: object


class Workload:
    """The configuration that all clients share, including the source of unique values."""

    def __init__(
        self, operations: frozenset[str], keys: list[str], seed: int, values: Iterator[int], model: str | None
    ) -> None:
        self.operations, self.keys, self.seed, self.values = operations, keys, seed, values
        self.model = self._infer_model() if model is None else model
        """The data type of the objects. Inferred from `operations` by default."""
        # Ignore methods that are not part of the model.
        if model_operations := {
            f for name, required, optional in MODELS if name == self.model for f in required | optional
        }:
            self.operations &= model_operations
        if not self.operations & WEIGHTS.keys():
            expected = ", ".join(sorted(model_operations or WEIGHTS))
            raise AnachronError(
                f"the client implements none of the operations of the `{self.model}` model\n"
                f"hint: define methods such as {expected}"
            )

    def _infer_model(self) -> str:
        for model, required, optional in MODELS:
            if required <= self.operations <= required | optional:
                return model
        expected = "; ".join(" and ".join(sorted(required)) for _, required, _ in MODELS)
        actual = ", ".join(sorted(self.operations)) or "none"
        candidates = [model for model, required, _ in MODELS if required <= self.operations]
        hint = f"\nhint: select a model, for example model={candidates[0]!r}" if candidates else ""
        raise AnachronError(
            f"cannot infer a model from the client's methods ({actual}); expected one of: {expected}{hint}"
        )

    def generator_for(self, index: int) -> RequestGenerator:
        """Returns the request generator for one client, seeded from the workload's seed and the client's index."""
        return RequestGenerator(self, random.Random(f"{self.seed} client {index}"))


class RequestGenerator:
    """Generates one client's requests, taking earlier results into account."""

    def __init__(self, workload: Workload, rng: random.Random) -> None:
        self._workload, self._rng = workload, rng
        self._last_seen: dict[str, object] = {}
        self._held_lock: str | None = None

    def next(self) -> Request:
        """Returns a `release` if this client holds a lock, and otherwise a random request."""
        if self._held_lock is not None:
            return Request("release", self._held_lock, (self._held_lock,), None)
        names = sorted(self._workload.operations & WEIGHTS.keys())
        f = self._rng.choices(names, [WEIGHTS[name] for name in names])[0]
        return self._request(f, self._rng.choice(self._workload.keys))

    def _request(self, f: str, key: str) -> Request:
        values = self._workload.values
        if f == "txn":
            return self._transaction()
        if f in ("write", "add", "enqueue", "push"):
            value = next(values)
            return Request(f, key, (key, value), value)
        if f in ("contains", "remove"):
            element = self._last_seen.get(key, 1)
            return Request(f, key, (key, element), element)
        if f == "cas":
            old, new = self._last_seen.get(key), next(values)
            return Request(f, key, (key, old, new), [old, new])
        if f == "increment":
            return Request(f, key, (key, 1), 1)
        return Request(f, key, (key,), None)

    def _transaction(self) -> Request:
        keys = self._rng.choices(self._workload.keys, k=self._rng.randint(1, MAX_STEPS))
        steps: list[list[object]] = [
            ["append", key, next(self._workload.values)] if self._rng.random() < 0.5 else ["r", key, None]
            for key in keys
        ]
        return Request("txn", None, (steps,), steps)

    def on_result(self, request: Request, result: object) -> None:
        """Updates the generator's state with the result of a request."""
        if request.f == "acquire":
            self._held_lock = request.key if result else None
        elif request.f == "release":
            self._held_lock = None
        elif request.key is not None and request.f in ("read", "write", "add", "cas"):
            if request.f == "read" and isinstance(result, int):
                self._last_seen[request.key] = result
            elif request.f == "write" or (request.f == "cas" and result):
                self._last_seen[request.key] = request.arguments[-1]
            elif request.f == "add":
                self._last_seen[request.key] = request.arg

    def on_error(self, request: Request) -> None:
        """Handles a request that raised an exception. A `release` is never retried."""
        if request.f == "release":
            self._held_lock = None

    def final_reads(self) -> list[Request]:
        """Returns requests that read every key after all faults have ended, or none if the client cannot read."""
        if "read" in self._workload.operations:
            return [Request("read", key, (key,), None) for key in self._workload.keys]
        if "txn" in self._workload.operations:
            steps: list[list[object]] = [["r", key, None] for key in self._workload.keys]
            return [Request("txn", None, (steps,), steps)]
        return []


def normalize_result(result: object) -> object:
    """Converts numeric strings and bytes to integers, recursively, for databases that return values as text.

    Other bytes become strings, and tuples and sets become lists.
    """
    if isinstance(result, (bytes, bytearray, memoryview)):
        result = bytes(result).decode()
    if isinstance(result, str):
        return int(result) if result.lstrip("-").isdecimal() else result
    if isinstance(result, (list, tuple, set, frozenset)):
        return [normalize_result(item) for item in result]
    return result
