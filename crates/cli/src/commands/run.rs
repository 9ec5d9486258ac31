//! `anachron run`: runs one variant of a scenario with one seed.

mod human;

use std::io::Write as _;
use std::path::Path;
use std::time::Instant;

use anachron_checker::explain::Explanation;
use anachron_checker::{CheckOptions, Decision};
use anachron_experiment::judge::Limits;
use anachron_experiment::soundness::{Trouble, Unanswered};
use anachron_experiment::{ENGINE, Ending, Experiment, Trial};
use anachron_history::write_json_lines;
use anachron_page::node_names;
use anachron_report::number::count;
use anachron_report::{Style, jsonl};
use anachron_scenario::{Scenario, Variant};
use anachron_trace::{EVENTS_MAX, Event, Fingerprint, Room, Trace};
use anachron_vocabulary::{Blank, OperationFact, Outcome, Piece, VirtualTime};
use serde_json::json;

use super::deadline::Deadline;
use super::initial_writes::with_initial_writes;
use super::isolation::{Isolation, Request};
use super::levels::{Graded, grade};
use super::page;
use super::proof::{Proof, recheck};
use super::{Count, measures, paragraph, troubles, verdict_name};
use crate::args::{Format, RunArgs};
use crate::exit::{Exit, Failure};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::{Output, note};
use crate::program;
use crate::progress::Progress;
use crate::source::{self, Source};
use crate::target::{Outputs, Target};

/// Runs, judges, explains.
pub(crate) fn run(args: &RunArgs, output: &mut Output) -> Result<Exit, Failure> {
    let source = source::load(&args.story, output.style)?.changed(&args.set, &args.weaken)?;
    let source = program::play(&args.played, source, output.style)?;
    let variant = source::variant(&source.scenario, args.variant.as_deref(), output.style)?;
    let mut experiment = source::experiment(&source, variant)?;
    experiment.own.clone_from(&args.define);
    let measured = measures::wanted(&args.measure, &experiment)?;
    experiment.weighs_messages = !measured.is_empty();
    let seed = args.seed.unwrap_or(variant.seed);
    let mut files = Files::open(args)?;
    announce(&source.scenario, variant, seed, args, output)?;

    let start = Instant::now();
    let progress = Progress::start(&format!("running {}", source.scenario.id), output.style);
    let room = room(args, &source.scenario, variant);
    let deadline = Deadline::start(args.budget.limits());
    let (trial, trace) =
        experiment.told_trial(seed, deadline.verdict_limits(args.levels), room, &INTERRUPTED);
    let deadline = deadline.after_simulation();
    let events = &trace.events;
    drop(progress);
    let took = start.elapsed();
    if trial.run.ending == Ending::Interrupted {
        // What is there is a part, and no seed gives that part again.
        let operations = trial.run.history.records.len();
        let shown = count(operations as u64, "operation");
        output
            .line(&format!("Interrupted after {shown}. There is no verdict, and no files were written."))?;
        output.object(|| jsonl::line("interrupted", json!({ "operations": operations })))?;
        return Ok(Exit::Interrupted);
    }

    let explanation = deadline.explain_run(&experiment, &trial);
    let told = Told {
        source: &source,
        variant: &program::as_it_came(variant, trial.decision()),
        options: &experiment.options,
        trial: &trial,
        events,
        explanation: explanation.as_ref(),
    };
    let unanswered = told.told().unanswered();
    let isolation = told.isolation(args, output.format, &deadline);
    told.with_proof(output.style, |proof| {
        let report =
            human::Report { run: &told, proof, unanswered: &unanswered, isolation: isolation.as_ref() };
        output.text(&report.text(args, output.style))?;
        objects(proof, output)
    })?;
    if args.verbose {
        output.line("")?;
        output.text(&human::statistics(&told, took, &trace, output.style))?;
    }
    told.limits(&trace, output)?;
    told.object(&unanswered, output)?;
    measures::of_run(&experiment, &trial, &measured, output)?;
    output.finish()?;
    if args.levels {
        told.levels(isolation.as_ref(), &deadline, output)?;
    }
    if args.verify {
        recheck(&source.scenario.id, &trial.run.history, &experiment.options, &trial.judgement, &deadline)?;
    }
    // A file that can't be written costs nobody the rest.
    let page = files.report.take().map(|target| page::story(&told, args.budget.limits(), args.small, target));
    let written = files.write(&source.scenario, &trial, events).and(page.unwrap_or(Ok(())));
    output.line("")?;
    output.text(&human::next_steps(&told, args, output.style))?;
    output.finish()?;
    written?;

    let fingerprint = trial.run.fingerprint;
    if args.self_check {
        self_check(&experiment, seed, fingerprint, &trace)?;
    }
    if let Some(message) = another_run(args, fingerprint) {
        return Err(Failure::Told(Exit::Diverged, message));
    }
    if interrupted() {
        return Ok(Exit::Interrupted);
    }
    let kind = explanation.as_ref().map(|explanation| explanation.kind);
    let mut count = Count::default();
    if trial.run.history.observes_nothing() && trial.broken().next().is_none() {
        return Ok(Exit::Nothing);
    }
    count.add(trial.decision(), kind, args.expect);
    let is_unsound = !trial.troubles.is_empty() || !unanswered.is_told;
    count.unsound = u64::from(trial.decision() != Decision::NotLinearizable && is_unsound);
    Ok(count.exit(args.expect))
}

