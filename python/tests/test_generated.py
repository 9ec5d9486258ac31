"""Runs generated scenarios through every command, and tests their accounts by removing what is reported as idle."""

import copy
import json
import os
import subprocess
from collections import Counter

import pytest
import scenario_generator
from sample import sized

import anachron as an

# One round has every mode.
ROUNDS = sized(1, 10)

ENGINES = [3, 4]

# Few cases have a violation, so the sample includes a seed that has one.
VIOLATING_SEEDS = {3: 3209, 4: 4069}


def cases(engine):
    program = os.environ["ANACHRON_PROGRAM"]
    modes = len(scenario_generator.modes(program))
    seeds = range(engine * 1000, engine * 1000 + ROUNDS * modes)
    # In the sample, the engines share the modes.
    half = [seed for seed in seeds if seed % modes % 2 == engine % 2]
    for seed in sized([*half, VIOLATING_SEEDS[engine]], list(seeds)):
        yield seed, scenario_generator.generate(program, seed, engine)


def call(command, file, *options):
    """Returns a command's exit code and its records, by kind."""
    arguments = [os.environ["ANACHRON_PROGRAM"], command, file, *options, "--output", "jsonl"]
    process = subprocess.run(arguments, capture_output=True, text=True, check=False)
    assert process.returncode in (0, 1, 5, 6), f"{file}: {process.stderr}"
    records = {}
    for record in map(json.loads, process.stdout.splitlines()):
        records.setdefault(record["kind"], []).append(record)
    return process.returncode, records


def save(directory, name, scenario):
    file = directory / f"{name}.json"
    file.write_text(json.dumps(scenario))
    return file


def observed(coverage):
    """Omits the options, which only `run` repeats a seed without."""
    return {name: value for name, value in coverage.items() if name != "options"}


@pytest.mark.parametrize("engine", ENGINES)
def test_commands_agree_and_safe_modes_pass(tmp_path, engine):
    counts = Counter()
    for seed, case in cases(engine):
        file = save(tmp_path, f"case-{seed}", case.scenario)
        code, records = call("run", file)
        (run,) = records["run"]
        assert not case.is_safe or code == 0, f"{file}: a false alarm for {case.mode}"
        python = an.run(file)
        assert (python.verdict, python.coverage) == (run["verdict"], run["coverage"]), file

        sweep_code, sweep = call("sweep", file, "--seeds", "1..2")
        catalogue_code, catalogue = call("catalogue", file, "--max-seeds", "1")
        # Only `catalogue` rejects an idle part.
        is_idle = catalogue["expectation"][0]["result"] == "not-exercised"
        # Only a sweep rejects a lost leader that is never replaced.
        lacks_failover = any(notice["code"] == "no-failover" for notice in sweep["sweep"][0]["notices"])
        assert sweep_code == (5 if lacks_failover and code == 0 else code), file
        assert catalogue_code == (5 if is_idle else code), file
        searches = [sweep]
        if case.is_comparable:
            searches.append(call("compare", file, case.mode, "--seeds", "1..2")[1])
        for search in searches:
            (record,) = search["seed"]
            for field in ("verdict", "anomaly", "fingerprint", "troubles"):
                assert record[field] == run[field], file
        for (record,) in [catalogue["expectation"], *(search["sweep"] for search in searches)]:
            assert observed(record["coverage"]) == observed(run["coverage"]), file
        counts.update(safe=case.is_safe, compared=case.is_comparable, violations=code == 1)
    assert counts["safe"] >= sized(7, 150), counts
    assert counts["compared"] >= sized(7, 150), counts
    assert counts["violations"] >= ROUNDS, counts


@pytest.mark.parametrize("engine", ENGINES)
def test_removing_what_is_idle_leaves_the_history_unchanged(tmp_path, engine):
    counts = Counter()
    for seed, case in cases(engine):
        file = save(tmp_path, f"case-{seed}", case.scenario)
        _, records = call("run", file)
        coverage = records["run"][0]["coverage"]
        entries = coverage["faults"] + coverage["commands"] + coverage["random_faults"]
        idle = [entry["name"] for entry in entries if not entry["acted"]]
        assert set(case.planted) <= {warning["name"] for warning in coverage["warnings"]}, file
        unplanted = [name for name in idle if name not in case.planted]
        # One entry that has acted shows that a removal can be noticed.
        control = [entry["name"] for entry in entries if entry["acted"]][:1]
        for names in [idle, *([name] for name in unplanted + control)]:
            _, rerun = call("run", save(tmp_path, "reduced", without(case.scenario, coverage, names)))
            is_same = rerun["operation"] == records["operation"]
            assert is_same or names == control, f"{file}: {names}"
            counts.update(changed=not is_same)
        counts.update(planted=len(case.planted), unplanted=len(unplanted))
    assert counts["planted"] >= sized(40, 800), counts
    assert counts["unplanted"] >= sized(10, 200), counts
    assert counts["changed"] >= sized(3, 100), counts


def without(scenario, coverage, names):
    reduced = copy.deepcopy(scenario)
    reduced["faults"] = [fault for fault in scenario["faults"] if fault["label"] not in names]
    # A generated scenario has at most one command and one kind of random fault.
    for field, entries in (("operator", "commands"), ("fault_plan", "random_faults")):
        if any(entry["name"] in names for entry in coverage[entries]):
            del reduced[field]
    return reduced


def test_sweep_counts_failed_runs_and_warnings(tmp_path):
    scenario = {
        "strategy": {"name": "raft", "options": {"initial_leader": "n1"}},
        "clients": [{"name": "c", "workload": {"operations": 20, "think_time": "20ms"}}],
        "faults": [{"at": "200ms", "crash": ["n1", "n2"]}, {"at": {"acknowledged": 99}, "pause": "n3"}],
    }
    broken = an.sweep(save(tmp_path, "broken", scenario), seeds=3, progress=False)
    assert repr(broken) == "<Sweep: default 0 of 3 (failed: 3, warnings: 2)>"
    assert broken.summary[["failed", "warnings"]].to_numpy().tolist() == [[3, 2]]
    assert "`n3 paused` had no effect in 3 of 3 runs" in " ".join(broken.warnings)
    assert "no `read` succeeded after a fault" in " ".join(broken.warnings)
    healthy = an.sweep(save(tmp_path, "healthy", {**scenario, "faults": []}), seeds=3, progress=False)
    assert repr(healthy) == "<Sweep: default 0 of 3>"
    assert healthy.coverage[0]["runs"] == 3
