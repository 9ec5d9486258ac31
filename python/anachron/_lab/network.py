"""TCP proxies that inject partitions, delays and packet loss without special privileges.

Each port of a node has a proxy on the loopback interface, through which clients and other nodes connect. The
source of a connection is identified by the process that owns its socket.

Faults act on the byte stream and imitate TCP. Data sent during a partition is delivered after it heals, if
the connection is still open. A lost packet appears as a retransmission delay.
"""

from __future__ import annotations

import asyncio
import random
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

CLIENTS = "clients"
"""The source of any connection that was not opened by a node."""

Chunk = tuple[float, bytes]
"""A delivery time and the data to deliver."""

CHUNK_BYTES = 2**16
MAX_IN_FLIGHT = 64
"""The number of chunks that can be in flight in each direction of a connection before the sender blocks."""

INITIAL_RTO = 0.2
"""The initial TCP retransmission timeout in seconds. It doubles with each attempt."""
MAX_RTO = 60.0


@dataclass(frozen=True)
class Rule:
    """A fault that applies to traffic from `sources` to `targets`."""

    sources: frozenset[str]
    targets: frozenset[str]
    partitioned: bool = False
    delay: float = 0.0
    jitter: float = 0.0
    loss: float = 0.0

    def applies_to(self, source: str, target: str) -> bool:
        """Returns whether the rule applies to traffic from `source` to `target`."""
        return source != target and source in self.sources and target in self.targets


@dataclass(eq=False)
class Connection:
    """A connection that a proxy has accepted."""

    ports: tuple[int, int]
    """The source and destination ports."""
    target: str
    source: str | None = field(default=None)
    """The node that opened the connection, or `CLIENTS`. Looked up when a rule first needs it."""


class Proxies:
    """The proxies of all nodes, and the active rules."""

    def __init__(self, find_owners: Callable[[], dict[tuple[int, int], str]]) -> None:
        self._find_owners = find_owners
        self._rules: dict[int, Rule] = {}
        self._last_rule_id = 0
        self._changed = asyncio.Condition()
        self._proxies: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()
        """Strong references to running tasks, since the event loop keeps only weak ones."""
        self._connections: set[Connection] = set()
        self._lookup_lock = asyncio.Lock()
        self._random = random.Random(0)

    def namespace_path(self) -> None:
        """Returns `None`, since there is no namespace to enter."""

    def host(self, _: str) -> str:
        """Returns the loopback address, which all nodes share."""
        return "127.0.0.1"

    def command_prefix(self, _node: str, _user: str | None) -> list[str]:
        """Returns an empty command prefix, since servers run in the host's network namespace."""
        return []

    async def expose_port(self, node: str, listen: int) -> int:
        """Starts a proxy for a node's `listen` port and returns the proxy's port."""

        async def on_connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            ports = writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1]
            connection = Connection(ports, node)
            self._connections.add(connection)
            try:
                await self._track(asyncio.create_task(self._forward(connection, listen, reader, writer)))
            finally:
                self._connections.discard(connection)

        proxy = await asyncio.start_server(on_connect, "127.0.0.1", 0, limit=CHUNK_BYTES)
        self._proxies.append(proxy)
        port: int = proxy.sockets[0].getsockname()[1]
        return port

    def add_rule(self, request: dict[str, Any]) -> int:
        """Activates a rule and returns its ID."""
        self._last_rule_id += 1
        values = {
            name: request[name] for name in ("partitioned", "delay", "jitter", "loss") if name in request
        }
        self._rules[self._last_rule_id] = Rule(frozenset(request["from"]), frozenset(request["to"]), **values)
        self._notify_changed()
        return self._last_rule_id

    def remove_rule(self, rule_id: int) -> None:
        """Deactivates a rule."""
        self._rules.pop(rule_id, None)
        self._notify_changed()

    def _track(self, task: asyncio.Task[None]) -> asyncio.Task[None]:
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def _notify_changed(self) -> None:
        async def notify() -> None:
            async with self._changed:
                self._changed.notify_all()

        self._track(asyncio.create_task(notify()))

    async def _rules_for(self, connection: Connection, inbound: bool) -> list[Rule]:
        if not self._rules:
            return []
        if connection.source is None:
            await self._identify_sources()
        source = connection.source or CLIENTS
        direction = (source, connection.target) if inbound else (connection.target, source)
        return [rule for rule in self._rules.values() if rule.applies_to(*direction)]

    async def _identify_sources(self) -> None:
        """Identifies the sources of all open connections in one batch, because the lookup is slow."""
        unidentified = {connection for connection in self._connections if connection.source is None}
        async with self._lookup_lock:
            if unidentified := {connection for connection in unidentified if connection.source is None}:
                owners = await asyncio.get_running_loop().run_in_executor(None, self._find_owners)
                for connection in unidentified:
                    connection.source = owners.get(connection.ports, CLIENTS)

    async def _wait_until_healed(self, connection: Connection, inbound: bool) -> None:
        """Waits until the link is not partitioned."""
        while any(rule.partitioned for rule in await self._rules_for(connection, inbound)):
            async with self._changed:
                await self._changed.wait()

    async def _sample_delay(self, connection: Connection, inbound: bool) -> float:
        delay = 0.0
        for rule in await self._rules_for(connection, inbound):
            delay += rule.delay + rule.jitter * self._random.random()
            rto = INITIAL_RTO
            while self._random.random() < rule.loss and rto < MAX_RTO:
                delay += rto
                rto *= 2
        return delay

    async def _forward(
        self, connection: Connection, listen: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Connects to the server and forwards data in both directions until both sides close or one fails."""
        try:
            await self._wait_until_healed(connection, True)
            server_reader, server_writer = await asyncio.open_connection(
                "127.0.0.1", listen, limit=CHUNK_BYTES
            )
        except OSError:
            # The proxy has already accepted the connection, so a reset is the closest thing to a refusal.
            writer.transport.abort()
            return
        tasks: list[asyncio.Task[None]] = []
        for inbound, source, target in ((True, reader, server_writer), (False, server_reader, writer)):
            in_flight: asyncio.Queue[Chunk] = asyncio.Queue(MAX_IN_FLIGHT)
            tasks.append(
                self._track(asyncio.create_task(self._enqueue(connection, inbound, source, in_flight)))
            )
            tasks.append(
                self._track(asyncio.create_task(self._deliver(connection, inbound, in_flight, target)))
            )
        await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        writer.transport.abort()
        server_writer.transport.abort()

    async def _enqueue(
        self,
        connection: Connection,
        inbound: bool,
        reader: asyncio.StreamReader,
        in_flight: asyncio.Queue[Chunk],
    ) -> None:
        """Reads chunks from one side and queues each with its delivery time. An empty chunk marks the end."""
        while True:
            data = await reader.read(CHUNK_BYTES)
            deliver_at = asyncio.get_running_loop().time() + await self._sample_delay(connection, inbound)
            await in_flight.put((deliver_at, data))
            if not data:
                return

    async def _deliver(
        self,
        connection: Connection,
        inbound: bool,
        in_flight: asyncio.Queue[Chunk],
        writer: asyncio.StreamWriter,
    ) -> None:
        """Delivers queued chunks in order, each at its delivery time."""
        while True:
            deliver_at, data = await in_flight.get()
            if (remaining := deliver_at - asyncio.get_running_loop().time()) > 0:
                await asyncio.sleep(remaining)
            await self._wait_until_healed(connection, inbound)
            if not data:
                writer.write_eof()
                return
            writer.write(data)
            await writer.drain()
