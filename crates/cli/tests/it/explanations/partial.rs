//! Checks explanations against the trace for a protocol whose optional methods are absent or partial.

use std::sync::atomic::AtomicBool;

use anachron::runs::Runner;
use serde_json::Value as Json;

use super::Explained;
use super::trace::{Trace, number, text};
use crate::harness::cases;
use crate::plain_register;

/// The phrases with which a cause says that something did not happen. Only summaries that name every request could prove them.
const DENIALS: [&str; 5] =
    ["consulted no node", "never received", "had not yet received", "had not applied", "was not sent"];

/// Returns the records and the trace file of a seed of `--chaos`, unless it passes.
fn failing_run(strategy: &str, bug: &str, shows_values: bool, seed: u64) -> Option<(Vec<Json>, String)> {
    let source = plain_register::source(strategy, bug, shows_values);
    let drawn = source.with_chaos(source.variant(None).unwrap(), seed).unwrap();
    let (variant, interrupt) = (drawn.variant(None).unwrap(), AtomicBool::new(false));
    let run = |is_traced| {
        Runner::new(&drawn, variant)
            .unwrap()
            .full_trace(is_traced)
            .trace_labels(is_traced)
            .run(&interrupt)
            .unwrap()
    };
    let summary: Json = serde_json::from_str(&run(false).json_summary()).unwrap();
    summary["cause"].as_str()?;

    let report = run(true);
    let mut file = Vec::new();
    report.write_trace(&mut file).unwrap();
    let records = report.json_details().map(|line| serde_json::from_str(&line).unwrap());
    Some((records.collect(), String::from_utf8(file).unwrap()))
}

/// Returns whether a node's answer to the last query of a read reached the coordinator before that responded.
fn has_answered(trace: &Trace, node: &str, at: u64) -> bool {
    let is_query =
        |sent: &&Json| sent["type"] == "Query" && sent["to"] == node && number(&sent["at_ns"]) <= at;
    let Some(query) = trace.all("sent").rfind(is_query) else { return false };
    let round = text(&query["label"]).split(['(', ',']).nth(1).unwrap();
    trace.all("delivered").filter(|event| number(&event["at_ns"]) <= at).any(|event| {
        let sent = trace.message(event);
        sent["from"] == node && text(&sent["label"]).starts_with(&format!("Answer({round},"))
    })
}

mod slow {
    use super::*;

    #[test]
    fn explanations_agree_with_the_trace_if_optional_methods_say_little() {
        let mut statements = 0;
        let protocols = [("silent", false), ("silent", true), ("terse", true), ("terse", false)];
        let bugs = ["ignores-last-answer", "confirms-early", "loses-timer"];
        for (index, (strategy, shows_values)) in protocols.into_iter().enumerate() {
            // In the sample, each bug meets both strategies, once with values and once without.
            for bug in bugs.into_iter().skip(cases(index % 2, 0)).step_by(cases(2, 1)) {
                let mut failing =
                    (0..400).filter_map(|seed| Some((seed, failing_run(strategy, bug, shows_values, seed)?)));
                let (seed, (records, file)) = failing.next().unwrap_or_else(|| panic!("{bug} is not found"));
                let name = format!("{strategy} with {bug} and values={shows_values}, seed {seed}");

                let failure = records.iter().find(|record| record["kind"] == "failure").expect(&name).clone();
                let trace = Trace::new(&file, number(&failure["state_at_ns"]));
                let explained = Explained { failure, trace };
                statements += explained.check().unwrap_or_else(|error| panic!("{name}: {error}"));

                let causes = records.iter().filter_map(|record| record["story"].as_array());
                for line in causes.flatten() {
                    let sentence = text(&line["text"]);
                    assert!(DENIALS.iter().all(|denial| !sentence.contains(denial)), "{name}: {sentence}");
                    if let Some((start, _)) = sentence.split_once(" did not answer in time") {
                        let node = start.rsplit(' ').next().unwrap();
                        assert!(
                            !has_answered(&explained.trace, node, number(&line["at_ns"])),
                            "{name}: {sentence}"
                        );
                    }
                    statements += 1;
                }
            }
        }
        assert!(statements >= cases(150, 300), "{statements} statements");
    }
}
