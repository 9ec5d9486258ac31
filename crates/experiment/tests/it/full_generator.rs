//! Tests the operations and faults of the default generator, with bugs that only they expose.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use anachron_experiment::Experiment;
use anachron_experiment::campaign::{self, Cause, Coverage, Generator, Runner};
use anachron_node::{
    Answer, AuditedLog, Context, Disk, DiskError, DiskErrorAction, Position, Refusal, Replica, Request,
    RequestId, View, Voters,
};
use anachron_scenario::{Model, Scenario};
use anachron_strategies::description::{DataType, Description, Promises, Subject};
use anachron_strategies::{
    Configured, Mode, OptionError, Options, Strategy, StrategyEntry, built_in_strategies, modes,
};
use anachron_trace::EventKind;
use anachron_vocabulary::{Key, NodeId, Operation, Reply, Value};

use crate::{cause, run_case, single_threaded};

static NEVER: AtomicBool = AtomicBool::new(false);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Behavior {
    Correct,
    /// Implements only registers, and acknowledges any other operation.
    AcknowledgesUnknown,
    /// Implements only registers, and panics at any other operation.
    PanicsAtUnknown,
    IgnoresKey,
    CasAlwaysSucceeds,
    CasPanics,
    IgnoresDelete,
    /// Accepts increments too, but does not apply them.
    IgnoresIncrement,
    RecoversOneKey,
    TrustsRecoveredRecords,
    RetriesFailedSync,
    ReportsUnsyncedAsDurable,
    ReportsUnwrittenAsDurable,
}

/// A store on the first node, to which the others redirect clients.
struct Store<const TOLERATES_DISK_LOSS: bool = false> {
    behavior: Behavior,
    node: NodeId,
    log: Vec<Request>,
    values: BTreeMap<Key, Value>,
    replies: BTreeMap<RequestId, Reply>,
    /// The journal position for which responses wait.
    written: Position,
    durable: u64,
}

impl<const T: bool> Store<T> {
    fn execute(&mut self, request: &Request) -> Reply {
        let key = if self.behavior == Behavior::IgnoresKey { Key(0) } else { request.key };
        let (value, mut reply) = (self.values.entry(key).or_default(), Reply::Done);
        match &request.operation {
            Operation::Read => return Reply::Value(value.clone()),
            Operation::Write(new) => value.clone_from(new),
            Operation::Delete if self.behavior != Behavior::IgnoresDelete => *value = Value::Null,
            Operation::CompareAndSet { expected, new } => {
                assert_ne!(self.behavior, Behavior::CasPanics);
                let swaps = value == expected || self.behavior == Behavior::CasAlwaysSucceeds;
                if swaps {
                    value.clone_from(new);
                }
                reply = Reply::Answer(swaps);
            }
            _ => {}
        }
        self.log.push(request.clone());
        self.replies.insert(request.id, reply.clone());
        reply
    }
}

impl<const T: bool> Replica for Store<T> {
    type Config = Behavior;
    type Message = ();
    type Timer = ();
    type Record = Request;

    const TOLERATES_DISK_LOSS: bool = T;

    fn boot(&behavior: &Behavior, disk: Disk<'_, Request>, cx: &mut Context<'_, Self>) -> Self {
        let (log, values, replies, written) = Default::default();
        let mut store = Self { behavior, node: cx.me(), log, values, replies, written, durable: 0 };
        for request in disk.records {
            store.execute(request);
        }
        store.values.retain(|&key, _| key == Key(0) || behavior != Behavior::RecoversOneKey);
        if behavior != Behavior::TrustsRecoveredRecords {
            store.written = cx.appended();
            cx.sync();
        }
        store
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        match (&request.operation, self.behavior) {
            _ if self.node != NodeId(0) => {
                return cx.refuse(request.id, Refusal::NotLeader { leader: Some(NodeId(0)) });
            }
            (Operation::Read | Operation::Write(_), _) => {}
            (_, Behavior::AcknowledgesUnknown) => return cx.reply(request.id, Answer::Ok(Reply::Done)),
            (_, Behavior::PanicsAtUnknown) => panic!("unknown operation"),
            (Operation::CompareAndSet { .. } | Operation::Delete, _)
            | (Operation::Increment(_), Behavior::IgnoresIncrement) => {}
            _ => return cx.refuse(request.id, Refusal::Unsupported),
        }
        let reply = self.replies.get(&request.id).cloned().unwrap_or_else(|| {
            if !request.operation.is_read() && self.behavior != Behavior::ReportsUnwrittenAsDurable {
                self.written = cx.append(request.clone());
                cx.sync();
            }
            self.execute(&request)
        });
        cx.reply_after_sync(self.written, request.id, Answer::Ok(reply));
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.durable = self.last() - (cx.appended().0 - synced.0);
    }

