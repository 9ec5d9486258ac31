//! The timers of one incarnation of a node. Timers are identified by slot, and their strategy-specific values
//! are stored with the [replicas](crate::replicas).
//!
//! Resetting a timer queues no new event if one is already queued for the new deadline or earlier. An event
//! that fires before the deadline is requeued. The most common case, resetting an election timeout on every
//! heartbeat, therefore only updates the deadline.

use anachron_vocabulary::VirtualTime;

use crate::clock::Clock;

/// The index of a timer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Slot(u16);

impl Slot {
    #[inline]
    pub(crate) fn new(index: usize) -> Self {
        Self(u16::try_from(index).expect("fewer than 65,536 timers per node"))
    }

    #[inline]
    pub(crate) fn index(self) -> usize {
        usize::from(self.0)
    }
}

#[derive(Default)]
pub(crate) struct Timers {
    timers: Vec<Timer>,
}

#[derive(Clone, Copy, Default)]
struct Timer {
    /// The deadline on the node's monotonic clock, or `None` if the timer is not set.
    deadline: Option<VirtualTime>,
    /// The time of the event that is currently queued for this timer, in simulation time rather than on the
    /// node's clock. An event for this timer at any other time is stale.
    queued: Option<VirtualTime>,
}

/// The action to take for a timer event.
pub(crate) enum TimerAction {
    Fire,
    Requeue(VirtualTime),
    Ignore,
}

impl Timers {
    /// Returns an unused slot, adding one if necessary.
    pub(crate) fn allocate(&mut self) -> Slot {
        let is_free = |timer: &Timer| timer.deadline.is_none() && timer.queued.is_none();
        Slot::new(self.timers.iter().position(is_free).unwrap_or_else(|| {
            self.timers.push(Timer::default());
            self.timers.len() - 1
        }))
    }

    /// Sets a timer. Returns the time of the event to queue, if one is needed.
    #[inline]
    pub(crate) fn set(
        &mut self,
        slot: Slot,
        deadline: VirtualTime,
        now: VirtualTime,
        clock: &Clock,
    ) -> Option<VirtualTime> {
        let timer = &mut self.timers[slot.index()];
        timer.deadline = Some(deadline);
        timer.schedule(now, clock)
    }

    /// Records that every queued event has moved to another time.
    pub(crate) fn move_events(&mut self, new_time: impl Fn(VirtualTime) -> VirtualTime) {
        for timer in &mut self.timers {
            timer.queued = timer.queued.map(&new_time);
        }
    }

    /// Records that the queued event of a timer has been removed.
    pub(crate) fn dequeue(&mut self, slot: Slot) {
        self.timers[slot.index()].queued = None;
    }

    /// Returns the timers that are set, each with its deadline on the node's monotonic clock.
    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (VirtualTime, Slot)> {
        self.timers.iter().enumerate().filter_map(|(index, timer)| Some((timer.deadline?, Slot::new(index))))
    }

    /// Returns whether any timer is set.
    pub(crate) fn is_any_set(&self) -> bool {
        self.timers.iter().any(|timer| timer.deadline.is_some())
    }

    pub(crate) fn cancel(&mut self, slot: Slot) {
        self.timers[slot.index()].deadline = None;
    }

    /// Handles a queued event for the timer in `slot`.
    pub(crate) fn on_event(&mut self, slot: Slot, now: VirtualTime, clock: &Clock) -> TimerAction {
        let timer = &mut self.timers[slot.index()];
        if timer.queued != Some(now) {
            return TimerAction::Ignore; // The timer has been rescheduled, so this event is stale.
        }
        timer.queued = None;
        match timer.deadline {
            None => TimerAction::Ignore,
            Some(deadline) if clock.local(now) >= deadline => {
                timer.deadline = None;
                TimerAction::Fire
            }
            Some(_) => timer.schedule(now, clock).map_or(TimerAction::Ignore, TimerAction::Requeue),
        }
    }

    /// Handles an event that arrived at `arrived_at`, while the node was paused. Returns the time to requeue
    /// it for, or `None` if no event is needed.
    pub(crate) fn on_deferred_event(
        &mut self,
        slot: Slot,
        arrived_at: VirtualTime,
        now: VirtualTime,
        clock: &Clock,
    ) -> Option<VirtualTime> {
        let timer = &mut self.timers[slot.index()];
        if timer.queued != Some(arrived_at) {
            return None;
        }
        timer.queued = None;
        timer.schedule(now, clock)
    }

    /// Returns the events to queue after a change to the clock.
    pub(crate) fn reschedule(&mut self, now: VirtualTime, clock: &Clock) -> Vec<(VirtualTime, Slot)> {
        let next_event = |(index, timer): (usize, &mut Timer)| {
            timer.schedule(now, clock).map(|fire_time| (fire_time, Slot::new(index)))
        };
        self.timers.iter_mut().enumerate().filter_map(next_event).collect()
    }
}

impl Timer {
    /// Records and returns the simulation time for which the caller must queue an event. Returns `None` if
    /// the timer is not set, the clock is frozen, or an event is already queued for that time or earlier.
    #[inline]
    fn schedule(&mut self, now: VirtualTime, clock: &Clock) -> Option<VirtualTime> {
        let fire_at = clock.true_time_of(self.deadline?)?.max(now);
        if self.queued.is_some_and(|queued| queued <= fire_at) {
            return None;
        }
        self.queued = Some(fire_at);
        Some(fire_at)
    }
}
