//! Draws each type of chart, with its panel's title as the name of its values.

use super::drawing::{CHARACTER_WIDTH, Drawing, SERIES_STYLES, characters_in, fit_label};
use super::legend::Legend;
use super::scale::Scale;
use super::{Axes, Axis, Chart, Curve, Dot, GAP, Measured, Panel, Positions, Steps, to_f64};
use crate::number::significant_digits;
use crate::text::wrap;

/// The offset of a chart from the top of its panel.
const TOP: f64 = 14.0;
/// The space for a title above a chart.
const TITLE_HEIGHT: f64 = 16.0;
/// The space for the name and the tick labels of the vertical axis.
const LEFT: f64 = 58.0;
/// The same space for the horizontal axis.
const BOTTOM: f64 = 42.0;
/// The share of a dot chart's width that its row labels may take.
const LABEL_SHARE: f64 = 0.5;
/// The space for row labels in a full-width chart.
const WIDE_LABEL_WIDTH: f64 = 250.0;
const ROW_HEIGHT: f64 = 24.0;
/// The length of the dotted line that marks an interval with no upper bound.
const UNBOUNDED_LENGTH: f64 = 20.0;
/// The distance between the points of one category.
const DODGE: f64 = 10.0;
/// The number of points above which a curve is drawn without markers.
const MAX_MARKERS: usize = 25;

impl Panel {
    /// Returns the panel's height in pixels, given that of a chart with a vertical axis.
    pub(super) fn height(&self, chart_height: f64) -> f64 {
        let rows_height = |rows: usize, height: f64| TOP + height * to_f64(rows) + BOTTOM;
        match &self.chart {
            Chart::Dots(dots) => rows_height(dots.len(), ROW_HEIGHT),
            Chart::Rows { names, .. } => TITLE_HEIGHT + rows_height(names.len(), ROW_HEIGHT),
            Chart::Heat { rows, .. } => TITLE_HEIGHT + rows_height(rows.len(), ROW_HEIGHT + 4.0) + 8.0,
            Chart::Curves { .. } | Chart::Distribution { .. } => chart_height,
        }
    }

    pub(super) fn draw(
        &self,
        drawing: &mut Drawing,
        legend: &Legend<'_>,
        axes: Axes,
        positions: Option<&Positions>,
    ) {
        let has_heading = matches!(self.chart, Chart::Rows { .. } | Chart::Heat { .. });
        if has_heading {
            drawing.label([0.0, TITLE_HEIGHT - 2.0], "ink head", "start", &self.title);
            drawing.begin_group([0.0, TITLE_HEIGHT]);
        }
        match &self.chart {
            Chart::Dots(points) => draw_dots(drawing, &self.title, points, axes.values),
            Chart::Rows { names, columns } => draw_rows(drawing, names, columns),
            Chart::Curves { over, ticks, curves } => {
                draw_curves(drawing, legend, ticks, curves, axes, positions);
                draw_axis_names(drawing, over, &self.title);
            }
            Chart::Distribution { over, curves } => {
                draw_distribution(drawing, legend, curves, axes.values);
                draw_axis_names(drawing, over, &self.title);
            }
            Chart::Heat { over: axis_labels, columns, rows } => {
                draw_heatmap(drawing, axis_labels, columns, rows, axes.values);
            }
        }
        if has_heading {
            drawing.end("g");
        }
    }
}

/// Draws the horizontal axis, and the names of both axes. The vertical one may take two lines.
fn draw_axis_names(drawing: &mut Drawing, horizontal: &str, vertical: &str) {
    let (width, bottom) = (drawing.width, drawing.height - BOTTOM);
    drawing.line("axis", [LEFT, bottom], [width, bottom]);
    draw_horizontal_name(drawing, horizontal, LEFT, bottom);

    let length = bottom + TOP;
    let mut lines = wrap(vertical, characters_in(length));
    if lines.len() > 2 {
        let rest = lines.split_off(1).join(" ");
        lines.push(fit_label(&rest, length).into_owned());
    }
    for (index, line) in lines.iter().enumerate() {
        let x = 19.0 + 12.0 * to_f64(index) - 6.0 * to_f64(lines.len());
        drawing.vertical_label([x, bottom.midpoint(TOP)], line);
    }
}

/// Draws the name of a horizontal axis that starts at `left`. A long name may use the whole panel.
fn draw_horizontal_name(drawing: &mut Drawing, name: &str, left: f64, bottom: f64) {
    let width = drawing.width;
    let left = if name.chars().count() > characters_in(width - left) { 0.0 } else { left };
    drawing.label([width.midpoint(left), bottom + 32.0], "ink", "middle", &fit_label(name, width));
}

