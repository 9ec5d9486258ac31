//! Deprecated aliases of released names.

#![allow(deprecated, missing_docs, clippy::pedantic, clippy::disallowed_types)]

use anachron_experiment::run_failure::RunFailure;

pub(crate) mod root {
    use anachron_experiment::shrink::Shrunk;

    use crate::{Error, Scenario};

    #[deprecated(since = "0.1.0", note = "renamed to `Metrics`")]
    #[doc(hidden)]
    pub use crate::Metrics as Measures;

    #[deprecated(since = "0.1.0", note = "renamed to `RunResult`")]
    #[doc(hidden)]
    pub type Trial = crate::RunResult;

    #[deprecated(since = "0.1.0", note = "renamed to `shrink`")]
    #[doc(hidden)]
    pub fn smallest(scenario: &Scenario, variant: &str, seed: u64) -> Result<Shrunk, Error> {
        crate::shrink(scenario, variant, seed)
    }
}

impl crate::Run {
    #[deprecated(since = "0.1.0", note = "renamed to `failures`")]
    #[doc(hidden)]
    pub fn troubles(&self) -> &[RunFailure] {
        self.failures()
    }
}
