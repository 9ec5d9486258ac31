//! Trace events, their observers, and the run fingerprint.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! A history contains only what clients observe. Explaining a response also requires the messages, crashes
//! and role changes that led to it, which the trace records. The checker never sees a trace.
//!
//! - [`Fingerprint`] is a 128-bit hash of a run's steps and lost messages, in order. The same engine version,
//!   scenario, variant and seed give the same fingerprint with any thread count or build profile.
//! - An [`Observer`] receives the events. Those above its [`TraceLevel`] are never constructed.
//! - [`BoundedRecorder`] falls back to recording only major events when a run is too long to store in full.
//!
//! Node state and message contents use the types of `anachron-node`, so this crate does not depend on any
//! strategy.

mod activity;
mod event;
mod fingerprint;
mod investigation;
mod observer;
mod recorder;
mod rule;

pub use activity::{Activity, Idle, Limitation, StepFinding, StepProblem};
pub use anachron_node::Summary;
pub use anachron_vocabulary::Endpoint;
pub use event::{Event, EventKind, Loss, MessageId};
pub use fingerprint::{Fingerprint, FingerprintError, FingerprintHasher};
pub use investigation::{Clue, Investigation, TracedCall};
pub use observer::{Audit, NoopObserver, Observer, TraceLevel};
pub use recorder::{BoundedRecorder, MAX_EVENTS, Recorder, Trace, TraceLimits};
pub use rule::Rule;

/// The name of the invariant that a replica violates by panicking.
pub const PANIC_INVARIANT: &str = "No Panics";
