//! Summarizes the seeds of each row in a bounded number of cells.
//!
//! A bucket starts as one seed. Whenever a row would have too many, ten neighbours become one, so neither memory nor the
//! report grows with the number of seeds, which need not be known in advance.

use anachron_page::grid::{Cell, Run, Status};
use anachron_report::number::thousands;
use anachron_sorted::SortedMap;

use super::result::Rules;
use crate::file::{Format, StoredSweep, parse_entry};
use crate::header::Header;
use crate::selection::pick;
use crate::{Error, Row, RunInRow, RunRecord};

/// The number of buckets in all rows together. A cell adds about 50 bytes to the report.
const MAX_BUCKETS: u64 = 8_000;
/// The number of seeds up to which each has its own cell.
const MAX_ROW_BUCKETS: u64 = 1_000;
/// The number of cells in a row whose cells have several seeds.
const MAX_SUMMARY_CELLS: u64 = 100;
/// A cause lists one run for this many buckets of its row.
const BUCKETS_PER_EXAMPLE: u64 = 80;
const GROWTH: u64 = 10;

/// The results of a sweep's seeds.
#[derive(Clone, Debug)]
pub struct SeedMap {
    rules: Rules,
    first_seed: u64,
    /// The number of seeds in a bucket.
    width: u64,
    max_buckets: u64,
    /// The end of the seeds that come from a file with only totals. Any later seed without a record has not failed.
    unrecorded_end: u64,
    rows: Vec<RowMap>,
}

#[derive(Clone, Debug, Default)]
struct RowMap {
    buckets: SortedMap<u64, Bucket>,
    /// The first runs of each label, apart for the runs that have a cause.
    examples: SortedMap<(String, bool), Vec<Run>>,
    last_seed: Option<u64>,
    runs_with_cause: u64,
    empty_runs: u64,
}

/// The runs with the worst status in a range of seeds.
#[derive(Clone, Debug)]
struct Bucket {
    status: Status,
    runs: u64,
    first: Run,
}

/// Adds a bucket whose seeds follow those already at `index`.
fn insert(buckets: &mut SortedMap<u64, Bucket>, index: u64, later: Bucket) {
    match buckets.get_mut(&index) {
        Some(bucket) if bucket.status == later.status => bucket.runs += later.runs,
        Some(bucket) if bucket.status > later.status => {}
        _ => drop(buckets.insert(index, later)),
    }
}

fn coarsen(buckets: &SortedMap<u64, Bucket>, factor: u64) -> SortedMap<u64, Bucket> {
    let mut merged = SortedMap::new();
    for (index, bucket) in buckets {
        insert(&mut merged, index / factor, bucket.clone());
    }
    merged
}

impl SeedMap {
    /// Creates a map with the runs in `files`, which are sorted by seed.
    pub fn new(header: &Header, files: &[StoredSweep]) -> Result<Self, Error> {
        let rows = header.cases.len();
        let mut map = Self {
            rules: Rules::new(header),
            first_seed: header.first_seed,
            width: 1,
            max_buckets: (MAX_BUCKETS / rows as u64).clamp(1, MAX_ROW_BUCKETS),
            unrecorded_end: 0,
            rows: vec![RowMap::default(); rows],
        };
        for file in files {
            let Some(progress) = &file.progress else { continue };
            if file.format == Format::Csv && !header.every_run {
                map.unrecorded_end = progress.next_seed;
            }
            let visited = file.visit_runs(&mut |record| {
                let Some(run) = parse_entry(record, map.rules.expectation) else { return Ok(()) };
                // A CSV file lists all rows in order.
                let mut rows = header.cases.iter().zip(&map.rows);
                let row =
                    rows.position(|(case, row)| case.may_have(record) && row.last_seed < Some(run.seed));
                if let Some(row) = row
                    && header.seeds().contains(&run.seed)
                {
                    map.add_run(row, &run);
                }
                Ok(())
            });
            visited.map_err(Error::reading(&file.path))?;
        }
        Ok(map)
    }

