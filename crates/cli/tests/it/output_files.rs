//! Output files are written atomically: each has either its old contents or all of its new contents.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::harness::{TestCommand, TestDir, anachron, report_skip};
use crate::signals::{send_signal, spawn_piped, wait_for_exit};

const RUN: &str = "run lost-acked-write-on-failover";
/// A command that runs for hours.
const CAMPAIGN: &str = "campaign raft-lease --seeds 0..10_000_000 --threads 1";

/// Returns the sorted file names in a directory, including hidden ones.
fn file_names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).expect("a directory");
    let mut names: Vec<String> =
        entries.map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

/// Returns whether this process ignores SIGHUP. Its children inherit that.
fn hangups_are_ignored() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask & 1 == 1)
}

/// The trace is too large for both the small tmpfs and the `ulimit -f` limit.
#[test]
fn full_disk_preserves_old_file_and_prints_verdict() {
    let dir = TestDir::new();
    let program = env!("CARGO_BIN_EXE_anachron");
    let old = r#"{"v":1,"kind":"event"}"#;
    let run_script = format!(
        "cd small && echo '{old}' > trace && {program} {RUN} --trace trace; echo \"code $?\"; cat trace; ls -A"
    );
    let disk_script = format!("mkdir -p small && mount -t tmpfs -o size=12k none small && {run_script}");
    let limit_script = format!("mkdir -p small && ulimit -f 8 && {run_script}");
    for (cause, mut shell) in [("disk", Command::new("unshare")), ("limit", Command::new("sh"))] {
        let shell = if cause == "disk" {
            shell.args(["-rm", "sh", "-c", &disk_script])
        } else {
            shell.args(["-c", &limit_script])
        };
        let Ok(output) = shell.current_dir(dir.path()).output() else {
            report_skip("unshare is not installed");
            continue;
        };
        let (stdout, stderr) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        if cause == "disk" && !stdout.contains("code") {
            report_skip(&format!("cannot mount a file system: {stderr}"));
            continue;
        }
        assert!(stdout.contains("NOT LINEARIZABLE"), "{cause}: {stdout}{stderr}");
        assert!(stdout.ends_with(&format!("code 70\n{old}\ntrace\n")), "{cause}: {stdout}{stderr}");
        assert!(stderr.contains("error: cannot write to `trace`: "), "{cause}: {stderr}");
    }
}

#[test]
fn replacing_a_file_preserves_mode_and_symlinks() {
    let dir = TestDir::new();
    dir.anachron("run lecture-7-failover --history kept.jsonl").run().assert_code(1);
    let old = dir.read("kept.jsonl");
    let path = |name: &str| dir.path().join(name);
    fs::set_permissions(path("kept.jsonl"), fs::Permissions::from_mode(0o640))
        .expect("permissions can be set");
    fs::hard_link(path("kept.jsonl"), path("snapshot.jsonl")).expect("a hard link");
    symlink("kept.jsonl", path("link.jsonl")).expect("a link");
    symlink("new.jsonl", path("dangling.jsonl")).expect("a link");
    dir.anachron(&format!("{RUN} --history link.jsonl --trace dangling.jsonl")).run().assert_code(1);
    assert!(fs::symlink_metadata(path("link.jsonl")).expect("the file exists").is_symlink());
    assert_eq!(fs::metadata(path("kept.jsonl")).expect("the file exists").mode() & 0o777, 0o640);
    assert!(dir.read("kept.jsonl").starts_with("{\"v\":1,\"time_unit\":\"ns\",\"client\""));
    assert!(dir.read("new.jsonl").starts_with("{\"v\":1,\"kind\":\"event\""));
    assert!(dir.read("snapshot.jsonl") == old && dir.read("kept.jsonl") != old);
}

