//! The flags that describe an experiment, shared by `run`, `sweep`, `shrink` and `new`.

use std::num::ParseIntError;
use std::str::FromStr;

use anachron::scenarios::{Change, FlagList, Flags};
use anachron::sweeps::metrics::measures_only_cost;
use clap::Args;

use super::VariedParameter;
use super::values::split_values;

pub(super) const HEADING: &str = "Experiment";

/// The values of a flag. Only a sweep can have more than one.
#[derive(Clone, Debug)]
struct Values(Vec<String>);

fn parse_values(text: &str) -> Result<Values, String> {
    let parts = split_values(text);
    if parts.len() == 1 {
        return Ok(Values(parts));
    }
    if parts.iter().any(|part| part.trim().is_empty()) {
        return Err("a value of the list is empty".to_owned());
    }
    Ok(Values(parts.iter().map(|part| part.trim().to_owned()).collect()))
}

fn parse_numbers<T: FromStr<Err = ParseIntError> + ToString>(text: &str) -> Result<Values, String> {
    let Values(parts) = parse_values(text)?;
    if parts[1..].iter().any(|part| part.len() > 1 && part.starts_with('0')) {
        return Err("a comma separates the values of a list, so write a number without one".to_owned());
    }
    let numbers = parts.iter().map(|part| part.parse().map(|number: T| number.to_string()));
    numbers.collect::<Result<_, _>>().map(Values).map_err(|error| error.to_string())
}

/// Splits a value of `--faults` into those of its rows.
fn parse_faults(text: &str) -> Result<Values, String> {
    let rows = Flags::fault_rows(text);
    match (1..rows.len()).find(|&index| rows[..index].contains(&rows[index])) {
        Some(index) => Err(format!("duplicate row `{}`", rows[index])),
        None => Ok(Values(rows)),
    }
}

