//! `anachron completions` and `anachron man`.

use std::fs;

use crate::harness::{TestDir, anachron, report_skip};

const COMMANDS: [&str; 24] = [
    "cluster",
    "grade",
    "run",
    "test",
    "serve",
    "artefact",
    "campaign",
    "check",
    "list",
    "explain",
    "explore",
    "verify",
    "sweep",
    "shrink",
    "mutants",
    "reproduce",
    "merge",
    "compare",
    "catalogue",
    "new",
    "completions",
    "man",
    "matrix",
    "site",
];

#[test]
fn completions_cover_every_command() {
    for shell in ["bash", "zsh", "fish", "powershell", "elvish"] {
        let script = anachron(&format!("completions {shell}")).run().assert_code(0).stdout;
        for command in COMMANDS {
            assert!(script.contains(command), "{shell}: {command}");
        }
        assert!(script.contains("expect-run"), "{shell}");
    }
}

/// Sources the script in bash and completes a command. Skipped if bash is not installed.
#[test]
fn bash_completes() {
    let dir = TestDir::new();
    dir.write("completions", anachron("completions bash").run().assert_code(0).stdout);
    let script = "source ./completions\n\
                  COMP_WORDS=(anachron sw) COMP_CWORD=1\n\
                  _anachron anachron sw anachron 2>/dev/null\n\
                  echo \"${COMPREPLY[@]}\"\n";
    let Ok(output) = std::process::Command::new("bash").args(["-c", script]).current_dir(dir.path()).output()
    else {
        report_skip("bash is not installed");
        return;
    };
    assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), "sweep", "{output:?}");
}

#[test]
fn man_prints_one_page_or_writes_all() {
    let page = anachron("man").run().assert_code(0).stdout;
    assert!(page.contains(".TH anachron 1") && page.contains("budget ran out"), "{page}");
    assert!(page.contains(".SH \"EXIT CODES\"") && page.contains(".SH EXAMPLES"), "{page}");
    let dir = TestDir::new();
    let output = dir
        .anachron("man --folder a/b")
        .run()
        .assert_code(0)
        .assert_stderr_has("wrote the manual pages to a/b");
    assert_eq!(output.stdout, "");
    let mut pages: Vec<String> = fs::read_dir(dir.path().join("a/b"))
        .expect("the directory")
        .map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned())
        .collect();
    pages.sort();
    let mut expected: Vec<String> = COMMANDS.iter().map(|command| format!("anachron-{command}.1")).collect();
    expected.extend(["anachron.1", anachron::output::LEDGER].map(str::to_owned));
    expected.sort();
    assert_eq!(pages, expected);
    dir.write("in-the-way", "");
    dir.anachron("man --folder in-the-way")
        .run()
        .assert_code(2)
        .assert_stderr_has("a component of the path is not a directory");
}