    /// Adds the runs of the next seed, one for each row.
    pub fn add(&mut self, records: &[RunInRow<'_>]) {
        for record in records {
            self.add_run(record.row, record.entry);
        }
    }

    /// Removes the rows whose indices are not `kept`, and renumbers the others.
    pub(crate) fn keep_rows(&mut self, kept: &[usize]) {
        self.rows = pick(&self.rows, kept);
        for (subject, RowMap { buckets, examples, .. }) in self.rows.iter_mut().enumerate() {
            let runs =
                buckets.values_mut().map(|bucket| &mut bucket.first).chain(examples.values_mut().flatten());
            runs.for_each(|run| run.subject = subject);
        }
    }

    fn add_run(&mut self, subject: usize, entry: &RunRecord) {
        let offset = entry.seed - self.first_seed;
        while offset / self.width >= self.max_buckets {
            self.width = self.width.saturating_mul(GROWTH);
            for row in &mut self.rows {
                row.buckets = coarsen(&row.buckets, GROWTH);
            }
        }
        let labels = self.rules.labels(entry);
        let run = Run {
            subject,
            seed: entry.seed,
            fingerprint: Some(entry.fingerprint.to_string()),
            result: if labels.is_empty() { "passed".to_owned() } else { labels.join(", ") },
        };
        let row = &mut self.rows[subject];
        row.last_seed = Some(entry.seed);
        row.runs_with_cause += u64::from(entry.cause.is_some());
        row.empty_runs += u64::from(entry.ending.is_empty);
        for label in labels {
            let is_cause = entry.cause.as_ref() == Some(&label);
            let examples = row.examples.entry((label, is_cause)).or_default();
            if examples.len() as u64 <= self.max_buckets / BUCKETS_PER_EXAMPLE {
                examples.push(run.clone());
            }
        }
        insert(
            &mut row.buckets,
            offset / self.width,
            Bucket { status: self.rules.status(entry), runs: 1, first: run },
        );
    }

    /// Returns the first runs of a row that have a label.
    pub(super) fn examples(&self, row: Row<'_>, label: &str, is_cause: bool) -> Vec<Run> {
        self.rows[row.index].examples.get(&(label.to_owned(), is_cause)).cloned().unwrap_or_default()
    }

    /// Returns the number of seeds in a cell, if `seeds` have run. It is a multiple of the width of a bucket.
    pub(super) fn cell_width(&self, seeds: u64) -> u64 {
        if seeds <= self.max_buckets {
            return self.width;
        }
        let mut width = self.width;
        // Passing runs may have no record, which must not change the cells.
        while seeds.div_ceil(width) > self.max_buckets {
            width = width.saturating_mul(GROWTH);
        }
        let mut widths = [1, 2, 5].into_iter().map(|factor| width.saturating_mul(factor));
        widths
            .find(|&width| seeds.div_ceil(width) <= MAX_SUMMARY_CELLS)
            .unwrap_or(width.saturating_mul(GROWTH))
    }

    pub(super) fn cells(&self, row: Row<'_>) -> Vec<Cell> {
        let map = &self.rows[row.index];
        let seeds = row.summary().seeds.min(row.header().end_seed - self.first_seed);
        let width = self.cell_width(seeds);
        let mut buckets = coarsen(&map.buckets, width / self.width);
        // Records without a cause, such as CSV rows, do not say which of the anomalies broke a guarantee.
        let lacks_causes = Some(map.runs_with_cause) < row.broken_guarantees();
        let cells = (0..seeds.div_ceil(width)).map(|index| {
            let first = self.first_seed + index * width;
            let size = width.min(seeds - index * width);
            let assumed = self.without_record(row, first, size);
            let bucket =
                buckets.remove(&index).filter(|bucket| bucket.status >= assumed.status).unwrap_or(assumed);
            let status = if bucket.status == Status::Expected && lacks_causes {
                Status::Unrecorded
            } else {
                bucket.status
            };
            let Run { seed, result, .. } = &bucket.first;
            let runs = if status == Status::Passed { size } else { bucket.runs };
            let share = format!("{} of {} runs", thousands(runs), thousands(size));
            Cell {
                label: if size == 1 {
                    format!("seed {first}")
                } else {
                    format!("seeds {first} to {}", first + size - 1)
                },
                text: match status {
                    Status::Failed if size > 1 => format!("{share} failed; seed {seed}: {result}"),
                    Status::Inconclusive if size > 1 => {
                        format!("{share} inconclusive; seed {seed}: {result}")
                    }
                    Status::Expected if size > 1 => {
                        format!("{share} not linearizable; seed {seed}: {result}")
                    }
                    _ => result.clone(),
                },
                status,
                percent: runs.saturating_mul(100).div_ceil(size),
                run: Some(bucket.first),
            }
        });
        cells.collect()
    }

    /// Returns what is known of seeds that the sweep file does not list.
    fn without_record(&self, row: Row<'_>, seed: u64, runs: u64) -> Bucket {
        let has_problems = row.first_failure().is_some() || !row.causes().is_empty();
        let (status, result) = if seed < self.unrecorded_end && has_problems {
            (Status::Unrecorded, "not recorded, because a CSV file has only totals without `--every-run`")
        } else if self.rows[row.index].empty_runs < row.summary().nothing_observed {
            let status = if row.has_few_empty_runs() { Status::Passed } else { Status::Unrecorded };
            (status, "passed, or had nothing to check")
        } else {
            (Status::Passed, "passed")
        };
        Bucket {
            status,
            runs,
            first: Run { subject: row.index, seed, fingerprint: None, result: result.to_owned() },
        }
    }
}
