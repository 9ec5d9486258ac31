//! Finds the history in a directory that Jepsen or Maelstrom has written.
//!
//! A user who passes `store`, `store/etcd` or `store/etcd/20240131T120000.000Z` means the history of a run in it. The
//! command only suggests that path, because a directory may hold many runs:
//!
//! ```text
//! error: cannot read `store`: it is a directory
//! hint: pass the history in it: store/latest/history.edn
//! ```

use std::path::{Path, PathBuf};

/// The files that hold a run's history, the most complete first.
const NAMES: [&str; 3] = ["history.edn", "history.edn.gz", "history.txt"];

/// A run is this far below the store: `store/TEST/TIME`.
const RUN_DEPTH: usize = 2;

/// Returns the history of the run in `directory`, or of the latest run below it.
pub(super) fn find_history(directory: &Path) -> Option<PathBuf> {
    search(directory, RUN_DEPTH)
}

fn search(directory: &Path, depth: usize) -> Option<PathBuf> {
    let own = NAMES.iter().map(|name| directory.join(name)).find(|path| path.is_file());
    if own.is_some() || depth == 0 {
        return own;
    }
    let entries = directory.read_dir().ok()?.flatten().map(|entry| entry.path());
    let histories = entries.filter_map(|path| search(&path, depth - 1));
    // Jepsen links `latest` to the last run, and names the runs by their times, so that name sorts after all of them.
    histories.max_by_key(|history| {
        (history.parent().and_then(Path::file_name).map(ToOwned::to_owned), history.clone())
    })
}
