"""The parent process of `pytest --lab-simulate`, which starts the simulator and reports the results.

Each test that uses `lab` runs in a child pytest, which is the client of a cluster with no servers. The lab, its
proxies and its servers therefore share one simulated host, and run the same code as in real time.

The child receives the pytest configuration, the options that `conftest.py` files define, and those for loading
tests or showing failures, such as `-p`, `-o`, `-W` and `--tb`. Others, such as `--pdb`, `-s` and coverage
measurement, do not apply to it. With `--junitxml`, each test's `lab_fingerprint` property is a hash of the
simulated run and its histories.

- Files: Write only to `tmp_path` and the nodes' directories. Writing elsewhere causes a warning, and can make runs
  nondeterministic.
- Processes: Servers run as an unprivileged user, and `user=` is ignored. Faults also affect processes that
  daemonize. `/proc` is almost empty, so psutil does not work.
- Fixtures: Module and session fixtures are set up again for each test. A test must declare `lab` as an argument;
  calling `request.getfixturevalue("lab")` is an error.
- Environment: Environment variables are cleared, except for search paths such as `PATH` and `PYTHONPATH`. Pass
  settings as pytest options.
"""

from __future__ import annotations

import builtins
import json
import os
import re
import shlex
import shutil
import sys
import time
import warnings
from pathlib import Path
from typing import Any, Literal

import pytest

from .. import _executable
from .._errors import AnachronError
from .pytest_child import RESULTS_FILE, SUMMARY_FILE, TEMP_DIRECTORY
from .pytest_options import forwarded_options

TIME_LIMIT = 3600
"""The seconds of virtual time after which a test is considered stuck."""

FIRST_LINE = json.dumps({"client": 0, "f": "write", "arg": "", "call": 0, "return": 1, "outcome": "fail"})
"""A failed write that the child prints first. It marks the client as started, and keeps the history valid if the
test never ends."""

INITIAL_ENVIRONMENT = dict(os.environ)
"""The environment variables at the time the plugin was loaded, with which the simulator is started. Another
test's `conftest.py` may later change a search path. That would alter the run, and the replay command would not
reproduce it."""

INHERITED_VARIABLES = ("PYTEST_PLUGINS", "PYTEST_DISABLE_PLUGIN_AUTOLOAD")


class SimulatedRunner:
    """A pytest plugin that replaces the setup, call and teardown of each test that uses `lab`."""

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
        """Simulates a test and reports its results. Returns `None` if the test does not use `lab`."""
        if "lab" not in getattr(item, "fixturenames", ()):
            return None
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        reports = Simulation(item).run()
        # Earlier tests may have left module or session fixtures that the next test does not share.
        teardown = pytest.CallInfo.from_call(
            lambda: item.session._setupstate.teardown_exact(nextitem), "teardown", reraise=KeyboardInterrupt
        )
        if teardown.excinfo is not None:
            reports = [report for report in reports if report.when != "teardown" or report.failed]
            reports.append(pytest.TestReport.from_item_and_call(item, teardown))
        for report in reports:
            item.ihook.pytest_runtest_logreport(report=report)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True


