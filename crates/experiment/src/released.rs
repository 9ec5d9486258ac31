//! The result types of the released API, and the functions that return them.
//!
//! Inside the program, the result of a run is an [`Assessment`](crate::assess::Assessment). The types here are frozen forms of
//! it for the library's users. `clippy.toml` bans them from every other module. `checks` migrates the scenario files of releases.

#![expect(clippy::disallowed_types)]

pub(crate) mod campaign;
pub(crate) mod catalogue;
pub(crate) mod checks;
pub(crate) mod mutants;
pub(crate) mod run_failure;
pub(crate) mod run_result;
pub(crate) mod sweep;
pub(crate) mod tally;
