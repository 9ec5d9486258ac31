//! Scheduled faults, and the effect of a crash on unsynced records.

use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::Fault;

/// A fault with its start and end times.
#[derive(Clone, PartialEq, Debug)]
pub struct ScheduledFault {
    /// The start time.
    pub at: VirtualTime,
    /// The end time, or `None` if the fault never ends or is instantaneous, like a clock step.
    pub until: Option<VirtualTime>,
    /// The fault.
    pub fault: Fault,
    /// The label in timelines.
    pub label: String,
}

impl ScheduledFault {
    /// Returns the fault to start at `now` if this is a [`Fault::Acknowledged`] and `count`, the number of
    /// acknowledged writes, has reached its threshold. `words` are the random words for sampling its
    /// duration.
    pub fn try_trigger(&self, count: u32, now: VirtualTime, words: [u64; 2]) -> Option<Self> {
        let Fault::Acknowledged { writes, lasting, fault } = &self.fault else { return None };
        let duration = lasting.as_ref().map(|lasting| lasting.sample(words).max(VirtualDuration::nanos(1)));
        let until = duration.map(|duration| now + duration);
        (count >= *writes).then(|| Self {
            at: now,
            until,
            fault: Fault::clone(fault),
            label: self.label.clone(),
        })
    }

    /// Samples the start time (two random words) and duration (two more) of a [`Fault::AtRandom`]. Returns
    /// any other fault unchanged.
    #[must_use]
    pub fn sample_times(&self, words: [u64; 4]) -> Self {
        let Fault::AtRandom { after, lasting, fault } = &self.fault else { return self.clone() };
        let at = self.at + after.sample([words[0], words[1]]);
        let duration = lasting.as_ref().map(|lasting| lasting.sample([words[2], words[3]]));
        let until = duration.map(|duration| at + duration.max(VirtualDuration::nanos(1)));
        Self { at, until, fault: Fault::clone(fault), label: self.label.clone() }
    }
}

/// The effect of a crash on records that were appended but not synced.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum UnsyncedTail {
    /// All are lost.
    #[default]
    Lose,
    /// All survive, because the operating system happened to write them back.
    Keep,
    /// A prefix of random length survives.
    Prefix,
    /// A prefix of random length survives, followed by a partly written record.
    Torn,
    /// All but the last survive, as when a full or faulty disk rejects the last write.
    AllButLast,
    /// All survive except an arbitrary one whose write failed. The survivors are still unsynced.
    AllButOne,
    /// An arbitrary subset survives, because a disk may reorder writes. The survivors are still unsynced, so
    /// the next crash can lose them.
    Any,
}

impl UnsyncedTail {
    /// All variants, with their names in scenario files.
    pub const ALL: [(&'static str, Self); 7] = [
        ("lose", Self::Lose),
        ("keep", Self::Keep),
        ("prefix", Self::Prefix),
        ("torn", Self::Torn),
        ("all-but-last", Self::AllButLast),
        ("all-but-one", Self::AllButOne),
        ("any", Self::Any),
    ];
}
