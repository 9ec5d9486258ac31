//! What is said of a stream, when it ends or before.

use anachron_checker::bulk::Skim;
use anachron_checker::stream::{Open, Told, Violation, Why};
use anachron_checker::{Decision, Limit};
use anachron_history::{Format, History, Parsed, Record, Servers, Timestamp, parse_with};
use anachron_report::jsonl;
use anachron_report::number::{count, thousands};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};
use serde_json::json;

use super::judging::{Certain, Stream, Unfit};
use super::kept::Kept;
use super::lines::Unreadable;
use super::{Followed, confirm_violation};
use crate::commands::paragraph;
use crate::exit::Failure;
use crate::interrupt::interrupted;
use crate::output::{Output, note};

/// How many operations of a window are listed.
const LISTED: usize = 40;

impl Stream<'_> {
    /// The end, if it has come although the stream goes on.
    pub(super) fn ended(&mut self, output: &mut Output) -> Result<Option<Followed>, Failure> {
        if let Some(certain) = self.certain.take() {
            return self.violated(&certain, output).map(Some);
        }
        if let Some(unfit) = self.unfit.take() {
            return self.unfitting(unfit, output);
        }
        self.announce(false, output)?;
        if self.online.is_some() && self.is_long() {
            self.keep_no_more();
        }
        if self.kept.is_none()
            && !self.provisional.needs_replay()
            && self.undecided.len() > self.told_undecided.len()
        {
            for (key, why) in &self.undecided {
                if !self.told_undecided.insert(*key) {
                    continue;
                }
                let (name, line) = (self.name(*key), thousands(self.told_line));
                note(&format!("-: {name} is undecided from line {line} onwards: {}", reason(*why)));
            }
        }
        Ok(None)
    }

    /// The stream can't be judged as it comes. As a file it may.
    fn unfitting(&mut self, unfit: Unfit, output: &mut Output) -> Result<Option<Followed>, Failure> {
        // Another format, then: a file, however long.
        let is_other_format = matches!(&unfit, Unfit::Unreadable(unreadable) if unreadable.line == 1);
        if self.is_long() && !(is_other_format && self.kept.is_some()) {
            return Err(self.refuse(&unfit, output)?);
        }
        // What is wrong is said as of a file; but a model that was guessed may yet turn out to be another.
        let is_hopeless = match &unfit {
            // A file can be valid where a stream is not, and its verdict needs the rest of the input.
            Unfit::Unreadable(_) | Unfit::NoHistory(_) => {
                !is_other_format && !self.has_warned && self.is_malformed()
            }
            Unfit::Wrong(..) => self.wanted.named,
            Unfit::Late { .. } | Unfit::EndsTooEarly { .. } => false,
        };
        if is_hopeless {
            return self.kept.take().map(as_file).transpose();
        }
        if !is_other_format && !matches!(unfit, Unfit::Wrong(..)) && !self.has_warned {
            self.has_warned = true;
            let (line, said) = self.complaint(&unfit);
            let problem = said.lines().next().unwrap_or_default();
            note(&format!("-:{line}: {problem}; reading the entire input before checking it"));
        }
        self.unfit = Some(unfit);
        Ok(None)
    }

    /// Returns whether the input so far would also be rejected as a file.
    fn is_malformed(&self) -> bool {
        let text = self.kept.as_ref().and_then(|kept| kept.part(0, usize::MAX).ok());
        text.is_none_or(|text| parse_with(&text, &self.wanted.read).is_err())
    }

    /// Reports retractions and new provisional violations. With `is_last`, reports even those that were just found.
    fn announce(&mut self, is_last: bool, output: &mut Output) -> Result<(), Failure> {
        for (key, line) in self.provisional.take_retractions() {
            note(&format!(
                "-: retracted the provisional violation in line {}: a timed-out operation that was logged later may explain it",
                thousands(line)
            ));
            let key = self.keys.name(key.0);
            output.object(|| jsonl::line("retraction", json!({ "file": "-", "key": key, "line": line })))?;
        }
        for key in self.provisional.take_unannounced(is_last) {
            let found = self.provisional.get(key);
            let (summary, operations) = self.describe(found);
            note(&format!("-: provisional violation: {summary}"));
            for (marker, operation) in operations {
                note(&format!("{marker}{operation}"));
            }
            note("-: a timed-out operation that is logged later could still explain it; checking continues");
            output
                .object(|| jsonl::line("provisional-violation", self.violation_fields(&found.violation)))?;
        }
        output.finish()?;
        Ok(())
    }

    fn violation_fields(&self, violation: &Violation) -> serde_json::Value {
        let lines: Vec<u64> = violation.window.iter().map(|told| told.mark).collect();
        json!({ "file": "-", "key": self.keys.name(violation.key.0), "line": violation.at, "lines": lines })
    }

    fn name(&self, key: Key) -> String {
        let name = self.keys.name(key.0);
        if name.is_empty() { "the object".to_owned() } else { format!("{name:?}") }
    }

    /// In which line something is wrong, and what.
    fn complaint(&self, unfit: &Unfit) -> (u64, String) {
        match unfit {
            Unfit::Unreadable(Unreadable { line, why, .. }) => (*line, why.clone()),
            Unfit::NoHistory(why) => (1, why.clone()),
            Unfit::Wrong(line, refused) => {
                (*line, format!("{refused}\nhint: choose another model with `--model`"))
            }
            Unfit::Late { line, call, settled } => (
                *line,
                format!(
                    "operation called at {call} is out of order: one called at {settled} was logged more than {} earlier\nhint: increase `--lag`, or check the history as a file, which may be in any order",
                    count(self.wanted.lag as u64, "line")
                ),
            ),
            Unfit::EndsTooEarly { line, end, settled } => (
                *line,
                format!(
                    "return at {end} is out of order: an event at {settled} was logged earlier\nhint: a stream with separate call and return events must be sorted by time"
                ),
            ),
        }
    }

    fn refuse(&self, unfit: &Unfit, output: &mut Output) -> Result<Failure, Failure> {
        let (line, said) = self.complaint(unfit);
        let column = if let Unfit::Unreadable(unreadable) = unfit { unreadable.column } else { 1 };
        output.object(|| jsonl::error("-", Some((line, column)), &said))?;
        Ok(Failure::usage(format!("-:{line}:{column}: {said}")))
    }

    /// Tells of a violation: as of a file, wherever what is kept shows it by itself.
    fn violated(&mut self, certain: &Certain, output: &mut Output) -> Result<Followed, Failure> {
        let Certain { violation, line, settled, .. } = certain;
        let mut limits = self.remaining_limits();
        note(&format!(
            "-: found a violation in the first {}; the rest of the input is not checked",
            count(*line, "line")
        ));
        if let Some(kept) = self.kept.take()
            && let Ok(text) = kept.into_text()
            && let Ok(mut parsed) = parse_with(first_lines(&text, *line), &self.wanted.read)
        {
            keep_known(&mut parsed, *settled);
            if let Some(limits) = confirm_violation(&parsed.history, self.options(), limits) {
                return Ok(Followed::Shown(Box::new(parsed), self.options().clone(), limits));
            }
            limits.time = limits.time.map(|time| time / 2);
        }
        output.object(|| {
            let mut fields = self.violation_fields(violation);
            fields["certain_after"] = json!(line);
            jsonl::line("violation", fields)
        })?;
        if violation.why == Why::Alone && !took_what_is_forgotten(violation) {
            let history = self.history_of(certain);
            if let Some(limits) = confirm_violation(&history, self.options(), limits) {
                let shown = count(history.records.len() as u64, "operation");
                let said = format!(
                    "Found a violation in line {} after reading {}. Showing {shown} of {}.",
                    thousands(violation.at),
                    count(*line, "line"),
                    thousands(self.operations),
                );
                output.text(&paragraph("", &said, output.style))?;
                let parsed = Parsed {
                    history,
                    format: Format::JsonLines,
                    initial_hint: None,
                    notes: Vec::new(),
                    faults: Vec::new(),
                    servers: Servers::default(),
                };
                return Ok(Followed::Shown(Box::new(parsed), self.options().clone(), limits));
            }
        }
        let (summary, operations) = self.describe(certain);
        output.text(&paragraph("", &format!("NOT LINEARIZABLE: {summary}"), output.style))?;
        for (marker, operation) in operations {
            output.text(&paragraph(marker, &operation, output.style))?;
        }
        self.verdict(Decision::NotLinearizable, output)
    }

    /// Builds a history from the operations of a violation.
    fn history_of(&self, found: &Certain) -> History {
        let mut operations = operations_of(found);
        // Position in the input orders a client's operations when their timestamps are equal.
        anachron_sorted::by_key(&mut operations, |(told, ..)| (told.call, told.mark));
        let mut history = History::default();
        let key = Key(history.keys.number(self.keys.name(found.violation.key.0)));
        for (told, end, outcome) in &operations {
            let client = ClientId(history.clients.number(&told.client));
            let (operation, call, end) = (told.operation.clone(), Timestamp(told.call), end.map(Timestamp));
            history.records.push(Record { client, key, operation, call, end, outcome: outcome.clone() });
        }
        if history.validate().is_err() {
            // Streams do not require a client's operations to be sequential, but histories do.
            for (record, (told, ..)) in history.records.iter_mut().zip(&operations) {
                record.client =
                    ClientId(history.clients.number(&format!("{}, line {}", told.client, told.mark)));
            }
        }
        history
    }

    /// Returns a summary of a violation, and a marker and a line of text for each of its last operations.
    fn describe(&self, found: &Certain) -> (String, Vec<(&'static str, String)>) {
        let violation = &found.violation;
        let (name, line) = (self.name(violation.key), thousands(violation.at));
        let why = match &violation.why {
            Why::Alone if took_what_is_forgotten(violation) => {
                "It removed an element that was already removed or never inserted.".to_owned()
            }
            Why::Alone => "These operations have no linearization.".to_owned(),
            Why::Forgotten { since } => format!(
                "It read a stale or garbage value: no operation wrote it since time {since}, and every earlier value had been overwritten by then."
            ),
            Why::NoOrder { from, since } => {
                let states: Vec<String> = from.iter().take(5).map(ToString::to_string).collect();
                let more = if from.len() > states.len() { ", …" } else { "" };
                format!(
                    "The operations since time {since} have no linearization from any state that the object could have been in ({} in all: {}{more}).",
                    from.len(),
                    states.join(", ")
                )
            }
        };
        let operations = operations_of(found);
        let listed =
            operations[operations.len().saturating_sub(LISTED)..].iter().map(|(told, end, outcome)| {
                (if told.mark == violation.at { "> " } else { "  " }, shown(told, *end, outcome))
            });
        (format!("{name}, line {line}. {why}"), listed.collect())
    }

    fn verdict(&self, decision: Decision, output: &mut Output) -> Result<Followed, Failure> {
        output.object(|| {
            jsonl::line(
                "verdict",
                json!({ "file": "-", "operations": self.operations, "verdict": decision.name() }),
            )
        })?;
        Ok(Followed::Told(decision))
    }

    pub(super) fn interrupted(&mut self, output: &mut Output) -> Result<Followed, Failure> {
        self.announce(true, output)?;
        let online = self.online.as_ref().map(|online| (self.told_line, self.operations, online.watermark()));
        // A line is an operation to the skim.
        let skim = self.skim.as_ref().map(Skim::sound).map(|(lines, settled)| (lines, lines, settled));
        let (line, operations, settled) = match online.or(skim) {
            Some((line, operations, settled)) => (line, operations, Some(settled)),
            None => (self.told_line, self.operations, None),
        };
        let far = match settled {
            _ if !self.provisional.is_empty() => "a provisional violation has not been retracted".to_owned(),
            None => "no operations have been checked".to_owned(),
            Some(i64::MIN) => "no operations have been fully checked".to_owned(),
            Some(settled) => format!("no violation before time {settled}"),
        };
        output.line(&format!("interrupted after {}: {far}", count(line, "line")))?;
        output.object(|| {
            jsonl::line("interrupted", json!({ "file": "-", "lines": line, "operations": operations }))
        })?;
        Ok(Followed::Interrupted)
    }

    /// The end of the stream.
    pub(super) fn finish(mut self, output: &mut Output) -> Result<Followed, Failure> {
        self.take_rest();
        if let Some(kept) = self.kept.take() {
            return as_file(kept);
        }
        self.close();
        self.lines.notes().iter().for_each(|said| note(&format!("-: {said}")));
        if interrupted() {
            return self.interrupted(output);
        }
        if let Some(end) = self.ended(output)? {
            return Ok(end);
        }
        let operations = count(self.operations, "operation");
        if !self.has_success {
            output.line(&format!("no successful operations: none of the {operations} can be checked"))?;
            let fields = json!({ "file": "-", "operations": self.operations, "verdict": "nothing-observed" });
            output.object(|| jsonl::line("verdict", fields))?;
            return Ok(Followed::Vacuous);
        }
        let decision = if self.undecided.is_empty() { Decision::Linearizable } else { Decision::Undecided };
        output.line(&format!("{decision}: {operations}, checked incrementally"))?;
        for (key, why) in self.undecided.iter().take(LISTED) {
            let message = format!("{} is undecided: {}", self.name(*key), reason(*why));
            output.text(&paragraph("  ", &message, output.style))?;
            output.object(|| jsonl::line("note", json!({ "file": "-", "said": message })))?;
        }
        self.verdict(decision, output)
    }
}

