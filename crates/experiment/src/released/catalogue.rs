//! The released form of a failure that `catalogue` did not expect.

use anachron_trace::Fingerprint;

use crate::RunResult;
use crate::assess::Finding;
use crate::run_failure::RunFailure;

/// A run failure that the scenario does not expect, such as clients that stop receiving responses.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Warning {
    /// The failure.
    pub trouble: RunFailure,
    /// The seed.
    pub seed: u64,
    /// The run's fingerprint.
    pub fingerprint: Fingerprint,
}

impl Warning {
    /// Creates the warning about a finding of a run.
    pub(crate) fn new(finding: &Finding, result: &RunResult) -> Self {
        Self { trouble: RunFailure::of(finding), seed: result.seed, fingerprint: result.run.fingerprint }
    }

    /// Returns the finding.
    #[doc(hidden)]
    pub fn finding(&self) -> Finding {
        self.trouble.to_finding()
    }
}
