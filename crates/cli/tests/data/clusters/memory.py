"""Clients of databases in the client's own memory. `BUG` selects what goes wrong after one second."""

import os
import time
from collections import defaultdict, deque

START = time.monotonic()
registers: dict[str, list[int]] = defaultdict(list)
queues: dict[str, deque[int]] = defaultdict(deque)
locks: set[str] = set()
balances = [10] * 5
happened: set[str] = set()


def has(bug: str) -> bool:
    return os.environ["BUG"] == bug and time.monotonic() > START + 1


def once(bug: str) -> bool:
    if has(bug) and bug not in happened:
        happened.add(bug)
        return True
    return False


class Client:
    def __init__(self, index: int) -> None:
        self.index = index


class Register(Client):
    def read(self, key: str) -> int | None:
        assert not has("assertion"), "too late"
        return registers[key][-1] if registers[key] else None

    def write(self, key: str, value: int) -> None:
        if has("read-only") or (has("replica") and self.index > 0):
            raise ConnectionError("read-only")
        if once("lost"):
            # Undo the latest write, which the next write of that key would hide.
            max(registers.values(), key=lambda values: values[-1:]).pop()
            raise ConnectionError("restarting")
        registers[key].append(value)

    def leader(self) -> str | None:
        return {0: "a", 1: None}.get(int(2 * (time.monotonic() - START)), "b")


class Cached(Register):
    """Never sees the writes of other clients, or with the bug, forgets its own."""

    def read(self, key: str) -> int | None:
        return None if has("forgets") else super().read(f"{key} {self.index}")

    def write(self, key: str, value: int) -> None:
        super().write(f"{key} {self.index}", value)


class Queue(Client):
    def enqueue(self, key: str, value: int) -> None:
        if has("dead"):
            raise ConnectionError
        if not once("lost"):
            queues[key].append(value)

    def dequeue(self, key: str) -> int | None:
        return queues[key].popleft() if queues[key] else None


class Redelivering(Queue):
    """Delivers each message twice, and nothing until long after the workload."""

    def enqueue(self, key: str, value: int) -> None:
        if not once("lost"):
            queues[key] += [value, value]

    def dequeue(self, key: str) -> int | None:
        return super().dequeue(key) if time.monotonic() > START + 8 else None


class Lock(Client):
    def acquire(self, key: str) -> bool:
        if (has("dead") and locks) or (has("blocking") and key in locks):
            raise TimeoutError
        is_free = key not in locks
        locks.add(key)
        return is_free

    def release(self, key: str) -> None:
        if once("interrupted") or (has("blocking") and key == "x") or has("dead"):
            raise ConnectionError
        if not once("stuck"):
            locks.remove(key)


class Bank(Client):
    negative_balances = False

    def transfer(self, source: int, target: int, amount: int) -> bool:
        if has("overdraft"):
            amount += 100
        elif balances[source] < amount:
            return False
        balances[source] -= amount
        balances[target] += 0 if once("lost") else amount
        return True

    def read(self) -> list[int]:
        return balances


class Feed(Register):
    """Numbers the changes of each key."""

    def write(self, key: str, value: int) -> int:  # type: ignore[override]
        registers[key].append(value)
        return len(registers[key])

    def watch(self, key: str, revision: int | None) -> None:
        self.key, self.next = key, revision or len(registers[key]) + 1

    def poll(self) -> list[tuple[int, int]]:
        events = [(value, revision) for revision, value in enumerate(registers[self.key], 1)][self.next - 1 :]
        self.next += len(events)
        return [] if has("silent") else [event for event in events if event[1] % 2 or not has("gap")]
