//! Confirms that the campaign finds each injected bug.

use std::panic::catch_unwind;

use anachron::strategy::{Campaign, FailureKind, campaign};
use raft_rs_example::{Bug, Config, Kv};

fn campaign_with(bug: Bug) -> Campaign {
    campaign::<Kv>(Config { bug: Some(bug), ..Config::WITH_WORKAROUNDS }).seeds(0..60)
}

#[test]
fn replying_before_commit_is_not_linearizable() {
    let panic = catch_unwind(|| campaign_with(Bug::ReplyBeforeCommit).assert()).unwrap_err();
    let message = panic.downcast::<String>().unwrap();
    for expected in ["Shrunk from", "NOT LINEARIZABLE", "ANACHRON_SEED="] {
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn sending_before_sync_makes_raft_panic() {
    // A follower loses entries that it has acknowledged, and then receives a commit index beyond the end of its log.
    let findings = campaign_with(Bug::SendBeforeSync).run().unwrap();
    let panic = findings.failures.iter().find(|failure| failure.kind == FailureKind::Panic).unwrap();
    assert!(panic.message.contains("raft_log.rs") && panic.message.contains("out of range"), "{panic}");
}

#[test]
fn thread_rng_is_reported_as_nondeterminism() {
    let findings = campaign_with(Bug::ThreadRng).run().unwrap();
    // A short run may end before any election timeout, so not every seed exposes the bug.
    assert!(findings.failures.iter().any(|failure| failure.kind == FailureKind::Nondeterminism));
}
