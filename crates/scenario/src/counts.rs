//! Counts the scenarios that a process reads, so that a test can notice needless work. No result depends on the counts.

use std::sync::atomic::{AtomicU32, Ordering};

/// The number of times that this process has done something.
#[derive(Debug)]
pub struct Counter(AtomicU32);

/// Counts the texts that are parsed, including those that are read again to locate an error.
pub static PARSED: Counter = Counter(AtomicU32::new(0));

/// Counts the documents that are resolved to a scenario, whether they were parsed, changed or built in code.
pub static RESOLVED: Counter = Counter(AtomicU32::new(0));

impl Counter {
    pub(crate) fn increment(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the count so far.
    pub fn get(&self) -> u32 {
        self.0.load(Ordering::Relaxed)
    }
}
