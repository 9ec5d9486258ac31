//! Checks the other readings of a file whose fields are ambiguous.
//!
//! The reader assumes one meaning for each such field. If another meaning may change the verdict, the file is read and checked
//! again with it. A different verdict becomes part of the [`Dependence`], and a strict check then cannot pass.

use std::sync::Arc;
use std::time::Instant;

use anachron_formats::{Ambiguities, Effect};

use super::dependence::Dependence;
use super::input::Source;
use super::{Checker, Error, Input, Verdict};

/// The ambiguous fields of a file, and the means to read it again.
pub(super) struct Readings {
    ambiguities: Ambiguities,
    source: Option<Arc<Source>>,
}

impl Readings {
    pub(super) fn take(input: &mut Input) -> Self {
        Self { ambiguities: std::mem::take(&mut input.0.ambiguities), source: input.1.clone() }
    }

    /// Adds to `dependence` each reading that does not give `verdict`. Unless there `is_room` for a second copy of the
    /// history, the other readings are undecided.
    pub(super) fn compare(
        &self,
        checker: &Checker,
        verdict: Verdict,
        is_room: impl Fn() -> bool,
        dependence: &mut Dependence,
    ) {
        let irrelevant = match verdict {
            Verdict::Undecided => return,
            Verdict::Violation => Effect::Stricter,
            Verdict::Pass | Verdict::Empty => Effect::Weaker,
        };
        let open = &self.ambiguities.open;
        let relevant: Vec<usize> =
            (0..open.len()).filter(|&index| open[index].effect != irrelevant).collect();
        let Some(source) = self.source.as_deref().filter(|_| !relevant.is_empty()) else { return };

        // Two fields may change the verdict only together, as when a write and the read that misses it both have a false flag.
        let mut trials: Vec<&[usize]> = relevant.chunks(1).collect();
        trials.extend((relevant.len() > 1).then_some(&*relevant));

        let start = Instant::now();
        for switched in trials {
            if switched.len() > 1 && !dependence.fields.is_empty() {
                break;
            }
            let other = if is_room() {
                self.check(checker.after(start.elapsed()), source, switched)
            } else {
                Some(Verdict::Undecided)
            };
            if let Some(other) = other.filter(|&other| other != verdict) {
                dependence.add_fields(&self.ambiguities, switched, [verdict, other]);
            }
        }
    }

    /// Returns the verdict with the other meaning of the fields in `switched`, or `None` if the file then makes no sense.
    fn check(&self, checker: Checker, source: &Source, switched: &[usize]) -> Option<Verdict> {
        let checker = checker.only_verdict();
        let input = source.read(&self.ambiguities.options(&source.options, switched));
        match input.and_then(|input| checker.check_input(input)) {
            Ok(report) => Some(report.verdict()),
            Err(Error::Read { .. } | Error::TooLarge | Error::Unchecked(_)) => Some(Verdict::Undecided),
            Err(_) => None,
        }
    }
}
