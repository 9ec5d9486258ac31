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
//! differ in colour, marker and dash pattern. The output is deterministic.

mod charts;
mod drawing;
mod scale;

use drawing::{Attributes, Drawing};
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

const MARGIN: f64 = 20.0;
/// The width of a panel, excluding margins.
const WIDTH: f64 = 380.0;
const HEIGHT: f64 = 230.0;
const GAP: f64 = 28.0;
const LINE_HEIGHT: f64 = 15.0;
/// The number of characters per line of a note, for each column of panels.
const NOTE_CHARACTERS: usize = 62;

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
    let mut positions = positions.iter();
    let is_wide = plot.panels.iter().any(|panel| matches!(panel.chart, Chart::Rows { .. }));
    let per_row = match plot.panels.len() {
        _ if is_wide => 3,
        4 => 2,
        panels => panels.clamp(1, 3),
    };
    let notes: Vec<String> =
        plot.notes.iter().flat_map(|note| wrap(note, NOTE_CHARACTERS * per_row)).collect();
    #[allow(clippy::cast_precision_loss)] // the counts are small
    let (columns, lines) = (per_row as f64, notes.len() as f64);
    let width = 2.0 * MARGIN + columns * WIDTH + (columns - 1.0) * GAP;
    let has_title = !plot.title.is_empty();
    let top =
        if has_title { MARGIN + 22.0 + LINE_HEIGHT * lines + 14.0 } else { MARGIN + LINE_HEIGHT * lines };
    let row_heights: Vec<f64> =
        plot.panels.chunks(per_row).map(|row| row.iter().map(Panel::height).fold(0.0, f64::max)).collect();
    let height = top + row_heights.iter().map(|height| height + GAP).sum::<f64>();
    let mut drawing = Drawing::default();
    let (width_text, height_text, view) =
        (width.to_string(), height.to_string(), format!("0 0 {width} {height}"));
    let root: Attributes<'_> = &[
        ("xmlns", "http://www.w3.org/2000/svg"),
        ("width", &width_text),
        ("height", &height_text),
        ("viewBox", &view),
        ("role", "img"),
        ("aria-labelledby", "title"),
    ];
    drawing.begin("svg", root);
    drawing.text_element("title", &[("id", "title")], &plot.title);
    drawing.text_element("style", &[], drawing::STYLE);
    drawing.rect("page", [0.5, 0.5, width - 1.0, height - 1.0]);
    if has_title {
        drawing.label([MARGIN, MARGIN + 14.0], "ink title", "start", &plot.title);
    }
    let mut y = if has_title { MARGIN + 34.0 } else { MARGIN + 10.0 };
    for note in &notes {
        drawing.label([MARGIN, y], "soft", "start", note);
        y += LINE_HEIGHT;
    }
    let mut y = top;
    let mut axes = axes.iter().copied();
    for (row, height) in plot.panels.chunks(per_row).zip(row_heights) {
        let mut x = MARGIN;
        for panel in row {
            drawing.begin("g", &[("transform", &format!("translate({x} {y})"))]);
            drawing.label([0.0, 12.0], "ink head", "start", &panel.title);
            panel.draw(&mut drawing, axes.next().unwrap_or_default(), positions.next());
            drawing.end("g");
            x += WIDTH + GAP;
        }
        y += height + GAP;
    }
    drawing.end("svg");
    drawing.finish()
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