fn draw_dots(drawing: &mut Drawing, name: &str, dots: &[Dot], axis: Axis) {
    let values: Vec<Measured> = dots.iter().map(|dot| Some((dot.value, dot.interval))).collect();
    let styles: Vec<usize> = dots.iter().map(|dot| dot.look).collect();
    let longest = dots.iter().map(|dot| dot.name.chars().count()).max().unwrap_or(0);
    let label_width = (CHARACTER_WIDTH * to_f64(longest + 1)).min(LABEL_SHARE * drawing.width);
    for (index, dot) in dots.iter().enumerate() {
        drawing.label(
            [label_width, row_centre(index) + 4.0],
            "ink",
            "end",
            &fit_label(&dot.name, label_width),
        );
    }

    let left = label_width + 10.0;
    draw_column(drawing, &values, &styles, (left, drawing.width - 8.0), axis);
    draw_horizontal_name(drawing, name, left, TOP + ROW_HEIGHT * to_f64(dots.len()));
}

/// Returns the y coordinate of the centre of a row.
fn row_centre(index: usize) -> f64 {
    TOP + ROW_HEIGHT * (to_f64(index) + 0.5)
}

fn draw_rows(drawing: &mut Drawing, names: &[(String, usize)], columns: &[(String, Vec<Measured>)]) {
    let (left, right) = (WIDE_LABEL_WIDTH, 3.0 * drawing.width + 2.0 * GAP);
    let width = (right - left) / to_f64(columns.len().max(1));
    let styles: Vec<usize> = names.iter().map(|(_, style)| *style).collect();
    for (index, (name, _)) in names.iter().enumerate() {
        drawing.line(
            "rule",
            [0.0, row_centre(index) + ROW_HEIGHT / 2.0],
            [right, row_centre(index) + ROW_HEIGHT / 2.0],
        );
        drawing.label([left - 14.0, row_centre(index) + 4.0], "ink", "end", &fit_label(name, left - 14.0));
    }
    for (index, (title, values)) in columns.iter().enumerate() {
        let x = left + width * to_f64(index);
        drawing.label([x, TOP - 6.0], "ink", "start", &fit_label(title, width - 4.0));
        draw_column(drawing, values, &styles, (x, x + width - 24.0), Axis::default());
    }
}

