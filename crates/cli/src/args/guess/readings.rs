//! Lists what one guessed option may mean. The caller keeps the first reading that is valid for the experiment.

use anachron::scenarios::{Flags, parse_duration};
use serde_json::json;

/// Arguments, and the names that other tools have for them. The last ones need none.
const SYNONYMS: [(&str, &[&str]); 9] = [
    ("--seeds", &["runs", "iterations", "trials", "count", "num-seeds", "test-count"]),
    ("--inject-bug", &["bug", "inject"]),
    ("--report", &["html"]),
    ("--out", &["csv"]),
    ("--threads", &["jobs", "parallel", "j"]),
    ("--fail-fast", &["stop-on-failure", "stop-on-violation", "stop-on-first", "until-failure"]),
    ("--output jsonl", &["json"]),
    ("--faults none", &["no-faults"]),
    ("", &["check", "explain", "compare"]),
];

/// The values of strategy options, and other words for them.
const VALUE_SYNONYMS: [(&str, &[&str]); 4] = [
    ("quorum", &["majority"]),
    ("any", &["follower", "followers", "replica", "replicas", "stale"]),
    ("local", &["follower", "followers", "replica", "replicas", "stale"]),
    ("wall-clock", &["lww", "last-write-wins"]),
];

/// Words that do not change which setting a name refers to, as in `max-skew` and `drop-probability`.
const QUALIFIERS: [&str; 11] =
    ["max", "num", "count", "rate", "prob", "probability", "ms", "network", "message", "msg", "packet"];

const LATENCY: &str = "cluster.network.latency";

/// One possible meaning of an option.
pub(super) struct Reading {
    pub(super) words: Vec<String>,
    /// Whether it replaces a particular fault with random ones.
    pub(super) is_approximate: bool,
}

fn exact<'a>(words: impl IntoIterator<Item = &'a str>) -> Reading {
    Reading { words: words.into_iter().map(str::to_owned).collect(), is_approximate: false }
}

fn set(path: &str, value: impl std::fmt::Display) -> Reading {
    exact(["--set", &*format!("{path}={value}")])
}

/// Returns the readings of the option `--name`, which `is_known` if some command has it.
pub(super) fn readings(name: &str, value: Option<&str>, is_known: bool) -> Vec<Reading> {
    let mut found = Vec::from_iter(value.and_then(|value| reformat(name, value)));
    let synonym = SYNONYMS.iter().find(|(_, names)| names.contains(&name));
    let option = synonym.map_or(format!("--{name}"), |(option, _)| (*option).to_owned());
    if option.is_empty() && value.is_none_or(|value| value.starts_with("lineariz")) {
        return vec![exact([])];
    }
    if is_known || synonym.is_some() {
        found.push(exact(option.split(' ').chain(value)));
        let extension = match name {
            "report" | "html" => Some("html"),
            "plot" => Some("svg"),
            "trace" | "history" | "out" => Some("jsonl"),
            _ => None,
        };
        if let (Some(extension), None) = (extension, value) {
            found.push(exact([&*option, &format!("{name}.{extension}")]));
        }
        return found;
    }
    found.extend(strategy_options(name, value));
    if let Some(value) = value {
        let stem = name.split('-').filter(|part| !QUALIFIERS.contains(part)).collect::<Vec<_>>().join("-");
        let paths = [name, &stem].map(|name| Flags::path_of(name, crate::strategies()));
        for value in [value, &time(value)] {
            found.push(exact([&*format!("--{stem}"), value]));
            found.extend(paths.iter().flatten().map(|path| set(path, value)));
        }
        if ["heal-at", "restart-at", "recover-at"].contains(&name) {
            return fault_ends(value);
        }
    }
    let parts = || [name].into_iter().chain(name.split('-'));
    if !name.starts_with("no-") {
        found.extend(
            parts().find(|part| Flags::is_fault(part)).into_iter().flat_map(|kind| faults(kind, name, value)),
        );
    }
    found
}

