"""Compares load and confidence intervals with results that are known in closed form."""

import math
from collections import Counter
from itertools import pairwise

import pytest
from metric_oracle import MS, Oracle, percentile
from sample import sized
from test_generated import call, save
from test_metrics import measure

import anachron as an


def server(rate, duration="1s", each="1ms", **client):
    return {
        "engine": 4,
        "model": "register",
        "duration": duration,
        "cluster": {
            "nodes": 1,
            "network": {"latency": "0ms", "clients": {"latency": "0ms"}},
            "disk": {"write": "0ms", "sync": "0ms"},
        },
        "strategy": {"name": "single-leader", "options": {}},
        "clients": [{"name": "c", "timeout": "5s", "workload": {"rate": rate}, **client}],
        "faults": [{"at": "0s", "busy": {"nodes": "n1", "each": each}}],
    }


@pytest.mark.parametrize(("load", "seeds"), [(0.3, 1), (0.6, 2), (0.9, 60)][: sized(2, 3)])
def test_one_node_is_an_md1_queue(load, seeds):
    fields = {"measurement.warm_up": "1s", "clients.c.workload.mix": {"read": 1}}
    sweep = an.sweep(
        server(load * 1000, "12s"), set=fields, seeds=seeds, metric=["latency.read.ok.mean", "throughput"]
    )
    assert sweep.summary["latency.read.ok.mean"][0] == pytest.approx(1 + load / (2 * (1 - load)), rel=0.05)
    assert sweep.summary["throughput"][0] == pytest.approx(load * 1000, rel=0.05)
    assert sweep.warnings == []


def test_throughput_of_rare_arrivals_is_their_rate():
    sweep = an.sweep(server(2, "2s"), seeds=200, metric="throughput")
    assert sweep.summary["throughput"][0] == pytest.approx(2, rel=0.1)


def test_outage_that_delays_most_requests_is_unavailability():
    scenario = {**server(100, "2s"), "faults": [{"at": "200ms", "lasting": "1500ms", "pause": "n1"}]}
    assert an.sweep(scenario, seeds=3, metric="available").summary["available"][0] == pytest.approx(
        0.25, abs=0.03
    )


@pytest.mark.parametrize(("rate", "streams"), [(900, 100), (900, 1), (2000, 3)])
def test_latency_is_measured_from_the_arrival(tmp_path, rate, streams):
    # A server that takes no time shows the arrivals.
    _, instant = measure(tmp_path, server(rate, "300ms", each="0ms"), metrics=["all"])
    arrivals = [op["call"] for op in instant["operation"] if op["client"] != "final"]
    scenario = server(rate, "300ms", streams=streams) | {"measurement": {"max_wait": "100ms"}}
    found, records = measure(tmp_path, scenario, metrics=["all", "c:latency.read.ok.p12.5"])
    called = [op for op in records["operation"] if op["client"] != "final"]
    operations = [op | {"arrival": arrival} for op, arrival in zip(called, arrivals, strict=False)]
    longer = call("run", save(tmp_path, "longer", scenario | {"duration": "700ms"}))[1]["operation"]
    done = [op | {"arrival": arrival} for op, arrival in zip(longer, arrivals, strict=False)]
    assert len(done) > 200
    for previous, op in pairwise(done):
        assert op["end"] == pytest.approx(max(op["arrival"], previous["end"]) + MS, abs=1)
    expected = Oracle(scenario, operations, [], done).of_clients() | {
        "completed": 1,
        "queued": 1 - sum(op["call"] == op["arrival"] for op in operations) / len(arrivals),
        "c:latency.read.ok.p12.5": percentile(
            [op["end"] - op["arrival"] for op in done if op["f"] == "read"], "12.5"
        )
        / MS,
    }
    assert [found[name] for name in expected] == pytest.approx(list(map(float, expected.values())))
    assert ("overloaded" in str(an.sweep(scenario, seeds=2, metric="completed"))) == (streams < 100)


def test_backoff_grows_up_to_its_limit():
    retry = {
        "attempts": 6,
        "backoff": "2ms",
        "backoff_multiplier": 3,
        "max_backoff": "60ms",
        "after_timeout": "same-request",
    }
    scenario = server(1, timeout="10ms", retry=retry, workload={"operations": 2})
    events = an.run(scenario | {"faults": [{"at": "0s", "crash": "n1"}]}).events
    times = events[(events["what"] == "sent") & (events["from"] == "c")]["at_ns"].tolist()
    for attempts in (times[:6], times[6:]):
        assert [(b - a) / MS - 10 for a, b in pairwise(attempts)] == [2, 6, 18, 54, 60]


