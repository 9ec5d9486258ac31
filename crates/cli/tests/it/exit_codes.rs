//! Exit code 0 means that the result was shown. Each test has a subject that must not pass, and a twin that must.

use serde_json::Value as Json;

use crate::harness::{TestDir, TestOutput, anachron};

/// A search of a cluster whose leader is often cut off, with the default of a file: manual failover.
const MANUAL_FAILOVER: &str = r#"{
  "engine": 4, "strategy": "single-leader", "duration": "2s",
  "clients": [{"name": "c", "count": 3, "node": "round-robin", "workload": {"operations": 25, "think_time": "50ms"}}],
  "fault_plan": {"kinds": {"partition": {"every": "500ms", "lasting": "400ms"}}}
}"#;

fn records(output: &TestOutput, kind: &str) -> Vec<Json> {
    output.json_objects().into_iter().filter(|object| object["kind"] == kind).collect()
}

fn fingerprints(dir: &TestDir, sweep: &str) -> Vec<Json> {
    let output = dir.anachron(&format!("sweep {sweep} --output jsonl")).run();
    let runs = records(&output, "seed");
    assert!(!runs.is_empty(), "{sweep}: {}", output.stderr);
    runs.iter().map(|run| run["fingerprint"].clone()).collect()
}

/// Runs a search in two shards, each of which passes, and returns their merge.
fn merge_shards(dir: &TestDir, search: &str) -> TestOutput {
    for shard in 1..=2 {
        let command = format!("{search} --shard {shard}/2 --out {shard}.jsonl --replace");
        dir.anachron(&command).run().assert_code(0);
    }
    dir.anachron("merge 1.jsonl 2.jsonl").run()
}

#[test]
fn merge_exits_as_the_undivided_search() {
    let dir = TestDir::new();
    dir.write("manual.json", MANUAL_FAILOVER);
    dir.write("false.steps", "A writes X=1\nB reads X: returns 2");
    for (search, code) in [
        ("sweep --strategy lamport-one --operations 6", 1),
        ("sweep --strategy lamport-one --operations 6 --expect linearizable", 1),
        ("sweep lost-acked-write-on-failover --variant asynchronous --expect not-linearizable", 0),
        ("sweep --strategy abd --operations 6", 0),
        ("sweep false.steps", 1),
        ("sweep manual.json", 5),
        ("campaign lamport-one", 0),
        ("campaign abd --inject-bug abd-writer-skips-query", 1),
    ] {
        let search = format!("{search} --seeds 6");
        dir.anachron(&search).run().assert_code(code);
        merge_shards(&dir, &search).assert_code(code);
    }
}

#[test]
fn number_of_seeds_is_a_count_in_every_search() {
    for search in [
        "sweep lamport-1-5-1 --variant abd",
        "sweep --strategy abd --operations 2",
        "compare --strategy abd --operations 2",
    ] {
        for (option, seeds) in [("--seeds 3", [0, 3]), ("--seed-count 3", [0, 3]), ("--seed 3", [3, 4])] {
            let row =
                records(&anachron(&format!("{search} {option} --output jsonl")).run(), "sweep").remove(0);
            assert_eq!(
                [&row["first_seed"], &row["end_seed"]],
                seeds.map(Json::from).each_ref(),
                "{search} {option}"
            );
        }
    }
    assert_eq!(records(&anachron("campaign abd --seeds 3 --output jsonl").run(), "finding").len(), 3);
    anachron("sweep --strategy abd --seeds 0").run().assert_code(2).assert_stderr_has("`--seed N`");
}

#[test]
fn heading_of_a_timed_sweep_promises_no_seeds() {
    let sweep = "sweep --strategy abd --operations 2 --threads 1";
    anachron(&format!("{sweep} --seeds 100000 --time 1ms")).run().assert_stdout_has("up to 100,000 seeds");
    anachron(&format!("{sweep} --seeds 2")).run().assert_stdout_has("· 2 seeds (0 to 1)");
}

