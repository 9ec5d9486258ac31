"""The terminal, JSON, CSV and Python summaries of a sweep give the same figures."""

import csv
import json
import math
import os
import re
import shutil
import subprocess
from datetime import timedelta
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

import anachron as an

SEEDS = 12
FIELDS = {"value": "", "low": "_low", "high": "_high"}

# A leader that is cut off while its clients keep reading. Each variant gives a value for most metrics.
SCENARIO = {
    "duration": "1200ms",
    "cluster": {"network": {"latency": {"exponential": {"mean": "3ms"}}}},
    "clients": [
        {
            "name": "c",
            "count": 3,
            "node": "round-robin",
            "workload": {"operations": 40, "think_time": {"exponential": {"mean": "15ms"}}},
        }
    ],
    "faults": [{"at": "400ms", "until": "900ms", "isolate": "leader"}],
    "variants": [
        {"name": name, "strategy": {"name": "raft", "options": {"reads": reads, "initial_leader": "n1"}}}
        for name, reads in [("none", "read-index"), ("some", "leader-memory"), ("all", "local")]
    ],
}


def anachron(*arguments: object) -> str:
    command = [os.environ["ANACHRON_PROGRAM"], *map(str, arguments)]
    result = subprocess.run(command, capture_output=True, text=True, encoding="utf-8", check=False)
    assert result.returncode in (0, 1), result.stderr
    return result.stdout


def number(cell: object) -> float | None:
    return None if cell is None or pd.isna(cell) or cell == "" else float(str(cell))


def assert_printed(text: str, value: float | None) -> None:
    """Asserts that `text` is `value`, rounded to three significant digits or to the digits that are shown."""
    if value is None:
        assert text == "?"
        return
    last_digit = 10.0 ** -len(text.partition(".")[2])
    assert math.isclose(float(text.replace(",", "")), value, rel_tol=0.0051, abs_tol=1e-6) or (
        "." in text and abs(float(text) - value) <= last_digit / 2
    ), (text, value)


@pytest.fixture
def scenario(tmp_path: Path) -> Path:
    path = tmp_path / "scenario.json"
    path.write_text(json.dumps(SCENARIO))
    return path


