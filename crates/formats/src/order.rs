//! Determines the order in which events happened.
//!
//! ```text
//! {:index 2, :process 1, …}    the file begins with process 1,
//! {:index 0, :process 0, …}    yet process 0 came first
//! ```
//!
//! Events are ordered by `:index` if they have one. Otherwise file order is used, or `:time` order if the two
//! contradict each other. Workers read the clock before they log an event, so nearby events may appear out of
//! time order, which alone is not a contradiction. Two orders contradict each other if operation A completes
//! before operation B begins in one, and B completes before A begins in the other. It is an error if `:time`
//! contradicts `:index`, or if it decreases between two events of one process.

use anachron_syntax::error::{ParseResult, RawError, quoted};

use super::ReadOptions;
use super::ambiguity::{Ambiguity, Effect, Interpretation};
use super::naming::Convention;
use super::pairing::{ClientEvent, EventType};

/// The order of the events of a test run.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Order {
    /// File order.
    File,
    /// The rank of each event by `:index`.
    Index(Vec<i64>),
    /// The rank of each event by `:time`. Events with equal times have the same rank.
    Time(Vec<i64>),
}

/// Determines the order of the events of one test run.
///
/// # Errors
/// Fails if `:index` is duplicated or contradicts `:time`, if it is both out of file order and missing from
/// some events, or if a process goes back in time.
pub(super) fn determine_order(events: &[ClientEvent], options: &ReadOptions) -> ParseResult<Order> {
    if options.names.declares(Convention::TimeOrder) {
        return interleave(events);
    } else if options.names.declares(Convention::FileOrder) {
        return Ok(Order::File);
    }

    let mut indices = events.iter().filter_map(|event| event.index);
    let Some(mut last) = indices.next() else { return order_by_time(events) };
    if indices.all(|index| std::mem::replace(&mut last, index) < index) {
        return validate_times(events.iter()).map(|()| Order::File);
    }
    let mut sorted = Vec::with_capacity(events.len());
    for (position, event) in events.iter().enumerate() {
        let missing =
            || RawError::expected(event.offsets.event, "an event with `:index`, like the other events");
        sorted.push((event.index.ok_or_else(missing)?, position));
    }
    sorted.sort_unstable();
    if let Some(pair) = sorted.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        let event_offset = |index: usize| events[pair[index].1].offsets.event;
        return Err(RawError::expected(event_offset(1), "unique `:index` values")
            .found(format!("a second event with `:index` {}", pair[1].0))
            .note_line(
                "if the file contains two histories, split it; the first event with this index is",
                event_offset(0),
            ));
    }
    validate_times(sorted.iter().map(|&(_, position)| &events[position]))?;
    Ok(Order::Index(dense_ranks(&sorted)))
}

/// Returns the ambiguity of events that were read in file order, although their times in `field` have another.
pub(super) fn order_ambiguity(field: &str) -> Ambiguity {
    let premise = "events happened in the order of";
    Ambiguity {
        field: field.to_owned(),
        assumed: Interpretation::new(format!("{premise} their lines"), Convention::FileOrder.to_string()),
        other: Interpretation::new(format!("{premise} {}", quoted(field)), Convention::TimeOrder.to_string()),
        effect: Effect::Either,
    }
}

/// Determines the order of events that have no `:index`.
fn order_by_time(events: &[ClientEvent]) -> ParseResult<Order> {
    match find_contradiction(events.iter()) {
        None => Ok(Order::File),
        Some(Contradiction::WithinProcess { later, earlier }) => {
            Err(RawError::expected(later, "each process's events in `:time` order")
                .found("an event that is earlier than the process's previous event")
                .note_line("if the file contains two histories, split it; the previous event is", earlier))
        }
        Some(Contradiction::BetweenOperations { .. }) => interleave(events),
    }
}

/// Orders events by their times alone.
pub(super) fn interleave(events: &[ClientEvent]) -> ParseResult<Order> {
    let timed = |(event, position): (&ClientEvent, usize)| {
        Ok((event.time.ok_or_else(|| missing_time_error(event.offsets.event))?, position))
    };
    let mut sorted = events.iter().zip(0..).map(timed).collect::<ParseResult<Vec<_>>>()?;
    sorted.sort_unstable();
    Ok(Order::Time(dense_ranks(&sorted)))
}

