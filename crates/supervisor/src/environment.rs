//! The fixed environment of hosts, and of node programs that ask for it.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::process::Command;

use anachron_sorted::SortedSet;

/// The variables whose values do not depend on the machine.
pub const CONSTANTS: [(&str, &str); 5] =
    [("LANG", "C.UTF-8"), ("TZ", "UTC"), ("USER", "anachron"), ("JAVA_TOOL_OPTIONS", ""), ("ERL_AFLAGS", "")];

/// The environment variables that programs inherit unchanged, because they locate other programs and libraries. Inheriting the
/// rest of the environment could change a run.
const INHERITED: [&str; 4] = ["LD_LIBRARY_PATH", "PYTHONPATH", "JAVA_HOME", "NODE_PATH"];

/// Returns `PATH` without its missing and repeated directories, padded to a multiple of 2,048 bytes with one that does not exist.
///
/// The size of the environment shifts a program's memory and with it the times of garbage collections, so a run would otherwise
/// differ between two shells that find the same programs.
fn padded_path() -> OsString {
    const UNIT: usize = 2_048;
    let inherited = env::var_os("PATH").unwrap_or("/usr/local/bin:/usr/bin:/bin".into());
    let mut seen = SortedSet::new();
    let is_useful = |directory: &PathBuf| {
        directory.is_relative() || directory.canonicalize().is_ok_and(|real| seen.insert(real))
    };
    let mut path = env::join_paths(env::split_paths(&inherited).filter(is_useful)).unwrap_or_default();
    path.push(":/nonexistent");
    path.push("/".repeat(path.len().next_multiple_of(UNIT) - path.len()));
    path
}

/// Pads an absolute path to a multiple of 256 bytes with at least eight leading slashes, for the same reason as `PATH`.
pub fn padded(path: impl AsRef<OsStr>) -> OsString {
    let length = path.as_ref().len();
    let mut padded = OsString::from("/".repeat((length + 8).next_multiple_of(256) - length));
    padded.push(path);
    padded
}

/// Returns the variables that locate this machine's programs and libraries.
pub fn search_paths() -> Vec<(OsString, OsString)> {
    let inherit = |name: &&str| Some((OsString::from(name), env::var_os(name)?));
    let mut variables: Vec<_> = INHERITED.iter().filter_map(inherit).collect();
    if cfg!(windows) {
        variables.extend(["PATH", "PATHEXT", "SYSTEMROOT", "APPDATA"].iter().filter_map(inherit));
    } else {
        variables.push(("PATH".into(), padded_path()));
        // `HOME` is the program's disk, so Python would not find the packages that the user has installed.
        variables.push(("PYTHONUSERBASE".into(), padded(env::home_dir().unwrap_or_default().join(".local"))));
    }
    variables
}

/// Makes a program start with the default action for every signal, even if its caller ignores some, as under `nohup`.
pub fn reset_signals(command: &mut Command) {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    crate::linux::kernel::reset_signals(command);
    let _ = command;
}

/// Makes a program start with the same umask and resource limits for every caller.
pub fn reset_limits(command: &mut Command) {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    crate::linux::kernel::reset_limits(command);
    let _ = command;
}
