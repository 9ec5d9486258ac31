"""The `Lab` class, which combines servers, workloads, faults and the checker."""

from __future__ import annotations

import itertools
import os
import shlex
import shutil
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING

from .. import _executable, _frames
from .._check import Verdict, check, initial_option
from .._errors import AnachronError
from .._outcomes import Classifier, ExceptionTypes
from .._recorder import Journal, Recorder
from .._run import OPERATION_COLUMNS
from .clients import ClientPool, list_errors
from .connection import ClientFactory, inspect_client
from .faults import FaultLog, PlanRunner, generate_plan, to_seconds
from .injector import Duration, Injector
from .process_groups import is_simulated
from .servers import Node, SupervisorHandle
from .streaming_checker import StreamingChecker
from .workload import DEFAULT_KEYS, DERIVED_MODELS, Workload

if TYPE_CHECKING:
    import pandas as pd

MAX_ERROR_RATE = 0.9
"""A test fails if more than this fraction of its operations raise, since a pass would mean little."""


class NotLinearizable(AssertionError):
    """Raised when `Lab.check` does not pass. The message explains why."""


class Lab(Injector):
    """Tests a real database on this machine under injected faults.

    For example:

        with an.Lab() as lab:
            server = lab.node("redis")
            server.start("redis-server", "--bind", "127.0.0.1", "--port", server.listen, "--save", "")
            lab.every("3s", lab.pause(server))
            lab.clients(6, Client, seconds=20)  # Client has `read` and `write` methods.
            lab.check()

    All servers are killed on exit. The directory is kept, with the history, the server logs and, if `check`
    rejected the history, an HTML report.
    """

    def __init__(
        self, directory: str | os.PathLike[str] | None = None, *, seed: int = 0, namespaces: bool = False
    ) -> None:
        """Creates a lab. With `namespaces`, each server runs in its own network namespace (Linux, as root)."""
        self.directory = Path(directory or tempfile.mkdtemp(prefix="anachron-lab-")).resolve()
        """The directory for the history, the report and each server's data and log."""
        self.directory.mkdir(parents=True, exist_ok=True)
        self.seed = seed
        """The random seed for faults and workloads."""
        self.history = self.directory / "history.jsonl"
        """The history file. `anachron check` can read it while a workload is running."""
        journal = self._journal = Journal(self.history)
        self.recorder = Recorder(file=journal)
        """Records custom operations: `with lab.recorder.operation("write", key="x", arg=1): ...`"""
        super().__init__(SupervisorHandle(namespaces=namespaces), FaultLog(journal))
        self._errors: Counter[str] = Counter()
        self._unanswered = 0
        self._unrecovered: str | None = None
        """What was still missing when a final phase gave up, if one did."""
        self._model: str | None = None
        self._initial: object = None
        self._options: list[str] = []
        # Shared by all workloads: they append to one history, in which each value must be written once.
        self._values = itertools.count(1)

    def __enter__(self) -> Lab:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Kills all remaining servers."""
        self._supervisor.close()

    def node(self, name: str, *, user: str | None = None) -> Node:
        """Returns the node called `name`, creating it if necessary. Does not start the server.

        If the test runs as root, the server runs as `user`. Some databases refuse to run as root.
        """
        if name not in self._nodes:
            directory = self.directory / name
            directory.mkdir(mode=0o700, exist_ok=True)
            self._nodes[name] = Node(name, directory, user, self._supervisor, self._fault_log)
        return self._nodes[name]

    def nodes(self, *names: str, user: str | None = None) -> list[Node]:
        """Returns one node for each name."""
        return [self.node(name, user=user) for name in names]

    def clients(
        self,
        count: int,
        factory: ClientFactory,
        *,
        seconds: Duration = 10,
        rate: float = 500,
        keys: Sequence[str] | int | None = DEFAULT_KEYS,
        model: str | None = None,
        initial: object = None,
        unknown: ExceptionTypes = (),
        failed: ExceptionTypes = (),
        stop_early: bool | None = None,
    ) -> None:
        """Runs `count` concurrent clients for `seconds` while injecting the scheduled faults.

        `factory` is called with each client's index, and again after each error. It returns an object with one
        method per operation, such as `read(key)`, `write(key, value)` and `cas(key, old, new)`. The model is
        inferred from these methods unless `model` is given. To find them, one extra client with index 0 is
        created and closed first. The factory and the methods may be `async`.

        `rate` is the total number of operations per second. `keys` is a list of names, their number, or `None` to
        let the seed choose the number. `initial` is the initial value of each key, or
        `an.ANY` if it is unknown. `unknown` and `failed` classify additional exception types, as in
        `Recorder`. The client's class can also declare them in attributes with those names.

        With `stop_early`, the workload ends at the first linearizability violation. This is the default for
        all models except transactions. Banks and watches are checked only at the end.
        """
        __tracebackhide__ = True  # Hide this frame in pytest's tracebacks.
        # An `async` client needs a thread without a running event loop, and a notebook's main thread has one.
        with ThreadPoolExecutor(1) as thread:
            traits = thread.submit(inspect_client, factory, Classifier(unknown, failed)).result()
        workload = Workload(traits.operations, keys, self.seed, self._values, model)
        self._model, self._initial = None if workload.model in DERIVED_MODELS else workload.model, initial
        if workload.model == "bank":
            self._journal.is_jepsen = True
            self._options = ["--negative-balances"] if traits.negative_balances else []
        pool = ClientPool(
            workload, self.recorder, factory, count, rate, traits.classifier, jitter=is_simulated()
        )
        if workload.model in DERIVED_MODELS:
            stop_early = False
        elif stop_early is None:
            # With transactions, the first anomaly may be one that the isolation level under test allows.
            stop_early = workload.model != "transactions"
        runner = PlanRunner(generate_plan(self.seed, self._periodic, self._one_shot, to_seconds(seconds)))
        options = ["--model", str(workload.model), *initial_option(initial)]
        checker = StreamingChecker(self.history, options) if stop_early else None
        violated = checker.violated if checker else threading.Event()
        deadline = time.monotonic() + to_seconds(seconds)
        try:
            with runner:
                pool.start()
                while time.monotonic() < deadline and not violated.is_set() and pool.wait(0.1):
                    pass
            pool.finish(final_reads=not violated.is_set())
        finally:
            pool.finish(final_reads=False)
            if checker:
                checker.close()
        self._errors += pool.errors
        self._unanswered += pool.unanswered
        if pool.fatal_error is not None:
            raise pool.fatal_error
        if runner.errors:
            raise runner.errors[0]
        if pool.final_phase.pending and not violated.is_set():
            self._unrecovered = min(pool.final_phase.pending.values())

    def verdict(
        self, *, model: str | None = None, initial: object = None, options: Sequence[str] = ()
    ) -> Verdict:
        """Checks the history and returns the verdict. `model` and `initial` default to those of the last workload."""
        if len(self.recorder) == 0:
            raise AnachronError("no operations have been recorded\nhint: call `lab.clients(...)` first")
        initial = self._initial if initial is None else initial
        return check(
            self.history, model=model or self._model, initial=initial, options=[*self._options, *options]
        )

    def check(
        self, *, model: str | None = None, initial: object = None, options: Sequence[str] = ()
    ) -> Verdict:
        """Raises `NotLinearizable` unless the history is linearizable and the database recovered after every workload.

        It also raises if more than 90% of the operations raised an exception.

        To require an isolation level instead, pass `options=["--expect", "snapshot-isolation"]`.
        """
        __tracebackhide__ = True
        verdict = self.verdict(model=model, initial=initial, options=options)
        total = len(self.recorder)
        expectation = verdict._expectation
        if verdict and self._unanswered > total * MAX_ERROR_RATE:
            responded = total - self._unanswered
            raise NotLinearizable(
                f"only {responded} of {total} operations returned without an error\n{self._error_summary()}"
            )
        if verdict and self._unrecovered is not None:
            raise NotLinearizable(f"{self._error_summary()}history  {self.history}")
        if verdict:
            return verdict
        report = self.directory / "page.html"
        verdict.report(report)
        executable = "anachron" if shutil.which("anachron") else _executable.find()
        recheck = shlex.join([executable, *verdict.arguments, str(self.history)])
        fault_note = "" if self._fault_log.intervals else "No faults had been injected.\n"
        headline = verdict.headline if expectation is None else f"`--expect {expectation}` was not met"
        scope = (
            "the entire run in the simulator"
            if is_simulated()
            else "the fault plan and the workload, but not the database's timing"
        )
        raise NotLinearizable(
            f"{headline}\n\n{verdict.text}\n{self._error_summary()}{fault_note}"
            f"history  {self.history}\nreport   {report}\nrecheck  {recheck}\n"
            f"Seed {self.seed} reproduces {scope}."
        )

    def _error_summary(self) -> str:
        """Returns the lines that describe a failed recovery and the clients' errors."""
        summary = ""
        if self._unrecovered is not None:
            summary += f"the database did not recover after the faults: {self._unrecovered}\n"
        if self._errors:
            summary += f"{self._errors.total()} calls raised an error:\n{list_errors(self._errors)}"
        return summary

    @property
    def operations(self) -> pd.DataFrame:
        """The history, one row per operation, including the `node` that responded if clients report it."""
        records = [
            {"outcome": "unknown" if record["return"] is None else "ok", **record}
            for record in self.recorder._snapshot()
        ]
        return _frames.build_frame(records, [*OPERATION_COLUMNS, "node"], integer_columns=["call", "return"])

    @property
    def faults(self) -> pd.DataFrame:
        """The injected faults: `fault`, `node`, and the times `began` and `ended` in nanoseconds on the history's clock."""
        return _frames.build_frame(
            self._fault_log.intervals, ["fault", "node", "began", "ended"], integer_columns=["began", "ended"]
        )

    def __repr__(self) -> str:
        return f"<Lab with {len(self._nodes)} servers in {self.directory}>"
