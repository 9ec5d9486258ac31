"""Compares the CPU time that guided and random search take to find the bugs in `planted_bugs/`.

    python python/benches/guided_search.py target/release/anachron [--ranges 20] [--limit 5000] [SERVER ...]

Each search has its own range of seeds, and ends at its first failure or after `--limit` runs. A search that reaches the limit
counts with the time that it has used, and a median that depends on one is marked as a lower bound. This script needs `cc` and a
static C library.
"""

import argparse
import json
import os
import resource
import shutil
import subprocess
import tempfile
from pathlib import Path
from statistics import geometric_mean, median
from typing import NamedTuple

SOURCES = Path(__file__).with_name("planted_bugs")
SERVERS = ["hints", "lease", "outbox", "reserve", "segments"]
RANGE_SPACING = 1_000_000


class Search(NamedTuple):
    """The cost and the result of one search."""

    seconds: float
    runs: int
    has_found: bool


def search(program: str, file: Path, first_seed: int, limit: int, options: list[str]) -> Search:
    """Runs one search on one thread."""
    seeds = f"{first_seed}..{first_seed + limit}"
    command = [
        program,
        "cluster",
        file.name,
        "--seeds",
        seeds,
        "--threads",
        "1",
        "--output",
        "jsonl",
        *options,
    ]
    environment = {**os.environ, "TMPDIR": str(file.parent)}
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    result = subprocess.run(
        command, cwd=file.parent, env=environment, capture_output=True, text=True, check=False
    )
    seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
    # Each bug shows as a violation. A search without one may include a run in which no write succeeded.
    if result.returncode not in (0, 1, 5):
        raise SystemExit(f"{' '.join(command)}\n{result.stderr}")
    runs = sum(json.loads(line)["kind"] == "seed" for line in result.stdout.splitlines())
    return Search(seconds, runs, result.returncode == 1)


def describe(searches: list[Search]) -> str:
    """Returns the table cells for the searches of one kind."""
    seconds = median(search.seconds for search in searches)
    is_bound = seconds < median(search.seconds if search.has_found else float("inf") for search in searches)
    found, runs = sum(search.has_found for search in searches), median(search.runs for search in searches)
    return f"{found} of {len(searches)} | {'≥ ' * is_bound}{runs:.0f} | {'≥ ' * is_bound}{seconds:.1f}"


def main() -> None:
    """Prints a row of medians for each server."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("servers", nargs="*", default=SERVERS)
    parser.add_argument("--ranges", type=int, default=20)
    parser.add_argument("--random-ranges", type=int, help="the ranges for random search, which costs more")
    parser.add_argument("--limit", type=int, default=5000)
    args = parser.parse_intermixed_args()
    print("| Server | Random: found | Runs | CPU seconds | Guided: found | Runs | CPU seconds | Ratio |")
    print("|---|" + "--:|" * 7, flush=True)
    ratios = []
    with tempfile.TemporaryDirectory(dir="/dev/shm") as directory:
        for name in ["client", *args.servers]:
            subprocess.run(
                ["cc", "-O1", "-static", "-o", Path(directory, name), SOURCES / f"{name}.c"], check=True
            )
        for name in args.servers:
            file = Path(shutil.copy(SOURCES / f"{name}.toml", directory))
            random, guided = (
                [
                    search(args.program, file, (index + 1) * RANGE_SPACING, args.limit, options)
                    for index in range(ranges)
                ]
                for ranges, options in [(args.random_ranges or args.ranges, []), (args.ranges, ["--guided"])]
            )
            ratios.append(
                median(search.seconds for search in guided) / median(search.seconds for search in random)
            )
            print(f"| `{name}` | {describe(random)} | {describe(guided)} | {ratios[-1]:.2f} |", flush=True)
    print(f"\nGeometric mean of the ratios: {geometric_mean(ratios):.2f}")


if __name__ == "__main__":
    main()