    fn on_disk_error(&mut self, error: DiskError, cx: &mut Context<'_, Self>) -> DiskErrorAction {
        if self.behavior != Behavior::RetriesFailedSync {
            for request in &self.log[self.log.len() - error.unsynced_records..] {
                self.written = cx.append(request.clone());
            }
        }
        cx.sync();
        DiskErrorAction::Continue
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }

    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        Some(self)
    }
}

/// Exposes only the length of the log, because a restarted node reuses indices without a new term.
impl<const T: bool> AuditedLog for Store<T> {
    fn base(&self) -> u64 {
        0
    }

    fn last(&self) -> u64 {
        self.log.len() as u64
    }

    fn term(&self, _: u64) -> u64 {
        0
    }

    fn digest(&self, _: u64) -> u64 {
        0
    }

    fn durable(&self) -> u64 {
        match self.behavior {
            Behavior::ReportsUnsyncedAsDurable | Behavior::ReportsUnwrittenAsDurable => self.last(),
            _ => self.durable,
        }
    }

    fn committed(&self) -> u64 {
        self.durable()
    }

    fn voters(&self, index: u64) -> Option<Voters> {
        (index == 0).then(|| self.voters_in_force())
    }

    fn voters_in_force(&self) -> Voters {
        vec![vec![NodeId(0)]]
    }

    fn matched(&self, _: NodeId) -> Option<u64> {
        None
    }
}

fn store_runner<const T: bool>(behavior: Behavior, nodes: u16) -> Runner<'static> {
    let mode = Mode { name: "store", ..Mode::BASE };
    let scenarios = campaign::scenarios(&mode, Model::Register, Some(nodes)).unwrap();
    Runner::with_scenarios(&mode, Generator::Full, scenarios, move |scenario, variant| {
        Experiment::with_strategy(Box::new(Configured::<Store<T>>(behavior)), scenario, variant)
    })
    .unwrap()
}

fn runner(mode: &str) -> Runner<'static> {
    let (entry, mode) = campaign::find(mode).unwrap();
    Runner::new(entry, mode, None, Generator::Full).unwrap()
}

/// Returns the coverage of a campaign of the default length, or the cause of its first failure.
fn search(runner: &Runner<'_>) -> Result<Coverage, Cause> {
    let mut coverage = Coverage::default();
    for seed in 0..100 {
        let run = run_case(runner, &runner.case(seed));
        cause(&run).map_or(Ok(()), Err)?;
        coverage.merge(&run.observed.states);
    }
    Ok(coverage)
}

fn successful_operations(coverage: &Coverage) -> Vec<&'static str> {
    coverage.operations().filter(|&(_, _, succeeded)| succeeded > 0).map(|(name, ..)| name).collect()
}

#[test]
fn custom_strategy_gets_only_the_operations_that_it_implements() {
    let coverage = search(&store_runner::<false>(Behavior::Correct, 1)).unwrap();
    assert_eq!(successful_operations(&coverage), ["cas", "delete", "read", "write"]);
    for state in ["disk error handled", "power loss after a kill with unsynced data"] {
        assert!(coverage.states().any(|(name, runs)| name == state && runs > 0), "{state}");
    }
    for behavior in [Behavior::AcknowledgesUnknown, Behavior::PanicsAtUnknown] {
        let coverage = search(&store_runner::<false>(behavior, 1)).unwrap();
        assert_eq!(successful_operations(&coverage), ["read", "write"]);
    }
}

fn store_promises(_: Subject<'_>) -> Promises {
    let mut promises = Promises::state_machine(true);
    promises.tolerates_minority = false;
    // The other nodes store nothing.
    promises.catches_up = false;
    promises
}

const STORE: Description =
    Description::new(StrategyEntry::new("store", configure_store::<0>), &[], store_promises);

/// Descriptions that overstate, understate and misstate the operations of the store.
static DESCRIPTIONS: [Description; 4] = [
    STORE,
    STORE.data_type(|_| DataType::Registers),
    STORE.data_type(|_| DataType::Transactions),
    STORE.omitted_models(&[Model::CasRegister, Model::KeyValue]),
];

