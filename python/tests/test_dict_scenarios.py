"""Scenarios that are given as dicts."""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import anachron as an

SCENARIO = {
    "strategy": {"name": "single-leader", "options": {"reads": "any"}},
    "clients": [
        {"name": "A", "operations": [{"at": "20ms", "f": "write", "arg": 1}]},
        {"name": "B", "node": {"leader": ["n2", "n1"]}, "operations": [{"at": "35ms", "f": "read"}]},
    ],
    "faults": [{"at": "10ms", "partition": [["n2"], ["rest"]]}],
}


@pytest.mark.parametrize("length", [1, 200_000])
def test_dict_runs_like_its_file(tmp_path: Path, length: int) -> None:
    scenario = {**SCENARIO, "source": "s" * length}
    file = tmp_path / "scenario.json"
    file.write_text(json.dumps(scenario), encoding="utf-8")
    run = an.run(scenario)
    assert run.facts["fingerprint"] == an.run(file).facts["fingerprint"]
    assert "stale read" in str(run)
    assert not run.events.empty
    with ThreadPoolExecutor(1) as executor:
        for _ in range(2):
            sweep = an.sweep(scenario, seeds=4, directory=tmp_path / "results", executor=executor, shards=2)
            assert sweep.summary["violations"].tolist() == [4]


def test_sweep_overrides_fields() -> None:
    sweep = an.sweep(SCENARIO, seeds=4, set={"strategy.options.reads": "leader"})
    assert sweep.summary["violations"].tolist() == [0]


def test_invalid_dict_is_an_input_error() -> None:
    with pytest.raises(an.InputError, match="did you mean `raft`"):
        an.run({**SCENARIO, "strategy": "rafft"})
