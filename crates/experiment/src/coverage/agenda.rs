//! What a search of a described strategy is meant to test, and how far its runs have got.
//!
//! ```text
//! note: not tested, because no run reached it: hint handed off
//! note: not tested, because the options turn it off: tombstone purged
//! note: not required, because the options do not promise it: freshness of reads
//! ```
//!
//! None of these makes a pass doubtful, because a search may be short and a configuration may be weak on purpose.

use std::collections::BTreeMap;

use anachron_scenario::{Check, Scenario};
use anachron_strategies::separate_tests::SeparateTests;
use anachron_strategies::{Declared, Promises, Survives};
use serde::{Deserialize, Serialize};

use super::{Coverage, SearchNote};

// The names of the notes on what the options rule out.
pub(super) const SITUATIONS_OFF: &str = "situations-off";
pub(super) const CHECKS_OFF: &str = "checks-off";

/// The situations and the checks of a strategy, each with the best status that it had in any run.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Agenda {
    situations: BTreeMap<String, Status>,
    checks: BTreeMap<String, Status>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Status {
    /// The options rule it out.
    Off,
    /// The options allow a check, but the scenario gives it nothing to look at.
    Idle,
    /// A check has run, or a situation was possible.
    On,
}

impl Status {
    fn of_check(is_promised: bool, has_run: bool) -> Self {
        match (is_promised, has_run) {
            (false, _) => Self::Off,
            (true, false) => Self::Idle,
            (true, true) => Self::On,
        }
    }
}

/// A check that applies only if the options make a promise.
struct OptionalCheck {
    name: &'static str,
    is_promised: fn(&Promises) -> bool,
    has_evidence: fn(&Scenario) -> bool,
}

const OPTIONAL_CHECKS: [OptionalCheck; 8] = [
    OptionalCheck { name: "linearizability", is_promised: |it| it.linearizable, has_evidence: |_| true },
    OptionalCheck { name: "order of updates", is_promised: |it| it.ordered_updates, has_evidence: |_| true },
    OptionalCheck { name: "freshness of reads", is_promised: |it| it.fresh_reads, has_evidence: |_| true },
    OptionalCheck {
        name: "causal order of concurrent leaders",
        is_promised: |it| it.causal && !it.ordered_updates,
        has_evidence: |_| true,
    },
    OptionalCheck {
        name: "durability of writes",
        is_promised: |it| it.writes_survive > Survives::Nothing,
        has_evidence: |_| true,
    },
    OptionalCheck { name: "convergence", is_promised: Promises::converges_when_idle, has_evidence: heals },
    OptionalCheck { name: "recovery after the faults", is_promised: |it| it.recovers, has_evidence: heals },
    OptionalCheck {
        name: "leader stability",
        is_promised: |it| it.stable_leader,
        has_evidence: |scenario| requires(scenario, Check::StableLeader),
    },
];

fn heals(scenario: &Scenario) -> bool {
    scenario.recovery.heal || requires(scenario, Check::Probes)
}

fn requires(scenario: &Scenario, check: Check) -> bool {
    scenario.option_checks().is_some_and(|checks| checks.require.contains(&check))
}