#[cold]
pub(super) fn missing_time_error(at: usize) -> RawError {
    RawError::expected(at, "a time on every event, in one format")
        .found("an event without one")
        .note("only a common clock can order the events of several files or arrays")
}

/// Rejects events whose `:time` contradicts their `:index`. `events` must be sorted by `:index`.
fn validate_times<'a>(events: impl Iterator<Item = &'a ClientEvent>) -> ParseResult<()> {
    let (later, earlier) = match find_contradiction(events) {
        None => return Ok(()),
        Some(Contradiction::WithinProcess { later, earlier }) => (later, earlier),
        Some(Contradiction::BetweenOperations { ended, began }) => (ended, began),
    };
    Err(RawError::expected(later, "`:index` and `:time` to give the same order")
        .found("an event with a later `:index` but an earlier `:time` than another")
        .note_line("the other event is", earlier))
}

/// Returns the dense rank of each event, given sorted pairs of a sort key and the event's position in the
/// file.
fn dense_ranks(sorted: &[(i64, usize)]) -> Vec<i64> {
    let mut ranks = vec![0; sorted.len()];
    let mut rank = 0;
    for (index, (value, position)) in sorted.iter().enumerate() {
        rank += i64::from(index > 0 && sorted[index - 1].0 != *value);
        ranks[*position] = rank;
    }
    ranks
}

/// A contradiction between `:time` and the order of events. The fields are byte offsets of events.
enum Contradiction {
    /// An event has an earlier time than the previous event of its process.
    WithinProcess { later: usize, earlier: usize },
    /// By `:time`, an operation ended before another began, although it follows the other in the event order.
    BetweenOperations { ended: usize, began: usize },
}

fn find_contradiction<'a>(mut events: impl Iterator<Item = &'a ClientEvent>) -> Option<Contradiction> {
    let mut timeline = Timeline::default();
    let found = events.find_map(|event| timeline.add(event))?;
    events.all(|event| event.time.is_some()).then_some(found)
}

/// The `:time` and the offset of an event.
#[derive(Clone, Copy)]
struct Moment {
    time: i64,
    offset: usize,
}

impl Default for Moment {
    fn default() -> Self {
        Self { time: i64::MIN, offset: 0 }
    }
}

#[derive(Clone, Default)]
struct ProcessTimes {
    last_event: Moment,
    /// If that event is an invocation, the [`Timeline::latest_call`] before it.
    preceding_call: Option<Moment>,
}

/// The times of the events so far, as far as a later event can contradict them.
#[derive(Default)]
pub(super) struct Timeline {
    processes: Vec<ProcessTimes>,
    /// The latest call among the completed operations.
    latest_call: Moment,
    last_index: Option<i64>,
    lacks_times: bool,
}

impl Timeline {
    /// Adds an event, and returns whether its index and its time allow it to come next.
    #[inline]
    pub(super) fn accepts(&mut self, event: &ClientEvent) -> bool {
        event.index.is_none_or(|index| self.last_index.replace(index) < Some(index))
            && (self.lacks_times || self.add(event).is_none())
    }

    #[inline]
    fn add(&mut self, event: &ClientEvent) -> Option<Contradiction> {
        self.lacks_times |= event.time.is_none();
        if self.lacks_times {
            return None;
        }
        if self.processes.len() <= event.client.index() {
            self.processes.resize(event.client.index() + 1, ProcessTimes::default());
        }

        let now = Moment { time: event.time?, offset: event.offsets.event };
        let process = &mut self.processes[event.client.index()];
        let previous = std::mem::replace(&mut process.last_event, now);
        if previous.time > now.time {
            return Some(Contradiction::WithinProcess { later: now.offset, earlier: previous.offset });
        }
        match (event.kind, process.preceding_call.take()) {
            (EventType::Invoke, _) => process.preceding_call = Some(self.latest_call),
            (EventType::Ok | EventType::Fail, Some(preceding)) if preceding.time > now.time => {
                return Some(Contradiction::BetweenOperations { ended: now.offset, began: preceding.offset });
            }
            (EventType::Ok | EventType::Fail, Some(_)) if self.latest_call.time < previous.time => {
                self.latest_call = previous;
            }
            _ => {}
        }
        None
    }
}
