//! Runs a scenario as `anachron run` does, so that a report shows the command's result and notices for every run.
//!
//! ```text
//! {"do":"report","story":"{…}","variant":"raft","seed":"7"}    ─▶ {"view":{…}}
//! {"do":"example","story":"{…}","variant":"raft","seed":"7"}   ─▶ {"script":"# …\nA writes X=1\n…"}
//! ```

use std::sync::atomic::AtomicBool;

use anachron_analysis::views::MAX_STEPS;
use anachron_loader::{Error, Source};
use anachron_run::{Runner, ShrinkOptions};
use anachron_scenario::Variant;
use serde_json::{Value as Json, json};

use crate::requests::{RunParams, check_size, check_step_limit, describe_errors, limits};
use crate::shrink::MAX_RUNS;

/// Loads a scenario or a script. Fails if it is invalid or too large for the browser.
pub(crate) fn load(text: &str) -> Result<Source, String> {
    // Applying no change resolves the names of modes and aliases.
    let source = Source::parse(text).and_then(|source| source.with_changes(&[], &[])).map_err(describe)?;
    check_size(&source.scenario)?;
    Ok(source)
}

fn describe(error: Error) -> String {
    match error {
        Error::Invalid { errors, .. } => describe_errors(&errors),
        other => other.to_string(),
    }
}

fn runner<'a>(source: &'a Source, variant: &'a Variant, seed: u64) -> Result<Runner<'a>, String> {
    let mut runner = Runner::new(source, variant).map_err(describe)?.seed(seed).limits(limits());
    runner.experiment_mut().world.step_limit = MAX_STEPS;
    Ok(runner)
}

/// Runs a variant, and returns the data of its tab.
pub(crate) fn view(source: &Source, variant: &Variant, seed: u64) -> Result<Json, String> {
    let never_interrupted = AtomicBool::new(false);
    let report = runner(source, variant, seed)?.run(&never_interrupted).map_err(|error| error.to_string())?;
    check_step_limit(report.stopped_after_steps().is_some())?;
    Ok(report.view_data())
}

/// Returns the view of a run whose scenario or seed may differ from the one that its author described.
pub(crate) fn rerun(params: &RunParams) -> Result<Json, String> {
    let mut source = load(&params.scenario)?;
    source.scenario.result.clear();
    for variant in &mut source.scenario.variants {
        variant.result = None;
    }

    let variant = source.variant(params.variant.as_deref()).map_err(describe)?;
    Ok(json!({ "view": view(&source, variant, params.seed_of(variant)?)? }))
}

/// Shrinks a failing run, and writes it as a script with the same finding and cause.
pub(crate) fn example(params: &RunParams) -> Result<Json, String> {
    let source = load(&params.scenario)?;
    let variant = source.variant(params.variant.as_deref()).map_err(describe)?;
    let runner = runner(&source, variant, params.seed_of(variant)?)?;

    let never_interrupted = AtomicBool::new(false);
    let mut options = ShrinkOptions::default();
    options.max_runs = Some(MAX_RUNS);
    let reduction =
        runner.shrink_with(options, &never_interrupted, &|_| {}).map_err(|error| error.to_string())?;
    let script = runner.write_script(&reduction, &never_interrupted).map_err(|error| error.to_string())?;
    Ok(json!({ "script": script.lines.join("\n") + "\n" }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn params(scenario: &str, variant: Option<&str>) -> RunParams {
        serde_json::from_value(json!({ "story": scenario, "variant": variant })).expect("valid parameters")
    }

    fn status(scenario: &str) -> String {
        let response = rerun(&params(scenario, None)).expect("the scenario runs");
        response["view"]["status"].as_str().expect("a verdict").to_lowercase()
    }

    #[test]
    fn view_has_a_liveness_failure() {
        let text = include_str!("../../../scenarios/bridge-node-deadlock.json");
        let mut scenario: Json = serde_json::from_str(text).expect("strict JSON");
        scenario["duration"] = "301ms".into();
        let status = status(&scenario.to_string());
        assert!(status.contains("liveness failure"), "{status}");
    }

    #[test]
    fn example_is_a_script_with_the_same_anomaly() {
        let scenario = include_str!("../../../scenarios/lost-acked-write-on-failover.json");
        let found = example(&params(scenario, Some("asynchronous"))).expect("this run fails");
        assert_eq!(status(found["script"].as_str().expect("a text")), "✗ not linearizable: stale read");
        assert!(example(&params(scenario, Some("raft"))).is_err());
    }
}
