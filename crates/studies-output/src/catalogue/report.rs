//! Builds the HTML report of a catalogue: its scenarios against their expectations.

use anachron_checker::explain::AnomalyKind;
use anachron_page::grid::{self, Cell, Finding, Grid, Row, Run, Section};
use anachron_report::Style;
use anachron_report::notice::{self, Account, Level};
use anachron_report::number::count;
use anachron_scenario::ExpectedVerdict;
use anachron_trace::Fingerprint;

use super::claims::ClaimResult;
use super::render::in_one_line;
use super::{Catalogue, Remark, VariantRecord, status_of, total_runs};
use crate::Status;

impl Catalogue<'_> {
    /// Returns the report for the `account` of the whole command.
    ///
    /// `scenarios` is an otherwise empty report with the embedded scenarios and a subject per variant. `own_runs` has the
    /// fingerprint of each variant's own seed.
    pub fn grid(&self, scenarios: Grid, account: &Account, own_runs: &[Option<Fingerprint>]) -> Grid {
        let totals = self.totals();
        let deck: Vec<&str> =
            totals.lines().chain(["Each cell is a variant with its expected result."]).collect();
        let headline = account.headline(Style::default());
        let mut grid = Grid { title: "Catalogue".to_owned(), headline, deck: deck.join(". "), ..scenarios };

        // The cell of a variant adds its own findings, because those can open a run.
        let is_variant = |subject: &notice::Subject| {
            self.variants
                .iter()
                .any(|result| result.label == subject.group && result.variant.name == subject.name)
        };
        for subject in
            account.subjects.iter().filter(|subject| !subject.notices.is_empty() && !is_variant(subject))
        {
            grid.findings.extend(subject.notices.iter().map(|notice| finding(subject, notice)));
        }
        let mut first = 0;
        for results in self.by_scenario() {
            let mut cells: Vec<Cell> = results
                .iter()
                .zip(first..)
                .map(|(result, index)| result.cell(index, own_runs.get(index).copied().flatten(), &mut grid))
                .collect();
            first += results.len();
            cells.extend(self.claims_of(results).map(ClaimResult::cell));
            grid.rows.push(Row {
                label: results[0].label.to_owned(),
                summary: count(total_runs(results), "run"),
                cells,
            });
        }
        let mut table = vec![vec!["variant".to_owned(), "exercised".to_owned()]];
        table.extend(self.variants.iter().map(|result| vec![result.name(), result.coverage.summary()]));
        grid.sections = vec![
            // The page shows the first section beside the results.
            Section::from_text("Warnings", &account.all_remarks()),
            Section { table, ..Section::from_text("What the runs exercised", "") },
        ];
        grid
    }
}

fn finding(subject: &notice::Subject, notice: &notice::Notice) -> Finding {
    let failure = if let Level::Failure(failure) = notice.level { Some(failure) } else { None };
    Finding {
        cause: notice.code.replace('-', " "),
        status: cell_status(status_of(failure)).max(grid::Status::Expected),
        label: subject.label(),
        text: format!("{}\n{}", in_one_line(notice), notice.details).trim_end().to_owned(),
        runs: Vec::new(),
        command: None,
    }
}

fn cell_status(status: Status) -> grid::Status {
    match status {
        Status::Pass => grid::Status::Passed,
        Status::Undecided | Status::Interrupted => grid::Status::Inconclusive,
        _ => grid::Status::Failed,
    }
}

impl VariantRecord<'_> {
    fn name(&self) -> String {
        format!("{}/{}", self.label, self.variant.name)
    }

    /// Names the variant's subject in `grid`, adds its findings, and returns its cell. `fingerprint` is that of its own seed.
    fn cell(&self, subject: usize, fingerprint: Option<Fingerprint>, grid: &mut Grid) -> Cell {
        let variant = self.variant;
        grid.subjects[subject].label = self.name();
        let anomalies = self.expected_anomalies();
        let is_anomaly = !anomalies.is_empty();
        let expected = match variant.expect.verdict {
            ExpectedVerdict::NotLinearizable => anomalies.join(", "),
            ExpectedVerdict::Linearizable if is_anomaly => {
                format!("linearizable, but {}", anomalies.join(", "))
            }
            ExpectedVerdict::Linearizable => "linearizable".to_owned(),
        };
        let own = Run {
            subject,
            seed: variant.seed,
            fingerprint: fingerprint.map(|fingerprint| fingerprint.to_string()),
            result: format!("{expected}, as expected"),
        };
        let status = cell_status(self.status());
        let mut first_problem = None;
        // The other expectations follow from the verdict.
        let (verdict, others): (Vec<_>, Vec<_>) =
            self.failures().partition(|(remark, _)| remark.field == Some("verdict"));
        for (Remark { notice, field, run: shown_by, replay }, _) in verdict.into_iter().chain(others) {
            let text = in_one_line(notice);
            let mut run = Run { result: text.clone(), ..own.clone() };
            if let Some((seed, fingerprint)) = *shown_by {
                run.seed = seed;
                run.fingerprint = Some(fingerprint.to_string());
            }
            first_problem.get_or_insert_with(|| run.clone());
            let cause =
                field.map_or("not exercised".to_owned(), |field| format!("unmet expectation: {field}"));
            let command = Some(replay.clone());
            grid.findings.push(Finding { cause, status, label: self.name(), text, runs: vec![run], command });
        }
        Cell {
            label: variant.name.clone(),
            text: first_problem.as_ref().map_or(expected, |run| run.result.clone()),
            status: if is_anomaly { status.max(grid::Status::Expected) } else { status },
            percent: 100,
            run: first_problem.or(Some(own)),
        }
    }

    fn expected_anomalies(&self) -> Vec<String> {
        let expect = &self.variant.expect;
        let anomaly = expect.anomaly.as_deref().and_then(AnomalyKind::from_name);
        let violation = anomaly.map_or("not linearizable".to_owned(), |kind| kind.title().to_lowercase());
        let anomalies = [
            (expect.verdict == ExpectedVerdict::NotLinearizable, &*violation),
            (!expect.violates.is_empty(), "violates an invariant"),
            (expect.converges == Some(false), "diverges"),
            (expect.progresses == Some(false) || expect.stalls == Some(true), "stalls"),
            (!self.unanswered.is_empty(), "unavailable"),
        ];
        anomalies.iter().filter(|(is_expected, _)| *is_expected).map(|&(_, text)| text.to_owned()).collect()
    }
}

impl ClaimResult<'_> {
    fn cell(&self) -> Cell {
        let status = cell_status(self.finding.status);
        let label = format!("{}: {}", self.kind.name(), self.name);
        Cell { label, text: self.finding.evidence.clone(), status, percent: 100, run: None }
    }
}
