"""The child process of `pytest --lab-simulate`, which runs on the simulated host and saves the results of one test."""

from __future__ import annotations

import gc
import hashlib
import json
import warnings
from pathlib import Path

import pytest

RESULTS_FILE = "results.json"
"""The file for the test's reports and warnings, and for the path of the host's disk inside the simulation."""

SUMMARY_FILE = "summary.jsonl"
"""The history file for `anachron cluster`, in which the entire test is one operation."""

TEMP_DIRECTORY = "tmp"
"""The directory in which pytest creates each `tmp_path`."""


class ResultWriter:
    """A pytest plugin that writes the results to the host's disk."""

    def __init__(self, config: pytest.Config, disk: Path) -> None:
        self._config, self._disk = config, disk
        self._reports: list[pytest.TestReport] = []
        self._warnings: list[tuple[str, str, str, int]] = []

    def pytest_runtest_logstart(self) -> None:
        """Collects garbage, so that the timing of later collections does not depend on cached bytecode."""
        gc.collect()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Records the result of the setup, the call or the teardown."""
        self._reports.append(report)

    def pytest_warning_recorded(self, warning_message: warnings.WarningMessage, when: str) -> None:
        """Records a warning from the test. The parent has already seen those from collection."""
        if when == "runtest":
            warning = warning_message
            self._warnings.append(
                (warning.category.__name__, str(warning.message), warning.filename, warning.lineno)
            )

    def pytest_sessionfinish(self) -> None:
        """Writes `RESULTS_FILE` and `SUMMARY_FILE`, unless the test did not run to completion."""
        if not any(report.when == "teardown" for report in self._reports):
            return
        reports = [
            self._config.hook.pytest_report_to_serializable(config=self._config, report=report)
            for report in self._reports
        ]
        results = {"disk": str(self._disk), "reports": reports, "warnings": self._warnings}
        (self._disk / RESULTS_FILE).write_text(json.dumps(results, default=str), encoding="utf-8")
        (self._disk / SUMMARY_FILE).write_text(json.dumps(self._summarize()) + "\n", encoding="utf-8")

    def _summarize(self) -> dict[str, object]:
        """Returns one `write` operation that represents the entire test.

        Its value is a hash of the test's histories, so that the run's fingerprint covers them. The write fails if
        the test does. `anachron cluster` then repeats the run to confirm that it is deterministic.
        """
        digest = hashlib.sha256()
        for history in sorted((self._disk / TEMP_DIRECTORY).glob("*/history.jsonl")):
            digest.update(history.read_bytes())
        outcome = "fail" if any(report.failed for report in self._reports) else "ok"
        return {
            "client": 0,
            "f": "write",
            "arg": digest.hexdigest(),
            "call": 2,
            "return": 3,
            "outcome": outcome,
        }
