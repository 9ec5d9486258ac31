"""The client program that `anachron cluster` runs for `python = "FILE:CLASS"`.

    python3 -m anachron._lab.simulated /path/to/client.py:Store

It reads its configuration from the `ANACHRON_*` environment variables, waits for the cluster, runs the same
workload as `Lab.clients` and prints the history on standard output. The first event has a `model` field, and
times are relative to that event. Anything that the client prints goes to standard error.

The exit code is 0 after the final phase, 75 if the cluster never became available or did not recover, 2 for
invalid input and 1 for an unclassified exception. A failed `assert` is also reported to the simulator, as a line on
standard error.

This program starts once per seed, so it and the modules that it imports avoid slow imports.

Before the workload, it waits up to `boot_timeout` for every client to connect and, if the model supports reads, to
complete one read that is not recorded. Seed 0 uses the keys `x`, `y` and `z`. Other seeds use 1 to 26 one-letter
keys for registers, and at most those three for other models.

The client can read the cluster file's `[env]` entries from `os.environ`. It may be a factory function, with the
same `unknown` and `failed` attributes as a class.
"""

from __future__ import annotations

import itertools
import math
import os
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType
from typing import BinaryIO, NoReturn, TypeVar

from .._errors import AnachronError, InputError
from .._outcomes import Classifier
from .._recorder import Journal, Recorder
from .clients import ClientPool, format_error, list_errors
from .connection import ClientFactory, ClientTraits, inspect_client, with_declared_types
from .final_phase import retry_delays
from .leader import report_leaders
from .workload import Workload

AVAILABILITY_TIMEOUT = 60.0
"""Seconds that the cluster may take to start, and to recover after the faults have healed, by default."""

CLIENT_BUG, BAD_INPUT, UNAVAILABLE = 1, 2, 75
"""Exit codes."""

PARTLY_SERVED = "the cluster served the clients with index"
"""The start of the line by which `anachron cluster` recognizes that only some clients were served."""

Number = TypeVar("Number", int, float)


def main(arguments: list[str]) -> NoReturn:
    """Runs the workload and exits."""
    history = _take_stdout()
    try:
        if len(arguments) != 1:
            raise InputError("expected one argument, FILE:CLASS")
        _run(_load_factory(arguments[0]), history)
    except AnachronError as error:
        _exit(BAD_INPUT, f"error: {error}\n")
    except BaseException as error:
        _exit_with_traceback(error)


def _run(factory: ClientFactory, history: BinaryIO) -> NoReturn:
    seed = _setting("ANACHRON_SEED", int, minimum=0)
    duration = _setting("ANACHRON_DURATION", float, minimum=0.0)
    count = _setting("ANACHRON_CLIENTS", int, minimum=1)
    rate = _setting("ANACHRON_RATE", float, minimum=1e-6)
    model = os.environ.get("ANACHRON_MODEL") or None
    keys = _setting("ANACHRON_KEYS", int, minimum=1) if "ANACHRON_KEYS" in os.environ else None

    errors: Counter[str] = Counter()
    is_ready = [False] * count
    with _deadline(errors, is_ready=is_ready):
        traits = _inspect_when_available(factory, errors)
        workload = Workload(traits.operations, keys, seed, itertools.count(1), model)
        if level := os.environ.get("ANACHRON_EXPECT"):
            workload.expect(level, os.environ.get("ANACHRON_EXPECT_MODELS", "").split())
        is_bank = workload.model == "bank"
        bank = {"negative_balances": traits.negative_balances} if is_bank else {}
        journal = Journal(history, header={"model": workload.model, **bank})
        journal.is_jepsen = is_bank
        recorder, classifier = Recorder(file=journal), traits.classifier
        pool = ClientPool(
            workload, recorder, factory, count, rate, classifier, jitter=True, final_read_timeout=math.inf
        )
        pool.errors = errors
        pool.is_ready = is_ready
        if traits.has_leader:
            threading.Thread(target=_report_leaders, args=(factory, count, classifier), daemon=True).start()
        pool.start_when_ready()
    errors.clear()

    if pool.wait(duration):
        with _deadline(errors, pool):
            pool.finish(final_reads=True)
    if pool.fatal_error is not None:
        raise pool.fatal_error
    _exit(0, _error_summary(errors))


def _take_stdout() -> BinaryIO:
    """Returns the original standard output, and redirects all other output, even from C, to standard error."""
    history = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    sys.stdout = sys.stderr
    return history