type Configure = fn(&Options<'_>) -> Result<Box<dyn Strategy>, OptionError>;

const DESCRIBED_STORES: [Configure; 4] =
    [configure_store::<0>, configure_store::<1>, configure_store::<2>, configure_store::<3>];

/// Configures the store with the behaviour that its name selects.
fn configure_plain_store(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let behavior = match options.scenario().variants[0].strategy.name.as_str() {
        "broken-cas" => Behavior::CasAlwaysSucceeds,
        "broken-delete" => Behavior::IgnoresDelete,
        "acknowledges-unknown" => Behavior::AcknowledgesUnknown,
        _ => Behavior::Correct,
    };
    if options.nodes() > 1 {
        return Err(options.error("name", "the store has one node"));
    }
    Ok(Box::new(Configured::<Store>(behavior)))
}

fn configure_store<const INDEX: usize>(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    DESCRIPTIONS[INDEX].configure(options, configure_plain_store)
}

#[test]
fn a_description_does_not_change_which_operations_are_searched() {
    for configure in DESCRIBED_STORES {
        let search_store = |name| {
            let entry = StrategyEntry::new(name, configure);
            search(&Runner::new(&entry, &Mode { name, ..Mode::BASE }, None, Generator::Chaos).unwrap())
        };

        let coverage = search_store("correct").unwrap();
        assert_eq!(successful_operations(&coverage), ["cas", "delete", "read", "write"]);
        let coverage = search_store("acknowledges-unknown").unwrap();
        assert_eq!(successful_operations(&coverage), ["read", "write"]);

        for name in ["broken-cas", "broken-delete"] {
            let result = search_store(name);
            assert!(matches!(result, Err(Cause::Anomaly(_))), "{name}: {result:?}");
        }
    }
}

#[test]
fn an_inaccurate_description_gives_the_operations_of_no_description() {
    let models = |configure: Configure| {
        let entry = StrategyEntry::new("correct", configure);
        let runner =
            Runner::new(&entry, &Mode { name: "correct", ..Mode::BASE }, None, Generator::Chaos).unwrap();
        (0..40).map(|seed| runner.generated_case(seed).unwrap().scenario.model).collect::<Vec<_>>()
    };

    let expected = models(configure_plain_store);
    assert!(expected.contains(&Model::CasRegister));
    for configure in DESCRIBED_STORES {
        assert_eq!(models(configure), expected);
    }
}

#[test]
fn a_model_whose_trial_is_not_linearizable_is_reported() {
    for (behavior, expected) in [
        (Behavior::IgnoresIncrement, &[Model::Counter][..]),
        (Behavior::Correct, &[]),
        (Behavior::AcknowledgesUnknown, &[]),
    ] {
        let runner = store_runner::<false>(behavior, 1);
        runner.case(0);
        assert_eq!(runner.untested_models(), expected, "{behavior:?}");
    }
}

#[test]
fn bugs_in_keys_operations_and_recovery_are_found() {
    use Behavior::{CasAlwaysSucceeds, IgnoresDelete, IgnoresKey, RecoversOneKey, TrustsRecoveredRecords};
    for bug in [IgnoresKey, CasAlwaysSucceeds, IgnoresDelete, RecoversOneKey, TrustsRecoveredRecords] {
        let result = search(&store_runner::<false>(bug, 1));
        assert!(matches!(result, Err(Cause::Anomaly(_))), "{bug:?}: {result:?}");
    }
}

#[test]
fn reported_durability_is_checked_against_the_disk() {
    for bug in
        [Behavior::ReportsUnsyncedAsDurable, Behavior::ReportsUnwrittenAsDurable, Behavior::RetriesFailedSync]
    {
        let result = search(&store_runner::<false>(bug, 1));
        assert_eq!(result, Err(Cause::Invariant("Committed means on enough disks")), "{bug:?}");
    }
}

#[test]
fn a_disk_is_lost_only_if_the_strategy_claims_to_tolerate_that() {
    search(&store_runner::<false>(Behavior::Correct, 2)).unwrap();
    assert!(matches!(search(&store_runner::<true>(Behavior::Correct, 2)), Err(Cause::Anomaly(_))));
}

#[test]
fn missing_conflict_detection_is_found() {
    let (entry, mode) = campaign::find("transactions").unwrap();
    for options in [r#"{"validate": "nothing"}"#, r#"{"validate": "writes"}"#] {
        let runner = Runner::new(entry, &Mode { options, ..*mode }, None, Generator::Full).unwrap();
        assert!(matches!(search(&runner), Err(Cause::Anomaly(_))), "{options}");
    }
    assert_eq!(successful_operations(&search(&runner("transactions")).unwrap()), ["read", "txn", "write"]);
}

#[test]
fn raft_gets_every_operation_of_its_store() {
    let coverage = search(&runner("raft-log")).unwrap();
    let mut expected =
        BTreeSet::from(anachron_sim::OperationKind::ALL.map(anachron_sim::OperationKind::name));
    expected.remove("txn");
    assert_eq!(successful_operations(&coverage), Vec::from_iter(expected));
    assert!(coverage.max_keys() > 2);
}

#[test]
fn every_scenario_can_be_saved() {
    for mode in ["raft-log", "transactions", "leaderless-siblings", "lease-lock-viewstamped"] {
        let runner = runner(mode);
        for seed in 0..25 {
            let case = runner.case(seed);
            assert!(case.name().starts_with("full-"), "{mode} rejects seed {seed}");
            case.scenario.to_json().unwrap_or_else(|error| panic!("{}: {error}", case.name()));
        }
    }
}

#[test]
fn power_loss_discards_the_records_that_a_kill_left_unsynced() {
    let lost_records = |kill: &str| {
        let text = r#"{"strategy": {"name": "raft", "options": {"initial_leader": "n1"}},
            "clients": [{"name": "A", "operations": [{"at": "200ms", "f": "write", "arg": 7}]}],
            "faults": [{"at": "190ms", "until": "300ms", "slow-disk": {"nodes": "n3", "extra": "1s"}},
                {"at": "220ms", KILL "nodes": "n3", "restart": "222ms"}}, {"at": "230ms", "crash": "n3"}]}"#;
        let scenario = Scenario::parse(&text.replace("KILL", kill)).unwrap();
        let experiment = Experiment::new(&scenario, &scenario.variants[0]).unwrap();
        let events = experiment.run_with_events(1, single_threaded(), &NEVER).1.into_iter();
        let losses = events.filter_map(|event| match event.what {
            EventKind::Crashed { lost_records, .. } => Some(lost_records),
            _ => None,
        });
        losses.collect::<Vec<_>>()
    };
    assert_eq!(lost_records(r#""kill": {"#), [0, 1]);
    assert_eq!(lost_records(r#""crash": {"unsynced": "keep","#), [0, 0]);
}

#[test]
fn correct_modes_pass_in_corner_cases() {
    for (mode, seed, situation) in [
        ("multi-leader-causal", 953, "causal convergence holds, but causal memory does not"),
        ("abd", 771, "a key's last write during the faults is incomplete"),
        ("lease-lock-raft", 160, "a probe is the first to append to its list"),
    ] {
        let runner = runner(mode);
        assert_eq!(cause(&run_case(&runner, &runner.case(seed))), None, "{situation}");
    }
}

#[test]
fn an_operation_that_panics_in_its_trial_is_still_tested() {
    assert!(matches!(search(&store_runner::<false>(Behavior::CasPanics, 1)), Err(Cause::Panic(_))));
}

mod slow {
    use super::*;

    /// Replay commands name only a mode and a seed, so the scenario of a seed must never change.
    #[test]
    fn every_mode_passes_replays_by_name_and_keeps_its_runs() {
        let mut runs = String::new();
        // The position of a mode selects its seeds, so a later mode comes last.
        let (later, first): (Vec<_>, Vec<_>) =
            modes().partition(|(entry, mode)| entry.has_manual_failover(mode));
        for (index, (_, mode)) in (0..).zip([first, later].concat()) {
            let runner = runner(mode.name);
            runs += mode.name;
            for seed in index * 3..index * 3 + 3 {
                let case = runner.case(seed);
                assert_eq!(case.name(), format!("full-{}-{seed}", mode.name));
                let run = run_case(&runner, &case);
                assert_eq!(cause(&run), None, "{}", case.name());
                let text = campaign::scenario_text(built_in_strategies(), &case.name()).unwrap();
                let named = Scenario::parse(&text).unwrap();
                let (entry, _) = campaign::find(mode.name).unwrap();
                assert_eq!(*campaign::with_stated_checks(Some(entry), &named, case.variant()), case.scenario);
                runs.extend([" ", &run.result.run.fingerprint.to_string()[..6]]);
            }
            runs.push('\n');
        }
        expect_test::expect_file!["../data/full_runs.txt"].assert_eq(&runs);
    }
}
