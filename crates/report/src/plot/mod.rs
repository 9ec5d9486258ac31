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

mod charts;
mod drawing;
mod legend;
mod scale;

use drawing::{Drawing, characters_in};
use legend::Legend;
pub use scale::Axis;

use crate::text::wrap;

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

const MARGIN: f64 = 12.0;
/// The default size of a panel, excluding margins.
const WIDTH: f64 = 380.0;
const HEIGHT: f64 = 230.0;
/// The size below which a panel has no room for its labels.
const MIN_WIDTH: f64 = 200.0;
const MIN_HEIGHT: f64 = 130.0;
const GAP: f64 = 28.0;
const LINE_HEIGHT: f64 = 15.0;
/// The points per unit of a plot that has a size, with which its labels are 8 points high.
const POINTS_PER_UNIT: f64 = 0.7;

/// The printed size of a plot.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Size {
    /// The width in points.
    pub width: f64,
    /// The height in points. The plot is higher if its contents do not fit.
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
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct Positions {
    /// For each curve, the position of each point.
    pub curves: Vec<Vec<Measured>>,
    /// The ranges to shade, each with an intensity from 0 to 1.
    pub shades: Vec<((f64, f64), f64)>,
}

/// Renders a plot as SVG.
pub fn svg(plot: &Plot) -> String {
    svg_with_axes(plot, &[])
}

/// Renders a plot with axis settings for each panel. An empty title takes no space.
pub fn svg_with_axes(plot: &Plot, axes: &[Axes]) -> String {
    svg_with_positions(plot, axes, &[])
}

/// Like [`svg_with_axes`], with the positions for the first panels.
#[doc(hidden)]
pub fn svg_with_positions(plot: &Plot, axes: &[Axes], positions: &[Positions]) -> String {
    svg_with_size(plot, axes, positions, None)
}

/// Like [`svg_with_positions`], but fits the panels to a size, at which the text is legible.
#[doc(hidden)]
pub fn svg_with_size(plot: &Plot, axes: &[Axes], positions: &[Positions], size: Option<Size>) -> String {
    let (per_row, panel_width) = columns(plot, size);
    let inner_width = to_f64(per_row) * (panel_width + GAP) - GAP;
    let width = inner_width + 2.0 * MARGIN;

    // The title is half as large again as the other text.
    let title = wrap(&plot.title, characters_in(inner_width / 1.5));
    let title = title.iter().filter(|line| !line.is_empty()).map(|line| (line.clone(), "ink title", 22.0));
    let notes = plot.notes.iter().flat_map(|note| wrap(note, characters_in(inner_width)));
    let heading: Vec<_> = title.chain(notes.map(|line| (line, "soft", LINE_HEIGHT))).collect();
    let heading_gap = if heading.is_empty() { 0.0 } else { 6.0 };
    let top = MARGIN + heading.iter().map(|(.., height)| height).sum::<f64>() + heading_gap;

    let legend = Legend::new(&plot.panels, inner_width);
    let rows = plot.panels.chunks(per_row);
    let fixed_height = top + legend.height() + MARGIN;
    let asked_height = size.and_then(|size| Some(size.height? * width / size.width));
    let chart_height = match asked_height {
        Some(height) => (height - fixed_height) / to_f64(rows.len().max(1)),
        None => HEIGHT * (panel_width / WIDTH).clamp(0.8, 1.2),
    };
    let mut drawing = Drawing::new(panel_width, chart_height.max(MIN_HEIGHT));
    let row_height = |row: &[Panel]| row.iter().map(|panel| panel.height(drawing.height)).fold(0.0, f64::max);
    let row_heights: Vec<f64> = rows.clone().map(row_height).collect();
    let height = (fixed_height + row_heights.iter().sum::<f64>()).max(asked_height.unwrap_or(0.0));

    drawing.begin_document(&plot.title, [width, height], size.map(|size| size.width));
    let mut y = MARGIN;
    for (line, class, line_height) in &heading {
        y += line_height;
        drawing.label([MARGIN, y - 6.0], class, "start", line);
    }

    let mut y = top;
    let mut positions = positions.iter();
    let mut axes = axes.iter().copied();
    for (row, row_height) in rows.zip(row_heights) {
        for (column, panel) in row.iter().enumerate() {
            drawing.begin_group([MARGIN + to_f64(column) * (panel_width + GAP), y]);
            panel.draw(&mut drawing, &legend, axes.next().unwrap_or_default(), positions.next());
            drawing.end("g");
        }
        y += row_height;
    }
    legend.draw(&mut drawing, [MARGIN, y]);
    drawing.end("svg");
    drawing.finish()
}

/// Returns the number of panels per row, and the width of each.
fn columns(plot: &Plot, size: Option<Size>) -> (usize, f64) {
    let is_wide = plot.panels.iter().any(|panel| matches!(panel.chart, Chart::Rows { .. }));
    let preferred = match plot.panels.len() {
        _ if is_wide => 3,
        4 => 2,
        panels => panels.clamp(1, 3),
    };
    let Some(size) = size.filter(|_| !is_wide) else { return (preferred, WIDTH) };

    let inner_width = size.width / POINTS_PER_UNIT - 2.0 * MARGIN;
    let panel_width = |per_row: usize| (inner_width + GAP) / to_f64(per_row) - GAP;
    let per_row = (1..=preferred).rfind(|&per_row| panel_width(per_row) >= MIN_WIDTH).unwrap_or(1);
    (per_row, panel_width(per_row).max(MIN_WIDTH))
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
