//! Decides which idle subjects make a result doubtful, and describes each.

use std::fmt;

use anachron_node::IgnoredCommand;
use anachron_trace::Idle;
use anachron_vocabulary::VirtualTime;
use serde::Serialize;

use super::checklist::{Kind, Subject};
use super::{Counts, Coverage};
use crate::judge::Problem;

// The reasons that do not come from the simulator. The names of all reasons are part of the JSON output and of sweep files.
pub(super) const NEVER_CALLED: &str = "never-called";
pub(super) const TIMED_OUT: &str = "timed-out";
pub(super) const NONE_AFTER_FAULT: &str = "none-after-fault";
pub(super) const REJECTED: &str = "rejected";
pub(super) const ABANDONED: &str = "never-released";
pub(super) const SAW_NO_UPDATE: &str = "saw-no-update";
pub(super) const NEVER_SWAPPED: &str = "never-swapped";
pub(super) const UNCONTENDED: &str = "uncontended";
pub(super) const UNREAD: &str = "unread";
pub(super) const UNCHANGED: &str = "same-run-without-it";

/// The number of runs from which it is no accident that something random has never acted.
const SIGNIFICANT_RUNS: u64 = 10;

/// A reason to doubt that some runs have tested what their scenario describes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct CoverageWarning {
    /// The name under which the scenario's `allow_idle` can accept this.
    pub name: String,
    /// The problem.
    pub text: String,
    /// What to do about it.
    pub hint: String,
    /// What was idle, unless the scenario's text alone shows the problem and its remedy.
    #[serde(skip)]
    pub(super) idle: Option<Kind>,
    /// The problem that may change the result. Without one, the result is true, but a part of the scenario has not contributed to it.
    #[serde(skip)]
    pub problem: Option<Problem>,
    /// Whether a fault has changed a wall clock, which the strategy never read.
    #[serde(skip)]
    pub is_immunity: bool,
}

impl CoverageWarning {
    pub(super) fn new(name: &str, text: String, hint: String) -> Self {
        Self { name: name.to_owned(), text, hint, idle: None, problem: None, is_immunity: false }
    }

    /// Returns whether a fault or command had no effect in the run.
    pub fn is_about_idle_fault(&self) -> bool {
        matches!(self.idle, Some(Kind::Fault | Kind::RandomFault | Kind::Command))
    }

    /// Returns whether operations did not succeed, or tested nothing.
    pub fn is_about_operations(&self) -> bool {
        matches!(self.idle, Some(Kind::Operation | Kind::Lock | Kind::FinalReads))
    }
}

impl fmt::Display for CoverageWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.hint.is_empty() { f.write_str(&self.text) } else { write!(f, "{}; {}", self.text, self.hint) }
    }
}

pub(super) fn reason_name(idle: Idle) -> &'static str {
    match idle {
        Idle::NotStarted => "not-started",
        Idle::NotTriggered => "not-triggered",
        Idle::Leaderless => "leaderless",
        Idle::NoLeader => "no-leader",
        Idle::Excluded => "excluded",
        Idle::Zero => "zero",
        Idle::NodeDown => "node-down",
        Idle::NoInput => "no-input",
        Idle::WallClockUnread => "wall-clock-unread",
        Idle::ClocksUnread => "clocks-unread",
        Idle::NoDiskAccess => "no-disk-access",
        Idle::NoRestart => "no-restart",
        Idle::NoMessage => "no-message",
        Idle::NoSuchMessage => "no-such-message",
        Idle::Chance => "chance",
        Idle::Ignored(IgnoredCommand::NotLeader) => "not-leader",
        Idle::Ignored(IgnoredCommand::Because(reason)) => reason,
        Idle::Ignored(_) => "unsupported",
        Idle::StartedLate | Idle::TooLate => "too-late",
    }
}

