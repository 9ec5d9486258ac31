//! Checks a large file of register or queue operations without holding it in memory.

use std::fs::{File, Metadata};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anachron_budget::large_file::{HistorySize, LargeFileVerdict, check_large_file};
use anachron_formats::{Note, parse_with};

use super::excerpt::confirm_violation;
use super::memory::{SMALL_HISTORY_BYTES, Shares};
use super::{
    INFERENCE_BYTES, has_default_field_names, infer_options, json_lines_options, needs_entire_history,
    size_threshold,
};
use crate::check::{Checker, Model, Phase, Report};

/// Smaller files are read in full, so that a pass has a certificate.
const LARGE_FILE_BYTES: usize = 64 << 20;
/// Loading and checking a file of short lines takes up to this many times its size.
const LOAD_FACTOR: usize = 10;
/// The divisor that converts the size threshold to a number of operations. A file with a violation and at most
/// that many operations is read in full, so that the explanation uses the entire history.
const BYTES_PER_OPERATION: u64 = 256;

/// The result of [`Checker::check_large_file`].
#[derive(Debug)]
#[must_use]
#[non_exhaustive]
pub struct LargeFile {
    /// A report on an excerpt that is not linearizable, or `None` if the history is linearizable.
    pub violation: Option<Report>,
    /// The chosen or inferred model.
    pub model: Model,
    /// The number of operations.
    pub operations: u64,
    /// The number of operations of unknown outcome.
    pub unknown: u64,
    /// The number of clients.
    pub clients: usize,
    /// The number of objects.
    pub objects: usize,
    /// The time spent reading and checking the file, excluding the explanation of a violation.
    pub elapsed: Duration,
    pub(crate) location: FileLocation,
    pub(crate) note: Option<Note>,
}

/// A large file that has been checked. The HTML report reads it again.
#[derive(Clone, Debug)]
#[cfg_attr(not(feature = "html"), allow(dead_code))]
pub(crate) struct FileLocation {
    pub(crate) path: PathBuf,
    pub(crate) size: HistorySize,
}

impl Checker {
    /// Checks a JSON Lines file of at least 64 MiB with about 25 bytes of memory per register operation, or 40 per queue operation.
    /// A smaller file also counts as large if it exceeds a tenth of the [memory limit](Self::memory).
    ///
    /// Returns `None` if the file has to be read in full: it is small, unreadable or in another format, its model is not a register or
    /// queue with unique values, it uses custom field names, or a setting needs the entire history. An interrupt also gives `None`,
    /// as does a violation that an excerpt cannot confirm or whose history has few enough operations to be explained in full.
    pub fn check_large_file(&self, path: impl AsRef<Path>) -> Option<LargeFile> {
        let loadable = self.limits.memory.max(SMALL_HISTORY_BYTES) / LOAD_FACTOR;
        let (path, threshold) = (path.as_ref(), size_threshold(LARGE_FILE_BYTES).min(loadable) as u64);
        let len = path.metadata().ok().filter(Metadata::is_file)?.len();
        if len < threshold || needs_entire_history(self) || !has_default_field_names(self) {
            return None;
        }
        let start = Instant::now();
        self.notify_phase(Phase::Verdict);
        let mut prefix = Vec::new();
        File::open(path).ok()?.take(INFERENCE_BYTES as u64).read_to_end(&mut prefix).ok()?;
        let options = infer_options(self, &prefix).ok()?;
        let (model, memory) = (options.model, Shares::of(self.limits.memory).total);
        let (verdict, note) =
            check_large_file(|| File::open(path), &options, memory, self.interrupt).ok()??;
        let (counts, violation) = match verdict {
            LargeFileVerdict::Linearizable(counts) => (counts, None),
            LargeFileVerdict::Shown(counts, _)
                if counts.operations <= threshold / BYTES_PER_OPERATION && len <= loadable as u64 =>
            {
                return None;
            }
            LargeFileVerdict::Shown(counts, lines) => {
                let excerpt = parse_with(&lines, &json_lines_options(self)).ok()?;
                let limits = confirm_violation(self, &excerpt.history, &options, self.limits)?;
                (counts, Some((excerpt, limits)))
            }
        };
        let elapsed = start.elapsed();
        let location = FileLocation { path: path.to_owned(), size: counts };
        let violation = violation
            .map(|(excerpt, limits)| self.check_excerpt(excerpt, options, limits))
            .transpose()
            .ok()?
            .map(|report| report.with_large_file(location.clone()));
        let HistorySize { operations, unknown, clients, objects } = counts;
        Some(LargeFile { violation, model, operations, unknown, clients, objects, elapsed, location, note })
    }
}
