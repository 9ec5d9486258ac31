//! The human-readable output of `anachron run`.
//!
//! By default it has a header, the verdict, the timeline, the counterexample, the cause and what to try next. `--verbose` adds the
//! scenario's texts, protocol details and statistics. Failures are shown either way.

use std::time::Duration;

use anachron_checker::transactions::IsolationLevel;
use anachron_checker::{Decision, Model};
use anachron_experiment::soundness::{Trouble, Unanswered};
use anachron_report::number::{count, thousands, took};
use anachron_report::{Account, Style, Window, detailed_timeline, jsonl, moments, text, timeline, verdict};
use anachron_scenario::{ExpectedVerdict, Scenario, Variant};
use anachron_sorted::SortedSet;
use anachron_trace::{Happening, Trace};
use anachron_vocabulary::{Outcome, Value};

use super::super::explain::invariants;
use super::super::isolation::Isolation;
use super::super::proof::Proof;
use super::super::{Met, paragraph};
use super::Told;
use crate::args::RunArgs;
use crate::source;

/// A run with more operations than this gets a timeline only if it has a counterexample or the user asks for one.
const MAX_OPERATIONS_DRAWN: usize = 40;
/// A variant's title goes below its name unless this many columns are left beside it.
const TITLE_COLUMNS: usize = 30;

/// Returns the title and the variant line, which are printed before the run starts.
pub(super) fn header(
    scenario: &Scenario,
    variant: &Variant,
    seed: u64,
    args: &RunArgs,
    style: Style,
) -> String {
    let title = if scenario.title.is_empty() { &scenario.id } else { &scenario.title };
    let (name, strategy) = (&variant.name, &variant.strategy.name);
    let mut parts = vec![
        if name == strategy { name.clone() } else { format!("{name} ({strategy})") },
        count(scenario.cluster.nodes.len() as u64, "node"),
        count(scenario.clients.len() as u64, "client"),
        format!("seed {seed}"),
    ];
    parts.extend(args.weaken.iter().map(|bug| format!("injected bug {bug}")));
    // Lines break only between parts, so that a search finds `seed 1`.
    let mut lines: Vec<String> = Vec::new();
    for part in parts.iter().map(|part| text::sentence(part, style)) {
        match lines.last_mut() {
            Some(line) if text::width(line) + text::width(&part) + 3 <= style.width => {
                *line += &(", ".to_owned() + &part);
            }
            Some(_) => lines.push(format!("         {part}")),
            None => lines.push(format!("Variant: {part}")),
        }
    }
    paragraph("", title, style) + &lines.join(",\n") + "\n\n"
}

/// A finished run and the evidence for its verdict.
pub(super) struct Report<'a> {
    pub(super) run: &'a Told<'a>,
    pub(super) proof: Proof<'a>,
    pub(super) unanswered: &'a Unanswered,
    pub(super) isolation: Option<&'a Isolation>,
}

