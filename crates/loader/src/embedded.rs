//! Describes a variant to the report of a sweep or a catalogue, which runs it again in the browser.

use anachron_page::grid::{Grid, ReplayTemplate, Subject};
use anachron_scenario::{Scenario, Variant};
use anachron_strategies as strategy;
use anachron_trace::Fingerprint;

use super::chaos::named_paths;
use super::{Source, without_defaults_of_flags};

/// A seed that no sweep runs, because ranges exclude their end.
pub const PLACEHOLDER_SEED: u64 = u64::MAX;
const PLACEHOLDER_FINGERPRINT: Fingerprint = Fingerprint(0);

/// The sources that one grid has embedded, by address, each with the index of its text. Preparing that text again for every
/// variant would take quadratic time.
#[derive(Default)]
pub struct EmbeddedSources<'a>(Vec<(&'a Source, usize)>);

impl<'a> EmbeddedSources<'a> {
    fn find_or_add(&mut self, source: &'a Source, is_chaos: bool, grid: &mut Grid) -> usize {
        if let Some(&(_, index)) = self.0.iter().find(|&&(other, _)| std::ptr::eq(other, source)) {
            return index;
        }

        // The browser draws each run of `--chaos` around the same scenario as the sweep.
        let bare = if is_chaos { without_defaults_of_flags(source).ok() } else { None };
        let embedded = bare.as_deref().unwrap_or(source);
        let text = embedded_text(embedded, &embedded.scenario);
        let index = grid.scenarios.iter().position(|other| *other == text).unwrap_or(grid.scenarios.len());
        if index == grid.scenarios.len() {
            grid.scenarios.push(text);
        }
        self.0.push((source, index));
        index
    }
}

/// Returns a variant as a subject of `grid`, to which it adds the scenario if the browser can run it.
pub fn grid_subject<'a>(
    source: &'a Source,
    variant: &Variant,
    is_chaos: bool,
    grid: &mut Grid,
    embedded: &mut EmbeddedSources<'a>,
) -> Subject {
    let command = if is_chaos {
        source.chaos_replay_command(variant, PLACEHOLDER_SEED, PLACEHOLDER_FINGERPRINT)
    } else {
        source.replay_command(variant, PLACEHOLDER_SEED, PLACEHOLDER_FINGERPRINT)
    };
    let mut subject = Subject {
        variant: variant.name.clone(),
        is_loaded: true,
        chaos: is_chaos.then(|| named_paths(source, variant)),
        replay: replay_template(&command),
        ..Subject::default()
    };
    if let Some(hint) = browser_obstacle(variant) {
        subject.hint.push_str(hint);
        return subject;
    }
    Subject { scenario: Some(embedded.find_or_add(source, is_chaos, grid)), ..subject }
}

/// Returns what a report says instead of running a variant, if it cannot run it.
pub fn browser_obstacle(variant: &Variant) -> Option<&'static str> {
    let is_custom = !strategy::is_built_in(&variant.strategy.name);
    is_custom.then_some("This report's simulator has only the built-in strategies.")
}

/// Returns this scenario, or one with fewer variants, as strict JSON.
pub fn embedded_text(source: &Source, scenario: &Scenario) -> String {
    // Injected bugs are not in the document, so serialize the scenario again if it differs.
    let is_current = match &source.stated {
        Some(stated) if stated.id == scenario.id => **stated == *scenario,
        _ => source.document.resolve(&scenario.id).is_ok_and(|stated| stated == *scenario),
    };
    let rewritten = if is_current { None } else { scenario.to_json().ok() };
    rewritten.unwrap_or_else(|| source.canonical_text())
}

/// Generalizes the replay command of [`PLACEHOLDER_SEED`] to any seed.
pub fn replay_template(command: &str) -> Option<ReplayTemplate> {
    let (start, rest) = command.split_once(&format!(" --seed {PLACEHOLDER_SEED}"))?;
    let rest = rest.replacen(&format!(" --expect-run {PLACEHOLDER_FINGERPRINT}"), "", 1);
    // Whatever follows `--engine N` may be a program's arguments, or a comment.
    let (options, end) = rest.split_at(rest.match_indices(' ').nth(2).map_or(rest.len(), |(index, _)| index));
    Some(ReplayTemplate {
        start: start.to_owned(),
        options: options.to_owned(),
        end: end.to_owned(),
        checks_run: true,
    })
}
