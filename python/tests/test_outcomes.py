"""Exception classification: an operation is recorded as failed only if it cannot have taken effect."""

import importlib
import socket
import threading
import xmlrpc.client
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

import anachron as an
from anachron._outcomes import Classifier, default_outcome

EXPECTED = [
    ("redis.exceptions", "TimeoutError", "unknown"),
    ("redis.exceptions", "ConnectionError", "unknown"),
    ("redis.exceptions", "ReadOnlyError", "unknown"),
    ("psycopg.errors", "SerializationFailure", "fail"),
    ("psycopg.errors", "DeadlockDetected", "fail"),
    ("psycopg.errors", "OperationalError", "unknown"),
    ("psycopg.errors", "AdminShutdown", "unknown"),
    ("psycopg.errors", "StatementCompletionUnknown", "unknown"),
    ("psycopg.errors", "TransactionResolutionUnknown", "unknown"),
    ("psycopg.errors", "DiskFull", "unknown"),
    ("psycopg.errors", "UniqueViolation", "unknown"),
    ("pymongo.errors", "AutoReconnect", "unknown"),
    ("pymongo.errors", "WriteConcernError", "unknown"),
    ("pymongo.errors", "DuplicateKeyError", "unknown"),
    ("pymongo.errors", "ServerSelectionTimeoutError", "unknown"),
    ("kazoo.exceptions", "ConnectionLoss", "unknown"),
    ("kazoo.exceptions", "SessionExpiredError", "unknown"),
    ("kazoo.exceptions", "BadVersionError", "unknown"),
    ("kazoo.exceptions", "NodeExistsError", "unknown"),
    ("kazoo.exceptions", "NoNodeError", "unknown"),
    ("kazoo.exceptions", "NotEmptyError", "unknown"),
    ("kazoo.exceptions", "NoAuthError", "unknown"),
    ("requests.exceptions", "ReadTimeout", "unknown"),
    ("requests.exceptions", "ConnectTimeout", "unknown"),
    ("httpx", "ReadTimeout", "unknown"),
    ("httpx", "ConnectError", "unknown"),
    ("httpx", "ConnectTimeout", "unknown"),
    ("httpx", "PoolTimeout", "unknown"),
    ("urllib.error", "URLError", "unknown"),
    ("builtins", "ConnectionResetError", "unknown"),
    ("builtins", "ConnectionRefusedError", "unknown"),
    ("builtins", "KeyError", None),
]


@pytest.mark.parametrize(("module", "name", "outcome"), EXPECTED)
def test_library_exceptions_are_classified(module: str, name: str, outcome: str | None) -> None:
    pytest.importorskip(module.split(".")[0])
    cls = getattr(importlib.import_module(module), name)
    assert default_outcome(cls.__new__(cls)) == outcome


def driver_error(module: str, base: type = Exception, **attributes: object) -> BaseException:
    """Returns an exception whose class appears to be defined in `module`."""
    error: BaseException = type("SerializationFailure", (base,), {"__module__": module, **attributes})()
    return error


def rollback() -> BaseException:
    return driver_error("psycopg.errors", sqlstate="40001")


@pytest.mark.parametrize("state", ["HY000", "40001", "23000", "70100", "08S01"])
@pytest.mark.parametrize("module", ["mysql.connector.errors", "mariadb", "psycopg_wrapper"])
def test_sqlstate_of_other_drivers_is_unknown(module: str, state: str) -> None:
    assert default_outcome(driver_error(module, sqlstate=state)) == "unknown"


def test_each_postgresql_driver_reports_rollbacks() -> None:
    assert default_outcome(rollback()) == "fail"
    assert default_outcome(driver_error("asyncpg.exceptions", sqlstate="40P01")) == "fail"
    assert default_outcome(driver_error("psycopg2.errors", pgcode="40001")) == "fail"
    assert default_outcome(driver_error("psycopg2", pgcode=None)) == "unknown"


def test_subclass_from_a_wrapper_is_unknown() -> None:
    assert default_outcome(driver_error("retrying_pool", type(rollback()))) == "unknown"


@pytest.mark.parametrize("link", ["__cause__", "__context__"])
def test_rollback_after_an_ambiguous_attempt_is_unknown(link: str) -> None:
    first, second, third = rollback(), rollback(), rollback()
    setattr(third, link, second)
    setattr(second, link, first)
    assert default_outcome(third) == "fail"
    setattr(first, link, third)
    assert default_outcome(third) == "fail", "a cyclic chain terminates"
    setattr(first, link, ConnectionResetError())
    assert default_outcome(third) == "unknown"


