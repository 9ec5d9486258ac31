//! The progress of a program's runs, and what they have shown so far, for display.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use anachron_program_output::render_protocol_error;
use anachron_report::Style;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::runtime::loop_warning;

const SECOND: u64 = 1_000_000_000;

/// The current progress of a running [`Test`](super::Test). It displays as `12 of 35 s simulated, about 8 s left in this run`.
///
/// If several seeds run in parallel, it shows the one that advanced last.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// `None` while no simulation is running.
    position: Option<Position>,
    /// The first loop of messages in any run.
    first_loop: Option<String>,
    /// The lowest seed in which a node exited or was stopped, with the time and the description.
    first_stop: Option<(u64, VirtualTime, String)>,
    /// The reason that the nodes of the trial did not start.
    failed_start: Option<String>,
}

/// How far one run has come.
#[derive(Clone, Debug)]
pub(super) struct Position {
    pub(super) started: Instant,
    pub(super) now: VirtualTime,
    /// The length of the workload.
    pub(super) duration: VirtualDuration,
    /// The time that the nodes get to recover afterwards.
    pub(super) recovery: VirtualDuration,
    /// Whether the run was restarted with an adjusted schedule, because the nodes were too slow for the original one.
    pub(super) is_rescheduled: bool,
    pub(super) current_loop: Option<String>,
}

impl Progress {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn update(&self, position: Position) {
        self.lock().position = Some(position);
    }

    pub(super) fn record_loop(&self, name: &str) {
        let mut state = self.lock();
        state.first_loop.get_or_insert_with(|| name.to_owned());
        if let Some(position) = &mut state.position {
            position.current_loop = Some(name.to_owned());
        }
    }

    /// Ends the run of a seed, in which a node may have stopped.
    pub(super) fn finish(&self, seed: u64, stop: Option<(VirtualTime, String)>) {
        let mut state = self.lock();
        state.position = None;
        let stop = stop.map(|(at, text)| (seed, at, text));
        state.first_stop = state.first_stop.take().into_iter().chain(stop).min();
    }

    /// Forgets the runs of a trial, apart from a failed start in this trial or an earlier one.
    pub(super) fn end_trial(&self, failed_start: Option<String>) {
        let mut state = self.lock();
        *state = State { failed_start: failed_start.or(state.failed_start.take()), ..State::default() };
    }

    /// Describes the failure of a node that did not start in the trial, which makes a search pointless.
    pub fn failed_start(&self, style: Style) -> Option<String> {
        let text = self.lock().failed_start.clone()?;
        Some(anachron_report::text::paragraph("", &text, style))
    }

    /// Describes the first loop of messages that any run has had.
    pub fn loop_warning(&self) -> Option<String> {
        self.lock().first_loop.as_deref().map(loop_warning)
    }

    /// Renders the first exit of a node, with its last output, as a test does.
    pub fn first_exit(&self, style: Style) -> Option<String> {
        let (seed, at, text) = self.lock().first_stop.clone()?;
        Some(format!("\nThe first exit, in seed {seed}:\n{}", render_protocol_error(at, &text, "  ", style)))
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(position) = self.lock().position.clone() else { return Ok(()) };
        let (now, end) = (position.now.0, (position.duration + position.recovery).0);
        if position.is_rescheduled {
            f.write_str("restarted for slow nodes, ")?;
        }
        if now == 0 {
            return f.write_str("starting the nodes");
        }
        if now > position.duration.0 {
            f.write_str("checking recovery, ")?;
        }
        write!(f, "{} of {} s simulated", now.min(end) / SECOND, end.div_ceil(SECOND))?;

        // A loop makes the pace so far meaningless.
        if let Some(name) = &position.current_loop {
            return write!(f, ", slowed by {name}");
        }
        let left =
            position.started.elapsed().as_millis() * u128::from(end.saturating_sub(now)) / u128::from(now);
        if left >= 1_000 && now >= end / 20 {
            write!(f, ", about {} s left in this run", left / 1_000)?;
        }
        Ok(())
    }
}
