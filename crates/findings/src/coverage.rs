//! The account of what one run or many have exercised, which is what gives a pass its meaning.
//!
//! ```text
//! scenario ─▶ Checklist ─┐
//!                        ├▶ Coverage of a run ─ merge ─▶ Coverage of a sweep ─▶ summary, warnings, JSON
//! simulator ─▶ Activity ─┘
//! ```
//!
//! All counts are sums, so the account does not depend on how the runs were split into threads or shards.

mod agenda;
mod checklist;
mod faults;
mod limitations;
mod named;
mod notes;
mod programs;
mod report;
mod shortfall;
mod steps;
mod vacuity;
mod warnings;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

pub use agenda::{Agenda, AgendaStatus};
use anachron_history::History;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Operation, Outcome};
use checklist::Subject;
pub use checklist::{Checklist, RunFacts, StrategyFacts};
pub use faults::FaultClasses;
pub use named::NamedSubjects;
pub use notes::CUT_SHORT;
pub use notes::{OPTION_EFFECTS, SearchNote};
pub use programs::{Miss, Request};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
pub use warnings::CoverageWarning;

/// What some runs have exercised: their operations, and either the faults, commands and options of their scenario or the states
/// that a campaign looks for.
///
/// A state is omitted if it does not apply to the strategy. For example, a strategy that never compacts its log cannot install
/// a snapshot.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Coverage {
    runs: u64,
    #[serde(default, skip_serializing_if = "SortedMap::is_empty")]
    #[serde(serialize_with = "write_map", deserialize_with = "read_map")]
    states: SortedMap<&'static str, u64>,
    /// The numbers of calls and of successes, by operation name.
    #[serde(serialize_with = "write_map", deserialize_with = "read_map")]
    operations: SortedMap<&'static str, [u64; 2]>,
    #[serde(default, skip_serializing_if = "is_zero")]
    max_keys: usize,
    subjects: Arc<[Subject]>,
    /// One entry per subject.
    counts: Vec<Counts>,
    /// The number of faults that only the final reads could notice.
    late_faults: u64,
    /// The number of messages that links have dropped at random, which needs no fault.
    #[serde(default, skip_serializing_if = "is_zero")]
    dropped_messages: u64,
    /// The types of message that nodes sent while a fault was waiting for another type.
    message_types: BTreeSet<String>,
    /// Present if the runs are those of node programs or a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    programs: Option<programs::RunWarnings>,
    /// The names of what node programs could not be subjected to in some run.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    limitations: BTreeSet<String>,
    /// The notes of a chaos search, sorted by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    notes: Vec<SearchNote>,
    #[serde(default, skip_serializing_if = "steps::StepCoverage::has_no_warnings")]
    steps: steps::StepCoverage,
    /// The methods of `Replica` that gave their safety checks nothing to look at in any run. Absent if those checks never ran.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle_hooks: Option<Vec<String>>,
    /// The situations and checks of a search, if its strategy is described.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    agenda: Option<Agenda>,
    /// The faults of the scenarios that a search has drawn. Absent if some run has not recorded them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault_classes: Option<FaultClasses>,
    /// Whether the nodes of some run have not reported their final values.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_convergence_unknown: bool,
    /// Advice on getting a node promoted. It is present if some run has lost a leader that only an operator can replace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover_hint: Option<String>,
}

/// How often a [`Subject`] has acted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
struct Counts {
    /// The number of runs in which it acted.
    acted: u64,
    /// The number of runs in which it was idle, by reason. A run that has not examined it is in neither count.
    #[serde(serialize_with = "write_map", deserialize_with = "read_map")]
    idle: SortedMap<&'static str, u64>,
    /// For a fault, the numbers of instances that were scheduled and that acted. A fault plan has many in a run.
    instances: [u64; 2],
    #[serde(default, skip_serializing_if = "shortfall::Shortfalls::is_empty")]
    shortfalls: shortfall::Shortfalls,
}

impl Counts {
    fn idle_runs(&self) -> u64 {
        self.idle.values().sum()
    }
}

impl Coverage {
    /// Returns the total number of runs.
    pub fn runs(&self) -> u64 {
        self.runs
    }

    /// Returns the name of each state and the number of runs that reached it, sorted by name.
    pub fn states(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.states.iter().map(|(&name, &runs)| (name, runs))
    }

