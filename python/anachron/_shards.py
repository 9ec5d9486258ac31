"""Distributes the shards of a sweep to the workers of an executor.

Only the caller writes to the results directory. It saves each shard atomically when it comes back, and does not
run shards whose files exist.

By default, there is one shard per 50,000 seeds, from 40 to 10,000 but no more than there are seeds, and each
worker's checker may use 1 GiB. A shard that is killed runs again, up to four times in all, but a cancelled one or a
broken executor ends the sweep. A shard ends with its worker and, on Dask or on the caller's machine, with its caller.

A Dask client sends the input files once. A delay file in `set` or `vary` is sent only if its path is relative. An
executor needs only `submit(function, *arguments)`, so for Ray that method can return
`ray.remote(function).remote(*arguments).future()`. Ray is not tested.
"""

from __future__ import annotations

import os
import zlib
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import BrokenExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Any, Protocol
from uuid import uuid4

from . import _executable, _parameters, _worker
from ._errors import AnachronError, InputError
from ._inputs import Inputs
from ._progress import Progress

MAX_ATTEMPTS = 4
MIN_SHARDS, MAX_SHARDS, SEEDS_PER_SHARD = 40, 10_000, 50_000


class Executor(Protocol):
    """An executor from `concurrent.futures`, a Dask client, or anything else with their `submit` method."""

    def submit(self, function: Callable[..., Any], /, *arguments: Any) -> Any:
        """Returns a future with the methods `add_done_callback`, `result` and `cancel`."""


def default_count(seeds: int) -> int:
    """Returns the default number of shards.

    There are enough to occupy a few dozen workers, and each is small enough that a crash loses only minutes of
    work. The number depends only on `seeds`, so that a resumed sweep finds its files.
    """
    return min(seeds, max(MIN_SHARDS, min(MAX_SHARDS, seeds // SEEDS_PER_SHARD)))


def seeds_of(arguments: Sequence[str]) -> range:
    """Returns the seeds that the arguments of a sweep select."""
    return range(*map(int, arguments[arguments.index("--seeds") + 1].split("..")))


def _share(inputs: Inputs, executor: Executor) -> Any:
    """Returns the argument that gives a task its inputs. For Dask, which keeps a copy per task, that is a future."""
    if inputs.files and hasattr(executor, "scatter"):
        # Unlike scattered data, the result of a task survives the loss of its worker.
        return executor.submit(partial(_hold, inputs), uuid4().hex)
    return inputs


def _hold(inputs: Inputs, _sweep_id: str) -> Inputs:
    """Returns `inputs`. The ID keeps Dask from sharing this task with another sweep, which could cancel it."""
    return inputs


def _is_cancelled(future: Any) -> bool:
    """Returns whether someone has cancelled a finished task. Unlike a failure, that is a request to stop."""
    return hasattr(future, "cancelled") and bool(future.cancelled())


@dataclass(frozen=True)
class ShardedSweep:
    """A sweep that is split into shards."""

    arguments: tuple[str, ...]
    directory: Path
    shards: int
    memory: str

    def run_all(self, executor: Executor, bar: Progress, output: Path) -> None:
        """Runs every shard on `executor` and merges the results into `output`."""
        shards = range(1, self.shards + 1)
        missing = []
        for shard in shards:
            if self.file(shard).exists():
                # `--resume` validates that the file is complete and belongs to this sweep.
                _executable.call([*self._arguments(shard), "--resume", str(self.file(shard))])
                bar.advance(self._seeds(shard))
            else:
                missing.append(shard)
        if missing:
            self._validate()
            self._run(missing, executor, bar)
        files = [str(self.file(shard)) for shard in shards]
        scenario = ["--scenario", str(self._scenario_file)] if self._scenario_file else []
        _executable.call(["merge", *files, *scenario, "--out", str(output)])

    @property
    def _scenario_file(self) -> Path | None:
        # Only the path of a scenario file is absolute.
        scenario = Path(self.arguments[1])
        return scenario if scenario.is_absolute() else None

    def file(self, shard: int) -> Path:
        """Returns the path of a shard's results."""
        return self.directory / f"shard-{shard}-of-{self.shards}.jsonl"

    def _validate(self) -> None:
        """Runs a shard without seeds, so that an error in the input refers to the caller's files."""
        _executable.call(
            [*self.arguments, "--threads", "1", "--shard", f"1/{self._seeds_through(self.shards) + 1}"]
        )

    def _run(self, shards: list[int], executor: Executor, bar: Progress) -> None:
        inputs = _share(Inputs.pack(self._scenario_file, self.arguments[1:]), executor)
        stop_file = Path(_parameters.temporary_directory(), f"stop-{uuid4().hex}")
        build = _worker.Build.local()
        running: dict[str, tuple[int, Any]] = {}
        finished: SimpleQueue[str] = SimpleQueue()
        failures: Counter[int] = Counter()

        def submit(shard: int) -> None:
            arguments = self._arguments(shard)
            if self._scenario_file:
                arguments[1] = f"./{self._scenario_file.name}"
            # Without a unique argument, Dask would answer a retry with the failure that it has cached.
            attempt = uuid4().hex
            future = executor.submit(_worker.run_shard, arguments, inputs, build, str(stop_file), attempt)
            running[attempt] = (shard, future)
            future.add_done_callback(lambda _: finished.put(attempt))

        try:
            for shard in shards:
                submit(shard)
            while running:
                try:
                    # Windows cannot interrupt a wait that has no timeout.
                    shard, future = running.pop(finished.get(timeout=_executable.POLL_INTERVAL))
                except Empty:
                    continue
                if _is_cancelled(future):
                    raise AnachronError(f"shard {shard} of {self.shards} was cancelled")
                try:
                    results = future.result()
                except (InputError, BrokenExecutor):
                    raise
                except Exception as error:
                    failures[shard] += 1
                    if failures[shard] == MAX_ATTEMPTS:
                        raise AnachronError(
                            f"shard {shard} of {self.shards} failed {MAX_ATTEMPTS} times: {error}"
                        ) from error
                    submit(shard)
                else:
                    self._save(shard, zlib.decompress(results))
                    bar.advance(self._seeds(shard))
        except BrokenExecutor as error:
            raise AnachronError(
                "the executor cannot run any more shards, because one of its workers has died or failed to start\n"
                "hint: repeat the call with a new executor; with `directory=`, it keeps the finished shards"
            ) from error
        finally:
            # Waiting shards come first, so that none takes the place of a running one.
            for _, future in reversed(running.values()):
                future.cancel()
            if not isinstance(inputs, Inputs):
                inputs.cancel()
            if running:
                stop_file.touch()

    def _save(self, shard: int, results: bytes) -> None:
        temporary = self.directory / f"working-{uuid4().hex}.jsonl"
        try:
            with temporary.open("wb") as file:
                file.write(results)
                file.flush()
                os.fsync(file.fileno())
            temporary.replace(self.file(shard))
        finally:
            temporary.unlink(missing_ok=True)

    def _arguments(self, shard: int) -> list[str]:
        return [
            *self.arguments,
            "--shard",
            f"{shard}/{self.shards}",
            "--threads",
            "1",
            "--memory",
            self.memory,
        ]

    def _seeds(self, shard: int) -> int:
        return self._seeds_through(shard) - self._seeds_through(shard - 1)

    def _seeds_through(self, shard: int) -> int:
        """Returns the total number of seeds in shards 1 to `shard`."""
        return len(seeds_of(self.arguments)) * shard // self.shards
