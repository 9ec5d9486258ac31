//! Help text, `list`, `explain`, `new` and usage errors.

use anachron_experiment::ENGINE;

use crate::harness::{TestDir, anachron, assert_golden};

#[test]
fn no_arguments_prints_overview() {
    assert_golden("no-arguments", &[anachron("").run()]);
}

#[test]
fn help_matches_golden() {
    let mut outputs = vec![anachron("--help").run(), anachron("-h").run()];
    let overview = anachron("--output jsonl").run().json_objects();
    for command in overview[0]["commands"].as_array().expect("a list") {
        let command = command.as_str().expect("a name");
        outputs
            .extend(["-h", "--help"].map(|flag| anachron(&format!("{command} {flag}")).run().assert_code(0)));
    }
    assert_golden("help", &outputs);
}

#[test]
fn short_help_fits_on_a_screen() {
    let overview = anachron("--output jsonl").run().json_objects();
    let commands = overview[0]["commands"].as_array().expect("a list");
    assert!(commands.len() > 20);
    for command in commands.iter().map(|name| name.as_str().expect("a name")).chain(["--ascii"]) {
        let help = anachron(&format!("{command} -h")).env("COLUMNS", "80").run().assert_code(0).stdout;
        assert!(help.lines().count() <= 40, "{help}");
    }
}

#[test]
fn version_flags() {
    let version = concat!("anachron ", env!("CARGO_PKG_VERSION"), "\n");
    assert_eq!(anachron("-V").run().assert_code(0).stdout, version);
    let long = anachron("--version").run().assert_code(0).stdout;
    let commit =
        long.strip_prefix(&format!("{version}engine {ENGINE}\nengine 4\n")).expect("a version and an engine");
    // Only release builds know their commit.
    assert!(commit.is_empty() || commit.starts_with("commit ") && commit.lines().count() == 1, "{long}");
}

#[test]
fn list_output_matches_golden() {
    let cases = ["list", "list --strategies", "list --strategies raft", "list --modes", "list --anomalies"];
    assert_golden("list", &cases.map(|args| anachron(args).run().assert_code(0)));
}

#[test]
fn lists_have_one_line_per_entry() {
    for (args, kinds, field) in
        [("list", &["story", "script"][..], "id"), ("list --strategies", &["strategy"], "name")]
    {
        let text = anachron(&format!("{args} --width 160")).run().assert_code(0).stdout;
        let mut listed: Vec<&str> =
            text.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()).collect();
        let objects = anachron(&format!("{args} --output jsonl")).run().json_objects();
        let entries = objects.iter().filter(|object| kinds.iter().any(|&kind| object["kind"] == kind));
        let mut expected: Vec<&str> = entries.map(|object| object[field].as_str().expect("a name")).collect();
        listed.sort_unstable();
        expected.sort_unstable();
        assert!(expected.len() > 10);
        assert_eq!(listed, expected);
    }
}

#[test]
fn list_accepts_filters_and_positional_shorthands() {
    let course = anachron("list course --output jsonl").run().assert_code(0).json_objects();
    assert!(course.len() > 5 && course.iter().all(|scenario| scenario["course"] == true));
    let leases = anachron("list lease").run().assert_code(0).assert_stdout_has("lease-drift-stale-read");
    assert!(!leases.stdout.contains("lamport-1-5-1"), "{}", leases.stdout);
    for (shorthand, args) in [
        ("list scenarios", "list"),
        ("list strategies", "list --strategies"),
        ("list abd", "list --strategies abd"),
        ("list metrics", "list --metrics"),
    ] {
        assert_eq!(
            anachron(shorthand).run().assert_code(0).stdout,
            anachron(args).run().stdout,
            "{shorthand}"
        );
    }
}

