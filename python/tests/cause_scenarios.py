"""Generates short scripted scenarios that often have one violation, among faults of which most do not matter.

`python cause_scenarios.py FAMILY SEED` prints one.
"""

import json
import random
import sys

from scenario_generator import fault, ms

FAMILIES = ["single-leader", "lamport", "version-vectors", "wall-clock", "raft", "locks"]


def generate(family, seed, random_delays=False):
    rng = random.Random(f"{family} {seed}")
    scenario = locks(rng) if family == "locks" else register(rng, family)
    nodes = scenario["cluster"]["nodes"]
    for index in range(rng.randint(1, 3)):
        scenario["faults"].append({**fault(rng, nodes, index), "at": ms(rng.randint(5, 295))})
    rng.shuffle(scenario["faults"])
    for index, entry in enumerate(scenario["faults"]):
        kind = next(name for name in entry if name not in ("label", "at", "lasting"))
        entry["label"] = f"{kind} {index + 1}"
    latency = {"uniform": {"low": "1ms", "high": "9ms"}} if random_delays else ms(rng.randint(2, 5))
    scenario["cluster"]["network"] = {"latency": latency}
    return {**scenario, "duration": "700ms", "afterwards": {"heal": False}}


def client(name, node, at, f, **fields):
    return {"name": name, "node": node, "timeout": "250ms", "operations": [{"at": ms(at), "f": f, **fields}]}


def obstacle(rng, source, target, start, end):
    """Returns a fault that keeps `target` from hearing from `source` between two times."""
    link = {"from": source, "to": target}
    actions = [
        {"cut": link},
        {"cut": {**link, "both_ways": True}},
        {"lossy": {**link, "drop": 1}},
        {"slow-link": {**link, "extra": ms(end - start)}},
    ]
    return {"at": ms(start), "lasting": ms(end - start), **rng.choice(actions)}


def register(rng, family):
    """Two writes and a read, one after another."""
    nodes = ["n1", "n2", "n3"]
    times = [rng.randint(40, 70), rng.randint(180, 220), rng.randint(300, 340)]
    operator = []
    if family in ("single-leader", "raft"):
        options, targets, faults = with_leader(rng, family, times, operator)
        strategy = {"name": family, "options": options}
    else:
        strategy, targets, faults = without_leader(rng, family, times, nodes)
    clients = [
        client("A", targets[0], times[0], "write", arg=1),
        client("B", targets[1], times[1], "write", arg=2),
        client("C", targets[2], times[2], "read"),
    ]
    if strategy["options"].get("reads") == "lease":
        strategy["weakenings"] = ["raft-lease-no-drift-bound"]
    return {
        "cluster": {"nodes": nodes},
        "strategy": strategy,
        "clients": clients,
        "faults": faults,
        "operator": operator,
    }


def with_leader(rng, family, times, operator):
    follower, plot = rng.choice(["n2", "n3"]), rng.choice(["lag", "deposed", "other"])
    raft = {"initial_leader": "n1", "election_timeout": ["40ms", "70ms"], "heartbeat_interval": "15ms"}
    lag = obstacle(rng, "n1", follower, times[1] + rng.randint(-20, 3), 400)
    if plot == "lag":
        return (
            {**raft, "reads": "local"} if family == "raft" else {"reads": "any"},
            ["n1", "n1", follower],
            [lag],
        )
    partition = {"at": "90ms", "lasting": "350ms", "partition": [["n1"], ["n2", "n3"]]}
    targets = ["n1", {"leader": ["n2", "n3"]}, "n1"]
    if family == "raft" and plot == "deposed":
        return {**raft, "reads": "leader-memory", "check_quorum": False}, targets, [partition]
    if family == "raft":
        slow = rng.choice([{"clock-freeze": "n1"}, {"clock-drift": {"nodes": "n1", "drift_ppm": -950000}}])
        return {**raft, "reads": "lease"}, targets, [partition, {"at": "90ms", "lasting": "350ms", **slow}]
    operator.append({"at": "130ms" if plot == "deposed" else "260ms", "promote": follower})
    if plot == "deposed":
        return {}, targets, [partition]
    return {}, ["n1", "n1", "leader"], [lag, {"at": "240ms", "lasting": "20ms", "crash": "n1"}]


def without_leader(rng, family, times, nodes):
    first, second, third = rng.sample(nodes, 3)
    quorum, reader = rng.choice([1, 2, 2]), rng.choice(nodes)
    options = {"r": quorum, "w": quorum}
    faults = [obstacle(rng, first, second, 20, times[1] + 10)]
    if family == "wall-clock":
        options["versions"] = "wall-clock"
        node, step = rng.choice([(first, "500ms"), (second, "-500ms")])
        faults = [{"at": ms(rng.randint(1, 30)), "clock-step": {"nodes": node, "by": step}}]
    if family == "version-vectors" and rng.random() < 0.5:
        options["siblings"] = "one"
    if quorum == 1:
        reader, faults = third, [obstacle(rng, second, third, 150, 400)]
    strategy = {"name": "lamport" if family == "lamport" else "leaderless", "options": options}
    return strategy, [first, second, reader], faults


def locks(rng):
    """Two clients that acquire one lock, or that append under it."""
    plot = rng.choice(["lease", "append", "redlock"])
    times = [rng.randint(40, 50), rng.randint(150, 200)]
    clients = [client("A", "w1", times[0], "acquire"), client("B", "w2", times[1], "acquire")]
    strategy = {"name": "lease-lock", "options": {"ttl": "120ms", "retry_delay": "20ms"}}
    stall = rng.choice([{"pause": "w1"}, {"isolate": "w1"}, {"crash": "w1"}])
    faults = [{"at": "110ms", "lasting": "350ms", **stall}]
    if plot == "append":
        strategy["options"] |= {"resource": "trusts-lock", "work_time": "50ms"}
        clients = [
            client("A", "w1", times[0], "append", arg=1),
            client("B", "w2", times[1] - 50, "append", arg=2),
            client("C", "w2", 600, "read"),
        ]
        clients[1]["timeout"] = "400ms"
        faults = [{"at": "110ms", "lasting": "400ms", "pause": "w1"}]
    if plot == "redlock":
        strategy = {"name": "redlock", "options": {"ttl": "1s"}}
        loss = rng.choice([{"clock-step": {"nodes": "l2", "by": "2s"}}, {"crash": "l2", "lasting": "10ms"}])
        faults = [obstacle(rng, "w1", "l3", 20, 300), {"at": "100ms", **loss}]
    nodes = ["l1", "l2", "l3", "disk", "w1", "w2"]
    model = "list" if plot == "append" else "mutex"
    return {
        "model": model,
        "cluster": {"nodes": nodes},
        "strategy": strategy,
        "clients": clients,
        "faults": faults,
    }


if __name__ == "__main__":
    print(json.dumps(generate(sys.argv[1], int(sys.argv[2])), indent=2))
