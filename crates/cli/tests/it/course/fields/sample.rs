//! Runs every command, to see which JSON fields and CSV columns it writes.
//!
//! A field may appear only in a failure, a search or a stream, so some commands run in several ways:
//!
//! ```text
//! cluster cluster.toml --env READ=2 --seed-count 2 --keep-going   ─▶  seed, saved, coverage, sweep, verdict, cluster
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, Command, Stdio};

use serde_json::Value as Json;

use crate::course::{copy_directory, root};
use crate::harness::{TestDir, report_skip};

/// The commands that work on every platform. The first line is empty, which stands for `anachron` without a command.
const COMMANDS: &str = "
run lost-acked-write-on-failover --levels --metric messages --trace trace.jsonl
run two-votes-one-term
check docs/course/one-five-one.jsonl --model register --levels --certificate proof.json
check docs/course/one-five-one.jsonl --expect causal
check docs/course/one-five-one.jsonl --print-mapping
check docs/examples/doctors.edn --levels
check missing.jsonl
verify proof.json docs/course/one-five-one.jsonl
sweep --strategy lamport,raft --operations 10 --loss 0,5% --seed-count 2 --metric available --out sweep.jsonl
sweep --strategy single-leader --chaos --seed-count 2 --shard 1/2 --out shard.jsonl
merge sweep.jsonl
compare docs/sweeps/reading.json abd chain --seed-count 1
campaign abd --seed-count 1 --out campaign.jsonl
shrink lost-acked-write-on-failover
explore new-old-inversion-strict-quorum
catalogue deposit-lost --baseline baseline.txt --update-baseline
catalogue lost-acked-write-on-failover --baseline baseline.txt --max-seeds 1 --claims
catalogue broken.steps wrong.steps
matrix abd --seeds 1
list
list --strategies abd
list --modes
list --anomalies
list --metrics
list --regions
list --clocks
list faults
explain quorum
explain lamport-1-5-1
new example
completions bash
artefact paper figures.txt --without-binary
reproduce paper
catalogue literal.json
check tie.jsonl
check unwritten.jsonl
sweep --strategy abd --loss 0,5% --seed-count 2 --metric available --plot plot.svg --out summaries.csv
sweep --strategy abd --seed-count 1 --every-run --out runs.csv
merge sweep.jsonl --out merged.csv
campaign abd --seed-count 1 --out campaign.csv
mutants abd-writer-skips-query --seeds 10 --max-seeds 10 --max-runs 5
mutants raft-ack-before-fsync --seeds 1 --max-seeds 1 --max-runs 1
site site --course none
man";

/// The commands that need virtual time for programs. `NODE` stands for the options that select a node program.
const PROGRAM_COMMANDS: &str = "\
test -w lin-kv --time-limit 1 --node-count 2 --key-count 1 --rate 30 --seed-count 2 --keep-going --out test.jsonl NODE lin-kv
test -w broadcast --time-limit 1 --node-count 1 --seed-count 1 --out test.csv NODE broadcast
grade suite.json NODE lin-kv
cluster cluster.toml --seed-count 2 --out cluster.csv
cluster cluster.toml --env READ=2 --seed-count 2 --keep-going --out cluster.jsonl
cluster cluster.toml --expect sequential";

/// A cluster whose client writes 1 and then claims to read `$READ`.
const CLUSTER: &str = r#"
duration = '1s'
faults = ['kill']
env = { READ = '1' }

[servers.a]
run = '''
echo '{"antithesis_assert":{"assert_type":"reachability","message":"boot","hit":true,"must_hit":true}}'
exec sleep 9999
'''

[clients]
run = '''
echo
sleep $ANACHRON_DURATION
printf '{"process":0,"type":"%s","f":"write","value":1}\n' invoke ok
printf '{"process":0,"type":"%s","f":"read","value":'$READ'}\n' invoke ok
'''
"#;

/// A suite whose second case fails, because the node does not replicate.
const SUITE: &str = r#"{"title": "Registers", "cases": [
  {"name": "one", "points": 1, "test": {"nodes": 1, "time_limit": 1}},
  {"name": "two", "points": 1, "hint": "Replicate.", "test": {"nodes": 2, "time_limit": 1, "key_count": 1, "rate": 30}}
]}"#;

/// A history that passes only if operations with equal timestamps are concurrent.
const TIE: &str = r#"{"client":1,"f":"write","arg":1,"call":0,"return":10}
{"client":1,"f":"write","arg":2,"call":10,"return":20}
{"client":1,"f":"read","ret":1,"call":20,"return":30}"#;

/// A scenario whose description hard-codes a time.
const LITERAL: &str = r#"{"engine": 4, "strategy": "abd", "result": "{A#1} takes 3.7 ms.",
  "clients": [{"name": "A", "operations": [{"at": "1ms", "f": "write", "arg": 1}]}]}"#;

/// What the commands have written.
#[derive(Default)]
pub(super) struct Sample {
    pub objects: Vec<Json>,
    /// The first line of each CSV file, by the file's name.
    pub csv_headers: BTreeMap<String, String>,
    /// The names of the commands that ran.
    pub commands: BTreeSet<String>,
    /// Whether this machine could run the commands that need programs.
    pub has_programs: bool,
}

