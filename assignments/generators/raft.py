"""Scenarios for Raft, which change the leader at every stage of its work.

A model of the nodes' terms and logs determines who can win an election, and which requests could expose a mistake.
"""

import itertools
import math
from typing import Any

from .schedule import Schedule, ms

LATENCY = 3
# A pause after which a node's election timer has expired.
ELECTION_TIMEOUT = 610
# The time for which a majority must be connected before its requests must succeed.
RECOVERY = 5010


def is_prefix(log: list[int], other: list[int]) -> bool:
    """Returns whether `other` starts with `log`."""
    return other[: len(log)] == log


class Terms(Schedule):
    """A series of trials. Each starts with equal logs, and has a few leaders that reach a bare majority or fewer."""

    def __init__(self, size: int, title: str, setup: str, restarts: float = 0, copies: bool = False) -> None:
        super().__init__(size, title, setup, {"uniform": {"low": "2900us", "high": "3ms"}}, timeout=10_000)
        self.restarts, self.copies, self.pre_vote = restarts, copies, False
        if copies:
            # The handout lets a node without a leader reject a copy of a request, so no client may get that error.
            self.timeout, self.attempts = 500, 2
        self.terms = dict.fromkeys(self.all, 0)
        self.logs = {node: [0] for node in self.all}
        # The nodes that may regard themselves as the leader.
        self.leaders = set[str]()
        self.former, self.committed = set[str](), [0]

    def spend(self, active: str, duration: float) -> None:
        """Lets time pass, in which the clocks of the other nodes are too slow for them to stand."""
        if slow := self.names(self.others(active)):
            self.fault("clock-drift", {"nodes": slow, "drift_ppm": -999_000}, duration)
        self.now += duration

    def restart(self, nodes: str, odds: float = 1) -> None:
        """May restart nodes, within a millisecond."""
        if self.chance(self.restarts * odds):
            self.fault("crash", {"nodes": self.names(nodes), "restart": ms(self.now + 0.5)}, None)
            self.leaders -= set(nodes)
            self.now += 1

    def stand(self, candidates: str) -> None:
        """Makes nodes start an election at the end of a pause, during which all messages are lost."""
        self.withhold(self.all, self.all, ELECTION_TIMEOUT + 2 * LATENCY, loss=1)
        # The pause ends just after the caller's faults have begun.
        self.fault("pause", self.names(candidates), ELECTION_TIMEOUT + 0.1, 2 * LATENCY)
        # With pre-vote, a node may refuse to vote until it has missed its leader for a while.
        self.spend(self.all if self.pre_vote else candidates, ELECTION_TIMEOUT + 2 * LATENCY)

    def campaign(self, voters: str) -> None:
        """Makes the first of these nodes ask the others for their votes."""
        candidate, term = voters[0], max(self.terms[voter] for voter in voters)
        # A first attempt only updates the candidate's term.
        is_stale = candidate in self.leaders or self.terms[candidate] < term
        for is_informed in [False, True] if is_stale else [True]:
            self.stand(candidate)
            duration = LATENCY * (3.5 if is_informed and self.pre_vote else 1.5)
            if is_informed and self.chance(0.15):
                self.withhold(self.others(voters), candidate, duration, loss=0)
                self.terms = dict.fromkeys(self.all, term + 1)
            else:
                self.withhold(candidate, self.others(voters), duration, loss=0.9)
            self.now += duration
        self.terms |= dict.fromkeys(voters, term + 1)
        self.leaders -= set(voters)

    def can_win(self, voters: str) -> bool:
        """Returns whether the first of these nodes has a log that is up to date."""
        ends = [(self.logs[voter][-1], len(self.logs[voter])) for voter in voters]
        return ends[0] == max(ends)

    def describe(self, *step: object, nodes: str) -> None:
        """Records a step, and how the log of the first of these nodes compares with the others'."""
        own, *logs = (self.logs[node] for node in nodes)
        relations = frozenset(
            (is_prefix(own, log), is_prefix(log, own), len(log) >= len(own), log[-1] > own[-1])
            for log in logs
        )
        self.situations.append((*step, relations, len(own) > len(self.committed), nodes[0] in self.former))

    def write(self, reached: str, count: int, delay: float) -> None:
        """Sends writes of a new key to the first of these nodes, which replicates its log to the others."""
        leader = reached[0]
        for value in range(count):
            key = -1 if value else self.new_key()
            request = [value - 1, value] if value and self.chance(0.3) else value
            self.call(leader, request, delay + value / 4, key)
        self.logs |= dict.fromkeys(reached, self.logs[leader] + [self.terms[leader]] * count)
        self.terms |= dict.fromkeys(reached, self.terms[leader])
        self.leaders -= set(reached[1:])

    def commit(self, reached: str) -> None:
        """Lets a leader replicate to a majority, and then asks the deposed leaders for what they have missed."""
        leader, count = reached[0], self.random.choice([0, 1, 1])
        self.describe("commit", count, nodes=reached)
        # Repairing a log may take a few heartbeats.
        is_quick = count and all(self.logs[node] == self.logs[leader] for node in reached)
        duration = 3.5 * LATENCY if is_quick else 220
        self.withhold(leader, self.others(reached), duration + 2, loss=0.7)
        if self.copies and self.chance(0.6):
            self.record(*self.random.choice([(leader, reached[1:]), (reached[1:], leader)]))
        if count:
            self.call(leader, delay=LATENCY / 2 + 0.7)
        if count and duration > 100 and self.chance(0.4):
            # A write that is forwarded and then overwritten must not take effect again, even if it is its client's last.
            self.record(reached[1], leader if self.copies else "", self.random.choice([0, 1500, 3000]))
            self.call(reached[1], 7, 120, self.new_key(), takes=self.random.choice([25, math.inf]))
            self.call(leader, 8, 150)
        self.write(reached, count, self.random.choice([LATENCY, duration - 2.5 * LATENCY]))
        self.spend(leader, duration)
        self.release(reached[1:], 0, 0.6)
        self.now += 2
        if count:
            self.committed = self.logs[leader]
            for deposed in sorted(self.leaders - {leader}):
                self.describe("deposed", nodes=deposed)
                self.withhold(deposed, self.others(deposed), 2 * LATENCY, loss=0.9)
                self.call(deposed, [0, 0])
                self.call(deposed, delay=0.5)
                self.logs[deposed] = self.logs[deposed] + [self.terms[deposed]] * 2
                self.release(deposed, 2.5, 0.9)
        self.restart(self.random.choice([leader, reached[1], reached[1], reached]))

    def stall(self, reached: str, count: int) -> None:
        """Sends requests to a leader that completes no exchange with a majority, and may give it old responses instead."""
        leader, duration = reached[0], self.random.choice([4 * LATENCY, 4 * LATENCY, 120])
        self.describe("stall", count, len(reached), nodes=reached)
        self.withhold(leader, self.others(reached), duration, loss=0.7)
        self.release(leader, 2 * LATENCY, 0.8)
        if len(reached) == self.majority:
            self.withhold(reached[1:], leader, duration, loss=0)
            self.call(leader, delay=LATENCY)
        self.write(reached, count, LATENCY)
        if count and len(reached) > 1 and self.chance(0.4):
            # The node that forwards a request cannot know its outcome either.
            self.call(reached[1], 0, 2 * LATENCY, self.new_key())
        self.spend(leader, duration)
        self.restart(self.random.choice(reached), 0.3)

    def change_leader(self, previous: str) -> str:
        """Elects a node, preferably one that will undo entries, after an attempt by one that must lose."""
        options = [
            node + "".join(voters)
            for node in self.all
            for voters in itertools.combinations(self.others(node), self.majority - 1)
        ]
        losers = [voters for voters in options if not self.can_win(voters)]
        if losers and self.chance(0.5):
            voters = self.random.choices(losers, [len(self.logs[voters[0]]) ** 2 for voters in losers])[0]
            self.describe("lose", nodes=voters)
            self.campaign(voters)
            self.withhold(voters[0], self.others(voters), 220, loss=1)
            self.release(voters[0], 1, 0.6)
            for key in self.keys[-2:]:
                self.call(voters[0], delay=2 * LATENCY, key=key)
            self.spend(voters[0], 220)
        winners = [voters for voters in options if self.can_win(voters)]
        if self.chance(0.2):
            voters = self.random.choice(winners)[:-1]
            self.describe("split", nodes=voters)
            self.campaign(voters)
        weights = [
            (1 if is_prefix(self.logs[voters[0]], self.logs[previous]) else 4)
            * (1 if previous in voters else 3)
            * (2 if voters[0] in self.former else 1)
            for voters in winners
        ]
        voters = self.random.choices(winners, weights)[0]
        self.describe("win", nodes=voters[0] + previous)
        self.campaign(voters)
        self.former.add(previous)
        self.leaders.add(voters[0])
        return voters

    def compete(self, rivals: str) -> None:
        """Makes two nodes stand in the same term, and then sends writes to both while they cannot hear of each other."""
        self.stand(rivals)
        self.describe("compete", nodes=rivals)
        self.links("slow-link", rivals[1], self.all, 1, extra=ms(self.random.choice([0, 1, 4, 12])))
        if self.chance(0.5):
            self.withhold(rivals[0], self.random.choice(self.others(rivals[0])), 1, loss=1)
        for source, target in itertools.permutations(rivals):
            self.withhold(source, target, 250, 1.5 * LATENCY, loss=1)
        self.now += 1.2 * LATENCY
        self.restart(self.random.choice(self.others(rivals)), 2)
        for rival in rivals:
            self.call(rival, 0, 20, self.new_key())
        self.spend(rivals, 250)
        self.terms = dict.fromkeys(self.all, max(self.terms.values()) + 1)
        self.leaders = set(rivals)

    def synchronize(self, voters: str) -> None:
        """Lets every node catch up, and then elects the first of these nodes."""
        self.call(self.random.choice(self.all), 0, 750, self.new_key())
        self.release(self.all, 700, odds=1)
        self.now += 1000
        self.terms, self.leaders = dict.fromkeys(self.all, 0), set(self.all)
        self.logs, self.former, self.committed = {node: [0] for node in self.all}, set(), [0]
        self.campaign(voters)
        self.leaders = {voters[0]}

    def trial(self, terms: int = 6) -> None:
        """Changes the leader a few times."""
        self.synchronize(voters := self.group("", len(self.all)))
        for number in range(terms):
            leader = voters[0]
            for action in self.random.sample(["commit", "stall"], self.random.choice([1, 1, 2])):
                if action == "stall":
                    size = self.random.choice([1, self.majority - 1, self.majority])
                    self.stall(self.group(leader, size), self.random.choice([0, 1, 1, 5]))
                else:
                    size = self.random.choice([self.majority, len(self.all)])
                    self.commit(voters if self.chance(0.5) else self.group(leader, size))
            if number == 0 and self.chance(0.4):
                self.compete(self.group(leader, 3)[1:])
            voters = self.change_leader(leader)
        self.commit(voters)

    def recover(self, group: str, extra: str) -> None:
        """Connects a majority for as long as the handout allows, and then requires each of its nodes to serve a request."""
        self.links("slow-link", group, group, RECOVERY + 1000, extra=extra)
        for node in group:
            self.call(node, delay=RECOVERY, required=True)
        self.release(group, RECOVERY)
        self.connect(group, RECOVERY + 1000)

    def finish(self) -> Schedule:
        """Connects every node, and reads every key."""
        self.recover(self.all, "0ms")
        self.read_keys("a", self.keys, 15)
        return self


