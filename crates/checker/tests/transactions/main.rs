//! Isolation levels: comparison with an axiomatic oracle, known anomalies, and large histories.

// Tests read files and clocks.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod anomalies;
mod cases;
mod generator;
mod headlines;
mod initial_values;
mod large;
mod oracle;
mod oracle_examples;
mod random;
