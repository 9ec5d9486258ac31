//! A node's clocks during one step, and the record of which ones the step has read.

use std::sync::atomic::{AtomicBool, Ordering};

use anachron_vocabulary::VirtualTime;

/// The clocks that a step has read. The flags are atomic only so that a [`Context`](crate::Context) is `Sync`.
#[derive(Default)]
pub struct ClockReads {
    monotonic: AtomicBool,
    wall: AtomicBool,
}

impl ClockReads {
    /// Returns whether the step has read the wall clock.
    #[inline]
    pub fn has_wall(&self) -> bool {
        self.wall.load(Ordering::Relaxed)
    }

    /// Returns whether the step has read the monotonic clock.
    #[inline]
    pub fn has_monotonic(&self) -> bool {
        self.monotonic.load(Ordering::Relaxed)
    }
}

/// The clocks of a step. A wrapped replica gets a copy, so that only its own reads count.
#[derive(Clone, Copy)]
#[allow(missing_docs)] // the names document the fields
pub struct StepClocks<'a> {
    pub monotonic: VirtualTime,
    pub wall: i64,
    pub reads: Option<&'a ClockReads>,
}

impl StepClocks<'_> {
    /// Returns the monotonic clock, and records the read.
    #[inline]
    pub fn read_monotonic(&self) -> VirtualTime {
        if let Some(reads) = self.reads {
            reads.monotonic.store(true, Ordering::Relaxed);
        }
        self.monotonic
    }

    /// Returns the wall clock, and records the read.
    #[inline]
    pub fn read_wall(&self) -> i64 {
        if let Some(reads) = self.reads {
            reads.wall.store(true, Ordering::Relaxed);
        }
        self.wall
    }
}
