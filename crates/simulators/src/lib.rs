//! The simulator and the model checker's cluster, instantiated once for each built-in strategy.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```ignore
//! let run = Raft::simulate(&environment, &config, &mut NoopObserver, &interrupted);
//! ```
//!
//! [`simulate`] is generic, so each caller would otherwise compile the replica and the parts of the
//! simulator that store its messages and records. This crate instantiates them once per type, and Cargo
//! can build it in parallel with the checker crate.

use std::fmt::Debug;
use std::sync::atomic::AtomicBool;

use anachron_explore::{Cluster, Nodes, Setup};
use anachron_node::Replica;
use anachron_replication::abd::Abd;
use anachron_replication::chain::Chain;
use anachron_replication::common::{
    DottedVersions, Extended, HybridClock, LamportClock, LastWriterWins, VectorVersions, WallClock,
};
use anachron_replication::leaderless::Leaderless;
use anachron_replication::locks::{Instance, LockSystem};
use anachron_replication::multi_leader::MultiLeader;
use anachron_replication::multi_paxos::MultiPaxos;
use anachron_replication::raft::{PipelinedRaft, Raft};
use anachron_replication::single_leader::SingleLeader;
use anachron_replication::single_leader::in_sync::{InSync, KafkaInSync};
use anachron_replication::total_order::reliable::{CausalBroadcast, FifoBroadcast};
use anachron_replication::total_order::{Consensus, Lamport1978, Sequencer, TotalOrder};
use anachron_replication::transactions::Transactions;
use anachron_replication::viewstamped::Viewstamped;
use anachron_sim::{Control, Environment, Run, simulate};
use anachron_trace::Observer;

/// A replica for which this crate instantiates the simulator.
pub trait Simulated: Replica {
    /// Calls [`simulate`] for this replica type, and reports a panic to the observer.
    fn simulate(
        environment: &Environment,
        config: &Self::Config,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run;

    /// Creates a cluster for the model checker.
    fn nodes(config: &Self::Config, setup: Setup) -> Box<dyn Nodes>;
}

/// Casts a replica to `&dyn Debug`. The model checker distinguishes states by their `Debug` output.
fn as_debug<R: Debug>(replica: &R) -> &dyn Debug {
    replica
}

macro_rules! simulated {
    ($($replica:ty,)*) => {$(
        impl Simulated for $replica {
            fn simulate(
                environment: &Environment,
                config: &Self::Config,
                observer: &mut dyn Observer,
                interrupted: &AtomicBool,
            ) -> Run {
                simulate::<Self>(environment, config, observer, Control::guarded(interrupted))
            }

            fn nodes(config: &Self::Config, setup: Setup) -> Box<dyn Nodes> {
                Box::new(Cluster::new::<Self>(config.clone(), setup, Some(as_debug)))
            }
        }
    )*};
}

simulated! {
    SingleLeader,
    Extended<SingleLeader>,
    InSync,
    KafkaInSync,
    MultiLeader<LastWriterWins<LamportClock>>,
    MultiLeader<LastWriterWins<HybridClock>>,
    MultiLeader<LastWriterWins<WallClock>>,
    MultiLeader<VectorVersions>,
    MultiLeader<DottedVersions>,
    Leaderless<LastWriterWins<LamportClock>>,
    Leaderless<LastWriterWins<HybridClock>>,
    Leaderless<LastWriterWins<WallClock>>,
    Leaderless<VectorVersions>,
    Leaderless<DottedVersions>,
    Extended<Leaderless<LastWriterWins<LamportClock>>>,
    Extended<Leaderless<LastWriterWins<HybridClock>>>,
    Extended<Leaderless<LastWriterWins<WallClock>>>,
    Extended<Leaderless<VectorVersions>>,
    Extended<Leaderless<DottedVersions>>,
    Abd,
    TotalOrder<Sequencer>,
    TotalOrder<Lamport1978>,
    TotalOrder<Consensus<Raft>>,
    TotalOrder<Consensus<MultiPaxos>>,
    TotalOrder<FifoBroadcast>,
    TotalOrder<CausalBroadcast>,
    Chain,
    Raft,
    PipelinedRaft,
    MultiPaxos,
    Viewstamped,
    Transactions<Raft>,
    LockSystem<Raft>,
    LockSystem<MultiPaxos>,
    LockSystem<Viewstamped>,
    LockSystem<TotalOrder<Sequencer>>,
    LockSystem<Instance>,
}
