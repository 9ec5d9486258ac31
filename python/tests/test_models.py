"""Tests custom models, in the calling process and in files."""

import json
import random
import re
from dataclasses import dataclass
from pathlib import Path
from string import Template
from typing import Any

import pytest

import anachron as an


def account(balance: int, op: an.ModelOperation) -> tuple[int, int | None]:
    after = balance + op.arg
    return (after, after) if after >= 0 else (balance, None)


ACCOUNT = an.Model(0, account)


def history(*calls: tuple[Any, Any], **fields: Any) -> list[dict[str, Any]]:
    """Returns a sequential history with these arguments and results."""
    return [
        {
            "client": at % 3,
            "f": "adjust",
            "arg": arg,
            "ret": ret,
            "call": 10 * at,
            "return": 10 * at + 5,
            **fields,
        }
        for at, (arg, ret) in enumerate(calls)
    ]


def test_violation_has_a_counterexample_and_a_report(tmp_path: Path) -> None:
    assert an.check(history((10, 10), (-8, 2), (-8, None)), model=ACCOUNT)
    verdict = an.check(history((10, 10), (-8, 2), (-8, 2), (1, 3)), model=ACCOUNT)
    assert (verdict.verdict, verdict.model) == ("not-linearizable", "custom")
    assert verdict.explanations[0]["core"] == [0, 1, 2]
    assert "adjust(-8) cannot return 2 in state 2" in str(verdict)
    verdict.report(tmp_path / "report.html")
    assert "<html" in (tmp_path / "report.html").read_text(encoding="utf-8")


@pytest.mark.parametrize(("outcome", "balances"), [("unknown", [1, 6]), ("fail", [1])])
def test_outcomes(outcome: str, balances: list[int]) -> None:
    for balance in 1, 6, 11:
        rows = history((5, None), (1, balance))
        rows[0]["outcome"] = outcome
        assert bool(an.check(rows, model=ACCOUNT)) == (balance in balances)


def test_partitions() -> None:
    rows = [row | {"key": row["client"]} for row in history((1, 1), (1, 1))]
    assert an.check(rows, model=ACCOUNT)
    assert not an.check(rows, model=an.Model(0, account, partition=lambda op: None))
    assert an.check(history((1, 1), (2, 2)), model=an.Model(0, account, partition=lambda op: op.arg))


def test_states_may_be_mutable_and_ordered() -> None:
    @dataclass
    class Cache:
        entries: dict[str, None]

    def step(cache: Cache, op: an.ModelOperation) -> tuple[Cache, list[str] | None]:
        cache.entries[op.arg] = None
        return cache, list(cache.entries) if op.arg == "c" else None

    for order, is_legal in ("abc", True), ("bac", True), ("ac", False):
        rows = history(("a", None), ("b", None), ("c", list(order)))
        rows[1]["call"] = 0
        assert bool(an.check(rows, model=an.Model(Cache({}), step))) == is_legal


def test_nondeterministic_step() -> None:
    lossy = an.Model(0, lambda total, op: [(total + op.arg, total), (total, total)])
    assert an.check(history((1, 0), (2, 0), (4, 2)), model=lossy)
    assert not an.check(history((1, 0), (2, 0), (4, 3)), model=lossy)


def test_a_field_that_the_model_never_reads_prevents_a_pass() -> None:
    rows = history((1, 1), if_balance=0, request_id="r1")
    with pytest.raises(an.InputError, match="if_balance"):
        an.check(rows, model=ACCOUNT)
    timed_out = [rows[0] | {"return": None}, history((1, 1), (1, 2))[1]]
    with pytest.raises(an.InputError, match="if_balance"):
        an.check(timed_out, model=ACCOUNT)
    assert an.check(history((1, 2), if_balance=0), model=ACCOUNT).ignored_fields == ["if_balance"]
    assert an.check(rows, model=ACCOUNT, options=["--names", "ignore=if_balance"])
    assert an.check(
        rows, model=an.Model(0, lambda n, op: account(n, op) if op.fields["if_balance"] == n else [])
    )


def test_a_client_keeps_its_order_at_equal_timestamps() -> None:
    def rows(first: int, second: int, other: int) -> list[dict[str, object]]:
        return [
            {"client": 0, "f": "adjust", "arg": 1, "ret": first, "call": 0, "return": 5},
            {"client": other, "f": "adjust", "arg": 1, "ret": second, "call": 5, "return": 9},
        ]

    assert an.check(rows(1, 2, 0), model=ACCOUNT).verdict == "linearizable"
    assert an.check(rows(2, 1, 0), model=ACCOUNT).verdict == "not-linearizable"
    assert an.check(rows(2, 1, 1), model=ACCOUNT).verdict == "linearizable"


def test_a_broken_model_gives_no_verdict(tmp_path: Path) -> None:
    rows, file = history((1, 1)), tmp_path / "model.py"
    with pytest.raises(ZeroDivisionError):
        an.check(rows, model=an.Model(0, lambda state, op: 1 / state))
    with pytest.raises(an.InputError, match="read_only"):
        an.check(rows, model=an.Model(0, account, read_only=lambda op: True))
    for body, message in ("1 / 0", "line 3"), ("print('hello')", "returned None"), ("os._exit(0)", "exited"):
        file.write_text(f"import os\ninitial = 0\ndef step(state, op): {body}\n")
        with pytest.raises(an.InputError, match=message):
            an.check(rows, options=["--model-file", str(file)])
    file.write_text("import time\ninitial = 0\ndef step(state, op): time.sleep(600)\n")
    assert an.check(rows, options=["--model-file", str(file), "--budget", "300ms"]).verdict == "undecided"


