//! Draws dot charts, which have a labelled row for each value.

use super::Drawn;
use super::axes::{
    BOTTOM, LABEL_GAP, TOP, Values, beyond, draw_horizontal_name, draw_tick_labels, numeric_ticks,
    value_scale,
};
use super::curves::{UNBOUNDED_LENGTH, draw_interval};
use crate::plot::drawing::Drawing;
use crate::plot::frame::Frame;
use crate::plot::labels::{Font, LINE_HEIGHT};
use crate::plot::look::Look;
use crate::plot::scale::Scale;
use crate::plot::{Axis, Dot, GAP, Measured, Outside, to_f64};

/// The share of a chart's width that its row labels may take.
const LABEL_SHARE: f64 = 0.5;
/// The space for row labels in a full-width chart.
const WIDE_LABEL_WIDTH: f64 = 250.0;
const ROW_HEIGHT: f64 = 24.0;

/// Returns the width of a chart that takes the place of three panels.
pub(super) fn full_width(drawing: &Drawing) -> f64 {
    3.0 * drawing.width + 2.0 * GAP
}

/// Rows of equal height.
#[derive(Clone, Copy)]
pub(super) struct Rows {
    pub top: f64,
    pub height: f64,
    pub count: usize,
}

impl Rows {
    /// Draws a label for each row between the left edge and `right`, and makes the rows high enough for all of them.
    pub(super) fn draw_labels<'a>(
        drawing: &mut Drawing,
        names: impl Iterator<Item = &'a String>,
        right: f64,
        top: f64,
    ) -> Self {
        let labels: Vec<Vec<String>> = names.map(|name| Font::LABEL.wrap(name, right)).collect();
        let most_lines = labels.iter().map(Vec::len).max().unwrap_or(0);
        let rows = Self {
            top,
            height: ROW_HEIGHT.max(LINE_HEIGHT * to_f64(most_lines) + LABEL_GAP),
            count: labels.len(),
        };
        for (index, lines) in labels.iter().enumerate() {
            let y = rows.centre(index) + 4.0 - LINE_HEIGHT * (to_f64(lines.len()) - 1.0) / 2.0;
            drawing.lines([right, y], "ink", "end", lines);
        }
        rows
    }

    pub(super) fn centre(self, index: usize) -> f64 {
        self.top + self.height * (to_f64(index) + 0.5)
    }

    pub(super) fn bottom(self) -> f64 {
        self.top + self.height * to_f64(self.count)
    }
}

pub(super) fn draw_dots(drawing: &mut Drawing, dots: &[Dot], values: Values<'_>) -> Drawn {
    let names = dots.iter().map(|dot| &dot.name);
    let label_width = Font::LABEL.widest(names.clone()).min(LABEL_SHARE * drawing.width);
    let rows = Rows::draw_labels(drawing, names, label_width, TOP);

    let left = label_width + 10.0;
    let scale = value_scale(values.covered, (left, drawing.width - 8.0), values.axis);
    let own: Vec<Measured> = dots.iter().map(|dot| Some((dot.value, dot.interval))).collect();
    let styles: Vec<usize> = dots.iter().map(|dot| dot.look).collect();
    draw_column(drawing, &own, &styles, rows, &scale);

    let height = draw_horizontal_name(drawing, values.name, left, rows.bottom() + 20.0);
    Drawn { height, outside: Vec::from_iter(Outside::new(values.name, &beyond(&scale, &own))) }
}

pub(super) fn draw_rows(
    drawing: &mut Drawing,
    names: &[(String, usize)],
    columns: &[(String, Vec<Measured>)],
) -> Drawn {
    let (left, right) = (WIDE_LABEL_WIDTH, full_width(drawing));
    let width = (right - left) / to_f64(columns.len().max(1));
    let mut top = TOP;
    for (index, (title, _)) in columns.iter().enumerate() {
        let lines = Font::LABEL.wrap(title, width - LABEL_GAP);
        top = top.max(1.0 + drawing.lines([left + width * to_f64(index), TOP - 4.0], "ink", "start", &lines));
    }

    let rows = Rows::draw_labels(drawing, names.iter().map(|(name, _)| name), left - 14.0, top);
    for index in 0..names.len() {
        let y = rows.centre(index) + rows.height / 2.0;
        drawing.line("rule", [0.0, y], [right, y]);
    }
    let styles: Vec<usize> = names.iter().map(|(_, style)| *style).collect();
    for (index, (_, values)) in columns.iter().enumerate() {
        let x = left + width * to_f64(index);
        draw_column(
            drawing,
            values,
            &styles,
            rows,
            &value_scale(values, (x, x + width - 24.0), Axis::default()),
        );
    }
    Drawn { height: rows.bottom() + BOTTOM, outside: Vec::new() }
}

/// Draws a column of values with their intervals.
fn draw_column(drawing: &mut Drawing, values: &[Measured], styles: &[usize], rows: Rows, scale: &Scale) {
    let bottom = rows.bottom();
    for tick in scale.ticks() {
        let x = scale.position(tick);
        drawing.line("rule", [x, rows.top], [x, bottom]);
    }
    draw_tick_labels(drawing, numeric_ticks(scale), bottom + 14.0, scale.extent().1 + 8.0);

    let frame = Frame::new(scale.extent(), (rows.top, bottom));
    for (index, (value, style)) in values.iter().zip(styles).enumerate() {
        let Some((value, interval)) = *value else { continue };
        let look = Look::nth(*style);
        let at = |value: f64| [scale.position(value), rows.centre(index)];
        if let Some(interval) = interval {
            draw_interval(drawing, frame, look, (value, interval), at, [UNBOUNDED_LENGTH, 0.0]);
        }
        frame.marker(drawing, look, at(value));
    }
}
