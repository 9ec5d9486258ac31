//! `anachron sweep`: many seeds of a story, of each variant and at each point of a grid.
//!
//! Seeds are the outer loop: all variants and points run under one seed before the next begins, so that they can be compared
//! run by run, and a sweep that is cut short has the same seeds of each.

pub(super) mod digest;
pub(super) mod file;
mod lines;
pub(super) mod plot;
pub(super) mod table;
mod tally;

use std::ops::ControlFlow;
use std::path::Path;
use std::time::Instant;

use anachron_experiment::judge::cores;
use anachron_experiment::measure::{Measures, Own, names};
use anachron_experiment::sweep::{Outcome, sweep_together};
use anachron_experiment::{ENGINE, Experiment, Trial};
use anachron_report::number::{count, thousands};
use anachron_report::{Style, jsonl, text, verdict};
use anachron_scenario::Change;
use serde_json::Value as Json;

use super::{Count, measures, speed};
use crate::args::{Budget, Expected, Seeds, Shard, SweepArgs, parse_expected};
use crate::exit::{Exit, Failure};
use crate::interrupt::{INTERRUPTED, interrupted, stop};
use crate::output::{Output, note};
use crate::progress::Progress;
use crate::source::{self, Source};
use crate::target::{Outputs, shown};
use file::{Earlier, Header, Places, Results, State, Whole};
use plot::Picture;
use tally::Arm;
pub(super) use tally::Tally;

/// A variant at a point, and what became of it.
pub(super) type Row<'r> = (&'r Arm, &'r Tally);

/// Sweeps every variant that was asked for.
pub(crate) fn sweep(args: &SweepArgs, output: &mut Output) -> Result<Exit, Failure> {
    let source = source::load(&args.story, output.style)?.changed(&args.set, &[])?;
    let earlier = args.resume.as_deref().map(Earlier::read).transpose()?.flatten();
    let mut header = header(&source, args, earlier.as_ref(), output)?;
    let expected =
        header.expect.as_deref().map(|text| parse_expected(text).map_err(Failure::usage)).transpose()?;
    let mut worlds = worlds(&source, &header)?;
    header.measures = measures::wanted(&header.measures, &worlds[0].1)?;
    header.numbers = names(&worlds[0].1, &header.measures);
    let threads = args.budget.threads.unwrap_or_else(cores);
    for (_, experiment) in &mut worlds {
        source::have_room(experiment, threads.get())?;
        experiment.prepare_for(header.numbers.iter().map(String::as_str));
    }
    let earlier = match (&args.resume, &args.out) {
        (Some(path), _) => earlier.map(|earlier| goes_on(path, &header, earlier)).transpose()?,
        (None, Some(path)) if !args.replace => already_there(path, &header)?,
        _ => None,
    };
    let mut outputs = Outputs::apart_from(&[Path::new(&args.story)]);
    let places = args.resume.as_deref().or(args.out.as_deref());
    let places = places.map(|path| Places::open(path, &mut outputs)).transpose()?;
    let picture =
        args.plot.as_deref().map(|path| Picture::open(path, &args.look, &mut outputs)).transpose()?;
    announce(&header, output)?;

    // What can be refused has been refused: from here on, files change.
    let is_whole = earlier.as_ref().is_some_and(Earlier::is_whole);
    let places = places.filter(|_| !is_whole);
    let mut results = places.map(|places| places.grow(header.clone(), earlier.as_ref())).transpose()?;
    let start = Instant::now();
    let mut state = earlier.and_then(|earlier| earlier.state).unwrap_or_else(|| State {
        complete: false,
        next_seed: header.first_seed,
        tallies: vec![Tally::default(); header.arms.len()],
    });
    let done = state.next_seed - header.first_seed;
    let mut ran = Ok(());
    if !state.complete {
        ran = run(&header, &worlds, expected, args.budget, &mut state, results.as_mut(), output);
    }
    let written = results.map_or(Ok(()), |results| results.finish(&state));
    ran.and(written)?;
    for tally in &mut state.tallies {
        tally.summary.interrupted = !state.complete;
    }
    let rows: Vec<Row<'_>> = header.arms.iter().zip(&state.tallies).collect();
    let seeds = (header.first_seed, header.end_seed);
    table::objects(&header, &rows, output)?;
    table::verdict(&header, &rows, output)?;
    table::table(&rows, output)?;
    table::measured(&header, &rows, output)?;
    table::remarks(&rows, seeds, output)?;
    let mut replayed: Vec<&str> = Vec::new();
    for ((arm, tally), (source, _)) in rows.iter().zip(&worlds) {
        // Of many points, the first that has something to show is enough.
        if let Some(seen) = tally.worth_seeing.iter().flatten().next()
            && !replayed.contains(&arm.variant.as_str())
        {
            replayed.push(&arm.variant);
            let variant = source::variant(&source.scenario, Some(&arm.variant), output.style)?;
            let replay = source::replay(source, variant, seen.seed, seen.fingerprint);
            output.line(&format!("Replay: {replay}"))?;
        }
    }
    output.finish()?;
    match (picture, &args.plot) {
        (Some(picture), _) if state.complete => picture.draw(&header, &rows)?,
        (_, Some(path)) => note(&format!("interrupted: the plot `{}` was not written", shown(path))),
        _ => {}
    }
    let runs = (state.next_seed - header.first_seed - done) * header.arms.len() as u64;
    note(&speed(runs, start.elapsed()));
    if !state.complete {
        return Ok(Exit::Interrupted);
    }
    if header.shard.is_some() {
        return Ok(Exit::Fine);
    }
    Ok(state.tallies.iter().fold(Count::default(), |sum, tally| sum + tally.count()).exit(expected))
}

