"""A scenario under construction. Times are in milliseconds, and the letters a to e stand for the nodes."""

import copy
import itertools
import json
import random
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

Json = dict[str, Any]

CLOCK_OFFSETS = ["3h", "-2h", "0s", "7h", "-5h"]
# The time within which every handout requires a response.
DEADLINE = 1000
# A delay that outlasts the run. Unlike a cut, it affects only the messages that are sent during the fault.
FOREVER = "1h"
# The number of random trials that `explore` considers for each one that it keeps.
CANDIDATES = 20


def ms(time: float) -> str:
    """Formats a time."""
    return f"{round(time, 2):.10g}ms"


@dataclass
class Client:
    """A client, which is probably waiting for a response until `free_at`."""

    is_required: bool
    free_at: float = 0
    operations: list[Json] = field(default_factory=list)


class Schedule:
    """The requests and faults of a scenario, up to the time `now`."""

    def __init__(
        self,
        size: int,
        title: str,
        setup: str,
        latency: object,
        timeout: int = DEADLINE,
        starts: Iterable[float] = (),
    ) -> None:
        self.title, self.setup, self.latency, self.timeout = title, setup, latency, timeout
        # The second generator decides what depends on earlier trials, so that a seed of the first determines a trial.
        self.random, self.noise = random.Random(f"{title} {size}"), random.Random(title)
        self.situations: list[object] = []
        self.all, self.majority = "abcde"[:size], size // 2 + 1
        self.roles = {letter: f"n{number + 1}" for number, letter in enumerate(self.all)}
        self.now: float = 100
        self.keys = [0]
        # With one attempt, a client accepts an error from any node. With more, it ignores those from nodes that it did not ask.
        self.attempts = 1
        self.clients: list[Client] = []
        self.last_client = Client(is_required=False)
        self.faults: list[Json] = []
        # The faults that wait for `release`, each with its earliest time and the nodes that will receive its messages.
        self.held: list[tuple[Json, float, str]] = []
        self.starts = dict(zip(self.all, starts or [1] * size, strict=True))
        for node, start in self.starts.items():
            # A node's monotonic clock has a random value after a restart.
            crash = {"nodes": self.roles[node], "restart": ms(start)}
            self.faults.append({"at": "0ms", "crash": crash, "label": f"{self.roles[node]} has yet to start"})

    def names(self, nodes: str) -> list[str]:
        """Returns the names of these nodes."""
        return sorted({self.roles[node] for node in nodes})

    def others(self, nodes: str) -> str:
        """Returns the remaining nodes."""
        return "".join(node for node in self.all if node not in nodes)

    def chance(self, probability: float) -> bool:
        """Returns true with this probability."""
        return self.random.random() < probability

    def group(self, members: str, size: int) -> str:
        """Adds random nodes to `members` until there are `size`."""
        return members + "".join(self.random.sample(self.others(members), max(0, size - len(members))))

    def new_key(self) -> int:
        """Returns an unused key, which becomes the default."""
        self.keys.append(len(self.keys))
        return self.keys[-1]

    def call(
        self,
        node: str,
        value: object = None,
        delay: float = 0,
        key: int = -1,
        takes: float = 0,
        required: bool = False,
    ) -> None:
        """Schedules a read, a write of `value`, or a compare-and-set if `value` is a pair.

        The client is used again after `takes`, or else after its timeout. A `required` request must succeed in time.
        """
        start = self.now + delay
        free = [
            client for client in self.clients if client.is_required == required and client.free_at < start
        ]
        if not free:
            free = [Client(required)]
            self.clients += free
        # Successive requests often have the same client or the same msg_id, so that neither identifies a request.
        last_id = len(self.last_client.operations)
        client = min(free, key=lambda client: (abs(len(client.operations) + 1 - last_id), client.free_at))
        if any(other is self.last_client for other in free) and self.noise.random() < 0.4:
            client = self.last_client
        self.last_client = client
        client.free_at = start + (DEADLINE if required else takes or self.timeout)
        kind = "read" if value is None else "cas" if isinstance(value, list) else "write"
        operation = {"at": ms(start), "node": self.roles[node], "f": kind, "key": str(self.keys[key])}
        client.operations.append(operation if value is None else {**operation, "arg": value})

    def read_keys(self, node: str, keys: list[int], interval: float) -> None:
        """Lets time pass while one key after another is read."""
        for key in keys:
            self.call(node, key=key, takes=interval - 1)
            self.now += interval

    def fault(self, kind: str, details: object, duration: float | None, delay: float = 0) -> Json:
        """Schedules a fault, which never ends if it has no duration."""
        end = {} if duration is None else {"until": ms(self.now + delay + duration)}
        self.faults.append({"at": ms(self.now + delay), **end, kind: details})
        return self.faults[-1]

    def links(
        self,
        kind: str,
        sources: str,
        targets: str,
        duration: float | None,
        delay: float = 0,
        **fields: object,
    ) -> Json:
        """Schedules a fault of the links from `sources` to `targets`, if there are any."""
        links = {"from": self.names(sources), "to": self.names(targets), **fields}
        return self.fault(kind, links, duration, delay) if sources and targets else {}

    def connect(self, group: str, duration: float) -> None:
        """Lets time pass, in which only the nodes of `group` can communicate."""
        if self.others(group):
            self.fault("partition", [self.names(group), *map(self.names, self.others(group))], duration)
        self.now += duration

    def withhold(
        self, sources: str, targets: str, duration: float, delay: float = 0, loss: float = 0.5
    ) -> None:
        """Loses the messages that are sent in a period with probability `loss`, and otherwise holds them."""
        fault = self.links("slow-link", sources, targets, duration, delay, extra=FOREVER)
        if fault and not self.chance(loss):
            self.held.append((fault, self.now + delay, targets))

    def record(self, sources: str, targets: str, at_least: float = 0) -> None:
        """Holds a copy of every message from now on."""
        fault = self.links("delayed-duplicates", sources, targets, 1, duplicate=1)
        self.held += [(fault, self.now + at_least, targets)] if fault else []

    def release(self, waiting: str, delay: float = 0.5, odds: float = 0.4) -> None:
        """Delivers some of the held messages, above all to a node that is `waiting` for responses to newer ones."""
        for entry in list(self.held):
            fault, start, targets = entry
            if start < self.now and self.noise.random() < (odds if set(waiting) & set(targets) else 0.05):
                self.held.remove(entry)
                if "slow-link" in fault:
                    fault["slow-link"]["extra"] = ms(max(1, self.now + delay - start - 2))
                else:
                    fault["until"] = ms(self.now + delay)

    def trial(self) -> None:
        """Adds a random trial, and describes each of its steps in `situations`."""
        raise NotImplementedError

    def explore(self, count: int) -> None:
        """Adds those of many random trials that have the rarest situations, and the rarest pairs of successive ones."""
        candidates: dict[float, set[object]] = {}
        for seed in [self.random.random() for _ in range(count * CANDIDATES)]:
            draft = copy.copy(self)
            draft.keys, draft.clients, draft.faults, draft.held, draft.situations = [0], [], [], [], []
            draft.random.seed(seed)
            draft.trial()
            candidates[seed] = {*draft.situations, *itertools.pairwise(draft.situations)}
        seen = Counter[object]()

        def novelty(seed: float) -> int:
            # A situation counts a quarter as much with each trial that has it, and not at all after four.
            return sum(64 // 4 ** seen[item] for item in candidates[seed])

        for _ in range(count):
            seed = max(candidates, key=novelty)
            seen.update(candidates.pop(seed))
            self.random.seed(seed)
            self.trial()

    def render(self) -> str:
        """Returns the text of the file."""

        def rows(items: Iterable[object]) -> str:
            return (
                "[\n"
                + ",\n".join("    " + json.dumps(item, separators=(",", ":")) for item in items)
                + "\n  ]"
            )

        clients = [
            f'{{"name": "c{number}", "timeout": "{ms(DEADLINE if client.is_required else self.timeout)}", '
            f'"retry": {{"attempts": {self.attempts}}}, "operations": {rows(client.operations)}}}'
            for number, client in enumerate(self.clients, 1)
        ]
        required = [f"c{number}" for number, client in enumerate(self.clients, 1) if client.is_required]
        end = ms(max(self.now, *(client.free_at for client in self.clients if client.is_required)))
        available = [{"clients": required, "from": "0ms", "by": end, "completes": "all"}]
        clocks = {
            name: {"offset": offset}
            for name, offset in zip(self.names(self.all), CLOCK_OFFSETS, strict=False)
        }
        network = {"latency": self.latency, "fifo": False, "clients": {"latency": "0ms"}}
        fields = {
            "title": self.title,
            "setup": self.setup,
            "strategy": "program",
            "simulation": {"program_disk": False},
            "cluster": {"nodes": len(self.all), "network": network, "clocks": clocks},
            "duration": end,
            "recovery": {"heal": False},
            "expect": {"verdict": "linearizable", "available": available},
        }
        lines = [f'  "{name}": {json.dumps(value)}' for name, value in fields.items()]
        lines += [f'  "clients": [{", ".join(clients)}]', f'  "faults": {rows(self.faults)}']
        return "// Written by generate_scenarios.py.\n{\n" + ",\n".join(lines) + "\n}\n"
