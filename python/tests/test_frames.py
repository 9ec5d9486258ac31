"""A data frame either gets the same verdict as the equivalent JSON Lines file, or is rejected."""

import gc
import json
import math
import random
from collections.abc import Callable
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import hypothesis.strategies as st
import numpy as np
import pandas as pd
import pytest
from hypothesis import HealthCheck, given, settings
from sample import sized

import anachron as an
from anachron import _fast_json, _frames

BIG = 2**53
ROW = {"client": 0, "f": "write", "arg": 1, "ret": None, "call": 1, "return": 2}

# A small domain makes reads likely to match writes. The large values straddle the limit of exact floats.
SMALL = st.sampled_from([0, 1, 2, 3, -1, 0.5])
VALUES = SMALL | st.sampled_from([BIG - 1, BIG, BIG + 1, BIG + 2, -BIG - 1, "a", "b", None, True, [1, 2]])


@st.composite
def histories(draw: st.DrawFn, values: st.SearchStrategy[Any]) -> list[dict[str, Any]]:
    """Generates operations of three clients on one register, with some unknown outcomes and sometimes Unix times."""
    epoch = draw(st.sampled_from([0, 0, 1_700_000_000_000_000_001]))
    has_key = draw(st.booleans())
    idle_at, rows = [0, 0, 0], []
    for _ in range(draw(st.integers(1, 9))):
        client = draw(st.integers(0, 2))
        call = idle_at[client] + draw(st.integers(1, 4))
        end = idle_at[client] = call + draw(st.integers(1, 12))
        value = draw(values)
        completed = draw(st.integers(0, 7)) > 0
        row = {"client": client, "key": "x", "f": "write", "arg": value, "ret": None}
        if draw(st.booleans()):
            row |= {"f": "read", "arg": None, "ret": value if completed else None}
        if not has_key:
            del row["key"]
        rows.append(row | {"call": epoch + call, "return": epoch + end if completed else None})
    return rows


FRAME_BUILDERS: dict[str, Callable[[list[dict[str, Any]]], pd.DataFrame]] = {
    "inferred": pd.DataFrame,
    "objects": lambda rows: pd.DataFrame(rows, dtype=object),
    "nullable": lambda rows: pd.DataFrame(rows, dtype=object).convert_dtypes(),
    "inferred then nullable": lambda rows: pd.DataFrame(rows).convert_dtypes(),
    "concatenated": lambda rows: pd.concat([pd.DataFrame([row]) for row in rows], ignore_index=True),
}


def check_file(file: Path, rows: list[dict[str, Any]]) -> tuple[str, str | None]:
    file.write_text("".join(json.dumps(row) + "\n" for row in rows))
    verdict = an.check(file, model="register")
    return verdict.verdict, verdict.anomaly


@pytest.mark.filterwarnings("ignore::FutureWarning")
@pytest.mark.parametrize("builder", FRAME_BUILDERS)
@settings(
    max_examples=sized(12, 60),
    deadline=None,
    derandomize=True,
    suppress_health_check=list(HealthCheck),
)
@given(rows=histories(VALUES))
def test_frame_matches_jsonl_or_is_rejected(
    tmp_path_factory: pytest.TempPathFactory, builder: str, rows: list[dict[str, Any]]
) -> None:
    try:
        verdict = an.check(FRAME_BUILDERS[builder](rows), model="register")
    except an.InputError:
        # Rejection is allowed only for a write of null or an integer too large to be exact as a float.
        values = [value for row in rows for value in (row["arg"], row["ret"], row["call"], row["return"])]
        is_large = any(isinstance(value, int) and abs(value) >= BIG for value in values)
        assert is_large or any(row["f"] == "write" and row["arg"] is None for row in rows)
        assert builder != "objects"
    else:
        file = tmp_path_factory.getbasetemp() / "history.jsonl"
        assert (verdict.verdict, verdict.anomaly) == check_file(file, rows)


@settings(
    max_examples=sized(25, 60), deadline=None, derandomize=True, suppress_health_check=list(HealthCheck)
)
@given(rows=histories(SMALL))
def test_csv_round_trip_matches_jsonl(
    tmp_path_factory: pytest.TempPathFactory, rows: list[dict[str, Any]]
) -> None:
    directory = tmp_path_factory.getbasetemp()
    pd.DataFrame(rows, dtype=object).to_csv(directory / "history.csv", index=False)
    expected = check_file(directory / "history.jsonl", rows)
    try:
        verdict = an.check(pd.read_csv(directory / "history.csv"), model="register")
    except an.UncertainValue:
        assert (
            any(row["return"] is None and row["call"] > BIG for row in rows)
            or max(row["call"] for row in rows) > BIG
        )
    else:
        assert (verdict.verdict, verdict.anomaly) == expected


