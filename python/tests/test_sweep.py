"""Sweeps in one process, in shards, on Dask and as array jobs."""

import json
import os
import subprocess
import sys
from concurrent.futures import Future, ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

import anachron as an

SCENARIO = "fresh-leader-read-index"


def test_summary_has_rates_and_metrics() -> None:
    sweep = an.sweep(
        SCENARIO,
        seeds=20,
        variant="raft",
        vary={"cluster.network.latency": ["1ms", "2ms"]},
        metric="stale-reads",
    )
    summary = sweep.summary
    assert summary["cluster.network.latency"].tolist() == [pd.Timedelta("1ms"), pd.Timedelta("2ms")]
    assert summary["seeds"].tolist() == [20, 20]
    assert summary["rate_high"].dtype == summary["stale-reads"].dtype == "float64"
    assert "<svg" in sweep.plot().svg
    assert "2ms      0 %" in str(sweep)


@pytest.mark.parametrize(
    "nodes", [range(3, 6, 2), (3, 5), np.array([3, 5]), pd.Series([3, 5]), pd.Index([3, 5]), [3], range(3, 4)]
)
def test_any_sequence_is_a_column(nodes) -> None:
    sweep = an.sweep(strategy="abd", nodes=nodes, operations=2, seeds=1, every_run=True)
    assert sweep.summary["nodes"].tolist() == sweep.runs["nodes"].tolist() == list(nodes)


def test_list_of_one_value_has_the_columns_of_a_longer_one() -> None:
    one, two = (
        an.sweep(strategy=["abd"], faults=["crash"], clock_skew=skews, operations=2, seeds=1).summary
        for skews in (["5ms"], ["5ms", "9ms"])
    )
    assert list(one.columns) == list(two.columns)
    assert one["clock-skew_ms"].tolist() == [5]


@pytest.mark.parametrize("value", [True, False, 3])
def test_numpy_scalars_mean_what_plain_ones_do(value) -> None:
    scalar = np.array([value])[0]
    plain, converted = (an.run(strategy="abd", operations=2, chaos=chaos) for chaos in (value, scalar))
    assert converted.replay == plain.replay

    plain_sweep = an.sweep(strategy="abd", operations=2, seeds=1, chaos=value, every_run=value)
    sweep = an.sweep(strategy="abd", operations=2, seeds=np.array([1])[0], chaos=scalar, every_run=scalar)
    assert sweep.file.read_bytes() == plain_sweep.file.read_bytes()
    assert repr(an.Sweep(str(sweep.file))) == repr(sweep)


def test_every_run_keeps_all_runs() -> None:
    runs = an.sweep(SCENARIO, seeds=range(5, 9), every_run=True).runs
    assert sorted(set(runs["seed"])) == [5, 6, 7, 8]
    assert set(runs["verdict"]) <= {"linearizable", "not-linearizable"}


def test_shards_are_byte_identical_and_not_repeated(tmp_path: Path) -> None:
    single = an.sweep(SCENARIO, seeds=30, directory=tmp_path / "single")
    with ThreadPoolExecutor(2) as executor:
        sharded = an.sweep(SCENARIO, seeds=30, executor=executor, directory=tmp_path / "sharded", shards=7)
        assert sharded.file.read_bytes() == single.file.read_bytes()
        shards = {file: file.stat().st_ino for file in (tmp_path / "sharded").glob("shard-*")}
        assert len(shards) == 7
        lost = next(iter(shards))
        lost.rename(tmp_path / "lost")
        # A finished sweep needs no shard.
        an.sweep(SCENARIO, seeds=30, executor=executor, directory=tmp_path / "sharded", shards=7)
        assert not lost.exists()
        sharded.file.unlink()
        resumed = an.sweep(SCENARIO, seeds=30, executor=executor, directory=tmp_path / "sharded", shards=7)
        assert resumed.file.read_bytes() == single.file.read_bytes()
        assert sum(file.stat().st_ino != inode for file, inode in shards.items()) == 1
        assert not list((tmp_path / "sharded").glob("working-*"))
        with pytest.raises(an.InputError, match="results of a different sweep"):
            an.sweep(SCENARIO, seeds=29, executor=executor, directory=tmp_path / "sharded", shards=7)
        with pytest.raises(an.InputError, match="nonsense"):
            an.sweep("nonsense", executor=executor, directory=tmp_path / "invalid")


