//! Lists the commits that count as releases, and extracts their files.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::create_empty_dir;
use crate::step::run_command;

/// The commit of the last release.
pub(crate) const LAST_RELEASE: &str = "302b72062";

/// The commits of the other releases, oldest first.
pub(crate) const EARLIER_RELEASES: &[&str] = &[
    "7cbd060", "75e585e", "8f4f13f", "a9be2f9b", "8c6ad1e6", "250aee7e", "dceb7f4b", "09d7463a", "85231092",
    "78a96d8f", "90f53199", "2eaee26b",
];

/// Replaces `directory` with the files of a Git commit or tree. Returns `false` if the checkout does not contain it.
pub(crate) fn extract(root: &Path, tree: &str, directory: &Path) -> Result<bool, String> {
    create_empty_dir(directory)?;
    let archive = directory.with_extension("tar");
    let mut git = Command::new("git");
    git.current_dir(root).args(["archive", tree, "--output"]).arg(&archive).stderr(Stdio::null());
    if run_command(&mut git).is_err() {
        return Ok(false);
    }

    // The releases share their dependencies' builds. With `-m` the files are new, so Cargo does not reuse another release's
    // own crates.
    run_command(Command::new("tar").arg("-xmf").arg(&archive).arg("-C").arg(directory))?;
    let _ = fs::remove_file(&archive);
    Ok(true)
}
