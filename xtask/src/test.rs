//! `cargo xtask test`: the project's checks, in three tiers. To add a check, add a [`Step`] to one of them.
//!
//! - The quick tier is for a newcomer. It needs only Rust, and reuses the build of the README's first command.
//! - The full tier (`--all`) runs every test. CI runs it after the quick tier, and together they should take under 45 minutes on
//!   two cores.
//! - The release tier (`--release`) adds packages, other platforms, and larger samples of the same tests.
//!
//! Each run prints the time of every step. That of every test is saved under `target/`: in a `junit.xml` by nextest and pytest, and
//! in `tests.tap` for the browser.

use std::path::Path;

use crate::skips::record_skip;
use crate::step::{OnFailure, Stage, Step, run_all, run_command, run_selected};
use crate::tools::{Tool, succeeds};
use crate::{
    cargo, cargo_tests, compatibility, dependencies, determinism_rules, dist, emulation, false_alarms,
    fingerprints, installation, instructions, page, portability, python, released_binary, released_scenarios,
    starter, target_dir, tools,
};

const QUICK_TIER: &[Stage<'_>] = &[&[&[QUICK_STEP]]];

/// The Rust tests have the machine to themselves, because some have time limits.
const FULL_TIER: &[Stage<'_>] = &[&[BUILD_STEPS, LINT_STEPS], &[RUST_STEPS], &[BROWSER_STEPS, PYTHON_STEPS]];

const RELEASE_TIER: &[Stage<'_>] = &[
    &[&[TOOLS_STEP]],
    &[ARCHIVE_STEPS, PORTABILITY_STEPS],
    &[ALL_CASES_STEPS],
    &[PLATFORM_STEPS, PACKAGE_STEPS],
];

const QUICK_STEP: Step = Step {
    name: "quick tests",
    hint: "rerun one test with `cargo test -p <CRATE> <NAME>`, or update golden files with `cargo xtask bless`",
    run: cargo_tests::run_quick,
};

const TOOLS_STEP: Step =
    Step { name: "tools", hint: "install the missing tool and try again", run: check_tools };

const PORTABILITY_HINT: &str = "this step compiles the last commit; put platform-specific code behind `#[cfg]`, and read no file through a symbolic link";

const EMULATION_HINT: &str =
    "this step builds the last commit; the files of both binaries are in target/emulation/<TARGET> runs";

const PYTHON_HINT: &str = "see the section on the Python package in CONTRIBUTING.md";

const STARTER_HINT: &str = "the crate's templates are in crates/cli/src/commands/new";

const WORKSPACE_HINT: &str =
    "run Cargo in the workspace's directory; it has its own Cargo.lock, which `cargo check` updates";

const BUILD_STEPS: &[Step] = &[
    Step { name: "build", hint: "fix the compiler's errors", run: cargo_tests::build },
    Step { name: "starter crate", hint: STARTER_HINT, run: starter::check },
];

/// These steps do not need the build of the tests.
const LINT_STEPS: &[Step] = &[
    TOOLS_STEP,
    Step {
        name: "format",
        hint: "run `cargo fmt --all`",
        run: |root| run_command(cargo(root).args(["fmt", "--all", "--check"])),
    },
    Step { name: "file names", hint: "rename the files", run: portability::check_file_names },
    Step {
        name: "lints",
        hint: "fix clippy's warnings, or add an `#[allow]` with a comment that justifies it",
        run: |root| {
            let mut command = cargo(root);
            command.args(["clippy", "--quiet", "--workspace", "--all-targets", "--locked"]);
            run_command(command.args(["--", "-D", "warnings"]))
        },
    },
    Step {
        name: "determinism rules in clippy.toml",
        hint: "every path in clippy.toml must exist and have a test case in xtask/src/determinism_rules.rs",
        run: determinism_rules::check,
    },
    Step {
        name: "dependencies",
        hint: "see deny.toml for the dependency policy and its exceptions",
        run: dependencies::check,
    },
    Step {
        name: "third-party licences",
        hint: "xtask/licences has the notices of crates that are published without one",
        run: dist::check_licences,
    },
    Step { name: "workflows", hint: "fix the files in .github/workflows", run: check_workflows },
    Step {
        name: "library without features",
        hint: "code that only checks histories must not use an optional dependency",
        run: |root| compatibility::check_features(root, &[""]),
    },
    Step { name: "WebAssembly crate", hint: WORKSPACE_HINT, run: compatibility::check_wasm },
    Step { name: "tests of separate workspaces", hint: WORKSPACE_HINT, run: compatibility::test_workspaces },
];

const RUST_STEPS: &[Step] = &[Step {
    name: "Rust tests",
    hint: "rerun one test with `cargo test --profile ci --workspace <NAME>`, or update golden files with `cargo xtask bless`",
    run: cargo_tests::run_all,
}];

const BROWSER_STEPS: &[Step] = &[
    Step {
        name: "doctests",
        hint: "rerun one with `cargo test -p <CRATE> --doc <NAME>`",
        run: cargo_tests::run_doctests,
    },
    Step {
        name: "HTML report and site pages",
        hint: "the tests are in crates/page/web/test; to rebuild the bundle, run `npm run build` in crates/page/web",
        run: page::run,
    },
];

const PYTHON_STEPS: &[Step] = &[
    Step {
        name: "released scenarios",
        hint: "the files in target/released-scenarios must pass, unless xtask/outdated-scenarios.txt lists them",
        run: released_scenarios::check,
    },
    Step { name: "Python package", hint: PYTHON_HINT, run: python::run },
];

/// Later steps test the binary from the archive.
const ARCHIVE_STEPS: &[Step] = &[
    Step {
        name: "archive and wheel",
        hint: "run `cargo xtask dist` and inspect target/distrib",
        run: installation::check_archive_and_wheel,
    },
    Step {
        name: "optimized fingerprints",
        hint: "a run must not depend on the profile or the platform; see crates/experiment/tests/it/determinism.rs",
        run: fingerprints::check,
    },
];

const PORTABILITY_STEPS: &[Step] = &[
    Step { name: "portability to Windows", hint: PORTABILITY_HINT, run: portability::check_windows },
    Step { name: "portability to macOS", hint: PORTABILITY_HINT, run: portability::check_macos },
];

const ALL_CASES_STEPS: &[Step] = &[
    Step {
        name: "all cases with the optimized binary",
        hint: "rerun one test with `ANACHRON_ALL_CASES=1 ANACHRON_PROGRAM=<PATH> cargo test --profile ci --workspace <NAME>`",
        run: cargo_tests::run_all_cases,
    },
    Step { name: "all cases in Python", hint: PYTHON_HINT, run: python::run_all_cases },
    Step {
        name: "every scenario in a browser",
        hint: "the tests are in crates/page/web/test, and need `ANACHRON_ALL_CASES=1` to visit every scenario",
        run: page::run_all_cases,
    },
];

const PLATFORM_STEPS: &[Step] = &[
    Step {
        name: "false alarms",
        hint: "replay the failing run, and correct either the rule or the strategy",
        run: false_alarms::check,
    },
    Step {
        name: "last release's binary",
        hint: "restore the released behaviour, or list the correction in crates/cli/tests/it/journeys/released.rs",
        run: released_binary::check,
    },
    Step {
        name: "instruction counts",
        hint: "profile the command with `valgrind --tool=callgrind` in target/last-release, which has its inputs",
        run: instructions::check,
    },
    Step { name: "emulated Windows (Wine)", hint: EMULATION_HINT, run: emulation::check_windows },
    Step { name: "emulated Arm Linux (QEMU)", hint: EMULATION_HINT, run: emulation::check_arm },
];

const PACKAGE_STEPS: &[Step] = &[
    Step { name: "rustdoc", hint: "fix rustdoc's warnings", run: check_rustdoc },
    Step {
        name: "warnings in separate workspaces",
        hint: WORKSPACE_HINT,
        run: compatibility::lint_workspaces,
    },
    Step {
        name: "optional features",
        hint: "the library must build with any of its features",
        run: |root| {
            compatibility::check_features(root, &["html,serde", "artefacts", "programs", "clusters", "site"])
        },
    },
    Step { name: "first commands of the starter", hint: STARTER_HINT, run: starter::run_printed_commands },
    Step {
        name: "crate packages",
        hint: "a crate may use only the files that `include` lists in its manifest",
        run: installation::check_crates,
    },
    Step {
        name: "installation from Git",
        hint: "this step builds the last commit, without any uncommitted changes",
        run: installation::check_git_installs,
    },
];

/// This step belongs to no tier. The CI workflow runs it by name on each platform.
const PORTABLE_STEP: Step = Step {
    name: "portable crates",
    hint: "rerun one test with `cargo test -p <CRATE> <NAME>`",
    run: cargo_tests::run_portable,
};

/// Runs the quick tier, the full tier (`--all`), the release tier (`--release`), or the steps whose names contain one of
/// `arguments`.
pub(crate) fn run(root: &Path, arguments: &[&str]) -> Result<(), String> {
    match arguments {
        [] => {
            run_all(QUICK_TIER, root, OnFailure::Stop)?;
            println!("note: `cargo xtask test --all` runs the lints and every test");
        }
        ["--all"] => run_all(FULL_TIER, root, OnFailure::Continue)?,
        ["--release"] => run_all(RELEASE_TIER, root, OnFailure::Continue)?,
        filters => run_selected(&all_steps(), filters, root, OnFailure::Continue)?,
    }
    println!("Every step has passed.");
    Ok(())
}

fn all_steps() -> Vec<&'static Step> {
    // The first stage of the release tier repeats a step of the full tier.
    let stages = QUICK_TIER.iter().chain(FULL_TIER).chain(&RELEASE_TIER[1..]);
    stages.flat_map(|lists| lists.iter().copied().flatten()).chain([&PORTABLE_STEP]).collect()
}

/// Tools that the tests require on Linux.
const REQUIRED_TOOLS: [Tool; 1] = [(&["python3"], "python3")];

/// Tools that only some tests use: to run node programs in other languages, convert plots to PDF, trace disk writes, build
/// container images, and inspect a cluster's processes and packets.
const OPTIONAL_TOOLS: [Tool; 13] = [
    (&["g++"], "g++"),
    (&["javac"], "default-jdk-headless"),
    (&["openssl"], "openssl"),
    (&["ps"], "procps"),
    (&["busybox"], "busybox-static"),
    (&["umoci"], "umoci"),
    (&["gdb"], "gdb"),
    (&["tshark"], "tshark"),
    (&["go"], "golang-go"),
    (&["node"], "nodejs"),
    (&["rsvg-convert"], "librsvg2-bin"),
    (&["strace"], "strace"),
    (&["valgrind"], "valgrind"),
];

fn check_tools(root: &Path) -> Result<(), String> {
    for (arguments, install) in [
        (["fmt", "--version"], "rustup component add rustfmt"),
        (["clippy", "--version"], "rustup component add clippy"),
    ] {
        if !succeeds(cargo(root).args(arguments)) {
            return Err(format!("`cargo {}` not found\nhint: run `{install}`", arguments[0]));
        }
    }
    if cfg!(target_os = "linux")
        && let Some(missing) = tools::ensure_installed(&REQUIRED_TOOLS)
    {
        return Err(format!(
            "`{missing}` not found, but the tests require it\nhint: run `apt-get install {missing}`"
        ));
    }
    // Installs the optional tools if `ANACHRON_INSTALL=1`. A test that needs a missing one reports that
    // it was skipped.
    let _ = tools::ensure_installed(&OPTIONAL_TOOLS);
    Ok(())
}

/// Fails if rustdoc warns about any item of a library. It has a target directory of its own, so that it blocks no other step.
fn check_rustdoc(root: &Path) -> Result<(), String> {
    let mut command = cargo(root);
    command.args(["doc", "--workspace", "--lib", "--no-deps", "--document-private-items"]);
    command
        .args(["--locked", "--keep-going", "--quiet", "--target-dir"])
        .arg(target_dir(root).join("rustdoc"));
    run_command(command.env("RUSTDOCFLAGS", "--deny=warnings"))?;
    Ok(())
}

fn check_workflows(root: &Path) -> Result<(), String> {
    let Some(mut actionlint) = tools::find_or_install(root, "actionlint", &["actionlint", "shellcheck"])?
    else {
        record_skip("workflows: `actionlint` not found");
        return Ok(());
    };
    run_command(actionlint.current_dir(root))?;
    Ok(())
}
