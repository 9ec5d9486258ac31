//! Builds the HTML report of a catalogue: its scenarios against their expectations.

use anachron_analysis::views::option_choices;
use anachron_history_check::check::AnomalyKind;
use anachron_loader::embedded::{EmbeddedSources, grid_subject};
use anachron_page::grid::{self, Cell, Finding, Grid, Row, Run, Section, Subject};
use anachron_report::Style;
use anachron_report::notice::{self, Account, Level};
use anachron_report::number::count;
use anachron_run::Fingerprint;
use anachron_scenario::ExpectedVerdict;

use super::claims::ClaimResult;
use super::remarks::Remark;
use super::render::in_one_line;
use super::{CatalogueResults, OwnRuns, VariantResult, status_of, total_runs};
use crate::Status;

impl CatalogueResults<'_> {
    /// Returns the report for the `account` of the whole command. `own_runs` must come from these results.
    pub fn grid(&self, account: &Account, own_runs: &OwnRuns) -> Grid {
        let totals = self.totals();
        let deck: Vec<&str> =
            totals.lines().chain(["Each cell is a variant with its expected result."]).collect();
        let headline = account.headline(Style::default());
        let mut grid = Grid {
            title: "Catalogue".to_owned(),
            headline,
            deck: deck.join(". "),
            choices: option_choices().clone(),
            ..Grid::default()
        };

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
        let mut fingerprints = own_runs.0.iter().copied();
        for results in self.by_scenario() {
            let mut embedded = EmbeddedSources::default();
            let mut cells: Vec<Cell> = results
                .iter()
                .map(|result| result.cell(fingerprints.next().flatten(), &mut grid, &mut embedded))
                .collect();
            cells.extend(self.claims_of(results).map(ClaimResult::cell));
            grid.rows.push(Row {
                label: results[0].label.to_owned(),
                summary: count(total_runs(results), "run"),
                cells,
            });
        }
        let mut table = vec![vec!["variant".to_owned(), "exercised".to_owned()]];
        table.extend(
            self.variants.iter().map(|result| vec![result.name(), result.verification.coverage.summary()]),
        );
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

impl<'s> VariantResult<'s> {
    fn name(&self) -> String {
        format!("{}/{}", self.label, self.variant.name)
    }

    /// Adds the variant's subject and findings to `grid`, and returns its cell. `fingerprint` is that of its own seed.
    fn cell(
        &self,
        fingerprint: Option<Fingerprint>,
        grid: &mut Grid,
        embedded: &mut EmbeddedSources<'s>,
    ) -> Cell {
        let Self { source, variant, .. } = self;
        let subject = Subject { label: self.name(), ..grid_subject(source, variant, false, grid, embedded) };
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
            subject: grid.subjects.len(),
            seed: variant.seed,
            fingerprint: fingerprint.map(|fingerprint| fingerprint.to_string()),
            result: format!("{expected}, as expected"),
        };
        grid.subjects.push(subject);
        let status = cell_status(self.status());
        let mut first_problem = None;
        for (Remark { notice, field, run: shown_by, replay }, _) in self.failures() {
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
            (!self.verification.unanswered.is_empty(), "unavailable"),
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
