//! Deprecated aliases of released names.

#![allow(deprecated, missing_docs, clippy::pedantic)]

pub(crate) mod check {
    #[deprecated(since = "0.1.0", note = "renamed to `check_history`")]
    #[doc(hidden)]
    pub fn judge(
        history: &anachron_history::History,
        options: &anachron_checker::CheckOptions,
        limits: crate::check::Limits,
        interrupted: &std::sync::atomic::AtomicBool,
    ) -> Result<anachron_checker::HistoryVerdict, anachron_checker::InvalidOperation> {
        crate::check::check_history(history, options, limits, interrupted)
    }
}

pub(crate) mod large_file {
    #[deprecated(since = "0.1.0", note = "renamed to `HistorySize`")]
    #[doc(hidden)]
    pub type Counted = crate::large_file::HistorySize;

    #[deprecated(since = "0.1.0", note = "renamed to `LargeFileVerdict`")]
    #[doc(hidden)]
    pub use crate::large_file::LargeFileVerdict as Long;

    #[deprecated(since = "0.1.0", note = "renamed to `check_large_file`")]
    #[doc(hidden)]
    pub fn judge_long<T: std::io::Read + Send>(
        open: impl Fn() -> std::io::Result<T>,
        options: &anachron_checker::CheckOptions,
        memory: usize,
        interrupted: &std::sync::atomic::AtomicBool,
    ) -> std::io::Result<Option<crate::large_file::LargeFileVerdict>> {
        crate::large_file::check_large_file(open, options, memory, interrupted)
    }
}

pub(crate) mod memory {
    #[deprecated(since = "0.1.0", note = "renamed to `ARENA_MAX_VAR`")]
    #[doc(hidden)]
    pub const ARENAS: &str = crate::memory::ARENA_MAX_VAR;

    #[deprecated(since = "0.1.0", note = "renamed to `can_read_history`")]
    #[doc(hidden)]
    pub fn is_enough_to_read(file_bytes: usize) -> bool {
        crate::memory::can_read_history(file_bytes)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `should_share_arena`")]
    #[doc(hidden)]
    pub fn is_space_for_arenas_short(threads: usize) -> bool {
        crate::memory::should_share_arena(threads)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `memory_allowance`")]
    #[doc(hidden)]
    pub fn most_memory() -> usize {
        crate::memory::memory_allowance()
    }
}