/// So many events of a run are kept for its picture and its story: more than any story of the catalogue has.
const EVENTS_OF_A_STORY: usize = 20_000;

/// How much is kept of a run: all that the memory has room for, where it is written down, or where a caption asks what nodes held.
fn room(args: &RunArgs, scenario: &Scenario, variant: &Variant) -> Room {
    let captions = [&scenario.story, variant.notice.as_ref().unwrap_or(&scenario.notice)];
    let asks = |piece: &Piece| match piece {
        Piece::Blank(Blank::Operation { fact, .. }) => {
            matches!(fact, OperationFact::By | OperationFact::Stamp)
        }
        Piece::Blank(Blank::Holds { .. }) => true,
        // Who leads is a landmark, and those are always kept.
        Piece::Blank(Blank::Leader { .. }) | Piece::Text(_) => false,
    };
    let in_words = args.trace.is_some() || args.report.is_some() || args.self_check;
    let is_long = in_words || captions.iter().any(|text| scenario.caption(text).iter().any(asks));
    let events = if is_long { EVENTS_MAX } else { EVENTS_OF_A_STORY };
    Room { events, bytes: args.budget.limits().memory / 2, in_words }
}

/// Says what is about to run, before it runs.
fn announce(
    scenario: &Scenario,
    variant: &Variant,
    seed: u64,
    args: &RunArgs,
    output: &mut Output,
) -> Result<(), Failure> {
    let version = env!("CARGO_PKG_VERSION");
    output.object(|| {
        jsonl::start(&jsonl::Start {
            command: "run",
            version,
            scenario: Some(&scenario.id),
            variant: Some(&variant.name),
            seed: Some(seed),
        })
    })?;
    output.text(&human::header(scenario, variant, seed, args, output.style))?;
    output.finish()?;
    Ok(())
}

/// Where what the run leaves is to go.
struct Files {
    history: Option<Target>,
    trace: Option<Target>,
    report: Option<Target>,
}

impl Files {
    fn open(args: &RunArgs) -> Result<Self, Failure> {
        let mut outputs = Outputs::apart_from(&[Path::new(&args.story)]);
        let mut open = |path: Option<&Path>| path.map(|path| outputs.open(path)).transpose();
        Ok(Self {
            history: open(args.history.as_deref())?,
            trace: open(args.trace.as_deref())?,
            report: open(args.report.as_deref())?,
        })
    }

    fn write(self, scenario: &Scenario, trial: &Trial, events: &[Event]) -> Result<(), Failure> {
        let (history, nodes) = (&trial.run.history, &scenario.cluster.nodes);
        let seen = self.history.map(|target| {
            target.write(|file| write_json_lines(&with_initial_writes(history, &scenario.own_initial), file))
        });
        let happened = self.trace.map(|target| {
            target.write(|file| {
                events.iter().try_for_each(|event| writeln!(file, "{}", jsonl::event(history, nodes, event)))
            })
        });
        seen.unwrap_or(Ok(())).and(happened.unwrap_or(Ok(())))
    }
}

/// A variant's own run in words and as a picture.
pub(super) struct Drawn {
    /// What clients do and what goes wrong.
    pub(super) story: String,
    /// What comes of it.
    pub(super) notice: String,
    /// The timeline, and the verdict with its reasons.
    pub(super) picture: String,
}

/// Runs a variant with its own seed.
pub(super) fn drawn(source: &Source, variant: &Variant, style: Style) -> Result<Drawn, Failure> {
    let experiment = source::experiment(source, variant)?;
    let limits = Limits::default();
    let (trial, events) = experiment.observed_trial(variant.seed, limits, &INTERRUPTED);
    let explanation = experiment.explain_with_extent(&trial);
    let told = Told {
        source,
        variant,
        options: &experiment.options,
        trial: &trial,
        events: &events,
        explanation: explanation.as_ref(),
    };
    let unanswered = told.told().unanswered();
    Ok(Drawn {
        story: told.caption(&source.scenario.story, style),
        notice: told.outcome(style).unwrap_or_else(|doubt| doubt),
        picture: told.with_proof(style, |proof| {
            human::Report { run: &told, proof, unanswered: &unanswered, isolation: None }.summary(style)
        }),
    })
}

