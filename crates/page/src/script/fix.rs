//! Decides whether another strategy fixes a script's violation, so that the terminal and the browser suggest the same one.
//!
//! Raft passes `lecture-3-leadership` only because a follower refuses the read. ABD serves the read, and so is the fix.

use anachron_history::History;
use anachron_vocabulary::Outcome;

use crate::{ScenarioRun, node_names};

impl ScenarioRun<'_> {
    /// The strategies that are tried as fixes for a script, in order of preference.
    pub const SUGGESTED_STRATEGIES: [&'static str; 3] = ["raft", "abd", "total-order"];

    /// Returns whether another run of this script completes the operation that went wrong here, and refuses no read. A run that
    /// passes without doing so has avoided the question. If no single operation is at fault, all that succeeded here must complete.
    pub fn is_served_by(&self, theirs: &History) -> bool {
        let wrong = self.report_input(&node_names(&self.scenario.cluster)).marks().wrong;
        // A step has the same time in every run.
        self.trial.run.history.iter().all(|(id, record)| {
            let counterpart = theirs
                .records
                .iter()
                .find(|other| (other.client, other.call) == (record.client, record.call));
            let is_required = wrong.map_or(matches!(record.outcome, Outcome::Ok(_)), |wrong| wrong == id);
            match counterpart.map(|other| &other.outcome) {
                Some(Outcome::Ok(_)) => true,
                Some(Outcome::Failed) if record.operation.is_read() => false,
                _ => !is_required,
            }
        })
    }
}
