//! Builds or modifies a scenario from the few settings that command-line flags express.

mod defaults;
mod fault_sizes;
mod faults;
mod strategies;
mod timeouts;
mod workload;

use std::fmt;

use anachron_environment::{FaultKind, Workload};
use anachron_report::Style;
use anachron_scenario::fault_request::FaultRequest;
use anachron_scenario::{Change, Document, LATEST_ENGINE, parse_duration, path_of_flag, without_percent};
use anachron_strategies::StrategyEntry;
use anachron_strategies::description::Purpose;
use anachron_strategies::mode::{Cluster, Crashes};
use anachron_strategies::names::mode_size;
use anachron_vocabulary::Diagnostic;
pub(super) use defaults::{give_way, without_defaults_of_flags};
pub(super) use faults::requests as fault_requests;
use serde_json::{Value as Json, json};
use strategies::Choice;
pub use strategies::possible_modes;
pub use strategies::replaced_options;

use super::chaos::Named;
use super::operator::add_operator_of_flags;
use super::{Delays, Error, Source, quote};

const DEFAULT_NODES: u16 = 3;
const DEFAULT_CLIENTS: u32 = 3;
const DEFAULT_FAULTS: [&str; 2] = ["partition", "crash"];

/// The factor up to which a longer run has more operations. Beyond it, which takes a latency of a second, they arrive more slowly.
const MAX_PACED_SCALE: u32 = 50;

/// The length of a lease that a client holds, in microseconds.
const LEASE: u64 = 500_000;

/// The settings of an experiment that needs no file. Each text is the value of the command-line flag of the same name.
///
/// ```
/// # mod anachron { pub use anachron_loader as scenarios; pub use anachron_strategies as strategy; }
/// use anachron::scenarios::Flags;
///
/// let mut flags = Flags::default();
/// flags.strategies = vec!["version-vectors".into(), "raft".into()];
/// flags.loss = Some("5%".into());
/// let source = flags.to_source(anachron::strategy::built_in_strategies())?;
/// assert_eq!(source.variant(None)?.strategy.name, "leaderless");
/// # Ok::<(), anachron::scenarios::Error>(())
/// ```
#[derive(Clone, Default, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Flags {
    /// The strategies or modes, each of which becomes a variant.
    pub strategies: Vec<String>,
    /// The number of nodes.
    pub nodes: Option<u16>,
    /// The number of clients.
    pub clients: Option<u32>,
    /// The number of operations per client.
    pub operations: Option<u32>,
    /// The number of keys.
    pub keys: Option<u32>,
    /// The data type.
    pub model: Option<String>,
    /// The length of the workload.
    pub duration: Option<String>,
    /// The latency between nodes.
    pub latency: Option<String>,
    /// The largest random delay that is added to the latency.
    pub jitter: Option<String>,
    /// The probability that a message between nodes is lost.
    pub loss: Option<String>,
    /// The largest offset of a wall clock.
    pub clock_skew: Option<String>,
    /// The largest error in the rate of a clock, such as `30%` or `200ppm`.
    pub clock_drift: Option<String>,
    /// The kinds of random fault, or `none`. Each may have sizes, as in `partition:100ms`.
    pub faults: Vec<String>,
    /// Whether the clients of a file get the standard workload, which a scenario without a file always has.
    pub benchmark: bool,
    /// The copies of the delay files, if these flags come from a sweep file.
    pub saved_delays: Option<Delays>,
}

impl Flags {
    /// The flags that set one field, and can have a value for each row of a sweep.
    pub const LISTED: [&'static str; 11] = [
        "nodes",
        "clients",
        "operations",
        "keys",
        "model",
        "duration",
        "latency",
        "jitter",
        "loss",
        "clock-skew",
        "clock-drift",
    ];

