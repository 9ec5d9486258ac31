//! Tests the protocol under random faults.

use anachron::strategy::{FailureKind, Scenario, campaign};
use own_strategy::{Config, PrimaryBackup};

#[test]
fn tolerates_faults() {
    campaign::<PrimaryBackup>(Config::default()).nodes(2).seeds(0..200).assert();
}

#[test]
fn reading_unsynced_writes_is_detected() {
    let scenario = Scenario::parse(include_str!("../storm.json")).unwrap();
    let config = Config { read_before_sync: true, initial: 0.into(), ..Config::default() };
    let findings = campaign::<PrimaryBackup>(config).scenario(scenario).seeds(0..200).run().unwrap();
    assert_eq!(findings.failures.len(), 3);
    assert!(findings.failures.iter().all(|failure| failure.kind == FailureKind::NotLinearizable));
}

#[test]
fn frequent_retries_do_not_starve_the_resend_timer() {
    campaign::<PrimaryBackup>(Config::default()).nodes(2).seeds(7_002_743..7_002_744).assert();
}
