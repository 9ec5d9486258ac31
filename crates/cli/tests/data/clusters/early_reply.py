"""A register server that is correct, unless `$REPLY` is `early`: it then replies just before it writes. Also its client."""

import os
import socket
from pathlib import Path


class Store:
    def __init__(self, index: int) -> None:
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.connect(("store", 7000))
        self.socket.settimeout(0.2)

    def request(self, text: str) -> bytes:
        self.socket.send(text.encode())
        return self.socket.recv(99)

    def read(self, key: str) -> bytes | None:
        return self.request(f"{key} ") or None

    def write(self, key: str, value: int) -> None:
        self.request(f"{key} {value}")


def serve() -> None:
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("", 7000))
    is_early = os.environ["REPLY"] == "early"
    while True:
        request, client = server.recvfrom(99)
        key, value = request.split(b" ")
        path = Path(key.decode())
        if not value:
            server.sendto(path.read_bytes() if path.exists() else b"", client)
            continue
        if is_early:
            server.sendto(b"", client)
        Path("new").write_bytes(value)
        os.rename("new", path)
        if not is_early:
            server.sendto(b"", client)


if __name__ == "__main__":
    serve()
