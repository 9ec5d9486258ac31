//! Derives the header of a sweep from its scenario and its options, and the scenario of each row from that header.

use anachron_experiment::ENGINE;
use anachron_loader::{
    CHAOS_VERSION, MissingGenerator, Source, ensure_independent, held_fixed, named_assumptions, quote,
    varied_change,
};
use anachron_report::notice::Notice;
use anachron_report::{Style, text};
use anachron_sweep_output::header::{Case, Header, Sharding, UNLIMITED_SEEDS, change};
use anachron_sweep_output::provenance::{FileHashes, HOST_SIMULATION};
use anachron_sweep_output::saved_notes::When;
use serde_json::Value as Json;

use super::{Error, ModeSettings, Options, Parameter, identity};

/// Describes the sweep that `options` request. Options that are unset come from `resumed`. The caller expands the metrics.
pub(super) fn header_of_scenario(
    source: &Source,
    options: &Options,
    resumed: Option<&Header>,
) -> Result<Header, Error> {
    let is_chaos = options.chaos || resumed.is_some_and(|old| old.chaos.is_some());
    let hashes = if is_chaos { identity::chaos_hashes(source) } else { identity::hashes(source) };
    let titled = source.scenario.variants.iter().filter(|variant| variant.title != variant.name);
    let program = source.program.as_ref();
    let mut header = header_with_one_row(&source.scenario.id, &hashes.text, options, resumed)?;
    // A name that the scenario no longer lists is not carried over.
    header.accepted_warnings = options
        .accepted_warnings
        .iter()
        .cloned()
        .chain(source.scenario.allow_idle.clone().into_keys())
        .collect();
    Ok(Header {
        flag_lists: source.flag_lists().to_vec(),
        host: program.map(|_| HOST_SIMULATION),
        scripts: program.map(|program| FileHashes::of_program(&program.files)),
        program: program.map(|program| program.command.trim_start().to_owned()),
        titles: titled.map(|variant| (variant.name.clone(), variant.title.clone())).collect(),
        engine: source.scenario.engine_version(),
        chaos: is_chaos.then_some(CHAOS_VERSION),
        behavior_hash: Some(hashes.behavior),
        cases: match resumed {
            Some(old)
                if options.variants.is_empty()
                    && options.parameters.is_empty()
                    && options.extra_nodes.is_empty() =>
            {
                old.cases.clone()
            }
            _ => cases(source, options)?,
        },
        ..header
    })
}

/// Like [`header_of_scenario`], but creates a single row, for an input that has no variants. `name` and `digest` identify
/// that input.
pub(super) fn header_with_one_row(
    name: &str,
    digest: &str,
    options: &Options,
    resumed: Option<&Header>,
) -> Result<Header, Error> {
    let (all_seeds, shard) = match (&options.seeds, resumed) {
        (Some(seeds), _) => (seeds.clone(), options.shard),
        (None, Some(old)) => (old.all_seeds(), options.shard.or(old.shard.map(|old| old.shard))),
        (None, None) if options.time.is_some() && options.shard.is_none() => (UNLIMITED_SEEDS, None),
        (None, None) => (0..1000, options.shard),
    };
    if all_seeds.is_empty() {
        return Err(Error::EmptySeedRange(all_seeds));
    }
    let seeds = shard.map_or(all_seeds.clone(), |shard| shard.seeds(&all_seeds));
    let requested_or_resumed = |requested: &[String], stored: fn(&Header) -> &Vec<String>| match resumed {
        Some(old) if requested.is_empty() => stored(old).clone(),
        _ => requested.to_vec(),
    };
    let overrides_default_metrics =
        resumed.is_some() || !options.metrics.is_empty() || !options.custom_metrics.is_empty();
    Ok(Header {
        engine: ENGINE,
        scenario: name.to_owned(),
        text_hash: digest.to_owned(),
        first_seed: seeds.start,
        end_seed: seeds.end,
        shard: shard.map(|shard| Sharding { shard, first_seed: all_seeds.start, end_seed: all_seeds.end }),
        every_run: options.every_run || resumed.is_some_and(|old| old.every_run),
        expect: options.expect.clone().or_else(|| resumed?.expect.clone()),
        stop_at: options.stop_at.or_else(|| resumed?.stop_at),
        injected_bugs: requested_or_resumed(&options.injected_bugs, |old| &old.injected_bugs),
        metrics: requested_or_resumed(
            if overrides_default_metrics { &options.metrics } else { &options.default_metrics },
            |old| &old.metrics,
        ),
        custom_metrics: requested_or_resumed(&options.custom_metrics, |old| &old.custom_metrics),
        baseline: requested_or_resumed(&options.baseline, |old| &old.baseline),
        cases: vec![Case::new(name)],
        accepted_warnings: resumed
            .iter()
            .flat_map(|old| &old.accepted_warnings)
            .chain(&options.accepted_warnings)
            .cloned()
            .collect(),
        ..Header::default()
    })
}

/// Returns the scenario of a row. `swept` is that of the sweep.
pub(super) fn source_of(header: &Header, case: &Case, swept: &Source) -> Result<Source, Error> {
    ensure_known_generator(header)?;
    source_of_case(case, swept, &header.injected_bugs)
}

/// Fails if this build does not have the generator that draws the runs.
pub(super) fn ensure_known_generator(header: &Header) -> Result<(), MissingGenerator> {
    header.chaos.map(|version| MissingGenerator::find_stored(&format!("chaos{version}"))).transpose()?;
    header.campaign.as_ref().map(ModeSettings::of_recorded).transpose()?;
    Ok(())
}