#[test]
fn common_mistakes_get_a_hint() {
    for (args, error, hint) in [
        ("run stale-read", "scenario `stale-read` not found", "`stale-read` is an anomaly"),
        ("run raft", "scenario `raft` not found", "`raft` is a strategy"),
        ("run lamport-1-5-1 abd", "unexpected argument `abd`", "to select a variant, use `--variant abd`"),
        (
            "shrink lamport-1-5-1 node.py",
            "unexpected argument `node.py`",
            "to pass arguments to a node program",
        ),
        (
            "run lost-acked-write-on-failover --inject-bug sl-promote",
            "strategy `single-leader` has no injectable bug named `sl-promote`",
            "did you mean `sl-promote-any`?",
        ),
        ("explain livenes", "unknown topic `livenes`", "did you mean `liveness`?"),
        ("list stratgies", "no scenario matches `stratgies`", "did you mean `strategies`?"),
        (
            "campaign raft --generator full",
            "unknown mode `raft`",
            "`raft` is a strategy; choose from its modes: raft-log,",
        ),
    ] {
        anachron(args)
            .run()
            .assert_code(2)
            .assert_stderr_has(&format!("error: {error}\n"))
            .assert_stderr_has(&format!("\nhint: {hint}"));
    }
}

#[test]
fn list_accepts_the_modes_and_aliases_of_a_strategy() {
    let details = |name: &str| anachron(&format!("list --strategies {name}")).run().assert_code(0).stdout;
    assert_eq!(details("raft-lease"), details("raft"));
    assert_eq!(details("version-vectors"), details("leaderless"));
    anachron("list --strategies rafts-x").run().assert_code(2);
}

#[test]
fn explain_output_matches_golden() {
    let cases = [
        "explain",
        "explain stale-read",
        "explain two-holders",
        "explain lost-acked-write-on-failover",
        "explain lost-acked-write-on-failover --width 50",
    ];
    assert_golden("explain", &cases.map(|args| anachron(args).run().assert_code(0)));
}

#[test]
fn every_anomaly_has_an_explanation() {
    let listed = anachron("list --anomalies --output jsonl").run().assert_code(0).json_objects();
    assert!(listed.len() > 5);
    for anomaly in &listed {
        let name = anomaly["name"].as_str().expect("a name");
        let explanation = anachron("explain").arg(name).run().assert_code(0).stdout;
        assert!(explanation.lines().count() > 5, "{name}: {explanation}");
    }
}

/// The vocabulary of the default output, apart from its labels and the headings of its tables.
const OUTPUT_TERMS: &str = "script, step, stays open, in flight, mode, campaign, chaos, guarantee, fault model, workload, \
    final read, run, seed, variant, strategy, option, scenario, sweep, configuration, baseline, confidence interval, \
    violation, counterexample, run failure, liveness, convergence, invariant, timeline, trace, operator, excused, \
    inconclusive, idle, injected bug, step limit, sibling read, garbage read, unsynced data, fault generator, swarm, \
    nearby, edited script, algorithm, inferred, membership change, node program, artefact, shard, engine, fingerprint, crash, restart, partition, link, message loss, minority, retry";

