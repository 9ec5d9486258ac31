"""Nodes as a newcomer writes them. The argument selects one.

`flood` forwards a broadcast even if it has seen the value, and `deduplicate` does not. `threaded-flood` starts a thread for each
message, and `seven-hops` is a flood that ends. `fixed-roles` is a correct store in which n0 passes requests to n3.
"""

import json
import sys
import threading

design = sys.argv[1]
peers, values, store = [], set(), {}
output_lock = threading.Lock()


def send(source, destination, body):
    with output_lock:
        print(json.dumps({"src": source, "dest": destination, "body": body}), flush=True)


def broadcast(me, body):
    if body["type"] == "read":
        return {"messages": sorted(values)}
    if body["type"] == "broadcast" and design == "seven-hops":
        values.add(body["message"])
        hops = body.get("hops", 0)
        if hops < 7:
            for peer in peers:
                send(me, peer, {"type": "broadcast", "message": body["message"], "hops": hops + 1})
    elif body["type"] == "broadcast" and (design != "deduplicate" or body["message"] not in values):
        values.add(body["message"])
        for peer in peers:
            send(me, peer, {"type": "broadcast", "message": body["message"]})
    return {}


def apply(body):
    key = body["key"]
    if body["type"] == "read":
        return {"value": store.get(key)}
    if body["type"] == "cas" and store.get(key) != body["from"]:
        return {"type": "error", "code": 22}
    store[key] = body["value"] if body["type"] == "write" else body["to"]
    return {}


def handle(line: str) -> None:
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    client = body.get("client", message["src"])
    if body["type"] == "init":
        peers[:], result = [node for node in body["node_ids"] if node != me], {}
    elif design != "fixed-roles":
        result = broadcast(me, body)
    elif me == "n3":
        result = apply(body)
    else:
        send(me, "n3" if me == "n0" else "n0", {**body, "client": client})
        return
    if "msg_id" in body:
        send(me, client, {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **result})


for line in sys.stdin:
    if design == "threaded-flood":
        threading.Thread(target=handle, args=(line,)).start()
    else:
        handle(line)
