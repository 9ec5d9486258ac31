"""`pytest --lab-simulate`, run on small test files that use the test server."""

import os
import platform
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.skipif(
    (sys.platform, platform.machine()) != ("linux", "x86_64"), reason="the simulator requires Linux on x86-64"
)

PRELUDE = f"""
import json, os, socket, sys, time, warnings
import pytest

SERVER = [sys.executable, "-S", {str(Path(__file__).with_name("tiny_store.py"))!r}]

def start(node, *leader):
    node.start(*SERVER, node.host, node.listen, *leader)
    return node

def request(node, line):
    with socket.create_connection((node.host, node.port), 0.3) as connection:
        connection.sendall(line.encode() + b"\\n")
        return json.loads(connection.recv(100))
"""

STALE_READ = """
def test_follower(lab):
    leader = start(lab.node("leader"))
    follower = start(lab.node("follower"), leader.host, leader.port)

    class Client:
        def __init__(self, index):
            pass

        def read(self, key):
            return request(follower, f"get {key}")

        def write(self, key, value):
            request(leader, f"set {key} {value}")

    lab.every("400ms", lab.partition(follower, "400ms"), lab.pause(follower, "100ms"))
    lab.clients(3, Client, seconds=2, rate=30, stop_early=False)
    lab.check()
"""


def run_pytest(directory: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "pytest", f"--basetemp={directory / 'temp'}", *arguments]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "anachron._pytest"}
    return subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True)


def simulate(directory: Path, code: str, *arguments: str) -> str:
    (directory / "test_it.py").write_text(PRELUDE + code, encoding="utf-8")
    return run_pytest(directory, "--lab-simulate", "-rA", "--tb=short", *arguments).stdout


def field(output: str, name: str) -> str:
    match = re.search(rf"^(?:E +)?{name}  +(.*)", output, re.MULTILINE)
    assert match, output
    return match[1]


def test_failure_replays_from_its_seed(tmp_path: Path) -> None:
    first = simulate(tmp_path, STALE_READ, "--lab-seed", "3")
    assert "NotLinearizable: " in first, first
    assert "Seed 3 reproduces the entire run" in first
    assert "differed" not in first
    assert "<html" in Path(field(first, "report")).read_text(encoding="utf-8")
    history = Path(field(first, "history")).read_bytes()

    second = run_pytest(tmp_path, *shlex.split(field(first, "replay"))[1:]).stdout
    assert field(second, "fingerprint") == field(first, "fingerprint")
    assert Path(field(second, "history")).read_bytes() == history

    other = simulate(tmp_path, STALE_READ.replace("lab.check()", "assert False"), "--lab-seed", "4")
    (other_history,) = Path(field(other, "files")).glob("data/client/tmp/*0/history.jsonl")
    assert other_history.read_bytes() != history


def test_faults_reach_the_servers(tmp_path: Path) -> None:
    code = """
def test_faults(lab):
    leader = start(lab.node("leader"))
    follower = start(lab.node("follower"), leader.host, leader.port)

    heal = lab.partition(follower).inject(follower)
    request(leader, "set x 1")
    time.sleep(1)
    assert request(follower, "get x") is None
    heal()
    time.sleep(1)
    assert request(follower, "get x") == 1

    follower.stop()
    leader.pause()
    with pytest.raises(TimeoutError):
        request(leader, "get x")
    time.sleep(1000)
    leader.resume()
    assert request(leader, "get x") == 1

    leader.pause()
    leader.kill()
    assert not leader.running
    leader.start()
    assert request(leader, "get x") is None
    with pytest.raises(Exception, match="exited with code 3"):
        leader.run("sh", "-c", "exit 3")
"""
    output = simulate(tmp_path, code)
    assert "1 passed" in output, output


def test_faults_reach_a_server_that_daemonizes(tmp_path: Path) -> None:
    code = """
def test_daemon(lab):
    node = lab.node("daemon")
    node.start("setsid", "--fork", *SERVER, node.host, node.listen)
    node.pause()
    with pytest.raises(TimeoutError):
        request(node, "get x")
    node.kill()
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection((node.host, node.listen))
"""
    output = simulate(tmp_path, code)
    assert "1 passed" in output, output


