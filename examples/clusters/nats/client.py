"""An `async` client of a JetStream key-value bucket."""

import logging
import os
import random

from nats.aio.client import Client
from nats.js.errors import KeyNotFoundError, KeyWrongLastSequenceError

logging.disable()  # nats-py logs a traceback for every failed connection.


class Store:
    attempts = 60

    def __init__(self, index: int) -> None:
        self.index, self.node, self.nats = index, f"nats{index % 3 + 1}", Client()
        self.close = self.nats.close

    async def connect(self) -> None:
        await self.nats.connect(
            self.node, allow_reconnect=False, connect_timeout=1, max_reconnect_attempts=self.attempts
        )
        js = self.nats.jetstream(timeout=1)
        self.bucket = await (js.key_value("b") if self.index else js.create_key_value(bucket="b", replicas=3))

    async def read(self, key: str) -> int | None:
        try:
            entry = await self.bucket.get(key)
        except KeyNotFoundError:
            self.revision = 0
            return None
        self.revision = entry.revision or 0
        return int(entry.value or b"")

    async def write(self, key: str, value: int) -> None:
        await self.bucket.put(key, b"%d" % value)

    if os.environ["CAS"] == "on":

        async def cas(self, key: str, old: int | None, new: int) -> bool:
            try:
                matches = await self.read(key) == old
                return matches and bool(await self.bucket.update(key, b"%d" % new, last=self.revision))
            except KeyWrongLastSequenceError:
                return False


class AnyServer(Store):
    """Connects to a random server, because a server with damaged files may stay down."""

    attempts = 1

    def __init__(self, index: int) -> None:
        super().__init__(index)
        self.node = f"nats{random.randint(1, 3)}"
