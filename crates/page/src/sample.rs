//! Chooses the operations that the report of a large history shows, and summarizes all of them.
//!
//! ```text
//! history   ▆▇▆▇▇▆▅▇▆▇▇▆▂▁▂▆▇▇▆▇▆▇▇▆▇▆    counted in bins
//! shown     ██          █✗█          █    the start, a window around each violation, and the end
//! ```
//!
//! A [`Sampler`] sees each operation once, in any order, and its memory use does not grow with the history.
//! It therefore also works on a file that is too large to load.

use anachron_checker::Verdict;
use anachron_history::Timestamp;
use anachron_report::{ReportInput, Style, text};
use anachron_sorted::SortedMap;
use anachron_trace::EventKind;
use anachron_vocabulary::{OperationId, Outcome};
use serde_json::{Value as Json, json};

use crate::data::Timebase;

/// A history with more operations than this is sampled.
const MAX_OPERATIONS: usize = 10_000;
/// The number of operations that are shown from the start of the history.
const LEADING_OPERATIONS: usize = 1_000;
/// The number of operations that are shown from the end of the history.
const TRAILING_OPERATIONS: usize = 200;
/// The maximum total number of operations in the windows around violations.
const WINDOW_OPERATIONS: usize = 3_000;
/// The maximum number of counterexample operations that get a window, counting back from the last.
const MAX_NUMBERED_WINDOWS: usize = 16;
/// The maximum number of violations that get a window.
const MAX_VIOLATIONS: usize = 32;
/// The maximum number of bins in the summary.
const MAX_BINS: i64 = 240;

/// The outcome of an operation, without its result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum OutcomeKind {
    /// The operation succeeded.
    Ok,
    /// The operation had no effect.
    Failed,
    /// The operation may have taken effect.
    Unknown,
}

/// Selects the operations to show from a history that is presented one operation at a time.
#[derive(Debug)]
pub struct Sampler {
    /// The selections around the violations and the counterexample's operations, in order of time. Each
    /// operation is offered only to the window whose anchor is nearest to its call.
    windows: Vec<Nearest>,
    /// The selections at the start and at the end.
    ends: [Nearest; 2],
    /// The position of the first operation with each outcome. These operations are always shown, because the
    /// report's wording depends on which outcomes occur.
    first_by_outcome: [Option<u64>; 3],
    overview: Overview,
}

/// A summary of a history of which only some operations are shown.
#[derive(Clone, Debug)]
pub struct Overview {
    operations: u64,
    histogram: Histogram,
    /// The intervals of call times in which operations may be omitted.
    gaps: Vec<[i64; 2]>,
    /// The time and description of each violation that has a window.
    violations: Vec<(i64, String)>,
}

impl Sampler {
    /// Creates a sampler with windows around the violations of `input`, whose history may be an excerpt.
    pub fn new(input: &ReportInput<'_>) -> Self {
        Self::around(input, input.marks().numbered)
    }

    fn around(input: &ReportInput<'_>, numbered: &[OperationId]) -> Self {
        let violations = violations(input, numbered);
        let records = numbered.iter().rev().take(MAX_NUMBERED_WINDOWS).map(|&id| input.history.record(id));
        let times = records.flat_map(|record| [record.call.0, record.returned().unwrap_or(record.call).0]);
        let mut anchors: Vec<i64> = times.chain(violations.iter().map(|&(at, _)| at)).collect();
        anachron_sorted::ascending(&mut anchors);
        anchors.dedup();
        let limit = WINDOW_OPERATIONS / anchors.len().max(1);
        Self {
            windows: anchors.into_iter().map(|anchor| Nearest::new(anchor, limit)).collect(),
            ends: [Nearest::new(i64::MIN, LEADING_OPERATIONS), Nearest::new(i64::MAX, TRAILING_OPERATIONS)],
            first_by_outcome: [None; 3],
            overview: Overview {
                operations: 0,
                histogram: Histogram::default(),
                gaps: Vec::new(),
                violations,
            },
        }
    }

    /// Adds the next operation of the history.
    pub fn add(&mut self, Timestamp(call): Timestamp, outcome: OutcomeKind) {
        let position = self.overview.operations;
        self.overview.operations += 1;
        self.overview.histogram.add(call, outcome);
        self.first_by_outcome[outcome as usize].get_or_insert(position);
        let next = self.windows.partition_point(|window| window.anchor < call);
        let is_previous_nearer = next > 0
            && self
                .windows
                .get(next)
                .is_none_or(|after| call <= self.windows[next - 1].anchor.midpoint(after.anchor));
        let nearest = self.windows.get_mut(next - usize::from(is_previous_nearer));
        self.ends.iter_mut().chain(nearest).for_each(|selection| selection.offer(call, position));
    }

