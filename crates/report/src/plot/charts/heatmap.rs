//! Draws heatmaps.

use super::axes::{TOP, Values, draw_column_labels, draw_horizontal_name};
use super::dots::Rows;
use super::{Drawn, MAX_CATEGORY_WIDTH};
use crate::number::significant_digits;
use crate::plot::drawing::Drawing;
use crate::plot::labels::Font;
use crate::plot::{Outside, to_f64};

/// Returns the x coordinate at which the cells of a heatmap start.
pub(super) fn heatmap_left(rows: &[(String, Vec<Option<f64>>)]) -> f64 {
    Font::LABEL.widest(rows.iter().map(|(name, _)| name)).clamp(30.0, MAX_CATEGORY_WIDTH) + 8.0
}

/// Draws a heatmap. Each cell states its value.
pub(super) fn draw_heatmap(
    drawing: &mut Drawing,
    [across, vertical]: &[String; 2],
    columns: &[String],
    lines: &[(String, Vec<Option<f64>>)],
    values: Values<'_>,
) -> Drawn {
    let left = heatmap_left(lines);
    let width = (drawing.width - left) / to_f64(columns.len().max(1));
    let covered = values.covered.iter().flatten().map(|(value, _)| *value);
    let (low, high) = values
        .axis
        .ends
        .unwrap_or_else(|| (covered.clone().fold(0.0, f64::min), covered.fold(0.0, f64::max)));
    let name_height =
        drawing.lines([0.0, TOP + 2.0], "ink", "start", &Font::LABEL.wrap(vertical, drawing.width));
    let rows = Rows::draw_labels(drawing, lines.iter().map(|(name, _)| name), left - 8.0, 9.0 + name_height);

    let mut outside = Vec::new();
    for (row, (_, cells)) in lines.iter().enumerate() {
        for (column, value) in cells.iter().enumerate() {
            let Some(value) = *value else { continue };
            let intensity = if high > low { ((value - low) / (high - low)).clamp(0.0, 1.0) } else { 0.0 };
            let centre = [left + width * (to_f64(column) + 0.5), rows.centre(row)];
            draw_cell(drawing, centre, [width, rows.height], value, intensity);
            outside.extend((!(low..=high).contains(&value)).then_some(value));
        }
    }

    let names: Vec<&str> = columns.iter().map(String::as_str).collect();
    let labels_end = draw_column_labels(drawing, &names, left, rows.bottom() - 3.0);
    let height = draw_horizontal_name(drawing, across, left, labels_end);
    Drawn { height, outside: Vec::from_iter(Outside::new(values.name, &outside)) }
}

/// Draws a cell of a heatmap, whose `intensity` is from 0 to 1.
fn draw_cell(drawing: &mut Drawing, [x, y]: [f64; 2], [width, height]: [f64; 2], value: f64, intensity: f64) {
    let bounds = [x - width / 2.0 + 1.0, y - height / 2.0 + 1.0, width - 2.0, height - 2.0]
        .map(|number| format!("{number:.1}"));
    let opacity = format!("{:.2}", 0.08 + 0.92 * intensity);
    drawing.xml.empty(
        "rect",
        &[
            ("class", "heat"),
            ("x", &bounds[0]),
            ("y", &bounds[1]),
            ("width", &bounds[2]),
            ("height", &bounds[3]),
            ("rx", "2"),
            ("fill-opacity", &opacity),
        ],
    );
    let class = if intensity > 0.55 { "on small" } else { "ink small" };
    drawing.label([x, y + 4.0], class, "middle", &significant_digits(value));
}
