//! The seventh law: whatever one output of a command says, each of its other outputs says too.
//!
//! A *cell* is one fact in one output. The facts are the remarks on standard error, the `notices` of the JSON output, and
//! whether the command passes. Texts are compared by their letters and digits, because each format escapes and wraps them.

use std::fs;
use std::io::Read as _;
use std::process::Command;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::Value as Json;

use super::draw::{Random, with_options};
use super::laws::{Breach, ensure};
use super::options::options_of;
use super::shell::{Output, Shell, records, standard_executable};
use crate::harness::cases;

const PAGE_REMARKS: &str = "the page's list of remarks";

/// The cells that have been compared.
#[derive(Default, Debug)]
pub(super) struct Cells {
    agreeing: usize,
    /// A description of each cell that omits or contradicts its fact.
    wrong: Vec<String>,
}

impl Cells {
    fn add(&mut self, agrees: bool, describe: impl FnOnce() -> String) {
        if agrees {
            self.agreeing += 1;
        } else {
            self.wrong.push(describe());
        }
    }
}

/// One execution of a command, with every file that it can write.
struct Execution {
    output: Output,
    /// The name and the contents of each output besides the standard streams.
    files: Vec<(&'static str, String)>,
}

fn letters(text: &str) -> String {
    let escapes = ["&quot;", "&apos;", "&lt;", "&gt;", "&amp;", "<br>", "%0A", "%25", "%3A", "%2C"];
    let plain = escapes.iter().fold(text.to_owned(), |text, escape| text.replace(escape, " "));
    plain.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).collect()
}

fn add_strings(json: &Json, text: &mut String) {
    match json {
        Json::String(string) => text.push_str(string),
        Json::Array(items) => items.iter().for_each(|item| add_strings(item, text)),
        Json::Object(fields) => fields.values().for_each(|field| add_strings(field, text)),
        _ => {}
    }
}

/// Returns the data of an HTML report.
pub(super) fn page_data(html: &str) -> Json {
    let (_, data) = html.split_once(r#"<script id="data" type="text/plain">"#).unwrap();
    let gzip = BASE64_STANDARD.decode(data.split_once('<').unwrap().0).unwrap();
    let mut json = String::new();
    flate2::read::GzDecoder::new(&gzip[..]).read_to_string(&mut json).unwrap();
    serde_json::from_str(&json).unwrap()
}

pub(super) fn all_strings(json: &Json) -> String {
    let mut text = String::new();
    add_strings(json, &mut text);
    text
}

impl Execution {
    fn new(shell: &Shell, arguments: &str) -> Result<Self, Breach> {
        let name = arguments.split(' ').next().unwrap();
        let mut arguments = arguments.to_owned();
        for (option, file) in [("junit", "law.xml"), ("report", "law.html")] {
            // A report shows one history, and those of `matrix` and `mutants` are tables in Markdown.
            let has_several_histories = name == "check" && arguments.matches(".jsonl").count() > 1;
            if options_of(name).iter().any(|other| other == option)
                && !(option == "report" && (has_several_histories || ["matrix", "mutants"].contains(&name)))
            {
                arguments = with_options(&arguments, &format!("--{option} {file}"));
            }
        }

        let mut command = Command::new(&shell.executable);
        command
            .args(arguments.split_whitespace())
            .env("GITHUB_ACTIONS", "true")
            .env("GITHUB_STEP_SUMMARY", "law.md");
        let output = shell.run(command, arguments)?;

        let take = |file: &str| {
            let path = shell.dir.path().join(file);
            fs::read_to_string(&path).ok().inspect(|_| fs::remove_file(&path).unwrap())
        };
        let mut files = Vec::new();
        files.extend(take("law.xml").map(|xml| ("JUnit", xml)));
        if let Some(data) = take("law.html").map(|html| page_data(&html)) {
            files.push(("HTML", all_strings(&data)));
            // The text of a result is folded away, so the list above the timeline must have the remarks too. A script has
            // some in its explanation.
            let view = data["open"].as_u64().map(|index| &data["views"][usize::try_from(index).unwrap()]);
            let view = view.filter(|view| view["script"].is_null());
            files.extend(view.map(|view| (PAGE_REMARKS, all_strings(&view["remarks"]))));
        }
        if let Some(summary) = take("law.md") {
            files.push(("the step summary", summary));
            let annotations: String = output.stderr.lines().filter(|line| line.starts_with("::")).collect();
            // GitHub shows only ten of each level.
            if !annotations.contains("are listed in the log") {
                files.push(("the annotations", annotations));
            }
        }
        Ok(Self { output, files })
    }

    /// Returns the warnings and notes on standard error, each of which may start with the names of its subjects.
    fn remarks(&self) -> impl Iterator<Item = &str> {
        let lines = self.output.stderr.lines().filter(|line| !line.contains("not optimized"));
        lines.filter_map(|line| line.strip_prefix("warning: ").or(line.strip_prefix("note: ")))
    }

    fn notices(&self) -> Vec<Json> {
        let records = self.output.stdout.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok());
        records.flat_map(|record| record["notices"].as_array().cloned().unwrap_or_default()).collect()
    }

    /// Looks for each remark in the files, and compares their verdicts with the exit code.
    fn compare_files(&self, has_own_exit_code: bool, cells: &mut Cells) {
        for (name, contents) in &self.files {
            let found = letters(contents);
            for remark in self.remarks() {
                // A file may show the subjects apart from the text.
                let text = remark.rsplit_once(": ").map_or(remark, |(_, text)| text);
                cells.add(found.contains(&letters(text)), || format!("{name} lacks `{remark}`"));
            }

            let shows_failure = match *name {
                "JUnit" => contents.contains("<failure") || contents.contains("<error"),
                "the annotations" => contents.contains("::error"),
                "the step summary" => !contents.lines().next().unwrap().contains('✓'),
                _ => continue,
            };
            let agrees = has_own_exit_code || shows_failure == (self.output.code != 0);
            cells.add(agrees, || format!("{name} contradicts the exit code"));
        }
    }
}

