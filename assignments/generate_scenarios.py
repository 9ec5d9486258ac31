"""Writes the scenarios that try every arrangement of a situation, instead of one. Students do not need this file.

    python3 assignments/generate_scenarios.py [DIRECTORY]

A scenario is a series of trials, each with its own key. A correct solution is linearizable under any schedule, so a trial
cannot fail one. The timing assumes one round trip per phase, and decides only whether a wrong solution is caught.
"""

import itertools
import json
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# With this latency, a request's query arrives after 10 ms, the responses after 20, its update after 30 and the
# acknowledgements after 40. The jitter varies the order of the responses.
LATENCY = {"uniform": {"low": "9500us", "high": "10ms"}}
QUERY, UPDATE_SENT, REQUEST = 25, 35, 45
# The time in which the requests of a trial can retransmit and finish.
RECOVERY = 170
OFFSETS = ["3s", "-2s", "0s", "7s", "-5s"]


def ms(time: int) -> str:
    """Formats a time in milliseconds."""
    return f"{time}ms"


class Schedule:
    """A scenario under construction. Within a trial, the letters a to e stand for the nodes."""

    def __init__(
        self, size: int, title: str, setup: str, latency: object = LATENCY, timeout: int = 1000
    ) -> None:
        self.title, self.setup, self.latency, self.timeout = title, setup, latency, timeout
        self.nodes = [f"n{number + 1}" for number in range(size)]
        self.letters = "abcde"[:size]
        self.now, self.trials, self.key = 100, 0, "x"
        self.roles = dict(zip(self.letters, self.nodes, strict=True))
        self.clients: dict[str, list[Json]] = {}
        # The clients whose requests must all succeed.
        self.required: list[str] = []
        # A node's monotonic clock has a random value after a restart. No process has started yet.
        self.faults: list[Json] = [{"at": "0ms", "crash": {"nodes": self.nodes, "restart": "1ms"}}]
        self.faults[0]["label"] = "the clocks are set"

    def trial(self) -> None:
        """Starts a trial with a new key, and gives the nodes other roles."""
        self.now += RECOVERY if self.trials else 0
        shift = self.trials // 2 % len(self.nodes)
        order = (self.nodes[shift:] + self.nodes[:shift])[:: -1 if self.trials % 2 else 1]
        self.roles = dict(zip(self.letters, order, strict=True))
        self.trials += 1
        self.key = f"k{self.trials}"

    def names(self, letters: Iterable[str]) -> list[str]:
        """Returns the nodes that have these roles."""
        return sorted(self.roles[letter] for letter in letters)

    def others(self, letters: str) -> str:
        """Returns the remaining roles."""
        return "".join(letter for letter in self.letters if letter not in letters)

    def call(self, client: str, node: str, value: object = None, delay: int = 0, key: str = "") -> None:
        """Schedules a read, a write of `value`, or a compare-and-set if `value` is a pair."""
        kind = "read" if value is None else "cas" if isinstance(value, list) else "write"
        operation: Json = {
            "at": ms(self.now + delay),
            "node": self.roles[node],
            "f": kind,
            "key": key or self.key,
        }
        self.clients.setdefault(client, []).append(
            operation if value is None else {**operation, "arg": value}
        )

    def connect(self, group: str, duration: int) -> None:
        """Lets time pass, in which only the nodes of `group` can communicate."""
        if self.others(group):
            sides = [self.names(group), *([name] for name in self.names(self.others(group)))]
            self.faults.append({"at": ms(self.now), "until": ms(self.now + duration), "partition": sides})
        self.now += duration

    def links(self, kind: str, sources: str, targets: str, period: tuple[int, int], **fields: object) -> None:
        """Schedules a fault of links, for a period that is relative to the current time."""
        start, end = (ms(self.now + time) for time in period)
        links = {"from": self.names(sources), "to": self.names(targets), **fields}
        self.faults.append({"at": start, "until": end, kind: links})

    def request(self, node: str, group: str, value: object = None) -> None:
        """Runs a request to completion among the nodes of `group`."""
        self.call("c1", node, value)
        self.connect(group, REQUEST)

    def probe(self, group: str) -> None:
        """Reads with the help of `group` alone."""
        self.call("c2", group[0])
        self.connect(group, REQUEST)

    def render(self, last: str = "a", wait: int = 1000) -> str:
        """Adds a final read at the node `last`, which must succeed, and returns the text of the file."""
        self.now += wait
        self.call("last", last)
        interval = {"from": ms(self.now), "by": ms(self.now + 1000), "completes": "all"}
        clocks = {node: {"offset": offset} for node, offset in zip(self.nodes, OFFSETS, strict=False)}
        network = {"latency": self.latency, "fifo": False, "clients": {"latency": "0ms"}}

        def rows(items: Iterable[object], indent: str) -> str:
            return ",\n".join(indent + json.dumps(item) for item in items)

        # Nodes know the clients as c1, c2 and so on, in the order of this list.
        clients = [
            f'    {{"name": "c{index + 1}", "timeout": "{ms(self.timeout)}", "operations": [\n'
            + rows(self.clients[name], "      ")
            + "\n    ]}"
            for index, name in enumerate(sorted(self.clients, key=lambda name: (len(name), name)))
        ]
        available: list[Json] = [{"clients": f"c{len(clients)}", **interval}]
        available += [{"clients": self.required, **interval, "from": "0ms"}] if self.required else []
        expect = {"verdict": "linearizable", "available": available}
        fields = {
            "title": json.dumps(self.title),
            "setup": json.dumps(self.setup),
            "strategy": '"program"',
            "cluster": json.dumps({"nodes": len(self.nodes), "network": network, "clocks": clocks}),
            "clients": "[\n" + ",\n".join(clients) + "\n  ]",
            "faults": "[\n" + rows(self.faults, "    ") + "\n  ]",
            "duration": json.dumps(ms(self.now + 1100)),
            "recovery": '{"heal": false}',
            "expect": json.dumps(expect),
        }
        body = ",\n".join(f'  "{name}": {text}' for name, text in fields.items())
        return f"// Written by generate_scenarios.py.\n{{\n{body}\n}}\n"


