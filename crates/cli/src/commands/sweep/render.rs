//! Prints the results of a sweep, whose rows must already be the first subjects of the command's account.

use std::io;

use anachron::studies::Severity;
use anachron::sweeps::text::{describe_group, notes, summary_json, totals, verdict};
use anachron::sweeps::{Results, Row};
use anachron_report::notice::Notice;
use anachron_report::text::{self, paragraph};

use crate::output::Output;

/// Writes the JSON summary of each row, with the notices of that row and of the whole command.
pub(crate) fn print_summaries(results: &Results, output: &mut Output) {
    for (index, row) in results.rows().enumerate() {
        output.json_result(Some(index), || summary_json(row));
    }
}

pub(crate) fn print_results(results: &Results, output: &mut Output) -> io::Result<()> {
    print_summaries(results, output);
    let text = totals(results, &output.account(), output.layout, output.style);
    output.text(&text)?;
    output.print_notices()
}

/// Prints the totals of a search whose first failure is reported separately: one line for each cause, with the command that
/// `replay` returns for its first seed, and one for each kind of excused finding.
pub(crate) fn print_causes(
    results: &Results,
    replay: &dyn Fn(u64) -> Option<String>,
    output: &mut Output,
) -> io::Result<()> {
    let style = output.style;
    print_summaries(results, output);
    let headline = verdict(results, &output.account(), style);
    output.text(&headline)?;
    for (cause, runs, seed) in results.rows().flat_map(Row::causes) {
        output.text(&paragraph("  ", &describe_group(cause, runs, seed), style))?;
        replay(seed).map_or(Ok(()), |command| output.verbatim(&format!("    {command}\n")))?;
    }
    output.text(&(notes(results, style) + "\n"))
}

/// Names the variants whose replay command shows no failure, but only a run that diverged or was stuck.
pub(super) fn note_harmless_replays(results: &Results, output: &Output) {
    let is_harmless = |variant: &&str| {
        let mut rows = results.rows().filter(|row| row.variant() == *variant);
        rows.find(|row| row.first_failure().is_some()).is_some_and(|row| {
            row.severity() <= Severity::Empty
                && row.summary().violations + row.summary().undecided + row.failed() + row.unexpected() == 0
        })
    };
    for variant in results.variants().into_iter().filter(is_harmless) {
        let text = format!(
            "the replay of `{}` shows a run that diverged or was stuck, which is a failure only if `expect` forbids it",
            text::sanitize(variant, output.style)
        );
        output.notify(Notice::note("harmless-replay", text));
    }
}