#[test]
fn single_run_refuses_several_strategies() {
    let dir = TestDir::new();
    dir.anachron("sweep --strategy abd,raft --operations 2 --seeds 1 --out all.jsonl").run().assert_code(0);
    for start in ["run", "run --chaos", "run lecture-7-failover", "run all.jsonl", "shrink"] {
        let output = dir.anachron(&format!("{start} --strategy abd,raft")).run().assert_code(2);
        assert_eq!(output.assert_stderr_has("`--variant abd`").stdout, "", "{start}");
    }
    dir.anachron("run --strategy all").run().assert_code(2);
    for selection in ["abd,raft --variant raft", "raft,raft"] {
        dir.anachron(&format!("run --operations 2 --strategy {selection}")).run().assert_code(0);
    }
}

#[test]
fn list_that_mixes_percentages_with_bare_numbers_is_refused() {
    let sweep = |list: &str| anachron(&format!("sweep --strategy abd --operations 2 --seed 0 {list}")).run();
    sweep("--loss 0,1,5%").assert_code(2).assert_stderr_has("`0,1%,5%`");
    sweep("--vary loss=0.07,5%").assert_code(2).assert_stderr_has("bare numbers");
    for list in ["--loss 0,1%,5%", "--loss 0.01,0.05"] {
        sweep(list).assert_code(0);
    }
}

#[test]
fn false_statement_fails_a_run_and_a_sweep_of_its_own_strategy() {
    let dir = TestDir::new();
    dir.write("false.steps", "strategy raft\nA writes X=1\nB reads X: returns 2");
    dir.write("true.steps", "strategy raft\nA writes X=1\nB reads X: returns 1\nexpect stale-read");
    for command in ["run", "sweep --seeds 2"] {
        for options in ["", "--strategy raft", "--expect linearizable"] {
            let output = dir.anachron(&format!("{command} false.steps {options}")).run().assert_code(1);
            assert!(!output.stdout.contains("for a fix"), "{}", output.stdout);
            output.assert_stderr_has("the script states `returns 2`").assert_stdout_has("Replay: ");
            dir.anachron(&format!("{command} true.steps {options}")).run().assert_code(0);
        }
        for change in ["--strategy abd", "--set strategy.options.reads=local"] {
            let output = dir.anachron(&format!("{command} false.steps {change}")).run().assert_code(0);
            assert!(!output.stdout.contains('✗') && !output.stderr.contains("states"), "{}", output.stdout);
        }
    }
}

/// The hint is quoted for the platform's shell.
#[cfg(unix)]
#[test]
fn sweep_without_a_promotion_shows_nothing_until_its_hint_is_typed() {
    let dir = TestDir::new();
    dir.write("manual.json", MANUAL_FAILOVER);
    for sweep in ["sweep manual.json", "sweep manual.json --strategy single-leader,abd"] {
        let output = dir.anachron(&format!("{sweep} --seeds 12")).run().assert_code(5);
        let output = output.assert_stdout_has("no run replaced a lost leader");
        let (_, hint) = output.stderr.split_once("`--set ").expect("the hint has an option");
        let change = hint.split('`').next().unwrap().trim_matches('\'');
        dir.anachron(&format!("{sweep} --seeds 12 --set {change}")).run().assert_code(1);
    }

    for twin in ["--set allow_idle.no-failover=intended", "--faults none", "--strategy raft"] {
        dir.anachron(&format!("sweep manual.json --seeds 4 {twin}")).run().assert_code(0);
    }
}

#[test]
fn strategy_that_a_file_names_keeps_its_options() {
    let dir = TestDir::new();
    dir.write("manual.json", MANUAL_FAILOVER);
    let own = fingerprints(&dir, "manual.json --seeds 2");
    assert_eq!(fingerprints(&dir, "manual.json --seeds 2 --strategy single-leader"), own);
    assert_ne!(fingerprints(&dir, "manual.json --seeds 2 --strategy single-leader-asynchronous"), own);
}