/// Returns the scenario of this row.
fn source_of_case(case: &Case, source: &Source, bugs: &[String]) -> Result<Source, Error> {
    let is_flag = |name: &str| source.flag_lists().iter().any(|list| list.flag == name);
    let source = source.for_flag_values(&case.parameters);
    let varied = case.parameters.iter().filter(|(name, _)| !is_flag(name));
    let changes = varied.map(|(name, value)| varied_change(source, name, value));
    let source = source.with_changes(&changes.collect::<Result<Vec<_>, _>>()?, bugs)?;
    let Some(extra) = case.extra_nodes else { return Ok(source) };
    let mut names = source.scenario.cluster.nodes.clone();
    let count = names.len() + usize::from(extra);
    let numbered = |number: usize| format!("n{number}");
    let nodes = if names.iter().zip(1..).all(|(name, number)| *name == numbered(number)) {
        count.into()
    } else {
        let unused: Vec<String> =
            (1..).map(numbered).filter(|name| !names.contains(name)).take(extra.into()).collect();
        names.extend(unused);
        names.into()
    };
    Ok(source.with_changes(&[change("cluster.nodes", nodes)], &[])?)
}

/// Says which settings of `source` may account for a pass, or for a broken guarantee. `variants` are those that the user selected.
pub(super) fn note_settings(header: &mut Header, source: &Source, variants: &[String]) {
    let assumptions = named_assumptions(source).join(", ");
    if header.chaos.is_some() && !assumptions.is_empty() {
        let text = format!(
            "the guarantees assume tolerable faults, delays and clocks, so your settings may be the cause: {assumptions}"
        );
        let hint = "to distinguish that from a bug, sweep without them";
        header.add_note(Notice::note("named-assumptions", text).with_hint(hint), When::BrokenGuarantee);
    }

    // A measurement, a comparison and a test of an expected verdict hold their environment fixed on purpose.
    let is_varied = header.cases.iter().any(|case| !case.parameters.is_empty() || case.extra_nodes.is_some());
    let is_measurement = !header.metrics.is_empty() || !header.custom_metrics.is_empty();
    if header.chaos.is_some() || is_varied || is_measurement || header.expect.is_some() {
        return;
    }
    let Some(fixed) = held_fixed(source) else { return };
    let mut hint = format!("vary them: {}", source.chaos_command());
    hint.extend(variants.iter().map(|name| format!(" --variant {}", quote(name.as_ref(), Style::default()))));
    // A sweep file never suggests a program to run.
    hint.extend(header.program.as_ref().map(|_| "  # append the sweep's --bin and arguments"));
    header.add_note(Notice::note("held-fixed", format!("held fixed: {fixed}")).with_hint(hint), When::Pass);
}

/// Returns every requested variant with every combination of parameter values.
fn cases(source: &Source, options: &Options) -> Result<Vec<Case>, Error> {
    let mut cases: Vec<Case> = Vec::new();
    options.extra_nodes.iter().try_for_each(|(variant, _)| source.variant(Some(variant)).map(drop))?;
    let all_variants: Vec<String> =
        source.scenario.variants.iter().map(|variant| variant.name.clone()).collect();
    for name in if options.variants.is_empty() { &all_variants } else { &options.variants } {
        let extra_nodes =
            options.extra_nodes.iter().rfind(|(variant, _)| variant == name).map(|&(_, count)| count);
        let case = Case { extra_nodes, ..Case::new(&source.variant(Some(name))?.name) };
        if !cases.contains(&case) {
            cases.push(case);
        }
    }
    let lists = source.flag_lists().iter().map(|list| Parameter::new(&list.flag, list.values.clone()));
    let parameters: Vec<Parameter> = lists.chain(options.parameters.iter().cloned()).collect();
    let varied: Vec<_> = parameters.iter().map(|varied| (&*varied.path, &*varied.values)).collect();
    if varied
        .iter()
        .enumerate()
        .all(|(index, (path, _))| varied[..index].iter().all(|other| other.0 != *path))
    {
        ensure_independent(source, &varied, &cases.iter().map(|case| &*case.variant).collect::<Vec<_>>())?;
    }
    for parameter in &parameters {
        if cases[0].parameters.contains_key(&parameter.path) {
            return Err(Error::DuplicateParameter(parameter.path.clone()));
        }
        let values = if parameter.values.is_empty() {
            setting_names(source, &parameter.path)?
        } else {
            parameter.values.clone()
        };
        let with_value = |case: &Case, value: &Json| {
            let mut case = case.clone();
            case.parameters.insert(parameter.path.clone(), value.clone());
            case
        };
        cases = cases.iter().flat_map(|case| values.iter().map(|value| with_value(case, value))).collect();
    }
    Ok(cases)
}

/// Returns the names in one of the scenario's lists of settings.
fn setting_names(source: &Source, list: &str) -> Result<Vec<Json>, Error> {
    let lists = &source.scenario.presets;
    match lists.get(list).and_then(Json::as_object) {
        Some(settings) if !settings.is_empty() => {
            Ok(settings.keys().map(|name| name.as_str().into()).collect())
        }
        _ => Err(Error::UnknownSettings {
            name: text::sanitize(list, Style::default()),
            available: lists.keys().cloned().collect(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use anachron_strategies::built_in_strategies;
    use anachron_sweep_output::header::BUILT_IN_STRATEGIES;

    #[test]
    fn plots_know_the_name_of_every_built_in_strategy() {
        let names: Vec<&str> = built_in_strategies().iter().map(|entry| entry.name).collect();
        assert_eq!(names, BUILT_IN_STRATEGIES);
    }
}
