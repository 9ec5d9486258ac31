#!/usr/bin/env python3
"""Counts the injectable bugs that a sweep finds in 1,000 seeds.

Usage, from the repository root: injected_bugs.py ANACHRON --chaos [--file] [--weak] [FLAG ...]

With `--file`, each sweep starts from a small scenario file that names only the mode, its nodes and three clients.
With `--weak`, it searches for every bug of the leaderless and multi-leader strategies, in all their modes, instead of
those of the linearizable modes.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

SEEDS = "300000..301000"
WEAK_STRATEGIES = ["multi-leader", "lamport", "leaderless"]


def records(command: list[str]) -> list[dict[str, Any]]:
    """Run a command, and return its JSON output."""
    output = subprocess.run([*command, "--output", "jsonl"], capture_output=True, text=True, check=False)
    if not output.stdout:
        sys.exit(output.stderr)
    return [json.loads(line) for line in output.stdout.splitlines()]


def small_scenario(mode: dict[str, Any]) -> dict[str, Any]:
    """Return a scenario with three clients and no faults."""
    is_lock = "lock_nodes" in mode["options"]
    clients: dict[str, Any] = {"name": "c", "count": 3, "workload": {"operations": 30}}
    scenario = {
        "engine": 4,
        "strategy": mode["name"],
        "cluster": {"nodes": 7 if is_lock else 5},
        "clients": [clients],
    }
    if is_lock:
        scenario["model"] = "list"
    elif mode["strategy"] == "transactions":
        scenario["model"] = "transactions"
    return scenario


def is_found(anachron: str, bug: str, mode: dict[str, Any], flags: list[str]) -> bool:
    """Return whether a sweep with the bug fails."""
    with tempfile.TemporaryDirectory() as directory:
        subject = ["--strategy", mode["name"]]
        if "--file" in flags:
            path = Path(directory, "small.json")
            path.write_text(json.dumps(small_scenario(mode)))
            subject = [str(path)]

        # A sweep would stop at the first stale read, which a weak mode permits.
        search = ["campaign", mode["name"]] if "--weak" in flags else ["sweep", *subject]
        search += ["--inject-bug", bug, "--seeds", SEEDS, "--fail-fast"]
        search += [flag for flag in flags if flag not in ("--file", "--weak")]
        return any(record.get("causes") for record in records([anachron, *search]))


def weak_bugs(anachron: str) -> list[tuple[str, str]]:
    """Return each bug of the weak strategies, with its strategy."""
    listed = records([anachron, "list", "--strategies"])
    weak = [record for record in listed if record.get("name") in WEAK_STRATEGIES]
    return [(bug["name"], strategy["name"]) for strategy in weak for bug in strategy["weakenings"]]


def report_weak(anachron: str, modes: list[dict[str, Any]], flags: list[str]) -> None:
    """Print the number of bugs of weak strategies that are found in some mode, and the missed ones."""
    cases = weak_bugs(anachron)
    missed = [
        f"{bug} ({strategy})"
        for bug, strategy in cases
        if not any(is_found(anachron, bug, mode, flags) for mode in modes if mode.get("strategy") == strategy)
    ]
    print(f"{' '.join(flags)}: found {len(cases) - len(missed)} of {len(cases)}; missed: {', '.join(missed)}")


def main() -> None:
    """Print the number of bugs found, and the missed ones."""
    anachron, *flags = sys.argv[1:]
    modes = records([anachron, "list", "--modes"])
    if "--weak" in flags:
        report_weak(anachron, modes, flags)
        return

    strategies = {mode["name"]: mode["strategy"] for mode in modes if mode.get("promise") == "linearizable"}

    # The report names the mode in which each bug is easiest to find.
    rows = [
        line.strip("| ").split(" | ") for line in Path("reports/injected-bugs.md").read_text().splitlines()
    ]
    # A bug that several strategies share has a suffix with the strategy.
    cases = [
        (row[0].removesuffix(f"-in-{strategies[row[1]]}"), row[1])
        for row in rows
        if len(row) > 2 and row[1] in strategies
    ]

    by_name = {mode.get("name"): mode for mode in modes}
    missed = [bug for bug, mode in cases if not is_found(anachron, bug, by_name[mode], flags)]
    print(f"{' '.join(flags)}: found {len(cases) - len(missed)} of {len(cases)}; missed: {', '.join(missed)}")


if __name__ == "__main__":
    main()
