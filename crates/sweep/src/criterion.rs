//! What a sweep requires of its runs, and the result of a row under that criterion.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_experiment::assess::{Expectation, Findings, Policy, Problem, Severity, judge};
use serde::{Deserialize, Serialize};

use super::Error;
use super::header::Header;
use super::modes::ANSWERED;
use super::notes::ONE_LEADER;
use super::tally::{BROKEN_GUARANTEE, EMPTY_RUN, Tally};

/// The name by which `allow_idle` accepts that nobody replaces a lost leader.
pub(super) const NO_FAILOVER: &str = "no-failover";

/// What a sweep requires of each run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Criterion {
    /// The expected verdict on linearizability, as in `sweep`.
    #[default]
    Verdict,
    /// The guarantees of its own configuration, as in `campaign`.
    Guarantees,
}

/// The severities of a row's runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Severities {
    /// The most severe result, apart from the empty runs.
    worst: Severity,
    /// The number of runs that had nothing to check, of which the policy may tolerate some.
    empty: u64,
}

/// Parses the verdict that counts as a pass.
pub(super) fn parse_expectation(text: &str) -> Result<Expectation, Error> {
    let verdicts = [VerdictKind::Linearizable, VerdictKind::NotLinearizable, VerdictKind::Undecided];
    let anomaly = text.strip_prefix("not-linearizable:").and_then(AnomalyKind::from_name);
    let verdict = verdicts.into_iter().find(|verdict| verdict.name() == text);
    let verdict = verdict.or(anomaly.map(|_| VerdictKind::NotLinearizable));
    Ok(Expectation {
        verdict: verdict.ok_or_else(|| Error::Syntax(format!("unknown verdict `{text}`").into()))?,
        anomaly,
    })
}

impl Header {
    /// Sets the criterion, and states it in the file.
    pub(super) fn state_criterion(&mut self, criterion: Criterion) {
        self.criterion = criterion;
        self.stated_criterion = Some(criterion);
    }

    /// Returns whether this is a search of `test` or `cluster`.
    pub(super) fn is_search_of_programs(&self) -> bool {
        self.host.is_some() && self.behavior_hash.is_none() && self.campaign.is_none()
    }

    /// Returns whether each run is also checked against the guarantees of its own configuration.
    pub(super) fn checks_guarantees(&self) -> bool {
        self.chaos.is_some() || self.campaign.is_some()
    }

    pub(super) fn policy(&self) -> Policy {
        let policy = match self.criterion {
            Criterion::Guarantees => Policy::CAMPAIGN,
            Criterion::Verdict if self.chaos.is_some() => Policy::CHAOS_SWEEP,
            Criterion::Verdict if self.is_search_of_programs() => Policy::RUN,
            Criterion::Verdict => Policy::SWEEP,
        };
        policy.expecting(self.expect.as_deref().and_then(|text| parse_expectation(text).ok()))
    }
}

impl Severities {
    pub(super) fn of_run(severity: Severity) -> Self {
        match severity {
            Severity::Empty => Self { worst: Severity::Pass, empty: 1 },
            worst => Self { worst, empty: 0 },
        }
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self { worst: self.worst.max(other.worst), empty: self.empty.saturating_add(other.empty) }
    }

    /// Derives the severities from the other totals, under the header's criterion.
    pub(super) fn of_totals(tally: &Tally, header: &Header) -> Self {
        let summary = &tally.summary;
        let is_campaign = header.criterion == Criterion::Guarantees;
        let permits_anomalies = is_campaign && header.checks_guarantees();
        let (violations, undecided) = if header.expect.is_some() {
            (tally.unexpected, tally.unconfirmed)
        } else {
            (summary.violations, summary.undecided)
        };
        // A sweep that tolerates empty runs records the first of them.
        let tolerates_empty = is_campaign || tally.first_seeds.contains_key(EMPTY_RUN);
        let counts = [
            (Severity::Violation, if permits_anomalies { 0 } else { violations }),
            (Severity::Failure, summary.unsound),
            (Severity::Failure, tally.count(BROKEN_GUARANTEE)),
            (Severity::Undecided, undecided),
            (Severity::Empty, if tolerates_empty { 0 } else { summary.nothing_observed }),
        ];
        let occurred = counts.into_iter().filter(|&(_, runs)| runs > 0);
        let is_untested_mode = header.campaign.is_some() && tally.count(ANSWERED) == 0;
        Self {
            worst: occurred.map(|(severity, _)| severity).fold(Severity::Pass, Ord::max),
            empty: if is_untested_mode { summary.seeds } else { summary.nothing_observed },
        }
    }
}

impl Tally {
    /// Returns whether more runs had nothing to check than the policy tolerates.
    pub(super) fn has_too_many_empty_runs(&self, header: &Header, is_strict: bool) -> bool {
        let Severities { worst, empty } = self.severities;
        worst == Severity::Empty
            || !header.policy().tolerates_empty_runs(empty, self.summary.seeds, is_strict)
    }

    /// Returns whether every run had more faults than its strategy tolerates.
    pub(super) fn is_outside_fault_model(&self) -> bool {
        self.summary.seeds > 0 && self.coverage.runs_outside_fault_model() == self.summary.seeds
    }

    /// Returns whether runs have lost a leader that only an operator can replace, and no run has had another.
    pub(super) fn lacks_failover(&self, header: &Header) -> bool {
        self.coverage.failover_hint.is_some()
            && self.count(ONE_LEADER) == self.summary.seeds
            && !header.accepted_warnings.contains(NO_FAILOVER)
    }

    /// Returns the result of the row.
    pub(super) fn severity(&self, header: &Header) -> Severity {
        let is_empty = self.has_too_many_empty_runs(header, false)
            || self.coverage.has_reached_no_fault()
            || self.lacks_failover(header);

        // Severities that are derived from the totals omit false statements and the step limit.
        let mut findings = Findings::of(self.coverage.problems());
        findings.problems.extend((self.summary.cut_off > 0).then_some(Problem::CutShort));
        findings.problems.extend(is_empty.then_some(Problem::Empty));
        findings.problems.extend(self.is_outside_fault_model().then_some(Problem::OutsideFaultModel));
        self.severities.worst.max(judge(&findings, header.policy()))
    }
}
