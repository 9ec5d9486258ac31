"""Nodes that do not serve `lin-kv`. The argument selects one.

`unavailable` and `ignores-writes` are broken key-value stores. The others are nodes of another workload.
"""

import json
import sys

# The responses to `write` and to `read`. `None` is no response.
DESIGNS = {
    "acknowledges": ({}, {"messages": []}),
    "not-supported": ({"type": "error", "code": 10}, {"value": 0}),
    "silent": (None, None),
    "exits": (None, None),
    "counter": (None, {"value": 0}),
    "unavailable": ({"type": "error", "code": 11}, {"type": "error", "code": 11}),
    "ignores-writes": (None, {"type": "error", "code": 20}),
}

on_write, on_read = DESIGNS[sys.argv[1]]
for line in sys.stdin:
    message = json.loads(line)
    kind = message["body"]["type"]
    if kind != "init" and sys.argv[1] == "exits":
        sys.exit(f"no handler for {kind}")

    result = {"init": {}, "read": on_read}.get(kind, on_write)
    if result is not None:
        body = {"type": kind + "_ok", "in_reply_to": message["body"]["msg_id"], **result}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
