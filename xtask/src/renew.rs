//! `cargo xtask renew`: regenerates the generated files that are committed to the repository.
//!
//! The order matters: HTML reports embed the script bundle and the WebAssembly module, and the golden files
//! contain the binary's output. Machine-dependent measurements are not regenerated here; each such report
//! starts with the command that regenerates it.
//!
//! Some files need a further step:
//!
//! - No test repeats the long reports, so run `cargo xtask renew long-running` after a fix that changes runs.
//! - If a scenario in `scenarios/weakenings` no longer exposes its bug, delete it and run `anachron mutants BUG --cases
//!   scenarios/weakenings`.
//! - After changing `assignments/runtime.py`, update its three copies. After changing `assignments/generators/`, run
//!   `assignments/generate_scenarios.py`.
//! - The definitions in `docs/concepts.md` are generated from the glossary, so change them there.
//! - If a page names a flag of another program, list that in `crates/cli/tests/it/course/names.rs`.

use std::path::Path;
use std::process::Command;

use crate::step::{OnFailure, Step, run_command, run_selected};
use crate::{binary, cargo_tests, engine, python};

const STEPS: &[Step] = &[
    Step {
        name: "script bundle for HTML pages",
        hint: "building crates/page/web requires Node.js and npm",
        run: |root| {
            let npm = |arguments: &[&str]| {
                run_command(Command::new("npm").current_dir(root.join("crates/page/web")).args(arguments))
            };
            npm(&["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"])?;
            npm(&["run", "--silent", "build"])
        },
    },
    Step {
        name: "WebAssembly engine for HTML pages",
        hint: "see the build output above",
        run: |root| engine::build(root, false),
    },
    Step {
        name: "generated texts in tests/, docs/ and reports/",
        hint: "the golden files were updated, so any remaining test failure needs a fix",
        run: |root| cargo_tests::bless(root, &[]),
    },
    Step {
        name: "notebook in docs/",
        hint: "see the section on the Python package in CONTRIBUTING.md",
        run: python::update_notebook,
    },
    Step {
        name: "long-running reports: mutants, campaign, reproductions",
        hint: "to regenerate one report, run the command at the top of it",
        run: regenerate_long_reports,
    },
];

/// Runs the steps whose names contain one of `filters`, or all steps if there are no filters.
pub(crate) fn run(root: &Path, filters: &[&str]) -> Result<(), String> {
    let filters = if filters.is_empty() { &[""] } else { filters };
    run_selected(&STEPS.iter().collect::<Vec<_>>(), filters, root, OnFailure::Stop)?;
    println!("review the changes with `git diff --stat` before committing");
    Ok(())
}

fn regenerate_long_reports(root: &Path) -> Result<(), String> {
    let anachron = binary::find_or_build_optimized(root)?;

    // Exit code 3 means that a result needs more seeds, which the report states.
    let arguments = ["reproduce", "--report", "reports/reproductions.md"];
    let status = Command::new(&anachron).current_dir(root).args(arguments).status();
    let status = status.map_err(|error| format!("cannot run `anachron reproduce`: {error}"))?;
    if !matches!(status.code(), Some(0 | 3)) {
        return Err(format!("`anachron reproduce` failed ({status})"));
    }

    for arguments in [
        "mutants --generator full --seeds 100 --max-seeds 8000 --report reports/injected-bugs.md",
        "campaign --seeds 0..10_000 --report reports/strategy-campaign.md",
    ] {
        run_command(Command::new(&anachron).current_dir(root).args(arguments.split(' ')))?;
    }
    Ok(())
}
