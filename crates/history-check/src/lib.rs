//! Checks recorded histories, from reading the input to the report: `anachron check`, `anachron verify`, streams, and the recorder
//! for tests of concurrent code. It infers the model, applies the user's settings, looks for doubts about the verdict, and decides
//! what passes. The parsers are in `formats`, and the algorithms in `checker`.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! The `anachron` crate re-exports [`check`], [`record`] and [`stream`], and the examples use those paths.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | The stages of a check | `check/pipeline.rs` |
//! | Inferring the model | `check/inference.rs` |
//! | The other readings of an ambiguous file | `check/ambiguity.rs` |
//! | The text, JSON and HTML of a result | `check/report/` |

#[cfg(feature = "html")]
pub mod assertion;
pub mod check;
pub mod cluster_support;
pub mod record;
pub mod stream;

/// The memory available to this process, for command-line tools that derive their limits from it.
pub mod memory {
    pub use anachron_budget::memory::{
        ARENA_MAX_VAR, free_memory, memory_allowance, resident_memory, should_share_arena,
    };

    pub use crate::stream::memory::{
        Fit, can_check_history, can_parse_file, estimate_check_fit, estimate_fit, may_be_json_lines,
    };
}
