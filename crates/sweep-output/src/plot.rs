//! Plots the statistics of a sweep.
//!
//! A plot has a panel for each [`Subject`], such as a statistic. The [`Roles`] say which of the varied fields is on its horizontal
//! axis, which give its curves, and which repeat the panel. [`charts`] and [`series`] turn the rows of one panel into a chart.

mod charts;
mod data;
mod files;
mod image;
mod names;
mod roles;
mod series;
mod style;
mod survival;

use std::collections::BTreeMap;

use anachron_findings::CoverageWarning;
use anachron_findings::metrics::{distribution_name, exact_name};
use anachron_report::number::count;
use anachron_report::plot::{Chart, Measured, Panel, PanelSettings, Plot, Rendered, Settings, render};
pub use files::PlotFiles;
pub use image::ImageFile;
use roles::{Dimension, Roles};
use series::Window;
pub use style::PlotStyle;
use style::names_metric;

use super::header::{Case, Header};
use super::metrics::{Statistic, Unit, counts, display_unit, missing};
use super::{Criterion, Results, Row, text};

/// The name of the variant of a scenario that has only a strategy.
const UNNAMED_VARIANT: &str = "default";

impl Results {
    /// Returns the plot of the metrics as SVG, or of the violations if the sweep has no metrics.
    pub fn plot(&self, style: &PlotStyle) -> String {
        Figure::new(self, style).image.svg
    }
}

/// The image of a plot, and the metrics whose distributions it shows.
struct Figure {
    image: Rendered,
    distributions: Vec<(String, Unit)>,
}

impl Figure {
    fn new(results: &Results, style: &PlotStyle) -> Self {
        let problems = problem_names(results);
        let mut names = selected_names(results);
        let selected = &results.header.metrics;
        anachron_sorted::by_key(&mut names, |name| {
            let is_same_group = |key: &str| key.matches(':').count() == name.matches(':').count();
            selected.iter().position(|key| {
                exact_name(key) == Some(name) || is_same_group(key) && names_metric(key, name)
            })
        });
        // If another panel shows why the sweep failed, a default panel need not show 0%.
        if results.statistic_names().is_empty() && !problems.is_empty() {
            names.retain(|name| counts::has_occurred(results, name));
        }
        names.splice(..0, problems);

        let rows = results.rows().map(|row| RowValues {
            row,
            statistics: [row.displayed_statistics(), counts::statistics(row, &names)].concat(),
        });
        let header = &results.header;
        let roles = style.roles(header);
        let row_dimensions = roles.within_panel(header);
        Plotter {
            results,
            header,
            rows: rows.collect(),
            style: &style.with_titles(results),
            roles,
            row_dimensions,
        }
        .draw(&names)
    }
}

/// Returns the selected statistics or, if the sweep has none, the share of the runs that its criterion rejects.
fn selected_names(results: &Results) -> Vec<String> {
    match (results.statistic_names(), results.criterion()) {
        ([], Criterion::Verdict) => vec![counts::VIOLATIONS.to_owned()],
        ([], Criterion::Guarantees) => vec![counts::BROKEN_GUARANTEES.to_owned()],
        (names, _) => names.to_vec(),
    }
}

/// Returns whether the plot is about failures, and so must show every kind that has occurred.
fn shows_problems(results: &Results) -> bool {
    results.statistic_names().iter().all(|name| name == counts::VIOLATIONS)
}

/// Returns the kinds of failure that the plot shows in addition to the [`selected_names`].
fn problem_names(results: &Results) -> Vec<String> {
    if !shows_problems(results) {
        return Vec::new();
    }
    let selected = selected_names(results);
    counts::problems(results).into_iter().map(str::to_owned).filter(|name| !selected.contains(name)).collect()
}

/// The percentiles that curves and heatmaps show when all of a metric's statistics are selected.
const PERCENTILES: [&str; 2] = [".p50", ".p99"];

