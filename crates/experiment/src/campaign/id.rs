//! Parses the IDs of a campaign's scenarios, such as `campaign-raft-log` and `swarm-raft-log-17-reduced`.

use super::Generator;
use super::scenario::PREFIX;
use crate::shrink::REDUCED_SUFFIX;

/// The parts of a case's ID.
pub(super) struct CaseId<'a> {
    pub(super) generator: Generator,
    /// The name of the mode. For the classic generator, the cluster's suffix follows it.
    pub(super) name: &'a str,
    /// The seed, except for the classic generator, whose scenarios serve many seeds.
    pub(super) seed: Option<u64>,
    /// Whether the case was shrunk and still needs the campaign's checks.
    pub(super) is_reduced: bool,
}

impl<'a> CaseId<'a> {
    pub(super) fn parse(full: &'a str) -> Option<Self> {
        let id = full.trim_end_matches(REDUCED_SUFFIX);
        let is_reduced = id != full;
        // A case that was shrunk to a safety violation is an ordinary scenario.
        if full.ends_with("-smallest") {
            return None;
        }
        if let Some(name) = id.strip_prefix(PREFIX) {
            return Some(Self { generator: Generator::Classic, name, seed: None, is_reduced });
        }
        let (prefix, rest) = id.split_once('-')?;
        let generator = Generator::from_name(prefix).filter(|&generator| generator != Generator::Classic)?;
        let (name, seed) = rest.rsplit_once('-')?;
        Some(Self { generator, name, seed: Some(seed.parse().ok()?), is_reduced })
    }
}

/// Returns whether an ID has the form that campaigns give to their cases.
pub fn is_case_id(id: &str) -> bool {
    CaseId::parse(id).is_some()
}