/// Runs a command with text and with JSON, and compares all outputs. `is_repeatable` is whether both give the same result.
fn compare(shell: &Shell, command: &str, is_repeatable: bool, cells: &mut Cells) -> Result<Output, Breach> {
    // Whether a shard passes does not depend on the results of its runs.
    let has_own_exit_code = command.contains("--shard");
    let command = command.replace(" --output jsonl", "");
    let has_verbose = options_of(command.split(' ').next().unwrap()).iter().any(|option| option == "verbose");
    let json = Execution::new(shell, &with_options(&command, "--output jsonl"))?;
    let text = Execution::new(
        shell,
        &if has_verbose { with_options(&command, "--verbose") } else { command.clone() },
    )?;
    json.compare_files(has_own_exit_code, cells);
    text.compare_files(has_own_exit_code, cells);

    let notices = json.notices();
    let has_level = |level: &str| notices.iter().any(|notice| notice["level"] == level);
    for remark in json.remarks() {
        let has_remark = notices
            .iter()
            .any(|notice| letters(remark).ends_with(&letters(notice["text"].as_str().unwrap())));
        cells.add(has_remark, || format!("the JSON output lacks `{remark}`"));
    }
    let is_rejected = command.contains("--strict") && has_level("warning");
    let agrees = has_own_exit_code || (json.output.code != 0) == (has_level("failure") || is_rejected);
    cells.add(agrees, || "the JSON output contradicts the exit code".to_owned());

    let terminal = letters(&format!("{}{}", text.output.stdout, text.output.stderr));
    for notice in &notices {
        let (sentence, is_failure) = (notice["text"].as_str().unwrap(), notice["level"] == "failure");
        // The terminal and the page explain a failure at length, in other words.
        for (name, contents) in
            json.files.iter().filter(|(name, _)| !is_failure || !["HTML", PAGE_REMARKS].contains(name))
        {
            cells
                .add(letters(contents).contains(&letters(sentence)), || format!("{name} lacks `{sentence}`"));
        }
        if is_repeatable && notice["level"] == "warning" {
            cells.add(terminal.contains(&letters(sentence)), || format!("the terminal lacks `{sentence}`"));
        }
    }

    // Standard output alone shows no bare pass.
    let stdout = &text.output.stdout;
    let has_other_mark =
        stdout.lines().any(|line| ["✗", "?", "○", "X ", "o "].iter().any(|mark| line.starts_with(mark)));
    let has_warning = text.output.stderr.lines().any(|line| line.starts_with("warning: "));
    let is_qualified =
        has_other_mark || text.output.code == 0 && (!has_warning || stdout.contains("warning"));
    cells.add(has_own_exit_code || stdout.is_empty() || is_qualified, || {
        "standard output shows a bare pass".to_owned()
    });
    Ok(text.output)
}

