//! Reads plots back from their SVG, as a reader would from their ticks and legends, and compares them with their data files.

use std::collections::BTreeMap;

use super::labels::find_defect;
use crate::harness::{TestDir, runs_all_cases};

/// A scenario in which `clocks` has no stale reads without clock skew, and `abd` has none at all.
pub(super) const SCENARIO: &str = r#"{"cluster": {"network": {"latency": {"uniform": {"low": "1ms", "high": "9ms"}}}},
    "clients": [{"name": "c", "count": 3, "node": "round-robin",
                 "workload": {"operations": 12, "think_time": {"exponential": {"mean": "40ms"}}}}],
    "variants": [{"name": "clocks", "strategy": {"name": "leaderless", "options": {"versions": "wall-clock", "r": 2, "w": 2}}},
                 {"name": "abd", "strategy": "abd"}]}"#;

/// The pixels by which rounded coordinates may differ.
const TOLERANCE: f64 = 0.6;

/// A linear congruential generator.
pub(super) struct Random(u32);

impl Random {
    pub(super) fn new(seed: u32) -> Self {
        Self(2_654_435_761_u32.wrapping_mul(seed + 1))
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.fraction();
        (self.0 >> 16) as usize % bound
    }

    /// Returns a number between 0 and 1.
    fn fraction(&mut self) -> f64 {
        self.0 = self.0.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (f64::from(self.0) + 0.5) / 4_294_967_296.0
    }

    pub(super) fn is_heads(&mut self) -> bool {
        self.fraction() < 0.5
    }
}

/// The value of an `--axis` option.
#[derive(Clone, Copy)]
pub(super) struct Axis {
    is_logarithmic: bool,
    ends: Option<(f64, f64)>,
}

impl Axis {
    pub(super) const LINEAR: Self = Self { is_logarithmic: false, ends: None };

    /// Draws an axis for values up to about `max`, which often cuts some of them off.
    fn random(random: &mut Random, max: f64) -> Self {
        let low = max * 0.4 * random.fraction();
        let ends = (low, low + max * (0.2 + random.fraction()));
        Self { is_logarithmic: random.is_heads(), ends: random.is_heads().then_some(ends) }
    }

    fn option(self, name: &str) -> String {
        let ends = self.ends.map(|(low, high)| format!("{low}..{high},")).unwrap_or_default();
        format!("--axis {name}={ends}{}", if self.is_logarithmic { "log" } else { "linear" })
    }

    fn includes(self, value: f64) -> bool {
        (value > 0.0 || !self.is_logarithmic)
            && self.ends.is_none_or(|(low, high)| (low..=high).contains(&value))
    }

    /// Returns the function from values to pixels that the labelled ticks imply.
    #[allow(clippy::disallowed_methods)] // the result is compared with a tolerance
    pub(super) fn calibrate(self, mut ticks: Vec<(f64, f64)>) -> impl Fn(f64) -> f64 {
        // A zero on a logarithmic axis has a tick of its own.
        let zero = ticks.iter().position(|(value, _)| self.is_logarithmic && *value == 0.0);
        let zero = zero.map(|index| ticks.remove(index).1);
        assert!(ticks.len() > 1, "too few ticks to read the axis: {ticks:?}");
        let warp = move |value: f64| if self.is_logarithmic { value.ln() } else { value };
        let (first, last) = (ticks[0], ticks[ticks.len() - 1]);
        let slope = (last.1 - first.1) / (warp(last.0) - warp(first.0));
        let position = move |value: f64| {
            zero.filter(|_| value == 0.0).unwrap_or(first.1 + slope * (warp(value) - warp(first.0)))
        };
        assert!(ticks.iter().all(|(value, at)| (position(*value) - at).abs() < TOLERANCE), "{ticks:?}");
        position
    }
}

pub(super) fn attribute<'a>(element: &'a str, name: &str) -> &'a str {
    element
        .split_once(&format!(" {name}=\""))
        .and_then(|(_, rest)| rest.split('"').next())
        .unwrap_or_default()
}

pub(super) fn numbers(text: &str) -> Vec<f64> {
    text.split(|c: char| !c.is_ascii_digit() && !".-".contains(c))
        .filter_map(|part| part.parse().ok())
        .collect()
}

pub(super) fn content(element: &str) -> &str {
    element.split(['>', '<']).nth(2).expect("an element with text")
}

/// A panel of a plot, and the legend. Each element is on its own line.
pub(super) struct Figure<'a> {
    panel: Vec<&'a str>,
    legend: Vec<&'a str>,
}

