"""Distributes the shards of a sweep to the workers of an executor.

Each shard is one file in a shared directory. A worker writes to a temporary file and renames it, so a shard
file is always complete, even if the scheduler runs the shard twice. Shards whose files exist are not run
again.
"""

from __future__ import annotations

from concurrent.futures import Executor, as_completed
from dataclasses import dataclass
from pathlib import Path
from uuid import uuid4

from . import _executable
from ._progress import Progress

MIN_SHARDS, MAX_SHARDS, SEEDS_PER_SHARD = 40, 10_000, 50_000


def default_count(seeds: int) -> int:
    """Returns the default number of shards.

    There are enough to occupy a few dozen workers, and each is small enough that a crash loses only minutes of
    work. The number depends only on `seeds`, so that a resumed sweep finds its files.
    """
    return min(seeds, max(MIN_SHARDS, min(MAX_SHARDS, seeds // SEEDS_PER_SHARD)))


@dataclass(frozen=True)
class ShardedSweep:
    """A sweep that is split into shards."""

    arguments: tuple[str, ...]
    directory: Path
    shards: int
    memory: str

    def run_all(self, executor: Executor, bar: Progress) -> list[str]:
        """Runs every shard on `executor` and returns the paths of the shard files."""
        sweep_id = uuid4().hex
        futures = [executor.submit(self.run_shard, shard, sweep_id) for shard in range(1, self.shards + 1)]
        try:
            for future in as_completed(futures):
                bar.advance(future.result())
        finally:
            for future in futures:
                future.cancel()
            # Remove the temporary files of killed workers. A live worker stops when its file disappears.
            for temporary in self.directory.glob(f"working-{sweep_id}-*"):
                temporary.unlink(missing_ok=True)
        return [str(self.file(shard)) for shard in range(1, self.shards + 1)]

    def file(self, shard: int) -> Path:
        """Returns the path of a shard's results."""
        return self.directory / f"shard-{shard}-of-{self.shards}.jsonl"

    def run_shard(self, shard: int, sweep_id: str) -> int:
        """Runs one shard on the current worker and returns its number of seeds."""
        arguments = [
            *self.arguments,
            "--shard",
            f"{shard}/{self.shards}",
            "--threads",
            "1",
            "--memory",
            self.memory,
        ]
        file = self.file(shard)
        if file.exists():
            # `--resume` validates that the file is complete and belongs to this sweep.
            _executable.call([*arguments, "--resume", str(file)])
        else:
            temporary = self.directory / f"working-{sweep_id}-{uuid4().hex}.jsonl"
            temporary.touch()
            try:
                _executable.call([*arguments, "--resume", str(temporary)], on_poll=temporary.exists)
                temporary.replace(file)
            finally:
                temporary.unlink(missing_ok=True)
        before, after = (self._seeds_through(index) for index in (shard - 1, shard))
        return after - before

    def _seeds_through(self, shard: int) -> int:
        """Returns the total number of seeds in shards 1 to `shard`."""
        first, _, end = self.arguments[self.arguments.index("--seeds") + 1].partition("..")
        return (int(end) - int(first)) * shard // self.shards
