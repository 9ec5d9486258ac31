//! Maps values to positions on an axis, and chooses round tick values.

use crate::number::significant_digits;

/// The farthest that a position is from its axis, in lengths of that axis. It stands in for infinity, so that lines
/// towards such a position can be clipped.
const FAR: f64 = 1e9;

/// User settings for an axis. Unset fields are derived from the data.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Axis {
    /// The lower and upper bounds.
    pub ends: Option<(f64, f64)>,
    /// Whether the axis is logarithmic.
    pub is_logarithmic: Option<bool>,
}

/// A mapping from values to pixel positions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scale {
    /// The smallest and largest values.
    domain: (f64, f64),
    /// The positions of the ends of the domain.
    range: (f64, f64),
    is_logarithmic: bool,
}

impl Scale {
    /// Returns a linear scale that includes zero and all values, with its ends rounded outwards to tick
    /// values.
    pub(super) fn linear(values: impl Iterator<Item = f64>, range: (f64, f64)) -> Self {
        let finite = values.filter(|value| value.is_finite());
        let (low, high) =
            finite.fold((0.0_f64, 0.0_f64), |(low, high), value| (low.min(value), high.max(value)));
        let high = if high > low { high } else { low + 1.0 };
        let step = tick_step(high - low);
        // The epsilon keeps rounding errors from adding an extra step.
        let domain = ((low / step + 1e-9).floor() * step, (high / step - 1e-9).ceil() * step);
        Self { domain, range, is_logarithmic: false }
    }

    /// Returns a scale that just spans the values. It is logarithmic if they are all positive and the largest
    /// is at least 20 times the smallest.
    pub(super) fn spanning(values: impl Iterator<Item = f64>, range: (f64, f64)) -> Self {
        let finite = values.filter(|value| value.is_finite());
        let (low, high) = finite
            .fold((f64::INFINITY, f64::NEG_INFINITY), |(low, high), value| (low.min(value), high.max(value)));
        if low > high {
            return Self { domain: (0.0, 1.0), range, is_logarithmic: false };
        }
        let domain = if high > low { (low, high) } else { (low - 0.5, high + 0.5) };
        Self { domain, range, is_logarithmic: low > 0.0 && high >= 20.0 * low }
    }

    /// Applies the user's settings. Unless they give its ends, a logarithmic axis starts at a round number that is at
    /// most the smallest positive value.
    pub(super) fn with_settings(mut self, axis: Axis, values: impl Iterator<Item = f64>) -> Self {
        if let Some(domain) = axis.ends {
            (self.domain, self.is_logarithmic) = (domain, false);
        }
        self.is_logarithmic = axis.is_logarithmic.unwrap_or(self.is_logarithmic) && self.domain.1 > 0.0;
        if self.is_logarithmic && self.domain.0 <= 0.0 {
            let min_positive = values.filter(|value| *value > 0.0).fold(f64::INFINITY, f64::min);
            let low = if min_positive < self.domain.1 { min_positive } else { self.domain.1 / 10.0 };
            self.domain.0 = round_numbers().take_while(|round| *round <= low).last().unwrap_or(low);
        }
        self
    }

    /// Returns whether a value is zero or negative on a logarithmic axis, and so is infinitely far away.
    pub(super) fn lacks(&self, value: f64) -> bool {
        self.is_logarithmic && value <= 0.0
    }

    /// Returns whether a value lies between the ends of the axis, apart from rounding errors.
    pub(super) fn contains(&self, value: f64) -> bool {
        (-1e-6..=1.0 + 1e-6).contains(&self.fraction(value))
    }

    /// Returns the position of a value, which may be beyond the ends of the axis.
    pub(super) fn position(&self, value: f64) -> f64 {
        self.range.0 + self.fraction(value) * (self.range.1 - self.range.0)
    }

    /// Returns the positions of the ends of the axis, the smaller one first.
    pub(super) fn extent(&self) -> (f64, f64) {
        (self.range.0.min(self.range.1), self.range.0.max(self.range.1))
    }

    fn fraction(&self, value: f64) -> f64 {
        let (low, high) = self.domain;
        let fraction = if self.lacks(value) {
            -FAR
        } else if self.is_logarithmic {
            (logarithm(value) - logarithm(low)) / (logarithm(high) - logarithm(low))
        } else {
            (value - low) / (high - low)
        };
        fraction.clamp(-FAR, FAR)
    }

