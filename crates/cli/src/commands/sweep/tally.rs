//! What is known of one variant at one point of a sweep: it adds up over seeds, and over files.

use std::collections::BTreeMap;

use anachron_checker::Decision;
use anachron_checker::explain::AnomalyKind;
use anachron_experiment::measure::{self, Pairs, Statistic};
use anachron_experiment::sweep::{Outcome, SameRun, Summary};
use anachron_report::{Style, text};
use anachron_scenario::Change;
use anachron_trace::Fingerprint;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use super::super::{Count, Met};
use crate::args::Expected;

/// A variant at a point: one row of a sweep's table.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(in super::super) struct Arm {
    /// The variant's name.
    pub variant: String,
    /// The fields that are varied, by path, and their values here.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub point: Map<String, Json>,
}

impl Arm {
    /// `raft`, or `raft latency=5ms`: the last part of a path is enough where it tells the paths apart.
    pub(in super::super) fn label(&self) -> String {
        let last = |path: &str| path.rsplit('.').next().unwrap_or_default().to_owned();
        let mut label = self.variant.clone();
        for (path, value) in &self.point {
            let is_clear = self.point.keys().filter(|other| last(other) == last(path)).count() == 1;
            let path = if is_clear { last(path) } else { path.clone() };
            label = format!("{label} {}", Change { path, value: value.clone() });
        }
        // It may come from the file of a stranger.
        text::sentence(&label, Style::default())
    }
}

/// A run that is worth seeing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in super::super) struct Seen {
    pub seed: u64,
    pub fingerprint: Fingerprint,
}

/// What became of the seeds so far.
#[derive(Clone, PartialEq, Default, Debug)]
pub(in super::super) struct Tally {
    pub summary: Summary,
    /// How many verdicts were other than expected.
    pub missed: u64,
    /// How many were not decided, where a decision was expected.
    pub open: u64,
    /// The first runs of each sort that is worth seeing, the worst sort first: in the first, what was expected did not come out.
    pub worth_seeing: [Option<Seen>; 6],
    /// What was measured.
    pub measures: measure::Sums,
    /// The same, seed by seed against the first row of the sweep.
    pub pairs: Pairs,
}

impl Tally {
    /// Counts one outcome. True if it is a pass.
    pub(in super::super) fn add(&mut self, outcome: &Outcome, expected: Option<Expected>) -> bool {
        self.summary.add(outcome);
        let met =
            expected.map_or(Met::Yes, |expected| super::super::met(expected, outcome.decision, outcome.kind));
        self.missed += u64::from(met == Met::No);
        self.open += u64::from(met == Met::NotDecided);
        let sorts = [
            met != Met::Yes,
            outcome.decision == Decision::NotLinearizable,
            outcome.is_unsound(),
            outcome.decision == Decision::Undecided,
            outcome.progressed == Some(false),
            outcome.converged == Some(false),
        ];
        let seen = Seen { seed: outcome.seed, fingerprint: outcome.fingerprint };
        for (first, _) in self.worth_seeing.iter_mut().zip(sorts).filter(|(first, is)| *is && first.is_none())
        {
            *first = Some(seen);
        }
        match expected {
            Some(_) => met == Met::Yes && !outcome.is_unsound(),
            None => outcome.decision == Decision::Linearizable && !outcome.is_unsound(),
        }
    }

    /// Adds what became of later seeds.
    pub(in super::super) fn merge(&mut self, later: &Self) {
        self.summary.merge(&later.summary);
        self.missed += later.missed;
        self.open += later.open;
        self.measures.merge(&later.measures);
        self.pairs.merge(&later.pairs);
        for (first, later) in self.worth_seeing.iter_mut().zip(later.worth_seeing) {
            *first = first.or(later);
        }
    }

    /// The numbers that were measured. Where chance had no part in the runs they have no intervals.
    pub(in super::super) fn statistics(&self, wanted: &[String]) -> Vec<Statistic> {
        let mut all = self.measures.statistics(wanted);
        if self.summary.is_one_run() {
            for one in &mut all {
                one.estimate = one.estimate.without_interval();
            }
        }
        all
    }

    /// The verdicts, counted.
    pub(in super::super) fn count(&self) -> Count {
        let Summary { seeds, violations, undecided, nothing_observed, unsound, .. } = self.summary;
        Count {
            linearizable: seeds - violations - undecided,
            violations,
            undecided,
            nothing: nothing_observed,
            unsound,
            missed: self.missed,
            open: self.open,
        }
    }
}