def test_more_specific_user_rule_wins() -> None:
    refused = ConnectionRefusedError()
    assert Classifier(failed=(OSError,)).classify(refused) == "fail"
    assert Classifier(unknown=(OSError,), failed=(ConnectionError,)).classify(refused) == "fail"
    assert Classifier(unknown=(ConnectionError,), failed=(OSError,)).classify(refused) == "unknown"
    assert Classifier(unknown=(OSError,), failed=(OSError,)).classify(refused) == "unknown"
    assert Classifier(unknown=(Exception,)).classify(rollback()) == "unknown"


def assert_applied_write_is_accepted(write: Callable[[], object]) -> None:
    """Records a write that takes effect but raises, followed by a read that observes it."""
    recorder = an.Recorder()
    with recorder.operation("write", arg=7):
        write()
    with recorder.operation("read") as read:
        read.ret = 7
    assert recorder._operations[0]["outcome"] == "unknown"
    assert an.check(recorder, model="register")


@contextmanager
def one_shot_server(response: bytes) -> Iterator[str]:
    """Yields the URL of a server that receives one request, stops listening and sends `response`."""
    requests = []
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(30)
        url = f"http://127.0.0.1:{listener.getsockname()[1]}/"

        def serve() -> None:
            connection, _ = listener.accept()
            listener.close()
            with connection:
                requests.append(connection.recv(2**16))
                connection.sendall(response)
                connection.shutdown(socket.SHUT_WR)
                while connection.recv(2**16):
                    pass

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        yield url
        thread.join(30)
    assert requests[0].startswith(b"POST")


def test_connection_refused_on_a_resend() -> None:
    with one_shot_server(b"") as url, xmlrpc.client.ServerProxy(url) as proxy:
        assert_applied_write_is_accepted(lambda: proxy.store(7))


def test_connection_refused_after_a_redirect() -> None:
    httpx = pytest.importorskip("httpx")
    redirect = b"HTTP/1.1 303 See Other\r\nLocation: /done\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
    with one_shot_server(redirect) as url:
        assert_applied_write_is_accepted(lambda: httpx.post(url, follow_redirects=True, trust_env=False))


def test_retry_that_conflicts_with_its_first_attempt() -> None:
    errors = pytest.importorskip("kazoo.exceptions")
    retry = pytest.importorskip("kazoo.retry").KazooRetry(max_tries=2, delay=0)
    attempts = iter([errors.ConnectionLoss, errors.NodeExistsError])

    def create() -> None:
        raise next(attempts)

    assert_applied_write_is_accepted(lambda: retry(create))


WRITES: dict[str, Callable[[Any, int], object]] = {
    "redis": lambda redis, port: redis.Redis("127.0.0.1", port).set("x", 1),
    "psycopg": lambda psycopg, port: psycopg.connect(f"host=127.0.0.1 port={port}"),
    "pymongo": lambda pymongo, port: pymongo.MongoClient(
        "127.0.0.1", port, serverSelectionTimeoutMS=100
    ).a.b.insert_one({"_id": 1}),
    "requests": lambda requests, port: requests.put(f"http://127.0.0.1:{port}/", data="1"),
    "httpx": lambda httpx, port: httpx.put(f"http://127.0.0.1:{port}/", content="1"),
}


@pytest.mark.parametrize("library", WRITES)
def test_unreachable_server_does_not_abort_the_test(library: str) -> None:
    module = pytest.importorskip(library)
    recorder = an.Recorder()
    with socket.socket() as reserved:
        # Reserve a port without listening on it.
        reserved.bind(("127.0.0.1", 0))
        with recorder.operation("write", arg=1):
            WRITES[library](module, reserved.getsockname()[1])
    assert recorder._operations[0]["outcome"] == "unknown"


@pytest.mark.parametrize(("code", "outcome"), [(1213, "fail"), (1205, "unknown"), (2013, "unknown")])
def test_only_a_deadlock_is_a_failure_in_pymysql(code: int, outcome: str) -> None:
    error = type("OperationalError", (Exception,), {"__module__": "pymysql.err"})
    assert default_outcome(error(code, "message")) == outcome
