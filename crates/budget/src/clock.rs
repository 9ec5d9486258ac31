//! The clock by which checks are timed.
//!
//! The WebAssembly module has no imports, and so no clock. There, time advances with each reading instead. A search reads the
//! clock at regular intervals of work, so time limits still bound it.

#[cfg(not(all(target_family = "wasm", target_os = "unknown")))]
pub use std::time::Instant;

#[cfg(all(target_family = "wasm", target_os = "unknown"))]
pub use counted::Instant;

#[cfg(all(target_family = "wasm", target_os = "unknown"))]
mod counted {
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::time::Duration;

    const MICROSECONDS_PER_READING: u64 = 50;

    static MICROSECONDS: AtomicU64 = AtomicU64::new(0);

    /// A stand-in for `std::time::Instant`.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
    pub struct Instant(Duration);

    impl Instant {
        /// Advances the clock, and returns its time.
        pub fn now() -> Self {
            Self(Duration::from_micros(MICROSECONDS.fetch_add(MICROSECONDS_PER_READING, Ordering::Relaxed)))
        }

        /// Returns the time since this instant.
        pub fn elapsed(self) -> Duration {
            Self::now().saturating_duration_since(self)
        }

        /// Returns the time since `earlier`, or zero if that is later.
        pub fn saturating_duration_since(self, earlier: Self) -> Duration {
            self.0.saturating_sub(earlier.0)
        }

        /// Returns the instant after `duration`, unless that overflows.
        pub fn checked_add(self, duration: Duration) -> Option<Self> {
            self.0.checked_add(duration).map(Self)
        }
    }

    impl std::ops::Add<Duration> for Instant {
        type Output = Self;

        fn add(self, duration: Duration) -> Self {
            Self(self.0 + duration)
        }
    }
}
