//! Draws line charts and distribution functions.

use super::Drawn;
use super::axes::{
    BOTTOM, HorizontalAxis, TOP, Values, beyond, draw_column_labels, draw_free_axis, draw_horizontal_name,
    draw_parameter_axis, draw_ticks, draw_vertical_axis, numeric_ticks, value_scale,
};
use crate::plot::drawing::Drawing;
use crate::plot::frame::Frame;
use crate::plot::legend::Legend;
use crate::plot::look::Look;
use crate::plot::scale::Scale;
use crate::plot::{Curve, Measured, Outside, PanelSettings, Steps, to_f64};

/// The length of the dotted line that marks an interval with no upper bound.
pub(super) const UNBOUNDED_LENGTH: f64 = 20.0;
/// The distance between the points of one category.
const DODGE: f64 = 10.0;
/// The number of points above which a curve is drawn without markers.
const MAX_MARKERS: usize = 25;

/// Draws the interval around a value, whose points `at` returns. If it has no upper bound, a dotted line runs from the
/// value by `open_end`.
pub(super) fn draw_interval(
    drawing: &mut Drawing,
    frame: Frame,
    look: Look,
    (value, (low, high)): (f64, (f64, f64)),
    at: impl Fn(f64) -> [f64; 2],
    open_end: [f64; 2],
) {
    frame.line(drawing, &look.class("span"), at(low), at(if high.is_finite() { high } else { value }));
    if high.is_infinite() {
        let [x, y] = at(value);
        frame.line(drawing, &look.class("open"), [x, y], [x + open_end[0], y + open_end[1]]);
    }
}

/// Draws a line chart, whose horizontal axis has a name and ticks.
pub(super) fn draw_curves(
    drawing: &mut Drawing,
    legend: &Legend<'_>,
    (over, ticks): (&str, &[(String, Option<f64>)]),
    curves: &[Curve],
    values: Values<'_>,
    settings: &PanelSettings,
) -> Drawn {
    let bottom = drawing.height - BOTTOM;
    let y_scale = value_scale(values.covered, (bottom, TOP), values.axis);
    let left = draw_vertical_axis(drawing, values.name, &y_scale);

    let positions = settings.positions.as_ref();
    let is_joined = ticks.iter().all(|(_, number)| number.is_some());
    let HorizontalAxis { scale: x_scale, numbers: at_ticks, labels_end } =
        draw_horizontal_axis(drawing, ticks, settings, left);
    let height = draw_horizontal_name(drawing, over, left, labels_end);
    let area = Area { frame: Frame::new(x_scale.extent(), y_scale.extent()), x_scale, y_scale };

    let category_width = (drawing.width - left) / to_f64(ticks.len().max(1));
    let dodge = if is_joined { 0.0 } else { DODGE.min(category_width / to_f64(curves.len() + 1)) };
    for (index, curve) in curves.iter().enumerate() {
        let offset = dodge * (to_f64(index) - to_f64(curves.len() - 1) / 2.0);
        let across = positions.and_then(|positions| positions.curves.get(index)).unwrap_or(&at_ticks);
        let points = area.place(across, &curve.points, ticks, offset);
        let style = CurveStyle {
            look: legend.look(&curve.name),
            is_joined,
            has_markers: positions.is_none() || points.len() <= MAX_MARKERS,
        };
        if positions.is_some_and(|positions| positions.are_steps) {
            area.draw_steps(drawing, &points, style.look);
        } else {
            area.draw_curve(drawing, &points, style);
        }
    }

    let across = positions.map_or(at_ticks, |positions| positions.curves.concat());
    let own: Vec<Measured> = curves.iter().flat_map(|curve| curve.points.iter().copied()).collect();
    let outside =
        [Outside::new(over, &beyond(&x_scale, &across)), Outside::new(values.name, &beyond(&y_scale, &own))];
    Drawn { height, outside: outside.into_iter().flatten().collect() }
}

/// Draws an axis of measured positions, of a numeric parameter or of categories.
fn draw_horizontal_axis(
    drawing: &mut Drawing,
    ticks: &[(String, Option<f64>)],
    settings: &PanelSettings,
    left: f64,
) -> HorizontalAxis {
    let bottom = drawing.height - BOTTOM;
    if let Some(positions) = &settings.positions {
        let scale = draw_free_axis(drawing, positions, settings.axes.across, left);
        return HorizontalAxis { scale, numbers: Vec::new(), labels_end: bottom + 20.0 };
    }
    if ticks.iter().all(|(_, number)| number.is_some()) {
        return draw_parameter_axis(drawing, ticks, settings.axes.across, left);
    }

    let names: Vec<&str> = ticks.iter().map(|(name, _)| &**name).collect();
    HorizontalAxis {
        labels_end: draw_column_labels(drawing, &names, left, bottom),
        scale: Scale::spanning([-0.5, to_f64(ticks.len()) - 0.5].into_iter(), (left, drawing.width)),
        numbers: (0..ticks.len()).map(|index| Some((to_f64(index), None))).collect(),
    }
}

#[derive(Clone, Copy)]
struct CurveStyle {
    look: Look,
    /// Whether a line joins the points.
    is_joined: bool,
    has_markers: bool,
}

/// A point of a curve, in the units of its axes.
struct Point {
    x: f64,
    /// The pixels by which the point avoids the others of its category.
    offset: f64,
    x_interval: Option<(f64, f64)>,
    value: f64,
    interval: Option<(f64, f64)>,
    /// Whether no line may lead to the point.
    is_detached: bool,
}

/// The part of a line chart that its axes enclose.
struct Area {
    frame: Frame,
    x_scale: Scale,
    y_scale: Scale,
}

