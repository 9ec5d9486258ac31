//! Describes the results of a sweep or a campaign for people.

mod comparison;
mod counts;
mod coverage;
mod fit;
mod headline;
mod metrics;
mod remarks;
mod tables;

use anachron_report::Style;
use anachron_report::notice::Account;
use anachron_report::text::paragraph;
pub use comparison::comparison;
pub use coverage::exercised;
pub(super) use headline::summary;
pub use headline::{injected_bugs, verdict};
pub use metrics::metrics_section;
pub use remarks::describe_anomaly;
pub use remarks::{describe_group, notes};
pub(super) use tables::{dash, failed, name_rows};

use super::Results;
pub use super::records::summary_json;

/// What [`totals`] prints, and how.
#[derive(Clone, Copy, Default)]
#[allow(clippy::struct_excessive_bools)] // the parts of the output are independent
pub struct Layout {
    /// Whether to omit the kinds of anomaly, and what the rows that passed have exercised.
    pub is_brief: bool,
    /// Whether to omit only what the rows have exercised.
    pub omits_exercised: bool,
    /// Whether to omit the table of metrics, because they were collected only for a plot.
    pub omits_metrics: bool,
    /// Whether to print the columns of zeros, every legend and three digits of each figure.
    pub is_full: bool,
}

/// Returns the headline of the sweep's `account`, the tables and the remarks.
pub fn totals(results: &Results, account: &Account, layout: Layout, style: Style) -> String {
    // The answer to a measurement is its table of metrics, which takes over any counts that are not zero.
    let is_measurement = !layout.is_full && !layout.omits_metrics && !results.statistic_names().is_empty();
    let is_varied = results.rows().len() > results.variants().len();
    let layout = Layout {
        is_brief: layout.is_brief || is_measurement,
        omits_exercised: layout.omits_exercised || is_varied && !layout.is_full,
        ..layout
    };

    let mut remarks = remarks::all_remarks(results, layout, style) + &notes(results, style);
    if !layout.is_brief && !layout.omits_exercised {
        remarks += &exercised(results, style);
    }
    let mut counts = counts::columns(results, layout, style);
    let mut sections = vec![verdict(results, account, style)];
    if is_measurement {
        counts.retain(|column| {
            column.is_unusual && !results.statistic_names().iter().any(|name| name == column.heading)
        });
        sections.push(metrics::metrics_text(results, &counts, layout, style) + &remarks);
    } else {
        sections.push(counts::table(results, &counts, style));
        sections.push(metrics::metrics_text(results, &[], layout, style));
        sections.push(remarks);
    }
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// Converts the first letter to upper case.
pub fn capitalize(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}

fn paragraphs(texts: &[String], style: Style) -> String {
    texts.iter().map(|text| paragraph("", text, style)).collect()
}