    /// Builds a scenario with a random workload for the latest engine. Its replay commands consist of these flags.
    ///
    /// # Errors
    /// Fails if there is no strategy, if one is not in `table`, or if a value is invalid.
    pub fn to_source(&self, table: &'static [StrategyEntry]) -> Result<Source, Error> {
        let choices = strategies::choose(table, &self.strategies)?;
        let Some(first) = choices.first() else {
            return Err(Error::Flag("no strategy was given".into()));
        };
        if let Some(other) = choices.iter().find(|choice| choice.mode.cluster != first.mode.cluster) {
            let names = format!("`{}` and `{}`", first.name, other.name);
            return Err(Error::Flag(
                Diagnostic::new(format!("{names} need different clusters")).with_hint("run them separately"),
            ));
        }
        let mut remaining = Self { strategies: Vec::new(), nodes: None, benchmark: true, ..self.clone() };
        if self.faults.is_empty() {
            remaining.faults = DEFAULT_FAULTS.map(str::to_owned).into();
        }
        let minimal = json!({
            "id": "random-workload",
            "title": remaining.title()?,
            "engine": LATEST_ENGINE,
            "model": if choices.iter().all(|choice| choice.entry.is_transactional()) { "transactions" } else { first.mode.object.model() },
            "duration": "1s",
            "cluster": {},
            "simulation": {"end_loss": true},
            "clients": [{"name": "c", "count": DEFAULT_CLIENTS, "workload": {"operations": 1}}],
            "variants": [{"strategy": first.entry.name}],
        });
        let has_short_leases = !self.holds_leases(first.mode.cluster)
            && choices.iter().any(|choice| choice.entry.declared().has_short_leases());
        let time_scale = timeouts::time_scale(self.longest_latency(), has_short_leases);
        let work_scale = if has_short_leases { time_scale } else { 1 };
        if self.duration.is_none() && self.operations.is_none() && time_scale > MAX_PACED_SCALE.into() {
            remaining.operations = Some(workload::operations(first.mode.cluster) * MAX_PACED_SCALE);
        }
        let timing = self.timing(first.mode.cluster, time_scale, work_scale);
        let defaults = [self.cluster(&choices), timing].concat();
        let mut source = Source::from_json(minimal)?;
        source.strategies = table;
        source.use_saved_delays(self);
        source = with_scaled_flags(&source.with_changes(&defaults, &[])?, &remaining, &[], time_scale)?;
        if source.scenario.fault_plan.has_recurring()
            && choices.iter().any(|choice| choice.mode.crashes == Crashes::MinorityRestarts)
        {
            let minority = self.nodes.unwrap_or(DEFAULT_NODES).saturating_sub(1) / 2;
            source = source.with_changes(&[change("fault_plan.max_crashed", minority)], &[])?;
        }
        source = source.with_changes(&timeouts::changes(table, &source.scenario, time_scale), &[])?;
        Self { benchmark: false, ..self.clone() }.to_string().trim_start().clone_into(&mut source.name);
        source.options.clear();
        source.named = Named::only_flags(self);
        add_operator_of_flags(&mut source)?;
        Ok(source)
    }

    /// Returns a title that names the faults.
    fn title(&self) -> Result<String, Error> {
        let mut names = faults::names(&self.faults)?;
        let lasting = [
            ("message loss", &self.loss),
            ("clock skew", &self.clock_skew),
            ("clock drift", &self.clock_drift),
        ];
        for (name, value) in lasting {
            let Some(value) = value else { continue };
            names.retain(|name| name != faults::NONE);
            names.push(format!("{name} {value}"));
        }
        Ok(format!("Random workload (random faults: {})", names.join(", ")))
    }

