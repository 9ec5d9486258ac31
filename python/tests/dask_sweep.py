"""Runs one sweep locally and on two Dask workers, and kills one worker and the other's shard.

`test_sweep.py` runs this script in its own network namespace. The workers see an empty directory in place of the
caller's.
"""

import contextlib
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import distributed
import psutil

import anachron as an

SCENARIO = """{
  // "empirical": {"file": "missing.txt"}
  "cluster": {"network": {"latency": {"empirical": {"file": "../delays.txt"}}}},
  "strategy": "raft", "duration": "1s", "clients": [{"name": "c", "workload": {"operations": 40}}]
}"""


def stop_a_shard(worker, sweep):
    """Suspends a process that is running a shard for `worker`, and returns it."""
    while not sweep.done():
        for child in psutil.Process(worker.pid).children():
            with contextlib.suppress(psutil.NoSuchProcess):
                if "--shard" in child.cmdline():
                    child.suspend()
                    return child
        time.sleep(0.005)
    raise AssertionError(f"the sweep ended too early: {sweep.result()}")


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
        sweep = background.submit(
            an.sweep, scenario, executor=client, directory=caller / "remote", shards=24, **options
        )
        shards = [stop_a_shard(worker, sweep) for worker in workers]
        for process in (workers[0], *shards):
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
        sweep.result(timeout=120)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
