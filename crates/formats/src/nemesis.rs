//! The faults that a test's nemesis injected.
//!
//! ```text
//! :nemesis  :info  :start-partition  :majority
//! :nemesis  :info  :start-partition  [:isolated {"n1" #{"n2" "n3"}}]
//! :nemesis  :info  :stop-partition   nil
//! :nemesis  :info  :stop-partition   :network-healed
//! ```
//!
//! A nemesis logs each action twice: once when it starts, and once with its result.

use anachron_history::Timestamp;
use anachron_sorted::SortedMap;
use anachron_vocabulary::Value;

use super::order::Order;
use super::pairing::ClientEvent;

/// One event of a nemesis.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FaultEvent {
    /// The time of the event, in the history's unit and ordered relative to the clients' events.
    pub at: Timestamp,
    /// The name of the action, such as `start-partition`.
    pub name: String,
    /// The event's value, which usually describes the target or the result.
    pub value: Value,
}

/// The interval during which a fault was active.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FaultBand {
    /// The time at which the fault began.
    pub from: Timestamp,
    /// The time at which the fault ended, or `None` if the history does not record it.
    pub to: Option<Timestamp>,
    /// The nemesis's name for the fault, such as `partition`.
    pub name: String,
    /// The nemesis's description of the fault's target.
    pub value: Value,
}

/// The effect of a nemesis event on the named fault.
enum FaultAction<'a> {
    Start(&'a str),
    Stop(&'a str),
    StopAll,
    /// A one-off fault that has no separate stop event.
    OneShot(&'a str),
}

/// Classifies an event name, following the conventions of Jepsen's built-in nemeses. If the history has
/// `kill` events, `start` restarts the killed processes.
fn classify_action(name: &str, has_kills: bool) -> FaultAction<'_> {
    match name {
        "start" if has_kills => FaultAction::Stop("kill"),
        "start" => FaultAction::Start("fault"),
        "stop" => FaultAction::Stop("fault"),
        "kill" | "pause" | "partition" => FaultAction::Start(name),
        "resume" => FaultAction::Stop("pause"),
        "bump" | "bump-clock" => FaultAction::Start("clock"),
        "reset" | "reset-clock" => FaultAction::Stop("clock"),
        "heal" | "recover" => FaultAction::StopAll,
        _ => match name.split_once('-') {
            Some(("start", fault)) => FaultAction::Start(fault),
            Some(("stop" | "end" | "heal", fault)) => FaultAction::Stop(fault),
            _ => FaultAction::OneShot(name),
        },
    }
}

/// Pairs the start and stop events of faults into intervals. `events` must be in time order.
///
/// ```
/// use anachron_formats::FaultEvent;
/// use anachron_history::Timestamp;
/// use anachron_formats::fault_bands;
/// let event = |at, name: &str| FaultEvent { at: Timestamp(at), name: name.into(), value: "n1".into() };
/// let bands = fault_bands(&[event(3, "start-partition"), event(9, "stop-partition")]);
/// assert_eq!((bands[0].name.as_str(), bands[0].to), ("partition", Some(Timestamp(9))));
/// ```
pub fn fault_bands(events: &[FaultEvent]) -> Vec<FaultBand> {
    let has_kills = events.iter().any(|event| event.name == "kill");
    let mut bands: Vec<FaultBand> = Vec::new();
    // The index in `bands` of each active fault, by name.
    let mut active: SortedMap<&str, usize> = SortedMap::new();
    // The name of the previous event, if it was the first of the two events of a one-off fault.
    let mut pending_one_shot: Option<&str> = None;
    for event in events {
        let completes_one_shot = pending_one_shot.take() == Some(&event.name);
        let mut begin = |name: &str, to| {
            let (name, value) = (name.to_owned(), event.value.clone());
            bands.push(FaultBand { from: event.at, to, name, value });
            bands.len() - 1
        };
        match classify_action(&event.name, has_kills) {
            FaultAction::Stop(fault) => {
                if let Some(band) = active.remove(fault) {
                    bands[band].to = Some(event.at);
                }
            }
            FaultAction::StopAll => {
                for band in std::mem::take(&mut active).into_values() {
                    bands[band].to = Some(event.at);
                }
            }
            FaultAction::Start(fault) => match active.get(fault) {
                // The second event holds the result of the action.
                Some(&band) if event.value != Value::Null => bands[band].value = event.value.clone(),
                Some(_) => {}
                None => {
                    active.insert(fault, begin(fault, None));
                }
            },
            FaultAction::OneShot(_) if completes_one_shot => {
                if let Some(band) = bands.last_mut() {
                    band.to = Some(event.at);
                    band.value = event.value.clone();
                }
            }
            FaultAction::OneShot(fault) => {
                begin(fault, Some(event.at));
                pending_one_shot = Some(&event.name);
            }
        }
    }
    bands
}

/// A nemesis event that has not yet been assigned a time.
pub(super) struct PendingFault {
    /// The number of client events that precede it in the file.
    pub(super) events_before: usize,
    pub(super) index: Option<i64>,
    pub(super) time: Option<i64>,
    pub(super) name: String,
    pub(super) value: Value,
}

/// A lookup table for placing nemesis events among the client events of one test run.
pub(super) struct EventPositions<'a> {
    order: &'a Order,
    /// The number of client events in earlier runs.
    start: usize,
    /// The sort key (`:index` or `:time`) and rank of each client event, in ascending order.
    ranked_keys: Vec<(i64, i64)>,
}

impl<'a> EventPositions<'a> {
    pub(super) fn new(start: usize, order: &'a Order, events: &[ClientEvent]) -> Self {
        let sorted_keys = |ranks: &[i64], sort_key: fn(&ClientEvent) -> Option<i64>| {
            let mut keys: Vec<_> = events
                .iter()
                .zip(ranks)
                .filter_map(|(event, rank)| Some((sort_key(event)?, *rank)))
                .collect();
            anachron_sorted::ascending(&mut keys);
            keys
        };
        let ranked_keys = match order {
            Order::File => Vec::new(),
            Order::Index(ranks) => sorted_keys(ranks, |event| event.index),
            Order::Time(ranks) => sorted_keys(ranks, |event| event.time),
        };
        Self { order, start, ranked_keys }
    }

    /// Returns the rank of the first client event after `fault`.
    pub(super) fn rank_after(&self, fault: &PendingFault) -> i64 {
        let sort_key = match self.order {
            Order::File => None,
            Order::Index(_) => fault.index,
            Order::Time(_) => fault.time,
        };
        let Some(sort_key) = sort_key else {
            return i64::try_from(fault.events_before.saturating_sub(self.start)).unwrap_or(i64::MAX);
        };
        let next = self.ranked_keys.partition_point(|(other, _)| *other <= sort_key);
        let end_rank = self.ranked_keys.last().map_or(0, |(_, rank)| rank + 1);
        self.ranked_keys.get(next).map_or(end_rank, |(_, rank)| *rank)
    }
}
