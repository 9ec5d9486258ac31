//! The hash that identifies a scenario in the header of a sweep file.
//!
//! The hash covers the scenario's text, including its prose. So that rewording a built-in scenario does not invalidate its
//! sweep files, an unmodified built-in scenario keeps the hash that it had in release 0.1.0.

use anachron_report::Style;

use crate::source::{self, Source};

/// One line per built-in scenario: its ID, its released hash, and a prefix of each variant's fingerprint for seed 0.
const RELEASED: &str = include_str!("released-digests.txt");

/// Returns the hash to store in a sweep file.
pub(in super::super) fn digest(source: &Source) -> String {
    let (id, current) = (&source.scenario.id, source.digest());
    let is_built_in = || {
        let built_in = source::find(id.as_ref(), Style::default());
        built_in.is_ok_and(|found| found.is_some_and(|built_in| built_in.digest() == current))
    };
    match released().find(|(released_id, ..)| released_id == id) {
        Some((_, digest, _)) if is_built_in() => digest.to_owned(),
        _ => current.to_string(),
    }
}

fn released() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    RELEASED.lines().filter_map(|line| {
        let (id, rest) = line.split_once(' ')?;
        let (digest, fingerprints) = rest.split_once(' ')?;
        Some((id, digest, fingerprints))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_keeps_its_released_hash_only_while_its_runs_are_unchanged() {
        assert_eq!(released().count(), RELEASED.lines().count());
        for (id, hash, expected) in released() {
            let source = source::load(id.as_ref(), Style::default()).expect(id);
            assert_eq!(digest(&source), hash);
            let fingerprints = source.scenario.variants.iter().map(|variant| {
                let experiment = source::experiment(&source, variant).expect(id);
                experiment.strategy.run(&experiment.world(0)).fingerprint.to_string()[..8].to_owned()
            });
            let fingerprints = fingerprints.collect::<Vec<_>>().join(" ");
            assert_eq!(fingerprints, expected, "`{id}` has changed; remove it from released-digests.txt");
        }
    }
}