/// What a panel shows.
enum Subject<'n> {
    /// A statistic, in each of these windows.
    OverTime(&'n str, Vec<Window<'n>>),
    /// The statistic `y` against the statistic `x`.
    Versus {
        x: &'n str,
        y: &'n str,
    },
    /// The cumulative distribution of a metric.
    Distribution(&'n str, Unit),
    /// The share of the runs that have not had an event yet, against time.
    Survival(&'n str),
    Statistic(&'n str),
}

/// A row, with the statistics that can be plotted.
struct RowValues<'a> {
    row: Row<'a>,
    statistics: Vec<Statistic>,
}

impl<'a> RowValues<'a> {
    fn case(&self) -> &'a Case {
        self.row.case()
    }

    fn statistic(&self, name: &str) -> Option<&Statistic> {
        self.statistics.iter().find(|statistic| statistic.name == name)
    }

    fn measured(&self, name: &str) -> Measured {
        self.statistic(name).map(display_estimate)
    }
}

struct Plotter<'a> {
    results: &'a Results,
    header: &'a Header,
    rows: Vec<RowValues<'a>>,
    style: &'a PlotStyle,
    roles: Roles<'a>,
    /// The dimensions in which the rows of one panel differ.
    row_dimensions: Vec<Dimension<'a>>,
}

