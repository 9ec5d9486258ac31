"""The jobs that `scaling.py` times, and the files that they read. `{n}` in a command stands for the size."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Job:
    """A shell command or a Python statement, and the axis along which it grows."""

    command: str
    axis: str
    size: int
    """The usual size, or 0 if the job has no axis."""
    setup: str = ""
    """A command of the same language that runs first, and is not timed."""
    write_input: Callable[[Path, int], None] | None = None
    growth: str = ""
    """Why the job itself grows faster than its axis, if it does."""

    @property
    def title(self) -> str:
        """The last line of the command, with `N` for the size."""
        line = self.command.splitlines()[-1].removeprefix("anachron ")
        return line.replace(LATENCIES, "…").replace("{n}", "N")


def write_script(directory: Path, steps: int) -> None:
    """Writes a script with one key, and one whose numbers of keys and clients grow with its length."""
    for name, clients, keys in [("long", 2, 1), ("wide", steps // 2, steps // 4)]:
        lines = ["strategy raft"]
        for step in range(steps):
            key = f"K{step // 2 % keys}"
            lines.append(f"C{step % clients} " + (f"reads {key}" if step % 2 else f"writes {key}={step}"))
        (directory / f"{name}.steps").write_text("\n".join(lines))


def write_scripts(directory: Path, count: int) -> None:
    """Writes a catalogue of scripts that differ in one value."""
    (directory / "scripts").mkdir()
    for value in range(1, count + 1):
        text = f"A writes X={value} reaching n1\ncrash n1\npromote n2\nB reads X at n2\nexpect stale-read\n"
        (directory / "scripts" / f"case-{value}.steps").write_text(text)


def write_timed(directory: Path, count: int) -> None:
    """Writes a scenario with this many listed writes, and a slow link for every third."""
    writes = [{"at": f"{20 * value}ms", "f": "write", "arg": value} for value in range(1, count + 1)]
    link = {"from": "n1", "to": "n3", "extra": "1ms"}
    faults = [{"at": f"{time}ms", "lasting": "3ms", "slow-link": link} for time in range(1, 20 * count, 60)]
    clients = [{"name": "A", "operations": [*writes, {"f": "read"}]}]
    scenario = {"strategy": "single-leader", "clients": clients, "faults": faults}
    (directory / "timed.json").write_text(json.dumps(scenario))


def record(strategy: str, flags: str = "") -> str:
    """Returns the command that records a history of `n` operations by ten clients."""
    return f"anachron run --strategy {strategy} --clients 10 --operations $(({{n}} / 10)) {flags} --history h.jsonl"


PASSING, FAILING = record("raft", "--keys 20"), record("lamport", "--keys 20")
LATENCIES = "$(seq -s, -f %gus 1001 $((1000 + {n})))"
ROWS = f"anachron sweep --strategy lamport --duration 100ms --seeds 2 --latency {LATENCIES}"
SAVED_ROWS = ROWS + " --metric latency --out s.jsonl"
SHARDS = "for i in $(seq {n}); do anachron sweep lecture-7-failover --seeds 1000 --shard $i/{n} --out s$i.jsonl; done"
BASELINE = "anachron catalogue scripts --baseline b.txt"
UPDATE = BASELINE + " --update-baseline"
NODE = "anachron new node --node python"
ARTEFACT = "echo 'anachron sweep --strategy raft --seeds {n}' > figures.txt"
INPUTS = 'cp -r "$ROOT"/crates/cli/tests/data/release-2eaee26b/stored/* .'
LISTS = "each read returns the whole list"
SLIDES = "each slide has all earlier steps"
ALL_PAIRS = "every node sends to every other"

COMMANDS = [
    *(
        Job(f"anachron run --strategy {strategy} --operations {{n}}", "operations", 500)
        for strategy in ["raft", "lamport", "version-vectors", "abd", "multi-paxos", "chain"]
    ),
    *(
        Job(f"anachron run {flags} --operations {{n}}", "operations", 300, growth=LISTS)
        for flags in ["--strategy lease-lock", "--strategy redlock --output jsonl", "--strategy raft --model list"]
    ),
    *(
        Job(f"anachron run --strategy single-leader --operations {{n}} {flag}", "operations", 500)
        for flag in ["--report r.html", "--levels --verify", "--metric all"]
    ),
    *(
        Job(f"anachron run --strategy single-leader --faults {faults} --operations {{n}} {flag}", "operations", 200, growth=growth)
        for faults, growth in [("partition", ""), ("crash", "the trace has the whole log at each restart")]
        for flag in ["--trace t.jsonl", "--self-check"]
    ),
    Job("anachron run --strategy transactions --operations {n}", "operations", 200, growth="each restart replays the whole log"),
    Job("anachron run --strategy transactions --faults partition --operations {n}", "operations", 200),
    Job("anachron run --strategy raft --nodes {n}", "nodes", 5),
    Job("anachron run --strategy multi-leader --nodes {n}", "nodes", 5, growth=ALL_PAIRS),
    Job("anachron run --strategy raft --clients {n}", "clients", 20),
    Job("anachron run --strategy raft --keys {n}", "keys", 1000),
    Job("anachron run timed.json", "listed operations and faults", 1000, write_input=write_timed),
    Job("anachron run wide.steps", "steps, keys and clients", 100, write_input=write_script),
    Job("anachron run long.steps --report r.html", "steps", 100, write_input=write_script),
    Job("anachron run long.steps --slides slides", "steps", 20, write_input=write_script, growth=SLIDES),
    Job("anachron sweep --strategy single-leader,raft --seeds {n}", "seeds", 50),
    Job("anachron sweep --strategy single-leader,raft --chaos --seeds {n}", "seeds", 50),
    Job("anachron sweep --strategy lamport --seeds {n} --out s.jsonl --report r.html --plot p.svg", "seeds", 50),
    Job("anachron sweep --strategy raft --seeds 5 --metric all --duration {n}s", "seconds", 5),
    Job("anachron sweep --strategy multi-leader --seeds 2 --nodes {n}", "nodes", 5, growth=ALL_PAIRS),
    Job(ROWS, "rows", 100),
    Job(f"anachron sweep fresh-leader-read-index --seeds 2 --vary cluster.network.latency={LATENCIES}", "rows", 100),
    Job("anachron sweep --strategy raft --seeds {n} --resume s.jsonl", "finished seeds", 50,
        "anachron sweep --strategy raft --seeds {n} --out s.jsonl"),
    Job("anachron merge s*.jsonl --out all.jsonl", "files", 20, SHARDS),
    *(
        Job(f"anachron merge s.jsonl {flag}", "rows", 100, SAVED_ROWS)
        for flag in ["--out s.csv", "--plot p.svg", "--report r.html"]
    ),
    Job("anachron compare --strategy raft,abd,lamport --seeds {n} --plot p.svg", "seeds", 10),
    Job("anachron campaign --seeds {n}", "seeds", 2),
    Job("anachron matrix abd --seeds {n}", "seeds", 40),
    Job("anachron mutants abd --seeds {n}", "seeds", 20),
    Job("anachron catalogue scripts", "scripts", 100, write_input=write_scripts),
    Job(BASELINE, "scripts", 100, UPDATE, write_scripts),
    Job(BASELINE, "edited scripts", 100, UPDATE + "; sed -i 's/^crash n1/&\\nwait 1ms/' scripts/*", write_scripts),
    Job(BASELINE, "moved scripts", 100, UPDATE + "; mkdir scripts/new; mv scripts/*.steps scripts/new", write_scripts),
    Job("anachron site public --course none --scenarios scripts", "scripts", 20, write_input=write_scripts),
    Job("anachron shrink --strategy lamport --operations {n}", "operations", 300),
    Job("anachron explore new-old-inversion-strict-quorum", "", 0),
    Job("anachron check h.jsonl", "operations that pass", 20_000, PASSING),
    *(
        Job(f"anachron check {arguments}", "operations that fail", 20_000, FAILING)
        for arguments in ["h.jsonl", "h.jsonl --levels", "h.jsonl --report r.html"]
    ),
    # A shorter stream is checked as a file.
    Job("anachron check - < h.jsonl", "operations that fail", 100_000, FAILING),
    Job("anachron check h.jsonl", "transactions", 5000, record("transactions", "--faults none")),
    Job("anachron check h*.jsonl --junit j.xml", "files", 100,
        "anachron run lecture-7-failover --history h.jsonl; for i in $(seq {n}); do cp h.jsonl h$i.jsonl; done"),
    Job("anachron verify c.json h.jsonl", "operations", 20_000, PASSING + "; anachron check h.jsonl --certificate c.json"),
    Job("anachron test --bin python3 --time-limit {n} -- node.py", "seconds", 60, NODE),
    Job("cd inputs\nanachron grade suite.json --bin python3 -- node.py", "", 0, INPUTS),
    Job("cd inputs\nanachron cluster cluster.toml --seeds {n}", "seeds", 1, INPUTS),
    Job("anachron artefact a figures.txt --without-binary", "seeds", 50, ARTEFACT),
    Job("anachron reproduce a", "seeds", 50, ARTEFACT + "; anachron artefact a figures.txt --without-binary"),
    *(Job(f"anachron {command}", "", 0) for command in ["list", "explain stale-read", "new mine", "completions bash", "man"]),
]  # fmt: skip

RUN = "run = an.run(strategy='lamport', operations={n})"
SWEEP = "sweep = an.sweep(strategy='lamport', seeds={n}, metric='latency', every_run=True)"
SKEWS = "[f'{i}us' for i in range({n})]"
SWEPT_ROWS = (
    f"sweep = an.sweep(strategy='lamport', duration='100ms', seeds=2, metric='latency', clock_skew={SKEWS})"
)
SHARDED = (
    "an.sweep(strategy=['lamport', 'raft'], seeds={n}, executor=ThreadPoolExecutor(2), directory='results')"
)
RECORDING = (
    "recorder = an.Recorder()\nfor i in range({n}):\n    with recorder.operation('write', arg=i): pass"
)

CALLS = [
    Job(RUN, "operations", 500),
    *(Job(call, "operations", 500, RUN) for call in ["str(run)", "run.events", "run.report('r.html')"]),
    Job("an.check(frame).levels", "operations", 5000, RUN + "; frame = run.operations"),
    Job(RECORDING + "\nan.check(recorder)", "operations", 5000),
    Job(SWEEP, "seeds", 50),
    Job("sweep.summary, sweep.runs, sweep.notices, str(sweep)", "seeds", 50, SWEEP),
    Job("sweep.summary, sweep.differences, sweep.plot()", "rows", 50, SWEPT_ROWS),
    Job(SHARDED, "seeds", 50),
    Job(SHARDED, "finished seeds", 50, SHARDED),
]
