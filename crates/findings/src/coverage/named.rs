//! The account of what the user has named in a chaos sweep, whose other subjects differ from seed to seed.

use super::checklist::{Checklist, Kind, Subject};
use super::{Counts, Coverage};

/// The user's faults, commands and injected bugs.
pub struct NamedSubjects(std::sync::Arc<[Subject]>);

impl NamedSubjects {
    /// Selects them from the checklist of the user's `own` experiment. A bug has no effect only if it `can_act` in no drawn scenario.
    pub fn new(own: &Checklist, names_faults: bool, can_act: &dyn Fn(&str) -> bool) -> Self {
        let subjects = own.subjects.iter().filter(|subject| match subject.kind {
            Kind::Fault | Kind::RandomFault | Kind::Command => names_faults,
            Kind::Bug => subject.defect.is_some() && !can_act(&subject.name),
            _ => false,
        });
        Self(subjects.cloned().collect())
    }

    /// Adds these subjects to the coverage of a run, with their counts from its full `account`.
    pub fn add_to(&self, coverage: &mut Coverage, account: &Coverage) {
        let counts = self.0.iter().map(|named| {
            let mut entries = account.entries();
            let found = entries.find(|(other, _)| {
                (other.kind, &other.name, other.at_ns) == (named.kind, &named.name, named.at_ns)
            });
            found.map_or_else(Counts::default, |(_, counts)| counts.clone())
        });
        coverage.counts = counts.collect();
        coverage.subjects = std::sync::Arc::clone(&self.0);
    }
}
