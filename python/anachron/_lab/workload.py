"""Generates random requests from the operations that a client implements.

A client has one method per operation, named as in histories: `read(key)`, `write(key, value)` and so on. Each
written value is a unique integer, so a read identifies the write that it observed.

Seeds other than 0 vary the mix of operations. After an error, a recently written key is read before it is written
again. The first queue or stack is kept at a dozen elements or more. The rate also determines how long a lock is
held, which is half a second with six clients and `rate=12`.

A bank has one account per key, numbered from 0, and five in a cluster file by default. Balances may be negative
unless the class sets `negative_balances = False`. A client's `node` attribute names its server in messages and
reports.
"""

from __future__ import annotations

import random
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from .._errors import AnachronError, InputError
from .ledger import INSERTIONS, OVERWRITES, QUERIES, REMOVALS, Ledger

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
    ("watch", {"read", "write", "watch", "poll"}, {"cas", "delete"}),
    ("bank", {"transfer", "read"}, set()),
)
"""Each model with its required and optional client methods."""

DERIVED_MODELS = ("watch", "bank")
"""The models that the checker recognizes by their operations, and that `--model` does not accept."""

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
    "transfer": 5,
    "watch": 1,
    "poll": 5,
}
"""The typical relative frequency of each operation. `release` has none: it follows each successful `acquire`."""

WEIGHT_FACTORS = (0.5, 1, 1, 2)
"""Every seed except 0 multiplies each weight by one of these."""

KEY_COUNTS = (1, 3, 3, 10, 26, 26)
"""The seed picks the number of registers from these. Few cause contention, and many keep a write from being overwritten."""

FEW_KEY_COUNTS = (1, 2, 3, 3)
"""The same for models in which no write hides an earlier one."""

DEFAULT_ACCOUNTS = 5
"""The number of a bank's accounts. It does not vary, because they may have to be created in advance."""

HAS_RESULT = frozenset(
    {"read", "cas", "contains", "dequeue", "pop", "txn", "acquire", "remove", "watch", "poll"}
)
"""The operations whose result is recorded in the history."""

DEFAULT_KEYS = ("x", "y", "z")

MAX_STEPS = 4
"""The maximum number of steps in a transaction."""

MAX_FINAL_STEPS = 16
"""The maximum number of keys that one transaction of the final phase reads."""

MIN_BACKLOG = 12
"""The length below which clients do not remove from the first queue or stack, so that a fault has something to lose."""

MAX_BACKLOG = 50
"""The length of a queue or stack at which clients stop inserting, so that it can be drained in time."""

MAX_AMOUNT = 5
"""The largest amount of a transfer."""


class Request(NamedTuple):
    """One operation, with the `arguments` for the client's method and the `arg` for the history."""

    f: str
    key: str | None
    arguments: tuple[object, ...]
    arg: object

    def keys(self) -> list[object]:
        """Returns the keys that the request accesses."""
        return (
            [step[1] for step in self.arg] if self.f == "txn" and isinstance(self.arg, list) else [self.key]
        )

    def is_write(self) -> bool:
        """Returns whether the request may change the database."""
        if self.f == "txn" and isinstance(self.arg, list):
            return any(step[0] != "r" for step in self.arg)
        return self.f not in QUERIES


def key_names(count: int) -> list[str]:
    """Returns `x`, `y`, `z`, `a` to `w`, and then `k27`, `k28` and so on.

    A test that was written for the first three may rely on one-letter keys, so the seed never chooses more than 26.
    """
    return [*"xyzabcdefghijklmnopqrstuvw", *(f"k{number}" for number in range(27, count + 1))][:count]