impl Plotter<'_> {
    fn draw(&self, names: &[String]) -> Figure {
        let subjects = self.subjects(names);
        let (panels, settings): (Vec<_>, Vec<_>) =
            subjects.iter().flat_map(|subject| self.panels(subject)).unzip();
        let title = self.style.title.as_deref().unwrap_or(self.results.scenario()).to_owned();
        let notes = if title.is_empty() { Vec::new() } else { self.notes(&panels, &settings) };
        let settings =
            Settings { panels: settings, size: self.style.size, name_parts: self.all_name_parts() };

        let distributions = subjects.iter().filter_map(|subject| match *subject {
            Subject::Distribution(metric, unit) => Some((metric.to_owned(), unit)),
            Subject::Survival(metric) => Some((metric.to_owned(), Unit::Time)),
            _ => None,
        });
        Figure {
            image: render(&Plot { title, notes, panels }, &settings),
            distributions: distributions.collect(),
        }
    }

    fn subjects<'n>(&'n self, names: &'n [String]) -> Vec<Subject<'n>> {
        let mut totals: Vec<&str> = names.iter().map(String::as_str).collect();
        let mut subjects = Vec::new();
        for (statistic, windows) in series::over_time(names) {
            totals.retain(|name| windows.iter().all(|(_, other)| name != other));
            subjects.push(Subject::OverTime(statistic, windows));
        }
        if let Some(x) = self.style.versus_statistic().filter(|x| totals.contains(x) && totals.len() > 1) {
            subjects.extend(totals.into_iter().filter(|y| *y != x).map(|y| Subject::Versus { x, y }));
            return subjects;
        }

        for &name in &totals {
            let whole = distribution_name(name).filter(|metric| {
                PERCENTILES
                    .iter()
                    .chain(&[".mean", ".max"])
                    .all(|suffix| totals.contains(&&*format!("{metric}{suffix}")))
            });

            // A survival curve is the only figure that a row without any event has, so it replaces the percentiles by default.
            let prefers_curve = whole.is_some() && self.style.x_axis.is_none() && !self.roles.is_heatmap;
            if let Some(metric) = distribution_name(name).filter(|metric| self.has_survival_curve(metric))
                && (prefers_curve || self.style.distributions)
            {
                if !subjects.iter().any(|other| matches!(other, Subject::Survival(drawn) if *drawn == metric))
                {
                    subjects.push(Subject::Survival(metric));
                }
                continue;
            }

            let Some(unit) = self.unit(name) else { continue };
            let distribution = if self.style.distributions {
                distribution_name(name)
            } else {
                whole.filter(|_| self.prefers_distributions())
            };
            if let Some(metric) = distribution {
                if !subjects
                    .iter()
                    .any(|other| matches!(other, Subject::Distribution(drawn, _) if *drawn == metric))
                {
                    subjects.push(Subject::Distribution(metric, unit));
                }
            } else if whole.is_none()
                || self.roles.axis.is_none()
                || PERCENTILES.iter().any(|suffix| name.ends_with(suffix))
            {
                subjects.push(Subject::Statistic(name));
            }
        }
        subjects
    }

    /// Returns whether a distribution that is selected as a whole is drawn as one, because no field calls for an axis.
    ///
    /// The data files depend on this, so even a field with one value counts.
    fn prefers_distributions(&self) -> bool {
        if self.style.x_axis.is_some() || self.roles.is_heatmap {
            return false;
        }
        let fields: Vec<Dimension<'_>> =
            Dimension::fields(self.header).filter(|field| !self.roles.panels.contains(field)).collect();
        match fields[..] {
            [] => true,
            [field] => {
                !field.is_numeric(self.header)
                    || !self.style.curves.is_empty() && self.roles.curves.contains(&field)
            }
            _ => false,
        }
    }

    /// Returns the panels of a subject, which share the scale of their values.
    fn panels(&self, subject: &Subject<'_>) -> Vec<(Panel, PanelSettings)> {
        let rows: Vec<&RowValues<'_>> = self.rows.iter().collect();
        let mut panels = Vec::new();
        for rows in group_by(&rows, &self.roles.panels) {
            let panel = match subject {
                Subject::OverTime(statistic, windows) => self.time_panel(statistic, windows, &rows),
                Subject::Versus { x, y } => self.versus_panel(x, y, &rows),
                Subject::Distribution(metric, unit) => Some(self.distribution_panel(metric, *unit, &rows)),
                Subject::Survival(metric) => Some(self.survival_panel(metric, &rows)),
                Subject::Statistic(name) => self.statistic_panel(name, &rows),
            };
            let Some((panel, settings)) = panel else { continue };
            let heading = self.style.name_parts(rows[0].case(), &self.roles.panels).join(", ");
            panels.push((panel, PanelSettings { heading, ..settings }));
        }

        let values: Vec<Measured> = panels.iter().flat_map(|(panel, _)| panel.chart.values()).collect();
        for (_, settings) in &mut panels {
            settings.shared_values.clone_from(&values);
        }
        panels
    }

    /// Returns the lines below the title.
    fn notes(&self, panels: &[Panel], settings: &[PanelSettings]) -> Vec<String> {
        // A sweep that stops early, or runs for a fixed time, covers fewer seeds than its range.
        let seeds = self.results.rows().map(|row| row.summary().seeds).min().unwrap_or(0);
        let mut sentences = vec![format!("{} per variant.", count(seeds, "seed"))];
        sentences.extend(self.results.common_faults().map(|faults| format!("Faults: {faults}.")));
        if self.header.is_partial || self.results.is_out_of_time && !self.results.is_complete() {
            sentences.push("The sweep is unfinished.".to_owned());
        }
        let mut values = panels.iter().flat_map(|panel| panel.chart.values()).flatten();
        if self.results.rows().all(|row| row.summary().all_runs_identical()) {
            sentences.push("Every seed produced the same run.".to_owned());
        } else if values.any(|(_, interval)| interval.is_some()) {
            sentences.push("Intervals show 95% confidence.".to_owned());
        }
        if panels.iter().any(|panel| matches!(panel.chart, Chart::Distribution { .. })) {
            sentences.push("A marker on a distribution shows its median.".to_owned());
        }
        let positions = || settings.iter().filter_map(|panel| panel.positions.as_ref());
        if positions().any(|positions| positions.are_steps) {
            sentences.push("A band stops where half of the runs have ended.".to_owned());
        }
        if positions().any(|positions| !positions.shades.is_empty()) {
            sentences.push("Faults are shaded.".to_owned());
        }

        let mut notes = vec![sentences.join(" ")];
        let fixed: Vec<Dimension<'_>> =
            Dimension::fields(self.header).filter(|field| !field.is_varied(self.header)).collect();
        if !fixed.is_empty() {
            notes.push(format!(
                "All with {}.",
                self.style.name_parts(&self.header.cases[0], &fixed).join(", ")
            ));
        }
        notes.extend(missing_values_note(self.results));
        notes.extend(omission_note(self.results));
        notes.extend(idle_fault_note(self.results));
        let threshold = self.results.shared_max_wait();
        notes.extend(threshold.map(|wait| format!("A wait of {wait} or more counts as unavailable.")));
        notes
    }

    /// Returns the name that tells a row from the others of its panel.
    fn row_name(&self, case: &Case) -> String {
        match self.style.find_label(&case.label()) {
            Some(label) if !case.parameters.is_empty() => label.to_owned(),
            _ => self.curve_name(case, &self.row_dimensions),
        }
    }

    /// Returns the name of the rows that agree with `case` in some dimensions. Without any, that is the name of the only variant.
    fn curve_name(&self, case: &Case, dimensions: &[Dimension<'_>]) -> String {
        if !dimensions.is_empty() {
            return self.style.name_parts(case, dimensions).join(", ");
        }
        let variant = self.style.value_label(Dimension::Variant, case);
        if variant == UNNAMED_VARIANT || Dimension::Variant.is_varied(self.header) {
            String::new()
        } else {
            variant
        }
    }

    /// Returns the parts of the name of each possible curve, from which the legend derives their styles.
    fn all_name_parts(&self) -> BTreeMap<String, Vec<String>> {
        let mut all = BTreeMap::new();
        for case in &self.header.cases {
            for dimensions in [&self.roles.curves, &self.row_dimensions] {
                let parts = self.style.name_parts(case, dimensions);
                all.insert(parts.join(", "), parts);
            }
        }
        all
    }

    /// Returns the unit of a statistic, unless no row has it.
    fn unit(&self, name: &str) -> Option<Unit> {
        self.rows.iter().find_map(|row| row.statistic(name)).map(|statistic| statistic.unit)
    }
}