/// Writes the operations, the walkthrough and the explanation as JSON Lines.
fn objects(proof: Proof<'_>, output: &mut Output) -> Result<(), Failure> {
    let (history, moments) = (proof.telling.history, &proof.account.moments);
    for (id, _) in history.iter() {
        output.object(|| jsonl::operation(history, id))?;
    }
    for (index, moment) in moments.all.iter().enumerate() {
        output.object(|| jsonl::moment(index + 1, moment, &moments.orders))?;
    }
    proof.objects(output)
}

/// Everything that there is to tell of a trial.
#[derive(Clone, Copy)]
pub(super) struct Told<'a> {
    pub(super) source: &'a Source,
    pub(super) variant: &'a Variant,
    pub(super) options: &'a CheckOptions,
    pub(super) trial: &'a Trial,
    pub(super) events: &'a [Event],
    pub(super) explanation: Option<&'a Explanation>,
}

impl Told<'_> {
    /// The run without the file that its story came from: what the page has of it, too.
    pub(super) fn told(&self) -> anachron_page::Told<'_> {
        anachron_page::Told {
            scenario: &self.source.scenario,
            variant: self.variant,
            options: self.options,
            trial: self.trial,
            events: self.events,
            explanation: self.explanation,
            original: self.source.original.as_ref(),
        }
    }

    pub(super) fn outcome(&self, style: Style) -> Result<String, String> {
        self.told().outcome(style)
    }

    pub(super) fn caption(&self, text: &str, style: Style) -> String {
        self.told().caption(text, style)
    }

    /// Classifies a history of transactions by isolation level, if the output needs that.
    fn isolation(&self, args: &RunArgs, format: Format, deadline: &Deadline) -> Option<Isolation> {
        let history = &self.trial.run.history;
        let is_shown = matches!(format, Format::Human) && self.trial.decision() != Decision::Linearizable;
        if history.observes_nothing() || !(is_shown || args.levels) {
            return None;
        }
        let request = Request { expected: None, all_levels: args.levels, needs_verdict: false };
        Isolation::check(history, self.options, request, deadline, drop).map(|(_, isolation)| isolation)
    }

    /// Prints the result of `--levels`: isolation levels for transactions, consistency levels otherwise.
    fn levels(
        &self,
        isolation: Option<&Isolation>,
        deadline: &Deadline,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let (id, history, style) = (&self.source.scenario.id, &self.trial.run.history, output.style);
        let levels = &grade(id, history, self.options, &self.trial.judgement, deadline, style);
        let graded = Graded { history, grades: levels };
        output.line("")?;
        output.text(&isolation.map_or_else(|| graded.text(style), |isolation| isolation.table(style)))?;
        graded.objects(id, output)?;
        if let Some(isolation) = isolation {
            isolation.objects(id, output)?;
        }
        Ok(output.finish()?)
    }

    /// Puts together what there is to tell.
    fn with_proof<T>(&self, style: Style, tell: impl FnOnce(Proof<'_>) -> T) -> T {
        let nodes = node_names(&self.source.scenario.cluster);
        let told = self.told();
        let telling = told.telling(&nodes);
        tell(Proof { telling, account: &telling.account(style) })
    }

    /// Says which limits were met, what is missing for it, and what to do.
    fn limits(&self, trace: &Trace, output: &mut Output) -> Result<(), Failure> {
        let run = &self.trial.run;
        let steps = run.step_limit_reached.then_some(run.statistics.steps);
        for (of, most, met) in limits_met(steps, trace) {
            output.line("")?;
            output.text(&paragraph("Note: ", &met, output.style))?;
            output.object(|| jsonl::line("limit", json!({ "of": of, "most": most })))?;
        }
        Ok(())
    }

    fn object(&self, unanswered: &Unanswered, output: &mut Output) -> Result<(), Failure> {
        let run = &self.trial.run;
        let unknown = run.history.records.iter().filter(|record| record.outcome == Outcome::Unknown).count();
        let ends =
            run.history.records.iter().filter_map(|record| record.end.map(|end| end.0)).max().unwrap_or(0);
        output.object(|| {
            let run = jsonl::Run {
                scenario: &self.source.scenario.id,
                variant: &self.variant.name,
                seed: self.trial.seed,
                verdict: verdict_name(self.trial.decision(), run.history.observes_nothing()),
                anomaly: self.explanation.map(|explanation| explanation.kind.name()),
                fingerprint: &run.fingerprint.to_string(),
                engine: ENGINE,
                operations: run.history.records.len(),
                unknown,
                messages: run.statistics.sent,
                lost: run.statistics.lost(),
                end: VirtualTime(u64::try_from(ends).unwrap_or(0)),
                converged: run.rest.as_ref().map(|rest| rest.converged),
                progressed: run.rest.as_ref().map(|rest| rest.progressed),
                replay: &self.replay(),
            };
            let answering = self.trial.answering;
            let mut all = self.trial.troubles.clone();
            all.extend((!unanswered.is_told).then(|| Trouble::Unanswered(unanswered.clone())));
            let beside = json!({
                "answered": answering.answered,
                "none_answered_since_ns": answering.none_since.map(|since| since.0),
                "unanswered": unanswered.clients,
                "troubles": troubles::objects(&all),
            });
            jsonl::run_and_more(&run, beside)
        })?;
        Ok(())
    }

    pub(super) fn replay(&self) -> String {
        source::replay(self.source, self.variant, self.trial.seed, self.trial.run.fingerprint)
    }
}

