//! Groups the runs of a row by cause. The counts come from the totals, so they equal the terminal's.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use anachron_checker::VerdictKind;
use anachron_files::shell::quote_path;
use anachron_findings::{Severity, UNANSWERED};
use anachron_page::grid::{Finding, Run, Status, Subject};
use anachron_report::Style;
use anachron_report::number::{count, thousands};
use anachron_report::text::sanitize;

use super::result::{EMPTY, Rules, UNANSWERED_CLIENT, UNDECIDED, UNEXPECTED, anomaly_label, failure_label};
use crate::tally::{FALSE_STATEMENT, STEP_LIMIT};
use crate::{Results, Row};

struct Group {
    cause: String,
    status: Status,
    runs: u64,
    first_seed: Option<u64>,
    /// The message of the first run, after a separator.
    detail: String,
}

impl Group {
    fn new(cause: &str, status: Status, runs: u64, first_seed: Option<u64>) -> Self {
        Self { cause: cause.to_owned(), status, runs, first_seed, detail: String::new() }
    }
}

pub(super) fn of_row(results: &Results, row: Row<'_>, subject: &Subject, executable: &str) -> Vec<Finding> {
    let findings = groups(row).into_iter().map(|Group { cause, status, runs: total, first_seed, detail }| {
        let is_cause = row.tally().causes.contains_key(&cause);
        let mut runs =
            results.seed_map.as_ref().map(|map| map.examples(row, &cause, is_cause)).unwrap_or_default();
        if let Some(seed) = first_seed {
            if runs.first().is_none_or(|run| run.seed != seed) {
                let example = row.tally().examples.into_iter().flatten().find(|&(other, _)| other == seed);
                let fingerprint = example.map(|(_, fingerprint)| fingerprint.to_string());
                runs.insert(0, Run { subject: row.index, seed, fingerprint, result: cause.clone() });
            }
            if let Some(identity) = results.identity(seed)
                && row.tally().identities.contains_key(&cause)
            {
                runs[0].fingerprint = Some(identity.to_string());
            }
        }
        let command = runs.first().and_then(|run| match &subject.replay {
            Some(template) => Some(template.command(run)),
            None => Some(format!(
                "{executable} cluster {}",
                quote_path(results.saved_file(run.seed)?, Style::default())
            )),
        });
        let text = format!("{} of {}{detail}", thousands(total), count(row.summary().seeds, "run"));
        Finding {
            cause: sanitize(&cause, Style::default()),
            status,
            label: row.label(),
            text: sanitize(&text, Style::default()),
            runs,
            command,
        }
    });
    let mut findings: Vec<Finding> = findings.collect();
    anachron_sorted::by_key(&mut findings, |finding| {
        (Reverse(finding.status), finding.runs.first().map(|run| run.seed))
    });
    findings
}

impl Row<'_> {
    /// Returns the first seed of each kind of failure, if the row fails.
    pub fn first_failures(self) -> BTreeSet<u64> {
        if self.severity() < Severity::Failure {
            return BTreeSet::new();
        }
        // A chaos sweep also fails on the anomalies that its strategy permits.
        let counts = |group: &Group| {
            group.status == Status::Failed || group.status == Status::Expected && self.causes().is_empty()
        };
        groups(self).into_iter().filter(counts).filter_map(|group| group.first_seed).collect()
    }
}

fn groups(row: Row<'_>) -> Vec<Group> {
    let summary = row.summary();
    let rules = Rules::new(row.header());
    let causes = row.causes();
    let inconclusive = &row.tally().inconclusive_causes;
    let status_of_cause =
        |cause: &str| if inconclusive.contains(cause) { Status::Inconclusive } else { Status::Failed };
    let status = if row.unexpected() > 0 { Status::Failed } else { Status::Inconclusive };
    let mut groups = vec![Group::new(
        UNEXPECTED,
        status,
        row.unexpected() + row.unconfirmed(),
        row.first_unexpected_seed(),
    )];
    groups.extend(
        causes.iter().map(|&(cause, runs, seed)| Group::new(cause, status_of_cause(cause), runs, Some(seed))),
    );
    if causes.is_empty() {
        let named = summary.kinds.iter().map(|(&kind, &(runs, seed))| (Some(kind), runs, Some(seed)));
        let unnamed =
            summary.kinds.values().fold(summary.violations, |rest, (runs, _)| rest.saturating_sub(*runs));
        let first_unnamed = if summary.kinds.is_empty() { summary.first_violation } else { None };
        for (anomaly, runs, seed) in named.chain([(None, unnamed, first_unnamed)]) {
            let status = rules.status_of_verdict(VerdictKind::NotLinearizable, anomaly).max(Status::Expected);
            groups.push(Group::new(&anomaly_label(anomaly), status, runs, seed));
        }
        // The bug behind an expected violation may have other symptoms.
        let has_failed = summary.unsound > 0
            || groups.iter().any(|group| group.runs > 0 && group.status == Status::Failed);
        let status = if has_failed { Status::Failed } else { Status::Expected };
        for (key, (runs, seed, text)) in &summary.troubles {
            let group = Group::new(&failure_label(key), status, *runs, Some(*seed));
            groups.push(Group { detail: format!("; seed {seed}: {text}"), ..group });
        }

        let first_seed = |milestone| row.first_seeds().get(milestone).copied();
        let false_runs = row.count(FALSE_STATEMENT);
        groups.push(Group::new(FALSE_STATEMENT, Status::Failed, false_runs, first_seed(FALSE_STATEMENT)));
        groups.push(Group::new(STEP_LIMIT, Status::Inconclusive, summary.cut_off, first_seed(STEP_LIMIT)));
    }
    if inconclusive.is_empty() {
        groups.push(Group::new(UNDECIDED, Status::Inconclusive, summary.undecided, summary.first_undecided));
        groups.push(Group::new(
            EMPTY,
            Status::Inconclusive,
            summary.nothing_observed,
            row.first_empty_seed(),
        ));
    }
    groups.push(Group::new(
        UNANSWERED_CLIENT,
        Status::Inconclusive,
        row.count(UNANSWERED),
        row.first_unanswered_seed(),
    ));
    groups.retain(|group| group.runs > 0);
    groups
}
