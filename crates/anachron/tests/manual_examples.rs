//! Checks that the code in `docs/rust.md` matches the crate's examples, and that the examples run.

#![allow(clippy::disallowed_methods)] // the test reads the manual and the examples

use std::fs;

#[path = "../examples/check-a-history.rs"]
mod check_a_history;
#[path = "../examples/measure-a-sweep.rs"]
mod measure_a_sweep;
#[path = "../examples/run-a-scenario.rs"]
mod run_a_scenario;
#[path = "../examples/shrink-a-failure.rs"]
mod shrink_a_failure;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

#[test]
fn manual_contains_the_examples() {
    let manual = fs::read_to_string(format!("{ROOT}/docs/rust.md")).expect("the manual is readable");
    for name in ["check-a-history", "run-a-scenario"] {
        let text = fs::read_to_string(format!("{ROOT}/crates/anachron/examples/{name}.rs"))
            .expect("the example is readable");
        let (_, code) =
            text.split_once("\n\n").expect("an example starts with a doc comment and a blank line");
        let code = code.replace("pub(crate) fn main", "fn main");
        assert!(manual.contains(&code), "{name} differs from its copy in docs/rust.md");
    }
}

#[test]
fn examples_run() {
    std::env::set_current_dir(ROOT).expect("the repository root exists");
    check_a_history::main().expect("the example succeeds");
    run_a_scenario::main().expect("the example succeeds");
    measure_a_sweep::main().expect("the example succeeds");
    shrink_a_failure::main().expect("the example succeeds");
}