    /// Returns the states that no run reached.
    pub fn unreached(&self) -> impl Iterator<Item = &'static str> {
        self.states().filter(|&(_, runs)| runs == 0).map(|(name, _)| name)
    }

    /// Returns the name of each operation that clients called, with its numbers of calls and of successes.
    pub fn operations(&self) -> impl Iterator<Item = (&'static str, u64, u64)> {
        self.operations.iter().map(|(&name, &[called, succeeded])| (name, called, succeeded))
    }

    /// Returns the largest number of keys that one run of a campaign accessed.
    pub fn max_keys(&self) -> usize {
        self.max_keys
    }

    /// Adds the counts of other runs of the same variant or campaign.
    pub fn merge(&mut self, other: &Self) {
        self.fault_classes = match (self.runs, other.runs) {
            (0, _) => other.fault_classes,
            (_, 0) => self.fault_classes,
            _ => self.fault_classes.zip(other.fault_classes).map(|(own, other)| own.union(other)),
        };
        self.runs += other.runs;
        self.late_faults += other.late_faults;
        self.dropped_messages += other.dropped_messages;
        self.max_keys = self.max_keys.max(other.max_keys);
        for (&name, &counts) in &other.operations {
            add_pair(self.operations.entry(name).or_default(), counts);
        }
        for (name, runs) in other.states() {
            *self.states.entry(name).or_default() += runs;
        }
        if self.subjects.is_empty() {
            self.subjects = Arc::clone(&other.subjects);
            self.counts = vec![Counts::default(); self.subjects.len()];
        }
        for (sum, counts) in self.counts.iter_mut().zip(&other.counts) {
            sum.acted += counts.acted;
            sum.shortfalls.merge(counts.shortfalls);
            add_pair(&mut sum.instances, counts.instances);
            for (&reason, runs) in &counts.idle {
                *sum.idle.entry(reason).or_default() += runs;
            }
        }
        self.message_types.extend(other.message_types.iter().cloned());
        self.is_convergence_unknown |= other.is_convergence_unknown;
        self.failover_hint = self.failover_hint.take().or_else(|| other.failover_hint.clone());
        self.limitations.extend(other.limitations.iter().cloned());
        self.steps.merge(&other.steps);
        self.merge_idle_hooks(other.idle_hooks.as_deref());
        self.merge_agenda(other.agenda.as_ref());
        for note in &other.notes {
            self.add_note(note);
        }
        if let Some(warnings) = &other.programs {
            self.programs.get_or_insert_default().merge(warnings);
        }
    }

    /// Returns the account of a single run that has not exercised anything yet.
    pub fn of_one_run() -> Self {
        Self { runs: 1, ..Self::default() }
    }

    /// Counts the operations of a single run, except those of the clients that the simulator has added to the first `clients`.
    pub fn record_operations(&mut self, history: &History, clients: usize) {
        for record in history.records.iter().filter(|record| record.client.index() < clients) {
            let name = record.operation.name();
            let counts = [1, u64::from(matches!(record.outcome, Outcome::Ok(_)))];
            // Comparing addresses is much faster than the map's search, and nearly always finds the entry.
            match self.operations.iter_mut().find(|(known, _)| std::ptr::eq(**known, name)) {
                Some((_, sum)) => add_pair(sum, counts),
                None => add_pair(self.operations.entry(name).or_default(), counts),
            }
        }
    }

    /// Counts the keys of a single run.
    pub fn record_keys(&mut self, history: &History) {
        let mut keys = SortedSet::new();
        for record in &history.records {
            if let Operation::Transaction(steps) = &record.operation {
                keys.extend(steps.iter().map(|step| (record.key, Some(step.register()))));
            } else {
                keys.insert((record.key, None));
            }
        }
        self.max_keys = keys.len();
    }

    /// Marks a state as applicable to a single run, and as reached if `is_reached` is set. A state that has been
    /// reached stays reached.
    pub fn record(&mut self, name: &'static str, is_reached: bool) {
        *self.states.entry(name).or_default() |= u64::from(is_reached);
    }

    /// Removes states that do not apply to the strategy.
    pub fn omit_states(&mut self, names: &[&str]) {
        self.states.retain(|state, _| !names.contains(state));
    }

    fn entries(&self) -> impl Iterator<Item = (&Subject, &Counts)> {
        self.subjects.iter().zip(&self.counts)
    }
}

#[allow(clippy::trivially_copy_pass_by_ref)] // serde requires this signature
fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

fn add_pair(sum: &mut [u64; 2], counts: [u64; 2]) {
    *sum = [sum[0] + counts[0], sum[1] + counts[1]];
}

fn write_map<S: Serializer, V: Serialize>(
    map: &SortedMap<&'static str, V>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(map)
}

fn read_map<'de, D: Deserializer<'de>, V: Deserialize<'de>>(
    deserializer: D,
) -> Result<SortedMap<&'static str, V>, D::Error> {
    let entries = Vec::<(String, V)>::deserialize(deserializer)?;
    Ok(entries.into_iter().map(|(name, value)| (intern(name), value)).collect())
}

/// Leaks each distinct name once, for the totals that are read from a file and require their names to be `'static`.
pub fn intern(name: String) -> &'static str {
    static NAMES: Mutex<SortedSet<&'static str>> = Mutex::new(SortedSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name.as_str()).copied().unwrap_or_else(|| name.leak());
    names.insert(name);
    name
}
