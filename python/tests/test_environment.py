"""A library call publishes nothing to a CI service, and its text has no colour."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import anachron as an

SCENARIO = "lost-acked-write-on-failover"
STALE_READ: list[dict[str, object]] = [
    {"client": "A", "f": "write", "arg": 1, "call": 1, "return": 2},
    {"client": "B", "f": "read", "ret": None, "call": 3, "return": 4},
]


@pytest.fixture
def step_summary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Sets the variables of GitHub Actions, and returns the path of the step summary."""
    file = tmp_path / "summary.md"
    monkeypatch.setenv("GITHUB_ACTIONS", "true")
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(file))
    return file


def test_the_command_publishes(step_summary: Path, tmp_path: Path) -> None:
    command = [os.environ["ANACHRON_PROGRAM"], "sweep", SCENARIO, "--seeds=0..2", "--junit=results.xml"]
    assert "::error" in subprocess.run(command, cwd=tmp_path, capture_output=True, text=True).stderr
    assert step_summary.read_text(encoding="utf-8")


def test_library_calls_publish_nothing(step_summary: Path, tmp_path: Path) -> None:
    junit = ["--junit", str(tmp_path / "results.xml")]
    model = an.Model(None, lambda state, op: (op.arg, None) if op.f == "write" else (state, state))
    with ThreadPoolExecutor(2) as executor:
        results = [
            an.check(STALE_READ, options=junit),
            an.check(STALE_READ, model=model, options=junit),
            an.run(SCENARIO),
            an.sweep(SCENARIO, seeds=2, options=junit),
            an.sweep(SCENARIO, seeds=2, executor=executor),
        ]
    for result in results:
        assert not result
        assert "::error" not in str(result)
    with pytest.raises(an.InputError) as error:
        an.check([{"f": "write"}], options=junit)
    assert "::error" not in str(error.value)
    assert not step_summary.exists()


def test_only_a_notebook_gets_colour(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CLICOLOR_FORCE", "1")
    with pytest.raises(an.InputError, match="--nodes") as error:
        an.sweep(strategy="raft", options=["--nodes=x"])
    assert "\x1b" not in str(error.value)
    run = an.run(SCENARIO)
    assert "\x1b" not in str(run)
    assert "color:" in run._repr_html_()
