"""Scenarios for ABD, which control the nodes that each phase of each request reaches."""

import itertools

from .schedule import Schedule

# The times after a request by which its query phase has ended, its update has arrived, and it has completed.
QUERY, UPDATE_SENT, REQUEST = 25, 35, 45
# The time in which unfinished requests can retransmit and finish.
RECOVERY = 170


class Trials(Schedule):
    """A series of scripted trials. The jitter varies the order of responses."""

    def __init__(self, size: int, title: str, setup: str, timeout: int = 1000) -> None:
        super().__init__(size, title, setup, {"uniform": {"low": "9500us", "high": "10ms"}}, timeout)

    def rotate(self) -> None:
        """Starts a trial, and gives the nodes other roles."""
        self.now += RECOVERY
        self.roles = dict(zip(self.all, self.random.sample(self.names(self.all), len(self.all)), strict=True))

    def request(self, node: str, group: str, value: object = None) -> None:
        """Runs a request to completion among the nodes of `group`."""
        self.call(node, value, takes=REQUEST - 1)
        self.connect(group, REQUEST)

    def finish(self) -> Schedule:
        """Adds a read that must succeed."""
        self.call("a", delay=1000, required=True)
        return self


def own_copy() -> Schedule:
    """The coordinator is one of the two nodes that store a write."""
    setup = "A write reaches only n1, its coordinator, and n2. Then n1 and n3 serve a read."
    s = Trials(3, "The coordinator is part of the majority", setup)
    s.request("a", "ab", 1)
    s.request("c", "ac")
    return s.finish()


def clocks() -> Schedule:
    """Each node overwrites the write of each other."""
    setup = "The clocks differ by hours. The nodes take turns writing a key, and each write is followed by a read."
    s = Trials(3, "The nodes' clocks differ", setup)
    for value, node in enumerate("abcacba"):
        s.request(node, s.all, value)
        s.request("a", s.all)
    return s.finish()


def repeated_values() -> Schedule:
    """A node misses a write, and then sees its own value written again."""
    setup = "Clients write 1, then 2 while one node is unreachable, and then 1 with the help of that node. A read follows."
    s = Trials(3, "A value is written again", setup)
    for writer, reader in itertools.product("ab", "bc"):
        s.rotate()
        s.request("b", "abc", 1)
        s.request("a", "ac", 2)
        s.request(writer, "ab", 1)
        s.request(reader, "bc")
    return s.finish()


def abandoned_write() -> Schedule:
    """One client has two unfinished writes, with different coordinators."""
    setup = "A write reaches only n1, and its client gives up. The same client then writes at n2, and reads at every node."
    s = Trials(3, "A client gives up on a write", setup)
    s.call("a", 1)
    s.connect(s.all, QUERY)
    s.connect("bc", s.timeout)
    s.request("b", "bc", 2)
    s.now += RECOVERY
    for node, group in [("a", "ab"), ("b", "bc"), ("a", "ac"), ("c", "bc")]:
        s.request(node, group)
    return s.finish()


