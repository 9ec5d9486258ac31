//! `cargo xtask test`: the project's checks, in three tiers.
//!
//! The quick tier needs only Rust and Python. CI runs it and then the slow tier, which has its own build; together they
//! must stay under 65 minutes on two cores from a cold start. One runner may take three times as long as another, so a test that
//! takes more than about ten seconds should run a sample. The release tier runs all cases, and has the longest tests and the checks
//! that need further builds. To add a check, add a [`Step`] to one of the lists below.
//!
//! The quick tier uses the `quick` profile, which has no debug assertions or overflow checks. The other tiers have both. Each
//! run prints the time of every step. That of every test is saved under `target/`: in a `junit.xml` by nextest and pytest, and
//! in `tests.tap` for the browser. Randomized tests run a sample of their cases, and the browser tests a sample of the
//! pages, presets, seeds and screen sizes, unless `ANACHRON_ALL_CASES=1` is set, as it is in the release tier.
//!
//! If you repeat the quick tier while you edit, set `CARGO_INCREMENTAL=1`. A rebuild after a small edit can then take as little
//! as a quarter of the CPU time.

use std::path::Path;
use std::process::ExitCode;

use crate::step::{Counts, OnFailure, Phase, Step, run_all, run_command};
use crate::tools::{Tool, succeeds};
use crate::{
    cargo, cargo_tests, compatibility, dependencies, determinism_rules, dist, emulation, false_alarms,
    fingerprints, installation, instructions, page, portability, python, released_binary, released_scenarios,
    target_dir, tools,
};

/// The first step of every tier.
const TOOLS_STEP: Step =
    Step { name: "tools", hint: "install the missing tool and try again", run: check_tools };

const QUICK_STEPS: &[Step] = &[
    TOOLS_STEP,
    Step {
        name: "format",
        hint: "run `cargo fmt --all`",
        run: |root, _| run_command(cargo(root).args(["fmt", "--all", "--check"])),
    },
    Step {
        name: "quick tests",
        hint: "rerun one test with `cargo test -p <CRATE> <NAME>`, or update golden files with `cargo xtask bless`",
        run: cargo_tests::run_quick,
    },
];

/// The first phase of the slow tier.
const BUILD_STEPS: &[Step] = &[
    Step { name: "file names", hint: "rename the files", run: portability::check_file_names },
    Step {
        name: "doctests",
        hint: "rerun one with `cargo test -p <CRATE> --doc <NAME>`",
        run: cargo_tests::run_doctests,
    },
    Step {
        name: "lints",
        hint: "fix clippy's warnings, or add an `#[allow]` with a comment that justifies it",
        run: |root, _| {
            let mut command = cargo(root);
            command.args(["clippy", "--workspace", "--all-targets", "--locked", "--", "-D", "warnings"]);
            run_command(&mut command)
        },
    },
];

const PORTABILITY_HINT: &str = "this step compiles the last commit; put platform-specific code behind `#[cfg]`, and read no file through a symbolic link";

const EMULATION_HINT: &str =
    "this step builds the last commit; the files of both binaries are in target/emulation/<TARGET> runs";

const PYTHON_HINT: &str = "see the section on the Python package in CONTRIBUTING.md";

/// The steps that use the idle time of the slow tier. They must not lock the main target directory.
const SLOW_IDLE_STEPS: &[Step] = &[
    Step {
        name: "dependencies",
        hint: "see deny.toml for the dependency policy and its exceptions",
        run: dependencies::check,
    },
    Step {
        name: "third-party licences",
        hint: "xtask/licences has the notices of crates that are published without one",
        run: |root, _| dist::check_licences(root),
    },
    Step {
        name: "determinism rules in clippy.toml",
        hint: "every path in clippy.toml must exist and have a test case in xtask/src/determinism_rules.rs",
        run: |root, _| determinism_rules::check(root),
    },
    Step { name: "workflows", hint: "fix the files in .github/workflows", run: check_workflows },
    Step {
        name: "library without features",
        hint: "code that only checks histories must not use an optional dependency",
        run: |root, counts| compatibility::check_features(root, &[""], counts),
    },
];

