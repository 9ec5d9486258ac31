"""Runs sweeps on two Dask workers, and interrupts or kills their callers, a worker and a shard.

`test_sweep.py` runs this script in its own network namespace. The workers see an empty directory in place of the
caller's.
"""

import contextlib
import os
import random
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import distributed
import psutil
import pytest

import anachron as an

SCENARIO = """{
  // "empirical": {"file": "missing.txt"}
  "cluster": {"network": {"latency": {"empirical": {"file": "../delays.txt"}}}},
  "strategy": "raft", "duration": "1s", "clients": [{"name": "c", "workload": {"operations": 40}}]
}"""

ENDLESS_SWEEP = """
import signal, sys, anachron, distributed
signal.signal(signal.SIGINT, signal.default_int_handler)
client = distributed.Client(sys.argv[1])
try:
    anachron.sweep(sys.argv[2], seeds=10**12, shards=200, executor=client, directory=sys.argv[3], progress=False)
except KeyboardInterrupt:
    signal.pause()
"""


def wait_for(condition):
    """Returns the first true result of `condition`."""
    for _ in range(12_000):
        if result := condition():
            return result
        time.sleep(0.005)
    raise AssertionError("the condition never held")


def is_shard(process):
    with contextlib.suppress(psutil.NoSuchProcess):
        return "--shard" in process.cmdline()
    return False


def shards_of(worker):
    return list(filter(is_shard, psutil.Process(worker.pid).children()))


def stop_a_shard(worker):
    """Suspends a process that is running a shard for `worker`, and returns it."""
    while True:
        with contextlib.suppress(psutil.NoSuchProcess):
            shard = wait_for(lambda: shards_of(worker))[0]
            shard.suspend()
            return shard


def check_that_shards_end_with_their_caller(cluster, workers, caller):
    scenario = caller / "large.json"
    scenario.write_text(SCENARIO.replace("../delays", "large"))
    delays = caller / "large.txt"
    # A long comment makes the file large, but not slow to parse.
    size = delays.write_text(f"1 # {random.Random(0).randbytes(500_000).hex()}")
    for ending in (signal.SIGINT, signal.SIGKILL):
        before = psutil.net_io_counters().bytes_sent
        command = [
            sys.executable,
            "-c",
            ENDLESS_SWEEP,
            cluster.scheduler_address,
            scenario,
            caller / "endless",
        ]
        with subprocess.Popen(command) as process:
            try:
                wait_for(lambda: len(cluster.scheduler.tasks) >= 200 and all(map(shards_of, workers)))
                sent = psutil.net_io_counters().bytes_sent - before
                print(f"200 shards with a file of {size} bytes sent {sent} bytes")
                assert sent < 10 * size
                process.send_signal(ending)
                wait_for(lambda: not cluster.scheduler.tasks and not any(map(shards_of, workers)))
            finally:
                process.kill()


def check_that_a_bad_worker_is_named(client, scenario):
    [address] = client.run(lambda: os.environ.update(ANACHRON_PROGRAM="/missing/anachron"))
    with pytest.raises(an.AnachronError, match=f"worker {address} on .*/missing/anachron"):
        an.sweep(scenario, seeds=2, executor=client, progress=False)


def main(directory):
    assert not any(interface.isup for interface in psutil.net_if_stats().values()), "not a new namespace"
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    caller = directory / "caller"
    scenario = caller / "scenarios" / "measured.json"
    scenario.parent.mkdir(parents=True)
    scenario.write_text(SCENARIO)
    (caller / "delays.txt").write_text("1\n2.5\n7\n")
    options = {"seeds": 96, "metric": "all", "progress": False}
    an.sweep(scenario, directory=caller / "local", **options)
    with contextlib.ExitStack() as stack:
        background = stack.enter_context(ThreadPoolExecutor(1))
        cluster = stack.enter_context(
            distributed.LocalCluster(n_workers=0, host="127.0.0.1", dashboard_address=None)
        )
        client = stack.enter_context(distributed.Client(cluster))
        command = [
            "unshare",
            "--mount",
            "sh",
            "-ec",
            'mount -t tmpfs none "$0"; TMPDIR="$0" exec "$@"',
            caller,
        ]
        command += [sys.executable, "-m", "distributed.cli.dask_worker", cluster.scheduler_address]
        command += ["--host", "127.0.0.1", "--nthreads", "1", "--no-nanny", "--no-dashboard"]
        workers = [stack.enter_context(subprocess.Popen(command)) for _ in range(2)]
        for worker in workers:
            stack.callback(worker.kill)
        client.wait_for_workers(2, timeout=120)
        assert list(client.run(scenario.exists).values()) == [False, False]
        check_that_shards_end_with_their_caller(cluster, workers, caller)
        sweep = background.submit(
            an.sweep, scenario, executor=client, directory=caller / "remote", shards=24, **options
        )
        shards = [stop_a_shard(worker) for worker in workers]
        for process in (workers[0], shards[1]):
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
        wait_for(lambda: not is_shard(shards[0]))
        sweep.result(timeout=120)
        check_that_a_bad_worker_is_named(client, scenario)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
