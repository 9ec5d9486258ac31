//! Lets a test of a cluster (`cluster/` in `anachron`) correct its client's history, and show the check beside its own trace.
//!
//! They are functions and not methods, because the `anachron` crate re-exports the types but not this module.

use anachron_checker::HistoryVerdict;
use anachron_formats::Parsed;
use anachron_report::{CauseLine, ReportInput, Style};

use crate::check::{Checker, Error, Input, Model, Report};

/// Returns what has been read, so that the caller can correct it before the check.
pub fn parsed_mut(input: &mut Input) -> &mut Parsed {
    &mut input.0.parsed
}

/// Returns the model with which `checker` would check `input`.
///
/// # Errors
/// Fails if no model is chosen and none can be inferred.
pub fn model(checker: &Checker, input: &Input) -> Result<Model, Error> {
    checker.resolve_model(&input.0.parsed)
}

/// Returns the title of the guarantee that was checked in place of linearizability, if there is one.
pub fn guarantee_title(report: &Report) -> Option<&'static str> {
    report.guarantee().map(|(title, _)| title)
}

/// Returns the lines that explain a violation of that guarantee, or why it is undecided.
pub fn guarantee_evidence(report: &Report) -> Option<Vec<String>> {
    report.guarantee_evidence()
}

/// Returns the verdict that an HTML report shows in place of the one on linearizability.
#[cfg(feature = "html")]
pub fn guarantee_ruling(report: &Report) -> Option<anachron_page::PropertyVerdict> {
    report.guarantee_ruling()
}

/// Returns the text of a report. Unless `cause` is empty, it replaces the cause that the history alone shows.
pub fn text_with_cause(report: &Report, cause: &[CauseLine], style: Style) -> String {
    report.text_with_cause(cause, style)
}

/// Returns the history and its verdict, without events. `fallback` is used if there is no verdict.
pub fn report_input<'a>(report: &'a Report, fallback: &'a HistoryVerdict) -> ReportInput<'a> {
    report.report_input(fallback)
}
