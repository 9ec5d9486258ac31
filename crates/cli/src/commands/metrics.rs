//! Lists the metrics, and prints those of a single run.

use std::sync::atomic::Ordering;

use anachron::sweeps::metrics::{self, built_in_metrics};
use anachron::{Experiment, RunResult};
use anachron_report::jsonl;
use anachron_report::notice::Notice;
use anachron_report::text::paragraph;
use serde_json::json;

use crate::exit::CliError;
use crate::interrupt::INTERRUPTED;
use crate::output::Output;

pub(super) fn list(output: &mut Output) -> Result<(), CliError> {
    let width = built_in_metrics().iter().map(|metric| metric.name.len()).max().unwrap_or(0);
    for metric in built_in_metrics() {
        output.text(&paragraph(&format!("{:<width$}  ", metric.name), metric.says, output.style))?;
        let fields = json!({
            "name": metric.name, "says": metric.says, "values": metric.has_values, "of_clients": metric.of_clients,
        });
        output.json_line(|| jsonl::line("measure", fields))?;
    }
    let groupable: Vec<&str> =
        built_in_metrics().iter().filter(|metric| metric.of_clients).map(|metric| metric.name).collect();
    let statistics = "A metric with several values per run has a mean, any percentile and a maximum, such as `election.mean`, \
        `latency.read.ok.p95` and `time-behind.max`. A partial name, such as `latency.read`, selects every metric that starts with it. \
        So does `completed`; `completed.overall` leaves out the two sides.";
    let groups = format!(
        "To restrict a metric to one client, region or node, put its name first: `A:latency`, `tokyo:stale-reads`, \
         `n2:completed`. A node is credited only with the operations that it answered. For a full breakdown, use `clients:latency`, \
         `regions:latency` or `nodes:latency`. `reads:` and `writes:` select operations by their kind, as in `writes:outage`. \
         `1s..2s:` selects a window of time, and `every-100ms:` a series of windows. These prefixes apply to the following metrics: {}. \
         `n1:messages` and `n1:bytes` count what one node sends.",
        groupable.join(", ")
    );
    let anomalies = "In a sweep, `anomalies.flip-flop` is the fraction of decided runs that contain that anomaly, \
        `violated.sequential` of those that violate that level, and `causes.partition` of those whose violation has that cause. \
        `anomalies`, `violated` and `causes` select every kind. A run may count under several.";
    for text in [statistics, anomalies, &groups] {
        output.text(&format!("\n{}", paragraph("", text, output.style)))?;
    }
    Ok(())
}

/// Prints the selected metrics of one run.
pub(super) fn print_for_run(
    experiment: &Experiment,
    run: &RunResult,
    selected: &[String],
    output: &mut Output,
) -> Result<(), CliError> {
    let sums = metrics::sums_of_run(experiment, run, selected, &INTERRUPTED);
    // An interrupt cuts short the simulations that some metrics need.
    if INTERRUPTED.load(Ordering::Relaxed) {
        return Ok(());
    }
    let statistics = sums.statistics(selected);
    output.flush()?;
    if let Some((text, hint)) = experiment.measurement_warning(selected) {
        output.notify(Notice::note("omitted-service-time", text).with_hint(hint));
    }
    output.notify_all(metrics::negative_value_failures(&sums));
    let omissions = sums.omissions(selected).into_iter();
    output.notify_all(omissions.map(|omission| Notice::note(omission.omitted.code(), omission.text)));
    output.notify_all(sums.named_caveats(selected).into_iter().map(|(code, text)| Notice::note(code, text)));
    output.notify_all(sums.max_wait().map(|wait| Notice::note("max-wait", metrics::describe_max_wait(wait))));
    if selected.is_empty() {
        return Ok(());
    }
    let width = statistics.iter().map(|statistic| statistic.name.len()).max().unwrap_or(0);
    for statistic in &statistics {
        let value = metrics::format(statistic.unit, statistic.estimate.without_interval(), "");
        output.line(&format!("{:<width$}  {value}", statistic.name))?;
    }
    Ok(output.json_line(|| jsonl::line("measures", metrics::to_json(&statistics)))?)
}
