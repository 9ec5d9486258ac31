//! `anachron shrink`: the smallest story that still fails like a run.

use std::io::Write as _;
use std::path::Path;
use std::time::Instant;

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::judge::cores;
use anachron_experiment::shrink::{OwnJudge, Settings, ShrinkError, Shrunk, Size, shrink_by, shrink_with};
use anachron_program::{Workload, as_story};
use anachron_report::jsonl;
use anachron_report::number::{count, took};
use anachron_scenario::{Scenario, Variant};
use serde_json::json;

use crate::args::{Budget, ShrinkArgs};
use crate::exit::{Exit, Failure};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::{Output, note};
use crate::program;
use crate::progress::Progress;
use crate::source;
use crate::target::{Outputs, Target};

/// Makes a run smaller, and writes down the story that is left.
pub(crate) fn shrink(args: &ShrinkArgs, output: &mut Output) -> Result<Exit, Failure> {
    let source = program::play(&args.played, source::load(&args.story, output.style)?, output.style)?;
    let variant = source::variant(&source.scenario, args.variant.as_deref(), output.style)?;
    source::experiment(&source, variant)?;
    let mut outputs = Outputs::apart_from(&[source.file.as_ref()]);
    let target = args.out.as_deref().map(|path| outputs.open(path)).transpose()?;
    let smaller = Smaller {
        scenario: &source.scenario,
        variant,
        seed: args.seed.unwrap_or(variant.seed),
        most_runs: args.most_runs,
        budget: args.budget,
        options: program::options(&args.played, output.style),
        own: None,
    };
    smaller.write(args.out.as_deref().zip(target), output)
}

/// A run to be made smaller.
pub(super) struct Smaller<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) variant: &'a Variant,
    pub(super) seed: u64,
    /// How many runs that may take, if the command line says it.
    pub(super) most_runs: Option<u64>,
    pub(super) budget: Budget,
    /// How a command names the program that runs it, if one does.
    pub(super) options: [String; 2],
    /// The workload of the program's test, if it has a judge of its own, and that judge.
    pub(super) own: Option<(Workload, OwnJudge<'a>)>,
}

impl Smaller<'_> {
    /// Writes the smallest story that fails like the run to a file, or prints it.
    pub(super) fn write(&self, out: Option<(&Path, Target)>, output: &mut Output) -> Result<Exit, Failure> {
        let (scenario, variant, seed) = (self.scenario, self.variant, self.seed);
        let means = program::means();
        let most_runs = self.most_runs.unwrap_or(if means.is_slow { 1_000 } else { 30_000 });
        let threads = self.budget.threads.unwrap_or_else(cores);
        let settings = Settings { threads, limits: self.budget.limits(), most_runs };
        let start = Instant::now();
        let progress = Progress::start(&format!("shrinking {}", scenario.id), output.style);
        let observe = |_, size: Size| progress.say(&size.to_string());
        let found = match self.own {
            None => shrink_with(means, scenario, variant, seed, settings, &INTERRUPTED, &observe),
            Some((workload, judge)) => shrink_by(judge, means, scenario, settings, &INTERRUPTED, &observe)
                .map(|shrunk| Shrunk { scenario: as_story(workload, shrunk.scenario), ..shrunk }),
        };
        drop(progress);
        let mut shrunk = found.map_err(|error| match error {
            ShrinkError::Sound => Failure::Told(Exit::Nothing, format!("seed {seed}: {error}"))
                .with_hint("find a failing seed with `anachron sweep`, and pass it with `--seed`"),
            ShrinkError::Undecided => Failure::Told(Exit::Undecided, format!("seed {seed}: {error}"))
                .with_hint("raise `--budget` or `--memory`"),
            ShrinkError::Interrupted => Failure::Told(Exit::Interrupted, error.to_string()),
            ShrinkError::Experiment(_) => Failure::usage(error.to_string()),
        })?;
        if let Some((path, _)) = &out {
            named_after(&mut shrunk.scenario, path);
        }
        let text = shrunk.scenario.to_json().map_err(Failure::internal)?;
        let Shrunk { failure, before, after, runs, is_cut_short, .. } = &shrunk;
        output.object(|| {
            let size = |size: &Size| {
                let Size { operations, faults, nodes, clients } = *size;
                json!({"operations": operations, "faults": faults, "nodes": nodes, "clients": clients})
            };
            let story: serde_json::Value = serde_json::from_str(&text).expect("it was read before");
            jsonl::line(
                "shrunk",
                json!({
                    "scenario": scenario.id, "variant": variant.name, "seed": seed,
                    "anomaly": failure.anomaly.map(AnomalyKind::name), "breaks": failure.breaks, "trouble": failure.trouble,
                    "before": size(before), "after": size(after), "runs": runs, "cut_short": is_cut_short, "story": story,
                }),
            )
        })?;
        note(&format!(
            "Failure: {failure}\nBefore:  {before}\nAfter:   {after} ({} in {})",
            count(*runs, "run"),
            took(start.elapsed())
        ));
        if *is_cut_short {
            note("warning: shrinking stopped early, so a smaller scenario may exist");
        }
        match out {
            None => output.as_it_is(&text)?,
            Some((path, target)) => {
                target.sum_up(|file| file.write_all(text.as_bytes()))?;
                let [option, arguments] = &self.options;
                let file = source::quoted_file(path, output.style);
                let command = self
                    .own
                    .map_or("run".to_owned(), |(workload, _)| format!("test -w {workload} --scenario"));
                output.as_it_is(&format!("Replay: anachron {command} {file}{option}{arguments}\n"))?;
            }
        }
        Ok(if *is_cut_short && interrupted() { Exit::Interrupted } else { Exit::Fine })
    }
}

/// A story is called what its file is called, if a story can be called so.
pub(super) fn named_after(story: &mut Scenario, path: &Path) {
    let stem = path.file_stem().and_then(|stem| stem.to_str());
    if let Some(stem) = stem.filter(|stem| is_id(stem)) {
        stem.clone_into(&mut story.id);
    }
}

/// True for a name that a story can have.
fn is_id(name: &str) -> bool {
    let is_word =
        |word: &str| !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    name.len() <= 80 && name.split('-').all(is_word)
}
