//! Files of the reader: whatever happens, each holds what it held before or all of what is new.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::harness::{Call, Folder, anachron, skipped};
use crate::streams::{end, piped, signal};

const RUN: &str = "run lost-acked-write-on-failover";
/// It takes hours.
const CAMPAIGN: &str = "campaign raft-lease --seeds 0..10_000_000 --threads 1";

/// The names in a folder, hidden ones too.
fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).expect("a folder");
    let mut names: Vec<String> =
        entries.map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

/// True if this process was told to ignore the end of its terminal: whatever it starts then does so, too.
fn hangups_are_ignored() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask & 1 == 1)
}

#[test]
fn whatever_ends_the_work_the_old_file_stays() {
    for name in ["INT", "TERM", "HUP", "KILL"] {
        if name == "HUP" && hangups_are_ignored() {
            skipped("HUP is ignored here, as under nohup, and so it is by what is started");
            continue;
        }
        let folder = Folder::new();
        folder.file("report.md", "old");
        let child = piped(folder.anachron(&format!("{CAMPAIGN} --report report.md")).command());
        std::thread::sleep(Duration::from_millis(500));
        signal(&child, name);
        let (code, _, stderr) = end(child);
        assert_eq!(code, Some(if name == "KILL" { 137 } else { 130 }), "{name}: {stderr}");
        assert_eq!(
            (folder.read("report.md"), names(folder.path())),
            ("old".into(), vec!["report.md".into()])
        );
    }
}

/// On a file system of 64 KiB, and under a limit on the size of files: `run` has more to tell than that.
#[test]
fn a_disk_that_fills_up_leaves_the_old_file_and_the_verdict() {
    let folder = Folder::new();
    let program = env!("CARGO_BIN_EXE_anachron");
    let write = format!(
        "cd small && echo old > trace && {program} {RUN} --trace trace; echo \"code $?\"; cat trace; ls -A"
    );
    let disk = format!("mkdir -p small && mount -t tmpfs -o size=12k none small && {write}");
    let limit = format!("mkdir -p small && ulimit -f 8 && {write}");
    for (by, mut shell) in [("disk", Command::new("unshare")), ("limit", Command::new("sh"))] {
        let shell =
            if by == "disk" { shell.args(["-rm", "sh", "-c", &disk]) } else { shell.args(["-c", &limit]) };
        let Ok(output) = shell.current_dir(folder.path()).output() else {
            skipped("unshare is not here");
            continue;
        };
        let (stdout, stderr) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        if by == "disk" && !stdout.contains("code") {
            skipped(&format!("no file system can be mounted here: {stderr}"));
            continue;
        }
        assert!(stdout.contains("NOT LINEARIZABLE"), "{by}: {stdout}{stderr}");
        assert!(stdout.ends_with("code 70\nold\ntrace\n"), "{by}: {stdout}{stderr}");
        assert!(stderr.contains("error: cannot write to `trace`: "), "{by}: {stderr}");
    }
}

#[test]
fn a_new_file_is_what_the_old_one_was() {
    let folder = Folder::new();
    folder.file("kept.jsonl", "old").file("other.jsonl", "old");
    let path = |name: &str| folder.path().join(name);
    fs::set_permissions(path("kept.jsonl"), fs::Permissions::from_mode(0o640)).expect("a mode");
    fs::hard_link(path("kept.jsonl"), path("snapshot.jsonl")).expect("a hard link");
    symlink("kept.jsonl", path("link.jsonl")).expect("a link");
    symlink("new.jsonl", path("dangling.jsonl")).expect("a link");
    folder.anachron(&format!("{RUN} --history link.jsonl --trace dangling.jsonl")).run().ends_with(1);
    assert!(fs::symlink_metadata(path("link.jsonl")).expect("it is there").is_symlink());
    assert_eq!(fs::metadata(path("kept.jsonl")).expect("it is there").mode() & 0o777, 0o640);
    assert!(folder.read("kept.jsonl").starts_with("{\"v\":1,\"time_unit\":\"ns\",\"client\""));
    assert!(folder.read("new.jsonl").starts_with("{\"v\":1,\"kind\":\"event\""));
    assert_eq!(folder.read("snapshot.jsonl"), "old");
}

