//! Completes the text of a new scenario, so that it passes `catalogue` as it is saved.

use anachron_experiment::catalogue::{Mismatch, declare_outcomes};
use anachron_loader::{Error, Source};
use anachron_report::notice::Notice;
use anachron_vocabulary::Diagnostic;

use crate::Evaluator;

impl Evaluator<'_> {
    /// Runs a scenario, and returns a copy that states what its runs do. Also returns a note for each statement that makes
    /// `catalogue` test less.
    ///
    /// # Errors
    /// Fails if a variant is invalid.
    pub fn declare_outcomes(&self, source: &Source) -> Result<(Source, Vec<Notice>), Error> {
        let prepare = &|scenario: &_, variant: &_| source.prepare(scenario, variant);
        let declared = declare_outcomes(prepare, &mut source.scenario.clone(), self.limits, self.interrupted)
            .map_err(|error| Error::Flag(error.problem()))?;

        if let Some((name, Mismatch { expected, found, .. })) = declared.failing.first() {
            return Err(Error::Flag(Diagnostic::new(format!("the scenario was not saved, because `{name}` would not pass `catalogue`: expected {expected}, found {found}")).with_hint("pass the same flags to `anachron run` to see what happens")));
        }

        let mut notes = Vec::new();
        for name in &declared.single_seeds {
            let text =
                format!("the expectation of `{name}` covers one seed, because others fail or take long");
            let hint = "to make `catalogue` test more, remove or widen its `expect.seeds`";
            notes.push(Notice::note("single-seed", text).with_hint(hint));
        }
        for part in &declared.idle_parts {
            let hint = format!(
                "the file accepts that; to require an effect, remove `{}` from `allow_idle`",
                part.name
            );
            notes.push(Notice::note("allowed-idle", &*part.text).with_hint(hint));
        }
        Ok((source.with_changes(&declared.changes, &[])?, notes))
    }
}
