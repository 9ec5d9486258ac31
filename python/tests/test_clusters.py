"""Runs the examples of `anachron cluster` with real servers."""

import json
import os
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

pytestmark = pytest.mark.skipif(
    (sys.platform, platform.machine()) != ("linux", "x86_64"), reason="requires Linux on x86-64"
)

POSTGRESQL = max(Path("/usr/lib/postgresql").glob("*/bin"), default=Path("/usr/lib/postgresql"))

EXAMPLES = [
    pytest.param("etcd", "etcd", [], "READS=serializable", id="etcd"),
    pytest.param(
        "redis-sentinel",
        "redis-sentinel",
        [],
        "REPLICA_PRIORITY=100",
        id="redis-sentinel",
        marks=pytest.mark.long,
    ),
    pytest.param(
        "postgresql",
        str(POSTGRESQL / "postgres"),
        ["--env", f"BIN={POSTGRESQL}"],
        "READ_FROM=standby",
        id="postgresql",
        marks=pytest.mark.long,
    ),
]


def records(kind: str, file: Path, *options: str) -> tuple[int, list[dict[str, Any]]]:
    """Returns the exit code and the records of one kind. The clients use the libraries of this interpreter."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    command = [os.environ["ANACHRON_PROGRAM"], "cluster", str(file), "--output", "jsonl", *options]
    result = subprocess.run(command, env={**os.environ, "PATH": path}, capture_output=True, text=True)
    found = [record for record in map(json.loads, result.stdout.splitlines()) if record["kind"] == kind]
    assert found, result.stderr
    return result.returncode, found


def cluster(file: Path, *options: str) -> tuple[int, dict[str, Any]]:
    code, [record] = records("cluster", file, *options)
    return code, record


def at_fixed_times(faults: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Omits the aimed crashes and the counts of background faults, which depend on what the servers do."""
    fixed = [fault for fault in faults if not {"before", "during", "after"} & set(fault["label"].split())]
    return [{**fault, "label": re.sub(r"^\d[\d,]* ", "", fault["label"])} for fault in fixed]


@pytest.mark.parametrize(("name", "server", "options", "unsafe"), EXAMPLES)
def test_only_the_unsafe_configuration_fails(
    root: Path, name: str, server: str, options: list[str], unsafe: str
) -> None:
    if not shutil.which(server):
        pytest.skip(f"{server} not found")
    file = root / "examples/clusters" / name / "cluster.toml"
    code, failure = cluster(file, *options, "--env", unsafe, "--seeds", "20")
    assert (code, failure["status"], failure["deterministic"]) == (1, "violation", True)
    code, safe = cluster(file, *options, "--seed", str(failure["seed"]))
    assert (code, safe["status"]) == (0, "pass")
    assert at_fixed_times(safe["faults"]) == at_fixed_times(failure["faults"])


@pytest.mark.long
def test_concurrent_runs_do_not_affect_each_other(root: Path) -> None:
    if not shutil.which("redis-sentinel"):
        pytest.skip("redis-sentinel not found")
    file = root / "examples/clusters/redis-sentinel/cluster.toml"
    _, serial = records("seed", file, "--seed-count", "3", "--threads", "1")
    _, parallel = records("seed", file, "--seed-count", "3", "--threads", "3")
    assert [run["fingerprint"] for run in parallel] == [run["fingerprint"] for run in serial]
