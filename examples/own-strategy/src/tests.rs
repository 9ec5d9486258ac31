//! Tests the validation of options, and that the guide matches this example.

use std::panic::catch_unwind;

use anachron::strategy::{Scenario, StrategyEntry, campaign};
use anachron::{Experiment, ExperimentError};

use super::*;

const TWO_HOSTS: &str = include_str!("../two-hosts.json");

static STRATEGIES: [StrategyEntry; 1] = [ENTRY];

#[test]
fn invalid_options_are_rejected() {
    let error = |from: &str, to: &str| -> ExperimentError {
        let scenario = Scenario::parse(&TWO_HOSTS.replace(from, to)).unwrap();
        Experiment::with_strategies(&STRATEGIES, &scenario, &scenario.variants[0]).err().expect("an error")
    };
    let unknown_choice = error(r#""reads": "any""#, r#""reads": "none""#);
    assert_eq!(unknown_choice.fields(), ["strategy", "options", "reads"]);
    assert!(unknown_choice.message().contains(r#""backup""#));
    assert!(error(r#""nodes": 2"#, r#""nodes": 3"#).message().contains("two nodes"));
    assert!(error("primary-backup", "raft").message().contains("unknown strategy"));
}

/// Returns the failure message of the guide's `tolerates_faults` test when the primary responds to a write
/// without waiting for the backup.
fn failure_message() -> String {
    let config = Config { reply_at_primary: true, ..Config::default() };
    let test = move || catch_unwind(|| campaign::<PrimaryBackup>(config).nodes(2).seeds(0..200).assert());
    let thread = std::thread::Builder::new().name("tolerates_faults".to_owned()).spawn(test).unwrap();
    let message = thread.join().unwrap().unwrap_err().downcast::<String>().unwrap();
    let relative = |line: &str| match line.split_once(": ") {
        Some((label @ ("HTML report" | "Scenario"), path)) => {
            format!("{label}: target/anachron/{}\n", path.rsplit(['/', '\\']).next().unwrap())
        }
        _ => format!("{line}\n"),
    };
    message.lines().map(relative).collect()
}

/// Each code block in the guide is an excerpt of the file that is linked before it, or of the output of a failing test.
#[test]
fn the_guide_matches_the_example() {
    let read =
        |path: &str| std::fs::read_to_string(format!("{}/../../{path}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let unindent = |text: &str| text.lines().map(str::trim_start).collect::<Vec<_>>().join("\n");
    let guide = read("docs/custom-strategies.md");
    let pieces: Vec<&str> = guide.split("```").collect();
    let (blocks, _) = pieces.as_chunks::<2>();
    assert!(blocks.len() >= 8, "the guide has only {} blocks", blocks.len());
    for [prose, block] in blocks {
        let (language, block) = block.split_once('\n').unwrap();
        if language == "text" {
            let message = failure_message();
            assert!(
                block.split("…\n").all(|part| message.contains(part)),
                "the failure message is now:\n{message}"
            );
        } else {
            let (_, link) = prose.rsplit_once("](../").expect("a link precedes the block");
            let (path, _) = link.split_once(')').unwrap();
            assert!(unindent(&read(path)).contains(&unindent(block)), "this is not in {path}:\n{block}");
        }
    }
}
