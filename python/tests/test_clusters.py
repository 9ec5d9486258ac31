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
from sample import sized

pytestmark = pytest.mark.skipif(
    (sys.platform, platform.machine()) != ("linux", "x86_64"), reason="requires Linux on x86-64"
)

POSTGRESQL = max(Path("/usr/lib/postgresql").glob("*/bin"), default=Path("/usr/lib/postgresql"))

# Each search starts at a seed that fails with Debian 12's servers. Other versions may need the seeds after it.
EXAMPLES = [
    pytest.param("etcd", "etcd", [], "READS=serializable", "0..20", 15, id="etcd"),
    pytest.param(
        "redis-sentinel", "redis-sentinel", [], "REPLICA_PRIORITY=100", "4..24", 15, id="redis-sentinel"
    ),
    pytest.param(
        "postgresql",
        str(POSTGRESQL / "postgres"),
        ["--env", f"BIN={POSTGRESQL}"],
        "READ_FROM=standby",
        "0..20",
        4,
        id="postgresql",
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


def shortened(root: Path, name: str, directory: Path, seconds: int) -> Path:
    """Returns the file of an example, or for the sample that of a copy whose workload lasts `seconds`."""
    example = root / "examples/clusters" / name
    copy = shutil.copytree(example, directory / name) / "cluster.toml"
    copy.write_text(re.sub("(?m)^duration = .*", f'duration = "{seconds}s"', copy.read_text()))
    return sized(copy, example / "cluster.toml")


def cluster(file: Path, *options: str) -> tuple[int, dict[str, Any]]:
    code, [record] = records("cluster", file, *options)
    return code, record


def at_fixed_times(faults: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Omits the aimed crashes and the counts of background faults, which depend on what the servers do."""
    fixed = [fault for fault in faults if not {"before", "during", "after"} & set(fault["label"].split())]
    return [{**fault, "label": re.sub(r"^\d[\d,]* ", "", fault["label"])} for fault in fixed]


@pytest.mark.parametrize(("name", "server", "options", "unsafe", "seeds", "seconds"), EXAMPLES)
def test_only_the_unsafe_configuration_fails(
    root: Path,
    tmp_path: Path,
    name: str,
    server: str,
    options: list[str],
    unsafe: str,
    seeds: str,
    seconds: int,
) -> None:
    if not shutil.which(server):
        pytest.skip(f"{server} not found")
    file = shortened(root, name, tmp_path, seconds)
    code, failure = cluster(file, *options, "--env", unsafe, "--seeds", seeds, "--threads", "1")
    assert (code, failure["status"], failure["deterministic"]) == (1, "violation", True)
    code, safe = cluster(file, *options, "--seed", str(failure["seed"]))
    assert (code, safe["status"]) == (0, "pass")
    assert at_fixed_times(safe["faults"]) == at_fixed_times(failure["faults"])


def test_concurrent_runs_do_not_affect_each_other(root: Path, tmp_path: Path) -> None:
    if not shutil.which("redis-sentinel"):
        pytest.skip("redis-sentinel not found")
    file = shortened(root, "redis-sentinel", tmp_path, 3)
    count = sized("2", "3")
    _, serial = records("seed", file, "--seed-count", count, "--threads", "1")
    _, parallel = records("seed", file, "--seed-count", count, "--threads", count)
    assert len(serial) == int(count)
    assert [run["fingerprint"] for run in parallel] == [run["fingerprint"] for run in serial]