@pytest.mark.parametrize("variant", ["none", "some", "all"])
def test_formats_agree_on_every_metric(variant: str, scenario: Path, tmp_path: Path) -> None:
    # The custom metric is named like a fixed column.
    options = [
        "--variant",
        variant,
        "--seed-count",
        SEEDS,
        "--metric",
        "all",
        "--define",
        "rate = took > 9ms",
    ]
    files = ["--out", tmp_path / "out.csv", "--plot", tmp_path / "plot.svg"]
    terminal = anachron("sweep", scenario, *options, *files, "-v", "--width", 200)
    lines = anachron("sweep", scenario, *options, "--output", "jsonl").splitlines()
    [record] = [record for record in map(json.loads, lines) if record["kind"] == "sweep"]
    columns, cells = csv.reader((tmp_path / "out.csv").read_text().splitlines())
    assert len(set(columns)) == len(columns)
    table = dict(zip(columns, cells, strict=True))
    plotted = pd.read_csv(tmp_path / "plot.csv", index_col="measure", dtype=str)
    wide = pd.read_csv(tmp_path / "plot.dat", sep="\t", dtype=str).iloc[0]
    sweep = an.sweep(
        scenario, variant=variant, seeds=SEEDS, metric="all", define={"rate": "took > 9ms"}, every_run=True
    )
    summary = sweep.summary.iloc[0]

    violations = (sweep.runs["verdict"] == "not-linearizable").sum()
    assert {"none": violations == 0, "some": 0 < violations < SEEDS, "all": violations == SEEDS}[variant]
    assert (record["judged"], record["violations"], record["rate"]) == (SEEDS, violations, violations / SEEDS)
    assert summary["seeds"] == int(table["seeds"]) == SEEDS
    for name in ["violations", "undecided", "first_violation", "rate", "rate_low", "rate_high"]:
        assert number(summary[name]) == number(table[name]) == record[name], name
    row = re.search(rf"^{variant} +{SEEDS} +{violations} +(\S+) % \((\S+)–(\S+)\)", terminal, re.MULTILINE)
    assert row, terminal
    for text, name in zip(row.groups(), ["rate", "rate_low", "rate_high"], strict=True):
        assert_printed(text, record[name] * 100)

    listed = map(json.loads, anachron("list", "--metrics", "--output", "jsonl").splitlines())
    for metric in (entry["name"] for entry in listed if entry["kind"] == "measure"):
        has_value = any(f"{name}.".startswith(f"{metric}.") for name in record["measures"])
        # These need open-loop clients, clients that finish before the end of the run, or versions.
        is_optional = metric in ("queued", "idle-messages", "siblings", "version-bytes")
        assert has_value or is_optional or (metric == "first-anomaly" and not violations), metric
    for name, estimate in record["measures"].items():
        pattern = rf"^{re.escape(name)} +{variant} +(\S+)(?: %| ms)?(?: \((\S+?)(?:–| to )(\S+)\))?\*?$"
        printed = re.search(pattern, terminal, re.MULTILINE)
        # The table omits most percentiles.
        assert printed or name.endswith((".p90", ".p95", ".p99.9", ".p999", ".max")), (name, terminal)
        for index, (field, suffix) in enumerate(FIELDS.items(), start=1):
            column, value = name + suffix, estimate[field]
            assert number(table.get(f"metric.{column}", table[column])) == value, column
            assert number(summary.get(f"metric.{column}", summary[column])) == value, column
            assert number(plotted.loc[name, field]) == number(wide[column]) == value, column
            if not printed:
                continue
            if (text := printed[index]) is None:
                is_constant_share = estimate["unit"] == "share" and sweep.runs[name].nunique() == 1
                assert value is None or is_constant_share, column
            else:
                assert_printed(text, value and value * (100 if estimate["unit"] == "share" else 1))


def test_varied_fields_sort_numerically(scenario: Path) -> None:
    drop, timeout = "cluster.network.drop", "clients.c.timeout"
    vary: dict[str, Any] = {
        drop: [Fraction(1, 5), np.float64(0.1) * 3, "1/100", 0],
        timeout: ["1s", timedelta(milliseconds=100), "20ms"],
        "cluster.nodes": np.array([3]),
    }
    sweep = an.sweep(scenario, variant="all", seeds=1, vary=vary, metric="completed", every_run=True)
    for frame in (sweep.summary, sweep.runs):
        assert frame.sort_values(drop)[drop].unique().tolist() == pytest.approx([0, 0.01, 0.2, 0.3])
        by_timeout = frame.sort_values(timeout).drop_duplicates(timeout)
        assert by_timeout[timeout].dt.total_seconds().tolist() == [0.02, 0.1, 1]
        assert (by_timeout[timeout] == "100ms").tolist() == [False, True, False]
        assert by_timeout[f"{timeout}_ms"].tolist() == [20, 100, 1000]
        assert frame.dtypes[[drop, "cluster.nodes", "completed"]].tolist() == ["float64", "int64", "float64"]
    with pytest.raises(an.InputError, match="not a valid value"):
        an.sweep(scenario, vary={drop: [object()]})


@pytest.mark.skipif(not shutil.which("rsvg-convert"), reason="figure.png needs rsvg-convert")
def test_plot_is_saved_in_the_format_of_its_extension(scenario: Path, tmp_path: Path) -> None:
    plot = an.sweep(scenario, variant="all", seeds=2, metric="completed").plot()
    for name, magic in [("figure.svg", b"<svg"), ("figure.png", b"\x89PNG")]:
        plot.save(tmp_path / name)
        assert (tmp_path / name).read_bytes().startswith(magic)
