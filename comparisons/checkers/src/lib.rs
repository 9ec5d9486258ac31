//! Benchmarks Anachron against the linearizability checkers on crates.io.
//!
//! Each checker receives the same history in its native input format, with the most efficient sequential specification
//! that we could write for it. It runs in a separate process, under the same time and memory limits.
//!
//! - Histories are generated from a seed by `anachron_checker::testing`. Each process reports a hash of its history, and
//!   the hashes must match.
//! - Verdicts must agree, and no checker may reject a history that is linearizable by construction. Otherwise the
//!   benchmark aborts and prints the command that reproduces the mismatch.
//! - The entire report is generated, including the list of histories on which another checker is faster.

pub mod calls;
pub mod checkers;
pub mod family;
pub mod format;
pub mod job;
pub mod plot;
pub mod report;
pub mod runner;
pub mod sequential;
mod summary;