impl Agenda {
    /// Returns the agenda of a generated scenario, if its strategy is described. Only `--chaos` derives checks from the options.
    pub(crate) fn of_run(declared: Declared, scenario: &Scenario, is_chaos: bool) -> Option<Self> {
        let subject = declared.subject(scenario, &scenario.variants[0])?;
        let mut agenda = Self::default();
        for situation in subject.description.situations {
            let status = if situation.applies_to(subject) { Status::On } else { Status::Off };
            agenda.situations.insert(situation.name.to_owned(), status);
        }
        if !is_chaos {
            return Some(agenda);
        }

        let promises = subject.promises();
        let of_modes = subject.description.entry.promises_of_modes();
        for check in &OPTIONAL_CHECKS {
            let status = Status::of_check((check.is_promised)(&promises), (check.has_evidence)(scenario));
            // A promise that no mode makes is foreign to the protocol, and was not turned off by an option.
            if status != Status::Off || of_modes.iter().any(check.is_promised) {
                agenda.checks.insert(check.name.to_owned(), status);
            }
        }

        if subject.description.entry.declared().duties.versions.is_some() {
            let status = Status::of_check(declared.duties.versions.is_some(), true);
            agenda.checks.insert("retention and delivery order of versions".to_owned(), status);
        }

        // A seed runs at most one separate test, and only if its options promise recovery.
        let tests = SeparateTests::choose(declared, scenario, subject.variant);
        if subject.description.drills.is_some() && subject.variant.strategy.weakenings.is_empty() {
            let has_drill = promises.recovers && tests.drill.is_some() && !tests.tests_answers;
            agenda.checks.insert("drills".to_owned(), Status::of_check(true, has_drill));
        }
        let answers =
            Status::of_check(promises.answers_every_request, promises.recovers && tests.tests_answers);
        agenda.checks.insert("an answer without a retry".to_owned(), answers);
        Some(agenda)
    }
}

fn keep_best(best: &mut BTreeMap<String, Status>, others: &BTreeMap<String, Status>) {
    for (name, &status) in others {
        match best.get_mut(name) {
            Some(known) => *known = status.max(*known),
            None => _ = best.insert(name.clone(), status),
        }
    }
}

fn names_with(statuses: &BTreeMap<String, Status>, wanted: Status) -> Vec<&str> {
    statuses.iter().filter(|&(_, &status)| status == wanted).map(|(name, _)| name.as_str()).collect()
}

impl Coverage {
    /// Returns whether the [notes](Self::notes) name the states that no run reached. That is so if the strategy is described,
    /// because a search can then tell a state that it missed by chance from one that is unreachable.
    pub fn notes_unreached_states(&self) -> bool {
        self.agenda.is_some()
    }

    pub(crate) fn merge_agenda(&mut self, other: Option<&Agenda>) {
        let Some(other) = other else { return };
        let agenda = self.agenda.get_or_insert_default();
        keep_best(&mut agenda.situations, &other.situations);
        keep_best(&mut agenda.checks, &other.checks);
    }

    /// Returns a note on the situations that the options allow, but that no run has reached.
    pub(super) fn unreached_note(&self) -> Option<SearchNote> {
        let situations = &self.agenda.as_ref()?.situations;

        // The observer also tracks states that the description does not list.
        let mut missed = names_with(situations, Status::On);
        missed.retain(|&name| self.states().all(|(state, _)| state != name));
        missed.extend(
            self.unreached()
                .filter(|&state| situations.get(state) != Some(&Status::Off))
                .map(|state| -> &str { state }),
        );
        missed.retain(|&name| self.notes.iter().flat_map(|note| &note.situations).all(|other| other != name));
        missed.sort_unstable();
        list_note("unreached", "not tested, because no run reached it", &missed)
    }

    /// Returns the notes on the checks that had nothing to look at, and on what the options rule out.
    pub(super) fn agenda_notes(&self) -> Vec<SearchNote> {
        let Some(Agenda { situations, checks }) = &self.agenda else { return Vec::new() };
        let mut turned_off = names_with(situations, Status::Off);
        turned_off.retain(|&name| self.states().all(|(state, runs)| state != name || runs == 0));

        let idle = names_with(checks, Status::Idle);
        let unpromised = names_with(checks, Status::Off);
        let notes = [
            list_note("checks-idle", "not checked, because no run had the events that it applies to", &idle),
            list_note(SITUATIONS_OFF, "not tested, because the options turn it off", &turned_off),
            list_note(CHECKS_OFF, "not required, because the options do not promise it", &unpromised),
        ];
        notes.into_iter().flatten().collect()
    }
}

fn list_note(name: &str, label: &str, items: &[&str]) -> Option<SearchNote> {
    (!items.is_empty()).then(|| SearchNote::new(name, &format!("{label}: {}", items.join("; ")), ""))
}