impl Sample {
    pub(super) fn collect(dir: &TestDir) -> Self {
        copy_directory(&root().join("docs"), &dir.path().join("docs"));
        dir.write("figures.txt", "# Figure\nanachron sweep --strategy abd --seeds 0..1\n");
        dir.write("broken.steps", "A jumps").write("wrong.steps", "A writes X=1\nB reads X: returns 2");
        dir.write("literal.json", LITERAL).write("tie.jsonl", TIE).write("unwritten.jsonl", reads(1));

        let mut sample = Self::default();
        for command in COMMANDS.lines() {
            let printed = dir.anachron(&format!("--output jsonl {command}")).run().json_objects();
            sample.add(command, printed);
        }
        sample.add("serve", vec![first_object_of_server(dir)]);
        sample.add("check -", stream_objects(dir));
        sample.has_programs =
            cfg!(all(target_os = "linux", target_arch = "x86_64")) && sample.run_programs(dir);
        sample.read_files(dir);
        sample
    }

    fn add(&mut self, command: &str, printed: Vec<Json>) {
        assert!(!printed.is_empty(), "`anachron {command}` printed nothing");
        self.commands.extend(command.split(' ').next().map(str::to_owned));
        self.objects.extend(printed);
    }

    /// Returns `false` if programs cannot run in virtual time here.
    fn run_programs(&mut self, dir: &TestDir) -> bool {
        dir.write("single.py", include_str!("../../../data/programs/single.py"));
        dir.write("cluster.toml", CLUSTER).write("suite.json", SUITE);
        // `python3` on the path may be a wrapper script.
        let python = Command::new("python3").args(["-c", "import sys; print(sys.executable)"]).output();
        let python = String::from_utf8(python.expect("Python is installed").stdout).expect("a path");
        let node = format!("--bin {} -- -S single.py", python.trim());

        for command in PROGRAM_COMMANDS.lines() {
            let builder = dir.anachron(&format!("--output jsonl {}", command.replace("NODE", &node)));
            let output = builder.env("PATH", &std::env::var("PATH").unwrap_or_default()).run();
            if output.stderr.contains("can't run in virtual time here") {
                report_skip(output.stderr.trim());
                return false;
            }
            self.add(command, output.json_objects());
        }
        true
    }

    /// Reads the sweep files, traces and CSV files that the commands have left.
    fn read_files(&mut self, dir: &TestDir) {
        for entry in fs::read_dir(dir.path()).expect("a directory") {
            let name = entry.expect("an entry").file_name().into_string().expect("UTF-8");
            match name.rsplit('.').next() {
                Some("jsonl" | "state") => self.objects.extend(parse_objects(&dir.read(&name))),
                Some("csv") => {
                    let header = dir.read(&name).lines().next().expect("a header").to_owned();
                    self.csv_headers.insert(name, header);
                }
                _ => {}
            }
        }
    }
}

pub(super) fn parse_objects(text: &str) -> Vec<Json> {
    let lines = text.lines().filter(|line| line.starts_with(r#"{"v":1,"kind":"#));
    // A golden file may have a line in which a timing is masked.
    lines.filter_map(|line| serde_json::from_str(line).ok()).collect()
}

/// Returns a history of reads that return a value which nobody wrote.
fn reads(number: u64) -> String {
    let read =
        |index| format!(r#"{{"client":0,"f":"read","ret":12,"call":{index}0,"return":{index}5}}"#) + "\n";
    (1..=number).map(read).collect()
}

/// Starts a command, and returns it with the objects that it prints.
fn spawn(dir: &TestDir, arguments: &str) -> (Child, impl Iterator<Item = Json> + use<>) {
    let mut command = dir.anachron(&format!("{arguments} --output jsonl")).into_command();
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().expect("the process starts");
    let lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    (child, lines.map(|line| serde_json::from_str(&line.expect("UTF-8")).expect("JSON")))
}

fn first_object_of_server(dir: &TestDir) -> Json {
    let (mut child, mut objects) = spawn(dir, "serve -p 0");
    let first = objects.next();
    child.kill().expect("the server can be stopped");
    child.wait().expect("the server exits");
    first.expect("the server prints its address")
}

/// Checks two streams that have a provisional violation. A late line retracts it in the first, and the second ends without one.
fn stream_objects(dir: &TestDir) -> Vec<Json> {
    let late_write = r#"{"client":9,"f":"write","arg":12,"ret":null,"call":3,"return":null}"#;
    let mut all = Vec::new();
    for ending in [format!("{late_write}\n"), String::new()] {
        let (mut child, mut objects) = spawn(dir, "check - --model register --lag 2");
        let mut input = child.stdin.take().expect("piped");
        input.write_all(reads(8).as_bytes()).expect("the checker reads");
        all.extend(objects.next());

        input.write_all(ending.as_bytes()).expect("the checker reads");
        if !ending.is_empty() {
            all.extend(objects.next());
        }
        drop(input);
        all.extend(objects);
        child.wait().expect("the checker exits");
    }

    // Only a long input is checked incrementally to its end.
    let long = dir.anachron("check - --model register --lag 2 --output jsonl").stdin(reads(700));
    all.extend(long.env("ANACHRON_TEST_LARGE_INPUT_BYTES", "0").run().json_objects());
    all
}
