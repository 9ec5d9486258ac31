"""Drives etcd's JSON gateway, and prints the history in the format of etcd's robustness tests.

Each client sends reads, puts, transactions, deletes and maintenance requests to one member. Each member also
has two watchers, if a feature enables them: one that stays open, and one that keeps starting new watches.
"""

import itertools
import json
import os
import random
import sys
import threading
import time
from base64 import b64decode, b64encode
from collections.abc import Callable
from http.client import HTTPConnection, HTTPException, HTTPResponse
from typing import Any

Json = dict[str, Any]

MEMBERS = os.environ["ANACHRON_SERVERS"].split()[: int(os.environ["MEMBERS"])]
CHANCE = float(os.environ["CHANCE"])
FEATURES = {name for name in os.environ["FEATURES"].split() if random.random() < CHANCE}
KEYS = ["k1", "k2", "k3", "k4"]
ALL_KEYS = {"key": b64encode(b"k").decode(), "range_end": b64encode(b"l").decode()}
ERRORS = (OSError, HTTPException, ValueError)
UNAVAILABLE = 75

values = itertools.count(1)
output = threading.Lock()
open_watches: dict[int, list[Json]] = {}
unanswered: dict[int, Json] = {}


class Seen:
    """What any client has observed, from which later requests take their revisions."""

    revision = 1
    compacted = 1
    term = 0
    modified = dict.fromkeys(KEYS, 0)


def encode(text: str) -> str:
    return b64encode(text.encode()).decode()


def emit(record: Json) -> None:
    with output:
        unanswered.pop(record.get("ClientId", -1), None)
        print(json.dumps(record), flush=True)


def post(http: HTTPConnection, path: str, *messages: Json) -> HTTPResponse:
    http.request("POST", f"/v3/{path}", "".join(map(json.dumps, messages)).encode())
    response = http.getresponse()
    if response.status != 200:
        raise HTTPException(response.read().decode())
    return response


def to_entry(pair: Json) -> Json:
    value = {"Value": b64decode(pair["value"]).decode()}
    return {"Value": value, "ModRevision": int(pair["mod_revision"]), "Version": int(pair["version"])}


def recent_revision() -> int:
    return max(1, Seen.revision - random.randint(0, 10))


def read_request(revision: int) -> Json:
    return {"Type": "range", "Range": {"Start": "k", "End": "l", "Revision": revision}}


