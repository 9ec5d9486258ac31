#!/usr/bin/env python3
"""Sweeps the built-in modes under random combinations of flags, and prints the commands that report a broken guarantee.

Usage: false_alarms.py ANACHRON FIRST END
"""

import json
import random
import subprocess
import sys

from injected_bugs import records

SEEDS_PER_COMBINATION = 20
INVALID_INPUT = 2

FLAGS = {
    "--nodes": "1 2 3 4 5 7",
    "--clients": "1 2 5 8",
    "--operations": "5 30 100",
    "--keys": "1 2 8",
    "--model": "register cas-register list queue counter",
    "--duration": "500ms 2s 6s",
    "--latency": "100us 1ms 5ms 15ms 40ms 150ms",
    "--jitter": "1ms 10ms 50ms",
    "--loss": "0 0.01 0.1 0.4",
    "--clock-skew": "1ms 50ms 2s",
    "--clock-drift": "200ppm 5% 30%",
    "--faults": "none all crash partition,pause leader-crash,deaf kill,crash-all duplicating,reordering rot,crash lying-sync,crash",
}


def main() -> None:
    """Sweep the combinations whose numbers are in the given range."""
    anachron, first, end = sys.argv[1:]
    modes = [mode["name"] for mode in records([anachron, "list", "--modes"]) if mode["kind"] == "mode"]

    accepted = 0
    alarms = 0
    for index in range(int(first), int(end)):
        rng = random.Random(index)
        seeds = f"{index * SEEDS_PER_COMBINATION}..{(index + 1) * SEEDS_PER_COMBINATION}"
        command = ["sweep", "--chaos", "--strategy", rng.choice(modes), "--seeds", seeds]
        for flag in rng.sample(list(FLAGS), rng.randint(1, 4)):
            command += [flag, rng.choice(FLAGS[flag].split())]

        output = subprocess.run(
            [anachron, *command, "--output", "jsonl"], capture_output=True, text=True, check=False
        )
        if output.returncode == INVALID_INPUT:
            continue
        accepted += 1
        total = next(
            record for record in map(json.loads, output.stdout.splitlines()) if record["kind"] == "sweep"
        )
        if total["broken_guarantees"]:
            alarms += 1
            print(*command, total.get("causes"), flush=True)
    print(f"{alarms} of {accepted} valid combinations report a broken guarantee")


if __name__ == "__main__":
    main()