def test_changed_scenario_is_not_resumed(tmp_path: Path, root: Path) -> None:
    scenario = tmp_path / "scenario.json"
    text = (root / "docs/sweeps/replicas.json").read_text()
    scenario.write_text(text)
    with ThreadPoolExecutor(2) as executor:
        an.sweep(scenario, seeds=4, executor=executor, directory=tmp_path / "out", shards=2)
        scenario.write_text(text.replace('"nodes": 3', '"nodes": 5'))
        assert scenario.read_text() != text
        with pytest.raises(an.InputError):
            an.sweep(scenario, seeds=4, executor=executor, directory=tmp_path / "out", shards=2)


def test_dask_needs_no_shared_disk_and_tolerates_kills(tmp_path: Path) -> None:
    pytest.importorskip("distributed")
    isolated = ["unshare", "--net", "--mount"]
    if subprocess.run([*isolated, "true"], capture_output=True, check=False).returncode:
        pytest.skip("namespaces require root")
    script = Path(__file__).with_name("dask_sweep.py")
    subprocess.run([*isolated, sys.executable, script, tmp_path], check=True, timeout=300)
    local, remote = (tmp_path / "caller" / name / "all.jsonl" for name in ("local", "remote"))
    assert remote.read_bytes() == local.read_bytes()


class Inline:
    """An executor that has only `submit`, and calls `before` with the number of each task."""

    def __init__(self, before=lambda _: None):
        self.before = before
        self.tasks = 0

    def submit(self, function, *arguments):
        self.tasks += 1
        future = Future()
        try:
            self.before(self.tasks)
            future.set_result(function(*arguments))
        except (an.AnachronError, OSError, KeyboardInterrupt) as error:
            future.set_exception(error)
        return future


@pytest.mark.parametrize(
    ("failure", "raised"), [(KeyboardInterrupt, KeyboardInterrupt), (OSError, an.AnachronError)]
)
def test_stopped_sweep_resumes(tmp_path: Path, failure, raised) -> None:
    def fail(task):
        if task > 2:
            raise failure

    with pytest.raises(raised):
        an.sweep(SCENARIO, seeds=3, executor=Inline(fail), directory=tmp_path)
    executor = Inline()
    resumed = an.sweep(SCENARIO, seeds=3, executor=executor, directory=tmp_path)
    local = an.sweep(SCENARIO, seeds=3)
    assert (executor.tasks, resumed.file.read_bytes()) == (1, local.file.read_bytes())


def test_worker_with_another_build_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    other = tmp_path / "anachron"
    other.write_text(f'#!/bin/sh\nexec {json.dumps(os.environ["ANACHRON_PROGRAM"])} "$@"\n')
    other.chmod(0o755)
    assert an.sweep(SCENARIO, seeds=1, executor=Inline()).summary["seeds"][0] == 1
    with pytest.raises(an.InputError, match="has another build"):
        an.sweep(
            SCENARIO, seeds=1, executor=Inline(lambda _: monkeypatch.setenv("ANACHRON_PROGRAM", str(other)))
        )


def test_worker_without_the_executable_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    executor = Inline(lambda _: monkeypatch.setenv("ANACHRON_PROGRAM", str(tmp_path / "missing")))
    with pytest.raises(an.AnachronError, match=f"worker {os.getpid()} on .*missing"):
        an.sweep(SCENARIO, seeds=1, executor=executor)


def test_array_jobs(tmp_path: Path) -> None:
    single = an.sweep(SCENARIO, seeds=40, directory=tmp_path / "single")
    script = f"""
        seq 8 | xargs -P 2 -I % "$ANACHRON_PROGRAM" sweep {SCENARIO} --seeds 0..40 --shard %/8 --threads 1 --resume part-%.jsonl
        "$ANACHRON_PROGRAM" merge part-*.jsonl --out all.jsonl
    """
    merged = subprocess.run(["sh", "-ec", script], cwd=tmp_path, check=False, capture_output=True)
    assert merged.returncode == 1, merged.stderr
    assert (tmp_path / "all.jsonl").read_bytes() == single.file.read_bytes()


def test_chaos_separates_anomalies_from_broken_guarantees() -> None:
    scenario = {"strategy": "lamport", "clients": [{"name": "c", "count": 3, "workload": {"operations": 20}}]}
    row = an.sweep(scenario, seeds=10, chaos=True).summary.iloc[0]
    assert row["violations"] > 0
    assert row["broken_guarantees"] == 0
    run = an.run(scenario, seed=int(row["first_violation"]), chaos=True)
    assert run.verdict == "not-linearizable"
    assert "--chaos " in run.replay