COLUMNS = {
    "call": st.integers(0, 10**19) | st.just(0),
    "return": st.integers(0, 2000) | st.none(),
    "arg": st.integers(-3, 3) | st.none() | st.floats(0, 3),
    "ret": st.integers(0, BIG - 1) | st.none(),
    "key": st.sampled_from(["x", "y", 'a "%s" of {}', "é", "x" * 50]),
    "outcome": st.sampled_from(["ok", "unknown", None]),
    "node": st.booleans(),
}


@pytest.mark.parametrize("builder", FRAME_BUILDERS)
@settings(
    max_examples=sized(40, 100), deadline=None, derandomize=True, suppress_health_check=list(HealthCheck)
)
@given(data=st.data())
def test_fast_path_matches_the_general_path(builder: str, data: st.DataObject) -> None:
    names = data.draw(st.lists(st.sampled_from(sorted(COLUMNS)), min_size=1, unique=True))
    values = {name: COLUMNS[name] for name in names}
    # Make some columns a mix of one repeated value and small integers.
    for name in names:
        if data.draw(st.booleans()):
            values[name] = st.just(data.draw(values[name])) | st.integers(0, 99)
    rows = data.draw(st.lists(st.fixed_dictionaries(values), min_size=1, max_size=5))
    frame = FRAME_BUILDERS[builder](rows)

    def serialize() -> list[dict[str, Any]] | str:
        try:
            return [json.loads(line) for line in b"".join(_frames.to_json_lines(frame)).splitlines()]
        except an.InputError as error:
            return str(error)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(_fast_json, "encode_rows", lambda *_: None)
        expected = serialize()
    assert serialize() == expected


def test_typical_history_uses_the_fast_path() -> None:
    frame = pd.DataFrame([ROW, ROW | {"f": "read", "arg": None, "ret": 1, "call": 3, "return": 4}])
    columns = [frame[name] for name in frame]
    assert _fast_json.encode_rows(columns, _frames.NULL_IF_MISSING) == (
        b'{"client":0,"f":"write","ret":null,"call":1,"return":2,"arg":   1}\n'
        b'{"client":0,"f": "read","ret":   1,"call":3,"return":4           }\n'
    )


def test_arrow_tables_keep_large_integers() -> None:
    pa = pytest.importorskip("pyarrow")
    reads = [ROW | {"f": "read", "arg": None, "ret": BIG + 1, "call": 3, "return": 4}]
    table = pa.Table.from_pylist([ROW | {"arg": BIG + 1}, *reads])
    assert an.check(table, model="register")
    garbage_read = pa.Table.from_pylist([ROW | {"arg": BIG + 3}, *reads])
    assert an.check(garbage_read, model="register").anomaly == "phantom"


def rejection_message(frame: pd.DataFrame) -> str:
    with pytest.raises(an.InputError) as error:
        an.check(frame, model="register")
    return str(error.value)


def test_uncertain_values_are_rejected_with_their_location() -> None:
    assert "row 0, arg: 9007199254740992 may be an integer" in rejection_message(
        pd.DataFrame(
            [ROW | {"arg": BIG + 1}, ROW | {"f": "read", "arg": None, "ret": 1, "call": 3, "return": 4}]
        )
    )
    now = 1_700_000_000_000_000_001
    assert "row 0, return: 17000000000000" in rejection_message(
        pd.DataFrame(
            [ROW | {"call": now, "return": now + 1}, ROW | {"client": 1, "call": now, "return": None}]
        )
    )
    assert "row 0, arg: 0.1" in rejection_message(pd.DataFrame([ROW]).assign(arg=np.float32(0.1)))
    assert "b'1' of type bytes" in rejection_message(pd.DataFrame([ROW | {"arg": b"1"}]))
    assert "inf" in rejection_message(pd.DataFrame([ROW | {"arg": math.inf}]))
    assert "duplicate column 'arg'" in rejection_message(pd.DataFrame([[1, 2]], columns=["arg", "arg"]))
    assert "row 1, key: missing" in rejection_message(
        pd.DataFrame([ROW | {"key": "x"}, ROW | {"call": 3, "return": 4}])
    )
    read = {"client": 1, "f": "read", "ret": "1", "call": 3, "return": 4}
    assert "the string '1' would not match the number 1 in row 0" in rejection_message(
        pd.DataFrame([ROW, read])
    )
    # A write whose value is missing is not a write of null.
    missing_arg = pd.DataFrame([ROW, ROW | {"arg": None, "call": 3, "return": 4}])
    assert "operation 1" in rejection_message(missing_arg)
    assert "`arg`" in rejection_message(missing_arg)


def test_a_write_of_null_among_strings_needs_a_column_of_objects() -> None:
    rows = [ROW | {"arg": "a"}, ROW | {"arg": None, "call": 3, "return": 4}]
    assert "`dtype=object`" in rejection_message(pd.DataFrame(rows).astype({"arg": "string"}))
    assert an.check(pd.DataFrame(rows, dtype=object), model="register").verdict == "linearizable"


@pytest.mark.parametrize("dtype", ["string", "boolean"])
def test_columns_may_be_entirely_missing(dtype: str) -> None:
    missing = pd.Series([None], dtype=dtype)
    frame = pd.DataFrame([ROW]).assign(ret=missing, note=missing)
    assert json.loads(b"".join(_frames.to_json_lines(frame))) == ROW


