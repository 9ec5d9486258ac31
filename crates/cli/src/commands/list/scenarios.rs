//! Lists the built-in scenarios, one per line, grouped by topic.

use anachron_report::jsonl;
use anachron_report::number::count;
use anachron_scenario::Scenario;
use serde_json::json;

use crate::commands::paragraph;
use crate::exit::Failure;
use crate::library::STORIES;
use crate::output::Output;
use crate::source::{backticked, story_ids, suggestion};

const COURSE: &str = "Course scenarios";

/// Lists the scenarios that match every word of `filter`.
pub(super) fn list(filter: &[&str], output: &mut Output) -> Result<(), Failure> {
    let mut scenarios = Vec::new();
    for story in STORIES {
        let scenario = story.scenario().map_err(|errors| {
            Failure::internal(format_args!("invalid built-in scenario `{}`: {errors}", story.id))
        })?;
        if filter.iter().all(|word| matches(&scenario, word)) {
            scenarios.push(scenario);
        }
    }
    if scenarios.is_empty() {
        let filter = filter.join(" ");
        let mut names = vec!["course", "scenarios", "strategies", "modes", "anomalies", "metrics", "regions"];
        names.extend(story_ids());
        let (shown, near) = (backticked(filter.as_ref()), suggestion(filter.as_ref(), &names));
        return Err(Failure::usage(format!("no scenario matches {shown}{near}"))
            .with_hint("run `anachron list` to see all scenarios, or `anachron list -h` for other lists"));
    }
    for scenario in &scenarios {
        output.object(|| object(scenario))?;
    }
    let total = count(scenarios.len() as u64, "scenario");
    output.text(&paragraph(
        "",
        &format!("{total}. Run one with `anachron run <SCENARIO>`."),
        output.style,
    ))?;
    let more = "Use `anachron explain <SCENARIO>` for its background and variants.";
    output.text(&paragraph("", more, output.style))?;
    for (heading, members) in groups(&scenarios) {
        output.line("")?;
        output.text(&paragraph("", &format!("{heading} ({}):", members.len()), output.style))?;
        let width = members.iter().map(|scenario| scenario.id.len()).max().unwrap_or(0);
        for scenario in members {
            output.text(&paragraph(
                &format!("  {:<width$}  ", scenario.id),
                &scenario.title,
                output.style,
            ))?;
        }
    }
    Ok(())
}

fn matches(scenario: &Scenario, word: &str) -> bool {
    let word = word.to_lowercase();
    if word == "course" {
        return scenario.course;
    }
    let mut texts = [&scenario.id, &scenario.title].into_iter().chain(&scenario.theme);
    texts.any(|text| text.to_lowercase().contains(&word))
}

/// Groups the scenarios: those of the course first, then the rest by topic in order of first appearance.
fn groups(scenarios: &[Scenario]) -> Vec<(&str, Vec<&Scenario>)> {
    let mut groups: Vec<(&str, Vec<&Scenario>)> = vec![(COURSE, Vec::new())];
    for scenario in scenarios {
        let heading =
            if scenario.course { COURSE } else { scenario.theme.as_deref().unwrap_or("Other scenarios") };
        match groups.iter_mut().find(|(known, _)| *known == heading) {
            Some((_, members)) => members.push(scenario),
            None => groups.push((heading, vec![scenario])),
        }
    }
    groups.retain(|(_, members)| !members.is_empty());
    groups
}

fn object(scenario: &Scenario) -> String {
    let variants: Vec<_> = scenario
        .variants
        .iter()
        .map(|variant| {
            json!({
                "name": variant.name,
                "title": variant.title,
                "strategy": variant.strategy.name,
                "verdict": variant.expect.verdict.name(),
                "anomaly": variant.expect.kind,
            })
        })
        .collect();
    jsonl::line(
        "story",
        json!({ "id": scenario.id, "title": scenario.title, "course": scenario.course, "variants": variants }),
    )
}