/// Runs a search with a file, and looks for each of its notices in that file and in the outputs of its merge.
fn compare_saved(shell: &Shell, command: &str, cells: &mut Cells) -> Result<(), Breach> {
    let live = Execution::new(shell, &with_options(command, "--output jsonl --out law.jsonl --replace"))?;
    let merge = Execution::new(shell, "merge law.jsonl --output jsonl")?;
    let merged_text = Execution::new(shell, "merge law.jsonl --verbose")?.output;
    let mut outputs = vec![
        ("the sweep file", all_strings(&records(&shell.dir.read("law.jsonl"), "sweep").into())),
        ("the merge's JSON output", all_strings(&merge.notices().into())),
    ];
    outputs.extend(merge.files);

    // The last object of `test` is about one run, which a sweep file does not explain.
    let summaries = ["sweep", "campaign"].into_iter().flat_map(|kind| records(&live.output.stdout, kind));
    for notice in summaries.flat_map(|summary| summary["notices"].as_array().unwrap().clone()) {
        let sentence = notice["text"].as_str().unwrap();
        // This note is about the replay command that a sweep prints for a pass. The files have its counts, and no such command.
        if notice["code"] == "harmless-replay" {
            continue;
        }
        let is_failure = notice["level"] == "failure";
        for (name, contents) in outputs.iter().filter(|(name, _)| !is_failure || *name != "HTML") {
            cells.add(letters(contents).contains(&letters(sentence)), || {
                format!("after saving, {name} lacks `{sentence}`")
            });
        }
        if notice["subject"].is_null() {
            let terminal = letters(&format!("{}{}", merged_text.stdout, merged_text.stderr));
            cells.add(terminal.contains(&letters(sentence)), || {
                format!("the merge's text lacks `{sentence}`")
            });
        }
    }
    Ok(())
}

/// Checks the law for a command of a journey.
pub(super) fn ensure_agreement(shell: &Shell, command: &str) -> Result<(), Breach> {
    let mut cells = Cells::default();
    let output = compare(shell, command, true, &mut cells)?;
    ensure(7, cells.wrong.is_empty(), cells.wrong.join("\n"), &output)
}

