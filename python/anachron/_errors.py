"""Exception types."""

from __future__ import annotations


class AnachronError(Exception):
    """Base class of Anachron's errors. If the executable failed, the message is its error output."""

    def __init__(self, message: str, code: int | None = None) -> None:
        super().__init__(message)
        self.code = code
        """The exit code of the executable, or `None` if it was not run."""

    def __reduce__(self) -> tuple[type[AnachronError], tuple[str, int | None]]:
        # Executors pickle a worker's exception to send it to the caller.
        return type(self), (str(self), self.code)


class InputError(AnachronError, ValueError):
    """Invalid input, such as an unknown scenario, a malformed history or conflicting options."""


class UncertainValue(InputError):
    """Input has no unambiguous JSON form, or a type conversion may have altered it. The verdict could be wrong."""