/// Draws a column of values with their intervals, between the x coordinates in `range`.
fn draw_column(drawing: &mut Drawing, values: &[Measured], styles: &[usize], range: (f64, f64), axis: Axis) {
    let bottom = TOP + ROW_HEIGHT * to_f64(values.len());
    let scale = Scale::linear(axis_values(values), range).with_settings(axis, axis_values(values));
    let mut next_free_x = f64::NEG_INFINITY;
    for tick in scale.ticks() {
        let x = scale.position(tick);
        drawing.line("rule", [x, TOP], [x, bottom]);
        if x > next_free_x {
            drawing.label([x, bottom + 14.0], "soft small", "middle", &significant_digits(tick));
            next_free_x = x + 24.0;
        }
    }
    for (index, (value, style)) in values.iter().zip(styles).enumerate() {
        let (Some((value, interval)), y) = (value, row_centre(index)) else { continue };
        let x = scale.position(*value);
        if let Some((low, high)) = interval {
            let open_end = high.is_infinite().then_some([(x + UNBOUNDED_LENGTH).min(range.1), y]);
            drawing.interval(
                *style,
                [[scale.position(*low), y], [x, y], [scale.position(*high), y]],
                open_end,
            );
        }
        drawing.marker(*style, [x, y]);
    }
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

/// Draws the horizontal grid lines and their labels.
fn draw_grid(drawing: &mut Drawing, scale: &Scale) {
    for tick in scale.ticks() {
        let y = scale.position(tick);
        drawing.line("rule", [LEFT, y], [drawing.width, y]);
        drawing.label([LEFT - 6.0, y + 4.0], "soft small", "end", &significant_digits(tick));
    }
}

fn draw_curves(
    drawing: &mut Drawing,
    legend: &Legend<'_>,
    ticks: &[(String, Option<f64>)],
    curves: &[Curve],
    axes: Axes,
    positions: Option<&Positions>,
) {
    let bottom = drawing.height - BOTTOM;
    let values: Vec<Measured> = curves.iter().flat_map(|curve| curve.points.iter().copied()).collect();
    let scale =
        Scale::linear(axis_values(&values), (bottom, TOP)).with_settings(axes.values, axis_values(&values));
    draw_grid(drawing, &scale);
    let numbers: Option<Vec<f64>> = ticks.iter().map(|(_, number)| *number).collect();
    let is_joined = numbers.is_some();
    let numbers = numbers.unwrap_or_else(|| (0..ticks.len()).map(to_f64).collect());
    let x_scale = match positions {
        Some(positions) => draw_free_axis(drawing, positions, axes.across, bottom),
        None if is_joined => {
            // A logarithmic axis has no zero. Reserve a decade for it, so that it is not drawn on top of the smallest value.
            let below_each = numbers.iter().map(|number| number / 10.0);
            Scale::spanning(numbers.iter().copied(), (LEFT + 14.0, drawing.width - 18.0))
                .with_settings(axes.across, below_each)
        }
        None => Scale::spanning([-0.5, to_f64(ticks.len()) - 0.5].into_iter(), (LEFT, drawing.width)),
    };
    let label_width = (drawing.width - LEFT) / to_f64(ticks.len().max(1));
    let mut next_free_x = f64::NEG_INFINITY;
    // The parameter values may be in descending order.
    let mut labels: Vec<(f64, &str)> =
        ticks.iter().zip(&numbers).map(|((name, _), number)| (x_scale.position(*number), &**name)).collect();
    anachron_sorted::by(&mut labels, |a, b| a.0.total_cmp(&b.0));
    for (x, name) in labels {
        drawing.line("axis", [x, bottom], [x, bottom + 4.0]);
        let name = fit_label(name, label_width.max(48.0));
        let half_width = to_f64(name.chars().count()) * 3.0;
        // Skip a label that would overlap the previous one.
        if x - half_width > next_free_x {
            drawing.label([x, bottom + 17.0], "soft small", "middle", &name);
            next_free_x = x + half_width + 2.0;
        }
    }
    let at_ticks: Vec<Measured> = numbers.iter().map(|number| Some((*number, None))).collect();
    let dodge = if is_joined { 0.0 } else { DODGE.min(label_width / to_f64(curves.len() + 1)) };
    for (index, curve) in curves.iter().enumerate() {
        let offset = dodge * (to_f64(index) - to_f64(curves.len() - 1) / 2.0);
        let across = positions.and_then(|positions| positions.curves.get(index)).unwrap_or(&at_ticks);
        let place = |(x, y): (&Measured, &Measured)| {
            let ((x, x_interval), (value, interval)) = x.zip(*y)?;
            let x_interval = x_interval.map(|(low, high)| (x_scale.position(low), x_scale.position(high)));
            Some(Point { x: x_scale.position(x) + offset, x_interval, value, interval })
        };
        let points: Vec<Option<Point>> = across.iter().zip(&curve.points).map(place).collect();
        let style = legend.style(&curve.name);
        // A missing value leaves a gap.
        for segment in points.split(Option::is_none) {
            let segment: Vec<&Point> = segment.iter().flatten().collect();
            if is_joined {
                draw_line(drawing, style, &segment, &scale);
            }
            if positions.is_none() || points.len() <= MAX_MARKERS || segment.len() == 1 {
                for point in segment {
                    draw_point(drawing, style, point, &scale);
                }
            }
        }
    }
}

/// Draws the ticks and the shaded ranges of a horizontal axis that covers these positions, and returns its scale.
fn draw_free_axis(drawing: &mut Drawing, positions: &Positions, axis: Axis, bottom: f64) -> Scale {
    let values = || positions.curves.iter().flatten().flatten().map(|(value, _)| *value);
    let scale = Scale::linear(values(), (LEFT, drawing.width - 8.0)).with_settings(axis, values());
    for shades in
        positions.shades.chunk_by(|a, b| a.0.1.total_cmp(&b.0.0).is_eq() && a.1.total_cmp(&b.1).is_eq())
    {
        let (((start, _), intensity), ((_, end), _)) = (shades[0], shades[shades.len() - 1]);
        let [left, right] = [start, end].map(|value| scale.position(value));
        drawing.begin("g", &[("opacity", &format!("{:.2}", 0.04 + 0.2 * intensity))]);
        drawing.path("soft", &[[left, TOP], [right, TOP], [right, bottom], [left, bottom]], "Z");
        drawing.end("g");
    }
    draw_ticks(drawing, &scale, bottom);
    scale
}

fn draw_ticks(drawing: &mut Drawing, scale: &Scale, bottom: f64) {
    for tick in scale.ticks() {
        let x = scale.position(tick);
        drawing.line("axis", [x, bottom], [x, bottom + 4.0]);
        drawing.label([x, bottom + 17.0], "soft small", "middle", &significant_digits(tick));
    }
}

/// A point of a curve. Its horizontal coordinates are in pixels.
struct Point {
    x: f64,
    x_interval: Option<(f64, f64)>,
    value: f64,
    interval: Option<(f64, f64)>,
}

/// Joins points with a line, and their intervals with a band unless their horizontal positions are uncertain too.
fn draw_line(drawing: &mut Drawing, style: usize, points: &[&Point], scale: &Scale) {
    if points.iter().all(|point| point.x_interval.is_none()) {
        let bounds = |point: &Point| point.interval.unwrap_or((point.value, point.value));
        let upper = points.iter().map(|point| {
            let (_, high) = bounds(point);
            [point.x, scale.position(if high.is_finite() { high } else { point.value })]
        });
        let lower = points.iter().rev().map(|point| [point.x, scale.position(bounds(point).0)]);
        drawing.path(
            &format!("band s{}", style % SERIES_STYLES),
            &upper.chain(lower).collect::<Vec<_>>(),
            "Z",
        );
    }
    let line: Vec<_> = points.iter().map(|point| [point.x, scale.position(point.value)]).collect();
    drawing.path(&format!("line s{}", style % SERIES_STYLES), &line, "");
}

fn draw_point(drawing: &mut Drawing, style: usize, point: &Point, scale: &Scale) {
    let (x, y) = (point.x, scale.position(point.value));
    if let Some((low, high)) = point.interval {
        let open_end = high.is_infinite().then_some([x, (y - UNBOUNDED_LENGTH).max(TOP)]);
        drawing.interval(style, [[x, scale.position(low)], [x, y], [x, scale.position(high)]], open_end);
    }
    if let Some((left, right)) = point.x_interval {
        drawing.interval(style, [[left, y], [x, y], [right, y]], None);
    }
    drawing.marker(style, [x, y]);
}

fn draw_distribution(drawing: &mut Drawing, legend: &Legend<'_>, curves: &[Steps], axis: Axis) {
    let bottom = drawing.height - BOTTOM;
    let scale = Scale::linear([100.0].into_iter(), (bottom, TOP));
    draw_grid(drawing, &scale);
    let values = || curves.iter().flat_map(|curve| curve.points.iter().map(|(value, _)| *value));
    let x_scale = Scale::spanning(values(), (LEFT, drawing.width - 8.0)).with_settings(axis, values());
    draw_ticks(drawing, &x_scale, bottom);
    for curve in curves {
        let style = legend.style(&curve.name);
        let mut vertices = Vec::with_capacity(2 * curve.points.len());
        let mut previous = 0.0;
        for (value, fraction) in &curve.points {
            let x = x_scale.position(*value);
            vertices.extend([[x, scale.position(previous * 100.0)], [x, scale.position(fraction * 100.0)]]);
            previous = *fraction;
        }
        drawing.path(&format!("line s{}", style % SERIES_STYLES), &vertices, "");
        let median = curve.points.iter().find(|(_, fraction)| *fraction >= 0.5);
        if let Some((value, fraction)) = median {
            drawing.marker(style, [x_scale.position(*value), scale.position(fraction * 100.0)]);
        }
    }
}

fn draw_heatmap(
    drawing: &mut Drawing,
    axis_labels: &[String; 2],
    columns: &[String],
    rows: &[(String, Vec<Option<f64>>)],
    colours: Axis,
) {
    let left = 92.0;
    let width = (drawing.width - left) / to_f64(columns.len().max(1));
    let values = || rows.iter().flat_map(|(_, cells)| cells.iter().flatten().copied());
    let (low, high) =
        colours.ends.unwrap_or_else(|| (values().fold(0.0, f64::min), values().fold(0.0, f64::max)));
    drawing.label([0.0, TOP + 2.0], "ink", "start", &fit_label(&axis_labels[1], drawing.width));
    let top = TOP + 8.0;
    let height = ROW_HEIGHT + 4.0;
    for (row, (name, cells)) in rows.iter().enumerate() {
        let y = top + height * to_f64(row);
        drawing.label([left - 8.0, y + 18.0], "ink", "end", &fit_label(name, left - 8.0));
        for (column, value) in cells.iter().enumerate() {
            let x = left + width * to_f64(column);
            let Some(value) = value else { continue };
            let intensity = if high > low { ((value - low) / (high - low)).clamp(0.0, 1.0) } else { 0.0 };
            let bounds = [x + 1.0, y + 1.0, width - 2.0, height - 2.0].map(|number| format!("{number:.1}"));
            let opacity = format!("{:.2}", 0.08 + 0.92 * intensity);
            drawing.empty_element(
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
            drawing.label([x + width / 2.0, y + 18.0], class, "middle", &significant_digits(*value));
        }
    }
    let bottom = top + height * to_f64(rows.len());
    for (column, name) in columns.iter().enumerate() {
        let x = left + width * (to_f64(column) + 0.5);
        drawing.label([x, bottom + 14.0], "soft small", "middle", &fit_label(name, width + 8.0));
    }
    draw_horizontal_name(drawing, &axis_labels[0], left, bottom);
}
