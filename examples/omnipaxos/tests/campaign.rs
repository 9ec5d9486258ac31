//! Tests the store under random faults, and replays the failures that `reports/libraries.md` describes.

use anachron::strategy::{FailureKind, Scenario, campaign};
use omnipaxos_example::{Config, Kv};

#[test]
fn omnipaxos_is_linearizable() {
    // A restarted node may never catch up, as the next test shows.
    campaign::<Kv>(Config::default()).without_convergence().seeds(0..60).assert();
}

/// Returns how a scenario fails with its own seed, if it does.
fn failure(scenario: &str, config: Config) -> Option<FailureKind> {
    let scenario = Scenario::parse(scenario).unwrap();
    let seed = scenario.variants[0].seed;
    let findings = campaign::<Kv>(config).scenario(scenario).seeds(seed..seed + 1).run().unwrap();
    findings.failures.first().map(|failure| failure.kind)
}

#[test]
fn a_node_that_crashes_as_a_candidate_never_recovers() {
    let scenario = include_str!("../findings/stuck-recovering.json");
    assert_eq!(failure(scenario, Config::default()), Some(FailureKind::Divergence));
}

#[test]
fn a_follower_that_takes_an_old_synchronization_stays_behind() {
    let scenario = include_str!("../findings/stale-sync.json");
    assert_eq!(failure(scenario, Config::default()), Some(FailureKind::Divergence));
}

#[test]
fn a_leader_that_loses_both_acceptances_stays_behind() {
    let scenario = include_str!("../findings/lost-accepted.json");
    assert_eq!(failure(scenario, Config::default()), Some(FailureKind::Divergence));
}

#[test]
fn messages_from_an_old_session_erase_a_decided_entry() {
    let scenario = include_str!("../findings/old-session.json");
    // In a debug build, the library panics on the truncated log before the invariant monitor sees it.
    let kind = failure(scenario, Config { accepts_old_sessions: true });
    assert!(matches!(kind, Some(FailureKind::Invariant | FailureKind::Panic)), "{kind:?}");
    assert_eq!(failure(scenario, Config::default()), None);
}

/// The library's assertion exists only in a debug build.
#[test]
#[cfg(debug_assertions)]
fn a_repeated_prepare_synchronizes_decided_entries_again() {
    let scenario = include_str!("../findings/repeated-sync.json");
    assert_eq!(failure(scenario, Config::default()), Some(FailureKind::Panic));
}
