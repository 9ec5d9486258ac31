//! What a sweep requires of its runs, and the result of a row under that criterion.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_findings::records::ANSWERED;
use anachron_findings::{Expectation, Findings, Policy, Problem, Severity, judge};
use serde::{Deserialize, Serialize};

use super::header::Header;
use super::notes::ONE_LEADER;
use super::tally::{BROKEN_GUARANTEE, EMPTY_RUN, Tally};
use super::{Error, StopAt};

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
pub fn parse_expectation(text: &str) -> Result<Expectation, Error> {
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
    pub fn state_criterion(&mut self, criterion: Criterion) {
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

    /// Returns the policy by which the runs are judged.
    pub fn policy(&self) -> Policy {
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
    pub fn of_totals(tally: &Tally, header: &Header) -> Self {
        let summary = &tally.summary;
        let (violations, undecided) = if header.expect.is_some() {
            (tally.unexpected, tally.unconfirmed)
        } else {
            (summary.violations, summary.undecided)
        };
        // A sweep that tolerates empty runs records the first of them.
        let tolerates_empty =
            header.criterion == Criterion::Guarantees || tally.first_seeds.contains_key(EMPTY_RUN);
        let with_verdict = |verdict| Findings { verdict: Some(verdict), ..Findings::default() };
        let groups = [
            (with_verdict(VerdictKind::NotLinearizable), violations),
            (with_verdict(VerdictKind::Undecided), undecided),
            (Findings::of([Problem::Failure]), summary.unsound),
            (Findings::of([Problem::Failure]), tally.count(BROKEN_GUARANTEE)),
            (Findings::of([Problem::Empty]), if tolerates_empty { 0 } else { summary.nothing_observed }),
        ];

        // The counts already leave out the expected verdicts. Only runs whose guarantees were checked can be excused an anomaly.
        let policy = if header.checks_guarantees() { header.policy().expecting(None) } else { Policy::SWEEP };
        let occurred = groups.iter().filter(|(_, runs)| *runs > 0);
        let is_untested_mode = header.campaign.is_some() && tally.count(ANSWERED) == 0;
        Self {
            worst: occurred.map(|(findings, _)| judge(findings, policy)).fold(Severity::Pass, Ord::max),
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

    /// Returns whether one of the runs has met the condition that ends the sweep early.
    pub fn has_met_stop_condition(&self, header: &Header) -> bool {
        match header.stop_at {
            Some(StopAt::Violation) => self.summary.violations > 0,
            Some(StopAt::Failure) => {
                self.summary.nothing_observed > 0 || self.severity(header) != Severity::Pass
            }
            Some(StopAt::BrokenGuarantee) => self.count(BROKEN_GUARANTEE) > 0,
            None => false,
        }
    }

    /// Returns the result of the row.
    pub fn severity(&self, header: &Header) -> Severity {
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

#[cfg(test)]
mod tests {
    use anachron_findings::Summary;

    use super::*;

    #[test]
    fn totals_are_judged_by_the_criterion_of_their_sweep() {
        use Severity::{Empty, Failure, Pass, Undecided, Violation};

        let sweep = Header::default();
        let chaos = Header { chaos: Some(3), ..Header::default() };
        let campaign = Header { criterion: Criterion::Guarantees, ..chaos.clone() };
        let expecting = Header { expect: Some("not-linearizable".to_owned()), ..Header::default() };

        let of_summary = |summary| Tally { summary: Summary { seeds: 1, ..summary }, ..Tally::default() };
        let linearizable = Tally { unexpected: 1, ..of_summary(Summary::default()) };
        let anomaly = of_summary(Summary { violations: 1, ..Summary::default() });
        let broken = Tally { counts: [(BROKEN_GUARANTEE.to_owned(), 1)].into(), ..anomaly.clone() };
        let undecided =
            Tally { unconfirmed: 1, ..of_summary(Summary { undecided: 1, ..Summary::default() }) };
        let failed = of_summary(Summary { unsound: 1, ..Summary::default() });
        let empty = of_summary(Summary { nothing_observed: 1, ..Summary::default() });

        for (name, tally, expected) in [
            ("linearizable", linearizable, [Pass, Pass, Pass, Violation]),
            ("anomaly", anomaly, [Violation, Violation, Pass, Pass]),
            ("broken guarantee", broken, [Violation, Violation, Failure, Failure]),
            ("undecided", undecided, [Undecided; 4]),
            ("run failure", failed, [Failure; 4]),
            ("empty", empty, [Empty, Empty, Pass, Empty]),
        ] {
            let headers = [&sweep, &chaos, &campaign, &expecting];
            assert_eq!(headers.map(|header| Severities::of_totals(&tally, header).worst), expected, "{name}");
        }
    }
}
