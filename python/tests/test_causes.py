"""Tests the causes of generated violations: the cited faults by removing them, and every statement by the trace."""

import itertools
import json
import re
from collections import Counter
from pathlib import Path

import cause_oracle
import pytest
from cause_scenarios import FAMILIES, generate
from sample import sized
from test_generated import call, save

# The number of violations for each family.
CASES = sized(6, 40)


def explain(directory, scenario):
    """Returns a run's trace and the explanation of its violation, or `None` if it has no violation."""
    trace = directory / "trace.jsonl"
    _, records = call("run", save(directory, "case", scenario), "--trace", trace)
    if "explanation" not in records:
        return None
    return [json.loads(line) for line in trace.read_text().splitlines()], records["explanation"][0]


def violations(directory, family, random_delays):
    scenarios = (generate(family, seed, random_delays) for seed in range(10 * CASES))
    found = ((scenario, *run) for scenario in scenarios if (run := explain(directory, scenario)))
    cases = list(itertools.islice(found, CASES))
    assert len(cases) == CASES
    return cases


def passes_without(directory, scenario, labels):
    faults = [fault for fault in scenario["faults"] if fault["label"] not in labels]
    return call("sweep", save(directory, "fewer", {**scenario, "faults": faults}), "--seeds", "1..2")[0] != 1


def check_replays(directory, scenario, explanation):
    others = {fault["label"] for fault in scenario["faults"]} - set(explanation["faults"])
    for sentence in (sentence for sentence in explanation["replays"] if "data's path" not in sentence):
        if sentence.startswith("Injected bug: "):
            continue
        if bug := re.match("Replayed without the bug `([^`]*)`", sentence):
            fixed = json.loads(json.dumps(scenario).replace(f'["{bug[1]}"]', "[]"))
            assert passes_without(directory, fixed, set()) == ("is linearizable" in sentence), sentence
            continue
        for removed in [{label} for label in re.findall("`([^`]*)`", sentence)] or [others]:
            assert passes_without(directory, scenario, removed) == ("is linearizable" in sentence), sentence


@pytest.mark.parametrize("family", FAMILIES)
def test_cited_faults_are_those_whose_removal_cures(tmp_path, family):
    counts = Counter()
    for scenario, events, explanation in violations(tmp_path, family, random_delays=False):
        counts["statements"] += cause_oracle.check(events, explanation)
        check_replays(tmp_path, scenario, explanation)
        labels = [fault["label"] for fault in scenario["faults"]]
        curing = {label for label in labels if passes_without(tmp_path, scenario, {label})}
        cited = set(explanation["faults"])
        counts.update(faults=len(labels), curing=len(curing), cited=len(cited), both=len(curing & cited))
    print(family, dict(counts))
    assert counts["faults"] > counts["curing"] >= CASES / 2
    assert counts["both"] >= 0.95 * counts["curing"]
    assert counts["both"] >= 0.9 * counts["cited"]


@pytest.mark.parametrize("family", FAMILIES)
def test_statements_are_true_with_random_delays(tmp_path, family):
    for scenario, events, explanation in violations(tmp_path, family, random_delays=True):
        assert cause_oracle.check(events, explanation) >= 3
        check_replays(tmp_path, scenario, explanation)


def test_oracle_rejects_a_cause_with_other_nodes(tmp_path):
    altered = 0
    for _, events, explanation in violations(tmp_path, "lamport", random_delays=False)[:3]:
        for line in explanation["story"]:
            text = re.sub(r"\bn(\d)", lambda match: f"n{int(match[1]) % 3 + 1}", line["text"])
            with pytest.raises(AssertionError, match="false"):
                cause_oracle.check(events, {**explanation, "story": [{**line, "text": text}]})
            altered += 1
    assert altered >= 9


def test_claimed_causes_are_cited():
    tested = 0
    for file in sorted((Path(__file__).parents[2] / "scenarios").glob("*.json")):
        scenario = json.loads(file.read_text())
        claimed = scenario.get("claims", {}).get("causes")
        if claimed and scenario["variants"][0]["expect"]["verdict"] == "not-linearizable":
            assert set(claimed) <= set(call("run", file)[1]["explanation"][0]["faults"]), file.name
            tested += 1
    assert tested >= 30