/// Every way to name one file twice is bad usage, and is found before anything is written.
#[test]
fn no_two_outputs_are_one_file_and_none_is_an_input() {
    let folder = Folder::new();
    let story = include_str!("../../../../scenarios/lost-acked-write-on-failover.json");
    let history = "{\"client\":0,\"f\":\"write\",\"arg\":5,\"call\":0,\"return\":1}\n";
    folder.file("old", "old").file("story.json", story).file("history.jsonl", history);
    let path = |name: &str| folder.path().join(name);
    fs::create_dir(path("in")).expect("a folder");
    fs::hard_link(path("old"), path("twin")).expect("a hard link");
    symlink("../new", path("in/link")).expect("a link");
    let absolute = path("new").display().to_string();
    let before = names(folder.path());
    for call in [
        format!("{RUN} --history new --trace new"),
        format!("{RUN} --history new --trace ./in/../new"),
        format!("{RUN} --history in/link --trace {absolute}"),
        format!("{RUN} --history old --trace twin"),
        "run story.json --history ./story.json".to_owned(),
        "check history.jsonl --certificate in/../history.jsonl".to_owned(),
        "catalogue story.json --junit story.json".to_owned(),
    ] {
        let ran = folder.anachron(&call).run().ends_with(2);
        assert!(ran.stdout.is_empty(), "{call}: {}", ran.stdout);
        let is_said = ["is also an input", "already used for another output"]
            .iter()
            .any(|why| ran.stderr.contains(why));
        assert!(is_said, "{call}: {}", ran.stderr);
        assert_eq!((names(folder.path()), folder.read("old")), (before.clone(), "old".into()), "{call}");
    }
    // What a shell has opened counts as well.
    for (call, code) in [
        ("check - --certificate history.jsonl < history.jsonl", 2),
        ("run story.json --history out > out", 2),
        ("run story.json --history out 2> out", 2),
        ("run story.json --history /dev/null --trace /dev/null", 1),
    ] {
        let script = format!("{} {call}", env!("CARGO_BIN_EXE_anachron"));
        let shell = Command::new("sh").args(["-c", &script]).current_dir(folder.path()).output();
        let output = shell.expect("sh runs");
        assert_eq!(output.status.code(), Some(code), "{call}: {output:?}");
        assert_eq!(folder.read("history.jsonl"), history);
    }
}

#[test]
fn what_is_no_file_is_written_to_as_it_is() {
    let folder = Folder::new();
    let script = format!(
        "A='{} {RUN}'
         $A --history /dev/stdout > all; $A --trace >(wc -l > lines) > both; $A --history /dev/fd/3 3> third > /dev/null
         mkfifo pipe; cat pipe > piped & $A --history pipe > /dev/null; wait",
        env!("CARGO_BIN_EXE_anachron")
    );
    let Ok(output) = Command::new("bash").args(["-c", &script]).current_dir(folder.path()).output() else {
        skipped("bash is not here");
        return;
    };
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    let all = folder.read("all");
    let places =
        ["NOT LINEARIZABLE", "{\"v\":1,\"time_unit\"", "\nReplay: "].map(|part| all.find(part).expect(part));
    assert!(places.is_sorted() && all.starts_with("Failover loses"), "{all}");
    assert!(folder.read("lines").trim().parse::<u32>().expect("a number") > 50);
    assert_eq!(folder.read("third"), folder.read("piped"));
    assert!(all.contains(&folder.read("third")));
}

/// Where the reader may not write, nothing is written, and that is known before the work.
#[test]
fn what_is_protected_stays() {
    let folder = Folder::new();
    folder.file("locked", "old");
    let path = |name: &str| folder.path().join(name);
    fs::create_dir(path("closed")).expect("a folder");
    fs::write(path("closed/open"), "old").expect("a file");
    let mode =
        |name: &str, mode| fs::set_permissions(path(name), fs::Permissions::from_mode(mode)).expect("a mode");
    mode("locked", 0o444);
    mode("closed/open", 0o666);
    mode("closed", 0o555);
    let is_root = fs::metadata(folder.path()).expect("it is there").uid() == 0;
    for file in ["locked", "closed/open", "closed/new"] {
        let mut command = Call::in_folder(folder.path(), &format!("{RUN} --history {file}")).command();
        if is_root {
            // Root may do everything; 65534 is nobody.
            command.uid(65534).gid(65534);
        }
        let Ok(output) = command.stdin(Stdio::null()).output() else {
            skipped("nobody can't reach the program");
            break;
        };
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{file}: {stderr}");
        assert!(stderr.contains("permission denied") && output.stdout.is_empty(), "{stderr}");
    }
    mode("closed", 0o755);
    assert_eq!((folder.read("locked"), folder.read("closed/open")), ("old".into(), "old".into()));
    anachron(&format!("{RUN} --history /")).run().ends_with(2).notes("it is a directory");
}