@pytest.mark.parametrize("exponent", [0.5, 2])
def test_many_clients_draw_keys_from_a_zipf_distribution(tmp_path, exponent):
    workload = {"operations": 10, "keys": 1000, "key_choice": {"zipf": exponent}, "mix": {"read": 1}}
    scenario = server(1, each="0ms", count=100, workload=workload) | {"engine": 3}
    ranks = [int(op["key"][1:]) for op in call("run", save(tmp_path, "zipf", scenario))[1]["operation"]]
    weights = [rank**-exponent for rank in range(1, 1001)]
    for top in (1, 10, 300):
        assert sum(rank <= top for rank in ranks) / 1000 == pytest.approx(
            sum(weights[:top]) / sum(weights), abs=0.04
        )


def test_open_loop_failure_shrinks(tmp_path):
    scenario = server(200, "60ms", streams=5, node="round-robin", retry={"backoff_multiplier": 2})
    scenario["cluster"] = {"network": {"latency": "30ms", "clients": {"latency": "1ms"}}}
    scenario["strategy"]["options"] = {"reads": "any"}
    call("shrink", save(tmp_path, "stale", scenario), "--out", tmp_path / "small.json")
    code, records = call("run", tmp_path / "small.json")
    assert code == 1
    assert len(records["operation"]) <= 4


def test_plots_of_time_of_two_metrics_and_of_categories():
    scenario = server(100, "400ms")
    options = {"seeds": 2, "vary": {"clients.c.workload.rate": [50, 100, 200]}}
    healthy = an.sweep(scenario, metric="every-100ms:throughput", **options).plot().svg
    assert "Time (s)" in healthy
    assert "<g opacity" not in healthy
    scenario["faults"].append({"at": "100ms", "until": "300ms", "pause": "n1"})
    assert an.sweep(scenario, metric="every-100ms:throughput", **options).plot().svg.count("<g opacity") == 1
    versus = (
        an.sweep(scenario, metric=["throughput", "completed"], **options).plot(["--versus", "throughput"]).svg
    )
    # A single variant without a name needs no legend.
    assert (versus.count('class="line s0"'), versus.count('class="mark s0"')) == (1, 3)
    assert 'text-anchor="middle">Throughput (ops/s)<' in versus
    categories = (
        an.sweep(scenario, seeds=2, metric="throughput", vary={"clients.c.node": ["n1", "sticky"]}).plot().svg
    )
    assert (categories.count('class="line s0"'), categories.count('class="mark s0"')) == (0, 2)


def shifted(shift):
    """Returns a scenario whose latency is `shift` ms plus a gamma variable of shape 2."""
    latency = {"shifted": {"by": f"{shift / 2}ms", "latency": {"exponential": {"mean": "1ms"}}}}
    return {
        "cluster": {"nodes": 1, "network": {"clients": {"latency": latency}}},
        "strategy": "single-leader",
        "duration": "7s",
        "recovery": {"heal": False},
        "clients": [{"name": "c", "timeout": "1s", "workload": {"operations": 20, "mix": {"read": 1}}}],
    }


def test_a_small_shift_of_a_long_latency_is_resolved():
    vary = {"cluster.network.clients.latency.shifted.by": ["150ms", "150.4ms"]}
    sweep = an.sweep(shifted(300), seeds=150, metric="latency.read.ok", vary=vary)
    assert sweep.differences["difference"].tolist() == pytest.approx([0.8] * 6, abs=0.01)
    assert (
        sweep.summary["latency.read.ok.p50_low"][0] < 301.678 < sweep.summary["latency.read.ok.p50_high"][0]
    )
    assert "(302–302)" not in str(sweep)


@pytest.mark.parametrize("shift", [0, 298])
def test_intervals_cover_known_values(tmp_path, shift):
    def truth(scale):
        gamma = {"mean": 2, "p10": 0.5318116, "p50": 1.678347, "p95": 4.7438645}
        times = {f"latency.read.ok.{name}": shift + scale * value for name, value in gamma.items()}
        return times | {"slow": (1 + 3 / scale) * math.exp(-3 / scale)}

    sweeps, seeds, required = sized((10, 10, 7), (200, 20, 180))
    options = ["--metric", ",".join(truth(1)), "--define", f"slow = took > {shift + 3}ms"]
    options += ["--vary", "cluster.network.clients.latency.shifted.latency.exponential.mean=1ms,1.5ms"]
    file = save(tmp_path, "shifted", shifted(shift))
    covered = Counter()
    for first in range(0, sweeps * seeds, seeds):
        base, other = call("sweep", file, "--seeds", f"{first}..{first + seeds}", *options)[1]["sweep"]
        for name, value in truth(1).items():
            for kind, row, known in (
                ("measures", base, value),
                ("differences", other, truth(1.5)[name] - value),
            ):
                low, high = row[kind][name]["low"], row[kind][name]["high"]
                covered[kind, name] += None not in (low, high) and low <= known <= high
    print(covered)
    assert len(covered) == 10
    assert min(covered.values()) >= required, covered
