"""Custom models, and the server that evaluates them for the checker's search.

The executable embeds this file and runs it for `--model-file`, so it imports only the standard library.

A request is a line that holds `PREFIX` and a JSON array: the name of a method of `Server`, then its arguments.
A reply is a line that holds `{"ok": RESULT}`, `{"error": MESSAGE}` or `{"out_of_memory": true}`.
"""

from __future__ import annotations

import copy
import enum
import functools
import inspect
import json
import marshal
import os
import pickle
import signal
import sys
import traceback
from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any, NamedTuple

PREFIX = "\x1e"
"""Distinguishes a request from other output."""


class ModelOperation(NamedTuple):
    """An operation of a history, as a model receives it.

    Its attributes come from these fields of the history:

    - `f`: `f`, `op` or `operation`.
    - `arg`: `arg`, `argument`, `args`, Porcupine's `Input`, the `value` of a built-in update such as `write`, or the
      value of an invocation.
    - `ret`: `ret`, `result`, Porcupine's `Output`, or the value of a completion.
    - `key`, `client`: `key`; `client`, `ClientId` or `process`.
    - `unknown`: Whether the outcome is unknown. The checker then accepts any result, and also tries omitting the
      operation.
    - `fields`: A mapping of all other fields.

    The history may be JSON Lines, a table, Porcupine's JSON, or Jepsen's events in JSON or EDN, whose keywords become
    strings. Jepsen's completions often repeat the argument, in which case that is the result to return. Without a
    mapping, outcomes come only from `return`, `outcome`, `status` and an event's `type`, and an `error` is a field like
    any other.

    A field that the model never reads also prevents a violation if it looks like the key, the argument, the result or
    an error. The verdict names all other unread fields as ignored.
    """

    f: str
    key: Any
    arg: Any
    ret: Any
    """The recorded result, or `None` if the outcome is unknown."""
    unknown: bool
    """Whether the outcome is unknown, in which case any result is accepted."""
    client: Any
    fields: Mapping[str, Any]
    """The other fields of the operation."""


@dataclass(frozen=True)
class Model:
    """A sequential specification. Any object with the same attributes, such as a module, is also a model.

    Dicts in different orders count as different states, so sort a dict whose order is irrelevant. A state may consist
    of anything that `copy.deepcopy` supports. The search may try any operation in any reachable state.

    A result that is a set matches a list in any order. `step` must not return `None`. `partition` may return `None` to
    keep all keys in one state. Omit `read_only` if one result may lead to several states.
    """

    initial: Any
    """The initial state, or a function that returns it."""
    step: Callable[[Any, ModelOperation], Any]
    """Returns the next state and the correct result, or a list of all such pairs. It may modify the state."""
    partition: Callable[[ModelOperation], Hashable] | None = None
    """Returns the independent object that an operation acts on. The default is the operation's key."""
    read_only: Callable[[ModelOperation], bool] | None = None
    """Returns whether an operation never changes the state, which speeds up the search."""


class InvalidModel(Exception):
    """A model does not follow the interface of `Model`."""


