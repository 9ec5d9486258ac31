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

use serde::{Deserialize, Serialize};

use super::{Coverage, SearchNote};

// The names of the notes on what the options rule out.
pub(super) const SITUATIONS_OFF: &str = "situations-off";
pub(super) const CHECKS_OFF: &str = "checks-off";

/// The situations and the checks of a strategy, each with the best status that it had in any run.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Agenda {
    /// The situations, by name.
    pub situations: BTreeMap<String, AgendaStatus>,
    /// The checks, by name.
    pub checks: BTreeMap<String, AgendaStatus>,
}

/// How far a run could test a situation or a check. A later variant is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AgendaStatus {
    /// The options rule it out.
    Off,
    /// The options allow a check, but the scenario gives it nothing to look at.
    Idle,
    /// A check has run, or a situation was possible.
    On,
}

fn keep_best(best: &mut BTreeMap<String, AgendaStatus>, others: &BTreeMap<String, AgendaStatus>) {
    for (name, &status) in others {
        match best.get_mut(name) {
            Some(known) => *known = status.max(*known),
            None => _ = best.insert(name.clone(), status),
        }
    }
}

fn names_with(statuses: &BTreeMap<String, AgendaStatus>, wanted: AgendaStatus) -> Vec<&str> {
    statuses.iter().filter(|&(_, &status)| status == wanted).map(|(name, _)| name.as_str()).collect()
}

impl Coverage {
    /// Returns whether the [notes](Self::notes) name the states that no run reached. That is so if the strategy is described,
    /// because a search can then tell a state that it missed by chance from one that is unreachable.
    pub fn notes_unreached_states(&self) -> bool {
        self.agenda.is_some()
    }

    /// Adds the agenda of further runs.
    pub fn merge_agenda(&mut self, other: Option<&Agenda>) {
        let Some(other) = other else { return };
        let agenda = self.agenda.get_or_insert_default();
        keep_best(&mut agenda.situations, &other.situations);
        keep_best(&mut agenda.checks, &other.checks);
    }

    /// Returns a note on the situations that the options allow, but that no run has reached.
    pub(super) fn unreached_note(&self) -> Option<SearchNote> {
        let situations = &self.agenda.as_ref()?.situations;

        // The observer also tracks states that the description does not list.
        let mut missed = names_with(situations, AgendaStatus::On);
        missed.retain(|&name| self.states().all(|(state, _)| state != name));
        missed.extend(
            self.unreached()
                .filter(|&state| situations.get(state) != Some(&AgendaStatus::Off))
                .map(|state| -> &str { state }),
        );
        missed.retain(|&name| self.notes.iter().flat_map(|note| &note.situations).all(|other| other != name));
        missed.sort_unstable();
        list_note("unreached", "not tested, because no run reached it", &missed)
    }

    /// Returns the notes on the checks that had nothing to look at, and on what the options rule out.
    pub(super) fn agenda_notes(&self) -> Vec<SearchNote> {
        let Some(Agenda { situations, checks }) = &self.agenda else { return Vec::new() };
        let mut turned_off = names_with(situations, AgendaStatus::Off);
        turned_off.retain(|&name| self.states().all(|(state, runs)| state != name || runs == 0));

        let idle = names_with(checks, AgendaStatus::Idle);
        let unpromised = names_with(checks, AgendaStatus::Off);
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
