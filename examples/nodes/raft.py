"""A key-value store for the `lin-kv` workload, replicated with Raft (Ongaro and Ousterhout, 2014).

    anachron test -w lin-kv --bin python3 --nemesis partition,kill -- examples/nodes/raft.py

The term, vote and log are persisted in a journal. `--forget-votes` injects a bug: the vote is not persisted,
so a restarted node can vote twice in one term and two leaders can be elected.
"""

import json
import os
import random
import select
import sys
import time
from pathlib import Path

HEARTBEAT = 0.1
ELECTION = (0.3, 0.6)
FORGETS_VOTES = "--forget-votes" in sys.argv


def send(src, dest, body):
    print(json.dumps({"src": src, "dest": dest, "body": body}))


class Journal:
    """Persistent state, stored as one update per line."""

    def __init__(self):
        directory = Path(os.environ.get("ANACHRON_DISK", "."))
        path = directory / "raft.journal"
        self.lines = path.read_text().splitlines() if path.exists() else []
        self.file = path.open("a")

    def write(self, change):
        self.file.write(json.dumps(change) + "\n")
        self.file.flush()


class Node:
    def __init__(self, name, names):
        self.name = name
        self.peers = [peer for peer in names if peer != name]
        self.majority = len(names) // 2 + 1
        # Persistent state. The log starts with a sentinel entry.
        self.term, self.vote, self.log = 0, None, [{"term": 0}]
        self.journal = Journal()
        self.recover()
        # Volatile state.
        self.leader = None
        self.committed = self.applied = 0
        self.store = {}
        self.last_request = {}
        self.become_follower()

    def recover(self):
        for line in self.journal.lines:
            change = json.loads(line)
            if "term" in change:
                self.term, self.vote = change["term"], change["vote"]
            else:
                self.log[change["at"] :] = change["entries"]

    def set_term(self, term, vote):
        self.term, self.vote = term, vote
        self.journal.write({"term": term, "vote": None if FORGETS_VOTES else vote})

    def write_log(self, at, entries):
        """Replaces the log from index `at` onwards with `entries`."""
        self.log[at:] = entries
        self.journal.write({"at": at, "entries": entries})

    def report_state(self):
        """Reports the node's state to Anachron, which shows it in HTML reports."""
        state = {"role": self.role, "term": self.term, "commit": self.committed, **self.store}
        print("@state", json.dumps(state), file=sys.stderr)

    # Leader election.

    def reset_election_timer(self):
        self.deadline = self.election_deadline = time.monotonic() + random.uniform(*ELECTION)

    def become_follower(self):
        self.role = "follower"
        self.reset_election_timer()
        self.report_state()

    def start_election(self):
        self.role, self.leader = "candidate", None
        self.set_term(self.term + 1, self.name)
        self.votes = {self.name}
        self.reset_election_timer()
        self.report_state()
        self.request_votes()
        self.count_votes()

    def request_votes(self):
        """Requests a vote from each peer that has not granted one. Repeats until the election ends."""
        self.deadline = min(self.election_deadline, time.monotonic() + HEARTBEAT)
        last = len(self.log) - 1
        for peer in self.peers:
            if peer not in self.votes:
                self.send_to_peer(peer, "request_vote", last=last, last_term=self.log[last]["term"])

    def count_votes(self):
        if self.role == "candidate" and len(self.votes) >= self.majority:
            self.role, self.leader = "leader", self.name
            self.next = dict.fromkeys(self.peers, len(self.log))
            self.matches = dict.fromkeys(self.peers, 0)
            self.report_state()
            # Append a no-op, which commits the entries of earlier terms.
            self.add({})

    def tick(self):
        """Handles the expiry of the timer."""
        if self.role == "leader":
            self.replicate()
        elif self.role == "candidate" and time.monotonic() < self.election_deadline:
            self.request_votes()
        else:
            self.start_election()

    # Log replication.

    def add(self, entry):
        self.write_log(len(self.log), [{"term": self.term, **entry}])
        self.replicate()
        self.commit()

    def replicate(self):
        self.deadline = time.monotonic() + HEARTBEAT
        for peer in self.peers:
            before = self.next[peer] - 1
            entries = self.log[before + 1 :]
            before_term = self.log[before]["term"]
            self.send_to_peer(
                peer, "append", before=before, before_term=before_term, entries=entries, committed=self.committed
            )

    def commit(self):
        """Advances the commit index. Only an entry from the current term is committed by counting replicas."""
        indices = sorted([len(self.log) - 1, *self.matches.values()], reverse=True)
        index = indices[self.majority - 1]
        if index > self.committed and self.log[index]["term"] == self.term:
            self.committed = index
            self.apply()

    def apply(self):
        while self.applied < self.committed:
            self.applied += 1
            entry = self.log[self.applied]
            if "request" not in entry:
                continue
            client, request = entry["client"], entry["request"]
            # Ignore duplicated requests.
            if request["msg_id"] <= self.last_request.get(client, 0):
                continue
            self.last_request[client] = request["msg_id"]
            response = self.execute(request)
            if self.role == "leader" and entry["term"] == self.term:
                send(self.name, client, {**response, "in_reply_to": request["msg_id"]})
        self.report_state()

    def execute(self, request):
        key = request["key"]
        if request["type"] == "write":
            self.store[key] = request["value"]
            return {"type": "write_ok"}
        if key not in self.store:
            return {"type": "error", "code": 20, "text": "key not found"}
        if request["type"] == "read":
            return {"type": "read_ok", "value": self.store[key]}
        if self.store[key] != request["from"]:
            return {"type": "error", "code": 22, "text": f"the value is {self.store[key]}"}
        self.store[key] = request["to"]
        return {"type": "cas_ok"}

    # Message handlers.

    def send_to_peer(self, peer, kind, **content):
        send(self.name, peer, {"type": kind, "term": self.term, **content})

    def on_message(self, src, body):
        kind = body["type"]
        if kind in ("read", "write", "cas"):
            return self.on_request(src, body)
        if body["term"] > self.term:
            self.set_term(body["term"], None)
            self.leader = None
            self.become_follower()
        return getattr(self, "on_" + kind)(src, body)

    def on_request(self, client, request):
        if self.role == "leader":
            self.add({"client": client, "request": request})
        elif self.leader:
            # Forward the request. The leader responds directly to the client.
            send(client, self.leader, request)
        else:
            error = {"type": "error", "code": 11, "text": "no leader", "in_reply_to": request["msg_id"]}
            send(self.name, client, error)

    def on_request_vote(self, candidate, body):
        last = len(self.log) - 1
        is_up_to_date = (body["last_term"], body["last"]) >= (self.log[last]["term"], last)
        granted = body["term"] == self.term and self.vote in (None, candidate) and is_up_to_date
        if granted:
            self.set_term(self.term, candidate)
            self.reset_election_timer()
        self.send_to_peer(candidate, "vote", granted=granted)

    def on_vote(self, voter, body):
        # This node may have restarted since it requested the vote.
        if self.role == "candidate" and body["term"] == self.term and body["granted"]:
            self.votes.add(voter)
            self.count_votes()

    def on_append(self, leader, body):
        if body["term"] < self.term:
            return self.send_to_peer(leader, "appended", matches=None, length=len(self.log))
        if self.role != "follower":
            self.become_follower()
        self.leader = leader
        self.reset_election_timer()
        before, entries = body["before"], body["entries"]
        if before >= len(self.log) or self.log[before]["term"] != body["before_term"]:
            return self.send_to_peer(leader, "appended", matches=None, length=min(before, len(self.log)))
        # A delayed message may repeat existing entries, so truncate only at a conflict.
        for index, entry in enumerate(entries, before + 1):
            if index >= len(self.log) or self.log[index]["term"] != entry["term"]:
                self.write_log(index, entries[index - before - 1 :])
                break
        matches = before + len(entries)
        if min(body["committed"], matches) > self.committed:
            self.committed = min(body["committed"], matches)
            self.apply()
        return self.send_to_peer(leader, "appended", matches=matches, length=len(self.log))

    def on_appended(self, follower, body):
        if self.role != "leader" or body["term"] != self.term:
            return
        if body["matches"] is None:
            # The consistency check failed. Retry from an earlier index.
            self.next[follower] = max(1, min(self.next[follower] - 1, body["length"]))
        else:
            self.matches[follower] = max(self.matches[follower], body["matches"])
            self.next[follower] = self.matches[follower] + 1
            self.commit()


def main():
    node, rest = None, b""
    while True:
        timeout = max(0, node.deadline - time.monotonic()) if node else None
        if select.select([0], [], [], timeout)[0]:
            read = os.read(0, 1 << 16)
            if not read:
                return
            *lines, rest = (rest + read).split(b"\n")
            for line in lines:
                message = json.loads(line)
                src, body = message["src"], message["body"]
                if body["type"] == "init":
                    node = Node(body["node_id"], body["node_ids"])
                    send(node.name, src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
                else:
                    node.on_message(src, body)
        if node and time.monotonic() >= node.deadline:
            node.tick()
        sys.stdout.flush()


main()
