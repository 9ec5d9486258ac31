"""Compares each metric with a value that follows from how a scenario is built, and tests relations between scenarios."""

import json
import math

import pytest
from sample import sized
from test_generated import call, save
from test_load import server

import anachron as an


def cluster(strategy, clients, faults=(), *, nodes=3, latency="10ms", duration="2s", **options):
    """Returns a scenario in which only messages take time. Those of clients take 1 ms."""
    return {
        "engine": 4,
        "model": "register",
        "duration": duration,
        "cluster": {
            "nodes": nodes,
            "network": {"latency": latency, "clients": {"latency": "1ms"}},
            "disk": {"write": "0ms", "sync": "0ms"},
        },
        "strategy": {"name": strategy, "options": options},
        "clients": clients,
        "faults": list(faults),
        "recovery": {"settle": "500ms"},
    }


def script(name, node, *, reads=(), writes=(), timeout="50ms"):
    """Returns a client that tries each operation once, at these times in milliseconds."""
    steps = {at: {"f": "read"} for at in reads} | {at: {"f": "write", "arg": at} for at in writes}
    operations = [{"at": f"{at}ms", "key": "x", **steps[at]} for at in sorted(steps)]
    return {
        "name": name,
        "node": node,
        "timeout": timeout,
        "retry": {"attempts": 1},
        "operations": operations,
    }


def retrying(nodes, **operations):
    """Returns a client that tries two nodes in this order."""
    client = script("A", {"leader": nodes}, **operations)
    return client | {"retry": {"attempts": 2, "backoff": "1ms", "after_timeout": "same-request"}}


def load(**workload):
    return [
        {
            "name": "c",
            "node": "n1",
            "timeout": "9s",
            "workload": {"mix": {"write": 1}, "keys": 20, **workload},
        }
    ]


def fault(at, lasting, **kind):
    return {"at": f"{at}ms", "lasting": f"{lasting}ms", **kind}


@pytest.fixture
def sweep(tmp_path):
    """A function that returns each row of a sweep, with the values of its statistics and its caveats as one text."""

    def run(scenario, metrics, *options, seeds=1):
        options = ["--metric", metrics, "--seed-count", str(seeds), *options]
        return [
            row
            | {name: value["value"] for name, value in row["measures"].items()}
            | {"caveats": " ".join(row.get("caveats", []))}
            for row in call("sweep", save(tmp_path, "scenario", scenario), *options)[1]["sweep"]
        ]

    return run


