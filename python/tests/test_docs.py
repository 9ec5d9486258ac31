"""Runs the code in the documentation. `UPDATE_EXPECT=1 pytest -k notebook` updates the notebook's outputs."""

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


def test_notebook_outputs_are_current(root: Path, tmp_path: Path) -> None:
    nbformat = pytest.importorskip("nbformat")
    nbclient = pytest.importorskip("nbclient")
    file = root / "docs/python.ipynb"
    notebook = nbformat.read(file, as_version=4)
    expected = [_outputs_by_mime_type(cell) for cell in notebook.cells]
    # Run outside the repository: users may have only the notebook and the package.
    resources = {"metadata": {"path": str(tmp_path)}}
    nbclient.NotebookClient(notebook, timeout=100, resources=resources, record_timing=False).execute()
    for cell in notebook.cells:
        if "outputs" in cell:
            # A progress bar appears on slow machines.
            cell["outputs"] = [output for output in cell["outputs"] if output.get("name") != "stderr"]
    if os.environ.get("UPDATE_EXPECT"):
        nbformat.write(notebook, file)
    else:
        assert [_outputs_by_mime_type(cell) for cell in notebook.cells] == expected
    assert {"text/html", "image/svg+xml"} <= {
        mime_type for cell in notebook.cells for mime_type in _outputs_by_mime_type(cell)
    }


def test_readme_example(root: Path) -> None:
    (code,) = re.findall(r"```python\n(.*?)```", (root / "README.md").read_text(encoding="utf-8"), re.DOTALL)
    assert "import anachron as an" in code
    exec(code, {})


def test_python_reference_examples(root: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text, _ = (root / "docs/python.md").read_text(encoding="utf-8").split("## Test a database\n")
    monkeypatch.chdir(tmp_path)
    namespace: dict[str, Any] = {}
    for block in re.findall(r"```python\n(.*?)```", text, re.DOTALL):
        exec(block, namespace)
    assert namespace["verdict"].anomaly == "stale-read"
    (script,) = re.findall(r"```sh\n(.*?)```", text, re.DOTALL)
    script = script.replace("anachron ", '"$ANACHRON_PROGRAM" ')
    subprocess.run(["sh", "-ec", script], check=True, capture_output=True)
    assert (tmp_path / "all.jsonl").read_bytes() == namespace["sweep"].file.read_bytes()


@pytest.mark.long
def test_redis_example_finds_stale_reads(root: Path, tmp_path: Path) -> None:
    pytest.importorskip("redis")
    if shutil.which("redis-server") is None:
        pytest.skip("redis-server not found; run `apt-get install redis-server`")
    text = (root / "docs/python.md").read_text(encoding="utf-8")
    blocks = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    (test,) = (block for block in blocks if "redis-server" in block)
    assert len(test.splitlines()) < 60
    (tmp_path / "test_replica.py").write_text(test, encoding="utf-8")
    (tmp_path / "test_master.py").write_text(
        test.replace("self.replica.get", "self.master.get"), encoding="utf-8"
    )
    command = [sys.executable, "-m", "pytest", "-p", "anachron._pytest", "-q", "--tb=short", str(tmp_path)]
    output = subprocess.run(command, capture_output=True, text=True, timeout=120).stdout
    assert "1 failed, 1 passed" in output, output
    assert "NotLinearizable: " in output
    assert "history  " in output


def test_postgresql_example_replicates(root: Path, lab: an.Lab) -> None:
    pytest.importorskip("psycopg")
    text = (root / "docs/python.md").read_text(encoding="utf-8")
    (code,) = (block for block in re.findall(r"```python\n(.*?)```", text, re.DOTALL) if "initdb" in block)
    namespace: dict[str, Any] = {}
    exec(code, namespace)
    if shutil.which(namespace["BIN"] + "initdb") is None:
        pytest.skip("initdb not found; run `apt-get install postgresql`")
    primary, standby = namespace["start_both"](lab)
    namespace["connect"](primary).execute("CREATE TABLE marker AS SELECT 5 AS value")
    for _ in range(100):
        if namespace["connect"](standby).execute("SELECT to_regclass('marker')").fetchone()[0]:
            return
        time.sleep(0.1)
    raise AssertionError("the table was not replicated to the standby")


VOLATILE_TEXT = re.compile(r"anachron \d[\w.]*|(took|in) [\d.,]+ [mµn]?s(, [\d,]+ per second)?")
"""Matches the version and timings."""


def _outputs_by_mime_type(cell: dict[str, Any]) -> dict[str, str]:
    """Returns a cell's outputs by MIME type. Cells tagged `varies` depend on thread timing, so their text is ignored."""
    outputs = [output.get("data", {"stream": output.get("text", "")}) for output in cell.get("outputs", [])]
    varies = "varies" in cell["metadata"].get("tags", [])
    return {
        mime_type: "" if varies else VOLATILE_TEXT.sub("", text)
        for data in outputs
        for mime_type, text in data.items()
    }
