//! Random kills: whatever ends a command that writes, and whenever, each file is as it was or as it was to become, and a sweep
//! goes on to the same bytes.
//!
//! ```text
//! ANACHRON_KILLS=200 cargo test -p anachron-cli random_kills -- --nocapture
//! ```

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use crate::harness::{Call, Folder, skipped};
use crate::streams::{code, signal};

/// So many kills without `ANACHRON_KILLS`. They reach the first jobs.
const FEW: usize = 12;

/// What begins a command's work.
const STORY: &str = include_str!("../data/sweeps-engine-2/story.json");

/// A command that writes.
struct Job {
    call: &'static str,
    /// What goes on with it after a kill, where anything does.
    resume: Option<&'static str>,
    /// True if a file that is there already is refused.
    begins: bool,
    /// The failing story that an interrupt leaves, where it does: the smallest so far. And the command that runs it.
    so_far: Option<(&'static str, &'static str)>,
}

const fn writes(call: &'static str) -> Job {
    Job { call, resume: None, begins: false, so_far: None }
}

/// The quick ones first.
const JOBS: [Job; 20] = [
    Job {
        call: "sweep story.json --seeds 0..400 --threads 1 --out all.jsonl",
        resume: Some("sweep story.json --seeds 0..400 --resume all.jsonl"),
        begins: true,
        so_far: None,
    },
    Job {
        call: "sweep story.json --seeds 0..200 --threads 1 --every-run --out all.csv",
        resume: Some("sweep story.json --seeds 0..200 --every-run --resume all.csv"),
        begins: true,
        so_far: None,
    },
    Job {
        call: "merge part-1.jsonl part-2.jsonl --out merged.jsonl --plot merged.svg",
        resume: None,
        begins: true,
        so_far: None,
    },
    Job { call: "merge part-1.csv part-2.csv --out merged.csv", resume: None, begins: true, so_far: None },
    writes("run story.json --report page.html --small --history seen.jsonl --trace trace.jsonl"),
    writes("check history.jsonl --initial 0 --certificate proof.json --report checked.html --small"),
    writes("sweep story.json --seeds 0..20 --plot stale.svg --measure stale-reads"),
    writes("compare story.json raft-read-index abd --seeds 0..4 --plot price.svg"),
    Job { call: "new mine --schema", resume: None, begins: true, so_far: None },
    writes("man --folder man"),
    writes("campaign raft-lease --seeds 0..4 --report campaign.md"),
    writes("catalogue lamport-1-5-1 --junit catalogue.xml"),
    writes("mutants abd-writer-skips-query --seeds 3 --most-runs 200 --report mutants.md --cases cases"),
    Job {
        so_far: Some(("small.json", "run small.json")),
        ..writes("shrink campaign-abd+abd-writer-skips-query --seed 0 --out small.json")
    },
    writes("explore new-old-inversion-strict-quorum --out found.json"),
    Job {
        so_far: Some(("small.json", "test -w unique-ids --story small.json --bin /bin/sh node.sh")),
        ..writes(
            "test -w unique-ids --history seen.jsonl --logs logs --shrink small.json --bin /bin/sh node.sh",
        )
    },
    Job { call: "artefact mine figures.txt --without-program", resume: None, begins: true, so_far: None },
    writes("reproduce quorum --seeds 100 --report published.md"),
    writes("matrix --seeds 1 --report ."),
    writes("site public"),
];

type Files = BTreeMap<String, Vec<u8>>;

/// Every file below a folder, by its path in it.
fn files(folder: &Path) -> Files {
    let mut found = Files::new();
    let mut open = vec![folder.to_owned()];
    while let Some(within) = open.pop() {
        for entry in fs::read_dir(within).expect("a folder") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                open.push(path);
            } else {
                let name = path.strip_prefix(folder).expect("it is below").to_string_lossy().into_owned();
                found.insert(name, fs::read(path).expect("it can be read"));
            }
        }
    }
    found
}

fn put(folder: &Folder, files: &Files) {
    for (name, bytes) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("it can be made");
        fs::write(path, bytes).expect("it can be written");
    }
}

