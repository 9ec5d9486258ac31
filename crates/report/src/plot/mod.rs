//! Draws plots as SVG 1.1: line and dot charts with confidence intervals, distributions and heatmaps.
//!
//! ```
//! use anachron_report::plot::{Chart, Dot, Panel, Plot, svg};
//!
//! let dot = |name: &str, value| Dot { look: 0, name: name.to_owned(), value, interval: Some((value - 1.0, value + 1.0)) };
//! let panel = Panel { title: "latency, ms".to_owned(), chart: Chart::Dots(vec![dot("raft", 12.0), dot("abd", 8.0)]) };
//! let image = svg(&Plot { title: "Reads".to_owned(), notes: vec![], panels: vec![panel] });
//! assert!(image.starts_with("<svg") && image.contains("raft"));
//! ```
//!
//! A plot has its own background. It follows `prefers-color-scheme` on screen and is light in print. Series
//! differ in colour, marker and dash pattern, and all panels share one legend. The output is deterministic.
//!
//! A label is never shortened: it wraps, and its panel grows. A value is never moved to fit an axis.
//! Lines are clipped, and an arrow at the edge replaces the value's marker.

mod charts;
mod drawing;
mod frame;
mod labels;
mod layout;
mod legend;
mod look;
mod scale;

use std::collections::BTreeMap;

use layout::Layout;
use legend::Legend;
use look::Look;
pub use scale::{Axis, tick_label};

/// A figure with one or more panels.
#[derive(Clone, Debug)]
pub struct Plot {
    /// The title.
    pub title: String,
    /// Explanatory notes below the title.
    pub notes: Vec<String>,
    /// The charts, from left to right and from top to bottom.
    pub panels: Vec<Panel>,
}

/// A chart with its title.
#[derive(Clone, Debug)]
pub struct Panel {
    /// The metric and its unit.
    pub title: String,
    /// The chart.
    pub chart: Chart,
}

/// The type and data of a chart.
#[derive(Clone, Debug)]
pub enum Chart {
    /// A dot chart with one named value per row.
    Dots(Vec<Dot>),
    /// Several dot charts side by side that share their row labels. Takes the full width of the plot.
    Rows {
        /// The label and the series style of each row.
        names: Vec<(String, usize)>,
        /// The title of each chart, and an optional value per row.
        columns: Vec<(String, Vec<Measured>)>,
    },
    /// A line chart of values against a parameter.
    Curves {
        /// The parameter's name.
        over: String,
        /// The label of each parameter value, and its number if it has one. Unless all have a number, the
        /// ticks are evenly spaced and their points are not joined.
        ticks: Vec<(String, Option<f64>)>,
        /// The curves.
        curves: Vec<Curve>,
    },
    /// Cumulative distribution functions.
    Distribution {
        /// The label of the horizontal axis.
        over: String,
        /// The curves, each sorted by value.
        curves: Vec<Steps>,
    },
    /// A heatmap of values against two parameters.
    Heat {
        /// The names of the horizontal and vertical parameters.
        over: [String; 2],
        /// The values of the horizontal parameter.
        columns: Vec<String>,
        /// The values of the vertical parameter, each with its row of cells.
        rows: Vec<(String, Vec<Option<f64>>)>,
    },
}

impl Chart {
    /// Returns the values that the chart's value axis or colour scale covers.
    pub fn values(&self) -> Vec<Measured> {
        match self {
            Self::Dots(dots) => dots.iter().map(|dot| Some((dot.value, dot.interval))).collect(),
            Self::Rows { columns, .. } => columns.iter().flat_map(|(_, values)| values).copied().collect(),
            Self::Curves { curves, .. } => curves.iter().flat_map(|curve| &curve.points).copied().collect(),
            Self::Distribution { curves, .. } => {
                curves.iter().flat_map(|curve| &curve.points).map(|&(value, _)| Some((value, None))).collect()
            }
            Self::Heat { rows, .. } => {
                rows.iter().flat_map(|(_, cells)| cells).map(|cell| Some(((*cell)?, None))).collect()
            }
        }
    }
}

/// A measurement, if there is one: the value and its optional confidence interval `(low, high)`. An unknown
/// upper bound is infinite.
pub type Measured = Option<(f64, Option<(f64, f64)>)>;

