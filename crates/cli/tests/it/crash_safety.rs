//! Kills commands at random times while they write files. Each file must have either its old or its complete
//! new contents, and a resumed sweep must produce the same bytes as an uninterrupted one.
//!
//! ```text
//! ANACHRON_KILLS=200 cargo test --profile ci -p anachron-cli random_kills -- --nocapture
//! ```

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use crate::harness::{TestCommand, TestDir, cases, report_skip};
use crate::signals::{send_signal, shell_exit_code};

/// The signals that each job receives, in separate runs.
const SIGNALS: [&str; 3] = ["KILL", "TERM", "INT"];

/// The input scenario of the commands.
const SCENARIO: &str = include_str!("../data/sweeps-engine-2/story.json");

/// A command that writes files.
struct Job {
    args: &'static str,
    /// The command that resumes the work after a kill, if there is one.
    resume: Option<&'static str>,
    /// Whether the command refuses to overwrite an existing file.
    rejects_existing: bool,
    /// For commands that shrink: the file to which an interrupt saves the smallest failing scenario so far,
    /// and the command that runs it.
    partial_result: Option<(&'static str, &'static str)>,
}

const fn simple_job(args: &'static str) -> Job {
    Job { args, resume: None, rejects_existing: false, partial_result: None }
}

/// The jobs. Unless `ANACHRON_KILLS` asks for more, each receives one signal, or every signal if all cases run.
/// The last job takes longest by far, so only the release tier runs it.
const JOBS: [Job; 20] = [
    Job {
        args: "sweep scenario.json --seeds 0..150 --threads 1 --out all.jsonl",
        resume: Some("sweep scenario.json --seeds 0..150 --resume all.jsonl"),
        rejects_existing: true,
        partial_result: None,
    },
    Job {
        args: "sweep scenario.json --seeds 0..100 --threads 1 --every-run --out all.csv",
        resume: Some("sweep scenario.json --seeds 0..100 --every-run --resume all.csv"),
        rejects_existing: true,
        partial_result: None,
    },
    Job {
        args: "merge part-1.jsonl part-2.jsonl --out merged.jsonl --plot merged.svg",
        resume: None,
        rejects_existing: true,
        partial_result: None,
    },
    Job {
        args: "merge part-1.csv part-2.csv --out merged.csv",
        resume: None,
        rejects_existing: true,
        partial_result: None,
    },
    simple_job("run scenario.json --report page.html --small --history seen.jsonl --trace trace.jsonl"),
    simple_job("check history.jsonl --initial 0 --certificate proof.json --report checked.html --small"),
    simple_job("sweep scenario.json --seeds 0..20 --plot stale.svg --metric stale-reads"),
    simple_job("compare scenario.json raft-read-index abd --seeds 0..4 --plot price.svg"),
    Job { args: "new mine --schema", resume: None, rejects_existing: true, partial_result: None },
    simple_job("man --folder man"),
    simple_job("campaign raft-lease --seeds 0..4 --report campaign.md"),
    simple_job("catalogue lamport-1-5-1 --max-seeds 2 --junit catalogue.xml"),
    simple_job("mutants abd-writer-skips-query --seeds 3 --most-runs 20 --report mutants.md --cases cases"),
    Job {
        partial_result: Some(("small.json", "run small.json")),
        ..simple_job("shrink campaign-abd+abd-writer-skips-query --seed 0 --most-runs 100 --out small.json")
    },
    simple_job("explore new-old-inversion-strict-quorum --out found.json"),
    Job {
        partial_result: Some((
            "small.json",
            "test -w unique-ids --no-store --scenario small.json --bin /bin/sh node.sh",
        )),
        ..simple_job(
            "test -w unique-ids --no-store --history seen.jsonl --logs logs --shrink small.json --bin /bin/sh node.sh",
        )
    },
    Job {
        args: "artefact mine figures.txt --without-program",
        resume: None,
        rejects_existing: true,
        partial_result: None,
    },
    simple_job("reproduce quorum --seeds 2 --report published.md"),
    simple_job("matrix --seeds 1 --report ."),
    simple_job("site public"),
];

type Files = BTreeMap<String, Vec<u8>>;

/// Reads every file under `dir`, keyed by relative path.
fn read_files(dir: &Path) -> Files {
    let mut contents = Files::new();
    let mut pending = vec![dir.to_owned()];
    while let Some(current) = pending.pop() {
        for entry in fs::read_dir(current).expect("the directory is readable") {
            let path = entry.expect("the directory entry is readable").path();
            if path.is_dir() {
                pending.push(path);
            } else {
                let name =
                    path.strip_prefix(dir).expect("a path under the root").to_string_lossy().into_owned();
                contents.insert(name, fs::read(path).expect("a readable file"));
            }
        }
    }
    contents
}

fn write_files(dir: &TestDir, files: &Files) {
    for (name, bytes) in files {
        let path = dir.path().join(name);
        fs::create_dir_all(path.parent().expect("a directory")).expect("a writable directory");
        fs::write(path, bytes).expect("a writable file");
    }
}

