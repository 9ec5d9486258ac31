//! Guesses which request of unknown outcome created each revision that no acknowledged request did.
//!
//! ```text
//! put a ?   delete a ?   put b ?     get a → version 1 at revision 9     so 8 deleted a, and 9 put it
//! ```
//!
//! A partition leaves a run of such *gaps*, and the general search would try every order of the requests that could
//! fill them. However, a choice affects only one *segment*: the changes of one key between two observations of it. A
//! local search therefore replaces or swaps one choice at a time, and gives more weight to segments that stay wrong
//! (the breakout method: Morris 1993). It considers only transactions that change one key.
//!
//! A guess proves nothing. The general search must still find a linearization that follows it.

use std::collections::BTreeMap;

use anachron_history::Timestamp;
use anachron_history::stores::etcd::{Body, Condition, Entry, Range, Request, Rows, Step};
use anachron_sorted::SortedMap;
use anachron_vocabulary::Value;

use super::Etcd;
use crate::Budget;
use crate::testing::TestRng;

/// The number of changes that are tried in each round for an empty gap or a wrong segment.
const TRIES: usize = 32;

/// A put, or a delete if the value is null.
#[derive(Clone, Copy)]
struct Update<'h> {
    key: &'h str,
    value: &'h Value,
    conditions: &'h [Condition],
}

struct Candidate<'h> {
    update: Update<'h>,
    call: Timestamp,
    operation: u32,
    gap: Option<usize>,
}

struct Gap<'h> {
    revision: i64,
    /// The number of candidates that were called before a response showed this revision.
    available: usize,
    /// The key and value that a response shows for this revision.
    shown: Option<(&'h str, &'h Value)>,
    candidate: Option<usize>,
    weight: i64,
}

#[derive(Default)]
struct Segment<'h> {
    /// The revision of the previous observation, and what it showed.
    start: (i64, Option<&'h Entry>),
    updates: BTreeMap<i64, Update<'h>>,
    /// The next observation. The last segment of a key has none.
    end: Option<(i64, Option<&'h Entry>)>,
    errors: i64,
    extra_weight: i64,
}

impl Segment<'_> {
    /// Estimates the number of updates that must be added or removed.
    fn count_errors(&self, has_versions: bool) -> i64 {
        let (mut modified, mut version) =
            self.start.1.map_or((0, 0), |entry| (entry.modified, entry.version));
        let mut errors = 0;
        for (&revision, update) in &self.updates {
            let fails = |condition: &Condition| {
                condition.key == update.key
                    && condition.expected != if condition.is_version { version } else { modified }
            };
            let is_delete = *update.value == Value::Null;
            errors += i64::from(update.conditions.iter().any(fails) || (is_delete && modified == 0));
            (modified, version) = if is_delete { (0, 0) } else { (revision, version.saturating_add(1)) };
        }
        errors
            + match self.end {
                None => 0,
                Some((_, None)) => i64::from(modified != 0),
                Some((_, Some(entry))) => {
                    let distance = entry.version.saturating_sub(version).clamp(-8, 8).abs();
                    i64::from(entry.modified != modified) + i64::from(has_versions) * distance
                }
            }
    }
}

struct Guess<'h> {
    candidates: Vec<Candidate<'h>>,
    gaps: Vec<Gap<'h>>,
    /// By key and last revision.
    segments: BTreeMap<(&'h str, i64), Segment<'h>>,
    has_versions: bool,
}

