//! The built-in strategies, each with one [`Description`](super::strategy::Description).
//!
//! They are plug-ins like any other: general code learns about one from the entry or the configured strategy of a run, and never
//! from its name. They use only the public API, which a test checks by compiling this module in another crate.
//!
//! # Add a strategy
//!
//! `docs/custom-strategies.md` explains how to write one in a separate crate. To make it built in:
//!
//! 1. Put its replica in `crates/replication/src/`, with scripted tests in `crates/replication/tests/it/`.
//! 2. Write its entry and its `Description` in a new file in this directory, following `abd.rs`. The description has a row for
//!    each option, lists prerequisites and situations, and derives the guarantees, the data type, the roles and the rules from
//!    the options. The file may use only public items. If the nodes detect failures with a timeout, give that option and the
//!    heartbeat their `Purpose`.
//! 3. Append the entry to `ENTRIES` below, and its name to `BUILT_IN_STRATEGIES` in `crates/sweep-output/src/header.rs`.
//!
//! The tests in `crates/cli/tests/it/strategy_options/` then search every value of its options for false alarms. Three further
//! steps are optional:
//!
//! - List the replica in `crates/simulators/src/lib.rs`. `configure` can then use `BuiltIn` instead of `Configured`, so that
//!   the strategy's simulator compiles in parallel with the checker.
//! - Give its message types a label and a noun in `crates/report/src/phrases/messages.rs`. Otherwise, they are described by
//!   their names.
//! - Add a preset to `crates/page/web/src/playground/presets.ts`, with entries in `guides.ts`, `options.ts` and the tests'
//!   `experiments.mjs`. Saved playground links depend on the existing presets, so do not change those.

/// Collects a [`BugDoc`](super::strategy::BugDoc) for each of a strategy's injectable bugs.
macro_rules! bug_docs {
    ($bugs:expr) => {
        $bugs
            .map(|bug| super::strategy::BugDoc {
                name: bug.name(),
                summary: bug.summary(),
                source: bug.source(),
            })
            .collect()
    };
}

mod abd;
mod chain;
mod in_sync;
mod leaderless;
mod locks;
mod multi_leader;
mod multi_paxos;
mod raft;
mod rows;
mod single_leader;
mod total_order;
mod transactions;
mod viewstamped;

use super::strategy::description::{DataType, Need, Range, Remedy, Situation, needs};
use super::strategy::mode::{Formula, Mode, NodePosition, PaperCost, RequestTargets};
use super::strategy::{self, StrategyEntry};

/// The headings of the modes that order writes by a logical clock.
const LAMPORT_CLOCKS: &str = "With Lamport clocks";
const VERSION_VECTORS: &str = "With version vectors";

/// The strategies in the order in which they are listed to users. Append a new one.
pub(crate) static ENTRIES: &[StrategyEntry] = &[
    single_leader::ENTRY,
    in_sync::ENTRY,
    multi_leader::ENTRY,
    leaderless::LAMPORT,
    leaderless::ENTRY,
    abd::ENTRY,
    total_order::ENTRY,
    chain::CHAIN,
    chain::CRAQ,
    raft::ENTRY,
    multi_paxos::ENTRY,
    viewstamped::ENTRY,
    transactions::ENTRY,
    locks::LEASE_LOCK,
    locks::REDLOCK,
];

const RANDOMIZED_TIMEOUT: &str = r#"["150ms", "300ms"]"#;

const FLAG: Range = Range::OneOf(&["true", "false"]);
const DURABILITY: Range = Range::OneOf(&["sync-then-acknowledge", "acknowledge-then-sync"]);

// Heartbeats are never rarer than by default, and timeouts never shorter, so each still suits the other if the user sets that.
const HEARTBEAT: Range = Range::Millis(25, 50);
const ELECTION_TIMEOUT: Range = Range::Timeout(150, 180);
const SUSPICION_TIMEOUT: Range = Range::Millis(300, 360);

const RESEND: Range = Range::Millis(30, 120);
const BATCH_SIZE: Range = Range::Number(1, 15);
const FIRST_CANDIDATE: Range = Range::Optional(&Range::Node);

const LEADER_CHANGE: Situation = Situation::LEADER_CHANGE.only_if(&[PEER]);

const PEER: Need = Need::Feature {
    what: "a second node",
    is_present: |subject| subject.nodes() > 1,
    remedy: |_| Remedy::Edit("add a node to `cluster.nodes`".to_owned()),
};

/// A request that reaches the session table twice, which a read in the log and an injected bug can also cause.
const RETRY: Need = Need::Feature {
    what: "a client that repeats a request after a timeout",
    is_present: |subject| {
        needs::RETRY.is_met(subject)
            || subject.is("reads", "log") && subject.scenario.simulation_settings().retry_reads
            || subject.has_bug("smr-unknown-reported-as-fail")
    },
    remedy: |subject| needs::RETRY.remedy(subject),
};

/// Returns the data type of a store whose option `siblings` says how a read resolves concurrent writes.
fn data_type_of_siblings(strategy: &anachron_scenario::Strategy) -> DataType {
    let is_union = strategy.options.get("siblings").is_some_and(|policy| policy == "union");
    if is_union { DataType::Sets } else { DataType::Registers }
}

/// The cost of one round trip to the followers, followed by a commit message to each.
const ROUND_AND_COMMIT_COST: PaperCost =
    PaperCost { messages: Formula::ROUND_AND_COMMIT, delays: Formula::TWO };

/// Writes go to the first node, and reads to one of its followers.
const FOLLOWER_READS: RequestTargets =
    RequestTargets { write: NodePosition::First, read: NodePosition::Second };

/// Returns `mode` with reads that a follower serves from its own state.
const fn with_local_reads(mode: Mode) -> Mode {
    Mode { asks: FOLLOWER_READS, read: PaperCost::LOCAL, ..mode }
}
