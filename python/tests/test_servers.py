"""Recording against Redis and PostgreSQL. Each test starts its own server on a free loopback port."""

import asyncio
import os
import random
import shutil
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

import anachron as an


def program(name: str, package: str) -> str:
    """Where a server's program is. Debian keeps those of PostgreSQL off the path."""
    found = shutil.which(name) or next(map(str, Path("/usr/lib/postgresql").glob(f"*/bin/{name}")), None)
    if found is None:
        pytest.skip(f"{name} not found; run `apt-get install {package}`")
    return found


def free_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        port: int = listener.getsockname()[1]
        return port


@contextmanager
def running(command: list[str], is_up: Callable[[], object], **how: object) -> Iterator[None]:
    server = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **how)  # type: ignore[call-overload]
    try:
        for _ in range(300):
            assert server.poll() is None, f"{command[0]} ended with code {server.returncode}"
            try:
                is_up()
                break
            except Exception:
                time.sleep(0.1)
        yield
    finally:
        server.terminate()
        server.wait(timeout=30)


def test_redis_from_threads(tmp_path: Path) -> None:
    redis = pytest.importorskip("redis")
    server, port = program("redis-server", "redis-server"), free_port()
    command = [server, "--port", str(port), "--bind", "127.0.0.1", "--dir", str(tmp_path), "--save", ""]

    def connect() -> Any:
        return redis.Redis(port=port, socket_timeout=5)

    recorder = an.Recorder(unknown=(redis.TimeoutError, redis.ConnectionError))
    stale = an.Recorder()

    def work(seed: int) -> None:
        store, choose = connect(), random.Random(seed)
        cache: dict[str, int] = {}
        for number in range(50):
            key, value = choose.choice("xy"), seed * 1000 + number
            if choose.random() < 0.5:
                with recorder.operation("write", key=key, arg=value):
                    store.set(key, value)
            else:
                with recorder.operation("read", key=key) as read:
                    found = store.get(key)
                    read.ret = None if found is None else int(found)
            # The same store behind a cache that asks only once.
            with stale.operation("write", key=key, arg=value):
                store.set(f"cached {key}", value)
            with stale.operation("read", key=key) as read:
                read.ret = cache.setdefault(key, int(store.get(f"cached {key}")))

    with running(command, lambda: connect().ping()):
        threads = [threading.Thread(target=work, args=(seed,)) for seed in range(1, 5)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    assert len(recorder) == 200
    assert an.check(recorder, model="register")
    verdict = an.check(stale, model="register")
    assert verdict.verdict == "not-linearizable"
    assert verdict.anomaly, "which one depends on how the threads meet"


def test_postgresql_from_tasks(tmp_path: Path) -> None:
    psycopg = pytest.importorskip("psycopg")
    initdb, postgres = program("initdb", "postgresql"), program("postgres", "postgresql")
    # PostgreSQL refuses to run as root.
    how: dict[str, object] = {"user": "postgres", "cwd": "/"} if os.geteuid() == 0 else {}
    folder, port = tmp_path / "data", free_port()
    folder.mkdir()
    if how:
        shutil.chown(folder, "postgres")
        for parent in (tmp_path, tmp_path.parent, tmp_path.parent.parent):
            parent.chmod(0o711)
    subprocess.run(
        [initdb, "-D", str(folder), "-A", "trust", "-U", "test", "--no-sync"],
        check=True,
        stdout=subprocess.DEVNULL,
        **how,  # type: ignore[call-overload]
    )
    command = [postgres, "-D", str(folder), "-p", str(port), "-h", "127.0.0.1", "-k", "", "-F"]
    address = f"host=127.0.0.1 port={port} user=test dbname=postgres"
    recorder = an.Recorder(unknown=(psycopg.OperationalError,))

    async def work(client: int) -> None:
        choose = random.Random(client)
        async with await psycopg.AsyncConnection.connect(address, autocommit=True) as store:
            for number in range(25):
                old, new = choose.randrange(5), choose.randrange(5)
                if number % 2:
                    with recorder.operation("read") as read:
                        row = await (await store.execute("SELECT value FROM register")).fetchone()
                        read.ret = row[0]
                else:
                    with recorder.operation("cas", arg=[old, new]) as cas:
                        change = "UPDATE register SET value = %s WHERE value = %s"
                        cas.ret = (await store.execute(change, (new, old))).rowcount == 1

    async def main() -> None:
        await asyncio.gather(*(work(client) for client in range(4)))

    with running(command, lambda: psycopg.connect(address).close(), **how):
        with psycopg.connect(address, autocommit=True) as store:
            store.execute("CREATE TABLE register AS SELECT 0 AS value")
        asyncio.run(main())
    assert len(recorder) == 100
    verdict = an.check(recorder, initial=0)
    assert verdict, verdict.text
    assert verdict.model == "cas-register"
