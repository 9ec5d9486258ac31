//! The event queue: events come by time, and in the order of insertion where times are equal.
//!
//! ```text
//! queue.push(12, "b"); queue.push(7, "a"); queue.push(12, "c");
//! queue.pop_until(20) → (7, "a"), then (12, "b"), then (12, "c"), then nothing
//! ```
//!
//! Two parts, divided by a *horizon*:
//! - *near*: at most a few dozen events that are due before it, in a sorted list. Most runs have hardly any others.
//! - *far*: all others, in a radix heap (Ahuja et al. 1990) with digits of six bits, which is a timing wheel of eleven
//!   levels. An event waits in the slot that the highest digit names in which its time differs from the heap's *base*.
//!
//! When no event is near, those of the first slot become so; a slot that has too many is first spread over the levels below.
//! When too many are near, the later half becomes far. Far events are added and cancelled in constant time, whatever their
//! number, and one moves at most once a level.
//!
//! Far events of equal time always share a slot, so that the lists keep the order of insertion without a counter. Of the
//! events that are due at the horizon itself, those that are near were inserted first.

use anachron_vocabulary::VirtualTime;

const DIGIT_BITS: u32 = 6;
/// Eleven are used. Powers of two, so that no index needs a check.
const LEVELS: usize = 16;
const SLOTS: usize = LEVELS << DIGIT_BITS;

/// How many events become near, or far, at once.
const FEW: usize = 16;
const NEAR_MAX: usize = 2 * FEW;

/// Names an event that waits, for [`Queue::cancel`]. It may name another one once this one was taken or cancelled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Ticket(u32);

/// No event: the end of a list.
const NONE: u32 = u32::MAX;
/// Stands before an event that is near.
const NEAR: u32 = u32::MAX - 1;

/// Events that wait for their time.
pub(crate) struct Queue<E> {
    order: Order,
    /// By ticket.
    events: Vec<Option<E>>,
}

impl<E> Queue<E> {
    pub(crate) fn new() -> Self {
        Self { order: Order::new(), events: Vec::new() }
    }

    /// How many events wait.
    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.events.iter().flatten().count()
    }

    /// Adds an event that is due no earlier than the one taken last.
    ///
    /// # Panics
    /// When 2^32 - 2 events wait at once.
    #[inline]
    pub(crate) fn push(&mut self, time: VirtualTime, event: E) -> Ticket {
        self.push_with(time, || event)
    }

    /// The same with an event that is made where it is to stay, without a copy.
    #[inline]
    pub(crate) fn push_with(&mut self, time: VirtualTime, event: impl FnOnce() -> E) -> Ticket {
        let id = self.order.push(time.0);
        let place = match self.events.get_mut(id as usize) {
            Some(place) => place,
            None => self.one_more(),
        };
        // It is empty, and what is empty need not be dropped.
        std::mem::forget(place.replace(event()));
        Ticket(id)
    }

    #[cold]
    fn one_more(&mut self) -> &mut Option<E> {
        self.events.push_mut(None)
    }

    /// Takes the next event if it is due by `end`: the earliest, and of those the one added first.
    #[inline]
    pub(crate) fn pop_until(&mut self, end: VirtualTime) -> Option<(VirtualTime, E)> {
        let id = self.order.pop_until(end.0)?;
        Some((VirtualTime(self.order.now), self.take(id)))
    }

    /// Removes an event that waits.
    pub(crate) fn cancel(&mut self, Ticket(id): Ticket) {
        self.order.cancel(id);
        self.take(id);
    }

    #[inline]
    fn take(&mut self, id: u32) -> E {
        self.events[id as usize].take().expect("a ticket names an event that waits")
    }
}

/// The order of events that are known by their tickets alone. It is compiled once for events of all kinds.
struct Order {
    /// The time of the event taken last. All that wait are due then or later.
    now: u64,
    /// How many events are near.
    count: usize,
    /// The next event is the last of them.
    near: [Near; NEAR_MAX],
    /// No far event is due before this, and no near one after it. Means nothing while none is far.
    horizon: u64,
    /// What the slots of far events go by. None of them is due before it.
    base: u64,
    /// The levels that have events, a bit each.
    levels: u32,
    /// The slots of each level that have events, a bit each.
    slots: [u64; LEVELS],
    /// First and last event of each slot that has any.
    lists: Box<[[u32; 2]; SLOTS]>,
    /// By ticket: a far event's place in its list.
    links: Vec<Link>,
    /// The first unused ticket; the others are linked behind it.
    unused: u32,
}

#[derive(Clone, Copy)]
struct Near {
    time: u64,
    id: u32,
}

#[derive(Clone, Copy)]
struct Link {
    time: u64,
    /// The events before and behind it.
    beside: [u32; 2],
}

/// The two ends of a list, and the two neighbours of an event in it.
const FRONT: usize = 0;
const BACK: usize = 1;

impl Order {
    fn new() -> Self {
        Self {
            now: 0,
            count: 0,
            near: [Near { time: 0, id: NONE }; NEAR_MAX],
            horizon: 0,
            base: 0,
            levels: 0,
            slots: [0; LEVELS],
            lists: Box::new([[0; 2]; SLOTS]),
            links: Vec::new(),
            unused: NONE,
        }
    }

