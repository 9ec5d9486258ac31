//! Text, JSON Lines and JUnit XML from data; decides nothing.
//!
//! Why it exists: a verdict is worth what its reader understands of it. This crate turns a history, a trace and a
//! verdict into what people and programs read.
//!
//! What it promises:
//! - the same data and [`Style`] give the same bytes, anywhere;
//! - foreign text (key names, values, client names, labels) is escaped before it is shown; see [`text::safe`];
//! - the cause chain is told from the trace and labelled as a story: the proof is the verdict's, not this crate's.
//!
//! Left out on purpose: printing (`cli`), and any judgement.

mod account;
mod caption;
mod cause;
pub mod certificate;
pub mod clash;
mod digest;
pub mod jsonl;
pub mod junit;
mod knowledge;
pub mod ladder;
pub mod matrix;
pub mod moments;
pub mod number;
pub mod plot;
mod style;
mod telling;
pub mod text;
mod timeline;
pub mod verdict;
mod words;
mod xml;

pub use crate::words::{moment, with_node_names};
pub use account::{Account, Part, words};
pub use cause::{CauseLine, Involved, MOST_LINES, cause, involved};
pub use clash::{Clash, Tone};
pub use style::Style;
pub use telling::Telling;
pub use timeline::{Marks, NodeName, Picture, Window, timeline};
