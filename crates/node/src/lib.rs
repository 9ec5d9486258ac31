//! The sans-IO interface between a replication strategy and the code that runs it.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! A strategy is a state machine that implements [`Replica`]. It receives one input at a time (boot, client
//! request, message, timer, completed sync or operator command) and writes [`Effect`]s to a buffer that its
//! driver owns. It performs no I/O and takes all time and randomness from its [`Context`], so the same type
//! can run in the simulator, in a scripted test, in the model checker, or behind an adapter for real sockets.
//!
//! # Contract
//!
//! - **Effects are data.** They can be traced, dropped, reordered and hashed. A step does not need to
//!   allocate.
//! - **Durability is explicit.** "Persist before replying" is a separate effect
//!   ([`Context::reply_after_sync`]), as in etcd's asynchronous storage writes. Both the first start and
//!   every restart go through [`Replica::boot`], so a sweep can find a missing sync.
//! - **Time is local.** Timers and [`Context::now`] follow the node's monotonic clock, which may drift, and
//!   [`Context::wall_clock`] may jump. Only observers see true time.
//! - **The monotonic clock has an arbitrary origin at each boot.** Readings from an earlier incarnation,
//!   including persisted ones, cannot be compared with current ones. A value that must be unique across
//!   restarts has to come from the disk or from [`Context::random`], never from a clock.
//!
//! This crate does not define the semantics of the network, of membership changes, or of operations other
//! than [transactions](transaction). The journal cannot be truncated in place; append a truncation record
//! instead.
//!
//! A strategy outside this workspace depends on this crate and `anachron-vocabulary`, implements [`Replica`],
//! and runs in the same way as the built-in ones.

mod audit;
mod call;
mod clocks;
mod context;
mod digest;
mod disk;
pub mod driver;
mod fact;
pub mod machine;
mod names;
mod random;
mod replica;
mod request;
mod state;
mod step_fact;
mod summary;
pub mod transaction;
mod versions;

pub use anachron_vocabulary::OperatorCommand;
pub use audit::{AuditedBallot, AuditedLog, Claim, LogOutline, Quorums, Voters};
pub use call::{Call, CallLog};
pub use clocks::{ClockReads, StepClocks};
pub use context::{Context, ContextParts, Effect, IgnoredCommand};
pub use digest::digest;
pub use disk::{Disk, DiskError, DiskErrorAction, Position};
pub use fact::{Clock, Command, Datum, Entry, Holder, Property, Version, Writer};
pub use names::{Names, Naming};
pub use random::Random;
pub use replica::ClientContext;
pub use replica::{Applied, Replica, View};
pub use request::{Answer, Refusal, Request, RequestId};
pub use state::{Change, State};
pub use step_fact::StepFact;
pub use summary::Summary;
pub use versions::{AuditedVersion, VersionFact};
