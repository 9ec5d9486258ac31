//! The numeric value of a scenario field.

use crate::parse_duration;

/// A number, a ratio or a duration.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Number {
    /// The value. A duration is in milliseconds.
    pub value: f64,
    /// Whether the text has a unit of time.
    pub is_duration: bool,
}

impl Number {
    /// Parses text such as `3`, `0.5`, `5%`, `1/100` or `-25ms`.
    pub fn parse(text: &str) -> Option<Self> {
        let (sign, magnitude) = match text.strip_prefix('-') {
            Some(magnitude) => (-1.0, magnitude),
            None => (1.0, text.strip_prefix('+').unwrap_or(text)),
        };
        if let Ok(duration) = parse_duration(magnitude) {
            #[allow(clippy::cast_precision_loss)] // exact for up to 104 days
            return Some(Self { value: sign * duration.0 as f64 / 1e6, is_duration: true });
        }
        let text = without_percent(text);
        let (numerator, denominator) = text.split_once('/').unwrap_or((&text, "1"));
        let value = numerator.trim().parse::<f64>().ok()? / denominator.trim().parse::<f64>().ok()?;
        value.is_finite().then_some(Self { value, is_duration: false })
    }
}

/// Converts a percentage to a decimal, and leaves any other text as it is.
pub fn without_percent(text: &str) -> String {
    let percent = text.strip_suffix('%').and_then(|number| format!("{number}e-2").parse::<f64>().ok());
    percent.map_or_else(|| text.to_owned(), |probability| probability.to_string())
}