impl<'a> Figure<'a> {
    /// Reads a plot that has one panel.
    fn new(svg: &'a str) -> Self {
        let mut panels = Self::panels(svg);
        assert_eq!(panels.len(), 1, "{svg}");
        panels.remove(0)
    }

    pub(super) fn panels(svg: &'a str) -> Vec<Self> {
        let (panels, legend) = svg.rsplit_once("\n </g>").expect(svg);
        let panels = panels.split("\n <g ").skip(1);
        panels
            .map(|panel| Self { panel: panel.lines().collect(), legend: legend.lines().collect() })
            .collect()
    }

    pub(super) fn elements(&self, class: &str) -> Vec<&'a str> {
        self.panel.iter().copied().filter(|element| attribute(element, "class").starts_with(class)).collect()
    }

    /// Returns the value and the coordinate of each labelled tick of the horizontal or the vertical axis.
    pub(super) fn ticks(&self, is_vertical: bool) -> Vec<(f64, f64)> {
        let (anchor, coordinate, baseline) =
            if is_vertical { ("end", "y", 4.0) } else { ("middle", "x", 0.0) };
        let labels =
            self.elements("soft small").into_iter().filter(|it| attribute(it, "text-anchor") == anchor);
        labels
            .map(|it| {
                (numbers(&content(it).replace(',', ""))[0], numbers(attribute(it, coordinate))[0] - baseline)
            })
            .collect()
    }

    /// Returns the position of each marker of a class.
    pub(super) fn markers(&self, class: &str) -> Vec<Vec<f64>> {
        self.elements(class).into_iter().map(|element| numbers(attribute(element, "transform"))).collect()
    }

    /// Returns the colour and the dash pattern of the line beside a name in the legend.
    pub(super) fn style(&self, name: &str) -> (&'a str, &'a str) {
        let entry =
            self.legend.iter().position(|element| element.contains(&format!(">{name}<"))).expect(name);
        let line =
            self.legend[..entry].iter().rfind(|element| element.contains("class=\"line ")).expect(name);
        (&attribute(line, "class")["line ".len()..], attribute(line, "stroke-dasharray"))
    }
}

/// Returns the lines of `p.csv` that have a measure, after confirming that `p.dat` has their values too.
pub(super) fn records(dir: &TestDir, measure: &str) -> Vec<BTreeMap<String, String>> {
    let (csv, dat) = (dir.read("p.csv"), dir.read("p.dat"));
    let mut lines = csv.lines().map(|line| line.split(',').map(str::to_owned));
    let names: Vec<String> = lines.next().expect("a header").collect();
    let mut records: Vec<BTreeMap<_, _>> =
        lines.map(|cells| names.iter().cloned().zip(cells).collect()).collect();
    records.retain(|record| record["measure"] == measure);
    let cells: std::collections::BTreeSet<&str> = dat.split_whitespace().collect();
    assert!(
        !records.is_empty() && records.iter().all(|record| cells.contains(&*record["value"])),
        "{measure}: {dat}"
    );
    records
}

pub(super) fn number(record: &BTreeMap<String, String>, column: &str) -> f64 {
    record[column].parse().expect("a number")
}

/// Asserts that there is a marker at each expected position, and no other.
#[track_caller]
pub(super) fn assert_markers(mut markers: Vec<Vec<f64>>, expected: &[Vec<f64>], command: &str) {
    for point in expected {
        let is_there = |marker: &Vec<f64>| marker.iter().zip(point).all(|(a, b)| (a - b).abs() < TOLERANCE);
        let index = markers.iter().position(is_there);
        markers.remove(index.unwrap_or_else(|| panic!("{command}: no marker at {point:?} in {markers:?}")));
    }
    assert!(markers.is_empty(), "{command}: markers without a value: {markers:?}");
}

/// Saves a sweep, and plots it with random sizes and with the options that `check` passes to its argument.
/// `check` returns whether an axis has cut off a value, which must be so exactly if there is a warning.
fn check_random_plots(
    sweep: &str,
    check: impl Fn(&TestDir, &mut Random, &mut dyn FnMut(&str) -> String) -> bool,
) {
    let dir = TestDir::new();
    dir.write("s.json", SCENARIO);
    dir.anachron(&format!("sweep s.json --seed-count 6 --out all.jsonl {sweep}")).run().assert_code(1);
    let cases = if runs_all_cases() { 300 } else { 24 };
    let mut cut_off = 0;
    for seed in 0..cases {
        let mut random = Random::new(seed);
        let [width, height] = [220.0, 140.0].map(|least| (least + 300.0 * random.fraction()).round());
        let mut stderr = String::new();
        let is_cut = check(&dir, &mut random, &mut |options| {
            let command = format!("merge all.jsonl --plot p.svg --plot-size {width}x{height}pt {options}");
            stderr = dir.anachron(&command).run().assert_code(1).stderr;
            dir.read("p.svg")
        });
        assert!(
            dir.read("p.svg").contains(&format!("width=\"{width}pt\" height=\"{height}pt\"")),
            "seed {seed}"
        );
        assert_eq!(find_defect(&dir.read("p.svg"), &[]), None, "seed {seed}");
        assert_eq!(stderr.contains("cuts off"), is_cut, "seed {seed}: {stderr}");
        cut_off += u32::from(is_cut);
    }
    assert!(cut_off > cases / 6 && cut_off < cases, "{cut_off} of {cases} plots were cut off");
}

