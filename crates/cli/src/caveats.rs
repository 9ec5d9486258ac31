//! Keeps the warnings, notes and hints that a command prints, so that its HTML report cannot omit one.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// The caveats so far, or `None` if no report needs them. This is global for the same reason as stderr.
static RECORDED: Mutex<Option<Vec<String>>> = Mutex::new(None);

fn recorded() -> MutexGuard<'static, Option<Vec<String>>> {
    RECORDED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts recording. Call this before loading a scenario, which may print warnings.
pub(crate) fn start() {
    *recorded() = Some(Vec::new());
}

pub(crate) fn record(message: &str) {
    if let Some(caveats) = recorded().as_mut() {
        caveats.push(message.to_owned());
    }
}

/// Stops recording, and returns the lines of the caveats.
pub(crate) fn finish() -> String {
    recorded().take().unwrap_or_default().join("\n")
}
