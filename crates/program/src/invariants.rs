//! Passes the states that nodes report in `@state` lines to the invariant monitor, and explains the first violation.
//!
//! A node may report rarely, so its last report may be out of date. Only invariants that hold between any two moments
//! of a run are checked: Election Safety, Log Matching, Leader Completeness and State Machine Safety. The monitor is
//! given no voters and no match indices, which disables the invariants that need the current state of every node.
//!
//! [`abd`] and [`primary_backup`] check the nodes that declare those protocols, and that report after every change.

mod abd;
mod primary_backup;
mod replicas;
mod reports;

use anachron_experiment::watch::{INVARIANTS, InvariantMonitor, InvariantViolation};
use anachron_history::History;
use anachron_monitor::invariant_title;
use anachron_node::{AuditedLog, Voters};
use anachron_report::Style;
use anachron_report::text::truncate;
use anachron_sim::{Environment, Run};
use anachron_sorted::SortedMap;
use anachron_trace::{Audit, Event, EventKind};
use anachron_vocabulary::{NodeId, VirtualTime};
use replicas::{Breach, Observations};
use reports::{Entry, Log, Report};
use serde_json::Value as Json;

use super::{TestRun, Workload};
use crate::runtime::{JournalEntry, LogLine, ProgramConfig, SharedState};

const STATE_MACHINE_SAFETY: &str = "State Machine Safety";
const LEADER_COMPLETENESS: &str = "Leader Completeness";

/// The fields that a summary of a state starts with.
const MAIN_FIELDS: [&str; 5] = ["role", "term", "commit", "first_index", "log"];
/// The maximum numbers of fields, of runs of equal terms, and of messages in an explanation.
const MAX_FIELDS: usize = 8;
const MAX_RUNS: usize = 8;
const MAX_INPUTS: usize = 4;
/// The maximum widths of a field's value and of a message.
const MAX_VALUE_WIDTH: usize = 40;
const MAX_MESSAGE_WIDTH: usize = 200;

/// A run, and what its nodes have logged.
pub(super) struct Evidence<'a> {
    pub(super) config: &'a ProgramConfig,
    pub(super) environment: &'a Environment,
    pub(super) run: &'a Run,
    pub(super) shared_state: &'a SharedState,
    /// The recorded messages, which only add detail to an explanation.
    pub(super) journal: &'a [JournalEntry],
}

/// The result of checking the reported states.
#[derive(Default)]
pub(super) struct States {
    /// The first state that breaks an invariant.
    pub(super) violation: Option<InvariantViolation>,
    /// The reason why the states were not checked.
    pub(super) unchecked: Option<String>,
}

impl Evidence<'_> {
    /// Adds the violations that the logs show to those of the simulation. A protocol's invariants count only with `checks_protocol`.
    pub(super) fn check(&self, violations: &mut Vec<InvariantViolation>, checks_protocol: bool) -> States {
        let states = self.check_states(violations, checks_protocol);
        violations.extend(self.sanitizer_violations());
        anachron_sorted::by_key(violations, |violation| violation.at);
        states
    }

    fn history(&self) -> &History {
        &self.run.history
    }

    fn check_states(&self, violations: &mut Vec<InvariantViolation>, checks_protocol: bool) -> States {
        let (names, message_types) = (&self.config.nodes, self.shared_state.message_types());
        let (violation, has_logs, unchecked) = self.shared_state.with_log(|lines| {
            let (reports, unchecked) = reports::read(lines, &message_types);
            (first_violation(&reports, names), reports.iter().any(|report| report.log.is_some()), unchecked)
        });
        let unchecked = unchecked.map(|reason| {
            format!(
                "The logs in the nodes' `@state` lines were not checked against Raft's invariants: {reason}. The field \
                 `protocol` can state whether the nodes run \"raft\" or another protocol."
            )
        });
        let Some(violation) = violation else {
            let replicas = self.check_replicas(violations);
            if checks_protocol {
                violations.extend(replicas.violation.clone());
            }
            return States { unchecked: replicas.unchecked.or(unchecked), ..replicas };
        };
        // The simulation checks Election Safety itself, but cannot explain a violation.
        let count = violations.len();
        violations.retain(|other| other.invariant != violation.invariant);
        if violations.len() < count || has_logs && checks_protocol {
            violations.push(violation.clone());
        }
        States { violation: Some(violation), unchecked }
    }

    /// Checks the invariants of ABD or of primary-backup replication, if the nodes declare one of those protocols.
    fn check_replicas(&self, errors: &[InvariantViolation]) -> States {
        let mut states = States::default();
        if self.config.workload != Workload::LinKv {
            return states;
        }
        let substitutes = self.shared_state.substitutes();
        let check = |log: &[LogLine]| {
            let abd = Observations::new(self, errors, log, &substitutes, "abd")
                .map(|observations| abd::check(&observations));
            abd.or_else(|| {
                Some(primary_backup::check(&Observations::new(
                    self,
                    errors,
                    log,
                    &substitutes,
                    "primary-backup",
                )?))
            })
        };
        match self.shared_state.with_log(check) {
            Some(Ok(Some(Breach { rule: (invariant, _), at, node, summary, details }))) => {
                let text = format!("{summary}, which violates {invariant}.\n{}", details.join("\n"));
                let violation = InvariantViolation {
                    invariant,
                    at,
                    node,
                    text: text.trim_end().to_owned(),
                    location: None,
                    times: 1,
                };
                states.violation = Some(violation);
            }
            Some(Err(reason)) => {
                states.unchecked = Some(format!(
                    "The nodes' `@state` lines were not checked against their protocol's invariants: {reason}."
                ));
            }
            Some(Ok(None)) | None => {}
        }
        states
    }
}

