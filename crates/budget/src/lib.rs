//! Runs the checker's algorithms on several threads, within limits of time and memory. The `checker` crate is deterministic and
//! has no clock or threads, so the budget of a check, its interruption and the machine's free memory are handled here. Recorded
//! histories and simulated runs both use this crate.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.

pub mod check;
pub mod clock;
pub mod large_file;
pub mod memory;
pub mod runs;
