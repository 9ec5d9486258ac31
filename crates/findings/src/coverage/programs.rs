//! The account of node programs and clusters, whose faults need not come from a scenario.

use std::collections::BTreeMap;

use anachron_sorted::SortedMap;
use anachron_trace::Idle;
use serde::{Deserialize, Serialize};

use super::checklist::{Kind, Subject};
use super::warnings::reason_name;
use super::{Counts, Coverage, CoverageWarning, add_pair, intern};

/// The maximum number of different warnings that are kept of many runs.
const MAX_WARNINGS: usize = 20;

/// The reason why a fault had no effect on programs. A later variant came closer to acting.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Miss {
    /// No seed generated the fault.
    NotGenerated,
    /// The test ended before its start.
    AfterEnd,
    /// The host did not make the system call that the fault waited for.
    NoSuchCall,
    /// The fault targets the leader, which was not known.
    UnknownLeader,
    /// There was no data to damage.
    NoData,
    /// The action's command failed.
    ActionFailed,
    /// A reason that scenarios have too.
    Idle(Idle),
}

/// The name, description and remedy of each reason that only programs have, in the order of [`Miss`].
const REASONS: [(Miss, &str, &str, &str); 6] = [
    (
        Miss::NotGenerated,
        "not-generated",
        "no seed generated it",
        "run more seeds, and check that there are enough nodes for it",
    ),
    (
        Miss::AfterEnd,
        "after-end",
        "the test ended before its start",
        "start it earlier, set `duration` to about the length of the test, or avoid the known failure that ends the run",
    ),
    (
        Miss::NoSuchCall,
        "no-such-call",
        "the host did not make the system call that it waited for",
        "run more seeds or, in a schedule, lower `nth` or remove `on`",
    ),
    (
        Miss::UnknownLeader,
        "unknown-leader",
        "no leader was known at its start",
        "add a `leader` method to the client class, or log `anachron: leader HOST` from the client",
    ),
    (
        Miss::NoData,
        "no-data",
        "the corruption found no data to damage",
        "keep the servers' files in `$DATA` or in a `root`, and check any `file` in the schedule",
    ),
    (
        Miss::ActionFailed,
        "action-failed",
        "the action never succeeded",
        "`--log FILE` shows its output in a single run",
    ),
];

impl Miss {
    fn name(self) -> &'static str {
        match self {
            Self::Idle(idle) => reason_name(idle),
            _ => REASONS.iter().find(|(miss, ..)| *miss == self).expect("the reason is listed").1,
        }
    }
}

/// Returns the description and the remedy of a reason that only programs have.
pub(super) fn explain(reason: &str) -> Option<(&'static str, &'static str)> {
    if reason == reason_name(Idle::UNSIMULATED_DISK) {
        return Some(("it cannot act on the ordinary directory of a program", super::limitations::DISK_HINT));
    }
    REASONS.iter().find(|(_, name, ..)| *name == reason).map(|&(.., cause, hint)| (cause, hint))
}

/// A fault or a type of fault that a test asks for, and its instances in one run. All runs of a test have the same requests.
#[derive(Default)]
pub struct Request {
    /// The name by which the test asks for it.
    pub name: String,
    /// The time for which it is scheduled, or `None` if the seed decides that.
    pub at_ns: Option<u64>,
    /// The test's reason why it may be idle.
    pub allowed: Option<String>,
    /// For each instance, `None` if it acted.
    pub instances: Vec<Option<Miss>>,
}

/// The warnings that single runs have given, by name: the number of runs, and the text and hint of the first.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct RunWarnings(BTreeMap<String, (u64, String, String)>);

impl RunWarnings {
    pub(super) fn merge(&mut self, later: &Self) {
        for (name, (runs, text, hint)) in &later.0 {
            self.0.entry(name.clone()).or_insert_with(|| (0, text.clone(), hint.clone())).0 += runs;
        }
        // Choosing by name makes the result independent of the shards.
        while self.0.len() > MAX_WARNINGS {
            self.0.pop_last();
        }
    }
}