impl Report<'_> {
    /// Returns everything between the header and the statistics.
    pub(super) fn text(&self, args: &RunArgs, style: Style) -> String {
        let (verdict, evidence) = self.verdict_and_evidence(args.verbose, style);
        let mut sections = vec![verdict + &self.failures(style)];
        if args.verbose {
            sections.push(self.background(style));
        }
        if args.steps {
            sections.push(moments::text(self.proof.account, style));
        } else {
            let drawn = self.timeline(args.whole, args.verbose, style);
            sections.extend([drawn, evidence, self.cause(args.verbose, style)]);
        }
        join(sections)
    }

    /// Returns the verdict, the timeline, the evidence and the cause, as `run` prints them by default.
    pub(super) fn summary(&self, style: Style) -> String {
        let (verdict, evidence) = self.verdict_and_evidence(false, style);
        join(vec![verdict, self.timeline(false, false, style), evidence, self.cause(false, style)])
    }

    fn verdict_and_evidence(&self, is_verbose: bool, style: Style) -> (String, String) {
        let Proof { telling, account } = self.proof;
        if telling.history.observes_nothing() {
            let reason = "No operation succeeded, so there is nothing to check. This is neither a pass nor a violation.";
            return (
                format!("? NO SUCCESSFUL OPERATIONS\n{}", paragraph("  ", reason, style)),
                String::new(),
            );
        }
        let text = if self.unanswered.is_empty() {
            // The cause is a section of its own.
            let extent = account.extent.clone().filter(|_| is_verbose);
            Proof { telling, account: &Account { causes: Vec::new(), extent, ..account.clone() } }.text(style)
        } else {
            verdict::no_answer(telling.history, &self.unanswered.clients, &telling.orders(), style)
        };
        let (verdict, evidence) = verdict::split(&text);
        let is_pass = telling.judgement.decision() == Decision::Linearizable;
        let mut verdict = verdict.to_owned();
        if is_pass && self.unanswered.is_empty() {
            verdict += &paragraph(
                "  ",
                "This holds for this run only; another seed or interleaving may fail.",
                style,
            );
        }
        if let Some(levels) = self.isolation_levels(is_pass) {
            verdict += &paragraph("  ", &levels, style);
        }
        let evidence = match (is_verbose, is_pass) {
            (true, _) => evidence.to_owned(),
            (false, true) => self.short_linearization(style),
            (false, false) => telling.counterexample_table(style).unwrap_or_else(|| evidence.to_owned()),
        };
        (verdict, evidence)
    }

    /// Returns the linearization in terms of the timeline's labels, if the timeline has any.
    fn short_linearization(&self, style: Style) -> String {
        let labels: Vec<String> =
            (1..=self.proof.telling.marks().numbered.len()).map(|n| style.mark(n)).collect();
        optional("Linearization: ", &labels.join(", "), style)
    }

    /// Names the strongest isolation levels that hold and the weakest that are violated.
    fn isolation_levels(&self, is_pass: bool) -> Option<String> {
        if is_pass && self.run.options.model == Model::Transactions {
            return Some(
                "Strict serializability holds, and so does every weaker isolation level.".to_owned(),
            );
        }
        let isolation = self.isolation?;
        let levels = |met: Met| {
            IsolationLevel::STANDARD.iter().copied().filter(move |&level| isolation.met(level) == met)
        };
        let strongest =
            levels(Met::Yes).filter(|&one| !levels(Met::Yes).any(|other| other != one && other.implies(one)));
        let weakest =
            levels(Met::No).filter(|&one| !levels(Met::No).any(|other| other != one && one.implies(other)));
        let groups = [("satisfies", strongest.collect::<Vec<_>>()), ("violates", weakest.collect())];
        let clauses = groups.iter().filter(|(_, levels)| !levels.is_empty()).map(|(verb, levels)| {
            let titles: Vec<_> = levels.iter().map(|level| level.title()).collect();
            format!("{verb} {}", titles.join(" and "))
        });
        let clauses: Vec<String> = clauses.collect();
        (!clauses.is_empty()).then(|| format!("The history {}.", clauses.join(" but ")))
    }

    /// Returns every failure that the verdict does not cover, whether or not the scenario expects it.
    fn failures(&self, style: Style) -> String {
        let trial = self.run.trial;
        let mut failures: Vec<&str> = self.proof.telling.troubles().iter().map(String::as_str).collect();
        if let Some(rest) = &trial.run.rest {
            if !rest.converged && !trial.troubles.contains(&Trouble::Diverged) {
                failures.push("the replicas did not converge after all faults healed");
            }
            if !rest.progressed && !trial.troubles.contains(&Trouble::Stuck) {
                failures.push("no operation completed after all faults healed");
            }
        }
        if !self.unanswered.is_told {
            failures.push("the scenario does not expect this unavailability; if it is intended, declare it in `expect.available`");
        }
        failures.iter().map(|failure| paragraph("! ", failure, style)).collect()
    }

    /// Returns the scenario's lesson, setup and outcome. Empty texts are omitted.
    fn background(&self, style: Style) -> String {
        let scenario = &self.run.source.scenario;
        let outcome = match self.run.outcome(style) {
            Ok(outcome) => ("Result:  ", outcome),
            Err(caveat) => ("Note:    ", caveat),
        };
        let texts = [
            ("Lesson:  ", scenario.lesson.clone().unwrap_or_default()),
            ("Setup:   ", self.run.caption(&scenario.story, style)),
            outcome,
        ];
        texts.iter().map(|(label, text)| optional(label, text, style)).collect()
    }

    fn timeline(&self, is_whole: bool, is_verbose: bool, style: Style) -> String {
        let telling = self.proof.telling;
        let operations = telling.history.records.len();
        if operations > MAX_OPERATIONS_DRAWN && telling.wrong().is_none() && !is_whole && !is_verbose {
            let operations = count(operations as u64, "operation");
            return paragraph(
                "",
                &format!("The timeline of {operations} is omitted; `--full` draws it."),
                style,
            );
        }
        let picture = telling.picture(if is_whole { Window::Whole } else { Window::Auto }, style);
        if is_verbose { detailed_timeline(&picture) } else { timeline(&picture) }
    }

    fn cause(&self, is_verbose: bool, style: Style) -> String {
        let Proof { telling, account } = self.proof;
        let events = if is_verbose { account.causes.clone() } else { telling.brief_cause(style) };
        match telling.judgement.decision() {
            _ if events.is_empty() => String::new(),
            Decision::NotLinearizable => verdict::story(&events, style),
            _ => verdict::key_events(&events, style),
        }
    }
}

