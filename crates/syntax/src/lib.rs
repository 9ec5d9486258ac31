//! Decodes text, and parses JSON and EDN into records with positions. What the records mean is left to `anachron-formats`.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.

pub mod canonical;
pub mod edn;
mod edn_atom;
pub mod encoding;
pub mod error;
mod gzip;
pub mod json;
pub mod literals;
pub mod names;
pub mod node;
pub mod template;
pub mod timestamp;
pub mod to_json;
