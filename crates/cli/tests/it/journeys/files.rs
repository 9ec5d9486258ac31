//! The law that a command changes no file but its own earlier outputs, and a step that invites it to.
//!
//! The oracle knows nothing of formats. It remembers what the commands of a journey have written, and everything else is the user's.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use super::draw::Random;
use super::laws::Breach;
use super::shell::Shell;

/// The content of each file below a directory, by its relative path.
pub(super) type Snapshot = BTreeMap<String, Vec<u8>>;

/// Commands that write to the path that follows them.
const WRITERS: [&str; 12] = [
    "run lecture-7-failover --small --report",
    "run lecture-7-failover --history",
    "run lecture-7-failover --trace",
    "check recorded.jsonl --junit",
    "check recorded.jsonl --certificate",
    "check recorded.jsonl --small --report",
    "catalogue lecture-7-failover --junit",
    "merge all.jsonl --junit",
    "merge all.jsonl --replace --out",
    "merge missing.jsonl --report",
    "campaign abd --seed 0 --report",
    "shrink lost-acked-write-on-failover --max-runs 2 --out",
];

/// Commands that write files whose names they choose.
const CHOOSERS: [&str; 4] = [
    "sweep --strategy lamport --seed 0 --plot figure.svg",
    "sweep --strategy lamport --seed 0 --cases found",
    "explore back-in-time-two-followers",
    "run lecture-7-failover --slides slides",
];

/// Files of a user, with the extensions that outputs have.
const USER_FILES: [(&str, &str); 5] = [
    ("recorded.jsonl", "{\"client\":0,\"f\":\"write\",\"arg\":5,\"call\":0,\"return\":1}\n"),
    ("index.html", "<!doctype html>\n<title>Mine</title>\n"),
    ("pytest.xml", "<?xml version=\"1.0\"?>\n<testsuites>\n</testsuites>\n"),
    ("notes.md", "# Notes\n"),
    ("package.json", "{\"name\": \"mine\"}\n"),
];

pub(super) fn snapshot(directory: &Path) -> Snapshot {
    let mut files = Snapshot::new();
    let mut pending = vec![directory.to_owned()];
    while let Some(current) = pending.pop() {
        for entry in fs::read_dir(current).unwrap().flatten() {
            let (path, kind) = (entry.path(), entry.file_type().unwrap());
            if kind.is_dir() {
                pending.push(path);
            } else if kind.is_file() {
                let name = path.strip_prefix(directory).unwrap().to_string_lossy().into_owned();
                files.insert(name, fs::read(path).unwrap());
            }
        }
    }
    files
}

/// The contents that the commands of a journey have written.
#[derive(Default)]
pub(super) struct Written(BTreeSet<Vec<u8>>);

impl Written {
    /// Records what a command has written, and returns the files that it should have left alone.
    pub(super) fn destroyed(&mut self, command: &str, before: &Snapshot, after: &Snapshot) -> Vec<String> {
        let mut destroyed = Vec::new();
        for (name, old) in before {
            // Appending, as to a step summary, loses nothing.
            if after.get(name).is_some_and(|new| new.starts_with(old)) {
                continue;
            }
            let is_own = is_named_by(command, name) && self.0.contains(&without_carriage_returns(old));
            if !is_own {
                destroyed.push(name.clone());
            }
        }
        let changed = after.iter().filter(|&(name, new)| before.get(name) != Some(new));
        self.0.extend(changed.map(|(_, new)| without_carriage_returns(new)));
        destroyed
    }
}

fn without_carriage_returns(content: &[u8]) -> Vec<u8> {
    // Filtering a report of several megabytes is slow in an unoptimized test, but `contains` is fast.
    if !content.contains(&b'\r') {
        return content.to_vec();
    }
    content.iter().copied().filter(|&byte| byte != b'\r').collect()
}

/// Returns whether a command names a file, its directory, or a file that differs only in its extension.
fn is_named_by(command: &str, file: &str) -> bool {
    let stem = |path: &str| path.split('.').next().unwrap_or_default().to_owned();
    command.split([' ', '=']).any(|word| stem(word) == stem(file) || file.starts_with(&format!("{word}/")))
}

/// Aims outputs at the user's files, and repeats a command after an edit of the files that it has named itself.
pub(super) fn collide(shell: &Shell, random: &mut Random) -> Result<(), Breach> {
    for (name, text) in USER_FILES {
        shell.dir.write(name, text);
    }
    for _ in 0..3 {
        let (name, _) = random.choose(&USER_FILES);
        shell.call(&format!("{} {name}", random.choose(&WRITERS)))?;
    }

    let command = random.choose(&CHOOSERS);
    let before = snapshot(shell.dir.path());
    shell.call(command)?;
    let mut chosen = snapshot(shell.dir.path());
    chosen.retain(|name, _| !before.contains_key(name) && !command.contains(name) && !name.contains("/."));
    let chosen: Vec<(String, Vec<u8>)> = chosen.into_iter().collect();
    let (name, content) = random.choose(&chosen);
    shell.dir.write(name, [content, b" \n".as_slice()].concat());
    shell.call(command).map(drop)
}

#[test]
fn only_a_named_earlier_output_may_change() {
    let files = |text: &str| Snapshot::from([("a.html".to_owned(), text.as_bytes().to_vec())]);
    let mut written = Written::default();
    assert_eq!(written.destroyed("run --report a.html", &Snapshot::new(), &files("first")), [""; 0]);
    assert_eq!(written.destroyed("run --report a.html", &files("first"), &files("second")), [""; 0]);

    assert_eq!(written.destroyed("run --report b.html", &files("second"), &files("third")), ["a.html"]);
    assert_eq!(written.destroyed("run --report a.html", &files("edited"), &files("first")), ["a.html"]);
    assert_eq!(written.destroyed("run --report a.html", &files("edited"), &Snapshot::new()), ["a.html"]);
}
