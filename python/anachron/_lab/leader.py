"""Tells the simulator which host is the leader, so that faults can target it.

An extra client calls `leader()` every 200 ms, and logs `anachron: leader NAME` when the name changes. After an
error or `None`, that client is replaced by one with the next index, so it is enough for each client to know whether
its own server leads.
"""

from __future__ import annotations

import os
import time
from typing import NoReturn

from .._outcomes import Classifier
from .connection import ClientFactory, Connection

POLL_INTERVAL = 0.2
"""Seconds between calls of the client's `leader` method."""


def report_leaders(factory: ClientFactory, count: int, classifier: Classifier) -> NoReturn:
    """Writes `anachron: leader NAME` to standard error whenever a client's `leader()` returns a new name.

    After an error or `None`, asks a client with the next index, because this one's server may be down or isolated.
    """
    connection: Connection | None = None
    index, reported = 0, None
    while True:
        name = None
        try:
            connection = connection or Connection(factory, index)
            name = connection.call("leader")
        except Exception as error:
            if classifier.classify(error) is None:
                raise
        if name is None:
            if connection is not None:
                connection.close()
            connection, index = None, (index + 1) % count
        elif name != reported:
            reported = name
            os.write(2, f"anachron: leader {name.decode() if isinstance(name, bytes) else name}\n".encode())
        if connection is None:
            time.sleep(POLL_INTERVAL)
        else:
            connection.idle(POLL_INTERVAL, time.sleep)