def test_flags_replace_the_scenario(tmp_path: Path) -> None:
    sweep = an.sweep(strategy=["lamport", "raft"], chaos=True, seeds=4)
    assert sweep.summary["variant"].tolist() == ["lamport", "raft"]
    assert sweep.summary["violations"].astype(bool).tolist() == [True, False]

    flags: dict[str, Any] = {
        "strategy": "abd",
        "nodes": 5,
        "loss": 0.05,
        "latency": timedelta(milliseconds=3),
    }
    assert (
        "--strategy abd --nodes 5 --latency 3ms --loss 0.05 --faults none"
        in an.run(faults=[], **flags).replay
    )
    with ThreadPoolExecutor(2) as executor:
        sharded = an.sweep(seeds=4, executor=executor, shards=2, directory=tmp_path, **flags)
    single = an.sweep(seeds=4, **flags)
    assert sharded.file.read_bytes() == single.file.read_bytes()

    with pytest.raises(an.InputError, match="expected a scenario, a strategy or a program"):
        an.sweep(nodes=5)
    with pytest.raises(TypeError, match="unexpected keyword argument 'node'"):
        an.sweep(SCENARIO, **{**flags, "node": 5})


def test_cancelled_shard_ends_the_sweep() -> None:
    distributed = pytest.importorskip("distributed")
    submitted = []

    class Cancelling:
        def submit(self, function, /, *arguments):
            submitted.append(client.submit(function, *arguments))
            client.cancel(submitted[-1])
            return submitted[-1]

    # Without workers, no shard can finish before it is cancelled.
    with (
        distributed.Client(n_workers=0, processes=False, dashboard_address=None) as client,
        pytest.raises(an.AnachronError, match="shard 1 of 1 was cancelled"),
    ):
        an.sweep(SCENARIO, seeds=2, executor=Cancelling(), shards=1)
    assert len(submitted) == 1


def test_a_directory_continues_under_either_spelling_of_chaos(tmp_path: Path) -> None:
    with pytest.raises(an.AnachronError, match="release 2eaee26b"):
        an.run(strategy="raft", seed=0, chaos=1)

    with ThreadPoolExecutor(1) as pool:
        shared: dict[str, Any] = {"strategy": "raft", "directory": tmp_path, "executor": pool, "shards": 2}
        an.sweep(seeds=2, chaos=3, **shared)
        continued = an.sweep(seeds=4, chaos=True, **shared)

    whole = an.sweep(strategy="raft", seeds=4, chaos=3)
    assert continued.summary.equals(whole.summary)
    assert '"chaos":4' in continued.file.read_text()


def test_a_sweep_shows_what_it_has_not_tested() -> None:
    sweep = an.sweep(strategy="raft", chaos=True, faults="none", seeds=3)
    (note,) = [notice for notice in sweep.notices if notice.code == "absent-faults"]
    assert (note.level, note.subject) == ("note", "raft")
    assert note.text in str(sweep)
    assert note.text in sweep._repr_html_()


def test_a_saved_sweep_has_the_notes_about_its_command() -> None:
    sweep = an.sweep(strategy="abd", faults="none", seeds=3)
    saved = an.Sweep(sweep.file)
    (note,) = [notice for notice in saved.notices if notice.code == "held-fixed"]
    assert (note.level, note.subject) == ("note", None)
    assert note.text in str(saved)


def test_the_summary_has_the_share_of_each_anomaly() -> None:
    summary = an.sweep(strategy=["lamport", "raft"], faults="partition", seeds=20).summary
    shares = summary.filter(regex=r"^anomaly\.[a-z-]+$")
    assert list(shares.sum(axis=1)) == pytest.approx(list(summary["rate"]))
    assert summary["rate"][0] > 0
    assert (summary["anomaly.stale-read_high"] > summary["anomaly.stale-read"]).all()


def test_a_list_of_seeds_and_a_csv_file_have_clear_errors() -> None:
    with pytest.raises(an.InputError, match="a count or a range"):
        an.sweep(strategy="raft", seeds=[1, 5])  # type: ignore[arg-type]
    with pytest.raises(an.InputError, match="read_csv"):
        _ = an.Sweep("all.csv").summary
