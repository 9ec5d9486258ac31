"""Fault injection, clients and process cleanup, against a small test server."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest

import anachron as an
from anachron._lab.faults import Fault, Injection, PeriodicFaults, generate_plan

SERVER_SCRIPT = Path(__file__).with_name("tiny_store.py")


def start(node: an.Node, leader: an.Node | None = None) -> an.Node:
    node.start(
        sys.executable,
        SERVER_SCRIPT,
        node.host,
        node.listen,
        *([] if leader is None else [leader.host, leader.port]),
    )
    return node


class Connection:
    """A client that writes to the first node and reads from the last."""

    def __init__(self, *nodes: an.Node, timeout: float = 0.3) -> None:
        self.nodes = nodes
        self.files = [
            socket.create_connection((node.host, node.port), timeout).makefile("rw", encoding="ascii")
            for node in nodes
        ]

    def request(self, index: int, line: str) -> object:
        self.node = self.nodes[index]
        self.files[index].write(line + "\n")
        self.files[index].flush()
        response = self.files[index].readline()
        if not response:
            raise ConnectionResetError("the server closed the connection")
        return json.loads(response)

    def read(self, key: str) -> object:
        return self.request(-1, f"get {key}")

    def write(self, key: str, value: int) -> None:
        self.request(0, f"set {key} {value}")

    def close(self) -> None:
        for file in self.files:
            file.close()


def test_lagging_follower_is_detected(lab: an.Lab) -> None:
    leader = start(lab.node("leader"))
    follower = start(lab.node("follower"), leader)
    lab.every("400ms", lab.partition(follower, "400ms"))
    start_time = time.monotonic()
    lab.clients(4, lambda _: Connection(leader, follower), seconds=30)
    assert time.monotonic() - start_time < 15, "the workload should stop soon after the first violation"
    with pytest.raises(an.NotLinearizable, match="(?i)stale read") as raised:
        lab.check()
    completed = lab.operations[lab.operations["outcome"] == "ok"]
    assert set(zip(completed["f"], completed["node"], strict=True)) == {
        ("read", "follower"),
        ("write", "leader"),
    }
    message = str(raised.value)
    assert f"history  {lab.history}" in message
    assert re.search(r"recheck  \S*anachron\S* check --model register", message)
    assert (
        "<svg" in (lab.directory / "page.html").read_text()
        or (lab.directory / "page.html").stat().st_size > 10_000
    )


def test_single_server_is_linearizable_under_faults(lab: an.Lab) -> None:
    server, other = start(lab.node("server")), start(lab.node("other"))
    lab.every(
        "200ms",
        lab.pause(server, "200ms"),
        lab.partition(server, "200ms", clients=True),
        lab.slow(server, "30ms", "200ms", jitter="20ms", clients=True),
        lab.drop_packets(server, 0.2, "200ms", clients=True),
        lab.kill(other, "100ms"),
    )
    lab.clients(4, lambda _: Connection(server), seconds=3)
    assert lab.check()
    assert len(lab.recorder) > 100
    assert len(lab.faults) >= 4
    assert lab.faults["ended"].notna().all(), "all faults should have ended"
    assert server.running
    assert other.running


def test_slow_and_lossy_links_add_latency(lab: an.Lab) -> None:
    server = start(lab.node("server"))
    connection = Connection(server, timeout=60)
    connection.write("x", 1)

    def read_latency(fault: Fault) -> float:
        heal = fault.inject(server)
        start_time = time.monotonic()
        assert connection.read("x") == 1
        heal()
        return time.monotonic() - start_time

    assert read_latency(lab.slow(server, "150ms", clients=True)) >= 0.3, (
        "the delay applies in both directions"
    )
    assert read_latency(lab.drop_packets(server, 0.9, clients=True)) >= 0.2, (
        "a dropped packet costs a retransmission timeout"
    )


def test_non_loopback_listener_causes_a_warning(lab: an.Lab) -> None:
    server = start(lab.node("server"))
    supervisor = psutil.Process(lab._supervisor._process.pid)
    listening = [
        connection.laddr.ip
        for process in [supervisor, *supervisor.children(recursive=True)]
        for connection in process.net_connections("tcp")
        if connection.status == psutil.CONN_LISTEN
    ]
    assert set(listening) == {"127.0.0.1"}
    exposed = lab.node("open")
    with pytest.warns(UserWarning, match="open is listening on 0.0.0.0"):
        exposed.start(sys.executable, SERVER_SCRIPT, "0.0.0.0", exposed.listen)
    assert server.running


def test_retrying_library_causes_a_warning(lab: an.Lab) -> None:
    redis = pytest.importorskip("redis")
    server = start(lab.node("server"))

    class Store(Connection):
        def __init__(self, *nodes: an.Node) -> None:
            super().__init__(*nodes)
            self.redis = redis.Redis()

    with pytest.warns(UserWarning, match=r"retries a command up to \d+ times"):
        lab.clients(1, lambda _: Store(server), seconds=0.1)


def test_model_is_inferred_from_client_methods(lab: an.Lab) -> None:
    server = start(lab.node("server"))

    class Counter(Connection):
        def increment(self, key: str, amount: int) -> None:
            raise AssertionError("the register workload must not call `increment`")

    with pytest.raises(an.AnachronError, match=r"methods \(increment, read, write\).*\nhint: select a model"):
        lab.clients(1, lambda _: Counter(server), seconds=9)
    lab.clients(1, lambda _: Counter(server), seconds=0.2, model="register")
    assert lab.check().model == "register"


def test_seed_determines_the_fault_plan(lab: an.Lab) -> None:
    nodes = lab.nodes("a", "b", "c")
    faults = (lab.pause(nodes), lab.partition(nodes), lab.kill(nodes))

    def plan(seed: int) -> list[list[Injection]]:
        return generate_plan(seed, [PeriodicFaults(3, faults)], [(1, faults[0])], until=30)

    assert plan(1) == plan(1) != plan(2)
    one_shot, periodic = plan(1)
    assert [injection.at for injection in one_shot] == [1]
    assert len(periodic) == 9
    assert {injection.fault.name for injection in periodic} == {"pause", "cut", "kill"}


@pytest.fixture(params=["proxies", "namespaces"])
def network_lab(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[an.Lab]:
    """A lab with each network implementation."""
    namespaces = request.param == "namespaces"
    if namespaces and (
        sys.platform != "linux" or os.geteuid() != 0 or not (shutil.which("nft") and shutil.which("ip"))
    ):
        pytest.skip("namespaces require root on Linux, iproute2 and nftables")
    with an.Lab(tmp_path, namespaces=namespaces) as lab:
        yield lab


def test_partial_and_one_way_partitions(network_lab: an.Lab) -> None:
    lab = network_lab
    leader = start(lab.node("leader"))
    connected, isolated = start(lab.node("connected"), leader), start(lab.node("isolated"), leader)

    def wait_for_value(node: an.Node, value: int, timeout: float = 10) -> bool:
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            if Connection(node, timeout=10).read("x") == value:
                return True
            time.sleep(0.02)
        return False

    Connection(leader, timeout=10).write("x", 1)
    assert wait_for_value(connected, 1)
    assert wait_for_value(isolated, 1)
    heal = lab.partition(leader, peers=isolated).inject(leader)
    Connection(leader, timeout=10).write("x", 2)
    assert wait_for_value(connected, 2)
    assert not wait_for_value(isolated, 2, timeout=0.5)
    heal()
    assert wait_for_value(isolated, 2), "data sent during the partition arrives after healing"
    # The follower's requests arrive, but the responses do not.
    heal = lab.partition(isolated, one_way=True).inject(isolated)
    Connection(leader, timeout=10).write("x", 3)
    assert not wait_for_value(isolated, 3, timeout=0.5)
    heal()
    assert wait_for_value(isolated, 3)


def test_startup_errors_include_the_reason(lab: an.Lab) -> None:
    node = lab.node("n1")
    with pytest.raises(an.AnachronError, match="executable not found: no-such-store"):
        node.start("no-such-store", node.listen)
    with pytest.raises(an.AnachronError, match=r"exited with code 1(.|\n)*ValueError"):
        node.start(sys.executable, SERVER_SCRIPT, node.host, "no port")
    with pytest.raises(
        an.AnachronError, match=rf"not ready after 0.3 s: port {node.listen} is not accepting"
    ):
        node.start(sys.executable, "-c", "import time; time.sleep(60)", timeout=0.3)


def test_unresponsive_database_does_not_pass(lab: an.Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("anachron._lab.clients.FINAL_READ_TIMEOUT", 0.5)
    with pytest.raises(an.AnachronError, match="no operations have been recorded"):
        lab.check()
    server = start(lab.node("server"))

    class Unresponsive(Connection):
        def read(self, key: str) -> object:
            raise TimeoutError

        def write(self, key: str, value: int) -> None:
            raise TimeoutError

    lab.clients(2, lambda _: Unresponsive(server), seconds=0.3)
    with pytest.raises(an.NotLinearizable, match=r"nothing-observed|only 0 of"):
        lab.check()


@pytest.mark.parametrize("recovers", [False, True])
def test_database_must_recover(lab: an.Lab, monkeypatch: pytest.MonkeyPatch, recovers: bool) -> None:
    monkeypatch.setattr("anachron._lab.clients.FINAL_READ_TIMEOUT", 5 if recovers else 0.5)

    class Store:
        """Registers that are unavailable after a restart, for a moment or for ever."""

        def __init__(self) -> None:
            self.values: dict[str, int] = {}
            self.down_until = 0.0

        def restart(self) -> None:
            self.down_until = time.monotonic() + (0.3 if recovers else 1000)

        def read(self, key: str) -> int | None:
            if time.monotonic() < self.down_until:
                raise ConnectionError
            return self.values.get(key)

        def write(self, key: str, value: int) -> None:
            self.read(key)
            self.values[key] = value

    store = Store()
    lab.at("500ms", lab.custom("restart", store.restart))
    lab.clients(1, lambda _: store, seconds=0.8, rate=100)
    assert lab.verdict()
    if recovers:
        assert lab.check()
    else:
        with pytest.raises(an.NotLinearizable, match="^the database did not recover"):
            lab.check()


def test_failed_connections_do_not_count_as_operations(lab: an.Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("anachron._lab.clients.RETRY_DELAY", 0.001)
    monkeypatch.setattr("anachron._lab.clients.FINAL_READ_TIMEOUT", 2)
    monkeypatch.setattr("anachron._lab.final_phase.STEP_WAIT", 0.5)
    server = start(lab.node("server"))
    refused_until = time.monotonic() + 0.5

    def connect(index: int) -> Connection:
        if index == 1 and time.monotonic() < refused_until:
            raise ConnectionRefusedError
        return Connection(server)

    lab.clients(2, connect, seconds=0.5, rate=20)
    lab.check()


def test_unclassified_client_error_propagates(lab: an.Lab) -> None:
    server = start(lab.node("server"))

    class BuggyClient(Connection):
        def write(self, key: str, value: int) -> None:
            raise KeyError("typo")

    with pytest.raises(KeyError, match="typo"):
        lab.clients(2, lambda _: BuggyClient(server), seconds=20)


def test_daemonized_server_is_killed(lab: an.Lab) -> None:
    node = lab.node("n1")
    daemon_code = "import os, time; os.fork() and os._exit(0); os.setsid(); print(os.getpid(), flush=True); time.sleep(60)"
    node.start(sys.executable, "-c", daemon_code)
    for _ in range(100):
        if node.log.read_text().strip():
            break
        time.sleep(0.05)
    pid = int(node.log.read_text().split()[0])
    assert psutil.pid_exists(pid)
    node.kill()
    assert not psutil.pid_exists(pid) or psutil.Process(pid).status() == psutil.STATUS_ZOMBIE


@pytest.mark.parametrize(
    ("signum", "min_lines"),
    [
        (signal.SIGKILL, 0),
        (signal.SIGKILL, 1),
        (signal.SIGKILL, 300),
        (signal.SIGTERM, 300),
        (signal.SIGINT, 300),
    ],
)
def test_killed_test_leaves_a_history_and_no_processes(
    tmp_path: Path, signum: signal.Signals, min_lines: int
) -> None:
    code = f"""
import signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)  # Background shell jobs ignore SIGINT.
sys.path.insert(0, {str(Path(__file__).parent)!r})
import anachron as an, test_lab
with an.Lab({str(tmp_path)!r}) as lab:
    server = test_lab.start(lab.node("server"))
    lab.every("100ms", lab.pause(server, "50ms"))
    lab.clients(4, lambda _: test_lab.Connection(server), seconds=60)
"""
    test = subprocess.Popen([sys.executable, "-c", code], stderr=subprocess.DEVNULL)
    history = tmp_path / "history.jsonl"
    for _ in range(4000):
        children = psutil.Process(test.pid).children(recursive=True)
        line_count = history.read_bytes().count(b"\n") if history.exists() else 0
        if line_count >= min_lines and any("tiny_store" in str(process.cmdline()) for process in children):
            break
        time.sleep(0.005)
    else:
        raise AssertionError("timed out waiting for the workload to start")
    os.kill(test.pid, signum)
    test.wait(timeout=30)
    assert not psutil.wait_procs(children, timeout=10)[1], "a process outlived the test"
    if history.exists():
        verdict = an.check(history, model="register").verdict
        assert verdict == "linearizable" or (min_lines < 2 and verdict == "nothing-observed"), (
            "the partial history should be valid"
        )
    else:
        assert min_lines == 0, "the history may be missing only before the first operation"
