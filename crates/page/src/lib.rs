//! Writes a simulated run or a checked history as one self-contained HTML file.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```text
//! ReportInput ─▶ data (columns, gzip, base64) ─┐
//! dist/page.js, dist/style.css ────────────────┴─▶ one file with script, styles, fonts and data
//! ```
//!
//! A report needs no server and sends no requests. Its content security policy allows only its own script and styles, by
//! hash, and untrusted text is always escaped. Without JavaScript, it shows the explanation and a text timeline.
//!
//! A report with a [`Source`] embeds the simulator and the checker, so that the user can edit the run. The
//! separate Cargo workspace in `wasm/` exports the requests of `anachron-browser` from a WebAssembly module, which
//! `cargo xtask engine` builds and stores in `engine/`. The TypeScript in `web/` is bundled into `web/dist/`
//! by `npm run build`. Both outputs are committed, so building this crate needs only Cargo.
//!
//! The size of a report is bounded. A large history is reduced to a summary and a window around each
//! violation (see [`Sampler`]), and a long trace to the events that lead up to the counterexample.
//!
//! This crate only renders, and cannot reach the simulator. `anachron-analysis` supplies the data of a simulated run.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | The report of many runs, which stores only seeds and fingerprints | `grid.rs` |
//! | The terminal's text in a report | `result_text.rs` |
//! | Drawing a report's data as SVG | `figure/` |
//!
//! `web/src/playground/` turns each action into an edit of a scenario. `wasm/src/check.rs` checks the files that are dropped on the site.

mod cycle;
pub mod data;
mod failure;
mod figure;
pub mod grid;
mod hosts;
mod html;
mod label;
mod linearization;
mod message_log;
mod objects;
mod operations;
mod result_text;
mod sample;
mod source;
mod threads;
mod trace;
mod walkthrough;

use std::io::{self, Write};

use anachron_checker::CheckOptions;
use anachron_history::History;
use anachron_report::{Failure, ReportInput};
use anachron_trace::Fingerprint;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};
pub use figure::{ScriptFigure, timeline_svg};
pub use hosts::HostActivity;
pub use html::{ASSETS, ENGINE_SCRIPT_BYTES, LOGO, engine_script, read_data};
pub use message_log::LoggedMessage;
pub use sample::{OutcomeKind, Overview, Sampler, shown_operations};
pub use source::MAX_OPERATIONS;
pub use walkthrough::{Captions, Signal};

/// One tab of a report: a scenario variant or a checked file.
#[derive(Clone, Debug)]
pub struct View<'a> {
    /// The name of the variant or file.
    pub name: String,
    /// A short title.
    pub title: String,
    /// A one-sentence summary, used unless one can be derived from the trace of a violation.
    pub summary: String,
    /// The input of the report: the history, verdict and trace.
    pub telling: ReportInput<'a>,
    /// The clients that should have received a response but did not, in a run with no violation.
    pub unanswered: Vec<String>,
    /// The command line that reproduces this view.
    pub command: String,
    /// The seed and fingerprint of a run, or `None` for a recorded history.
    pub run: Option<(u64, Fingerprint)>,
    /// A verdict on a property other than linearizability, which is shown instead of the checker's verdict.
    pub ruling: Option<PropertyVerdict>,
    /// The name and title of each invariant that the trace may mention and that is not displayed by its name.
    pub invariant_titles: &'a [(&'a str, &'a str)],
}

/// The verdict of a workload that checks a property other than linearizability.
#[derive(Clone, Debug)]
pub struct PropertyVerdict {
    /// Whether the property holds, or `None` if it is undecided.
    pub is_right: Option<bool>,
    /// A one-line summary.
    pub headline: String,
    /// One sentence per violation or, if there are none, a description of what was checked.
    pub sentences: Vec<String>,
    /// The operations that show the first violation.
    pub operations: Vec<OperationId>,
}

