//! The user's settings for a plot, and warnings about those that it cannot follow.

use anachron_findings::metrics::{FIRST_ANOMALY, distribution_name, exact_name, split_window};
use anachron_report::notice::Notice;
use anachron_report::number::{count, significant_digits};
use anachron_report::plot::{Axis, Outside, Size};
use anachron_report::{Style, text};
use serde_json::Value as Json;

use super::roles::{Dimension, Roles, VARIANT_NAMES};
use super::{Figure, distinct, names, selected_names, series, shows_problems, survival};
use crate::header::{BUILT_IN_STRATEGIES, Case, Header, last_segment};
use crate::metrics::{Unit, counts, display_unit};
use crate::records::unquoted;
use crate::{Error, Results};

/// The description of a plot: the roles of the varied fields, and the title, labels and axes.
///
/// A role names a field by its path or by the last segment of that. `variant` and `strategy` name the variants.
#[derive(Clone, Debug, Default)]
pub struct PlotStyle {
    /// The title. The default is the scenario's ID. An empty title also removes the subtitle.
    pub title: Option<String>,
    /// The text to show instead of a metric, field, variant, group or varied value. `nodes:3` is a value of only one field.
    /// Variants default to their titles, if those are all short and distinct.
    pub labels: Vec<(String, String)>,
    /// The axis range and scale for each named metric or field. A metric's axis also applies to its percentiles and groups.
    pub axes: Vec<(String, Axis)>,
    /// The statistic on the horizontal axis, against which the others are plotted.
    pub versus: Option<String>,
    /// Whether a metric with many values per run is drawn as one distribution per row, whatever is varied.
    pub distributions: bool,
    /// The printed size. The default suits a screen.
    pub size: Option<Size>,
    /// The field on the horizontal axis. The default is the numeric field with the most values.
    pub x_axis: Option<String>,
    /// The fields whose values each get a curve, as do those of any field without a role.
    pub curves: Vec<String>,
    /// The fields whose values each get a panel.
    pub panels: Vec<String>,
    /// Whether the curves are drawn as the lines of a heatmap.
    pub heatmap: bool,
}

/// The name by which a label refers to the vertical axis of a distribution.
pub(super) const CUMULATIVE_SHARE: &str = "cumulative-share";

/// The length of the longest variant title that fits in a legend.
const MAX_TITLE_LENGTH: usize = 40;

impl PlotStyle {
    /// Checks the roles against the fields that a sweep varies.
    ///
    /// # Errors
    /// Fails if a role names no such field, if a field has two roles, or if a heatmap lacks an axis.
    pub fn validate(&self, results: &Results) -> Result<(), Error> {
        Roles::new(&results.header, self).map(drop)
    }

