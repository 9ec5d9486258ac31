"""A `lin-kv` node that relies on everything that Maelstrom guarantees. The first node owns the data.

It takes only small integers, executes a duplicated message twice, and exits if its clock goes back. Its arguments are traits and bugs:

    slow-answer   responds after 300 ms
    slow-read     responds to a read after 2 s
    slow-start    refuses requests for 4 s after each start
    disk          keeps its data in a file
    service       keeps its data in the `lin-kv` service
    node-zero     takes the owner to be n0

    early-ack     acknowledges a write before the owner has it
    no-sync       with `disk`, never syncs the file
    exits         raises an exception at the owner's 30th request
    stalls        ignores every request after the owner's 30th
    loops         relays a request to itself while the owner is silent
"""

import json
import os
import select
import sys
import time
from typing import Any

Body = dict[str, Any]

TRAITS = set(sys.argv[1:])
STARTED = time.monotonic()


class Node:
    def __init__(self, name: str, names: list[str]) -> None:
        self.name, self.names = name, names
        self.owner = "n0" if "node-zero" in TRAITS else names[0]
        self.data: dict[int, int] = {}
        self.responses: list[tuple[float, str, Body]] = []
        self.waiting: list[tuple[str, int]] = []
        self.requests, self.heard, self.wall_clock = 0, time.monotonic(), time.time()
        self.next_heartbeat = 0.0 if "loops" in TRAITS and name == self.owner else None
        if "disk" in TRAITS:
            self.open_log()

    def open_log(self) -> None:
        directory = os.environ["ANACHRON_DISK"]
        self.log = os.open(f"{directory}/log", os.O_RDWR | os.O_CREAT | os.O_APPEND)
        for line in os.read(self.log, 1 << 24).split(b"\n"):
            # A crash may have torn a record.
            if line.startswith(b"[") and line.endswith(b"]") and b"\0" not in line:
                key, value = json.loads(line)
                self.data[key] = value
        os.fsync(os.open(directory, os.O_RDONLY))
        self.sync()

    def sync(self) -> None:
        if "no-sync" not in TRAITS:
            os.fsync(self.log)

    def send(self, dest: str, body: Body) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def execute(self, request: Body) -> Body:
        assert all(request.get(field, 0) in range(10_000) for field in ("key", "value", "from", "to"))
        key = request["key"]
        if request["type"] != "write" and key not in self.data:
            return {"type": "error", "code": 20}
        if request["type"] == "read":
            return {"type": "read_ok", "value": self.data[key]}
        if request["type"] == "cas" and self.data[key] != request["from"]:
            return {"type": "error", "code": 22}
        self.data[key] = request.get("value", request.get("to"))
        if "disk" in TRAITS:
            os.write(self.log, f"\n[{key}, {self.data[key]}]\n".encode())
            self.sync()
        return {"type": request["type"] + "_ok"}

    def serve(self, client: str, request: Body) -> None:
        assert time.time() >= self.wall_clock
        self.wall_clock = time.time()
        reply = {"in_reply_to": request["msg_id"]}
        if "slow-start" in TRAITS and time.monotonic() < STARTED + 4:
            self.send(client, {"type": "error", "code": 11, **reply})
        elif self.name != self.owner:
            if "early-ack" in TRAITS and request["type"] == "write":
                self.send(client, {"type": "write_ok", **reply})
            is_alone = "loops" in TRAITS and time.monotonic() > self.heard + 0.5
            relay = {"type": "relay", "client": client, "request": request}
            self.send(self.name if is_alone else self.owner, relay)
        elif "service" in TRAITS:
            self.send("lin-kv", {**request, "msg_id": len(self.waiting)})
            self.waiting.append((client, request["msg_id"]))
        else:
            self.requests += 1
            if self.requests == 30 and "exits" in TRAITS:
                raise RuntimeError("the 30th request")
            if self.requests <= 30 or "stalls" not in TRAITS:
                due = time.monotonic() + (0.3 if "slow-answer" in TRAITS else 0)
                due += 2 if "slow-read" in TRAITS and request["type"] == "read" else 0
                self.responses.append((due, client, {**self.execute(request), **reply}))
                self.responses.sort(key=lambda response: response[0])

    def run_timers(self) -> float | None:
        """Does the work that is due, and returns the time until the next."""
        now = time.monotonic()
        while self.responses and self.responses[0][0] <= now:
            self.send(*self.responses.pop(0)[1:])
        if self.next_heartbeat is None:
            return self.responses[0][0] - now if self.responses else None
        if self.next_heartbeat <= now:
            self.next_heartbeat = now + 0.2
            for name in self.names[1:]:
                self.send(name, {"type": "heartbeat"})
        return self.next_heartbeat - now


def main() -> None:
    node, unread = None, b""
    while True:
        if not select.select([0], [], [], node.run_timers() if node else None)[0]:
            continue
        *lines, unread = (unread + os.read(0, 1 << 16)).split(b"\n")
        for message in map(json.loads, lines):
            body = message["body"]
            if node is None:
                node = Node(body["node_id"], body["node_ids"])
                node.send(message["src"], {"type": "init_ok", "in_reply_to": body["msg_id"]})
            elif message["src"] == "lin-kv":
                # A response from before a restart would raise an exception.
                client, number = node.waiting[body["in_reply_to"]]
                node.send(client, {**body, "in_reply_to": number})
            elif body["type"] == "heartbeat":
                node.heard = time.monotonic()
            elif body["type"] == "relay":
                node.serve(body["client"], body["request"])
            else:
                node.serve(message["src"], body)


main()
