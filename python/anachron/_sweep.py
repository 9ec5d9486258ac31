"""Runs a story under many seeds: how often does it go wrong, how much, and where first?"""

from __future__ import annotations

import json
import os
import re
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import _frames, _program, _shards
from ._display import Shown
from ._errors import InputError
from ._plot import Plot
from ._progress import Progress

if TYPE_CHECKING:
    import pandas as pd

COUNTS = ["seeds", "violations", "undecided", "first_violation"]
RATE = ["rate", "rate_low", "rate_high"]
OF_A_RUN = ["seed", "verdict", "anomaly", "core", "converged", "progressed", "troubles", "fingerprint"]


def sweep(
    story: str | os.PathLike[str],
    *,
    seeds: int | range = 1000,
    variant: str | Sequence[str] = (),
    vary: Mapping[str, Sequence[object] | None] | None = None,
    measure: str | Sequence[str] = (),
    define: Mapping[str, str] | None = None,
    weaken: str | Sequence[str] = (),
    every_run: bool = False,
    folder: str | os.PathLike[str] | None = None,
    executor: Executor | None = None,
    shards: int | None = None,
    memory: str = "1GiB",
    progress: bool = True,
    options: Sequence[str] = (),
) -> Sweep:
    """Runs every variant of a story, or those that are named, under each seed: `range(100, 200)`, or so many from 0.

    `vary` tries several values of a field: `{"cluster.network.latency": ["1ms", "5ms"]}`; with more fields, every combination.
    The name of a list of settings that the story has, with `None`, tries all of them. `measure` names what to measure
    (`anachron list --measures`), `define` has measures of your own: `{"slow": "took > 50ms where f = read"}`. `weaken` names
    known bugs for the strategy to have. `options` takes anything else that `anachron sweep --help` has.

    In a `folder` the results stay, and the same call goes on where an earlier one was stopped.

    An `executor` takes the work in `shards`: any of `concurrent.futures`, and Dask's `client.get_executor(pure=False)`. Its workers
    need this package, the story and the folder. Each runs one thread, and searches for a verdict in so much `memory` at most. The
    results are the same, byte for byte.
    """
    span = range(seeds) if isinstance(seeds, int) else seeds
    if span.step != 1 or span.start < 0 or not span:
        raise InputError(
            f"seeds: expected a number from 1 on, or a range from 0 on without gaps, found {seeds}"
        )
    # A worker may stand in another folder.
    story = str(Path(story).resolve()) if Path(story).is_file() else os.fspath(story)
    arguments = ["sweep", story, "--seeds", f"{span.start}..{span.stop}"]
    for path, values in (vary or {}).items():
        choice = "" if values is None else f"={','.join(json.dumps(value) for value in values)}"
        arguments += ["--vary", path + choice]
    for name, value in (define or {}).items():
        arguments += ["--define", f"{name} = {value}"]
    for option, names in (("--variant", variant), ("--measure", measure), ("--weaken", weaken)):
        for name in [names] if isinstance(names, str) else names:
            arguments += [option, name]
    arguments += ["--every-run"] * every_run + list(options)

    if executor is not None and folder is None:
        raise InputError(
            "with an executor, name a folder for the results that all of its workers can write to"
        )
    temporary = tempfile.TemporaryDirectory(prefix="anachron-") if folder is None else None
    home = Path(temporary.name if temporary else os.fspath(folder or ".")).resolve()
    home.mkdir(parents=True, exist_ok=True)
    _claim(home, arguments)
    file = home / "all.jsonl"
    with Progress(len(span), show=progress) as bar:
        if executor is None:
            _program.call([*arguments, "--resume", str(file)], while_waiting=_watch(file, span.start, bar))
        else:
            work = _shards.Work(tuple(arguments), home, shards or _shards.number(len(span)), memory)
            parts = work.spread(executor, bar)
            _program.call(["merge", *parts, "--out", str(file)])
    return Sweep(file, temporary)