    /// Returns the roles of the fields, or the default ones if the style is invalid.
    pub(super) fn roles<'a>(&self, header: &'a Header) -> Roles<'a> {
        Roles::new(header, self).or_else(|_| Roles::new(header, &Self::default())).unwrap_or_default()
    }

    pub(super) fn versus_statistic(&self) -> Option<&str> {
        self.versus.as_deref().map(|name| exact_name(name).unwrap_or(name))
    }

    /// Returns a warning for each label or axis that the plot of these results cannot follow.
    pub fn warnings(&self, results: &Results) -> Vec<String> {
        self.notices(results).iter().map(Notice::lines).collect()
    }

    /// Returns the same as [`warnings`](Self::warnings), with their parts.
    pub fn notices(&self, results: &Results) -> Vec<Notice> {
        let (header, statistics) = (&results.header, selected_names(results));
        let paths: Vec<&str> = header.parameters().collect();
        let roles = self.roles(header);
        let axis_path = if let Some(Dimension::Field(path)) = roles.axis { Some(path) } else { None };
        let parameter = |key: &str| axis_path.iter().chain(&paths).find(|&&path| names_parameter(key, path));
        let is_metric = |key: &str| {
            statistics.iter().any(|name| names_metric(key, name))
                || shows_problems(results) && counts::PROBLEMS.contains(&key)
                || key == survival::SURVIVAL
                    && statistics.iter().any(|name| names_metric(FIRST_ANOMALY, name))
        };
        let is_time = |key: &str| key == series::TIME && !series::over_time(&statistics).is_empty();
        let unknown = "the plot has no metric or varied field with this name";
        let axes = self.axes.iter().filter_map(|(key, axis)| {
            let reason = match parameter(key) {
                Some(path) if axis_path != Some(path) || roles.is_heatmap => {
                    "it is not the horizontal axis of a line chart"
                }
                Some(path) if header.parameter_number(path, &header.cases[0].parameters[*path]).is_none() => {
                    "its values are not all numbers or all durations"
                }
                None if is_time(key) => return None,
                None if !is_metric(key) => unknown,
                None if roles.is_heatmap
                    && self.versus.is_none()
                    && !is_time(series::TIME)
                    && axis.is_logarithmic == Some(true) =>
                {
                    "a heatmap has no logarithmic scale"
                }
                _ => return None,
            };
            Some(("axis", key, reason))
        });
        let is_labelled = |key: &str| {
            parameter(key).is_some()
                || is_metric(key)
                || is_time(key)
                || VARIANT_NAMES.contains(&key)
                || key == CUMULATIVE_SHARE
                || header
                    .cases
                    .iter()
                    .flat_map(|case| &case.parameters)
                    .any(|(path, value)| names_value(key, path, value))
                || statistics.iter().any(|name| name.starts_with(key) && name.contains(':'))
                || results.rows().any(|row| row.variant() == key || row.label() == key)
        };
        let labels = self.labels.iter().filter(|(key, _)| !is_labelled(key));
        let labels = labels.map(|(key, _)| {
            ("label", key, "the plot has no metric, variant, varied field or value with this name")
        });
        let warning = |(setting, key, reason): (&str, &String, &str)| {
            let key = text::sanitize(key, Style::default());
            Notice::note("ignored-plot-option", format!("the {setting} for `{key}` is ignored: {reason}"))
        };
        let is_logarithmic = |path: &str| {
            self.axis(|key| names_parameter(key, path)) == Axis { is_logarithmic: Some(true), ends: None }
        };
        let is_zero = |case: &Case| {
            let Some(path) = axis_path else { return false };
            !roles.is_heatmap
                && is_logarithmic(path)
                && header.parameter_number(path, &case.parameters[path]).is_some_and(|x| x.value == 0.0)
        };
        let text = "a logarithmic axis has no zero, so 0 has a separate tick at its left end";
        let off_axis = header.cases.iter().any(is_zero).then(|| Notice::note("zero-off-axis", text));
        let mut totals = statistics.clone();
        for (_, windows) in series::over_time(&statistics) {
            totals.retain(|name| windows.iter().all(|(_, other)| name != other));
        }
        let is_total = totals.iter().any(|name| Some(&**name) == self.versus_statistic());
        let versus = self.versus.iter().filter(|_| !is_total || totals.len() == 1);
        let versus = versus.map(|name| {
            (
                "horizontal axis",
                name,
                "it must be one of two or more selected metrics that are not time series, by its full name",
            )
        });
        let lacks_distribution =
            self.distributions && totals.iter().all(|name| distribution_name(name).is_none());
        let text = "no distribution is drawn, because no selected metric has many values per run";
        let no_distribution = lacks_distribution.then(|| Notice::note("ignored-plot-option", text));
        let has_own_axis = self.distributions && !lacks_distribution || totals.is_empty();
        let x_axis = self.x_axis.iter().filter(|_| has_own_axis);
        let x_axis =
            x_axis.map(|name| ("horizontal axis", name, "a distribution or a metric over time has its own"));
        axes.chain(labels)
            .chain(versus)
            .chain(x_axis)
            .map(warning)
            .chain(off_axis)
            .chain(no_distribution)
            .collect()
    }

    /// Returns a warning for each way in which the plot falls short of these results: values beyond an axis, labels
    /// that the size has made smaller, and curves that look alike. Unlike [`warnings`](Self::warnings), it needs the runs.
    pub fn drawing_notices(&self, results: &Results) -> Vec<Notice> {
        let image = Figure::new(results, self).image;
        let describe = |Outside { axis, min, max }: &Outside| {
            let values = match [min, max].map(|value| significant_digits(*value)) {
                [min, max] if min == max => format!("the value {min}"),
                [min, max] => format!("some values from {min} to {max}"),
            };
            let axis = text::sanitize(axis, Style::default());
            Notice::note("values-cut-off", format!("the axis `{axis}` of the plot cuts off {values}"))
        };
        let mut warnings = distinct(image.outside.iter().map(describe));
        if let Some(last) = warnings.last_mut() {
            last.hint.push_str("the data files have every value; to draw them, widen `--axis`, or make it linear to show zero");
        }
        warnings.extend(image.shrunk_labels.map(|points| {
            let text = format!("to fit the plot's size, its labels are {points:.1} pt high instead of 8 pt");
            Notice::note("small-labels", text)
                .with_hint("enlarge `--plot-size`, pass `--title \"\"`, or plot fewer metrics or rows")
        }));
        warnings.extend(image.repeats_styles.then(|| {
            Notice::note("repeated-styles", "the plot has more curves than styles, so some look alike")
                .with_hint("plot fewer variants or values")
        }));
        warnings
    }

    /// Labels the variants with their titles, if those are short and distinct. Explicit labels take precedence.
    pub(super) fn with_titles(&self, results: &Results) -> Self {
        // A variant without a title is titled after its strategy, which says less than its name.
        let title = |variant: &str| {
            let title = results
                .header
                .titles
                .get(variant)
                .filter(|title| !BUILT_IN_STRATEGIES.contains(&title.as_str()));
            title.map_or(variant, String::as_str).to_owned()
        };
        let titles: Vec<_> =
            results.variants().into_iter().map(|variant| (variant.to_owned(), title(variant))).collect();
        let is_usable = titles.iter().all(|(_, title)| title.chars().count() <= MAX_TITLE_LENGTH)
            && distinct(titles.iter().map(|(_, title)| title)).len() == titles.len();
        let mut style = self.clone();
        style.labels.extend(titles.into_iter().filter(|_| is_usable));
        style
    }

    pub(super) fn find_label(&self, name: &str) -> Option<&str> {
        self.labels.iter().find(|(key, _)| exact_name(key).unwrap_or(key) == name).map(|(_, label)| &**label)
    }

    pub(super) fn label(&self, name: &str) -> String {
        self.find_label(name).unwrap_or(name).to_owned()
    }

    fn metric_label(&self, name: &str) -> String {
        match (self.find_label(name), name.split_once(':')) {
            (Some(label), _) => label.to_owned(),
            (None, Some((group, metric))) => format!("{}: {}", self.label(group), self.metric_label(metric)),
            (None, None) => names::metric(name),
        }
    }

    pub(super) fn label_with_unit(&self, name: &str, unit: Unit) -> String {
        let metric = name.rsplit(':').next().unwrap_or(name);
        let is_labelled = self.find_label(name).or(self.find_label(metric)).is_some();
        let suffix = match display_unit(unit).1.trim() {
            // A label usually says what it counts.
            "" if !is_labelled => names::count_unit(metric),
            suffix => suffix,
        };
        if suffix.is_empty() {
            self.metric_label(name)
        } else {
            format!("{} ({suffix})", self.metric_label(name))
        }
    }

    pub(super) fn parameter_label(&self, path: &str) -> String {
        let label = self.labels.iter().find(|(key, _)| names_parameter(key, path));
        label.map_or_else(|| names::field(path), |(_, label)| label.clone())
    }

    /// Returns the name of an axis. The names of variants need no explanation.
    pub(super) fn dimension_label(&self, header: &Header, dimension: Dimension<'_>) -> String {
        match dimension {
            Dimension::Variant => {
                VARIANT_NAMES.iter().find_map(|name| self.find_label(name)).unwrap_or_default().to_owned()
            }
            Dimension::Field(path) if self.labels.iter().any(|(key, _)| names_parameter(key, path)) => {
                self.parameter_label(path)
            }
            Dimension::Field(path) => names::varied_field(header, path),
        }
    }

    pub(super) fn find_value_label(&self, path: &str, value: &Json) -> Option<&str> {
        self.labels.iter().find(|(key, _)| names_value(key, path, value)).map(|(_, label)| &**label)
    }

    /// Returns the text for a row's variant, or for its value of a field.
    pub(super) fn value_label(&self, dimension: Dimension<'_>, case: &Case) -> String {
        let label = match (dimension, case.extra_nodes) {
            (Dimension::Variant, None) => self.label(&case.variant),
            (Dimension::Variant, Some(extra)) => {
                format!("{}, +{}", self.label(&case.variant), count(extra.into(), "node"))
            }
            (Dimension::Field(path), _) => {
                let value = &case.parameters[path];
                self.find_value_label(path, value).map_or_else(|| unquoted(value), str::to_owned)
            }
        };
        text::sanitize(&label, Style::default())
    }

    /// Describes a row in each of some dimensions, as in `raft` and `nodes 5`. The label of a value also replaces its field's name.
    pub(super) fn name_parts(&self, case: &Case, dimensions: &[Dimension<'_>]) -> Vec<String> {
        let mut parts = Vec::new();
        for &dimension in dimensions {
            let value = self.value_label(dimension, case);
            parts.push(match dimension {
                Dimension::Field(path) if self.find_value_label(path, &case.parameters[path]).is_none() => {
                    let label = self.labels.iter().find(|(key, _)| names_parameter(key, path));
                    let name =
                        label.map_or_else(|| names::words(case.short_path(path)), |(_, label)| label.clone());
                    text::sanitize(format!("{name} {value}").trim_start(), Style::default())
                }
                _ => value,
            });
        }
        parts
    }

    /// Returns the first axis whose name `applies` accepts.
    pub(super) fn axis(&self, applies: impl Fn(&str) -> bool) -> Axis {
        self.axes.iter().find(|(key, _)| applies(key)).map_or_else(Axis::default, |(_, axis)| *axis)
    }
}

/// Returns whether `key` is a statistic's name or the name of its metric, with or without its group.
pub(super) fn names_metric(key: &str, statistic: &str) -> bool {
    let ungrouped = statistic.rsplit_once(':').map_or(statistic, |(_, metric)| metric);
    let timeless = split_window(statistic).map_or(statistic, |(_, rest)| rest);
    let has_prefix = |name: &&str| {
        exact_name(key) == Some(name)
            || name.strip_prefix(key).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    [statistic, timeless, ungrouped].iter().any(has_prefix)
}

/// Returns whether `key` is a parameter's path, or the last segment by which tables refer to it.
pub(super) fn names_parameter(key: &str, path: &str) -> bool {
    key == path || key == last_segment(path)
}

/// Returns whether `key` is a value of a parameter, either alone or after the parameter's name and a colon.
fn names_value(key: &str, path: &str, value: &Json) -> bool {
    key.strip_suffix(&unquoted(value)).is_some_and(|prefix| {
        prefix.is_empty() || prefix.strip_suffix(':').is_some_and(|name| names_parameter(name, path))
    })
}
