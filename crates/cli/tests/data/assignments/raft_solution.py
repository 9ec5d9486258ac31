"""A solution of `assignments/raft`. With the argument `quiet`, it does not report its state.

`examples/nodes/raft.py` is a second correct solution, which does not use the assignment's runtime.
"""

import random
import sys
from typing import Any

from runtime import TEMPORARILY_UNAVAILABLE, Body, Message, Node, Timer, error, execute

HEARTBEAT_INTERVAL = 0.1
ELECTION_TIMEOUT_RANGE = (0.3, 0.6)


class Raft(Node):
    def start(self) -> None:
        state = self.load()
        self.term: int = state.get("term", 0)
        self.voted_for: str | None = state.get("vote")
        self.log: list[Body] = state.get("log", [{"term": 0}])
        self.commit_index = self.last_applied = 0
        self.role = "follower"
        self.leader: str | None = None
        self.store: dict[str, Any] = {}
        self.last_request: dict[str, int] = {}
        self.election_timer = Timer(self.start_election)
        self.reset_election_timer()
        self.every(HEARTBEAT_INTERVAL, self.replicate)

    def reported_state(self) -> Body:
        if "quiet" in sys.argv:
            return {}
        terms = [entry["term"] for entry in self.log]
        state = {"role": self.role, "term": self.term, "commit": self.commit_index, "log": terms}
        return {**state, "first_index": 0, "protocol": "raft"}

    def persist(self) -> None:
        self.save({"term": self.term, "vote": self.voted_for, "log": self.log})

    def call(self, peer: str, kind: str, **content: object) -> None:
        self.send(peer, {"type": kind, "term": self.term, **content})

    def is_current(self, message: Message) -> bool:
        """Adopts a later term, and returns whether the message is from the current one."""
        term: int = message.body["term"]
        if term > self.term:
            self.term, self.voted_for, self.role, self.leader = term, None, "follower", None
            self.persist()
        return term == self.term

    # Leader election.

    def reset_election_timer(self) -> None:
        self.election_timer.cancel()
        self.election_timer = self.after(random.uniform(*ELECTION_TIMEOUT_RANGE), self.start_election)

    def start_election(self) -> None:
        self.reset_election_timer()
        if self.role == "leader":
            return
        self.term, self.voted_for, self.role, self.leader = self.term + 1, self.id, "candidate", None
        self.votes = {self.id}
        self.persist()
        for peer in self.peers:
            self.call(peer, "request_vote", last=[self.log[-1]["term"], len(self.log)])

    def is_up_to_date(self, last_term: int, length: int) -> bool:
        own_term: int = self.log[-1]["term"]
        return last_term > own_term or (last_term == own_term and length >= len(self.log))

    def on_request_vote(self, request: Message) -> None:
        is_eligible = self.is_current(request) and self.voted_for in (None, request.src)
        granted = is_eligible and self.is_up_to_date(*request.body["last"])
        if granted:
            self.voted_for = request.src
            self.persist()
            self.reset_election_timer()
        self.call(request.src, "vote", granted=granted)

    def on_vote(self, vote: Message) -> None:
        if self.is_current(vote) and self.role == "candidate" and vote.body["granted"]:
            self.votes.add(vote.src)
            if len(self.votes) >= self.majority:
                self.role, self.leader = "leader", self.id
                self.next_index = dict.fromkeys(self.peers, len(self.log))
                self.match_index = dict.fromkeys(self.peers, 0)
                self.replicate()

    # Clients.

    def on_request(self, request: Message) -> None:
        if self.role != "leader":
            if self.leader:
                self.forward(request, self.leader)
            else:
                self.reply(request, error(TEMPORARILY_UNAVAILABLE, "no leader"))
        else:
            self.log.append({"term": self.term, "client": request.src, "request": request.body})
            self.persist()
            self.replicate()

    on_read = on_write = on_cas = on_request

    def commit(self, index: int) -> None:
        self.commit_index = max(self.commit_index, index)
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            entry = self.log[self.last_applied]
            client, request = entry["client"], entry["request"]
            if request["msg_id"] > self.last_request.get(client, 0):
                self.last_request[client] = request["msg_id"]
                response = execute(self.store, request)
                if self.role == "leader":
                    self.reply(Message(client, request), response)

    # Log replication.

    def replicate(self) -> None:
        if self.role == "leader":
            for peer in self.peers:
                self.send_entries(peer)

    def send_entries(self, peer: str) -> None:
        index = self.next_index[peer]
        previous = [index - 1, self.log[index - 1]["term"]]
        self.call(peer, "append", previous=previous, entries=self.log[index:], commit=self.commit_index)

    def on_append(self, append: Message) -> None:
        index, term = append.body["previous"]
        if not self.is_current(append):
            self.call(append.src, "appended", retry_from=index + 1)
            return
        self.role, self.leader = "follower", append.src
        self.reset_election_timer()
        if index >= len(self.log) or self.log[index]["term"] != term:
            # Every committed entry matches the leader's log.
            self.call(append.src, "appended", retry_from=self.commit_index + 1)
            return
        entries = append.body["entries"]
        for offset, entry in enumerate(entries):
            position = index + 1 + offset
            if position >= len(self.log) or self.log[position]["term"] != entry["term"]:
                self.log[position:] = entries[offset:]
                self.persist()
                break
        self.commit(min(append.body["commit"], index + len(entries)))
        self.call(append.src, "appended", match=index + len(entries))

    def on_appended(self, response: Message) -> None:
        if not self.is_current(response) or self.role != "leader":
            return
        peer = response.src
        if "match" not in response.body:
            self.next_index[peer] = min(self.next_index[peer], response.body["retry_from"])
            return
        self.match_index[peer] = max(self.match_index[peer], response.body["match"])
        self.next_index[peer] = self.match_index[peer] + 1
        index = sorted([len(self.log) - 1, *self.match_index.values()])[-self.majority]
        if self.log[index]["term"] == self.term:
            self.commit(index)


Raft().run()