/// Returns the operation that creates each gap, or `None` if no consistent choice is found in `tries` attempts.
pub(super) fn fill(etcd: &Etcd<'_>, tries: u64, budget: &mut Budget<'_>) -> Option<SortedMap<i64, u32>> {
    let candidates = candidates(etcd);
    let gaps = gaps(etcd, &candidates)?;
    let segments = segments(etcd, &gaps);
    let mut guess = Guess { candidates, gaps, segments, has_versions: etcd.evidence.has_versions };
    let rng = &mut TestRng::new(tries);
    let all: Vec<usize> = (0..guess.candidates.len()).collect();
    let mut by_key: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for &index in &all {
        by_key.entry(guess.candidates[index].update.key).or_default().push(index);
    }
    let mut attempts = 0;
    while attempts < tries && !budget.stopped() {
        // Each gap to change in this round, with the candidates to choose from.
        let mut moves: Vec<(usize, &Vec<usize>)> = Vec::new();
        for (position, gap) in guess.gaps.iter_mut().enumerate().filter(|(_, gap)| gap.candidate.is_none()) {
            gap.weight += 1;
            moves.extend([(position, gap.shown.map_or(Some(&all), |(key, _)| by_key.get(key))?); TRIES]);
        }
        for (&(key, end), segment) in guess.segments.iter_mut().filter(|(_, segment)| segment.errors > 0) {
            segment.extra_weight += 1;
            let span = count_until(&guess.gaps, segment.start.0)..count_until(&guess.gaps, end);
            let own = by_key.get(key)?;
            moves.extend((0..TRIES).map(|_| (span.start + rng.index(span.len()), own)));
            let filled = span.filter(|&gap| segment.updates.contains_key(&guess.gaps[gap].revision));
            moves.extend(filled.flat_map(|gap| [(gap, &all); 4]));
        }
        if moves.is_empty() {
            let creator = |gap: &Gap<'_>| Some((gap.revision, guess.candidates[gap.candidate?].operation));
            return guess.gaps.iter().map(creator).collect();
        }
        // Neutral changes elsewhere free candidates for the wrong segments.
        moves.extend((0..guess.gaps.len()).map(|gap| (gap, &all)));
        attempts += moves.len() as u64;
        for (gap, choices) in moves {
            let available = choices.partition_point(|&index| index < guess.gaps[gap].available);
            let Some(scale) = available.checked_ilog2() else { continue };
            // Recent requests are the most likely.
            let reach = available.min(16 << rng.below(u64::from(scale) + 1));
            guess.try_move(gap, choices[available - 1 - rng.index(reach)]);
        }
    }
    None
}

impl Guess<'_> {
    fn fits(&self, gap: usize, candidate: usize) -> bool {
        let Update { key, value, .. } = self.candidates[candidate].update;
        candidate < self.gaps[gap].available && self.gaps[gap].shown.is_none_or(|shown| shown == (key, value))
    }

    /// Moves a candidate to a gap, in exchange for the one that is there, unless that adds errors.
    fn try_move(&mut self, gap: usize, candidate: usize) {
        let source = self.candidates[candidate].gap;
        let displaced = self.gaps[gap].candidate;
        if source == Some(gap) || !self.fits(gap, candidate) {
            return;
        }
        let exchange = source.zip(displaced).filter(|&(source, displaced)| self.fits(source, displaced));
        let toggles =
            [source.zip(Some(candidate)), Some(gap).zip(displaced), Some((gap, candidate)), exchange];
        if toggles.into_iter().flatten().map(|pair| self.toggle(pair)).sum::<i64>() > 0 {
            for pair in toggles.into_iter().flatten().rev() {
                self.toggle(pair);
            }
        }
    }

    /// Puts a candidate in an empty gap, or takes it out. Returns the change in the weighted errors.
    fn toggle(&mut self, (position, index): (usize, usize)) -> i64 {
        let gap = &mut self.gaps[position];
        let candidate = &mut self.candidates[index];
        gap.candidate = gap.candidate.xor(Some(index));
        candidate.gap = candidate.gap.xor(Some(position));
        let mut later = self.segments.range_mut((candidate.update.key, gap.revision)..);
        let (_, segment) = later.next().expect("a key's segments cover every gap");
        if segment.updates.remove(&gap.revision).is_none() {
            segment.updates.insert(gap.revision, candidate.update);
        }
        let before = segment.errors;
        segment.errors = segment.count_errors(self.has_versions);
        let for_gap = if gap.candidate.is_some() { -gap.weight } else { gap.weight };
        (segment.errors - before) * (1 + segment.extra_weight) + for_gap
    }
}

fn count_until(gaps: &[Gap<'_>], revision: i64) -> usize {
    gaps.partition_point(|gap| gap.revision <= revision)
}

/// Returns the candidates in call order.
fn candidates<'h>(etcd: &Etcd<'h>) -> Vec<Candidate<'h>> {
    let mut candidates = Vec::new();
    for ((id, record), (request, response)) in etcd.history.iter().zip(&etcd.decoded.operations) {
        let (Request::Txn { conditions, .. }, None) = (request, response) else { continue };
        let mut updates = request.branch(false).iter().filter_map(|step| match step {
            Step::Put { key, value, .. } => Some((key, value)),
            Step::Delete(key) => Some((key, &Value::Null)),
            Step::Range(_) => None,
        });
        if let (Some((key, value)), None) = (updates.next(), updates.next())
            && etcd.store.keys.binary_search(key).is_ok()
        {
            let update = Update { key, value, conditions };
            candidates.push(Candidate {
                update,
                call: record.call,
                operation: etcd.operations[id.index()],
                gap: None,
            });
        }
    }
    anachron_sorted::by_key(&mut candidates, |candidate| candidate.call);
    candidates
}

