//! Builds the HTML report of a sweep: its rows against its seeds, and its failures by cause.

mod findings;
mod result;
mod seeds;

use anachron_page::grid::{self, Grid, Subject};
use anachron_report::number::{count, thousands};
pub use seeds::SeedMap;

use super::{Results, Row};

impl Results {
    /// Completes a report that has its scenarios, and one subject for each row. It gets cells only if the seeds were mapped.
    #[doc(hidden)] // only `anachron-sweep` can describe the subjects
    pub fn fill_grid(&self, mut grid: Grid, subjects: Vec<Subject>, executable: &str) -> Grid {
        self.scenario().clone_into(&mut grid.title);
        grid.has_seeds = true;
        for (row, subject) in self.rows().zip(subjects) {
            grid.findings.extend(findings::of_row(self, row, &subject, executable));
            grid.subjects.push(Subject { label: row.label(), ..subject });
            let cells = self.seed_map.as_ref().map(|map| map.cells(row)).unwrap_or_default();
            grid.rows.push(grid::Row { label: row.label(), summary: row.totals(), cells });
        }
        let first = self.header.first_seed;
        let seeds = self.rows().map(|row| row.summary().seeds).max().unwrap_or(0);
        if let Some(map) = &self.seed_map
            && seeds > 0
        {
            let cell = match map.cell_width(seeds) {
                1 => "Select a cell to open its run".to_owned(),
                width => format!("Each cell summarizes {}, and opens the worst", count(width, "run")),
            };
            let faults = self.faults().map(|faults| format!(" Faults: {faults}.")).unwrap_or_default();
            grid.deck = format!("{} per row, from seed {first}.{faults} {cell}.", count(seeds, "seed"));
        }
        grid
    }
}

impl Row<'_> {
    /// Returns the counts of the row's problems, such as `7 of 20 not linearizable, 1 undecided`.
    pub(super) fn totals(self) -> String {
        let summary = self.summary();
        let broken = self.broken_guarantees();
        // Tests and campaigns, whose runs have causes, may require other models than linearizability.
        let violation =
            if self.causes().is_empty() || broken.is_some() { "not linearizable" } else { "inconsistent" };
        let counts = [
            (self.unexpected(), "with an unexpected verdict"),
            (broken.unwrap_or(0), "broke a guarantee"),
            (summary.violations, violation),
            (if broken.is_some() { 0 } else { summary.unsound }, "with a run failure"),
            (summary.undecided, "undecided"),
            (summary.cut_off, "cut short"),
            (summary.nothing_observed, "with nothing to check"),
            (self.coverage().runs_outside_fault_model(), "outside the fault model"),
        ];
        let parts = counts.iter().filter(|(runs, _)| *runs > 0);
        let mut parts: Vec<String> =
            parts.map(|(runs, problem)| format!("{} {problem}", thousands(*runs))).collect();
        if !self.coverage().false_statements().is_empty() {
            parts.push("a false statement in the script".to_owned());
        }
        if parts.is_empty() {
            format!("no violation in {}", count(summary.seeds, "run"))
        } else {
            parts.join(", ")
        }
    }
}
