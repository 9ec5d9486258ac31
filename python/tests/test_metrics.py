"""Compares every metric with its oracle, and changes scenarios in ways that no metric may notice."""

import json
import os
import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
import scenario_generator
from metric_oracle import MS, Oracle
from test_generated import ROUNDS, call, save

import anachron as an

CLIENT_METRICS = [
    "available",
    "completed",
    "latency",
    "outage",
    "stale-reads",
    "throughput",
    "unfinished-outages",
]
SCOPES = {
    "B:": {"is_member": lambda operation: operation["client"] == "B"},
    "400ms..900ms:": {"window": (400 * MS, 900 * MS)},
}
METRICS = [
    "all",
    "nodes:messages",
    "nodes:bytes",
    "nodes:completed",
    *(scope + name for scope in SCOPES for name in CLIENT_METRICS),
]


def scenarios(step, models=0):
    """Yields a generated scenario for every `step`-th mode, and then one with stale reads for some models."""
    program = os.environ["ANACHRON_PROGRAM"]
    count = ROUNDS * len(scenario_generator.modes(program))
    for seed in [*range(0, count, step), *range(count, count + ROUNDS * models)]:
        rng = random.Random(-seed - 1)
        scenario = scenario_generator.generate(program, seed, rng.choice([3, 4])).scenario
        scenario |= {"duration": "2300ms", "recovery": {"settle": "300ms"}}
        scenario["measurement"] = {"warm_up": rng.choice(["0s", "300ms"])}
        fault = rng.choice([{"partition": [["n1", "n2"], ["rest"]]}, {"crash": ["n1", "n2"]}, None, None])
        if fault and "crash" in fault:
            # A scenario must not crash a node that is already down.
            for other in scenario["faults"]:
                other |= {kind: "n3" for kind in other if "crash" in kind and other[kind] in fault["crash"]}
        if fault:
            scenario["faults"].append({"at": "700ms", **fault})
        if seed >= count:
            model = scenario_generator.MODELS[seed % len(scenario_generator.MODELS)]
            workload = {"operations": 30, "think_time": "9ms"} | ({} if model == "mutex" else {"values": 4})
            scenario |= {
                "model": model,
                "strategy": {"name": "single-leader", "options": {"reads": "any"}},
                "operator": [],
            }
            scenario["clients"] = [
                {"name": name, "node": "round-robin", "workload": workload} for name in "AB"
            ]
            scenario["cluster"]["network"] = {"latency": "120ms", "clients": {"latency": "1ms"}}
        yield scenario


def measure(directory, scenario, *options, metrics=METRICS):
    _, records = call("run", save(directory, "scenario", scenario), "--metric", ",".join(metrics), *options)
    return {
        name: value for name, value in records["measures"][0].items() if name not in ("v", "kind")
    }, records


def read_events(trace):
    return [event for event in map(json.loads, trace.read_text().splitlines()) if event["kind"] == "event"]


def test_metrics_agree_with_their_oracles(tmp_path):
    positive, stale_models = Counter(), set()
    trace = tmp_path / "trace.jsonl"
    for scenario in scenarios(step=3 if ROUNDS > 1 else 5, models=len(scenario_generator.MODELS)):
        scenario["measurement"]["max_wait"] = "100ms"
        found, records = measure(tmp_path, scenario, "--trace", trace)
        events = read_events(trace)
        continued, continued_events = [], []
        if any(operation["end"] is None for operation in records["operation"]):
            longer = scenario | {"duration": "20s"}
            if "fault_plan" in scenario:
                longer["fault_plan"] = {"until": scenario["duration"], **scenario["fault_plan"]}
            continued = call("run", save(tmp_path, "longer", longer), "--trace", trace)[1]["operation"]
            continued_events = read_events(trace)
        oracle = Oracle(scenario, records["operation"], events, continued, continued_events)
        expected = oracle.of_run(records["run"][0])
        for prefix, scope in SCOPES.items():
            values = oracle.of_clients(**scope).items()
            expected |= {
                prefix + name: value for name, value in values if name.split(".")[0] in CLIENT_METRICS
            }
        expected["bytes"] = sum(found.pop(f"{node}:bytes") for node in oracle.nodes)
        # A trace does not show what a read has merged, so these have known values in test_metric_truths.py.
        of_versions = [name for name in found if name.startswith(("siblings", "version-bytes"))]
        assert all(found.pop(name) >= 1 for name in of_versions)
        positive.update(name.removesuffix(".max") for name in of_versions)
        # The oracles of lost writes are in crates/experiment/tests/it/census.rs.
        assert 0 <= found.pop("lost-writes", 0) <= 1
        # The oracle has no checker, so it only bounds the time. crates/cli/tests/it/sweep/survival.rs has exact values.
        first = {found.pop(name) for name in list(found) if name.startswith("first-anomaly")}
        assert found.pop("anomaly-rate") == pytest.approx(sum(3.6e6 / time for time in first))
        assert len(first) <= expected["violations"]
        assert all(time * MS <= oracle.end for time in first)
        if first:
            positive.update(["first-anomaly", "anomaly-rate"])
        assert found == pytest.approx({name: float(value) for name, value in expected.items()}, rel=1e-9), (
            json.dumps(scenario)
        )
        assert expected["violations"] or not found.get("stale-reads"), (
            "a linearizable history has no stale read"
        )
        positive.update(name.removesuffix(".max") for name, value in found.items() if value)
        if found.get("stale-reads"):
            stale_models.add(scenario["model"])
    listed = {record["name"] for record in call("list", "--metrics")[1]["measure"]}
    assert listed - {*positive, "lost-writes"} <= {
        "latency",
        "queued",
        "broken-invariants",
        "diverged",
        "stuck",
    }
    assert stale_models == set(scenario_generator.MODELS) - {"queue", "mutex"}


