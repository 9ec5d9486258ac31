//! Parsers for argument values, such as verdicts, seed ranges, scenario overrides, plot options, durations and sizes.
//!
//! clap names the option and the rejected value, so an error here only needs to state what was expected.

use std::num::NonZeroUsize;
use std::time::Duration;

use anachron::Diagnostic;
use anachron::check::{AnomalyKind, Guarantee, Value, VerdictKind};
use anachron::scenarios::{Change, did_you_mean, parse_duration};
use anachron::studies::find_anomaly;
use anachron::sweeps::Shard;
use anachron_report::plot::Axis;
use clap::builder::{PossibleValuesParser, TypedValueParser};

/// The expected result of a check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Expected {
    /// The verdict.
    pub verdict: VerdictKind,
    /// The expected anomaly, or `None` to accept any.
    pub kind: Option<AnomalyKind>,
    /// The guarantee that must hold. If set, it is checked instead of `verdict`.
    pub level: Option<Guarantee>,
}

impl Expected {
    /// Returns the command-line form, such as `not-linearizable:stale-read`.
    pub(crate) fn name(self) -> String {
        if let Some(level) = self.level {
            return level.to_string();
        }
        let kind = self.kind.map_or(String::new(), |kind| format!(":{}", kind.name()));
        format!("{}{kind}", self.verdict.name())
    }
}

/// A range of seeds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Seeds {
    /// The first seed.
    pub first: u64,
    /// The end of the range (exclusive).
    pub end: u64,
}

/// The initial value of each object.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Initial {
    /// A specific value.
    Value(Value),
    /// Any value consistent with the history, chosen separately for each object.
    Any,
}

pub(super) fn parse_initial(text: &str) -> Result<Initial, Diagnostic> {
    if text == "any" { Ok(Initial::Any) } else { parse_value(text).map(Initial::Value) }
}