ISOLATE_N3 = {"at": "0ms", "partition": [["n1", "n2"], ["n3"]]}
TRUTHS = {
    # Each write takes two round trips to two peers.
    "healthy": (
        cluster("abd", [script("A", "n1", writes=[0, 100, 200, 458])]),
        {
            "latency.write.ok.max": 42,
            "messages": 8,
            "throughput": 8,
            "completed": 1,
            "available": 1,
            "idle-messages": 0,
        }
        | dict.fromkeys(["violations", "diverged", "stuck", "broken-invariants", "faulty"], 0),
    ),
    # The follower's reads miss 0, 1, 2, 3 and 4 writes, of which the first returned at 12 ms.
    "lagging follower": (
        cluster(
            "single-leader",
            [script("A", "n1", writes=[10, 20, 30, 40]), script("B", "n2", reads=[5, 15, 25, 35, 45])],
            latency="60ms",
            reads="any",
        ),
        {"stale-reads": 0.8, "stale-by-2": 0.6, "stale-by-3": 0.4, "stale-by-4": 0.2}
        | {"versions-behind.mean": 2, "time-behind.max": 33, "violations": 1}
        # The second read returns at 17 ms.
        | {"first-anomaly.mean": 17, "anomaly-rate": 3_600_000 / 17},
    ),
    # Neither coordinator has seen the other's write.
    "concurrent writes": (
        cluster(
            "leaderless",
            [script("A", "n1", writes=[10]), script("B", "n2", writes=[11]), script("C", "n3", reads=[300])],
            versions="version-vector",
        ),
        {"siblings.max": 2},
    ),
    # A Lamport timestamp has a counter and a node, each of which fits in a byte.
    "timestamp": (
        cluster("leaderless", [script("A", "n1", writes=[10])], versions="lamport"),
        {"version-bytes.max": 2},
    ),
    "no repair": (cluster("abd", [script("A", "n1", writes=[10])], [ISOLATE_N3]), {"diverged": 1}),
    "partition": (
        cluster(
            "abd", [script("A", "n1", writes=[10, 100, 200]), script("B", "n3", reads=[10])], [ISOLATE_N3]
        ),
        {"completed.majority": 1, "completed.minority": 0, "completed": 0.75},
    ),
    # The client gives up on the crashed n1 after 50 ms, and n2 serves the read in two round trips.
    "retry": (
        cluster("abd", [retrying(["n1", "n2"], reads=[10])], [{"at": "0ms", "crash": "n1"}]),
        {"completed": 1, "n1:completed": 0, "n2:completed": 1, "n1:available": 0, "n1:throughput": 0},
    ),
    # A follower only redirects.
    "redirect": (
        cluster(
            "raft",
            [retrying(["n2", "n1"], writes=[330]) | {"timeout": "1s"}],
            initial_leader="n1",
        ),
        {"completed": 1, "n2:completed": 0, "n1:completed": 1},
    ),
    # The paused n1 responds while the client is waiting for the crashed n2.
    "late response": (
        cluster(
            "lamport",
            [retrying(["n1", "n2"], reads=[10])],
            [fault(5, 65, pause="n1"), {"at": "0ms", "crash": "n2"}],
            r=1,
            w=3,
        ),
        {"n1:completed": 1, "n2:completed": 0},
    ),
    # The minority responds only after the partition, whose end also cuts the majority's last write short.
    "healed partition": (
        cluster(
            "abd",
            [script("A", "n1", writes=[10, 490]), script("B", "n3", reads=[10], timeout="1s")],
            [ISOLATE_N3 | {"lasting": "500ms"}],
        ),
        {"completed": 1, "completed.majority": 1, "completed.minority": 0},
    ),
    # The only node pauses for 400 ms, and again for the last 600 ms.
    "pauses": (
        cluster(
            "single-leader",
            load(operations=1000, think_time="0ms"),
            [fault(200, 400, pause="n1"), {"at": "1400ms", "pause": "n1"}],
            nodes=1,
        ),
        {
            "available": 0.5,
            "faulty": 0.5,
            "outage.max": 600,
            "unfinished-outages": 1,
            "0s..1s:outage.max": 400,
        }
        | {"election.max": 400, "leaderless.max": 1000, "unfinished-elections": 0.5},
    ),
    # The leader keeps its role while both followers are down for a second.
    "lone leader": (
        cluster(
            "raft",
            [script("A", "n1", writes=[330])],
            [fault(500, 1000, crash=["n2", "n3"])],
            initial_leader="n1",
            check_quorum=False,
        ),
        {"leaderless.max": 1000},
    ),
    # Each of two followers answers ten heartbeats per second.
    "heartbeats": (
        cluster("raft", [script("A", "n1", writes=[330])], initial_leader="n1", heartbeat_interval="100ms"),
        {"idle-messages": 40, "leaderless.max": 0},
    ),
    # Ten requests arrive long before the only stream has finished the first, and none ends within the run.
    "burst": (
        server(
            1,
            "100ms",
            each="200ms",
            streams=1,
            workload={"rate": 10**6, "operations": 10, "mix": {"read": 1}},
        ),
        {
            "queued": 0.9,
            "completed": 1,
            "latency.read.ok.mean": 1100,
            "latency.read.ok.max": 2000,
            "throughput": 0,
        },
    ),
    "no quorum": (
        cluster("abd", [script("A", "n1", writes=[0])], latency="1h"),
        {"stuck": 1, "available": 0, "completed": 0},
    ),
    # A majority forgets a committed entry, and elects a leader that lacks it.
    "amnesia": (
        cluster(
            "raft",
            [script("A", "n1", writes=[100])],
            [ISOLATE_N3, fault(300, 10, crash={"nodes": ["n1", "n2"], "wipe": True})],
            initial_leader="n1",
        ),
        {"broken-invariants": 1},
    ),
}


@pytest.mark.parametrize("name", TRUTHS)
def test_known_values(sweep, name):
    scenario, expected = TRUTHS[name]
    [row] = sweep(scenario, ",".join(expected))
    assert {metric: row["measures"][metric]["value"] for metric in expected} == pytest.approx(
        expected, rel=0.006
    )


@pytest.mark.parametrize("timeout", ["250ms", "3s"])
@pytest.mark.parametrize("lasting", ["430ms", "1600ms"])
def test_only_a_sloppy_quorum_serves_the_minority(sweep, root, timeout, lasting):
    scenario = json.loads((root / "docs/sweeps/partition.json").read_text())
    changes = ["--set", f"clients.c.timeout={timeout}", "--set", f"faults[0].lasting={lasting}"]
    rows = {row["variant"]: row for row in sweep(scenario, "completed", *changes, seeds=4)}
    assert rows["raft"]["completed.minority"] == rows["abd"]["completed.minority"] == 0
    assert rows["sloppy"]["completed.minority"] == rows["sloppy"]["completed.majority"] == 1


