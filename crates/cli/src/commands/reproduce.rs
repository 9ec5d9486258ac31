//! `anachron reproduce`: published numbers, measured again.

use std::fmt::Write as _;
use std::io::Write as _;
use std::time::Instant;

use anachron_experiment::ENGINE;
use anachron_experiment::judge::cores;
use anachron_experiment::measure::Sums;
use anachron_experiment::reproduce::{Agreement, Bound, Figure, Reproduced, figures};
use anachron_report::jsonl;
use anachron_report::number::{count, took};
use serde_json::json;

use super::artefact::again;
use crate::args::ReproduceArgs;
use crate::exit::{Exit, Failure};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::library::PUBLISHED;
use crate::output::{Output, note};
use crate::progress::Progress;
use crate::source;
use crate::target::Target;

/// The figures that come with the program.
const FIGURES: &str = include_str!("../../../../scenarios/published/figures.json");

/// What stands above the rows of the report.
const HEAD: &str = "\
# Reproductions of published results

Each row compares a published result with Anachron's measurement of the same quantity. The scenarios are in `scenarios/published/`, and
`figures.json` in that directory lists the parameters for each row. Measurements include their 95% confidence interval.

The tolerance is 5% of the published value (or of its distance from 100%), and never less than the precision of that value. A measurement
*agrees* if it is within the tolerance. It *needs more seeds* if it is outside the tolerance by an amount that sampling error could explain.

";

/// Measures every figure that was asked for.
pub(crate) fn reproduce(args: &ReproduceArgs, output: &mut Output) -> Result<Exit, Failure> {
    if let Some((folder, words)) = args.filter.split_first()
        && again::is_artefact(folder.as_ref())
    {
        return again::reproduce(folder.as_ref(), words, output);
    }
    let text = match &args.figures {
        Some(path) => std::fs::read_to_string(path).map_err(|error| Failure::unreadable(path, &error))?,
        None => FIGURES.to_owned(),
    };
    let all = figures(&text).map_err(|error| {
        let name = args.figures.as_deref().map_or_else(|| "figures.json".to_owned(), crate::target::shown);
        Failure::usage(format!("{name}: invalid list of figures: {error}"))
    })?;
    let is_meant = |figure: &Figure| {
        let name = format!("{} {}", figure.story, figure.of).to_lowercase();
        args.filter.is_empty() || args.filter.iter().any(|part| name.contains(&part.to_lowercase()))
    };
    let chosen: Vec<Figure> = all.into_iter().filter(is_meant).collect();
    if chosen.is_empty() {
        return Err(Failure::Told(
            Exit::Nothing,
            format!("no published figure matches `{}`", args.filter.join(" ")),
        )
        .with_hint("omit the filter to reproduce all figures")
        .with_hint("to reproduce an artefact, pass the directory that contains its `artefact.json`"));
    }
    let target = args.report.as_deref().map(|path| Target::open(path, &[])).transpose()?;
    let start = Instant::now();
    let threads = args.budget.threads.unwrap_or_else(cores);
    let mut rows: Vec<(Figure, Reproduced)> = Vec::new();
    let wanted = chosen.len();
    // Of neighbours, the same runs show as many as they can.
    let mut last: Option<(Figure, u64, Sums)> = None;
    for figure in chosen {
        let story = match PUBLISHED.iter().find(|story| story.id == figure.story) {
            Some(story) => story.text.to_owned(),
            None => source::load(figure.story.as_ref(), output.style)?.text().to_owned(),
        };
        let seeds = args.seeds.unwrap_or(figure.seeds);
        let shown = last.take().filter(|(other, of, _)| *of == seeds && other.shares_runs(&figure));
        let sums = if let Some((_, _, sums)) = shown {
            sums
        } else {
            let progress = Progress::of_seeds(&figure.of, seeds, output.style);
            let (limits, ran) = (args.budget.limits(), || progress.one_more());
            let sums = figure.runs(&story, seeds, threads, limits, &INTERRUPTED, &ran);
            drop(progress);
            sums.map_err(|error| Failure::usage(format!("{}: {error}", figure.of)))?
        };
        if interrupted() {
            // Its seeds may not be all.
            break;
        }
        let found = figure.found(&sums).ok_or_else(|| {
            Failure::usage(format!(
                "{}: no run produced a value for the metric `{}`",
                figure.of, figure.measure
            ))
        })?;
        output.object(|| object(&figure, &found))?;
        output.line(&format!(
            "{}: published {}{}, measured {}: {}",
            figure.of,
            published(&figure),
            tolerance(&figure).map_or(String::new(), |tolerance| format!(" {tolerance}")),
            ours(&figure, &found),
            found.agreement
        ))?;
        output.finish()?;
        last = Some((figure.clone(), seeds, sums));
        rows.push((figure, found));
    }
    note(&format!("{} in {}", count(rows.len() as u64, "figure"), took(start.elapsed())));
    if rows.len() < wanted {
        note("interrupted: the results are incomplete, so no report was written");
        return Ok(Exit::Interrupted);
    }
    if let Some(target) = target {
        target.sum_up(|file| file.write_all(report(&rows).as_bytes()))?;
    }
    let differs = rows.iter().any(|(_, found)| found.agreement == Agreement::Differs);
    Ok(if differs { Exit::Violation } else { Exit::Fine })
}