/// Every write to `/dev/full` fails, as on a full disk.
#[cfg(target_os = "linux")]
#[test]
fn failed_write_is_never_a_pass() {
    let dir = TestDir::new();
    for name in ["full.svg", "full.html", "full.xml"] {
        std::os::unix::fs::symlink("/dev/full", dir.path().join(name)).unwrap();
    }
    let sweep = "sweep --strategy abd --operations 2 --seeds 2";
    dir.anachron(&format!("{sweep} --out all.jsonl")).run().assert_code(0);

    let shard = format!("{sweep} --shard 1/2 --out shard.jsonl --replace");
    for command in ["merge all.jsonl", sweep, &shard] {
        for (option, extension) in [("plot", "svg"), ("report", "html"), ("junit", "xml")] {
            let write = |name| dir.anachron(&format!("{command} --{option} {name}.{extension}")).run();
            write("full").assert_code(70).assert_stderr_has("cannot write");
            write("free").assert_code(0);
        }
    }
}

#[test]
fn published_result_that_needs_more_seeds_is_undecided() {
    let dir = TestDir::new();
    let figure = |published: u32| {
        serde_json::json!([{
            "of": "first timeout", "story": "first-timeout", "measure": "election.mean", "published": published,
            "unit": "ms", "precision": 1, "tolerance": 1, "seeds": 20, "source": "a test",
        }])
    };
    let reproduce = |published| {
        dir.write("figures.json", figure(published).to_string());
        dir.anachron("reproduce --figures figures.json --output jsonl").run()
    };
    let measured = records(&reproduce(5_000).assert_code(1), "figure")[0]["ours"].as_f64().unwrap();
    let measured: u32 = format!("{measured:.0}").parse().unwrap();
    reproduce(measured).assert_code(0);
    reproduce(measured + 20).assert_code(3);
}

mod slow {
    use super::*;

    #[test]
    fn flags_give_manual_failover_an_operator() {
        let dir = TestDir::new();
        for flags in [
            "--strategy single-leader-manual-failover",
            "--strategy single-leader --set strategy.options.failover=manual",
            "--strategy single-leader --vary strategy.options.failover=manual",
        ] {
            let sweep = format!("sweep {flags} --seeds 30");
            let output = dir.anachron(&format!("{sweep} --fail-fast")).run().assert_code(1);
            let replay = output.find_line("Replay: ").trim_start_matches("Replay: anachron ");
            dir.anachron(replay).run().assert_code(1);
        }
        let manual = "--strategy single-leader-manual-failover";
        dir.anachron(&format!("sweep {manual} --seeds 4 --set operator=[]")).run().assert_code(5);

        // Only a strategy that needs the command gets it.
        let rows = dir.anachron(&format!("sweep {manual},abd --seeds 1 --output jsonl")).run();
        let commands = |row: &Json| row["coverage"]["commands"].as_array().unwrap().len();
        assert_eq!(records(&rows, "sweep").iter().map(commands).collect::<Vec<_>>(), [1, 0]);

        let drawn = dir
            .anachron(&format!("sweep {manual} --chaos --faults partition --seeds 1 --output jsonl"))
            .run();
        assert_eq!(commands(&records(&drawn, "sweep")[0]), 0);
        let compared = dir.anachron(&format!("compare {manual} --operations 10 --seeds 1 --strict")).run();
        assert!(!compared.assert_code(0).stdout.contains("failover*"));

        dir.write("manual.json", MANUAL_FAILOVER);
        for subject in [manual, "manual.json single-leader-manual-failover"] {
            let output =
                dir.anachron(&format!("compare {subject} --seeds 30 --output jsonl")).run().assert_code(0);
            assert!(records(&output, "sweep")[0]["violations"].as_u64() > Some(0), "{subject}");
        }
    }
}
