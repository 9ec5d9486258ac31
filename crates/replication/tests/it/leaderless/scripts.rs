//! Scripted tests of each rule of leaderless replication, and of the anomaly that occurs without it.

use std::fmt::Write as _;

use anachron_node::driver::Driver;
use anachron_replication::common::{
    Actors, DottedVersions, HybridClock, LastWriterWins, ReadPolicy, VectorVersions, WallClock,
};
use anachron_replication::leaderless::footprint::{ClusterSize, table};
use anachron_replication::leaderless::{
    AntiEntropy, Config, InjectedBug, InjectedBugs, Leaderless, Quorums, ReadRepair, Replaces,
};
use anachron_vocabulary::VirtualDuration;

use crate::common::variants::run_variants;

const FAMILY: &str = "leaderless";
const TEN_MS: Option<VirtualDuration> = Some(VirtualDuration::millis(10));

fn with_bug(bug: InjectedBug, config: Config) -> Config {
    Config { weakenings: InjectedBugs::NONE.with(bug), ..config }
}

/// Chapter 4 of the course; DDIA §5, Detecting Concurrent Writes.
#[test]
fn vectors_keep_concurrent_writes_but_timestamps_drop_one() {
    let vectors = [("vectors", Config::default())];
    let outputs = run_variants::<Leaderless<VectorVersions>>(FAMILY, "siblings-3-1", 2, &vectors);
    outputs.assert_count("writes a3 at [3,1]", &[1]);
    outputs.assert_count("writes b2 at [2,2]", &[1]);
    outputs.assert_response("c1#4", &["ok a3"]);
    outputs.assert_response("c2#3", &["ok b2"]);
    outputs.assert_response("c1#5", &["ok [a3, b2]"]);
    outputs.assert_response("c2#4", &["ok [a3, b2]"]);
    outputs.assert_contents("n1", &["x=both"]);

    let outputs =
        run_variants::<Leaderless>(FAMILY, "siblings-3-1-stamps", 2, &[("lamport", Config::default())]);
    // Both writes were acknowledged, and both have counter 4.
    outputs.assert_response("c1#3", &["ok"]);
    outputs.assert_response("c2#2", &["ok"]);
    outputs.assert_response("c1#5", &["ok b2"]);
}

/// Preguiça et al. 2010: the motivation for dotted version vectors.
#[test]
fn shared_coordinator_needs_dots_or_per_client_entries() {
    let config = Config { replaces: Replaces::WhatTheClientRead, ..Config::default() };
    let per_node = [("plain", config.clone())];
    let outputs = run_variants::<Leaderless<VectorVersions>>(FAMILY, "one-server", 2, &per_node);
    outputs.assert_response("c1#1", &["ok"]);
    outputs.assert_response("c3#1", &["ok eggs"]);
    let outputs = run_variants::<Leaderless<DottedVersions>>(
        FAMILY,
        "one-server-dotted",
        2,
        &[("dotted", config.clone())],
    );
    outputs.assert_response("c3#1", &["ok [eggs, milk]"]);
    outputs.assert_response("c3#3", &["ok bread"]);
    let per_client = [("per-client", Config { actors: Actors::Clients, ..config })];
    let outputs = run_variants::<Leaderless<VectorVersions>>(FAMILY, "one-server-clients", 2, &per_client);
    outputs.assert_response("c3#1", &["ok [eggs, milk]"]);
    outputs.assert_response("c3#3", &["ok bread"]);
}

/// Dynamo §4.6; DDIA §5, Sloppy Quorums and Hinted Handoff.
#[test]
fn sloppy_quorum_allows_stale_read() {
    let config = Config {
        replicas: Some(3),
        read_quorum: 2,
        write_quorum: 2,
        hint_after: TEN_MS,
        ..Config::default()
    };
    let outputs = run_variants::<Leaderless>(
        FAMILY,
        "sloppy",
        4,
        &[
            ("sloppy", Config { quorums: Quorums::Sloppy, ..config.clone() }),
            ("strict", config.clone()),
            ("dynamo-sloppy-quorum", with_bug(InjectedBug::SloppyQuorum, config)),
        ],
    );
    outputs.assert_response("c2#1", &["ok null"; 3]);
    outputs.assert_order("n1 answers c1#1 ok", "> request n2 c2#1", &[true, false, true]);
    outputs.assert_response("c2#2", &["ok 1"; 3]);
    outputs.assert_count("hints pending: 0", &[1; 3]);
}

#[test]
fn hint_survives_crash_and_is_handed_off() {
    let config = Config { hint_after: TEN_MS, ..Config::default() };
    let outputs = run_variants::<Leaderless>(FAMILY, "handoff", 3, &[("by-the-coordinator", config)]);
    outputs.assert_count("hints pending=1", &[2]);
    outputs.assert_contents("n3", &["x=1"]);
}

/// `scylla#3560`, `riak_kv#847`.
#[test]
fn early_tombstone_gc_resurrects_deleted_data() {
    let config = Config { tombstone_grace: TEN_MS, gossip_interval: TEN_MS, ..Config::default() };
    let outputs = run_variants::<Leaderless>(
        FAMILY,
        "tombstone",
        3,
        &[
            ("all-have-it", config.clone()),
            ("tombstone-gc-early", with_bug(InjectedBug::TombstoneGcEarly, config)),
        ],
    );
    outputs.assert_response("c1#3", &["ok null"; 2]);
    outputs.assert_response("c1#4", &["ok null", "ok 1"]);
    outputs.assert_contents("n1", &["nothing", "x=1"]);
}

