//! The flags that describe an experiment, shared by `run`, `sweep`, `shrink` and `new`.

use anachron::scenarios::Flags;
use clap::Args;

pub(super) const HEADING: &str = "Experiment";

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
    #[arg(long, short_alias = 'n', aliases = ["replicas", "node-count", "num-nodes", "cluster-size"], value_name = "N", help_heading = HEADING)]
    nodes: Option<u16>,
    /// Number of clients [default: 3]
    #[arg(long, aliases = ["concurrency", "num-clients"], value_name = "N", help_heading = HEADING)]
    clients: Option<u32>,
    /// Operations per client [default: 50, or enough to fill --duration]
    #[arg(long, aliases = ["ops", "requests"], value_name = "N", help_heading = HEADING)]
    operations: Option<u32>,
    /// Number of keys [default: 1]
    #[arg(long, alias = "key-count", value_name = "N", help_heading = HEADING)]
    keys: Option<u32>,
    /// Data type, e.g. cas-register, mutex or queue [default: one that suits the strategy]
    #[arg(long, alias = "workload", value_name = "MODEL", help_heading = HEADING)]
    model: Option<String>,
    /// Length of the workload in virtual time, e.g. 10s
    #[arg(long, alias = "time-limit", value_name = "TIME", help_heading = HEADING)]
    duration: Option<String>,
    /// One-way latency between nodes [default: 2ms]
    #[arg(long, aliases = ["delay", "network-delay"], value_name = "TIME", help_heading = HEADING)]
    latency: Option<String>,
    /// Largest random delay that is added to the latency, e.g. 10ms
    #[arg(long, value_name = "TIME", help_heading = HEADING)]
    jitter: Option<String>,
    /// Probability that a message between nodes is lost, e.g. 0.05 or 5%
    #[arg(long, aliases = ["drop", "drop-rate", "loss-rate", "packet-loss", "message-loss"], value_name = "P", help_heading = HEADING)]
    loss: Option<String>,
    /// Largest random offset of a wall clock, e.g. 50ms
    #[arg(long, alias = "skew", value_name = "TIME", help_heading = HEADING)]
    clock_skew: Option<String>,
    /// Largest random error in the rate of a clock, e.g. 30% or 200ppm
    #[arg(long, alias = "drift", value_name = "RATE", help_heading = HEADING)]
    clock_drift: Option<String>,
    /// Random faults, e.g. pause,leader-crash, or `none` [default: partition,crash]
    ///
    /// `anachron list faults` shows the names, and `all` selects those that the strategies tolerate. The prefix `leader-` aims a
    /// fault at the leader, and `client-` at a client.
    #[arg(long, aliases = ["fault", "nemesis"], value_name = "KINDS", value_delimiter = ',', help_heading = HEADING)]
    faults: Vec<String>,
}

impl FlagArgs {
    pub(crate) fn to_flags(&self) -> Flags {
        let mut flags = Flags::default();
        flags.strategies.clone_from(&self.strategy);
        flags.nodes = self.nodes;
        flags.clients = self.clients;
        flags.operations = self.operations;
        flags.keys = self.keys;
        flags.model.clone_from(&self.model);
        flags.duration.clone_from(&self.duration);
        flags.latency.clone_from(&self.latency);
        flags.jitter.clone_from(&self.jitter);
        flags.clock_drift.clone_from(&self.clock_drift);
        flags.loss.clone_from(&self.loss);
        flags.clock_skew.clone_from(&self.clock_skew);
        flags.faults.clone_from(&self.faults);
        flags
    }
}