def _load_factory(target: str) -> ClientFactory:
    file, _, name = target.rpartition(":")
    if not file or not name:
        raise InputError(f"invalid client `{target}`\nhint: use FILE:CLASS, such as client.py:Store")
    path = Path(file)
    try:
        source = path.read_bytes()
    except OSError as error:
        raise InputError(f"cannot read {file}: {error.strerror}") from None
    # A bytecode cache written by one run would change the system calls of the next.
    sys.dont_write_bytecode = True
    sys.path.insert(0, str(path.parent))
    module = sys.modules["__client__"] = ModuleType("__client__")
    module.__file__ = file
    exec(compile(source, file, "exec", dont_inherit=True), vars(module))
    factory: ClientFactory | None = getattr(module, name, None)
    if not callable(factory):
        raise InputError(f"{file} does not define a class or function `{name}`")
    return factory


def _setting(name: str, parse: Callable[[str], Number], *, minimum: Number) -> Number:
    text = os.environ.get(name)
    if text is None:
        raise InputError(f"{name} is not set\nhint: run this client with `anachron cluster`")
    try:
        if minimum <= (value := parse(text)) < math.inf:
            return value
    except ValueError:
        pass
    raise InputError(f"invalid {name} `{text}`: expected a number of at least {minimum}")


def _report_leaders(factory: ClientFactory, count: int, classifier: Classifier) -> None:
    try:
        report_leaders(factory, count, classifier)
    except BaseException as error:
        _exit_with_traceback(error)


def _inspect_when_available(factory: ClientFactory, errors: Counter[str]) -> ClientTraits:
    """Retries `inspect_client` until a client connects."""
    classifier, delays = with_declared_types(Classifier(), factory), retry_delays()
    while True:
        try:
            return inspect_client(factory, classifier)
        except Exception as error:
            if classifier.classify(error) is None:
                raise
            errors[format_error(error)] += 1
        time.sleep(next(delays))


@contextmanager
def _deadline(
    errors: Counter[str], pool: ClientPool | None = None, is_ready: Sequence[bool] = ()
) -> Iterator[None]:
    """Exits the process, even if a client is blocked, if the block makes no progress within its timeout.

    The block runs the final phase of `pool`, or else waits for the cluster to start. `is_ready` then says
    which clients have been served so far.
    """
    done = threading.Event()
    name = "ANACHRON_BOOT_TIMEOUT" if pool is None else "ANACHRON_RECOVERY_TIMEOUT"
    timeout = _setting(name, float, minimum=0.0) if name in os.environ else AVAILABILITY_TIMEOUT

    def watch() -> None:
        remaining = timeout
        while remaining > 0:
            if done.wait(remaining):
                return
            progressed_at = -math.inf if pool is None else pool.final_phase.progressed_at
            remaining = progressed_at + timeout - time.monotonic()
        problem = "the cluster did not become available"
        if any(is_ready) and not all(is_ready):
            served, waiting = (
                ", ".join(str(index) for index, ready in enumerate(is_ready) if ready == wanted)
                for wanted in (True, False)
            )
            problem = f"{PARTLY_SERVED} {served}, but not {waiting},"
        if pool is not None:
            if pool.fatal_error is not None:
                _exit_with_traceback(pool.fatal_error)
            pending = min(pool.final_phase.pending.copy().values(), default="an operation did not return")
            problem = f"the cluster did not recover: {pending}"
        _exit(UNAVAILABLE, f"{_error_summary(errors)}{problem} within {timeout:g} s\n")

    threading.Thread(target=watch, daemon=True).start()
    try:
        yield
    finally:
        done.set()


def _error_summary(errors: Counter[str]) -> str:
    errors = errors.copy()  # Client threads may still be running.
    return f"{errors.total()} calls raised an error:\n{list_errors(errors)}" if errors else ""


def _exit_with_traceback(error: BaseException) -> NoReturn:
    import traceback

    text = "".join(traceback.format_exception(error))
    # An assertion inside a library says nothing about the database, and is a bug in the test.
    frame = traceback.extract_tb(error.__traceback__)[-1]
    directory = Path(getattr(sys.modules.get("__client__"), "__file__", None) or "/").resolve().parent
    file = Path(frame.filename).resolve()
    is_own = file.is_relative_to(directory) and not {"site-packages", "dist-packages"} & set(file.parts)
    if isinstance(error, AssertionError) and is_own:
        details = " ".join((str(error) or frame.line or "").split())
        text = f"\n{text}anachron: assertion failed: {file.name}:{frame.lineno}: {details}\n"
    elif type(error).__module__ != "builtins":
        name = type(error).__name__
        text += f"hint: if a fault can cause this error, add `unknown = ({name},)` to the client's class\n"
    _exit(CLIENT_BUG, text)


def _exit(code: int, message: str) -> NoReturn:
    """Exits without waiting for threads, which a client library may have left running."""
    sys.stderr.flush()
    # Silence those threads first, so that `message` is the last output.
    with os.fdopen(os.dup(2), "wb") as stderr:
        os.dup2(os.open(os.devnull, os.O_WRONLY), 2)
        stderr.write(message.encode(errors="backslashreplace"))
    os._exit(code)


if __name__ == "__main__":
    main(sys.argv[1:])