class _Fields(Mapping[str, Any]):
    """The extra fields of an operation. Adds the names of those that the model reads to `used`."""

    def __init__(self, values: dict[str, Any], used: set[str]) -> None:
        self._values = values
        self._used = used

    def __getitem__(self, name: str) -> Any:
        self._used.add(name)
        return self._values[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def __repr__(self) -> str:
        return repr(self._values)


def _freeze(state: Any) -> Hashable:
    """Returns a key that is equal only for states that behave alike.

    `==` is too coarse for this: it equates `1` with `True`, and ignores the order of a dict.
    """
    kind: Any = type(state)
    if state is None or kind in (int, str, bytes):
        return (state,)
    if kind in (bool, float) or isinstance(state, (type, enum.Enum, FunctionType, BuiltinFunctionType)):
        return kind, state
    if kind in (list, tuple):
        return kind, *map(_freeze, state)
    if kind is dict:
        return kind, *map(_freeze, state), *map(_freeze, state.values())
    if kind in (set, frozenset):
        return kind, frozenset(map(_freeze, state))
    if kind is object:
        raise InvalidModel("a state cannot contain `object()`, because states are copied\nhint: use an enum")
    parts = state.__reduce_ex__(4)
    return kind, *(_freeze(list(part) if isinstance(part, Iterator) else part) for part in parts)


def _snapshot(state: Any) -> tuple[Callable[[], Any], int]:
    """Returns a function that copies a state, and an estimate of the state's size in bytes."""
    if state is None or type(state) in (int, str):
        return lambda: state, sys.getsizeof(state) // 16
    try:
        data = pickle.dumps(state)
    except (pickle.PicklingError, AttributeError, TypeError):
        # Local classes cannot be pickled.
        original = copy.deepcopy(state)
        return lambda: copy.deepcopy(original), len(repr(_freeze(state)))
    return lambda: pickle.loads(data), len(data)


def _matches(correct: Any, recorded: Any) -> bool:
    """Compares a model's result with one from JSON. A tuple matches a list, and a set does so in any order."""
    if isinstance(correct, (list, tuple, set, frozenset)):
        if not isinstance(recorded, list) or len(correct) != len(recorded):
            return False
        if isinstance(correct, (list, tuple)):
            return all(map(_matches, correct, recorded))
        return all(any(_matches(item, other) for other in recorded) for item in correct)
    if isinstance(correct, Mapping):
        named = {key if isinstance(key, str) else json.dumps(key): item for key, item in correct.items()}
        return (
            isinstance(recorded, dict)
            and named.keys() == recorded.keys()
            and all(_matches(item, recorded[key]) for key, item in named.items())
        )
    if correct is not None and not isinstance(correct, (str, int, float)):
        raise InvalidModel(f"`step` returned the result {correct!r}, which is not a JSON value")
    return isinstance(correct, bool) == isinstance(recorded, bool) and bool(correct == recorded)


class Server:
    """Evaluates a model. A state's number stands for all the states that the model may be in."""

    def __init__(self, model: Any) -> None:
        if not hasattr(model, "initial") or not callable(getattr(model, "step", None)):
            raise InvalidModel("a model must define `initial` and `step(state, op)`")
        try:
            inspect.signature(model.step).bind(None, None)
        except TypeError:
            raise InvalidModel("`step` must take `(state, op)` and return `(state, result)`") from None
        self._model = model
        self._operations: list[str] = []
        self._decoded = functools.lru_cache(maxsize=4096)(self._decode)
        self._read_only: list[bool] = []
        self._used_fields: set[str] = set()
        self._states: list[list[Callable[[], Any]]] = []
        self._snapshots: dict[Hashable, tuple[Callable[[], Any], int]] = {}
        self._numbers: dict[Hashable, tuple[int, str]] = {}

    def reply(self, request: str) -> str:
        """Returns the reply to a request. The model's exceptions propagate."""
        method, *arguments = json.loads(request.removeprefix(PREFIX))
        return json.dumps({"ok": getattr(self, method)(*arguments)}) + "\n"

    def reset(self) -> list[str]:
        """Forgets all states but the initial one, which is number 0. Returns the fields that were read."""
        initial = self._model.initial() if callable(self._model.initial) else self._model.initial
        self._states, self._snapshots = [[_snapshot(initial)[0]]], {}
        self._numbers = {_freeze(initial): (0, "0,0")}
        return [name for name in self._used_fields if isinstance(name, str)]

    def load(self, operations: list[str]) -> list[tuple[str, bool, bool]]:
        """Stores the operations. Returns each one's partition, whether it is read-only, and that `step_all` exists."""
        self._operations = operations
        self._decoded.cache_clear()
        parsed = [self._operation(index) for index in range(len(operations))]
        read_only = getattr(self._model, "read_only", None)
        self._read_only = [bool(read_only and read_only(operation)) for operation in parsed]
        if (partition := getattr(self._model, "partition", None)) is None:
            names = ["" if operation.key is None else str(operation.key) for operation in parsed]
            if any(names) and not all(names):
                raise InvalidModel(
                    "each key is a separate object, but some operations have no key\n"
                    "hint: to keep all keys in one state, define `partition` to return `None`"
                )
        else:
            parts = [partition(operation) for operation in parsed]
            name_of = {part: "" if part is None else str(part) for part in parts}
            if len(set(name_of.values())) < len(name_of):
                name_of = {part: f"{part!r} #{index}" for index, part in enumerate(name_of)}
            names = [name_of[part] for part in parts]
        return [(name, only, True) for name, only in zip(names, self._read_only, strict=True)]

    def step(self, number: int, index: int) -> list[int] | None:
        """Applies one operation, for an executable that does not use `step_all`."""
        result = self._step(number, index)
        return [int(part) for part in result.split(",")] if result else None

    def step_all(self, numbers: list[int], indices: list[int]) -> str:
        """Applies each operation to the corresponding state.

        The results are separated by spaces. Each is the next state's `NUMBER,SIZE`, or empty if the step is illegal.
        """
        return " ".join(map(self._step, numbers, indices))

    def _step(self, number: int, index: int) -> str:
        recorded = self._decoded(index)[0]
        states = {}
        for state, result in self._outcomes(number, index):
            if recorded.unknown or _matches(result, recorded.ret):
                # A generator may go on to modify the state, so it is copied now.
                key = _freeze(state)
                states[key] = self._snapshots.get(key) or _snapshot(state)
        if not states:
            return ""
        if len(states) > 1:
            key = frozenset(states)
        if (known := self._numbers.get(key)) is None:
            # Python's objects take many times the space of their pickled form.
            size = sum(700 + 16 * size for _, size in states.values())
            known = self._numbers[key] = len(self._states), f"{len(self._states)},{size}"
            self._states.append([restore for restore, _ in states.values()])
            self._snapshots.update(states)
        if self._read_only[index] and known[0] != number:
            raise InvalidModel(f"`read_only` accepts {recorded}, which changed the possible states")
        return known[1]

    def describe(self, number: int) -> str:
        """Describes a state."""
        return " or ".join(repr(restore()) for restore in self._states[number])

    def diagnose(self, number: int, index: int) -> str:
        """Describes the results that an operation may have in a state."""
        results = dict.fromkeys(repr(result) for _, result in self._outcomes(number, index))
        operation = self._operation(index)
        if "None" in results and operation.ret in (operation.arg, "OK", "ok"):
            return (
                "the model returns None; if the recorded result is only an acknowledgement, return `op.ret`"
            )
        return f"the model returns {' or '.join(results)}" if results else "the model allows no result"

    def _decode(self, index: int) -> tuple[ModelOperation, bytes | None]:
        """Returns an operation, and a serialized copy if it has a list or a dict, which the model may modify."""
        parts = json.loads(self._operations[index])
        f, key, arg, ret, unknown, client, fields = parts
        is_mutable = any(isinstance(value, (list, dict)) for value in (key, arg, ret, *fields.values()))
        operation = ModelOperation(f, key, arg, ret, unknown, client, _Fields(fields, self._used_fields))
        return operation, marshal.dumps(parts) if is_mutable else None

    def _operation(self, index: int) -> ModelOperation:
        operation, serialized = self._decoded(index)
        if serialized is None:
            return operation
        parts = marshal.loads(serialized)
        parts[-1] = _Fields(parts[-1], self._used_fields)
        return ModelOperation._make(parts)

    def _outcomes(self, number: int, index: int) -> Iterator[tuple[Any, Any]]:
        for restore in self._states[number]:
            returned = self._model.step(restore(), self._operation(index))
            is_choice = type(returned) is not tuple and isinstance(returned, (list, Iterator))
            for outcome in returned if is_choice else [returned]:
                if not isinstance(outcome, tuple) or len(outcome) != 2:
                    raise InvalidModel(
                        f"`step` returned {returned!r} for {self._operation(index)}\n"
                        "hint: return `(state, result)`, or `[]` if the operation is impossible in this state"
                    )
                yield outcome


def _serve_file(path: Path) -> None:
    """Serves the model in a file on standard input and output. What the model prints goes to standard error."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # The checker handles Ctrl-C, and ends this process.
    requests, replies = os.fdopen(os.dup(0), encoding="utf-8"), os.fdopen(os.dup(1), "w", 1, "utf-8")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    sys.stdout = sys.stderr
    sys.path.insert(0, str(path.resolve().parent))
    module = sys.modules["__model__"] = ModuleType("__model__")
    module.__file__ = str(path)
    try:
        exec(compile(path.read_bytes(), path, "exec", dont_inherit=True), vars(module))
        server = Server(getattr(module, "model", module))
        for request in requests:
            replies.write(server.reply(request))
    except MemoryError:
        os.write(replies.fileno(), b'{"out_of_memory": true}\n')
    except InvalidModel as error:
        replies.write(json.dumps({"error": str(error)}) + "\n")
    except Exception as error:
        frames = [
            frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename != "<string>"
        ]
        lines = [*traceback.format_exception_only(error), *traceback.format_list(frames[-10:])]
        replies.write(json.dumps({"error": "".join(lines).strip()}) + "\n")


if __name__ == "__main__":
    _serve_file(Path(sys.argv[1]))