# ABD.


def partial_write_arrangements(size: int) -> Iterator[tuple[str, str, str]]:
    """Yields the holders of an unfinished write by a, a coordinator and its quorum, up to symmetry."""
    if size == 3:
        yield from (("a", "a", "ab"), ("a", "b", "ab"))
        return
    quorums = {"a": ["abc", "acd"], "b": ["abc", "bcd"], "c": ["abc", "acd", "bcd"]}
    for holders, coordinator in itertools.product(["a", "ab"], "abc"):
        yield from (
            (holders, coordinator, group) for group in quorums[coordinator] if set(holders) & set(group)
        )


def partial_writes(size: int) -> str:
    """A request finds a value on a minority, and cannot spread it. It must not respond."""
    s = Schedule(
        size,
        "A request finds a value that only a minority stores",
        "In each trial, a write reaches only a minority. A second request finds its value, but its own update cannot "
        "reach a majority either. Then a client reads from the other nodes. In some trials, the value was written before.",
    )
    minority = s.letters[: size // 2]
    majority = s.others(minority)
    situations = ["old value", "repeated value", "no value", "second write", "second attempt"]
    for index, (holders, coordinator, quorum) in enumerate(partial_write_arrangements(size)):
        # Five nodes have many arrangements, so those take turns with the last three situations.
        for situation in situations if size == 3 else [*situations[:2], situations[2 + index % 3]]:
            s.trial()
            if situation != "no value":
                s.request("c", s.letters, 1)
            if situation == "repeated value":
                # The rest of the quorum misses this write, so all of the quorum will have the value 1.
                s.request("a", s.others("".join(sorted(set(quorum) - set(holders)))), 2)
            value = 1 if situation == "repeated value" else 3
            s.call("c3", "a", value)
            s.connect(s.letters, QUERY)
            s.connect(holders, UPDATE_SENT - QUERY)
            for client in ["c4", "c5"] if situation == "second attempt" else ["c4"]:
                s.call(client, coordinator, value if situation == "second write" else None)
                s.connect(quorum, QUERY)
                s.connect("".join(sorted({coordinator, *minority})), REQUEST - QUERY)
            s.probe(majority[::-1])
    for reader in minority:
        # The write reaches the reader between the reader's two phases.
        s.trial()
        s.request("c", s.letters, 1)
        s.call("c4", reader)
        s.call("c3", "a", 2, delay=5)
        s.links("cut", "a", majority, (31, REQUEST))
        s.connect(s.letters, REQUEST)
        s.probe(majority)
    for written in (2, None) if size > 3 else ():
        # A request waits in its update phase, and its node receives a later write that reaches no other.
        s.trial()
        s.request("c", s.letters, 1)
        s.call("c4", "b", written)
        s.connect(s.letters, QUERY)
        s.connect("b", UPDATE_SENT - QUERY)
        s.call("c3", "a", 3)
        s.connect("abc", QUERY)
        s.connect(minority, REQUEST - QUERY)
        s.probe(majority)
    return s.render()


def overlapping_quorums(size: int) -> str:
    """Two quorums have one node in common."""
    s = Schedule(
        size,
        "Successive requests use quorums with one node in common",
        "In each trial, a bare majority completes writes. The next request follows at once, and its quorum has only one "
        "of those nodes. The trials vary which nodes coordinate, what they did before, and whose clock is ahead.",
    )
    first, second = s.letters[: size // 2 + 1], s.letters[size // 2 :]
    common = first[-1]
    for writer, coordinator, value in itertools.product([first[0], common], [second[-1], common], [None, 0]):
        # After several requests, the coordinator may believe that it knows or owns the key.
        for earlier in [[1, None]] if value is None else [[1], [1, 2, 3]]:
            s.trial()
            for earlier_value in earlier:
                s.request(coordinator, s.letters, earlier_value)
            for missed in [4] if value is None else [4, 5]:
                s.request(writer, first, missed)
            s.request(coordinator, second, value)
            s.probe(first)
    return s.render()


def own_copy() -> str:
    """The coordinator is one of the two nodes that store a write."""
    s = Schedule(
        3,
        "The coordinator is part of the majority",
        "A write reaches only its coordinator and one other node. That node becomes unreachable, and the coordinator "
        "and the third node serve a read.",
    )
    s.request("a", "ab", 1)
    s.probe("ca")
    return s.render()


def clocks() -> str:
    """Each node overwrites the write of each other."""
    s = Schedule(
        3,
        "The nodes' clocks differ",
        "The clocks differ by seconds. The nodes take turns writing x, and each write is followed by a read.",
    )
    for value, node in enumerate("abcacba"):
        s.request(node, s.letters, value)
        s.probe(s.letters)
    return s.render()


def repeated_values() -> str:
    """A node misses a write, and then sees its own value written again."""
    s = Schedule(
        3,
        "A value is written again",
        "In each trial, clients write 1, then 2 while one node is unreachable, and then 1 again with the help of that "
        "node. A read follows.",
    )
    for writer, reader in itertools.product("ab", "bc"):
        s.trial()
        s.request("b", "abc", 1)
        s.request("a", "ac", 2)
        s.request(writer, "ab", 1)
        s.probe(reader + s.others("a" + reader))
    return s.render()


def delayed_phases() -> str:
    """Messages of one phase arrive during another phase or request."""
    s = Schedule(
        3,
        "Messages arrive between and after the phases of a request",
        "In the first trials, a node cannot send during one phase of a request, and receives copies of the responses to an "
        "earlier request. In the others, a request is slow, and its node receives another after a write has completed elsewhere "
        "or overtakes it with another.",
    )
    for earlier, value, start in itertools.product([None, 1], [None, 3], [0, QUERY]):
        s.trial()
        s.request("b", "abc", 0)
        s.links("delayed-duplicates", "bc", "a", (0, 2 * REQUEST + start + 5), duplicate="1")
        s.request("a", "abc", earlier)
        s.request("b", "bc", 2)
        s.call("c3", "a", value)
        s.links("cut", "a", "bc", (start, 2 * REQUEST + 10))
        s.connect("abc", REQUEST + 10)
        s.probe("bc")
    for earlier, value, start in itertools.product([None, 1], [None, 3], [0, QUERY]):
        s.trial()
        s.request("b", "abc", 0)
        s.call("c3", "a", earlier)
        s.links("slow-link", "bc", "a", (start, start + 3 * REQUEST), extra="120ms")
        s.connect("abc", start + 12)
        s.request("b", "abc", 2)
        s.request("b", "abc", 4)
        s.call("c4", "a", value)
        s.connect("abc", 3 * REQUEST)
        s.probe("bc")
    for start in (0, QUERY):
        # One phase of a write is lost, and is retransmitted only after the node has completed a request for another key.
        s.trial()
        s.call("c3", "a", 1)
        s.links("cut", "a", "bc", (start, start + 12))
        s.call("c4", "a", 1, delay=13, key=f"{s.key}-other")
        s.connect("abc", RECOVERY)
        s.probe("bc")
    return s.render()


def racing_writes() -> str:
    """Two writes choose their timestamps without seeing each other, or a write chooses one from old news."""
    s = Schedule(
        3,
        "Writes choose their timestamps at the same time",
        "In the first trials, two new clients write at almost the same time, and one node misses one of the updates. Pairs "
        "of nodes then read. In the others, everything that a writer hears is 200 ms old.",
    )
    clients = (f"c{number}" for number in itertools.count(3))
    for second, lost in [("a", (27, 32)), ("a", (32, REQUEST)), ("a", (27, 32)), ("c", (27, 32))]:
        s.trial()
        s.call(next(clients), "a", 1)
        s.call(next(clients), second, 2, delay=6)
        s.links("cut", "a", "b", lost)
        s.links("cut", "a", "c", (27, REQUEST + 5))
        s.connect("abc", REQUEST + 5)
        for group in ("bc", "ab", "bc", "ac", "ba"):
            s.probe(group)
    for offset in (0, 50):
        s.trial()
        s.links("slow-link", "bc", "a", (0, 450), extra="200ms")
        s.now += 300 + offset
        s.request("b", "abc", 1)
        s.request("b", "abc", 2)
        s.call("c3", "a", 3)
        s.now += 350
        s.probe("bc")
    return s.render()


def long_outage() -> str:
    """Clients wait on the minority side for longer than any plausible timeout."""
    s = Schedule(
        5,
        "Requests wait for 15 s on the minority side",
        "n1 and n2 are cut off while n1 coordinates two writes and a read, and later receives more requests. Its clients "
        "keep waiting. Meanwhile, other clients write and read at the majority.",
        timeout=20_000,
    )
    s.call("c3", "a", 1, key="stored")
    s.connect(s.letters, 10)
    s.call("c4", "a", 1, key="unsent")
    s.connect(s.letters, QUERY)
    s.call("c1", "c", 2, delay=100)
    for client, delay in (("c5", 200), ("c6", 6000)):
        s.call(client, "a", delay=delay)
    s.call("c7", "a", 1, delay=6000, key="late")
    for key in ("stored", "unsent", "late"):
        s.call("c2", "c", delay=14_000, key=key)
    s.links("cut", "ab", "cde", (0, 15_000))
    s.links("cut", "cde", "ab", (0, 15_000))
    s.now += 15_000
    return s.render()


def one_way_links() -> str:
    """A coordinator has exactly one quorum, and misleading signs of life from the other nodes."""
    s = Schedule(
        5,
        "Links fail in one direction",
        "In each trial, the coordinator can exchange messages with two nodes, which cannot reach each other. Its links to "
        "the other two work in only one direction. A write and a read must succeed.",
    )
    for _, (deaf, mute) in itertools.product(range(2), [("de", ""), ("d", "e"), ("", "de")]):
        s.trial()
        for sources, targets in (("a", deaf), (mute, "a"), ("b", "c"), ("c", "b")):
            if sources and targets:
                s.links("cut", sources, targets, (0, 1500))
        s.call("c1", "a", 1)
        s.call("c2", "a", delay=500)
        s.now += 1500
    s.required = ["c1", "c2"]
    return s.render(wait=0)


# Primary-backup replication.


def lose_last_messages(s: Schedule, targets: str, duration: int, crashed: str) -> None:
    """Crashes nodes now, and drops the messages from a to `targets` that arrive in the last `duration` ms, or later."""
    s.links("cut", "a", targets, (-duration, 60))
    s.faults.append({"at": ms(s.now), "crash": s.names(crashed)})


def last_requests(size: int, survivor: str) -> str:
    """The primary receives every kind of request that can reveal a write, and that write never reaches the survivor."""
    s = Schedule(
        size,
        "The primary crashes during a burst of requests",
        "In the last 50 ms before it crashes, n1 receives writes, and requests that could reveal them. Each combination "
        "has its own key. One backup receives none of these updates, and is the only node to survive.",
        latency="10ms",
    )
    # Each key has the value 1. The requests of a key are a node, a value and a time before the crash.
    requests: dict[str, list[tuple[str, object, int]]] = {
        "twice": [("a", 0, 52), ("a", 2, 46), ("a", None, 25)],
        "read": [("a", 2, 45), ("a", None, 22)],
        "same": [("a", 2, 44), ("a", 2, 30)],
        "failed": [("a", 2, 43), ("a", [1, 3], 29)],
        "unchanged": [("a", 2, 42), ("a", [2, 2], 28)],
        "cas": [("a", [1, 2], 41)],
        "zero": [("a", 0, 40)],
        "remote": [("a", 2, 47), (s.others("a" + survivor)[0], None, 24)],
    }
    for key in requests:
        s.call("c1", "a", 1, key=key)
    s.now = 2000
    clients = (f"c{number}" for number in itertools.count(3))
    for key, calls in requests.items():
        for node, value, lead in calls:
            s.call(next(clients), node, value, delay=-lead, key=key)
    lose_last_messages(s, survivor, 39, s.others(survivor))
    s.now += 2010
    for key in requests:
        s.call("c2", survivor, key=key)
    return s.render(survivor, wait=0)


def orphaned_updates(receiver: str) -> str:
    """The last updates of a crashed primary reach one backup, and the next primary crashes too."""
    s = Schedule(
        3,
        "The last updates of a primary reach only one backup",
        "After some writes with the longest possible delays, n1 crashes, and its last `cas` requests reach only one backup. "
        "Clients read from that backup before the failover. Later they use n2, which then crashes, and finally read from n3.",
        latency="10ms",
    )
    keys = ["x", "y", "z"]
    s.links("slow-link", "abc", "abc", (0, 1000), extra="39ms")
    for value, key in itertools.product([0, 1], keys):
        s.call("c1", "a", value, key=key)
    s.now = 2000
    for index, key in enumerate(keys):
        s.call(f"c{index + 3}", "a", [1, 2], delay=index - 35, key=key)
    lose_last_messages(s, s.others("a" + receiver), 39, "a")
    for index, delay in enumerate((20, 150, 300, 450)):
        s.call(f"c{index + 6}", receiver, delay=delay, key=keys[index % 2])
    s.now += 2010
    for key in keys:
        s.call("c1", "b", key=key)
    if receiver != "b":
        # The update that n2 lacks cannot be ordered after these.
        s.call("c1", "b", 3, key="x")
        s.call("c1", "b", [1, 4], key="z")
    s.now += 1000
    s.faults.append({"at": ms(s.now), "crash": s.names("b")})
    s.now += 2010
    for key in keys:
        s.call("c2", "c", key=key)
    return s.render("c", wait=0)


def busy_takeover() -> str:
    """Writes arrive at every moment of a takeover, and their updates overtake each other."""
    s = Schedule(
        3,
        "A new primary receives writes while it takes over",
        "n1 crashes. Clients keep writing to n2, each to its own key, while messages take either 1 ms or 49 ms. Then n2 "
        "crashes, and a client reads the keys from n3.",
        latency={"mixture": [{"weight": 1, "latency": "1ms"}, {"weight": 2, "latency": "49ms"}]},
        timeout=2000,
    )
    s.call("c1", "a", 1)
    s.now = 700
    s.faults.append({"at": ms(s.now), "crash": s.names("a")})
    # The writes are densest around the failure timeout that the handout suggests.
    delays = [*range(240, 420, 45), *range(420, 700, 12), *range(700, 1100, 45)]
    for index, delay in enumerate(delays):
        s.call(f"c{index + 3}", "b", 1, delay=delay, key=f"k{index}")
    s.now += 1500
    s.faults.append({"at": ms(s.now), "crash": s.names("b")})
    s.now += 2010
    for index in range(len(delays)):
        s.call("c2", "c", key=f"k{index}")
    return s.render("c", wait=0)


def forwarded_requests() -> str:
    """Forwarded requests are at every stage when the primary crashes."""
    s = Schedule(
        3,
        "The primary crashes while it handles forwarded requests",
        "The backups forward a `cas` every 20 ms, each for its own key. n1 crashes when some of them are replicated but "
        "not answered. The clients keep waiting, and then another reads the keys.",
        latency="10ms",
        timeout=2500,
    )
    calls = list(zip("bcbcbc", (85, 65, 45, 25, 22, 5), strict=True))
    for number in range(len(calls)):
        s.call("c1", "a", 1, key=f"k{number}")
    s.now = 2000
    for number, (node, lead) in enumerate(calls):
        s.call(f"c{number + 3}", node, [1, 2], delay=-lead, key=f"k{number}")
    lose_last_messages(s, "bc", 0, "a")
    s.now += 2600
    for number in range(len(calls)):
        s.call("c2", "c", key=f"k{number}")
    return s.render("c", wait=700)


def sudden_delay(writes: int) -> str:
    """The primary's last update is slower than any message before it, or precedes them all."""
    s = Schedule(
        3,
        "The primary crashes just after a write",
        f"After {writes} writes with delays of 1 ms, n1 receives another, and crashes while its messages are still in "
        "flight. Then a client reads from n2.",
        latency="1ms",
    )
    for value in range(writes):
        s.call("c1", "a", value)
    s.now = 1500 if writes else 2
    s.links("slow-link", "abc", "abc", (-2, 50), extra="48ms")
    s.call("c1", "a", writes)
    s.now += 47
    lose_last_messages(s, "bc", 0, "a")
    return s.render("b", wait=2010)


# Raft.

# The time for two attempts at an election.
ELECTION = 1400


class Elections(Schedule):
    """A scenario that decides who stands for election, by almost stopping the clocks of the others."""

    def __init__(self, size: int, title: str, setup: str) -> None:
        super().__init__(size, title, setup, latency="5ms", timeout=3000)
        self.free_at: list[int] = []

    def ask(self, node: str, value: object = None, delay: int = 0, key: str = "") -> None:
        """Schedules a request from a client that is certainly not waiting for another."""
        start = self.now + delay
        index = next((index for index, time in enumerate(self.free_at) if time < start), len(self.free_at))
        self.free_at[index : index + 1] = [start + self.timeout]
        self.call(f"c{index + 1}", node, value, delay, self.key + key)

    def run(self, active: str, group: str, duration: int) -> None:
        """Lets time pass, in which only `group` is connected, and only the clocks of `active` run."""
        drift = {"nodes": self.names(self.others(active)), "drift_ppm": -999_000}
        self.faults.append({"at": ms(self.now), "until": ms(self.now + duration), "clock-drift": drift})
        self.connect(group, duration)

    def lead(self, leader: str, group: str, value: object = None, key: str = "") -> None:
        """Has `group` elect a leader if its log allows that, and sends it a request."""
        self.ask(leader, value, ELECTION, key)
        self.run(leader, group, ELECTION + 250)

    def begin(self) -> None:
        """Starts a trial in which a is the leader, and every node has committed the value 1."""
        self.trial()
        self.now += 800 if self.trials > 1 else 0
        self.lead("a", self.letters, 1)

    def restart(self, node: str) -> None:
        """Restarts a node at once."""
        self.faults.append(
            {"at": ms(self.now), "crash": {"nodes": self.names(node), "restart": ms(self.now + 5)}}
        )
        self.connect(node, 10)


def deposed_leaders() -> str:
    """A deposed leader receives each kind of request that it might think needs no new entry."""
    s = Elections(
        3,
        "A deposed leader receives requests that change nothing",
        "In each trial, a leader is cut off, idle or with a write in progress, and the others overwrite a key. The old leader "
        "then receives a read, a `cas` that would fail or a write of its own value, and finally its delayed responses.",
    )
    for is_busy, value in [(False, [2, 3]), (False, 1), (True, None), (True, [2, 3])]:
        s.begin()
        if is_busy:
            s.ask("a", 1, key="-other")
        s.links("cut", "a", "bc", (8, 2400))
        s.links("slow-link", "bc", "a", (0, 2400), extra="2s")
        s.run("a", "abc", 10)
        s.lead("b", "abc", 2)
        s.ask("a", value, delay=100)
        s.ask("b", delay=500)
        s.run("b", "abc", 750)
    return s.render(wait=7500)


def uncommitted_tails() -> str:
    """Logs differ in their last entries when the leader changes."""
    s = Elections(
        3,
        "Leaders change while the logs differ",
        "In the first trials, an isolated leader appends entries, which the next leader replaces. The old one then restarts, or "
        "is elected again. In the others, a node that lacks the last write stands, and a new leader receives an old request.",
    )
    for length, restarts in [(1, True), (2, True), (3, False), (3, False), (3, False), (3, False)]:
        s.begin()
        for _ in range(length):
            s.ask("a", 9, key="-lost")
        s.run("b", "bc", ELECTION)
        s.ask("b", 2)
        if restarts:
            # The write commits with the help of a alone.
            s.run("b", "b", 10)
            s.run("b", "ab", 400)
            s.restart("a")
            s.lead("c", "ac")
        else:
            s.run("b", "bc", 50)
            s.links("slow-link", "b", "a", (0, 400), extra={"uniform": {"low": "0ms", "high": "60ms"}})
            s.run("b", "abc", 600)
            s.lead("a", "abc")
    s.begin()
    s.ask("a", 2)
    s.run("a", "ab", 12)
    s.lead("c", "bc")
    s.begin()
    # A copy of a forwarded write arrives after the votes for a, but before the first responses to its entries.
    s.links("delayed-duplicates", "c", "a", (0, 2120), duplicate="1")
    s.ask("c", 2)
    s.ask("a", 3, delay=100)
    s.run("a", "abc", 210)
    s.restart("a")
    s.links("slow-link", "bc", "a", (0, 2000), extra="1s")
    s.run("a", "abc", 610)
    s.run("", "abc", 1400)
    s.lead("a", "abc")
    return s.render(wait=5500)


def second_term() -> str:
    """What a leader learned about a follower in one term is false in its next."""
    s = Elections(
        5,
        "A leader of five nodes is elected again",
        "n1 replicates writes to n2 alone, and the next leader removes them. n1 is elected again, and replicates a write to "
        "n3 alone. The other three then elect a leader, and a client reads from it.",
    )
    s.begin()
    for _ in range(6):
        s.ask("a", 9, key="-lost")
    s.run("a", "ab", 200)
    s.lead("c", "cde", 2)
    s.run("c", "abcde", 400)
    s.run("a", "abcde", ELECTION)
    s.ask("a", 3)
    s.run("a", "ac", 200)
    s.lead("d", "bde")
    return s.render(wait=5500)


def main() -> None:
    """Writes the files."""
    root = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parent
    files = {
        "abd": {
            "own-copy": own_copy(),
            "clocks": clocks(),
            "repeated-values": repeated_values(),
            "overlap-of-three": overlapping_quorums(3),
            "overlap-of-five": overlapping_quorums(5),
            "minority-of-three": partial_writes(3),
            "minority-of-five": partial_writes(5),
            "delayed-phases": delayed_phases(),
            "racing-writes": racing_writes(),
            "long-outage": long_outage(),
            "one-way-links": one_way_links(),
        },
        "primary-backup": {
            "burst-of-three": last_requests(3, "b"),
            "burst-of-four": last_requests(4, "d"),
            "forwarded-requests": forwarded_requests(),
            "orphans-at-successor": orphaned_updates("b"),
            "orphans-at-backup": orphaned_updates("c"),
            "busy-takeover": busy_takeover(),
            "sudden-delay": sudden_delay(10),
            "first-write": sudden_delay(0),
        },
        "raft": {
            "deposed-leaders": deposed_leaders(),
            "uncommitted-tails": uncommitted_tails(),
            "second-term": second_term(),
        },
    }
    for assignment, scenarios in files.items():
        directory = root / assignment / "scenarios"
        directory.mkdir(parents=True, exist_ok=True)
        for name, text in scenarios.items():
            (directory / f"{name}.json").write_text(text, newline="\n")


if __name__ == "__main__":
    main()