/// Rewrites a value whose format or unit is not ours.
fn reformat(name: &str, value: &str) -> Option<Reading> {
    let pair = |option: &str, value: &str| Some(exact([&*format!("--{option}"), value]));
    let path_of = |name| Flags::path_of(name, crate::strategies());
    let number = value.parse::<f64>().ok();
    let range = value.split_once("..").or(value.split_once('-'));
    match (name, number, range) {
        ("set" | "vary", ..) => {
            let (path, values) = value.split_once('=')?;
            pair(name, &format!("{}={values}", path_of(path)?))
        }
        ("seeds", _, Some((first, last))) if value.contains('-') => pair(name, &format!("{first}..={last}")),
        ("output" | "format", ..) if value.starts_with("json") => pair("output", "jsonl"),
        ("output" | "format", ..) if value == "csv" => pair("out", "results.csv"),
        ("output" | "format", ..) if value == "html" => pair("report", "report.html"),
        ("min-latency" | "latency-min", ..) => {
            Some(set(LATENCY, json!({"uniform": {"low": time(value), "high": time(value)}})))
        }
        ("max-latency" | "latency-max", ..) => Some(set(&format!("{LATENCY}.uniform.high"), time(value))),
        ("output" | "out", ..) => {
            pair(if value.rsplit_once('.')?.1 == "html" { "report" } else { "out" }, value)
        }
        ("duration", Some(_), _) => pair(name, &format!("{value}s")),
        ("latency" | "clock-skew", Some(_), _) => pair(name, &format!("{value}ms")),
        ("loss", Some(percent), _) if percent > 1.0 => pair(name, &format!("{value}%")),
        ("latency", _, Some((low, high))) => {
            let unit =
                Some(high.trim_start_matches(|c: char| !c.is_alphabetic())).filter(|unit| !unit.is_empty());
            let time = |text: &str| {
                if text.parse::<f64>().is_ok() {
                    [text, unit.unwrap_or("ms")].concat()
                } else {
                    text.to_owned()
                }
            };
            pair(name, &json!({"uniform": {"low": time(low), "high": time(high)}}).to_string())
        }
        ("read-ratio" | "write-ratio", Some(share), _) => {
            let reads = (if name == "read-ratio" { share } else { 1.0 - share } * 100.0).round();
            Some(set(
                "clients.*.workload.mix",
                format_args!(r#"{{"read":{reads},"write":{}}}"#, 100.0 - reads),
            ))
        }
        ("quorum", ..) => {
            let size = meanings(value).last()?;
            Some(exact([
                "--set",
                &*format!("strategy.options.r={size}"),
                "--set",
                &format!("strategy.options.w={size}"),
            ]))
        }
        _ if value.contains(',') && !value.starts_with(['{', '[']) => {
            // A flag that takes the list itself also adjusts the fields that depend on it.
            let takes_list = name == "strategy" || Flags::default().set(name, "1").is_ok();
            if takes_list { None } else { pair("vary", &format!("{}={value}", path_of(name)?)) }
        }
        _ => None,
    }
}

/// Reads a bare number as milliseconds.
fn time(text: &str) -> String {
    text.to_owned() + if text.parse::<f64>().is_ok() { "ms" } else { "" }
}

/// Returns a word, and the values of strategy options that it may stand for.
fn meanings(word: &str) -> impl Iterator<Item = &str> {
    let synonyms = VALUE_SYNONYMS.iter().filter(move |(_, words)| words.contains(&word));
    [word].into_iter().chain(synonyms.map(|(value, _)| *value))
}

/// Reads `--NAME`, `--no-NAME`, `--CHOICE` or `--ANYTHING CHOICE` as an option of some strategy. A choice may be abbreviated.
fn strategy_options(name: &str, value: Option<&str>) -> Vec<Reading> {
    let mut options: Vec<_> = crate::strategies()
        .iter()
        .flat_map(|entry| entry.options.iter().map(move |option| (entry, option)))
        .collect();
    let is_named = |option: &str| option.replace('_', "") == name.trim_start_matches("no-").replace('-', "");
    options.sort_by_key(|(_, option)| !is_named(option.name));
    let mut found = Vec::new();
    for (entry, option) in options {
        let choices = || entry.option_words(option.name).into_iter();
        let values: Vec<&str> = match value {
            None if is_named(option.name) && name.starts_with("no-") => vec!["false", "never"],
            None if is_named(option.name) => {
                choices().filter(|choice| *choice != option.default).chain(["true"]).collect()
            }
            None if name.starts_with("no-") => Vec::new(),
            // A fault's target, such as `leader`, and a quorum's size are not choices of other options.
            _ if !is_named(option.name)
                && (name.split('-').any(Flags::is_fault) && !name.starts_with("clock")
                    || option.name.len() == 1) =>
            {
                Vec::new()
            }
            _ => {
                let word = value.or(name.split('-').next()).unwrap_or_default();
                let fits = |choice: &&str| {
                    meanings(word).any(|word| {
                        word.len() > 2 && (choice.starts_with(word) || choice.ends_with(&format!("-{word}")))
                    })
                };
                choices().filter(fits).collect()
            }
        };
        found.extend(values.iter().map(|value| set(&format!("strategy.options.{}", option.name), value)));
    }
    found
}

/// Reads an option such as `--partition`, `--crash leader@2s` or `--partition-at 2s`, whose `name` contains the fault's `kind`.
fn faults(kind: &str, name: &str, value: Option<&str>) -> Vec<Reading> {
    let mut found = Vec::new();
    let targets_leader = [name, value.unwrap_or_default()].iter().any(|text| text.contains("leader"));
    let typed = value.unwrap_or_default();
    let (target, at) =
        typed.split_once('@').unwrap_or(if name.ends_with("-at") { ("n1", typed) } else { (typed, "1s") });
    let target = if targets_leader && target != typed { "leader" } else { target };
    let fault = match (kind, target.parse::<u8>()) {
        _ if targets_leader && target == typed => None,
        ("partition", _) => Some(("partition", groups(target))),
        ("crash" | "crashes" | "kill", Ok(count)) if kind == name => Some((
            "crash",
            json!({"nodes": (1..=count).map(|number| format!("n{number}")).collect::<Vec<_>>()}),
        )),
        ("crash" | "kill", _) => Some(("crash", json!({"nodes": target}))),
        (kind, _) => Some((kind, json!(target))),
    };
    if let Some((kind, targets)) = fault {
        found.push(exact([
            "--faults",
            "none",
            "--set",
            &*format!("faults={}", json!([{"at": time(at), kind: targets}])),
        ]));
    }
    if name.ends_with("-duration") {
        found.extend(
            ["faults.0", &format!("fault_plan.kinds.{kind}")]
                .map(|fault| set(&format!("{fault}.lasting"), time(typed))),
        );
    }
    let is_approximate = value.is_some_and(|value| !["leader", "random", "true"].contains(&value));
    if targets_leader {
        let kind = if kind == "partition" { "isolate" } else { kind };
        found.push(Reading { is_approximate, ..exact(["--faults", &*format!("leader-{kind}")]) });
    }
    found.push(Reading { is_approximate, ..exact(["--faults", kind]) });
    found
}

/// Reads the sides of a partition, such as `leader` or `1,2|3,4,5`, or their sizes, such as `2:3`. Nodes may be numbered from 0.
fn groups(text: &str) -> serde_json::Value {
    let counts: Option<Vec<usize>> = text.split(['|', '/', ':']).map(|size| size.parse().ok()).collect();
    if let Some(counts) = counts.filter(|counts| counts.len() > 1) {
        let mut nodes = (1..=u8::MAX).map(|number| format!("n{number}"));
        return counts.iter().map(|&size| nodes.by_ref().take(size).collect::<Vec<_>>()).collect();
    }
    let sides: Vec<Vec<&str>> = text.split(['|', '/', ':']).map(|side| side.split(',').collect()).collect();
    let offset = u32::from(sides.iter().flatten().any(|node| *node == "0"));
    let name = |node: &&str| {
        node.parse::<u16>().map_or((*node).to_owned(), |number| format!("n{}", u32::from(number) + offset))
    };
    match &sides[..] {
        [side] => json!([side, ["rest"]]),
        _ => sides.iter().map(|side| side.iter().map(name).collect::<Vec<_>>()).collect(),
    }
}

/// Reads the time at which the fault of an earlier option ends. The run may have to be longer.
fn fault_ends(value: &str) -> Vec<Reading> {
    let end = time(value);
    let Ok(nanos) = parse_duration(&end) else { return Vec::new() };
    let duration = format!("{}ms", nanos.0 / 1_000_000 * 2);
    let changes = ["faults.0.until", "faults.0.crash.restart"].map(|path| format!("{path}={end}"));
    changes
        .iter()
        .flat_map(|change| [exact(["--set", &**change]), exact(["--set", change, "--duration", &duration])])
        .collect()
}
