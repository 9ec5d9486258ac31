//! Serializes quantities without loss of precision: `"1.5s"`, `"1/100"`, `{"uniform": …}`.

use anachron_environment::Distribution;
use anachron_vocabulary::{Ratio, Value, VirtualDuration, VirtualTime};
use serde_json::{Value as Json, json};

/// Formats a duration in a suitable unit.
pub(crate) fn duration(duration: VirtualDuration) -> String {
    let nanos = duration.0;
    let (unit, scale) = match nanos {
        0 => ("ms", 1),
        _ if nanos.is_multiple_of(1_000_000_000) => ("s", 1_000_000_000),
        1_000_000.. => ("ms", 1_000_000),
        1_000.. => ("us", 1_000),
        _ => ("ns", 1),
    };
    let integer = nanos / scale;
    let rest = nanos % scale;
    if rest == 0 {
        return format!("{integer}{unit}");
    }
    let places = scale.ilog10() as usize;
    let decimals = format!("{rest:0places$}");
    format!("{integer}.{}{unit}", decimals.trim_end_matches('0'))
}

/// Formats a time as the duration since the start of the run.
pub(crate) fn time(at: VirtualTime) -> String {
    duration(VirtualDuration(at.0))
}

/// Formats a signed duration.
pub(crate) fn signed(nanos: i64) -> String {
    format!("{}{}", if nanos < 0 { "-" } else { "" }, duration(VirtualDuration(nanos.unsigned_abs())))
}

/// Formats a probability: `1/100`, `0`, `1`.
pub(crate) fn ratio(ratio: Ratio) -> String {
    let text = ratio.to_string();
    text.strip_suffix("/1").unwrap_or(&text).to_owned()
}

/// Serializes a value. The format has only null, integers and strings, so any other value becomes a string
/// and does not round-trip.
pub(crate) fn scalar(value: &Value) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::Integer(number) => json!(number),
        Value::Text(text) => json!(&**text),
        other => json!(other.to_string()),
    }
}

/// Serializes a distribution of durations.
pub(crate) fn distribution(distribution: &Distribution) -> Json {
    match distribution {
        Distribution::Constant(length) => json!(duration(*length)),
        Distribution::Uniform { low, high } => {
            json!({"uniform": {"low": duration(*low), "high": duration(*high)}})
        }
        Distribution::Exponential { mean } => json!({"exponential": {"mean": duration(*mean)}}),
        Distribution::LogNormal { median, sigma } => {
            json!({"log-normal": {"median": duration(*median), "sigma": fraction(*sigma)}})
        }
        Distribution::Pareto { minimum, shape } => {
            json!({"pareto": {"minimum": duration(*minimum), "shape": fraction(*shape)}})
        }
        Distribution::Empirical(values) => {
            json!({"empirical": values.iter().map(|value| duration(*value)).collect::<Vec<_>>()})
        }
        Distribution::Mixture(parts) => {
            let part = |(weight, part): &(u32, Distribution)| json!({"weight": weight, "latency": self::distribution(part)});
            json!({"mixture": parts.iter().map(part).collect::<Vec<_>>()})
        }
        Distribution::Shifted { by, rest } => {
            json!({"shifted": {"by": duration(*by), "latency": self::distribution(rest)}})
        }
    }
}

/// Formats a number as a short decimal if possible, and otherwise as the simplest fraction that rounds to it.
/// Falls back to the long decimal if no such fraction is found.
fn fraction(number: f64) -> String {
    let decimal = number.to_string();
    if decimal.len() <= 10 {
        return decimal;
    }
    simplest_fraction(number).unwrap_or(decimal)
}

/// Finds the simplest fraction that rounds to `number`, by continued-fraction expansion. Returns `None` if
/// its numerator or denominator overflows a `u32`.
///
/// Fractions whose denominators have at most 26 bits are far enough apart to remain distinct after rounding
/// to 53 bits. Larger denominators are rare, and such numbers may be written as decimals.
fn simplest_fraction(number: f64) -> Option<String> {
    let (mut previous, mut current) = ((0_u64, 1_u64), (1_u64, 0_u64));
    let mut rest = number;
    for _ in 0..40 {
        let integer = rest.floor();
        // The result of the cast is used only if `integer` is in range.
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
        let term = (0.0..4e9).contains(&integer).then_some(integer as u64)?;
        let next = (term * current.0 + previous.0, term * current.1 + previous.1);
        let (numerator, denominator) = (u32::try_from(next.0).ok()?, u32::try_from(next.1).ok()?);
        if (f64::from(numerator) / f64::from(denominator)).to_bits() == number.to_bits() {
            return Some(format!("{numerator}/{denominator}"));
        }
        (previous, current) = (current, next);
        rest = 1.0 / (rest - integer);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Fraction, parse_duration};

    #[test]
    fn durations_round_trip() {
        for (nanos, text) in [
            (0, "0ms"),
            (7, "7ns"),
            (1_500, "1.5us"),
            (200_000, "200us"),
            (24_100_000, "24.1ms"),
            (1_500_000_000, "1500ms"),
            (3_000_000_000, "3s"),
            (1_234_567_891, "1234.567891ms"),
        ] {
            assert_eq!(duration(VirtualDuration(nanos)), text);
            assert_eq!(parse_duration(text), Ok(VirtualDuration(nanos)));
        }
        assert_eq!(signed(-25_000_000), "-25ms");
    }

    #[test]
    fn fractions_round_trip() {
        for (numerator, denominator, text) in
            [(3, 2, "1.5"), (1, 3, "1/3"), (151, 100, "1.51"), (10, 1, "10"), (1_234_567, 891, "1234567/891")]
        {
            let number = f64::from(numerator) / f64::from(denominator);
            assert_eq!(fraction(number), text);
            let parsed: Fraction = text.parse().expect("a fraction");
            assert_eq!(parsed.as_f64().to_bits(), number.to_bits());
        }
    }
}
