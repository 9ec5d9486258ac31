"""Drives etcd's JSON gateway, and prints the history in the format of etcd's robustness tests.

Each client sends reads, puts, transactions, deletes and compactions to one member. Each member also has two
watchers: one that stays open as long as it can, and one that keeps starting new watches.
"""

import itertools
import json
import os
import random
import sys
import threading
import time
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator
from http.client import HTTPConnection, HTTPException, HTTPResponse
from typing import Any

Json = dict[str, Any]

MEMBERS = os.environ["ANACHRON_SERVERS"].split()[: int(os.environ["MEMBERS"])]
FEATURES = {name for name in os.environ["FEATURES"].split() if random.random() < 0.5}
KEYS = ["k1", "k2", "k3", "k4"]
ALL_KEYS = {"key": b64encode(b"k").decode(), "range_end": b64encode(b"l").decode()}
ERRORS = (OSError, HTTPException, ValueError)
UNAVAILABLE = 75

values = itertools.count(1)
output = threading.Lock()
open_watches: dict[int, Json] = {}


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


class Client:
    def __init__(self, index: int) -> None:
        self.index, self.member = index, MEMBERS[index % len(MEMBERS)]
        self.http = HTTPConnection(self.member, 2379, timeout=1)

    def call(self, request: Json, path: str, message: Json, decode: Callable[[Json], Json]) -> bool:
        """Sends one request and records it. Returns whether it succeeded."""
        try:
            if self.http.sock is None:
                self.http.connect()
        except OSError:
            return False
        start = time.monotonic_ns()
        try:
            reply = json.load(post(self.http, path, message))
            result = {**decode(reply), "Revision": int(reply["header"]["revision"])}
            Seen.revision = max(Seen.revision, result["Revision"])
        except ERRORS as error:
            self.http.close()
            is_rejection = "has been compacted" in str(error) or "future revision" in str(error)
            result = {"ClientError" if is_rejection else "Error": str(error) or repr(error)}
        times = {"Call": start, "Return": time.monotonic_ns()}
        emit(
            {
                "ClientId": self.index,
                "Input": request,
                "Output": {**result, "member-id": self.member},
                **times,
            }
        )
        return "Revision" in result

    def read(self) -> bool:
        def decode(reply: Json) -> Json:
            pairs = [
                {"Key": b64decode(pair["key"]).decode(), **to_entry(pair)} for pair in reply.get("kvs", [])
            ]
            Seen.modified.update({pair["Key"]: pair["ModRevision"] for pair in pairs})
            return {"Range": {"KVs": pairs, "Count": int(reply.get("count", 0))}}

        return self.call({"Type": "range", "Range": {"Start": "k", "End": "l"}}, "kv/range", ALL_KEYS, decode)

    def put(self, is_conditional: bool = False) -> bool:
        key, value = random.choice(KEYS), str(next(values))
        step = {"Type": "put-operation", "Put": {"Key": key, "Value": {"Value": value}}}
        txn: Json = {"OperationsOnSuccess": [step]}
        message: Json = {"success": [{"request_put": {"key": encode(key), "value": encode(value)}}]}
        if is_conditional:
            txn["Conditions"] = [{"Key": key, "ExpectedRevision": Seen.modified[key]}]
            message["compare"] = [{"key": encode(key), "target": "MOD", "mod_revision": Seen.modified[key]}]

        def decode(reply: Json) -> Json:
            return {"Txn": {"Results": [{}]} if reply.get("succeeded") else {"Failure": True}}

        return self.call({"Type": "txn", "Txn": txn}, "kv/txn", message, decode)

    def delete(self) -> bool:
        def decode(reply: Json) -> Json:
            return {"Txn": {"Results": [{"Deleted": int(reply.get("deleted", 0))}]}}

        key = random.choice(KEYS)
        txn = {"OperationsOnSuccess": [{"Type": "delete-operation", "Delete": {"Key": key}}]}
        return self.call({"Type": "txn", "Txn": txn}, "kv/deleterange", {"key": encode(key)}, decode)

    def compact(self) -> bool:
        revision = Seen.compacted = Seen.revision
        request = {"Type": "compact", "Compact": {"Revision": revision}}
        return self.call(request, "kv/compaction", {"revision": revision}, lambda _: {"Compact": {}})

    def run(self, end: float) -> None:
        rate = float(os.environ["ANACHRON_RATE"]) / int(os.environ["ANACHRON_CLIENTS"])
        operations: list[Callable[[], bool]] = [
            self.read,
            self.put,
            lambda: self.put(True),
            self.delete,
            self.compact,
        ]
        weights = [6, 4, 1, 4 * ("delete" in FEATURES), "compact" in FEATURES]
        while time.monotonic() < end:
            time.sleep(random.expovariate(rate))
            random.choices(operations, weights)[0]()
        while not (self.read() and self.put()):
            time.sleep(0.2)


def to_event(event: Json) -> Json:
    pair = event["kv"]
    fields = {"Key": b64decode(pair["key"]).decode(), "Revision": int(pair["mod_revision"])}
    if event.get("type") == "DELETE":
        return {"Type": "delete-operation", **fields}
    entry = to_entry(pair)
    return {"Type": "put-operation", "Value": entry["Value"], "IsCreate": entry["Version"] == 1, **fields}


def watch(member: str, revision: int, timeout: float, asks_progress: bool) -> Iterator[Json]:
    """Yields the responses to a watch of all keys, until it ends or is silent for `timeout` seconds."""
    http = HTTPConnection(member, 2379, timeout=timeout)
    messages: list[Json] = [{"create_request": {**ALL_KEYS, "start_revision": revision}}]
    try:
        for line in post(http, "watch", *messages, *[{"progress_request": {}}] * asks_progress):
            result = json.loads(line).get("result", {"canceled": True})
            if result.get("canceled"):
                return
            if not result.get("created"):
                events = [to_event(event) for event in result.get("events", [])]
                header = {"Revision": int(result["header"]["revision"]), "Time": time.monotonic_ns()}
                yield {"Events": events, "IsProgressNotify": not events, **header}
    except ERRORS:
        return
    finally:
        http.close()


def run_watcher(member: str, is_brief: bool) -> None:
    while True:
        time.sleep(random.expovariate(2 if is_brief else 10))
        starts = [0]
        if is_brief and "past-watch" in FEATURES:
            starts += [Seen.compacted, random.randint(Seen.compacted, Seen.revision)]
        if is_brief and "future-watch" in FEATURES:
            starts += [Seen.revision + random.randint(2, 20)] * 2
        start = random.choice(starts)
        record: Json = {"Request": {"Key": "k", "WithPrefix": True, "Revision": start}, "Responses": []}
        open_watches[threading.get_ident()] = record
        asks_progress = is_brief and "progress" in FEATURES and random.random() < 0.5
        for response in watch(member, start, 5 if is_brief else 60, asks_progress):
            record["Responses"].append(response)
            if is_brief and len(record["Responses"]) > 3:
                break
        if open_watches.pop(threading.get_ident())["Responses"]:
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
        thread.join(max(0, end + 30 - time.monotonic()))
    for record in list(open_watches.values()):
        emit(record)
    # Holding the lock keeps other threads from printing half a line during the exit.
    output.acquire()
    return UNAVAILABLE if any(thread.is_alive() for thread in threads) else 0


def fail(failure: threading.ExceptHookArgs) -> None:
    threading.__excepthook__(failure)
    os._exit(1)


threading.excepthook = fail
os._exit(main())
