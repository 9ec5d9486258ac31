//! Checks the crates' dependencies against the table in `ARCHITECTURE.md`.
//!
//! The table may omit transitive dependencies (sim → node → vocabulary). Development dependencies count too,
//! so even the checker's tests cannot use the simulator. They may only add `formats`, to read their histories. Inside
//! `experiment`, the top-level modules must form no cycle.

#[path = "edges/modules.rs"]
mod modules;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

type Edges = BTreeMap<String, BTreeSet<String>>;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask is inside the workspace").to_owned()
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Parses the crate table, whose columns are the name, the purpose and the dependencies.
fn parse_table(architecture: &str) -> Edges {
    let rows = architecture.lines().skip_while(|line| !line.starts_with("| crate")).skip(2);
    rows.take_while(|line| line.starts_with('|'))
        .map(|line| {
            let cells: Vec<&str> = line.trim_matches('|').split('|').map(str::trim).collect();
            let [name, _, depends] = cells.as_slice() else { panic!("expected three cells: {line}") };
            let names = depends.split([',', ' ']).map(|name| name.trim_matches('`'));
            let names = names.filter(|name| !name.is_empty() && *name != "–").map(str::to_owned);
            (name.trim_matches('`').to_owned(), names.collect())
        })
        .collect()
}

/// Returns the transitive dependencies of `name`.
fn reachable(edges: &Edges, name: &str) -> BTreeSet<String> {
    let mut visited = BTreeSet::new();
    let mut stack = vec![name.to_owned()];
    while let Some(next) = stack.pop() {
        for dependency in edges.get(&next).unwrap_or_else(|| panic!("the table has no row for {next}")) {
            if visited.insert(dependency.clone()) {
                stack.push(dependency.clone());
            }
        }
    }
    visited
}

/// Returns the names of a manifest's dependencies of all kinds.
fn dependencies(manifest: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let mut in_dependencies = false;
    for line in manifest.lines().map(str::trim) {
        if let Some(section) = line.strip_prefix('[') {
            let section = section.trim_end_matches(']');
            in_dependencies = section.ends_with("dependencies");
            // A `[dependencies.name]` header declares one dependency.
            if let Some((_, name)) = section.split_once("dependencies.") {
                names.insert(name.trim_matches('"').to_owned());
            }
        } else if in_dependencies
            && !line.starts_with('#')
            && let Some(name) = line.split(['.', '=', ' ']).next().filter(|name| !name.is_empty())
        {
            names.insert(name.trim_matches('"').to_owned());
        }
    }
    names
}

/// Returns the dependencies in `manifests` that the table does not allow.
fn forbidden_edges(edges: &Edges, manifests: &BTreeMap<String, String>) -> Vec<String> {
    let mut violations = Vec::new();
    for (name, manifest) in manifests {
        let allowed = reachable(edges, name);
        for dependency in dependencies(manifest) {
            if let Some(other) = dependency.strip_prefix("anachron-")
                && !allowed.contains(other)
            {
                violations.push(format!("{name} → {other}"));
            }
        }
    }
    violations
}

fn manifests() -> BTreeMap<String, String> {
    let entries = fs::read_dir(root().join("crates")).expect("`crates` is readable");
    entries
        .map(|entry| entry.expect("a directory entry").path())
        .map(|path| {
            let name = path.file_name().expect("a name").to_string_lossy().into_owned();
            (name, read(&path.join("Cargo.toml")))
        })
        .collect()
}

/// Returns `manifest` without its development dependency on `name`. A dependency of any other kind stays.
fn without_development_dependency(manifest: &str, name: &str) -> String {
    let mut section = "";
    let mut kept = Vec::new();
    for line in manifest.lines() {
        if line.starts_with('[') {
            section = line;
        }
        if section != "[dev-dependencies]" || line.split(['.', '=', ' ']).next() != Some(name) {
            kept.push(line);
        }
    }
    kept.join("\n")
}

#[test]
fn only_a_development_dependency_is_excused() {
    for (section, is_kept) in [("[dev-dependencies]", false), ("[dependencies]", true)] {
        let manifest = format!("{section}\nanachron-formats.workspace = true\n");
        let remaining = dependencies(&without_development_dependency(&manifest, "anachron-formats"));
        assert_eq!(remaining.contains("anachron-formats"), is_kept, "{section}");
    }
}

#[test]
fn dependencies_match_architecture_table() {
    let edges = parse_table(&read(&root().join("ARCHITECTURE.md")));
    let mut manifests = manifests();
    let checker = without_development_dependency(&manifests["checker"], "anachron-formats");
    manifests.insert("checker".to_owned(), checker);

    assert_eq!(edges.keys().collect::<Vec<_>>(), manifests.keys().collect::<Vec<_>>(), "one row per crate");
    let violations = forbidden_edges(&edges, &manifests);
    assert!(violations.is_empty(), "dependencies missing from ARCHITECTURE.md: {}", violations.join(", "));
}