impl TestRun<'_> {
    /// States the invariant that a reported state breaks.
    pub(super) fn invariant_hint(&self) -> Option<String> {
        let name = self.state_violation.as_ref()?.invariant;
        if let Some((_, rule)) = abd::RULES.iter().chain(&primary_backup::RULES).find(|rule| rule.0 == name) {
            return Some(format!(
                "{name}: {rule} The step above is the first to break this rule, so the mistake is in that step or an earlier \
                 one. If your design does not need this rule, remove `protocol` from the reported state."
            ));
        }
        let invariant = INVARIANTS.iter().copied().flatten().find(|invariant| invariant.name == name)?;
        Some(format!(
            "{}: {} The state above is the first to break this rule, so the mistake is in that step or an earlier one.",
            invariant_title(name),
            invariant.says
        ))
    }
}

/// A reported log, as the monitor reads it.
struct Audited<'a> {
    log: &'a Log,
    /// The index and term of the last entry that the node has compacted.
    base: (u64, u64),
}

impl AuditedLog for Audited<'_> {
    fn base(&self) -> u64 {
        self.base.0
    }

    fn last(&self) -> u64 {
        self.log.last()
    }

    fn term(&self, index: u64) -> u64 {
        self.log.get(index).map_or(self.base.1, |entry| entry.term)
    }

    fn digest(&self, index: u64) -> u64 {
        self.log.get(index).map_or(0, |entry| entry.command)
    }

    fn durable(&self) -> u64 {
        self.last()
    }

    fn committed(&self) -> u64 {
        self.log.commit.max(self.base())
    }

    fn voters(&self, index: u64) -> Option<Voters> {
        (index == self.base()).then(Voters::new)
    }

    fn voters_in_force(&self) -> Voters {
        Voters::new()
    }

    fn matched(&self, _: NodeId) -> Option<u64> {
        None
    }
}

/// The monitor, and the earlier reports that an explanation refers to.
struct Checker<'a> {
    monitor: InvariantMonitor,
    names: &'a [String],
    /// Each node's last report that had a log.
    previous: SortedMap<NodeId, &'a Report<'a>>,
    /// Each committed entry, with the first report of its commit.
    committed: SortedMap<u64, (Entry, &'a Report<'a>)>,
    /// The first report of a node that restarted without an entry that it had committed, and the entry's index.
    /// That is legal if a majority has stored the entry, so it only explains a later violation.
    forgotten: Option<(&'a Report<'a>, u64)>,
}

