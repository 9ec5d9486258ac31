//! Formats numbers and text for the report.

use std::time::Duration;

/// Formats a duration with two or three significant digits: `47 µs`, `1.3 ms`, `12 s`.
pub fn time(time: Duration) -> String {
    let seconds = time.as_secs_f64();
    let (value, unit) = match seconds {
        ..1e-3 => (seconds * 1e6, "µs"),
        ..1.0 => (seconds * 1e3, "ms"),
        _ => (seconds, "s"),
    };
    format!("{} {unit}", rounded(value))
}

/// Formats a size given in KiB as mebibytes, labelled `MB`: `6.1 MB`, `340 MB`. Large amounts use the same
/// unit, for easier comparison.
pub fn memory(kib: u64) -> String {
    #[expect(clippy::cast_precision_loss, reason = "the result is rounded for display")]
    let mebibytes = kib as f64 / 1024.0;
    format!("{} MB", rounded(mebibytes))
}

/// Formats the ratio of two durations: `×9.8`.
pub fn ratio(numerator: Duration, denominator: Duration) -> String {
    format!("×{}", rounded(numerator.as_secs_f64() / denominator.as_secs_f64().max(1e-9)))
}

/// Formats a number with one decimal place if it is below 10, and with none otherwise.
fn rounded(value: f64) -> String {
    match value {
        ..9.95 => format!("{value:.1}"),
        _ => group_thousands(&format!("{value:.0}")),
    }
}

/// Formats an integer with thousands separators: `1,000,000`.
pub fn count(number: usize) -> String {
    group_thousands(&number.to_string())
}

fn group_thousands(digits: &str) -> String {
    let mut out = String::new();
    for (index, digit) in digits.char_indices() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// Makes untrusted text safe for a Markdown table cell, and replaces anything after `max_chars` characters with `…`.
pub fn sanitize_for_table(text: &str, max_chars: usize) -> String {
    let clean = |c: char| match c {
        '|' => '/',
        c if c.is_control() => ' ',
        c => c,
    };
    let mut line: String = text.chars().take(max_chars).map(clean).collect();
    if text.chars().count() > max_chars {
        line.push('…');
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_numbers() {
        let cases =
            [(47_300, "47 µs"), (1_340_000, "1.3 ms"), (999_000_000, "999 ms"), (12_345_678_901, "12 s")];
        for (nanoseconds, text) in cases {
            assert_eq!(time(Duration::from_nanos(nanoseconds)), text);
        }
        assert_eq!(memory(6_246), "6.1 MB");
        assert_eq!(memory(12 << 20), "12,288 MB");
        assert_eq!(ratio(Duration::from_millis(98), Duration::from_millis(10)), "×9.8");
        assert_eq!(ratio(Duration::from_millis(100), Duration::from_millis(10)), "×10");
        assert_eq!(count(1_000_000), "1,000,000");
        assert_eq!(count(999), "999");
    }

    #[test]
    fn sanitizes_and_truncates_text() {
        assert_eq!(sanitize_for_table("a|b\nc", 80), "a/b c");
        assert_eq!(sanitize_for_table("äöü", 2), "äö…");
    }
}