#[test]
fn checker_and_strategies_are_isolated() {
    let edges = parse_table(&read(&root().join("ARCHITECTURE.md")));
    let checker_deps: BTreeSet<String> =
        ["history", "sorted", "syntax", "vocabulary"].map(str::to_owned).into();
    assert_eq!(reachable(&edges, "checker"), checker_deps);
    let replication_deps: BTreeSet<String> = ["node", "sorted", "vocabulary"].map(str::to_owned).into();
    assert_eq!(reachable(&edges, "replication"), replication_deps);
}

#[test]
fn checking_crates_know_nothing_of_simulation() {
    let edges = parse_table(&read(&root().join("ARCHITECTURE.md")));
    for name in ["history-check", "budget", "formats"] {
        let used = reachable(&edges, name);
        for simulating in ["experiment", "sim", "scenario", "replication", "explore", "monitor"] {
            assert!(!used.contains(simulating), "{name} depends on {simulating}");
        }
    }
    assert!(manifests()["anachron"].contains("anachron-experiment = { workspace = true, optional = true }"));
}

/// Returns each rendering crate that can reach the simulator, through dependencies of any kind.
fn simulating_renderers(manifests: &BTreeMap<String, String>) -> Vec<String> {
    let own_dependencies = |manifest| {
        dependencies(manifest)
            .iter()
            .filter_map(|name| name.strip_prefix("anachron-"))
            .map(str::to_owned)
            .collect()
    };
    let edges: Edges =
        manifests.iter().map(|(name, manifest)| (name.clone(), own_dependencies(manifest))).collect();

    let mut found = Vec::new();
    for renderer in
        ["report", "page", "run-output", "sweep-output", "studies-output", "program-output", "cluster-output"]
    {
        let used = reachable(&edges, renderer);
        let simulating = ["sim", "experiment", "supervisor"].into_iter().filter(|&name| used.contains(name));
        found.extend(simulating.map(|name| format!("{renderer} → {name}")));
    }
    found
}

#[test]
fn renderers_cannot_reach_the_simulator() {
    let found = simulating_renderers(&manifests());
    assert!(
        found.is_empty(),
        "compute this in `analysis`, `sweep` or `studies`, and pass the result to the renderer: {found:?}"
    );
}

#[test]
fn detects_renderer_that_reaches_the_simulator() {
    let with_dependency = |name: &str, dependency: &str| {
        let mut manifests = manifests();
        manifests.get_mut(name).expect("the crate exists").extend(["\n[dependencies]\n", dependency]);
        simulating_renderers(&manifests)
    };

    let optional =
        with_dependency("run-output", "anachron-experiment = { workspace = true, optional = true }");
    assert_eq!(
        optional,
        [
            "run-output → sim",
            "run-output → experiment",
            "sweep-output → sim",
            "sweep-output → experiment",
            "studies-output → sim",
            "studies-output → experiment",
            "cluster-output → sim",
            "cluster-output → experiment"
        ]
    );
    let through_data = with_dependency("findings", "anachron-strategies.workspace = true");
    assert_eq!(
        through_data,
        [
            "run-output → sim",
            "sweep-output → sim",
            "studies-output → sim",
            "program-output → sim",
            "cluster-output → sim"
        ]
    );
    let indirect = with_dependency("statistics", "anachron-explore.workspace = true");
    assert_eq!(
        indirect,
        [
            "report → sim",
            "page → sim",
            "run-output → sim",
            "sweep-output → sim",
            "studies-output → sim",
            "program-output → sim",
            "cluster-output → sim"
        ]
    );
}

/// Returns the dependencies that are part of a cycle.
fn edges_in_cycles(edges: &Edges) -> Vec<String> {
    let mut found = Vec::new();
    for (from, targets) in edges {
        let closing = targets.iter().filter(|to| reachable(edges, to).contains(from));
        found.extend(closing.map(|to| format!("{from} → {to}")));
    }
    found
}

#[test]
fn modules_are_layered() {
    let source = root().join("crates/experiment/src");
    let relative = |file: &Path| file.strip_prefix(&source).unwrap().to_string_lossy().replace('\\', "/");
    let sources = rust_files(&source).iter().map(|file| (relative(file), read(file))).collect();
    let edges = modules::dependencies(&sources);

    assert!(edges["campaign"].contains("prepare"), "{edges:?}");
    let cycles = edges_in_cycles(&edges);
    assert!(
        cycles.is_empty(),
        "the modules of `experiment` form a cycle; move shared code down: {cycles:#?}"
    );
}

