//! Sample values for the options of the commands that a journey uses.

/// The commands of a journey.
pub(super) const COMMANDS: [&str; 5] = ["sweep", "campaign", "run", "shrink", "merge"];

/// The options that a journey passes by itself, to connect its commands or to select a program.
const CONNECTING: [&str; 14] = [
    "strategy",
    "bin",
    "arg",
    "seeds",
    "seed",
    "out",
    "resume",
    "junit",
    "engine",
    "expect-run",
    "max-runs",
    "output",
    "help",
    "trial",
];

/// The samples of each other option. `BUG` and `VARIANT` stand for one of the source's own. A sample may have further options that
/// it needs.
pub(super) const SAMPLES: &[(&str, &[&str])] = &[
    ("chaos", &["--chaos", "--chaos=3"]),
    ("nodes", &["--nodes 3", "--nodes 4", "--nodes 5", "--nodes 3,5"]),
    ("clients", &["--clients 1", "--clients 4", "--clients 2,3"]),
    ("operations", &["--operations 3", "--operations 12", "--operations 4,9"]),
    ("keys", &["--keys 2", "--keys 1,3"]),
    ("model", &["--model register", "--model cas-register", "--model key-value"]),
    ("duration", &["--duration 800ms", "--duration 1s,2s"]),
    (
        "latency",
        &[
            "--latency 5ms",
            "--latency 40ms",
            "--latency 1ms,100ms",
            r#"--latency {"empirical":{"file":"delays.txt"}}"#,
        ],
    ),
    ("jitter", &["--jitter 3ms", "--jitter 1ms,10ms"]),
    ("loss", &["--loss 5%", "--loss 0.3", "--loss 0,5%"]),
    ("clock-skew", &["--clock-skew 50ms", "--clock-skew 5ms,500ms"]),
    ("clock-drift", &["--clock-drift 200ppm", "--clock-drift 30%", "--clock-drift 1%,5%"]),
    (
        "faults",
        &[
            "--faults none",
            "--faults all",
            "--faults pause,leader-crash",
            "--faults partition",
            "--faults crash-all",
            "--faults partition/crash,drops",
            "--faults pause:200ms,lossy:10%:mean_lasting=100ms",
            "--faults partition:50ms/partition:300ms",
        ],
    ),
    ("benchmark", &["--benchmark"]),
    ("variant", &["--variant VARIANT"]),
    ("inject-bug", &["--inject-bug BUG"]),
    (
        "set",
        &[
            "--set cluster.network.duplicate=0.1",
            "--set cluster.network.reorder=0.2",
            "--set clients.*.timeout=60ms",
            "--set recovery.heal=false",
            "--set engine=4",
            r#"--set faults=[{"at":"20ms","until":"90ms","isolate":"leader"}]"#,
            r#"--set cluster.network.latency={"empirical":{"file":"delays.txt"}}"#,
            "--set allow_idle.read=intended",
        ],
    ),
    (
        "vary",
        &[
            "--vary loss=0,10%",
            "--vary nodes=3,5",
            "--vary cluster.network.latency=1ms,8ms",
            "--vary clock-skew=1ms,80ms",
        ],
    ),
    ("extra-nodes", &["--extra-nodes VARIANT=1"]),
    ("all", &["--all"]),
    ("generator", &["--generator swarm", "--generator classic", "--generator full"]),
    ("lockstep", &["--lockstep"]),
    ("clean-env", &["--clean-env"]),
    ("env", &["--env LEVEL=1"]),
    ("seeds", &["--seeds 2", "--seed-count 2"]),
    ("time", &["--time 10min"]),
    ("keep-going", &["--keep-going"]),
    ("fail-fast", &["--fail-fast"]),
    ("until-violation", &["--until-violation"]),
    ("replace", &["--replace"]),
    ("shard", &["--shard 1/1"]),
    ("every-run", &["--every-run"]),
    (
        "expect",
        &["--expect linearizable", "--expect not-linearizable", "--expect not-linearizable:stale-read"],
    ),
    ("strict", &["--strict"]),
    ("cases", &["--cases cases"]),
    ("any-cause", &["--any-cause"]),
    ("scenario", &["--scenario timed.json"]),
    ("metric", &["--metric violations", "--metric available,messages", "--metric lost-writes"]),
    ("define", &["--define slow=took>5ms"]),
    ("against", &["--against VARIANT"]),
    ("plot", &["--plot p.svg"]),
    ("x-axis", &["--x-axis variant --plot p.svg"]),
    ("curves", &["--curves variant --plot p.svg"]),
    ("panels", &["--panels variant --plot p.svg"]),
    ("heatmap", &["--heatmap --plot p.svg"]),
    ("label", &["--label violations=Failures --plot p.svg"]),
    ("axis", &["--axis violations=0..50 --plot p.svg"]),
    ("versus", &["--versus messages --metric messages,completed --plot p.svg"]),
    ("distribution", &["--distribution --metric latency --plot p.svg"]),
    ("plot-size", &["--plot-size 3.3x2in --plot p.svg"]),
    ("title", &["--title Results --plot p.svg"]),
    ("report", &["--report r.html"]),
    ("small", &["--small --report r.html"]),
    ("slides", &["--slides slides"]),
    ("history", &["--history h.jsonl"]),
    ("trace", &["--trace t.jsonl"]),
    ("verbose", &["--verbose"]),
    ("between", &["--between 0ms..50ms"]),
    ("full", &["--full"]),
    ("steps", &["--steps"]),
    ("levels", &["--levels"]),
    ("verify", &["--verify"]),
    ("self-check", &["--self-check"]),
    ("budget", &["--budget 2min"]),
    ("memory", &["--memory 256MiB"]),
    ("threads", &["--threads 2"]),
    ("color", &["--color never"]),
    ("ascii", &["--ascii"]),
    ("width", &["--width 60", "--width 200"]),
];

/// Returns the long options of a command that a user can see, as the parser defines them.
pub(super) fn options_of(command: &str) -> Vec<String> {
    let mut definitions = anachron_cli::definitions();
    definitions.build();
    let arguments = definitions.find_subcommand(command).unwrap().get_arguments();
    let visible = arguments.filter(|argument| !argument.is_hide_set());
    visible.filter_map(|argument| argument.get_long().map(str::to_owned)).collect()
}

#[test]
fn every_option_has_sample_values() {
    let defined: Vec<String> = COMMANDS.into_iter().flat_map(options_of).collect();
    for name in defined.iter().filter(|name| !CONNECTING.contains(&name.as_str())) {
        let samples = SAMPLES.iter().find(|(other, _)| other == name).map(|&(_, samples)| samples);
        let samples = samples.unwrap_or_else(|| panic!("add sample values for `--{name}` to this file"));
        assert!(samples.iter().all(|sample| sample.starts_with(&format!("--{name}"))), "{name}");
    }
    for (name, _) in SAMPLES {
        assert!(defined.iter().any(|other| other == name), "no command has `--{name}`");
    }
}