def random_trials(size: int, trials: int, title: str, pre_vote: bool = False, **options: Any) -> Schedule:
    """Many terms, after which every key is read."""
    setup = (
        "Pauses and slow clocks decide who stands for election, and some elections have two candidates. Each leader reaches a bare "
        "majority or fewer. The other messages are lost, or arrive in later terms. Deposed leaders receive requests too."
    )
    s = Terms(size, title, setup, **options)
    s.pre_vote = pre_vote
    s.explore(trials)
    return s.finish()


def rivals() -> Schedule:
    """Every election has two candidates."""
    setup = (
        "In each trial, two nodes stand in the same term, and a third may restart. Then both receive writes."
    )
    s = Terms(3, "Two candidates compete", setup, restarts=0.15)
    for _ in range(12):
        s.synchronize(voters := s.group("", len(s.all)))
        s.compete(voters[1:])
    return s.finish()


def second_term() -> Schedule:
    """What a leader has learned about a follower in one term is false in its next."""
    setup = "n1 replicates writes to n2, and loses them. It is elected again, and replicates one to n3. Then both are cut off."
    s = Terms(5, "A leader of five nodes is elected again", setup)
    s.synchronize("abcde")
    s.stall("ab", 12)
    s.campaign("cde")
    s.write("c", 1, LATENCY)
    s.spend("c", 350)
    s.campaign("acd")
    s.withhold("a", "bde", 220, loss=1)
    s.write("a", 1, LATENCY)
    s.spend("a", 220)
    s.recover("bde", "0ms")
    return s