def _claim(home: Path, arguments: list[str]) -> None:
    """Refuses a folder with the results of another sweep, so that they are not taken for those of this one."""
    note = home / "sweep.json"
    if not note.exists():
        working = note.with_suffix(f".{os.getpid()}.json")
        working.write_text(json.dumps(arguments), encoding="utf-8")
        working.replace(note)
    elif (before := json.loads(note.read_text(encoding="utf-8"))) != arguments:
        raise InputError(
            f"{home} has the results of another sweep: anachron {' '.join(before)}. Name another folder."
        )


def _watch(file: Path, first: int, bar: Progress) -> Callable[[], bool]:
    """Moves the bar to the last seed that the growing file counts."""
    last = re.compile(rb'.*"kind":"checkpoint",[^\n]*?"next_seed":(\d+)', re.DOTALL)

    def look() -> bool:
        if file.exists():
            with file.open("rb") as reader:
                reader.seek(max(0, file.stat().st_size - (1 << 16)))
                if found := last.match(reader.read()):
                    bar.at(int(found[1]) - first)
        return True

    return look


class Sweep(Shown):
    """What became of many runs. A notebook shows the table that the program prints, with variants and points compared in pairs."""

    def __init__(self, file: Path, folder: tempfile.TemporaryDirectory[str] | None = None) -> None:
        self.file = file
        """All results, as JSON Lines (docs/guides/measure-and-plot.md). Without a folder of your own it is removed with this object."""
        self._folder = folder

    @cached_property
    def summary(self) -> pd.DataFrame:
        """A row for each variant and point: violations and measures, each with the ends of its 95 % interval."""
        rows = []
        for line in self._lines("sweep"):
            row = {"variant": line["variant"], **line.get("point", {}), "seeds": line["judged"], **line}
            for name, found in line.get("measures", {}).items():
                row |= {name: found["value"], f"{name}_low": found["low"], f"{name}_high": found["high"]}
            rows.append(row)
        names = _frames.columns_of(rows)
        own = {
            "v",
            "kind",
            "scenario",
            "first_seed",
            "end_seed",
            "judged",
            "point",
            "measures",
            *COUNTS,
            *RATE,
        }
        points = [name for name in names if name in (rows[0].get("point") or {})]
        measured = [name for name in names if name not in own and name not in points and name != "variant"]
        frame = _frames.table(rows, ["variant", *points, *COUNTS, *RATE, *measured], whole=COUNTS)
        return frame.astype(dict.fromkeys([*RATE, *measured], "float64"))

    @cached_property
    def runs(self) -> pd.DataFrame:
        """The runs that are no pass, or with `every_run` all: a row for each."""
        rows = [{**line, **line.get("point", {}), **line.get("measures", {})} for line in self._lines("seed")]
        own = {"v", "kind", "engine", "point", "measures", "variant", *OF_A_RUN}
        more = [name for name in _frames.columns_of(rows) if name not in own]
        return _frames.table(rows, ["variant", *OF_A_RUN, *more], whole=["seed", "core"])

    def plot(self, options: Sequence[str] = ()) -> Plot:
        """Draws what was measured, or else violations: curves over a field that was varied, a heatmap over two.

        `options` has what `anachron merge --help` has for pictures: `["--label", "stale-reads=Stale reads"]`.
        """
        with tempfile.TemporaryDirectory(prefix="anachron-") as folder:
            picture = Path(folder, "plot.svg")
            self._merged(["--plot", str(picture), *options])
            return Plot(picture.read_text(encoding="utf-8"))

    def _lines(self, kind: str) -> Iterator[dict[str, Any]]:
        start = f'{{"v":1,"kind":"{kind}",'.encode()
        with self.file.open("rb") as lines:
            yield from (json.loads(line) for line in lines if line.startswith(start))

    def _merged(self, options: list[str]) -> str:
        """What `merge` says of the file. It sums up without running anything again."""
        return _program.call(["merge", str(self.file), "--out", os.devnull, *options]).text

    def _picture(self, options: list[str]) -> str:
        return self._merged(options)

    def __repr__(self) -> str:
        found = [(line["variant"], line["violations"], line["judged"]) for line in self._lines("sweep")]
        return f"<Sweep: {', '.join(f'{name} {bad} of {seeds}' for name, bad, seeds in found)}>"
