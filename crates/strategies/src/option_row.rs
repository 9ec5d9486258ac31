//! The declaration of a strategy's option, from which its help, its parsing and its draws follow.
//!
//! # Add an option to a strategy
//!
//! Add a field to the replica's `Config`, and an `OptionRow` to its description. A fingerprint covers the `Hash` of messages,
//! timers and records, so only append variants to those types. If the option must change them in another way, follow
//! `replication_delay` in `single-leader`:
//!
//! 1. Put the value in the replica's `Extensible::Extension` (`crates/replication/src/common/extended.rs`).
//! 2. For a strategy's first such option, list `Extended<R>` in `crates/simulators/src/lib.rs`. Raft needs it for both `Raft`
//!    and `PipelinedRaft`.
//! 3. In its file in `crates/strategies/src/built_in/`, add an `OptionRow` and any prerequisites. Let `configure` use
//!    `Extended<R>` only if the option is set, so that other runs keep their fingerprints.
//! 4. To have it drawn, pass the *next* version of `--chaos` to `drawn_since`. An existing version would change its runs, and
//!    so would a new feature.

use super::OptionDoc;
use super::draw::Range;

/// Everything about one option of a strategy.
///
/// ```
/// use anachron_strategies::description::OptionRow;
/// use anachron_strategies::description::Range;
/// use anachron_strategies::description::ValueType;
/// use anachron_strategies::description::option_docs;
/// use anachron_strategies::OptionDoc;
///
/// const OPTIONS: &[OptionRow] = &[
///     OptionRow::new("batch", ValueType::Number(1, 100), "the number of entries in a message")
///         .default("8")
///         .drawn_since(1, Range::Number(1, 4)),
/// ];
/// const DOCS: &[OptionDoc] = option_docs!(OPTIONS);
/// assert_eq!(DOCS[0].values, "a number from 1 to 100");
/// ```
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct OptionRow {
    pub name: &'static str,
    pub(super) value_type: ValueType,
    /// The value of an option that is not set, written as for `--set`.
    pub(super) default: Option<&'static str>,
    pub draw: Option<Draw>,
    pub(super) drawn_after: Option<&'static str>,
    pub(super) purpose: Option<Purpose>,
    help: &'static str,
    values_help: Option<&'static str>,
    default_help: &'static str,
}

#[derive(Clone, Copy, Debug)]
pub struct Draw {
    /// The first version of `--chaos` that draws the option.
    pub(super) since: u32,
    pub(super) range: Range,
}

/// The values that an option accepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ValueType {
    /// One of these names.
    Choice(&'static [&'static str]),
    /// `true` or `false`.
    Flag,
    /// A duration.
    Duration,
    /// A pair of durations.
    DurationRange,
    /// An integer between two inclusive bounds.
    Number(usize, usize),
    /// A number from one to the size of the cluster.
    NodeCount,
    /// A number of replicas, `quorum` or `all`.
    Quorum,
    /// The name of a node.
    Node,
    /// A list of such names.
    Nodes,
}

/// What an option controls, for the options that a search must know about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Purpose {
    /// The node that leads first. Runs that aim at the first node do not draw it.
    InitialLeader,
    /// The nodes that vote at the start. If the user names them, a search does not change the members.
    Voters,
    /// The nodes that replicate without voting at the start. A strategy with this option is searched with changes of its members.
    Learners,
    /// The number of replicas of a key. Runs that need every node as a replica do not draw it.
    Replicas,
    /// The number of log entries in a message. Runs with a heavy load do not draw it.
    BatchSize,
    /// The clock drift that the protocol tolerates, in parts per million. A search stays within it.
    ClockDriftBound,
    /// The time between heartbeats.
    Heartbeat,
    /// The time without a heartbeat after which a node becomes a candidate, so that only random timeouts break ties.
    ElectionTimeout,
    /// The time without a heartbeat after which a node asks for the next leader in a fixed order.
    ViewChangeTimeout,
    /// The time without a heartbeat after which a node counts as failed, in any other protocol.
    SuspicionTimeout,
    /// The time between repairs with a random peer, which may take any number of rounds to converge.
    GossipInterval,
    /// The time for which a worker holds a lock. The model checker sets it to zero.
    WorkTime,
    /// The number of lock servers. Shrinking lowers it when it removes one.
    LockServers,
    /// Who replaces a failed leader. A suggested edit may set it to `automatic`.
    Failover,
    /// The time before a leader ships a write. A suggested edit may lengthen it.
    ReplicationDelay,
    /// Which siblings a read returns. A suggested edit may change it from `one` to `all`.
    Siblings,
    /// Which replicas a read repairs, or `never`. A note on diverged replicas may suggest `all-replicas`.
    ReadRepair,
    /// Whether a leader steps down when it loses its majority. A note on a rejected request may mention that.
    QuorumCheck,
    /// Whether a leader sends new entries before the earlier ones are acknowledged. Flags turn it on.
    Pipelining,
}

impl OptionRow {
    /// Declares an option that has no default and is never drawn.
    pub const fn new(name: &'static str, value_type: ValueType, help: &'static str) -> Self {
        Self {
            name,
            value_type,
            default: None,
            draw: None,
            drawn_after: None,
            purpose: None,
            help,
            values_help: None,
            default_help: "none",
        }
    }