/// Any two paths to the same file are a usage error, detected before anything is written.
#[test]
fn outputs_must_not_alias_other_outputs_or_inputs() {
    let dir = TestDir::new();
    let scenario = include_str!("../../../../scenarios/lost-acked-write-on-failover.json");
    let history = "{\"client\":0,\"f\":\"write\",\"arg\":5,\"call\":0,\"return\":1}\n";
    dir.write("old", "").write("scenario.json", scenario).write("history.jsonl", history);
    let path = |name: &str| dir.path().join(name);
    fs::create_dir(path("in")).expect("a directory");
    fs::hard_link(path("old"), path("twin")).expect("a hard link");
    symlink("../new", path("in/link")).expect("a link");
    let absolute = path("new").display().to_string();
    let before = file_names(dir.path());
    for args in [
        format!("{RUN} --history new --trace new"),
        format!("{RUN} --history new --trace ./in/../new"),
        format!("{RUN} --history in/link --trace {absolute}"),
        format!("{RUN} --history old --trace twin"),
        "run scenario.json --history ./scenario.json".to_owned(),
        "check history.jsonl --certificate in/../history.jsonl".to_owned(),
        "catalogue scenario.json --junit scenario.json".to_owned(),
    ] {
        let output = dir.anachron(&args).run().assert_code(2);
        assert!(output.stdout.is_empty(), "{args}: {}", output.stdout);
        let is_reported = ["is also an input", "already used for another output"]
            .iter()
            .any(|message| output.stderr.contains(message));
        assert!(is_reported, "{args}: {}", output.stderr);
        assert_eq!((file_names(dir.path()), dir.read("old")), (before.clone(), String::new()), "{args}");
    }
    // Shell redirections count as inputs and outputs too.
    for (args, code) in [
        ("check - --certificate history.jsonl < history.jsonl", 2),
        ("run scenario.json --history out > out", 2),
        ("run scenario.json --history out 2> out", 2),
        ("run scenario.json --history /dev/null --trace /dev/null", 1),
    ] {
        let script = format!("{} {args}", env!("CARGO_BIN_EXE_anachron"));
        let result = Command::new("sh").args(["-c", &script]).current_dir(dir.path()).output();
        let output = result.expect("sh runs");
        assert_eq!(output.status.code(), Some(code), "{args}: {output:?}");
        assert_eq!(dir.read("history.jsonl"), history);
    }
}

#[test]
fn devices_and_pipes_are_written_directly() {
    let dir = TestDir::new();
    let script = format!(
        "A='{} {RUN}'
         $A --history /dev/stdout > all; $A --trace >(wc -l > lines) > both; $A --history /dev/fd/3 3> third > /dev/null
         mkfifo pipe; cat pipe > piped & $A --history pipe > /dev/null; wait",
        env!("CARGO_BIN_EXE_anachron")
    );
    let Ok(output) = Command::new("bash").args(["-c", &script]).current_dir(dir.path()).output() else {
        report_skip("bash is not installed");
        return;
    };
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    let combined = dir.read("all");
    let positions = ["NOT LINEARIZABLE", "{\"v\":1,\"time_unit\"", "\nReplay: "]
        .map(|section| combined.find(section).expect(section));
    assert!(positions.is_sorted() && combined.starts_with("Failover loses"), "{combined}");
    assert!(dir.read("lines").trim().parse::<u32>().expect("a number") > 50);
    assert_eq!(dir.read("third"), dir.read("piped"));
    assert!(combined.contains(&dir.read("third")));
}

#[test]
fn unwritable_paths_are_rejected_early() {
    let dir = TestDir::new();
    dir.write("locked", "old");
    let path = |name: &str| dir.path().join(name);
    fs::create_dir(path("closed")).expect("a directory");
    fs::write(path("closed/open"), "old").expect("a file");
    let chmod = |name: &str, mode| {
        fs::set_permissions(path(name), fs::Permissions::from_mode(mode)).expect("permissions can be set");
    };
    chmod("locked", 0o444);
    chmod("closed/open", 0o666);
    chmod("closed", 0o555);
    let is_root = fs::metadata(dir.path()).expect("the file exists").uid() == 0;
    for file in ["locked", "closed/open", "closed/new"] {
        let mut command = TestCommand::in_dir(dir.path(), &format!("{RUN} --history {file}")).into_command();
        if is_root {
            // Root bypasses permission checks, so run as user `nobody` (65534).
            command.uid(65534).gid(65534);
        }
        let Ok(output) = command.stdin(Stdio::null()).output() else {
            report_skip("user `nobody` cannot execute the binary");
            break;
        };
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{file}: {stderr}");
        assert!(stderr.contains("permission denied") && output.stdout.is_empty(), "{stderr}");
    }
    chmod("closed", 0o755);
    assert_eq!((dir.read("locked"), dir.read("closed/open")), ("old".into(), "old".into()));
    anachron(&format!("{RUN} --history /")).run().assert_code(2).assert_stderr_has("it is a directory");
}