/// Additional data for a [`View`]: what its history and trace omit, its message log and its captions. The
/// default describes a view that omits nothing.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Coverage {
    /// The interval in which the trace is complete, if it was truncated.
    pub traced: Option<(VirtualTime, VirtualTime)>,
    /// The summary of the entire history, if the view has only the operations that a [`Sampler`] selected.
    pub overview: Option<Overview>,
    /// The messages of a node program in the order sent. Unlike the trace, they include bodies and causes.
    pub messages: Vec<LoggedMessage>,
    /// The name, seed and shell command of each variant that has not been run. An editable report runs them on request.
    pub pending_variants: Vec<(String, u64, String)>,
    /// A sentence that describes anything else that the view omits.
    pub note: String,
    /// The title of each isolation or consistency level that was checked, strongest first, and whether it holds.
    pub isolation_levels: Vec<(String, bool)>,
    /// An invariant, liveness or convergence failure, on which the view is centred. It supplies the headline only through
    /// the view's [`ruling`](View::ruling).
    pub failure: Option<Failure>,
    /// Each change to a field of the state that a node program reports: the time, the node, the field, and its new value
    /// unless it was removed. These replace the state in the trace.
    pub state_changes: Vec<(VirtualTime, NodeId, String, Option<String>)>,
    /// The cause of the violation, if replays have tested it.
    pub cause: Option<anachron_report::Cause>,
    /// What the hosts of a cluster did.
    pub hosts: Option<HostActivity>,
    /// The result as the terminal shows it on standard output.
    pub text: String,
    /// The account of the result. The report shows its notices above the timeline, and adds its remarks to the `text`.
    pub account: anachron_report::notice::Account,
    /// The times of a recorded history's events, if its timestamps are event numbers.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub event_times: anachron_formats::EventTimes,
    /// The figure of a script's steps, which replaces the timeline.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub script: Option<ScriptFigure>,
    /// The scenario's captions for this run.
    pub captions: Option<Captions>,
    /// The drift of each node's clock in parts per million, or `None` if the clock has an offset or a fault
    /// may change it.
    pub clock_drifts: Vec<Option<i32>>,
}

/// The editable input of a report, which its WebAssembly module can run or check again.
#[derive(Clone, Copy, Debug)]
pub enum Source<'a> {
    /// A scenario.
    Story {
        /// The scenario as strict JSON, with a list of `variants`. The editor reads it with `JSON.parse`.
        text: &'a str,
        /// The scenario's name on the command line.
        name: &'a str,
        /// The values of each option that has a fixed set of them, by strategy and option. `None` if the WebAssembly module
        /// cannot run the scenario.
        choices: Option<&'a serde_json::Value>,
    },
    /// A recorded history.
    History {
        /// The history.
        history: &'a History,
        /// The options to check it with.
        options: &'a CheckOptions,
    },
}

/// An HTML report with one or more views.
#[derive(Clone, Debug)]
pub struct Page<'a> {
    /// The title of the scenario, or the name of the file.
    pub title: String,
    /// The views, in the order of their tabs.
    pub views: Vec<View<'a>>,
    /// The index of the view that is shown initially.
    pub open: usize,
    /// The editable input, or `None` for a read-only report, which is about 3 MB smaller.
    ///
    /// A source that the embedded WebAssembly module cannot run, such as a custom strategy or specification, is ignored.
    /// So is the source of a report that omits operations or faults.
    pub source: Option<Source<'a>>,
}

impl Page<'_> {
    /// Returns the title, or the scenario's name if it has no title.
    fn display_title(&self) -> &str {
        match self.source {
            _ if !self.title.is_empty() => &self.title,
            Some(Source::Story { name, .. }) if !name.is_empty() => name,
            _ => "Report",
        }
    }

    /// Writes the report as a self-contained HTML file. `coverage` has one entry per view, or none if all are complete.
    ///
    /// # Errors
    /// Returns an error if writing to `out` fails.
    pub fn write(&self, coverage: &[Coverage], out: &mut impl Write) -> io::Result<()> {
        html::write(self, coverage, out)
    }

    /// Draws the slides of the open view as SVG documents. Empty unless it shows a script.
    pub fn slides(&self, coverage: &[Coverage]) -> Vec<String> {
        let script = coverage.get(self.open).and_then(|coverage| coverage.script.as_ref());
        script
            .map(|script| script.slides(&data::report(self, coverage)["views"][self.open]))
            .unwrap_or_default()
    }

    /// Writes the report as an HTML fragment, for a site page that loads [`ASSETS`]. `coverage` is as for [`write`](Self::write).
    ///
    /// # Errors
    /// Returns an error if writing to `out` fails.
    pub fn write_figure(&self, coverage: &[Coverage], out: &mut impl Write) -> io::Result<()> {
        html::write_figure(self, coverage, out)
    }
}