/// The stream is to be judged as a file with this text.
fn as_file(kept: Kept) -> Result<Followed, Failure> {
    kept.into_text().map(Followed::AsFile).map_err(|error| Failure::unreadable("-".as_ref(), &error))
}

/// The history as far as it was settled: what returned later may still be explained by what was not yet told.
fn keep_known(parsed: &mut Parsed, settled: i64) {
    let is_known = |record: &Record| {
        let is_over = record.end.is_some_and(|end| end.0 < settled);
        record.call.0 < settled && (is_over || !record.operation.is_read())
    };
    parsed.servers.retain(|id| is_known(parsed.history.record(id)));
    parsed.history.records.retain(is_known);
    for record in &mut parsed.history.records {
        let is_over = record.end.is_some_and(|end| end.0 < settled);
        // What a blind operation does is known, whenever it does it.
        if !is_over && record.outcome != Outcome::Ok(Reply::Done) {
            record.outcome = Outcome::Unknown;
            record.end = None;
        }
    }
}

/// True if an element was taken and nothing that is still known put it in. What was put in and taken long ago is not known
/// any more.
fn took_what_is_forgotten(violation: &Violation) -> bool {
    let takes = |operation: &Operation| {
        matches!(operation, Operation::Dequeue | Operation::Pop | Operation::ExtractMin)
    };
    matches!(&violation.window[..], [told] if takes(&told.operation))
}