def test_every_metric_has_a_known_value():
    known = {part for _, values in TRUTHS.values() for name in values for part in (name, name.split(".")[0])}
    listed = {record["name"] for record in call("list", "--metrics")[1]["measure"]}
    # See `test_bytes_match_the_time_on_a_narrow_link`, and the next test.
    assert listed - known == {"bytes", "lost-writes"}


@pytest.mark.parametrize(("script", "share"), [("lecture-7-failover", 0.5), ("lecture-3-leadership", 0)])
def test_a_failover_loses_one_of_two_writes_and_a_lagging_replica_none(script, share):
    assert call("run", script, "--metric", "lost-writes")[1]["measures"][0]["lost-writes"] == share


@pytest.mark.parametrize("workload", [{"rate": 60}, {"operations": 1000, "think_time": "20ms"}])
def test_a_slower_protocol_is_not_more_available(sweep, workload):
    healthy = cluster("abd", load(**workload), duration="4s")
    vary = ["--vary", "cluster.network.latency=1ms,60ms"]
    assert [(row["available"], row["completed"]) for row in sweep(healthy, "available,completed", *vary)] == [
        (1, 1)
    ] * 2
    fast, slow = sweep(healthy | {"faults": [fault(1000, 1000, pause="nodes")]}, "available", *vary)
    assert fast["max_wait_ns"] == slow["max_wait_ns"]
    assert fast["available"] == pytest.approx(0.75, abs=0.02)
    # A single client also waits for the rest of its request, which takes up to 6% of the run.
    assert 0.75 - 0.07 < slow["available"] <= fast["available"] + 0.01
    assert fast["caveats"] == slow["caveats"] == ""


def test_thresholds_and_unequal_periods_are_stated():
    scenario = cluster("abd", load(operations=5, think_time="0ms"))
    text = str(
        an.sweep(scenario, seeds=1, metric="available", vary={"cluster.network.latency": ["1ms", "60ms"]})
    )
    assert text.count("A wait of 500 ms or more counts as unavailable") == 1
    assert "but 30 ms in the baseline" in " ".join(text.split())


def test_a_longer_run_does_not_move_the_latency(sweep):
    scenario = cluster("single-leader", load(rate=100, mix={"read": 1}), nodes=1)
    mixture = [{"weight": 4, "latency": "1ms"}, {"weight": 1, "latency": "1s"}]
    scenario["cluster"]["network"] |= {
        "fifo": False,
        "links": [{"from": "c", "to": "n1", "latency": {"mixture": mixture}}],
    }
    short, long = sweep(
        scenario, "latency,completed", "--vary", "duration=800ms,2s", "--define", "slow = took > 1s", seeds=5
    )
    for row in (short, long):
        assert (row["completed"], row["latency.read.ok.p90"]) == (1, 1001)
        assert row["slow"] == pytest.approx(0.2, abs=0.05)


def test_a_request_that_never_ends_makes_a_bound(sweep):
    scenario = cluster(
        "abd", [script("A", "n3", reads=[10], timeout="1000h")], [ISOLATE_N3], duration="100ms"
    )
    assert "1 of the requests could not be followed" in sweep(scenario, "latency")[0]["caveats"]


def test_overload_is_reported_although_every_request_succeeds(sweep):
    [row] = sweep(server(2000, "300ms", streams=1000), "completed")
    assert row["completed"] == 1
    assert "backlog was still growing" in row["caveats"]


def test_a_metric_changes_neither_the_run_nor_another_metric(tmp_path):
    file = save(tmp_path, "busy", cluster("abd", [load(rate=100)[0] | {"streams": 2}], duration="500ms"))
    plain, some, every = (
        call("sweep", file, "--seed-count", "1", *options)[1]["seed"][0]
        for options in (
            [],
            ["--metric", "throughput,messages,available,outage.max"],
            ["--metric", "all", "--define", "n = count of events"],
        )
    )
    assert plain["fingerprint"] == some["fingerprint"] == every["fingerprint"]
    assert len(some["measures"].items() & every["measures"].items()) == 4


def test_a_busy_run_has_no_idle_messages(sweep):
    scenario, _ = TRUTHS["heartbeats"]
    [row] = sweep(scenario | {"duration": "360ms"}, "idle-messages")
    assert row["measures"] == {}
    assert "no idle second" in row["caveats"]