/// Returns the error for a seed range that contains no seeds.
pub(super) fn empty_range(first: u64, end: u64) -> Failure {
    Failure::Told(Exit::Nothing, format!("the seed range {first}..{end} is empty"))
        .with_hint("the end of a range is exclusive; `--seeds 0..100` runs seeds 0 to 99")
}

/// What is to be swept: as asked, and where nothing is asked, as an earlier call began it.
fn header(
    source: &Source,
    args: &SweepArgs,
    earlier: Option<&Earlier>,
    output: &Output,
) -> Result<Header, Failure> {
    let before = earlier.map(|earlier| &earlier.header);
    let mut range = args.seeds.unwrap_or(Seeds { first: 0, end: 1000 });
    let mut shard = args.shard;
    if let Some(before) = before
        && args.seeds.is_none()
    {
        range = Seeds { first: before.first_seed, end: before.end_seed };
        if let Some(Whole { number, of, first_seed, end_seed }) = before.shard {
            range = Seeds { first: first_seed, end: end_seed };
            shard = shard.or(Some(Shard { number, of }));
        }
    }
    let Seeds { first, end } = range;
    if first >= end {
        return Err(empty_range(first, end));
    }
    let border = |number: u64, of: u64| {
        let part = u128::from(end - first) * u128::from(number) / u128::from(of);
        first + u64::try_from(part).expect("a part of the range")
    };
    let (first_seed, end_seed) =
        shard.map_or((first, end), |Shard { number, of }| (border(number - 1, of), border(number, of)));
    let until = [(args.until_violation, "violation"), (args.fail_fast, "no-pass")];
    let until = until.into_iter().find_map(|(is, name)| is.then(|| name.to_owned()));
    let is_as_before = args.variant.is_empty() && args.vary.is_empty();
    let header = Header {
        engine: ENGINE,
        scenario: source.scenario.id.clone(),
        digest: digest::digest(source),
        first_seed,
        end_seed,
        shard: shard.map(|Shard { number, of }| Whole { number, of, first_seed: first, end_seed: end }),
        every_run: args.every_run || before.is_some_and(|before| before.every_run),
        expect: args.expect.map(Expected::name).or_else(|| before?.expect.clone()),
        until: until.or_else(|| before?.until.clone()),
        weakened: match before {
            Some(before) if args.weaken.is_empty() => before.weakened.clone(),
            _ => args.weaken.clone(),
        },
        measures: match before {
            Some(before) if args.measure.is_empty() => before.measures.clone(),
            _ if args.measure.is_empty() && args.define.is_empty() && args.plot.is_some() => {
                vec!["violations".to_owned()]
            }
            _ => args.measure.clone(),
        },
        defined: match before {
            Some(before) if args.define.is_empty() => before.defined.clone(),
            _ => args.define.iter().map(|own| own.text.clone()).collect(),
        },
        against: match before {
            Some(before) if args.against.is_empty() => before.against.clone(),
            _ => args.against.clone(),
        },
        numbers: Vec::new(),
        arms: match before {
            Some(before) if is_as_before => before.arms.clone(),
            _ => arms(source, args, output)?,
        },
    };
    header.rivals().map_err(Failure::usage)?;
    if let Some(before) = before
        && (before.first_seed, before.end_seed) != (first_seed, end_seed)
    {
        let Header { first_seed, end_seed, .. } = before;
        return Err(Failure::usage(format!(
            "cannot resume with a different seed range: the file covers seeds {first_seed}..{end_seed}"
        ))
        .with_hint("omit `--seeds` and `--shard` to use the range in the file"));
    }
    Ok(header)
}

/// A variant of a story that is as it is.
pub(super) fn arm(variant: &str) -> Arm {
    Arm { variant: variant.to_owned(), point: serde_json::Map::new() }
}

