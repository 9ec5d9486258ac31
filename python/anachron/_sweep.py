"""Runs a scenario with many seeds, and summarizes violation rates and metrics."""

from __future__ import annotations

import contextlib
import json
import os
import re
import tempfile
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import _coverage, _executable, _files, _frames, _parameters, _shards
from ._display import Renderable
from ._errors import InputError
from ._notices import Notice, read_notices
from ._plot import Plot
from ._progress import Progress
from ._temporary import Directory, PackedFile

if TYPE_CHECKING:
    import pandas as pd
    from typing_extensions import Unpack

COUNT_COLUMNS = ["seeds", "violations", "undecided", "first_violation"]
FAILURE_COLUMNS = ["failed", "no_pass_without_violation", "nothing_observed", "diverged", "stuck", "warnings"]
SETTING_FIELDS = ["v", "first_seed", "end_seed", "judged", "chaos", "max_wait_ns"]
"""The whole numbers in a `sweep` record that have no column in the summary. Any other count gets one."""
RATE_COLUMNS = ["rate", "rate_low", "rate_high"]
RUN_COLUMNS = ["seed", "verdict", "anomaly", "core", "converged", "progressed", "troubles", "fingerprint"]

MANIFEST = _files.Kind("the manifest of a sweep's directory", re.compile(rb'\["sweep", ').match)
"""The file that holds the arguments of the sweep to which a directory belongs."""


def sweep(
    scenario: str | os.PathLike[str] | Mapping[str, object] | None = None,
    *,
    seeds: int | range = 1000,
    variant: str | Sequence[str] = (),
    set: Mapping[str, object] | None = None,
    vary: Mapping[str, Sequence[object] | None] | None = None,
    metric: str | Sequence[str] = (),
    define: Mapping[str, str] | None = None,
    inject_bug: str | Sequence[str] = (),
    chaos: bool | int = False,
    program: _parameters.Program | None = None,
    every_run: bool = False,
    directory: str | os.PathLike[str] | None = None,
    executor: _shards.Executor | None = None,
    shards: int | None = None,
    memory: str = "1GiB",
    progress: bool = True,
    options: Sequence[str] = (),
    **flags: Unpack[_parameters.Flags],
) -> Sweep:
    """Runs a scenario with many seeds, for every variant or only those in `variant`.

    `scenario`, `flags`, `set`, `chaos` and `program` are as for `run`. A program runs beside the scenario's variants,
    and workers need its files at the same paths. A flag may have a list of values, as in `nodes=[3, 5]`, and every
    combination is a row.

    `seeds` is a range, or a count starting from seed 0. `vary` maps fields to the values to try, for example
    `{"cluster.network.latency": ["1ms", "5ms"]}`, and every combination is run. The scenario's `settings`
    field can define named lists of presets. To run every preset in such a list, map its name to `None`.

    `metric` names the metrics to collect, and `define` adds custom ones, for example
    `{"slow": "took > 50ms where f = read"}`. `inject_bug` names bugs to inject into the strategy. `options` are
    extra arguments for `anachron sweep`.

    Results are kept in `directory` if it is given, and repeating the call resumes an interrupted sweep.
    Repeating it with more seeds runs only the new ones.

    With an `executor`, such as a Dask client or one from `concurrent.futures`, the sweep is split into `shards`.
    Workers need the same build of this package, but no shared disk. Each uses one thread and at most `memory` for
    checking. A shard that is killed runs again, unless the executor is then unusable, as a `ProcessPoolExecutor` is
    once a worker has died. That raises `AnachronError`. The results are byte-identical to those of a single process.
    """
    if not hasattr(seeds, "__index__") and not isinstance(seeds, range):
        raise InputError(
            f"seeds: expected a count or a range, such as 100 or range(100, 200), found {seeds!r}"
        )
    seed_range = seeds if isinstance(seeds, range) else range(seeds)
    if seed_range.step != 1 or seed_range.start < 0 or not seed_range:
        raise InputError(
            f"seeds: expected a positive count or a non-empty range of non-negative seeds with step 1, found {seeds}"
        )
    # Workers may have a different working directory.
    if isinstance(scenario, (str, os.PathLike)) and Path(scenario).is_file():
        scenario = Path(scenario).resolve()
    arguments = ["sweep", *_parameters.experiment_arguments(scenario, flags, program, directory)]
    arguments += ["--seeds", f"{seed_range.start}..{seed_range.stop}", *_parameters.set_arguments(set)]
    for path, values in (vary or {}).items():
        suffix = "" if values is None else f"={','.join(map(_parameters.encode, values))}"
        arguments += ["--vary", path + suffix]
    for name, value in (define or {}).items():
        arguments += ["--define", f"{name} = {value}"]
    for option, names in (("--variant", variant), ("--measure", metric), ("--weaken", inject_bug)):
        for name in [names] if isinstance(names, str) else names:
            arguments += [option, name]
    arguments += _parameters.chaos_arguments(chaos) + (["--every-run"] if every_run else [])
    arguments += _parameters.program_arguments(program, options, absolute=True)

    temporary = Directory() if directory is None else None
    output_dir = Path(temporary.name if temporary else os.fspath(directory or ".")).resolve()
    output_dir.mkdir(parents=True, exist_ok=True)
    first_range = _claim_directory(output_dir, arguments)
    file = output_dir / "all.jsonl"
    with Progress(len(seed_range), show=progress) as bar:
        if executor is None:
            exit_code = _executable.call(
                [*arguments, "--resume", str(file)], on_poll=_progress_callback(file, seed_range.start, bar)
            ).code
        else:

            def run_shards(part: range, output: Path) -> None:
                count = shards or _shards.default_count(len(part))
                sharded = _shards.ShardedSweep(
                    tuple(_with_seeds(arguments, part)), output.parent, count, memory
                )
                sharded.run_all(executor, bar, output)

            if not file.exists() or (
                seed_range == first_range == _saved_seeds(file) and not _is_complete(file)
            ):
                run_shards(first_range, file)
            exit_code = _add_seeds(file, arguments, run_shards, bar)
    return Sweep(file, temporary, _constants=_parameters.lists_of_one_value(flags), _exit_code=exit_code)


