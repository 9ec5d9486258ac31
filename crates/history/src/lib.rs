//! Histories of client operations: their calls, returns and real-time order.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! A history is the checker's only input. Histories from the simulator and from real systems have the same
//! representation.
//!
//! In real-time order (Herlihy and Wing 1990, section 2), operation i precedes j only if i returned strictly
//! before j was called. Operations with equal timestamps are concurrent. An operation with an unknown outcome
//! never returns.
//!
//! `anachron-formats` reads and writes history files.

mod compact;
pub mod elements;
mod kinds;
pub mod record;
mod responses;
mod servers;
pub mod shell;
pub mod staleness;
pub mod stores;
mod successes;

pub use anachron_syntax::names::Names;
pub use compact::{CompactEffect, CompactOperation, CompactReader};
pub use kinds::{Kinds, is_observer, returns_element};
pub use record::{History, Malformed, Record, TimeUnit, Timestamp};
pub use responses::{ResponseStats, describe_unanswered, unanswered_clients};
pub use servers::Servers;
pub use successes::Successes;
