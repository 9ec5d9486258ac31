"""A laboratory for a real store: its servers, its clients, what goes wrong, and the verdict."""

from __future__ import annotations

import os
import shlex
import shutil
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Sequence
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING

from .. import _frames, _program
from .._check import Verdict, check, initial_option
from .._errors import AnachronError
from .._outcomes import Classifier, ExceptionTypes
from .._recorder import Journal, Recorder
from .._run import OPERATION
from .clients import Crowd, Make, operations_of
from .faults import Plan, Times, draw, in_seconds
from .injector import Duration, Injector
from .judge import Judge
from .servers import Keeper, Node
from .workload import Workload

if TYPE_CHECKING:
    import pandas as pd

KEYS = ("x", "y", "z")
ERRORS_MAX = 5
"""How many kinds of errors a message lists."""
ERRORS_SHARE_MAX = 0.9
"""With more errors than that, a verdict says nothing of the store."""


class NotLinearizable(AssertionError):
    """What clients saw fits no order, or nothing is certain. The message has the proof, and names the files."""


class Lab(Injector):
    """Servers on this machine, clients that ask them, faults, and the judge.

    with an.Lab() as lab:
        server = lab.node("redis")
        server.start("redis-server", "--port", server.listen, "--dir", server.folder, "--save", "")
        lab.every("3s", lab.pause(server))
        lab.clients(6, Store, seconds=20)     # Store: a class with the methods read and write
        lab.check()

    At its end no server is left, whatever happened. The folder stays: it has the history, the page and the servers' logs.
    """

    def __init__(
        self, folder: str | os.PathLike[str] | None = None, *, seed: int = 0, namespaces: bool = False
    ) -> None:
        """`namespaces` gives each server a network of its own, where the test runs as root on Linux."""
        self.folder = Path(folder or tempfile.mkdtemp(prefix="anachron-lab-")).resolve()
        """Where everything is kept."""
        self.folder.mkdir(parents=True, exist_ok=True)
        self.seed = seed
        """Draws the faults, and what clients ask."""
        self.history = self.folder / "history.jsonl"
        """Grows while clients work; `anachron check` reads it at any time."""
        journal = Journal(self.history)
        self.recorder = Recorder(file=journal)
        """For operations of your own: `with lab.recorder.operation("write", key="x", arg=1): …`"""
        super().__init__(Keeper(namespaces=namespaces), Times(journal))
        self._errors: Counter[str] = Counter()
        self._model: str | None = None
        self._initial: object = None
        # Shared by all workloads: they append to one history, in which each value must be written once.
        self._values = count(1)

    def __enter__(self) -> Lab:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def end(self) -> None:
        """Kills every server that is left."""
        self._keeper.end()

    def node(self, name: str, *, user: str | None = None) -> Node:
        """A server, which is yet to be started. It has a folder and ports of its own; the same name gives the same one.

        `user` is whom it runs as if the test runs as root, which some servers refuse.
        """
        if name not in self._nodes:
            folder = self.folder / name
            folder.mkdir(mode=0o700, exist_ok=True)
            self._nodes[name] = Node(name, folder, user, self._keeper, self._times)
        return self._nodes[name]

    def nodes(self, *names: str, user: str | None = None) -> list[Node]:
        """Several servers at once."""
        return [self.node(name, user=user) for name in names]

    def clients(
        self,
        number: int,
        make: Make,
        *,
        seconds: Duration = 10,
        rate: float = 500,
        keys: Sequence[str] = KEYS,
        model: str | None = None,
        initial: object = None,
        unknown: ExceptionTypes = (),
        refused: ExceptionTypes = (),
        stop_early: bool | None = None,
    ) -> None:
        """Lets clients work while faults strike, until the time is over or a violation is certain.

        `make` is called with the number of each client, and again after each of its errors. It gives an object with a method
        for each operation: `read(key)`, `write(key, value)`, `cas(key, old, new)`, … They decide what the objects are, unless
        `model` says it. `rate` is how many operations all clients together begin in a second. `initial` is what the objects
        hold at the beginning; `an.ANY` if that is not certain.
        """
        __tracebackhide__ = True  # pytest shows the test instead.
        workload = Workload(operations_of(make), list(keys), self.seed, self._values, model)
        self._model, self._initial = workload.model, initial
        crowd = Crowd(workload, self.recorder, make, number, rate, Classifier(unknown, refused))
        if stop_early is None:
            # The first anomaly may be one that the isolation level under test allows.
            stop_early = workload.model != "transactions"
        plan = Plan(draw(self.seed, self._repeated, self._once, in_seconds(seconds)))
        options = ["--model", str(workload.model), *initial_option(initial)]
        judge = Judge(self.history, options) if stop_early else None
        violated = judge.violated if judge else threading.Event()
        until = time.monotonic() + in_seconds(seconds)
        try:
            with plan:
                crowd.start()
                while time.monotonic() < until and not violated.is_set() and crowd.wait(0.1):
                    pass
            crowd.finish(last_reads=not violated.is_set())
        finally:
            crowd.finish(last_reads=False)
            if judge:
                judge.end()
        self._errors += crowd.errors
        if crowd.mistake is not None:
            raise crowd.mistake
        if plan.errors:
            raise plan.errors[0]

    def verdict(
        self, *, model: str | None = None, initial: object = None, options: Sequence[str] = ()
    ) -> Verdict:
        """Judges all that clients saw, whatever comes out. Without `model` and `initial`, those of `clients` count."""
        if len(self.recorder) == 0:
            raise AnachronError("no client has asked anything yet: `lab.clients(…)` comes before the verdict")
        initial = self._initial if initial is None else initial
        return check(self.history, model=model or self._model, initial=initial, options=options)

    def check(
        self, *, model: str | None = None, initial: object = None, options: Sequence[str] = ()
    ) -> Verdict:
        """Judges all that clients saw, and raises `NotLinearizable` with the proof unless one order explains it."""
        __tracebackhide__ = True
        verdict = self.verdict(model=model, initial=initial, options=options)
        asked = len(self.recorder)
        expectation = verdict._expectation
        passed = bool(verdict) if expectation is None else verdict._exit_code == 0
        if passed and self._errors.total() > asked * ERRORS_SHARE_MAX:
            answered = asked - self._errors.total()
            raise NotLinearizable(
                f"only {answered} of {asked} operations were answered\n{self._told_of_errors()}"
            )
        if passed:
            return verdict
        page = self.folder / "page.html"
        verdict.report(page)
        program = "anachron" if shutil.which("anachron") else _program.find()
        again = shlex.join([program, *verdict.arguments, str(self.history)])
        struck = "" if self._times.bands else "No fault had struck yet.\n"
        headline = verdict.headline if expectation is None else f"`--expect {expectation}` was not met"
        raise NotLinearizable(
            f"{headline}\n\n{verdict.text}\n{self._told_of_errors()}{struck}"
            f"history  {self.history}\npage     {page}\nagain    {again}\n"
            f"A real store can't be replayed: seed {self.seed} gives the same faults and questions, at other moments."
        )

    def _told_of_errors(self) -> str:
        if not self._errors:
            return ""
        lines = "".join(f"  {times} × {said}\n" for said, times in self._errors.most_common(ERRORS_MAX))
        return f"{self._errors.total()} operations ended with an error:\n{lines}"

    @property
    def operations(self) -> pd.DataFrame:
        """What the clients saw: a row for each operation, with the `node` that answered, if clients tell it."""
        lines = [
            {"outcome": "unknown" if line["return"] is None else "ok", **line}
            for line in self.recorder._lines()
        ]
        return _frames.table(lines, [*OPERATION, "node"], whole=["call", "return"])

    @property
    def faults(self) -> pd.DataFrame:
        """What went wrong when: `fault`, `node`, and the times `began` and `ended` in nanoseconds, on the clock of the history."""
        return _frames.table(self._times.bands, ["fault", "node", "began", "ended"], whole=["began", "ended"])

    def __repr__(self) -> str:
        return f"<Lab with {len(self._nodes)} servers in {self.folder}>"
