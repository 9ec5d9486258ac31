"""Linearizable registers, replicated with the ABD algorithm. README.md describes the assignment."""

from typing import Any

from runtime import NOT_SUPPORTED, Body, Message, Node, error

RETRANSMIT_INTERVAL = 0.1


class Abd(Node):
    """A replica of every register, and the coordinator of the requests that clients send to it."""

    def start(self) -> None:
        """Initializes the node."""
        # The timestamp and the value of each key that has been written.
        self.registers: dict[Any, tuple[Any, Any]] = {}

    def reported_state(self) -> Body:
        """Returns the state that the grader checks against ABD's invariants. See "Report your state" in README.md."""
        registers = {key: {"timestamp": ts, "value": value} for key, (ts, value) in self.registers.items()}
        return {"protocol": "abd", "registers": registers}

    def on_read(self, request: Message) -> None:
        """Handles a client's read of `request.body["key"]`."""
        self.reply(request, error(NOT_SUPPORTED, "reads are not implemented"))

    def on_write(self, request: Message) -> None:
        """Handles a client's write of `request.body["value"]` to `request.body["key"]`."""
        self.reply(request, error(NOT_SUPPORTED, "writes are not implemented"))

    # Add a handler for each message of your protocol. For example, `on_query` receives the message sent by
    # `self.send(peer, {"type": "query"})`.


if __name__ == "__main__":
    Abd().run()
