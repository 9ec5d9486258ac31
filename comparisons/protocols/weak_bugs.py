#!/usr/bin/env python3
"""Counts the bugs of weak_bugs.tsv that a campaign finds in 1,000 seeds.

Usage: weak_bugs.py ANACHRON --chaos

ANACHRON must be built with weak_bugs.patch, which enables the bug that the variable MUTANT names.
"""

import csv
import os
import sys
from pathlib import Path

from injected_bugs import records

SEEDS = "0..1000"


def first_failure(command: list[str], bug: str) -> str | None:
    """Return the seed and the cause of a campaign's first failure, if that seed passes without the bug."""
    os.environ["MUTANT"] = bug
    found = records([*command, "--seeds", SEEDS, "--fail-fast"])
    causes = [cause for record in found for cause in record.get("causes", [])]
    if not causes:
        return None

    del os.environ["MUTANT"]
    seed = causes[0]["first_seed"]
    if any(record.get("causes") for record in records([*command, "--seed", str(seed)])):
        sys.exit(f"seed {seed} also fails without {bug}")
    return f"seed {seed}, {causes[0]['cause']}"


def main() -> None:
    """Print the result for each bug, and the number of bugs found."""
    anachron, *flags = sys.argv[1:]
    with Path(__file__).with_suffix(".tsv").open() as table:
        rows = list(csv.DictReader(table, delimiter="\t"))

    found = 0
    for row in rows:
        failure = first_failure([anachron, "campaign", *row["campaign"].split(), *flags], row["bug"])
        found += failure is not None
        print(f"{row['bug']}: {failure or 'missed'}", flush=True)
    print(f"Found {found} of {len(rows)} bugs")


if __name__ == "__main__":
    main()