#[test]
fn markers_of_curves_are_at_their_values() {
    let sweep =
        "--vary cluster.clock_skew=0ms,30ms,100ms,200ms,400ms --metric violations,stale-reads,throughput";
    check_random_plots(sweep, |dir, random, plot| {
        let (metric, max) = if random.is_heads() { ("violations", 100.0) } else { ("stale-reads", 30.0) };
        let is_versus = random.fraction() < 0.3;
        let y_axis = Axis::random(random, max);
        let mut x_axis = Axis::random(random, if is_versus { 80.0 } else { 400.0 });
        let options = if is_versus {
            format!("--metric {metric},throughput --versus throughput {}", x_axis.option("throughput"))
        } else {
            // A field has ticks only at its values, of which two must remain.
            x_axis.ends = x_axis.ends.map(|(low, high)| (low.min(90.0), high.max(210.0)));
            format!("--metric {metric} {}", x_axis.option("clock_skew"))
        };
        let options = format!("{options} {}", y_axis.option(metric));
        let svg = plot(&options);
        let figure = Figure::new(&svg);
        let (x_at, y_at) = (x_axis.calibrate(figure.ticks(false)), y_axis.calibrate(figure.ticks(true)));

        let ys = records(dir, metric);
        let (xs, column) = if is_versus {
            (records(dir, "throughput"), "value")
        } else {
            (ys.clone(), "cluster.clock_skew")
        };
        let mut is_cut = false;
        for variant in ["clocks", "abd"] {
            let (mut markers, mut arrows) = (Vec::new(), Vec::new());
            for (x, y) in xs.iter().zip(&ys).filter(|(_, y)| y["variant"] == variant) {
                let (x, y) = (number(x, column), 100.0 * number(y, "value"));
                let has_x = x_axis.includes(x) || x == 0.0 && x_axis.ends.is_none();
                is_cut |= !has_x || !y_axis.includes(y);
                match (has_x, y_axis.includes(y)) {
                    (true, true) => markers.push(vec![x_at(x), y_at(y)]),
                    (true, false) => arrows.push(vec![x_at(x)]),
                    (false, _) => {}
                }
            }
            let (colour, _) = figure.style(variant);
            assert_markers(figure.markers(&format!("mark {colour}")), &markers, &options);
            assert_markers(figure.markers(&format!("beyond {colour}")), &arrows, &options);
        }
        is_cut
    });
}

#[test]
fn dots_are_at_their_values() {
    check_random_plots("--set cluster.clock_skew=200ms --metric stale-reads", |dir, random, plot| {
        let axis = Axis::random(random, 30.0);
        let options = axis.option("stale-reads");
        let svg = plot(&options);
        let figure = Figure::new(&svg);
        let at = axis.calibrate(figure.ticks(false));
        let values = records(dir, "stale-reads").into_iter().map(|record| 100.0 * number(&record, "value"));
        let expected: Vec<_> =
            values.filter(|value| axis.includes(*value)).map(|value| vec![at(value)]).collect();
        assert_markers(figure.markers("mark"), &expected, &options);
        assert_eq!(expected.len() + figure.markers("beyond").len(), 2, "{options}");
        expected.len() < 2
    });
}

#[test]
fn plot_shows_what_made_the_sweep_fail() {
    let dir = TestDir::new();
    dir.write("s.json", SCENARIO);
    let bug = "--strategy raft --inject-bug raft-vote-not-persisted --chaos --seed-count 6";
    for (sweep, measure, label) in [
        (bug, "broken-guarantees", "Runs that broke a guarantee"),
        (
            "s.json --variant abd --seed-count 2 --expect not-linearizable",
            "unexpected",
            "Unexpected verdicts",
        ),
    ] {
        let output = dir.anachron(&format!("sweep {sweep} --plot p.svg")).run();
        let headline = output.stdout.lines().find(|line| line.contains(" of ")).expect("a verdict");
        let [failed, runs] = numbers(headline)[..] else { panic!("{headline}") };
        assert!(output.code != 0 && dir.read("p.svg").contains(label), "{sweep}");
        assert!((number(&records(&dir, measure)[0], "value") - failed / runs).abs() < 1e-9, "{headline}");
        assert_eq!(records(&dir, "violations")[0]["value"], "0");
    }
}

