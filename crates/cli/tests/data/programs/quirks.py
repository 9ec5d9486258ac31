"""A node for every workload. Its argument selects one quirk or bug.

Without one it is correct, provided that `lin-kv` and `kafka` run on a single node. The exception is
`txn-rw-register`, whose transactions always read each other's uncommitted writes.
"""

import json
import random
import select
import sys
import time

quirk = sys.argv[1] if len(sys.argv) > 1 else None
# Unbuffered input shows whether another request is waiting, but costs a system call per byte.
stdin = open(0, "rb", buffering=0 if quirk == "needs-serial-requests" else -1)
me, peers, topology = None, [], None
generator = random.Random(time.time_ns() // 1_000_000)
values, registers, logs, last_response = [], {}, {}, {}
count = 0


def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def error(code):
    return {"type": "error", "code": code}


def init(body):
    global me, peers
    me = body["node_id"]
    peers = [node for node in body["node_ids"] if node != me]
    if quirk == "slow-setup" and me == "n1":
        time.sleep(3)
    if quirk == "large-numbers":
        send(me, {"type": "number", "number": 2**64 + 1})
    return {}


def set_topology(body):
    global topology
    if quirk == "rejects-topology":
        return error(10)
    if quirk == "slow-setup":
        time.sleep(2)
    topology = body["topology"][me]
    return {}


def echo(body):
    if quirk == "ping-pong":
        send(peers[0], {"type": "ping"})
    if quirk == "retries-forever":
        send("lin-kv", {"type": "read", "key": "missing", "msg_id": 1})
    if quirk == "rejects-responses":
        send("seq-kv", {"type": "write", "key": "last", "value": body["echo"]})
    return None if quirk == "drops-echoes" and count == 4 else {"echo": body["echo"]}


def generate(_):
    if quirk == "needs-serial-requests" and select.select([stdin], [], [], 0)[0]:
        return {"id": 0}
    if quirk == "large-numbers":
        return {"id": 2**100 + count}
    return {"id": generator.random() if quirk == "seeded-by-clock" else f"{me}-{count}"}


def broadcast(body):
    if body["message"] or quirk != "drops-zero":
        values.append(body["message"])
    assert topology is not None
    for peer in peers:
        send(peer, {"type": "prepare", "message": body["message"]})
        send(peer, {"type": "commit"})
    is_malformed = quirk == "extra-field" or quirk == "extra-field-once" and body["message"] == 1
    return {"message": body["message"]} if is_malformed else {}


def read(body):
    if "key" not in body:
        return {"messages": values * 2 if quirk == "repeats-values" else values}
    return {"value": registers[body["key"]]} if body["key"] in registers else error(20)


def write(body):
    if quirk == "rejects-writes":
        return error(11)
    if quirk != "keeps-maximum" or body["value"] >= registers.get(body["key"], 0):
        registers[body["key"]] = body["value"]
    return {}


def cas(body):
    if registers.get(body["key"]) != body["from"]:
        return error(22 if body["key"] in registers else 20)
    registers[body["key"]] = body["to"]
    return {}


def append(body):
    log = logs.setdefault(body["key"], [])
    if quirk == "huge-offsets" and len(log) == 2:
        return {"offset": 2**63}
    log.append((time.monotonic() + (15 if quirk == "late-polls" else 0), [len(log), body["msg"]]))
    return {"offset": len(log) - 1}


def poll(body):
    def entries(key, offset):
        log = logs[key] if quirk == "needs-known-logs" else logs.get(key, [])
        return [entry for visible_at, entry in log[offset:] if visible_at <= time.monotonic()]

    offsets = dict.fromkeys(logs if quirk == "returns-all-logs" else [], 0) | body["offsets"]
    messages = {key: entries(key, offset) for key, offset in offsets.items()}
    if not any(messages.values()):
        return {"null-polls": {"msgs": None}, "rejects-empty-polls": error(11)}.get(quirk, {"msgs": messages})
    return {"msgs": messages}


def run_in_pairs(src, body):
    transactions.append((src, body))
    if len(transactions) < 2:
        return
    for (client, request), (_, other) in zip(transactions, reversed(transactions), strict=True):
        writes = {key: value for kind, key, value in other["txn"] if kind == "w"}
        steps = [[f, key, writes.get(key) if f == "r" else value] for f, key, value in request["txn"]]
        send(client, {"type": "txn_ok", "in_reply_to": request["msg_id"], "txn": steps})
    transactions.clear()


HANDLERS = {
    "init": init,
    "topology": set_topology,
    "echo": echo,
    "generate": generate,
    "broadcast": broadcast,
    "read": read,
    "write": write,
    "cas": cas,
    "send": append,
    "poll": poll,
    "commit_offsets": lambda _: {"rejects-commits": error(11), "ignores-commits": None}.get(quirk, {}),
    "list_committed_offsets": lambda _: {"offsets": {}},
}
prepared, transactions = {}, []

for line in stdin:
    message = json.loads(line)
    src, body = message["src"], message["body"]
    kind = body["type"]
    if kind == "prepare":
        prepared[src] = body["message"]
    elif kind == "commit":
        values.append(prepared.pop(src))
    elif kind == "number":
        assert repr(body["number"]) == "18446744073709551617"
    elif kind == "txn":
        run_in_pairs(src, body)
    elif kind == "ping":
        send(src, body)
    elif src == "seq-kv":
        send(src, error(10))
    elif src == "lin-kv":
        send(src, {"type": "read", "key": "missing", "msg_id": body["in_reply_to"] + 1})
    elif kind == "init" or quirk != "only-n0-answers" or me == "n0":
        count += 1
        assert src not in last_response or last_response[src]["in_reply_to"] < body["msg_id"]
        fields = HANDLERS[kind](body)
        if quirk == "repeats-responses" and src in last_response:
            send(src, last_response[src])
        if fields is not None:
            last_response[src] = {"type": kind + "_ok", "in_reply_to": body["msg_id"], **fields}
            send(src, last_response[src])