def _add_seeds(
    file: Path, arguments: list[str], run_shards: Callable[[range, Path], None], bar: Progress
) -> int:
    """Runs the seeds that follow those in `file`, adds them to it, and returns the exit code of the whole sweep."""
    saved = _saved_seeds(file)
    wanted = _shards.seeds_of(arguments)
    # `--resume` validates that the file belongs to this sweep, and has no more seeds than it.
    output = _executable.call([*_with_seeds(arguments, wanted[: len(saved)]), "--resume", str(file)])
    bar.set_position(len(saved))
    if added := wanted[len(saved) :]:
        directory = file.with_name(f"seeds-{added.start}-{added.stop}")
        directory.mkdir(exist_ok=True)
        run_shards(added, directory / "added.jsonl")
        _executable.call(
            ["merge", str(file), str(directory / "added.jsonl"), "--out", str(directory / file.name)]
        )
        (directory / file.name).replace(file)
        # Unlike `merge`, this applies the sweep's own options, such as `--strict`. It has no seeds left to run.
        output = _executable.call([*arguments, "--resume", str(file)])
    return output.code


def _saved_seeds(file: Path) -> range:
    with file.open("rb") as lines:
        first_line = lines.readline()
    try:
        header = json.loads(first_line)
        return range(header["first_seed"], header["end_seed"])
    except (ValueError, KeyError, TypeError):
        raise InputError(f"`{file}` is not the file of a sweep\nhint: use another directory") from None


def _with_seeds(arguments: list[str], seeds: range) -> list[str]:
    position = arguments.index("--seeds") + 1
    return [*arguments[:position], f"{seeds.start}..{seeds.stop}", *arguments[position + 1 :]]


def _claim_directory(output_dir: Path, arguments: list[str]) -> range:
    """Marks a directory as belonging to this sweep, or raises if it has another. Returns the seeds of its first call."""
    manifest = output_dir / "sweep.json"
    _files.ensure_replaceable(manifest, MANIFEST)
    if not manifest.exists() or manifest.stat().st_size == 0:
        _files.write(manifest, json.dumps(arguments).encode(), MANIFEST)
    existing = json.loads(manifest.read_text(encoding="utf-8"))
    first_range = _shards.seeds_of(existing)
    if existing != _with_seeds(arguments, _shards.seeds_of(arguments)[: len(first_range)]):
        raise InputError(
            f"{output_dir} contains the results of a different sweep: anachron {' '.join(existing)}\n"
            "hint: use another directory, or repeat that sweep with the same or more seeds"
        )
    return first_range