    /// Returns whether the faults include a drift of clocks without a size.
    pub fn has_typical_drift(&self) -> bool {
        let is_typical_drift = |request: &FaultRequest<'_>| {
            request.fault_type.name == FaultKind::ClockDrift(0).name() && request.sizes.is_empty()
        };
        fault_requests(&self.faults).iter().any(is_typical_drift)
    }

    /// Returns whether some changes refer to the random faults.
    pub fn are_faults_changed(changes: &[Change]) -> bool {
        Named::of_changes(changes).includes("fault_plan")
    }

    /// Returns the nodes, the links, the variants and the clients' routing.
    fn cluster(&self, choices: &[Choice]) -> Vec<Change> {
        let size = self.nodes.unwrap_or(DEFAULT_NODES);
        let cluster = choices[0].mode.cluster;
        let names = cluster.names(size);
        let variant = |choice: &Choice| {
            let mut strategy = choice.strategy(size, &names);
            pipeline(choice.entry, &mut strategy["options"]);
            json!({"name": choice.name, "strategy": strategy})
        };
        let mut changes = vec![change("variants", choices.iter().map(variant).collect::<Json>())];
        // The campaigns of the built-in strategies have checked their promises, which would slow a sweep down.
        let is_custom = |choice: &Choice| {
            let declared = choice.entry.declared();
            declared.built_in_name().is_none() && !declared.is_program
        };
        if choices.iter().any(is_custom) {
            changes.push(change("checks", json!({"against": "expect", "require": ["promises"]})));
        }
        match cluster {
            Cluster::Alike => changes.push(change("cluster.nodes", size)),
            Cluster::Locks => {
                changes.push(change("cluster.nodes", names));
                changes.push(change("clients.c.node", json!({"sticky": cluster.entry_nodes(size)})));
            }
        }
        if self.latency.is_none() && self.jitter.is_none() {
            changes.push(change("cluster.network.latency", default_latency()));
        }
        if self.model_name() == Some("mutex") {
            // A client that gives up may hold the lock without knowing it.
            changes.push(change("clients.c.retry.after_timeout", "same-request"));
        }
        if self.holds_leases(cluster) {
            changes.push(change("strategy.options.ttl", duration_text(LEASE)));
        }
        if self.model_name() == Some("key-value") {
            // Only some strategies can append.
            changes.push(change("model", "key-value"));
            changes.push(change("clients.c.workload.mix", json!({"read": 4, "write": 3, "delete": 1})));
        }
        changes
    }

    /// Returns the length of the run, the pauses of a lock's clients, and timeouts that suit the latency.
    ///
    /// `time_scale` stretches the default length, so that a run holds as many faults and elections at any latency. `work_scale`
    /// stretches the wait for a lock.
    fn timing(&self, cluster: Cluster, time_scale: u64, work_scale: u64) -> Vec<Change> {
        // An update also waits while other workers hold the lock.
        let lock_wait = if cluster == Cluster::Locks { 40_000 * work_scale } else { 0 };
        let latency = self.longest_latency() + lock_wait;
        let pace = workload::pace(cluster);
        let duration = micros(self.duration.as_deref());
        let operations = self.operations.map(u64::from).or(duration.map(|duration| duration / pace));
        let operations =
            operations.unwrap_or(u64::from(workload::operations(cluster)).saturating_mul(time_scale)).max(1);
        let duration = duration.unwrap_or(operations.saturating_mul(pace));
        let think_time = if self.holds_leases(cluster) {
            // A client holds its lock while it thinks, and only a fault should make it outlast its lease.
            json!({"uniform": {"low": "0ms", "high": duration_text((duration / operations).min(LEASE / 2))}})
        } else {
            json!({"exponential": {"mean": duration_text(duration / operations / 2)}})
        };
        vec![
            change("duration", duration_text(duration)),
            change("clients.c.workload.think_time", think_time),
            change("clients.c.timeout", duration_text((15 * latency).max(100_000))),
            change("recovery.settle", duration_text((100 * latency).max(2_000_000))),
        ]
    }

    /// Returns the latency plus the jitter in microseconds, taking the largest parameter of a distribution.
    fn longest_latency(&self) -> u64 {
        let delays = self.latency.iter().chain(&self.jitter);
        delays.filter_map(|delay| delay.split('"').filter_map(|part| micros(Some(part))).max()).sum()
    }

    fn holds_leases(&self, cluster: Cluster) -> bool {
        cluster == Cluster::Locks && self.model_name().is_some_and(is_lock_model)
    }

    fn model_name(&self) -> Option<&str> {
        self.model.as_deref().map(|name| match name {
            "kv" => "key-value",
            "cas" | "lin-kv" => "cas-register",
            "lock" => "mutex",
            "txn" => "transactions",
            name => name,
        })
    }

    /// Returns each flag that sets one field, with the field's path and the value.
    pub(super) fn fields(&self) -> [(&'static str, &'static str, Option<String>); 11] {
        let text = |number: Option<u32>| number.map(|number| number.to_string());
        [
            ("nodes", text(self.nodes.map(u32::from))),
            ("clients", text(self.clients)),
            ("operations", text(self.operations)),
            ("keys", text(self.keys)),
            ("model", self.model_name().map(str::to_owned)),
            ("duration", self.duration.clone()),
            ("latency", self.latency.clone()),
            ("jitter", self.jitter.clone()),
            ("loss", self.loss.as_deref().map(without_percent)),
            ("clock-skew", self.clock_skew.clone()),
            ("clock-drift", self.clock_drift.clone()),
        ]
        .map(|(flag, value)| (flag, path_of_flag(flag).expect("the flag sets a field"), value))
    }

    /// Sets one of the flags that can have a value for each row of a sweep, such as `nodes`.
    ///
    /// # Errors
    /// Fails if there is no such flag, or if it takes a number and `value` is not one.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), Error> {
        let invalid =
            |_| Error::Flag(format!("invalid value `{}` for `--{name}`", value.escape_debug()).into());
        let text = Some(value.to_owned());
        match name {
            "nodes" => self.nodes = Some(value.parse().map_err(invalid)?),
            "clients" => self.clients = Some(value.parse().map_err(invalid)?),
            "operations" => self.operations = Some(value.parse().map_err(invalid)?),
            "keys" => self.keys = Some(value.parse().map_err(invalid)?),
            "model" => self.model = text,
            "duration" => self.duration = text,
            "latency" => self.latency = text,
            "jitter" => self.jitter = text,
            "loss" => self.loss = text,
            "clock-skew" => self.clock_skew = text,
            "clock-drift" => self.clock_drift = text,
            "faults" => self.faults = value.split(',').map(str::to_owned).collect(),
            _ => return Err(Error::Flag(format!("unknown flag `--{}`", name.escape_debug()).into())),
        }
        Ok(())
    }

    /// Returns the path of the field that a short name such as `nodes` or `read-repair` probably means.
    pub fn path_of(name: &str, table: &[StrategyEntry]) -> Option<String> {
        let name = name.replace('-', "_");
        let is_option = table.iter().flat_map(|entry| entry.options).any(|option| option.name == name);
        path_of_flag(&name)
            .map(str::to_owned)
            .or_else(|| is_option.then(|| format!("strategy.options.{name}")))
    }

    /// Returns whether `--strategy` accepts a name.
    pub fn is_strategy(name: &str, table: &'static [StrategyEntry]) -> bool {
        strategies::choose(table, &[name.to_owned()]).is_ok()
    }

    /// Splits a value of `--faults` into those of a sweep's rows.
    #[doc(hidden)] // for the command line
    pub fn fault_rows(text: &str) -> Vec<String> {
        anachron_scenario::fault_request::split_rows(text)
    }

    /// Returns whether `--faults` accepts a name.
    pub fn is_fault(name: &str) -> bool {
        faults::names(&[name.to_owned()]).is_ok()
    }
}

