//! Parses and validates a cluster file. `docs/reference/cluster-file.md` describes the format.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anachron_cluster::{Effect, ServerState, SetupCache};
use anachron_scenario::{ScenarioError, nearest, parse_duration};
use anachron_vocabulary::VirtualDuration;
use serde::Deserialize;
use toml::{Spanned, Table};

use super::actions::{self, RawAction};
use super::faults::{self, FaultType};
use super::plan::PlannedFault;
use super::schedule;
use super::workload::Workload;
use crate::check::Value;

/// The name of the host that runs the client program.
pub(super) const CLIENT_HOST: &str = "client";

const MAX_SERVERS: usize = 64;
const MAX_DURATION: VirtualDuration = VirtualDuration::secs(24 * 3_600);

/// The top-level fields whose value is a duration.
const DURATION_FIELDS: [&str; 4] = ["duration", "timeout", "latency", "clock_skew"];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawFile {
    directory: Option<Spanned<PathBuf>>,
    seed: Option<u64>,
    duration: Option<Spanned<String>>,
    timeout: Option<Spanned<String>>,
    latency: Option<Spanned<String>>,
    clock_skew: Option<Spanned<String>>,
    #[serde(default)]
    faults: Vec<Spanned<String>>,
    max_down: Option<u16>,
    #[serde(default)]
    schedule: Vec<Spanned<Table>>,
    #[serde(default)]
    actions: BTreeMap<Spanned<String>, RawAction>,
    journal: Option<Spanned<String>>,
    #[serde(default)]
    env: BTreeMap<Spanned<String>, Spanned<toml::Value>>,
    #[serde(default)]
    servers: BTreeMap<Spanned<String>, RawServer>,
    clients: Spanned<RawClients>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawServer {
    count: Option<Spanned<usize>>,
    setup: Option<String>,
    #[serde(default)]
    cache_setup: bool,
    run: String,
    #[serde(default)]
    restart: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawClients {
    pub(super) python: Option<Spanned<String>>,
    run: Option<String>,
    count: Option<Spanned<u16>>,
    rate: Option<Spanned<f64>>,
    pub(super) model: Option<Spanned<String>>,
    pub(super) initial: Option<Spanned<toml::Value>>,
    pub(super) expect: Option<Spanned<String>>,
    pub(super) keys: Option<Spanned<u32>>,
    pub(super) history: Option<Spanned<bool>>,
}

/// One server host.
#[derive(Clone, Debug)]
pub(super) struct Server {
    pub(super) name: String,
    /// The position in its group, starting at 1.
    pub(super) number: usize,
    pub(super) setup: Option<String>,
    pub(super) setup_cache: Option<SetupCache>,
    pub(super) run: String,
    pub(super) restarts: bool,
}

#[derive(Clone, Debug)]
pub(super) enum ClientProgram {
    /// The absolute path of a Python file, a colon, and the name of a client class in it.
    Python(String),
    Shell(String),
}

impl ClientProgram {
    /// Returns the path of the Python file that defines the client class, or `None` for a shell command.
    pub(super) fn python_file(&self) -> Option<&str> {
        match self {
            Self::Python(class) => Some(class.rsplit_once(':')?.0),
            Self::Shell(_) => None,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) enum Initial {
    Value(Value),
    Any,
}

#[derive(Clone, Debug)]
pub(super) struct ClusterFile {
    /// The file as it was written.
    pub(super) table: Table,
    /// The absolute path of the directory against which relative paths are resolved.
    pub(super) directory: PathBuf,
    pub(super) seed: Option<u64>,
    pub(super) duration: VirtualDuration,
    /// The servers' failure-detection timeout. It only scales the durations of random faults.
    pub(super) timeout: VirtualDuration,
    pub(super) latency: VirtualDuration,
    pub(super) clock_skew: VirtualDuration,
    pub(super) faults: Vec<FaultType>,
    pub(super) max_down: Option<u16>,
    /// The actions that are listed among the fault types.
    pub(super) actions: Vec<Effect>,
    pub(super) schedule: Vec<PlannedFault>,
    pub(super) has_writeback_journal: bool,
    pub(super) variables: BTreeMap<String, String>,
    pub(super) servers: Vec<Server>,
    pub(super) client: ClientProgram,
    /// The number of clients.
    pub(super) clients: u16,
    /// The total number of operations per second.
    pub(super) rate: f64,
    pub(super) workload: Workload,
    pub(super) initial: Option<Initial>,
}

/// Collects the errors in a file.
pub(super) struct Diagnostics<'a> {
    text: &'a str,
    errors: Vec<ScenarioError>,
}

impl Diagnostics<'_> {
    pub(super) fn add(&mut self, span: Range<usize>, message: impl Into<String>) {
        let (before, after) = self.text.split_at(self.text.floor_char_boundary(span.start));
        let start_of_line = before.rsplit('\n').next().unwrap_or_default();
        self.errors.push(ScenarioError {
            line: before.matches('\n').count() + 1,
            column: start_of_line.chars().count() + 1,
            path: ".".to_owned(),
            message: message.into(),
            source_line: start_of_line.to_owned() + after.lines().next().unwrap_or_default(),
        });
    }

    /// Converts a value, or records why it cannot be converted.
    pub(super) fn convert<T, U>(
        &mut self,
        value: Option<&Spanned<T>>,
        convert: impl FnOnce(&T) -> Result<U, String>,
    ) -> Option<U> {
        let value = value?;
        convert(value.get_ref()).map_err(|message| self.add(value.span(), message)).ok()
    }

    fn duration(
        &mut self,
        value: Option<&Spanned<String>>,
        minimum: VirtualDuration,
    ) -> Option<VirtualDuration> {
        self.convert(value, |text| match parse_duration(text)? {
            duration if (minimum..=MAX_DURATION).contains(&duration) => Ok(duration),
            _ => Err(format!("the duration must be between {minimum} and 24 hours")),
        })
    }
}

/// Returns the choice called `name`, or a message that lists the choices.
pub(super) fn choose<'a, T>(
    kind: &str,
    name: &str,
    choices: impl IntoIterator<Item = (&'a str, T)>,
) -> Result<T, String> {
    let (names, values): (Vec<&str>, Vec<T>) = choices.into_iter().unzip();
    let found = names.iter().zip(values).find(|(choice, _)| **choice == name);
    found.map(|(_, value)| value).ok_or_else(|| {
        let suggestion =
            nearest(name, names.iter().copied()).map(|near| format!("\nhint: did you mean `{near}`?"));
        format!(
            "unknown {kind} `{name}`{}\nhint: the choices are: {}",
            suggestion.unwrap_or_default(),
            names.join(", ")
        )
    })
}

impl ClusterFile {
    pub(super) fn has_random_faults(&self) -> bool {
        !self.faults.is_empty() || !self.actions.is_empty()
    }

    /// Returns the actions that run at random times, and during which the server has `state`.
    pub(super) fn random_actions(&self, state: ServerState) -> impl Iterator<Item = &Effect> {
        self.actions
            .iter()
            .filter(move |action| matches!(action, Effect::Action { server, .. } if *server == state))
    }

    /// Parses the text of a cluster file. `directory` is the absolute path of the directory that contains the file.
    pub(super) fn parse(text: &str, directory: &Path) -> Result<Self, Vec<ScenarioError>> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let mut errors = Diagnostics { text, errors: Vec::new() };
        match text.parse().and_then(|table| Ok((table, toml::from_str(text)?))) {
            Ok((table, raw)) => {
                let file = Self::resolve(table, &raw, directory, &mut errors);
                if let Some(fault) =
                    raw.faults.first().filter(|_| errors.errors.is_empty() && !faults::can_generate(&file))
                {
                    let hint = "hint: `isolate` needs several servers, and crashes and pauses need `max_down` to be at least 1";
                    errors
                        .add(fault.span(), format!("none of these faults can occur in this cluster\n{hint}"));
                }
                if errors.errors.is_empty() {
                    return Ok(file);
                }
            }
            Err(error) => {
                let span = error.span().unwrap_or_default();
                let line = text[..span.start].rsplit('\n').next().unwrap_or_default();
                let is_duration = DURATION_FIELDS.contains(&line.trim_matches([' ', '\t', '=']));
                let hint = if is_duration {
                    "\nhint: a duration is a string with a unit, such as \"10s\" or \"5ms\""
                } else {
                    ""
                };
                errors.add(span, format!("{}{hint}", error.message()));
            }
        }
        anachron_sorted::by_key(&mut errors.errors, |error| (error.line, error.column));
        Err(errors.errors)
    }

    fn resolve(table: Table, raw: &RawFile, base: &Path, errors: &mut Diagnostics<'_>) -> Self {
        let find = |path: &PathBuf| {
            base.join(path).canonicalize().map_err(|error| format!("cannot open the directory: {error}"))
        };
        let directory = errors
            .convert(raw.directory.as_ref(), find)
            .or(base.canonicalize().ok())
            .unwrap_or(base.to_owned());
        let millisecond = VirtualDuration::millis(1);
        let duration =
            errors.duration(raw.duration.as_ref(), millisecond).unwrap_or(VirtualDuration::secs(20));
        let servers = resolve_servers(&raw.servers, errors);
        let defined_actions = actions::resolve(&raw.actions, errors);
        let (faults, actions) = actions::resolve_fault_names(&raw.faults, &defined_actions, errors);
        let journal = |name: &String| choose("journal mode", name, [("ordered", false), ("writeback", true)]);
        if let Some(fault) = raw.faults.first().filter(|_| servers.is_empty()) {
            errors.add(
                fault.span(),
                "there are no servers to inject faults into\nhint: add a `[servers.NAME]` table",
            );
        }
        let clients = raw.clients.get_ref();
        let client = match (&clients.python, &clients.run) {
            (Some(class), None) => errors.convert(Some(class), |class| resolve_class(class, &directory)),
            (None, Some(command)) => Some(ClientProgram::Shell(command.clone())),
            _ => {
                let hint = "hint: for example, `python = \"client.py:Store\"`";
                errors.add(
                    raw.clients.span(),
                    format!("the clients need exactly one of `python` and `run`\n{hint}"),
                );
                None
            }
        };
        let count = |&count: &u16| {
            (1..=500)
                .contains(&count)
                .then_some(count)
                .ok_or("the count must be between 1 and 500".to_owned())
        };
        let rate = |&rate: &f64| {
            (rate > 0.0 && rate.is_finite()).then_some(rate).ok_or("the rate must be positive".to_owned())
        };
        Self {
            seed: raw.seed,
            duration,
            timeout: errors.duration(raw.timeout.as_ref(), millisecond).unwrap_or(VirtualDuration::secs(2)),
            latency: errors
                .duration(raw.latency.as_ref(), VirtualDuration::micros(10))
                .unwrap_or(millisecond),
            clock_skew: errors.duration(raw.clock_skew.as_ref(), VirtualDuration::ZERO).unwrap_or_default(),
            faults,
            max_down: raw.max_down,
            actions,
            schedule: schedule::parse(&raw.schedule, &servers, &defined_actions, duration, errors),
            has_writeback_journal: errors.convert(raw.journal.as_ref(), journal).unwrap_or(false),
            variables: raw
                .env
                .iter()
                .filter_map(|(name, value)| resolve_variable(name, value, errors))
                .collect(),
            client: client.unwrap_or(ClientProgram::Shell(String::new())),
            clients: errors.convert(clients.count.as_ref(), count).unwrap_or(5),
            rate: errors.convert(clients.rate.as_ref(), rate).unwrap_or(50.0),
            workload: Workload::resolve(clients, errors),
            initial: errors.convert(clients.initial.as_ref(), resolve_initial),
            servers,
            table,
            directory,
        }
    }
}

fn resolve_servers(
    groups: &BTreeMap<Spanned<String>, RawServer>,
    errors: &mut Diagnostics<'_>,
) -> Vec<Server> {
    let mut groups: Vec<_> = groups.iter().collect();
    anachron_sorted::by_key(&mut groups, |(name, _)| name.span().start);
    let mut servers: Vec<Server> = Vec::new();
    for (group, RawServer { count, setup, cache_setup, run, restart }) in groups {
        let in_range = |&count: &usize| {
            let fits = count > 0 && count <= MAX_SERVERS.saturating_sub(servers.len());
            fits.then_some(count).ok_or(format!(
                "a group needs at least 1 server, and a cluster can have at most {MAX_SERVERS}"
            ))
        };
        for number in 1..=errors.convert(count.as_ref(), in_range).unwrap_or(1) {
            let name = if count.is_some() { format!("{group}{number}") } else { group.to_string() };
            let is_valid = name.len() < 64
                && name.starts_with(|first: char| first.is_ascii_lowercase())
                && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-');
            if !is_valid {
                let hint =
                    "hint: use at most 63 lowercase letters, digits and hyphens, and start with a letter";
                errors.add(group.span(), format!("invalid host name `{name}`\n{hint}"));
                break;
            } else if [CLIENT_HOST, "clients", "nodes", "leader", "localhost"].contains(&&*name)
                || servers.iter().any(|other| other.name == name)
            {
                errors.add(group.span(), format!("the host name `{name}` is reserved or already in use"));
                break;
            }
            servers.push(Server {
                name,
                number,
                setup: setup.clone(),
                setup_cache: cache_setup.then(SetupCache::default),
                run: run.clone(),
                restarts: *restart,
            });
        }
    }
    servers
}

fn resolve_class(class: &str, directory: &Path) -> Result<ClientProgram, String> {
    let (file, name) =
        class.rsplit_once(':').ok_or("expected a file and a class, such as `client.py:Store`")?;
    let path = directory.join(file);
    if path.is_file() {
        Ok(ClientProgram::Python(format!("{}:{name}", path.display())))
    } else {
        Err(format!("`{}` not found", path.display()))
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
        is_name(name).then(|| name.clone()).ok_or("invalid name for an environment variable".to_owned())
    });
    name.zip(errors.convert(Some(value), |value| match value {
        toml::Value::String(text) => Ok(text.clone()),
        toml::Value::Array(_) | toml::Value::Table(_) => {
            Err("expected a string, a number or a boolean".to_owned())
        }
        other => Ok(other.to_string()),
    }))
}

fn resolve_initial(value: &toml::Value) -> Result<Initial, String> {
    match value {
        toml::Value::String(text) if text == "any" => Ok(Initial::Any),
        toml::Value::String(text) => Ok(Initial::Value(text.as_str().into())),
        &toml::Value::Integer(number) => Ok(Initial::Value(Value::Integer(number))),
        _ => Err("expected an integer, a string or \"any\"".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENTS: &str = "[clients]\nrun = 'true'\n";

    fn errors(text: &str) -> Vec<(usize, String)> {
        let errors = ClusterFile::parse(text, Path::new("/")).unwrap_err();
        errors.into_iter().map(|error| (error.line, error.message)).collect()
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
