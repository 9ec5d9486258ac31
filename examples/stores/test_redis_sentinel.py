"""Redis with Sentinel failover.

Replication is asynchronous. Reads from the master are linearizable as long as there is no failover. If the
master is partitioned, Sentinel promotes a replica, and the writes that the old master then acknowledges are
lost.
"""

import shutil
import time
from typing import Any

import pytest

import anachron as an

redis = pytest.importorskip("redis", reason="redis-py not found; run `pip install redis`")
from redis.backoff import NoBackoff  # noqa: E402
from redis.retry import Retry  # noqa: E402

pytestmark = pytest.mark.skipif(
    not shutil.which("redis-sentinel"), reason="Sentinel not found; run `apt-get install redis-sentinel`"
)
NO_RETRIES = {"retry": Retry(NoBackoff(), 0), "socket_timeout": 1}
"""Sets a timeout and disables retries, which could apply a write twice."""


@pytest.fixture
def servers(lab: an.Lab) -> list[an.Node]:
    servers = lab.nodes("r1", "r2", "r3")
    for node in servers:
        config = f"port {node.listen}\nreplica-announce-port {node.port}\nreplica-announce-ip 127.0.0.1\n"
        config += 'bind 127.0.0.1\nsave ""\nrepl-diskless-sync-delay 0\n'
        config += f"replicaof 127.0.0.1 {servers[0].port}\n" if node is not servers[0] else ""
        (node.directory / "redis.conf").write_text(config)
        node.start("redis-server", node.directory / "redis.conf")
    wait_until(lambda: redis.Redis(port=servers[0].port).info("replication")["connected_slaves"] == 2)
    return servers


def wait_until(condition: Any) -> None:
    for _ in range(300):
        if condition():
            return
        time.sleep(0.1)
    raise TimeoutError("the cluster did not form within 30 s")


class Client:
    """A client of the server that a subclass selects in `connect`."""

    def __init__(self, index: int) -> None:
        self.node, self.redis = self.connect(index)

    def connect(self, index: int) -> Any:
        raise NotImplementedError

    def read(self, key: str) -> Any:
        return self.redis.get(key)

    def write(self, key: str, value: int) -> None:
        self.redis.set(key, value)


def test_no_failover(lab: an.Lab, servers: list[an.Node]) -> None:
    class MasterClient(Client):
        def connect(self, index: int) -> Any:
            return servers[0], redis.Redis(port=servers[0].port, **NO_RETRIES)

    lab.every(
        "1s",
        lab.pause(servers, "500ms"),
        lab.partition(servers, "1s"),
        lab.slow(servers, "50ms", clients=True),
    )
    lab.clients(6, MasterClient, seconds=6)
    lab.check()


def test_partitioned_master(lab: an.Lab, servers: list[an.Node]) -> None:
    sentinels = lab.nodes("s1", "s2", "s3")
    for node in sentinels:
        config = f"port {node.listen}\nsentinel announce-port {node.port}\nsentinel announce-ip 127.0.0.1\n"
        config += f"bind 127.0.0.1\nsentinel monitor m 127.0.0.1 {servers[0].port} 2\nsentinel down-after-milliseconds m 1000\n"
        (node.directory / "sentinel.conf").write_text(config)
        node.start("redis-sentinel", node.directory / "sentinel.conf")
    sentinel = redis.Redis(port=sentinels[0].port, decode_responses=True)
    wait_until(
        lambda: (
            (master := sentinel.sentinel_master("m"))["num-other-sentinels"] == 2
            and master["num-slaves"] == 2
        )
    )

    class SentinelClient(Client):
        """Looks up the master in Sentinel. Every third client stays with the old master, as if partitioned with it."""

        def connect(self, index: int) -> Any:
            self.pinned = index % 3 == 0
            self.connections = {
                node.port: (node, redis.Redis(port=node.port, **NO_RETRIES)) for node in servers
            }
            return self.connections[servers[0].port]

        def find_master(self) -> None:
            if not self.pinned:
                self.node, self.redis = self.connections[
                    int(sentinel.sentinel_get_master_addr_by_name("m")[1])
                ]

        def read(self, key: str) -> Any:
            self.find_master()
            return super().read(key)

        def write(self, key: str, value: int) -> None:
            self.find_master()
            super().write(key, value)

    lab.at("1s", lab.partition(servers[0], "30s"))
    lab.clients(6, SentinelClient, seconds=30, rate=200)
    assert lab.verdict().verdict == "not-linearizable"
