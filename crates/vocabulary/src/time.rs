//! Virtual time in integer nanoseconds, so that runs do not depend on floating-point rounding.

use std::fmt;
use std::ops::{Add, AddAssign, Sub};

/// An instant in a simulation, in nanoseconds since the start of the run.
///
/// Inside a replica, it is a reading of the node's *local* monotonic clock, which may drift from true time
/// and has an arbitrary origin at each boot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct VirtualTime(pub u64);

/// A span of virtual time, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct VirtualDuration(pub u64);

impl VirtualTime {
    /// The start of the run.
    pub const ZERO: Self = Self(0);
    /// A time later than every event of a run.
    pub const MAX: Self = Self(u64::MAX);

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later.
    pub fn since(self, earlier: Self) -> VirtualDuration {
        VirtualDuration(self.0.saturating_sub(earlier.0))
    }

    /// Returns the time in milliseconds, for display.
    #[allow(clippy::cast_precision_loss)] // display does not need nanosecond precision
    pub fn as_millis_f64(self) -> f64 {
        self.0 as f64 / 1e6
    }
}

impl VirtualDuration {
    /// A duration of zero.
    pub const ZERO: Self = Self(0);

    /// Creates a duration of `n` nanoseconds.
    pub const fn nanos(n: u64) -> Self {
        Self(n)
    }

    /// Creates a duration of `n` microseconds.
    pub const fn micros(n: u64) -> Self {
        Self(n * 1_000)
    }

    /// Creates a duration of `n` milliseconds.
    pub const fn millis(n: u64) -> Self {
        Self(n * 1_000_000)
    }

    /// Creates a duration of `n` seconds.
    pub const fn secs(n: u64) -> Self {
        Self(n * 1_000_000_000)
    }

    /// Multiplies the duration by `n`, saturating at the maximum.
    #[must_use]
    pub fn saturating_mul(self, n: u64) -> Self {
        Self(self.0.saturating_mul(n))
    }

    /// Returns the duration in milliseconds, for display.
    #[allow(clippy::cast_precision_loss)] // display does not need nanosecond precision
    pub fn as_millis_f64(self) -> f64 {
        self.0 as f64 / 1e6
    }
}

impl Add<VirtualDuration> for VirtualTime {
    type Output = Self;
    fn add(self, rhs: VirtualDuration) -> Self {
        Self(self.0.saturating_add(rhs.0))
    }
}

impl AddAssign<VirtualDuration> for VirtualTime {
    fn add_assign(&mut self, rhs: VirtualDuration) {
        *self = *self + rhs;
    }
}

impl Add for VirtualDuration {
    type Output = Self;
    fn add(self, rhs: Self) -> Self {
        Self(self.0.saturating_add(rhs.0))
    }
}

impl Sub for VirtualDuration {
    type Output = Self;
    fn sub(self, rhs: Self) -> Self {
        Self(self.0.saturating_sub(rhs.0))
    }
}

impl fmt::Display for VirtualTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        VirtualDuration(self.0).fmt(f)
    }
}

/// Formats the duration with a suitable unit, such as `12.5 s`, `6.8 ms` or `12 ns`.
impl fmt::Display for VirtualDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (scale, unit) = match self.0 {
            0..1_000 => (1, "ns"),
            1_000..1_000_000 => (1_000, "µs"),
            1_000_000..10_000_000_000 => (1_000_000, "ms"),
            _ => (1_000_000_000, "s"),
        };
        let (integer, remainder) = (self.0 / scale, self.0 % scale);
        if remainder == 0 {
            return write!(f, "{integer} {unit}");
        }
        // Truncate to three decimal places instead of rounding, so that a printed time is never later than
        // the event.
        let thousandths = remainder * 1_000 / scale;
        if thousandths == 0 {
            return write!(f, "{integer} {unit}");
        }
        let digits = format!("{thousandths:03}");
        write!(f, "{integer}.{} {unit}", digits.trim_end_matches('0'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_display_with_suitable_unit() {
        let display = |n| VirtualDuration(n).to_string();
        assert_eq!(display(0), "0 ns");
        assert_eq!(display(999), "999 ns");
        assert_eq!(display(1_500), "1.5 µs");
        assert_eq!(display(6_800_000), "6.8 ms");
        assert_eq!(display(6_800_001), "6.8 ms");
        assert_eq!(display(2_500_000_000), "2500 ms");
        assert_eq!(display(12_340_000_000), "12.34 s");
    }
}
