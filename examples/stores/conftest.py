"""Provides the `lab` fixture when the package is not installed, so pytest has not loaded its plugin."""

from anachron._pytest import lab

__all__ = ["lab"]
