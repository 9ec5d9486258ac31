//! Types shared by all of Anachron: IDs, virtual time, operations, replies and outcomes.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! Strategies, the simulator and the checker use these types to refer to the same operations without
//! depending on each other. The semantics of operations are deliberately not defined here. The replicas
//! (`replication`) and the checker (`checker`) implement them separately, so a bug in one cannot hide a bug
//! in the other.
//!
//! - An [`Operation`] is a client's request on one object, which is identified by a [`Key`]. It has a call
//!   and possibly a return.
//! - Its [`Outcome`] is *ok* with a [`Reply`], *failed* (it certainly had no effect) or *unknown*.
//! - [`VirtualTime`] is simulated time, in integer nanoseconds since the start of the run.
//!
//! Text formats are in the `formats` crate.

pub mod bytes;
mod caption;
pub mod command;
mod diagnostic;
mod ids;
mod initial;
mod operation;
mod operator;
mod ratio;
mod raw;
mod time;
mod transaction;
mod unicode;

pub use bytes::DecodeError;
pub use caption::{CaptionSegment, OperationFact, Placeholder};
pub use diagnostic::Diagnostic;
pub use ids::{ClientId, Endpoint, Key, NodeId, OperationId};
pub use initial::Initial;
pub use operation::{End, Operation, Outcome, Reply, Value};
pub use operator::OperatorCommand;
pub use ratio::{Ratio, RatioError};
pub use raw::{RawModel, RawOperation};
pub use time::{VirtualDuration, VirtualTime};
pub use transaction::{Clause, Comparison, Interactive, Step};
pub use unicode::extends_previous;