@pytest.mark.parametrize(("dtype", "limit"), [(np.float16, 2**11), (np.float32, 2**24)])
@pytest.mark.parametrize("as_object", [False, True])
def test_narrow_floats_are_rejected_from_their_own_limit(dtype: Any, limit: int, as_object: bool) -> None:
    def frame(number: int) -> pd.DataFrame:
        return pd.DataFrame([ROW]).assign(
            arg=pd.Series([dtype(number)], dtype=object if as_object else dtype)
        )

    assert json.loads(b"".join(_frames.to_json_lines(frame(limit - 1))))["arg"] == limit - 1
    assert "may have been rounded" in rejection_message(frame(limit + 1))


def test_datetime_columns_are_supported() -> None:
    start = pd.Timestamp("2024-05-01 12:00:00.000000001")
    rows = [
        ROW | {"call": start, "return": start + pd.Timedelta(1, "ns")},
        ROW
        | {
            "f": "read",
            "ret": None,
            "call": start + pd.Timedelta(2, "ns"),
            "return": start + pd.Timedelta(3, "ns"),
        },
        ROW | {"client": 1, "arg": 7, "call": start, "return": None},
    ]
    assert an.check(pd.DataFrame(rows)).anomaly == "stale-read"
    zoned = pd.DataFrame(rows)
    zoned["call"] = zoned["call"].dt.tz_localize("Asia/Tokyo")
    assert "row 0, call has a time zone, but row 0, return does not" in rejection_message(zoned)
    zoned["return"] = zoned["return"].dt.tz_localize("Asia/Tokyo").dt.tz_convert("UTC")
    assert an.check(zoned).anomaly == "stale-read"
    timestamp = datetime(2024, 5, 1, tzinfo=timezone.utc)
    assert "not JSON serializable" in rejection_message(
        pd.DataFrame([ROW | {"arg": timestamp}], dtype=object)
    )


def test_frame_verdict_matches_run_for_scenarios_of_every_model(root: Path) -> None:
    scenarios = [
        json.loads(file.read_text())
        for file in sorted(root.glob("scenarios/*.json"))
        if file.stem != "schema"
    ]
    assert len(scenarios) > 50
    one_per_model = {scenario["model"]: scenario for scenario in scenarios}.values()
    for scenario in sized([*one_per_model, *scenarios[::12]], scenarios):
        run = an.run(scenario["id"])
        verdict = an.check(run.operations, model=scenario["model"], initial=scenario.get("initial"))
        if verdict.verdict == "nothing-observed" and "no successful reads" in str(verdict):
            assert run.verdict == "linearizable", scenario["id"]
            continue
        assert (verdict.verdict, verdict.anomaly) == (run.verdict, run.anomaly), scenario["id"]
        assert verdict.counterexample.to_dict("records") == run.operations.iloc[run.counterexample].to_dict(
            "records"
        )


RENAMED = {"key": "where", "arg": "sent value", "ret": "y", "return": "t1"}
LAYOUTS: dict[str, Callable[[pd.DataFrame], an.Verdict]] = {
    "columns": an.check,
    "index": lambda frame: an.check(frame.set_index("key")),
    "levels": lambda frame: an.check(frame.set_index(["key", "ret"], append=True)),
    "repeated index": lambda frame: an.check(frame.set_index("key", drop=False)),
    "durations": lambda frame: an.check(
        frame.assign(**{name: pd.to_timedelta(frame[name], unit="ns") for name in ("call", "return")})
    ),
    "mapped": lambda frame: an.check(
        frame.rename(columns=RENAMED), mapping="key = where, arg = `sent value`, read.ret = y, return = t1"
    ),
}


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_layout_notices_every_changed_result(layout: str) -> None:
    rng = random.Random(layout)
    steps = [("read", "x"), ("write", "x"), ("write", "y"), ("read", "x")]
    steps += [(rng.choice(["read", "write"]), rng.choice("xy")) for _ in range(4)]
    store: dict[str, int] = {}
    rows: list[dict[str, object]] = []
    for step, (f, key) in enumerate(steps):
        if f == "write":
            store[key] = step
        value = {"arg" if f == "write" else "ret": store.get(key)}
        rows.append(
            {"client": step % 3, "key": key, "f": f, "call": 2 * step, "return": 2 * step + 1, **value}
        )
    frame = pd.DataFrame([*rows, {"client": 3, "key": "x", "f": "write", "arg": 9, "call": 99}]).assign(
        host="a"
    )
    verdict = LAYOUTS[layout](frame)
    assert verdict
    assert verdict.ignored_fields == ["host"]
    for step, (f, key) in enumerate(steps):
        if f == "read":
            changed = frame.copy()
            changed.loc[step, "ret"] = 2 if key == "x" else 1  # A value of the other key.
            assert LAYOUTS[layout](changed).verdict == "not-linearizable"
    del verdict
    gc.collect()
