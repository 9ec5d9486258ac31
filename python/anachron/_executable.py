"""Locates and runs the `anachron` executable.

>>> call(["--version"]).text.split()[0]
'anachron'
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from importlib import metadata
from pathlib import Path
from typing import Any

from ._errors import AnachronError, InputError

NAME = "anachron.exe" if os.name == "nt" else "anachron"

PASSED = 0
RESULT_CODES = (PASSED, 1, 3, 5, 6)
"""Exit codes that report a result. Any other code is an error."""

BAD_INPUT = 2
DIVERGED = 4
INTERRUPTED = 130

POLL_INTERVAL = 0.5
"""Seconds between calls to `on_poll`."""

WITHHELD_VARIABLES = ("GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY", "CLICOLOR_FORCE")
"""The variables that would make the executable publish its result to a CI service, or colour its output on a pipe.
That output belongs to the caller, for whom a violation may be the expected result."""


@dataclass(frozen=True)
class Output:
    """The exit code and the output of a command."""

    code: int
    text: str
    diagnostics: str = ""
    """The notes and warnings on standard error."""

    def records(self) -> list[dict[str, Any]]:
        """Parses the output of `--output jsonl`."""
        # `splitlines` would also split on Unicode line separators, which JSON strings may contain.
        return [json.loads(line) for line in self.text.split("\n") if line]


def find() -> str:
    """Returns the executable's path: `ANACHRON_PROGRAM` if set, else the package's copy, else one on `PATH`."""
    program = os.environ.get("ANACHRON_PROGRAM") or _find_installed()
    # A command may run in another directory.
    return program if Path(program).name == program else str(Path(program).absolute())


@cache
def _find_installed() -> str:
    try:
        files = metadata.files("anachron") or []
    except metadata.PackageNotFoundError:
        files = []
    candidates = [Path(str(file.locate())) for file in files if file.name == NAME]
    # `pip install --target` moves executables after it has recorded their paths.
    candidates.append(Path(__file__).parent.parent / "bin" / NAME)
    for path in candidates:
        if path.is_file():
            return str(path.resolve())
    if on_path := shutil.which(NAME):
        return on_path
    raise AnachronError(
        "`anachron` executable not found\n"
        "hint: install this package with pip, or set ANACHRON_PROGRAM to the path of the executable"
    )


def child_environment(base: Mapping[str, str] | None = None) -> dict[str, str]:
    """Returns the environment in which to run the executable. `base` defaults to that of this process."""
    variables = os.environ if base is None else base
    return {name: value for name, value in variables.items() if name not in WITHHELD_VARIABLES}


def call(
    arguments: Sequence[str],
    *,
    directory: str | None = None,
    environment: Mapping[str, str] | None = None,
    on_start: Callable[[int], None] | None = None,
    on_poll: Callable[[], bool] | None = None,
    result_codes: Sequence[int] = RESULT_CODES,
) -> Output:
    """Runs the executable to completion, in `directory` and `environment` if given.

    `on_start` receives the process ID. `on_poll` is called twice per second, and terminates the process by returning
    `False`. Ctrl-C also stops the process. Raises `AnachronError` unless the exit code is one of `result_codes`.
    """
    process = subprocess.Popen(
        [find(), *arguments],
        cwd=directory,
        env=child_environment(environment),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        encoding="utf-8",
        errors="replace",
    )
    try:
        if on_start:
            on_start(process.pid)
        stdout, stderr = _wait(process, on_poll)
    except BaseException:
        _stop(process)
        raise
    if process.returncode in result_codes:
        return Output(process.returncode, stdout, stderr)
    raise _parse_error(process.returncode, stderr)


def converse(
    arguments: Sequence[str], prefix: str, reply: Callable[[str], str], *, directory: str | None = None
) -> Output:
    """Like `call`, but answers each line of standard error that starts with `prefix` on standard input."""
    diagnostics = ""
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as stdout:
        process = subprocess.Popen(
            [find(), *arguments],
            cwd=directory,
            env=child_environment(),
            stdin=subprocess.PIPE,
            stdout=stdout,
            stderr=subprocess.PIPE,
            encoding="utf-8",
            errors="replace",
        )
        assert process.stdin is not None
        assert process.stderr is not None
        try:
            for line in process.stderr:
                if not line.startswith(prefix):
                    diagnostics += line
                    continue
                answer = reply(line)
                with suppress(OSError):  # The process does not wait for an answer once its time is up.
                    process.stdin.write(answer)
                    process.stdin.flush()
        except BaseException:
            _stop(process)
            raise
        process.communicate()
        if process.returncode not in RESULT_CODES:
            raise _parse_error(process.returncode, diagnostics)
        stdout.seek(0)
        return Output(process.returncode, stdout.read(), diagnostics)


def _wait(process: subprocess.Popen[str], on_poll: Callable[[], bool] | None) -> tuple[str, str]:
    while on_poll is not None:
        try:
            return process.communicate(timeout=POLL_INTERVAL)
        except subprocess.TimeoutExpired:
            if not on_poll():
                process.terminate()
                break
    return process.communicate()


def _stop(process: subprocess.Popen[str]) -> None:
    """Interrupts the process, giving it time to leave its output files in a resumable state."""
    if process.poll() is None:
        process.send_signal(signal.SIGINT if os.name != "nt" else signal.SIGTERM)
        try:
            process.communicate(timeout=10)
        except subprocess.TimeoutExpired:
            process.kill()
            process.communicate()


def _parse_error(code: int, stderr: str) -> AnachronError:
    """Builds an exception from standard error, dropping any notes and progress output before the error."""
    _, separator, message = f"\n{stderr}".rpartition("\nerror: ")
    message = (message if separator else stderr).strip()
    if code == BAD_INPUT:
        return InputError(message, code)
    if code == INTERRUPTED or code < 0:
        return AnachronError("anachron was interrupted", code)
    return AnachronError(message or f"anachron exited with code {code}", code)
