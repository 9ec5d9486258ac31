//! Finds and compares the logical clocks of written values.

use anachron_node::{Clock, Datum, Property};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{Key, Value};

/// Returns the timestamp or version vector of a value, as a node stored or sent it. If retries gave the value
/// several clocks, returns the one that appears last in the trace.
pub(crate) fn clock_of<'a>(events: &'a [Event], key: Key, value: &Value) -> Option<&'a Clock> {
    let clock = |property: Property, datum: &'a Datum| match datum {
        Datum::Versions(versions) if property == Property::Value(key) => versions
            .iter()
            .find(|version| version.value.as_ref() == Some(value))
            .map(|version| &version.clock),
        _ => None,
    };
    events.iter().rev().find_map(|event| match &event.what {
        EventKind::Facts { changed, .. } => {
            changed.iter().find_map(|(property, datum)| clock(*property, datum.as_ref()?))
        }
        EventKind::Sent { summary, .. } => {
            summary.carries.iter().find_map(|(property, datum)| clock(*property, datum))
        }
        _ => None,
    })
}

/// Returns whether the first timestamp is greater than the second. Returns `false` unless both are Lamport
/// timestamps or both are wall-clock timestamps.
pub(crate) fn is_greater(first: &Clock, second: &Clock) -> bool {
    let is_total = matches!(
        (first, second),
        (Clock::Stamp { .. }, Clock::Stamp { .. }) | (Clock::Wall { .. }, Clock::Wall { .. })
    );
    is_total && first > second
}