/// A tally as it stands in a file.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in super::super) struct Sums {
    seeds: u64,
    violations: u64,
    undecided: u64,
    diverged: u64,
    stuck: u64,
    cut_off: u64,
    nothing_observed: u64,
    unsound: u64,
    missed: u64,
    open: u64,
    first_violation: Option<u64>,
    first_undecided: Option<u64>,
    first_diverged: Option<u64>,
    first_stuck: Option<u64>,
    smallest_core: Option<usize>,
    /// By kind of anomaly: how many, and the first seed.
    kinds: BTreeMap<String, (u64, u64)>,
    /// By kind of trouble: how many, the first seed, and what was wrong there.
    troubles: BTreeMap<String, (u64, u64, String)>,
    /// The fingerprint that all runs share, if they do.
    same_run: Option<String>,
    worth_seeing: [Option<(u64, String)>; 6],
    #[serde(default, skip_serializing_if = "is_nothing")]
    measures: measure::Sums,
    #[serde(default, skip_serializing_if = "is_nothing")]
    pairs: Pairs,
}

fn is_nothing<T: Default + PartialEq>(sums: &T) -> bool {
    *sums == T::default()
}

impl From<&Tally> for Sums {
    fn from(tally: &Tally) -> Self {
        let summary = tally.summary.clone();
        let kinds = summary.kinds.iter().map(|(kind, found)| (kind.name().to_owned(), *found));
        let troubles = summary.troubles.into_iter().map(|(kind, found)| (kind.to_owned(), found));
        Self {
            seeds: summary.seeds,
            violations: summary.violations,
            undecided: summary.undecided,
            diverged: summary.diverged,
            stuck: summary.stuck,
            cut_off: summary.cut_off,
            nothing_observed: summary.nothing_observed,
            unsound: summary.unsound,
            missed: tally.missed,
            open: tally.open,
            first_violation: summary.first_violation,
            first_undecided: summary.first_undecided,
            first_diverged: summary.first_diverged,
            first_stuck: summary.first_stuck,
            smallest_core: summary.smallest_core,
            kinds: kinds.collect(),
            troubles: troubles.collect(),
            same_run: match summary.same_run {
                SameRun::All(print) => Some(print.to_string()),
                SameRun::NoRun | SameRun::No => None,
            },
            worth_seeing: tally
                .worth_seeing
                .map(|seen| seen.map(|Seen { seed, fingerprint }| (seed, fingerprint.to_string()))),
            measures: tally.measures.clone(),
            pairs: tally.pairs.clone(),
        }
    }
}

impl TryFrom<Sums> for Tally {
    type Error = String;

    fn try_from(sums: Sums) -> Result<Self, String> {
        let fingerprint = |text: &str| text.parse::<Fingerprint>().map_err(|error| error.to_string());
        let kinds = sums.kinds.into_iter().map(|(name, found)| {
            let kind = AnomalyKind::from_name(&name);
            kind.map(|kind| (kind, found)).ok_or_else(|| format!("unknown anomaly `{name}`"))
        });
        let troubles = sums.troubles.into_iter().map(|(kind, found)| (known(kind), found));
        let mut worth_seeing = [None; 6];
        for (seen, written) in worth_seeing.iter_mut().zip(sums.worth_seeing) {
            if let Some((seed, print)) = written {
                *seen = Some(Seen { seed, fingerprint: fingerprint(&print)? });
            }
        }
        let summary = Summary {
            seeds: sums.seeds,
            violations: sums.violations,
            undecided: sums.undecided,
            diverged: sums.diverged,
            stuck: sums.stuck,
            cut_off: sums.cut_off,
            nothing_observed: sums.nothing_observed,
            troubles: troubles.collect(),
            unsound: sums.unsound,
            first_violation: sums.first_violation,
            first_undecided: sums.first_undecided,
            first_diverged: sums.first_diverged,
            first_stuck: sums.first_stuck,
            smallest_core: sums.smallest_core,
            kinds: kinds.collect::<Result<_, _>>()?,
            same_run: match (sums.seeds, sums.same_run) {
                (0, _) => SameRun::NoRun,
                (_, Some(print)) => SameRun::All(fingerprint(&print)?),
                (_, None) => SameRun::No,
            },
            interrupted: false,
        };
        if summary.violations.checked_add(summary.undecided).is_none_or(|sum| sum > summary.seeds) {
            return Err("there are more verdicts than seeds".to_owned());
        }
        let Sums { missed, open, measures, pairs, .. } = sums;
        Ok(Self { summary, missed, open, worth_seeing, measures, pairs })
    }
}

/// Troubles are known by name for as long as the program runs. There are few.
fn known(kind: String) -> &'static str {
    Box::leak(kind.into_boxed_str())
}