/// Creates the input files of the jobs.
fn create_inputs() -> Files {
    let dir = TestDir::new();
    dir.write("scenario.json", SCENARIO);
    dir.write("node.sh", include_str!("../data/programs/same_id.sh"));
    dir.write("figures.txt", "anachron sweep scenario.json --seeds 0..20 --plot lag.svg\n");
    dir.anachron("run scenario.json --history history.jsonl").run();
    for (shard, extension, options) in
        [(1, "jsonl", ""), (2, "jsonl", ""), (1, "csv", "--every-run"), (2, "csv", "--every-run")]
    {
        let args = format!(
            "sweep scenario.json --seeds 0..60 {options} --shard {shard}/2 --out part-{shard}.{extension}"
        );
        dir.anachron(&args).run().assert_code(0);
    }
    read_files(dir.path())
}

/// The duration and output files of an uninterrupted job.
struct Baseline {
    elapsed: Duration,
    written: Files,
}

impl Baseline {
    /// Runs the job to completion. Returns `None` if it needs node programs and this machine cannot run them
    /// in virtual time.
    fn record(job: &Job, inputs: &Files) -> Option<Self> {
        let dir = TestDir::new();
        write_files(&dir, inputs);
        let start = Instant::now();
        let output = dir.anachron(job.args).run();
        if output.stderr.contains("can't run in virtual time here") {
            report_skip(output.stderr.trim());
            return None;
        }
        assert!([0, 1, 3, 6].contains(&output.code), "{}: {}", job.args, output.stderr);
        let elapsed = start.elapsed();
        let mut written = read_files(dir.path());
        written.retain(|name, _| !inputs.contains_key(name));
        assert!(!written.is_empty(), "{} writes nothing", job.args);
        Some(Self { elapsed, written })
    }
}

/// Hashes `number` to a deterministic pseudorandom value.
fn pseudorandom(number: u64) -> u64 {
    let mixed = (number + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    mixed ^ (mixed >> 31)
}

fn read_outputs(dir: &TestDir, inputs: &Files) -> Files {
    let mut written = read_files(dir.path());
    written.retain(|name, _| !inputs.contains_key(name));
    written
}

mod slow {
    use super::*;

    #[test]
    fn random_kills_lose_nothing() {
        let rounds = cases(1, SIGNALS.len());
        let kills = std::env::var("ANACHRON_KILLS")
            .map_or(cases(JOBS.len() - 1, JOBS.len()) * rounds, |kills| {
                kills.parse().expect("ANACHRON_KILLS is a number")
            });
        let inputs = create_inputs();
        let mut baselines: BTreeMap<usize, Option<Baseline>> = BTreeMap::new();
        for kill in 0..kills {
            let index = kill % JOBS.len();
            let job = &JOBS[index];
            let Some(baseline) = baselines.entry(index).or_insert_with(|| Baseline::record(job, &inputs))
            else {
                continue;
            };
            let random = pseudorandom(kill as u64);
            let signal_name = SIGNALS[(index + kill / JOBS.len()) % SIGNALS.len()];
            let has_old = !job.rejects_existing && random.is_multiple_of(2);
            let dir = TestDir::new();
            write_files(&dir, &inputs);
            if has_old {
                // Any output may replace an empty file, and none is empty itself.
                let old = baseline.written.keys().map(|name| (name.clone(), Vec::new())).collect();
                write_files(&dir, &old);
            }
            let mut command = TestCommand::in_dir(dir.path(), job.args).into_command();
            let command = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            let mut child = command.spawn().expect("the process starts");
            // Wait up to 110% of the run time, so that some signals arrive after the job has finished.
            let delay =
                baseline.elapsed * u32::try_from((random >> 8) % 1_100).expect("less than 1,100") / 1_000;
            std::thread::sleep(delay);
            send_signal(&child, signal_name);
            let status = child.wait().expect("the process exits");
            let context = format!("{} ({signal_name} after {delay:?}: {status})", job.args);
            println!("{context}");

            let actual = read_files(dir.path());
            for (name, bytes) in &inputs {
                assert_eq!(actual.get(name), Some(bytes), "{context}: {name} is an input but was modified");
            }
            if let Some((scenario, args)) =
                job.partial_result.filter(|_| shell_exit_code(status) == Some(130))
                && actual.get(scenario).is_some_and(|bytes| !bytes.is_empty())
            {
                assert_eq!(dir.anachron(args).run().code, 1, "{context}: the saved scenario no longer fails");
                continue;
            }
            if let Some(resume) = job.resume {
                dir.anachron(resume).run();
                assert_eq!(
                    read_outputs(&dir, &inputs),
                    baseline.written,
                    "{context}: the resumed output differs"
                );
                continue;
            }
            // No system call atomically replaces a file with an unnamed one. SIGKILL can therefore arrive between
            // the link and the rename, and leave a complete temporary file behind.
            let allows_temp_file = has_old && signal_name == "KILL";
            for (name, bytes) in actual.iter().filter(|(name, _)| !inputs.contains_key(*name)) {
                if allows_temp_file
                    && name.contains(".anachron-")
                    && baseline.written.values().any(|new| new == bytes)
                {
                    continue;
                }
                let expected =
                    baseline.written.get(name).unwrap_or_else(|| panic!("{context}: {name} is left behind"));
                // A ledger is created before its lines are appended.
                let is_old = bytes.is_empty() && (has_old || name.ends_with(anachron::output::LEDGER));
                assert!(is_old || bytes == expected, "{context}: {name} is neither old nor new");
            }
            if has_old {
                let lost: Vec<_> =
                    baseline.written.keys().filter(|name| !actual.contains_key(*name)).collect();
                assert!(lost.is_empty(), "{context}: {lost:?} are missing");
            }
        }
    }
}
