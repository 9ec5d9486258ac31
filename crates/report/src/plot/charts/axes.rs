//! Draws the axes of a chart, with their names and tick labels.

use crate::plot::drawing::Drawing;
use crate::plot::frame::Frame;
use crate::plot::labels::{Font, LINE_HEIGHT};
use crate::plot::layout::MARGIN;
use crate::plot::scale::{Scale, tick_label};
use crate::plot::{Axis, Measured, Positions, to_f64};

/// The offset of a chart from the top of its panel.
pub(super) const TOP: f64 = 14.0;
/// The space below a chart, for one line of tick labels and one line for the name of the horizontal axis.
pub(super) const BOTTOM: f64 = 42.0;
/// The least distance between neighbouring labels.
pub(super) const LABEL_GAP: f64 = 4.0;

/// The axis or the colour scale on which a chart shows its values.
#[derive(Clone, Copy)]
pub(super) struct Values<'a> {
    /// The title of the panel.
    pub name: &'a str,
    pub axis: Axis,
    /// The values that it must cover, which may include those of other panels.
    pub covered: &'a [Measured],
}

/// Draws the name of a horizontal axis that starts at `left`, below tick labels that end at `top`. A long name may use the whole
/// panel. Returns the height of the panel.
pub(super) fn draw_horizontal_name(drawing: &mut Drawing, name: &str, left: f64, top: f64) -> f64 {
    let width = drawing.width;
    let left = if Font::LABEL.width(name) > width - left { 0.0 } else { left };
    top + 9.0
        + drawing.lines([width.midpoint(left), top + 12.0], "ink", "middle", &Font::LABEL.wrap(name, width))
}

/// Draws a label below each of some columns of equal width, which start at `left`. Returns the y coordinate at which they end.
pub(super) fn draw_column_labels(drawing: &mut Drawing, labels: &[&str], left: f64, bottom: f64) -> f64 {
    let width = (drawing.width - left) / to_f64(labels.len().max(1));
    let mut height = LINE_HEIGHT;
    for (column, label) in labels.iter().enumerate() {
        let x = left + width * (to_f64(column) + 0.5);
        let lines = Font::TICK.wrap(label, width - LABEL_GAP);
        height = height.max(drawing.lines([x, bottom + 17.0], "soft small", "middle", &lines));
    }
    bottom + 7.0 + height
}

/// Returns the values that an axis does not reach.
pub(super) fn beyond(scale: &Scale, values: &[Measured]) -> Vec<f64> {
    values.iter().flatten().map(|(value, _)| *value).filter(|value| !scale.contains(*value)).collect()
}

/// Returns the scale of an axis of measurements. Unless it is logarithmic, it includes zero and so their lower bounds.
pub(super) fn value_scale(values: &[Measured], range: (f64, f64), axis: Axis) -> Scale {
    let lower_bounds = values.iter().flatten().filter_map(|(_, interval)| interval.map(|(low, _)| low));
    Scale::linear(axis_values(values), range).with_settings(axis, axis_values(values).chain(lower_bounds))
}

/// Returns the values that the axis must include.
///
/// These are the values and their upper confidence bounds. The upper bound of a zero value, such as the rate
/// of an event that never occurred, can dwarf all other values. Such a bound is left out unless no value is
/// positive.
fn axis_values(values: &[Measured]) -> impl Iterator<Item = f64> {
    let any_positive = values.iter().flatten().any(|(value, _)| *value > 0.0);
    values.iter().flatten().flat_map(move |(value, interval)| {
        let high = interval.filter(|_| *value > 0.0 || !any_positive).map_or(*value, |(_, high)| high);
        [*value, high]
    })
}

/// Draws the name, the tick labels and the grid lines of a vertical axis, and the line of the horizontal one. Returns the
/// x coordinate at which the chart starts.
pub(super) fn draw_vertical_axis(drawing: &mut Drawing, name: &str, scale: &Scale) -> f64 {
    let bottom = drawing.height - BOTTOM;
    let lines = Font::LABEL.wrap(name, bottom + TOP);
    for (index, line) in lines.iter().enumerate() {
        drawing.vertical_label([10.0 + LINE_HEIGHT * to_f64(index), bottom.midpoint(TOP)], line);
    }

    let ticks = numeric_ticks(scale);
    let labels_width = Font::TICK.widest(ticks.iter().map(|(_, label)| label));
    let left = (LINE_HEIGHT * to_f64(lines.len()) + LABEL_GAP + labels_width + 8.0).round();
    let mut next_free_y = f64::INFINITY;
    for (y, label) in ticks {
        drawing.line("rule", [left, y], [drawing.width, y]);
        if y <= next_free_y {
            drawing.label([left - 6.0, y + 4.0], "soft small", "end", &label);
            next_free_y = y - 11.0;
        }
    }
    drawing.line("axis", [left, bottom], [drawing.width, bottom]);
    left
}

/// A horizontal axis that has been drawn.
pub(super) struct HorizontalAxis {
    pub scale: Scale,
    /// The number that stands for each of a parameter's values on the scale.
    pub numbers: Vec<Measured>,
    /// The y coordinate at which the tick labels end.
    pub labels_end: f64,
}

