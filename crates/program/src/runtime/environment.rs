//! Builds the command that starts a node, with its environment variables, limits and signals.
//!
//! To keep runtimes from creating files that affect later runs, Anachron starts nodes with `PYTHONDONTWRITEBYTECODE=1`,
//! `JAVA_TOOL_OPTIONS=-XX:-UsePerfData` and `DOTNET_EnableDiagnostics=0`.
//!
//! Nodes never inherit ignored signals.
//!
//! # Differences from Maelstrom
//!
//! - CPUs
//!   - Maelstrom: Those of the machine.
//!   - Anachron: Two, although one thread runs at a time. A runtime that also reads its container's CPU quota may see only one.
//! - Environment
//!   - Maelstrom: Inherited.
//!   - Anachron: Variables of the terminal session, such as `TERM`, are removed.
//! - Working directory
//!   - Maelstrom: The system's temporary directory.
//!   - Anachron: The current directory.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Command;

use anachron_supervisor::diagnostics::log_path;
use anachron_supervisor::environment::{CONSTANTS, padded, reset_limits, reset_signals, search_paths};

use crate::runtime::ProgramConfig;

/// Environment variables that differ between terminal sessions. The environment affects a program's memory
/// layout, so they would change the behaviour of a program that depends on addresses.
const SESSION_VARIABLES: [&str; 21] = [
    "_",
    "COLUMNS",
    "LINES",
    "OLDPWD",
    "SHLVL",
    "SSH_CLIENT",
    "SSH_CONNECTION",
    "SSH_TTY",
    "TERM",
    "WINDOWID",
    "XDG_SESSION_ID",
    "TMUX",
    "TMUX_PANE",
    "STY",
    "GPG_TTY",
    "COLORTERM",
    "TERM_PROGRAM",
    "TERM_PROGRAM_VERSION",
    "TERM_SESSION_ID",
    "GNOME_TERMINAL_SCREEN",
    "WT_SESSION",
];

/// What nodes take from their caller's environment. By default, they inherit it.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub(crate) struct NodeEnvironment {
    /// Whether nodes get fixed variables and limits instead, as the hosts of a cluster do.
    pub is_clean: bool,
    /// Further variables, of which later ones override earlier ones. One without a value has the caller's.
    pub variables: Vec<(String, Option<String>)>,
}

impl NodeEnvironment {
    /// Returns the command for a node whose files are in `disk`.
    pub(crate) fn command(&self, config: &ProgramConfig, disk: Option<&Path>) -> Command {
        let mut command = Command::new(&config.program);
        command.args(&config.arguments);
        reset_signals(&mut command);
        if self.is_clean {
            start_clean(&mut command, disk);
        } else {
            inherit(&mut command, disk);
        }
        for (name, value) in &self.variables {
            if let Some(value) = value.as_ref().map(OsString::from).or_else(|| env::var_os(name)) {
                command.env(name, &value);
                redirect_sanitizer(&mut command, name.as_ref(), value);
            }
        }
        command
    }
}

fn start_clean(command: &mut Command, disk: Option<&Path>) {
    reset_limits(command);
    // Python ignores an empty hash seed, and lockstep replaces it.
    command.env_clear().envs(CONSTANTS).envs(search_paths()).env("PYTHONHASHSEED", "");
    if let Some(disk) = disk {
        // Otherwise the length of the caller's `TMPDIR` would shift the program's memory.
        let disk = if cfg!(unix) { padded(disk) } else { disk.into() };
        command.envs(["ANACHRON_DISK", "HOME", "TMPDIR"].map(|name| (name, &disk)));
    }
}

fn inherit(command: &mut Command, disk: Option<&Path>) {
    for (name, value) in env::vars_os() {
        if name.to_str().is_some_and(|name| SESSION_VARIABLES.contains(&name)) {
            command.env_remove(name);
        } else {
            redirect_sanitizer(command, &name, value);
        }
    }
    command.envs(disk.map(|directory| ("ANACHRON_DISK", directory)));
}

/// Overrides a variable that sends a sanitizer's report to a file, where it would go unnoticed.
fn redirect_sanitizer(command: &mut Command, name: &OsStr, mut value: OsString) {
    if log_path(&name.to_string_lossy(), &value.to_string_lossy()).is_some() {
        // The last setting of an option counts.
        value.push(" log_path=stderr");
        command.env(name, value);
    }
}
