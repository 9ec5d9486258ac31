//! `anachron run`: one story, one variant, one seed.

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
use anachron_report::number::{count, thousands, took};
use anachron_report::{Style, Telling, Window, jsonl, moments, text, timeline, verdict};
use anachron_scenario::{ExpectedVerdict, Scenario, Variant};
use anachron_sorted::SortedSet;
use anachron_trace::{EVENTS_MAX, Event, Fingerprint, Happening, Room, Trace};
use anachron_vocabulary::{Blank, OperationFact, Outcome, Piece, Value, VirtualTime};
use serde_json::json;

use super::deadline::Deadline;
use super::explain::invariants;
use super::initial_writes::with_initial_writes;
use super::levels::{Graded, grade};
use super::page;
use super::proof::{Proof, recheck};
use super::{Count, measures, paragraph, troubles, verdict_name};
use crate::args::RunArgs;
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
    announce(&source.scenario, variant, seed, output)?;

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
        output.line(&format!("interrupted after {shown}: no verdict, and no file was written"))?;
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
    told.captions(output)?;
    told.picture_and_verdict(args, &unanswered, output)?;
    told.footer(took, &trace, output)?;
    told.limits(&trace, output)?;
    told.object(&unanswered, output)?;
    measures::of_run(&experiment, &trial, &measured, output)?;
    output.finish()?;
    if args.levels {
        let (history, options) = (&trial.run.history, &experiment.options);
        let id = &source.scenario.id;
        let grades = &grade(id, history, options, &trial.judgement, &deadline, output.style);
        let ladder = Graded { history, grades };
        output.line("")?;
        output.text(&ladder.text(output.style))?;
        ladder.objects(id, output)?;
        output.finish()?;
    }
    if args.verify {
        recheck(&source.scenario.id, &trial.run.history, &experiment.options, &trial.judgement, &deadline)?;
    }
    // A file that can't be written costs nobody the rest.
    let page = files.report.take().map(|target| page::story(&told, args.budget.limits(), args.small, target));
    let written = files.write(&source.scenario, &trial, events).and(page.unwrap_or(Ok(())));
    told.last_lines(args, &experiment.options, output)?;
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
fn announce(scenario: &Scenario, variant: &Variant, seed: u64, output: &mut Output) -> Result<(), Failure> {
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
    let style = output.style;
    let parts = [
        scenario.id.clone(),
        format!("variant {} ({})", variant.name, variant.strategy.name),
        format!("seed {seed}"),
        count(scenario.cluster.nodes.len() as u64, "node"),
        count(scenario.clients.len() as u64, "client"),
        format!("anachron {version}"),
    ];
    output.text(&verdict::footer(&parts, style))?;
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
            let picture = timeline(&proof.telling.picture(Window::Auto, style));
            format!("{picture}\n{}", judged(&proof, &unanswered, style))
        }),
    })
}

/// The verdict for people: a run that gave no answer to whom it is about says so first.
fn judged(proof: &Proof<'_>, unanswered: &Unanswered, style: Style) -> String {
    if unanswered.is_empty() {
        return proof.text(style);
    }
    let Telling { history, .. } = proof.telling;
    let order = verdict::no_answer(history, &unanswered.clients, &proof.telling.orders(), style);
    let causes = &proof.account.causes;
    if causes.is_empty() { order } else { format!("{order}\n{}", verdict::story(causes, style)) }
}

