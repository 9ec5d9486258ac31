//! Tests of the public API, which compare rendered text with golden files.
//!
//! `UPDATE_EXPECT=1 cargo test -p anachron-report` rewrites the golden files. Review the changes before
//! committing them.

// The library does no I/O, but its tests read and write golden files.
#![allow(clippy::disallowed_methods)]

mod back_in_time;
mod build;
mod captions;
mod causes;
mod certificates;
mod golden;
mod json_lines;
mod listing;
mod timelines;
mod xml;