def test_bytes_match_the_time_on_a_narrow_link(tmp_path):
    # Each byte delays its message by one microsecond, and the messages are sent one after another.
    scenario = {
        "strategy": "abd",
        "cluster": {
            "nodes": 2,
            "network": {"latency": "0ms", "clients": {"latency": "0ms"}},
            "disk": {"write": "0ms", "sync": "0ms"},
        },
        "clients": [{"name": "c", "workload": {"operations": 5, "mix": {"write": 1}}}],
        "faults": [
            {"at": "0s", "narrow-link": {"from": "nodes", "to": "nodes", "bytes_per_second": 1000000}}
        ],
    }
    found, _ = measure(tmp_path, scenario, metrics=["all"])
    assert found["bytes"] == pytest.approx(found["latency.write.ok.mean"] * 1000)
    assert found["bytes"] > 0


def test_an_unused_timeout_changes_nothing(tmp_path):
    compared = 0
    for scenario in scenarios(step=7):
        del scenario["duration"]
        scenario |= {"operator": [], "faults": [{"at": "2500ms", "crash": ["n1", "n2"]}], "measurement": {}}
        scenario.pop("fault_plan", None)
        (short, first), (long, second) = (
            measure(tmp_path, scenario, "--set", f"clients.*.timeout={timeout}")
            for timeout in ("300ms", "500ms")
        )
        calls = [[op for op in run["operation"] if op["client"] != "final"] for run in (first, second)]
        if calls[0] == calls[1]:
            # These describe the recovery phase, which starts at another time.
            recovery = dict.fromkeys(["stuck", "diverged", "violations", "broken-invariants"])
            assert short | recovery == long | recovery, json.dumps(scenario)
            compared += 1
    assert compared >= 4 * ROUNDS


def test_splitting_a_fault_changes_nothing(tmp_path):
    def cut(to, at="300ms", until="900ms", kind="cut", **fields):
        return {"at": at, "until": until, kind: {"from": "n1", "to": to, **fields}}

    leaderless = 0
    for scenario in scenarios(step=11):
        others = [f"n{number + 1}" for number in range(1, scenario["cluster"]["nodes"])]
        whole, *split = (
            measure(tmp_path, scenario | {"faults": faults})[0]
            for faults in (
                [cut(others)],
                [cut(others[:1]), cut(others[1:], kind="lossy", drop=1)],
                [cut(others, until="350ms"), cut(others, at="350ms")],
            )
        )
        assert split == [whole, whole], json.dumps(scenario)
        leaderless += whole.get("leaderless.max", 0) > 0
    assert leaderless >= 2 * ROUNDS


def test_sweeps_agree_with_runs_and_with_their_shards(tmp_path):
    for scenario in scenarios(step=23):
        options = {"seeds": 2, "metric": METRICS, "every_run": True}
        whole = an.sweep(scenario, **options)
        with ThreadPoolExecutor(1) as executor:
            sharded = an.sweep(scenario, executor=executor, **options)
        assert sharded.file.read_bytes() == whole.file.read_bytes()
        assert (
            json.loads(whole.file.read_text().splitlines()[2])["measures"] == measure(tmp_path, scenario)[0]
        )


MAJORITY_DOWN = {
    "duration": "2s",
    "strategy": {"name": "raft", "options": {"initial_leader": "n1"}},
    "clients": [{"name": "c", "workload": {"operations": 1000, "think_time": "10ms"}}],
    "faults": [{"at": "200ms", "crash": ["n1", "n2"]}],
}


def test_unfinished_elections_and_outages_are_marked():
    options = {"seeds": 2, "metric": ["election.mean", "outage.mean", "available"]}
    down = an.sweep(MAJORITY_DOWN, **options)
    assert down.summary["election.mean"].isna().all()
    assert down.summary["available"][0] == pytest.approx(0.1, abs=0.01)
    assert "2 of 2 elections did not finish" in str(down)
    assert "outage did not end in 2 of 2 runs" in " ".join(down.warnings)
    assert an.sweep(MAJORITY_DOWN, set={"faults[0].crash": "n1"}, **options).warnings == []


@pytest.mark.parametrize(
    ("condition", "wrong", "right"),
    [
        ("where outcome = {}", "okay", "ok"),
        ("where {} = ok", "outcom", "outcome"),
        ("where not node = {}", "n9", "n2"),
        ("of events where what = {}", "crash", "crashed"),
    ],
)
def test_impossible_values_are_rejected(condition, wrong, right):
    with pytest.raises(an.InputError, match=f"valid ones are .*{right}"):
        an.sweep(MAJORITY_DOWN, seeds=1, define={"x": "count " + condition.format(wrong)})
    # A custom metric may have the name of a built-in one that was added later.
    sweep = an.sweep(MAJORITY_DOWN, seeds=1, define={"throughput": "count " + condition.format(right)})
    assert sweep.summary["throughput.mean"][0] > 0
