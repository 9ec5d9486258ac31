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
