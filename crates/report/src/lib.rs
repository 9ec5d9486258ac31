//! Renders histories, traces and verdicts as text, JSON Lines, JUnit XML and SVG.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! [`ReportInput`] holds a history with its verdict and trace. [`timeline()`] draws it, and [`verdict`] formats the result.
//!
//! - The same data and [`Style`] produce the same bytes on every platform.
//! - Untrusted text, such as keys, values and client names, is escaped; see [`text::escape`].
//! - The cause of a violation is derived from the trace. The caller can supply replays that test it.
//!
//! `cause/`, `failure/` and `script/` each have a `statement.rs`, whose values hold the events that prove them. The summaries of a
//! custom strategy may be incomplete, so their silence proves nothing.
//!
//! This crate does not check histories, open files or print.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Grouping a trace into steps | `trace_index/` |
//! | The copies behind a result, and what became of an update at each | `trace_index/observation.rs` and `trace_index/fate.rs` |
//! | Describing the cause of a violation, and choosing its replays | `cause/` |
//! | The part of a cause that shrinking keeps | `cause/mechanism.rs` |
//! | The same facts as captions for the playground | `cause/decisions.rs` |
//! | Tracing other failures backwards, in a second run under the `Investigator` of `monitor` | `failure/` |
//! | What each step of a script did | `script/` |
//! | The wording that all explanations and captions share | `phrases/` |

mod back_in_time;
mod caption;
mod cause;
pub mod certificate;
mod content;
pub mod contradiction;
mod counterexample;
pub mod custom;
mod describe;
mod digest;
mod failure;
mod input;
pub mod jsonl;
pub mod junit;
pub mod levels;
mod listing;
mod lost_writes;
pub mod matrix;
mod message_log;
pub mod notice;
pub mod number;
mod phrases;
pub mod plot;
pub mod script;
mod style;
pub mod text;
mod timeline;
mod trace_index;
mod unsuccessful;
pub mod verdict;
pub mod walkthrough;
mod xml;

pub use crate::describe::{format_time, with_node_names};
pub use cause::{
    BugReplay, Cause, CauseKind, CauseLine, Involved, MAX_CAUSE_LINES, cause, decisions, involved,
};
pub use content::{ReportContent, Span, plain_text};
pub use contradiction::{Contradiction, Tone};
pub use failure::{Failure, FailureTrace};
pub use input::ReportInput;
pub use lost_writes::describe_lost_writes;
pub use style::Style;
pub use timeline::{Marks, NodeName, TimelineInput, Window, cropped_timeline, detailed_timeline, timeline};
pub use trace_index::Terms;