/// The flags that build a scenario, or modify the one that is named.
#[derive(Args, Debug)]
pub(crate) struct FlagArgs {
    /// Strategies or modes to run, e.g. single-leader,version-vectors,raft
    ///
    /// Each becomes a variant. Without a scenario, clients run a random workload under random faults. With one, these options
    /// override its fields, and their defaults do not apply. See `anachron list --strategies` and `anachron list --modes`.
    #[arg(long, aliases = ["strategies", "protocol", "algorithm", "mode"], value_name = "NAMES", value_delimiter = ',', help_heading = HEADING)]
    strategy: Vec<String>,
    /// Number of nodes, or of lock servers [default: 3]
    ///
    /// In `sweep` and `campaign`, this flag and each one down to `--clock-drift` take a list, as in `--nodes 3,5,7 --loss 0,5%`.
    /// Every combination is a row, which has exactly the runs of those flags.
    #[arg(long, short_alias = 'n', aliases = ["replicas", "node-count", "num-nodes", "cluster-size"], value_name = "N", value_parser = parse_numbers::<u16>, help_heading = HEADING)]
    nodes: Option<Values>,
    /// Number of clients [default: 3]
    #[arg(long, aliases = ["concurrency", "num-clients"], value_name = "N", value_parser = parse_numbers::<u32>, help_heading = HEADING)]
    clients: Option<Values>,
    /// Mean number of operations per client [default: 40, 20 for a lock, or enough to fill --duration]
    #[arg(long, aliases = ["ops", "requests"], value_name = "N", value_parser = parse_numbers::<u32>, help_heading = HEADING)]
    operations: Option<Values>,
    /// Number of keys [default: 1]
    #[arg(long, alias = "key-count", value_name = "N", value_parser = parse_numbers::<u32>, help_heading = HEADING)]
    keys: Option<Values>,
    /// Data type, e.g. cas-register, mutex or queue [default: one that suits the strategy]
    #[arg(long, alias = "workload", value_name = "MODEL", value_parser = parse_values, help_heading = HEADING)]
    model: Option<Values>,
    /// Length of the workload in virtual time, e.g. 10s
    #[arg(long, alias = "time-limit", value_name = "TIME", value_parser = parse_values, help_heading = HEADING)]
    duration: Option<Values>,
    /// One-way latency between nodes [default: 2ms, but 20ms for 1% of the messages]
    #[arg(long, aliases = ["delay", "network-delay"], value_name = "TIME", value_parser = parse_values, help_heading = HEADING)]
    latency: Option<Values>,
    /// Largest random delay that is added to the latency, e.g. 10ms
    #[arg(long, value_name = "TIME", value_parser = parse_values, help_heading = HEADING)]
    jitter: Option<Values>,
    /// Probability that a message between nodes is lost, e.g. 0.05 or 5%
    #[arg(long, aliases = ["drop", "drop-rate", "loss-rate", "packet-loss", "message-loss"], value_name = "P", value_parser = parse_values, help_heading = HEADING)]
    loss: Option<Values>,
    /// Largest random offset of a wall clock, e.g. 50ms
    #[arg(long, alias = "skew", value_name = "TIME", value_parser = parse_values, help_heading = HEADING)]
    clock_skew: Option<Values>,
    /// Largest random error in the rate of a clock, e.g. 30% or 200ppm
    #[arg(long, alias = "drift", value_name = "RATE", value_parser = parse_values, help_heading = HEADING)]
    clock_drift: Option<Values>,
    /// Random faults, e.g. pause,leader-crash, or `none` [default: partition,crash]
    ///
    /// The default is `none` if every `--metric` measures speed or traffic.
    ///
    /// `anachron list faults` shows the names, and `all` selects those that the strategies tolerate. The prefix `leader-` aims a
    /// fault at the leader, and `client-` at a client. In `sweep` and `campaign`, a slash separates rows, as in
    /// `--faults none/partition/crash,drops`.
    ///
    /// A size follows a colon. It is the fault's magnitude if it has one, as in `lossy:10%`, and otherwise its exact length, as
    /// in `partition:100ms`. Further sizes have names, as in `slow-link:200ms:lasting=1s`.
    #[arg(long, aliases = ["fault", "nemesis"], value_name = "KINDS", value_parser = parse_faults, help_heading = HEADING)]
    faults: Vec<Values>,
    /// Give the clients of a scenario file the workload that flags build
    ///
    /// The cluster starts with a leader, and clients go to the node that serves them. Each sends ten operations per second on
    /// average until the end, whatever the latency, and retries them. The faults do not change.
    #[arg(long, help_heading = HEADING)]
    benchmark: bool,
    /// The flags whose values `--vary` lists.
    #[arg(skip)]
    varied: Vec<FlagList>,
}

impl FlagArgs {
    /// Returns the name and the values of each flag that is given and can have a value for each row.
    fn fields(&self) -> impl Iterator<Item = (&'static str, Vec<String>)> {
        let fields = [
            ("nodes", &self.nodes),
            ("clients", &self.clients),
            ("operations", &self.operations),
            ("keys", &self.keys),
            ("model", &self.model),
            ("duration", &self.duration),
            ("latency", &self.latency),
            ("jitter", &self.jitter),
            ("loss", &self.loss),
            ("clock-skew", &self.clock_skew),
            ("clock-drift", &self.clock_drift),
        ];
        let given = fields.into_iter().filter_map(|(name, values)| Some((name, values.clone()?.0)));
        given.chain(self.fault_rows().map(|rows| ("faults", rows)))
    }

    /// Returns the faults of each row. A repeated `--faults` adds its faults to every row.
    fn fault_rows(&self) -> Option<Vec<String>> {
        self.faults.iter().map(|Values(rows)| rows.clone()).reduce(|rows, added| {
            rows.iter().flat_map(|row| added.iter().map(move |added| format!("{row},{added}"))).collect()
        })
    }

    /// Returns the flags, with the first value of each list.
    pub(crate) fn to_flags(&self) -> Flags {
        self.split(&|_| false).0
    }