def _progress_callback(file: Path, first_seed: int, bar: Progress) -> Callable[[], bool]:
    """Returns a callback that updates the progress bar from the latest checkpoint in `file`."""
    checkpoint_pattern = re.compile(rb'.*"kind":"checkpoint",[^\n]*?"next_seed":(\d+)', re.DOTALL)

    def poll() -> bool:
        # The file may not exist yet, and Windows denies access while it is being replaced.
        with contextlib.suppress(OSError), file.open("rb") as reader:
            reader.seek(max(0, file.stat().st_size - (1 << 16)))
            if match := checkpoint_pattern.match(reader.read()):
                bar.set_position(int(match[1]) - first_seed)
        return True

    return poll


def _is_complete(file: Path) -> bool:
    """Returns whether the last line of a file says that its sweep is complete."""
    with file.open("rb") as lines:
        last = deque(lines, maxlen=1)
    return any(line.startswith(b'{"v":1,"kind":"end","complete":true') for line in last)


def _metric_column(name: str, taken: Sequence[str]) -> str:
    """Returns the name of a metric's column, by the same rule as in CSV files."""
    return f"metric.{name}" if name in taken else name


def _warnings(record: dict[str, Any]) -> list[str]:
    return [*_coverage.warnings(record), *record.get("caveats", [])]