/// The second phase of the slow tier. Only idle steps run alongside it, because some tests have time limits.
const SLOW_TEST_STEPS: &[Step] = &[Step {
    name: "slow tests",
    hint: "rerun one test with `ANACHRON_ALL_CASES=1 cargo test -p <CRATE> <NAME>`",
    run: cargo_tests::run_slow,
}];

/// The last phase of the slow tier.
const BROWSER_STEPS: &[Step] = &[Step {
    name: "HTML report and site pages",
    hint: "the tests are in crates/page/web/test; to rebuild the bundle, run `npm run build` in crates/page/web",
    run: page::run,
}];

/// Steps that use little CPU time. They run alongside [`BROWSER_STEPS`].
const PYTHON_STEPS: &[Step] = &[
    Step { name: "Python package", hint: PYTHON_HINT, run: python::run },
    Step {
        name: "released scenarios",
        hint: "the files in target/released-scenarios must pass, unless xtask/outdated-scenarios.txt lists them",
        run: released_scenarios::check,
    },
];

/// The first phase of the release tier. Later steps test the binary from the archive.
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

/// Steps that run alongside [`ARCHIVE_STEPS`], whose build mostly uses one core.
const PORTABILITY_STEPS: &[Step] = &[
    Step { name: "portability to Windows", hint: PORTABILITY_HINT, run: portability::check_windows },
    Step { name: "portability to macOS", hint: PORTABILITY_HINT, run: portability::check_macos },
];

/// The second phase of the release tier. Only idle steps run alongside it, because some tests have time limits.
const RELEASE_TEST_STEPS: &[Step] = &[Step {
    name: "all tests with the optimized binary",
    hint: "rerun one test with `ANACHRON_ALL_CASES=1 ANACHRON_PROGRAM=<PATH> cargo test -p <CRATE> <NAME>`",
    run: cargo_tests::run_release,
}];

/// The last phase of the release tier.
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
    Step {
        name: "every scenario in a browser",
        hint: "the tests are in crates/page/web/test, and need `ANACHRON_ALL_CASES=1` to visit every scenario",
        run: page::run_all_cases,
    },
    Step { name: "emulated Windows (Wine)", hint: EMULATION_HINT, run: emulation::check_windows },
    Step { name: "emulated Arm Linux (QEMU)", hint: EMULATION_HINT, run: emulation::check_arm },
];

/// Steps that run alongside [`PLATFORM_STEPS`].
const RELEASE_PYTHON_STEPS: &[Step] =
    &[Step { name: "all Python tests", hint: PYTHON_HINT, run: python::run_all_cases }];