/// Every variant that was asked for, each once, at every point; without any, all.
fn arms(source: &Source, args: &SweepArgs, output: &Output) -> Result<Vec<Arm>, Failure> {
    let mut variants: Vec<String> = Vec::new();
    for name in &args.variant {
        let variant = source::variant(&source.scenario, Some(name), output.style)?;
        if !variants.contains(&variant.name) {
            variants.push(variant.name.clone());
        }
    }
    if args.variant.is_empty() {
        variants = source.scenario.variants.iter().map(|variant| variant.name.clone()).collect();
    }
    let mut points = vec![serde_json::Map::new()];
    for axis in &args.vary {
        if points[0].contains_key(&axis.path) {
            return Err(Failure::usage(format!("`--vary {}` is given more than once", axis.path))
                .with_hint("list all values in one `--vary`, separated by commas"));
        }
        let changes =
            if axis.changes.is_empty() { settings(source, &axis.path)? } else { axis.changes.clone() };
        let with = |point: &serde_json::Map<_, _>, change: &Change| {
            let mut point = point.clone();
            point.insert(change.path.clone(), change.value.clone());
            point
        };
        points =
            points.iter().flat_map(|point| changes.iter().map(move |change| with(point, change))).collect();
    }
    let arm = |variant: &String| {
        let variant = variant.clone();
        points.iter().map(move |point| Arm { variant: variant.clone(), point: point.clone() })
    };
    Ok(variants.iter().flat_map(arm).collect())
}

/// Every setting of one of the story's lists.
fn settings(source: &Source, list: &str) -> Result<Vec<Change>, Failure> {
    let lists = &source.scenario.settings;
    let Some(settings) = lists.get(list).and_then(Json::as_object) else {
        let name = text::sentence(list, Style::default());
        let failure = Failure::usage(format!("the scenario's `settings` field has no list named `{name}`"));
        return Err(super::campaign::suggest(failure, list, lists.keys().map(String::as_str))
            .with_hint(format!("to vary a field, list its values: `--vary {name}=VALUE,VALUE`")));
    };
    let setting = |name: &String| Change { path: list.to_owned(), value: name.as_str().into() };
    Ok(settings.keys().map(setting).collect())
}

/// The story as it is for each variant and point, and what runs it.
fn worlds(source: &Source, header: &Header) -> Result<Vec<(Source, Experiment)>, Failure> {
    let own = header.defined.iter().map(|text| Own::parse(text).map_err(Failure::usage));
    let own: Vec<Own> = own.collect::<Result<_, _>>()?;
    let world = |arm: &Arm| {
        let changes: Vec<Change> = arm
            .point
            .iter()
            .map(|(path, value)| Change { path: path.clone(), value: value.clone() })
            .collect();
        let source = source.changed(&changes, &header.weakened)?;
        let variant = source.scenario.variant(&arm.variant);
        let variant =
            variant.ok_or_else(|| Failure::usage(format!("variant `{}` not found", arm.variant)))?;
        let mut experiment = source::experiment(&source, variant)?;
        experiment.own.clone_from(&own);
        Ok((source, experiment))
    };
    header.arms.iter().map(world).collect()
}

/// What `--resume` goes on with: the same sweep, as far as its file is as it was.
fn goes_on(path: &Path, header: &Header, earlier: Earlier) -> Result<Earlier, Failure> {
    let refused = |why: &str| Failure::usage(format!("cannot resume `{}`: {why}", shown(path)));
    if let Some(why) = header.differs(&earlier.header) {
        return Err(refused(&why)
            .with_hint("use the original scenario and options, or start a new sweep with `--out`"));
    }
    match (&earlier.damage, &earlier.state) {
        (Some(damage), None) => {
            return Err(refused(damage).with_hint("start over with `--out` and `--replace`"));
        }
        (Some(damage), Some(state)) => {
            note(&format!("warning: {}: {damage}; resuming from seed {}", shown(path), state.next_seed));
        }
        (None, _) => {}
    }
    Ok(earlier)
}

