"""Wraps a user's client object, so that blocking and `async` clients can be called in the same way."""

from __future__ import annotations

import warnings
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from .._outcomes import Classifier, ExceptionTypes
from .workload import WEIGHTS

if TYPE_CHECKING:
    from .event_loop import EventLoop

ClientFactory = Callable[[int], Any]
"""Creates and connects a client, given its index. It may be `async`."""


class Connection:
    """One client object and, if it is `async`, its event loop. Only one thread may use it."""

    def __init__(self, factory: ClientFactory, index: int) -> None:
        """Creates the client. If `factory` is not `async` but the client is, also awaits its `connect` method."""
        self._loop: EventLoop | None = None
        self.client: Any = None
        try:
            created = factory(index)
            self.client = self._resolve(created)
            if self.client is created and self._needs_connect():
                self.call("connect")
        except BaseException:
            self.close()
            raise

    def _needs_connect(self) -> bool:
        if not hasattr(self.client, "connect"):
            return False
        from inspect import iscoroutinefunction  # Slow to import.

        # Require an `async` operation too. A blocking client may have a `connect` coroutine that it runs itself.
        return iscoroutinefunction(self.client.connect) and any(
            iscoroutinefunction(getattr(self.client, name)) for name in self.operations()
        )

    def operations(self) -> frozenset[str]:
        """Returns the operations that the client implements."""
        return frozenset(name for name in dir(self.client) if name in WEIGHTS or name == "release")

    def node_name(self) -> str | None:
        """Returns the name of the server in the client's `node` attribute, if it has one."""
        node = getattr(self.client, "node", None)
        return None if node is None else str(getattr(node, "name", node))

    def call(self, method: str, *arguments: object) -> object:
        """Calls a method of the client and waits for its result."""
        return self._resolve(getattr(self.client, method)(*arguments))

    def idle(self, seconds: float, sleep: Callable[[float], object]) -> None:
        """Waits with `sleep`, or on the event loop, where the client may have tasks such as heartbeats."""
        if self._loop is None:
            sleep(seconds)
        else:
            self._loop.sleep(seconds)

    def _resolve(self, result: object) -> object:
        return self._event_loop().run(result) if isinstance(result, Awaitable) else result

    def _event_loop(self) -> EventLoop:
        if self._loop is None:
            from .event_loop import EventLoop  # Imported here, so that blocking clients skip asyncio.

            self._loop = EventLoop()
        return self._loop

    def close(self) -> None:
        """Closes the client, ignoring errors, and cancels its remaining tasks."""
        with suppress(Exception):
            if hasattr(self.client, "close") and isinstance(closing := self.client.close(), Awaitable):
                self._event_loop().run_briefly(closing)
        if self._loop is not None:
            self._loop.close()
            self._loop = None

    def warn_if_retrying(self) -> None:
        """Warns if the client has a redis-py or valkey-py connection that retries commands after a timeout."""
        for value in getattr(self.client, "__dict__", {}).values():
            package = type(value).__module__.split(".")[0]
            if package not in ("redis", "valkey") or not hasattr(value, "get_retry"):
                continue
            if retries := getattr(value.get_retry(), "_retries", 0):
                warnings.warn(
                    f"this client retries a command up to {retries} times after a timeout, so a write may be applied "
                    "twice and a healthy server may look broken\n"
                    "hint: connect with retry=Retry(NoBackoff(), 0)",
                    stacklevel=2,
                )
                return


class ClientTraits(NamedTuple):
    """What a client's class declares."""

    operations: frozenset[str]
    classifier: Classifier
    has_leader: bool
    """Whether it has a `leader` method."""
    negative_balances: bool
    """Whether a bank's accounts may be overdrawn."""


def inspect_client(factory: ClientFactory, classifier: Classifier) -> ClientTraits:
    """Returns a client's traits, with `classifier` extended by the exception types that it declares.

    Creates and closes one client, because `factory` can be any callable and does not reveal the client's class.
    """
    connection = Connection(factory, 0)
    try:
        client = connection.client
        return ClientTraits(
            connection.operations(),
            with_declared_types(classifier, factory, type(client)),
            has_leader="leader" in dir(client) and callable(client.leader),
            negative_balances=getattr(client, "negative_balances", True) is not False,
        )
    finally:
        connection.close()


def with_declared_types(classifier: Classifier, *owners: object) -> Classifier:
    """Extends `classifier` with the `unknown` and `failed` attributes of client classes or factories."""
    for owner in owners:
        while isinstance(owner, partial):
            owner = owner.func
        owner = getattr(owner, "__self__", owner)  # The factory may be a class method.
        classifier = classifier.extend(_declared_types(owner, "unknown"), _declared_types(owner, "failed"))
    return classifier


def _declared_types(owner: object, attribute: str) -> ExceptionTypes:
    # The attribute may be unrelated, such as a counter called `failed`.
    value = getattr(owner, attribute, ())
    items = value if isinstance(value, (tuple, list)) else (value,)
    return tuple(item for item in items if isinstance(item, type) and issubclass(item, BaseException))
