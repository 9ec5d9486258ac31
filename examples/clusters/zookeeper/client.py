"""A client of one ZooKeeper server, with one znode per key."""

import os
import random

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError


class Store:
    def __init__(self, index: int) -> None:
        self.node = f"zk{index % 3 + 1}"
        self.zk = KazooClient(self.node, timeout=4)
        self.zk.start(timeout=2)

    def read(self, key: str) -> object:
        if os.environ["READS"] == "quorum":
            # A dummy write brings this server up to date. `sync` does not guarantee that, because a
            # deposed leader can answer it.
            self.zk.set_async("/", b"").get(timeout=1)
        try:
            return self.zk.get_async(f"/{key}").get(timeout=1)[0]
        except NoNodeError:
            return None

    def write(self, key: str, value: int) -> None:
        try:
            self.zk.set_async(f"/{key}", b"%d" % value).get(timeout=1)
        except NoNodeError:
            self.zk.create_async(f"/{key}", b"%d" % value).get(timeout=1)

    def close(self) -> None:
        self.zk.stop()
        self.zk.close()


class AnyServer:
    """Sends each request to a random server, because a server with damaged files may stay down."""

    def __init__(self, index: int) -> None:
        self.stores: dict[int, Store] = {}

    def choose(self) -> Store:
        index = random.randrange(3)
        if index not in self.stores:
            self.stores[index] = Store(index)
        self.node = self.stores[index].node
        return self.stores[index]

    def read(self, key: str) -> object:
        return self.choose().read(key)

    def write(self, key: str, value: int) -> None:
        self.choose().write(key, value)

    def close(self) -> None:
        for store in self.stores.values():
            store.close()