class Client:
    def __init__(self, index: int) -> None:
        self.index, self.member = index, MEMBERS[index % len(MEMBERS)]
        self.http = HTTPConnection(self.member, 2379, timeout=2)

    def call(
        self,
        request: Json,
        path: str,
        message: Json,
        decode: Callable[[Json], Json],
        if_rejected: Json | None = None,
    ) -> bool:
        """Sends one request and records it. Returns whether it succeeded."""
        try:
            if self.http.sock is None:
                self.http.connect()
        except OSError:
            return False
        start = time.monotonic_ns()
        unanswered[self.index] = {"ClientId": self.index, "Input": request, "Call": start}
        try:
            reply = json.load(post(self.http, path, message))
            revision = int(reply["header"]["revision"])
            result = {"Revision": revision, **decode(reply)}
            Seen.revision = max(Seen.revision, revision)
        except ERRORS as error:
            self.http.close()
            if "has been compacted" in str(error) or "future revision" in str(error):
                request, result = if_rejected or request, {"ClientError": str(error)}
            else:
                result = {"Error": str(error) or repr(error)}
        record = {"ClientId": self.index, "Input": request, "Output": {**result, "member-id": self.member}}
        emit({**record, "Call": start, "Return": time.monotonic_ns()})
        return "Revision" in result

    def read(self, revision: int = 0) -> bool:
        def decode(reply: Json) -> Json:
            pairs = [
                {"Key": b64decode(pair["key"]).decode(), **to_entry(pair)} for pair in reply.get("kvs", [])
            ]
            Seen.modified.update({pair["Key"]: pair["ModRevision"] for pair in pairs})
            return {"Range": {"KVs": pairs, "Count": int(reply.get("count", 0))}}

        return self.call(read_request(revision), "kv/range", {**ALL_KEYS, "revision": revision}, decode)

    def put(self, is_conditional: bool = False, read_revision: int = 0) -> bool:
        """Puts a new value in a transaction, which may also compare the key or read an old revision."""
        key, value = random.choice(KEYS), str(next(values))
        step = {"Type": "put-operation", "Put": {"Key": key, "Value": {"Value": value}}}
        txn: Json = {"OperationsOnSuccess": [step]}
        message: Json = {"success": [{"request_put": {"key": encode(key), "value": encode(value)}}]}
        if is_conditional:
            txn["Conditions"] = [{"Key": key, "ExpectedRevision": Seen.modified[key]}]
            message["compare"] = [{"key": encode(key), "target": "MOD", "mod_revision": Seen.modified[key]}]
        if read_revision:
            message["success"].insert(0, {"request_range": {**ALL_KEYS, "revision": read_revision}})

        def decode(reply: Json) -> Json:
            return {"Txn": {"Results": [{}]} if reply.get("succeeded") else {"Failure": True}}

        # The format has no old revisions in transactions, so the history gets only the put. A rejected
        # transaction must have no effect, so the history then gets only the read that caused the rejection.
        if_rejected = read_request(read_revision)
        return self.call({"Type": "txn", "Txn": txn}, "kv/txn", message, decode, if_rejected)

    def delete(self) -> bool:
        def decode(reply: Json) -> Json:
            return {"Txn": {"Results": [{"Deleted": int(reply.get("deleted", 0))}]}}

        key = random.choice(KEYS)
        txn = {"OperationsOnSuccess": [{"Type": "delete-operation", "Delete": {"Key": key}}]}
        return self.call({"Type": "txn", "Txn": txn}, "kv/deleterange", {"key": encode(key)}, decode)

    def compact(self) -> bool:
        revision = Seen.compacted = Seen.revision
        request = {"Type": "compact", "Compact": {"Revision": revision}}
        # etcd reads the response's revision after the compaction, so it may include later writes.
        result = {"Compact": {}, "Revision": -1}
        return self.call(request, "kv/compaction", {"revision": revision}, lambda _: result)

    def defragment(self) -> None:
        try:
            post(self.http, "maintenance/defragment", {}).read()
        except ERRORS:
            self.http.close()

    def run(self, end: float) -> None:
        rate = float(os.environ["ANACHRON_RATE"]) / int(os.environ["ANACHRON_CLIENTS"])
        weights: dict[Callable[[], object], int] = {
            self.read: 6,
            self.put: 3,
            lambda: self.put(is_conditional=True): 1,
            self.delete: 4 * ("delete" in FEATURES),
            self.compact: 3 * ("compact" in FEATURES),
            self.defragment: 2 * ("defragment" in FEATURES),
            lambda: self.read(recent_revision()): "past-read" in FEATURES,
            lambda: self.put(read_revision=recent_revision()): "past-read-txn" in FEATURES,
        }
        while time.monotonic() < end:
            time.sleep(random.expovariate(rate))
            random.choices(list(weights), list(weights.values()))[0]()
        while not (self.read() and self.put()):
            time.sleep(0.2)


def to_event(event: Json) -> Json:
    pair = event["kv"]
    fields = {"Key": b64decode(pair["key"]).decode(), "Revision": int(pair["mod_revision"])}
    if event.get("type") == "DELETE":
        return {"Type": "delete-operation", **fields}
    entry = to_entry(pair)
    return {"Type": "put-operation", "Value": entry["Value"], "IsCreate": entry["Version"] == 1, **fields}


