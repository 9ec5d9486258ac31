//! Renders the details of a run as JSON Lines.

use anachron_history_check::check::analysis::Evidence;
use anachron_report::{Cause, Failure, FailureTrace, ReportInput, Style, jsonl};

/// Returns a record for each operation and each step of the walkthrough, and then for the explanation and the `failure`.
pub fn json_details<'a>(
    input: ReportInput<'a>,
    cause: Option<&Cause>,
    failure: Option<&Failure>,
) -> impl Iterator<Item = String> + use<'a> {
    let content = &input.content(cause, Style::default());
    let steps = (1..).zip(&content.moments.all);
    let mut trailing: Vec<String> =
        steps.map(|(n, step)| jsonl::walkthrough_step(n, step, &content.moments.orders)).collect();
    trailing.extend(Evidence { input, content }.json_lines(cause));
    trailing.extend(
        failure.map(|failure| FailureTrace::new(&input, failure, Style::default()).json_line(&input)),
    );

    let history = input.history;
    history.iter().map(|(id, _)| jsonl::operation(history, id, None)).chain(trailing)
}
