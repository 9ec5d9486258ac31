"""Selects metrics from saved sweeps, adds seeds to them, replays their failures, and varies files and percentages."""

import json
import os
import re
import shlex
import shutil
from pathlib import Path

import pytest
from test_sweep import Inline

import anachron as an
from anachron import _executable

STALE = {
    "duration": "200ms",
    "cluster": {"network": {"latency": "30ms", "clients": {"latency": {"exponential": {"mean": "1ms"}}}}},
    "strategy": {"name": "single-leader", "options": {"reads": "any"}},
    "clients": [{"name": "c", "node": "round-robin", "workload": {"operations": 12}}],
    "recovery": {"settle": "200ms"},
}
DELAYS = "cluster.network.clients.latency"


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("stale.json").write_text(json.dumps(STALE))


def cli(command):
    return _executable.call(shlex.split(command))


def rows(command):
    return [record for record in cli(f"{command} --output jsonl").records() if record["kind"] == "sweep"]


def test_selected_metrics_equal_those_of_a_sweep_of_only_them():
    sweep = "sweep stale.json --seed-count 3"
    cli(f"{sweep} --metric all,every-10ms:throughput,nodes:completed --out all.jsonl")
    for names in ("throughput", "latency.read.ok.p75,latency.write", "every-10ms:throughput,nodes:completed"):
        [saved] = rows(f"merge all.jsonl --out copy.jsonl --metric {names} --plot plot.svg")
        assert saved["measures"] == rows(f"{sweep} --metric {names}")[0]["measures"] != {}
        plotted = {line.split(",")[0] for line in Path("plot.csv").read_text().splitlines()[1:]}
        assert plotted - {"latency.write.ok.cdf"} == set(saved["measures"])
        assert Path("copy.jsonl").read_bytes() == Path("all.jsonl").read_bytes()
    with pytest.raises(an.InputError, match="did not collect `n1:latency`"):
        cli("merge all.jsonl --out other.jsonl --metric n1:latency")
    assert not Path("other.jsonl").exists()


@pytest.mark.parametrize("file", ["jsonl", "csv", "csv --every-run"])
def test_added_seeds_give_the_file_of_one_sweep(file):
    sweep = "sweep stale.json --metric all"
    cli(f"{sweep} --seeds 1..5 --out whole.{file}")
    cli(f"{sweep} --seeds 1..3 --out grown.{file}")
    assert "2 runs in" in cli(f"sweep stale.json --seeds 1..5 -v --resume grown.{file}").diagnostics
    whole, grown = (
        [path.read_bytes() for path in sorted(Path().glob(f"{name}.*"))] for name in ("whole", "grown")
    )
    assert whole == grown != []
    for seeds in ("0..9", "1..4", "1..20 --shard 1/2"):
        with pytest.raises(an.InputError, match="starts at 1 and ends after 5"):
            cli(f"sweep stale.json --seeds {seeds} --resume grown.{file}")


def test_a_stopped_sweep_gets_no_seeds():
    assert cli("sweep stale.json --seeds 0..1 --until-violation --out a.jsonl").code == 1
    with pytest.raises(an.InputError, match="a failure has stopped"):
        cli("sweep stale.json --seeds 0..2 --resume a.jsonl")


def test_python_adds_seeds_with_and_without_an_executor():
    executor = Inline()
    for seeds, runner in ((1, executor), (2, None), (4, executor), (4, executor)):
        grown = an.sweep("stale.json", seeds=seeds, metric="all", executor=runner, directory="grown")
    whole = an.sweep("stale.json", seeds=4, metric="all")
    assert (executor.tasks, grown.file.read_bytes()) == (3, whole.file.read_bytes())
    assert "latency" not in grown.plot(metric="throughput").svg.lower()


def test_old_definitions_are_marked_and_never_mixed(root):
    shutil.copytree(root / "crates/cli/tests/data/sweeps-metrics-2", ".", dirs_exist_ok=True)
    [old] = rows(f"merge revised.jsonl --out {os.devnull}")
    assert "an earlier release measured available, latency, under" in old["caveats"][-1]
    cli("sweep old.json --seeds 2..3 --metric available,latency.read.ok.mean,messages --out new.jsonl")
    for command in (
        "merge revised.jsonl new.jsonl --out a.jsonl",
        "sweep old.json --seeds 0..3 --resume revised.jsonl",
    ):
        with pytest.raises(an.InputError, match="other definitions of these metrics: available, latency\n"):
            cli(command)
    [resumed] = rows("sweep old.json --seeds 0..3 --resume unchanged.jsonl")
    [fresh] = rows("sweep old.json --seeds 0..3 --metric messages")
    # The old file does not record the criterion that `result` depends on.
    assert fresh.pop("result") == "pass"
    # The two commands have different notes about themselves, such as that on the build of the resumed file.
    assert "other-build" in [notice["code"] for notice in resumed.pop("notices")]
    del fresh["notices"]
    assert resumed == fresh


