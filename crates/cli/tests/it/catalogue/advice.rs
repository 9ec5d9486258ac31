//! The advice that `anachron run` prints gives the promised result when it is followed.

use anachron::scenarios::{CATALOGUE, INJECTED_BUGS};

use crate::harness::{TestDir, TestOutput, anachron, cases};

const FAILOVER: &str = "run lost-acked-write-on-failover";

/// Returns the suggested variants, and the line that suggests them.
fn suggestions(output: &TestOutput) -> (Vec<&str>, &str) {
    let line = output.find_line("Try ");
    (line.split('`').filter_map(|part| part.strip_prefix("--variant ")).collect(), line)
}

/// Runs a variant, and follows its replay command and its suggestions. Returns the number of suggestions.
fn follow(id: &str, variant: &str, options: &str) -> usize {
    let run = |variant: &str| {
        anachron(&format!("run {id} --variant {variant} {options} --width 200 --expect linearizable")).run()
    };
    let output = run(variant);
    let replay = output.find_line("Replay: anachron ").trim_start_matches("Replay: anachron ");
    let replayed = anachron(&format!("{replay} --output jsonl")).run().assert_code(output.code);
    let fingerprint = replay.rsplit(' ').next().expect("a fingerprint");
    replayed.assert_stdout_has(&format!(r#""fingerprint":"{fingerprint}""#));

    let (variants, line) = suggestions(&output);
    let is_violation = output.stdout.contains("NOT LINEARIZABLE");
    assert!(is_violation || !line.contains(" fix"), "{id}/{variant} {options}: {line}");
    for suggested in &variants {
        if line.contains("to see the anomaly") {
            run(suggested).assert_stdout_has("NOT LINEARIZABLE");
        } else {
            assert!(!run(suggested).assert_code(0).stdout.contains("NOT LINEARIZABLE"), "{id}/{suggested}");
        }
    }
    variants.len()
}

#[test]
fn variant_that_fails_with_this_seed_is_not_suggested() {
    let dir = TestDir::new();
    let weak = r#"{"name": "lamport", "options": {"r": 1, "w": 1}}"#;
    dir.write(
        "s.json",
        format!(
            r#"{{"clients": [{{"name": "c", "count": 3, "node": "round-robin", "workload": {{"operations": 30}}}}],
                "cluster": {{"network": {{"latency": "20ms"}}}},
                "variants": [{{"strategy": {weak}}}, {{"strategy": "abd"}}, {{"name": "weak", "strategy": {weak}}}]}}"#
        ),
    );
    let output = dir.anachron("run s.json --seed 4").run().assert_code(1);
    assert_eq!(suggestions(&output).0, ["abd"]);
    dir.anachron("run s.json --seed 4 -v")
        .run()
        .assert_stdout_has("✓ --variant abd")
        .assert_stdout_has("✗ --variant weak");
}

#[test]
fn advice_after_a_replay_says_to_omit_the_fingerprint() {
    let output = anachron(FAILOVER).run();
    let replay = output.find_line("Replay: anachron ").trim_start_matches("Replay: anachron ");
    anachron(&format!("{replay} --width 200")).run().assert_stdout_has("instead, without `--expect-run`,");
}

#[test]
fn a_variant_whose_own_seed_passes_is_given_one_that_fails() {
    let dir = TestDir::new();
    let catalogue = |seed: &str| {
        let scenario = r#"{"clients": [{"name": "c", "count": 2, "node": "round-robin", "workload": {"operations": 3}}],
            "cluster": {"network": {"latency": "20ms"}},
            "variants": [{"strategy": {"name": "lamport", "options": {"r": 1, "w": 1}}, SEED,
                "expect": {"verdict": "not-linearizable", "seeds": {"from": 0, "to": 50, "occurs": "within"}}}]}"#;
        dir.write("s.json", scenario.replace("SEED", seed));
        dir.anachron("catalogue s.json --junit s.xml").run()
    };
    catalogue(r#""seed": 3"#).assert_code(1);
    let advice = dir.read("s.xml").replace("&quot;", "\"");
    catalogue(advice.split('`').nth(1).expect("a seed is suggested")).assert_code(0);
}