#[test]
fn saved_sweep_plots_the_counts_of_its_table() {
    let dir = TestDir::new();
    dir.write("s.json", SCENARIO);
    let sweep = "sweep s.json --seed-count 4 --vary cluster.clock_skew=0ms,1s";
    let files = || ["p.svg", "p.csv", "p.dat"].map(|name| dir.read(name));
    dir.anachron(&format!("{sweep} --metric violations --plot p.svg")).run().assert_code(1);
    let direct = files();
    dir.anachron(&format!("{sweep} --metric messages --out all.jsonl")).run().assert_code(1);
    dir.anachron("merge all.jsonl --metric violations --plot p.svg").run().assert_code(1);
    assert_eq!(files(), direct);

    dir.anachron("merge all.jsonl --metric failed,messages,stuck,undecided --plot p.svg")
        .run()
        .assert_code(1);
    for measure in ["failed", "messages", "stuck", "undecided"] {
        assert_eq!(records(&dir, measure).len(), 4, "{measure}");
    }
    for missing in ["stale-reads", "broken-guarantees"] {
        dir.anachron(&format!("merge all.jsonl --metric {missing}")).run().assert_code(2);
    }
}

mod slow {
    use super::*;

    #[test]
    fn distributions_follow_their_exported_steps() {
        check_random_plots(
            "--vary cluster.clock_skew=0ms,100ms,400ms --metric latency.write.ok",
            |dir, random, plot| {
                let axis = Axis::random(random, 50.0);
                let options = format!("--distribution {}", axis.option("latency"));
                let svg = plot(&options);
                let figure = Figure::new(&svg);
                let x_at = axis.calibrate(figure.ticks(false));
                let y_at = Axis::LINEAR.calibrate(figure.ticks(true));

                let records = records(dir, "latency.write.ok.cdf");
                let mut medians = Vec::new();
                for row in records.chunk_by(|a, b| a["cluster.clock_skew"] == b["cluster.clock_skew"]) {
                    let steps: Vec<_> = row
                        .iter()
                        .map(|it| (number(it, "value"), 100.0 * number(it, "cumulative_share")))
                        .collect();
                    let median = steps
                        .iter()
                        .find(|(_, share)| *share >= 50.0)
                        .filter(|(value, _)| axis.includes(*value));
                    medians.extend(median.map(|(value, share)| vec![x_at(*value), y_at(*share)]));

                    // The colour stands for the variant, and the dash pattern for the value.
                    let (colour, _) = figure.style(&row[0]["variant"]);
                    let (_, dashes) = figure.style(&format!("clock skew {}ms", row[0]["cluster.clock_skew"]));
                    let mut lines = figure.elements(&format!("line {colour}"));
                    lines.retain(|line| attribute(line, "stroke-dasharray") == dashes);
                    assert!(
                        lines.len() == 1 || steps.iter().all(|(value, _)| !axis.includes(*value)),
                        "{options}"
                    );
                    let height_at = |x: f64| {
                        y_at(steps.iter().rfind(|(value, _)| x_at(*value) <= x).map_or(0.0, |step| step.1))
                    };
                    for vertex in lines
                        .iter()
                        .flat_map(|line| numbers(attribute(line, "d")))
                        .collect::<Vec<_>>()
                        .chunks(2)
                    {
                        let range = height_at(vertex[0] + TOLERANCE) - TOLERANCE
                            ..=height_at(vertex[0] - TOLERANCE) + TOLERANCE;
                        assert!(range.contains(&vertex[1]), "{options}: {vertex:?} is not on the curve");
                    }
                }
                assert_markers(figure.markers("mark"), &medians, &options);
                records.iter().any(|record| !axis.includes(number(record, "value")))
            },
        );
    }
}

#[test]
fn a_plot_says_that_seeds_are_identical_only_if_they_are_in_every_row() {
    for (losses, is_identical) in [("0", true), ("0,0.3", false)] {
        let dir = TestDir::new();
        let command =
            format!("sweep lamport-1-5-1 --seeds 6 --vary cluster.network.drop={losses} --plot plot.svg");
        dir.anachron(&command).run();
        assert_eq!(dir.read("plot.svg").contains("Every seed produced"), is_identical, "{losses}");
    }
}
