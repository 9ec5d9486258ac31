"""Times every command and Python call at a usual size and at ten times that size. Runs on Linux.

python python/benches/scaling.py ANACHRON [FILTER]

It prints the table of `reports/scaling.md`, or only the rows that contain FILTER. It fails if the CPU time or the
peak memory of a job grows more than 15 times, unless the job states why it must.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from scaling_jobs import CALLS, COMMANDS, Job

ROOT = Path(__file__).resolve().parents[2]
MAX_GROWTH = 15
RESULT_CODES = (0, 1, 5, 6)

ENOUGH_SECONDS, MAX_RUNS = 8, 3
"""A job is repeated until it has run for this long or this often, and its fastest run counts."""

PYTHON_JOB = """\
import resource, pandas, anachron as an
from concurrent.futures import ThreadPoolExecutor
cpu = lambda: sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
{setup}
start = cpu()
{command}
print(cpu() - start)
"""


@dataclass(frozen=True, order=True)
class Usage:
    """The CPU time of a job, and the peak memory of its largest process."""

    seconds: float
    megabytes: float


def execute(arguments: list[str], directory: Path) -> Usage:
    """Runs a process, which must reach a result. Its output goes to the file `output`."""
    with (directory / "output").open("w") as output, tempfile.TemporaryFile("w+") as errors:
        process = subprocess.Popen(arguments, cwd=directory, stdout=output, stderr=errors)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        errors.seek(0)
        if process.returncode not in RESULT_CODES or "Traceback" in errors.read():
            errors.seek(0)
            raise RuntimeError(f"`{arguments[-1]}` has exited with {process.returncode}:\n{errors.read()}")
    return Usage(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def measure_once(job: Job, size: int) -> Usage:
    """Prepares a job in an empty directory, and runs it."""
    setup, command = (text.replace("{n}", str(size)) for text in (job.setup, job.command))
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        if job in CALLS:
            usage = execute(
                [sys.executable, "-c", PYTHON_JOB.format(setup=setup, command=command)], directory
            )
            return Usage(float((directory / "output").read_text()), usage.megabytes)

        if job.write_input:
            job.write_input(directory, size)
        execute(["sh", "-c", setup], directory)
        return execute(["sh", "-c", command], directory)


def measure(job: Job, size: int) -> Usage:
    """Returns the fastest of a few runs."""
    runs = [measure_once(job, size)]
    while len(runs) < MAX_RUNS and sum(run.seconds for run in runs) < ENOUGH_SECONDS:
        runs.append(measure_once(job, size))
    return min(runs)


def print_row(job: Job) -> bool:
    """Measures a job and prints its row. Returns whether its growth is acceptable."""
    usual = measure(job, job.size)
    if not job.size:
        print(f"| `{job.title}` | | {usual.seconds:.2f} | | | {usual.megabytes:.0f} | |", flush=True)
        return True

    large = measure(job, 10 * job.size)
    time, memory = large.seconds / usual.seconds, large.megabytes / usual.megabytes
    is_linear = max(time, memory) <= MAX_GROWTH
    remark = "" if is_linear else f" ({job.growth or '**too fast**'})"
    print(
        f"| `{job.title}` | {job.size:,} {job.axis} | {usual.seconds:.2f} | {large.seconds:.2f} "
        f"| {time:.0f}{remark} | {large.megabytes:.0f} | {memory:.1f} |",
        flush=True,
    )
    return is_linear or bool(job.growth)


def main(program: str, text: str = "") -> int:
    """Prints the table, and returns the exit code."""
    executable = Path(program).resolve()
    os.environ.update(
        ANACHRON_PROGRAM=str(executable),
        PATH=f"{executable.parent}{os.pathsep}{os.environ['PATH']}",
        PYTHONPATH=str(ROOT / "python"),
        ROOT=str(ROOT),
    )
    print("| Job | Usual size | Usual, s | Large, s | Growth of time | Large, MB | Growth of memory |")
    print("|-|-|-|-|-|-|-|")
    results = [print_row(job) for job in COMMANDS + CALLS if text in f"{job.title} {job.axis}"]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