class Simulation:
    """One simulated run of a test, with a directory for its cluster file, its log and the host's disk."""

    def __init__(self, item: pytest.Item) -> None:
        self._item, self._config = item, item.config
        self._seed: int = item.config.getoption("--lab-seed")
        self._options = forwarded_options(item.config)
        factory: pytest.TempPathFactory = item.config._tmp_path_factory  # type: ignore[attr-defined]
        self._directory = factory.mktemp(re.sub(r"\W", "_", item.name)[:30])
        self._disk = self._directory / "data" / "client"
        self._log = self._directory / "simulation.log"
        _, separator, name = item.nodeid.partition("::")
        self._target = f"{os.path.relpath(item.path, item.config.invocation_params.dir)}{separator}{name}"

    def run(self) -> list[pytest.TestReport]:
        """Runs the test, and returns the reports of its phases."""
        start, record = time.time(), {}
        try:
            record = self._simulate()
            reports = self._load_results()
        except (AnachronError, OSError) as error:
            reports = [self._report("call", f"cannot simulate the test: {error}"), self._report("teardown")]
        for report in reports:
            report.start, report.stop, report.duration = start, time.time(), 0
            if record:
                report.user_properties.append(("lab_fingerprint", record["fingerprint"]))
            if report.failed:
                _add_section(report, self._describe(record))
        # The child's durations were in virtual time. Attribute all real time to the last phase before teardown.
        reports[-2].duration = time.time() - start
        return reports

    def _simulate(self) -> dict[str, Any]:
        """Runs `anachron cluster`, and returns its `cluster` record."""
        file = self._directory / "cluster.toml"
        file.write_text(self._cluster_file(), encoding="utf-8")
        arguments = ["cluster", str(file), f"--seed={self._seed}", f"--data={self._disk.parent}"]
        output = _executable.call(
            [*arguments, f"--log={self._log}", "--output=jsonl"],
            environment=INITIAL_ENVIRONMENT,
            # A failure that does not repeat is still the test's result, and `_describe` adds a warning.
            result_codes=(*_executable.RESULT_CODES, _executable.DIVERGED),
        )
        record = next(record for record in output.records() if record["kind"] == "cluster")
        if record["failure"] is not None and output.code != _executable.DIVERGED:
            if not (self._disk / RESULTS_FILE).exists():
                raise AnachronError(f"it did not finish within {TIME_LIMIT} s of virtual time")
            raise AnachronError(record["failure"])
        # Files outside the host's disk carry state from one run to the next.
        if paths := ", ".join(f"`{path}`" for path in record.get("outside_writes", [])[:5]):
            message = (
                f"programs tried to change files outside their hosts' disks: {paths}\n"
                "hint: keep them in `tmp_path`, or the seed may not replay the run"
            )
            self._warn(message, UserWarning, str(self._item.path), (self._item.location[1] or 0) + 1)
        return record

    def _cluster_file(self) -> str:
        """Returns the cluster file. It must not mention this run's directory, whose name could change the run."""
        command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *self._options]
        command += ["-o", "addopts=", f"--rootdir={self._config.rootpath}", f"--lab-seed={self._seed}"]
        command += [f"--config-file={self._config.inipath}"] if self._config.inipath else []
        script = (
            f'echo {shlex.quote(FIRST_LINE)}; cd "$CLUSTER_DIR"\n'
            f'{shlex.join(command)} --basetemp="$DATA/{TEMP_DIRECTORY}" --lab-results="$DATA" '
            f"{shlex.quote(self._target)} >&2\n"
            f'cat "$DATA/{SUMMARY_FILE}" 2>/dev/null'
        )
        executable = _executable.find()
        variables = {name: os.environ[name] for name in INHERITED_VARIABLES if name in os.environ}
        variables["ANACHRON_PROGRAM"] = str(Path(shutil.which(executable) or executable).absolute())
        return "\n".join(
            [
                f"directory = {_toml_string(str(self._config.invocation_params.dir))}",
                f'duration = "{TIME_LIMIT}s"',
                "[env]",
                *(f"{name} = {_toml_string(value)}" for name, value in variables.items()),
                "[clients]",
                f"run = {_toml_string(script)}\n",
            ]
        )

    def _load_results(self) -> list[pytest.TestReport]:
        """Returns the child's reports with simulated paths replaced by real ones, and reissues its warnings."""
        text = (self._disk / RESULTS_FILE).read_text(encoding="utf-8")
        results = json.loads(text.replace(json.loads(text)["disk"], json.dumps(str(self._disk))[1:-1]))
        for category, message, file, line in results["warnings"]:
            self._warn(message, getattr(builtins, category, UserWarning), file, line)
        reports = []
        for data in results["reports"]:
            report = self._config.hook.pytest_report_from_serializable(config=self._config, data=data)
            # JSON has turned tuples into lists.
            if isinstance(report.longrepr, list):
                report.longrepr = tuple(report.longrepr)
            report.user_properties = [tuple(pair) for pair in report.user_properties]
            report.nodeid, report.location = self._item.nodeid, self._item.location
            reports.append(report)
        return reports

    def _warn(self, message: str, category: type[Warning], file: str, line: int) -> None:
        """Adds a warning to pytest's summary, bypassing the filters that the child has already applied."""
        warning = warnings.WarningMessage(category(message), category, file, line)
        self._item.ihook.pytest_warning_recorded.call_historic(
            kwargs={
                "warning_message": warning,
                "when": "runtest",
                "nodeid": self._item.nodeid,
                "location": None,
            }
        )

    def _report(self, when: Literal["call", "teardown"], error: str | None = None) -> pytest.TestReport:
        item = self._item
        return pytest.TestReport(item.nodeid, item.location, {}, "failed" if error else "passed", error, when)

    def _describe(self, record: dict[str, Any]) -> str:
        """Returns the details for a failure report: the directory, the fingerprint and the replay command."""
        options = ["--lab-simulate", f"--lab-seed={self._seed}", *self._options]
        lines = [f"files        {self._directory}"]
        if record.get("unsupported"):
            lines.append(f"unsupported  {', '.join(record['unsupported'])}")
        if record:
            lines.append(f"fingerprint  {record['fingerprint']}")
        lines.append(f"replay       {shlex.join(['pytest', self._target, *options])}")
        if record.get("deterministic") is False:
            lines.append("warning: two runs of this seed differed, so the replay may not fail")
            lines.append("hint: look for state that the test or a server keeps outside `tmp_path`")
        return "\n".join(lines)


def _add_section(report: pytest.TestReport, text: str) -> None:
    if add_section := getattr(report.longrepr, "addsection", None):
        add_section("Simulation", text)
    else:
        report.longrepr = f"{report.longrepr}\n\n{text}"


def _toml_string(text: str) -> str:
    # TOML has JSON's escapes, except for surrogate pairs.
    return json.dumps(text, ensure_ascii=False)