/// The first lines of a text.
fn first_lines(text: &[u8], lines: u64) -> &[u8] {
    let mut left = lines;
    let end = text.iter().position(|&byte| {
        left -= u64::from(byte == b'\n');
        left == 0
    });
    end.map_or(text, |end| &text[..=end])
}

/// Returns the operations of a violation with their return times and outcomes, starting with the failed ones.
fn operations_of(found: &Certain) -> Vec<(&Told, Option<i64>, Outcome)> {
    let failed = found.failed.iter().map(|failed| (&failed.request, failed.end, Outcome::Failed));
    let others = found.violation.window.iter().map(|told| match &told.answer {
        Some((end, reply)) => (told, Some(*end), Outcome::Ok(reply.clone())),
        None => (told, None, Outcome::Unknown),
    });
    failed.chain(others).collect()
}

/// One operation in one line.
fn shown(told: &Told, end: Option<i64>, outcome: &Outcome) -> String {
    let end = end.map_or("?".to_owned(), |end| end.to_string());
    let reply = match outcome {
        Outcome::Unknown => "unknown outcome".to_owned(),
        Outcome::Failed => "failed".to_owned(),
        Outcome::Ok(Reply::Done) => "done".to_owned(),
        Outcome::Ok(Reply::Value(value)) => value.to_string(),
        Outcome::Ok(Reply::Answer(answer)) => answer.to_string(),
    };
    format!(
        "line {}: {}{} from {} to {end}: {reply}",
        told.mark,
        told.operation.name(),
        told.operation.arguments_shown(Value::to_string),
        told.call
    )
}

fn reason(why: Open) -> String {
    match why {
        Open::Spent(Limit::Stopped) => "the time limit (`--budget`) was reached".to_owned(),
        Open::Spent(Limit::Memory) => "the memory limit (`--memory`) was reached".to_owned(),
        Open::Spent(limit) => format!("{limit} was reached"),
        Open::ToldLate(line) => format!(
            "the timed-out operation in line {} may explain a violation, but the state needed to check that was discarded; check the history as a file",
            thousands(line)
        ),
    }
}
