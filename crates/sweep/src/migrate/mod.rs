//! Decides whether this build can repeat the runs in the sweep file of an earlier release.

use std::sync::atomic::AtomicBool;

use anachron_loader::{MissingGenerator, Source, chaos_runner};
use anachron_sweep_output::Tally;
use anachron_sweep_output::header::{Case, Header};
use anachron_sweep_output::samples::{Sample, SavedRun};
use serde_json::{Value as Json, json};

/// The build whose `--chaos=3` sent no commands under manual failover.
const BUILD_WITHOUT_STANDBY: &str = "0.1.0+78a96d8f4b49";

/// The name that any release records if it was built without its commit.
const BUILD_WITHOUT_COMMIT: &str = "0.1.0";

/// The built-in scenarios whose first variant lists more violated invariants than it did in the releases, with the released list.
const RELEASED_VIOLATIONS: [(&str, &[&str]); 2] = [
    ("paxos-own-value", &["One value a place", "State Machine Safety"]),
    ("raft-half-is-majority", &["Committed means on enough disks"]),
];

/// Undoes the corrections to a built-in scenario's expectations before it is hashed. They change no run, so its files stay valid.
pub(super) fn restore_expectations(id: &str, scenario: &mut Json, built_in: impl FnOnce() -> Json) {
    const POINTER: &str = "/variants/0/expect/violates";
    if let Some((_, released)) = RELEASED_VIOLATIONS.iter().find(|(listed, _)| *listed == id)
        && let Some(field) = scenario.pointer_mut(POINTER)
        && built_in().pointer(POINTER) == Some(field)
    {
        *field = json!(released);
    }
}

/// Fails if a row was drawn by the rule for manual failover that `--chaos=3` had in one release. `source` is the row's scenario.
///
/// If the file does not name the commit of its build, a recorded run that this build does not repeat shows that rule.
pub(super) fn ensure_current_rule(
    source: &Source,
    header: &Header,
    case: &Case,
    tally: &Tally,
) -> Result<(), MissingGenerator> {
    let build = header.build.as_deref().unwrap_or_default();
    let is_suspect =
        header.chaos.is_some() && (build.starts_with(BUILD_WITHOUT_STANDBY) || build == BUILD_WITHOUT_COMMIT);
    let Ok(variant) = source.variant(Some(&case.variant)) else { return Ok(()) };
    if !is_suspect || !source.has_manual_failover(variant) {
        return Ok(());
    }

    if build == BUILD_WITHOUT_COMMIT {
        let Ok(runner) = chaos_runner(source, variant) else { return Ok(()) };
        let mut runs = SavedRun::first(0, header.first_seed, tally);
        runs.extend(SavedRun::failures(0, tally));
        let fingerprint =
            |seed| runner.case(seed).experiment.run_unobserved(seed, &AtomicBool::new(false)).fingerprint;
        if runs.iter().all(|run| run.sample.agrees_with(Sample::new(Some(fingerprint(run.seed)), None))) {
            return Ok(());
        }
    }
    Err(MissingGenerator::removed(
        "the rule by which `--chaos=3` of release 78a96d8f drew this sweep's runs under manual failover",
    ))
}