    /// Returns the positions of the selected operations in ascending order, and the summary.
    pub fn finish(mut self) -> (Vec<u64>, Overview) {
        self.ends.iter_mut().chain(&mut self.windows).for_each(Nearest::trim);
        let mut complete: Vec<[i64; 2]> = self.ends.iter().map(Nearest::interval).collect();
        for (index, window) in self.windows.iter().enumerate() {
            // Beyond the midpoint, operations were offered to the neighbour instead.
            let [from, to] = window.interval();
            let previous = index.checked_sub(1).map(|previous| self.windows[previous].anchor);
            let next = self.windows.get(index + 1).map(|next| next.anchor);
            complete.push([
                previous
                    .map_or(from, |previous| from.max(previous.midpoint(window.anchor).saturating_add(1))),
                next.map_or(to, |next| to.min(window.anchor.midpoint(next))),
            ]);
        }
        anachron_sorted::ascending(&mut complete);
        let mut reached = i64::MIN;
        for [from, to] in complete {
            if from > reached.saturating_add(1) {
                self.overview.gaps.push([reached + 1, from - 1]);
            }
            reached = reached.max(to);
        }
        let selected = self.ends.iter().chain(&self.windows).flat_map(|selection| &selection.operations);
        let mut positions: Vec<u64> = selected.map(|&(_, position)| position).collect();
        positions.extend(self.first_by_outcome.into_iter().flatten());
        anachron_sorted::ascending(&mut positions);
        positions.dedup();
        (positions, self.overview)
    }
}

/// Returns the operations that the report of a recorded history shows. Only these need trace events.
pub fn shown_operations(input: &ReportInput<'_>) -> Vec<OperationId> {
    match sample(input, input.marks().numbered) {
        Some((operations, _)) => operations,
        None => input.history.iter().map(|(id, _)| id).collect(),
    }
}

/// Selects the operations to show, which include `numbered`. Returns `None` if the history is small enough to
/// show all of it.
pub(crate) fn sample(
    input: &ReportInput<'_>,
    numbered: &[OperationId],
) -> Option<(Vec<OperationId>, Overview)> {
    let records = &input.history.records;
    if records.len() <= MAX_OPERATIONS {
        return None;
    }
    let mut sampler = Sampler::around(input, numbered);
    for record in records {
        let outcome = match record.outcome {
            Outcome::Ok(_) => OutcomeKind::Ok,
            Outcome::Failed => OutcomeKind::Failed,
            Outcome::Unknown => OutcomeKind::Unknown,
        };
        sampler.add(record.call, outcome);
    }
    let (positions, overview) = sampler.finish();
    let selected = positions.into_iter().filter_map(|position| u32::try_from(position).ok()).map(OperationId);
    let mut operations: Vec<OperationId> = selected.chain(numbered.iter().copied()).collect();
    anachron_sorted::ascending(&mut operations);
    operations.dedup();
    Some((operations, overview))
}

/// Returns the time and description of up to [`MAX_VIOLATIONS`] violations, starting with the one that the
/// report explains. Of the invariant violations, only the first is included.
fn violations(input: &ReportInput<'_>, numbered: &[OperationId]) -> Vec<(i64, String)> {
    let history = input.history;
    let end = |id: OperationId| history.record(id).returned().unwrap_or(history.record(id).call).0;
    let explained = numbered.iter().map(|&id| end(id)).max().map(|at| (at, "the counterexample".to_owned()));
    let explained_key = input.violation().map(|(subhistory, _)| subhistory.key);
    let extent =
        input.explanation.and_then(|explanation| explanation.extent).filter(|extent| extent.wrong > 1);
    let last = extent.map(|extent| (extent.last.0, "the last known anomalous result".to_owned()));
    let invariants = input.events.iter().filter_map(|event| match &event.what {
        EventKind::Broken { .. } => {
            Some((i64::try_from(event.time.0).ok()?, "an invariant violation".to_owned()))
        }
        _ => None,
    });
    let other_objects = input.judgement.parts.iter().filter_map(|subhistory| match &subhistory.verdict {
        Verdict::NotLinearizable(counterexample) if Some(subhistory.key) != explained_key => {
            let at = counterexample.operations.iter().map(|operation| end(operation.id)).max()?;
            Some((
                at,
                format!(
                    "a violation on {}",
                    text::escape(history.key_name(subhistory.key), Style::default())
                ),
            ))
        }
        _ => None,
    });
    explained
        .into_iter()
        .chain(last)
        .chain(invariants.take(1))
        .chain(other_objects)
        .take(MAX_VIOLATIONS)
        .collect()
}

impl Overview {
    /// Returns the number of operations in the entire history.
    pub fn operations(&self) -> u64 {
        self.operations
    }

    pub(crate) fn has_violations(&self) -> bool {
        !self.violations.is_empty()
    }

    pub(crate) fn json(&self, timebase: Timebase) -> Json {
        let Histogram { shift, bins } = &self.histogram;
        let bins = bins
            .iter()
            .map(|(&bin, [ok, failed, unknown])| json!([timebase.offset(bin << shift), ok, failed, unknown]));
        let violations =
            self.violations.iter().map(|(at, text)| json!({ "at": timebase.offset(*at), "text": text }));
        json!({
            "operations": self.operations,
            "width": 1_u64 << shift,
            "bins": bins.collect::<Json>(),
            "gaps": self.gaps.iter().map(|gap| gap.map(|time| timebase.offset(time))).collect::<Vec<_>>(),
            "violations": violations.collect::<Json>(),
        })
    }
}

