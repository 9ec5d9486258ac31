"""Runs the code in the documentation, and in the frozen copy of that of the last release.

`UPDATE_EXPECT=1 pytest -k notebook` updates the notebook's outputs. Edit the frozen copy only by following an upgrade step
in `CHANGELOG.md`.
"""

import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest
from sample import sized

import anachron as an

RELEASE = "crates/cli/tests/data/release-302b72062"
"""The last release. The Python programs of the one before it are the same."""


def _code_blocks(text: str, language: str = "python") -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", text, re.DOTALL)


def _versions(*pages: str, inputs: str = "python") -> list[Any]:
    """Returns the texts of pages, and their released copies if those differ in their Python code or its `inputs` blocks."""
    root = Path(__file__).parents[2]
    versions = []
    for page in pages:
        current = (root / page).read_text(encoding="utf-8")
        released = (root / RELEASE / "documented" / page).read_text(encoding="utf-8")
        versions.append(pytest.param(current, id=page))
        has_same_inputs = set(_code_blocks(released, inputs)) <= set(_code_blocks(current, inputs))
        if _code_blocks(released) != _code_blocks(current) or not has_same_inputs:
            versions.append(pytest.param(released, id=f"released-{page}"))
    return versions


def _run_blocks(text: str) -> dict[str, Any]:
    """Runs the Python blocks of a page in order, and returns their variables."""
    namespace: dict[str, Any] = {}
    for block in _code_blocks(text):
        exec(block, namespace)
    return namespace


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


def test_released_notebook_runs(root: Path) -> None:
    namespace = _run_blocks((root / RELEASE / "documented/docs/notebook.md").read_text(encoding="utf-8"))
    assert namespace["run"].anomaly == namespace["verdict"].anomaly == "stale-read"
    assert len(namespace["sweep"].summary) == 6


@pytest.mark.parametrize("text", _versions("README.md", "python/README.md"))
def test_readme_example(text: str) -> None:
    (code,) = _code_blocks(text)
    assert "import anachron as an" in code
    exec(code, {})


@pytest.mark.parametrize("text", _versions("docs/models.md", inputs="json"))
def test_custom_model_example(text: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (history,) = (block for block in _code_blocks(text, "json") if "withdraw" in block)
    (tmp_path / "history.jsonl").write_text(history, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    assert _run_blocks(text)["verdict"].verdict == "not-linearizable"


@pytest.mark.parametrize("text", _versions("docs/python.md", inputs="sh"))
def test_python_reference_examples(text: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text, _ = text.split("## Test a database\n")
    monkeypatch.chdir(tmp_path)
    namespace = _run_blocks(text)
    assert namespace["verdict"].anomaly == "stale-read"
    (script,) = _code_blocks(text, "sh")
    script = script.replace("anachron ", '"$ANACHRON_PROGRAM" ')
    process = subprocess.run(["sh", "-ec", script], capture_output=True, text=True)
    # The sweep has violations, so the final `merge` exits with 1.
    assert process.returncode == 1, process.stderr
    assert (tmp_path / "all.jsonl").read_bytes() == namespace["sweep"].file.read_bytes()


@pytest.mark.parametrize("text", _versions("docs/python.md"))
def test_redis_example_finds_stale_reads(text: str, tmp_path: Path) -> None:
    pytest.importorskip("redis")
    if shutil.which("redis-server") is None:
        pytest.skip("redis-server not found; run `apt-get install redis-server`")
    (test,) = (block for block in _code_blocks(text) if "redis-server" in block)
    assert len(test.splitlines()) < 60
    (tmp_path / "test_replica.py").write_text(test, encoding="utf-8")
    # Only the failing test stops early.
    passing = test.replace("self.replica.get", "self.master.get").replace(
        "seconds=20", sized("seconds=2", "seconds=20")
    )
    (tmp_path / "test_master.py").write_text(passing, encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-p", "anachron._pytest", "-q", "--tb=short", str(tmp_path)]
    output = subprocess.run(command, capture_output=True, text=True, timeout=120).stdout
    assert "1 failed, 1 passed" in output, output
    assert "NotLinearizable: " in output
    assert "history  " in output


@pytest.mark.parametrize("text", _versions("docs/python.md"))
def test_postgresql_example_replicates(text: str, lab: an.Lab) -> None:
    pytest.importorskip("psycopg")
    (code,) = (block for block in _code_blocks(text) if "initdb" in block)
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


def test_released_database_tests_fit_the_package(root: Path, tmp_path: Path) -> None:
    """Running them takes minutes, but their types show whether every name and argument still exists."""
    pytest.importorskip("mypy")
    files = sorted((root / RELEASE / "documented/examples/stores").glob("*.py"))
    assert files
    # Only the package is analysed, because the types of pandas and of the drivers take much longer.
    (tmp_path / "mypy.ini").write_text(
        f"[mypy]\nmypy_path = {root / 'python'}\nno_site_packages = True\nignore_missing_imports = True\n"
        "follow_imports = silent\ncheck_untyped_defs = True\n",
        encoding="utf-8",
    )
    process = subprocess.run(
        [sys.executable, "-m", "mypy", *files], cwd=tmp_path, capture_output=True, text=True
    )
    assert process.returncode == 0, process.stdout + process.stderr


@pytest.mark.parametrize("release", ["2eaee26b", "302b72062"])
def test_released_sweep_directory_continues(root: Path, tmp_path: Path, release: str) -> None:
    stored = root / f"crates/cli/tests/data/release-{release}/stored"
    directory = shutil.copytree(stored / "python-sweep", tmp_path / "sweep")
    options: dict[str, Any] = {"variant": "asynchronous", "seeds": 5, "metric": "stale-reads"}
    assert an.Sweep(directory / "all.jsonl").summary["seeds"].tolist() == [3]
    continued = an.sweep("lost-acked-write-on-failover", directory=directory, **options)
    assert continued.summary.equals(an.sweep("lost-acked-write-on-failover", **options).summary)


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
