# A key-value store for the `lin-kv` workload. The first node is the primary and
# stores all data in memory; the other nodes forward requests to it.
# Messages use the Maelstrom protocol: one JSON object per line on stdin and stdout.

import json
import os
import sys

store = {}
me = primary = None


def send(src, dest, body):
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


def handle(body):
    key = body["key"]
    if body["type"] == "write":
        store[key] = body["value"]
        return {"type": "write_ok"}
    if key not in store:
        return {"type": "error", "code": 20, "text": "key not found"}
    if body["type"] == "read":
        return {"type": "read_ok", "value": store[key]}
    if store[key] != body["from"]:
        return {"type": "error", "code": 22, "text": f"current value is {store[key]}"}
    store[key] = body["to"]
    return {"type": "cas_ok"}


# In lockstep, as on macOS, Windows and Arm, the node says when it has finished a step.
# To add timers, see Anachron's docs/node-runtime.md#lockstep.
if "ANACHRON_LOCKSTEP" in os.environ:
    print("@lockstep", flush=True)

for line in sys.stdin:
    if line.startswith("@"):
        if line.startswith("@step"):
            print("@idle", flush=True)
        continue
    message = json.loads(line)
    client, body = message["src"], message["body"]
    if body["type"] == "init":
        me, primary = body["node_id"], body["node_ids"][0]
        send(me, client, {"type": "init_ok", "in_reply_to": body["msg_id"]})
    elif me == primary:
        send(me, client, handle(body) | {"in_reply_to": body["msg_id"]})
    else:
        # Keep the client as the sender, so that the primary replies to it directly.
        send(client, primary, body)
