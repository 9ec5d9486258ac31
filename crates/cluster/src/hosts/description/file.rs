//! Parses and validates a cluster file. `docs/cluster-file.md` describes the format.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anachron_checker::Guarantee;
use anachron_scenario::ScenarioError;
use anachron_vocabulary::{Diagnostic, NodeId, VirtualDuration};
use serde::Deserialize;
use toml::{Spanned, Table};

use super::corruption;
use super::errors::{Diagnostics, choose};
use super::fault_settings::{Background, FaultSettings, RawAction, resolve_actions, resolve_fault_names};
use super::known::{self, KnownFailure, RawKnown};
use super::plan::Plan;
use super::root::RootSource;
use super::servers::{self, CLIENT_HOST, RawServer, Server};
use super::times::{Times, parse_date};
use super::workload::{RawClients, Workload};
use super::{generator, schedule};

/// The top-level fields whose value is a duration.
const DURATION_FIELDS: [&str; 7] =
    ["duration", "timeout", "latency", "clock_skew", "boot_timeout", "recovery_timeout", "settle"];

/// The default of `settle` for a `test`, which expects the servers to be ready.
const TEST_SETTLE: VirtualDuration = VirtualDuration::secs(10);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawFile {
    directory: Option<Spanned<PathBuf>>,
    root: Option<Spanned<PathBuf>>,
    seed: Option<u64>,
    start_date: Option<Spanned<toml::Value>>,
    boot_timeout: Option<Spanned<String>>,
    recovery_timeout: Option<Spanned<String>>,
    settle: Option<Spanned<String>>,
    duration: Option<Spanned<String>>,
    timeout: Option<Spanned<String>>,
    latency: Option<Spanned<String>>,
    clock_skew: Option<Spanned<String>>,
    #[serde(default)]
    faults: Vec<Spanned<String>>,
    background: Option<Vec<Spanned<String>>>,
    max_down: Option<u16>,
    #[serde(default)]
    schedule: Vec<Spanned<Table>>,
    #[serde(default)]
    actions: BTreeMap<Spanned<String>, RawAction>,
    #[serde(default)]
    known: BTreeMap<String, RawKnown>,
    journal: Option<Spanned<String>>,
    preempt: Option<Spanned<String>>,
    #[serde(default)]
    env: BTreeMap<Spanned<String>, Spanned<toml::Value>>,
    #[serde(default)]
    servers: BTreeMap<Spanned<String>, RawServer>,
    clients: Spanned<RawClients>,
}

#[derive(Clone, Debug)]
pub(super) enum ClientProgram {
    /// The absolute path of a Python file, a colon, and the name of a client class in it.
    Python(String),
    Shell(String),
}

/// A valid cluster file.
#[derive(Clone, Debug)]
pub(crate) struct ClusterFile {
    /// The file as it was written.
    pub(super) table: Table,
    /// The absolute path of the directory against which relative paths are resolved.
    pub directory: PathBuf,
    /// The seed to use by default.
    pub seed: Option<u64>,
    /// The starting date and the time limits.
    pub times: Times,
    /// The failures that do not fail a run.
    pub known: Vec<KnownFailure>,
    pub(super) faults: FaultSettings,
    pub(super) has_writeback_journal: bool,
    /// Whether the servers' threads are preempted in even seeds, and in odd ones.
    pub(super) preempts: [bool; 2],
    pub(super) variables: BTreeMap<String, String>,
    pub(super) servers: Vec<Server>,
    pub(super) client: ClientProgram,
    pub(super) client_root: Option<RootSource>,
    /// The number of clients.
    pub(super) clients: u16,
    /// The total number of operations per second.
    pub(super) rate: f64,
    /// What the clients do, and what they may observe.
    pub workload: Workload,
}

