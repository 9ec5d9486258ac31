"""Faults, and the seeded plan that schedules them during a workload."""

from __future__ import annotations

import contextlib
import logging
import random
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from .._errors import AnachronError

if TYPE_CHECKING:
    from .._recorder import Journal
    from .servers import Node

LOG = logging.getLogger("anachron")


def to_seconds(duration: float | str) -> float:
    """Converts a duration, given in seconds or as a string such as `500ms`, `3s` or `2min`, to seconds."""
    if isinstance(duration, (int, float)):
        return float(duration)
    for unit, factor in (("ms", 0.001), ("min", 60.0), ("s", 1.0)):
        if duration.endswith(unit):
            with contextlib.suppress(ValueError):
                return float(duration.removesuffix(unit)) * factor
    raise AnachronError(f"invalid duration {duration!r}: expected a value such as 500ms, 3s or 2min")


class FaultLog:
    """Records the start and end of each fault in the history, so that timelines can show it."""

    def __init__(self, journal: Journal) -> None:
        self._journal = journal
        self._active: set[str] = set()
        self._lock = threading.Lock()
        self.intervals: list[dict[str, object]] = []
        """One entry per fault, with its name (`fault`), its `node`, and the times `began` and `ended` in nanoseconds."""

    def record_start(self, fault: str, *nodes: Node) -> None:
        """Records the start of a fault, unless it is already active."""
        name = _label(fault, nodes)
        with self._lock:
            if name in self._active:
                return
            self._active.add(name)
            at = self._journal.write("fault", {"name": f"start-{name}"}, "at")
            self.intervals.append(
                {"fault": fault, "node": ", ".join(node.name for node in nodes), "began": at, "ended": None}
            )
        LOG.info("%.3f s: %s started", at / 1e9, name)

    def record_end(self, fault: str, *nodes: Node) -> None:
        """Records the end of a fault, if it is active."""
        name = _label(fault, nodes)
        with self._lock:
            if name not in self._active:
                return
            self._active.remove(name)
            at = self._journal.write("fault", {"name": f"stop-{name}"}, "at")
            for interval in self.intervals:
                if interval["ended"] is None and name == f"{interval['fault']} {interval['node']}".strip():
                    interval["ended"] = at
        LOG.info("%.3f s: %s ended", at / 1e9, name)


def _label(fault: str, nodes: Sequence[Node]) -> str:
    return f"{fault} {', '.join(node.name for node in nodes)}".strip()


@dataclass(frozen=True)
class Fault:
    """A temporary fault that affects one of several nodes."""

    name: str
    nodes: tuple[Node | None, ...]
    """The candidate targets. One is chosen at random for each injection."""
    duration: float
    """The duration in seconds."""
    inject: Callable[[Any], Callable[[], None]] = field(repr=False)
    """Injects the fault at a node and returns a function that ends the fault."""


@dataclass(frozen=True)
class Injection:
    """One scheduled fault."""

    at: float
    fault: Fault
    node: Node | None


@dataclass(frozen=True)
class PeriodicFaults:
    """A set of faults, one of which is chosen at random in each period."""

    period: float
    faults: tuple[Fault, ...]


def generate_plan(
    seed: int, periodic: Sequence[PeriodicFaults], one_shot: Sequence[tuple[float, Fault]], until: float
) -> list[list[Injection]]:
    """Generates a deterministic fault plan. Each one-shot fault and each periodic set gets its own list.

    The lists run concurrently, and the injections within a list run in order.
    """
    plan = []
    for index, (at, fault) in enumerate(one_shot):
        target = random.Random(f"{seed} once {index}").choice(fault.nodes)
        plan.append([Injection(at, fault, target)])
    for index, group in enumerate(periodic):
        rng = random.Random(f"{seed} every {index}")
        injections = []
        at = group.period
        while at < until:
            fault = rng.choice(group.faults)
            injections.append(Injection(at, fault, rng.choice(fault.nodes)))
            at += max(group.period, fault.duration + group.period / 4)
        plan.append(injections)
    return plan


class PlanRunner:
    """Executes a fault plan in background threads. Leaving the `with` block ends all active faults."""

    def __init__(self, plan: Sequence[Sequence[Injection]]) -> None:
        self._stop = threading.Event()
        self._threads = [
            threading.Thread(target=self._inject, args=(injections,), daemon=True) for injections in plan
        ]
        self.errors: list[Exception] = []
        """Exceptions raised while injecting or ending a fault."""

    def __enter__(self) -> PlanRunner:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _inject(self, injections: Sequence[Injection]) -> None:
        start = time.monotonic()
        try:
            for injection in injections:
                if self._stop.wait(max(0, start + injection.at - time.monotonic())):
                    return
                heal = injection.fault.inject(injection.node)
                self._stop.wait(injection.fault.duration)
                heal()
        except Exception as error:
            self.errors.append(error)
