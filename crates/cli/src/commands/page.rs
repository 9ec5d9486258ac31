//! The page of a run or of a check: `--report FILE`.

use std::path::Path;

use anachron_checker::CheckOptions;
use anachron_checker::explain::Explanation;
use anachron_experiment::Trial;
use anachron_experiment::judge::Limits;
use anachron_page::{Page, Source, View, node_names};
use anachron_report::Telling;
use anachron_scenario::{Scenario, Variant};
use anachron_trace::Event;

use super::run::Told;
use crate::exit::Failure;
use crate::interrupt::INTERRUPTED;
use crate::program;
use crate::source;
use crate::target::Target;

/// A history of more operations than this can't be changed on its page.
const MOST_CHANGEABLE: usize = 2_000;

/// Another variant of the story, run to stand beside the one that was asked for.
struct Ran<'a> {
    variant: &'a Variant,
    options: CheckOptions,
    trial: Trial,
    events: Vec<Event>,
    explanation: Option<Explanation>,
}

impl Ran<'_> {
    fn told<'b>(&'b self, source: &'b source::Source) -> Told<'b> {
        let Self { variant, options, trial, events, explanation } = self;
        Told { source, variant, options, trial, events, explanation: explanation.as_ref() }
    }
}

/// Runs variants with their own seeds.
fn ran<'v>(
    source: &source::Source,
    variants: impl Iterator<Item = &'v Variant>,
    limits: Limits,
) -> Result<Vec<Ran<'v>>, Failure> {
    let ran = variants.map(|variant| {
        let experiment = source::experiment(source, variant)?;
        let (trial, events) = experiment.observed_trial(variant.seed, limits, &INTERRUPTED);
        let explanation = experiment.explain_with_extent(&trial);
        Ok(Ran { variant, options: experiment.options, trial, events, explanation })
    });
    ran.collect()
}

/// Puts a page together from a run of each variant; one that is small can't be changed.
fn with_page<T>(shown: &[Told<'_>], open: usize, small: bool, take: impl FnOnce(&Page<'_>) -> T) -> T {
    let source = shown[open].source;
    let scenario = &source.scenario;
    let nodes = node_names(&scenario.cluster);
    let ran: Vec<_> = shown.iter().map(|told| (told.told(), told.replay())).collect();
    let views = ran.iter().map(|(told, replay)| told.view(&nodes, replay.clone())).collect();
    // A page can't run a program.
    let can_change = !small && !program::is_named();
    // What the command line added stands in no file.
    let is_in_the_text =
        Scenario::parse_named(&source.text, &scenario.id).is_ok_and(|read| read == *scenario);
    let written = if is_in_the_text { None } else { scenario.to_json().ok() };
    let text = written.unwrap_or_else(|| anachron_scenario::canonical_json(&source.text));
    let changeable = Source::Story { text: &text, name: &source.name };
    take(&Page { title: scenario.title.clone(), views, open, source: can_change.then_some(changeable) })
}

fn place(scenario: &Scenario, open: &Variant) -> usize {
    scenario.variants.iter().position(|variant| variant.name == open.name).unwrap_or(0)
}

/// Writes a run and the story's other variants, which readers can compare with it.
pub(super) fn story(told: &Told<'_>, limits: Limits, small: bool, target: Target) -> Result<(), Failure> {
    let (source, scenario) = (told.source, &told.source.scenario);
    let others =
        ran(source, scenario.variants.iter().filter(|variant| variant.name != told.variant.name), limits)?;
    let mut shown: Vec<Told<'_>> = others.iter().map(|ran| ran.told(source)).collect();
    let open = place(scenario, told.variant);
    shown.insert(open, *told);
    with_page(&shown, open, small, |page| target.write(|file| page.write(file)))
}

/// Writes a story's runs for a page of the site.
pub(super) fn figure(
    source: &source::Source,
    open: &Variant,
    limits: Limits,
    out: &mut Vec<u8>,
) -> Result<(), Failure> {
    let all = ran(source, source.scenario.variants.iter(), limits)?;
    let shown: Vec<Told<'_>> = all.iter().map(|ran| ran.told(source)).collect();
    with_page(&shown, place(&source.scenario, open), false, |page| page.write_figure(out))?;
    Ok(())
}

/// Writes a history that was judged.
pub(super) fn history(
    file: &Path,
    command: String,
    telling: Telling<'_>,
    options: &CheckOptions,
    small: bool,
    target: Target,
) -> Result<(), Failure> {
    let name = file.file_name().unwrap_or(file.as_os_str()).to_string_lossy().into_owned();
    let operations = anachron_report::number::count(telling.history.records.len() as u64, "operation");
    let clients = anachron_report::number::count(telling.history.clients.len() as u64, "client");
    let view = View {
        name: name.clone(),
        title: name.clone(),
        summary: format!("Recorded history: {operations} from {clients}."),
        telling,
        unanswered: Vec::new(),
        command,
        run: None,
        ruling: None,
    };
    let can_change = !small && telling.history.records.len() <= MOST_CHANGEABLE;
    let source = can_change.then_some(Source::History { history: telling.history, options });
    let page = Page { title: name, views: vec![view], open: 0, source };
    target.write(|file| page.write(file))
}
