//! `--plot FILE.svg`: what a sweep measured as a picture. Beside it, the numbers of the picture: as `FILE.csv`, a line each, and in the
//! columns of `FILE.dat`.
//!
//! | varied | picture |
//! |-|-|
//! | nothing | a dot for each variant; of a measure with many values, their distribution |
//! | one field | curves over it |
//! | two fields | a heatmap for each variant |

mod columns;

use std::io::Write as _;
use std::path::Path;

use anachron_experiment::measure::{self, Statistic, Unit};
use anachron_report::plot::{Axes, Chart, Curve, Dot, Panel, Plot, Steps, svg_with_axes};
use anachron_scenario::parse_duration;
use serde_json::Value as Json;

use super::super::measures;
use super::Row;
use super::file::Header;
use super::lines::csv;
use super::tally::{Arm, Tally};
use crate::args::PlotArgs;
use crate::exit::Failure;
use crate::image::Image;
use crate::target::{Outputs, Target};

/// The files of a picture.
pub(in super::super) struct Picture<'a> {
    image: Image,
    numbers: Target,
    columns: Target,
    look: &'a PlotArgs,
}

/// A number in the picture: of which panel, row of the sweep, and what.
struct Drawn<'r> {
    name: String,
    arm: &'r Arm,
    one: Statistic,
}

impl<'a> Picture<'a> {
    /// Makes sure that all files can be written.
    pub(in super::super) fn open(
        path: &Path,
        look: &'a PlotArgs,
        outputs: &mut Outputs,
    ) -> Result<Self, Failure> {
        Ok(Self {
            image: Image::open(path, outputs)?,
            numbers: outputs.open(&path.with_extension("csv"))?,
            columns: outputs.open(&path.with_extension("dat"))?,
            look,
        })
    }

