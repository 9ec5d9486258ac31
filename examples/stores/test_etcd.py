"""A three-member etcd cluster. Default reads are linearizable; serializable reads, which skip the quorum, are not."""

import base64
import http.client
import json
import shutil
from contextlib import closing
from typing import Any

import pytest

import anachron as an

pytestmark = pytest.mark.skipif(
    not shutil.which("etcd"), reason="etcd not found; run `apt-get install etcd-server`"
)


@pytest.fixture
def servers(lab: an.Lab) -> list[an.Node]:
    servers = lab.nodes("m1", "m2", "m3")
    url = "http://127.0.0.1:{}".format
    members = ",".join(f"{node.name}={url(node.ports('peers').public)}" for node in servers)
    for node in servers:
        addresses = {
            "listen-client-urls": url(node.listen),
            "advertise-client-urls": url(node.port),
            "listen-peer-urls": url(node.ports("peers").listen),
            "initial-advertise-peer-urls": url(node.ports("peers").public),
        }
        options = [f"--{name}={value}" for name, value in addresses.items()]
        # A member becomes ready only when there is a quorum.
        node.start(
            "etcd",
            "--name",
            node.name,
            "--data-dir",
            node.directory,
            f"--initial-cluster={members}",
            *options,
            wait=False,
        )
    for node in servers:
        node.wait()
        # A member accepts connections at once, but responds only after it has joined the cluster.
        with closing(http.client.HTTPConnection("127.0.0.1", node.port, timeout=60)) as connection:
            connection.request("GET", "/version")
            connection.getresponse()
    return servers


class Client:
    """A client of one member's JSON gateway."""

    servers: list[an.Node]
    serializable = False
    timeout = 2.0

    def __init__(self, index: int) -> None:
        self.node = self.servers[index % len(self.servers)]
        self.connection = http.client.HTTPConnection("127.0.0.1", self.node.port, timeout=self.timeout)

    def post(self, endpoint: str, **body: object) -> Any:
        self.connection.request("POST", f"/v3/kv/{endpoint}", json.dumps(body))
        response = self.connection.getresponse()
        payload = json.loads(response.read())
        if response.status != 200:
            raise ConnectionError(payload)  # A request that timed out on the server may still take effect.
        return payload

    def read(self, key: str) -> bytes | None:
        entries = self.post("range", key=encode(key), serializable=self.serializable).get("kvs")
        return base64.b64decode(entries[0]["value"]) if entries else None

    def write(self, key: str, value: int) -> None:
        self.post("put", key=encode(key), value=encode(value))

    def close(self) -> None:
        self.connection.close()


def encode(value: object) -> str:
    return base64.b64encode(str(value).encode()).decode()


def test_linearizable_reads(lab: an.Lab, servers: list[an.Node]) -> None:
    Client.servers = servers
    lab.every("2s", lab.partition(servers, "2s"), lab.pause(servers), lab.kill(servers))
    lab.clients(6, Client, seconds=10, rate=200)
    lab.check()


def test_serializable_reads(lab: an.Lab, servers: list[an.Node]) -> None:
    class SerializableClient(Client):
        serializable = True
        timeout = 0.5

    Client.servers = servers
    # The partition outlasts an election and many timeouts, so the isolated member's clients read between their writes.
    lab.at("1s", lab.partition(servers[0], "7s"))
    lab.clients(6, SerializableClient, seconds=10, rate=200)
    verdict = lab.verdict()
    assert verdict.verdict == "not-linearizable"
    assert verdict.levels["sequential"] == "holds"
