//! The argument-dependent parts of the output of `anachron run`: the header and suggested commands.

use anachron::check::VerdictKind;
use anachron::runs::{
    Advice, MAX_OTHER_VARIANTS, Report, Severity, StrategyChange, Suggestion, strategy_line,
};
use anachron::scenarios::{changeable_fields, quote, quote_path};
use anachron::{ClientPlan, Scenario, Value, Variant};
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_report::text::{self, paragraph};
use anachron_report::{Style, jsonl};

use crate::args::RunArgs;

/// The minimum number of free columns needed to print a variant's description beside its name instead of
/// below it.
const MIN_DESCRIPTION_WIDTH: usize = 30;

/// Returns the title and the variant line, which are printed before the run starts.
pub(super) fn header(
    scenario: &Scenario,
    variant: &Variant,
    seed: u64,
    args: &RunArgs,
    style: Style,
) -> String {
    let title = if scenario.title.is_empty() { &scenario.id } else { &scenario.title };
    let (name, strategy) = (&variant.name, &variant.strategy.name);
    if scenario.has_steps() {
        return script_header(title, variant, style);
    }
    let mut parts = vec![
        if name == strategy { name.clone() } else { format!("{name} ({strategy})") },
        count(scenario.cluster.nodes.len() as u64, "node"),
        count(ClientPlan::group_by_process(&scenario.clients).len() as u64, "client"),
        format!("seed {seed}"),
    ];
    parts.extend(args.overrides.bugs.iter().map(|bug| format!("injected bug {bug}")));
    // Break lines only between parts, so that a part such as `seed 1` can be found by searching the output.
    let mut lines: Vec<String> = Vec::new();
    for part in parts.iter().map(|part| text::sanitize(part, style)) {
        match lines.last_mut() {
            Some(line) if text::width(line) + text::width(&part) + 3 <= style.width => {
                *line += &(", ".to_owned() + &part);
            }
            Some(_) => lines.push(format!("         {part}")),
            None => lines.push(format!("Variant: {part}")),
        }
    }
    paragraph("", title, style) + &lines.join(",\n") + "\n" + &drawn_options(scenario, variant, style)
}

/// Returns a line with the options of a generated run, which the reader has not chosen.
fn drawn_options(scenario: &Scenario, variant: &Variant, style: Style) -> String {
    let strategy = &variant.strategy;
    if scenario.option_checks().is_none()
        || strategy.options.is_empty()
        || strategy.name == crate::program::NAME
    {
        return String::new();
    }
    let options =
        strategy.options.iter().map(|(name, value)| format!("{name}={}", value.to_string().replace('"', "")));
    paragraph("Options: ", &options.collect::<Vec<_>>().join(" "), style)
}

/// Returns the title of a script, and its strategy as a `strategy` line would give it.
fn script_header(title: &str, variant: &Variant, style: Style) -> String {
    paragraph("", title, style) + &paragraph("Strategy: ", &strategy_line(&variant.strategy), style)
}

/// Returns what to try next, the files that were written, and the replay command.
pub(super) fn next_steps(report: &Report<'_>, args: &RunArgs, style: Style) -> String {
    let (executable, options) = (&report.source().executable, &report.experiment().options);
    let anomaly = report.anomaly().filter(|_| args.verbose).map(anachron::check::AnomalyKind::name);
    let topics = anomaly.into_iter().chain(report.explained_rules());
    let mut lines: Vec<String> = topics
        .map(|topic| format!("Explain: {executable} explain {}", quote(topic.as_ref(), style)))
        .collect();
    if let Some(path) = &args.history {
        // `null` is the default initial value.
        let initial = match &options.initial {
            Value::Null => String::new(),
            value => format!(" --initial {}", quote(jsonl::json_value(value).to_string().as_ref(), style)),
        };
        let file = quote_path(path, style);
        lines.push(format!("History: {executable} check {file} --model {}{initial}", options.model));
    }
    if let Some(path) = &args.trace {
        lines.push(format!("Trace: {}", quote_path(path, style)));
    }
    lines.push(format!("Replay: {}", report.replay_command()));
    let advice = if args.verbose && args.chaos.is_set() {
        // `--set` changes the user's scenario, which has other paths than the drawn one.
        let options = serde_json::Value::Object(report.variant().strategy.options.clone());
        paragraph("Options: ", &options.to_string(), style)
    } else if report.source().scenario.has_steps() && report.source().scenario.variants.len() == 1 {
        script_suggestion(report, args, style)
    } else if args.verbose {
        parameters(report, style) + &format_other_variants(report, args.seed, style)
    } else if args.scenario.is_none() && report.status() == Severity::Pass {
        paragraph("", "Try `sweep` in place of `run` to test many seeds, or `-v` for details.", style)
    } else {
        suggestion(report, args, style)
    };
    let example = if args.expect.is_none() { report.small_example(style) } else { String::new() };
    let is_one_line = advice.is_empty() && example.is_empty() && lines.len() == 1;
    let gap = if is_one_line { "" } else { "\n" };
    format!("{gap}{advice}{example}{}\n", lines.join("\n"))
}

/// Returns whether the arguments leave a script as it is written, and do not just replay it.
fn is_as_written(args: &RunArgs) -> bool {
    args.flags.to_flags().strategies.is_empty()
        && args.overrides.set.is_empty()
        && args.overrides.bugs.is_empty()
        && args.expect_run.is_none()
}

