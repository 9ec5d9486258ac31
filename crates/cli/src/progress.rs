//! Shows progress on stderr for work that takes more than a second: a bar on a terminal, otherwise a line every ten seconds.

use std::fmt::Write;
use std::io::{self, IsTerminal};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, Once, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anachron_report::number::{count, thousands};
use anachron_report::{Style, text};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

use crate::output::status;

const INITIAL_DELAY: Duration = Duration::from_secs(1);
const REDRAW_INTERVAL: Duration = Duration::from_millis(100);
const LINE_INTERVAL: Duration = Duration::from_secs(10);
const MAX_TASK_WIDTH: usize = 60;

const SLOW_BUILD_NOTE: &str = "note: this build is not optimized; for heavy work, use `cargo run --release`";

/// A progress indicator, which is cleared when dropped.
pub(crate) struct Progress {
    state: Arc<State>,
    /// The display thread, which stops when the sender is dropped.
    display: Option<(Sender<()>, JoinHandle<()>)>,
}

struct State {
    task: String,
    /// The amount of work and its unit, if known.
    total: Option<(u64, &'static str)>,
    done: AtomicU64,
    violations: AtomicU64,
    message: Mutex<String>,
}

impl Progress {
    /// Shows the elapsed time of a task.
    pub(crate) fn start(task: &str, style: Style) -> Self {
        Self::new(task, None, style)
    }

    /// Shows `task` for as long as `work` runs.
    pub(crate) fn during<T>(task: &str, style: Style, work: impl FnOnce() -> T) -> T {
        let _progress = Self::start(task, style);
        work()
    }

    /// Shows how many of `total` seeds are done.
    pub(crate) fn for_seeds(task: &str, total: u64, style: Style) -> Self {
        Self::new(task, Some((total, "seed")), style)
    }

    /// Shows how much of a `total` is done, if that is known. Its unit is a singular noun.
    pub(crate) fn new(task: &str, total: Option<(u64, &'static str)>, style: Style) -> Self {
        let task = text::sanitize(task, style);
        let message = Mutex::default();
        let state = Arc::new(State { task, total, done: 0.into(), violations: 0.into(), message });
        let (stop, stopped) = channel();
        let shared = Arc::clone(&state);
        Self { state, display: Some((stop, thread::spawn(move || shared.display(&stopped, style)))) }
    }

    /// Counts one unit of work.
    pub(crate) fn advance(&self) {
        self.state.done.fetch_add(1, Ordering::Relaxed);
    }

    /// Sets the status message.
    pub(crate) fn set_message(&self, message: &str) {
        message.clone_into(&mut self.state.message.lock().unwrap_or_else(PoisonError::into_inner));
    }

    /// Counts one violation.
    pub(crate) fn record_violation(&self) {
        self.state.violations.fetch_add(1, Ordering::Relaxed);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.display.take() {
            drop(stop);
            // A panic in the display thread does not affect the results.
            let _ = thread.join();
        }
    }
}

impl State {
    fn display(&self, stopped: &Receiver<()>, style: Style) {
        let start = Instant::now();
        let continues_after = |delay| stopped.recv_timeout(delay) == Err(RecvTimeoutError::Timeout);
        if !continues_after(INITIAL_DELAY) {
            return;
        }
        if option_env!("ANACHRON_UNOPTIMIZED").is_some() {
            static NOTED: Once = Once::new();
            NOTED.call_once(|| status(SLOW_BUILD_NOTE));
        }
        let bar = io::stderr().is_terminal().then(|| self.bar(style));
        // A loop of messages is worth a line at once.
        let has_loop = || crate::program::observations().is_some();
        let mut last_line: Option<(Instant, bool)> = None;
        loop {
            let (done, violations) =
                (self.done.load(Ordering::Relaxed), self.violations.load(Ordering::Relaxed));
            let mut messages = vec![self.message.lock().unwrap_or_else(PoisonError::into_inner).clone()];
            messages.extend(crate::program::progress());
            messages.retain(|message| !message.is_empty());
            let message = messages.join(", ");
            if let Some(bar) = &bar {
                let message =
                    if violations > 0 { format!("{} {violations}", style.verdict(false)) } else { message };
                bar.set_position(done);
                bar.set_message(format!("  {message}"));
                bar.tick();
            } else if last_line
                .is_none_or(|(at, had_loop)| at.elapsed() >= LINE_INTERVAL || has_loop() && !had_loop)
            {
                last_line = Some((Instant::now(), has_loop()));
                let estimate = self.estimate(done, start.elapsed());
                let done = self
                    .total
                    .map(|(total, unit)| format!(" {} of {},", thousands(done), count(total, unit)));
                let mut parts = vec![format!(
                    "{}:{} {} s",
                    self.task,
                    done.unwrap_or_default(),
                    start.elapsed().as_secs()
                )];
                parts.extend(estimate);
                parts.extend((violations > 0).then(|| count(violations, "failed run")));
                parts.extend((!message.is_empty()).then_some(message));
                status(&parts.join(", "));
            }
            if !continues_after(if bar.is_some() { REDRAW_INTERVAL } else { INITIAL_DELAY }) {
                break;
            }
        }
        if let Some(bar) = bar {
            bar.finish_and_clear();
        }
    }

    /// Returns the time that the remaining units take at the pace so far.
    fn estimate(&self, done: u64, elapsed: Duration) -> Option<String> {
        let remaining = self.total?.0.checked_sub(done)?;
        let seconds = (elapsed.as_millis() * u128::from(remaining)).checked_div(done.into())? / 1_000;
        (seconds > 0).then(|| format!("about {seconds} s left"))
    }

    fn bar(&self, style: Style) -> ProgressBar {
        let template = self.total.map_or("{spinner} {prefix} {elapsed}{msg}".to_owned(), |(_, unit)| {
            format!("{{prefix}} {{human_pos}}/{{human_len}} {unit}s {{bar:20}} {{percent}}%  {{rate}}  eta {{eta}}{{msg}}")
        });
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // only displayed
        let rate = |state: &ProgressState, out: &mut dyn Write| {
            let _ = write!(out, "{}/s", thousands(state.per_sec() as u64));
        };
        let layout =
            ProgressStyle::with_template(&template).expect("a valid template").with_key("rate", rate);
        ProgressBar::with_draw_target(self.total.map(|(total, _)| total), ProgressDrawTarget::stderr())
            .with_style(if style.ascii { layout.progress_chars("#>-").tick_chars("|/-\\ ") } else { layout })
            .with_prefix(text::truncate(&self.task, MAX_TASK_WIDTH, style))
    }
}