fn published(figure: &Figure) -> String {
    let bound = match figure.bound {
        Some(Bound::AtMost) => "at most ",
        Some(Bound::AtLeast) => "at least ",
        None => "",
    };
    format!("{bound}{} {}", figure.published, figure.unit)
}

/// How far ours may be from the published value: `±5.6 ms`. A bound has none.
fn tolerance(figure: &Figure) -> Option<String> {
    let tolerance = figure.tolerance();
    // As many digits as tell it from its neighbours.
    let places = match tolerance {
        small if small < 0.1 => 3,
        small if small < 1.0 => 2,
        small if small < 10.0 => 1,
        _ => 0,
    };
    figure.bound.is_none().then(|| format!("±{tolerance:.places$} {}", figure.unit))
}

/// `43.8 % (42.8–44.8)`
fn ours(figure: &Figure, found: &Reproduced) -> String {
    let places = if found.ours.value.abs() < 10.0 { 2 } else { 1 };
    let number = |value: f64| {
        if value.is_finite() { format!("{value:.places$}") } else { "?".to_owned() }
    };
    let interval = found
        .ours
        .interval
        .map_or(String::new(), |(low, high)| format!(" ({}–{})", number(low), number(high)));
    format!("{} {}{interval}", number(found.ours.value), figure.unit)
}

fn object(figure: &Figure, found: &Reproduced) -> String {
    jsonl::line(
        "figure",
        json!({
            "of": figure.of, "story": figure.story, "set": figure.set, "measure": figure.measure,
            "published": figure.published, "unit": figure.unit, "source": figure.source,
            "ours": found.ours.value, "interval": found.ours.interval.map(|(low, high)| [low, high]),
            "tolerance": figure.bound.is_none().then(|| figure.tolerance()),
            "agreement": found.agreement.to_string(), "engine": ENGINE,
        }),
    )
}

fn report(rows: &[(Figure, Reproduced)]) -> String {
    let mut out = HEAD.to_owned();
    let mut put = |line: String| writeln!(out, "{line}").expect("a string takes everything");
    put(format!(
        "Generated by `anachron reproduce --report reports/reproductions.md` with engine version {ENGINE}.\n"
    ));
    put("| quantity | published | tolerance | measured | result | source |".to_owned());
    put("|-|-|-|-|-|-|".to_owned());
    for (figure, found) in rows {
        let why = figure.difference.as_ref().filter(|_| found.agreement != Agreement::Agrees);
        let why = why.map_or(String::new(), |why| format!(": {why}"));
        put(format!(
            "| {} | {} | {} | {} | {}{why} | {} |",
            figure.of,
            published(figure),
            tolerance(figure).unwrap_or_default(),
            ours(figure, found),
            found.agreement,
            figure.source
        ));
    }
    out
}