/// Returns a parser for the names in a table.
pub(super) fn named_value_parser<T: Clone + Send + Sync + 'static, const N: usize>(
    table: [(&'static str, T); N],
) -> impl TypedValueParser<Value = T> {
    let names = PossibleValuesParser::new(table.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    names.map(move |name| {
        let found = table.iter().find(|(known, _)| *known == name);
        found.expect("clap accepts only names in the table").1.clone()
    })
}

pub(crate) fn parse_expected(text: &str) -> Result<Expected, Diagnostic> {
    let (verdict_name, kind) =
        text.split_once(':').map_or((text, None), |(verdict_name, kind)| (verdict_name, Some(kind)));
    let verdicts = [VerdictKind::Linearizable, VerdictKind::NotLinearizable, VerdictKind::Undecided];
    let verdict = verdicts
        .into_iter()
        .find(|verdict| verdict.name() == verdict_name)
        .ok_or_else(|| {
        let hint = Guarantee::from_name(text).map(|guarantee| {
            format!("to check a guarantee, save a run with `run --history FILE` and use `check FILE --expect {guarantee}`")
        });
        Diagnostic::new("expected `linearizable`, `not-linearizable` or `undecided`").with_hints(hint)
    })?;
    let Some(kind) = kind else { return Ok(Expected { verdict, kind: None, level: None }) };
    if verdict != VerdictKind::NotLinearizable {
        return Err(Diagnostic::new("only `not-linearizable` can name an anomaly")
            .with_hint(format!("use `{verdict_name}` on its own")));
    }
    let anomaly = find_anomaly(kind).ok_or_else(|| {
        let names: Vec<&str> = AnomalyKind::ALL.iter().map(|kind| kind.name()).collect();
        let suggestion = did_you_mean(kind, &names);
        Diagnostic::new(format!("unknown anomaly `{kind}`"))
            .with_hints(suggestion)
            .with_hint("run `anachron list --anomalies` to see all anomalies")
    })?;
    Ok(Expected { verdict, kind: Some(anomaly), level: None })
}

/// Parses an expected verdict or a required guarantee.
pub(super) fn parse_expected_or_level(text: &str) -> Result<Expected, Diagnostic> {
    parse_expected(text).or_else(|error| match parse_guarantee(text) {
        Ok(level) => Ok(Expected { verdict: VerdictKind::Linearizable, kind: None, level: Some(level) }),
        Err(_) if text.contains(':') => Err(error),
        Err(unknown) => Err(unknown.with_hint("for a verdict, ").followed_by(error)),
    })
}

/// Parses a guarantee, given by its Anachron, SQL, Elle or Maelstrom name.
pub(super) fn parse_guarantee(text: &str) -> Result<Guarantee, Diagnostic> {
    if text.contains(',') {
        return Err(
            Diagnostic::new("only one guarantee can be required").with_hint("run the command once for each")
        );
    }
    Guarantee::from_name(text.trim()).ok_or_else(|| unknown_guarantee(text, Guarantee::standard()))
}

/// Returns the error for a name that is not that of one of `choices`.
pub(super) fn unknown_guarantee(text: &str, choices: impl Iterator<Item = Guarantee>) -> Diagnostic {
    let names: Vec<String> = choices.map(|guarantee| guarantee.to_string()).collect();
    Diagnostic::new("unknown guarantee")
        .with_hints(did_you_mean(text, &names))
        .with_hint(format!("the guarantees are {}", names.join(", ")))
}

/// Parses `VARIANT=N`.
pub(super) fn parse_extra_nodes(text: &str) -> Result<(String, u16), String> {
    let parse = |(variant, count): (&str, &str)| {
        Some((variant.to_owned(), count.parse().ok().filter(|&count| count > 0)?))
    };
    text.split_once('=')
        .and_then(parse)
        .ok_or_else(|| "expected a variant and a positive number, such as `chain=1`".to_owned())
}

/// Parses `PATH=VALUE`.
pub(super) fn parse_change(text: &str) -> Result<Change, String> {
    let (path, value) =
        text.split_once('=').ok_or("expected PATH=VALUE, such as `cluster.network.latency=5ms`")?;
    Ok(Change::new(path, value))
}

/// The values to sweep for one scenario field or one list in its `settings`.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct VariedParameter {
    /// The field's path, or the list's name.
    pub path: String,
    /// One override per value. If empty, every entry of the list is used.
    pub changes: Vec<Change>,
}

impl VariedParameter {
    /// Returns the overrides or, for an entire list of presets, one whose value is `null`.
    pub(crate) fn settings(&self) -> Vec<Change> {
        if self.changes.is_empty() { vec![Change::new(&self.path, "null")] } else { self.changes.clone() }
    }
}

/// Parses `PATH=V1,V2,…`, or the name of a list of settings.
pub(super) fn parse_vary(text: &str) -> Result<VariedParameter, Diagnostic> {
    let Some((path, values)) = text.split_once('=') else {
        if text.is_empty() || text.contains(['.', '[', ',']) {
            return Err(Diagnostic::new(
                "expected PATH=VALUES or the name of a list in the scenario's `settings`",
            )
            .with_hint("for example, use `--vary cluster.network.latency=1ms,5ms,20ms`"));
        }
        return Ok(VariedParameter { path: text.to_owned(), changes: Vec::new() });
    };
    let parts = split_values(values);
    if let Some(empty) = parts.iter().position(|part| part.trim().is_empty()) {
        return Err(format!("value {} of `{path}` is empty", empty + 1).into());
    }
    let changes: Vec<Change> = parts.iter().map(|value| Change::new(path, value.trim())).collect();
    let mut seen = std::collections::HashSet::new();
    match changes.iter().find(|change| !seen.insert(&change.value)) {
        Some(duplicate) => Err(format!("duplicate value `{duplicate}`").into()),
        None => Ok(VariedParameter { path: path.to_owned(), changes }),
    }
}

/// Splits the values of `--vary` at the commas that are outside brackets, braces and quotes.
pub(super) fn split_values(values: &str) -> Vec<String> {
    let (mut depth, mut is_quoted, mut is_escaped) = (0_usize, false, false);
    let mut parts = vec![String::new()];
    for c in values.chars() {
        match c {
            ',' if depth == 0 && !is_quoted => {
                parts.push(String::new());
                continue;
            }
            '"' if !is_escaped => is_quoted = !is_quoted,
            '[' | '{' if !is_quoted => depth += 1,
            ']' | '}' if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        is_escaped = c == '\\' && !is_escaped;
        parts.last_mut().expect("`parts` is never empty").push(c);
    }
    parts
}

/// Parses the value of `--label`: a name and its label, separated by `=`.
pub(super) fn parse_label(text: &str) -> Result<(String, String), String> {
    let (name, label) =
        text.split_once('=').ok_or("expected NAME=TEXT, such as `stale-reads=Stale reads`")?;
    Ok((name.to_owned(), label.to_owned()))
}

/// Parses the value of `--axis`: a name, `=`, and then `0..50`, `log`, `linear`, or a comma-separated range
/// and scale.
pub(super) fn parse_axis(text: &str) -> Result<(String, Axis), String> {
    let invalid = || {
        "expected NAME=AXIS, such as `stale-reads=0..50`, `stale-reads=log` or `stale-reads=1..100,log`"
            .to_owned()
    };
    let (name, spec) = text.split_once('=').ok_or_else(invalid)?;
    let mut axis = Axis::default();
    for part in spec.split(',') {
        match part.trim() {
            "log" => axis.is_logarithmic = Some(true),
            "linear" => axis.is_logarithmic = Some(false),
            range => {
                let (low, high) = range.split_once("..").ok_or_else(invalid)?;
                let number = |end: &str| end.trim().parse().ok().filter(|end: &f64| end.is_finite());
                let range = number(low).zip(number(high)).filter(|(low, high)| low < high);
                axis.ends = Some(range.ok_or_else(invalid)?);
            }
        }
    }
    if axis.is_logarithmic == Some(true) && axis.ends.is_some_and(|(low, _)| low <= 0.0) {
        return Err("a logarithmic axis must start above zero".to_owned());
    }
    Ok((name.to_owned(), axis))
}

pub(super) fn parse_shard(text: &str) -> Result<Shard, String> {
    let parts =
        text.split_once('/').and_then(|(number, total)| Some((number.parse().ok()?, total.parse().ok()?)));
    parts
        .and_then(|(number, total)| Shard::new(number, total))
        .ok_or_else(|| "expected N/TOTAL with N from 1 to TOTAL, such as `3/10`".to_owned())
}

/// Parses JSON exactly as the history parser does, so that the result compares equal to the same value in a history.
pub(crate) fn parse_value(text: &str) -> Result<Value, Diagnostic> {
    let json: serde_json::Value = serde_json::from_str(text).map_err(|error| {
        let option = crate::source::option("initial", &serde_json::Value::from(text).to_string());
        Diagnostic::new(format!("invalid JSON: {error}"))
            .with_hint(format!("to pass a string, quote it: {option}"))
    })?;
    Ok(anachron_report::jsonl::value(&json)?)
}

pub(super) fn parse_time(text: &str) -> Result<Duration, String> {
    // Accept `10m` as minutes. Scenario files reject it, because there it is probably a typo for `10ms`.
    let minutes = text.strip_suffix('m').map(|number| format!("{number}min"));
    let duration = parse_duration(minutes.as_deref().unwrap_or(text)).ok();
    duration
        .map(|duration| Duration::from_nanos(duration.0))
        .filter(|duration| *duration <= MAX_DURATION)
        .ok_or_else(|| {
            "expected a duration with a unit, such as `500ms`, `60s`, `10min` or `1h` (at most one year)"
                .to_owned()
        })
}

/// The longest accepted duration. Anything over a year is probably a mistake.
const MAX_DURATION: Duration = Duration::from_hours(366 * 24);

pub(super) fn parse_threads(text: &str) -> Result<NonZeroUsize, String> {
    let number = text.parse().ok().filter(|number: &NonZeroUsize| number.get() <= MAX_THREADS);
    number.ok_or_else(|| format!("expected an integer from 1 to {MAX_THREADS}"))
}

/// The maximum thread count, well above the core count of any machine.
const MAX_THREADS: usize = 4096;

pub(super) fn parse_size(text: &str) -> Result<usize, String> {
    let lower = text.to_ascii_lowercase();
    let digits = lower.find(|c: char| !c.is_ascii_digit()).unwrap_or(lower.len());
    let (number, unit) = lower.split_at(digits);
    let scale = match unit {
        "" | "b" => 1,
        "k" | "kb" | "kib" => 1 << 10,
        "m" | "mb" | "mib" => 1 << 20,
        "g" | "gb" | "gib" => 1 << 30,
        _ => 0,
    };
    let bytes = number.parse::<usize>().ok().and_then(|number| number.checked_mul(scale));
    bytes.filter(|&bytes| bytes > 0).ok_or_else(|| "expected a size such as `512MB` or `4GB`".to_owned())
}

/// Parses an integer: `1000`, `1_000`, or `1000.0` (as printed by languages without an integer type).
pub(super) fn parse_integer(text: &str) -> Result<u64, String> {
    let (integer, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let is_integer = !fraction.is_empty() && fraction.bytes().all(|digit| digit == b'0');
    let number = integer.trim().replace('_', "").parse().ok().filter(|_| is_integer);
    number.ok_or_else(|| format!("expected an integer from 0 to {}", u64::MAX))
}

/// Parses a positive integer, in any form that [`parse_integer`] accepts.
pub(super) fn parse_count(text: &str) -> Result<u64, String> {
    parse_integer(text)
        .ok()
        .filter(|&number| number > 0)
        .ok_or_else(|| "expected a positive integer".to_owned())
}

/// Parses `N` or the equivalent range `0..N`, for commands that always start at seed 0.
pub(super) fn parse_seed_count(text: &str) -> Result<u64, String> {
    let seeds = parse_seeds(text).ok().filter(|seeds| seeds.first == 0 && seeds.end > 0);
    seeds
        .map(|seeds| seeds.end)
        .ok_or_else(|| "expected a positive count, or a range that starts at 0, such as `0..1000`".to_owned())
}

/// Parses a range of seeds, or a count `N` as `0..N`.
pub(super) fn parse_seeds(text: &str) -> Result<Seeds, String> {
    let invalid = |_| {
        "expected a positive count or a range, such as `1000`, `0..1000` or `0..=999`; `--seed N` runs one seed".to_owned()
    };
    let number = |text: &str| parse_integer(text).map_err(invalid);
    if let Some((first, last)) = text.split_once("..=") {
        return Ok(Seeds { first: number(first)?, end: seed_after(number(last)?)? });
    }
    if let Some((first, end)) = text.split_once("..") {
        return Ok(Seeds { first: number(first)?, end: number(end)? });
    }
    Ok(Seeds { first: 0, end: parse_count(text).map_err(invalid)? })
}

/// Parses one seed as a range.
pub(super) fn parse_seed(text: &str) -> Result<Seeds, String> {
    let first = parse_integer(text)?;
    Ok(Seeds { first, end: seed_after(first)? })
}

fn seed_after(seed: u64) -> Result<u64, String> {
    seed.checked_add(1).ok_or_else(|| format!("seeds must not exceed {}", u64::MAX - 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_seed_ranges_and_integers() {
        assert_eq!(parse_seeds("0..1_000"), Ok(Seeds { first: 0, end: 1000 }));
        assert_eq!(parse_seeds("5..=9"), Ok(Seeds { first: 5, end: 10 }));
        assert_eq!(parse_seeds("42"), Ok(Seeds { first: 0, end: 42 }));
        assert_eq!(parse_seed("42"), Ok(Seeds { first: 42, end: 43 }));
        assert_eq!(parse_seeds("0.0..3.0"), Ok(Seeds { first: 0, end: 3 }));
        assert_eq!(
            (parse_integer("7.00"), parse_integer("7.5").ok(), parse_integer("7.").ok()),
            (Ok(7), None, None)
        );
        assert!(parse_count("0.0").is_err());
        for text in ["", "..", "1..", "a..b", "-1..3", "1...3", "0", "0..=18446744073709551615"] {
            assert!(parse_seeds(text).is_err(), "{text}");
        }
    }

    #[test]
    fn parses_sizes_durations_and_thread_counts() {
        assert_eq!(parse_size("4GB"), Ok(4 << 30));
        assert_eq!(parse_size("512MiB"), Ok(512 << 20));
        assert_eq!(parse_size("1000"), Ok(1000));
        assert!(
            parse_size("lots").is_err() && parse_size("0").is_err() && parse_size("99999999999999G").is_err()
        );
        assert!(parse_size("5bib").is_err() && parse_size("-1").is_err() && parse_size("").is_err());
        assert_eq!(parse_time("10m"), Ok(Duration::from_mins(10)));
        assert_eq!(parse_time("1.5s"), Ok(Duration::from_millis(1500)));
        assert_eq!(parse_time("1h"), Ok(Duration::from_hours(1)));
        assert_eq!(parse_time("10min"), Ok(Duration::from_mins(10)));
        assert!(parse_time("soon").is_err() && parse_time("m").is_err() && parse_time("9999999h").is_err());
        assert!(
            parse_threads("0").is_err() && parse_threads("-1").is_err() && parse_threads("100000").is_err()
        );
    }

    #[test]
    fn initial_values_parse_like_history_values() {
        assert_eq!(parse_value("null"), Ok(Value::Null));
        assert_eq!(parse_value(" 5 "), Ok(Value::Integer(5)));
        assert_eq!(parse_value("\"a\""), Ok(Value::from("a")));
        assert_eq!(parse_value("1.50"), parse_value("1.5"));
        assert_eq!(parse_value("{\"b\":1,\"a\":[2]}"), parse_value("{\"a\":[2], \n\"b\":1}"));
        for text in ["", "a", "1,2", "{\"a\":1"] {
            assert!(parse_value(text).is_err(), "{text}");
        }
    }

    #[test]
    fn varied_values_may_contain_commas() {
        let parse =
            |text| parse_vary(text).map(|varied| varied.changes.iter().map(ToString::to_string).collect());
        let ok = |texts: &[&str]| Ok(texts.iter().map(ToString::to_string).collect::<Vec<_>>());
        assert_eq!(parse("a.b=1ms, 5ms"), ok(&["a.b=1ms", "a.b=5ms"]));
        assert_eq!(parse("a=[1,2],{\"x\":[3,4]}"), ok(&["a=[1,2]", "a={\"x\":[3,4]}"]));
        assert_eq!(parse(r#"a="x,\"y",2"#), ok(&["a=x,\"y", "a=2"]));
        assert_eq!(parse_vary("timeouts"), Ok(VariedParameter { path: "timeouts".into(), changes: vec![] }));
        for text in ["", "a.b", "a=", "a=1,,2", "a=1,1"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn parses_axis_range_and_scale() {
        let axis = |ends, is_logarithmic| Ok(("a.b".to_owned(), Axis { ends, is_logarithmic }));
        assert_eq!(parse_axis("a.b=-5..50"), axis(Some((-5.0, 50.0)), None));
        assert_eq!(parse_axis("a.b=1..50,log"), axis(Some((1.0, 50.0)), Some(true)));
        assert_eq!(parse_axis("a.b=linear"), axis(None, Some(false)));
        for text in ["a", "a=", "a=5", "a=5..1", "a=0..5,log", "a=x..y"] {
            assert!(parse_axis(text).is_err(), "{text}");
        }
    }

    #[test]
    fn parses_shards() {
        assert_eq!(parse_shard("3/10"), Ok(Shard::new(3, 10).unwrap()));
        for text in ["0/10", "11/10", "3", "a/b", "1/0", ""] {
            assert!(parse_shard(text).is_err(), "{text}");
        }
    }

    #[test]
    fn parses_verdict_with_optional_anomaly() {
        let kind = Some(AnomalyKind::StaleRead);
        let stale = Expected { verdict: VerdictKind::NotLinearizable, kind, level: None };
        assert_eq!(parse_expected("not-linearizable:stale-read"), Ok(stale));
        assert!(parse_expected("linearizable:stale-read").is_err());
        assert!(parse_expected("violation").is_err());
    }
}