def catch_up() -> Schedule:
    """A follower lacks more entries than a leader can step over with one heartbeat each, or may keep after a snapshot."""
    setup = "A follower misses 120 writes, and is then needed for a majority. Later it restarts and leads, and old messages arrive."
    s = Terms(3, "A follower is far behind", setup, restarts=1, copies=True)
    s.synchronize("abc")
    s.record("b", "a", 9500)
    s.withhold("a", "c", 2500, loss=1)
    keys = [s.new_key() for _ in range(8)]
    for value in range(120):
        s.call("b" if value < len(keys) else "a", value, 20 * (value + 1), keys[value % len(keys)], takes=150)
    s.spend("a", 2500)
    s.recover("bc", "0ms")
    s.restart("c")
    s.synchronize("cab")
    s.release(s.all, 300, odds=1)
    s.now += 600
    s.read_keys("c", keys, 15)
    s.now += 1000
    return s


def recoveries(size: int) -> Schedule:
    """Short trials, each followed by the worst conditions in which the cluster must be available."""
    setup = "In each trial, leaders change while messages are lost or held. Then a bare majority has delays of 29.5 ms for 6 s."
    s = Terms(size, "A bare majority recovers on a slow network", setup, restarts=0.05)
    for _ in range(3):
        # Longer trials could fail a leader that follows Figure 2, and so needs a round trip for each entry that a follower lacks.
        s.trial(terms=2)
        s.recover(s.group("", s.majority), "26500us")
    return s


def scenarios() -> dict[str, Schedule]:
    """Returns the scenarios by name."""
    return {
        "terms-of-three": random_trials(3, 7, "Three nodes keep changing their leader"),
        "copies-of-three": random_trials(3, 7, "Three nodes receive copies of old messages", copies=True),
        "terms-of-five": random_trials(5, 5, "Five nodes keep changing their leader"),
        "copies-of-five": random_trials(5, 5, "Five nodes receive copies of old messages", copies=True),
        "restarts-of-three": random_trials(3, 6, "Three nodes restart as their leader changes", restarts=0.4),
        "slow-elections": random_trials(3, 4, "Elections may be slow", copies=True, pre_vote=True),
        "rivals": rivals(),
        "catch-up": catch_up(),
        "second-term": second_term(),
        "recoveries-of-three": recoveries(3),
        "recoveries-of-five": recoveries(5),
    }
