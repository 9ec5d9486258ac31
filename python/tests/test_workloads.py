"""Lab workloads against in-memory databases."""

import asyncio
import threading
from typing import Any

import pytest

import anachron as an


class ListDatabase:
    """A strictly serializable list-append database, shared by all clients."""

    def __init__(self) -> None:
        self.lists: dict[str, list[int]] = {}
        self.lock = threading.Lock()

    def txn(self, steps: list[list[Any]]) -> list[object]:
        results: list[object] = []
        with self.lock:
            for f, key, value in steps:
                items = self.lists.setdefault(key, [])
                if f == "append":
                    items.append(value)
                results.append(value if f == "append" else list(items))
        return results


def test_values_are_unique_across_workloads(lab: an.Lab) -> None:
    database = ListDatabase()
    totals = []
    for _ in range(2):
        lab.clients(3, lambda _: database, seconds=0.5)
        totals.append(sum(map(len, database.lists.values())))
    assert 0 < totals[0] < totals[1]
    assert len({value for items in database.lists.values() for value in items}) == totals[1]
    lab.check(options=["--expect", "serializable"])


def record_write_skew(lab: an.Lab) -> None:
    with (
        lab.recorder.operation("txn", arg=[["r", "p", None], ["append", "q", -1]], client="a") as first,
        lab.recorder.operation("txn", arg=[["r", "q", None], ["append", "p", -2]], client="b") as second,
    ):
        first.ret, second.ret = [[], -1], [[], -2]
    with lab.recorder.operation("txn", arg=[["r", "p", None], ["r", "q", None]], client="a") as read:
        read.ret = [[-2], [-1]]


def test_check_follows_the_expected_isolation_level(lab: an.Lab) -> None:
    record_write_skew(lab)
    assert lab.check(options=["--expect", "snapshot-isolation"]).verdict == "not-linearizable"
    lab.check(options=["--expect=read-committed"])
    with pytest.raises(an.NotLinearizable, match="`--expect serializable` was not met"):
        lab.check(options=["--expect", "serializable"])
    with pytest.raises(an.NotLinearizable):
        lab.check()


def test_transactions_continue_after_an_anomaly(lab: an.Lab) -> None:
    record_write_skew(lab)
    database = ListDatabase()
    lab.clients(1, lambda _: database, seconds=1, keys=list("abcde"))
    # Transactions touch at most four keys, so this is the final read, which an early stop skips.
    assert [["r", key, None] for key in "abcde"] in [op["arg"] for op in lab.recorder._operations]


class Busy(Exception):
    """The write was rejected."""


class NoReply(Exception):
    """The write was applied, but its acknowledgement was lost."""


class FlakyRegisters:
    """Registers that reject every third write and lose the acknowledgement of the next."""

    def __init__(self) -> None:
        self.values: dict[str, int] = {}

    def read(self, key: str) -> int | None:
        return self.values.get(key)

    def write(self, key: str, value: int) -> None:
        if value % 3 == 1:
            raise Busy
        self.values[key] = value
        if value % 3 == 2:
            raise NoReply


def test_clients_accept_custom_exception_rules(lab: an.Lab) -> None:
    database = FlakyRegisters()
    lab.clients(2, lambda _: database, seconds=1, unknown=(NoReply,), failed=(Busy,))
    writes = [op for op in lab.recorder._operations if op["f"] == "write"]
    outcomes = {(op["arg"] % 3, op.get("outcome", "ok")) for op in writes}
    assert outcomes == {(0, "ok"), (1, "fail"), (2, "unknown")}
    texts = {(op.get("note"), op.get("error")) for op in writes}
    assert texts == {(None, None), ("Busy:", None), (None, "NoReply:")}
    lab.check()


class Bank:
    """Accounts that may be overdrawn. Each transfer loses `fee`."""

    def __init__(self, fee: int) -> None:
        self.balances, self.fee = [10] * 5, fee

    def transfer(self, source: int, target: int, amount: int) -> None:
        self.balances[source] -= amount + self.fee
        self.balances[target] += amount

    def read(self) -> dict[int, int]:
        return dict(enumerate(self.balances))


