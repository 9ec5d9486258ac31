"""Runs, verdicts and errors."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

import anachron as an

SCENARIO = "lost-acked-write-on-failover"
HISTORY = [
    {"client": "A", "f": "write", "arg": 2**60 + 1, "call": 1, "return": 2},
    {"client": "B", "f": "read", "ret": 2**60, "call": 3, "return": 4},
]


def test_run_has_a_verdict_operations_and_events(tmp_path: Path) -> None:
    run = an.run(SCENARIO, seed=1)
    assert (run.verdict, run.anomaly) == ("not-linearizable", "stale-read")
    assert run.operations["arg"].tolist()[:3] == [5, 10, None]
    assert run.operations["call"].dtype == "Int64"
    assert run.events["at_ns"].is_monotonic_increasing
    assert "crashed" in set(run.events["what"])
    assert run.replay.startswith("anachron run lost-acked-write-on-failover --variant asynchronous --seed 1")
    run.report(tmp_path / "report.html")
    assert "<html" in (tmp_path / "report.html").read_text(encoding="utf-8")


def test_run_renders_as_text_and_html() -> None:
    run = an.run(SCENARIO)
    assert "NOT LINEARIZABLE" in str(run)
    assert "\x1b" not in run._repr_html_()
    assert "read X=5 after the write of X=10 had completed" in run._repr_html_()
    assert repr(run) == f"<Run {SCENARIO} asynchronous seed 1: stale-read>"


def test_scenario_fields_can_be_overridden() -> None:
    overridden = an.run(SCENARIO, variant="raft", set={"cluster.network.latency": "2ms"})
    assert overridden.facts["fingerprint"] != an.run(SCENARIO, variant="raft").facts["fingerprint"]


def test_invalid_input_raises() -> None:
    with pytest.raises(an.InputError, match="nonsense"):
        an.run("nonsense")
    with pytest.raises(an.InputError, match=r"(?s)(?=.*operation 1).*`ret`"):
        an.check([HISTORY[0], {"client": 1, "f": "read", "call": 3, "return": 4}])
    with pytest.raises(an.InputError, match="operation 0: expected a dict such as"):
        an.check(["a column"])  # type: ignore[list-item]
    with pytest.raises(an.InputError, match="missing.jsonl"):
        an.check("missing.jsonl")


def test_verdict_is_truthy_only_if_linearizable() -> None:
    verdict = an.check(HISTORY, model="register")
    assert not verdict
    assert verdict.anomaly == "phantom"
    assert verdict.counterexample["ret"].tolist() == [2**60]
    assert an.check(HISTORY[:1])
    assert an.check([HISTORY[1]], initial=2**60)
    assert an.check([HISTORY[1]], initial=an.ANY)
    assert not an.check([HISTORY[0] | {"return": None}])  # No operation succeeded.
    assert str(2**60) in str(verdict).replace(",", "")


@pytest.mark.skipif(os.name == "nt", reason="requires Unix signals")
def test_ctrl_c_stops_the_executable(tmp_path: Path) -> None:
    # Background shell jobs ignore SIGINT.
    code = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
    code += f"import anachron as an; an.sweep({SCENARIO!r}, seeds=10**9, directory={str(tmp_path)!r})"
    python = subprocess.Popen([sys.executable, "-c", code], stderr=subprocess.PIPE, text=True)
    file = tmp_path / "all.jsonl"
    for _ in range(600):
        if file.exists() and b"checkpoint" in file.read_bytes():
            break
        time.sleep(0.05)
    os.kill(python.pid, signal.SIGINT)
    _, stderr = python.communicate(timeout=60)
    assert "KeyboardInterrupt" in stderr
    # The executable wrote a final record and has stopped.
    last = file.read_bytes().splitlines()[-1]
    assert last.startswith(b'{"v":1,"kind":"end","complete":false')
    time.sleep(0.2)
    assert file.read_bytes().splitlines()[-1] == last
