//! Splits a history into its objects once, for its verdict, its explanation and its extent. Each would otherwise scan the whole history.

use anachron_history::{History, Record};
use anachron_vocabulary::{Key, Outcome};

use crate::subhistory::partition_keys;
use crate::{CheckOptions, HistoryVerdict, InvalidOperation, Subhistory, VerdictKind};

/// Some or all objects of a history, and the counts of the entire history's results.
#[derive(Default, Debug)]
pub struct Objects<'h> {
    /// Sorted by key.
    pub parts: Vec<Subhistory<'h>>,
    /// The number of successful operations.
    pub(crate) results: usize,
    /// The number of successful reads.
    pub(crate) read_results: usize,
}

impl<'h> Objects<'h> {
    /// Returns every object, like [`partition`](crate::partition).
    ///
    /// # Errors
    /// Returns the first operation that is invalid for the model.
    pub fn all(history: &'h History, options: &CheckOptions) -> Result<Self, InvalidOperation> {
        Self::select(history, options, |_| true)
    }

    /// Returns the objects that have a violation.
    pub fn violated(history: &'h History, options: &CheckOptions, verdict: &HistoryVerdict) -> Self {
        Self::select(history, options, is_violated(verdict)).unwrap_or_default()
    }

    /// Drops the objects that have no violation.
    pub fn keep_violated(&mut self, verdict: &HistoryVerdict) {
        let is_violated = is_violated(verdict);
        self.parts.retain(|object| is_violated(object.key));
    }

    fn select(
        history: &'h History,
        options: &CheckOptions,
        is_wanted: impl Fn(Key) -> bool,
    ) -> Result<Self, InvalidOperation> {
        let (mut results, mut read_results) = (0, 0);
        let parts = partition_keys(history, options, |record: &Record| {
            let is_ok = matches!(record.outcome, Outcome::Ok(_));
            results += usize::from(is_ok);
            read_results += usize::from(is_ok & record.operation.is_read());
            is_wanted(record.key)
        })?;
        Ok(Self { parts, results, read_results })
    }
}

fn is_violated(verdict: &HistoryVerdict) -> impl Fn(Key) -> bool + use<> {
    let mut flags = Vec::new();
    for result in verdict.parts.iter().filter(|result| result.verdict.kind() == VerdictKind::NotLinearizable)
    {
        flags.resize(flags.len().max(result.key.index() + 1), false);
        flags[result.key.index()] = true;
    }
    move |key| flags.get(key.index()) == Some(&true)
}