@pytest.mark.parametrize(("period", "at_least"), [(60, 940), (400, 450), (2000, 50), (4000, 50)])
def test_sparse_clients_do_not_lengthen_an_outage(sweep, period, at_least):
    crashes = [fault(at, 1000, crash="n1") for at in (3900, 7900)]
    client = script("A", "n1", writes=range(0, 12_001, period))
    [row] = sweep(cluster("abd", [client], crashes, nodes=1, duration="13s"), "outage.max,available")
    assert at_least <= row["outage.max"] <= 1000 + 62
    assert row["caveats"].count("too sparse") == (0 if period == 60 else 2)


def test_thinking_clients_do_not_split_an_outage(sweep):
    # Two requests time out, and the third waits for the node.
    client = script("A", "n1", writes=[0, 100, 1300, 2500], timeout="1s")
    [row] = sweep(
        cluster("abd", [client], [fault(100, 3000, pause="n1")], nodes=1, duration="4s"), "outage.max"
    )
    assert (row["outage.max"], row["caveats"]) == (3001, "")


def test_events_are_counted(sweep):
    definitions = [
        "sent = count of events where what = sent and at < 1s",
        "began = first at of events where what = return",
        "ended = last at of events where what = return and at < 1s",
        "own = from = A of events where what = sent and at < 1s",
    ]
    [row] = sweep(TRUTHS["healthy"][0], "own", *(f"--define={text}" for text in definitions))
    assert [row[name] for name in ("sent.mean", "began.mean", "ended.mean", "own")] == [40, 42, 500, 0.1]


def test_millions_of_events_are_counted(sweep):
    scenario = cluster(
        "raft",
        [script("A", "n1", writes=[330])],
        duration="2h",
        initial_leader="n1",
        heartbeat_interval="10ms",
    )
    [row] = sweep(scenario, "sent.mean", "--define", "sent = count of events where what = sent")
    assert row["sent.mean"] == pytest.approx(7200 * 100 * 4, rel=0.001)


@pytest.mark.parametrize(("sweeps", "percent"), [(1, 90), (sized(10, 40), 99)])
def test_percentile_of_a_queue_is_covered_or_marked(tmp_path, sweeps, percent):
    # The time in an M/M/1 queue is exponential, with the difference of the two rates.
    truth = -1000 * math.log(1 - percent / 100) / (200 - 140)
    scenario = server(
        1, "6s", each={"exponential": {"mean": "5ms"}}, workload={"rate": 140, "mix": {"read": 1}}
    )
    file = save(tmp_path, "queue", scenario | {"measurement": {"warm_up": "1s"}})
    name = f"latency.read.ok.p{percent}"
    marked = 0
    for first in range(0, 10 * sweeps, 10):
        [row] = call("sweep", file, "--seeds", f"{first}..{first + 10}", "--metric", name)[1]["sweep"]
        if f"too few runs for {name}" in str(row.get("caveats")):
            marked += 1
        else:
            assert row["measures"][name]["low"] <= truth <= (row["measures"][name]["high"] or math.inf)
    assert marked >= sweeps / 5


def test_a_sparse_group_does_not_change_the_availability_of_all_clients(sweep):
    clients = load(rate=40, mix={"read": 50, "write": 1})
    scenario = cluster("abd", clients, [fault(3000, 700, pause="nodes")], latency="120ms", duration="7s")
    [alone] = sweep(scenario, "available")
    [beside] = sweep(scenario, "available,writes:available")
    assert alone["available"] == beside["available"] == pytest.approx(0.9, abs=0.03)


def test_an_outage_that_a_slower_row_hides_is_reported(sweep):
    scenario = cluster("abd", load(operations=999), [fault(1000, 600, pause="nodes")], duration="6s")
    fast, _ = sweep(scenario, "available", "--vary", "latency=10ms,150ms")
    assert "`available` is an upper bound" in fast["caveats"]


def test_an_unrelated_fault_does_not_split_an_outage(sweep):
    clients = [load(operations=99, think_time="110ms")[0] | {"timeout": "1s", "retry": {"attempts": 1}}]
    faults = [fault(1000, 8000, crash="n1"), fault(5000, 500, crash="n3")]
    [row] = sweep(cluster("lamport", clients, faults, duration="12s"), "outage.mean")
    assert row["outage.mean"] == pytest.approx(8000, abs=1100)


def test_the_only_node_has_the_latency_of_the_cluster_despite_a_backlog(sweep):
    clients = [load(rate=1000)[0] | {"streams": 1}]
    scenario = cluster("single-leader", clients, nodes=1, duration="300ms")
    [row] = sweep(scenario, "latency.write.ok.mean,n1:latency.write.ok.mean")
    assert row["n1:latency.write.ok.mean"] == row["latency.write.ok.mean"] > 100