/// Dynamo §4.7.
#[test]
fn merkle_trees_find_differing_key() {
    let config =
        Config { gossip_interval: TEN_MS, anti_entropy: AntiEntropy::MerkleTrees, ..Config::default() };
    let outputs = run_variants::<Leaderless>(FAMILY, "merkle", 2, &[("trees", config)]);
    outputs.assert_contents("n2", &["x=2 y=1"]);
    // Only the differing leaf is sent, and only once. While the nodes agreed, a single digest was enough.
    outputs.assert_count("n1 → n2 Leaf", &[1]);
    outputs.assert_count("n2 → n1 Leaf", &[0]);
    outputs.assert_count("digests: [(root,", &[4]);
}

/// CASSANDRA-12126; `scylla#29387`.
#[test]
fn blocking_read_repair_prevents_read_inversion() {
    let quorums = Config { read_quorum: 2, write_quorum: 2, ..Config::default() };
    let with_repair = |read_repair| Config { read_repair, ..quorums.clone() };
    let outputs = run_variants::<Leaderless>(
        FAMILY,
        "flicker",
        3,
        &[("never", with_repair(ReadRepair::Never)), ("blocking", with_repair(ReadRepair::Blocking))],
    );
    outputs.assert_response("c2#1", &["ok 1"; 2]);
    outputs.assert_response("c3#1", &["ok null", "ok 1"]);
}

/// DDIA §5, Limitations of Quorum Consistency.
#[test]
fn quorum_timeout_has_unknown_outcome() {
    let config = Config { write_quorum: 3, request_timeout: TEN_MS, ..Config::default() };
    let outputs = run_variants::<Leaderless>(
        FAMILY,
        "timeout",
        3,
        &[("unknown", config.clone()), ("failed", with_bug(InjectedBug::UnknownReportedAsFailed, config))],
    );
    outputs.assert_response("c1#1", &["unknown", "rejected: no quorum"]);
    outputs.assert_response("c2#1", &["ok 1"; 2]);
}

/// Dynamo §4.4 and §6; DDIA §5, Merging concurrently written values.
#[test]
fn union_merge_resurrects_deleted_items() {
    let config = Config { reading: ReadPolicy::Union, ..Config::default() };
    let outputs = run_variants::<Leaderless<DottedVersions>>(FAMILY, "cart", 2, &[("union", config)]);
    outputs.assert_response("c1#3", &["ok []"]);
    outputs.assert_response("c1#4", &["ok [eggs, milk]"]);
    outputs.assert_response("c1#5", &["ok, swapped"]);
}

/// DDIA figure 8-3; Kulkarni et al. 2014.
#[test]
fn hybrid_clock_keeps_write_that_wall_clock_loses() {
    let outputs = run_variants::<Leaderless<LastWriterWins<WallClock>>>(
        FAMILY,
        "skew",
        3,
        &[("wall-clock", Config::default())],
    );
    outputs.assert_response("c2#2", &["ok"]);
    outputs.assert_response("c2#3", &["ok 1"]);
    let outputs = run_variants::<Leaderless<LastWriterWins<HybridClock>>>(
        FAMILY,
        "skew-hybrid",
        3,
        &[("hybrid", Config::default())],
    );
    outputs.assert_response("c2#3", &["ok 2"]);
    outputs.assert_count("writes 2 at 140 ms+1@n3", &[1]);
}

/// `riak_kv#679`.
#[test]
fn node_uses_new_actor_id_after_disk_loss() {
    let config = Config { gossip_interval: TEN_MS, ..Config::default() };
    let outputs = run_variants::<Leaderless<VectorVersions>>(
        FAMILY,
        "disk-loss",
        2,
        &[("new-name", config.clone()), ("vv-actor-reuse", with_bug(InjectedBug::VvActorReuse, config))],
    );
    outputs.assert_response("c2#1", &["ok"; 2]);
    outputs.assert_contents("n1", &["x=[new, v3]", "x=v3"]);
    outputs.assert_contents("n2", &["x=[new, v3]", "x=v3"]);
}

mod slow {
    use super::*;

    /// Chapter 4 of the course: version vectors take O(n) space and timestamps O(1). The table must match the sizes
    /// that the nodes report.
    #[test]
    fn metadata_size_table_matches_course_and_nodes() {
        let text = table(&ClusterSize::GROWING);
        let chapter = include_str!("../../../../../docs/course/4-version-vectors-and-lamport-clocks.md");
        assert!(chapter.contains(&text), "the chapter does not contain this table:\n{text}");
        let cells = |line: &str| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let rows: Vec<Vec<String>> = text.lines().skip(2).map(cells).collect();
        assert_eq!(rows[1], ["2", "3", "2", "7", "5", "6", "7", "10"]);
        assert_eq!(rows[7][3], "301", "100 entries of three bytes each, plus the length");

        // Three nodes write x in turn, three times each.
        let mut script = "autosync on\nboot all\n".to_owned();
        for round in 0..3 {
            for node in 1..=3 {
                writeln!(script, "request n{node} c{node}#{} write x {round}{node}\ndeliver all", round + 1)
                    .expect("writing to a string");
            }
        }
        let last_size = |output: String| {
            let line =
                output.lines().rfind(|line| line.contains("notes: writes")).expect("a note").to_owned();
            line.split_once('(').and_then(|(_, rest)| rest.split_once(' ')).expect("a number").0.to_owned()
        };
        let config = Config::default();
        let run = Driver::<Leaderless<VectorVersions>>::new(config.clone(), 3, 1).run(&script);
        assert_eq!(last_size(run.expect("valid script")), rows[2][3]);
        let run = Driver::<Leaderless<DottedVersions>>::new(config.clone(), 3, 1).run(&script);
        assert_eq!(last_size(run.expect("valid script")), rows[2][7]);
        let run = Driver::<Leaderless>::new(config, 3, 1).run(&script);
        assert_eq!(last_size(run.expect("valid script")), rows[2][2]);
    }
}
