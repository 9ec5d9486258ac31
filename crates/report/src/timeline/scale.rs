//! Maps times to columns and draws the time axis.

use anachron_history::TimeUnit;

use super::canvas::Row;
use crate::style::Ink;

/// A mapping from a time window to a number of columns.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scale {
    /// The start of the window.
    pub(crate) start: i64,
    /// The inclusive end of the window, which is at least `start`.
    pub(crate) end: i64,
    /// The number of columns, which is at least one.
    pub(crate) columns: usize,
}

/// The unit of the axis labels.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AxisUnit {
    /// The name of the unit, such as `ms` or `event`.
    pub(crate) name: &'static str,
    /// The number of history time units per axis unit.
    pub(crate) scale: i64,
}

impl AxisUnit {
    /// Returns the title of the axis, such as `time (ms)`.
    pub(crate) fn title(self) -> String {
        match self.name {
            "event" | "time" => self.name.to_owned(),
            unit => format!("time ({unit})"),
        }
    }
}

impl Scale {
    fn span(self) -> i128 {
        (i128::from(self.end) - i128::from(self.start)).max(1)
    }

    /// Returns the column of a time, clamped to the window.
    pub(crate) fn column(self, time: i64) -> usize {
        let columns = i128::try_from(self.columns).expect("the width fits in i128");
        let column = (i128::from(time) - i128::from(self.start)) * columns / self.span();
        usize::try_from(column.clamp(0, columns - 1)).expect("clamped to the screen")
    }

    /// Returns whether `from..=to` overlaps the window.
    pub(crate) fn overlaps(self, from: i64, to: i64) -> bool {
        from <= self.end && to >= self.start
    }

    /// Chooses an axis unit for the size of the window.
    pub(crate) fn unit(self, unit: TimeUnit) -> AxisUnit {
        let axis_unit = |name, scale| AxisUnit { name, scale };
        match unit {
            TimeUnit::EventIndex => AxisUnit { name: "event", scale: 1 },
            TimeUnit::Unstated => AxisUnit { name: "time", scale: 1 },
            TimeUnit::Nanoseconds if self.span() >= 20_000_000_000 => axis_unit("s", 1_000_000_000),
            TimeUnit::Nanoseconds if self.span() >= 500_000 => axis_unit("ms", 1_000_000),
            TimeUnit::Nanoseconds if self.span() >= 500 => axis_unit("µs", 1_000),
            TimeUnit::Nanoseconds => axis_unit("ns", 1),
        }
    }

    /// Draws the axis. Each number starts in the column of its time.
    pub(crate) fn axis(self, unit: AxisUnit) -> Row {
        let mut row = Row::new(self.columns);
        let (step, decimals) = self.step(unit);
        let mut tick = self.start.div_euclid(step).saturating_mul(step);
        while tick <= self.end {
            if tick >= self.start {
                let column = self.column(tick);
                let label = format_tick(tick, unit, decimals);
                if column + label.len() <= self.columns {
                    row.write(column, &label, Ink::Dim);
                }
            }
            let Some(next) = tick.checked_add(step) else { break };
            tick = next;
        }
        row
    }

    /// Returns the smallest round step at which labels do not collide, and the number of decimals that they
    /// need.
    fn step(self, unit: AxisUnit) -> (i64, usize) {
        let columns = i128::try_from(self.columns).expect("the width fits in i128");
        let mut power: i64 = 1;
        loop {
            for digit in [1, 2, 5] {
                let Some(step) = power.checked_mul(digit) else { return (i64::MAX, 0) };
                let decimals = decimals(step, unit.scale);
                let widest = format_tick(self.start, unit, decimals)
                    .len()
                    .max(format_tick(self.end, unit, decimals).len());
                let room = i128::from(step) * columns / self.span();
                if room >= i128::try_from(widest + 3).expect("labels are short") {
                    return (step, decimals);
                }
            }
            let Some(next) = power.checked_mul(10) else { return (i64::MAX, 0) };
            power = next;
        }
    }
}

/// Returns the number of decimals needed for multiples of `step` in units of `scale`, a power of ten.
fn decimals(step: i64, scale: i64) -> usize {
    let mut decimals = 0;
    let mut scaled = scale;
    while scaled > 1 && step % scaled != 0 {
        scaled /= 10;
        decimals += 1;
    }
    decimals
}

fn format_tick(time: i64, unit: AxisUnit, decimals: usize) -> String {
    let sign = if time < 0 { "-" } else { "" };
    let scale = unit.scale.unsigned_abs();
    let (integer, fraction) = (time.unsigned_abs() / scale, time.unsigned_abs() % scale);
    if decimals == 0 {
        return format!("{sign}{integer}");
    }
    let digits = unit.scale.ilog10() as usize;
    let fraction = format!("{fraction:0digits$}");
    format!("{sign}{integer}.{}", &fraction[..decimals])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Style;

    fn axis(start: i64, end: i64, columns: usize, unit: TimeUnit) -> String {
        let scale = Scale { start, end, columns };
        let unit = scale.unit(unit);
        format!("{} {}", unit.name, scale.axis(unit).render(Style::default()))
    }

    #[test]
    fn columns_are_monotonic_and_clamped() {
        let scale = Scale { start: i64::MIN, end: i64::MAX, columns: 60 };
        assert_eq!((scale.column(i64::MIN), scale.column(0), scale.column(i64::MAX)), (0, 30, 59));
        let instant = Scale { start: 5, end: 5, columns: 60 };
        assert_eq!((instant.column(4), instant.column(5), instant.column(6)), (0, 0, 59));
    }

    #[test]
    fn ticks_are_round_and_do_not_collide() {
        const MS: i64 = 1_000_000;
        let nanos = TimeUnit::Nanoseconds;
        assert_eq!(axis(0, 100 * MS, 50, nanos), "ms 0         20        40        60        80");
        assert_eq!(axis(70 * MS, 72 * MS, 40, nanos), "ms 70.0      70.5      71.0      71.5");
        assert_eq!(axis(0, 90_000 * MS, 40, nanos), "s 0       20       40       60       80");
        assert_eq!(axis(0, 900, 40, nanos), "µs 0.0     0.2      0.4      0.6      0.8");
        assert_eq!(axis(0, 400, 40, nanos), "ns 0         100       200       300");
        assert_eq!(
            axis(1, 12, 60, TimeUnit::EventIndex),
            "event 1    2    3     4    5     6    7     8    9     10   11"
        );
        assert_eq!(axis(-20, 20, 41, TimeUnit::Unstated), "time -20       -10       0         10");
    }
}