def partial_writes(size: int) -> Schedule:
    """A request finds a value on a minority, and cannot spread it. It must not respond."""
    s = Trials(
        size,
        "A request finds a value that only a minority stores",
        "In each trial, a write reaches only a minority. A second request finds its value, but its own update cannot "
        "reach a majority either. Then a client reads from the other nodes. In some trials, the value was written before.",
    )
    minority = s.all[: size // 2]
    # The holders of a's unfinished write, and a quorum that starts with its coordinator, up to symmetry.
    quorums = ["ab", "ba"] if size == 3 else ["abc", "acd", "bac", "bcd", "cab", "cad", "cbd"]
    arrangements = [
        pair for pair in itertools.product(["a", "ab"][: size // 2], quorums) if set(pair[0]) & set(pair[1])
    ]
    situations = ["old value", "repeated value", "no value", "second write", "second attempt"]
    for index, (holders, quorum) in enumerate(arrangements):
        # Five nodes have many arrangements, so those take turns with the last three situations.
        for situation in situations if size == 3 else [*situations[:2], situations[2 + index % 3]]:
            s.rotate()
            if situation == "no value":
                s.new_key()
            else:
                s.request("c", s.all, 1)
            if situation == "repeated value":
                # The rest of the quorum misses this write, so all of the quorum will have the value 1.
                s.request("a", holders + s.others(quorum), 2)
            value = 1 if situation == "repeated value" else 3
            s.call("a", value)
            s.connect(s.all, QUERY)
            s.connect(holders, UPDATE_SENT - QUERY)
            for _ in range(2 if situation == "second attempt" else 1):
                s.call(quorum[0], value if situation == "second write" else None)
                s.connect(quorum, QUERY)
                s.connect(quorum[0] + minority, REQUEST - QUERY)
            s.request(s.all[-1], s.others(minority))
    for node, written in itertools.product(minority, [None, 2]):
        # While a request waits for acknowledgements, its node receives a later write that reaches only a minority.
        s.rotate()
        s.request("c", s.all, 1)
        s.call(node, written)
        s.call("a", 3, delay=5)
        s.links("cut", "a", s.others(minority), REQUEST - 31, 31)
        s.now += REQUEST
        s.request(s.all[-1], s.others(minority))
    return s.finish()


def long_outage() -> Schedule:
    """Requests are stuck in every phase, for longer than any plausible timeout."""
    s = Trials(
        5,
        "Requests wait for 12 s on the minority side",
        "Two nodes are cut off while they coordinate requests: first in both directions, and then in one. Meanwhile, clients "
        "read and overwrite some of the keys at the majority. When the network heals, the two nodes must serve requests again.",
        timeout=20_000,
    )
    for deaf, duration in [("cde", 12_000), ("", 3500)]:
        s.rotate()
        keys = [s.new_key() for _ in range(6)]
        for key, lead in zip(keys, [QUERY, UPDATE_SENT, 5] * 2, strict=True):
            s.call("a", 1, -lead, key)
            s.call("b", None, 6, key)
        for node, delay in [("a", 0), ("b", 30)]:
            s.links("cut", "cde", node, duration, delay)
            s.links("cut", node, deaf, duration, delay)
        for key in keys[3:]:
            for delay, value in [(100, None), (150, 2), (200, None)]:
                s.call("c", value, delay, key, takes=REQUEST)
        s.call("b", None, duration / 2, keys[-1])
        s.now += duration + 30 - len(keys) * REQUEST
        s.read_keys("d", keys, REQUEST)
        s.call("a", required=True)
        s.now += 1000
        s.read_keys("e", keys, REQUEST)
    return s


def one_majority() -> Schedule:
    """A coordinator has exactly one lasting quorum, and misleading signs of life from the other nodes."""
    s = Trials(
        5,
        "Only one majority remains reachable",
        "In each trial, the coordinator can exchange messages with two nodes, which cannot reach each other. The other two "
        "respond sooner, until their links fail in one direction, before or during a request. That request must succeed.",
    )
    for (start, value), (deaf, mute) in zip(
        itertools.product([0, 15, QUERY, UPDATE_SENT], [1, None]),
        itertools.cycle([("de", ""), ("d", "e"), ("", "de")]),
    ):
        s.rotate()
        s.links("slow-link", "bc", "a", REQUEST, extra="1ms")
        for sources, targets in (("a", deaf), (mute, "a"), ("b", "c"), ("c", "b")):
            s.links("cut", sources, targets, 1000 - start, start)
        s.call("a", value, required=True)
        s.now += 1000
    return s


def old_news() -> Schedule:
    """The responses to one phase are long out of date when they arrive."""
    s = Trials(
        3,
        "A node hears only old news",
        "In each trial, a node is cut off during a request, and the others overwrite the key. Then it receives the delayed "
        "responses to that request. It gets a read just before they arrive, or just after it has responded.",
    )
    for delay, start, value, lag in itertools.product([100, 700], [5, QUERY], [1, None], [-5, REQUEST]):
        s.rotate()
        s.request("b", s.all, 0)
        s.call("a", value)
        s.links("slow-link", "bc", "a", 10, start, extra=f"{delay}ms")
        s.links("cut", "a", "bc", delay, start + 10)
        s.links("cut", "bc", "a", delay - 10, start + 10)
        s.call("b", 2, REQUEST)
        s.now += start + delay + 15
        s.call("a", delay=lag)
        s.call("c", delay=RECOVERY / 2)
    return s.finish()


class Quorums(Schedule):
    """Requests whose phases reach as few nodes as possible, chosen with a model of what each node stores."""

    def __init__(self, size: int, title: str, setup: str) -> None:
        super().__init__(size, title, setup, {"uniform": {"low": "1900us", "high": "2ms"}})
        # The number of the latest write of the current key that each node has received.
        self.versions = dict.fromkeys(self.all, 0)

    def quorum(self, node: str, is_informed: bool) -> str:
        """Adds the nodes with the newest values, or with the oldest, until there is a majority."""
        shuffled = self.group(node, len(self.all))[len(node) :]
        return (node + "".join(sorted(shuffled, key=self.versions.__getitem__, reverse=is_informed)))[
            : self.majority
        ]

    def request(self, quorum: str, value: object = None, stuck: str = "", duration: float = 9.5) -> None:
        """Sends a request to the first node of `quorum`, and keeps it waiting if it is `stuck` at some point."""
        node, newest = quorum[0], max(self.versions.values())
        holders = {other for other in self.all if self.versions[other] == newest}
        self.situations.append(
            (value is None, stuck, duration, len(holders), len(holders & set(quorum)), node in holders)
        )
        updated = self.quorum(node, is_informed=True)[:-1] if stuck == "update" else quorum
        # The messages of the query phase are sent in the first 3 ms, and those of the update phase in the next 5.
        if stuck == "answers":
            self.withhold(self.others(node), node, 3, loss=0)
        elif stuck or duration < 8:
            self.withhold(node, self.others(quorum[:-1] if stuck == "query" else quorum), 3)
            self.withhold(node, self.others(updated), min(duration, 5), 3, loss=0.3)
            self.withhold(self.others(node) if stuck == "acks" else "", node, 3, 5, loss=0)
        elif self.chance(0.3):
            self.withhold(self.others(quorum), node, 3, loss=0)
            self.withhold(node, self.others(quorum), 5, 3)
        else:
            self.withhold(node, self.others(quorum), 8, loss=0.7)
        if stuck in ("query", "update"):
            # Copies of responses and older responses must not complete a phase.
            self.links("duplicating", self.others(node), node, 8, duplicate=1)
            self.release(node, 1.5 if stuck == "query" else 5, 0.8)
        version = max(self.versions[other] for other in quorum) if value is None else newest + 1
        for other in "" if stuck in ("query", "answers") else updated:
            self.versions[other] = max(self.versions[other], version)
        self.call(node, value, takes=150 if stuck or duration < 8 else 9.4)
        self.now += duration

    def trial(self) -> None:
        """Interrupts a request with others, lets it continue, and looks for a value that is not on a majority."""
        # Every key adds to the cost of each state that a node reports.
        if self.chance(0.1):
            self.new_key()
        self.versions, base = dict.fromkeys(self.all, 0), self.random.randrange(100) * 10
        first, choice = self.random.choice(self.all), self.random.choice
        values = (
            itertools.count() if self.chance(0.7) else itertools.cycle(choice([[0, 1], [0, 1, 1], [1, 1, 0]]))
        )

        def value(odds: float) -> int | None:
            return base + next(values) if self.chance(odds) else None

        self.record(self.others(first) if self.chance(0.4) else "", first)
        for _ in range(choice([0, 1, 1])):
            self.request(self.group(choice([first, ""]), self.majority), value(1))
        stuck, is_racing = choice(["", "query", "answers", "update", "update", "acks"]), self.chance(0.25)
        self.request(self.group(first, self.majority), value(0.6), stuck, 2.9 if is_racing else 9.5)
        step = choice(["overwrite", "overwrite", "observe", "observe", "interfere", "other key"])
        if is_racing:
            self.request(self.group(choice([first, ""]), self.majority), value(1), choice(["", "", "update"]))
        elif step == "overwrite":
            for _ in range(choice([1, 2])):
                self.request("".join(self.random.sample(self.others(first), self.majority)), value(1))
        elif step == "observe":
            for node in choice(self.all) * choice([1, 2]):
                self.request(self.quorum(node, is_informed=True), None, choice(["", "update", "update"]))
        elif step == "interfere":
            self.request(self.group(choice([first, ""]), self.majority), value(1), "update")
        else:
            self.situations.append(step)
            self.call(first, value(0.7), key=0, takes=30)
            self.now += 9.5
        if step != "other key" and self.chance(0.7):
            self.request(
                self.quorum(first, self.chance(0.3)), value(0.4), choice(["", "", "query", "update"])
            )
        # The first request continues, and then every old message arrives and every request finishes.
        for waiting, duration in [(first, 7), (self.all, 120)]:
            self.release(waiting, odds=1)
            self.now += duration
            for is_informed in [False, True] if is_racing else [False]:
                self.request(self.quorum("", is_informed))


def random_trials(size: int, trials: int) -> Schedule:
    """Each phase reaches a bare majority or fewer."""
    s = Quorums(
        size,
        "Each phase of each request has its own quorum",
        "Requests follow each other closely, and some race. Each phase reaches a bare majority or a minority. The other "
        "messages are lost, or are delivered while their receiver waits in a later phase. So are copies of old messages.",
    )
    s.new_key()
    s.explore(trials)
    s.call("a", delay=5000, required=True)
    return s


def scenarios() -> dict[str, Schedule]:
    """Returns the scenarios by name."""
    return {
        "own-copy": own_copy(),
        "clocks": clocks(),
        "repeated-values": repeated_values(),
        "abandoned-write": abandoned_write(),
        "minority-of-three": partial_writes(3),
        "minority-of-five": partial_writes(5),
        "long-outage": long_outage(),
        "one-majority": one_majority(),
        "old-news": old_news(),
        "quorums-of-three": random_trials(3, 85),
        "quorums-of-five": random_trials(5, 45),
    }
