//! Pairs the events of a large file while it is being read, so that they are never all in memory.
//!
//! The order of events and the meaning of their values are inferred from an entire test run. This module assumes that the
//! first batch is representative, and keeps inferring. If a later batch leads to another conclusion, reading fails, and the
//! caller reads the file again without batches. Any other error is also reported only by that second reading.

use std::mem::{swap, take};

use anachron_history::Timestamp;
use anachron_syntax::error::{ParseResult, RawError};

use super::builder::{HistoryBuilder, ObjectNames};
use super::{EventCollector, Paired};
use crate::arguments::{Workload, WorkloadEvidence};
use crate::keys::{KeyEvidence, separate_key};
use crate::naming::Convention;
use crate::order::Timeline;
use crate::{EventTimes, FaultEvent, Note, ReadOptions};

/// The history so far, and the evidence for the assumptions under which it was built.
pub(super) struct Batches {
    builder: HistoryBuilder,
    timeline: Timeline,
    keys: KeyEvidence,
    has_keys: bool,
    workload: WorkloadEvidence,
    times: EventTimes,
}

impl EventCollector {
    /// Pairs the events that have been collected, if they show how the file is to be read.
    pub(crate) fn pair_batch(&mut self, options: &ReadOptions) -> ParseResult<()> {
        if let Some(mut batches) = self.batches.take().or_else(|| self.start_batches(options)) {
            self.add_batch(&mut batches, options)?;
            self.batches = Some(batches);
        }
        Ok(())
    }

    /// Returns whether each event can be interpreted without the later ones.
    fn is_incremental(&self) -> bool {
        self.has_invocations
            && self.run_starts.is_empty()
            && self.transfers.is_empty()
            && self.consumers.is_empty()
    }

    fn start_batches(&mut self, options: &ReadOptions) -> Option<Box<Batches>> {
        // Each attempt scans all events, so the next waits for twice as many.
        let events = &self.client_events;
        if events.len() <= 2 * self.last_attempt
            || !self.is_incremental()
            || options.names.declares(Convention::TimeOrder)
        {
            return None;
        }
        self.last_attempt = events.len();

        let keys = KeyEvidence::of(events);
        let has_keys = keys.shows_tuples(options.keys).ok()?;
        let mut timeline = Timeline::default();
        if !keys.is_decisive(options.keys) || !events.iter().all(|event| timeline.accepts(event)) {
            return None;
        }

        let mut sample = events.clone();
        sample.iter_mut().try_for_each(|event| separate_key(event, has_keys, &mut self.keys)).ok()?;
        let mut builder = HistoryBuilder::new(options, false);
        builder.workload = Workload::infer(&sample);
        Some(Box::new(Batches {
            builder,
            timeline: Timeline::default(),
            keys,
            has_keys,
            workload: WorkloadEvidence::default(),
            times: EventTimes::default(),
        }))
    }

    fn add_batch(&mut self, batches: &mut Batches, options: &ReadOptions) -> ParseResult<()> {
        let Batches { builder, timeline, keys, has_keys, workload, times } = batches;
        let start = super::position(self.paired);
        self.paired += self.client_events.len();
        self.indices.add(&self.client_events);
        times.continue_run(&self.client_events, start);
        builder.details = take(&mut self.details);

        // Each step branches on the type of the event. In one loop, only the first of these branches is mispredicted.
        let mut is_in_order = true;
        let is_plain = builder.is_plain();
        swap(&mut builder.out.history.clients, &mut self.clients);
        for (now, event) in (start..).zip(&mut self.client_events) {
            is_in_order &= timeline.accepts(event);
            keys.add(event);
            separate_key(event, *has_keys, &mut self.keys)?;
            workload.add(event);
            if !(is_plain && builder.add_access(event, Timestamp(now))?) {
                builder.add_event(event, Timestamp(now), &ObjectNames { names: &self.keys, run: None })?;
            }
        }
        self.client_events.clear();
        swap(&mut builder.out.history.clients, &mut self.clients);

        let is_as_assumed = is_in_order
            && self.is_incremental()
            && keys.shows_tuples(options.keys)? == *has_keys
            && workload.workload() == builder.workload;
        if is_as_assumed { Ok(()) } else { Err(RawError::expected(0, "events like the first ones")) }
    }

    pub(super) fn pair_last_batch(
        &mut self,
        mut batches: Batches,
        options: &ReadOptions,
    ) -> ParseResult<Paired> {
        self.add_batch(&mut batches, options)?;
        let Batches { mut builder, has_keys, times, .. } = batches;
        builder.out.history.clients = take(&mut self.clients);
        self.notes.extend(builder.workload.has_versions.then_some(Note::Versions));

        let faults = self.faults.drain(..).map(|fault| FaultEvent {
            at: Timestamp(super::position(fault.events_before)),
            name: fault.name,
            value: fault.value,
        });
        Ok(Paired { builder, has_keys, times, faults: faults.collect() })
    }
}
