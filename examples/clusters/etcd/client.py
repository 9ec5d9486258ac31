"""A client of one etcd member's JSON gateway."""

import json
import os
import random
from base64 import b64decode, b64encode
from http.client import HTTPConnection, HTTPException
from typing import Any


class Store:
    unknown = (HTTPException,)

    def __init__(self, index: int) -> None:
        self.node = f"etcd{index % 3 + 1}"
        self.http = HTTPConnection(self.node, 2379, timeout=1)

    def post(self, endpoint: str, key: str, **fields: object) -> Any:
        body = json.dumps({"key": b64encode(key.encode()).decode(), **fields})
        self.http.request("POST", f"/v3/kv/{endpoint}", body.encode())
        response = self.http.getresponse()
        if response.status != 200:
            raise HTTPException(response.read())
        return json.load(response)

    def read(self, key: str) -> bytes | None:
        entries = self.post("range", key, serializable=os.environ["READS"] == "serializable").get("kvs")
        return b64decode(entries[0]["value"]) if entries else None

    def write(self, key: str, value: int) -> None:
        self.post("put", key, value=b64encode(b"%d" % value).decode())

    def close(self) -> None:
        self.http.close()


class AnyServer(Store):
    """Sends each request to a random member, because a member with damaged files may stay down."""

    def post(self, endpoint: str, key: str, **fields: object) -> Any:
        self.close()
        super().__init__(random.randrange(3))
        return super().post(endpoint, key, **fields)
