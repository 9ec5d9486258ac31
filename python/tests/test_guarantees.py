"""`check` with a guarantee other than linearizability."""

import pytest

import anachron as an


def stale_read(reader: str) -> list[dict[str, object]]:
    return [
        {"client": "A", "f": "write", "arg": 1, "call": 1, "return": 2},
        {"client": reader, "f": "read", "ret": None, "call": 3, "return": 4},
    ]


def test_the_verdict_is_true_if_the_expected_guarantee_holds() -> None:
    assert not an.check(stale_read("B"))
    assert an.check(stale_read("B"), expect="causal")
    own = an.check(stale_read("A"), expect="read_your_writes")
    assert not own
    assert own.guarantee is not None
    assert own.guarantee["evidence"]
    assert repr(own) == "<read-your-writes: violated>"


def test_a_guarantee_of_another_model_is_an_error() -> None:
    with pytest.raises(an.InputError, match="does not apply to the `register` model"):
        an.check(stale_read("B"), expect="at-least-once")


def test_an_ambiguous_history_is_refused_with_a_rule_for_each_reading() -> None:
    history: list[dict[str, object]] = [
        {"client": 0, "op": "put", "value": "a", "ok": True, "start": 0, "end": 10},
        {"client": 1, "op": "get", "value": "", "ok": False, "start": 20, "end": 30},
        {"client": 1, "op": "get", "value": "a", "ok": True, "start": 40, "end": 50},
    ]
    with pytest.raises(an.InputError) as error:
        an.check(history)
    for meaning, verdict in [("unknown", "linearizable"), ("absent", "not-linearizable")]:
        rule = f"read.false-means={meaning}"
        assert rule in str(error.value)
        assert an.check(history, options=["--names", rule]).verdict == verdict


@pytest.mark.parametrize(("result", "verdict"), [(1, "not-linearizable"), (2, "linearizable")])
def test_a_client_keeps_its_order_at_equal_timestamps(result: int, verdict: str) -> None:
    history: list[dict[str, object]] = [
        {"client": 1, "f": "write", "arg": 1, "call": 0, "return": 10},
        {"client": 1, "f": "write", "arg": 2, "call": 10, "return": 20},
        {"client": 1, "f": "read", "ret": result, "call": 20, "return": 30},
    ]
    assert an.check(history).verdict == verdict


def test_a_history_without_times_is_only_sequential() -> None:
    history: list[dict[str, object]] = [
        {"client": 1, "f": "write", "arg": 1},
        {"client": 2, "f": "read", "ret": 1},
    ]
    assert an.check(history).verdict == "sequential"


def test_an_unmet_expectation_is_a_notice() -> None:
    verdict = an.check(stale_read("B"), expect="linearizable")
    assert [notice.code for notice in verdict.notices if notice.level == "failure"] == ["unmet-expectation"]
    assert "expectation `linearizable` is not met" in str(verdict)