/// A named value in a dot chart.
#[derive(Clone, Debug)]
pub struct Dot {
    /// The index of the series style, which selects the colour and marker.
    pub look: usize,
    /// The row label.
    pub name: String,
    /// The value.
    pub value: f64,
    /// The confidence interval. An unknown upper bound is infinite.
    pub interval: Option<(f64, f64)>,
}

/// One series of a line chart.
#[derive(Clone, Debug)]
pub struct Curve {
    /// The name in the legend.
    pub name: String,
    /// An optional value and interval for each tick.
    pub points: Vec<Measured>,
}

/// A cumulative distribution function, drawn as a step curve.
#[derive(Clone, Debug)]
pub struct Steps {
    /// The name in the legend.
    pub name: String,
    /// Each value with the fraction of samples that are less than or equal to it.
    pub points: Vec<(f64, f64)>,
}

/// The distance between two panels.
const GAP: f64 = 28.0;

/// The printed size of a plot.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Size {
    /// The width in points.
    pub width: f64,
    /// The height in points. If the contents do not fit, they are drawn smaller.
    pub height: Option<f64>,
}

impl Size {
    /// Creates a size in points, of which an inch has 72.
    pub fn new(width: f64, height: Option<f64>) -> Self {
        Self { width, height }
    }
}

/// The axis settings of a panel. [`Chart::Rows`] ignores them. [`Chart::Heat`] uses only the range of the values,
/// as its colour scale.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Axes {
    /// The parameter axis.
    pub across: Axis,
    /// The value axis.
    pub values: Axis,
}

/// The horizontal positions of a [`Chart::Curves`] that has no ticks.
#[derive(Clone, Debug, Default)]
pub struct Positions {
    /// For each curve, the position of each point.
    pub curves: Vec<Vec<Measured>>,
    /// The ranges to shade, each with an intensity from 0 to 1.
    pub shades: Vec<((f64, f64), f64)>,
    /// Whether the points are the corners of step curves. Only the last of each curve then has a marker.
    pub are_steps: bool,
}

/// The settings of one panel.
#[derive(Clone, Debug, Default)]
pub struct PanelSettings {
    /// The ranges and scales of the axes.
    pub axes: Axes,
    /// The positions of the points, if the chart has no ticks.
    pub positions: Option<Positions>,
    /// The text above the chart. It may be empty.
    pub heading: String,
    /// The values of the panels that this one shares its scale with.
    pub shared_values: Vec<Measured>,
}

/// The settings for [`render`].
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// The settings of the first panels.
    pub panels: Vec<PanelSettings>,
    /// The printed size.
    pub size: Option<Size>,
    /// The parts of each curve's name. If every curve has them, the first selects its colour and marker, and the others
    /// its dash pattern.
    pub name_parts: BTreeMap<String, Vec<String>>,
}

/// An image, and the ways in which it falls short of its plot.
#[derive(Clone, Debug)]
pub struct Rendered {
    /// The SVG document.
    pub svg: String,
    /// The values that the axes do not reach.
    pub outside: Vec<Outside>,
    /// The height of the labels in points, if the size has forced it below the usual one.
    pub shrunk_labels: Option<f64>,
    /// Whether two curves have the same colour and dash pattern.
    pub repeats_styles: bool,
}

/// The values that lie beyond one axis.
#[derive(Clone, PartialEq, Debug)]
pub struct Outside {
    /// The name of the axis.
    pub axis: String,
    /// The smallest of the values.
    pub min: f64,
    /// The largest of the values.
    pub max: f64,
}

impl Outside {
    fn new(axis: &str, values: &[f64]) -> Option<Self> {
        let min = values.iter().copied().reduce(f64::min)?;
        Some(Self { axis: axis.to_owned(), min, max: values.iter().copied().fold(min, f64::max) })
    }
}

/// Renders a plot as SVG.
pub fn svg(plot: &Plot) -> String {
    render(plot, &Settings::default()).svg
}

/// Renders a plot, and reports what it could not show as requested.
pub fn render(plot: &Plot, settings: &Settings) -> Rendered {
    let mut legend = Legend::new(&plot.panels, &settings.name_parts);
    let mut layout = Layout::new(plot, &legend, settings);
    let (mut drawing, mut outside) = layout.draw(plot, &legend, settings);
    // Only drawing the panels shows whether the legend needs room to explain an arrow.
    if drawing.has_arrows {
        legend.explain_arrows();
        layout = Layout::new(plot, &legend, settings);
        (drawing, outside) = layout.draw(plot, &legend, settings);
    }

    Rendered {
        svg: drawing.xml.finish(),
        outside,
        shrunk_labels: settings.size.and_then(|size| layout.shrunk_labels(size)),
        repeats_styles: legend.style_count() > Look::DISTINCT,
    }
}