    /// Returns the tick values.
    pub(super) fn ticks(&self) -> Vec<f64> {
        let (low, high) = self.domain;
        if self.is_logarithmic {
            let mut ticks: Vec<f64> = round_numbers().filter(|tick| self.contains(*tick)).collect();
            // If there are many ticks, keep only the powers of ten.
            if ticks.len() > 7 {
                ticks.retain(|tick| is_power_of_ten(*tick));
            }
            // A short axis needs closer ticks to be readable.
            if ticks.len() > 1 {
                return ticks;
            }
        }
        let step = tick_step(high - low);
        let first = (low / step).ceil();
        let nth_tick = |index: i32| (first + f64::from(index)) * step;
        (0..20).map(nth_tick).take_while(|tick| *tick <= high + step * 1e-9).collect()
    }
}

/// Formats a tick. It has as many digits as its value needs, so that 99.95 is not labelled as 100.
pub fn tick_label(tick: f64) -> String {
    let short = significant_digits(tick);
    let is_exact = |text: &String| {
        text.replace(',', "").parse().is_ok_and(|shown: f64| (shown - tick).abs() <= 1e-12 * tick.abs())
    };
    let longer = (1..=15).map(|decimals| format!("{tick:.decimals$}"));
    [short.clone()].into_iter().chain(longer).find(is_exact).unwrap_or(short)
}

/// Returns 1, 2 and 5 times each power of ten, in ascending order.
fn round_numbers() -> impl Iterator<Item = f64> {
    (-12..=18).map(power_of_ten).flat_map(|decade| [1.0, 2.0, 5.0].map(|digit| digit * decade))
}

/// Returns the closest `f64` to a power of ten, so that tick labels show no rounding error.
fn power_of_ten(exponent: i32) -> f64 {
    let size = (0..exponent.abs()).fold(1.0, |product, _| product * 10.0);
    if exponent < 0 { 1.0 / size } else { size }
}

fn is_power_of_ten(value: f64) -> bool {
    let power = logarithm(value);
    (power - power.round()).abs() < 1e-6
}

/// Returns the base-10 logarithm. Its last bit may differ between platforms, which is harmless because
/// coordinates are rounded to one decimal.
#[allow(clippy::disallowed_methods)]
fn logarithm(value: f64) -> f64 {
    value.log10()
}

/// Returns a tick spacing of 1, 2 or 5 times a power of ten that divides `extent` into about five steps.
fn tick_step(extent: f64) -> f64 {
    let rough = extent / 5.0;
    let decade = (-12..=18).map(power_of_ten).take_while(|decade| *decade <= rough).last().unwrap_or(1e-12);
    [1.0, 2.0, 5.0, 10.0]
        .map(|digit| digit * decade)
        .into_iter()
        .find(|step| *step >= rough * (1.0 - 1e-9))
        .unwrap_or(rough)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_round_and_in_range() {
        let linear = |values: &[f64]| Scale::linear(values.iter().copied(), (0.0, 100.0));
        assert_eq!(linear(&[3.0, 47.0]).ticks(), [0.0, 10.0, 20.0, 30.0, 40.0, 50.0]);
        assert_eq!(linear(&[]).ticks().len(), 6);
        assert_eq!(linear(&[100.0]).ticks().last().map(|last| last.round()), Some(100.0));
        assert!((linear(&[50.0]).position(25.0) - 50.0).abs() < 1e-9);
        let spanning = |values: &[f64]| Scale::spanning(values.iter().copied(), (0.0, 100.0));
        assert_eq!(spanning(&[1.0, 100.0]).ticks(), [1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0]);
        assert!((spanning(&[1.0, 100.0]).position(10.0) - 50.0).abs() < 1e-9);
        assert!((spanning(&[1.0, 5.0]).position(3.0) - 50.0).abs() < 1e-9);
        assert_eq!(linear(&[-25.0, 40.0]).ticks(), [-40.0, -20.0, 0.0, 20.0, 40.0]);
    }

    #[test]
    fn applies_axis_settings() {
        let values = [0.0, 2.0, 200.0];
        let configured = |axis: Axis| {
            Scale::spanning(values.iter().copied(), (0.0, 100.0)).with_settings(axis, values.iter().copied())
        };
        let logarithmic = configured(Axis { is_logarithmic: Some(true), ends: None });
        assert!((logarithmic.position(20.0) - 50.0).abs() < 1e-9 && !logarithmic.contains(0.0));
        let fixed = configured(Axis { ends: Some((0.0, 400.0)), is_logarithmic: None });
        assert!((fixed.position(200.0) - 50.0).abs() < 1e-9);
        assert!((fixed.position(800.0) - 200.0).abs() < 1e-9 && !fixed.contains(800.0));
        let narrow = configured(Axis { ends: Some((99.9, 100.0)), is_logarithmic: Some(true) });
        let labels: Vec<String> = narrow.ticks().into_iter().map(tick_label).collect();
        assert!(labels.ends_with(&["99.96", "99.98", "100"].map(str::to_owned)), "{labels:?}");
        assert!((configured(Axis::default()).position(100.0) - 50.0).abs() < 1e-9);
    }
}