class Sweep(Renderable):
    """The results of a sweep. A notebook displays the summary table, with paired comparisons.

    `Sweep("all.jsonl")` opens a saved sweep. If that is unfinished, the results are those of its finished seeds.

    A sweep is true exactly if `anachron sweep` exits with 0, so `assert sweep(...)` works. One that is opened from a
    file is true exactly if `anachron merge` exits with 0 for it, which requires it to be finished.

    A pickled sweep carries its results. If its file is gone or has changed when it is loaded, `file` is a temporary copy.
    """

    def __init__(
        self,
        file: str | os.PathLike[str],
        directory: Directory | None = None,
        *,
        _constants: Mapping[str, object] | None = None,
        _exit_code: int | None = None,
    ) -> None:
        self.file = Path(file)
        """The results as JSON Lines. Deleted with this object unless the sweep was given a `directory`."""
        self._directory = directory
        self._constants = dict(_constants or {})
        self._exit_code = _exit_code

    def __getstate__(self) -> dict[str, Any]:
        # The frames and records that are cached follow from the file, and from the snapshot if that has been taken.
        return {
            "packed": PackedFile.read(vars(self).get("_snapshot", self.file)),
            "saved_at": None if self._directory else self.file.absolute(),
            "constants": self._constants,
            "exit_code": self._exit_code,
        }

    def __setstate__(self, state: dict[str, Any]) -> None:
        packed: PackedFile = state["packed"]
        if state["saved_at"] and packed.matches(state["saved_at"]):
            self._directory, self.file = None, state["saved_at"]
        else:
            self._directory, self.file = packed.unpack()
        self._constants = state["constants"]
        self._exit_code = state["exit_code"]

    @cached_property
    def summary(self) -> pd.DataFrame:
        """One row per variant and parameter combination: violation rates and metrics, with 95% confidence intervals.

        `violations` is a number of runs, and `rate` is their share. A metric's column whose name is taken gets the
        prefix `metric.`, as in `metric.violations`. `failed` counts the runs with an invariant, liveness or convergence
        failure or without successful operations, and `warnings` counts the row's entries in `Sweep.warnings`.
        With `chaos`, `broken_guarantees` counts the runs that broke a guarantee of their own configuration.
        `anomaly.stale-read` is the share of the runs whose verdict names that anomaly. With `metric="anomalies"`, columns
        such as `anomalies.stale-read` take its place, and count every kind that a run contains.
        """
        fixed = ["variant", *self._varied, *COUNT_COLUMNS, *RATE_COLUMNS]
        fields = {"value": "", "low": "_low", "high": "_high"}
        metrics = {
            _metric_column(name + suffix, fixed): (name, field)
            for name in self._header.get("numbers", [])
            for field, suffix in fields.items()
        }
        rows = []
        for record in self._records("sweep"):
            anomalies = {
                f"anomaly.{kind}{suffix}": share[field]
                for kind, share in record.get("anomalies", {}).items()
                for field, suffix in fields.items()
                if not any(name.startswith("anomalies.") for name in metrics)
            }
            estimates = record.get("measures", {})
            values = {column: estimates.get(name, {}).get(field) for column, (name, field) in metrics.items()}
            record["warnings"] = len(_warnings(record))
            rows.append(
                {**record, "seeds": record["judged"], **record.get("point", {}), **values, **anomalies}
            )
        shares = [
            name for name in _frames.column_names(rows) if name.startswith("anomaly.") and name not in metrics
        ]
        failures = [name for name in FAILURE_COLUMNS if name not in (*fixed, *metrics)]
        if "chaos" in self._header:
            failures.append("broken_guarantees")
        placed = {*SETTING_FIELDS, *fixed, *metrics, *failures, *shares, "broken_guarantees"}
        counts = ({name: value for name, value in row.items() if type(value) is int} for row in rows)
        failures += [name for name in _frames.column_names(counts) if name not in placed]
        columns = [*fixed, *metrics, *failures, *shares]
        return self._frame(rows, columns, [*COUNT_COLUMNS, *failures], [*RATE_COLUMNS, *metrics, *shares])

    @cached_property
    def differences(self) -> pd.DataFrame:
        """One row per metric and row of `summary`: its paired difference from the baseline, with a 95% interval."""
        rows = [
            {**record, **record.get("point", {}), "metric": name, **estimate, "difference": estimate["value"]}
            for record in self._records("sweep")
            for name, estimate in record.get("differences", {}).items()
        ]
        numbers = ["difference", "low", "high"]
        return self._frame(rows, ["variant", *self._varied, "baseline", "metric", *numbers], [], numbers)

    @property
    def coverage(self) -> list[dict[str, Any]]:
        """What the runs have exercised, for each row of `summary`. See `Run.coverage`."""
        return [record.get("coverage", {}) for record in self._records("sweep")]

    @property
    def warnings(self) -> list[str]:
        """The reasons to doubt that the runs have tested their scenario, or to doubt a metric, each with its row."""
        found = []
        if self._snapshot != self.file:
            found.append(
                f"the sweep is unfinished, and has only {next(self._records('sweep'))['judged']} seeds"
            )
        for record in self._records("sweep"):
            point = "".join(f" {path}={value}" for path, value in record.get("point", {}).items())
            found += [f"{record['variant']}{point}: {warning}" for warning in _warnings(record)]
        return found

    @property
    def notices(self) -> list[Notice]:
        """The failures, warnings and notes of every row, including what the runs have not tested."""
        # A merge derives them from the totals, so the file need not record them.
        merged = self._merge(["--output", "jsonl"]).records()
        return list(dict.fromkeys(notice for record in merged for notice in read_notices(record)))

    @cached_property
    def runs(self) -> pd.DataFrame:
        """One row per run that did not pass, or per run if the sweep used `every_run`."""
        fixed = ["variant", *RUN_COLUMNS, *self._varied]
        metrics = {_metric_column(name, fixed): name for name in self._header.get("numbers", [])}
        rows = []
        for record in self._records("seed"):
            values = {column: record.get("measures", {}).get(name) for column, name in metrics.items()}
            rows.append({**record, **record.get("point", {}), **values})
        reserved = {"v", "kind", "engine", "point", "measures", *fixed, *metrics}
        extra = [name for name in _frames.column_names(rows) if name not in reserved]
        return self._frame(rows, [*fixed, *metrics, *extra], ["seed", "core"], list(metrics))

    @cached_property
    def _header(self) -> dict[str, Any]:
        return next(self._records("header"))

    @cached_property
    def _varied(self) -> dict[str, list[object]]:
        """The values of each varied field, by path."""
        points = [{**case.get("point", {}), **self._constants} for case in self._header["arms"]]
        return {path: [point[path] for point in points] for path in points[0]}

    def _frame(
        self, rows: list[dict[str, Any]], columns: list[str], integers: list[str], floats: list[str]
    ) -> pd.DataFrame:
        rows = [{**row, **self._constants} for row in rows] if self._constants else rows
        frame = _frames.build_frame(rows, columns, integer_columns=integers)
        frame = frame.astype(dict.fromkeys(floats, "float64"))
        for path, values in self._varied.items():
            _parameters.convert_column(frame, path, values)
        return frame

    def plot(
        self,
        options: Sequence[str] = (),
        *,
        metric: str | Sequence[str] = (),
        variant: str | Sequence[str] = (),
        x_axis: str | None = None,
        curves: str | Sequence[str] = (),
        panels: str | Sequence[str] = (),
        heatmap: bool = False,
        versus: str | None = None,
        distribution: bool = False,
        label: Mapping[Any, str] | None = None,
        axis: Mapping[str, str] | None = None,
        title: str | None = None,
        size: str | None = None,
    ) -> Plot:
        """Plots the metrics, or only those in `metric`, or the violation rate if there are none.

        The keywords are the options of `anachron merge`, and `size` is `--plot-size`. `x_axis`, `curves` and `panels`
        each name varied fields, or `"variant"`. `label` maps a metric, field, value or variant to its text, as in
        `{"stale-reads": "Stale reads"}`, and `axis` maps a name to a range or scale, as in `{"latency": "1..100,log"}`.
        `options` are extra arguments.
        """
        arguments = list(options)
        single = {"x-axis": x_axis, "versus": versus, "title": title, "plot-size": size}
        arguments += [f"--{option}={value}" for option, value in single.items() if value is not None]
        for option, names in {
            "metric": metric,
            "variant": variant,
            "curves": curves,
            "panels": panels,
        }.items():
            arguments += [f"--{option}={name}" for name in ([names] if isinstance(names, str) else names)]
        for option, texts in {"label": label, "axis": axis}.items():
            arguments += [f"--{option}={name}={text}" for name, text in (texts or {}).items()]
        arguments += [
            flag for flag, is_set in {"--heatmap": heatmap, "--distribution": distribution}.items() if is_set
        ]

        draw = partial(self._draw, arguments)
        return Plot(draw(".svg").decode(), draw)

    def _draw(self, options: Sequence[str], suffix: str) -> bytes:
        with tempfile.TemporaryDirectory(prefix="anachron-") as directory:
            image = Path(directory, f"plot{suffix}")
            self._merge(["--plot", str(image), *options])
            return image.read_bytes()

    @cached_property
    def _snapshot(self) -> Path:
        """The file or, if that is unfinished, a copy of its finished seeds that has one summary per row."""
        if self.file.suffix.lower() == ".csv":
            raise InputError(
                f"{self.file} is a CSV file, which lacks the details of a sweep\n"
                "hint: read it with `pandas.read_csv`, or save the sweep as `.jsonl`"
            )
        if _is_complete(self.file):
            return self.file
        self._snapshot_directory = Directory()
        copy = Path(self._snapshot_directory.name, "snapshot.jsonl")
        _executable.call(["merge", str(self.file), "--out", str(copy)])
        return copy

    def _records(self, kind: str) -> Iterator[dict[str, Any]]:
        prefix = f'{{"v":1,"kind":"{kind}",'.encode()
        with self._snapshot.open("rb") as lines:
            yield from (json.loads(line) for line in lines if line.startswith(prefix))

    def _merge(self, options: list[str]) -> _executable.Output:
        """Returns the output of `anachron merge`, which summarizes the file without repeating any runs."""
        return _executable.call(["merge", str(self._snapshot), "--out", os.devnull, *options])

    def _render(self, options: list[str]) -> str:
        merged = self._merge(options)
        return merged.text + merged.diagnostics

    def __bool__(self) -> bool:
        if self._exit_code is None:
            self._exit_code = self._merge([]).code
        return self._exit_code == _executable.PASSED

    def __repr__(self) -> str:
        rows = []
        for record in self._records("sweep"):
            counts = {name: record.get(name, 0) for name in ("failed", "undecided")}
            remarks = _coverage.remarks({**counts, "warnings": len(_warnings(record))})
            rows.append(f"{record['variant']} {record['violations']} of {record['judged']}{remarks}")
        is_unfinished = any(record.get("unfinished") for record in self._records("sweep"))
        return f"<Sweep{' (unfinished)' if is_unfinished else ''}: {', '.join(rows)}>"
