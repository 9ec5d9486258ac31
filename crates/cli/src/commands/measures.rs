//! What runs measured: for people a row a number, for programs an object.

use anachron_experiment::judge::Limits;
use anachron_experiment::measure::{MEASURES, Measures, Statistic, Sums, Unit, each, names};
use anachron_experiment::{Experiment, Trial};
use anachron_report::jsonl;
use anachron_report::number::digits;
use anachron_statistics::Estimate;
use serde_json::{Map, Value as Json, json};

use super::paragraph;
use crate::exit::Failure;
use crate::interrupt::INTERRUPTED;
use crate::output::Output;

/// Lists every measure.
pub(super) fn list(output: &mut Output) -> Result<(), Failure> {
    let widest = MEASURES.iter().map(|doc| doc.name.len()).max().unwrap_or(0);
    for doc in &MEASURES {
        output.text(&paragraph(&format!("{:<widest$}  ", doc.name), doc.says, output.style))?;
        let object = || {
            jsonl::line(
                "measure",
                json!({ "name": doc.name, "says": doc.says, "values": doc.has_values, "of_clients": doc.of_clients }),
            )
        };
        output.object(object)?;
    }
    output.line("")?;
    let more = "A metric with several values per run has a mean, percentiles and a maximum, such as `election.mean`, \
                `latency.read.ok.p99` and `time-behind.max`. A partial name, such as `latency.read`, selects every metric that starts with it.";
    output.text(&paragraph("", more, output.style))?;
    output.line("")?;
    let own = MEASURES.iter().filter(|doc| doc.of_clients).map(|doc| doc.name).collect::<Vec<_>>().join(", ");
    let more = format!(
        "To restrict a metric to one client, region or node, put its name first: `A:latency`, `tokyo:stale-reads`, \
         `n2:completed`. A node's value covers the operations sent to it. For a full breakdown, use `clients:latency`, \
         `regions:latency` or `nodes:latency`. These prefixes apply to the following metrics: {own}."
    );
    Ok(output.text(&paragraph("", &more, output.style))?)
}

/// The measures that are asked for; `all` is every one.
pub(super) fn wanted(asked: &[String], experiment: &Experiment) -> Result<Vec<String>, Failure> {
    let every = || MEASURES.iter().map(|doc| doc.name.to_owned()).collect::<Vec<_>>();
    if asked.iter().any(|name| name == "all") {
        let own = experiment.own.iter().map(|own| own.name.clone());
        return Ok(every().into_iter().chain(own).collect());
    }
    let mut asked = asked.to_vec();
    for own in &experiment.own {
        // What is defined is to be measured, at least as a whole.
        let is_asked = |name: &String| {
            name.split(':').next_back().is_some_and(|name| name.split('.').next() == Some(&own.name))
        };
        if !asked.iter().any(is_asked) {
            asked.push(own.usual());
        }
    }
    for name in &asked {
        if names(experiment, std::slice::from_ref(name)).is_empty() {
            let known = names(experiment, &every());
            let failure = Failure::usage(format!("this scenario has no metric named `{name}`"));
            return Err(super::campaign::suggest(failure, name, known.iter().map(String::as_str))
                .with_hint("run `anachron list --metrics` to see all metrics"));
        }
    }
    Ok(each(experiment, &asked))
}

/// Tells what one run measured.
pub(super) fn of_run(
    experiment: &Experiment,
    trial: &Trial,
    wanted: &[String],
    output: &mut Output,
) -> Result<(), Failure> {
    if wanted.is_empty() {
        return Ok(());
    }
    let again;
    let trial = if experiment.own.iter().any(|own| own.of_events) {
        again = experiment.trial(trial.seed, Limits::default(), &INTERRUPTED);
        &again
    } else {
        trial
    };
    let mut sums = Sums::default();
    sums.add(&Measures::with_groups(experiment, trial, wanted));
    let numbers = sums.statistics(wanted);
    let widest = numbers.iter().map(|one| one.name.len()).max().unwrap_or(0);
    for one in &numbers {
        // One run knows nothing of chance.
        let value = shown(one.unit, one.estimate.without_interval(), "");
        output.line(&format!("{:<widest$}  {value}", one.name))?;
    }
    output.object(|| {
        let numbers =
            numbers.iter().map(|one| (one.name.clone(), number(one.unit, one.estimate.value).into()));
        jsonl::line("measures", Json::Object(numbers.collect()))
    })?;
    Ok(())
}

/// By how much a number in its own unit is multiplied to be shown, and what stands behind it.
pub(super) fn scale(unit: Unit) -> (f64, &'static str) {
    match unit {
        Unit::Share => (100.0, " %"),
        Unit::Time => (1e-6, " ms"),
        Unit::Count => (1.0, ""),
    }
}

/// `4.1 ms (3.9–4.3)`
pub(super) fn shown(unit: Unit, estimate: Estimate, dash: &str) -> String {
    let (by, name) = scale(unit);
    let value = format!("{}{name}", digits(estimate.value * by));
    let Some((low, high)) = estimate.interval else { return value };
    let high = if high.is_infinite() { "?".to_owned() } else { digits(high * by) };
    // A negative end would run into the dash.
    let dash = if low < 0.0 || high.starts_with('-') { " to " } else { dash };
    format!("{value} ({}{dash}{high})", digits(low * by))
}

/// As [`shown`], of a difference: that of two shares is in points of a hundred.
pub(super) fn difference(unit: Unit, estimate: Estimate, dash: &str) -> String {
    let said = shown(unit, estimate, dash);
    let is_one = said.trim_start_matches('-').starts_with("1 %");
    said.replace(" %", if is_one { " point" } else { " points" })
}

/// A number for programs: times are in milliseconds.
pub(super) fn number(unit: Unit, value: f64) -> f64 {
    if unit == Unit::Time { value / 1e6 } else { value }
}

/// `{"value":…,"low":…,"high":…,"unit":"ms"}`
fn object(unit: Unit, estimate: Estimate) -> Json {
    let (low, high) = estimate.interval.unzip();
    let name = match unit {
        Unit::Share => "share",
        Unit::Time => "ms",
        Unit::Count => "count",
    };
    json!({
        "value": number(unit, estimate.value),
        "low": low.map(|low| number(unit, low)),
        "high": high.filter(|high| high.is_finite()).map(|high| number(unit, high)),
        "unit": name,
    })
}

/// All numbers, each under its name.
pub(super) fn objects(statistics: &[Statistic]) -> Map<String, Json> {
    statistics.iter().map(|one| (one.name.clone(), object(one.unit, one.estimate))).collect()
}
