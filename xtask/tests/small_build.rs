//! Checks what the README's first command compiles, which is the command without its default features.

use std::collections::BTreeSet;
use std::process::Command;

/// The packages that only the optional commands need.
const OPTIONAL_PACKAGES: [&str; 13] = [
    "anachron-artefact",
    "anachron-cluster",
    "anachron-cluster-output",
    "anachron-program",
    "anachron-program-output",
    "anachron-site",
    "anachron-supervisor",
    "clap_complete",
    "clap_mangen",
    "httparse",
    "iced-x86",
    "pulldown-cmark",
    "toml",
];

const DEFAULT_BUILD: &str = "--package anachron-cli --edges normal,build";
const SMALL_BUILD: &str = "--package anachron-cli --edges normal,build --no-default-features";

/// Returns a line for each package of a build, with its name, its version and its features.
fn packages(selection: &str) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args([
            "tree",
            "--offline",
            "--locked",
            "--color",
            "never",
            "--prefix",
            "none",
            "--format",
            "{p} {f}",
        ])
        .args(selection.split(' '))
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .map(|line| line.trim_end_matches(" (*)").to_owned())
        .collect()
}

fn name(package: &str) -> &str {
    package.split(' ').next().unwrap_or_default()
}

#[test]
fn only_the_default_build_has_the_optional_packages() {
    let (small, default) = (packages(SMALL_BUILD), packages(DEFAULT_BUILD));
    let has_supervisor = cfg!(all(target_os = "linux", target_arch = "x86_64"));
    for optional in OPTIONAL_PACKAGES {
        let is_in = |build: &BTreeSet<String>| build.iter().any(|package| name(package) == optional);
        assert!(!is_in(&small), "the small build has {optional}");
        if has_supervisor || !["anachron-supervisor", "iced-x86"].contains(&optional) {
            assert!(is_in(&default), "the default build lacks {optional}");
        }
    }
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn tests_reuse_the_dependencies_of_the_small_build() {
    let (small, tests) = (packages(SMALL_BUILD), packages("--workspace"));
    let rebuilt: Vec<&str> = small.difference(&tests).map(|package| name(package)).collect();
    assert_eq!(rebuilt, ["anachron", "anachron-cli", "nix"], "align the features in crates/cli/Cargo.toml");
}

#[test]
fn the_small_build_has_no_zerocopy() {
    // It would take 2% of the build's time, and only replaces a few casts.
    let has_zerocopy = packages(SMALL_BUILD).iter().any(|package| name(package) == "zerocopy");
    assert!(!has_zerocopy, "run `cargo update --package ppv-lite86 --precise 0.2.17`");
}
