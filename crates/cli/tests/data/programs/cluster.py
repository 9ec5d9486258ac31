"""A node whose argument selects how it depends on time, on other nodes or on restarts.

It implements just enough of each workload for the test that uses the mode.
"""

import json
import os
import sys
import time

mode = sys.argv[1]
me, nodes, topology, pending_init = None, [], None, None
lists, logs, count = {}, {}, 0
disk = os.path.join(os.environ["ANACHRON_DISK"], "values")
is_restart = os.path.exists(disk)
open(disk, "a").close()
values = {int(line) for line in open(disk)}
waiting, appended_at = [], {}


def send(dest, body, src=None):
    print(json.dumps({"src": src or me, "dest": dest, "body": body}), flush=True)


def reply(message, **fields):
    body = message["body"]
    send(message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **fields})


def init(message, body):
    global me, nodes, pending_init
    me, nodes = body["node_id"], body["node_ids"]
    if is_restart and mode == "hangs-after-restart":
        return
    if is_restart and mode == "asks-peer":
        pending_init = message
        return retry(None, None)
    if is_restart:
        time.sleep({"slow-restart": 6, "gossips": 0.2}.get(mode, 0))
    reply(message)


def retry(*_):
    """Asks n0 until it responds. A message to this node serves as the timer."""
    if pending_init:
        send(nodes[0], {"type": "hello"})
        time.sleep(0.1)
        send(me, {"type": "retry"})


def hello_ok(*_):
    global pending_init
    if pending_init:
        reply(pending_init)
    pending_init = None


def set_topology(message, body):
    global topology
    topology = body["topology"][me]
    reply(message)


def gossip(message, body):
    neighbours = list(topology)
    new = set(body.get("values", [body.get("message")])) - values
    values.update(new)
    with open(disk, "a") as file:
        file.writelines(f"{value}\n" for value in new)
    for node in neighbours if new else []:
        send(node, {"type": "gossip", "values": sorted(values)})
    if "msg_id" in body:
        reply(message)


def echo(message, body):
    if mode == "slow":
        time.sleep(2)
    if mode == "ticks" and count == 1:
        send(me, {"type": "tick"})
    if mode == "spins" and body["echo"] == "lock":
        waiting.append(message)
        send(nodes[1], {"type": "unlock"})
        for _ in range(4):
            send("lin-kv", {"type": "read", "key": "released", "msg_id": 1})
    elif mode != "answers-once" or me != nodes[0] or count == 1:
        reply(message, echo=body["echo"])


def on_service_response(body):
    if body["type"] == "error" and waiting:
        send("lin-kv", {"type": "read", "key": "released", "msg_id": 1})
    elif body["type"] == "read_ok" and waiting:
        reply(waiting.pop(), echo="lock")


def generate(message, _):
    if mode != "drops-first" or me == nodes[0] or count > 1:
        reply(message, id=f"{me}-{count}")


def txn(message, body):
    if me != nodes[0]:
        if mode.startswith("slow"):
            time.sleep(0.1)
        if mode == "slow-and-exits" and count == 75:
            sys.exit(1)
        return send(nodes[0], {**body, "forwarded": True}, message["src"])
    result = []
    for kind, key, value in body["txn"]:
        if kind == "append" and mode != "stores-nothing":
            lists[key] = lists.get(key, []) + [value]
            if "forwarded" not in body:
                appended_at[key, value] = time.monotonic()
        if kind == "r":
            value = lists.get(key)
        if kind == "r" and value and mode == "slow-and-stale" and "forwarded" in body:
            # After 4 s, other nodes miss the values that n0's clients appended in the last half second.
            now = time.monotonic()
            value = [item for item in value if now - started < 4 or appended_at.get((key, item), 0) < now - 0.5]
        result.append([kind, key, value])
    if mode == "aborts-but-applies" and "forwarded" in body:
        return send(message["src"], {"type": "error", "code": 30, "in_reply_to": body["msg_id"]})
    reply(message, txn=result)


def append(message, body):
    log = logs.setdefault(body["key"], [])
    log.append([len(log), body["msg"]])
    reply(message, offset=len(log) - 1)


def poll(message, body):
    """Returns nothing before the final poll, and then one entry per log. Some modes drop requests."""
    global count
    if time.monotonic() - started < 10 or mode == "empty-polls":
        count = 0
        return reply(message, msgs={})
    if count == 2 and mode == "one-malformed-poll":
        return reply(message, msgs=None)
    if count == 2 or mode == "drops-polls" and count > 2:
        return
    reply(message, msgs={key: logs.get(key, [])[at : at + 1] for key, at in body["offsets"].items()})


HANDLERS = {
    "init": init,
    "retry": retry,
    "hello": lambda message, _: send(message["src"], {"type": "hello_ok"}),
    "hello_ok": hello_ok,
    "topology": set_topology,
    "broadcast": gossip,
    "gossip": gossip,
    "read": lambda message, _: reply(message, messages=sorted(values)),
    "echo": echo,
    "tick": lambda _, body: send(me, body),
    "unlock": lambda *_: send("lin-kv", {"type": "write", "key": "released", "value": 1, "msg_id": 1}),
    "generate": generate,
    "txn": txn,
    "send": append,
    "poll": poll,
    "commit_offsets": lambda message, _: reply(message),
    "list_committed_offsets": lambda message, _: reply(message, offsets={}),
}
started = time.monotonic()

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if message["src"] == "lin-kv":
        on_service_response(body)
    else:
        count += body["type"] in ("echo", "generate", "poll", "txn")
        HANDLERS[body["type"]](message, body)