/// Histories that pass with a doubt or a note, or fail.
const HISTORIES: [(&str, &str); 4] = [
    (
        "stale.jsonl",
        r#"{"client":1,"f":"write","arg":1,"call":0,"return":10}
{"client":1,"f":"write","arg":2,"call":20,"return":30}
{"client":2,"f":"read","ret":1,"call":40,"return":50}
"#,
    ),
    (
        "truncated.jsonl",
        r#"{"client":1,"f":"write","arg":1,"call":0,"return":10}
{"client":2,"f":"read","ret":1,"call":20,"return":30}
{"client":2,"f":"rea"#,
    ),
    (
        "tie.jsonl",
        r#"{"client":1,"f":"write","arg":1,"call":0,"return":10}
{"client":1,"f":"write","arg":2,"call":10,"return":20}
{"client":1,"f":"read","ret":1,"call":20,"return":30}
"#,
    ),
    (
        "ignored.jsonl",
        r#"{"client":1,"f":"write","arg":1,"call":0,"return":10,"phase":"a"}
{"client":2,"f":"read","ret":1,"call":20,"return":30,"phase":"b"}
"#,
    ),
];

/// Commands that fail or qualify their pass, each in another way.
const PROVOCATIONS: &[&str] = &[
    "sweep --strategy abd --faults none --seed-count 3",
    "sweep --strategy abd --loss 0,1%,5% --seeds 2",
    "sweep --strategy abd --loss 1% --set cluster.network.drop=0 --seed-count 2",
    "sweep --strategy abd --chaos --nodes 3 --loss 1% --inject-bug abd-writer-skips-query --seed-count 5",
    "matrix abd --seeds 1",
    "matrix lamport-one --seeds 1",
    "mutants raft-ack-before-fsync --seeds 1 --max-seeds 1 --max-runs 1",
    "explore new-old-inversion-strict-quorum",
    "explore new-old-inversion-strict-quorum --timeouts 0 --budget 1ns",
    "check tie.jsonl",
    "check ignored.jsonl",
    "check stale.jsonl --initial 1 --verify",
    "run missing-anomaly.steps",
    "run false-statement.steps",
    "sweep false-statement.steps --seed-count 2",
    "sweep manual.json --seed-count 2",
    "test -w lin-kv --time-limit 1 --node-count 1 --seed-count 2 --keep-going --no-store --logging-json --bin python3 --arg single.py --arg lin-kv",
    "sweep --strategy abd --chaos --faults none --seed-count 5",
    "sweep --strategy single-leader-manual-failover --seed-count 5",
    "sweep --strategy lamport,raft --seed-count 5 --metric latency",
    "sweep lossy.json --seeds 3",
    "sweep timed.json --seed-count 2 --set faults.0.at=590ms --set faults.0.until=595ms",
    "campaign abd --seed-count 2 --inject-bug abd-writer-skips-query",
    "compare --strategy abd,raft-log --seed-count 2",
    "run lost-acked-write-on-failover --variant raft --expect not-linearizable",
    "run lost-acked-write-on-failover --expect-run 00000000000000000000000000000000",
    "run timed.json --set faults.0.at=590ms --set faults.0.until=595ms --self-check",
    "run --strategy raft --faults clock-drift",
    "run paxos-own-value",
    "catalogue timed.json lossy.json",
    "catalogue lamport-1-5-1 --max-seeds 2",
    "check stale.jsonl truncated.jsonl tie.jsonl ignored.jsonl",
    "test -w lin-kv --time-limit 1 --node-count 1 --nemesis partition --no-store --logging-json --bin python3 --arg single.py --arg lin-kv",
];

fn draw_command(random: &mut Random) -> String {
    let built_in = random.choose(anachron::scenarios::CATALOGUE);
    let scenario = built_in.scenario().unwrap();
    let variant = &random.choose(&scenario.variants).name;
    let expectation = *random.choose(&["", "", " --expect linearizable", " --expect not-linearizable"]);
    match random.below(3) {
        0 => format!("run {} --variant {variant} --seed {}{expectation}", built_in.id, random.below(100)),
        1 => format!("catalogue {} --max-seeds 1", built_in.id),
        _ => format!("check {}{expectation}", random.choose(&HISTORIES).0),
    }
}

#[test]
fn a_history_without_a_verdict_is_in_every_output() {
    let shell = Shell::new(standard_executable(), "");
    shell.dir.write("stale.jsonl", HISTORIES[0].1);
    let mut cells = Cells::default();
    for command in
        ["check stale.jsonl --expect serializable", "check stale.jsonl missing.jsonl", "check missing.jsonl"]
    {
        let output =
            compare(&shell, command, true, &mut cells).unwrap_or_else(|breach| panic!("{}", breach.text));
        assert_eq!(output.code, 2, "{command}");
    }
    assert_eq!(cells.wrong, Vec::<String>::new());
}

#[test]
fn comparison_of_outputs_notices_an_omission_and_a_bare_pass() {
    let output = Output {
        command: String::new(),
        code: 5,
        stdout: String::new(),
        stderr: "warning: raft: no fault occurred\n".to_owned(),
    };
    let files = vec![
        ("JUnit", "<testcase/>".to_owned()),
        ("the annotations", "::error::no fault occurred".to_owned()),
    ];
    let mut cells = Cells::default();
    Execution { output, files }.compare_files(false, &mut cells);
    assert_eq!(cells.wrong, ["JUnit lacks `raft: no fault occurred`", "JUnit contradicts the exit code"]);
    assert_eq!(cells.agreeing, 2);
}

mod slow {
    use super::*;

    #[test]
    fn every_output_of_a_command_says_the_same() {
        let shell = Shell::new(standard_executable(), "");
        for (name, text) in HISTORIES {
            shell.dir.write(name, text);
        }
        shell.dir.write("missing-anomaly.steps", "A writes X=1\nexpect stale-read");
        let mut random = Random::new(7);
        let drawn: Vec<String> = (0..cases(3, 300)).map(|_| draw_command(&mut random)).collect();
        let provocations = PROVOCATIONS.iter().copied().filter(|command| {
            cfg!(all(target_os = "linux", target_arch = "x86_64")) || !command.contains("--bin")
        });
        let plain = provocations.map(str::to_owned).chain(drawn);

        let mut cells = Cells::default();
        let unfinished = "sweep --strategy abd --seed-count 100000 --time 300ms".to_owned();
        for command in
            plain.chain([unfinished]).flat_map(|command| [with_options(&command, "--strict"), command])
        {
            let options = options_of(command.split(' ').next().unwrap());
            if command.contains("--strict") && !options.iter().any(|option| option == "strict") {
                continue;
            }
            let before = cells.wrong.len();
            let is_search =
                command.contains("--seed-count") && options.iter().any(|option| option == "resume");
            if is_search && !command.contains("--strict") && !command.contains("--time ") {
                compare_saved(&shell, &command, &mut cells)
                    .unwrap_or_else(|breach| panic!("{}", breach.text));
            }
            let result = compare(&shell, &command, !command.contains("--time "), &mut cells);
            let output = result.unwrap_or_else(|breach| panic!("{}", breach.text));
            assert!(
                output.code != 2 || command.contains("--strict"),
                "`{command}` is refused: {}",
                output.stderr
            );
            cells.wrong[before..].iter().for_each(|problem| println!("{command}: {problem}"));
        }
        println!("{} cells agree, and {} do not", cells.agreeing, cells.wrong.len());
        assert!(cells.wrong.is_empty(), "the messages above name the cells");
        assert!(cells.agreeing > 500, "too few facts were provoked");
    }
}