/// Returns a sentence if some runs have no value of a metric.
fn missing_values_note(results: &Results) -> Option<String> {
    let mut metrics = distinct(results.statistic_names().iter().map(|name| missing::metric_of(name)));
    metrics.retain(|metric| results.rows().any(|row| missing::runs_if_incomplete(row, metric).is_some()));
    let names = distinct(metrics.into_iter().filter_map(|metric| metric.rsplit(':').next())).join(", ");
    (!names.is_empty()).then(|| {
        format!(
            "Some runs have no value of {names}. Statistics omit them, and a distribution ends below 100%."
        )
    })
}

/// Returns a sentence if some rows show no effect of a fault only because it did not act.
fn idle_fault_note(results: &Results) -> Option<String> {
    let has_idle_fault = |row: &Row<'_>| row.doubts().iter().any(CoverageWarning::is_about_idle_fault);
    let rows: Vec<Row<'_>> = results.rows().filter(has_idle_fault).collect();
    (!rows.is_empty()).then(|| format!("A fault had no effect in {}.", text::name_rows(results, &rows)))
}

/// Returns a sentence on the operations that the plotted metrics leave out, if that is a real share.
pub(super) fn omission_note(results: &Results) -> Option<String> {
    let omissions = results.rows().flat_map(|row| row.tally().metrics.omissions(&results.header.metrics));
    let effects = distinct(omissions.map(|omission| omission.omitted.brief()));
    (!effects.is_empty()).then(|| format!("Caution: {}.", effects.join("; ")))
}

/// Groups the rows that agree in some dimensions, in order of their first rows.
fn group_by<'r, 'a>(rows: &[&'r RowValues<'a>], dimensions: &[Dimension<'_>]) -> Vec<Vec<&'r RowValues<'a>>> {
    let mut groups: Vec<Vec<&RowValues<'_>>> = Vec::new();
    let mut positions = BTreeMap::new();
    for &row in rows {
        let key: Vec<String> = dimensions.iter().map(|dimension| dimension.key(row.case())).collect();
        let position = *positions.entry(key).or_insert(groups.len());
        groups.resize_with(groups.len().max(position + 1), Vec::new);
        groups[position].push(row);
    }
    groups
}

/// Returns a value and its confidence interval in display units.
pub(super) fn display_estimate(statistic: &Statistic) -> (f64, Option<(f64, f64)>) {
    let (estimate, (factor, _)) = (statistic.estimate, display_unit(statistic.unit));
    (estimate.value * factor, estimate.interval.map(|(low, high)| (low * factor, high * factor)))
}

fn distinct<T: PartialEq>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = Vec::new();
    for item in items {
        if !seen.contains(&item) {
            seen.push(item);
        }
    }
    seen
}

/// Sorts rows by their parameters, first by the first one. Values that are not numbers keep the order in which they were given.
fn sort_by_parameters(header: &Header, cases: &mut [&Case]) {
    for path in header.parameters().collect::<Vec<_>>().into_iter().rev() {
        let field = Dimension::Field(path);
        let ranks: BTreeMap<String, usize> =
            field.positions(header).into_iter().map(|case| field.key(case)).zip(0..).collect();
        anachron_sorted::by_cached_key(cases, |case| ranks[&field.key(case)]);
    }
}