@pytest.mark.parametrize("fee", [0, 1])
def test_bank_keeps_its_total(lab: an.Lab, fee: int) -> None:
    bank = Bank(fee)
    lab.at(0, lab.custom("nothing", lambda: None))
    lab.clients(1, lambda _: bank, seconds=0.1, initial=50)
    assert bool(lab.verdict()) == (fee == 0)


class Feed:
    """A register whose watch delivers each change `copies` times."""

    def __init__(self, copies: int) -> None:
        self.copies = copies
        self.changes: list[tuple[int, int]] = []

    def read(self, key: str) -> int | None:
        return self.changes[-1][0] if self.changes else None

    def write(self, key: str, value: int) -> int:
        self.changes += [(value, len(self.changes) + 1)]
        return len(self.changes)

    def watch(self, key: str, revision: int | None) -> None:
        self.position = len(self.changes) if revision is None else revision - 1

    def poll(self) -> list[tuple[int, int]]:
        events = self.changes[self.position :]
        self.position += len(events)
        return events * self.copies


@pytest.mark.parametrize("copies", [1, 2])
def test_watch_delivers_each_change_once(lab: an.Lab, copies: int) -> None:
    feed = Feed(copies)
    lab.clients(1, lambda _: feed, seconds=0.1, keys=1)
    assert bool(lab.verdict()) == (copies == 1)


def test_client_class_declares_exception_rules(lab: an.Lab) -> None:
    class Declared(FlakyRegisters):
        unknown = NoReply
        failed = (Busy,)

    database = Declared()
    lab.clients(1, lambda _: database, seconds=1)
    writes = [op for op in lab.recorder._operations if op["f"] == "write"]
    outcomes = {(op["arg"] % 3, op.get("outcome", "ok")) for op in writes}
    assert outcomes == {(0, "ok"), (1, "fail"), (2, "unknown")}


def test_unrelated_attribute_is_not_an_exception_rule(lab: an.Lab) -> None:
    class Counting(FlakyRegisters):
        failed = 0

    with pytest.raises(Busy):
        lab.clients(1, lambda _: Counting(), seconds=60)


class AsyncClient:
    """A client of shared registers that loses the acknowledgement of every fifth write."""

    def __init__(self, values: dict[str, int]) -> None:
        self.values = values
        self.connects = 0
        self.closed = False

    async def connect(self) -> None:
        self.connects += 1
        self.loop = asyncio.get_running_loop()
        self.heartbeat = asyncio.create_task(asyncio.sleep(600))

    async def read(self, key: str) -> int | None:
        assert asyncio.get_running_loop() is self.loop
        return self.values.get(key)

    async def write(self, key: str, value: int) -> None:
        await asyncio.sleep(0)
        self.values[key] = value
        if value % 5 == 0:
            raise asyncio.TimeoutError

    async def close(self) -> None:
        self.closed = True


@pytest.mark.parametrize("async_factory", [False, True])
def test_async_clients(lab: an.Lab, async_factory: bool) -> None:
    values: dict[str, int] = {}
    clients: list[AsyncClient] = []

    def create(_: int) -> AsyncClient:
        client = AsyncClient(values)
        clients.append(client)
        return client

    async def create_and_connect(index: int) -> AsyncClient:
        client = create(index)
        await client.connect()
        return client

    async def notebook_cell() -> None:
        lab.clients(2, create_and_connect if async_factory else create, seconds=1)

    asyncio.run(notebook_cell())
    assert lab.check()
    assert values
    assert any(op.get("outcome") == "unknown" for op in lab.recorder._operations)
    assert len({client.loop for client in clients}) == len(clients)
    for client in clients:
        assert client.connects == 1
        assert client.closed
        assert client.heartbeat.cancelled()
        assert client.loop.is_closed()
