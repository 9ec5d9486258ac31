#!/usr/bin/env python3
"""Counts the injectable bugs of linearizable modes that a sweep finds in 1,000 seeds.

Usage, from the repository root: injected_bugs.py ANACHRON --chaos=2 [FLAG ...]
"""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

SEEDS = "300000..301000"


def records(command: list[str]) -> list[dict[str, Any]]:
    output = subprocess.run([*command, "--output", "jsonl"], capture_output=True, text=True, check=False)
    if not output.stdout:
        sys.exit(output.stderr)
    return [json.loads(line) for line in output.stdout.splitlines()]


def main() -> None:
    anachron, *flags = sys.argv[1:]
    modes = records([anachron, "list", "--modes"])
    strategies = {mode["name"]: mode["strategy"] for mode in modes if mode.get("promise") == "linearizable"}

    # The report names the mode in which each bug is easiest to find.
    rows = [line.strip("| ").split(" | ") for line in Path("reports/injected-bugs.md").read_text().splitlines()]
    # A bug that several strategies share has a suffix with the strategy.
    cases = [(row[0].removesuffix(f"-in-{strategies[row[1]]}"), row[1]) for row in rows if len(row) > 2 and row[1] in strategies]

    missed = []
    for bug, mode in cases:
        sweep = [anachron, "sweep", "--strategy", mode, "--inject-bug", bug, "--seeds", SEEDS, "--fail-fast"]
        totals = [record for record in records([*sweep, *flags]) if record["kind"] == "sweep"]
        if not totals[0].get("causes"):
            missed.append(bug)
    print(f"{' '.join(flags)}: found {len(cases) - len(missed)} of {len(cases)}; missed: {', '.join(missed)}")


if __name__ == "__main__":
    main()
