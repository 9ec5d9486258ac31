"""A client that asks Sentinel for the primary, and stays connected to it until an error occurs."""

from typing import Any

from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry

OPTIONS: dict[str, Any] = {"socket_timeout": 1, "socket_connect_timeout": 1, "retry": Retry(NoBackoff(), 0)}


class Store:
    def __init__(self, index: int) -> None:
        with Redis(f"redis{index % 3 + 1}", 26379, decode_responses=True, **OPTIONS) as sentinel:
            sentinel.execute_command("SENTINEL", "CKQUORUM", "main")  # Fails until Sentinel has a quorum.
            host, port = sentinel.execute_command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main")
        self.redis: Any = Redis(host, int(port), **OPTIONS)

    def read(self, key: str) -> Any:
        # A demoted primary still serves reads, so check its role in the same transaction.
        role, value = self.redis.pipeline().role().get(key).execute()
        if role[0] != b"master":
            raise ConnectionError("the server is a replica")
        return value

    def write(self, key: str, value: int) -> None:
        self.redis.set(key, value)

    def close(self) -> None:
        self.redis.close()
