"""`check` with a guarantee other than linearizability."""

from pathlib import Path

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


def test_a_doubtful_pass_shows_its_warning() -> None:
    history: list[dict[str, object]] = [
        {"client": 0, "op": "put", "value": "a", "ok": True, "start": 0, "end": 10},
        {"client": 1, "op": "get", "value": "", "ok": False, "start": 20, "end": 30},
        {"client": 1, "op": "get", "value": "a", "ok": True, "start": 40, "end": 50},
    ]
    verdict = an.check(history)
    [warning] = [notice for notice in verdict.notices if notice.level == "warning"]
    assert verdict
    assert warning.code == "ambiguous-field"
    assert warning.text in str(verdict)
    assert warning.text in verdict._repr_html_()
    assert "with 1 warning" in repr(verdict)


def test_repr_states_the_doubts_that_are_only_notes(tmp_path: Path) -> None:
    tie = an.check(
        [
            {"client": 1, "f": "write", "arg": 1, "call": 0, "return": 10},
            {"client": 1, "f": "write", "arg": 2, "call": 10, "return": 20},
            {"client": 1, "f": "read", "ret": 1, "call": 20, "return": 30},
        ]
    )
    assert "assuming that a client's operations with equal timestamps" in repr(tie)

    events = ["invoke :f :write :value 1", "ok :f :write :value 1"]
    events += ["invoke :f :cas :value [1 2]", "fail :f :cas :value [1 2]"]
    file = tmp_path / "failed-cas.edn"
    file.write_text("".join(f"{{:process 0 :type :{event}}}\n" for event in events))
    assert "assuming that a compare-and-set that failed" in repr(an.check(file))
    assert "assuming" not in repr(an.check([{"client": 1, "f": "write", "arg": 1, "call": 0, "return": 10}]))


def test_an_unmet_expectation_is_a_notice() -> None:
    verdict = an.check(stale_read("B"), expect="linearizable")
    assert [notice.code for notice in verdict.notices if notice.level == "failure"] == ["unmet-expectation"]
    assert "expectation `linearizable` is not met" in str(verdict)