    /// Draws what was measured.
    pub(in super::super) fn draw(self, header: &Header, rows: &[Row<'_>]) -> Result<(), Failure> {
        let numbers: Vec<Drawn<'_>> = rows
            .iter()
            .flat_map(|(arm, tally)| {
                let all = tally.statistics(&header.measures).into_iter();
                all.map(move |one| Drawn { name: one.name.clone(), arm, one })
            })
            .collect();
        let seeds = header.end_seed - header.first_seed;
        let is_by_chance = rows.iter().any(|(_, tally)| !tally.summary.is_one_run());
        let intervals =
            if is_by_chance { "Intervals show 95% confidence." } else { "Every seed produced the same run." };
        let title = self.look.title.as_ref().unwrap_or(&header.scenario).clone();
        let note = format!("{} per variant. {intervals}", anachron_report::number::count(seeds, "seed"));
        // Where a figure has no headline, its caption says the rest, too.
        let notes = if title.is_empty() { Vec::new() } else { vec![note] };
        let (panels, axes) = panels(header, rows, &numbers, self.look).into_iter().unzip();
        let axes: Vec<Axes> = axes;
        self.image.write(&svg_with_axes(&Plot { title, notes, panels }, &axes))?;
        self.columns.sum_up(|file| file.write_all(columns::table(header, rows).as_bytes()))?;
        self.numbers.sum_up(|file| {
            let paths = rows.first().into_iter().flat_map(|(arm, _)| arm.point.keys().map(String::as_str));
            writeln!(
                file,
                "{}",
                csv(["measure", "variant"].into_iter().chain(paths).chain(["value", "low", "high"]))
            )?;
            for Drawn { name, arm, one } in &numbers {
                let number = |value: f64| measures::number(one.unit, value).to_string();
                let (low, high) = one.estimate.interval.unzip();
                let high = high.filter(|high| high.is_finite());
                let place = super::lines::beginning(arm);
                let ends =
                    [Some(one.estimate.value), low, high].map(|end| end.map(number).unwrap_or_default());
                writeln!(file, "{}", csv(std::iter::once(name.clone()).chain(place).chain(ends)))?;
            }
            Ok(())
        })
    }
}

/// What is drawn of a measure with many values, if no one number is asked for.
const TYPICAL_AND_WORST: [&str; 2] = [".p50", ".p99"];

fn panels(header: &Header, rows: &[Row<'_>], numbers: &[Drawn<'_>], look: &PlotArgs) -> Vec<(Panel, Axes)> {
    let mut panels: Vec<(Panel, Axes)> = Vec::new();
    let over = rows.first().and_then(|(arm, _)| arm.point.keys().next());
    let across = over.map_or_else(Default::default, |over| look.axis(over));
    for name in &header.numbers {
        let Some(Drawn { one, .. }) = numbers.iter().find(|drawn| drawn.name == *name) else { continue };
        let title = titled(name, one.unit, look);
        let mut add = |panel: Panel, of: &str| panels.push((panel, Axes { across, values: look.axis(of) }));
        // Of a measure that is asked for as a whole, all parts are there.
        let whole = measure::whole(name);
        let whole = whole.filter(|whole| {
            TYPICAL_AND_WORST
                .iter()
                .chain(&[".mean", ".max"])
                .all(|part| header.numbers.contains(&format!("{whole}{part}")))
        });
        let of = |arm: &Arm| {
            numbers.iter().find(|drawn| drawn.name == *name && drawn.arm == arm).map(|drawn| &drawn.one)
        };
        let varied = rows.first().map_or(0, |(arm, _)| arm.point.len());
        match (varied, whole) {
            (0, Some(whole)) if *name == format!("{whole}.mean") => {
                add(distribution(whole, one.unit, rows, look), whole);
            }
            (0, Some(_)) => {}
            (1 | 2, Some(_)) if !TYPICAL_AND_WORST.iter().any(|part| name.ends_with(part)) => {}
            (1, _) => add(Panel { title, chart: curves(rows, &of, look) }, name),
            (2, _) => heat(&title, rows, &of, look).into_iter().for_each(|panel| add(panel, name)),
            _ => {
                let names = look;
                let dot = |(look, (arm, _)): (usize, &Row<'_>)| {
                    let (value, interval) = scaled(of(arm)?);
                    Some(Dot { look, name: names.words(&arm.label()), value, interval })
                };
                let dots = rows.iter().enumerate().filter_map(dot).collect();
                add(Panel { title, chart: Chart::Dots(dots) }, name);
            }
        }
    }
    panels
}

fn titled(name: &str, unit: Unit, look: &PlotArgs) -> String {
    let (_, unit) = measures::scale(unit);
    let name = look.words(name);
    if unit.is_empty() { name } else { format!("{name} ({})", unit.trim()) }
}

/// A value and its interval, as people read them.
pub(in super::super) fn scaled(one: &Statistic) -> (f64, Option<(f64, f64)>) {
    let (by, _) = measures::scale(one.unit);
    (one.estimate.value * by, one.estimate.interval.map(|(low, high)| (low * by, high * by)))
}

fn distribution(name: &str, unit: Unit, rows: &[Row<'_>], look: &PlotArgs) -> Panel {
    let (by, _) = measures::scale(unit);
    let steps = |(arm, tally): &(&Arm, &Tally)| {
        let points = tally.measures.steps(name)?;
        let points = points.into_iter().map(|(value, share)| (value * by, share)).collect();
        Some(Steps { name: look.words(&arm.label()), points })
    };
    let curves = rows.iter().filter_map(steps).collect();
    Panel {
        title: format!("{}: cumulative distribution (%)", look.words(name)),
        chart: Chart::Distribution { over: titled(name, unit, look), curves },
    }
}

type Of<'f> = dyn Fn(&Arm) -> Option<&'f Statistic> + 'f;

fn curves(rows: &[Row<'_>], of: &Of<'_>, look: &PlotArgs) -> Chart {
    let (over, _) = rows[0].0.point.iter().next().expect("one field is varied");
    let values = distinct(rows, over);
    let mut names: Vec<&String> = rows.iter().map(|(arm, _)| &arm.variant).collect();
    names.dedup();
    let curve = |name: &&String| {
        let point = |value: &&Json| {
            let (arm, _) =
                rows.iter().find(|(arm, _)| arm.variant == **name && arm.point[over] == **value)?;
            of(arm).map(scaled)
        };
        Curve { name: look.words(name), points: values.iter().map(point).collect() }
    };
    let ticks = values.iter().map(|value| (shown(value), number(value))).collect();
    let is_time = values.iter().all(|value| value.as_str().is_some_and(|text| milliseconds(text).is_some()));
    let over = look.words(over);
    let over = if is_time { format!("{over} (ms)") } else { over };
    let ticks = if is_time { in_milliseconds(ticks) } else { ticks };
    Chart::Curves { over, ticks, curves: names.iter().map(curve).collect() }
}

fn in_milliseconds(ticks: Vec<(String, Option<f64>)>) -> Vec<(String, Option<f64>)> {
    let name = |(name, number): (String, Option<f64>)| {
        (number.map_or(name, anachron_report::number::digits), number)
    };
    ticks.into_iter().map(name).collect()
}

fn heat(title: &str, rows: &[Row<'_>], of: &Of<'_>, look: &PlotArgs) -> Vec<Panel> {
    let mut paths = rows[0].0.point.keys();
    let (along, down) =
        (paths.next().expect("two fields are varied"), paths.next().expect("two fields are varied"));
    let (columns, lines) = (distinct(rows, along), distinct(rows, down));
    let mut names: Vec<&String> = rows.iter().map(|(arm, _)| &arm.variant).collect();
    names.dedup();
    let panel = |name: &&String| {
        let cell = |line: &Json, column: &Json| {
            let is_it =
                |arm: &Arm| arm.variant == **name && arm.point[along] == *column && arm.point[down] == *line;
            rows.iter().find(|(arm, _)| is_it(arm)).and_then(|(arm, _)| of(arm)).map(|one| scaled(one).0)
        };
        let line = |line: &&Json| (shown(line), columns.iter().map(|column| cell(line, column)).collect());
        let chart = Chart::Heat {
            // There is little room for the second.
            over: [look.words(along), look.words(down).rsplit('.').next().unwrap_or_default().to_owned()],
            columns: columns.iter().map(|value| shown(value)).collect(),
            rows: lines.iter().map(line).collect(),
        };
        Panel { title: format!("{}: {title}", look.words(name)), chart }
    };
    names.iter().map(panel).collect()
}

/// The values of a field, in the order in which they were asked for.
fn distinct<'r>(rows: &[Row<'r>], path: &str) -> Vec<&'r Json> {
    let mut values: Vec<&Json> = Vec::new();
    for (arm, _) in rows {
        if !values.contains(&&arm.point[path]) {
            values.push(&arm.point[path]);
        }
    }
    values
}

fn shown(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// A number, or a duration in milliseconds.
fn number(value: &Json) -> Option<f64> {
    value.as_f64().or_else(|| milliseconds(value.as_str()?))
}

/// A duration, which may be negative, as an offset of a clock is.
fn milliseconds(text: &str) -> Option<f64> {
    let (sign, length) = text.strip_prefix('-').map_or((1.0, text), |length| (-1.0, length));
    #[allow(clippy::cast_precision_loss)] // for a picture
    parse_duration(length).ok().map(|length| sign * length.0 as f64 / 1e6)
}