/// What the commands read.
fn inputs() -> Files {
    let folder = Folder::new();
    folder.file("story.json", STORY);
    folder.file("node.sh", include_str!("../data/programs/same_id.sh"));
    folder.file("figures.txt", "anachron sweep story.json --seeds 0..20 --plot lag.svg\n");
    folder.anachron("run story.json --history history.jsonl").run();
    for (shard, ending, options) in
        [(1, "jsonl", ""), (2, "jsonl", ""), (1, "csv", "--every-run"), (2, "csv", "--every-run")]
    {
        let call =
            format!("sweep story.json --seeds 0..60 {options} --shard {shard}/2 --out part-{shard}.{ending}");
        folder.anachron(&call).run().ends_with(0);
    }
    files(folder.path())
}

/// A command that ran to its end.
struct Whole {
    took: Duration,
    written: Files,
}

impl Whole {
    /// `None` for a test of a program where none can run in virtual time.
    fn of(job: &Job, inputs: &Files) -> Option<Self> {
        let folder = Folder::new();
        put(&folder, inputs);
        let start = Instant::now();
        let ran = folder.anachron(job.call).run();
        if ran.stderr.contains("can't run in virtual time here") {
            skipped(ran.stderr.trim());
            return None;
        }
        assert!([0, 1, 6].contains(&ran.code), "{}: {}", job.call, ran.stderr);
        let took = start.elapsed();
        let mut written = files(folder.path());
        written.retain(|name, _| !inputs.contains_key(name));
        assert!(!written.is_empty(), "{} writes nothing", job.call);
        Some(Self { took, written })
    }
}

/// Numbers that look random, the same every time.
fn drawn(number: u64) -> u64 {
    let mixed = (number + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    mixed ^ (mixed >> 31)
}

#[test]
fn random_kills_lose_nothing() {
    let kills = std::env::var("ANACHRON_KILLS").map_or(FEW, |kills| kills.parse().expect("a number"));
    let inputs = inputs();
    let mut known: BTreeMap<usize, Option<Whole>> = BTreeMap::new();
    for kill in 0..kills {
        let place = kill % JOBS.len();
        let job = &JOBS[place];
        let Some(whole) = known.entry(place).or_insert_with(|| Whole::of(job, &inputs)) else { continue };
        let chance = drawn(kill as u64);
        let name = ["KILL", "TERM", "INT"][kill / JOBS.len() % 3];
        let has_old = !job.begins && chance.is_multiple_of(2);
        let folder = Folder::new();
        put(&folder, &inputs);
        if has_old {
            let old = whole.written.keys().map(|name| (name.clone(), b"old".to_vec())).collect();
            put(&folder, &old);
        }
        let mut command = Call::in_folder(folder.path(), job.call).command();
        let command = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let mut child = command.spawn().expect("it starts");
        // Some come too late, and find all whole.
        let wait = whole.took * u32::try_from((chance >> 8) % 1_100).expect("it is small") / 1_000;
        std::thread::sleep(wait);
        signal(&child, name);
        let ended = child.wait().expect("it ends");
        let said = format!("{} ({name} after {wait:?}: {ended})", job.call);
        println!("{said}");

        let now = files(folder.path());
        for (name, bytes) in &inputs {
            assert_eq!(now.get(name), Some(bytes), "{said}: {name} was only read");
        }
        if let Some((story, call)) = job.so_far.filter(|_| code(ended) == Some(130))
            && now.get(story).is_some_and(|bytes| bytes != b"old")
        {
            assert_eq!(folder.anachron(call).run().code, 1, "{said}: it fails no more");
            continue;
        }
        if let Some(resume) = job.resume {
            folder.anachron(resume).run();
            assert_eq!(written(&folder, &inputs), whole.written, "{said}: it goes on to other bytes");
            continue;
        }
        // No system call puts a file without a name in the place of an old one, so a kill may come between two.
        let may_have_two = has_old && name == "KILL";
        for (name, bytes) in now.iter().filter(|(name, _)| !inputs.contains_key(*name)) {
            if may_have_two && name.contains(".anachron-") && whole.written.values().any(|new| new == bytes) {
                continue;
            }
            let expected = whole.written.get(name).unwrap_or_else(|| panic!("{said}: {name} is left behind"));
            let is_old = has_old && bytes == b"old";
            assert!(is_old || bytes == expected, "{said}: {name} is neither old nor new");
        }
        if has_old {
            let lost: Vec<_> = whole.written.keys().filter(|name| !now.contains_key(*name)).collect();
            assert!(lost.is_empty(), "{said}: {lost:?} are gone");
        }
    }
}

fn written(folder: &Folder, inputs: &Files) -> Files {
    let mut written = files(folder.path());
    written.retain(|name, _| !inputs.contains_key(name));
    written
}