/// The steps that use the idle time of the release tier. They must not lock the main target directory.
const RELEASE_IDLE_STEPS: &[Step] = &[
    Step { name: "rustdoc", hint: "fix rustdoc's warnings", run: check_rustdoc },
    Step {
        name: "separate workspaces",
        hint: "each separate workspace has its own Cargo.lock, which `cargo check` updates",
        run: compatibility::lint_all_workspaces,
    },
    Step {
        name: "dependent programs",
        hint: "the library must build with any of its features, and the examples of other projects' libraries must pass their tests",
        run: compatibility::check_dependents,
    },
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

/// Steps that belong to no tier and run only by name, in jobs of their own in the CI workflow.
const EXTRA_STEPS: &[Step] = &[Step {
    name: "portable crates",
    hint: "rerun one test with `cargo test -p <CRATE> <NAME>`",
    run: cargo_tests::run_portable,
}];

/// Runs the quick tier, the slow tier (`--slow`), the release tier (`--release`), or the steps whose names contain one
/// of `arguments`. Only the quick tier stops at the first step that fails.
///
/// The last line of output gives the numbers of passed, failed and skipped tests.
pub(crate) fn run(root: &Path, arguments: &[&str]) -> ExitCode {
    let groups = [
        QUICK_STEPS,
        BUILD_STEPS,
        SLOW_IDLE_STEPS,
        SLOW_TEST_STEPS,
        BROWSER_STEPS,
        PYTHON_STEPS,
        ARCHIVE_STEPS,
        PORTABILITY_STEPS,
        RELEASE_TEST_STEPS,
        PLATFORM_STEPS,
        RELEASE_PYTHON_STEPS,
        RELEASE_IDLE_STEPS,
        EXTRA_STEPS,
    ];
    let all_steps = || groups.into_iter().flatten();
    let phases = match arguments {
        [] => vec![Phase::new(QUICK_STEPS)],
        ["--slow"] => vec![
            Phase::new([&TOOLS_STEP]),
            Phase::new(BUILD_STEPS),
            Phase::new(SLOW_TEST_STEPS),
            Phase::new(BROWSER_STEPS).with_background(PYTHON_STEPS),
        ],
        ["--release"] => vec![
            Phase::new([&TOOLS_STEP]),
            Phase::new(ARCHIVE_STEPS).with_background(PORTABILITY_STEPS),
            Phase::new(RELEASE_TEST_STEPS),
            Phase::new(PLATFORM_STEPS).with_background(RELEASE_PYTHON_STEPS),
        ],
        filters => {
            let is_unknown = |filter: &&&str| !all_steps().any(|step| step.name.contains(**filter));
            if let Some(filter) = filters.iter().find(is_unknown) {
                let names: Vec<&str> = all_steps().map(|step| step.name).collect();
                eprintln!(
                    "error: no step matches `{filter}`\nhint: the steps are:\n  {}",
                    names.join("\n  ")
                );
                return ExitCode::from(2);
            }
            let is_selected = |step: &&Step| filters.iter().any(|filter| step.name.contains(filter));
            vec![Phase::new(all_steps().filter(is_selected))]
        }
    };
    let idle_steps = match arguments {
        ["--slow"] => SLOW_IDLE_STEPS,
        ["--release"] => RELEASE_IDLE_STEPS,
        _ => &[],
    };
    let on_failure = if arguments.is_empty() { OnFailure::Stop } else { OnFailure::Continue };
    let (counts, result) = run_all(&phases, idle_steps, root, on_failure);
    match &result {
        Err(error) => println!("\nerror: {error}"),
        Ok(()) if arguments.is_empty() => {
            println!("note: `cargo xtask test --slow` runs the lints and the slow tests");
        }
        Ok(()) => {}
    }
    // A failed step counts as one failure even if it runs no tests.
    let failed = counts.failed.max(u64::from(result.is_err()));
    println!("{} passed, {failed} failed, {} skipped", counts.passed, counts.skipped);
    if result.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Tools that the tests require on Linux.
const REQUIRED_TOOLS: [Tool; 1] = [(&["python3"], "python3")];

/// Tools that only some tests use: to run Go and JavaScript node programs, convert plots to PDF, trace
/// disk writes, build container images, and inspect a cluster's processes and packets.
const OPTIONAL_TOOLS: [Tool; 9] = [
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

fn check_tools(root: &Path, _: &mut Counts) -> Result<(), String> {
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

/// Fails if rustdoc warns about any item of a library. It has a target directory of its own, because it is an idle step.
fn check_rustdoc(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let mut command = cargo(root);
    command.args(["doc", "--workspace", "--lib", "--no-deps", "--document-private-items"]);
    command
        .args(["--locked", "--keep-going", "--quiet", "--target-dir"])
        .arg(target_dir(root).join("rustdoc"));
    run_command(command.env("RUSTDOCFLAGS", "--deny=warnings"))?;
    counts.passed += 1;
    Ok(())
}

fn check_workflows(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let Some(mut actionlint) = tools::find_or_install(root, "actionlint", &["actionlint", "shellcheck"])?
    else {
        counts.skip("workflows: `actionlint` not found");
        return Ok(());
    };
    run_command(actionlint.current_dir(root))?;
    counts.passed += 1;
    Ok(())
}
