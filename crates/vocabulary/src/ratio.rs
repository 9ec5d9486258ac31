//! Probabilities as integer ratios, which are exact on every platform and readable in a scenario file
//! (`1/100`).

use std::fmt;
use std::str::FromStr;

use crate::Diagnostic;

/// A probability `numerator / denominator` between 0 and 1.
///
/// [`Ratio::new`] ensures that `denominator > 0` and `numerator <= denominator`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Ratio {
    numerator: u32,
    denominator: u32,
}

/// The error returned for an invalid probability.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RatioError(Diagnostic);

impl fmt::Display for RatioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl std::error::Error for RatioError {}

impl From<RatioError> for Diagnostic {
    fn from(error: RatioError) -> Self {
        error.0
    }
}

impl Ratio {
    /// A probability of 0.
    pub const ZERO: Self = Self { numerator: 0, denominator: 1 };
    /// A probability of 1.
    pub const ONE: Self = Self { numerator: 1, denominator: 1 };

    /// Creates the probability `numerator / denominator`.
    ///
    /// # Errors
    /// Fails if the denominator is zero or the ratio exceeds one.
    pub fn new(numerator: u32, denominator: u32) -> Result<Self, RatioError> {
        if denominator == 0 || numerator > denominator {
            return Err(RatioError(
                format!("expected a probability from 0 to 1, found {numerator}/{denominator}").into(),
            ));
        }
        Ok(Self { numerator, denominator })
    }

    /// Rounds `value` to billionths and reduces the ratio, so that `0.01` and `1/100` are equal. `text` is for errors.
    fn from_decimal(value: f64, text: &str) -> Result<Self, RatioError> {
        const BILLION: u32 = 1_000_000_000;
        if !(0.0..=1.0).contains(&value) {
            return Err(RatioError(format!("expected a probability from 0 to 1, found {text}").into()));
        }
        if value > 0.0 && value < 1e-9 {
            return Err(RatioError(
                format!("probability {text} is finer than the resolution of 1e-9").into(),
            ));
        }
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // the product is at most a billion
        let (mut numerator, mut denominator) = ((value * f64::from(BILLION)).round() as u32, BILLION);
        for factor in [2, 5] {
            while numerator.is_multiple_of(factor) && denominator.is_multiple_of(factor) {
                (numerator, denominator) = (numerator / factor, denominator / factor);
            }
        }
        Self::new(numerator, denominator)
    }

    /// Returns whether the probability is zero.
    pub fn is_zero(self) -> bool {
        self.numerator == 0
    }

    /// Returns whether this probability is less than `other`.
    pub fn is_less_than(self, other: Self) -> bool {
        u64::from(self.numerator) * u64::from(other.denominator)
            < u64::from(other.numerator) * u64::from(self.denominator)
    }

    /// Returns whether an event with this probability occurs, given 64 uniformly random bits. The test is
    /// `bits / 2^64 < numerator / denominator`, computed without rounding.
    pub fn happens(self, bits: u64) -> bool {
        u128::from(bits) * u128::from(self.denominator) < u128::from(self.numerator) << 64
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.numerator, self.denominator)
    }
}

impl FromStr for Ratio {
    type Err = RatioError;

    /// Parses a ratio such as `1/100`, or a decimal such as `0.01` or `1e-2`, which is rounded to nine decimal places.
    fn from_str(text: &str) -> Result<Self, RatioError> {
        let invalid = || {
            RatioError(
                Diagnostic::new(format!("invalid probability `{text}`"))
                    .with_hint("use a decimal such as 0.01, or a ratio such as 1/100"),
            )
        };
        let Some((numerator, denominator)) = text.split_once('/') else {
            return Self::from_decimal(text.trim().parse().map_err(|_| invalid())?, text);
        };
        let number = |part: &str| part.trim().parse::<u32>().map_err(|_| invalid());
        Self::new(number(numerator)?, number(denominator)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_64_bit_range_exactly() {
        let half = Ratio::new(1, 2).expect("the ratio is valid");
        assert!(half.happens((1 << 63) - 1));
        assert!(!half.happens(1 << 63));
        assert!(!Ratio::ZERO.happens(0));
        assert!(Ratio::ONE.happens(u64::MAX));
    }

    #[test]
    fn rejects_invalid_probabilities() {
        assert_eq!("1/100".parse::<Ratio>(), Ratio::new(1, 100));
        for text in ["", "2/1", "1/0", "1.5", "2", "-0.5", "-1/2", "1/2/3", "0.5/2", "NaN", "inf", "1e-10"] {
            assert!(text.parse::<Ratio>().is_err(), "{text}");
        }
    }

    #[test]
    fn decimals_equal_their_reduced_ratios() {
        for (decimal, ratio) in [
            ("0", "0/1"),
            ("1.0", "1/1"),
            ("0.01", "1/100"),
            ("0.125", "1/8"),
            ("1e-05", "1/100000"),
            ("1e-9", "1/1000000000"),
            ("0.30000000000000004", "3/10"),
        ] {
            assert_eq!(decimal.parse::<Ratio>().map(|parsed| parsed.to_string()).as_deref(), Ok(ratio));
        }
    }
}