/// Formats the flags for a shell, each with a leading space.
impl fmt::Display for Flags {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |flag, names: &[String]| [(flag, (!names.is_empty()).then(|| names.join(",")))];
        let fields = self.fields().map(|(flag, _, value)| (flag, value));
        for (flag, value) in
            list("strategy", &self.strategies).into_iter().chain(fields).chain(list("faults", &self.faults))
        {
            if let Some(value) = value {
                write!(f, " --{flag} {}", quote(value.as_ref(), Style::default()))?;
            }
        }
        f.write_str(if self.benchmark { " --benchmark" } else { "" })
    }
}

/// Like [`with_flags`](Source::with_flags), but multiplies the times of the added faults by `time_scale`.
pub(super) fn with_scaled_flags(
    source: &Source,
    flags: &Flags,
    changes: &[Change],
    time_scale: u64,
) -> Result<Source, Error> {
    let mut base = source.clone();
    let duration = micros(flags.duration.as_deref()).unwrap_or(source.scenario.duration.0 / 1_000);
    let mut all = if flags.benchmark { workload::changes(source, flags, duration)? } else { Vec::new() };
    for (flag, path, value) in flags.fields() {
        let Some(value) = value else { continue };
        all.push(match flag {
            // The standard workload includes the number.
            "operations" if flags.benchmark => continue,
            "clock-drift" => change(path, drift_ppm(&value)?),
            // Between regions, a plain duration would be a constant.
            "jitter" if micros(Some(&value)).is_some() => {
                change(path, json!({"uniform": {"low": "0ms", "high": value}}))
            }
            _ => Change::new(path, &value),
        });
    }
    let is_scripted =
        source.scenario.clients.iter().any(|client| matches!(client.workload, Workload::Script(_)));
    if is_scripted && all.iter().any(|change| change.path.starts_with("clients")) {
        return Err(Error::Flag(
            Diagnostic::new("`--clients`, `--operations` and `--keys` do not apply to scripted clients")
                .with_hint("for a random workload, omit the scenario and pass `--strategy`"),
        ));
    }
    let mut nodes = source.scenario.cluster.nodes.clone();
    if let Some(size) = flags.nodes {
        // Faults and clients refer to the existing nodes by name.
        nodes.truncate(size.into());
        nodes.extend(Cluster::Alike.names(size).split_off(nodes.len()));
        all.extend((nodes != Cluster::Alike.names(size)).then(|| change("cluster.nodes", nodes.clone())));
    }
    if !flags.strategies.is_empty() {
        all.push(change("variants", strategies::variants(source, &flags.strategies, &nodes)?));
    }
    let kinds = faults::names(&flags.faults)?;
    if kinds.iter().any(|kind| kind == faults::NONE) {
        let mut file = source.document.fields().as_object().cloned().unwrap_or_default();
        file.retain(|field, _| field != "faults" && field != "fault_plan");
        base.set_document(Document::from_json(file.into()), None);
    }
    let mut target =
        faults::Target { duration, time_scale, nodes: nodes.len(), modes: Vec::new(), minority: 0 };
    if kinds.iter().any(|kind| kind == faults::ALL) {
        // What is tolerated depends on the final options, and `changes` may refer to the faults.
        let draft = base.with_changes(&[&all[..], &target.changes(&kinds), changes].concat(), &[])?;
        for strategy in draft.scenario.variants.iter().map(|variant| &variant.strategy) {
            let Some(entry) = source.strategies.iter().find(|entry| entry.name == strategy.name) else {
                continue;
            };
            let lock_servers = entry.declared().value_for(Purpose::LockServers, strategy);
            for mode in entry.possible_modes(strategy) {
                target.minority = (mode_size(mode, lock_servers, &nodes) - 1) / 2;
                target.modes.push(mode);
            }
        }
    }
    all.extend(target.changes(&kinds));
    all.extend_from_slice(changes);
    let mut new = base.with_changes(&all, &[])?;
    new.options = format!("{}{flags}", source.options);
    new.named.add_flags(flags);
    new.record_changes(changes);
    Ok(new)
}

