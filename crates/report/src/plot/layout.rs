//! Arranges the heading, the panels and the legend of a plot.

use super::drawing::Drawing;
use super::labels::Font;
use super::legend::Legend;
use super::{Chart, GAP, Outside, Panel, PanelSettings, Plot, Settings, Size, to_f64};

pub(super) const MARGIN: f64 = 12.0;
/// The default size of a panel, excluding margins.
const WIDTH: f64 = 380.0;
const HEIGHT: f64 = 230.0;
/// The size below which a panel has no room for its labels.
const MIN_WIDTH: f64 = 200.0;
const MIN_HEIGHT: f64 = 130.0;
const LINE_HEIGHT: f64 = 15.0;
/// The points per unit of a plot that has a size, with which its labels are 8 points high.
const POINTS_PER_UNIT: f64 = 0.7;
const LABEL_POINTS: f64 = 8.0;

/// The arrangement of a plot, in the units of its drawing.
pub(super) struct Layout {
    per_row: usize,
    panel_width: f64,
    /// The text, class and height of each line above the panels.
    heading: Vec<(String, &'static str, f64)>,
    /// The height of each panel that has a vertical axis.
    chart_height: f64,
    /// The height of each row of panels.
    row_heights: Vec<f64>,
    height: f64,
}

impl Layout {
    /// Arranges a plot. If it is too large for `size`, it gets a larger canvas of the same shape, which prints smaller.
    pub(super) fn new(plot: &Plot, legend: &Legend<'_>, settings: &Settings) -> Self {
        let size = settings.size;
        let mut canvas_width = size.map(|size| size.width / POINTS_PER_UNIT);
        loop {
            let mut layout = Self::for_width(plot, canvas_width);
            let Some(height) = size.and_then(|size| Some(size.height? * layout.width() / size.width)) else {
                layout.set_chart_height(
                    plot,
                    legend,
                    settings,
                    HEIGHT * (layout.panel_width / WIDTH).clamp(0.8, 1.2),
                );
                return layout;
            };
            layout.set_chart_height(plot, legend, settings, MIN_HEIGHT);
            // No canvas is large enough for a size that is not positive.
            if layout.height <= height || !height.is_normal() || height < 0.0 {
                let is_stretchable = |row: &&[Panel]| row.iter().any(Panel::has_vertical_axis);
                let rows = plot.panels.chunks(layout.per_row).filter(is_stretchable).count();
                let spare = (height - layout.height).max(0.0) / to_f64(rows.max(1));
                layout.set_chart_height(plot, legend, settings, MIN_HEIGHT + spare);
                return Self { height: height.max(layout.height), ..layout };
            }
            canvas_width = Some(1.02 * layout.width());
        }
    }

    /// Chooses the columns and wraps the heading. The caller sets the height of the charts.
    fn for_width(plot: &Plot, width: Option<f64>) -> Self {
        let (per_row, panel_width) = columns(plot, width);
        let mut layout = Self {
            per_row,
            panel_width,
            heading: Vec::new(),
            chart_height: 0.0,
            row_heights: Vec::new(),
            height: 0.0,
        };

        let inner_width = layout.inner_width();
        let title =
            Font::TITLE.wrap(&plot.title, inner_width).into_iter().map(|line| (line, "ink title", 22.0));
        let notes = plot.notes.iter().flat_map(|note| Font::LABEL.wrap(note, inner_width));
        layout.heading = title.chain(notes.map(|line| (line, "soft", LINE_HEIGHT))).collect();
        layout
    }

    fn set_chart_height(&mut self, plot: &Plot, legend: &Legend<'_>, settings: &Settings, chart_height: f64) {
        // The height of a panel depends on how its labels wrap, which is easiest to learn by drawing it.
        let mut draft = Drawing::draft(self.panel_width, chart_height);
        let default = PanelSettings::default();
        let mut heights = Vec::new();
        for (index, panel) in plot.panels.iter().enumerate() {
            heights
                .push(panel.draw(&mut draft, legend, settings.panels.get(index).unwrap_or(&default)).height);
        }

        self.chart_height = chart_height;
        self.row_heights =
            heights.chunks(self.per_row).map(|row| row.iter().copied().fold(0.0, f64::max)).collect();
        let panels: f64 = self.row_heights.iter().sum();
        self.height = self.top() + panels + legend.height(self.inner_width()) + MARGIN;
    }

    fn inner_width(&self) -> f64 {
        to_f64(self.per_row) * (self.panel_width + GAP) - GAP
    }

    fn width(&self) -> f64 {
        self.inner_width() + 2.0 * MARGIN
    }

    /// Returns the y coordinate of the first row of panels.
    fn top(&self) -> f64 {
        let gap = if self.heading.is_empty() { 0.0 } else { 6.0 };
        MARGIN + self.heading.iter().map(|(.., height)| height).sum::<f64>() + gap
    }

    /// Returns the height of the labels in points, if it is less than usual at this size.
    pub(super) fn shrunk_labels(&self, size: Size) -> Option<f64> {
        let scale = size.width / self.width() / POINTS_PER_UNIT;
        (scale < 0.99).then_some(scale * LABEL_POINTS)
    }

    pub(super) fn draw(
        &self,
        plot: &Plot,
        legend: &Legend<'_>,
        settings: &Settings,
    ) -> (Drawing, Vec<Outside>) {
        let mut drawing = Drawing::new(self.panel_width, self.chart_height);
        drawing.begin_document(
            &plot.title,
            [self.width(), self.height],
            settings.size.map(|size| size.width),
        );
        let mut y = MARGIN;
        for (line, class, line_height) in &self.heading {
            y += line_height;
            drawing.label([MARGIN, y - 6.0], class, "start", line);
        }

        let mut y = self.top();
        let default = PanelSettings::default();
        let mut panel_settings = settings.panels.iter();
        let mut outside = Vec::new();
        for (row, height) in plot.panels.chunks(self.per_row).zip(&self.row_heights) {
            for (column, panel) in row.iter().enumerate() {
                drawing.begin_group([MARGIN + to_f64(column) * (self.panel_width + GAP), y]);
                outside.extend(
                    panel.draw(&mut drawing, legend, panel_settings.next().unwrap_or(&default)).outside,
                );
                drawing.xml.end("g");
            }
            y += height;
        }
        legend.draw(&mut drawing, [MARGIN, y], self.inner_width());
        drawing.xml.end("svg");
        (drawing, outside)
    }
}

/// Returns the number of panels per row and the width of each, for a canvas of some width.
fn columns(plot: &Plot, width: Option<f64>) -> (usize, f64) {
    let is_wide = plot.panels.iter().any(|panel| matches!(panel.chart, Chart::Rows { .. }));
    let preferred = match plot.panels.len() {
        _ if is_wide => 3,
        4 => 2,
        panels => panels.clamp(1, 3),
    };
    let min_width = plot.panels.iter().map(Panel::min_width).fold(MIN_WIDTH, f64::max);
    let Some(width) = width else { return (preferred, WIDTH.max(min_width)) };

    let panel_width = |per_row: usize| (width - 2.0 * MARGIN + GAP) / to_f64(per_row) - GAP;
    if is_wide {
        return (preferred, panel_width(preferred).max(WIDTH));
    }
    let per_row = (1..=preferred).rfind(|&per_row| panel_width(per_row) >= min_width).unwrap_or(1);
    (per_row, panel_width(per_row).max(min_width))
}
