"""The `benchmark` flag, and faults as the rows of a sweep."""

import pytest

import anachron


def test_benchmark_measures_without_redirects() -> None:
    summary = anachron.sweep(
        strategy="single-leader",
        nodes=[3, 9],
        faults=[],
        benchmark=True,
        metric="latency.write.ok.mean",
        seeds=2,
        progress=False,
    ).summary
    # A round trip to the leader, and one sync.
    assert list(summary["latency.write.ok.mean"]) == pytest.approx([4.1, 4.1], abs=0.05)


def test_benchmark_can_be_off() -> None:
    plain, off, on = (
        anachron.run(strategy="raft", operations=5, benchmark=flag).facts["fingerprint"]  # type: ignore[arg-type]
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
