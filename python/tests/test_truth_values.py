"""A result is true exactly if its command exits with 0."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

import anachron as an

SCENARIO = "lost-acked-write-on-failover"
VARIANTS = pytest.mark.parametrize(("variant", "passes"), [("asynchronous", False), ("raft", True)])

IDLE_FAULT: dict[str, Any] = {
    "title": "A crash after the last operation",
    "model": "register",
    "cluster": {"nodes": 3},
    "clients": [
        {"name": "A", "operations": [{"at": "1ms", "f": "write", "arg": 1}, {"at": "50ms", "f": "read"}]}
    ],
    "faults": [{"at": "500ms", "lasting": "10ms", "crash": "n2"}],
    "duration": "1s",
    "variants": [{"name": "abd", "strategy": {"name": "abd"}, "expect": {"verdict": "linearizable"}}],
}
"""A scenario that passes with a warning, which `--strict` rejects."""


@VARIANTS
def test_run(variant: str, passes: bool) -> None:
    assert bool(an.run(SCENARIO, variant=variant)) is passes


def test_linearizable_run_is_false_if_it_fails_otherwise() -> None:
    assert an.run(IDLE_FAULT)
    strict = an.run(IDLE_FAULT, options=["--strict"])
    assert strict.verdict == "linearizable"
    assert not strict


@VARIANTS
def test_sweep(variant: str, passes: bool) -> None:
    sweep = an.sweep(SCENARIO, variant=variant, seeds=3)
    assert sweep.summary["seeds"].tolist() == [3]
    assert bool(sweep) is passes


@VARIANTS
def test_sharded_and_extended_sweep(variant: str, passes: bool, tmp_path: Path) -> None:
    with ThreadPoolExecutor(2) as executor:
        for seeds in (2, 2, 4):
            sweep = an.sweep(SCENARIO, variant=variant, seeds=seeds, executor=executor, directory=tmp_path)
            assert bool(sweep) is passes


@pytest.mark.parametrize("options", [[], ["--strict"]])
def test_sharded_sweep_applies_its_options(options: list[str], tmp_path: Path) -> None:
    with ThreadPoolExecutor(2) as executor:
        for seeds in (2, 4):
            sweep = an.sweep(IDLE_FAULT, seeds=seeds, executor=executor, directory=tmp_path, options=options)
            assert bool(sweep) is (not options)


@VARIANTS
def test_opened_sweep(variant: str, passes: bool, tmp_path: Path) -> None:
    an.sweep(SCENARIO, variant=variant, seeds=3, directory=tmp_path)
    assert bool(an.Sweep(tmp_path / "all.jsonl")) is passes


def test_unfinished_sweep_is_false(tmp_path: Path) -> None:
    an.sweep(SCENARIO, variant="raft", seeds=3, directory=tmp_path)
    file = tmp_path / "all.jsonl"
    assert an.Sweep(file)
    file.write_bytes(file.read_bytes().splitlines(keepends=True)[0])
    assert not an.Sweep(file)


@pytest.mark.parametrize("result", [1, 2])
def test_verdict_follows_an_expectation_among_the_options(result: int) -> None:
    history: list[dict[str, object]] = [
        {"client": "A", "f": "write", "arg": 1, "call": 1, "return": 2},
        {"client": "B", "f": "read", "ret": result, "call": 3, "return": 4},
    ]
    assert bool(an.check(history)) is (result == 1)
    assert bool(an.check(history, options=["--expect", "not-linearizable"])) is (result != 1)