#[test]
fn detects_module_cycle_however_it_is_written() {
    let cycles = |file: &str, text: &str| {
        let sources = [
            ("lib.rs", "pub use high::{Named, Other};\npub use high::*;"),
            (
                "high.rs",
                "use crate::low::Shared;\npub fn globbed() {}\nimpl Shared {\n    fn added(&self) {}\n}",
            ),
            ("low.rs", "pub struct Shared;"),
            (file, text),
        ];
        edges_in_cycles(&modules::dependencies(
            &sources.map(|(name, text)| (name.to_owned(), text.to_owned())).into(),
        ))
    };

    for text in [
        "use crate::high::Named;",
        "use crate::{other::{a, b},\n    high::Named};",
        "use super::super::high;",
        "fn f() { crate::high::g() }",
        "use crate::Other;",
        "use crate::globbed;",
        "fn f(shared: Shared) { shared.added() }",
    ] {
        assert_eq!(cycles("low/part.rs", text), ["high → low", "low → high"], "{text}");
    }
    for text in [
        "use crate::other::{high, Old};",
        "use crate::high::migrate::upgrade;",
        "use super::high;",
        "/// See [`crate::high`].",
        "#[cfg(test)]\nmod tests {\n    use crate::high;\n}",
    ] {
        assert!(cycles("low/part.rs", text).is_empty(), "{text}");
    }
}

#[test]
fn detects_forbidden_edge_in_any_manifest_syntax() {
    let edges = parse_table(
        "| crate | knows | depends on |\n|---|---|---|\n| `a` | x | `b` |\n| `b` | x | – |\n| `c` | x | – |\n",
    );
    for manifest in [
        "[dependencies]\nanachron-c.workspace = true\n",
        "[dev-dependencies]\nanachron-c = { path = \"../c\" }\n",
        "[build-dependencies]\n\"anachron-c\" = \"1\"\n",
        "[dependencies.anachron-c]\nworkspace = true\n",
        "[target.'cfg(unix)'.dependencies]\nanachron-c.workspace = true\n",
    ] {
        let manifests = BTreeMap::from([("a".to_owned(), manifest.to_owned())]);
        assert_eq!(forbidden_edges(&edges, &manifests), ["a → c"], "{manifest}");
    }
    let valid = "[dependencies]\nanachron-b.workspace = true\n[lints]\nworkspace = true\n";
    assert!(forbidden_edges(&edges, &BTreeMap::from([("a".to_owned(), valid.to_owned())])).is_empty());
}

/// Third-party checkers are benchmarked in a separate workspace. They must not appear in the main lockfile,
/// and their dependencies must come from crates.io.
#[test]
fn third_party_checkers_stay_out_of_workspace() {
    let manifest = read(&root().join("comparisons/checkers/Cargo.toml"));
    assert!(
        manifest.lines().any(|line| line == "[workspace]"),
        "comparisons/checkers/ must be a separate workspace"
    );
    let lock = read(&root().join("Cargo.lock"));
    for name in dependencies(&manifest).iter().filter(|name| {
        !name.starts_with("anachron-") && !["clap", "rustix"].iter().any(|shared| *name == shared)
    }) {
        assert!(!lock.contains(&format!("name = \"{name}\"\n")), "{name} is in the main Cargo.lock");
    }
    for line in read(&root().join("comparisons/checkers/Cargo.lock"))
        .lines()
        .filter(|line| line.starts_with("source = "))
    {
        assert_eq!(line, "source = \"registry+https://github.com/rust-lang/crates.io-index\"");
    }
}

/// Code that strategies share belongs in `common`.
#[test]
fn no_strategy_imports_another() {
    let source = root().join("crates/replication/src");
    let strategies: Vec<String> = fs::read_dir(&source)
        .expect("the source directory is readable")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| path.is_dir() && !path.ends_with("common"))
        .map(|path| path.file_name().expect("a name").to_string_lossy().into_owned())
        .collect();
    assert!(strategies.len() >= 10, "{strategies:?}");
    for strategy in &strategies {
        for file in rust_files(&source.join(strategy)) {
            let text = read(&file);
            for other in strategies.iter().filter(|other| *other != strategy) {
                for path in [format!("crate::{other}"), format!("super::super::{other}")] {
                    assert!(!text.contains(&path), "{} imports {other}", file.display());
                }
            }
        }
    }
}

fn rust_files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path());
    entries
        .flat_map(|path| if path.is_dir() { rust_files(&path) } else { vec![path] })
        .filter(|path| path.extension().is_some_and(|extension| extension == "rs"))
        .collect()
}
