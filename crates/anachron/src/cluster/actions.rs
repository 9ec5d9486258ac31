//! Warns about operator actions and faults that had no effect.

use std::collections::BTreeSet;

use anachron_report::Style;
use anachron_report::text::sanitize;
use anachron_world::Fault;

use super::ClusterRun;

impl ClusterRun {
    /// Returns whether the run has faults that target the leader, and none of them has found one.
    pub(super) fn has_missed_leader(&self) -> bool {
        let planned = self.plan.labelled_scenario().faults;
        let faults = planned.iter().zip(&self.outcome.faults);
        let mut at_leader =
            faults.filter(|(planned, _)| matches!(planned.fault, Fault::AtLeader(_))).peekable();
        self.until.is_none()
            && at_leader.peek().is_some()
            && at_leader.all(|(_, resolved)| resolved.parts().is_empty())
    }

    /// Returns warnings about faults that may have tested nothing: actions that always failed, and faults that never found a leader.
    pub(super) fn ineffective_faults(&self) -> Vec<String> {
        let results = &self.outcome.actions;
        let has_succeeded =
            |name: &String| results.iter().any(|(other, is_success)| other == name && *is_success);
        let failed: BTreeSet<&String> =
            results.iter().map(|(name, _)| name).filter(|name| !has_succeeded(name)).collect();
        let warn = |name: &String| {
            format!(
                "warning: the action `{}` never succeeded\nhint: `--log` shows its output",
                sanitize(name, Style::default())
            )
        };
        let mut warnings: Vec<String> = failed.into_iter().map(warn).collect();
        if self.has_missed_leader() {
            warnings.push(
                "warning: no leader was known when the faults that target it started, so they had no effect\n\
                 hint: add a `leader` method to the client class, or log `anachron: leader HOST` from the client"
                    .to_owned(),
            );
        }
        let damages = &self.outcome.damages;
        if !damages.is_empty() && damages.iter().all(|(.., description)| description.is_none()) {
            warnings.push(
                "warning: the corruption found no data to damage\nhint: keep the servers' files in `$DATA`, and check any `file` in the schedule".to_owned(),
            );
        }
        warnings
    }
}
