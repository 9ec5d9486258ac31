//! Distributions that make sense.

use anachron_world::Distribution;

use super::check::Check;
use crate::path::Path;

/// Notes what is wrong with a distribution's parameters.
pub(crate) fn check(check: &mut Check<'_>, path: &Path, latency: &Distribution) {
    match latency {
        Distribution::Uniform { low, high } if low > high => {
            let message = format!("`low` ({low}) is greater than `high` ({high})");
            check.error(&path.field("uniform").field("low"), message);
        }
        Distribution::Pareto { minimum, .. } => {
            check.positive(&path.field("pareto").field("minimum"), *minimum);
        }
        Distribution::Empirical(values) if values.is_empty() => {
            check.form(&path.field("empirical"), "expected at least one duration");
        }
        Distribution::Mixture(parts) => {
            let path = path.field("mixture");
            let total: u64 = parts.iter().map(|(weight, _)| u64::from(*weight)).sum();
            if total == 0 {
                check.error(&path, "expected at least one distribution with a weight greater than zero");
            } else if u32::try_from(total).is_err() {
                check.error(&path, format!("the weights add up to more than {}", u32::MAX));
            }
            for (index, (_, part)) in parts.iter().enumerate() {
                let path = path.index(index).field("latency");
                if holds_mixture(part) {
                    check.error(
                        &path,
                        "mixtures cannot be nested\nhint: flatten them by multiplying the weights",
                    );
                }
                self::check(check, &path, part);
            }
        }
        Distribution::Shifted { rest, .. } => {
            self::check(check, &path.field("shifted").field("latency"), rest);
        }
        Distribution::Uniform { .. }
        | Distribution::Constant(_)
        | Distribution::Exponential { .. }
        | Distribution::Empirical(_)
        | Distribution::LogNormal { .. } => {}
    }
}

fn holds_mixture(latency: &Distribution) -> bool {
    match latency {
        Distribution::Mixture(_) => true,
        Distribution::Shifted { rest, .. } => holds_mixture(rest),
        _ => false,
    }
}
