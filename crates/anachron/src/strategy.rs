//! Tests a custom replication strategy under simulated faults, in an ordinary `#[test]`.
//!
//! This replica never replicates anything, so a campaign soon finds a history that is not linearizable:
//!
//! ```
//! use std::collections::BTreeMap;
//!
//! use anachron::strategy::*;
//!
//! struct Local(BTreeMap<Key, Value>);
//!
//! impl Replica for Local {
//!     type Config = ();
//!     type Message = ();
//!     type Timer = ();
//!     type Record = ();
//!
//!     fn boot(_: &(), _: Disk<'_, ()>, _: &mut Context<'_, Self>) -> Self {
//!         Self(BTreeMap::new())
//!     }
//!
//!     fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
//!         let reply = match request.operation {
//!             Operation::Read => Reply::Value(self.0.get(&request.key).cloned().unwrap_or_default()),
//!             Operation::Write(value) => {
//!                 self.0.insert(request.key, value);
//!                 Reply::Done
//!             }
//!             _ => return cx.refuse(request.id, Refusal::Unsupported),
//!         };
//!         cx.reply(request.id, Answer::Ok(reply));
//!     }
//!
//!     fn on_message(&mut self, _: NodeId, _: (), _: &mut Context<'_, Self>) {}
//!     fn on_timer(&mut self, _: (), _: &mut Context<'_, Self>) {}
//!     fn view(&self) -> View { View::default() }
//!     fn contents(&self) -> Vec<(Key, Value)> { self.0.clone().into_iter().collect() }
//! }
//!
//! // A test would call `.assert()`, which shrinks the first failure and panics with its counterexample.
//! let findings = campaign::<Local>(()).seeds(0..3).run()?;
//! assert_eq!(findings.failures[0].kind, FailureKind::NotLinearizable);
//! # Ok::<(), CampaignError>(())
//! ```
//!
//! A [`Replica`] is a state machine that performs all I/O through its [`Context`], and takes time and randomness from there too.
//! [`Campaign`] lists what is checked. To use the strategy in scenario files and on the command line, register it with [`entry`].

pub(crate) mod assertion;
mod campaign;
pub(crate) mod findings;
mod initial_values;
pub(crate) mod operation_coverage;

pub use anachron_experiment::campaign::{Cause, Coverage, Generator};
pub use anachron_experiment::strategy::description;
pub use anachron_experiment::strategy::mode::{Clocks, Convergence, Crashes, Mode, RequiredLinks, Retries};
#[doc(hidden)]
pub use anachron_experiment::strategy::watchdog;
pub use anachron_experiment::strategy::{
    BugDoc, Configured, Declared, OptionDoc, OptionError, Options, Strategy, StrategyEntry,
    built_in_strategies,
};
pub use anachron_node::driver::Driver;
pub use anachron_node::{
    Answer, Applied, AuditedBallot, AuditedLog, Claim, Context, Datum, Disk, LogOutline, OperatorCommand,
    Position, Property, Quorums, Random, Refusal, Replica, Request, RequestId, State, Summary, View, Voters,
};
pub use anachron_node::{DiskError, DiskErrorAction, IgnoredCommand, StepFact};
pub use anachron_scenario::{Check, Model, Scenario};
pub use anachron_vocabulary::{
    ClientId, DecodeError, Initial, Interactive, Key, NodeId, Operation, Reply, Step, Value, VirtualDuration,
    VirtualTime,
};

pub use campaign::{Campaign, CampaignError, campaign};
pub use findings::{Failure, FailureKind, Findings};

/// Creates a [`StrategyEntry`] that runs `R` with its default configuration, as in `anachron_cli::main_with(&[entry::<Kv>("kv")])`.
///
/// The replica's registers start from null. If a scenario sets another initial value, the two are exchanged in requests and
/// responses. To read options, or the initial values of other models, use [`StrategyEntry::new`].
pub const fn entry<R>(name: &'static str) -> StrategyEntry
where
    R: Replica + 'static,
    R::Config: Default + Send + Sync,
{
    StrategyEntry::new(name, |options| {
        initial_values::adapt(Box::new(Configured::<R>(R::Config::default())), options)
    })
}