/// Returns `None` if there are no gaps, or too few candidates for them.
fn gaps<'h>(etcd: &Etcd<'h>, candidates: &[Candidate<'h>]) -> Option<Vec<Gap<'h>>> {
    let evidence = &etcd.evidence;
    let sighted = evidence.sightings.iter().filter(|(_, sighting)| !sighting.keys_only);
    let sighted = sighted.map(|(&(key, revision), sighting)| (revision, (key, &sighting.entry.value)));
    let watched = evidence
        .events
        .iter()
        .map(|(&(_, revision), &events)| (revision, (&*events[0].change.key, &events[0].change.value)));
    let shown: SortedMap<_, _> = sighted.chain(watched).collect();
    let responses = etcd.history.records.iter().zip(&etcd.decoded.operations);
    let mut reports: Vec<(i64, i64)> = responses
        .filter_map(|(record, (_, response))| Some((record.returned()?.0, response.as_ref()?.revision?)))
        .collect();
    anachron_sorted::ascending(&mut reports);
    let mut gaps = Vec::new();
    let mut revision = 1;
    for (time, reported) in reports {
        let available = candidates.partition_point(|candidate| candidate.call.0 <= time);
        while revision < reported {
            revision += 1;
            if !evidence.creators.contains_key(&revision) {
                gaps.push(Gap {
                    revision,
                    available,
                    shown: shown.get(&revision).copied(),
                    candidate: None,
                    weight: 0,
                });
            }
            if gaps.len() > available {
                return None;
            }
        }
    }
    (!gaps.is_empty()).then_some(gaps)
}

/// Returns the entry, or its absence, that responses show for keys at revisions.
fn observations<'h>(etcd: &'h Etcd<'_>) -> BTreeMap<(&'h str, i64), Option<&'h Entry>> {
    let mut observed = BTreeMap::new();
    let absent = |range: &'h Range, rows: &'h Rows, revision: i64| {
        let keys = &etcd.store.keys[etcd.store.keys.partition_point(|key| *key < range.start)..];
        let covered = keys.iter().take_while(|&key| {
            range.limit <= 0 && (*key == range.start || *key < range.end || range.end == "\0")
        });
        let missing = covered.filter(|&key| rows.entries.binary_search_by(|row| row.0.cmp(key)).is_err());
        missing.map(move |key| ((&**key, revision), None))
    };
    for (request, response) in &etcd.decoded.operations {
        match (request, response.as_ref().map(|response| (&response.body, response.revision))) {
            (Request::Range(range, requested), Some((Body::Range(rows), Some(revision)))) => {
                observed.extend(absent(range, rows, requested.unwrap_or(revision)));
            }
            (_, Some((Body::Txn { has_failed, results }, Some(revision)))) => {
                match (request.branch(*has_failed), &results[..]) {
                    ([Step::Range(range)], [rows]) => observed.extend(absent(range, rows, revision)),
                    ([Step::Delete(key)], _) => observed.extend([((&**key, revision), None)]),
                    _ => {}
                }
            }
            _ => {}
        }
    }
    for (&(key, modified), sighting) in &etcd.evidence.sightings {
        observed.extend([modified, sighting.until.max(modified)].map(|at| ((key, at), Some(sighting.entry))));
    }
    observed
}

/// Returns the segments that contain a gap.
fn segments<'h>(etcd: &'h Etcd<'_>, gaps: &[Gap<'_>]) -> BTreeMap<(&'h str, i64), Segment<'h>> {
    let observed = observations(etcd);
    let mut segments = BTreeMap::new();
    for key in etcd.store.keys.iter().map(String::as_str) {
        let mut start = (1, None);
        for (&(_, revision), &entry) in observed.range((key, 2)..(key, i64::MAX)) {
            segments.insert(
                (key, revision),
                Segment { start, end: Some((revision, entry)), ..Segment::default() },
            );
            start = (revision, entry);
        }
        segments.insert((key, i64::MAX), Segment { start, ..Segment::default() });
    }
    for (id, change) in &etcd.evidence.acknowledged {
        let conditions: &[Condition] = match etcd.answered(id.index()) {
            (Request::Txn { conditions, .. }, response)
                if matches!(response.body, Body::Txn { has_failed: false, .. }) =>
            {
                conditions
            }
            _ => &[],
        };
        let update = Update { key: &change.key, value: &change.value, conditions };
        let revision = change.revision.unwrap_or(0);
        if let Some((_, segment)) = segments.range_mut((update.key, revision)..=(update.key, i64::MAX)).next()
        {
            segment.updates.insert(revision, update);
        }
    }
    segments.retain(|&(_, end), segment| {
        segment.errors = segment.count_errors(etcd.evidence.has_versions);
        count_until(gaps, segment.start.0) < count_until(gaps, end)
    });
    segments
}