    /// Like [`to_flags`](Self::to_flags), but returns the flags that are `taken` separately, as `NAME=VALUE`.
    pub(crate) fn split(&self, is_taken: &dyn Fn(&str) -> bool) -> (Flags, Vec<String>) {
        let mut flags = Flags::default();
        flags.strategies.clone_from(&self.strategy);
        flags.benchmark = self.benchmark;

        let mut taken = Vec::new();
        for (name, values) in self.fields() {
            if is_taken(name) {
                taken.push(format!("{name}={}", values[0]));
            } else {
                flags.set(name, &values[0]).expect("the parser has checked the numbers");
            }
        }
        (flags, taken)
    }

    /// Returns the flags that have several values.
    pub(crate) fn lists(&self) -> Vec<FlagList> {
        let lists = self.fields().filter(|(_, values)| values.len() > 1).map(|(name, values)| FlagList {
            flag: name.to_owned(),
            values: values.iter().map(|value| Change::new(name, value).value).collect(),
        });
        lists.chain(self.varied.iter().cloned()).collect()
    }

    /// Turns each varied parameter that has the name of a flag into a list of that flag, unless the flag is given too.
    fn take_lists(&mut self, vary: &mut Vec<VariedParameter>) {
        let mut taken: Vec<&str> = self.fields().map(|(name, _)| name).collect();
        vary.retain(|VariedParameter { path, changes }| {
            let flag = Flags::LISTED.into_iter().find(|flag| flag == path && !taken.contains(flag));
            let values: Vec<_> = changes.iter().map(|change| change.value.clone()).collect();
            // An array is a value of the field, such as the names of the nodes.
            let is_flag_value = !values.is_empty() && !values.iter().any(serde_json::Value::is_array);
            let (Some(flag), true) = (flag, is_flag_value) else { return true };
            taken.push(flag);
            self.varied.push(FlagList { flag: flag.to_owned(), values });
            false
        });
    }

    /// Turns the default faults off if the `metrics` measure only speed or traffic, unless `changes` refer to those faults.
    fn fit_faults(&mut self, metrics: &[String], changes: &[Change]) {
        if self.faults.is_empty() && measures_only_cost(metrics) && !Flags::are_faults_changed(changes) {
            self.faults.push(Values(vec!["none".to_owned()]));
        }
    }
}

impl From<&FlagList> for VariedParameter {
    fn from(FlagList { flag, values }: &FlagList) -> Self {
        let changes = values.iter().map(|value| Change { path: flag.clone(), value: value.clone() });
        Self { path: flag.clone(), changes: changes.collect() }
    }
}

impl super::Command {
    /// Applies the options that affect how flags build a scenario.
    pub(super) fn complete_flags(&mut self) {
        match self {
            Self::Run(args) if args.scenario.is_none() && args.define.is_empty() && !args.chaos.is_set() => {
                args.flags.fit_faults(&args.metrics, &args.overrides.set);
            }
            // Without a strategy or a program, a resumed file has the scenario.
            Self::Sweep(args)
                if args.scenario.is_none()
                    && (!args.flags.strategy.is_empty() || args.program.bin.is_some()) =>
            {
                args.flags.take_lists(&mut args.vary);
                if args.define.is_empty() && !args.chaos.is_set() {
                    let varied = args.vary.iter().flat_map(VariedParameter::settings);
                    let changes: Vec<Change> = args.overrides.set.iter().cloned().chain(varied).collect();
                    args.flags.fit_faults(&args.metrics, &changes);
                }
            }
            Self::Campaign(args) if !args.flags.strategy.is_empty() => args.flags.take_lists(&mut args.vary),
            _ => {}
        }
    }

    /// Fails if a flag has several values, although the command makes only one experiment.
    pub(super) fn refuse_lists(&self) -> Result<(), clap::Error> {
        let flags = match self {
            Self::Run(args) => &args.flags,
            Self::Shrink(args) => &args.flags,
            Self::Compare(args) => &args.flags,
            Self::New(args) => &args.flags,
            _ => return Ok(()),
        };
        let Some(FlagList { flag, .. }) = flags.lists().into_iter().next() else { return Ok(()) };
        let message = format!("`--{flag}` takes a list of values only in `sweep` and `campaign`\n");
        Err(clap::Error::raw(clap::error::ErrorKind::InvalidValue, message))
    }
}