#[allow(clippy::cast_precision_loss)] // the counts are small
fn to_f64(number: usize) -> f64 {
    number as f64
}

#[cfg(test)]
mod tests {
    use super::*;
    use quick_xml::Reader;
    use quick_xml::events::Event;

    fn distributions(names: &[Vec<String>]) -> (Plot, Settings) {
        let curves =
            names.iter().map(|parts| Steps { name: parts.join(", "), points: vec![(1.0, 0.5), (2.0, 1.0)] });
        let chart = Chart::Distribution { over: "x".to_owned(), curves: curves.collect() };
        let name_parts = names.iter().map(|parts| (parts.join(", "), parts.clone())).collect();
        let panels = vec![Panel { title: "y".to_owned(), chart }];
        (
            Plot { title: "Title".to_owned(), notes: vec![], panels },
            Settings { name_parts, ..Settings::default() },
        )
    }

    #[test]
    fn curves_differ_in_style_or_the_plot_says_so() {
        for (groups, values) in [(1, 12), (4, 3), (8, 6), (2, 9), (12, 4), (7, 7)] {
            let parts = |index: usize| vec![format!("g{}", index / values), format!("v{}", index % values)];
            let names: Vec<_> = (0..groups * values).map(parts).collect();
            let (plot, settings) = distributions(&names);
            let rendered = render(&plot, &settings);
            // The legend follows the panel, and a line's style precedes its data.
            let lines = rendered.svg.lines().filter(|line| line.contains("class=\"line")).take(names.len());
            let styles: std::collections::BTreeSet<_> =
                lines.filter_map(|line| line.split(" d=").next()).collect();
            assert_eq!(styles.len() < names.len(), rendered.repeats_styles, "{groups} by {values}");
            assert_eq!(rendered.repeats_styles, names.len() > 48);
        }
    }

    #[test]
    fn size_is_kept_and_smaller_labels_are_reported() {
        let names: Vec<_> = (0..12).map(|index| vec![format!("a long name, number {index}")]).collect();
        let (plot, settings) = distributions(&names);
        for (width, height, is_shrunk) in
            [(240, 144, true), (72, 72, true), (720, 72, true), (240, 400, false)]
        {
            let size = Some(Size::new(width.into(), Some(height.into())));
            let rendered = render(&plot, &Settings { size, ..settings.clone() });
            let expected = format!("width=\"{width}pt\" height=\"{height}pt\"");
            assert!(rendered.svg.contains(&expected), "{}", rendered.svg);
            assert_eq!(rendered.shrunk_labels.is_some(), is_shrunk, "{expected}");
        }
    }

    #[test]
    fn charts_are_valid_xml_for_extreme_input() {
        let name = || "a < b & \"c\"".to_owned();
        let point = |value: f64| Some((value, Some((value - 1.0, f64::INFINITY))));
        let charts = [
            Chart::Dots(vec![Dot {
                look: 9,
                name: name(),
                value: 0.0,
                interval: Some((0.0, f64::INFINITY)),
            }]),
            Chart::Dots(vec![]),
            Chart::Rows {
                names: vec![(name(), 0), (name(), 1)],
                columns: vec![(name(), vec![None, point(5.0)]), (name(), vec![None, None])],
            },
            Chart::Curves {
                over: name(),
                ticks: vec![("1ms".into(), Some(1.0)), ("100ms".into(), Some(100.0))],
                curves: vec![Curve { name: name(), points: vec![point(5.0), None] }],
            },
            Chart::Distribution {
                over: name(),
                curves: vec![Steps { name: name(), points: vec![(4.0, 1.0)] }],
            },
            Chart::Heat {
                over: [name(), name()],
                columns: vec![name()],
                rows: vec![(name(), vec![None]), (name(), vec![Some(3.0)])],
            },
        ];
        let panels = charts.into_iter().map(|chart| Panel { title: name(), chart }).collect();
        let text = svg(&Plot { title: name(), notes: vec![name()], panels });
        let mut reader = Reader::from_str(&text);
        while !matches!(reader.read_event().unwrap_or_else(|error| panic!("{error}: {text}")), Event::Eof) {}
        assert!(text.contains("a &lt; b &amp;") && !text.contains("NaN") && !text.contains("inf"), "{text}");
    }
}