impl ClusterFile {
    /// Parses the text of a cluster file. `directory` is the absolute path of the directory that contains the file.
    ///
    /// # Errors
    /// Returns every error in the file.
    pub(crate) fn parse(text: &str, directory: &Path) -> Result<Self, Vec<ScenarioError>> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let mut errors = Diagnostics::new(text);
        match text.parse().and_then(|table| Ok((table, toml::from_str(text)?))) {
            Ok((table, raw)) => {
                let file = Self::resolve(table, &raw, directory, &mut errors);
                if let Some(fault) =
                    raw.faults.first().filter(|_| errors.is_empty() && !generator::can_generate(&file.faults))
                {
                    let hint = "`isolate` needs several servers, corruption needs three, and crashes and pauses need `max_down` to be at least 1";
                    errors.add(
                        fault.span(),
                        Diagnostic::new("none of these faults can occur in this cluster").with_hint(hint),
                    );
                }
                if let Some(fault) = raw
                    .faults
                    .first()
                    .filter(|_| errors.is_empty() && corruption::is_impossible(&file.faults))
                {
                    let hint = "it damages a minority of a group, so `count` must be at least 3, and the schedule must not damage the `leader`; otherwise, put it in `schedule`";
                    errors.add(
                        fault.span(),
                        Diagnostic::new("random corruption cannot occur in this cluster").with_hint(hint),
                    );
                }
                if errors.is_empty() {
                    return Ok(file);
                }
            }
            Err(error) => {
                let span = error.span().unwrap_or_default();
                let line = text[..span.start].rsplit('\n').next().unwrap_or_default();
                let is_duration = DURATION_FIELDS.contains(&line.trim_matches([' ', '\t', '=']));
                let hint = is_duration
                    .then(|| "a duration is a string with a unit, such as \"10s\" or \"5ms\"".to_owned());
                errors.add(span, Diagnostic::new(error.message()).with_hints(hint));
            }
        }
        Err(errors.finish())
    }

    /// Overrides a variable in the `env` table.
    ///
    /// # Errors
    /// Returns the names of the variables if there is no such one.
    pub(crate) fn set_variable(&mut self, name: &str, value: &str) -> Result<(), Vec<String>> {
        let Some(entry) = self.variables.get_mut(name) else {
            return Err(self.variables.keys().cloned().collect());
        };
        value.clone_into(entry);
        Ok(())
    }

    /// Overrides the expected guarantee.
    ///
    /// # Errors
    /// Fails if the guarantee does not apply to the model, or if the client prints no history.
    pub(crate) fn set_guarantee(&mut self, guarantee: Guarantee) -> Result<(), Diagnostic> {
        self.workload.set_guarantee(guarantee)?;
        // The table identifies the test in a sweep file, and a shrunk file is written from it.
        if let Some(toml::Value::Table(clients)) = self.table.get_mut("clients") {
            clients.insert("expect".to_owned(), guarantee.to_string().into());
        }
        Ok(())
    }

    /// Returns a text with every field and variable, which does not depend on the file's comments and layout.
    pub(crate) fn canonical_text(&self) -> String {
        format!("{}{:?}", self.table, self.variables)
    }

    /// Returns the number of servers.
    pub(crate) fn server_count(&self) -> usize {
        self.servers.len()
    }

    /// Returns the host called `name`.
    ///
    /// # Errors
    /// Returns a message that lists the hosts.
    pub(crate) fn find_host(&self, name: &str) -> Result<NodeId, Diagnostic> {
        let names = self.servers.iter().map(|server| &*server.name).chain([CLIENT_HOST]);
        choose("host", name, names.zip((0..).map(NodeId)))
    }

    /// Returns the path of the Python file that defines the client class, or `None` if the client is a shell command.
    pub(crate) fn python_file(&self) -> Option<&str> {
        match &self.client {
            ClientProgram::Python(class) => Some(class.rsplit_once(':')?.0),
            ClientProgram::Shell(_) => None,
        }
    }

    /// Returns whether the client is a Python class that runs with the machine's interpreter.
    pub(crate) fn needs_python(&self) -> bool {
        self.python_file().is_some() && self.client_root.as_ref().is_none_or(RootSource::is_machine)
    }

    /// Returns the hosts' roots other than the machine's own.
    pub(crate) fn images(&self) -> impl Iterator<Item = &Path> {
        let roots = self.servers.iter().map(|server| &server.root).chain([&self.client_root]).flatten();
        roots.filter(|root| !root.is_machine()).map(|root| &*root.directory)
    }

    /// Returns the plan of one seed.
    pub(crate) fn plan(&self, seed: u64) -> Plan {
        generator::plan(&self.faults, seed)
    }

    fn resolve(table: Table, raw: &RawFile, base: &Path, errors: &mut Diagnostics<'_>) -> Self {
        let find = |path: &PathBuf| {
            base.join(path)
                .canonicalize()
                .map_err(|error| format!("cannot open the directory: {error}").into())
        };
        let directory = errors
            .convert(raw.directory.as_ref(), find)
            .or(base.canonicalize().ok())
            .unwrap_or(base.to_owned());
        let find_root = |path: &PathBuf| RootSource::resolve(&directory.join(path));
        let root = errors.convert(raw.root.as_ref(), find_root);
        let servers = servers::resolve(&raw.servers, &directory, root.as_ref(), errors);
        let faults = resolve_faults(raw, &servers, table.contains_key("schedule"), errors);
        let journal = |name: &String| choose("journal mode", name, [("ordered", false), ("writeback", true)]);
        let settings = [("never", [false; 2]), ("odd-seeds", [false, true]), ("always", [true; 2])];
        let preempt = |name: &String| choose("preemption setting", name, settings);
        if let Some(fault) = raw.faults.first().filter(|_| servers.is_empty()) {
            errors.add(
                fault.span(),
                Diagnostic::new("there are no servers to inject faults into")
                    .with_hint("add a `[servers.NAME]` table"),
            );
        }
        let clients = raw.clients.get_ref();
        let client = resolve_client(&raw.clients, &directory, errors);
        let is_python = clients.python.is_some();
        // A Python client needs the machine's interpreter and libraries, unless it is given an image of its own.
        let client_root = errors
            .convert(clients.root.as_ref(), find_root)
            .or(root.filter(|root| !is_python || root.is_machine()));
        let timeouts = [&raw.boot_timeout, &raw.recovery_timeout]
            .map(|timeout| errors.duration(timeout.as_ref(), VirtualDuration::secs(1)));
        let count = |&count: &u16| {
            (1..=500).contains(&count).then_some(count).ok_or("the count must be between 1 and 500".into())
        };
        let rate = |&rate: &f64| {
            (rate > 0.0 && rate.is_finite()).then_some(rate).ok_or("the rate must be positive".into())
        };
        let epoch = errors.convert(raw.start_date.as_ref(), parse_date);
        let settle = errors.duration(raw.settle.as_ref(), VirtualDuration::ZERO);
        let settle = settle.or(clients.test.as_ref().map(|_| TEST_SETTLE));
        Self {
            seed: raw.seed,
            times: Times::new(timeouts, epoch, settle, is_python),
            known: known::resolve(&raw.known, errors),
            client_root,
            faults,
            has_writeback_journal: errors.convert(raw.journal.as_ref(), journal).unwrap_or(false),
            preempts: errors.convert(raw.preempt.as_ref(), preempt).unwrap_or([false, true]),
            variables: raw
                .env
                .iter()
                .filter_map(|(name, value)| resolve_variable(name, value, errors))
                .collect(),
            client: client.unwrap_or(ClientProgram::Shell(String::new())),
            clients: errors.convert(clients.count.as_ref(), count).unwrap_or(5),
            rate: errors.convert(clients.rate.as_ref(), rate).unwrap_or(50.0),
            workload: Workload::resolve(clients, errors),
            servers,
            table,
            directory,
        }
    }
}

