//! Answers the requests of an HTML report, whose reader has edited a scenario, a script or a history.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! The separate Cargo workspace in `wasm/` exports [`handle_request`] from a WebAssembly module, which `cargo xtask engine` builds
//! and stores in `crates/page/engine/`. The commands embed that module, and do not compile this crate.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | The list of requests, and the limits of a browser | `requests.rs` |
//! | Running a report's edited scenario as the command does | `report.rs` |
//! | Simulating the playground's edited scenario again from the start | `playground.rs` |
//! | Running, saving and exploring a script | `script.rs` |
//! | Opening a cell of the report of many runs | `grid.rs` |
//! | Detecting a stale module | `manifest.rs` |

mod derived_run;
mod explore;
mod grid;
mod manifest;
mod playground;
mod report;
mod requests;
mod script;
mod shrink;

pub use manifest::engine_manifest;
pub use requests::handle_request;
