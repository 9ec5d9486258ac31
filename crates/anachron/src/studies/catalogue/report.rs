//! Builds the HTML report of a catalogue: its scenarios against their expectations.

use std::sync::atomic::AtomicBool;

use anachron_page::grid::{self, Cell, Finding, Grid, Row, Run, Section, Subject};
use anachron_report::Style;
use anachron_report::number::count;
use anachron_scenario::{ExpectedVerdict, documented_name};

use super::claims::ClaimResult;
use super::{CatalogueResults, STEPS_FIELD, VariantResult, total_runs};
use crate::check::AnomalyKind;
use crate::scenarios::embedded::EmbeddedSources;
use crate::studies::{Render as _, Status};

impl CatalogueResults<'_> {
    /// Returns the report, without warnings. This simulates each built-in strategy's own seed again, for its fingerprint.
    #[doc(hidden)]
    pub fn grid(&self) -> Grid {
        let totals = self.text(Style::default());
        let mut lines = totals.lines();
        let mark = if self.status() == Status::Pass {
            "✓"
        } else if self.status() == Status::Undecided {
            "?"
        } else {
            "✗"
        };
        let headline = format!("{mark} {}", lines.next().unwrap_or_default());
        let deck: Vec<&str> = lines.chain(["Each cell is a variant with its expected result."]).collect();
        let mut grid =
            Grid { title: "Catalogue".to_owned(), headline, deck: deck.join(". "), ..Grid::default() };
        for input in self.invalid {
            grid.findings.push(file_finding("could not be loaded", &input.title, &input.message));
        }
        for caption in &self.hard_coded {
            grid.findings.push(file_finding("hard-coded result", &caption.source.file, &caption.message));
        }
        for difference in self.differences() {
            grid.findings.push(file_finding(
                "not as in the baseline",
                &difference.title(),
                &difference.message(),
            ));
        }
        for results in self.by_scenario() {
            let mut embedded = EmbeddedSources::default();
            let mut cells: Vec<Cell> =
                results.iter().map(|result| result.cell(&mut grid, &mut embedded)).collect();
            let claims = self.claims.iter().filter(|claim| std::ptr::eq(claim.source, results[0].source));
            cells.extend(claims.map(|claim| claim.cell(&mut grid)));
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
        grid.sections = vec![Section { table, ..Section::from_text("What the runs exercised", "") }];
        grid
    }
}

fn file_finding(cause: &str, file: &str, message: &str) -> Finding {
    Finding {
        cause: cause.to_owned(),
        status: grid::Status::Failed,
        label: file.to_owned(),
        text: message.to_owned(),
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

    /// Adds the variant's subject and findings to `grid`, and returns its cell.
    fn cell(&self, grid: &mut Grid, embedded: &mut EmbeddedSources<'s>) -> Cell {
        let Self { source, variant, .. } = self;
        let subject = Subject { label: self.name(), ..source.subject(variant, false, grid, embedded) };
        let anomalies = self.expected_anomalies();
        let is_anomaly = !anomalies.is_empty();
        let expected = match variant.expect.verdict {
            ExpectedVerdict::NotLinearizable => anomalies.join(", "),
            ExpectedVerdict::Linearizable if is_anomaly => {
                format!("linearizable, but {}", anomalies.join(", "))
            }
            ExpectedVerdict::Linearizable => "linearizable".to_owned(),
        };
        let experiment = subject.scenario.and_then(|_| source.experiment(variant).ok());
        let rerun =
            experiment.map(|experiment| experiment.run_unobserved(variant.seed, &AtomicBool::new(false)));
        let own = Run {
            subject: grid.subjects.len(),
            seed: variant.seed,
            fingerprint: rerun.map(|run| run.fingerprint.to_string()),
            result: format!("{expected}, as expected"),
        };
        grid.subjects.push(subject);
        let status = cell_status(self.status());
        let mut first_problem = None;
        for problem in self.problems() {
            let mut run = Run { result: problem.text.clone(), ..own.clone() };
            let mut cause = "not exercised".to_owned();
            if let Some((seed, fingerprint)) = problem.run {
                run.seed = seed;
                run.fingerprint = Some(fingerprint.to_string());
            }
            if problem.run.is_some() || problem.field == STEPS_FIELD {
                cause = format!("unmet expectation: {}", documented_name(problem.field));
            }
            first_problem.get_or_insert_with(|| run.clone());
            let command = Some(problem.replay);
            grid.findings.push(Finding {
                cause,
                status,
                label: self.name(),
                text: problem.text,
                runs: vec![run],
                command,
            });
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
        let anomaly = expect.kind.as_deref().and_then(AnomalyKind::from_name);
        let violation = anomaly.map_or("not linearizable".to_owned(), |kind| kind.title().to_lowercase());
        let anomalies = [
            (expect.verdict == ExpectedVerdict::NotLinearizable, &*violation),
            (!expect.breaks.is_empty(), "violates an invariant"),
            (expect.converges == Some(false), "diverges"),
            (expect.progresses == Some(false) || expect.falls_silent == Some(true), "stalls"),
            (!self.verification.unanswered.is_empty(), "unavailable"),
        ];
        anomalies.iter().filter(|(is_expected, _)| *is_expected).map(|&(_, text)| text.to_owned()).collect()
    }
}

impl ClaimResult<'_> {
    /// Adds a finding to `grid` unless the claim holds, and returns its cell.
    fn cell(&self, grid: &mut Grid) -> Cell {
        let status = cell_status(self.finding.status);
        if status != grid::Status::Passed {
            let finding = file_finding("unconfirmed claim", self.label, &self.describe());
            grid.findings.push(Finding { status, command: self.finding.command.clone(), ..finding });
        }
        let label = format!("{}: {}", self.kind.name(), self.name);
        Cell { label, text: self.finding.evidence.clone(), status, percent: 100, run: None }
    }
}