/// Returns a note if a script lacks the anomaly in its `expect`.
pub(super) fn missing_anomaly(report: &Report<'_>, args: &RunArgs) -> Option<Notice> {
    let scenario = &report.source().scenario;
    let is_missing = report.variant().expect.is_anomaly() && report.run().is_linearizable();
    let note = Notice::note("missing-anomaly", "The script expects an anomaly, so it fails in `catalogue`.");
    (scenario.has_steps() && scenario.variants.len() == 1 && is_missing && is_as_written(args))
        .then_some(note)
}

/// Suggests a change of the strategy that has been seen to make a script's statements true, or to prevent its violation.
fn script_suggestion(report: &Report<'_>, args: &RunArgs, style: Style) -> String {
    if !is_as_written(args) || report.source().alternative(report.variant()).is_some() {
        return String::new();
    }
    let edit = |way: &Suggestion| match &way.change {
        StrategyChange::Option(name, value) => Some(format!("the option `{name}={value}`")),
        StrategyChange::Bug(name) => Some(format!("the line `inject {name}`")),
        _ => None,
    };
    let edits: Vec<String> = report.ways_to_hold().iter().filter_map(edit).take(3).collect();
    if !edits.is_empty() {
        return paragraph("", &format!("The script's statements hold with {}.", edits.join(" or ")), style);
    }

    // Another strategy does not fix the user's own, nor a false statement.
    if report.status() != Severity::Violation
        || report.run().is_linearizable()
        || report.experiment().strategy.declared().built_in_name().is_none()
    {
        return String::new();
    }

    let Some(Suggestion { strategy, change, .. }) = report.strategy_to_try() else { return String::new() };
    let flag = match change {
        StrategyChange::Option(name, value) => format!("--set strategy.options.{name}={value}"),
        StrategyChange::Variant(name) => format!("--variant {name}"),
        _ => format!("--strategy {}", strategy.name),
    };
    let details = if args.verbose { "" } else { ", or `-v` for details" };
    paragraph("", &format!("Try `{flag}` for a fix{details}."), style)
}

/// Suggests the variants to try next, as many as fit on one line.
fn suggestion(report: &Report<'_>, args: &RunArgs, style: Style) -> String {
    let Some(Advice { variants, purpose, .. }) = report.advice(args.seed) else {
        return paragraph("", "Try `-v` for details.", style);
    };
    let flags: Vec<String> =
        variants.iter().map(|variant| crate::source::option("variant", &variant.name)).collect();
    // Another variant gives another run.
    let condition = if args.expect_run.is_some() { " instead, without `--expect-run`," } else { "" };
    let line =
        |flags: &[String]| format!("Try {}{condition} {purpose}, or `-v` for details.", flags.join(" or "));
    let all = line(&flags);
    paragraph("", &if text::width(&all) <= style.width { all } else { line(&flags[..1]) }, style)
}

/// Lists the paths that `--set` can change, with their values.
fn parameters(report: &Report<'_>, style: Style) -> String {
    let parameters = changeable_fields(report.source(), report.variant());
    if parameters.is_empty() {
        return String::new();
    }
    let lines = parameters.iter().map(|parameter| paragraph("  ", &parameter.to_string(), style));
    paragraph("", "Times and options, to change with `--set`:", style) + &lines.collect::<String>() + "\n"
}

/// Runs the other variants, and lists their verdicts and descriptions.
fn format_other_variants(report: &Report<'_>, seed: Option<u64>, style: Style) -> String {
    let others =
        || report.source().scenario.variants.iter().filter(|other| other.name != report.variant().name);
    let Some(name_width) = others().map(|variant| variant.name.len()).max() else {
        return String::new();
    };
    let mut out = "Other variants, each with the verdict of one run:\n".to_owned();
    for (index, variant) in others().enumerate() {
        let expect = &variant.expect;
        let title = Some(variant.title.as_str()).filter(|title| !title.is_empty() && *title != variant.name);
        let other = if index < MAX_OTHER_VARIANTS {
            report.run_variant(variant, seed.unwrap_or(variant.seed))
        } else {
            None
        };
        let notes = title
            .into_iter()
            .chain(expect.describe_unavailability())
            .chain(other.is_none().then_some("not run"));
        let description = notes.collect::<Vec<_>>().join("; ");
        let sign = match other.map(|other| (other.run().verdict(), other.status())) {
            Some((VerdictKind::NotLinearizable, _)) => style.verdict(false),
            Some((_, Severity::Pass)) if expect.is_safe_but_unavailable() => style.no_response(),
            Some((_, Severity::Pass)) => style.verdict(true),
            Some((_, Severity::Failure | Severity::Violation)) => "!",
            Some(_) => "?",
            None => " ",
        };
        let prefix = format!("  {sign} --variant {:<name_width$}  ", text::escape(&variant.name, style));
        if !description.is_empty() && text::width(&prefix) + MIN_DESCRIPTION_WIDTH <= style.width {
            out += &paragraph(&prefix, &description, style);
        } else {
            out = out + prefix.trim_end() + "\n";
            out.extend((!description.trim().is_empty()).then(|| paragraph("    ", &description, style)));
        }
    }
    out + "\n"
}