fn resolve_faults(
    raw: &RawFile,
    servers: &[Server],
    has_schedule: bool,
    errors: &mut Diagnostics<'_>,
) -> FaultSettings {
    let millisecond = VirtualDuration::millis(1);
    let duration = errors.duration(raw.duration.as_ref(), millisecond).unwrap_or(VirtualDuration::secs(20));
    let group_sizes = servers.chunk_by(|_, next| next.number > 1).map(<[_]>::len).collect();
    let servers: Vec<String> = servers.iter().map(|server| server.name.clone()).collect();
    let defined_actions = resolve_actions(&raw.actions, errors);
    let (types, actions) = resolve_fault_names(&raw.faults, &defined_actions, errors);
    let parse = |name: &String| choose("background fault", name, Background::ALL);
    let background = match &raw.background {
        Some(names) => names.iter().filter_map(|name| errors.convert(Some(name), parse)).collect(),
        // A file with only a schedule asks for exactly those faults. If it also has a seed, it may be a failure that an earlier
        // release has saved, which always split sends.
        None if has_schedule && raw.faults.is_empty() => {
            raw.seed.map(|_| Background::SplitSends).into_iter().collect()
        }
        None => Background::ALL.map(|(_, fault)| fault).into(),
    };
    FaultSettings {
        duration,
        timeout: errors.duration(raw.timeout.as_ref(), millisecond).unwrap_or(VirtualDuration::secs(2)),
        latency: errors.duration(raw.latency.as_ref(), VirtualDuration::micros(10)).unwrap_or(millisecond),
        clock_skew: errors.duration(raw.clock_skew.as_ref(), VirtualDuration::ZERO).unwrap_or_default(),
        types,
        max_down: raw.max_down,
        actions,
        schedule: schedule::parse(&raw.schedule, &servers, &defined_actions, duration, errors),
        background,
        listed: raw.faults.iter().map(ToString::to_string).collect(),
        servers,
        group_sizes,
    }
}

