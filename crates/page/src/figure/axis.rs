//! The time axis of a figure. It collapses long intervals between the numbered operations if those would be too short to see.

use super::canvas::{Canvas, DIM, LEFT, LINE_HEIGHT, MARGIN, RIGHT, Text, Tiers, text_width};
use super::view::View;

const BREAK_WIDTH: f64 = 60.0;
const MAX_BREAKS: usize = 5;
/// Intervals are collapsed until each numbered operation is this long, in pixels.
const MIN_OPERATION_WIDTH: f64 = 8.0;
const TICK_SPACING: f64 = 80.0;

pub(super) struct Axis {
    window: [f64; 2],
    breaks: Vec<[f64; 2]>,
}

impl Axis {
    pub(super) fn new(view: &View) -> Self {
        let [from, to] = view.window;
        let mut axis = Self { window: [from, to.max(from + 1.0)], breaks: Vec::new() };
        let spans = view.numbered.iter().map(|&index| view.operations.span(index));
        let lengths = spans.clone().map(|[call, end]| end - call).filter(|&length| length > 0.0);
        let shortest = lengths.fold(f64::INFINITY, f64::min);
        let mut times: Vec<f64> =
            spans.flatten().filter(|&time| axis.contains(time)).chain(axis.window).collect();
        anachron_sorted::by(&mut times, f64::total_cmp);
        let margin = 3.0 * shortest;
        let mut gaps: Vec<[f64; 2]> =
            times.windows(2).map(|pair| [pair[0] + margin, pair[1] - margin]).collect();
        anachron_sorted::by(&mut gaps, |a, b| (b[1] - b[0]).total_cmp(&(a[1] - a[0])));
        for gap in gaps.into_iter().take(MAX_BREAKS) {
            if shortest * axis.scale() < MIN_OPERATION_WIDTH && (gap[1] - gap[0]) * axis.scale() > BREAK_WIDTH
            {
                axis.breaks.push(gap);
            }
        }
        axis
    }

    /// Returns the number of pixels per unit of time, outside the breaks.
    fn scale(&self) -> f64 {
        let width = self.breaks.iter().fold(RIGHT - LEFT, |width, _| width - BREAK_WIDTH);
        let omitted: f64 = self.breaks.iter().map(|[from, to]| to - from).sum();
        width / (self.window[1] - self.window[0] - omitted).max(1.0)
    }

    pub(super) fn contains(&self, time: f64) -> bool {
        self.overlaps([time, time])
    }

    pub(super) fn overlaps(&self, [from, to]: [f64; 2]) -> bool {
        to >= self.window[0] && from <= self.window[1]
    }

    pub(super) fn is_collapsed(&self, [from, to]: [f64; 2]) -> bool {
        self.breaks.iter().any(|gap| gap[0] < from && to < gap[1])
    }

    /// Returns the x coordinate of a time, clamped to the axis.
    pub(super) fn position(&self, time: f64) -> f64 {
        let time = time.clamp(self.window[0], self.window[1]);
        let scale = self.scale();
        let saved = self
            .breaks
            .iter()
            .map(|&[from, to]| (time.clamp(from, to) - from) * (scale - BREAK_WIDTH / (to - from)));
        LEFT + (time - self.window[0]) * scale - saved.sum::<f64>()
    }

    /// Draws the axis at `y`, and returns the bottom of its labels.
    pub(super) fn draw(&self, view: &View, canvas: &mut Canvas, y: f64) -> f64 {
        canvas.line([LEFT, y], [RIGHT, y], DIM, false);
        for &[from, to] in &self.breaks {
            let middle = self.position(from.midpoint(to));
            for x in [middle - 5.0, middle + 1.0] {
                canvas.line([x, y + 6.0], [x + 4.0, y - 6.0], DIM, false);
            }
        }
        let title = match &*view.unit {
            "ns" => "time (ms)",
            "events" => "event",
            _ => "time",
        };
        canvas.text(MARGIN, y + 20.0, Text::plain(title, DIM));
        let mut tiers = Tiers::default();
        for tick in self.ticks() {
            let x = self.position(tick);
            canvas.line([x, y], [x, y + 5.0], DIM, false);
            let number = format_tick(view, tick);
            let event = view.clock.iter().find(|(event, _)| (event - tick).abs() < 0.5);
            let time = event.map_or("", |(_, time)| time);
            let half = text_width(&number).max(text_width(time)) / 2.0;
            let middle = x.min(RIGHT - half).max(MARGIN + text_width(title) + 4.0 + half);
            if tiers.place([middle - half, middle + half], 1).is_some() {
                for (label, baseline) in [(&*number, y + 20.0), (time, y + 20.0 + LINE_HEIGHT)] {
                    canvas.text(middle - text_width(label) / 2.0, baseline, Text::plain(label, DIM));
                }
            }
        }
        y + if view.clock.is_empty() { 30.0 } else { 30.0 + LINE_HEIGHT }
    }

    /// Returns round times outside the breaks.
    fn ticks(&self) -> Vec<f64> {
        let mut step = 1.0;
        for factor in [2.0, 2.5, 2.0].into_iter().cycle() {
            if step * self.scale() >= TICK_SPACING {
                break;
            }
            step *= factor;
        }
        let mut ends: Vec<f64> = self.breaks.iter().flatten().copied().chain(self.window).collect();
        anachron_sorted::by(&mut ends, f64::total_cmp);
        let ticks = ends.chunks(2).flat_map(|part| {
            let first = (part[0] / step).ceil();
            (0..20).map(move |index| (first + f64::from(index)) * step).take_while(|&tick| tick <= part[1])
        });
        ticks.collect()
    }
}

#[allow(clippy::cast_possible_truncation)] // A tick is an integer.
fn format_tick(view: &View, tick: f64) -> String {
    if view.unit == "ns" {
        return (tick / 1e6).to_string();
    }
    let time = view.origin.parse::<i128>().unwrap_or(0) + tick as i128;
    let mut digits = format!("{:01$}", time.abs(), view.decimals + 1);
    digits.insert(digits.len() - view.decimals, '.');
    format!("{}{}", if time < 0 { "-" } else { "" }, digits.trim_end_matches('0').trim_end_matches('.'))
}