/// A selection of the `limit` operations whose calls are nearest to the time `anchor`.
#[derive(Debug)]
struct Nearest {
    anchor: i64,
    limit: usize,
    /// The distance and position of each candidate. There are at most twice as many as `limit`.
    operations: Vec<(u64, u64)>,
    /// The smallest distance of a discarded operation.
    cutoff: Option<u64>,
}

impl Nearest {
    fn new(anchor: i64, limit: usize) -> Self {
        Self { anchor, limit, operations: Vec::new(), cutoff: None }
    }

    fn offer(&mut self, call: i64, position: u64) {
        let distance = call.abs_diff(self.anchor);
        if self.cutoff.is_none_or(|cutoff| distance < cutoff) {
            self.operations.push((distance, position));
            if self.operations.len() >= 2 * self.limit {
                self.trim();
            }
        }
    }

    fn trim(&mut self) {
        if self.operations.len() > self.limit {
            self.cutoff = Some(self.operations.select_nth_unstable(self.limit).1.0);
            self.operations.truncate(self.limit);
        }
    }

    /// Returns the interval in which no offered operation was discarded. The anchor is always included, even
    /// if operations called at exactly that time were discarded.
    fn interval(&self) -> [i64; 2] {
        match self.cutoff {
            None => [i64::MIN, i64::MAX],
            Some(cutoff) => [
                self.anchor.saturating_sub_unsigned(cutoff).saturating_add(1).min(self.anchor),
                self.anchor.saturating_add_unsigned(cutoff).saturating_sub(1).max(self.anchor),
            ],
        }
    }
}

/// Counts calls by outcome, in bins that double in width whenever the history outgrows them.
#[derive(Clone, Debug, Default)]
struct Histogram {
    /// The base-2 logarithm of a bin's width.
    shift: u32,
    bins: SortedMap<i64, [u64; 3]>,
}

impl Histogram {
    fn add(&mut self, call: i64, outcome: OutcomeKind) {
        if let Some(counts) = self.bins.get_mut(&(call >> self.shift)) {
            counts[outcome as usize] += 1;
            return;
        }
        self.bins.entry(call >> self.shift).or_default()[outcome as usize] = 1;
        while self.span() >= MAX_BINS {
            self.shift += 1;
            for (bin, counts) in std::mem::take(&mut self.bins) {
                let merged = self.bins.entry(bin >> 1).or_default();
                merged.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
            }
        }
    }

    /// Returns the distance in bins from the first non-empty bin to the last.
    fn span(&self) -> i64 {
        let ends = self.bins.first_key_value().zip(self.bins.last_key_value());
        ends.map_or(0, |((first, _), (last, _))| last.saturating_sub(*first))
    }
}

#[cfg(test)]
mod tests {
    use anachron_checker::testing::TestRng;

    use super::*;

    fn sample_calls(anchors: &[i64], calls: &[i64]) -> (Vec<u64>, Overview) {
        let mut sampler = Sampler {
            windows: anchors.iter().map(|&anchor| Nearest::new(anchor, 50)).collect(),
            ends: [Nearest::new(i64::MIN, 20), Nearest::new(i64::MAX, 10)],
            first_by_outcome: [None; 3],
            overview: Overview {
                operations: 0,
                histogram: Histogram::default(),
                gaps: Vec::new(),
                violations: Vec::new(),
            },
        };
        for &call in calls {
            sampler.add(Timestamp(call), OutcomeKind::Ok);
        }
        sampler.finish()
    }

    #[test]
    fn omits_only_calls_in_gaps() {
        let mut rng = TestRng::new(1);
        for (first, range) in [(0, 100_000), (-2_000, 4_000), (i64::MAX - 9_000, 9_000), (0, u64::MAX >> 1)] {
            let calls: Vec<i64> = (0..3_000).map(|_| first + rng.below_i64(range)).collect();
            let mut anchors = [calls[0], calls[0] + 3, calls[1], calls[2]];
            anchors.sort_unstable();
            let (positions, overview) = sample_calls(&anchors, &calls);
            assert!(positions.len() <= 4 * 50 + 20 + 10 + 1);
            let is_in_gap = |call| overview.gaps.iter().any(|&[from, to]| (from..=to).contains(&call));
            for (position, &call) in (0..).zip(&calls) {
                assert!(positions.contains(&position) || is_in_gap(call), "{call} is omitted silently");
            }
            assert!(!anchors.into_iter().any(is_in_gap));
            assert!(overview.histogram.span() < MAX_BINS);
            assert_eq!(overview.histogram.bins.values().map(|counts| counts[0]).sum::<u64>(), 3_000);
        }
    }

    #[test]
    fn limits_apply_when_all_timestamps_are_equal() {
        let (positions, overview) = sample_calls(&[0], &vec![0; 3_000]);
        assert_eq!((positions.len(), overview.operations()), (50, 3_000));
    }
}