    #[inline]
    fn push(&mut self, time: u64) -> u32 {
        debug_assert!(time >= self.now, "time goes forward");
        let time = time.max(self.now);
        let id = self.unused;
        if self.count >= NEAR_MAX || self.is_far(time) {
            return self.push_rarely(time);
        }
        let Some(link) = self.links.get(id as usize) else { return self.push_rarely(time) };
        self.unused = link.beside[BACK];
        self.put_near(id, time);
        id
    }

    /// Apart from [`push`](Self::push), to keep that short.
    #[cold]
    #[inline(never)]
    fn push_rarely(&mut self, time: u64) -> u32 {
        if self.count == NEAR_MAX {
            self.make_room();
        }
        let id = self.new_ticket();
        if self.is_far(time) {
            self.put_far(id, time, BACK);
        } else {
            self.put_near(id, time);
        }
        id
    }

    #[inline]
    fn is_far(&self, time: u64) -> bool {
        self.levels != 0 && time >= self.horizon
    }

    /// The ticket of the next event, if that is due by `end`. Its time is `now` from then on.
    #[inline]
    fn pop_until(&mut self, end: u64) -> Option<u32> {
        if self.count == 0 {
            self.bring_near(end);
        }
        let Near { time, id } = *self.near.get(self.count.wrapping_sub(1))?;
        if time > end {
            return None;
        }
        self.count -= 1;
        self.now = time;
        self.give_back(id);
        Some(id)
    }

    fn cancel(&mut self, id: u32) {
        let Link { time, beside } = self.links[id as usize];
        if beside[FRONT] == NEAR {
            let at = self.near[..self.count].iter().position(|near| near.id == id);
            let at = at.expect("a near event is in the list");
            self.near.copy_within(at + 1..self.count, at);
            self.count -= 1;
        } else {
            self.unlink(id, self.slot_of(time));
        }
        self.give_back(id);
    }

    fn new_ticket(&mut self) -> u32 {
        let id = self.unused;
        if let Some(link) = self.links.get(id as usize) {
            self.unused = link.beside[BACK];
            return id;
        }
        let id = u32::try_from(self.links.len()).ok().filter(|&id| id < NEAR);
        self.links.push(Link { time: 0, beside: [NONE; 2] });
        id.expect("fewer than 2^32 - 2 events wait at once")
    }

    #[inline]
    fn give_back(&mut self, id: u32) {
        self.links[id as usize].beside[BACK] = self.unused;
        self.unused = id;
    }

    /// Puts an event among the near ones, to be taken after those of the same time.
    #[inline]
    fn put_near(&mut self, id: u32, time: u64) {
        self.links[id as usize].beside[FRONT] = NEAR;
        debug_assert!(self.count < NEAR_MAX);
        // The remainder is the count itself, and spares every access below its check of bounds.
        let mut at = self.count % NEAR_MAX;
        while at > 0 && self.near[at - 1].time <= time {
            self.near[at] = self.near[at - 1];
            at -= 1;
        }
        self.near[at] = Near { time, id };
        self.count += 1;
    }

    /// Makes the later half of the near events far. They go before the far events of the same time: they are older.
    fn make_room(&mut self) {
        for at in 0..FEW {
            let Near { time, id } = self.near[at];
            self.put_far(id, time, FRONT);
            self.horizon = time;
        }
        self.near.copy_within(FEW.., 0);
        self.count -= FEW;
    }

    /// Makes the first far events near, if the very first is due by `end`. None is near before.
    #[inline(never)]
    fn bring_near(&mut self, end: u64) {
        while self.levels != 0 {
            let level = self.levels.trailing_zeros() as usize % LEVELS;
            let slot = (level << DIGIT_BITS | self.slots[level].trailing_zeros() as usize) % SLOTS;
            let (earliest, fits) = self.survey(slot);
            if earliest > end {
                return;
            }
            self.base = earliest;
            if fits {
                return self.empty_into_near(slot);
            }
            self.spread(slot);
        }
    }

    /// The earliest time in a slot, and whether its events may become near: if they are few, or all of one time.
    fn survey(&self, slot: usize) -> (u64, bool) {
        let Link { time: mut earliest, beside: [_, mut id] } = self.links[self.lists[slot][FRONT] as usize];
        if slot < 1 << DIGIT_BITS {
            return (earliest, true);
        }
        let mut count = 1;
        while id != NONE {
            let Link { time, beside: [_, next] } = self.links[id as usize];
            earliest = earliest.min(time);
            count += 1;
            id = next;
        }
        (earliest, count <= FEW)
    }

