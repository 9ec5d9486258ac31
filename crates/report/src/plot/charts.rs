//! Draws a panel: its heading, and a chart with the panel's title as the name of its values.

mod axes;
mod curves;
mod dots;
mod heatmap;

use super::drawing::Drawing;
use super::labels::Font;
use super::legend::Legend;
use super::{Chart, Outside, Panel, PanelSettings, to_f64};
use crate::number::significant_digits;
use axes::{LABEL_GAP, Values};
use curves::{draw_curves, draw_distribution};
use dots::{draw_dots, draw_rows, full_width};
use heatmap::{draw_heatmap, heatmap_left};

/// The space for each line of a heading above a chart.
const HEADING_HEIGHT: f64 = 16.0;
/// The space for the name and the tick labels of the vertical axis, unless they need more.
const LEFT: f64 = 58.0;
/// The width that a category or a column can demand for its label. A longer word is broken.
const MAX_CATEGORY_WIDTH: f64 = 90.0;

/// The result of drawing a panel.
pub(super) struct Drawn {
    pub height: f64,
    /// The values that the axes have no room for.
    pub outside: Vec<Outside>,
}

impl Panel {
    pub(super) fn has_vertical_axis(&self) -> bool {
        matches!(self.chart, Chart::Curves { .. } | Chart::Distribution { .. })
    }

    /// Returns the width that the labels of the categories or columns need, because none of them can be left out.
    pub(super) fn min_width(&self) -> f64 {
        match &self.chart {
            Chart::Curves { ticks, .. } if ticks.iter().any(|(_, number)| number.is_none()) => {
                LEFT + to_f64(ticks.len()) * category_width(ticks.iter().map(|(name, _)| name.clone()))
            }
            Chart::Heat { columns, rows, .. } => {
                let cells = rows
                    .iter()
                    .flat_map(|(_, cells)| cells)
                    .flatten()
                    .map(|value| significant_digits(*value));
                heatmap_left(rows)
                    + to_f64(columns.len()) * category_width(columns.iter().cloned().chain(cells))
            }
            _ => 0.0,
        }
    }

    pub(super) fn draw(&self, drawing: &mut Drawing, legend: &Legend<'_>, settings: &PanelSettings) -> Drawn {
        // These charts have no axis that could bear the title.
        let heading = match (&self.chart, &*settings.heading) {
            (Chart::Rows { .. } | Chart::Heat { .. }, "") => self.title.clone(),
            (Chart::Rows { .. } | Chart::Heat { .. }, heading) => format!("{heading}: {}", self.title),
            (_, heading) => heading.to_owned(),
        };
        let width = if let Chart::Rows { .. } = self.chart { full_width(drawing) } else { drawing.width };
        let mut heading_height = 0.0;
        for line in Font::HEADING.wrap(&heading, width) {
            heading_height += HEADING_HEIGHT;
            drawing.label([0.0, heading_height - 2.0], "ink head", "start", &line);
        }
        if heading_height == 0.0 {
            return self.draw_chart(drawing, legend, settings);
        }

        drawing.begin_group([0.0, heading_height]);
        let drawn = self.draw_chart(drawing, legend, settings);
        drawing.xml.end("g");
        Drawn { height: heading_height + drawn.height, ..drawn }
    }

    fn draw_chart(&self, drawing: &mut Drawing, legend: &Legend<'_>, settings: &PanelSettings) -> Drawn {
        let own = self.chart.values();
        let values = Values {
            name: &self.title,
            axis: settings.axes.values,
            covered: if settings.shared_values.is_empty() { &own } else { &settings.shared_values },
        };
        match &self.chart {
            Chart::Dots(dots) => draw_dots(drawing, dots, values),
            Chart::Rows { names, columns } => draw_rows(drawing, names, columns),
            Chart::Curves { over, ticks, curves } => {
                draw_curves(drawing, legend, (over, ticks), curves, values, settings)
            }
            Chart::Distribution { over, curves } => draw_distribution(drawing, legend, over, curves, values),
            Chart::Heat { over, columns, rows } => draw_heatmap(drawing, over, columns, rows, values),
        }
    }
}

/// Returns the width that each of some labels needs, if they stand side by side.
fn category_width(labels: impl Iterator<Item = String>) -> f64 {
    labels.map(|label| Font::TICK.narrowest(&label)).fold(0.0, f64::max).min(MAX_CATEGORY_WIDTH) + LABEL_GAP
}