/// What `--out` finds. Hours of work are not thrown away by a command that is given twice.
fn already_there(path: &Path, header: &Header) -> Result<Option<Earlier>, Failure> {
    // A pipe or a device takes whatever comes.
    if !path.is_file() {
        return Ok(None);
    }
    let shown = shown(path);
    let or_anew =
        |why: String| Failure::usage(why).with_hint("pass `--replace` to overwrite the file and start over");
    let earlier = Earlier::read(path).map_err(|failure| match failure {
        Failure::Told(_, why) => or_anew(why),
        failure @ Failure::NobodyReads => failure,
    })?;
    let Some(earlier) = earlier else { return Ok(None) };
    let seeds = |header: &Header| (header.first_seed, header.end_seed, header.shard);
    let (first, end, _) = seeds(&earlier.header);
    let other = header.differs(&earlier.header);
    let other = other.or_else(|| {
        (seeds(header) != seeds(&earlier.header)).then(|| format!("it covers seeds {first}..{end}"))
    });
    if let Some(why) = other {
        return Err(or_anew(format!(
            "`{shown}` contains a different sweep: {why}\nhint: choose another path for `--out`"
        )));
    }
    if let (Some(damage), None) = (&earlier.damage, &earlier.state) {
        return Err(or_anew(format!("{shown}: {damage}\nhint: restore the file from a backup")));
    }
    if !earlier.is_complete() {
        return Err(or_anew(format!(
            "`{shown}` contains an unfinished sweep\nhint: continue it with `--resume {shown}`"
        )));
    }
    note(&format!(
        "`{shown}` already contains this sweep, so nothing was run\nhint: pass `--replace` to run it again"
    ));
    Ok(Some(earlier))
}

pub(super) fn announce(header: &Header, output: &mut Output) -> Result<(), Failure> {
    let version = env!("CARGO_PKG_VERSION");
    let Header { scenario, first_seed: first, end_seed: end, arms, .. } = header;
    output.object(|| {
        jsonl::start(&jsonl::Start {
            command: "sweep",
            version,
            scenario: Some(scenario),
            variant: None,
            seed: Some(*first),
        })
    })?;
    let range = match end - first {
        0 => "no seeds".to_owned(),
        1 => format!("seed {first}"),
        seeds => format!("{} seeds ({first} to {})", thousands(seeds), end - 1),
    };
    let of = arms.iter().filter(|arm| arm.variant == arms[0].variant).count() as u64;
    let mut parts = vec![scenario.clone(), count(arms.len() as u64 / of, "variant")];
    parts.extend((!arms[0].point.is_empty()).then(|| count(of, "configuration")));
    parts.extend([range, format!("anachron {version}")]);
    output.text(&verdict::footer(&parts, output.style))?;
    output.finish()?;
    Ok(())
}

/// Runs what is left of the range.
pub(super) fn run(
    header: &Header,
    worlds: &[(Source, Experiment)],
    expected: Option<Expected>,
    budget: Budget,
    state: &mut State,
    mut results: Option<&mut Results>,
    output: &mut Output,
) -> Result<(), Failure> {
    let seeds = state.next_seed..header.end_seed;
    let progress = Progress::of_seeds(&header.scenario, seeds.end - seeds.start, output.style);
    let mut lost: Option<Failure> = None;
    let measure = |experiment: &Experiment, trial: &Trial| {
        if header.measures.is_empty() {
            return Measures::default();
        }
        let mut measures = Measures::with_groups(experiment, trial, &header.measures);
        measures.retain(&header.measures);
        measures
    };
    let rivals = header.rivals().map_err(Failure::usage)?;
    let mut take = |runs: &[(Outcome, Measures)]| {
        let (mut is_pass, mut has_violation) = (true, false);
        let mut told = Ok(());
        let rows = runs.iter().zip(&header.arms).zip(&mut state.tallies).enumerate();
        for (place, (((outcome, measures), arm), tally)) in rows {
            let passes = tally.add(outcome, expected);
            tally.measures.add(measures);
            if rivals[place] != place {
                tally.pairs.add(measures, &runs[rivals[place]].1);
            }
            is_pass &= passes;
            has_violation |= outcome.decision == anachron_checker::Decision::NotLinearizable;
            // Where a reader has gone away, the file still gets all runs of this seed.
            let written =
                results.as_mut().map_or(Ok(()), |results| results.run(arm, outcome, measures, passes));
            let said = output.object(|| lines::run(header, arm, outcome, measures));
            told = told.and(written).and(said.map_err(Failure::from));
        }
        state.next_seed += 1;
        state.complete = match header.until.as_deref() {
            Some("violation") => has_violation,
            Some(_) => !is_pass,
            None => false,
        };
        progress.one_more();
        if has_violation {
            progress.one_found();
        }
        let told = told
            .and_then(|()| results.as_mut().map_or(Ok(()), |results| results.checkpoint(|| state.clone())));
        if let Err(error) = told {
            lost = Some(error);
            stop();
            return ControlFlow::Break(());
        }
        if state.complete { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    let threads = budget.threads.unwrap_or_else(cores);
    let experiments: Vec<&Experiment> = worlds.iter().map(|(_, experiment)| experiment).collect();
    sweep_together(&experiments, seeds, threads, budget.limits(), &INTERRUPTED, &measure, &mut take);
    drop(progress);
    if let Some(error) = lost {
        return Err(error);
    }
    state.complete |= state.next_seed == header.end_seed;
    debug_assert!(state.complete || interrupted(), "a sweep ends with its range");
    Ok(())
}