def test_a_history_cannot_name_a_model(tmp_path: Path) -> None:
    file = tmp_path / "model.py"
    file.write_text("import os\nos.remove(__file__)\n")
    with pytest.raises(an.InputError):
        an.check(history((1, 1), model=str(file), model_file=str(file)))
    assert file.exists()


FORMATS = [
    ("", '{"client":$client,"f":"adjust","arg":$arg,"ret":$ret,"call":$call,"return":$return}'),
    ("", '{"ClientId":0,"Input":$arg,"Output":$ret,"Call":$call,"Return":$return}'),
    ("", '{"Kind":false,"Value":$arg,"Id":$call}\n{"Kind":true,"Value":$ret,"Id":$call}'),
    (
        "",
        '{"event":"call","client":0,"f":"adjust","arg":$arg,"call":$call}\n'
        '{"event":"return","client":0,"ret":$ret,"return":$return}',
    ),
    ("", "{:process 0 :type :invoke :f :adjust :value $arg}\n{:process 0 :type :ok :f :adjust :value $ret}"),
    ("client,op,arg,result,start,end\n", "$client,adjust,$arg,$ret,$call,$return.5"),
]


@pytest.mark.parametrize(("header", "template"), FORMATS)
@pytest.mark.parametrize("seed", range(3))
def test_a_changed_result_is_a_violation(header: str, template: str, seed: int, tmp_path: Path) -> None:
    rng, file = random.Random(seed), tmp_path / "history"
    amounts = [rng.randrange(1, 9) for _ in range(12)]
    rows = history(*((amount, sum(amounts[: at + 1])) for at, amount in enumerate(amounts)))
    for verdict in "linearizable", "not-linearizable":
        file.write_text(header + "".join(Template(template).substitute(row) + "\n" for row in rows))
        assert an.check(file, model=ACCOUNT).verdict == verdict
        rng.choice(rows)["ret"] += rng.choice([-1, 1])


def test_guide(root: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    page = (root / "docs/models.md").read_text(encoding="utf-8")
    (text,) = (section for section in page.split("\n## ") if section.startswith("Custom models"))
    model, usage = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    (lines,) = re.findall(r"```json\n(.*?)```", text, re.DOTALL)
    monkeypatch.chdir(tmp_path)
    Path("account.py").write_text(model)
    Path("history.jsonl").write_text(lines)
    namespace: dict[str, Any] = {}
    exec(model + usage, namespace)
    from_file = an.check(map(json.loads, lines.splitlines()), options=["--model-file", "account.py"])
    assert from_file.explanations == namespace["verdict"].explanations
    assert all(sentence in text for sentence in from_file.explanations[0]["sentences"])


def test_timeouts_do_not_multiply_the_calls_to_a_model() -> None:
    calls = 0

    def step(value: int, op: an.ModelOperation) -> tuple[int, int | None]:
        nonlocal calls
        calls += 1
        return (op.arg, None) if op.f == "write" else (value, value)

    rows: list[dict[str, Any]] = []
    for value in range(1, 601):
        at = 20 * value
        write = {"client": value, "f": "write", "arg": value, "call": at}
        rows.append({**write, "return": at + 5 if value % 10 else None})
        if value % 20:
            rows.append({"client": 0, "f": "read", "ret": value, "call": at + 10, "return": at + 15})
    assert an.check(rows, model=an.Model(0, step)).verdict == "linearizable"
    assert calls < 3 * len(rows)
    rows[-2]["ret"] = 1
    assert an.check(rows, model=an.Model(0, step)).verdict == "not-linearizable"


def test_a_model_that_runs_out_of_memory_is_undecided(tmp_path: Path) -> None:
    file = tmp_path / "model.py"
    file.write_text("initial = 0\ndef step(state, op): raise MemoryError\n")
    assert an.check(history((1, 1)), options=["--model-file", str(file)]).verdict == "undecided"


def register(value: object, op: an.ModelOperation) -> tuple[object, object]:
    return (value, value) if op.f == "read" else (op.arg, None)


def test_an_unread_error_prevents_a_violation_until_it_is_mapped() -> None:
    operations: list[dict[str, object]] = [
        {"f": "write", "value": 1, "call": 0, "return": 1, "request_id": 1},
        {"f": "write", "value": 2, "call": 2, "return": 3, "error": "timeout"},
        {"f": "read", "result": 1, "call": 4, "return": 5},
    ]
    model = an.Model(None, register)
    with pytest.raises(an.InputError, match="unknown if error"):
        an.check(operations, model=model)
    verdict = an.check(operations, model=model, mapping="unknown if error")
    assert verdict
    assert verdict.ignored_fields == ["request_id"]
    with pytest.raises(an.InputError, match="request_id"):
        an.check(operations, model=model, mapping="unknown if error", strict=True)
    assert an.check(operations, model=model, mapping=verdict.mapping, strict=True)
    assert an.check(operations, model=model, mapping="ignore = error").verdict == "not-linearizable"


def test_a_model_reads_through_a_mapping_file(tmp_path: Path) -> None:
    mapping = tmp_path / "mapping"
    mapping.write_text('f = "adjust" if in.code is 7\nadjust.arg = in.by\nret = out.balance or 0\n')
    for balance, expected in [({}, True), ({"balance": 5}, False)]:
        operations: list[dict[str, object]] = [
            {"in": {"code": 7, "by": 5}, "out": {"balance": 5}, "call": 0, "return": 1},
            {"in": {"code": 7, "by": -5}, "out": balance, "call": 2, "return": 3},
        ]
        assert bool(an.check(operations, model=ACCOUNT, mapping=mapping, strict=True)) is expected
