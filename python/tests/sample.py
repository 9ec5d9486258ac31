"""Selects the size of a test: a sample, or all cases in the release tier."""

import os
from typing import TypeVar

T = TypeVar("T")


def sized(sample: T, everything: T) -> T:
    """Returns `everything` if `ANACHRON_ALL_CASES` is set, and otherwise `sample`."""
    return everything if os.environ.get("ANACHRON_ALL_CASES") else sample
