"""Echoes each input line from a timer thread after a random delay, and prints periodic heartbeats."""

import os
import random
import sys
import threading
import time

lock = threading.Lock()


def log(text: str) -> None:
    with lock:
        print(f"{time.monotonic():.4f} {text}", flush=True)


def heartbeat() -> None:
    while True:
        time.sleep(random.uniform(0.01, 0.02))
        log(f"beat {random.randrange(1000)} {os.urandom(2).hex()}")


threading.Thread(target=heartbeat, daemon=True).start()
for line in sys.stdin:
    threading.Timer(random.uniform(0, 0.01), log, [line.strip() + str({"a", "b", "c"})]).start()
