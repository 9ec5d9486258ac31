//! Prints the result of `check`: one line per file, a full report for a single file, or JSON Lines.

use std::time::Duration;

use anachron_checker::explain::AnomalyKind;
use anachron_checker::{Decision, Model, PartVerdict};
use anachron_history::Parsed;
use anachron_report::number::{count, thousands, took};
use anachron_report::{Picture, Style, Window, jsonl, text, timeline, verdict};
use anachron_vocabulary::Outcome;
use serde_json::json;

use super::super::isolation::Isolation;
use super::super::levels::Graded;
use super::super::paragraph;
use super::super::proof::{Proof, limit};
use super::Judged;
use crate::exit::Failure;
use crate::output::Output;
use crate::source::quoted_file;

/// So many initial values are named.
const MOST_STARTS: usize = 5;

/// This many operations of a counterexample are written as JSON even if the budget is used up.
const MIN_LISTED: usize = 1_000;

/// Prints the result for a large history of which only the expected isolation level was checked.
pub(super) fn level_only(
    name: &str,
    parsed: &Parsed,
    isolation: &Isolation,
    elapsed: Duration,
    output: &mut Output,
) -> Result<(), Failure> {
    output.text(&bounded(&isolation.summary(output.style), output.style))?;
    output.line("")?;
    let footer = [
        name.to_owned(),
        count(parsed.history.records.len() as u64, "transaction"),
        count(parsed.history.clients.len() as u64, "client"),
        format!("format {}", parsed.format_name()),
        format!("checking took {}", took(elapsed)),
    ];
    Ok(output.text(&verdict::footer(&footer, output.style))?)
}

/// Replaces the middle of a long text with a count of the omitted lines. A conclusion is at the end, so the end is kept.
fn bounded(text: &str, style: Style) -> String {
    const HEAD: usize = 40;
    const TAIL: usize = 10;
    let lines = text.lines().map(|line| text::cut(line, 4 * style.width, style) + "\n");
    let mut lines: Vec<String> = lines.collect();
    if lines.len() > HEAD + TAIL + 1 {
        let omitted = HEAD..lines.len() - TAIL;
        let note = format!("… and {} (see `--output jsonl`)", count(omitted.len() as u64, "more line"));
        lines.splice(omitted, [paragraph("  ", &note, style)]);
    }
    lines.concat()
}