    /// Makes the events of the first slot near; of many that are due at one time, the first few.
    fn empty_into_near(&mut self, slot: usize) {
        let mut id = self.lists[slot][FRONT];
        while id != NONE && self.count < FEW {
            let Link { time, beside: [_, next] } = self.links[id as usize];
            self.put_near(id, time);
            id = next;
        }
        if id == NONE {
            self.clear(slot);
            // The end of the slot. If it is the last one of all, nothing is far now.
            let bits = (slot >> DIGIT_BITS) * DIGIT_BITS as usize;
            self.horizon = ((self.base >> bits) + 1) << bits;
        } else {
            self.lists[slot][FRONT] = id;
            self.links[id as usize].beside[FRONT] = NONE;
            self.horizon = self.base;
        }
    }

    /// Moves all events of a slot to where they belong since `base` has changed: a lower level.
    fn spread(&mut self, slot: usize) {
        let mut id = self.lists[slot][FRONT];
        self.clear(slot);
        while id != NONE {
            let Link { time, beside: [_, next] } = self.links[id as usize];
            self.put_far(id, time, BACK);
            id = next;
        }
    }

    #[inline]
    fn slot_of(&self, time: u64) -> usize {
        // The lowest level also has the events that are due at `base` itself.
        let highest = ((time ^ self.base) | 1).ilog2();
        let level = highest / DIGIT_BITS;
        #[allow(clippy::cast_possible_truncation)] // six bits are wanted
        let digit = (time >> (level * DIGIT_BITS)) as usize % (1 << DIGIT_BITS);
        ((level as usize) << DIGIT_BITS | digit) % SLOTS
    }

    /// Puts an event at one end of its slot's list.
    #[inline]
    fn put_far(&mut self, id: u32, time: u64, end: usize) {
        let slot = self.slot_of(time);
        let (level, bit) = (slot >> DIGIT_BITS, 1 << (slot % (1 << DIGIT_BITS)));
        let mut beside = [NONE; 2];
        if self.slots[level] & bit == 0 {
            self.slots[level] |= bit;
            self.levels |= 1 << level;
            self.lists[slot] = [id, id];
        } else {
            let neighbour = std::mem::replace(&mut self.lists[slot][end], id);
            self.links[neighbour as usize].beside[end] = id;
            beside[1 - end] = neighbour;
        }
        self.links[id as usize] = Link { time, beside };
    }

    fn unlink(&mut self, id: u32, slot: usize) {
        let beside = self.links[id as usize].beside;
        if beside == [NONE; 2] {
            return self.clear(slot);
        }
        for (end, neighbour) in beside.into_iter().enumerate() {
            if neighbour == NONE {
                self.lists[slot][end] = beside[1 - end];
            } else {
                self.links[neighbour as usize].beside[1 - end] = beside[1 - end];
            }
        }
    }

    /// Marks a slot as empty.
    #[inline]
    fn clear(&mut self, slot: usize) {
        let level = slot >> DIGIT_BITS;
        self.slots[level] &= !(1 << (slot % (1 << DIGIT_BITS)));
        if self.slots[level] == 0 {
            self.levels &= !(1 << level);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anachron_node::Random;

    #[test]
    fn events_come_by_time_and_then_by_insertion() {
        // Held against a list that is sorted whenever an event is taken, with many ties and some long waits.
        let mut random = Random::new(1, 1);
        for width in [1, 20, 5_000, 1 << 40] {
            let mut queue = Queue::new();
            let mut waiting: Vec<(u64, u32, Ticket)> = Vec::new();
            let mut now = 0;
            for number in 0..20_000 {
                match random.below(8) {
                    0..=2 => {
                        waiting.sort_by_key(|&(time, number, _)| (time, number));
                        let end = now + random.below(2 * width);
                        let due = waiting.first().is_some_and(|&(time, ..)| time <= end);
                        let expected = due.then(|| waiting.remove(0)).map(|(time, number, _)| (time, number));
                        let found = queue.pop_until(VirtualTime(end)).map(|(time, number)| (time.0, number));
                        assert_eq!(found, expected);
                        now = found.map_or(now, |(time, _)| time);
                    }
                    3 if !waiting.is_empty() => {
                        let at = usize::try_from(random.below(waiting.len() as u64)).expect("small");
                        queue.cancel(waiting.remove(at).2);
                    }
                    _ => {
                        let time = now + random.below(width);
                        let ticket = queue.push(VirtualTime(time), number);
                        waiting.push((time, number, ticket));
                    }
                }
                assert_eq!(queue.len(), waiting.len());
            }
        }
    }

    #[test]
    fn the_end_of_time_can_be_waited_for() {
        let mut queue = Queue::new();
        queue.push(VirtualTime::MAX, "never");
        queue.push(VirtualTime(1), "soon");
        assert_eq!(queue.pop_until(VirtualTime(9)), Some((VirtualTime(1), "soon")));
        assert_eq!(queue.pop_until(VirtualTime(9)), None);
        assert_eq!(queue.pop_until(VirtualTime::MAX), Some((VirtualTime::MAX, "never")));
    }

    #[test]
    fn places_are_used_again() {
        let mut queue = Queue::new();
        for round in 0..10_000_u64 {
            queue.push(VirtualTime(round), round);
            let ticket = queue.push(VirtualTime(round + 500), round);
            queue.pop_until(VirtualTime(round));
            queue.cancel(ticket);
        }
        assert_eq!(queue.order.links.len(), 2);
    }
}
