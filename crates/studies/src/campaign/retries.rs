//! Recognizes a custom strategy that fails only because it executes a retried request twice.

use anachron_history_check::check::VerdictKind;
use anachron_strategies::mode::{Mode, Retries};

use super::{CampaignOptions, Evaluator, ModeResult, Runner, StrategyMode, is_custom};

/// The number of seeds that must be linearizable without retries.
const TRIAL_SEEDS: u64 = 50;

impl Evaluator<'_> {
    /// Returns how to turn retries off, if an update that took effect twice explains the first violation, and the next seeds have
    /// none without retries.
    pub(super) fn retry_hint(
        &self,
        (entry, mode): StrategyMode,
        result: &ModeResult,
        options: &CampaignOptions,
    ) -> Option<String> {
        if !is_custom(entry)
            || !mode.is_linearizable()
            || mode.retries == Retries::GiveUp
            || options.bug.is_some()
        {
            return None;
        }
        let violation =
            result.failures.iter().find(|failure| failure.verdict == VerdictKind::NotLinearizable)?;
        let (original, seed) = (Runner::new(entry, mode, None, options.generator).ok()?, violation.seed);
        if !original.case(seed).experiment.is_explained_by_repeated_requests(seed, self.interrupted) {
            return None;
        }

        let runner =
            Runner::new(entry, &Mode { retries: Retries::GiveUp, ..*mode }, None, options.generator).ok()?;
        let seeds = seed..seed.checked_add(TRIAL_SEEDS)?;
        for seed in seeds.clone() {
            let run = runner.assess(&runner.case(seed), self.limits, self.interrupted).ok()?;
            if run.result.verdict_kind() != VerdictKind::Linearizable || self.is_interrupted() {
                return None;
            }
        }
        Some(format!(
            "hint: seeds {seeds:?} are linearizable if clients do not retry; either deduplicate requests by their `id`, or set this \
             field of the `StrategyEntry`:\n  modes: &[Mode {{ name: {:?}, retries: Retries::GiveUp, ..Mode::BASE }}]\n",
            mode.name
        ))
    }
}
