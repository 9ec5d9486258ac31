//! Parses and checks the history that the client has printed.

use std::ops::Range;

use anachron_formats::Note;
use anachron_formats::raw::{RawModel, raw_model};
use anachron_history::{History, TimeUnit, Timestamp};
use anachron_history_check::check::{
    Checker, Detail, Error, Input, Limits, Naming, ReadOptions, Report, Setting, Syntax,
};
use anachron_history_check::cluster_support;
use anachron_vocabulary::{Diagnostic, VirtualTime};
use serde::Deserialize;

use crate::hosts::UPTIME;
use crate::hosts::description::{ClientModel, ClusterFile, Initial};

/// The error that a timestamp may have from its conversion to a floating-point number, in nanoseconds.
const ROUNDING_ERROR: i128 = 1_000;

/// Spells a setting as a field of the cluster file, or as the option that applies it to the run or to its saved history.
const SYNTAX: Syntax = Syntax::new(|setting, value| {
    let text = match (setting, value) {
        (Setting::Model, "") => "model".to_owned(),
        (Setting::Model, name) => format!("model = \"{name}\""),
        (Setting::Initial, "") => "initial".to_owned(),
        (Setting::Initial, "any") => "initial = \"any\"".to_owned(),
        (Setting::Initial, value) if is_valid_initial(value) => format!("initial = {value}"),
        (Setting::Initial, value) => {
            format!("anachron check --initial {}", anachron_history::shell::quote(value.as_ref(), false))
        }
        (Setting::Level, name) => format!("expect = \"{name}\""),
        (Setting::Budget, time) => format!("--budget {time}"),
        (Setting::Memory, size) => format!("--memory {size}"),
        (Setting::AllLevels, _) => "anachron check --levels".to_owned(),
        (Setting::Exhaustive, _) => "anachron check --exhaustive".to_owned(),
        (Setting::FailedCas, choice) => format!("anachron check --failed-cas {choice}"),
        (Setting::Certify, file) => format!("anachron check --certificate {file}"),
        (Setting::Lag, lines) => format!("anachron check --lag {lines}"),
        _ => "anachron check --help".to_owned(),
    };
    text.trim_end().to_owned()
});

/// Returns whether a cluster file can have this JSON value or placeholder as its `initial`.
fn is_valid_initial(value: &str) -> bool {
    value.parse::<i64>().is_ok()
        || value.starts_with('"') && value != "\"any\""
        || value.bytes().all(|byte| byte.is_ascii_uppercase())
}

/// The fields that the Python client adds to the first line.
#[derive(Default, Deserialize)]
struct Header {
    model: Option<String>,
    #[serde(default)]
    negative_balances: bool,
}

/// Checks the history of a client whose `workload` lasted from its first line to the end of the run.
pub(super) fn check(
    file: &ClusterFile,
    text: &str,
    workload: Range<VirtualTime>,
    limits: Limits,
    names: &Naming,
) -> Result<Report, Diagnostic> {
    let invalid = |error| match error {
        Error::Guarantee(problem) => problem,
        Error::Ambiguous(ambiguous) => ambiguous.diagnostic(),
        error => Diagnostic::new(format!("cannot check the history that the client printed: {error}"))
            .with_hint("the client must print only its history to standard output"),
    };
    let text = if file.workload.has_history { text.trim_start() } else { "" };
    let header: Header =
        text.lines().next().and_then(|line| serde_json::from_str(line).ok()).unwrap_or_default();
    let mut options = ReadOptions::default();
    options.negative_balances = header.negative_balances;
    // A client reports a missing value as null, so an unwritten value is an anomaly.
    options.names = "no-value=".parse::<Naming>().expect("a valid rule").merge(names);
    let declared = header.model.as_deref().and_then(ClientModel::from_name);
    let mut checker = Checker::new()
        .read_options(options)
        .syntax(SYNTAX)
        .limits(limits)
        .certify(true)
        .detail(Detail::Verdict);
    let model = file.workload.model.or(declared);
    if let Some(ClientModel::Object(model)) = model {
        checker = checker.model(model);
    }
    let input = if text.is_empty() {
        Input::new(History::default())
    } else {
        Input::parse(text.as_bytes(), checker.input_options())
    };
    let mut input = input.map_err(invalid)?;
    align_timestamps(&mut cluster_support::parsed_mut(&mut input).history, file.times.epoch, workload);
    if declared.is_some() {
        cluster_support::parsed_mut(&mut input)
            .notes
            .retain(|note| !matches!(note, Note::NotRead(_) | Note::Understood(_)));
    }
    checker = match &file.workload.initial {
        Some(Initial::Value(value)) => checker.initial(value.clone()),
        Some(Initial::Any) => checker.any_initial(),
        _ => checker,
    };
    let expectation = file.workload.expectation.as_ref().filter(|_| !input.history().is_vacuous());
    let Some(expectation) = expectation else {
        return checker.check_input(input).map_err(invalid);
    };
    let model = match model {
        Some(model) => model,
        None if input.is_bank() => ClientModel::Bank,
        None if raw_model(input.history()) == Some(RawModel::Watch) => ClientModel::Watch,
        None => ClientModel::Object(cluster_support::model(&checker, &input).map_err(invalid)?),
    };
    expectation.validate(model)?;
    checker.expect(expectation.guarantee).check_input(input).map_err(invalid)
}

