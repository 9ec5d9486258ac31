//! Fuzz targets for the parsers and the checker.
//!
//! For any input, a parser must return a result or an error, and the checker must return the correct verdict.
//! A [`Target`] is a function that panics if an input violates such a property. Two drivers run the targets:
//! this crate's tests, which generate a fixed number of inputs with [`mutate`], and the coverage-guided
//! fuzzer in the top-level `fuzz/` workspace.
//!
//! Targets do not read the clock or keep state, so failures are reproducible. Time limits are enforced by the
//! drivers.
//!
//! When the fuzzer finds a failing input, add it to `fuzz/corpus/`, which the tests replay.

mod brute_force;
mod cursor;
mod differential;
pub mod mutate;
mod online;
mod parsers;
mod small_history;

/// A property that must hold for any input.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// The name of the target, of its corpus (`fuzz/corpus/NAME/`) and of its binary.
    pub name: &'static str,
    /// Runs the target on one input. Panics if the property is violated.
    pub run: fn(&[u8]),
}

/// All fuzz targets.
pub const TARGETS: [Target; 10] = [
    Target { name: "json_lines", run: parsers::json_lines },
    Target { name: "jepsen_log", run: parsers::jepsen_log },
    Target { name: "edn", run: parsers::edn },
    Target { name: "any_format", run: parsers::any_format },
    Target { name: "stream", run: parsers::stream },
    Target { name: "scenario", run: parsers::scenario },
    Target { name: "certificate", run: parsers::certificate },
    Target { name: "checker", run: differential::checker },
    Target { name: "levels", run: differential::levels },
    Target { name: "online", run: online::online },
];

/// Looks up a target by name.
pub fn target(name: &str) -> Option<Target> {
    TARGETS.into_iter().find(|target| target.name == name)
}