/// Joins the sections that are not empty with blank lines.
fn join(mut sections: Vec<String>) -> String {
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// Returns a labelled paragraph, or nothing if the text is empty.
fn optional(label: &str, text: &str, style: Style) -> String {
    if text.trim().is_empty() { String::new() } else { paragraph(label, text, style) }
}

/// Returns the counts of operations and messages, the state after healing, and the time taken.
pub(super) fn statistics(told: &Told<'_>, elapsed: Duration, trace: &Trace, style: Style) -> String {
    let run = &told.trial.run;
    let ((sent, lost), period) = match trace.part {
        Some(_) => ((run.statistics.sent, run.statistics.lost()), "in total"),
        None => (messages_until_last_response(told), "up to the last response"),
    };
    let messages = format!("{} {period}, {} lost", count(sent, "message"), thousands(lost));
    let mut text = verdict::footer(&[told.trial.beside[0].clone(), messages], style);
    if let Some(rest) = &run.rest {
        let replicas = if rest.converged { "the replicas converge" } else { "the replicas diverge" };
        let requests = if rest.progressed { "operations complete" } else { "no operation completes" };
        text += &verdict::footer(&[format!("after healing, {replicas} and {requests}")], style);
    }
    let version = format!("anachron {}", env!("CARGO_PKG_VERSION"));
    text + &verdict::footer(&[format!("computed in {}", took(elapsed)), version], style)
}

/// Counts the messages sent up to the last response, and how many of them were lost.
///
/// Later messages belong to the convergence check and say nothing about the cost of the operations.
fn messages_until_last_response(told: &Told<'_>) -> (u64, u64) {
    let completed = told.trial.run.history.records.iter().filter(|record| record.outcome != Outcome::Unknown);
    let end =
        completed.filter_map(|record| record.end).max().map_or(0, |end| u64::try_from(end.0).unwrap_or(0));
    let mut sent = SortedSet::new();
    let mut lost = 0;
    for event in told.events {
        match &event.what {
            Happening::Sent { message, .. } if event.time.0 <= end => drop(sent.insert(*message)),
            Happening::Lost { message, .. } if sent.contains(message) => lost += 1,
            _ => {}
        }
    }
    (sent.len() as u64, lost)
}

/// Returns what to try next, the files that were written, and the replay command.
pub(super) fn next_steps(told: &Told<'_>, args: &RunArgs, style: Style) -> String {
    let mut commands = Vec::new();
    let anomaly = told.explanation.filter(|_| args.verbose).map(|explanation| explanation.kind.name());
    let violated = told.trial.troubles.iter().filter_map(|trouble| match trouble {
        Trouble::Broken(breach) => Some(breach.invariant),
        _ => None,
    });
    for topic in
        anomaly.into_iter().chain(violated.filter(|&name| invariants().any(|known| known.name == name)))
    {
        commands.push(format!("Explain: anachron explain {}", source::quoted(topic.as_ref(), style)));
    }
    if let Some(path) = &args.history {
        // `null` is the default initial value.
        let initial = match &told.options.initial {
            Value::Null => String::new(),
            value => {
                format!(" --initial {}", source::quoted(jsonl::json_value(value).to_string().as_ref(), style))
            }
        };
        let file = source::quoted_file(path, style);
        commands.push(format!("History: anachron check {file} --model {}{initial}", told.options.model));
    }
    if let Some(path) = &args.trace {
        commands.push(format!("Trace: {}", source::quoted_file(path, style)));
    }
    commands.push(format!("Replay: {}", told.replay()));
    let advice = if args.verbose { other_variants(told, style) } else { suggestion(told, style) };
    advice + &commands.join("\n") + "\n"
}

fn others<'a>(told: &Told<'a>) -> impl DoubleEndedIterator<Item = &'a Variant> + use<'a> {
    let current = &told.variant.name;
    told.source.scenario.variants.iter().filter(move |variant| variant.name != *current)
}

