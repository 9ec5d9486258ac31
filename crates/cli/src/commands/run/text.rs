//! The argument-dependent parts of the output of `anachron run`: the header, notes and suggested commands.

use anachron::check::VerdictKind;
use anachron::runs::{Report, invariant_title, is_documented_invariant};
use anachron::scenarios::{ExpectedVerdict, quote, quote_path};
use anachron::{Scenario, Value, Variant, VirtualTime};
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
    let mut parts = vec![
        if name == strategy { name.clone() } else { format!("{name} ({strategy})") },
        count(scenario.cluster.nodes.len() as u64, "node"),
        count(scenario.clients.len() as u64, "client"),
        format!("seed {seed}"),
    ];
    parts.extend(args.bugs.iter().map(|bug| format!("injected bug {bug}")));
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
    paragraph("", title, style) + &lines.join(",\n") + "\n\n"
}

/// Returns a `(resource, limit, note)` tuple for each limit that a run reached.
pub(super) fn limit_notes(
    steps: Option<u64>,
    traced: Option<(VirtualTime, VirtualTime)>,
    events: usize,
) -> Vec<(&'static str, u64, String)> {
    let steps = steps.map(|steps| {
        let note = format!(
            "The run stopped at the limit of {}, so the verdict covers only the history up to that point. To stay within \
             the limit, use a shorter `duration`, fewer operations or longer timeouts.",
            count(steps, "step")
        );
        ("steps", steps, note)
    });
    let trace = traced.map(|(from, until)| {
        let interval =
            if from == VirtualTime::ZERO { format!("up to {until}") } else { format!("from {from} to {until}") };
        let note = format!(
            "The trace was truncated: it is complete {interval}, and otherwise records only faults, crashes, pauses and role \
             changes. The verdict covers the entire run. `--trace <FILE>` keeps as much as fits in memory."
        );
        ("events", events as u64, note)
    });
    steps.into_iter().chain(trace).collect()
}

/// Returns what to try next, the files that were written, and the replay command.
pub(super) fn next_steps(report: &Report<'_>, args: &RunArgs, style: Style) -> String {
    let (executable, options) = (&report.source().executable, &report.experiment().options);
    let anomaly = report.anomaly().filter(|_| args.verbose).map(anachron::check::AnomalyKind::name);
    let invariants = report.violated_invariants().filter(|name| is_documented_invariant(name));
    let topics = anomaly.into_iter().chain(invariants.map(invariant_title));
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
    let advice = if args.verbose { format_other_variants(report, style) } else { suggestion(report, style) };
    advice + &lines.join("\n") + "\n"
}

fn other_variants<'a>(report: &'a Report<'_>) -> impl Iterator<Item = &'a Variant> {
    report.source().scenario.variants.iter().filter(|variant| variant.name != report.variant().name)
}

/// Suggests variants to try next.
///
/// After a violation, suggests the other variants that the scenario claims as fixes, or the passing variants if there are
/// none. After a pass, suggests the claimed fixes if there are any and this variant is not one of them, and otherwise a
/// variant that shows the anomaly.
fn suggestion(report: &Report<'_>, style: Style) -> String {
    let flag = |variant: &Variant| format!("`--variant {}`", variant.name);
    let line = |action: &str| format!("Try {action}, or `-v` for details.");
    let alternatives = |variants: &[&Variant], purpose: &str| -> Vec<String> {
        // Scenarios list their fixes from the weakest to the strongest.
        let flags: Vec<String> = variants.iter().rev().take(2).copied().map(flag).collect();
        (1..=flags.len())
            .rev()
            .map(|number| line(&format!("{} {purpose}", flags[..number].join(" or "))))
            .collect()
    };
    let claimed = report.claimed_fixes();
    let is_fix = |variant: &Variant| claimed.iter().flatten().any(|fix| fix.name == variant.name);
    let fixes: Vec<&Variant> = other_variants(report).filter(|variant| is_fix(variant)).collect();
    let lines = match report.run().verdict() {
        VerdictKind::Linearizable if !fixes.is_empty() && !is_fix(report.variant()) => {
            alternatives(&fixes, "for a fix")
        }
        VerdictKind::Linearizable => {
            let failing = other_variants(report)
                .find(|variant| variant.expect.verdict == ExpectedVerdict::NotLinearizable);
            alternatives(failing.as_slice(), "to see the anomaly")
        }
        VerdictKind::NotLinearizable if claimed.is_none() => {
            alternatives(&passing_variants(report), "for a fix")
        }
        VerdictKind::NotLinearizable if fixes.is_empty() => {
            alternatives(&passing_variants(report), "for a partial fix")
        }
        VerdictKind::NotLinearizable => alternatives(&fixes, "for a fix"),
        VerdictKind::Undecided => Vec::new(),
    };
    let best = lines.iter().find(|line| text::width(line) <= style.width).or(lines.last());
    paragraph("", best.map_or("Try `-v` for details.", String::as_str), style)
}

/// Returns the other variants that are expected to pass and to stay available. If any of them is tested on a range of
/// seeds, returns only those that are.
fn passing_variants<'a>(report: &'a Report<'_>) -> Vec<&'a Variant> {
    let passes =
        |variant: &&Variant| variant.expect.is_passing() && !variant.expect.is_safe_but_unavailable();
    let mut variants: Vec<&Variant> = other_variants(report).filter(passes).collect();
    // A variant that is tested on a single seed may pass by luck.
    if variants.iter().any(|variant| variant.expect.seeds.is_some()) {
        variants.retain(|variant| variant.expect.seeds.is_some());
    }
    variants
}

/// Lists the other variants with their expected verdicts and descriptions.
fn format_other_variants(report: &Report<'_>, style: Style) -> String {
    let Some(name_width) = other_variants(report).map(|variant| variant.name.len()).max() else {
        return String::new();
    };
    let mut out = "Other variants, each with the verdict of one run:\n".to_owned();
    for variant in other_variants(report) {
        let expect = &variant.expect;
        let title = Some(variant.title.as_str()).filter(|title| !title.is_empty() && *title != variant.name);
        let description =
            title.into_iter().chain(expect.describe_unavailability()).collect::<Vec<_>>().join("; ");
        let sign = if expect.is_safe_but_unavailable() {
            style.no_response()
        } else {
            style.verdict(expect.verdict == ExpectedVerdict::Linearizable)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_reported_when_they_are_reached() {
        assert_eq!(limit_notes(None, None, 0), []);
        let reached =
            limit_notes(Some(200_000_000), Some((VirtualTime::ZERO, VirtualTime(5_000_000_000))), 7);
        let [("steps", 200_000_000, steps), ("events", 7, events)] = &reached[..] else {
            panic!("{reached:?}")
        };
        assert!(steps.contains("the limit of 200,000,000 steps"), "{steps}");
        assert!(events.contains("complete up to 5000 ms"), "{events}");
    }
}
