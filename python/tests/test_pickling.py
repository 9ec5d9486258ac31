"""Results survive pickling, and do not depend on the executor."""

import copy
import gc
import multiprocessing
import os
import pickle
from collections.abc import Callable
from concurrent.futures import Future, ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

import anachron as an

STALE_READ: list[dict[str, object]] = [
    {"client": "A", "f": "write", "arg": 1, "call": 1, "return": 2},
    {"client": "B", "f": "read", "ret": None, "call": 3, "return": 4},
]


def small_sweep(**keywords: Any) -> an.Sweep:
    return an.sweep(strategy="abd", nodes=[3], operations=3, seeds=4, progress=False, **keywords)


def verdict_of_rows() -> an.Verdict:
    return an.check(STALE_READ)


def run_of_long_dict() -> an.Run:
    operations = [{"f": "write", "arg": 1}, {"f": "read"}]
    return an.run(
        {"strategy": "abd", "why": "x" * 20_000, "clients": [{"name": "A", "operations": operations}]}
    )


def details(result: an.Sweep | an.Verdict | an.Run) -> tuple[object, ...]:
    """Returns what a result can only say by reading its files."""
    assert str(result)
    if isinstance(result, an.Sweep):
        return bool(result), result.summary.to_csv(), result.plot().svg
    if isinstance(result, an.Verdict):
        return bool(result), result.levels, result.mapping
    return bool(result), result.events.to_csv()


@pytest.mark.parametrize("create", [small_sweep, verdict_of_rows, run_of_long_dict])
def test_a_result_outlives_its_worker_and_its_copies(create: Callable[[], Any]) -> None:
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        result = pool.submit(create).result()
    result = copy.deepcopy(pickle.loads(pickle.dumps(result)))
    gc.collect()
    assert details(result) == details(create())


def test_a_saved_sweep_keeps_its_path_until_the_file_changes(tmp_path: Path) -> None:
    sweep = small_sweep(directory=tmp_path)
    expected, pickled = details(sweep), pickle.dumps(sweep)
    assert pickle.loads(pickled).file == sweep.file
    sweep.file.write_text("")
    assert details(pickle.loads(pickled)) == expected


def test_a_copy_removes_its_own_directory() -> None:
    original = small_sweep()
    file = copy.copy(original).file
    gc.collect()
    assert original.file.exists()
    assert not file.parent.exists()


class DyingPool(ProcessPoolExecutor):
    """A pool whose worker dies instead of running the second task."""

    submitted = 0

    def submit(self, function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Future[Any]:
        self.submitted += 1
        if self.submitted == 2:
            return super().submit(os._exit, 1)
        return super().submit(function, *arguments, **keywords)


def test_a_broken_pool_says_how_to_resume(tmp_path: Path) -> None:
    with (
        DyingPool(1, multiprocessing.get_context("spawn")) as pool,
        pytest.raises(an.AnachronError, match="hint: repeat the call with a new executor"),
    ):
        small_sweep(executor=pool, directory=tmp_path)
    assert [file.name for file in tmp_path.glob("shard-*")] == ["shard-1-of-4.jsonl"]

    with ThreadPoolExecutor(1) as threads:
        resumed = small_sweep(executor=threads, directory=tmp_path)
    whole = small_sweep()
    assert resumed.file.read_bytes() == whole.file.read_bytes()


@pytest.mark.parametrize("name", ["replicas.json", "my scenarios/it's.json"])
def test_shards_of_a_scenario_file_give_the_same_bytes(name: str, root: Path, tmp_path: Path) -> None:
    scenario = tmp_path / name
    scenario.parent.mkdir(exist_ok=True)
    scenario.write_bytes((root / "docs/sweeps/replicas.json").read_bytes())
    with ThreadPoolExecutor(1) as threads:
        sharded = an.sweep(scenario, seeds=2, executor=threads, progress=False)
    whole = an.sweep(scenario, seeds=2, progress=False)
    assert b"held-fixed" in whole.file.read_bytes()
    assert sharded.file.read_bytes() == whole.file.read_bytes()
