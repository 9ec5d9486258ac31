//! Scripted tests of the anomalies that each validation mode and snapshot source allows.

use anachron_replication::raft::{self, Raft};
use anachron_replication::transactions::{Config, Snapshots, Transactions, Validation};
use anachron_vocabulary::Value;

use crate::common::variants::{Outputs, run_variants};

fn run(name: &str, registers: &[&str], variants: &[(&str, Validation, Snapshots)]) -> Outputs {
    let config = |&(variant, validation, snapshots)| {
        let config = Config {
            log: raft::Config::default(),
            validation,
            snapshots,
            initial_value: Value::Integer(1),
            names: registers.iter().map(|&name| name.into()).collect(),
        };
        (variant, config)
    };
    let variants: Vec<(&str, Config<raft::Config>)> = variants.iter().map(config).collect();
    run_variants::<Transactions<Raft>>("transactions", name, 3, &variants)
}

/// Berenson et al. 1995: P4 (lost update) and A5B (write skew).
#[test]
fn validation_mode_determines_allowed_anomalies() {
    let variants = [
        ("nothing", Validation::Nothing, Snapshots::Latest),
        ("writes", Validation::Writes, Snapshots::Latest),
        ("reads", Validation::Reads, Snapshots::Latest),
    ];
    let outputs = run("validation", &["x", "b", "a"], &variants);
    let aborted = "rejected: conflict with another transaction";
    outputs.assert_response("c1#2", &["ok"; 3]);
    outputs.assert_response("c2#2", &["ok", aborted, aborted]);
    outputs.assert_response("c1#4", &["ok"; 3]);
    outputs.assert_response("c2#4", &["ok", "ok", aborted]);
    outputs.assert_contents("n3", &["x=3 b=0 a=0", "x=2 b=0 a=0", "x=2 a=0"]);
}

#[test]
fn local_snapshot_is_consistent_but_may_be_stale() {
    let variants = [
        ("local", Validation::Writes, Snapshots::Local),
        ("checked", Validation::Reads, Snapshots::Local),
        ("latest", Validation::Writes, Snapshots::Latest),
    ];
    let outputs = run("snapshots", &["x", "y"], &variants);
    let not_leader = "rejected: not the leader, try n1";
    outputs.assert_response("c2#1", &["ok [1, 1, 1]", "ok [1, 1, 1]", not_leader]);
    // Only the leader can validate a read set.
    outputs.assert_response("c2#2", &["ok", not_leader, "ok"]);
    outputs.assert_response("c2#3", &["ok", "rejected: conflict with another transaction", "ok"]);
}

/// Without deduplication, a retried commit would conflict with itself.
#[test]
fn retried_commit_is_idempotent() {
    let outputs = run("retry", &["x"], &[("at-the-next-leader", Validation::Reads, Snapshots::Latest)]);
    outputs.assert_response("c1#2", &["ok; ok"]);
    outputs.assert_response(
        "c2#2",
        &["rejected: conflict with another transaction; rejected: conflict with another transaction"],
    );
    outputs.assert_contents("n2", &["x=2"]);
}
