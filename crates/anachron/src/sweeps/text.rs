//! Describes the results of a sweep or a campaign for people.

mod coverage;
mod headline;
mod remarks;
mod tables;

use anachron_report::Style;
use anachron_report::text::paragraph;

use super::Results;
pub use coverage::{exercised, notes, warnings};
pub use headline::verdict;
pub(crate) use remarks::describe_anomaly;
pub use remarks::{caveats, describe_group};
pub use tables::{Table, dash, metrics_table};

/// Returns the verdict, the tables and the remarks. If `is_brief`, it omits the kinds of anomaly, and what the rows that passed have exercised.
pub fn totals(results: &Results, is_brief: bool, style: Style) -> String {
    let remarks = if is_brief {
        paragraphs(&results.rows().flat_map(|row| remarks::remarks(results, row)).collect::<Vec<_>>(), style)
    } else {
        paragraphs(&remarks::all_remarks(results), style) + &exercised(results, style)
    };
    let mut sections = vec![
        verdict(results, style),
        tables::summary_table(results, style).text,
        metrics_table(results, style).text,
        remarks,
    ];
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

fn paragraphs(texts: &[String], style: Style) -> String {
    texts.iter().map(|text| paragraph("", text, style)).collect()
}
