"""Broadcast nodes that seem never to be idle. The first argument selects the runtime, and the second the gossip.

`flood` forwards a value even if it has seen it. The others are correct: `deduplicate` forwards it once, `hops` is a flood that
ends, and `retry` sends it again every 2 ms for a while, so that equal copies pile up although none causes another.
"""

import asyncio
import json
import os
import queue
import sys
import threading
import time
from collections.abc import Iterator

MAX_HOPS = 6
RETRIES = 150

runtime, gossip = sys.argv[1:]
peers: list[str] = []
values: set[int] = set()
state_lock = threading.Lock()
output_lock = threading.Lock()


def emit(text: str) -> None:
    with output_lock:
        print(text, flush=True)


def retry(texts: list[str]) -> None:
    for _ in range(RETRIES):
        for text in texts:
            emit(text)
        time.sleep(0.002)


def respond(line: str) -> list[str]:
    """Return the messages that a line causes."""
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    outputs = []
    with state_lock:
        result = {"messages": sorted(values)} if body["type"] == "read" else {}
        if body["type"] == "init":
            peers[:] = [node for node in body["node_ids"] if node != me]
        elif body["type"] == "broadcast":
            is_new = body["message"] not in values
            values.add(body["message"])
            hops = body.get("hops", 0) + (gossip == "hops")
            forwarded = {"type": "broadcast", "message": body["message"], "hops": hops}
            texts = [json.dumps({"src": me, "dest": peer, "body": forwarded}) for peer in peers]
            if gossip == "retry" and "msg_id" in body:
                threading.Thread(target=retry, args=(texts,)).start()
            elif {"flood": True, "deduplicate": is_new, "hops": hops <= MAX_HOPS, "retry": False}[gossip]:
                outputs = texts

    if "msg_id" in body:
        reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **result}
        outputs.append(json.dumps({"src": me, "dest": message["src"], "body": reply}))
    return outputs


def handle(line: str) -> None:
    for text in respond(line):
        emit(text)


async def run_pool() -> None:
    """Read and write through the event loop's thread pool, as Maelstrom's Python library does."""
    loop = asyncio.get_running_loop()
    lock = asyncio.Lock()

    async def handle_in_pool(line: str) -> None:
        for text in respond(line):
            async with lock:
                await loop.run_in_executor(None, emit, text)

    async with asyncio.TaskGroup() as tasks:
        while line := await loop.run_in_executor(None, sys.stdin.readline):
            tasks.create_task(handle_in_pool(line))


async def run_tasks() -> None:
    """Use no threads, but return to the event loop several times for each message."""
    reader = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    while line := await reader.readline():
        for text in respond(line.decode()):
            await asyncio.sleep(0)
            await asyncio.sleep(0)
            emit(text)


def run_threads() -> None:
    """Start a thread for each message, and pass its output to a writer thread."""
    outbox: queue.Queue[str] = queue.Queue()

    def write() -> None:
        while True:
            emit(outbox.get())

    def handle_in_thread(line: str) -> None:
        for text in respond(line):
            outbox.put(text)

    threading.Thread(target=write, daemon=True).start()
    for line in sys.stdin:
        threading.Thread(target=handle_in_thread, args=(line,)).start()


def spin() -> None:
    while True:
        os.sched_yield()


def poll_lines(pause: float) -> Iterator[str]:
    """Yield the lines of standard input without ever blocking on it."""
    os.set_blocking(0, False)
    rest = ""
    while True:
        try:
            *lines, rest = (rest + os.read(0, 65536).decode()).split("\n")
            yield from lines
        except BlockingIOError:
            if pause:
                time.sleep(pause)


if runtime == "pool":
    asyncio.run(run_pool())
elif runtime == "tasks":
    asyncio.run(run_tasks())
elif runtime == "threads":
    run_threads()
elif runtime == "background":
    threading.Thread(target=spin, daemon=True).start()
    for received in sys.stdin:
        handle(received)
else:
    for polled in poll_lines({"spin": 0, "sleep": 0.001}[runtime]):
        handle(polled)
