//! Tracks the test runs in a log, and distinguishes a history from the report that follows it.
//!
//! ```text
//! INFO  jepsen.core - Run complete, writing
//! INFO  jepsen.core - Analyzing
//! Not linearizable. Linearizable prefix was:
//! 0   :invoke :write  3                              these lines repeat the history
//! INFO  jepsen.core - Worker 0 starting
//! INFO  jepsen.util - 0   :invoke :write  3          this is another run
//! ```

/// Messages that are logged once per run. The first precedes all events of worker 0, and the second precedes
/// all events.
const START_MARKERS: [&str; 2] = ["Worker 0 starting", "Relative time begins now"];
/// The message that follows the last event of a run.
const END_MARKER: &str = "Run complete, writing";
/// The message that starts a report, which repeats the preceding history.
const REPORT_MARKER: &str = "Linearizable prefix was:";
/// Messages that follow the repeated history in a report.
const ANALYSIS_MARKERS: [&str; 3] =
    ["World with fixed history", "Last consistent worlds were", "possible interpretations"];

/// The state of the current test run in a log.
#[derive(Default)]
pub(super) struct RunTracker {
    /// For each of [`START_MARKERS`], whether the current run is already past it: the marker, or an event
    /// that must follow it, has appeared. Seeing the marker again then starts a new run.
    started: [bool; START_MARKERS.len()],
    has_events: bool,
    is_over: bool,
    new_run_pending: bool,
}

impl RunTracker {
    /// Processes a line that is not an event.
    pub(super) fn on_other_line(&mut self, line: &str) {
        if let Some(marker) = START_MARKERS.iter().position(|marker| line.contains(marker)) {
            if self.started[marker] || self.is_over {
                *self = Self { new_run_pending: true, ..Self::default() };
            }
            self.started[marker] = true;
        }
        self.is_over |= line.contains(END_MARKER)
            || self.has_events && line.contains(REPORT_MARKER)
            || ANALYSIS_MARKERS.iter().any(|text| line.contains(text));
    }

    /// Returns whether the current run has ended.
    pub(super) fn is_over(&self) -> bool {
        self.is_over
    }

    /// Processes an event, whose text starts at the process column. Returns whether it is the first event
    /// after a boundary between two runs.
    pub(super) fn on_event(&mut self, line: &str) -> bool {
        if self.is_over {
            *self = Self { new_run_pending: true, ..Self::default() };
        }
        self.has_events = true;
        let is_worker_0 =
            line.strip_prefix('0').is_some_and(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()));
        self.started = [self.started[0] || is_worker_0, true];
        std::mem::take(&mut self.new_run_pending)
    }
}