/// Returns the numbers of attempted and of successful transfers among JSON events. A parsed bank history has only its reads.
pub(super) fn count_transfers(text: &str) -> (u64, u64) {
    #[derive(Deserialize)]
    struct Event<'a> {
        f: &'a str,
        r#type: &'a str,
    }
    let lines = text.lines().filter(|line| line.contains("transfer"));
    let events = lines.filter_map(|line| serde_json::from_str::<Event<'_>>(line).ok());
    events.filter(|event| event.f == "transfer").fold((0, 0), |(attempted, successful), event| {
        (attempted + u64::from(event.r#type == "invoke"), successful + u64::from(event.r#type == "ok"))
    })
}

/// Returns `text` without a last line that has no line feed, which a client that was cut short may not have finished.
pub(super) fn complete_lines(text: &str) -> &str {
    &text[..text.rfind('\n').map_or(0, |end| end + 1)]
}

/// Converts the history's timestamps to nanoseconds since the start of the `workload`, as the times of the faults are.
///
/// Their unit and clock are those with which they lie within the run and cover most of it. The history is left as it is if there
/// are none, as with logical times. The order of timestamps that are at least a nanosecond apart does not change.
fn align_timestamps(history: &mut History, epoch: u64, workload: Range<VirtualTime>) {
    let times = || history.records.iter().flat_map(|record| [Some(record.call), record.end]).flatten();
    let (Some(first), Some(last)) = (times().min(), times().max()) else { return };
    let (scale, [start, end]) =
        (i128::from(history.time_scale()), [workload.start, workload.end].map(|time| i128::from(time.0)));
    let units: &[i128] = match history.time_unit {
        TimeUnit::EventIndex => &[],
        TimeUnit::Nanoseconds => &[1],
        TimeUnit::Unstated => &[1_000_000_000, 1_000_000, 1_000, 1],
    };
    // A logical clock ticks once for each call and return.
    let is_counter = scale == 1
        && usize::try_from(last.0.abs_diff(first.0)).is_ok_and(|ticks| ticks <= 2 * history.records.len());
    let nanoseconds = |time: Timestamp, unit: i128| i128::from(time.0) * unit / scale;
    let origin = |unit: i128| {
        let (first, last, tick) =
            (nanoseconds(first, unit), nanoseconds(last, unit), unit / scale + ROUNDING_ERROR);
        let has_fit = |boot: &i128| boot - tick <= first && last <= boot + end + tick;
        let of_clock = [epoch, UPTIME].map(i128::from).into_iter().find(has_fit).map(|boot| boot + start);
        // Small numbers fit a run in any small unit, so they must also fill it. Whole seconds are more likely to be a counter.
        let is_elapsed_time = first >= 0
            && (units.len() == 1
                || !is_counter
                    && unit / scale < 1_000_000_000
                    && last <= end + tick
                    && 4 * last >= end - start);
        of_clock.or(is_elapsed_time.then_some(0)).map(|origin| (unit, origin.min(first)))
    };
    let Some((unit, origin)) = units.iter().find_map(|&unit| origin(unit)) else { return };
    let convert = |time| Timestamp(i64::try_from(nanoseconds(time, unit) - origin).unwrap_or(i64::MAX));
    for record in &mut history.records {
        (record.call, record.end) = (convert(record.call), record.end.map(convert));
    }
    (history.time_unit, history.time_decimals) = (TimeUnit::Nanoseconds, 0);
}
