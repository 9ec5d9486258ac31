//! Names the terms of a run as its protocol does: `term 2`, `view 2` or `ballot 2.n3`.

use anachron_node::{Clock, Naming, StepFact};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::NodeId;

/// Returns the fact that an event states about its step, if it does.
pub(crate) fn step_fact(event: &Event) -> Option<StepFact> {
    if let EventKind::StepFact { fact, .. } = &event.what { Some(fact.clone()) } else { None }
}

/// How a protocol names its terms.
#[derive(Clone, Debug)]
pub struct Terms(Option<StepFact>);

impl Terms {
    /// Reads what the nodes stated when they first booted.
    pub fn new(events: &[Event]) -> Self {
        // A fault can keep every node down at the start.
        let first_boot = events
            .iter()
            .find(|event| matches!(event.what, EventKind::Booted { .. }))
            .map(|event| event.time);
        let mut facts = events
            .iter()
            .take_while(|event| event.time <= first_boot.unwrap_or_default())
            .filter_map(step_fact);
        Self(facts.find(|fact| matches!(fact, StepFact::TermName(_) | StepFact::Ballots(1..))))
    }

    /// Returns the word for a term.
    pub fn noun(&self) -> &str {
        match &self.0 {
            Some(StepFact::TermName(name)) => name,
            Some(_) => "ballot",
            None => "term",
        }
    }

    /// Formats a term without its noun: `2` or `2.n3`.
    pub fn number(&self, term: u64, names: &dyn Naming) -> String {
        let (Some(StepFact::Ballots(proposers)), 1..) = (&self.0, term) else { return term.to_string() };
        let node = NodeId((term % proposers).try_into().unwrap_or_default());
        Clock::Ballot { round: term / proposers, node }.format(names)
    }

    /// Formats a term with its noun.
    pub fn format(&self, term: u64, names: &dyn Naming) -> String {
        format!("{} {}", self.noun(), self.number(term, names))
    }
}
