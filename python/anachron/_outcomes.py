"""Classifies the exception that ended an operation as a definite failure or an unknown outcome.

>>> default_outcome(ConnectionRefusedError())
'unknown'
>>> default_outcome(KeyError()) is None
True

Recording a successful write as failed makes a correct database look broken, while recording a failed write
as unknown only weakens the check. An exception is therefore unknown unless its library guarantees that the
operation had no effect, including any retry or redirect.

Most errors that look definite describe only the last request, so they are unknown:

- `ConnectionRefusedError`: `xmlrpc.client` resends a request when the connection drops, and an operation may
  open a second connection after the first has done the write.
- `ConnectTimeout` (requests), `ConnectError`, `ConnectTimeout` and `PoolTimeout` (httpx): a retry or a
  redirect can raise them after the server has executed the original request.
- `BadVersionError`, `NodeExistsError` and similar (kazoo): `KazooRetry` repeats a request after a lost
  connection, and the repeat conflicts with the first attempt.
- `ServerSelectionTimeoutError` (pymongo): it can interrupt a multi-batch write or the retry of a commit.
- `DuplicateKeyError` (pymongo), unique violations (SQL): this is how a repeated insert fails.
- The SQLSTATE of other drivers: MySQL Connector/Python reports a lost connection as HY000.

An exception's text goes in the history's field `note` if the operation failed, and in `error` if its outcome is
unknown. An exception that matches both `failed` and `unknown` counts as failed only if its type in `failed` is a
strict subclass of every matching one in `unknown`.
"""

from __future__ import annotations

import sys
from typing import Literal, NamedTuple, TypeAlias

Outcome: TypeAlias = Literal["fail", "unknown"]
ExceptionTypes: TypeAlias = tuple[type[BaseException], ...]

CLIENT_LIBRARIES = frozenset(
    {
        "aiohttp",
        "asyncpg",
        "etcd3",
        "grpc",
        "httpx",
        "kazoo",
        "mysql",
        "nats",
        "pg8000",
        "psycopg",
        "psycopg2",
        "pymongo",
        "pymysql",
        "redis",
        "requests",
        "urllib3",
        "valkey",
    }
)
"""Packages whose exceptions indicate a database or network error rather than a bug in the test."""

POSTGRESQL_DRIVERS = {"asyncpg": "sqlstate", "psycopg": "sqlstate", "psycopg2": "pgcode"}
"""The attribute in which each driver reports the SQLSTATE. None of them resends a request after a lost connection."""

POSTGRESQL_ROLLBACKS = ("40001", "40P01")
"""`serialization_failure` and `deadlock_detected`, which are definite failures by default.

The server has rolled the transaction back, and the application may run it again from the start (PostgreSQL
manual, section 13.5, "Serialization Failure Handling"). The rest of class 40 is not safe to include: 40003
is `statement_completion_unknown`.
"""

MYSQL_DEADLOCK = 1213
"""`ER_LOCK_DEADLOCK`, after which the whole transaction has been rolled back. PyMySQL never resends a request."""


class Classifier(NamedTuple):
    """The built-in rules of `default_outcome`, overridden by exception types that the user has listed."""

    unknown: ExceptionTypes = ()
    failed: ExceptionTypes = ()

    def extend(self, unknown: ExceptionTypes, failed: ExceptionTypes) -> Classifier:
        """Returns a classifier with additional exception types."""
        return Classifier((*_as_tuple(self.unknown), *unknown), (*_as_tuple(self.failed), *failed))

    def classify(self, error: BaseException) -> Outcome | None:
        """Returns the outcome that `error` implies, or `None` if it looks like a bug in the test."""
        unknown = [cls for cls in _as_tuple(self.unknown) if isinstance(error, cls)]
        failed = [cls for cls in _as_tuple(self.failed) if isinstance(error, cls)]
        # If both lists match, `failed` wins only with a strictly more specific type.
        if any(all(cls is not other and issubclass(cls, other) for other in unknown) for cls in failed):
            return "fail"
        return "unknown" if unknown else default_outcome(error)


def default_outcome(error: BaseException) -> Outcome | None:
    """Returns the outcome that `error` implies, or `None` if it looks like a bug in the test."""
    # Any other error in the chain may come from an earlier attempt that committed.
    if all(_is_postgresql_rollback(link) or _is_mysql_deadlock(link) for link in _exception_chain(error)):
        return "fail"
    if (
        isinstance(error, (OSError, EOFError))
        or _is_asyncio_timeout(error)
        or isinstance(getattr(error, "sqlstate", None), str)
        or any(_package(cls) in CLIENT_LIBRARIES for cls in type(error).__mro__)
    ):
        return "unknown"
    return None


def _is_asyncio_timeout(error: BaseException) -> bool:
    # `asyncio.TimeoutError` is an `OSError` only since Python 3.11. Importing asyncio would slow down startup.
    asyncio = sys.modules.get("asyncio")
    return asyncio is not None and isinstance(error, asyncio.TimeoutError)


def _is_postgresql_rollback(error: BaseException) -> bool:
    # Only the driver's own classes count. A subclass belongs to a wrapper, which may retry.
    attribute = POSTGRESQL_DRIVERS.get(_package(type(error)))
    return attribute is not None and getattr(error, attribute, None) in POSTGRESQL_ROLLBACKS


def _is_mysql_deadlock(error: BaseException) -> bool:
    return _package(type(error)) == "pymysql" and error.args[:1] == (MYSQL_DEADLOCK,)


def _exception_chain(error: BaseException) -> list[BaseException]:
    """Returns `error` and all of its direct and indirect causes and contexts, even suppressed ones."""
    chain = [error]
    for link in chain:
        for earlier in (link.__cause__, link.__context__):
            if earlier is not None and not any(earlier is seen for seen in chain):
                chain.append(earlier)
    return chain


def _package(cls: type) -> str:
    return cls.__module__.partition(".")[0]


def _as_tuple(types: ExceptionTypes | type[BaseException]) -> ExceptionTypes:
    """Wraps a single exception type in a tuple. Like `except`, the API accepts both forms."""
    return (types,) if isinstance(types, type) else types
