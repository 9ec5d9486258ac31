"""An output replaces an earlier one of its kind, and no other file."""

import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

import anachron as an
from anachron._parameters import MAX_INLINE_LENGTH

SCENARIO = "lost-acked-write-on-failover"
USER_FILES = ['{"id": "my-scenario"}\n', "My notes\n", "<html><svg></svg></html>\n", "[1, 2]\n"]


def record(recorder: an.Recorder, value: int) -> an.Recorder:
    with recorder.operation("write", arg=value):
        pass
    return recorder


def record_in_lab(directory: Path, value: int) -> None:
    with an.Lab(directory) as lab:
        lab._journal.write("fault", {"name": "pause"}, "at")
        record(lab.recorder, value)


def plot(value: int) -> an.Plot:
    starts = {".pdf": b"%PDF-1.7", ".png": b"\x89PNG"}
    return an.Plot(f"<svg><title>{value}</title></svg>", lambda suffix: starts[suffix] + b"%d" % value)


Writer = Callable[[Path, int], object]
WRITERS: list[tuple[str, Writer]] = [
    ("saved.jsonl", lambda path, value: record(an.Recorder(), value).save(path)),
    ("journal.jsonl", lambda path, value: record(an.Recorder(file=path), value)),
    ("history.jsonl", lambda path, value: record_in_lab(path.parent, value)),
    *((f"plot.{name}", lambda path, value: plot(value).save(path)) for name in ("svg", "pdf", "png")),
]
each_writer = pytest.mark.parametrize(("name", "write"), WRITERS, ids=[name for name, _ in WRITERS])


@each_writer
def test_another_kind_of_file_is_kept(name: str, write: Writer, tmp_path: Path) -> None:
    file = tmp_path / name
    for text in USER_FILES:
        file.write_text(text)
        with pytest.raises(an.InputError, match="the file exists"):
            write(file, 1)
        assert file.read_text() == text


@each_writer
def test_an_empty_file_and_an_earlier_output_are_replaced(name: str, write: Writer, tmp_path: Path) -> None:
    file = tmp_path / name
    file.touch()
    write(file, 1)
    earlier = file.read_bytes()
    write(file, 2)
    assert b"" != earlier != file.read_bytes()


def test_the_plot_of_a_sweep_is_recognized(tmp_path: Path) -> None:
    sweep = an.sweep(SCENARIO, seeds=2)
    for title in ("First", "Second"):
        sweep.plot(title=title).save(tmp_path / "plot.svg")
        assert title in (tmp_path / "plot.svg").read_text(encoding="utf-8")


@pytest.mark.skipif(os.name == "nt", reason="symbolic links need privileges on Windows")
def test_a_symbolic_link_is_followed(tmp_path: Path) -> None:
    link = tmp_path / "latest.jsonl"
    link.symlink_to("history.jsonl")
    record(an.Recorder(), 1).save(link)
    assert link.is_symlink()
    assert an.check(tmp_path / "history.jsonl")


@pytest.mark.parametrize("name", ["sweep.json", "all.jsonl", "shard-1-of-2.jsonl"])
def test_sweep_directory_keeps_other_files(name: str, tmp_path: Path) -> None:
    file = tmp_path / name
    file.write_text(USER_FILES[0])
    with ThreadPoolExecutor(2) as executor:
        with pytest.raises(an.InputError, match=name):
            an.sweep(SCENARIO, seeds=2, directory=tmp_path, executor=executor)
        assert file.read_text() == USER_FILES[0]
        file.unlink()
        assert an.sweep(SCENARIO, seeds=2, directory=tmp_path, executor=executor).file.exists()


def test_edited_copy_of_a_scenario_is_kept(tmp_path: Path) -> None:
    scenario: dict[str, Any] = {
        "title": "x" * MAX_INLINE_LENGTH,
        "model": "register",
        "cluster": {"nodes": 3},
        "clients": [{"name": "A", "operations": [{"at": "1ms", "f": "write", "arg": 1}]}],
        "variants": [{"name": "abd", "strategy": {"name": "abd"}, "expect": {"verdict": "linearizable"}}],
    }
    for _ in range(2):
        assert an.sweep(scenario, seeds=1, directory=tmp_path)
    (file,) = tmp_path.glob("scenario-*.json")
    edited = file.read_text().replace('"nodes": 3', '"nodes": 5')
    file.write_text(edited)
    with pytest.raises(an.InputError, match="the file exists"):
        an.sweep(scenario, seeds=1, directory=tmp_path)
    assert file.read_text() == edited