/// A site takes a while: where it can't be written, that is said first; and an interrupt is told of.
#[test]
fn a_site_ends_early_and_says_so() {
    let folder = Folder::new();
    folder.file("file", "old");
    folder.anachron("site file").run().ends_with(2).notes("a component of the path is not a directory");
    let closed = folder.path().join("closed");
    fs::create_dir(&closed).expect("a folder");
    fs::set_permissions(&closed, fs::Permissions::from_mode(0o555)).expect("a mode");
    let mut command = folder.anachron("site closed/public").command();
    if fs::metadata(folder.path()).expect("it is there").uid() == 0 {
        command.uid(65534).gid(65534);
    }
    match command.stdin(Stdio::null()).output() {
        Err(_) => skipped("nobody can't reach the program"),
        Ok(output) => {
            let stderr = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.code() == Some(2) && stderr.contains("permission denied"), "{stderr}");
        }
    }
    // No permission binds root, but a disk that is read-only does.
    let program = env!("CARGO_BIN_EXE_anachron");
    let script =
        format!("mount -t tmpfs -o ro none closed && {program} site closed/public; echo \"code $?\"");
    let shell =
        Command::new("unshare").args(["-rm", "sh", "-c", &script]).current_dir(folder.path()).output();
    match shell {
        Ok(output) if !String::from_utf8_lossy(&output.stderr).contains("mount") => {
            let said = [output.stdout, output.stderr].map(|said| String::from_utf8_lossy(&said).into_owned());
            assert!(said[0].ends_with("code 2\n") && said[1].contains("read-only"), "{said:?}");
        }
        _ => skipped("no file system can be mounted here"),
    }
    let child = piped(folder.anachron("site public").command());
    std::thread::sleep(Duration::from_millis(500));
    signal(&child, "INT");
    let (code, _, stderr) = end(child);
    assert!(code.is_none_or(|code| code == 130), "{code:?}");
    assert!(stderr.contains("interrupted: no files were written"), "{stderr}");
    assert!(!folder.path().join("public").exists());
}

/// A teacher's folder has more than stories; what is wrong with one of these is said before the work begins.
#[test]
fn a_site_takes_the_stories_of_a_folder() {
    let folder = Folder::new();
    fs::create_dir_all(folder.path().join("class/old.json")).expect("a folder");
    folder.anachron("new class/stale --schema").run().ends_with(0);
    folder.file("class/notes.txt", "for the lecture");
    folder.anachron("site public --course none --stories class").run().ends_with(0);
    assert!(folder.read("public/index.html").contains("stories/stale.html"));
    assert!(folder.read("public/frames/stale.html").contains("class=\"run\""));
    let story = folder.read("class/stale.json");
    for (id, says) in [
        ("index", "the scenario ID `index` is reserved by the site"),
        ("schema", "the scenario ID `schema` is reserved by the site"),
        ("lamport-1-5-1", "duplicate scenario ID `lamport-1-5-1`"),
        ("../up", "invalid name `../up`"),
    ] {
        folder.file("class/stale.json", story.replacen("\"stale\"", &format!("\"{id}\""), 1));
        folder.anachron("site other --stories class").run().ends_with(2).notes(says);
    }
    folder.anachron("site other --stories class/notes.txt").run().ends_with(2).notes("is not a directory");
    folder.anachron("site other --stories nowhere").run().ends_with(2).notes("directory `nowhere` not found");
    folder.anachron("site other --stories class/old.json").run().ends_with(2).notes("no scenarios found in");
    assert!(!folder.path().join("other").exists());
}
