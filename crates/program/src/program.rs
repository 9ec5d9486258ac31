//! A node program, and the command that starts it.

use std::env;
use std::ffi::OsString;
use std::path::{self, Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

use anachron_loader::quote;
use anachron_report::Style;
use anachron_report::notice::Notice;
use anachron_run::Report;
use anachron_scenario::{Change, Scenario};
use anachron_sorted::SortedMap;
use anachron_strategies::OptionDoc;
use anachron_vocabulary::Diagnostic;
use serde_json::Value as Json;

use super::timing::{Measurements, StartupTime};
use super::{Error, Progress, Topology, Workload};
use crate::runtime::{
    NodeEnvironment, ProgramConfig, Recording, START_INVARIANT, SharedState, StartError, check_support,
};

/// The results of trial runs, by workload and command line.
type StartupTimes = SortedMap<(&'static str, [String; 2]), StartupTime>;

/// A node program and its arguments.
#[derive(Clone, Debug)]
#[must_use]
pub struct Program {
    /// The path as it was given, for messages and replay commands.
    pub(super) name: PathBuf,
    path: PathBuf,
    pub(super) arguments: Vec<OsString>,
    /// The options of the program's strategy, which depend on its arguments.
    pub(super) options: Arc<OnceLock<&'static [OptionDoc]>>,
    /// The values of those options that come from the caller, and not from a file.
    pub(super) trusted_options: Vec<(String, Json)>,
    pub(super) startup_times: Arc<Mutex<StartupTimes>>,
    /// The results of the trial that replay commands carry, once it has run.
    pub(super) measured: Option<Measurements>,
    pub(super) progress: Progress,
    pub(super) environment: NodeEnvironment,
    /// Whether lockstep was requested.
    prefers_lockstep: bool,
    /// Whether the program runs in real time, which rules out lockstep.
    pub(super) is_live: bool,
}

impl Program {
    /// Finds a program. A bare name refers to the file in the current directory if there is one, and otherwise to a command in `PATH`.
    ///
    /// # Errors
    /// Fails if the program does not exist or is not an executable file.
    pub fn new(name: impl Into<PathBuf>) -> Result<Self, Error> {
        let name = name.into();
        let cannot_start = |reason: Diagnostic| Error::Start { path: name.clone(), reason };
        let path = if name.is_dir() {
            return Err(Error::Directory(name));
        } else if name.exists() {
            if !is_executable(&name) {
                return Err(cannot_start(
                    Diagnostic::new("permission denied")
                        .with_hint("make the file executable with `chmod +x`"),
                ));
            }
            path::absolute(&name).map_err(|error| cannot_start(error.to_string().into()))?
        } else if name.components().count() > 1 {
            return Err(Error::NotFound(name));
        } else if is_missing_from_path(&name) {
            return Err(cannot_start("program not found".into()));
        } else {
            name.clone()
        };
        Ok(Self { name, path, ..Self::placeholder() })
    }

    /// Returns a program that cannot start, for a test whose program is not known yet.
    pub(super) fn placeholder() -> Self {
        Self {
            name: PathBuf::new(),
            path: PathBuf::new(),
            arguments: Vec::new(),
            options: Arc::default(),
            trusted_options: Vec::new(),
            startup_times: Arc::default(),
            measured: None,
            progress: Progress::default(),
            environment: NodeEnvironment::default(),
            prefers_lockstep: false,
            is_live: false,
        }
    }

    /// Returns the program and those of its arguments that name files, such as a script.
    pub(super) fn files(&self) -> impl Iterator<Item = &Path> {
        self.arguments.iter().map(Path::new).chain([&*self.path]).filter(|path| path.is_file())
    }

    /// Returns the executable if it is a command in `PATH`.
    pub(super) fn interpreter(&self) -> Option<PathBuf> {
        if self.name.exists() {
            return None;
        }
        env::split_paths(&env::var_os("PATH")?)
            .map(|directory| directory.join(&self.name))
            .flat_map(|file| [file.with_added_extension(env::consts::EXE_EXTENSION), file])
            .find(|file| file.is_file())
    }

    /// Appends an argument.
    pub fn arg(self, argument: impl Into<OsString>) -> Self {
        self.args([argument])
    }

    /// Appends arguments.
    pub fn args(mut self, arguments: impl IntoIterator<Item: Into<OsString>>) -> Self {
        self.arguments.extend(arguments.into_iter().map(Into::into));
        self.options = Arc::default();
        self
    }

    /// Lets these changes give any value to the arguments that they name. A scenario can otherwise change only numbers.
    pub fn trust<'a>(mut self, changes: impl IntoIterator<Item = &'a Change>) -> Self {
        for Change { path, value } in changes {
            let name = path.rsplit('.').next().unwrap_or(path);
            self.trusted_options.push((name.to_owned(), value.clone()));
        }
        self
    }

    /// Returns this program with the values that a variant gives its arguments.
    pub fn with_values_of(mut self, variant: &anachron_scenario::Variant) -> Self {
        // The variant can omit a switch only if the command has it.
        let mut values = variant.strategy.options.clone();
        values.retain(|name, _| {
            super::arguments::named(&self.arguments).any(|named| named.name == name && named.value.is_some())
        });
        if let Ok(arguments) = super::arguments::apply(&self.arguments, &values, &self.trusted_options) {
            self.arguments = arguments;
        }
        self
    }

    /// Sets whether the program runs without the supervisor even where that is available. It must then take its clocks and
    /// its seed from the lockstep protocol. Elsewhere, as on macOS and Windows, it always must.
    pub fn lockstep(self, prefers_lockstep: bool) -> Self {
        Self { prefers_lockstep, ..self }
    }

    /// Sets whether nodes get fixed environment variables and limits, so that a run replays in another shell. They still inherit
    /// the variables that locate programs and libraries, such as `PATH`.
    pub fn clean_env(mut self, is_clean: bool) -> Self {
        self.environment.is_clean = is_clean;
        self
    }

    /// Sets an environment variable of the nodes. Without a value, they inherit it, and replay commands have only its name.
    pub fn env(mut self, name: &str, value: Option<&str>) -> Self {
        self.environment.variables.push((name.to_owned(), value.map(str::to_owned)));
        self
    }

    /// Returns a handle that displays the progress of this program's runs.
    pub fn progress(&self) -> Progress {
        self.progress.clone()
    }

    pub(super) fn is_lockstep(&self) -> bool {
        !self.is_live && (self.prefers_lockstep || check_support().is_err())
    }

    /// Explains why the program runs in lockstep, if this platform normally has a supervisor and lockstep was not requested.
    pub fn lockstep_notice(&self) -> Option<Notice> {
        if self.is_live || self.prefers_lockstep || !cfg!(all(target_os = "linux", target_arch = "x86_64")) {
            return None;
        }
        let cause = match check_support().err()? {
            StartError::NoCell(cause) => cause,
            error => error.diagnostic(),
        };
        Some(Notice::note(
            "lockstep",
            format!("using `--lockstep`, because the supervisor is unavailable: {cause}"),
        ))
    }

    /// Returns the two parts of a command line that select this program: its options, such as
    /// ` --lockstep --bin python3`, and its arguments, such as ` -- node.py`.
    pub fn command_line(&self, style: Style) -> [String; 2] {
        let words: Vec<String> = self.arguments.iter().map(|argument| quote(argument, style)).collect();
        let arguments = if words.is_empty() { String::new() } else { format!(" -- {}", words.join(" ")) };
        let mut mode = String::from(if self.is_lockstep() { " --lockstep" } else { "" });
        if self.environment.is_clean {
            mode += " --clean-env";
        }
        for (name, value) in &self.environment.variables {
            let variable = value.as_ref().map_or_else(|| name.clone(), |value| format!("{name}={value}"));
            mode += " --env ";
            mode += &quote(variable.as_ref(), style);
        }
        if let Some(measured) = self.measured {
            mode += " --trial ";
            mode += &measured.to_string();
        }
        [format!("{mode} --bin {}", quote(self.name.as_os_str(), style)), arguments]
    }

    /// Checks that the nodes of a run started. A missing interpreter, for example, is only detected at that point.
    ///
    /// # Errors
    /// Returns [`Error::Start`] if a node did not start.
    pub fn ensure_started(&self, report: &Report<'_>) -> Result<(), Error> {
        let failure = report
            .run()
            .trial
            .invariant_violations()
            .find(|violation| violation.invariant == START_INVARIANT);
        failure.map_or(Ok(()), |failure| {
            Err(Error::Start { path: self.name.clone(), reason: failure.text.clone().into() })
        })
    }

    /// Fails if a node of a run could not be started.
    pub(super) fn check_start(&self, shared_state: &SharedState) -> Result<(), Error> {
        let path = self.name.clone();
        match shared_state.start_error() {
            Some(reason) if shared_state.lacks_virtual_time() => Err(Error::Unsupported { path, reason }),
            Some(reason) => Err(Error::Start { path, reason }),
            None => Ok(()),
        }
    }

    /// Returns the configuration of the nodes.
    pub(super) fn node_config(
        &self,
        scenario: &Scenario,
        workload: Workload,
        topology: Topology,
        recording: Option<Recording>,
    ) -> Result<ProgramConfig, String> {
        if !scenario.initial_by_key.is_empty() {
            return Err("node programs do not support per-key initial values".to_owned());
        }
        let nodes = scenario.cluster.nodes.clone();
        Ok(ProgramConfig {
            program: self.path.clone(),
            arguments: self.arguments.clone(),
            workload,
            topology: (workload == Workload::Broadcast).then(|| topology.neighbours(&nodes)),
            nodes,
            keys: scenario.keys.clone(),
            initial: scenario.initial.clone(),
            latency: scenario.cluster.network.between_nodes.latency.clone(),
            tape: recording,
        })
    }
}

#[cfg(unix)]
fn is_executable(path: &Path) -> bool {
    use nix::unistd::{AccessFlags, access};
    access(path, AccessFlags::X_OK).is_ok()
}

#[cfg(not(unix))]
fn is_executable(_: &Path) -> bool {
    true
}

/// Returns whether no directory in `PATH` contains `command`. Always returns false on Windows, which also
/// tries file extensions.
fn is_missing_from_path(command: &Path) -> bool {
    // Without `PATH`, the C library searches some of these directories.
    let path = env::var_os("PATH").unwrap_or_else(|| "/usr/local/bin:/bin:/usr/bin".into());
    cfg!(unix) && !env::split_paths(&path).any(|directory| directory.join(command).exists())
}
