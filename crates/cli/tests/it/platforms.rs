//! What students meet on their own machines. `xtask/src/emulation.rs` tests the binaries of other platforms.

use crate::harness::{SLOW_BUILD_NOTE, TestDir, anachron};

const SCENARIO: &str = include_str!("../../../../docs/sweeps/rare.json");

/// Encodes text as Windows PowerShell does when it redirects output to a file.
fn as_powershell_saves(text: &str) -> Vec<u8> {
    format!("\u{feff}{}", text.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn files_saved_by_powershell_are_read() {
    let dir = TestDir::new();
    let fingerprint = |content: &[u8]| {
        dir.write("rare.json", content);
        let objects = dir.anachron("run rare.json --output jsonl").run().json_objects();
        objects.iter().find_map(|object| object.get("fingerprint").cloned()).expect("a run")
    };
    assert_eq!(fingerprint(SCENARIO.as_bytes()), fingerprint(&as_powershell_saves(SCENARIO)));
    dir.write("figures.txt", as_powershell_saves("# A sweep\nanachron sweep rare.json --seeds 0..2\n"));
    dir.anachron("artefact paper figures.txt --without-binary").run().assert_code(0);
    dir.anachron("reproduce paper").run().assert_code(0).assert_stdout_has("A sweep: reproduced");
    dir.write("latin-1.json", b"{\"title\": \"caf\xe9\"}");
    dir.anachron("run latin-1.json").run().assert_code(2).assert_stderr_has("UTF-8");
}

#[cfg(unix)]
#[test]
fn a_figure_whose_command_gives_no_result_is_an_error() {
    use std::os::unix::fs::PermissionsExt as _;
    use std::sync::atomic::AtomicBool;

    use anachron::artefact::{Artefact, Executable, Options, ParsedCommand};

    let dir = TestDir::new();
    dir.write("figures.txt", "anachron matrix\n");
    let stop = AtomicBool::new(false);
    let exiting_with = |code: u8| {
        let name = format!("exit-{code}");
        let path = dir.write(&name, format!("#!/bin/sh\nexit {code}\n")).path().join(&name);
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).expect("the script exists");
        Executable::new(path, |words| Ok(ParsedCommand::new(&words[1], Vec::new())))
    };
    let create = |code: u8| {
        let (paper, list) = (dir.path().join(format!("paper-{code}")), dir.path().join("figures.txt"));
        Artefact::create(&paper, &list, &exiting_with(code), &Options::default(), &stop, |_| {})
    };
    for code in [2, 70, 101, 126, 127, 130] {
        assert!(create(code).is_err(), "{code}");
    }
    create(6).expect("a failed run is a result");

    // Released builds recorded such figures.
    let manifest = dir.read("paper-6/artefact.json").replace("\"code\": 6", "\"code\": 101");
    let artefact =
        Artefact::open(dir.write("paper-6/artefact.json", manifest).path().join("paper-6")).expect("valid");
    let executable = exiting_with(101);
    let differences = artefact.prepare(&executable).expect("valid").rerun(0, &stop).expect("the script runs");
    assert!(differences.results[0].contains("failed with exit code 101"), "{differences:?}");
}

mod slow {
    use super::*;

    #[test]
    fn only_heavy_work_mentions_an_unoptimized_build() {
        let notes = |arguments: &str| {
            let output = anachron(arguments).into_command().output().expect("the process runs");
            String::from_utf8_lossy(&output.stderr)
                .lines()
                .filter(|line| line.starts_with(SLOW_BUILD_NOTE))
                .count()
        };
        let is_unoptimized =
            option_env!("ANACHRON_UNOPTIMIZED").is_some() && std::env::var_os("ANACHRON_PROGRAM").is_none();
        assert_eq!(notes("sweep lamport-1-5-1 --time 3s --threads 1"), usize::from(is_unoptimized));
        assert_eq!(notes("list"), 0);
    }
}
