//! Integration tests for parsing and writing history formats.
//!
//! To regenerate the golden files, run `UPDATE_EXPECT=1 cargo test -p anachron-formats` and review the diff.

// The library must not use files or clocks, but these tests read files and measure time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]
// The cost of building test inputs does not matter.
#![allow(clippy::format_collect)]

mod aliases;
mod clockless;
mod corpus;
mod errors;
mod golden;
mod jepsen;
mod json_events;
mod json_reference;
mod misses;
mod pathological;
mod rewrites;
mod roles;
mod round_trip;
mod spellings;
mod staleness;
mod streams;
mod tables;
mod templates;
mod textbook;