/// Suggests the variants that fix a failing run, or the one that shows what a passing run avoids.
fn suggestion(told: &Told<'_>, style: Style) -> String {
    let flag = |variant: &Variant| format!("`--variant {}`", variant.name);
    let line = |what: &str| format!("Try {what}, `-v` for more.");
    let mut lines = Vec::new();
    if told.trial.decision() == Decision::Linearizable {
        let failing = others(told).find(|variant| variant.expect.verdict == ExpectedVerdict::NotLinearizable);
        lines.extend(failing.map(|variant| line(&format!("{} to see the anomaly", flag(variant)))));
    } else if told.trial.decision() == Decision::NotLinearizable {
        // Scenarios list their fixes from the weakest to the strongest.
        let mut fixes: Vec<&Variant> = others(told).rev().filter(|variant| is_fix(variant)).collect();
        // A variant that is known to pass only one seed may pass by luck.
        if fixes.iter().any(|variant| variant.expect.seeds.is_some()) {
            fixes.retain(|variant| variant.expect.seeds.is_some());
        }
        let fixes: Vec<String> = fixes.into_iter().take(2).map(flag).collect();
        lines.extend(
            (1..=fixes.len())
                .rev()
                .map(|number| line(&format!("{} for a fix", fixes[..number].join(" or ")))),
        );
    }
    let best = lines.iter().find(|line| text::width(line) <= style.width).or(lines.last());
    paragraph("", best.map_or("Try `-v` for more detail.", String::as_str), style)
}

fn is_fix(variant: &Variant) -> bool {
    variant.expect.is_cure() && !variant.expect.leaves_unanswered()
}

/// Lists the other variants with their expected verdicts and descriptions.
fn other_variants(told: &Told<'_>, style: Style) -> String {
    let Some(widest) = others(told).map(|variant| variant.name.len()).max() else { return String::new() };
    let mut out = "Other variants:\n".to_owned();
    for variant in others(told) {
        let expect = &variant.expect;
        let title = Some(variant.title.as_str()).filter(|title| !title.is_empty() && *title != variant.name);
        let description = title.into_iter().chain(expect.missing_answers()).collect::<Vec<_>>().join("; ");
        let sign = if expect.leaves_unanswered() {
            style.no_answer()
        } else {
            style.verdict(expect.verdict == ExpectedVerdict::Linearizable)
        };
        let lead = format!("  {sign} --variant {:<widest$}  ", text::safe(&variant.name, style));
        if !description.is_empty() && text::width(&lead) + TITLE_COLUMNS <= style.width {
            out += &paragraph(&lead, &description, style);
        } else {
            out = out + lead.trim_end() + "\n" + &optional("    ", &description, style);
        }
    }
    out + "\n"
}