#[test]
fn overrides_apply_to_the_advice() {
    // The partition starts too late for the anomaly.
    let output = anachron(&format!("{FAILOVER} --set faults.0.at=30ms")).run().assert_code(0);
    assert!(suggestions(&output).0.is_empty(), "{}", output.stdout);
    // The claimed fix cannot run with this bug.
    let output = anachron(&format!("{FAILOVER} --inject-bug sl-old-primary-not-fenced")).run().assert_code(1);
    assert!(!suggestions(&output).0.contains(&"raft"), "{}", output.stdout);
}

#[test]
fn overrides_are_validated_after_the_last_one() {
    let (crash, restart) = ("faults.1.at=120ms", "faults.1.crash.restart=150ms");
    let run =
        |first, second| anachron(&format!("{FAILOVER} --set {first} --set {second} --output jsonl")).run();
    let fingerprint =
        |output: TestOutput| output.json_objects().last().expect("a run")["fingerprint"].clone();
    let expected = fingerprint(run(restart, crash));
    assert!(expected.is_string());
    assert_eq!(fingerprint(run(crash, restart)), expected);
    run(crash, "duration=300ms").assert_code(2).assert_stderr_has("cannot set `faults.1.at=120ms`");
    anachron(&format!("{FAILOVER} --set {crash} --set duration=soon --set {restart}"))
        .run()
        .assert_stderr_has("cannot set `duration=soon`");
    anachron(&format!(
        "sweep lost-acked-write-on-failover --seed-count 1 --set {crash} --vary {restart},160ms"
    ))
    .run()
    .assert_stdout_has("asynchronous      160ms");
}

#[test]
fn wrong_path_is_answered_with_paths_that_work() {
    for (wrong, right) in [
        ("operator.0.at", "variants.asynchronous.operator.0.at"),
        ("cluster.clocks.offset", "cluster.clocks.n1.offset"),
        ("restart", "faults.1.crash.restart"),
    ] {
        let hint = format!("did you mean `{right}`?");
        anachron(&format!("{FAILOVER} --set {wrong}=70ms")).run().assert_code(2).assert_stderr_has(&hint);
        assert!(anachron(&format!("{FAILOVER} --set {right}=70ms")).run().code < 2);
    }
    anachron(&format!("{FAILOVER} --set crash=70ms"))
        .run()
        .assert_code(2)
        .assert_stderr_has("faults.1.at=35ms");

    // Setting every listed path to its listed value changes nothing.
    let verbose = anachron(&format!("{FAILOVER} -v --width 200")).run();
    let listed = verbose.stdout.lines().skip_while(|line| !line.starts_with("Times and options")).skip(1);
    let options: Vec<String> =
        listed.take_while(|line| !line.is_empty()).map(|line| format!("--set {line}")).collect();
    assert!(options.len() > 20, "{}", verbose.stdout);
    let (_, identity) = verbose.find_line("Replay: ").split_once("--seed").expect("a seed");
    anachron(&format!("{FAILOVER} {} --seed {identity}", options.join(" "))).run().assert_code(1);
}

#[test]
fn topic_suggests_its_scenario() {
    for (topic, id) in [
        ("lamport", "lamport-1-5-1"),
        ("Version Vectors", "version-vector-3-1-siblings"),
        ("total-order-broadcast", "tob-"),
    ] {
        anachron("run").arg(topic).run().assert_code(2).assert_stderr_has(id);
    }
    anachron("--help").run().assert_stdout_has("anachron list course");
}

mod slow {
    use super::*;

    #[test]
    fn every_suggestion_and_replay_command_of_the_catalogue_works() {
        let mut unadvised = Vec::new();
        let interval = cases(12, 1);
        for built_in in CATALOGUE.iter().step_by(interval) {
            let scenario = built_in.scenario().expect("a valid scenario");
            let counts: Vec<usize> =
                scenario.variants.iter().map(|variant| follow(built_in.id, &variant.name, "")).collect();
            let has_fix = scenario.variants[0].expect.is_anomaly()
                && scenario.variants.iter().any(|variant| !variant.expect.is_anomaly());
            unadvised.extend((has_fix && counts[0] == 0).then_some(built_in.id));
            // With another seed, the expectations say little about what a variant does.
            follow(built_in.id, &scenario.variants[0].name, "--seed 7");
        }
        for built_in in INJECTED_BUGS.iter().step_by(interval) {
            follow(built_in.id, &built_in.scenario().expect("a valid scenario").variants[0].name, "");
        }
        assert!(unadvised.is_empty(), "these scenarios suggest none of their fixes: {unadvised:?}");
    }
}
