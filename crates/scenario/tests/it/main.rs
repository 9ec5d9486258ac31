//! Integration tests for the scenario file format: the catalogue, error messages and serialization.

#![allow(clippy::disallowed_methods)] // these tests read scenario files from disk

mod captions;
mod catalogue;
mod errors;
mod faults;
mod manual;
mod minimal;
mod round_trip;