#[test]
fn explain_knows_the_terms_of_the_default_output() {
    let mut terms: std::collections::BTreeSet<String> = OUTPUT_TERMS.split(", ").map(str::to_owned).collect();
    let listed = terms.len();
    for command in [
        "run lost-acked-write-on-failover",
        "run --strategy abd",
        "sweep --strategy abd --seed-count 2",
        "sweep --strategy abd,lamport --seed-count 2 --metric stale-reads,messages,latency.read.ok",
        "sweep --strategy abd --chaos --seed-count 1",
        "campaign abd --seed-count 2",
        "compare --strategy abd --seed-count 1",
        "matrix abd --seeds 1",
    ] {
        for line in anachron(&format!("{command} --width 300")).run().stdout.lines() {
            if line.starts_with("variant  ") || line.starts_with("mode  ") {
                // A heading without a word, such as `?` or `r<`, is explained in the table's legend.
                let is_word = |heading: &&str| heading.chars().filter(char::is_ascii_alphabetic).count() > 1;
                let headings = line.split("  ").filter_map(|heading| heading.trim().split(" (").next());
                terms.extend(headings.filter(is_word).flat_map(|it| it.split(" in ")).map(str::to_owned));
            }
            let label =
                line.trim_start().split_once(':').map(|(label, _)| label.split(" (").next().unwrap_or(label));
            let is_label =
                |label: &&str| label.starts_with(char::is_uppercase) && label.split(' ').count() <= 2;
            terms.extend(label.filter(is_label).map(str::to_lowercase));
        }
    }
    assert!(terms.len() > listed + 25, "{terms:?}");

    // These have their everyday meanings.
    let plain = [
        "example",
        "first",
        "size",
        "result",
        "success",
        "successful operations",
        "read",
        "write",
        "vary them",
        "note",
        "share",
    ];
    terms.retain(|term| !plain.contains(&&**term) && anachron("explain").arg(term).run().code != 0);
    assert!(terms.is_empty(), "add these terms to docs/course/glossary.md: {terms:?}");
}

#[test]
fn usage_errors_match_golden() {
    let cases = [
        "explain stale-raed",
        "explain zebra",
        "explain lamport-151",
        "run lost-acked-write",
        "run zebra",
        "run nowhere.json",
        "run lost-acked-write-on-failover --variant rfat",
        "run lost-acked-write-on-failover --seed -1",
        "run lost-acked-write-on-failover --seed",
        "run lost-acked-write-on-failover --expect violation",
        "run lost-acked-write-on-failover --expect not-linearizable:zebra",
        "run lost-acked-write-on-failover --expect linearizable:stale-read",
        "run lost-acked-write-on-failover --expect-run 42",
        "run lost-acked-write-on-failover --width 39",
        "run lost-acked-write-on-failover --budget soon",
        "run lost-acked-write-on-failover --threads 0",
        "run",
        "test",
        "check",
        "check x.jsonl --model regsiter",
        "check x.jsonl --initial hello",
        "check x.jsonl --input-format csv",
        "sweep lost-acked-write-on-failover --seeds 1..x",
        "sweep lost-acked-write-on-failover --variant zebra",
        "list --strategies --anomalies",
        "completions tcsh",
        "frobnicate",
        "run lost-acked-write-on-failover --frobnicate",
        "--output xml",
    ];
    assert_golden("usage-errors", &cases.map(|args| anachron(args).run().assert_code(2)));
}

#[test]
fn new_creates_runnable_scenario_and_never_overwrites() {
    let dir = TestDir::new();
    let cases = [
        ("new my-scenario --schema", 0),
        ("new my-scenario", 2),
        ("new another.json --output jsonl", 0),
        ("new My-Scenario", 2),
        ("new missing/scenario", 2),
        ("new far-apart --regions", 0),
        ("catalogue my-scenario.json another.json far-apart.json", 0),
    ];
    assert_golden("new", &cases.map(|(args, code)| dir.anachron(args).run().assert_code(code)));
    dir.anachron("run my-scenario.json")
        .run()
        .assert_code(1)
        .assert_stdout_has("NOT LINEARIZABLE: stale read");
    let schema: serde_json::Value =
        serde_json::from_str(&dir.read("anachron-scenario.schema.json")).expect("JSON");
    assert_eq!(schema["title"], "Anachron scenario");
    assert!(dir.read("my-scenario.json").contains("anachron-scenario.schema.json"));
}

mod slow {
    use super::*;

    /// `UPDATE_EXPECT=1 cargo test -p anachron-cli catalogue_page` regenerates the page.
    #[test]
    fn catalogue_page_is_up_to_date() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/catalogue.md");
        let markdown = anachron("explain --markdown").run().assert_code(0).stdout;
        expect_test::expect_file![path].assert_eq(&markdown);
    }
}