fn first_violation(reports: &[Report<'_>], names: &[String]) -> Option<InvariantViolation> {
    let mut checker = Checker {
        monitor: InvariantMonitor::with_names(names.to_vec()),
        names,
        previous: SortedMap::new(),
        committed: SortedMap::new(),
        forgotten: None,
    };
    let has_logs = reports.iter().any(|report| report.log.is_some());
    let position = reports.iter().position(|report| {
        // Without its log, a leader would be checked against the log of an earlier report.
        if has_logs && !checker.observe_log(report) {
            return false;
        }
        if checker.monitor.broken.is_empty() {
            let (node, term, leads) = (report.line.node, report.term, report.leader_role.is_some());
            let role = report.leader_role.unwrap_or("follower");
            checker.observe(report, EventKind::Role { node, role, term, commit: 0, leads });
        }
        !checker.monitor.broken.is_empty()
    })?;
    let violation = std::mem::take(&mut checker.monitor).into_violations(false).swap_remove(0);
    let text = checker.explain(&violation, &reports[..position], &reports[position]);
    Some(InvariantViolation { text, times: 1, ..violation })
}

impl<'a> Checker<'a> {
    fn observe(&mut self, report: &Report<'_>, what: EventKind) {
        self.monitor.on_event(&Event { time: report.line.time, step: report.line.step, what });
    }

    /// Passes a report's log to the monitor. Returns `false` if it has none, or if its start cannot be related to
    /// the other logs.
    fn observe_log(&mut self, report: &'a Report<'a>) -> bool {
        let Some(log) = &report.log else { return false };
        let Some(base) = self.base(log) else { return false };
        let (node, time, term) = (report.line.node, report.line.time, report.term);
        let mut applied = base.0;
        if let Some(previous) = self.previous.insert(node, report)
            && let Some(before) = &previous.log
        {
            let lost = (before.first.max(base.0) + u64::from(before.first > 1 || base.0 > 0)..=before.commit)
                .find(|&index| log.get(index) != before.get(index));
            if previous.line.incarnation != report.line.incarnation {
                self.forgotten = self.forgotten.or(lost.map(|index| (report, index)));
            } else if let Some(index) = lost {
                let verb = if index > log.last() { "deletes" } else { "replaces" };
                let text = format!("{verb} its committed entry at index {index}");
                self.observe(
                    report,
                    EventKind::Broken { node, invariant: STATE_MACHINE_SAFETY, text, location: None },
                );
            } else {
                applied = applied.max(before.commit);
            }
        }
        // The node may have stepped down since its last report.
        self.observe(report, EventKind::Role { node, role: "follower", term, commit: 0, leads: false });
        for index in applied + 1..=log.commit {
            let Some(entry) = log.get(index) else { continue };
            self.committed.entry(index).or_insert((entry, report));
            let digest = entry.term ^ entry.command;
            self.observe(report, EventKind::Applied { node, changes: index, digest });
        }
        let audited = Audited { log, base };
        self.monitor.audit_entire_log(&Audit {
            time,
            node,
            clock: VirtualTime::ZERO,
            wall_clock: 0,
            term,
            is_durable: true,
            outline: audited.outline(),
            log: &audited,
        });
        true
    }

    /// Returns the index and term of the entry before those to compare. A compacted log may start with a placeholder
    /// that has no command, so its first entry is used if it is committed.
    fn base(&self, log: &Log) -> Option<(u64, u64)> {
        if log.first == 1 {
            return Some((0, 0));
        }
        let committed_term = |index| Some(self.committed.get(&index)?.0.term);
        match log.get(log.first) {
            Some(first) if log.commit >= log.first || committed_term(log.first) == Some(first.term) => {
                Some((log.first, first.term))
            }
            _ => Some((log.first - 1, committed_term(log.first - 1)?)),
        }
    }

    /// Describes a violation on one line, and then the step that caused it.
    fn explain(&self, violation: &InvariantViolation, earlier: &[Report<'_>], report: &Report<'_>) -> String {
        let line = report.line;
        let name = |report: &Report<'_>| &self.names[report.line.node.index()];
        let title = invariant_title(violation.invariant);
        let mut lines = vec![format!("{}, which violates {title}.", violation.text)];
        let before = earlier.iter().rfind(|before| before.line.node == line.node);
        lines.extend(describe_inputs(
            name(report),
            line.inputs.iter().map(|(sender, body)| (&**sender, &**body)),
        ));
        let state = |report: &Report<'_>| report.line.state().and_then(summarize_state).unwrap_or_default();
        lines.extend(before.map(|before| {
            // The change may have happened in any step since the last report.
            let gap = match line.step.saturating_sub(before.line.step) {
                _ if before.line.incarnation != line.incarnation => ", before a restart".to_owned(),
                0 | 1 => String::new(),
                steps => format!(", {steps} steps earlier"),
            };
            format!("Before:   {} (reported at {}{gap})", state(before), before.line.time)
        }));
        lines.push(format!("After:    {}", state(report)));
        if let Some(log) = &report.log {
            let last = if violation.invariant == LEADER_COMPLETENESS { u64::MAX } else { log.commit };
            let differs = |(index, (entry, _)): &(&u64, &(Entry, _))| {
                (log.first..=last).contains(index) && log.get(**index) != Some(*entry)
            };
            lines.extend(self.committed.iter().find(differs).map(|(index, (entry, first))| {
                let (node, time, term) = (name(first), first.line.time, entry.term);
                format!("Earlier:  at {time}, {node} committed an entry of term {term} at index {index}")
            }));
        }
        lines.extend(self.forgotten.map(|(report, index)| {
            let (node, time) = (name(report), report.line.time);
            format!("Earlier:  at {time}, {node} had restarted without its committed entry at index {index}")
        }));
        lines.join("\n")
    }
}

/// Describes the step in which `node` handles `inputs`, each of which is a sender and a body.
fn describe_inputs<'a>(node: &str, inputs: impl ExactSizeIterator<Item = (&'a str, &'a str)>) -> Vec<String> {
    let (step, total) = (format!("Step:     {node} handles"), inputs.len());
    let describe = |(sender, body)| {
        format!("{step} a message from {sender}: {}", truncate(body, MAX_MESSAGE_WIDTH, Style::default()))
    };
    let mut lines: Vec<String> = inputs.take(MAX_INPUTS).map(describe).collect();
    match total {
        0 => lines.push(format!("{step} a timer")),
        1..=MAX_INPUTS => {}
        _ => lines.push(format!("{step} {} more", total - MAX_INPUTS)),
    }
    lines
}

/// Summarizes the JSON of an `@state` line, as in `role=leader term=3 commit=2 log=[1 3×4]`.
pub(super) fn summarize_state(text: &str) -> Option<String> {
    let Json::Object(state) = serde_json::from_str(text).ok()? else { return None };
    let mut fields: Vec<(&String, &Json)> = state.iter().filter(|(name, _)| *name != "protocol").collect();
    anachron_sorted::by_key(&mut fields, |(name, _)| {
        MAIN_FIELDS.iter().position(|main| main == name).unwrap_or(usize::MAX)
    });
    let describe = |(name, value): &(&String, &Json)| {
        let terms = value.as_array().filter(|_| *name == "log").and_then(|entries| summarize_terms(entries));
        let text = || value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        format!("{name}={}", terms.unwrap_or_else(|| truncate(&text(), MAX_VALUE_WIDTH, Style::default())))
    };
    Some(fields.iter().take(MAX_FIELDS).map(describe).collect::<Vec<_>>().join(" "))
}

/// Lists the terms of a log's last entries. `3×4` stands for four entries of term 3.
fn summarize_terms(entries: &[Json]) -> Option<String> {
    let term = |entry: &Json| entry.get("term").or_else(|| entry.get("Term")).unwrap_or(entry).as_i64();
    let terms: Vec<i64> = entries.iter().map(term).collect::<Option<_>>()?;
    let runs: Vec<&[i64]> = terms.chunk_by(i64::eq).collect();
    let (omitted, shown) = runs.split_at(runs.len().saturating_sub(MAX_RUNS));
    let omitted = Some(omitted.iter().map(|run| run.len()).sum::<usize>()).filter(|count| *count > 0);
    let describe = |run: &&[i64]| match run {
        [term] => term.to_string(),
        _ => format!("{}×{}", run[0], run.len()),
    };
    let parts = omitted.map(|count| format!("({count} more)")).into_iter().chain(shown.iter().map(describe));
    Some(format!("[{}]", parts.collect::<Vec<_>>().join(" ")))
}