/// A title beside a variant's name needs this much room, or goes below it.
const TITLE_COLUMNS: usize = 30;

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

    /// The headline, the lesson, what happens, and what comes of it here.
    fn captions(&self, output: &mut Output) -> Result<(), Failure> {
        let (scenario, style) = (&self.source.scenario, output.style);
        output.line("")?;
        output.text(&paragraph("", &scenario.title, style))?;
        if let Some(lesson) = &scenario.lesson {
            output.text(&paragraph("  ", lesson, style))?;
        }
        output.line("")?;
        output.text(&paragraph("  Story: ", &self.caption(&scenario.story, style), style))?;
        output.text(&match self.outcome(style) {
            Ok(told) => paragraph("  Here:  ", &told, style),
            Err(doubt) => paragraph("  Note:  ", &doubt, style),
        })?;
        output.line("")?;
        Ok(())
    }

    fn picture_and_verdict(
        &self,
        args: &RunArgs,
        unanswered: &Unanswered,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let history = &self.trial.run.history;
        let style = output.style;
        self.with_proof(style, |proof| {
            if args.steps {
                output.text(&moments::text(proof.account, style))?;
            } else {
                let window = if args.whole { Window::Whole } else { Window::Auto };
                output.text(&timeline(&proof.telling.picture(window, style)))?;
                output.line("")?;
            }
            if args.steps {
                // The last moment is the verdict.
            } else if history.observes_nothing() {
                let said = "? nothing was observed: no operation was answered. That is neither a pass nor a violation.";
                output.text(&paragraph("", said, style))?;
            } else {
                output.text(&judged(&proof, unanswered, style))?;
            }
            if !unanswered.is_told {
                let said = "The story does not say so. If that is its point, say it in `expect.available`.";
                output.text(&paragraph("! ", said, style))?;
            }
            for trouble in proof.telling.troubles() {
                output.text(&paragraph("! ", trouble, style))?;
            }
            for (id, _) in history.iter() {
                output.object(|| jsonl::operation(history, id))?;
            }
            for (place, moment) in proof.account.moments.all.iter().enumerate() {
                output.object(|| jsonl::moment(place + 1, moment, &proof.account.moments.orders))?;
            }
            proof.objects(output)
        })
    }

    /// Puts together what there is to tell.
    fn with_proof<T>(&self, style: Style, tell: impl FnOnce(Proof<'_>) -> T) -> T {
        let nodes = node_names(&self.source.scenario.cluster);
        let told = self.told();
        let telling = told.telling(&nodes);
        tell(Proof { telling, account: &telling.account(style) })
    }

    fn footer(
        &self,
        elapsed: std::time::Duration,
        trace: &Trace,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let run = &self.trial.run;
        let (sent, lost, until) = match trace.part {
            Some(_) => (run.statistics.sent, run.statistics.lost(), "in all"),
            None => self.messages(),
        };
        let parts = [
            self.trial.beside[0].clone(),
            format!("{} {until}, {} lost", count(sent, "message"), thousands(lost)),
            format!("computed in {}", took(elapsed)),
        ];
        output.line("")?;
        output.text(&verdict::footer(&parts, output.style))?;
        if let Some(rest) = &run.rest {
            let agree = if rest.converged { "replicas agree" } else { "replicas disagree" };
            let completes = if rest.progressed { "an operation completes" } else { "no operation completes" };
            output.text(&verdict::footer(&[format!("at rest {agree} and {completes}")], output.style))?;
        }
        Ok(())
    }

    /// Says which limits were met, what is missing for it, and what to do.
    fn limits(&self, trace: &Trace, output: &mut Output) -> Result<(), Failure> {
        let run = &self.trial.run;
        let steps = run.step_limit_reached.then_some(run.statistics.steps);
        for (of, most, met) in limits_met(steps, trace) {
            output.text(&paragraph("limit   ", &met, output.style))?;
            output.object(|| jsonl::line("limit", json!({ "of": of, "most": most })))?;
        }
        Ok(())
    }

    /// How many messages left before the last answer, and how many of those were lost. What follows is the quiet time
    /// in which replicas are compared, and says nothing of what the operations cost.
    fn messages(&self) -> (u64, u64, &'static str) {
        let answered =
            self.trial.run.history.records.iter().filter(|record| record.outcome != Outcome::Unknown);
        let end =
            answered.filter_map(|record| record.end).max().map_or(0, |end| u64::try_from(end.0).unwrap_or(0));
        let mut sent = SortedSet::new();
        let mut lost = 0;
        for event in self.events {
            match &event.what {
                Happening::Sent { message, .. } if event.time.0 <= end => drop(sent.insert(*message)),
                Happening::Lost { message, .. } if sent.contains(message) => lost += 1,
                _ => {}
            }
        }
        (sent.len() as u64, lost, "up to the last answer")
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

    /// What else there is to see, how to see this again, and the run's name.
    fn last_lines(&self, args: &RunArgs, options: &CheckOptions, output: &mut Output) -> Result<(), Failure> {
        let style = output.style;
        let variants = &self.source.scenario.variants;
        let widest = variants.iter().map(|variant| variant.name.len()).max().unwrap_or(0);
        let others = variants.iter().filter(|variant| variant.name != self.variant.name);
        for (number, variant) in others.enumerate() {
            let title = match variant.expect.missing_answers() {
                Some(missing) => format!("{}; {missing}", variant.title),
                None => variant.title.clone(),
            };
            let lead = if number == 0 { "also  " } else { "" };
            let expected = if variant.expect.leaves_unanswered() {
                style.no_answer()
            } else {
                style.verdict(variant.expect.verdict == ExpectedVerdict::Linearizable)
            };
            let lead = format!("{lead:<8}{expected} --variant {:<widest$}  ", variant.name);
            if text::width(&lead) + TITLE_COLUMNS <= style.width {
                output.text(&paragraph(&lead, &title, style))?;
            } else {
                output.line(lead.trim_end())?;
                output.text(&paragraph("          ", &title, style))?;
            }
        }
        if let Some(explanation) = self.explanation {
            output.line(&format!("explain anachron explain {}", explanation.kind.name()))?;
        }
        for trouble in &self.trial.troubles {
            if let Trouble::Broken(breach) = trouble
                && invariants().any(|known| known.name == breach.invariant)
            {
                let name = source::quoted(breach.invariant.as_ref(), style);
                output.line(&format!("explain anachron explain {name}"))?;
            }
        }
        if let Some(path) = &args.history {
            // A register that starts as null needs no word about it.
            let initial = match &options.initial {
                Value::Null => String::new(),
                value => format!(
                    " --initial {}",
                    source::quoted(jsonl::json_value(value).to_string().as_ref(), style)
                ),
            };
            let file = source::quoted_file(path, style);
            output.line(&format!("history anachron check {file} --model {}{initial}", options.model))?;
        }
        if let Some(path) = &args.trace {
            output.line(&format!("trace   {}", source::quoted_file(path, style)))?;
        }
        output.line(&format!("replay  {}", self.replay()))?;
        output.line(&format!("run {} (engine {ENGINE})", self.trial.run.fingerprint))?;
        Ok(())
    }
}

/// The limits that a run met: of what, how many, and what that means. `cut_off_after` are the steps of a run that was cut off.
fn limits_met(cut_off_after: Option<u64>, trace: &Trace) -> Vec<(&'static str, u64, String)> {
    let steps = cut_off_after.map(|steps| {
        let met = format!(
            "The run was cut off after {}, the most that one may take. The verdict is on what clients saw until then. To see \
             the rest, give the story a shorter `duration`, fewer operations or longer time-outs.",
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
            "The run is too long to be kept whole. What happened {part} is all there; of the rest there is who led, crashed and \
             paused, and the faults. The verdict is on all of the run. `--trace FILE` keeps as much as the memory has room for."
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
            "that run was made by engine {engine}, and this is engine {ENGINE}, where the same seed gives {found}. \
             A version of Anachron with engine {engine} replays it (`anachron --version` shows the engine)"
        ));
    }
    let expected = args.expect_run?;
    Some(format!("this run is {found}, not {expected}: another scenario, variant or seed"))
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
        note("self-check: three runs, observed and not, are the same");
        return Ok(());
    }
    let differs = events.iter().zip(&events_again).position(|(first, second)| first != second);
    let message = match differs {
        Some(at) => {
            format!("two runs differ, first at event {at}:\n  {:?}\n  {:?}", events[at], events_again[at])
        }
        None if events.len() == events_again.len() => format!(
            "a run that is observed differs from one that is not: {fingerprint}, {}",
            blind.fingerprint
        ),
        None => format!("one run has {} events, the other {}", events.len(), events_again.len()),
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
        assert!(met[0].2.contains("cut off after 200,000,000 steps"), "{}", met[0].2);
        assert!(met[1].2.contains("What happened up to 5000 ms is all there"), "{}", met[1].2);
    }
}