impl Coverage {
    /// Returns the account of one run of programs. `operations` has the name of each operation, and whether it succeeded.
    pub fn of_programs(requests: Vec<Request>, operations: &mut dyn Iterator<Item = (&str, bool)>) -> Self {
        let mut coverage = Self { programs: Some(RunWarnings::default()), ..Self::of_one_run() };
        let mut sums: SortedMap<&str, [u64; 2]> = SortedMap::new();
        for (name, is_success) in operations {
            add_pair(sums.entry(name).or_default(), [1, is_success.into()]);
        }
        for (name, sum) in sums {
            coverage.operations.insert(intern(name.to_owned()), sum);
        }
        let mut subjects = Vec::new();
        for Request { name, at_ns, allowed, instances } in requests {
            let acted = instances.iter().filter(|miss| miss.is_none()).count() as u64;
            let closest = instances.iter().flatten().max().unwrap_or(&Miss::NotGenerated);
            coverage.counts.push(Counts {
                instances: [instances.len() as u64, acted],
                ..Counts::of_run((acted == 0).then(|| closest.name()))
            });
            let is_random = at_ns.is_none();
            let kind = if is_random { Kind::RandomFault } else { Kind::Fault };
            subjects.push(Subject { kind, name, at_ns, is_random, engine: 4, allowed, ..Subject::default() });
        }
        Self { subjects: subjects.into(), ..coverage }
    }

    /// Adds a warning to the account of one run of programs. A sweep shows one warning for each `name`.
    pub fn warn(&mut self, name: &str, text: &str, hint: &str) {
        let RunWarnings(warnings) = self.programs.get_or_insert_default();
        warnings.entry(name.to_owned()).or_insert((1, text.to_owned(), hint.to_owned()));
    }

    /// Returns whether a test of programs lists faults, and none of them has started in any run.
    pub fn has_reached_no_fault(&self) -> bool {
        let unreached = [
            Miss::NotGenerated,
            Miss::AfterEnd,
            Miss::NoSuchCall,
            Miss::UnknownLeader,
            Miss::Idle(Idle::NotStarted),
            Miss::Idle(Idle::NotTriggered),
            Miss::Idle(Idle::Leaderless),
            Miss::Idle(Idle::NoLeader),
        ]
        .map(Miss::name);
        self.programs.is_some()
            && self.subjects.iter().any(|subject| subject.allowed.is_none())
            && self.counts.iter().all(|counts| {
                counts.acted == 0 && counts.idle.iter().all(|(reason, _)| unreached.contains(reason))
            })
    }

    /// Returns the reason to report for a random fault of programs, if it deserves a warning.
    pub(super) fn doubt_of_random_fault(&self, counts: &Counts) -> Option<&'static str> {
        // A partition cannot affect nodes that need no messages, which is no flaw in the test.
        if counts.acted > 0 || counts.idle.get(&reason_name(Idle::NoMessage)).is_some() {
            return None;
        }
        let rank =
            |reason: &&str| REASONS.iter().position(|(_, name, ..)| name == reason).unwrap_or(REASONS.len());
        let reason = counts.idle.iter().map(|(&reason, _)| reason).max_by_key(rank)?;
        // One seed has only a few of the types.
        let is_luck = self.runs == 1
            && ![Miss::UnknownLeader, Miss::NoData, Miss::ActionFailed].map(Miss::name).contains(&reason)
            && self.counts.iter().any(|other| other.acted > 0);
        (!is_luck).then_some(reason)
    }

    /// Returns the warnings of programs that are not about a fault.
    pub(super) fn program_warnings(&self) -> Vec<CoverageWarning> {
        let Some(RunWarnings(of_runs)) = &self.programs else { return Vec::new() };
        let mut warnings = Vec::new();
        for (name, (runs, text, hint)) in of_runs {
            let scope =
                if self.runs > 1 { format!(" (in {runs} of {} runs)", self.runs) } else { String::new() };
            warnings.push(CoverageWarning::new(name, format!("{text}{scope}"), hint.clone()));
        }
        for (name, ..) in self.operations().filter(|&(.., succeeded)| succeeded == 0) {
            let hint = "run the test for longer, and see its results with `--history FILE`".to_owned();
            warnings.push(CoverageWarning::new(name, format!("no `{name}` succeeded"), hint));
        }
        warnings
    }
}
