"""A solution of `assignments/primary-backup`. The argument `one-at-a-time` selects another correct design.

With the argument `quiet`, it does not report its state.

The primary numbers its updates. Update 0 of each primary is a snapshot, which replaces the backup's state.
"""

import sys
import time
from typing import Any

from runtime import Body, Message, Node, execute

SWITCHES = sys.argv[1:]
HEARTBEAT_INTERVAL = 0.1
FAILURE_TIMEOUT = 0.5


class PrimaryBackup(Node):
    def start(self) -> None:
        self.store: dict[str, Any] = {}
        self.last_heard = dict.fromkeys(self.peers, time.monotonic())
        self.live = list(self.nodes)
        # The primary whose updates this node applies, and the number of the last one.
        self.source, self.applied = self.nodes[0], 0
        self.early_updates: dict[int, Body] = {}
        self.acknowledged = dict.fromkeys(self.peers, 0)
        # Each response that the primary holds back, with the update that it depends on.
        self.held: list[tuple[int, Message, Body]] = []
        self.queue: list[Message] = []
        self.every(HEARTBEAT_INTERVAL, self.tick)

    def reported_state(self) -> Body:
        state = {"protocol": "primary-backup", "primary": self.source, "store": self.store}
        return {} if "quiet" in SWITCHES else state

    # Failure detection.

    def tick(self) -> None:
        for peer in self.peers:
            self.send(peer, {"type": "heartbeat"})
        deadline = time.monotonic() - FAILURE_TIMEOUT
        self.live = [node for node in self.live if node == self.id or self.last_heard[node] > deadline]
        if self.live[0] == self.id and self.source != self.id:
            self.take_over()
        self.release_responses()

    def on_heartbeat(self, heartbeat: Message) -> None:
        self.last_heard[heartbeat.src] = time.monotonic()

    # The primary.

    def take_over(self) -> None:
        self.source, self.applied = self.id, 0
        self.acknowledged = dict.fromkeys(self.peers, -1)
        self.replicate({"snapshot": self.store})

    def on_request(self, request: Message) -> None:
        if self.source == self.id:
            self.queue.append(request)
            self.release_responses()
        else:
            self.forward(request, self.live[0])

    on_read = on_write = on_cas = on_request

    def start_request(self, request: Message) -> None:
        response = execute(self.store, request.body)
        if "one-at-a-time" in SWITCHES or response["type"] in ("write_ok", "cas_ok"):
            key = str(request.body["key"])
            self.applied += 1
            self.replicate({"changes": {key: self.store[key]} if key in self.store else {}})
        self.held.append((self.applied, request, response))

    def replicate(self, update: Body) -> None:
        for backup in self.live[1:]:
            self.send(backup, {"type": "update", "number": self.applied, **update})

    def on_ack(self, ack: Message) -> None:
        self.acknowledged[ack.src] = max(self.acknowledged[ack.src], ack.body["number"])
        self.release_responses()

    def replicated(self) -> int:
        """Returns the number of the last update that every backup has."""
        return min((self.acknowledged[backup] for backup in self.live[1:]), default=self.applied)

    def release_responses(self) -> None:
        while True:
            if self.held and self.held[0][0] <= self.replicated():
                self.reply(*self.held.pop(0)[1:])
            elif self.queue and not (self.held and "one-at-a-time" in SWITCHES):
                self.start_request(self.queue.pop(0))
            else:
                return

    # A backup.

    def on_update(self, update: Message) -> None:
        if update.src != self.source:
            self.source, self.applied, self.early_updates = update.src, -1, {}
        self.early_updates[update.body["number"]] = update.body
        for number in sorted(self.early_updates):
            if number == self.applied + 1:
                self.apply(self.early_updates.pop(number))
        self.send(update.src, {"type": "ack", "number": self.applied})

    def apply(self, update: Body) -> None:
        self.store = update.get("snapshot", self.store) | update.get("changes", {})
        self.applied = update["number"]


PrimaryBackup().run()
