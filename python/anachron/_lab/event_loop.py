"""The event loop of one `async` client, driven by that client's thread.

The loop runs the client's background tasks until the client is closed.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable

CLEANUP_TIMEOUT = 1.0
"""Seconds that a client may take to close, and that its tasks may take to exit once cancelled."""


class EventLoop:
    """An asyncio event loop that runs only during calls to its methods."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()

    def run(self, awaitable: Awaitable[object]) -> object:
        """Returns the result of `awaitable`."""
        return self._loop.run_until_complete(awaitable)

    def run_briefly(self, awaitable: Awaitable[object]) -> None:
        """Runs `awaitable` for at most `CLEANUP_TIMEOUT`, and discards its result or exception."""
        task = asyncio.ensure_future(awaitable, loop=self._loop)
        task.add_done_callback(lambda done: done.cancelled() or done.exception())
        self.run(asyncio.wait([task], timeout=CLEANUP_TIMEOUT))

    def sleep(self, seconds: float) -> None:
        """Runs background tasks for `seconds`."""
        self.run(asyncio.sleep(seconds))

    def close(self) -> None:
        """Cancels all tasks and closes the loop."""
        if tasks := asyncio.all_tasks(self._loop):
            # The order of a set depends on memory addresses, which would make a simulation nondeterministic.
            for task in sorted(tasks, key=asyncio.Task.get_name):
                task.cancel()
            self.run(asyncio.wait(tasks, timeout=CLEANUP_TIMEOUT))
        self.run_briefly(self._loop.shutdown_asyncgens())
        self._loop.close()
