//! Formats counts, rates and wall-clock durations for display.
//!
//! Rates and their confidence intervals come from `anachron-statistics`.

use std::time::Duration;

pub use anachron_statistics::{Rate, wilson};

/// Formats a number with thousands separators: `1,204,331`.
pub fn thousands(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// Formats a count with a singular or plural noun: `1 seed`, `2 seeds`, `1,000 seeds`.
pub fn count(number: u64, noun: &str) -> String {
    format!("{} {noun}{}", thousands(number), if number == 1 { "" } else { "s" })
}

/// Formats a number with up to three significant digits and at most six decimals, but never drops integer
/// digits: `0.0123`, `4.1`, `1,204`.
pub fn significant_digits(number: f64) -> String {
    let magnitude = number.abs();
    if (1000.0..1e18).contains(&magnitude) {
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // the range was checked above
        let integer = thousands(magnitude.round() as u64);
        return if number < 0.0 { format!("-{integer}") } else { integer };
    }
    let decimals = match magnitude {
        _ if magnitude == 0.0 || magnitude >= 100.0 => 0,
        _ if magnitude >= 10.0 => 1,
        _ if magnitude >= 1.0 => 2,
        _ if magnitude >= 0.1 => 3,
        _ if magnitude >= 0.01 => 4,
        _ if magnitude >= 0.001 => 5,
        _ => 6,
    };
    let text = format!("{number:.decimals$}");
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.').to_owned() } else { text }
}

/// Formats a wall-clock duration: `1.8 ms`, `2.4 s`, `3 min 20 s`.
///
/// In ASCII style, [`sanitize`](crate::text::sanitize) converts `µs` to `us`.
pub fn format_elapsed(duration: Duration) -> String {
    let micros = duration.as_micros();
    let seconds = duration.as_secs();
    match micros {
        0..1_000 => format!("{micros} µs"),
        1_000..1_000_000 => format!("{:.1} ms", duration.as_secs_f64() * 1e3),
        1_000_000..60_000_000 => format!("{:.1} s", duration.as_secs_f64()),
        _ if seconds < 3600 => format!("{} min {} s", seconds / 60, seconds % 60),
        _ => format!("{} h {} min", seconds / 3600, seconds / 60 % 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separates_thousands() {
        for (number, text) in
            [(0, "0"), (999, "999"), (1_000, "1,000"), (12_345, "12,345"), (1_204_331, "1,204,331")]
        {
            assert_eq!(thousands(number), text);
        }
        assert_eq!((count(1, "seed"), count(1_000, "seed")), ("1 seed".into(), "1,000 seeds".into()));
    }

    #[test]
    fn rounds_to_significant_digits() {
        for (number, text) in [
            (0.0, "0"),
            (0.012_345, "0.0123"),
            (4.1, "4.1"),
            (10.99, "11"),
            (112.65, "113"),
            (1234.5, "1,235"),
            (-0.5, "-0.5"),
        ] {
            assert_eq!(significant_digits(number), text);
        }
    }

    #[test]
    fn formats_elapsed_time() {
        for (micros, text) in [
            (12, "12 µs"),
            (1_800, "1.8 ms"),
            (2_400_000, "2.4 s"),
            (200_000_000, "3 min 20 s"),
            (7_260_000_000, "2 h 1 min"),
        ] {
            assert_eq!(format_elapsed(Duration::from_micros(micros)), text);
        }
    }
}
