//! Decides which idle subjects make a result doubtful, and says what to do about each.

use std::fmt;

use anachron_node::IgnoredCommand;
use anachron_trace::Idle;
use anachron_vocabulary::VirtualTime;
use serde::Serialize;

use super::checklist::{Kind, Subject};
use super::{Counts, Coverage};

// The reasons that do not come from the simulator. The names of all reasons are part of the JSON output and of sweep files.
pub(super) const NEVER_CALLED: &str = "never-called";
pub(super) const TIMED_OUT: &str = "timed-out";
pub(super) const NONE_AFTER_FAULT: &str = "none-after-fault";
pub(super) const REJECTED: &str = "rejected";
pub(super) const ABANDONED: &str = "never-released";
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
}

impl fmt::Display for CoverageWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.text, self.hint)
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

/// Returns the description and the remedy for the reason why a subject was idle.
fn explain(reason: &'static str, subject: &Subject) -> (&'static str, &'static str) {
    let has_old_engine = subject.engine < 4;
    match reason {
        "not-started" if subject.kind == Kind::RandomFault => (
            "the plan generated none",
            "shorten its `every` or `uptime`, or raise `max_down` and `max_crashed` if it stops nodes",
        ),
        "not-started" => ("the run ended before its start", "start it earlier, or increase `duration`"),
        "not-triggered" => {
            ("too few writes were acknowledged to trigger it", "lower `acknowledged`, or add writes")
        }
        "leaderless" if subject.kind == Kind::RandomFault => (
            "the cluster has no leader",
            "let it target any node: move it to `kinds`, or omit `leader-` in `--faults`",
        ),
        "leaderless" => ("the cluster has no leader", "name nodes instead of `leader` or `followers`"),
        "no-leader" if has_old_engine => (
            "there was no leader at that time",
            "set `\"engine\": 4` in the file or pass `--set engine=4`, in which it waits for a leader",
        ),
        "no-leader" => {
            ("there was no leader at that time", "move it to a time with a leader, or name a node")
        }
        "excluded" => ("the leader was not among the nodes that may crash", "raise `fault_plan.max_crashed`"),
        "zero" => ("its probability or delay is zero", "raise it"),
        "node-down" => ("the node was not running", "choose another node or time"),
        "no-input" => ("its target had nothing to process", "make it last longer, or choose another target"),
        "wall-clock-unread" => (
            "no node read a wall clock that it had changed",
            "use a strategy that does, such as `multi-leader-wall-clock`; timeouts and most leases depend only on the rate of a clock, \
             which `--clock-drift` changes",
        ),
        "clocks-unread" => (
            "its node neither read a clock nor had a timer",
            "use a strategy that depends on time, such as `raft-lease`",
        ),
        "no-disk-access" => {
            ("the node did not use its disk", "make it overlap a write that the node stores on disk")
        }
        "no-restart" => (
            "the node did not restart, and so never read its disk",
            "crash and restart the node during the fault",
        ),
        "no-message" => {
            ("no message for a running receiver used its links", "make it last longer, or choose other links")
        }
        "no-such-message" => ("no message of that type used its links", "check the type and the links"),
        "chance" => ("it spared every message", "raise its probability, or make it last longer"),
        "not-leader" => {
            ("it did not reach a leader", "send it at a time with a leader, and without `send_to`")
        }
        "unsupported" => (
            "the strategy does not support it",
            "`single-leader` and `multi-paxos` support only `promote`, and `raft` supports every command",
        ),
        "too-late" if has_old_engine && subject.can_read_keys => (
            "it first acted after the last operation had ended",
            "start it earlier, or set `\"engine\": 4` in the file or pass `--set engine=4`, which reads every key after recovery",
        ),
        "too-late" => (
            "it first acted after the last operation had ended",
            "start it earlier, or add operations after it",
        ),
        NEVER_CALLED => ("it was never called", "increase `duration`, or keep its client running"),
        TIMED_OUT | NONE_AFTER_FAULT if has_old_engine && subject.name == "read" => (
            "the calls timed out or failed",
            "set `\"engine\": 4` in the file or pass `--set engine=4`, which retries reads and reads every key after recovery, or set the client's \
             `retry.after_timeout` to `same-request`; a retry reaches another node only if the client's `node` is not fixed",
        ),
        TIMED_OUT | NONE_AFTER_FAULT => (
            "the calls timed out or failed",
            "raise the client's `timeout`, or let it try other nodes, with `node` set to `leader` and \
             `retry.after_timeout` to `same-request`",
        ),
        UNREAD => (
            "the cluster did not respond after recovery",
            "raise `recovery.settle`, or the strategy's timeouts if the network is slow",
        ),
        REJECTED => (
            "every call was rejected",
            "if it needs a leader, call it after the election, from a client whose `node` is `leader`",
        ),
        ABANDONED if has_old_engine => (
            "all later acquires failed",
            "set `\"engine\": 4` in the file or pass `--set engine=4`, in which generated clients repeat a release that has timed out",
        ),
        ABANDONED => {
            ("all later acquires failed", "release it, or use a strategy with leases, such as `lease-lock`")
        }
        other => super::programs::explain(other).unwrap_or((other, "choose another node or time")),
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
            let defect = subject
                .defect
                .clone()
                .into_iter()
                .chain(counts.shortfalls.defect())
                .map(|(problem, hint)| (format!("{} {problem}", subject.title()), hint));
            let problems = defect.chain(self.describe_idleness(subject, counts));
            warnings.extend(problems.map(|(text, hint)| CoverageWarning {
                name: subject.name.clone(),
                text,
                hint,
            }));
        }
        warnings.extend(self.program_warnings());
        warnings
    }

    /// Returns the problem and its remedy, if a subject was idle too often.
    fn describe_idleness(&self, subject: &Subject, counts: &Counts) -> Option<(String, String)> {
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
            Kind::Operation => format!("no `{}` succeeded", subject.name),
            Kind::FinalReads => "some of the `final_reads` did not succeed".to_owned(),
            Kind::Lock => "a lock was never released".to_owned(),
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
        let (cause, hint) = explain(reason, subject);
        let mut hint = hint.to_owned();
        if reason == reason_name(Idle::NoSuchMessage) && !self.message_types.is_empty() {
            let types: Vec<&str> = self.message_types.iter().map(String::as_str).collect();
            hint = format!("{hint}; the nodes sent `{}`", types.join("`, `"));
        }
        Some((format!("{problem}{runs}: {cause}"), hint))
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
                is_any(&[Idle::Chance])
                    || subject.is_random && !is_any(&[Idle::Zero, Idle::Leaderless, Idle::NoSuchMessage])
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