fn resolve_client(
    table: &Spanned<RawClients>,
    directory: &Path,
    errors: &mut Diagnostics<'_>,
) -> Option<ClientProgram> {
    let RawClients { python, run, test, .. } = table.get_ref();
    match (python, run, test.as_ref().map(Spanned::get_ref)) {
        (Some(class), None, None) => errors.convert(Some(class), |class| resolve_class(class, directory)),
        (None, Some(command), None) | (None, None, Some(command)) => {
            Some(ClientProgram::Shell(command.clone()))
        }
        _ => {
            let hint = "for example, `python = \"client.py:Store\"`";
            errors.add(
                table.span(),
                Diagnostic::new("the clients need exactly one of `python`, `run` and `test`").with_hint(hint),
            );
            None
        }
    }
}

fn resolve_class(class: &str, directory: &Path) -> Result<ClientProgram, Diagnostic> {
    let (file, name) =
        class.rsplit_once(':').ok_or("expected a file and a class, such as `client.py:Store`")?;
    let path = directory.join(file);
    if path.is_file() {
        Ok(ClientProgram::Python(format!("{}:{name}", path.display())))
    } else {
        Err(format!("`{}` not found", path.display()).into())
    }
}

fn resolve_variable(
    name: &Spanned<String>,
    value: &Spanned<toml::Value>,
    errors: &mut Diagnostics<'_>,
) -> Option<(String, String)> {
    let is_name =
        |name: &String| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    let name = errors.convert(Some(name), |name| {
        is_name(name).then(|| name.clone()).ok_or("invalid name for an environment variable".into())
    });
    name.zip(errors.convert(Some(value), |value| match value {
        toml::Value::String(text) => Ok(text.clone()),
        toml::Value::Array(_) | toml::Value::Table(_) => {
            Err("expected a string, a number or a boolean".into())
        }
        other => Ok(other.to_string()),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENTS: &str = "[clients]\nrun = 'true'\n";

    fn errors(text: &str) -> Vec<(usize, String)> {
        let errors = ClusterFile::parse(text, Path::new("/")).unwrap_err();
        errors.into_iter().map(|error| (error.line, error.diagnostic.to_string())).collect()
    }

    #[test]
    fn hosts_are_named_after_their_groups_in_file_order() {
        let text = format!("[servers.z]\ncount = 2\nrun = ''\n[servers.a]\nrun = ''\n{CLIENTS}");
        let file = ClusterFile::parse(&text, Path::new("/")).unwrap();
        assert_eq!(file.servers.iter().map(|server| &*server.name).collect::<Vec<_>>(), ["z1", "z2", "a"]);
    }

    #[test]
    fn reports_every_invalid_value_with_its_line() {
        let text = "duration = 'soon'\nfaults = ['partiton']\n[servers.client]\nrun = ''\n[servers.a]\nrun = ''\n[clients]\npython = 'x.py'\nrate = 0\n";
        let errors = errors(text);
        assert_eq!(errors.iter().map(|(line, _)| *line).collect::<Vec<_>>(), [1, 2, 3, 8, 9], "{errors:?}");
        assert!(errors[1].1.contains("did you mean `partition`?"));
    }

    #[test]
    fn rejects_unknown_fields() {
        let errors = errors(&format!("[servers.a]\nrun = ''\ncuont = 3\n{CLIENTS}"));
        assert!(
            matches!(&errors[..], [(3, message)] if message.contains("unknown field `cuont`")),
            "{errors:?}"
        );
    }

    #[test]
    fn rejects_scheduled_faults_that_a_cluster_cannot_have() {
        for (fault, expected) in [
            ("crash = 'client'", "only network faults"),
            ("stop = 'client'", "only network faults"),
            ("pause = 'a', on = 'sync'", "only to a `crash`"),
            ("crash = 'a', on = 'fsync'", "did you mean `sync`?"),
            ("crash = 'a', on = 'sync', nth = 0", "positive"),
            ("action = 'compact', host = 'a'", "`[actions.compact]`"),
            ("isolate = 'clients'", "`client`"),
            ("rot = 'a'", "not available"),
            ("pause = 'b'", "`b`"),
        ] {
            let errors =
                errors(&format!("\nschedule = [{{ at = '1s', {fault} }}]\n[servers.a]\nrun = ''\n{CLIENTS}"));
            assert!(
                matches!(&errors[..], [(2, message)] if message.contains(expected)),
                "{fault}: {errors:?}"
            );
        }
    }
}