class Workload:
    """The configuration and the state that all clients share, including the source of unique values."""

    def __init__(
        self,
        operations: frozenset[str],
        keys: Sequence[str] | int | None,
        seed: int,
        values: Iterator[int],
        model: str | None,
    ) -> None:
        """`keys` is a list of names, their number, or `None` to let the seed choose the number."""
        self.operations, self.seed, self.values = operations, seed, values
        self.model = self._infer_model() if model is None else model
        """The data type of the objects. Inferred from `operations` by default."""
        # Ignore methods that are not part of the model.
        if model_operations := {
            f for name, required, optional in MODELS if name == self.model for f in required | optional
        }:
            self.operations &= model_operations
        else:
            self.operations -= {"transfer", "watch", "poll"}
        if not self.operations & WEIGHTS.keys():
            expected = ", ".join(sorted(model_operations or WEIGHTS))
            raise AnachronError(
                f"the client implements none of the operations of the `{self.model}` model\n"
                f"hint: define methods such as {expected}"
            )
        for name, required, _ in MODELS:
            if name == self.model and name in DERIVED_MODELS and not required <= self.operations:
                missing = ", ".join(sorted(required - self.operations))
                raise AnachronError(f"the client lacks methods of the `{name}` model\nhint: define {missing}")
        rng = random.Random(f"{seed} workload")
        # A single run uses seed 0, which therefore gets the typical workload.
        factors = WEIGHT_FACTORS if seed else (1,)
        self.weights = {f: weight * rng.choice(factors) for f, weight in WEIGHTS.items()}
        self.has_hot_keys = keys is None
        """Whether half of the requests use the first three keys, so that clients contend however many keys there are."""
        if keys is None and self.model == "bank":
            keys = DEFAULT_ACCOUNTS
        elif keys is None and seed == 0:
            keys = DEFAULT_KEYS
        elif keys is None:
            overwrites = self.operations & OVERWRITES and self.model != "watch"
            # Most anomalies of transactions involve several keys.
            keys = max(
                rng.choice(KEY_COUNTS if overwrites else FEW_KEY_COUNTS), 1 + (self.model == "transactions")
            )
        self.keys = key_names(max(0, keys)) if isinstance(keys, int) else list(keys)
        if len(self.keys) < (minimum := 2 if self.model == "bank" else 1):
            raise InputError(f"`keys` must be at least {minimum} for the `{self.model}` model")
        self.ledger = Ledger()
        self.is_at_least_once = False
        """Whether a queue may hide a message for a while, and deliver it several times."""
        self.has_sessions = False
        """Whether each connection is a separate client in the history, because guarantees last only for a session."""

    def expect(self, level: str, models: Sequence[str]) -> None:
        """Adapts the workload to a guarantee other than linearizability, which is defined for `models`."""
        if self.model not in models:
            raise InputError(
                f'`expect = "{level}"` does not apply to the `{self.model}` model of this client\n'
                f"hint: it applies to: {', '.join(models)}"
            )
        self.is_at_least_once = list(models) == ["queue"]
        self.has_sessions = not self.is_at_least_once and self.model != "transactions"
        if self.model in ("register", "cas-register", "key-value") and "write" in self.operations:
            # The weaker levels are defined only for reads and writes.
            self.model = "register"
            self.operations &= {"read", "write"}

    def _infer_model(self) -> str:
        # These names are also common for helper methods.
        for operations in (self.operations, self.operations - {"transfer", "watch", "poll"}):
            for model, required, optional in MODELS:
                if required <= operations <= required | optional:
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

    def used_keys(self) -> list[str]:
        """Returns the first three keys, and every other key that a request has accessed."""
        return self.keys[:3] + [key for key in self.keys[3:] if key in self.ledger.used_keys]

    def reads(self, keys: Sequence[str]) -> list[Request]:
        """Returns requests that read `keys`, or none if the client cannot read."""
        if self.model == "bank":
            return [Request("read", None, (), None)]
        if "read" in self.operations:
            return [Request("read", key, (key,), None) for key in keys]
        if "txn" in self.operations:
            steps = [["r", key, None] for key in keys]
            parts = [
                steps[start : start + MAX_FINAL_STEPS] for start in range(0, len(steps), MAX_FINAL_STEPS)
            ]
            return [Request("txn", None, (part,), part) for part in parts]
        return []

    def final_reads(self) -> list[Request]:
        """Returns requests that read everything that the clients have written."""
        if "contains" in self.operations and "read" not in self.operations:
            return [Request("contains", key, (key, element), element) for key, element in self.ledger.added]
        return self.reads(self.used_keys())


