"""The client program of `anachron cluster`, run in real time against in-memory databases."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import anachron as an

STORE = """
import os, sys, threading
values, calls = {}, []

class Store:
    def __init__(self, index):
        pass

    def read(self, key):
        return values.get(key)

    def write(self, key, value):
        values[key] = value
"""

SHORT_TIMEOUT = """
sys.modules["__main__"].AVAILABILITY_TIMEOUT = 0.5
"""


def run(
    directory: Path, code: str = "", name: str = "Client", **settings: str
) -> subprocess.CompletedProcess[str]:
    file = directory / "client.py"
    file.write_text(STORE + code, encoding="utf-8")
    settings = {"SEED": "1", "DURATION": "0.3", "CLIENTS": "1", "RATE": "200"} | settings
    environment = os.environ | {f"ANACHRON_{key}": value for key, value in settings.items()}
    command = [sys.executable, "-m", "anachron._lab.simulated", f"{file}:{name}"]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=100)


def events(process: subprocess.CompletedProcess[str]) -> list[dict[str, Any]]:
    return [json.loads(line) for line in process.stdout.splitlines()]


def test_stdout_has_only_the_history(tmp_path: Path) -> None:
    code = """
print("from Python")
os.write(1, b"from C")
assert not {"asyncio", "subprocess", "anachron._check"} & sys.modules.keys(), "slow imports"
"""
    process = run(tmp_path, code, "Store", CLIENTS="3", KEYS="3")
    assert process.returncode == 0, process.stderr
    assert process.stderr == "from Python\nfrom C"
    history = events(process)
    assert history[0]["model"] == "register"
    times = [event[event["event"]] for event in history]
    assert times == sorted(set(times))
    for client in range(3):
        calls = [event for event in history if event["client"] == client and event["event"] == "call"]
        own = "xyz"[client]
        expected = [("read", "x"), ("read", "y"), ("read", "z"), ("write", own), ("read", own)]
        assert [(call["f"], call["key"]) for call in calls[-5:]] == expected
    (tmp_path / "history.jsonl").write_text(process.stdout, encoding="utf-8")
    assert an.check(tmp_path / "history.jsonl")


def test_seed_determines_the_requests(tmp_path: Path) -> None:
    def requests(seed: str) -> object:
        history = events(run(tmp_path, name="Store", SEED=seed, DURATION="1"))
        return [(event["f"], event["key"], event["arg"]) for event in history if event["event"] == "call"][:5]

    assert requests("1") == requests("1") != requests("2")


def test_waits_for_the_cluster_before_recording(tmp_path: Path) -> None:
    code = """
class Starting(Exception):
    pass

class Client(Store):
    unknown = Starting

    def __init__(self, index):
        calls.append("connect")
        if len(calls) == 1:
            raise Starting

    def read(self, key):
        calls.append("read")
        if calls.count("read") <= 2:
            raise Starting
        return super().read(key)
"""
    process = run(tmp_path, code)
    assert process.returncode == 0, process.stderr
    assert events(process)
    assert not any("outcome" in event for event in events(process))


@pytest.mark.parametrize("failure", ["raise TimeoutError", "threading.Event().wait()"])
@pytest.mark.parametrize(
    ("condition", "problem"), [("True", "did not become available"), ("values", "did not recover")]
)
def test_unavailable_cluster(tmp_path: Path, failure: str, condition: str, problem: str) -> None:
    code = f"""
class Client(Store):
    def read(self, key):
        if {condition}:
            {failure}
"""
    process = run(tmp_path, SHORT_TIMEOUT + code)
    assert process.returncode == 75, process.stderr
    assert problem in process.stderr.splitlines()[-1]
    assert bool(process.stdout) == (condition == "values")


@pytest.mark.parametrize("method", ["__init__", "read", "write"])
def test_client_bug_prints_a_traceback(tmp_path: Path, method: str) -> None:
    code = f"""
class Client(Store):
    def {method}(self, *arguments):
        raise KeyError("typo")
"""
    process = run(tmp_path, code, CLIENTS="3", DURATION="600")
    assert process.returncode == 1
    assert process.stderr.endswith("KeyError: 'typo'\n")


@pytest.mark.parametrize(
    ("name", "settings", "message"),
    [
        ("Missing", {}, "does not define a class or function `Missing`"),
        ("", {}, "hint: use FILE:CLASS"),
        ("Store", {"CLIENTS": "0"}, "invalid ANACHRON_CLIENTS `0`"),
        ("Store", {"RATE": "nan"}, "invalid ANACHRON_RATE `nan`"),
        ("Store", {"MODEL": "queue"}, "implements none of the operations of the `queue` model"),
    ],
)
def test_invalid_input(tmp_path: Path, name: str, settings: dict[str, str], message: str) -> None:
    process = run(tmp_path, "", name, **settings)
    assert process.returncode == 2
    assert process.stderr.startswith("error: ")
    assert message in process.stderr
