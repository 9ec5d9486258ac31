//! Travels a journey, and checks the laws at each step.

use std::collections::BTreeSet;
use std::fmt::{Debug, Display};
use std::fs;
use std::process::Command;

use anachron::sweeps::Results;
use serde_json::{Value as Json, json};

use super::draw::{CUSTOM, Journey, Random, Step, draw_presentation, with_options};
use super::files::collide;
use super::outputs::ensure_agreement;
use super::shell::{Output, PIPE, Shell, custom_executable, records, standard_executable};
use crate::harness::report_skip;

/// A broken law.
pub(super) struct Breach {
    pub law: u8,
    pub text: String,
}

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Ending {
    Completed,
    Refused,
    /// The executable that the journey needs has not been built.
    Unavailable,
}

pub(super) fn ensure(law: u8, holds: bool, problem: impl Display, output: &Output) -> Result<(), Breach> {
    if holds {
        return Ok(());
    }
    let Output { command, code, stdout, stderr } = output;
    let start: String = stdout.chars().take(600).collect();
    Err(Breach { law, text: format!("{problem}\n$ {command}\n{start}\n{stderr}[exit {code}]") })
}

fn ensure_equal<T: PartialEq + Debug>(
    law: u8,
    what: &str,
    [found, expected]: [T; 2],
    output: &Output,
) -> Result<(), Breach> {
    ensure(law, found == expected, format_args!("{what}: found {found:?}, expected {expected:?}"), output)
}

/// A search that has been accepted.
struct Trip<'a> {
    shell: Shell,
    search: &'a str,
    random: Random,
    output: Output,
    /// The `sweep` records of its file.
    rows: Vec<Json>,
    /// The `seed` records of all runs or, if the search has printed none, of those in its file.
    runs: Vec<Json>,
    /// The arguments that select its program.
    program: &'static str,
}

pub(super) fn travel(Journey { search, steps, random }: &Journey) -> Result<Ending, Breach> {
    let executable = if search.contains(CUSTOM) { custom_executable() } else { Some(standard_executable()) };
    let Some(executable) = executable else {
        report_skip("`custom-cli` has not been built; test the whole workspace");
        return Ok(Ending::Unavailable);
    };
    let shell = Shell::new(executable, search);
    let output = shell.call(&format!("{search} --out all.jsonl --junit all.xml"))?;
    if output.code == 2 {
        let has_started = !output.stdout.is_empty() || shell.has("all.jsonl");
        ensure(1, !has_started, "refused after the work had started", &output)?;
        return Ok(Ending::Refused);
    }

    let file = shell.dir.read("all.jsonl");
    let mut runs = records(&output.stdout, "seed");
    if runs.is_empty() {
        runs = records(&file, "seed");
    }
    let program = if search.contains("--bin") { "--bin python3 --arg single.py --arg lin-kv" } else { "" };
    let mut trip =
        Trip { rows: records(&file, "sweep"), runs, shell, search, random: random.clone(), output, program };
    trip.compare_counts()?;
    trip.check_cases()?;
    for step in steps {
        match step {
            Step::PrintedCommands => trip.run_printed_commands(),
            Step::Merge => trip.merge(),
            Step::Plot => trip.plot(),
            Step::Html => trip.html(),
            Step::OpenRun => trip.open_run(),
            Step::Shrink => trip.shrink(),
            Step::Save => trip.save(),
            Step::Resume => trip.resume(),
            Step::Strict => trip.accept_warnings(),
            Step::Python => trip.python(),
            Step::Edit => trip.edit(),
            Step::Move => trip.move_sweep_file(),
            Step::Outputs => trip.compare_outputs(),
            Step::Collide => collide(&trip.shell, &mut trip.random),
        }?;
    }
    Ok(Ending::Completed)
}

fn number(record: &Json, field: &str) -> u64 {
    record[field].as_u64().unwrap_or(0)
}

fn has_failed(record: &Json) -> bool {
    record["result"] == "violation" || record["result"] == "failure"
}

/// Returns the anomaly of a run, and the names of its other failures.
fn findings(record: &Json) -> BTreeSet<&str> {
    let troubles = record["troubles"].as_array().into_iter().flatten();
    let names = troubles.filter_map(|failure| failure["invariant"].as_str().or(failure["trouble"].as_str()));
    let warnings = record["warnings"].as_array().into_iter().flatten().filter_map(Json::as_str);
    names.chain(warnings).chain(record["anomaly"].as_str()).collect()
}

