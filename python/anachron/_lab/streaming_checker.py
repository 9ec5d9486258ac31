"""Checks a history while it is being written, to detect a violation early."""

from __future__ import annotations

import subprocess
import threading
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from .. import _executable

POLL_INTERVAL = 0.1
"""Seconds between reads of the history file."""


class StreamingChecker:
    """Tails a history file into `anachron check -`."""

    def __init__(self, history: Path, options: Sequence[str]) -> None:
        self.violated = threading.Event()
        """Set once the history is known not to be linearizable."""
        self._stopped = threading.Event()
        self._process = subprocess.Popen(
            [_executable.find(), "check", "-", "--output", "jsonl", *options],
            env=_executable.child_environment(),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        self._threads = [
            threading.Thread(target=self._feed, args=(history,), daemon=True),
            threading.Thread(target=self._read_verdicts, daemon=True),
        ]
        for thread in self._threads:
            thread.start()

    def _feed(self, history: Path) -> None:
        assert self._process.stdin is not None
        while not history.exists():
            if self._stopped.wait(POLL_INTERVAL):
                return
        with history.open("rb") as lines, suppress(OSError):
            while not self._stopped.wait(POLL_INTERVAL):
                while chunk := lines.read(2**16):
                    self._process.stdin.write(chunk)
                self._process.stdin.flush()

    def _read_verdicts(self) -> None:
        assert self._process.stdout is not None
        for line in self._process.stdout:
            if b'"verdict":"not-linearizable"' in line:
                self.violated.set()

    def close(self) -> None:
        """Kills the checker. The final verdict comes from a separate check of the entire file."""
        self._stopped.set()
        self._process.kill()
        for thread in self._threads:
            thread.join()
        self._process.wait()
        for pipe in (self._process.stdin, self._process.stdout):
            with suppress(OSError):
                pipe.close()  # type: ignore[union-attr]