    /// Sets the default, which is written as for `--set`.
    #[must_use]
    pub const fn default(self, value: &'static str) -> Self {
        Self { default: Some(value), default_help: value, ..self }
    }

    /// Describes what happens if an option without a default is not set, such as `never`.
    #[must_use]
    pub const fn if_unset(self, help: &'static str) -> Self {
        Self { default: None, default_help: help, ..self }
    }

    /// Describes the valid values, if the type says too little about them.
    #[must_use]
    pub const fn values(self, help: &'static str) -> Self {
        Self { values_help: Some(help), ..self }
    }

    /// Lets `--chaos` draw the option from a range, if the version of `--chaos` is at least this one.
    ///
    /// A drawn value is kept only if the configuration is valid, and still makes the promises that the run checks.
    #[must_use]
    pub const fn drawn_since(self, version: u32, range: Range) -> Self {
        Self { draw: Some(Draw { since: version, range }), ..self }
    }

    /// Draws the option directly after another, such as one that it needs in order to act. The default is the order of the rows.
    #[must_use]
    pub const fn drawn_after(self, option: &'static str) -> Self {
        Self { drawn_after: Some(option), ..self }
    }

    /// Says what the option controls.
    #[must_use]
    pub const fn purpose(self, purpose: Purpose) -> Self {
        Self { purpose: Some(purpose), ..self }
    }
}

/// Derives the `options` of a [`StrategyEntry`](crate::StrategyEntry) from a constant slice of
/// [`OptionRow`]s.
#[macro_export]
macro_rules! option_docs {
    ($rows:expr) => {{
        use $crate::strategy::description::ValuesHelp;
        const HELP: [ValuesHelp; $rows.len()] = ValuesHelp::of_rows($rows);
        &const { ValuesHelp::into_docs(&HELP, $rows) }
    }};
}

/// The description of an option's values, which is built at compile time because an entry is a constant.
#[derive(Clone, Copy)]
pub struct ValuesHelp {
    bytes: [u8; Self::CAPACITY],
    length: usize,
}

impl ValuesHelp {
    const CAPACITY: usize = 256;
    const EMPTY: Self = Self { bytes: [0; Self::CAPACITY], length: 0 };

    /// Describes the values of each row.
    pub const fn of_rows<const N: usize>(rows: &[OptionRow]) -> [Self; N] {
        let mut texts = [Self::EMPTY; N];
        let mut index = 0;
        while index < N {
            match rows[index].values_help {
                Some(text) => texts[index].push(text),
                None => texts[index].push_type(rows[index].value_type),
            }
            index += 1;
        }
        texts
    }

    /// Returns the documentation of each row, given the descriptions of its values.
    pub const fn into_docs<const N: usize>(texts: &'static [Self; N], rows: &[OptionRow]) -> [OptionDoc; N] {
        let mut docs = [OptionDoc { name: "", values: "", default: "", meaning: "" }; N];
        let mut index = 0;
        while index < N {
            let OptionRow { name, default_help, help, .. } = rows[index];
            let (bytes, _) = texts[index].bytes.split_at(texts[index].length);
            let Ok(values) = str::from_utf8(bytes) else { panic!("the text consists of whole strings") };
            docs[index] = OptionDoc { name, values, default: default_help, meaning: help };
            index += 1;
        }
        docs
    }

    const fn push_type(&mut self, value_type: ValueType) {
        match value_type {
            ValueType::Choice(names) => self.push_alternatives(names),
            ValueType::Flag => self.push("true or false"),
            ValueType::Duration => self.push("a duration"),
            ValueType::DurationRange => self.push("a pair of durations"),
            ValueType::Number(min, max) => {
                self.push("a number from ");
                self.push_number(min);
                self.push(" to ");
                self.push_number(max);
            }
            ValueType::NodeCount => self.push("a number from 1 to the number of nodes"),
            ValueType::Quorum => self.push("a number from 1 to n, \"quorum\" (a majority of n) or \"all\""),
            ValueType::Node => self.push("a node"),
            ValueType::Nodes => self.push("a list of nodes"),
        }
    }

    /// Appends a list such as `"a", "b" or "c"`.
    const fn push_alternatives(&mut self, names: &[&str]) {
        let [first, rest @ ..] = names else { return };
        self.push("\"");
        self.push(first);
        self.push(match rest.len() {
            0 => "\"",
            1 => "\" or ",
            _ => "\", ",
        });
        self.push_alternatives(rest);
    }

    const fn push_number(&mut self, number: usize) {
        if number >= 10 {
            self.push_number(number / 10);
        }
        self.push(["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"][number % 10]);
    }

    const fn push(&mut self, text: &str) {
        assert!(
            self.length + text.len() <= Self::CAPACITY,
            "describe the values briefly with `OptionRow::values`"
        );
        let (_, free) = self.bytes.split_at_mut(self.length);
        free.split_at_mut(text.len()).0.copy_from_slice(text.as_bytes());
        self.length += text.len();
    }
}
