"""Draws what clients ask, from the operations that they can do.

A client is an object with a method for each operation of its store, named as in histories: `read(key)`, `write(key, value)`, …
Values are whole numbers, and each is written once, so that a read tells which write it saw.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from dataclasses import dataclass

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
"""What an object is whose clients have these methods, and perhaps some of the others."""

WEIGHTS = {
    **{
        "read": 5,
        "write": 3,
        "cas": 2,
        "delete": 1,
        "add": 3,
        "remove": 1,
        "contains": 3,
        "increment": 3,
        "txn": 1,
    },
    **{"enqueue": 1, "dequeue": 1, "push": 1, "pop": 1, "acquire": 1},
}
"""How often each is asked for, beside the others. `release` follows `acquire`."""

ANSWERS = frozenset({"read", "cas", "contains", "dequeue", "pop", "txn", "acquire", "remove"})
"""Operations whose answer is judged."""

STEPS_MAX = 4
"""How many objects a transaction touches at most."""


@dataclass
class Asked:
    """One operation: what the client's method gets, and what the history tells of it."""

    f: str
    key: str | None
    arguments: tuple[object, ...]
    arg: object


@dataclass
class Workload:
    """What the clients of one test ask. They share the values, so that each is written once."""

    operations: frozenset[str]
    keys: list[str]
    seed: int
    values: Iterator[int]

    model: str | None = None
    """What the objects are; told by the operations if it is not said."""

    def __post_init__(self) -> None:
        if self.model is None:
            self.model = self._told()
        # A client that is said to use a counter may have more methods than that.
        if known := {f for name, needed, more in MODELS if name == self.model for f in needed | more}:
            self.operations &= known

    def _told(self) -> str:
        for model, needed, more in MODELS:
            if needed <= self.operations <= needed | more:
                return model
        known = "; ".join(" and ".join(sorted(needed)) for _, needed, _ in MODELS)
        has = ", ".join(sorted(self.operations)) or "none"
        fitting = [model for model, needed, _ in MODELS if needed <= self.operations]
        tip = f"; say which of them counts: model={fitting[0]!r}" if fitting else ""
        raise AnachronError(
            f"a client needs the methods of one of these sets: {known}; this one has {has}{tip}"
        )

    def client(self, number: int) -> Client:
        """What one client asks; its choices depend on the seed alone."""
        return Client(self, random.Random(f"{self.seed} client {number}"))


class Client:
    """The choices of one client, which depend on what it was told."""

    def __init__(self, workload: Workload, choose: random.Random) -> None:
        self._workload, self._choose = workload, choose
        self._seen: dict[str, object] = {}
        self._holds: str | None = None

    def next(self) -> Asked:
        """Draws an operation."""
        if self._holds is not None:
            return Asked("release", self._holds, (self._holds,), None)
        names = sorted(self._workload.operations & WEIGHTS.keys())
        f = self._choose.choices(names, [WEIGHTS[name] for name in names])[0]
        return self._drawn(f, self._choose.choice(self._workload.keys))

    def _drawn(self, f: str, key: str) -> Asked:
        values = self._workload.values
        if f == "txn":
            return self._transaction()
        if f in ("write", "add", "enqueue", "push"):
            value = next(values)
            return Asked(f, key, (key, value), value)
        if f in ("contains", "remove"):
            seen = self._seen.get(key, 1)
            return Asked(f, key, (key, seen), seen)
        if f == "cas":
            old, new = self._seen.get(key), next(values)
            return Asked(f, key, (key, old, new), [old, new])
        if f == "increment":
            return Asked(f, key, (key, 1), 1)
        return Asked(f, key, (key,), None)

    def _transaction(self) -> Asked:
        keys = self._choose.choices(self._workload.keys, k=self._choose.randint(1, STEPS_MAX))
        steps: list[list[object]] = [
            ["append", key, next(self._workload.values)] if self._choose.random() < 0.5 else ["r", key, None]
            for key in keys
        ]
        return Asked("txn", None, (steps,), steps)

    def heard(self, asked: Asked, answer: object) -> None:
        """Takes note of an answer."""
        if asked.f == "acquire":
            self._holds = asked.key if answer else None
        elif asked.f == "release":
            self._holds = None
        elif asked.key is not None and asked.f in ("read", "write", "add", "cas"):
            if asked.f == "read" and isinstance(answer, int):
                self._seen[asked.key] = answer
            elif asked.f == "write" or (asked.f == "cas" and answer):
                self._seen[asked.key] = asked.arguments[-1]
            elif asked.f == "add":
                self._seen[asked.key] = asked.arg

    def failed(self, asked: Asked) -> None:
        """The answer never came. Who gave a lock back doesn't try again."""
        if asked.f == "release":
            self._holds = None

    def last(self) -> list[Asked]:
        """What is asked when all faults are over: everything that can be read."""
        if "read" in self._workload.operations:
            return [Asked("read", key, (key,), None) for key in self._workload.keys]
        if "txn" in self._workload.operations:
            steps: list[list[object]] = [["r", key, None] for key in self._workload.keys]
            return [Asked("txn", None, (steps,), steps)]
        return []


def as_written(answer: object) -> object:
    """An answer as the number that was written, where the store keeps texts."""
    if isinstance(answer, (bytes, bytearray, memoryview)):
        answer = bytes(answer).decode()
    if isinstance(answer, str):
        return int(answer) if answer.lstrip("-").isdecimal() else answer
    if isinstance(answer, (list, tuple, set, frozenset)):
        return [as_written(part) for part in answer]
    return answer
