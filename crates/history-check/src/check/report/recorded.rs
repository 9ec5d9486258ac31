//! Reports on histories that a [`Recorder`](crate::record::Recorder) built in memory.

use std::cell::Cell;
use std::io::{self, Write as _};
use std::panic::Location;

use anachron_report::notice::Notice;

use super::Report;

/// The parts of a report that only a recorded history has.
pub(super) struct Recorded {
    /// The reason why a pass means little.
    warning: Option<String>,
}

impl Report {
    pub(crate) fn recorded(mut self, warning: Option<String>) -> Self {
        self.notes.extend(warning.iter().map(|text| Notice::note("weak-test", text)));
        Self { recorded: Some(Recorded { warning }), ..self }
    }

    /// Prints the recorder's warning, at most once per thread and thus per test.
    #[track_caller]
    pub(super) fn print_warning(&self) {
        thread_local!(static HAS_WARNED: Cell<bool> = const { Cell::new(false) });
        if let Some(Recorded { warning: Some(warning) }) = &self.recorded
            && !HAS_WARNED.replace(true)
        {
            // The test harness would hide the output of `eprintln!`, because the test passes.
            let _ = writeln!(io::stderr(), "warning: {}: {warning}", Location::caller());
        }
    }
}