def test_outcomes_are_those_of_the_child(tmp_path: Path) -> None:
    conftest = "def pytest_addoption(parser):\n    parser.getgroup('db').addoption('--flavor')\n"
    (tmp_path / "conftest.py").write_text(conftest, encoding="utf-8")
    (tmp_path / "test_later.py").write_text("def test_later():\n    pass\n", encoding="utf-8")
    code = """
@pytest.fixture(scope="module")
def shared():
    yield

@pytest.fixture
def broken(lab):
    raise KeyError("no such table")

def test_real(shared):
    assert "ANACHRON_SEED" not in os.environ
    os.environ["PATH"] += ":/leaked"

def test_dynamic(request):
    request.getfixturevalue("lab")

@pytest.mark.parametrize("text", ["a 'b' $c/é"])
def test_simulated(lab, text, pytestconfig):
    assert "leaked" not in os.environ["PATH"]
    assert (os.environ["ANACHRON_SEED"], lab.seed, pytestconfig.getoption("flavor")) == ("7", 7, "mint")
    print("printed inside")
    warnings.warn("warned inside")

def test_skipped(lab):
    pytest.skip("not today")

@pytest.mark.xfail(reason="known bug")
def test_expected(lab):
    assert False

def test_setup(broken):
    pass

def test_crash(lab):
    os._exit(1)

def test_stuck(lab):
    time.sleep(10**6)
"""
    output = simulate(tmp_path, code, "--lab-seed=7", "--flavor", "mint", ".", "--junitxml=junit.xml")
    assert "3 failed, 3 passed, 1 skipped, 1 xfailed, 1 warning, 1 error" in output, output
    for expected in (
        "printed inside",
        "UserWarning: warned inside",
        "not today",
        "KeyError: 'no such table'",
        "hint: add `lab` to the test's arguments",
        "cannot simulate the test: the client exited with code 1",
        "did not finish within 3600 s of virtual time",
    ):
        assert expected in output, output
    assert 'name="lab_fingerprint"' in (tmp_path / "junit.xml").read_text(encoding="utf-8")


def test_options_are_forwarded_in_any_spelling(tmp_path: Path) -> None:
    conftest = """
def pytest_addoption(parser):
    parser.addoption("--data")
    parser.addoption("--optional", nargs="?")
    parser.addoption("--many", nargs="+")
    parser.addoption("-F", action="store_true", dest="flag")
"""
    (tmp_path / "conftest.py").write_text(conftest, encoding="utf-8")
    code = """
def test_options(lab, pytestconfig):
    options = pytestconfig.option
    assert (options.optional, options.many, options.flag, options.keyword) == (".", ["a", "."], True, "")
    assert (options.confcutdir, options.data, options.showlocals) == (".", ".", True)
    assert options.verbose < 0, "-v should not be forwarded"
"""
    arguments = "--confcutdir . --data . --optional . --many a . -Fk options -vl ."
    output = simulate(tmp_path, code, *arguments.split())
    assert "1 passed" in output, output


def test_failure_that_does_not_repeat_is_reported(tmp_path: Path) -> None:
    code = """
def test_once(lab):
    is_first = not os.path.exists("state.txt")
    open("state.txt", "w").close()
    assert not is_first
"""
    output = simulate(tmp_path, code)
    assert "1 failed, 1 warning" in output, output
    assert "two runs of this seed differed" in output
    assert re.search("UserWarning: .*files outside .*state.txt", output)


@pytest.mark.parametrize("option", ["--lab-namespaces", "--lab-seed=-1"])
def test_invalid_options(tmp_path: Path, option: str) -> None:
    result = run_pytest(tmp_path, "--lab-simulate", option)
    assert result.returncode == pytest.ExitCode.USAGE_ERROR
    assert option.partition("=")[0] in result.stderr