/// Returns the commands that a text or a JUnit file offers.
fn printed_commands(text: &str) -> Vec<String> {
    let commands = text.lines().filter_map(|line| {
        let (label, command) = line.trim_start().split_once(": ")?;
        ["Replay", "Save", "Shrink"].contains(&label).then_some(command)
    });
    // A sweep file never names a program to run, so its commands leave that to the user.
    commands.filter(|command| !command.contains("# append")).map(str::to_owned).collect()
}

fn unescape_xml(text: &str) -> String {
    let entities =
        [("&quot;", "\""), ("&apos;", "'"), ("&lt;", "<"), ("&gt;", ">"), ("</", "\n</"), ("&amp;", "&")];
    entities.into_iter().fold(text.to_owned(), |text, (entity, plain)| text.replace(entity, plain))
}

impl Trip<'_> {
    fn total(&self, field: &str) -> u64 {
        self.rows.iter().map(|row| number(row, field)).sum()
    }

    fn has(&self, option: &str) -> bool {
        self.search.split([' ', '=']).any(|word| word == option)
    }

    fn is_campaign(&self) -> bool {
        self.search.starts_with("campaign")
    }

    /// Returns the number that follows `--seeds`, unless that is a range.
    fn seed_count(&self) -> Option<u64> {
        self.search.split_once("--seeds ")?.1.split(' ').next()?.parse().ok()
    }

    /// Checks that `merge` has exited as the undivided search. It was not asked to be strict, and is no shard.
    fn compare_merge_code(&self, merged: &Output) -> Result<(), Breach> {
        let has_failed = self.rows.iter().any(has_failed);
        ensure_equal(4, "the failure of `merge`", [[1, 6].contains(&merged.code), has_failed], merged)?;
        if self.has("--shard") || self.has("--strict") {
            return ensure(4, merged.code != 2, "the file does not merge", merged);
        }
        ensure_equal(4, "the exit code of `merge`", [merged.code, self.output.code], merged)
    }

    /// `merge` refuses a file whose search has stopped at a failure.
    fn has_all_seeds(&self) -> bool {
        self.rows
            .iter()
            .all(|row| number(row, "judged") == number(row, "end_seed") - number(row, "first_seed"))
    }

    /// Compares the file with the output of the search, its JUnit file and the library.
    fn compare_counts(&self) -> Result<(), Breach> {
        let Self { output, rows, .. } = self;
        let is_violation = |run: &&Json| run["verdict"] == "not-linearizable";
        let printed = [records(&output.stdout, "seed"), records(&output.stdout, "finding")].concat();
        if !printed.is_empty() {
            let violations = printed.iter().filter(is_violation).count() as u64;
            ensure_equal(4, "violations", [self.total("violations"), violations], output)?;
            ensure_equal(4, "runs", [self.total("judged"), printed.len() as u64], output)?;
        }
        for (mode, row) in records(&output.stdout, "campaign").iter().zip(rows) {
            ensure_equal(4, "a mode's violations", [&row["violations"], &mode["violations"]], output)?;
        }
        self.compare_text(output)?;
        if let Some(count) = self.seed_count() {
            let seeds = ["first_seed", "end_seed"].map(|field| number(&rows[0], field));
            ensure_equal(4, "the seeds", [seeds, [0, count]], output)?;
        }

        let failed = rows.iter().filter(|row| has_failed(row)).count();
        ensure_equal(
            4,
            "JUnit failures",
            [self.shell.dir.read("all.xml").matches("<failure").count(), failed],
            output,
        )?;
        if !self.has("--shard") {
            ensure_equal(4, "failure", [[1, 6].contains(&output.code), failed > 0], output)?;
        }

        let results = Results::open(self.shell.dir.path().join("all.jsonl")).unwrap();
        for (own, row) in results.rows().zip(rows) {
            let counts = (own.summary().violations, own.broken_guarantees());
            let expected = (number(row, "violations"), row["broken_guarantees"].as_u64());
            ensure_equal(4, "the library's counts", [counts, expected], output)?;
        }
        Ok(())
    }

    /// Compares the counts in the text of a search or of `merge` with the file.
    fn compare_text(&self, output: &Output) -> Result<(), Breach> {
        for (headline, field) in
            [("NOT LINEARIZABLE in ", "violations"), ("Guarantees violated in ", "broken_guarantees")]
        {
            if let Some((_, rest)) = output.stdout.split_once(headline) {
                let count = rest.split(' ').next().unwrap().parse().ok();
                ensure_equal(4, headline, [count, Some(self.total(field))], output)?;
            }
        }
        if output.stdout.contains("Anomalies in ") && !self.has("--expect") {
            let words: Vec<&str> = output.stdout.split_whitespace().collect();
            let counts = words
                .windows(2)
                .filter(|pair| pair[1] == "(first")
                .filter_map(|pair| pair[0].parse::<u64>().ok());
            let listed: u64 = counts.sum();
            ensure(4, listed <= self.total("violations"), "more anomalies than the file has", output)?;
        }
        Ok(())
    }

    /// Checks that each case of `--cases` fails, and passes the catalogue.
    fn check_cases(&self) -> Result<(), Breach> {
        let files = fs::read_dir(self.shell.dir.path().join("cases")).into_iter().flatten();
        let names: Vec<String> =
            files.map(|file| format!("cases/{}", file.unwrap().file_name().display())).collect();
        names.iter().try_for_each(|name| self.check_case(name).map(drop))
    }

    /// Returns the `run` record of a saved case.
    fn check_case(&self, name: &str) -> Result<Json, Breach> {
        let output = self.shell.call(&format!("run {name} --output jsonl {}", self.program))?;
        ensure(3, output.code != 2, "a saved case does not load", &output)?;
        let run = records(&output.stdout, "run").remove(0);
        ensure(3, !findings(&run).is_empty(), "a saved case has no finding", &output)?;

        let verified =
            self.shell.call(&format!("catalogue {name} --strict --max-seeds 3 {}", self.program))?;
        ensure(3, verified.code == 0, "a saved case fails the catalogue", &verified)?;
        self.move_case(name, &run, output.code)?;

        if self.program.is_empty() && !self.search.contains(CUSTOM) {
            let scenario = anachron::Scenario::parse(&self.shell.dir.read(name)).unwrap();
            let variant = &scenario.variants[0];
            let own = anachron::run(&scenario, &variant.name, variant.seed).unwrap();
            let troubles = Json::from(anachron::runs::failures_json(own.failures()));
            let found = (json!(own.fingerprint().to_string()), troubles);
            ensure_equal(
                4,
                "the library's run",
                [found, (run["fingerprint"].clone(), run["troubles"].clone())],
                &output,
            )?;
        }
        Ok(run)
    }

    /// Checks that a copy of a case with another ID has the `run` record and the exit code of the original.
    fn move_case(&self, name: &str, run: &Json, code: i32) -> Result<(), Breach> {
        let text = self.shell.dir.read(name);
        let id = anachron::Scenario::parse(&text).unwrap().id;
        let renamed = text.replacen(&format!("\"{id}\""), "\"my-regression\"", 1);
        assert_eq!(anachron::Scenario::parse(&renamed).unwrap().id, "my-regression");
        let moved = self.shell.write_moved("other.json", &renamed);

        let output = self.shell.call(&format!("run {moved} --output jsonl {}", self.program))?;
        ensure_equal(6, "the exit code", [output.code, code], &output)?;
        let copy = records(&output.stdout, "run").remove(0);
        ensure_equal(6, "the fingerprint", [&copy["fingerprint"], &run["fingerprint"]], &output)?;
        ensure_equal(6, "the findings", [findings(&copy), findings(run)], &output)?;

        let verified =
            self.shell.call(&format!("catalogue {moved} --strict --max-seeds 3 {}", self.program))?;
        ensure(6, verified.code == 0, "a moved case fails the catalogue", &verified)
    }

    /// Checks that a moved sweep file gives the output of the original, apart from its path.
    fn move_sweep_file(&self) -> Result<(), Breach> {
        let moved = self.shell.write_moved("other.jsonl", &self.shell.dir.read("all.jsonl"));
        let run = format!("run FILE --output jsonl {}", self.program_arguments());
        for (command, kind) in [("merge FILE --strict --output jsonl", "sweep"), (&run, "run")] {
            let original = self.shell.call(&command.replace("FILE", "all.jsonl"))?;
            let output = self.shell.call(&command.replace("FILE", &moved))?;
            ensure_equal(6, "the exit code", [output.code, original.code], &output)?;
            let found = records(&output.stdout.replace(&moved, "all.jsonl"), kind);
            ensure_equal(6, "the records", [found, records(&original.stdout, kind)], &output)?;
        }
        Ok(())
    }

    fn compare_outputs(&self) -> Result<(), Breach> {
        // A pipe can be read only once, and a second search would find the files of the first.
        if !self.search.contains(PIPE)
            && !self.has("--cases")
            && !self.has("--replace")
            && !self.has("--shard")
            && !self.has("--every-run")
        {
            ensure_agreement(&self.shell, self.search)?;
        }
        ensure_agreement(&self.shell, &format!("run all.jsonl --strict {}", self.program_arguments()))
    }

    fn commands(&self) -> Vec<String> {
        let mut commands = printed_commands(&self.output.stdout);
        commands.extend(printed_commands(&unescape_xml(&self.shell.dir.read("all.xml"))));
        let advice = self.output.stderr.lines().filter_map(|line| line.strip_prefix("hint: vary them: "));
        commands.extend(advice.filter(|command| !command.contains("# append")).map(str::to_owned));
        commands.sort();
        commands.dedup();
        commands
    }

    fn run_printed_commands(&mut self) -> Result<(), Breach> {
        ensure(2, !self.output.stdout.contains("error: "), "an error among the results", &self.output)?;
        for command in self.commands().iter().take(4) {
            self.run_printed(command)?;
        }
        Ok(())
    }

    /// Runs a printed command. The options that are added make it short, and its result readable.
    fn run_printed(&mut self, command: &str) -> Result<(), Breach> {
        let (executable, rest) = command.split_once(' ').unwrap();
        let (name, arguments) = rest.split_once(' ').unwrap();
        let added = match name {
            "run" if self.random.percent(25) => draw_presentation(&mut self.random, "run"),
            "shrink" => "--max-runs 10",
            "sweep" => "--seeds 1 --output jsonl",
            _ => "--output jsonl",
        };
        if name == "sweep" && !self.program.is_empty() {
            return Ok(());
        }
        let added = added.replace('>', "\\>");
        let output = self.shell.paste(&format!("{executable} {name} {added} {arguments}"))?;
        let is_unsuitable = added.contains("--metric") && output.stderr.contains("metric")
            || added.contains("--slides") && output.stderr.contains("needs a script");
        let is_refused = output.code == 2 && !is_unsuitable;
        ensure(2, !is_refused && output.code != 4, "a printed command does not run", &output)?;
        ensure(2, name != "shrink" || output.code == 0, "a printed command does not shrink", &output)?;
        records(&output.stdout, "run").iter().try_for_each(|run| self.compare_run(run, &output))
    }

    /// Compares the record of a replay with those of the search that have its fingerprint.
    fn compare_run(&self, run: &Json, output: &Output) -> Result<(), Breach> {
        let same: Vec<&Json> =
            self.runs.iter().filter(|own| own["fingerprint"] == run["fingerprint"]).collect();
        let is_undecided = same.iter().any(|own| own["verdict"] == "undecided");
        let agrees = same.is_empty() || is_undecided || same.iter().any(|own| findings(own) == findings(run));
        let expected: Vec<_> = same.iter().map(|own| findings(own)).collect();
        ensure(
            2,
            agrees,
            format_args!("the replay finds {:?}, but the search found {expected:?}", findings(run)),
            output,
        )
    }

    /// Returns a random recorded run, and the label of its row.
    fn choose_run(&mut self, is_wanted: fn(&Json) -> bool) -> Option<(Json, String)> {
        let runs: Vec<&Json> = self.runs.iter().filter(|run| is_wanted(run)).collect();
        let run = if runs.is_empty() { return None } else { *self.random.choose(&runs) };
        let is_own = |row: &Json| (&row["variant"], &row["point"]) == (&run["variant"], &run["point"]);
        let results = Results::open(self.shell.dir.path().join("all.jsonl")).unwrap();
        let label = results.rows().nth(self.rows.iter().position(is_own)?)?.label();
        Some((run.clone(), label))
    }

    /// Returns the arguments of the search that select its program.
    fn program_arguments(&self) -> String {
        let options = ["--clean-env", "--lockstep", "--env LEVEL=1"]
            .into_iter()
            .filter(|option| self.search.contains(option));
        options.fold(self.program.to_owned(), |all, option| format!("{all} {option}"))
    }

    fn open_run(&mut self) -> Result<(), Breach> {
        let Some((run, label)) = self.choose_run(|_| true) else { return Ok(()) };
        let command =
            format!("run all.jsonl --seed {} --output jsonl {}", run["seed"], self.program_arguments());
        let output = self.shell.call_with(&command, &["--variant", &label])?;
        let Some(opened) = records(&output.stdout, "run").pop() else {
            return ensure(2, false, "a run of the file does not open", &output);
        };
        ensure_equal(2, "the fingerprint", [&opened["fingerprint"], &run["fingerprint"]], &output)?;
        self.compare_run(&opened, &output)?;
        if self.random.percent(30) {
            self.run_printed(opened["replay"].as_str().unwrap())?;
        }
        Ok(())
    }

    fn shrink(&mut self) -> Result<(), Breach> {
        let is_failure =
            |run: &Json| has_failed(run) && !findings(run).is_empty() && run["verdict"] != "nothing-observed";
        let Some((run, label)) = self.choose_run(is_failure) else { return Ok(()) };
        if self.search.contains(".steps") || findings(&run).into_iter().eq(["unanswered"]) {
            return Ok(());
        }
        let option = if self.random.percent(30) { draw_presentation(&mut self.random, "shrink") } else { "" };
        let command = format!(
            "shrink all.jsonl --seed {} --max-runs 12 --out small.json {option} {}",
            run["seed"],
            self.program_arguments()
        );
        let output = self.shell.call_with(&command, &["--variant", &label])?;
        ensure(3, output.code == 0, "a failure does not shrink", &output)?;

        let small = self.check_case("small.json")?;
        let problem =
            format_args!("the case has {:?}, but its run had {:?}", findings(&small), findings(&run));
        ensure(3, !findings(&small).is_disjoint(&findings(&run)), problem, &output)
    }

    /// Saves the scenario of a search that has only flags, and runs the file.
    fn save(&mut self) -> Result<(), Breach> {
        let is_plain = self.rows.iter().all(|row| row["point"].is_null() && row["chaos"].is_null());
        if !self.search.starts_with("sweep --strategy") || !is_plain || self.has("--extra-nodes") {
            return Ok(());
        }
        let Some((run, _)) = self.choose_run(|_| true) else { return Ok(()) };
        let taken_by_new = super::options::options_of("new");
        let options = self.search.split(" --").skip(1).filter(|option| {
            let name = option.split(' ').next().unwrap();
            name != "output" && taken_by_new.iter().any(|other| other == name)
        });
        let saved = self
            .shell
            .call(&options.fold("new saved".to_owned(), |command, option| format!("{command} --{option}")))?;
        if saved.stderr.contains("would not pass `catalogue`") {
            return ensure(3, !self.shell.has("saved.json"), "a failing scenario was saved", &saved);
        }
        ensure(3, saved.code == 0, "the scenario cannot be saved", &saved)?;

        let variant = run["variant"].as_str().unwrap();
        let output = self
            .shell
            .call(&format!("run saved.json --variant {variant} --seed {} --output jsonl", run["seed"]))?;
        let fingerprints: Vec<Json> =
            records(&output.stdout, "run").iter().map(|run| run["fingerprint"].clone()).collect();
        ensure_equal(3, "the fingerprint", [fingerprints, vec![run["fingerprint"].clone()]], &output)
    }

    fn merge(&mut self) -> Result<(), Breach> {
        if !self.has_all_seeds() {
            return Ok(());
        }
        let output = self.shell.call("merge all.jsonl --out all.csv --junit merged.xml --output jsonl")?;
        self.compare_merge_code(&output)?;
        let counts = |rows: &[Json]| -> Vec<_> {
            let fields =
                ["judged", "violations", "undecided", "broken_guarantees", "failed", "causes", "result"];
            rows.iter().map(|row| fields.map(|field| row[field].clone())).collect()
        };
        ensure_equal(
            4,
            "the merged rows",
            [counts(&records(&output.stdout, "sweep")), counts(&self.rows)],
            &output,
        )?;

        if !self.has("--every-run") {
            for column in ["violations", "broken_guarantees"] {
                let cells = csv_column(&self.shell.dir.read("all.csv"), column);
                ensure_equal(
                    4,
                    column,
                    [cells.iter().map(|cell| cell.parse::<u64>().unwrap()).sum(), self.total(column)],
                    &output,
                )?;
            }
        }
        let junit = self.shell.dir.read("merged.xml");
        let failed = self.rows.iter().filter(|row| has_failed(row)).count();
        ensure_equal(4, "JUnit failures", [junit.matches("<failure").count(), failed], &output)?;
        printed_commands(&unescape_xml(&junit))
            .iter()
            .take(1)
            .try_for_each(|command| self.run_printed(command))?;

        let option = draw_presentation(&mut self.random, "merge");
        let variant = self.rows[0]["variant"].as_str().unwrap();
        let text = self
            .shell
            .call(&format!("merge all.jsonl --out again.jsonl {}", option.replace("VARIANT", variant)))?;
        self.compare_text(&text)
    }

    /// Checks that the default plot of a search that has failed shows a failure.
    fn plot(&self) -> Result<(), Breach> {
        if !self.has_all_seeds() || self.rows.iter().any(|row| row["measures"].is_object()) {
            return Ok(());
        }
        let output = self.shell.call("merge all.jsonl --plot plot.svg")?;
        self.compare_merge_code(&output)?;
        let values = csv_column(&self.shell.dir.read("plot.csv"), "value");
        let shows_failure = values.iter().any(|value| value.parse::<f64>().is_ok_and(|value| value > 0.0));
        let failures =
            self.total("broken_guarantees") + if self.is_campaign() { 0 } else { self.total("violations") };
        ensure(4, failures == 0 || shows_failure, "the plot hides the failures", &output)
    }

    fn html(&self) -> Result<(), Breach> {
        if !self.has_all_seeds() {
            return Ok(());
        }
        let output = self.shell.call("merge all.jsonl --report merged.html")?;
        ensure(4, !output.stderr.contains("cannot open its runs"), "the report lacks the scenario", &output)?;
        let page = self.shell.dir.read("merged.html");
        let still = page.split_once("<div class=\"still\"><h1>").unwrap().1.split_once("</div>").unwrap().0;
        ensure_equal(
            4,
            "the report's failure",
            [still.starts_with('✗'), self.rows.iter().any(has_failed)],
            &output,
        )?;
        self.compare_text(&Output { stdout: still.to_owned(), ..output })
    }

    fn resume(&mut self) -> Result<(), Breach> {
        if self.has("--fail-fast") || self.has("--until-violation") || self.has("--shard") {
            return Ok(());
        }
        self.shell.remove_inputs();
        let command = self.search.split(' ').next().unwrap();
        let (first, end) = (number(&self.rows[0], "first_seed"), number(&self.rows[0], "end_seed"));
        let program = self.program_arguments();
        let output = self.shell.call(&format!(
            "{command} --resume all.jsonl --seeds {first}..={end} --output jsonl {program}"
        ))?;
        let runs: u64 =
            records(&self.shell.dir.read("all.jsonl"), "sweep").iter().map(|row| number(row, "judged")).sum();
        ensure_equal(
            2,
            "the runs after resuming",
            [runs, self.total("judged") + self.rows.len() as u64],
            &output,
        )?;
        self.shell.restore_inputs();
        Ok(())
    }

    /// Checks that the commands of a sweep file still replay its runs after the scenario has been edited.
    fn edit(&mut self) -> Result<(), Breach> {
        let names_file = self.has("timed.json") || self.has("lossy.json");
        if !names_file || !self.has_all_seeds() || self.has("--shard") {
            return Ok(());
        }
        let Some((run, label)) = self.choose_run(|_| true) else { return Ok(()) };
        self.shell.edit_scenarios();
        let (rewrite, file) = if self.random.percent(50) {
            ("merge all.jsonl --out edited.jsonl".to_owned(), "edited.jsonl")
        } else {
            (format!("{} --resume all.jsonl", self.search.split(' ').next().unwrap()), "all.jsonl")
        };
        let output = self.shell.call(&rewrite)?;
        ensure(2, output.code != 2, "the file needs its unedited scenario", &output)?;

        let command = format!("run {file} --seed {} --output jsonl", run["seed"]);
        let output = self.shell.call_with(&command, &["--variant", &label])?;
        let Some(opened) = records(&output.stdout, "run").pop() else {
            return ensure(2, false, "a run of the file does not open", &output);
        };
        ensure_equal(2, "the fingerprint", [&opened["fingerprint"], &run["fingerprint"]], &output)?;
        self.run_printed(opened["replay"].as_str().unwrap())
    }

    /// Repeats a passing search with `--strict`, and then accepts each warning by the name that it prints.
    fn accept_warnings(&self) -> Result<(), Breach> {
        if self.rows.iter().any(|row| row["result"] != "pass") || self.has("--shard") {
            return Ok(());
        }
        let search = with_options(&self.search.replace(" --replace", ""), "--strict --output jsonl");
        let output = self.shell.call(&search)?;
        if output.code == 0 {
            return Ok(());
        }
        // Setting `allow_idle` replaces the scenario's own entries, whose warnings then appear too.
        let all = self.shell.call_with(&search, &["--set", "allow_idle={}"])?;
        let lines = output.stderr.lines().chain(all.stderr.lines());
        let quoted = lines.flat_map(|line| line.split('`').skip(1).step_by(2));
        let reasons: Json = quoted.map(|name| (name, "It is intended.")).collect();
        let acceptance = ["--set", &format!("allow_idle={reasons}")];
        let merged = self.shell.call_with("merge all.jsonl --strict", &acceptance)?;
        ensure(5, merged.code == 0, "`merge` cannot accept a warning", &merged)?;

        let accepted = self.shell.call_with(&search, &acceptance)?;
        ensure(5, accepted.code == 0, "a warning cannot be accepted", &accepted)
    }

    fn python(&self) -> Result<(), Breach> {
        let code = "import sys, anachron as an\nprint(repr(an.sweep(strategy=sys.argv[1], seeds=range(*map(int, sys.argv[2:4])), \
                    options=sys.argv[4:], progress=False)))";
        let Some(rest) = self.search.strip_prefix("sweep --strategy ") else { return Ok(()) };
        if !self.has_all_seeds()
            || ["--shard", "--replace", "--seed-count", "--cases"].iter().any(|option| self.has(option))
        {
            return Ok(());
        }
        let (strategy, options) = rest.split_once(' ').unwrap();
        let (first, end) = (number(&self.rows[0], "first_seed"), number(&self.rows[0], "end_seed"));
        let seeds = self.seed_count().map_or(format!("{first}..{end}"), |count| count.to_string());
        let options = options.replace(&format!("--seeds {seeds}"), "").replace("--output jsonl", "");

        let mut command = Command::new("python3");
        command
            .args(["-B", "-c", code, strategy, &first.to_string(), &end.to_string()])
            .args(options.split_whitespace());
        command.env("PYTHONPATH", concat!(env!("CARGO_MANIFEST_DIR"), "/../../python"));
        command.env("ANACHRON_PROGRAM", &self.shell.executable);
        let output = self.shell.run(command, format!("anachron.sweep: {rest}"))?;
        for row in &self.rows {
            let counts =
                format!("{} {} of {}", row["variant"].as_str().unwrap(), row["violations"], row["judged"]);
            ensure(4, output.stdout.contains(&counts), format_args!("Python lacks `{counts}`"), &output)?;
        }
        Ok(())
    }
}

/// Returns the cells of a column, counted from the right because only the first cells can contain commas.
fn csv_column(text: &str, name: &str) -> Vec<String> {
    let mut lines = text.lines();
    let Some(position) = lines.next().unwrap().rsplit(',').position(|column| column == name) else {
        return Vec::new();
    };
    lines.map(|line| line.rsplit(',').nth(position).unwrap().to_owned()).collect()
}