/// Turns pipelining on among a strategy's options, if it has that. Otherwise a write would also wait for the previous one.
pub fn pipeline(entry: &StrategyEntry, options: &mut Json) {
    if let Some(option) = entry.declared().option_for(Purpose::Pipelining) {
        options[option] = true.into();
    }
}

/// Returns the default latency between nodes. With a constant one, a write would reach every replica before its client could read
/// again, which hides the anomalies of weak strategies. A quorum masks the slow messages.
fn default_latency() -> Json {
    json!({"mixture": [{"weight": 99, "latency": "2ms"}, {"weight": 1, "latency": "20ms"}]})
}

fn change(path: &str, value: impl Into<Json>) -> Change {
    Change { path: path.to_owned(), value: value.into() }
}

fn is_lock_model(name: &str) -> bool {
    matches!(name, "mutex" | "fencing-lock")
}

/// Converts a name to kebab-case.
fn normalize(name: &str) -> String {
    name.trim().to_lowercase().replace(['_', ' '], "-")
}

/// Converts the value of `--clock-drift` to parts per million.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // The range is checked.
pub(super) fn drift_ppm(text: &str) -> Result<u32, Error> {
    let ppm = match text.strip_suffix("ppm") {
        Some(number) => number.trim().parse::<f64>(),
        None => without_percent(text).parse().map(|fraction: f64| fraction * 1e6),
    };
    match ppm {
        Ok(ppm) if ppm == 0.0 || (1.0..1e6).contains(&ppm.round()) => Ok(ppm.round() as u32),
        _ => Err(Error::Flag(
            Diagnostic::new(format!("invalid clock drift `{text}`"))
                .with_hint("expected a rate from 1ppm to below 100%, such as `30%`, `0.3` or `200ppm`"),
        )),
    }
}

/// Returns a duration in microseconds. An invalid one is reported when its field is set.
fn micros(text: Option<&str>) -> Option<u64> {
    Some(parse_duration(text?).ok()?.0 / 1_000)
}

fn duration_text(micros: u64) -> String {
    if micros >= 10_000 { format!("{}ms", micros / 1_000) } else { format!("{}us", micros.max(1)) }
}