/// Building a site is slow, so an unwritable destination is reported first. An interrupt leaves no files.
#[test]
fn site_reports_bad_destination_and_interrupt() {
    let dir = TestDir::new();
    dir.write("file", "old");
    dir.anachron("site file")
        .run()
        .assert_code(2)
        .assert_stderr_has("a component of the path is not a directory");
    let closed = dir.path().join("closed");
    fs::create_dir(&closed).expect("a directory");
    fs::set_permissions(&closed, fs::Permissions::from_mode(0o555)).expect("permissions can be set");
    let mut command = dir.anachron("site closed/public").into_command();
    if fs::metadata(dir.path()).expect("the file exists").uid() == 0 {
        command.uid(65534).gid(65534);
    }
    match command.stdin(Stdio::null()).output() {
        Err(_) => report_skip("user `nobody` cannot execute the binary"),
        Ok(output) => {
            let stderr = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.code() == Some(2) && stderr.contains("permission denied"), "{stderr}");
        }
    }
    // A read-only file system rejects writes even from root.
    let program = env!("CARGO_BIN_EXE_anachron");
    let script =
        format!("mount -t tmpfs -o ro none closed || exit; {program} site closed/public; echo \"code $?\"");
    let result = Command::new("unshare").args(["-rm", "sh", "-c", &script]).current_dir(dir.path()).output();
    match result {
        Ok(output) if !output.stdout.is_empty() => {
            let streams =
                [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
            assert!(streams[0].ends_with("code 2\n") && streams[1].contains("read-only"), "{streams:?}");
        }
        _ => report_skip("cannot mount a file system"),
    }
    let child = spawn_piped(dir.anachron("site public").into_command());
    std::thread::sleep(Duration::from_millis(500));
    send_signal(&child, "INT");
    let (code, _, stderr) = wait_for_exit(child);
    assert!(code.is_none_or(|code| code == 130), "{code:?}");
    assert!(stderr.contains("interrupted: no files were written"), "{stderr}");
    assert!(!dir.path().join("public").exists());
}

/// An invalid scenario is reported before anything is written.
#[test]
fn site_rejects_invalid_scenario_directories() {
    let dir = TestDir::new();
    fs::create_dir_all(dir.path().join("class/old.json")).expect("a directory");
    dir.anachron("new class/stale --schema").run().assert_code(0);
    dir.write("class/notes.txt", "for the lecture");
    let scenario = dir.read("class/stale.json");
    for (id, message) in [
        ("index", "the scenario ID `index` is reserved by the site"),
        ("schema", "the scenario ID `schema` is reserved by the site"),
        ("lamport-1-5-1", "duplicate scenario ID `lamport-1-5-1`"),
        ("../up", "invalid name `../up`"),
    ] {
        dir.write("class/stale.json", scenario.replacen("\"stale\"", &format!("\"{id}\""), 1));
        dir.anachron("site other --scenarios class").run().assert_code(2).assert_stderr_has(message);
    }
    dir.anachron("site other --scenarios class/notes.txt")
        .run()
        .assert_code(2)
        .assert_stderr_has("is not a directory");
    dir.anachron("site other --scenarios nowhere")
        .run()
        .assert_code(2)
        .assert_stderr_has("directory `nowhere` not found");
    dir.anachron("site other --scenarios class/old.json")
        .run()
        .assert_code(2)
        .assert_stderr_has("no scenario files in");
    assert!(!dir.path().join("other").exists());
}

mod slow {
    use super::*;

    #[test]
    fn signal_preserves_old_file() {
        for name in ["INT", "TERM", "HUP", "KILL"] {
            if name == "HUP" && hangups_are_ignored() {
                report_skip("SIGHUP is ignored (as under nohup), and child processes inherit that");
                continue;
            }
            let dir = TestDir::new();
            dir.anachron("campaign abd --seed 0 --report report.md").run().assert_code(0);
            let old = dir.read("report.md");
            let child = spawn_piped(dir.anachron(&format!("{CAMPAIGN} --report report.md")).into_command());
            std::thread::sleep(Duration::from_millis(500));
            send_signal(&child, name);
            let (code, _, stderr) = wait_for_exit(child);
            assert_eq!(code, Some(if name == "KILL" { 137 } else { 130 }), "{name}: {stderr}");
            assert_eq!((dir.read("report.md"), file_names(dir.path())), (old, vec!["report.md".into()]));
        }
    }
}