/// The limits that a run met: of what, how many, and what that means. `cut_off_after` are the steps of a run that was cut off.
fn limits_met(cut_off_after: Option<u64>, trace: &Trace) -> Vec<(&'static str, u64, String)> {
    let steps = cut_off_after.map(|steps| {
        let met = format!(
            "The run stopped at the limit of {}, so the verdict covers only the history up to that point. To simulate the \
             rest, use a shorter `duration`, fewer operations or longer timeouts.",
            count(steps, "step")
        );
        ("steps", steps, met)
    });
    let events = trace.part.map(|(from, until)| {
        let part = if from == VirtualTime::ZERO {
            format!("up to {until}")
        } else {
            format!("from {from} to {until}")
        };
        let met = format!(
            "The trace was truncated: it is complete {part}, and otherwise records only faults, crashes, pauses and role \
             changes. The verdict covers the entire run. `--trace <FILE>` keeps as much as fits in memory."
        );
        ("events", trace.events.len() as u64, met)
    });
    steps.into_iter().chain(events).collect()
}

/// Why this is not the run that was to be replayed; `None` if it is, or if none was named.
fn another_run(args: &RunArgs, found: Fingerprint) -> Option<String> {
    if args.expect_run == Some(found) {
        return None;
    }
    // Replay lines without a number are from before there were numbers.
    let engine = args.engine.or(args.expect_run.map(|_| 1))?;
    if engine != ENGINE {
        return Some(format!(
            "cannot replay a run from engine version {engine}: this build has version {ENGINE}\n\
             hint: use a build whose `anachron --version` shows `engine {engine}`\n\
             hint: to start a new run instead, remove `--engine` and `--expect-run`"
        ));
    }
    let expected = args.expect_run?;
    Some(format!(
        "fingerprint mismatch: expected {expected}, found {found}\n\
         hint: check that the scenario, variant and seed are those of the original run"
    ))
}

/// Runs again, and names the first event that differs.
fn self_check(
    experiment: &Experiment,
    seed: u64,
    fingerprint: Fingerprint,
    trace: &Trace,
) -> Result<(), Failure> {
    let (again, events_again) = experiment.strategy.run_observed(&experiment.world(seed));
    let blind = experiment.strategy.run(&experiment.world(seed));
    // Of a run that was not kept whole, the fingerprint has to be enough.
    let events = if trace.part.is_some() { &events_again } else { &trace.events };
    if again.fingerprint == fingerprint && blind.fingerprint == fingerprint && *events == events_again {
        note("self-check passed: three runs, with and without tracing, were identical");
        return Ok(());
    }
    let differs = events.iter().zip(&events_again).position(|(first, second)| first != second);
    let message = match differs {
        Some(at) => {
            format!(
                "self-check failed: two runs diverge at event {at}:\n  {:?}\n  {:?}",
                events[at], events_again[at]
            )
        }
        None if events.len() == events_again.len() => format!(
            "self-check failed: the fingerprint is {fingerprint} with tracing and {} without",
            blind.fingerprint
        ),
        None => format!(
            "self-check failed: the first run has {} events and the second has {}",
            events.len(),
            events_again.len()
        ),
    };
    Err(Failure::Told(Exit::Diverged, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_named_when_they_are_met() {
        assert_eq!(limits_met(None, &Trace::default()), []);
        let part = Some((VirtualTime::ZERO, VirtualTime(5_000_000_000)));
        let met = limits_met(Some(200_000_000), &Trace { events: Vec::new(), part });
        assert_eq!(
            met.iter().map(|(of, most, _)| (*of, *most)).collect::<Vec<_>>(),
            [("steps", 200_000_000), ("events", 0)]
        );
        assert!(met[0].2.contains("the limit of 200,000,000 steps"), "{}", met[0].2);
        assert!(met[1].2.contains("complete up to 5000 ms"), "{}", met[1].2);
    }
}