/// Draws a tick for each value of a numeric parameter.
pub(super) fn draw_parameter_axis(
    drawing: &mut Drawing,
    ticks: &[(String, Option<f64>)],
    axis: Axis,
    left: f64,
) -> HorizontalAxis {
    let mut numbers: Vec<f64> = ticks.iter().filter_map(|(_, number)| *number).collect();
    // A logarithmic axis has no zero, so that gets a tick of its own, a decade before the smallest positive value.
    let smallest = numbers.iter().copied().filter(|number| *number > 0.0).reduce(f64::min);
    let mut on_axis = numbers.clone();
    if let (Some(smallest), Some(true), None) = (smallest, axis.is_logarithmic, axis.ends) {
        numbers.iter_mut().filter(|number| **number == 0.0).for_each(|zero| *zero = smallest / 10.0);
        on_axis = numbers.iter().copied().filter(|number| *number > 0.0).collect();
    }

    // The labels at the ends reach beyond their ticks.
    let overhang = (Font::TICK.widest(ticks.iter().map(|(name, _)| name)) / 2.0).min(drawing.width / 4.0);
    let range = ((left + 14.0).max(overhang), drawing.width - overhang.max(18.0));
    let scale = Scale::spanning(on_axis.iter().copied(), range).with_settings(axis, on_axis.into_iter());
    let visible = ticks.iter().zip(&numbers).filter(|(_, number)| scale.contains(**number));
    let labelled = visible.map(|((name, _), number)| (scale.position(*number), name.clone())).collect();
    let labels_end = draw_wrapped_ticks(drawing, labelled);
    HorizontalAxis {
        scale,
        numbers: numbers.into_iter().map(|number| Some((number, None))).collect(),
        labels_end,
    }
}

/// Like [`draw_ticks`], but wraps labels of several words if they then all fit. Returns the y coordinate at which they end.
fn draw_wrapped_ticks(drawing: &mut Drawing, mut ticks: Vec<(f64, String)>) -> f64 {
    let bottom = drawing.height - BOTTOM;
    anachron_sorted::by(&mut ticks, |a, b| a.0.total_cmp(&b.0));
    let gaps = ticks.windows(2).map(|pair| pair[1].0 - pair[0].0 - LABEL_GAP);
    let to_edges = ticks.iter().map(|(x, _)| 2.0 * x.min(drawing.width - x));
    let room = gaps.chain(to_edges).fold(f64::INFINITY, f64::min);

    let fit_as_they_are = ticks.iter().all(|(_, label)| Font::TICK.width(label) <= room);
    let fit_if_wrapped = ticks.iter().all(|(_, label)| Font::TICK.narrowest(label) <= room);
    if fit_as_they_are || !fit_if_wrapped {
        draw_ticks(drawing, ticks);
        return bottom + 7.0 + LINE_HEIGHT;
    }

    let mut height = LINE_HEIGHT;
    for (x, label) in ticks {
        drawing.line("axis", [x, bottom], [x, bottom + 4.0]);
        height = height.max(drawing.lines(
            [x, bottom + 17.0],
            "soft small",
            "middle",
            &Font::TICK.wrap(&label, room),
        ));
    }
    bottom + 7.0 + height
}

/// Draws the ticks and the shaded ranges of a horizontal axis that covers these positions, and returns its scale.
pub(super) fn draw_free_axis(drawing: &mut Drawing, positions: &Positions, axis: Axis, left: f64) -> Scale {
    let bottom = drawing.height - BOTTOM;
    let values = || positions.curves.iter().flatten().flatten().map(|(value, _)| *value);
    let scale = Scale::linear(values(), (left, drawing.width - 8.0)).with_settings(axis, values());
    let frame = Frame::new(scale.extent(), (TOP, bottom));
    for Shade { start, end, intensity } in joined_shades(positions) {
        let [left, right] = [start, end].map(|value| scale.position(value));
        drawing.xml.begin("g", &[("opacity", &format!("{:.2}", 0.04 + 0.2 * intensity))]);
        frame.polygon(drawing, "soft", vec![[left, TOP], [right, TOP], [right, bottom], [left, bottom]]);
        drawing.xml.end("g");
    }
    draw_ticks(drawing, numeric_ticks(&scale));
    scale
}

/// A shaded range of the horizontal axis.
struct Shade {
    start: f64,
    end: f64,
    intensity: f64,
}

/// Joins neighbouring ranges of one intensity, which would otherwise show a seam.
fn joined_shades(positions: &Positions) -> Vec<Shade> {
    let mut joined: Vec<Shade> = Vec::new();
    for &((start, end), intensity) in &positions.shades {
        match joined.last_mut() {
            Some(last)
                if last.end.total_cmp(&start).is_eq() && last.intensity.total_cmp(&intensity).is_eq() =>
            {
                last.end = end;
            }
            _ => joined.push(Shade { start, end, intensity }),
        }
    }
    joined
}

/// Returns the position and the label of each tick.
pub(super) fn numeric_ticks(scale: &Scale) -> Vec<(f64, String)> {
    scale.ticks().into_iter().map(|tick| (scale.position(tick), tick_label(tick))).collect()
}

pub(super) fn draw_ticks(drawing: &mut Drawing, mut ticks: Vec<(f64, String)>) {
    let bottom = drawing.height - BOTTOM;
    // The values of a parameter may be in descending order.
    anachron_sorted::by(&mut ticks, |a, b| a.0.total_cmp(&b.0));
    for (x, _) in &ticks {
        drawing.line("axis", [*x, bottom], [*x, bottom + 4.0]);
    }
    draw_tick_labels(drawing, ticks, bottom + 17.0, drawing.width);
}

/// Draws labels from left to right, and skips each that would overlap the previous one, or leave the margin of a chart that ends at `right`.
pub(super) fn draw_tick_labels(drawing: &mut Drawing, ticks: Vec<(f64, String)>, y: f64, right: f64) {
    let mut next_free_x = -MARGIN;
    for (x, label) in ticks {
        let half_width = Font::TICK.width(&label) / 2.0;
        if x - half_width > next_free_x && x + half_width <= right + MARGIN {
            drawing.label([x, y], "soft small", "middle", &label);
            next_free_x = x + half_width + LABEL_GAP;
        }
    }
}
