//! What is validated, and where snapshots come from, told under the settings that cause an anomaly and those that cure it.

use anachron_replication::raft::{self, Raft};
use anachron_replication::transactions::{Config, Snapshots, Transactions, Validation};
use anachron_vocabulary::Value;

use crate::kit::story::{Told, tell};

fn story(name: &str, registers: &[&str], variants: &[(&str, Validation, Snapshots)]) -> Told {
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
    tell::<Transactions<Raft>>("transactions", name, 3, &variants)
}

/// Berenson et al. 1995: P4 (lost update) and A5B (write skew).
#[test]
fn what_is_validated_decides_which_anomalies_are_left() {
    let variants = [
        ("nothing", Validation::Nothing, Snapshots::Latest),
        ("writes", Validation::Writes, Snapshots::Latest),
        ("reads", Validation::Reads, Snapshots::Latest),
    ];
    let told = story("validation", &["x", "b", "a"], &variants);
    let refused = "rejected: conflict with another transaction";
    told.answers("c1#2", &["ok"; 3]);
    told.answers("c2#2", &["ok", refused, refused]);
    told.answers("c1#4", &["ok"; 3]);
    told.answers("c2#4", &["ok", "ok", refused]);
    told.holds("n3", &["x=3 b=0 a=0", "x=2 b=0 a=0", "x=2 a=0"]);
}

#[test]
fn a_local_snapshot_is_consistent_and_may_be_old() {
    let variants = [
        ("local", Validation::Writes, Snapshots::Local),
        ("checked", Validation::Reads, Snapshots::Local),
        ("latest", Validation::Writes, Snapshots::Latest),
    ];
    let told = story("snapshots", &["x", "y"], &variants);
    let elsewhere = "rejected: not the leader, try n1";
    told.answers("c2#1", &["ok [1, 1, 1]", "ok [1, 1, 1]", elsewhere]);
    // What was read is checked by the leader, if at all.
    told.answers("c2#2", &["ok", elsewhere, "ok"]);
    told.answers("c2#3", &["ok", "rejected: conflict with another transaction", "ok"]);
}

/// A commit that is sent again would conflict with itself.
#[test]
fn a_commit_that_is_sent_again_takes_effect_once_and_has_one_answer() {
    let told = story("retry", &["x"], &[("at-the-next-leader", Validation::Reads, Snapshots::Latest)]);
    told.answers("c1#2", &["ok; ok"]);
    told.answers(
        "c2#2",
        &["rejected: conflict with another transaction; rejected: conflict with another transaction"],
    );
    told.holds("n2", &["x=2"]);
}
