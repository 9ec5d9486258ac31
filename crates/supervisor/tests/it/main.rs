//! Runs C, Rust, Python and Go programs in virtual time.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod determinism;
mod diagnostics;
mod programs;
mod races;
mod traps;
