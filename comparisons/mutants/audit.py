#!/usr/bin/env python3
"""Searches for a random sample of mechanical mutants with the default search, and prints the score of each strategy.

Run it from the repository root, with a binary that was built from the output of mutate.py. Each outcome is
appended to RESULTS, and a mutant that is already there is not searched again. The same command therefore resumes
an interrupted audit, or recomputes the score after survivors.tsv has labelled more mutants.
"""

import argparse
import csv
import json
import os
import random
import subprocess
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from mutate import REACHED, SOURCES, STRATEGIES, Mutant, all_mutants

# The modes that can run the code under each path. The first match counts.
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
    "multi_paxos": ["multi-paxos", "multi-paxos-local"],
    "viewstamped": ["viewstamped", "viewstamped-local"],
    "chain": ["craq", "chain"],
    "total_order/sequencer": ["total-order-sequencer", "total-order-local-reads"],
    "total_order/lamport": ["total-order-lamport-1978"],
    "total_order/consensus.rs": [
        "total-order-raft",
        "total-order-multi-paxos",
        "total-order-raft-local-reads",
    ],
    "total_order": [
        "total-order-sequencer",
        "total-order-lamport-1978",
        "total-order-raft",
        "total-order-local-reads",
    ],
}

# The search was tuned on the mutants that disable a line of these strategies, up to this number.
TUNED_STRATEGIES = ["single_leader", "leaderless", "multi_leader", "raft"]
LAST_TUNED_NUMBER = 1966291199

# A mutant may loop while it allocates, so each search has limits of CPU time and memory.
LIMITS = ["prlimit", "--cpu=60", f"--as={8 << 30}"]
LOOP_WARNING = "its replica probably loops"

# The outcomes that are not the cause of a failure.
SURVIVED, NOT_REACHED, NO_VERDICT, FALSE_ALARM = MISSES = (
    "survived",
    "not reached",
    "no verdict",
    "false alarm",
)


def search(anachron: str, modes: list[str], seeds: range, mutant: Mutant | None) -> str:
    """Return the cause of a campaign's first failure, or one of the MISSES."""
    command = [*LIMITS, anachron, "campaign", *modes, f"--seeds={seeds.start}..{seeds.stop}"]
    command += ["--fail-fast", "--threads=1", "--output=jsonl"]
    environment = {**os.environ, "MUTANT": str(mutant.number) if mutant else ""}

    is_reached = False
    with tempfile.TemporaryFile("w+") as output:
        with subprocess.Popen(command, env=environment, stdout=output, stderr=subprocess.PIPE) as process:
            for line in process.stderr or []:
                is_reached |= REACHED in line.decode()
                if LOOP_WARNING in line.decode():
                    process.kill()
                    return "a replica loops" if is_reached else FALSE_ALARM

        if process.returncode == 0:
            return SURVIVED if is_reached else NOT_REACHED
        output.seek(0)
        runs = (json.loads(line) for line in output if line.endswith("\n"))
        failure = next((run for run in runs if run.get("cause")), None)

    if failure is None:
        return NO_VERDICT
    # A failure counts only if its seed passes without the mutant.
    seed = failure["seed"]
    if mutant and search(anachron, [failure["mode"]], range(seed, seed + 1), None) != NOT_REACHED:
        return FALSE_ALARM
    return f"{failure['cause']} in {failure['scenario']}"


def audit(anachron: str, mutant: Mutant, seeds: int) -> tuple[str, int]:
    """Return the outcome, and the seeds per mode that had been allowed by then."""
    modes = next(modes for path, modes in MODES.items() if mutant.line.path.is_relative_to(SOURCES / path))

    # A campaign finishes one mode before the next, so short rounds reach the mode that fails sooner.
    outcomes = []
    start = 0
    for stop in sorted({min(limit, seeds) for limit in [4, 32, 250, seeds]}):
        outcomes.append(search(anachron, modes, range(start, stop), mutant))
        if outcomes[-1] not in (SURVIVED, NOT_REACHED):
            return outcomes[-1], stop
        start = stop
    return SURVIVED if SURVIVED in outcomes else NOT_REACHED, seeds


def was_tuned_on(mutant: Mutant) -> bool:
    """Return whether a mutant was in view when the checks were written."""
    return mutant.strategy in TUNED_STRATEGIES and not mutant.change and mutant.number <= LAST_TUNED_NUMBER


def read_rows(path: Path) -> list[list[str]]:
    """Return the rows of a table whose first column is a mutant's number."""
    with path.open() as table:
        return [row for row in csv.reader(table, delimiter="\t", quoting=csv.QUOTE_NONE) if row[0].isdigit()]


def print_score(sample: list[Mutant], results: Path) -> None:
    """Print the share of harmful mutants that were found. A miss is harmful unless survivors.tsv says otherwise."""
    outcomes = {int(row[0]): row[1] for row in read_rows(results)}
    labels = {int(row[0]): row[1] for row in read_rows(Path(__file__).with_name("survivors.tsv"))}
    misses = [mutant for mutant in sample if outcomes[mutant.number] in MISSES]

    found = Counter(mutant.strategy for mutant in sample if mutant not in misses)
    missed = Counter(
        mutant.strategy for mutant in misses if labels.get(mutant.number, "harmful") == "harmful"
    )
    for strategy in STRATEGIES:
        print(f"{strategy}: found {found[strategy]} of {found[strategy] + missed[strategy]} harmful mutants")
    print(
        f"all: found {found.total()} of {found.total() + missed.total()} harmful mutants, in a sample of {len(sample)}"
    )

    if unlabelled := sum(mutant.number not in labels for mutant in misses):
        print(f"{unlabelled} misses have no label in survivors.tsv, and count as harmful")


def main() -> None:
    """Search for the mutants of the sample that have no result yet, and print the scores."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("anachron")
    parser.add_argument("results", type=Path, metavar="RESULTS")
    parser.add_argument("--sample", type=int, required=True, help="the seed that draws the mutants")
    parser.add_argument("--count", type=int, default=200, help="the number of mutants")
    parser.add_argument("--seeds", type=int, default=1000, help="the number of seeds in each mode")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_args()

    # A shuffle makes a smaller sample a prefix of a larger one.
    unseen = [mutant for mutant in all_mutants() if not was_tuned_on(mutant)]
    random.Random(arguments.sample).shuffle(unseen)
    sample = unseen[: arguments.count]

    with arguments.results.open("a") as results, ThreadPoolExecutor(arguments.jobs) as pool:
        known = {int(row[0]) for row in read_rows(arguments.results)}
        pending = [mutant for mutant in sample if mutant.number not in known]
        audits = {
            pool.submit(audit, arguments.anachron, mutant, arguments.seeds): mutant for mutant in pending
        }
        try:
            for finished in as_completed(audits):
                mutant = audits[finished]
                row = [
                    mutant.number,
                    *finished.result(),
                    mutant.place,
                    mutant.change or "disabled",
                    mutant.line.code,
                ]
                print(*row, sep="\t", file=results, flush=True)
        finally:
            pool.shutdown(cancel_futures=True)

    print_score(sample, arguments.results)


if __name__ == "__main__":
    main()
