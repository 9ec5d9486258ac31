#!/usr/bin/env python3
"""Searches for each mechanical mutant with `--chaos=3`, and prints the score of each strategy.

Run it from the repository root, with a binary that was built from the output of mutate.py.
"""

import argparse
import csv
import json
import os
import subprocess
import tempfile
from collections import Counter
from pathlib import Path

from mutate import REACHED, STRATEGIES, Mutant, all_mutants

MODES = {
    "single_leader": [
        "single-leader-semi-synchronous",
        "single-leader-manual-failover",
        "single-leader-synchronous",
        "single-leader-asynchronous",
        "single-leader-any-reads",
    ],
    "leaderless": ["leaderless-majorities", "lamport-one", "leaderless-siblings", "lamport-majorities"],
    "multi_leader": [
        "multi-leader-causal",
        "multi-leader-siblings",
        "multi-leader-lamport",
        "multi-leader-wall-clock",
    ],
    "raft": ["raft-lease", "raft-follower-read-index", "raft-read-index", "raft-log"],
}

# A mutant may loop while it allocates, so each search has limits of CPU time and memory.
LIMITS = ["prlimit", "--cpu=60", f"--as={8 << 30}"]
LOOP_WARNING = "its replica probably loops"

# The outcomes that are not the cause of a failure.
SURVIVED, NOT_REACHED, NO_VERDICT = MISSES = ("survived", "not reached", "no verdict")


def search(anachron: str, modes: list[str], seeds: int, mutant: Mutant | None) -> str:
    """Return the cause of a campaign's first failure, or one of the MISSES."""
    command = [*LIMITS, anachron, "campaign", *modes, "--chaos=3", f"--seed-count={seeds}"]
    command += ["--fail-fast", "--threads=1", "--output=jsonl"]
    environment = {**os.environ, "MUTANT": str(mutant.number) if mutant else ""}

    is_reached = False
    with tempfile.TemporaryFile("w+") as output:
        with subprocess.Popen(command, env=environment, stdout=output, stderr=subprocess.PIPE) as process:
            for line in process.stderr or []:
                is_reached |= REACHED in line.decode()
                if LOOP_WARNING in line.decode():
                    process.kill()
                    return "a replica loops"

        if process.returncode == 0:
            return SURVIVED if is_reached else NOT_REACHED
        output.seek(0)
        runs = (json.loads(line) for line in output if line.endswith("\n"))
        return next((f"{run['cause']} in {run['scenario']}" for run in runs if run.get("cause")), NO_VERDICT)


def harmless_mutants() -> set[int]:
    """Return the numbers of the mutants that survivors.tsv labels as unable to break a promise."""
    with Path(__file__).with_name("survivors.tsv").open() as table:
        rows = csv.DictReader(table, delimiter="\t", quoting=csv.QUOTE_NONE)
        return {int(row["mutant"]) for row in rows if row["class"] != "harmful"}


def audit(anachron: str, mutant: Mutant, seeds: int) -> tuple[str, int]:
    """Return the outcome, and the seeds per mode of the search that gave it.

    The modes first share the seeds. If the mutant survives that, each mode gets all of them.
    """
    modes = MODES[mutant.path.parent.name]
    # Results are printed in batches, so a short search finds a mutant whose failing runs are slow.
    for budget in [10, seeds // len(modes), seeds]:
        outcome = search(anachron, modes, budget, mutant)
        if outcome not in (SURVIVED, NOT_REACHED):
            break
    return outcome, budget


def main() -> None:
    """Print a row for each mutant that may be harmful, and then the scores."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("anachron")
    parser.add_argument("--start", type=int, default=0, help="the position of the first mutant")
    parser.add_argument("--count", type=int, default=432)
    parser.add_argument("--seeds", type=int, default=1000)
    arguments = parser.parse_args()

    for modes in MODES.values():
        outcome = search(arguments.anachron, modes, arguments.seeds, None)
        if outcome != NOT_REACHED:
            parser.exit(1, f"error: the search fails without a mutant: {outcome}\n")

    harmless = harmless_mutants()
    found: Counter[str] = Counter()
    missed: Counter[str] = Counter()
    for mutant in all_mutants()[arguments.start :][: arguments.count]:
        if mutant.number in harmless:
            continue
        outcome, budget = audit(arguments.anachron, mutant, arguments.seeds)
        print(mutant.number, outcome, budget, mutant.place, mutant.code, sep="\t", flush=True)
        counts = missed if outcome in MISSES else found
        counts[mutant.path.parent.name] += 1

    for strategy in STRATEGIES:
        print(f"{strategy}: found {found[strategy]} of {found[strategy] + missed[strategy]} harmful mutants")


if __name__ == "__main__":
    main()
