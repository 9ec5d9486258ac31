//! Replication strategies, one module each, and their injectable bugs.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! Every strategy is a [`Replica`](anachron_node::Replica): a sans-IO state machine. Strategies never import
//! each other. Shared code (the replicated state machine, client sessions, clocks and quorums) is in
//! [`common`].
//!
//! An *injected bug* is a named switch that reproduces a known bug in a strategy and cites its source. It is
//! off unless a scenario enables it.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Raft, with one file per rule | `raft/`, such as `raft/commit.rs` and `raft/prevote.rs` |
//! | Further settings and a timer that leave the fingerprints of other runs unchanged | `common/extended.rs` |
//! | The ranges of a strategy's options, and the promises that follow from them | The strategy's `Description`, in `crates/strategies/src/built_in/` |

pub mod abd;
pub mod chain;
pub mod common;
pub mod leaderless;
pub mod locks;
pub mod multi_leader;
pub mod multi_paxos;
pub mod raft;
pub mod single_leader;
pub mod total_order;
pub mod transactions;
pub mod viewstamped;