impl Judged<'_> {
    pub(super) fn proof(&self) -> Proof<'_> {
        Proof { telling: self.telling, account: &self.account }
    }

    /// One file among many: a line, and the reason in another where it is not linearizable.
    pub(super) fn entry(&self, name: &str, output: &mut Output) -> Result<(), Failure> {
        let style = output.style;
        let decision = self.telling.judgement.decision();
        let sign = match decision {
            Decision::Linearizable if style.ascii => "OK",
            Decision::Linearizable => "✓",
            Decision::NotLinearizable if style.ascii => "X",
            Decision::NotLinearizable => "✗",
            Decision::Undecided => "?",
        };
        let names = self.args.files.iter().map(|file| text::width(&quoted_file(file, style)));
        let widest = names.max().unwrap_or(0).min(60);
        let (sign, decision_text) = (text::pad(sign, if style.ascii { 2 } else { 1 }), decision.to_string());
        let operations = count(self.parsed.history.records.len() as u64, "operation");
        let line = format!(
            "{sign} {decision_text:<16}  {}  {operations:>16}  {:>9}",
            text::pad(name, widest),
            took(self.took)
        );
        output.line(&text::sentence(&line, style))?;
        match decision {
            Decision::Linearizable => {}
            Decision::NotLinearizable if self.args.explain => {
                output.line("")?;
                self.report(true, output)?;
            }
            Decision::NotLinearizable => {
                output.text(&paragraph("    ", self.telling.headline(), style))?;
                for hint in &self.hints {
                    output.text(&paragraph("    hint: ", hint, style))?;
                }
            }
            Decision::Undecided => {
                let (_, progress) = self.proof().undecided().expect("an open question has an object");
                let (limit, _) = limit(progress.limit);
                let (placed, required) = (progress.placed as u64, progress.required as u64);
                let far = format!(
                    "stopped by {limit}; linearized {} of {}",
                    thousands(placed),
                    count(required, "operation")
                );
                output.text(&paragraph("    ", &far, style))?;
            }
        }
        if let Some(graded) = self.graded() {
            output.text(&graded.text(style))?;
        }
        match &self.isolation {
            Some(isolation) if self.args.levels => output.text(&isolation.table(style))?,
            Some(isolation) => output.text(&isolation.expectation(style).unwrap_or_default())?,
            None => {}
        }
        Ok(())
    }

    /// One file alone.
    pub(super) fn page(&self, name: &str, output: &mut Output) -> Result<(), Failure> {
        let history = &self.parsed.history;
        let isolation = self.isolation.as_ref();
        if let Some(isolation) = isolation {
            output.text(&bounded(&isolation.summary(output.style), output.style))?;
        }
        self.report(isolation.is_none(), output)?;
        let unknown = history.records.iter().filter(|record| record.outcome == Outcome::Unknown).count();
        let head = [
            name.to_owned(),
            format!(
                "model {}{}",
                self.options.model,
                if self.args.model.is_none() { " (inferred)" } else { "" }
            ),
            count(history.records.len() as u64, "operation"),
            count(history.clients.len() as u64, "client"),
            count(self.telling.judgement.parts.len() as u64, "object"),
            if unknown > 0 { format!("{} timed out", thousands(unknown as u64)) } else { String::new() },
            format!("format {}", self.parsed.format_name()),
        ];
        if self.options.any_initial
            && self.options.model != Model::Transactions
            && let Some(starts) = self.starts(output.style)
        {
            output.text(&paragraph("", &starts, output.style))?;
            output.line("")?;
        }
        output.text(&verdict::footer(&head, output.style))?;
        let foot = [self.methods(), format!("checking took {}", took(self.took))];
        output.text(&verdict::footer(&foot, output.style))?;
        if let Some(isolation) = isolation.filter(|_| self.args.levels) {
            output.line("")?;
            output.text(&isolation.table(output.style))?;
        } else if let Some(graded) = self.graded() {
            output.line("")?;
            output.text(&graded.text(output.style))?;
        } else if let Some(why) = self.why_not_graded() {
            output.line("")?;
            output.text(&paragraph("", &why, output.style))?;
        }
        if let Some(path) = &self.args.certificate {
            let (certificate, style) = (quoted_file(path, output.style), output.style);
            output.line("")?;
            output.line(&text::sentence(&format!("Verify: anachron verify {certificate} {name}"), style))?;
        }
        Ok(())
    }

    /// What objects held at first, where that was left open.
    fn starts(&self, style: Style) -> Option<String> {
        let history = &self.parsed.history;
        let held = |part: &PartVerdict| {
            let name = history.key_name(part.key);
            let name = if name.is_empty() { "the object" } else { name };
            let value = text::value(&part.initial.as_ref()?.value, style);
            // The checker represents any value that the history does not mention by a string of question marks.
            let is_placeholder = value.len() > 2 && value.trim_matches('"').chars().all(|c| c == '?');
            let value =
                if is_placeholder { "an unobserved value".to_owned() } else { text::cut(&value, 40, style) };
            Some(format!("{name} was {value}"))
        };
        let decision = self.telling.judgement.decision();
        let parts = self.telling.judgement.parts.iter().filter(|part| part.verdict.decision() == decision);
        let mut held: Vec<String> = parts.filter_map(held).collect();
        let all = held.len();
        held.truncate(MOST_STARTS);
        let more = if all > held.len() {
            format!(", and {} more", thousands((all - held.len()) as u64))
        } else {
            String::new()
        };
        match decision {
            _ if held.is_empty() => None,
            Decision::NotLinearizable => Some(format!(
                "The explanation assumes that initially {}. No other initial value makes the history linearizable.",
                held[0]
            )),
            _ => Some(format!("The result assumes that initially {}{more}.", held.join(", "))),
        }
    }

    pub(super) fn graded(&self) -> Option<Graded<'_>> {
        self.grades.as_ref().map(|grades| Graded { history: &self.parsed.history, grades })
    }

    /// Why the levels of transactions are not told, if they would have been.
    fn why_not_graded(&self) -> Option<String> {
        let is_wanted = self.args.levels || self.telling.judgement.decision() != Decision::Linearizable;
        (is_wanted && self.options.model == Model::Transactions && self.isolation.is_none())
            .then(|| Isolation::why_undefined(&self.parsed.history, self.options))
            .flatten()
    }

    /// Prints the verdict, the timeline of a violation and the evidence.
    ///
    /// `needs_verdict` is false if the isolation levels have already been printed in its place.
    fn report(&self, needs_verdict: bool, output: &mut Output) -> Result<(), Failure> {
        let style = output.style;
        let text = self.proof().text(style);
        let (verdict, evidence) = verdict::split(&text);
        let is_named = self.telling.explanation.is_some_and(|one| one.kind != AnomalyKind::NoOrder);
        let proofs =
            self.isolation.as_ref().filter(|_| is_named).and_then(|isolation| isolation.proofs(style));
        if needs_verdict || proofs.is_none() && self.telling.judgement.decision() != Decision::Linearizable {
            output.text(verdict)?;
        }
        if self.telling.wrong().is_some() {
            // A history says too little about the nodes to give them rows.
            let picture = Picture { nodes: &[], ..self.telling.picture(Window::Auto, style) };
            output.line("")?;
            output.text(&timeline(&picture))?;
        }
        let evidence = proofs.map_or_else(|| evidence.to_owned(), |proofs| bounded(&proofs, style));
        if !evidence.is_empty() {
            output.line("")?;
            output.text(&evidence)?;
        }
        for hint in &self.hints {
            output.text(&paragraph("hint: ", hint, style))?;
        }
        output.line("")?;
        Ok(())
    }

    /// By which method each object was judged, in one phrase.
    fn methods(&self) -> String {
        let mut names: Vec<&str> = self.telling.judgement.parts.iter().map(|part| part.road.name()).collect();
        names.sort_unstable();
        names.dedup();
        let configurations = match self.telling.judgement.configurations() {
            0 => String::new(),
            number => format!(", {}", count(number, "configuration")),
        };
        format!("algorithm: {}{configurations}", names.join(" and "))
    }

    pub(super) fn objects(&self, output: &mut Output) -> Result<(), Failure> {
        let history = &self.parsed.history;
        if let Some((_, core)) = self.telling.violation() {
            for (listed, kept) in core.operations.iter().enumerate() {
                if listed >= MIN_LISTED && self.deadline.has_passed() {
                    let total = thousands(core.operations.len() as u64);
                    let message = format!(
                        "time ran out after listing {} of the counterexample's {total} operations",
                        thousands(listed as u64)
                    );
                    super::tell(self.file, &quoted_file(self.file, output.style), &message, output)?;
                    break;
                }
                output
                    .object(|| jsonl::operation_of(history, kept.id, self.parsed.servers.name_of(kept.id)))?;
            }
        }
        self.proof().objects(output)?;
        for hint in &self.hints {
            let file = self.file.display().to_string();
            output.object(|| jsonl::line("hint", json!({ "file": file, "said": hint })))?;
        }
        let file = self.file.display().to_string();
        if self.options.model == Model::Transactions {
            let expects_level = self.args.expect.is_some_and(|expected| expected.level.is_some());
            let is_wanted = self.args.levels || expects_level || self.telling.explanation.is_some();
            if let Some(isolation) = self.isolation.as_ref().filter(|_| is_wanted) {
                isolation.objects(&file, output)?;
            }
        } else if let Some(graded) = self.graded() {
            graded.objects(&file, output)?;
        }
        output.object(|| {
            jsonl::file_verdict(&jsonl::FileVerdict {
                file: &self.file.display().to_string(),
                model: self.options.model.name(),
                operations: history.records.len(),
                verdict: self.telling.judgement.decision().name(),
                check_ms: self.took.as_secs_f64() * 1e3,
            })
        })?;
        Ok(())
    }
}
