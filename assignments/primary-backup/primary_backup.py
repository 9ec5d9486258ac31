"""A key-value store with primary-backup replication. README.md describes the assignment."""

from typing import Any

from runtime import NOT_SUPPORTED, Body, Message, Node, error

HEARTBEAT_INTERVAL = 0.1
FAILURE_TIMEOUT = 0.5


class PrimaryBackup(Node):
    """The primary or one of its backups."""

    def start(self) -> None:
        """Initializes the node."""
        # `runtime.execute(self.store, request.body)` executes a request and returns its response.
        self.store: dict[str, Any] = {}
        # The node that this one regards as the primary.
        self.primary = self.nodes[0]

    def reported_state(self) -> Body:
        """Returns the state that the grader checks against the invariants. See "Report your state" in README.md.

        `store` must include every update that this node has acknowledged. If your backups apply updates later, remove `protocol`.
        """
        return {"protocol": "primary-backup", "primary": self.primary, "store": self.store}

    def on_request(self, request: Message) -> None:
        """Handles a client's `read`, `write` or `cas`."""
        self.reply(request, error(NOT_SUPPORTED, "requests are not implemented"))

    on_read = on_write = on_cas = on_request

    # Add a handler for each message of your protocol. For example, `on_heartbeat` receives the message sent by
    # `self.send(peer, {"type": "heartbeat"})`.


if __name__ == "__main__":
    PrimaryBackup().run()
