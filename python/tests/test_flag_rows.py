"""The `benchmark` flag, and faults as the rows of a sweep."""

from datetime import timedelta
from typing import Any

import pandas as pd
import pytest

import anachron


def test_flags_measure_without_redirects() -> None:
    summary = anachron.sweep(
        strategy="single-leader",
        nodes=[3, 9],
        faults=[],
        metric="latency.write.ok.mean",
        seeds=2,
        progress=False,
    ).summary
    # A round trip to the leader, and one sync.
    assert list(summary["latency.write.ok.mean"]) == pytest.approx([4.1, 4.1], abs=0.05)


def test_benchmark_can_be_off() -> None:
    scenario = {"strategy": "raft", "clients": [{"name": "A", "workload": {"operations": 5}}]}
    plain, off, on = (
        anachron.run(scenario, benchmark=flag).facts["fingerprint"]  # type: ignore[arg-type]
        for flag in (None, False, True)
    )
    assert plain == off != on


@pytest.mark.parametrize(
    ("faults", "rows"),
    [
        ([[], ["partition"], ["crash", "drops"]], ["none", "partition", "crash,drops"]),
        ([["crash"]], ["crash"]),
        ("crash/drops", ["crash", "drops"]),
    ],
)
def test_a_list_of_lists_of_faults_has_a_row_for_each(faults: str | list[list[str]], rows: list[str]) -> None:
    summary = anachron.sweep(strategy="raft", faults=faults, operations=10, seeds=1, progress=False).summary
    assert list(summary["faults"]) == rows


@pytest.mark.parametrize(
    ("faults", "column", "sizes"),
    [
        ("partition:100ms/partition:1s", "faults_ms", [100, 1000]),
        ([{"crash": None, "pause": timedelta(seconds=size)} for size in (0.5, 2)], "faults_ms", [500, 2000]),
        ([{"lossy": {"drop": size, "lasting": "1s"}} for size in (0.1, "30%")], "faults_size", [0.1, 0.3]),
        ([{"partition": "1s"}], "faults_ms", [1000]),
    ],
)
def test_the_size_in_which_faults_differ_is_a_number(faults: Any, column: str, sizes: list[float]) -> None:
    summary = anachron.sweep(strategy="raft", faults=faults, operations=10, seeds=1, progress=False).summary
    assert list(summary[column]) == sizes


def test_sizes_of_different_faults_are_not_one_column() -> None:
    sweep = anachron.sweep(strategy="raft", faults="partition:1s/crash:2s", operations=10, seeds=1)
    assert "faults_ms" not in sweep.summary


def test_a_dict_of_sizes_gives_the_run_of_its_text() -> None:
    faults: list[Any] = [{"partition": timedelta(seconds=1)}, "partition:1s", "partition:100ms"]
    as_dict, as_text, shorter = (
        anachron.run(strategy="raft", faults=it).facts["fingerprint"] for it in faults
    )
    assert as_dict == as_text != shorter


@pytest.mark.parametrize(
    ("skew", "text"), [("500ns", "0.0005ms"), ("1001001ns", "1.001001ms"), ("2s", "2000ms")]
)
def test_a_time_delta_keeps_its_nanoseconds(skew: str, text: str) -> None:
    assert (
        f"--clock-skew {text} "
        in anachron.run(strategy="abd", operations=2, clock_skew=pd.Timedelta(skew)).replay
    )