impl Area {
    fn at(&self, point: &Point, value: f64) -> [f64; 2] {
        [self.x_scale.position(point.x) + point.offset, self.y_scale.position(value)]
    }

    /// Pairs the positions of a curve with its values. A point is `None` if either is missing.
    fn place(
        &self,
        across: &[Measured],
        values: &[Measured],
        ticks: &[(String, Option<f64>)],
        offset: f64,
    ) -> Vec<Option<Point>> {
        let points = across.iter().zip(values).enumerate().map(|(index, (x, y))| {
            let ((x, x_interval), (value, interval)) = x.zip(*y)?;
            // On a logarithmic axis, another number stands for zero.
            let true_x = ticks.get(index).and_then(|(_, number)| *number).unwrap_or(x);
            let is_detached = self.x_scale.lacks(true_x) || self.y_scale.lacks(value);
            Some(Point { x, offset, x_interval, value, interval, is_detached })
        });
        points.collect()
    }

    /// Draws a curve. A missing value leaves a gap, and so does a zero on a logarithmic axis.
    fn draw_curve(&self, drawing: &mut Drawing, points: &[Option<Point>], style: CurveStyle) {
        let segments =
            points.chunk_by(|a, b| matches!((a, b), (Some(a), Some(b)) if !a.is_detached && !b.is_detached));
        for segment in segments {
            let segment: Vec<&Point> = segment.iter().flatten().collect();
            if style.is_joined {
                self.draw_line(drawing, style.look, &segment);
            }

            // A value that the axis cuts off always has its arrow.
            let has_markers = style.has_markers || segment.len() == 1;
            for point in
                segment.into_iter().filter(|point| has_markers || !self.y_scale.contains(point.value))
            {
                self.draw_point(drawing, style.look, point);
            }
        }
    }

    /// Draws a step curve through its corners, and marks its end.
    fn draw_steps(&self, drawing: &mut Drawing, corners: &[Option<Point>], look: Look) {
        let corners: Vec<&Point> = corners.iter().flatten().collect();
        self.draw_line(drawing, look, &corners);
        if let Some(last) = corners.last() {
            self.frame.marker(drawing, look, self.at(last, last.value));
        }
    }

    /// Joins points with a line, and their intervals with a band unless their horizontal positions are uncertain too.
    fn draw_line(&self, drawing: &mut Drawing, look: Look, points: &[&Point]) {
        if points.iter().all(|point| point.x_interval.is_none()) {
            let bounds = |point: &Point| point.interval.unwrap_or((point.value, point.value));
            let upper = points.iter().map(|point| {
                let (_, high) = bounds(point);
                self.at(point, if high.is_finite() { high } else { point.value })
            });
            let lower = points.iter().rev().map(|point| self.at(point, bounds(point).0));
            self.frame.polygon(drawing, &look.class("band"), upper.chain(lower).collect());
        }
        let line: Vec<_> = points.iter().map(|point| self.at(point, point.value)).collect();
        self.frame.curve(drawing, look, &line);
    }

    /// Draws a point with its intervals, unless it lies beyond the horizontal axis.
    fn draw_point(&self, drawing: &mut Drawing, look: Look, point: &Point) {
        if !self.x_scale.contains(point.x) {
            return;
        }
        let centre = self.at(point, point.value);
        if let Some(interval) = point.interval {
            let at = |value| self.at(point, value);
            draw_interval(drawing, self.frame, look, (point.value, interval), at, [0.0, -UNBOUNDED_LENGTH]);
        }
        if let Some(interval) = point.x_interval {
            let at = |x| [self.x_scale.position(x), centre[1]];
            draw_interval(drawing, self.frame, look, (point.x, interval), at, [UNBOUNDED_LENGTH, 0.0]);
        }
        self.frame.marker(drawing, look, centre);
    }
}

/// Draws distribution functions, whose values are on the horizontal axis.
pub(super) fn draw_distribution(
    drawing: &mut Drawing,
    legend: &Legend<'_>,
    over: &str,
    curves: &[Steps],
    values: Values<'_>,
) -> Drawn {
    let bottom = drawing.height - BOTTOM;
    let scale = Scale::linear([100.0].into_iter(), (bottom, TOP));
    let left = draw_vertical_axis(drawing, values.name, &scale);
    let covered = values.covered.iter().flatten().map(|(value, _)| *value);
    let x_scale =
        Scale::spanning(covered.clone(), (left, drawing.width - 8.0)).with_settings(values.axis, covered);
    draw_ticks(drawing, numeric_ticks(&x_scale));
    let height = draw_horizontal_name(drawing, over, left, bottom + 20.0);

    let frame = Frame::new(x_scale.extent(), scale.extent());
    for curve in curves {
        let look = legend.look(&curve.name);
        let mut vertices = Vec::with_capacity(2 * curve.points.len());
        let mut previous = 0.0;
        for (value, fraction) in &curve.points {
            let x = x_scale.position(*value);
            vertices.extend([[x, scale.position(previous * 100.0)], [x, scale.position(fraction * 100.0)]]);
            previous = *fraction;
        }
        frame.curve(drawing, look, &vertices);
        let median = curve.points.iter().find(|(_, fraction)| *fraction >= 0.5);
        if let Some((value, fraction)) = median {
            frame.marker(drawing, look, [x_scale.position(*value), scale.position(fraction * 100.0)]);
        }
    }

    let own = curves.iter().flat_map(|curve| &curve.points).map(|(value, _)| *value);
    let outside: Vec<f64> = own.filter(|value| !x_scale.contains(*value)).collect();
    Drawn { height, outside: Vec::from_iter(Outside::new(over, &outside)) }
}