@pytest.mark.parametrize(
    "arguments",
    [
        """stale.json --latency 40ms --set "title=it's" --vary loss=1%,2% --extra-nodes default=1""",
        "--strategy multi-leader --operations 10 --latency 50ms --vary nodes=4,5",
        "--strategy single-leader --chaos",
    ],
)
def test_merge_prints_a_complete_replay_command(arguments):
    cli(f"sweep {arguments} --seed-count 2 --out a.jsonl")
    [replay] = re.findall(r"Replay: \S+ (.*--expect-run.*)", cli(f"merge a.jsonl --out {os.devnull}").text)
    assert cli(replay).code == 1


def test_an_edited_file_cannot_suggest_another_command():
    cli("sweep stale.json --seed-count 1 --out a.jsonl")
    text = re.sub(r',"checksum":"\w+"', "", Path("a.jsonl").read_text())
    Path("a; b").touch()
    outputs = []
    for words in ('"a; b"', '"a","--bin","b"'):
        Path("a.jsonl").write_text(text.replace('"stale.json"', words))
        outputs.append(cli(f"merge a.jsonl --out {os.devnull}").text)
    assert " run a.jsonl:scenario --variant" in outputs[0]
    assert "--bin" not in outputs[1]
    assert re.search(r"Replay: \S+ run --variant=default --seed 0 --expect-run \w+ ARGUMENTS\n", outputs[1])


def test_each_varied_file_is_a_row():
    Path("scenarios").mkdir()
    scenario = Path("stale.json").rename("scenarios/stale.json")
    Path("scenarios/day.txt").write_text("1\n")
    Path("night.txt").write_text("3ms\n")
    names = ["day.txt", "../night.txt"]
    for vary in (
        {f"{DELAYS}.empirical.file": names},
        {DELAYS: [{"empirical": {"file": name}} for name in names]},
    ):
        options = {"seeds": 1, "vary": vary, "metric": "latency.read.ok.p50"}
        local, remote = (an.sweep(scenario, executor=executor, **options) for executor in (None, Inline()))
        assert local.summary["latency.read.ok.p50"].tolist() == [2, 6]
        assert remote.file.read_bytes() == local.file.read_bytes()
    Path("night.txt").write_text("4ms\n")
    cli(f"sweep {scenario} --seed-count 2 --resume {local.file}")
    resumed = an.Sweep(local.file).summary
    assert (resumed["seeds"].tolist(), resumed["latency.read.ok.p50"].tolist()) == ([2, 2], [2, 6])


@pytest.mark.parametrize(
    ("flag", "varied"),
    [
        ("--loss 0.3", "loss=30%"),
        ("--loss 0.3", "cluster.network.drop=30%"),
        ("--clock-drift 10%", "clock-drift=0.1"),
        ("--clock-drift 10%", "cluster.clock_drift_ppm=10%"),
        ("--jitter 5ms", "jitter=5ms"),
        ("--clients 2", "clients=2"),
    ],
)
def test_a_varied_value_gives_the_run_of_its_flag(flag, varied):
    plain, flagged, found = (
        cli(f"sweep stale.json --seed-count 1 {option} --output jsonl").records()[1]["fingerprint"]
        for option in ("", flag, f"--vary {varied}")
    )
    assert found == flagged != plain


def test_plot_has_the_choices_of_the_command():
    sweep = an.sweep(
        strategy=["abd", "raft"], nodes=[3, 5], loss=[0, "1%"], operations=2, seeds=1, metric="messages"
    )
    shutil.copy(sweep.file, "all.jsonl")
    for keywords, options in [
        (
            {"x_axis": "strategy", "panels": "nodes", "label": {3: "Three"}},
            "--x-axis strategy --panels nodes --label 3=Three",
        ),
        (
            {"curves": ["loss"], "variant": "abd", "size": "3in"},
            "--curves loss --variant abd --plot-size 3in",
        ),
        (
            {"heatmap": True, "title": "", "axis": {"messages": "0..99"}},
            "--heatmap --title '' --axis messages=0..99",
        ),
    ]:
        cli(f"merge all.jsonl --plot p.svg {options}")
        assert sweep.plot(**keywords).svg == Path("p.svg").read_text() != sweep.plot().svg
    with pytest.raises(an.InputError, match="does not vary `keys`"):
        sweep.plot(panels="keys")


def test_unfinished_file_has_its_finished_seeds_once():
    for _ in range(2):
        [row] = rows("sweep stale.json --seed-count 100000 --time 1ms --every-run --resume part.jsonl")
    with Path("part.jsonl").open("a") as file:
        file.write('{"v":1,"kind":"seed","se')

    sweep = an.Sweep("part.jsonl")
    assert sweep.summary["seeds"].tolist() == [len(sweep.runs)] == [row["judged"]]
    assert f"unfinished, and has only {row['judged']} seeds" in sweep.warnings[0]
    assert "unfinished" in sweep.plot().svg