/// Describes the reason why a subject was idle.
fn explain(reason: &'static str, subject: &Subject) -> &'static str {
    match reason {
        "not-started" if subject.kind == Kind::RandomFault => "the plan generated none",
        "not-started" => "the run ended before its start",
        "not-triggered" => "too few writes were acknowledged to trigger it",
        "leaderless" => "the cluster has no leader",
        "no-leader" => "there was no leader at that time",
        "excluded" => "the leader was not among the nodes that may crash",
        "zero" => "its probability or delay is zero",
        "node-down" => "the node was not running",
        "no-input" => "its target had nothing to process",
        "wall-clock-unread" => {
            "no node read a wall clock that it had changed; `multi-leader-wall-clock` reads one, but timeouts and most leases \
             depend only on the rate of a clock (`--clock-drift`)"
        }
        "clocks-unread" => {
            "its node neither read a clock nor had a timer; `raft-lease`, for example, has both"
        }
        "no-disk-access" => "the node did not use its disk",
        "no-restart" => "the node did not restart, and so never read its disk",
        "no-message" => "no message for a running receiver used its links",
        "no-such-message" => "no message of that type used its links",
        "chance" => "it spared every message",
        "not-leader" => "it did not reach a leader",
        "unsupported" => {
            "the strategy does not support it; `single-leader` and `multi-paxos` support only `promote`, and `raft` supports \
             every command"
        }
        "too-late" => "it did not act before the last operation had ended",
        NEVER_CALLED => "it was never called",
        TIMED_OUT | NONE_AFTER_FAULT => "the calls timed out or failed",
        SAW_NO_UPDATE => "each one used another key, or ended before the first update",
        NEVER_SWAPPED => "the expected value never matched",
        UNCONTENDED => "the other calls timed out",
        UNREAD => "the cluster did not respond after recovery",
        REJECTED => "every call was rejected",
        ABANDONED => "all later acquires failed",
        other => other,
    }
}

/// Returns the defect of a partition that omits some nodes.
pub(super) fn bridge(nodes: &str) -> (String, String) {
    (
        format!("has {nodes} in no group, and such a node reaches every side"),
        "add `rest` to a group, or use `cut` for a partial partition".to_owned(),
    )
}

impl Subject {
    /// Returns a noun phrase such as ``the fault `n1 down` at 250 ms``.
    pub(super) fn title(&self) -> String {
        let noun = match self.kind {
            Kind::Fault => "fault",
            Kind::RandomFault => "random fault",
            Kind::Command => "command",
            Kind::Option => "option",
            Kind::Bug => "injected bug",
            Kind::Operation | Kind::Lock | Kind::FinalReads => "operation",
        };
        let time = self.at_ns.map(|at| format!(" at {}", VirtualTime(at))).unwrap_or_default();
        format!("the {noun} `{}`{time}", self.name)
    }

    pub(super) fn is_fault(&self) -> bool {
        matches!(self.kind, Kind::Fault | Kind::RandomFault)
    }
}

impl Coverage {
    /// Returns the reasons to doubt that the runs have tested their scenario, except those that it allows.
    pub fn warnings(&self) -> Vec<CoverageWarning> {
        let mut warnings = Vec::new();
        for (subject, counts) in self.entries().filter(|(subject, _)| subject.allowed.is_none()) {
            let defects = subject.defect.clone().into_iter().chain(counts.shortfalls.defect());
            for (problem, hint) in defects {
                warnings.push(CoverageWarning::new(
                    &subject.name,
                    format!("{} {problem}", subject.title()),
                    hint,
                ));
            }
            warnings.extend(self.describe_idleness(subject, counts));
        }
        warnings.extend(self.describe_steps());
        warnings.extend(self.program_warnings());
        warnings.extend(self.limitation_warnings());
        warnings.extend(self.describe_notes(true));
        warnings
    }

    /// Returns a warning if a subject was idle too often.
    fn describe_idleness(&self, subject: &Subject, counts: &Counts) -> Option<CoverageWarning> {
        let reason = if self.programs.is_some() && subject.is_random {
            self.doubt_of_random_fault(counts)?
        } else {
            let (&reason, _) = counts.idle.iter().max_by_key(|&(_, runs)| runs)?;
            self.is_doubtful(subject, counts, reason).then_some(reason)?
        };
        let problem = match subject.kind {
            Kind::Operation if reason == NONE_AFTER_FAULT => {
                "no `read` succeeded after a fault or command".to_owned()
            }
            Kind::Operation if reason == SAW_NO_UPDATE => "no `read` could see an update".to_owned(),
            Kind::Operation if reason == NEVER_SWAPPED => "no `cas` changed a value".to_owned(),
            Kind::Operation if reason == UNCONTENDED => "only one client's `acquire` got a result".to_owned(),
            Kind::Operation => format!("no `{}` succeeded", subject.name),
            Kind::FinalReads => "some of the `final_reads` did not succeed".to_owned(),
            Kind::Lock => "a `lock` was never released".to_owned(),
            _ if reason == reason_name(Idle::TooLate) => {
                format!("{} had no effect on the history", subject.title())
            }
            _ => format!("{} had no effect", subject.title()),
        };
        let runs = if self.runs > 1 {
            format!(" in {} of {} runs", counts.idle_runs(), self.runs)
        } else {
            String::new()
        };
        let hint = if self.programs.is_some() {
            "if that is intended, a scenario can accept it in `allow_idle`"
        } else {
            "the text output of `anachron run` may have a remedy; `allow_idle` accepts the warning"
        };
        let (cause, hint) =
            super::programs::explain(reason).unwrap_or_else(|| (explain(reason, subject), hint));
        let mut text = format!("{problem}{runs}: {cause}");
        if reason == reason_name(Idle::NoSuchMessage) && !self.message_types.is_empty() {
            let types: Vec<&str> = self.message_types().collect();
            text = format!("{text}; the nodes sent `{}`", types.join("`, `"));
        }
        let idle = (reason != reason_name(Idle::UNSIMULATED_DISK)).then_some(subject.kind);
        let is_immunity = reason == reason_name(Idle::WallClockUnread);
        Some(CoverageWarning {
            idle,
            is_immunity,
            ..CoverageWarning::new(&subject.name, text, hint.to_owned())
        })
    }

    /// Returns the types of message that nodes sent while a fault was waiting for another type.
    pub fn message_types(&self) -> impl Iterator<Item = &str> {
        self.message_types.iter().map(String::as_str)
    }

    /// Returns whether a subject that was mostly idle for `reason` deserves a warning, and not only a count.
    fn is_doubtful(&self, subject: &Subject, counts: &Counts, reason: &str) -> bool {
        let is_any = |reasons: &[Idle]| reasons.iter().any(|&idle| reason_name(idle) == reason);
        let is_luck = match subject.kind {
            // Most seeds do not expose a given bug.
            Kind::Option | Kind::Bug => return false,
            Kind::FinalReads => return true,
            Kind::Operation => subject.is_random && reason == NEVER_CALLED,
            _ => {
                let defects = [Idle::Zero, Idle::Leaderless, Idle::NoSuchMessage, Idle::UNSIMULATED_DISK];
                is_any(&[Idle::Chance]) || subject.is_random && !is_any(&defects)
            }
        };
        if is_luck {
            let is_fault_free = subject.is_fault()
                && self.entries().all(|(other, counts)| !other.is_fault() || counts.acted == 0);
            return counts.acted == 0 && (counts.idle_runs() >= SIGNIFICANT_RUNS || is_fault_free);
        }
        // Faults are meant to make some operations fail.
        let tolerated_runs =
            if subject.kind == Kind::Operation || subject.is_random { self.runs / 2 } else { self.runs / 10 };
        counts.idle_runs() > tolerated_runs
    }
}
