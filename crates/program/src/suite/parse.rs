//! Parses and validates a suite file. `docs/teaching.md#suites` describes the format.

use std::fmt::{Display, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anachron_files::display_path;
use anachron_loader as scenarios;
use anachron_loader::Source;
use anachron_report::Style;
use anachron_scenario::strip_comments;
use serde_json::Value as Json;

use super::fields::{Fields, Problems};
use super::{Case, Suite};
use crate::{ConsistencyModel, Error, Latency, Nemesis, Program, Ratio, Test, Workload};

const SUITE_FIELDS: [&str; 4] = ["title", "allow_services", "check_invariants", "cases"];
const CASE_FIELDS: [&str; 11] = [
    "name",
    "title",
    "points",
    "scenario",
    "test",
    "workload",
    "seeds",
    "availability",
    "hint",
    "liveness_hint",
    "visibility",
];
const TEST_FIELDS: [&str; 12] = [
    "nodes",
    "concurrency",
    "time_limit",
    "rate",
    "operations",
    "key_count",
    "consistency_models",
    "latency",
    "latency_dist",
    "loss",
    "nemesis",
    "nemesis_interval",
];

const VISIBILITIES: [&str; 4] = ["visible", "after_due_date", "after_published", "hidden"];

const MAX_NAME_LENGTH: usize = 40;

/// Parses the text of the file at `path`, or returns a message for each problem.
pub(super) fn parse(text: &str, path: &Path) -> Result<Suite, Vec<String>> {
    let file = display_path(path);
    // Stripping comments preserves positions.
    let json: Json = serde_json::from_str(&strip_comments(text))
        .map_err(|error| vec![format!("{file}: invalid JSON: {error}")])?;
    let problems = Problems::new(file);
    let suite = parse_suite(&json, path, &problems);
    let messages = problems.into_messages();
    suite.filter(|_| messages.is_empty()).ok_or(messages)
}

fn parse_suite(json: &Json, path: &Path, problems: &Problems) -> Option<Suite> {
    let fields = Fields::new(json, String::new(), &SUITE_FIELDS, problems)?;
    fields.require(&["cases"]);
    let title = fields
        .text("title")
        .map_or_else(|| path.file_stem().unwrap_or_default().to_string_lossy(), Into::into);
    let allows_services = fields.get("allow_services", "`true` or `false`", Json::as_bool).unwrap_or(false);
    let checks_logs = fields.get("check_invariants", "`true` or `false`", Json::as_bool).unwrap_or(false);
    let values = fields.get("cases", "an array of at least one case", |value| {
        value.as_array().filter(|cases| !cases.is_empty())
    })?;
    let (mut names, mut cases) = (Vec::new(), Vec::new());
    for (index, value) in values.iter().enumerate() {
        let Some(case) = Fields::new(value, format!("cases[{index}]"), &CASE_FIELDS, problems) else {
            continue;
        };
        case.require(&["name", "points"]);
        let expected = format!("up to {MAX_NAME_LENGTH} lowercase letters, digits and inner hyphens");
        let name = case.get("name", &expected, |value| value.as_str().filter(|name| is_valid_name(name)));
        if let Some(name) = name.filter(|name| names.contains(name)) {
            case.reject("name", format!("another case is also named `{name}`"));
        }
        names.extend(name);
        cases.extend(parse_case(&case, name.unwrap_or_default(), path, allows_services));
    }
    for case in &mut cases {
        case.test.checks_reported_logs = checks_logs;
    }
    Some(Suite { path: path.to_owned(), title: title.into_owned(), cases })
}

fn is_valid_name(name: &str) -> bool {
    let is_word =
        |word: &str| !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    name.len() <= MAX_NAME_LENGTH && name.split('-').all(is_word)
}

/// Parses a case, with a default in place of each invalid field, so that the other fields are still validated.
fn parse_case(case: &Fields<'_>, name: &str, suite: &Path, allows_services: bool) -> Option<Case> {
    let owned_text = |field| case.text(field).map(str::to_owned);
    let (title, hint, liveness_hint) = (owned_text("title"), owned_text("hint"), owned_text("liveness_hint"));
    let points = case.integer("points", 0..=1_000_000).unwrap_or(0).into();
    let seeds = case.integer("seeds", 1..=1_000_000).unwrap_or(1).into();
    let visibility = case.choice("visibility", &VISIBILITIES.map(|name| (name, ()))).map(|(name, ())| name);
    let availability = case.number("availability", 0.0..=1.0);
    let workload = case.choice("workload", &Workload::ALL.map(|workload| (workload.name(), workload)));
    let workload = workload.map(|(_, workload)| workload);
    // The operations of a misspelled workload cannot be validated.
    let is_workload_valid = workload.is_some() || !case.has("workload");
    if case.has("scenario") == case.has("test") {
        case.reject_object("expected exactly one of the fields `scenario` and `test`");
    }
    let generated = case.object("test", &TEST_FIELDS).map(|fields| {
        let settings = parse_test(&fields, workload.unwrap_or(Workload::LinKv));
        if let Err(error) = settings.test.validated_operations()
            && is_workload_valid
        {
            fields.reject("operations", error);
        }
        (settings, None)
    });
    let scripted = case.text("scenario").and_then(|scenario| load_scenario(case, scenario, workload, suite));
    let (mut settings, file) = generated.or(scripted)?;
    if let Some(availability) = availability {
        settings = settings.with("availability", availability, |test| test.availability(availability));
    }
    let Settings { test, mut options } = settings;
    if !allows_services {
        options += " --no-services";
    }
    let mut test = test.allow_services(allows_services);
    // Nodes are not required to report their internal state, so a mistake in that state must not cost points.
    test.checks_reported_state = false;
    Some(Case {
        name: name.to_owned(),
        title,
        points,
        seeds,
        test,
        options,
        file,
        hint,
        liveness_hint,
        visibility,
    })
}

/// A test, and the options of `anachron test` that describe it.
struct Settings {
    test: Test,
    options: String,
}

impl Settings {
    fn new(workload: Workload) -> Self {
        Self { test: Test::new(Program::placeholder(), workload), options: format!(" -w {workload}") }
    }

    /// Changes the test, and adds the option that makes the same change. `value` must be safe in a shell.
    fn with(mut self, option: &str, value: impl Display, change: impl FnOnce(Test) -> Test) -> Self {
        write!(self.options, " --{option} {value}").expect("writing to a String cannot fail");
        Self { test: change(self.test), ..self }
    }
}

/// Loads a built-in scenario, or a file relative to the suite. Also returns the path of the file, if there is one.
fn load_scenario(
    case: &Fields<'_>,
    name: &str,
    workload: Option<Workload>,
    suite: &Path,
) -> Option<(Settings, Option<PathBuf>)> {
    let is_file = Path::new(name).extension().is_some() || Path::new(name).components().count() > 1;
    let file = is_file.then(|| suite.with_file_name(name));
    let source = match Source::load(file.as_deref().unwrap_or(Path::new(name))) {
        Ok(source) => source,
        Err(scenarios::Error::Invalid { name, errors }) => {
            for error in errors {
                case.reject("scenario", format!("{name}:{error}"));
            }
            return None;
        }
        Err(error) => {
            case.reject("scenario", error);
            return None;
        }
    };
    let model = source.scenario.model;
    let Some(workload) = workload.or_else(|| Workload::for_model(model)) else {
        let hint = "set `workload` to one that supports the scenario's operations";
        case.reject("scenario", format!("the `{model}` model has no default workload\nhint: {hint}"));
        return None;
    };
    let Settings { test, options } = Settings::new(workload);
    // The error's hint names the command-line option, so substitute the name of the suite's field.
    let reject = |error: &Error| case.reject("scenario", error.to_string().replace("`-w`", "`workload`"));
    let test = test.scenario(source.scenario).inspect_err(reject).ok()?;
    let name = scenarios::quote_path(file.as_deref().unwrap_or(Path::new(name)), Style::default());
    Some((Settings { test, options: format!("{options} --scenario {name}") }, file))
}

/// Parses a generated test. Its fields correspond to options of `anachron test`, and use the same units.
fn parse_test(fields: &Fields<'_>, workload: Workload) -> Settings {
    let mut settings = Settings::new(workload);
    if let Some(count) = fields.integer("nodes", 1..=100) {
        settings = settings.with("nodes", count, |test| test.nodes(count as usize));
    }
    if let Some(count) = fields.integer("concurrency", 1..=1_000) {
        settings = settings.with("concurrency", count, |test| test.clients(count as usize));
    }
    if let Some(seconds) = fields.number("time_limit", 0.001..=1e6) {
        settings = settings.with("time-limit", seconds, |test| test.duration(duration(seconds)));
    }
    if let Some(rate) = fields.number("rate", 0.0..=1e6) {
        settings = settings.with("rate", rate, |test| test.rate(rate));
    }
    if let Some(names) = fields.texts("operations") {
        settings = settings.with("operations", names.join(","), |test| test.operations(names));
    }
    if let Some(count) = fields.integer("key_count", 1..=1_000) {
        settings = settings.with("key-count", count, |test| test.keys(count as usize));
    }
    let expected = "an array of consistency models, such as [\"serializable\"]";
    if let Some((names, models)) = fields.get("consistency_models", expected, parse_models) {
        settings =
            settings.with("consistency-models", names.join(","), |test| test.consistency_models(models));
    }
    parse_network_and_faults(fields, settings)
}

fn parse_models(value: &Json) -> Option<(Vec<&str>, Vec<ConsistencyModel>)> {
    let parse = |name| {
        let model = ConsistencyModel::from_name(Json::as_str(name)?)?;
        Some((model.name(), model))
    };
    value.as_array().filter(|names| !names.is_empty())?.iter().map(parse).collect()
}

/// Parses the fields of a generated test that describe its network and its faults.
fn parse_network_and_faults(fields: &Fields<'_>, mut settings: Settings) -> Settings {
    let (name, distribution) = fields.choice("latency_dist", &Latency::ALL).unwrap_or(Latency::ALL[0]);
    if let Some(millis) = fields.number("latency", 0.0..=1e6) {
        let value = format!("{millis} --latency-dist {name}");
        settings = settings.with("latency", value, |test| test.latency(duration(millis / 1e3), distribution));
    }
    let expected = "a probability, such as \"1/100\"";
    if let Some(loss) = fields.get("loss", expected, |value| value.as_str()?.parse::<Ratio>().ok()) {
        settings = settings.with("loss", loss, |test| test.loss(loss));
    }
    let words = fields.texts("nemesis").unwrap_or_default();
    let (names, nemeses): (Vec<_>, Vec<_>) =
        words.iter().filter_map(|word| fields.look_up("nemesis", word, &Nemesis::ALL)).unzip();
    if !names.is_empty() {
        settings =
            settings.with("nemesis", names.join(","), |test| nemeses.into_iter().fold(test, Test::nemesis));
    }
    if let Some(seconds) = fields.number("nemesis_interval", 0.001..=1e6) {
        settings =
            settings.with("nemesis-interval", seconds, |test| test.nemesis_interval(duration(seconds)));
    }
    settings
}

/// Converts seconds to a duration, truncating to nanoseconds as `anachron test` does. Rounding could give the
/// replay command a different run.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // the fields' ranges bound every value
fn duration(seconds: f64) -> Duration {
    Duration::from_nanos((seconds * 1e9) as u64)
}
