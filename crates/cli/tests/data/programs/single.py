"""A node that serves every workload on its own. The first argument is the workload, and the others select bugs.

forgets   discards its state after each request, and garbles echoes
no-cas    rejects every cas
mute-cas  ignores every cas
slow      takes 0.8 s per request
"""

from __future__ import annotations

import json
import sys
import time

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

workload, *bugs = sys.argv[1:]
data: dict[Any, Any] = {}
items: list[Any] = []


def register(request: dict[str, Any]) -> dict[str, Any]:
    kind, key = request["type"], request["key"]
    if kind == "cas" and "no-cas" in bugs:
        return {"type": "error", "code": 10}
    if kind != "write" and key not in data:
        return {"type": "error", "code": 20}
    if kind == "read":
        return {"value": data[key]}
    if kind == "cas" and data[key] != request["from"]:
        return {"type": "error", "code": 22}
    data[key] = request["to" if kind == "cas" else "value"]
    return {}


def step(kind: str, key: int, value: int | None) -> list[Any]:
    if kind == "r":
        return [kind, key, data.get(key)]
    data[key] = [*data.get(key, []), value] if kind == "append" else value
    return [kind, key, value]


def kafka(request: dict[str, Any]) -> dict[str, Any]:
    if request["type"] == "send":
        log = data.setdefault(request["key"], [])
        log.append([len(log), request["msg"]])
        return {"offset": len(log) - 1}
    if request["type"] == "poll":
        return {"msgs": {key: data.get(key, [])[offset:] for key, offset in request["offsets"].items()}}
    committed = data.setdefault(None, {})
    if request["type"] == "commit_offsets":
        for key, offset in request["offsets"].items():
            committed[key] = max(offset, committed.get(key, 0))
        return {}
    return {"offsets": {key: committed[key] for key in request["keys"] if key in committed}}


def collection(request: dict[str, Any]) -> dict[str, Any]:
    if request["type"] != "read":
        items.append(request.get("message", request.get("element", request.get("delta"))))
        return {"id": len(items)} if workload == "unique-ids" else {}
    if workload == "broadcast":
        return {"messages": items}
    return {"value": items if workload == "g-set" else sum(items)}


def handle(request: dict[str, Any]) -> dict[str, Any]:
    if request["type"] in ("init", "topology"):
        return {}
    if "slow" in bugs:
        time.sleep(0.8)
    if request["type"] == "echo":
        return {"echo": "?" if "forgets" in bugs else request["echo"]}
    if request["type"] == "txn":
        return {"txn": [step(*parts) for parts in request["txn"]]}
    return {"lin-kv": register, "kafka": kafka}.get(workload, collection)(request)


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "cas" and "mute-cas" in bugs:
        continue
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **handle(body)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
    if "forgets" in bugs:
        data.clear()
        items.clear()
