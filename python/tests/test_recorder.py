"""Recording histories from threads and tasks, against in-memory stores."""

import asyncio
import json
import threading
from collections import Counter
from pathlib import Path

import pytest

import anachron as an


class Rejected(Exception):
    """The write was rejected and had no effect."""


def test_threads_and_timeouts(tmp_path: Path) -> None:
    store, recorder = {"x": 0}, an.Recorder(failed=(Rejected,))

    def run_client(client: int) -> None:
        for step in range(20):
            value = client * 100 + step + 1
            with recorder.operation("write", key="x", arg=value):
                if step % 5 == 3:
                    raise Rejected
                store["x"] = value
                if step % 5 == 4:
                    raise TimeoutError
            with recorder.operation("read", key="x") as read:
                read.ret = store["x"]

    threads = [threading.Thread(target=run_client, args=(client,)) for client in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    verdict = an.check(recorder, model="register", initial=0)
    assert verdict
    assert len(recorder) == 160
    recorder.save(tmp_path / "history.jsonl")
    lines = [json.loads(line) for line in (tmp_path / "history.jsonl").read_text().splitlines()]
    assert Counter(line.get("outcome", "ok") for line in lines) == {"ok": 128, "fail": 16, "unknown": 16}
    assert {line["client"] for line in lines} == {0, 1, 2, 3}
    assert an.check(tmp_path / "history.jsonl", initial=0)
    assert [file.name for file in tmp_path.iterdir()] == ["history.jsonl"]


def test_stale_cache_is_detected_across_tasks() -> None:
    store, cache, recorder = {"x": 0}, {"x": 0}, an.Recorder()

    async def write() -> None:
        with recorder.operation("write", arg=1):
            await asyncio.sleep(0.001)
            store["x"] = 1

    async def read() -> None:
        with recorder.operation("read") as operation:
            await asyncio.sleep(0.001)
            operation.ret = cache["x"]

    async def main() -> None:
        await asyncio.gather(write(), read())
        await asyncio.gather(read(), read())

    asyncio.run(main())
    verdict = an.check(recorder, model="register", initial=0)
    assert verdict.anomaly == "stale-read"
    assert set(verdict.counterexample["client"]) < {"0", "1", "2", "3"}


def test_denied_acquire_is_recorded_as_failed() -> None:
    recorder = an.Recorder()
    for client, result in enumerate([True, None, False, "OK"]):
        with recorder.operation("acquire", client=client) as lock:
            lock.ret = result
        if client == 2:
            with recorder.operation("release", client=0):
                pass
    assert [op.get("outcome", "ok") for op in recorder._operations] == ["ok", "fail", "fail", "ok", "ok"]
    assert an.check(recorder, model="mutex")
    with recorder.operation("acquire", client=5) as lock:
        lock.ret = True
    assert an.check(recorder, model="mutex").anomaly == "two-holders"


def test_acquire_with_token_zero_succeeds() -> None:
    recorder = an.Recorder()
    with recorder.operation("acquire") as lock:
        lock.ret = 0
    assert [(op.get("outcome", "ok"), op.get("ret")) for op in recorder._operations] == [("ok", 0)]


def test_file_is_valid_from_the_first_call(tmp_path: Path) -> None:
    file = tmp_path / "history.jsonl"
    file.write_text('{"client": 0, "f": "read", "ret": 7, "call": 0, "return": 1}\n')
    recorder = an.Recorder(file=file)
    assert not file.exists()
    with recorder.operation("write", arg=1):
        assert an.check(file, model="register").verdict == "nothing-observed"
    assert an.check(file, model="register")
    with pytest.raises(FileNotFoundError):
        an.Recorder(file=tmp_path / "missing" / "history.jsonl")


def test_output_files_are_written_to_the_working_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    recorder = an.Recorder()
    for value in (1, 2):
        with recorder.operation("write", arg=value):
            pass
    with recorder.operation("read", client="another") as read:
        read.ret, read.node = 1, "n2"
    monkeypatch.chdir(tmp_path)
    options = ["--report", "by-option.html", "--certificate=certificate.json"]
    verdict = an.check(recorder, model="register", options=options)
    verdict.report("report.html")
    assert {file.name for file in tmp_path.iterdir()} == {"by-option.html", "report.html", "certificate.json"}
    assert verdict.levels["linearizable"] == "violated"
    assert verdict.levels["sequential"] == "holds"
    assert verdict.counterexample["call"].min() == 0, "times are relative to the first call"
    assert verdict.counterexample["node"].tolist() == [None, None, "n2"]
    assert "n2" in verdict.text


def test_unclassified_errors_propagate_and_are_unknown(tmp_path: Path) -> None:
    recorder = an.Recorder()
    with pytest.raises(ZeroDivisionError), recorder.operation("write", arg=1):
        _ = 1 / 0
    with (
        pytest.raises(an.UncertainValue, match=r"read, ret: b'1' of type bytes.*\nhint: decode it"),
        recorder.operation("read") as read,
    ):
        read.ret = b"1"
    with recorder.operation("write", arg=2):
        recorder.save(tmp_path / "in-progress.jsonl")
    lines = [json.loads(line) for line in (tmp_path / "in-progress.jsonl").read_text().splitlines()]
    assert [line["return"] for line in lines] == [None, None, None]
    assert all(line["call"] > 0 for line in lines)


def test_missing_result_is_an_error() -> None:
    recorder = an.Recorder()
    with recorder.operation("read"):
        pass
    with pytest.raises(an.InputError, match=r"(?s)(?=.*operation 0).*`ret`"):
        an.check(recorder)


def test_numeric_strings_are_rejected() -> None:
    recorder = an.Recorder()
    with recorder.operation("write", arg=5):
        pass
    with recorder.operation("read") as read:
        read.ret = "5"
    with pytest.raises(an.UncertainValue, match="the string '5' would not match the number 5"):
        an.check(recorder)


@pytest.mark.parametrize("key", [0, None, 1])
def test_dict_key_must_be_a_string(key: object) -> None:
    with pytest.raises(an.UncertainValue, match="is not a string"):
        an.check([{"client": 0, "f": "write", "arg": {key: 1}, "call": 1, "return": 2}])
