"""Temporary directories that live as long as the result that refers to them."""

import shutil
import tempfile
import weakref


class Directory:
    """A directory that is deleted with this object. Unlike `TemporaryDirectory`, it does not warn about that."""

    def __init__(self) -> None:
        self.name = tempfile.mkdtemp(prefix="anachron-")
        weakref.finalize(self, shutil.rmtree, self.name, ignore_errors=True)
