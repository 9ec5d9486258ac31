"""A key-value store, replicated with Raft. README.md describes the assignment."""

from typing import Any

from runtime import NOT_SUPPORTED, Body, Message, Node, error

HEARTBEAT_INTERVAL = 0.1
ELECTION_TIMEOUT_RANGE = (0.3, 0.6)


class Raft(Node):
    """A follower, a candidate or the leader."""

    def start(self) -> None:
        """Initializes the node, at its first start and after each crash."""
        self.term = 0
        self.voted_for: str | None = None
        # The paper numbers entries from 1, so index 0 holds a placeholder.
        self.log: list[Body] = [{"term": 0}]
        self.commit_index = self.last_applied = 0
        self.role = "follower"
        # `runtime.execute(self.store, request.body)` executes a request and returns its response.
        self.store: dict[str, Any] = {}

    def reported_state(self) -> Body:
        """Returns the state that the grader checks against Raft's invariants. Add any fields that help you debug."""
        return {
            "protocol": "raft",
            "role": self.role,
            "term": self.term,
            "commit": self.commit_index,
            "first_index": 0,
            "log": [entry["term"] for entry in self.log],
        }

    def on_request(self, request: Message) -> None:
        """Handles a client's `read`, `write` or `cas`."""
        self.reply(request, error(NOT_SUPPORTED, "requests are not implemented"))

    on_read = on_write = on_cas = on_request

    # Add a handler for each message of your protocol. For example, `on_request_vote` receives the message sent by
    # `self.send(peer, {"type": "request_vote"})`.


if __name__ == "__main__":
    Raft().run()