def watch(member: str, start: int, records: list[Json], is_brief: bool) -> None:
    """Opens one stream with a watch of all keys for each record, and adds the responses to the records."""
    http = HTTPConnection(member, 2379, timeout=5 if is_brief else 60)
    messages: list[Json] = [{"create_request": {**ALL_KEYS, "start_revision": start}}] * len(records)
    if is_brief and len(records) == 1 and "progress" in FEATURES and random.random() < 0.5:
        messages.append({"progress_request": {}})
    canceled = 0
    try:
        for line in post(http, "watch", *messages):
            result = json.loads(line).get("result")
            if result is None:
                return
            # A progress notification has the ID -1, because it is for the whole stream.
            responses = records[int(result.get("watch_id", 0))]["Responses"]
            if result.get("canceled"):
                canceled += 1
            elif not result.get("created"):
                events = [to_event(event) for event in result.get("events", [])]
                header = {"Revision": int(result["header"]["revision"]), "Time": time.monotonic_ns()}
                responses.append({"Events": events, "IsProgressNotify": not events, **header})
            if canceled == len(records) or (is_brief and len(responses) > 2):
                return
    except ERRORS:
        return
    finally:
        http.close()


def run_watcher(member: str, is_brief: bool) -> None:
    while True:
        time.sleep(random.expovariate(2 if is_brief else 10))
        starts = [0] if "watch" in FEATURES else []
        if "past-watch" in FEATURES:
            starts += [Seen.compacted, recent_revision()]
        if "future-watch" in FEATURES:
            starts += [Seen.revision + random.randint(2, 100)]
        if not starts:
            return
        start = random.choice(starts)
        # Client libraries multiplex all the watches of a process on one stream.
        count = 200 if is_brief and "shared-stream" in FEATURES and random.random() < 0.05 else 1
        request = {"Key": "k", "WithPrefix": True, "Revision": start}
        records = [{"Request": request, "Responses": []} for _ in range(count)]
        open_watches[threading.get_ident()] = records
        watch(member, start, records, is_brief)
        emit_watches(open_watches.pop(threading.get_ident()))


def emit_watches(records: list[Json]) -> None:
    for record in records:
        if record["Responses"]:
            emit(record)


def report_leader() -> None:
    """Logs each change of leader, so that faults can target it."""
    for member in itertools.cycle(MEMBERS):
        time.sleep(0.15)
        http = HTTPConnection(member, 2379, timeout=0.1)
        try:
            status = json.load(post(http, "maintenance/status", {}))
            if status.get("leader") == status["header"]["member_id"] and int(status["raftTerm"]) > Seen.term:
                Seen.term = int(status["raftTerm"])
                print(f"anachron: leader {member}", file=sys.stderr, flush=True)
        except ERRORS:
            pass
        finally:
            http.close()


def main() -> int:
    print("features:", *sorted(FEATURES), file=sys.stderr, flush=True)
    threading.Thread(target=report_leader, daemon=True).start()
    for member in MEMBERS:
        while True:
            try:
                post(HTTPConnection(member, 2379, timeout=1), "kv/range", ALL_KEYS)
                break
            except ERRORS:
                time.sleep(0.2)
    print(flush=True)
    end = time.monotonic() + float(os.environ["ANACHRON_DURATION"])
    for arguments in itertools.product(MEMBERS, [False, True]):
        threading.Thread(target=run_watcher, args=arguments, daemon=True).start()
    clients = [Client(index) for index in range(int(os.environ["ANACHRON_CLIENTS"]))]
    threads = [threading.Thread(target=client.run, args=(end,), daemon=True) for client in clients]
    for thread in threads:
        thread.start()
    for thread in threads:
        # A member that loses power while it receives a snapshot gets the next one only after a TCP keepalive of 30 s.
        thread.join(max(0, end + 90 - time.monotonic()))
    for records in list(open_watches.values()):
        emit_watches(records)
    # Holding the lock keeps other threads from printing half a line during the exit.
    output.acquire()
    # A watch or a read may have seen the effect of a request that is still in flight.
    for record in list(unanswered.values()):
        ending = {"Output": {"Error": "no response"}, "Return": time.monotonic_ns()}
        print(json.dumps(record | ending), flush=True)
    return UNAVAILABLE if any(thread.is_alive() for thread in threads) else 0


def fail(failure: threading.ExceptHookArgs) -> None:
    threading.__excepthook__(failure)
    os._exit(1)


threading.excepthook = fail
os._exit(main())
