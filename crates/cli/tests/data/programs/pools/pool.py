"""An echo node whose executor has a worker for each CPU. One worker blocks on the input."""

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor

pool = ThreadPoolExecutor(max_workers=int(sys.argv[1]) if sys.argv[1:] else len(os.sched_getaffinity(0)))


def answer(request):
    body = request["body"]
    reply = {**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": reply}), flush=True)


def read_requests():
    for line in sys.stdin:
        pool.submit(answer, json.loads(line))


pool.submit(read_requests).result()
