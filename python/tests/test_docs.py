"""What the docs show works. `BLESS=1 pytest -k notebook` writes down what the notebook shows."""

import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest

import anachron as an


def test_the_notebook_shows_what_it_says(root: Path, tmp_path: Path) -> None:
    nbformat = pytest.importorskip("nbformat")
    nbclient = pytest.importorskip("nbclient")
    file = root / "docs/python.ipynb"
    notebook = nbformat.read(file, as_version=4)
    before = [_shown(cell) for cell in notebook.cells]
    # A reader may have nothing but the notebook and the package.
    elsewhere = {"metadata": {"path": str(tmp_path)}}
    nbclient.NotebookClient(notebook, timeout=100, resources=elsewhere, record_timing=False).execute()
    for cell in notebook.cells:
        if "outputs" in cell:
            # Progress is shown where the machine is slow.
            cell["outputs"] = [output for output in cell["outputs"] if output.get("name") != "stderr"]
    if os.environ.get("BLESS"):
        nbformat.write(notebook, file)
    else:
        assert [_shown(cell) for cell in notebook.cells] == before
    assert {"text/html", "image/svg+xml"} <= {kind for cell in notebook.cells for kind in _shown(cell)}


def test_the_lines_of_the_readme_work(root: Path) -> None:
    (lines,) = re.findall(r"```python\n(.*?)```", (root / "README.md").read_text(encoding="utf-8"), re.DOTALL)
    assert "import anachron as an" in lines
    exec(lines, {})


def test_the_whole_test_of_a_real_store_finds_stale_reads(root: Path, tmp_path: Path) -> None:
    pytest.importorskip("redis")
    if shutil.which("redis-server") is None:
        pytest.skip("redis-server is missing; `apt-get install redis-server` brings it")
    text = (root / "docs/guides/test-a-database.md").read_text(encoding="utf-8")
    test = re.findall(r"```python\n(.*?)```", text, re.DOTALL)[0]
    assert len(test.splitlines()) < 60
    (tmp_path / "test_replica.py").write_text(test, encoding="utf-8")
    (tmp_path / "test_master.py").write_text(
        test.replace("self.replica.get", "self.master.get"), encoding="utf-8"
    )
    command = [sys.executable, "-m", "pytest", "-p", "anachron._pytest", "-q", "--tb=short", str(tmp_path)]
    said = subprocess.run(command, capture_output=True, text=True, timeout=120).stdout
    assert "1 failed, 1 passed" in said, said
    assert "NotLinearizable: " in said
    assert "history  " in said


def test_the_standby_of_postgresql_follows(root: Path, lab: an.Lab) -> None:
    pytest.importorskip("psycopg")
    text = (root / "docs/guides/test-a-database.md").read_text(encoding="utf-8")
    (code,) = (block for block in re.findall(r"```python\n(.*?)```", text, re.DOTALL) if "initdb" in block)
    names: dict[str, Any] = {}
    exec(code, names)
    if not Path(names["BIN"]).exists():
        pytest.skip(f"{names['BIN']} is missing; `apt-get install postgresql` brings PostgreSQL")
    primary, standby = names["start_both"](lab)
    names["connect"](primary).execute("CREATE TABLE there AS SELECT 5 AS value")
    for _ in range(100):
        if names["connect"](standby).execute("SELECT to_regclass('there')").fetchone()[0]:
            return
        time.sleep(0.1)
    raise AssertionError("the table never came to the standby")


VARIES = re.compile(r"anachron \d[\w.]*|(took|in) [\d.,]+ [mµn]?s(, [\d,]+ a second)?")
"""The version, and how long things took."""


def _shown(cell: dict[str, Any]) -> dict[str, str]:
    """The outputs of a cell by their kind. Cells with the tag `varies` show times of threads."""
    outputs = [output.get("data", {"stream": output.get("text", "")}) for output in cell.get("outputs", [])]
    varies = "varies" in cell["metadata"].get("tags", [])
    return {kind: "" if varies else VARIES.sub("", text) for data in outputs for kind, text in data.items()}
