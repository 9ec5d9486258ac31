//! Shows the request behind a liveness failure, and what the cluster did while the client waited.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use anachron_history_check::check::Limits;
use anachron_report::number::count;
use anachron_report::text::truncate;
use anachron_report::{Style, TimelineInput, Window, timeline};
use anachron_vocabulary::{OperationId, Outcome, VirtualTime};

use super::availability::virtual_time;
use super::invariants::summarize_state;
use super::report::indented;
use super::{Error, TestRun, Workload};
use crate::runtime::{JournalEntry, operation_stats, summarize_message};

/// The maximum numbers of lines for messages, for log lines and for the nodes' states.
const MAX_MESSAGES: usize = 12;
const MAX_LOG_LINES: usize = 5;
const MAX_STATES: usize = 7;
/// The maximum width of a log line.
const MAX_LINE_WIDTH: usize = 100;

impl TestRun<'_> {
    /// Renders the evidence for a liveness failure or low availability, after a blank line.
    pub(super) fn render_failed_request(&self, style: Style) -> Result<String, Error> {
        // A node that has exited or broken the protocol explains the failure better.
        let Some(id) = self.failed_request().filter(|_| self.protocol_errors().next().is_none()) else {
            return Ok(String::new());
        };
        let record = self.history().record(id);
        let call = virtual_time(record.call);
        let end = record.end.map_or(VirtualTime::ZERO + self.environment.duration, virtual_time).max(call);
        let margin = (end.0 - call.0).max(100_000_000) / 2;
        let [from, to] = [call.0.saturating_sub(margin), end.0.saturating_add(margin)]
            .map(|time| i64::try_from(time).unwrap_or(i64::MAX));
        // The timeline needs no verdict.
        let limits = Limits { time: Some(Duration::ZERO), ..self.test.limits };
        let timeline = self.with_report(limits, |report| {
            self.draw(&report.report_input().timeline_input(Window::Between(from, to), style))
        })?;
        let section = |title: &str, lines: Vec<String>| {
            let lines: String = lines.iter().map(|line| indented(line, style)).collect();
            if lines.is_empty() { lines } else { format!("  {title}:\n{lines}") }
        };
        Ok(format!(
            "\n{timeline}\n{}{}{}{}",
            section("The request and what followed it", self.following_messages(id, end)),
            section("Log lines while the client waited", self.log_lines(call..=end, style)),
            section("Last reported states", self.last_states(end)),
            self.render_faults(call..=end, style)
        ))
    }

    fn draw(&self, input: &TimelineInput<'_>) -> String {
        if self.test.workload != Workload::UniqueIds {
            return timeline(input);
        }

        // The history records each `generate` as a dequeue.
        let mut history = input.history.clone();
        for record in &mut history.records {
            record.operation =
                anachron_vocabulary::Operation::Custom { label: "generate".into(), is_read: false };
        }
        timeline(&TimelineInput { history: &history, ..*input })
    }

    /// Suggests leaving out the kinds of operation that never succeeded, if the rest still make a test.
    pub(super) fn operations_hint(&self) -> Option<String> {
        // A suite, which does not check reported states, prescribes its operations.
        if self.test.scenario.is_some() || !self.test.checks_reported_state || !self.assessment.has_failed() {
            return None;
        }
        let kinds = operation_stats(self.test.workload, self.history());
        let names = |is_valid| {
            kinds.iter().filter(|kind| kind.is_valid == is_valid).map(|kind| kind.name).collect::<Vec<_>>()
        };
        (names(true).len() > 1 && !names(false).is_empty() && !self.liveness_failures.is_empty()).then(|| {
            format!(
                "If the program does not implement `{}`, pass `--operations {}`.",
                names(false).join("` or `"),
                names(true).join(",")
            )
        })
    }

    fn failed_request(&self) -> Option<OperationId> {
        let witness = self.liveness_failures.iter().find_map(|failure| failure.operations.first().copied());
        witness.or_else(|| {
            self.low_availability()?;
            Some(self.history().iter().find(|(_, record)| !matches!(record.outcome, Outcome::Ok(_)))?.0)
        })
    }

    /// Describes the request, and the messages until `end` from and to the nodes that it reached. Messages with the same
    /// sender, receiver, type and fate share a line.
    fn following_messages(&self, id: OperationId, end: VirtualTime) -> Vec<String> {
        let journal = &self.recording().journal;
        let Some(start) = journal.iter().position(|message| message.operation == Some(id)) else {
            return Vec::new();
        };
        let (mut effects, mut nodes) = (BTreeSet::from([start]), BTreeSet::from([&journal[start].dest]));
        // Each group has its first message, its size, and whether the request caused it.
        let mut groups: Vec<(&JournalEntry, u64, bool)> = vec![(&journal[start], 1, true)];
        let later = journal.iter().enumerate().skip(start + 1).take_while(|(_, message)| message.sent <= end);
        for (index, message) in later.filter(|(_, message)| message.operation.is_none_or(|other| other == id))
        {
            let is_effect =
                message.operation.is_some() || message.causes.iter().any(|cause| effects.contains(cause));
            if is_effect {
                effects.insert(index);
                nodes.extend(message.received.map(|_| &message.dest));
            } else if !nodes.contains(&message.sender) && !nodes.contains(&message.dest) {
                continue;
            }
            let is_alike = |other: &JournalEntry| {
                (&other.sender, &other.dest, &other.kind, other.loss)
                    == (&message.sender, &message.dest, &message.kind, message.loss)
            };
            match groups.iter_mut().find(|(first, ..)| is_alike(first)) {
                Some((_, size, _)) => *size += 1,
                None => groups.push((message, 1, is_effect)),
            }
        }
        anachron_sorted::by_key(&mut groups, |(_, _, is_effect)| !is_effect);
        let omitted: u64 = groups.drain(groups.len().min(MAX_MESSAGES)..).map(|(_, size, _)| size).sum();
        anachron_sorted::by_key(&mut groups, |(first, ..)| first.sent);
        let mut lines: Vec<String> = groups
            .iter()
            .map(|&(first, size, _)| match size {
                1 => summarize_message(first),
                _ => format!("{}  (and {} more)", summarize_message(first), size - 1),
            })
            .collect();
        if omitted > 0 {
            lines.push(format!("({}; see the HTML report)", count(omitted, "more message")));
        } else if effects.len() == 1 {
            lines.push(format!("({} sent nothing in reaction to the request)", journal[start].dest));
        }
        lines
    }

    fn log_lines(&self, period: RangeInclusive<VirtualTime>, style: Style) -> Vec<String> {
        self.shared_state.with_log(|log| {
            let lines = log.iter().filter(|line| period.contains(&line.time) && line.state().is_none());
            let describe = |line: &crate::runtime::LogLine| {
                let text = truncate(&line.text, MAX_LINE_WIDTH, style);
                format!("{}  {}  {text}", line.time, self.config.nodes[line.node.index()])
            };
            lines.take(MAX_LOG_LINES).map(describe).collect()
        })
    }

    fn last_states(&self, end: VirtualTime) -> Vec<String> {
        self.shared_state.with_log(|log| {
            let describe = |(index, name): (usize, &String)| {
                let mut lines =
                    log.iter().rev().filter(|line| line.node.index() == index && line.time <= end);
                lines.find_map(|line| {
                    Some(format!("{}  {name}  {}", line.time, summarize_state(line.state()?)?))
                })
            };
            self.config.nodes.iter().enumerate().filter_map(describe).take(MAX_STATES).collect()
        })
    }
}