class RequestGenerator:
    """Generates one client's requests, taking earlier results into account."""

    def __init__(self, workload: Workload, rng: random.Random) -> None:
        self._workload, self._rng = workload, rng
        self._last_seen: dict[str, object] = {}
        self._held_lock: str | None = None
        self._has_responded = False
        self._resume_at: dict[str, int] = {}
        self.watched_key: str | None = None
        """The key of the client's open watch."""

    def next(self) -> Request:
        """Returns a `release` if this client holds a lock, and otherwise a random request."""
        if (release := self.release()) is not None:
            return release
        workload, ledger = self._workload, self._workload.ledger
        names = sorted(workload.operations & WEIGHTS.keys())
        f = self._rng.choices(names, [workload.weights[name] for name in names])[0]
        is_hot = workload.has_hot_keys and self._rng.random() < 0.5
        key = self._rng.choice(workload.keys[:3] if is_hot else workload.keys)
        if not self._has_responded and workload.model in DERIVED_MODELS:
            # The checker infers a bank's total from the first reads, and recognizes the `watch` model by a watch.
            f = "read" if workload.model == "bank" else "watch"
        elif f in OVERWRITES and key in ledger.unverified and "read" in names:
            # Overwriting the key would hide the loss of its last write.
            f = "read"
        elif f in INSERTIONS and ledger.backlog(key) >= MAX_BACKLOG:
            f = min(workload.operations & REMOVALS, default=f)
        elif f in REMOVALS and key == workload.keys[0] and ledger.backlog(key) < MIN_BACKLOG:
            f = min(workload.operations & INSERTIONS, default=f)
        return self._request(f, key)

    def release(self) -> Request | None:
        """Returns the request that releases this client's lock, if it holds one."""
        lock = self._held_lock
        return None if lock is None else Request("release", lock, (lock,), None)

    def write(self, key: str) -> Request | None:
        """Returns an unconditional update of `key`, if the client has one."""
        if "txn" in self._workload.operations:
            steps = [["append", key, next(self._workload.values)]]
            return Request("txn", None, (steps,), steps)
        updates = ("write", "add", "increment", "enqueue", "push", "transfer")
        return next((self._request(f, key) for f in updates if f in self._workload.operations), None)

    def watch(self, key: str, revision: int | None) -> Request:
        """Returns a request that watches `key` from `revision` on, or from now on."""
        return Request("watch", key, (key, revision), None if revision is None else {"from": revision})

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
        if f == "transfer":
            source, target = self._rng.sample(range(len(self._workload.keys)), 2)
            amount = self._rng.randint(1, MAX_AMOUNT)
            return Request(
                f, None, (source, target, amount), {"from": source, "to": target, "amount": amount}
            )
        if f == "poll" and self.watched_key is not None:
            return Request(f, self.watched_key, (), None)
        if f in ("watch", "poll"):
            return self.watch(key, self._start_revision(key))
        if f == "read":
            return self._workload.reads([key])[0]
        return Request(f, key, (key,), None)

    def _start_revision(self, key: str) -> int | None:
        """Returns where a new watch starts: now, after this client's last event, in the past or in the near future."""
        choices: list[int | None] = [None, self._resume_at.get(key)]
        if recent := self._workload.ledger.revisions[key][-10:]:
            choices += [
                self._rng.choice(recent) + self._rng.randint(0, 1),
                recent[-1] + self._rng.randint(1, 10),
            ]
        return self._rng.choice(choices)

    def _transaction(self) -> Request:
        keys = self._rng.choices(self._workload.keys, k=self._rng.randint(1, MAX_STEPS))
        steps: list[list[object]] = [
            ["append", key, next(self._workload.values)] if self._rng.random() < 0.5 else ["r", key, None]
            for key in keys
        ]
        return Request("txn", None, (steps,), steps)

    def on_result(self, request: Request, result: object) -> None:
        """Updates the generator's state with the result of a request."""
        self._has_responded = True
        self._workload.ledger.on_result(request, result)
        if request.f == "acquire":
            self._held_lock = request.key if result else None
        elif request.f in ("watch", "poll") and request.key is not None:
            self.watched_key = request.key
            for event in result if isinstance(result, list) else []:
                if isinstance(revision := event.get("revision"), int):
                    self._resume_at[request.key] = revision + 1
        elif request.f == "release":
            self._held_lock = None
        elif request.key is not None and request.f in ("read", "write", "add", "cas"):
            if request.f == "read" and isinstance(result, int):
                self._last_seen[request.key] = result
            elif request.f == "write" or (request.f == "cas" and result):
                self._last_seen[request.key] = request.arguments[-1]
            elif request.f == "add":
                self._last_seen[request.key] = request.arg

    def on_error(self, request: Request | None, *, has_failed: bool = False) -> None:
        """Handles an exception from a request, or from connecting. A `release` is never retried."""
        self._workload.ledger.on_error(request, has_failed=has_failed)
        self.watched_key = None
        if request is not None and request.f == "release":
            self._held_lock = None


def to_events(result: object) -> list[object]:
    """Converts the normalized result of `watch` or `poll` to the events of a history."""
    events: list[object] = []
    for event in result if isinstance(result, list) else [] if result is None else [None]:
        if isinstance(event, list) and len(event) == 2:
            event = {"value": event[0], "revision": event[1]}
        if not isinstance(event, dict):
            raise InputError(
                f"`watch` and `poll` must return a list of (value, revision) pairs, not {result!r}"
            )
        events.append(event)
    return events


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
    if isinstance(result, dict):
        return {str(normalize_result(key)): normalize_result(item) for key, item in result.items()}
    return result
