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
//!
//! # Operations
//!
//! If the model is `Register`, `CasRegister` or `KeyValue`, the campaign first finds out which further operations your strategy
//! supports. It tries each in a *trial*, which is a run with one client and no faults. Some of the later runs then use the
//! supported operations:
//!
//! - Compare-and-set, delete and interactive transactions are used if their trial succeeds and is linearizable. They are also
//!   used if the strategy accepts them although it rejects unknown operations.
//! - String and list appends, queues, sets, counters, leader registers and one-shot transactions are used only if their trial
//!   succeeds and is linearizable, because stores differ in what these operations mean.
//!
//! A strategy may reject unknown operations, but accept those of a trial that is not linearizable. The campaign then warns that
//! their model was not tested, and lists it in `Findings::untested_models`. To test that model, or any operation that is missing
//! from the coverage, select it with [`Campaign::model`]. To fail a test if a state of `cx.sometimes` is never reached, assert
//! that `findings.coverage.unreached()` is empty.
//!
//! # Disk faults
//!
//! - A process may be killed, and its machine may later lose power. Sync the records that `boot` recovers before you act on them.
//! - If a sync fails, the node stops and restarts by default. To keep it running, implement `on_disk_error`: append the last
//!   `error.unsynced_records` records again, sync, and return `DiskErrorAction::Continue`. A second sync alone would succeed
//!   without writing them.
//! - If the protocol lets a node rejoin with an empty disk, set `const TOLERATES_DISK_LOSS: bool = true`. Some runs then erase
//!   one node's disk once.
//!
//! # Declarations
//!
//! A `Mode` describes one configuration of a strategy. Start from `Mode::BASE`, and change the fields that differ. Their types
//! are in `anachron::types::mode`.
//!
//! - `promise`: The consistency level that every history must satisfy.
//! - `at_rest`: The replicas that must agree after all faults have healed.
//! - `goes_on`: The links that suffice for progress. Requests must succeed while only these links work.
//! - `crashes`, `clocks`, `retries`: The crashes, the clock faults and the client retries that the protocol tolerates. The
//!   generator stays within these limits.
//!
//! `Declared::checks` lists the liveness checks that a protocol must pass: `StableLeader`, `CatchUp`, `Completion` and
//! `Membership`. A campaign also runs those that are left out, and prints their results, but they cannot fail a run.
//! `Declared::vary` lists options and their values, from which each seed draws. Use it to turn off a redundant repair mechanism,
//! which could otherwise hide a bug in another. For the command line, let the entry's `configure` function return
//! `DECLARED.attach(strategy)`, or give it a [`description`], as the starter crate does.
//!
//! The safety checks of [`Replica`] run under every generator, and in the scenarios that a campaign saves.
//!
//! The numbers of `quorums` may depend on the node's state, and a request is exempt if they change while it is open. If your
//! protocol can change its members, compute the numbers from the node's current members, and add `.following_members()`. A
//! response then needs the smallest number that any node has declared. Without that call, the check ends when a node first
//! accepts a command to change the members.
//!
//! # Claims
//!
//! Some checks compare one kind of `Claim` with another, so a replica that makes one may have to make others too:
//!
//! - `Names`: A name never gets two values.
//! - `Chosen`: A numbered slot never gets two values. If you also claim `Proposes` or `Accepts`, a majority must have accepted
//!   each chosen value in one ballot.
//! - `Stands`, `Votes`: A node votes for one candidate in each term. With an `audited_log`, a leader has the votes of a majority.
//!   Claim `Votes` for each vote that is granted.
//! - `Promises`, `Accepts`: A node never promises or accepts a lower ballot than before. The nodes must have one sequence of
//!   ballots for all slots.
//! - `Proposes`: A ballot has the promises of a majority, proposes one value for each slot, and keeps a value that a majority has
//!   accepted. Claim `Accepts` for each acceptance, and `Promises` for all promises or for none.
//! - `Counts`: A proposer counts only the nodes that have accepted. Claim `Accepts` for each acceptance.
//! - `Holds`: The log that a new leader sends reaches every index that an earlier term has committed. Claim `Commits` for each
//!   commit.
//! - `Commits`: A majority has acknowledged each commit. Claim `Holds` for each acknowledgement.
//! - `Locks`, `Admits`: A fencing token has one holder, and a resource never accepts a smaller token than before.
//!
//! After `Stands`, `Votes`, `Promises`, `Accepts` or `Holds`, a node must not restart with an earlier term in its `view`. The
//! exception is a node in the role `recovering`, which is asking its peers for its state.
//!
//! # Failures and explanations
//!
//! A panic in a replica fails the run. Shrinking keeps the location of the panic, and a replay with `RUST_BACKTRACE=1` prints its
//! backtrace. To detect nondeterminism, the campaign repeats every failing seed, the first six seeds and every sixteenth seed.
//!
//! The environment variable `ANACHRON_REPORT_DIR` changes where a failure's scenario and report are saved.
//!
//! To explain the cause of a violation, Anachron follows an update through the results of [`Replica::state`] and
//! [`Replica::summary`], such as `Summary::new("Forward").about(request.id)`. Without a summary, a message is labelled with the
//! first word of its `Debug` output. `cx.note` adds a line to the trace. Some decisions show in neither method, such as the
//! members of a read's quorum. State those with `cx.fact(|| StepFact::ReadQuorum(nodes))`, which `--trace` writes as `step-fact`
//! events.
//!
//! # The command line
//!
//! The registers of a strategy from [`entry`] start from null, and the simulator shows clients the scenario's initial value in
//! place of null. That substitution does not work for `explore`, or for other data types than registers. List any injectable bugs
//! in the entry's `weakenings` field.
//!
//! The `campaign` command tests the named configurations in the entry's `modes` field. If there are none, it tests a default mode
//! that has the strategy's name. A strategy that does not deduplicate requests needs a mode of its own, such as
//! `modes: &[Mode { name: "kv", retries: Retries::GiveUp, ..Mode::BASE }]`.
//!
//! The command uses clusters of three, four and five nodes. If `configure` rejects any of those sizes, it tries 5, 3, 4, 2 and 1
//! nodes, in that order, and uses only the first size that is accepted.

mod assertion;
mod campaign;
mod findings;
mod initial_values;

pub use anachron_experiment::campaign::{Cause, Coverage, Generator};
pub use anachron_node::driver::Driver;
pub use anachron_node::{
    Answer, Applied, AuditedBallot, AuditedLog, Claim, Context, Datum, Disk, DiskError, DiskErrorAction,
    IgnoredCommand, LogOutline, OperatorCommand, Position, Property, Quorums, Random, Refusal, Replica,
    Request, RequestId, State, StepFact, Summary, View, Voters,
};
pub use anachron_scenario::{Check, Model, Scenario};
pub use anachron_strategies::mode::{Clocks, Convergence, Crashes, Mode, RequiredLinks, Retries};
pub use anachron_strategies::{
    BugDoc, Configure, Configured, Declared, OptionDoc, OptionError, Options, Strategy, StrategyEntry,
    built_in_strategies, description, watchdog,
};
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
