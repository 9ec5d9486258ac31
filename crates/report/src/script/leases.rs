//! Says what a step did to leases and their fencing tokens.

use anachron_environment::script::StepAction;
use anachron_node::{Datum, Property, StepFact};
use anachron_trace::EventKind;

use super::Interval;
use super::statement::{Act, Action};
use crate::trace_index::Step;

impl<'a> Interval<'a> {
    /// Returns each expiry, grant and rejected token, in order. Renewals are left out.
    pub(super) fn lease_events(&self) -> Vec<Act<'a>> {
        let acts_in =
            |input| self.lease_events_of(input).into_iter().map(move |action| Act { input, action });
        self.inputs().iter().flat_map(acts_in).collect()
    }

    fn lease_events_of(&self, input: &Step<'a>) -> Vec<Action<'a>> {
        let Some(node) = input.node() else { return Vec::new() };
        let mut events = Vec::new();
        if input.facts().any(|fact| matches!(fact, StepFact::LockExpired(..))) {
            events.push(Action::FindsLeaseExpired);
        }

        for change in &input.changes {
            match change {
                (Property::Grant(_), _, Some(_))
                    if !self.trace.has_log && !matches!(self.step.action, StepAction::Wait(_)) =>
                {
                    events.push(Action::GrantsLease);
                }
                (Property::Holder(_), None, Some(Datum::Holder(holder))) if holder.until.is_some() => {
                    events.push(Action::GetsLease(holder));
                }
                _ => {}
            }
        }

        // A rejection changes no state, so only the resource's note records it.
        let before_log =
            || self.trace.facts(node).take_while(|(property, _)| *property < Property::Accepted(0));
        for event in input.events {
            if let EventKind::Note { text, .. } = &event.what
                && before_log().any(|(property, _)| matches!(property, Property::Fence(_)))
            {
                events.push(Action::Notes(text));
            }
        }
        events
    }
}
