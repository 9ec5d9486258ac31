//! Validates latency distributions.

use anachron_environment::Distribution;
use anachron_vocabulary::Diagnostic;

use super::context::Context;
use crate::path::Path;

/// Records an error for each invalid parameter of a distribution.
pub(crate) fn validate(cx: &mut Context<'_>, path: &Path, latency: &Distribution) {
    match latency {
        Distribution::Uniform { low, high } if low > high => {
            let message = format!("`low` ({low}) is greater than `high` ({high})");
            cx.error(&path.field("uniform").field("low"), message);
        }
        Distribution::Pareto { minimum, .. } => {
            cx.check_positive(&path.field("pareto").field("minimum"), *minimum);
        }
        Distribution::Empirical(values) if values.is_empty() => {
            cx.schema_error(&path.field("empirical"), "expected at least one duration");
        }
        Distribution::Mixture(parts) => {
            let path = path.field("mixture");
            let total: u64 = parts.iter().map(|(weight, _)| u64::from(*weight)).sum();
            if total == 0 {
                cx.error(&path, "expected at least one distribution with a weight greater than zero");
            } else if u32::try_from(total).is_err() {
                cx.error(&path, format!("the weights add up to more than {}", u32::MAX));
            }
            for (index, (_, part)) in parts.iter().enumerate() {
                let path = path.index(index).field("latency");
                if contains_mixture(part) {
                    cx.error(
                        &path,
                        Diagnostic::new("mixtures cannot be nested")
                            .with_hint("flatten them by multiplying the weights"),
                    );
                }
                self::validate(cx, &path, part);
            }
        }
        Distribution::Shifted { rest, .. } => {
            self::validate(cx, &path.field("shifted").field("latency"), rest);
        }
        Distribution::Uniform { .. }
        | Distribution::Constant(_)
        | Distribution::Exponential { .. }
        | Distribution::Empirical(_)
        | Distribution::LogNormal { .. } => {}
    }
}

fn contains_mixture(latency: &Distribution) -> bool {
    match latency {
        Distribution::Mixture(_) => true,
        Distribution::Shifted { rest, .. } => contains_mixture(rest),
        _ => false,
    }
}
