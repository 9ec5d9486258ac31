//! Uses the names that the releases' user docs show outside the copied programs: in sentences and tables, and in the adapters
//! of raft-rs and OmniPaxos, whose dependencies are too slow to build here.

use std::time::Duration;

use anachron::check::{AnomalyKind, Checker, Model, Verdict};
use anachron::record::{NondeterministicSpecification, Recorder};
use anachron::strategy::description::{Promises, Purpose, Range, Situation, Survives, ValueType};
use anachron::strategy::{
    Answer, Applied, AuditedLog, Campaign, Claim, ClientId, Context, Convergence, Disk, Failure, FailureKind,
    Key, Mode, NodeId, Operation, OperatorCommand, Position, Quorums, Refusal, Replica, Reply, Request,
    RequestId, State, StepFact, StrategyEntry, Summary, Value, View, VirtualDuration, campaign, entry,
};
use anachron::types::mode::{Consistency, Level, PaperCost};
use anachron::{Experiment, ExperimentError, Run, Scenario};

/// A replica that responds to every read with the empty value, and so forgets every write.
struct Forgetful {
    clients: Vec<ClientId>,
    unsynced: Vec<(Position, RequestId)>,
}

impl Replica for Forgetful {
    type Config = ();
    type Message = ();
    type Timer = ();
    type Record = Vec<u8>;

    const LEADING_ROLES: &[&str] = &["chief"];
    const SOMETIMES: &[&str] = &["write"];

    fn boot((): &(), _: Disk<'_, Vec<u8>>, _: &mut Context<'_, Self>) -> Self {
        Self { clients: Vec::new(), unsynced: Vec::new() }
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let bytes = request.to_bytes();
        let Request { id, key: _, operation } = Request::from_bytes(&bytes).expect("an encoded request");
        self.clients.push(id.client);
        cx.sometimes("write", matches!(operation, Operation::Write(_)));
        match operation {
            Operation::Read => cx.reply(id, Answer::Ok(Reply::Value(Value::Null))),
            Operation::Write(_) => {
                cx.append(bytes);
                self.unsynced.push((cx.appended(), id));
                cx.sync();
            }
            _ => cx.refuse(id, Refusal::Unsupported),
        }
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        for (_, id) in self.unsynced.extract_if(.., |(position, _)| *position <= synced) {
            cx.reply(id, Answer::Ok(Reply::Done));
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn view(&self) -> View {
        View { role: "peer", term: 0, commit: 0, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }

    fn summary(message: &()) -> Summary {
        Summary::from_debug(message).term(0)
    }

    fn applied(&self) -> Option<Applied> {
        Some(Applied { changes: 0, digest: 0 })
    }

    fn may_promote(&self, _: NodeId) -> bool {
        false
    }

    fn log_length(&self) -> Option<u64> {
        None
    }

    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        None
    }
}

#[test]
fn a_campaign_finds_forgotten_writes() {
    let campaign: Campaign = campaign::<Forgetful>(()).without_retries().without_convergence();
    let failures: Vec<Failure> = campaign.seeds(0..3).run().unwrap().failures;
    assert!(failures.iter().any(|failure| failure.kind == FailureKind::NotLinearizable), "{failures:?}");
}

#[test]
fn a_recorder_takes_the_settings_of_a_checker() {
    let verdict = |permits: i64| {
        let log = Recorder::new(Checker::new().model(Model::Semaphore).initial(permits));
        let log = log.budget(Duration::from_secs(60));
        for _ in 0..2 {
            log.client().acquire("lock", || ());
        }
        log.check().verdict()
    };
    assert_eq!(verdict(1), Verdict::Violation);
    assert_ne!(verdict(2), Verdict::Violation);
}

// The remaining items only have to compile.

const ENTRY: StrategyEntry = entry::<Forgetful>("forgetful");
const MODE: Mode =
    Mode { promise: Consistency::weaker(Level::Eventual, 0, AnomalyKind::StaleRead), ..Mode::BASE };
const RANGES: [Range; 3] = [Range::Number(1, 3), Range::OneOf(&["a", "b"]), Range::Timeout(150, 180)];
const TIMEOUT: (ValueType, Purpose) = (ValueType::DurationRange, Purpose::ElectionTimeout);
const FAILURES: [FailureKind; 4] =
    [FailureKind::Invariant, FailureKind::Divergence, FailureKind::Panic, FailureKind::Nondeterminism];
const DIVERGING: Mode = Mode { at_rest: Convergence::MayDiffer, ..Mode::BASE };
const COST: PaperCost = PaperCost::TWO_ROUNDS;
const QUORUMS: Quorums = Quorums::NONE.with_read(2);
const FLAG: ValueType = ValueType::Flag;
const SITUATIONS: [Situation; 2] = [Situation::LEADER_CHANGE, Situation::new("handoff")];

fn promises() -> Promises {
    let mut promises = Promises::NONE.with_elections(3, true);
    promises.writes_survive = Survives::AnyCrashes;
    promises.ordered_updates = true;
    promises.deduplicates = true;
    promises.recovers = true;
    promises.catches_up = true;
    promises.stable_leader = true;
    promises.spare_nodes = 1;
    promises
}

fn use_context(request: RequestId, cx: &mut Context<'_, Forgetful>) -> [Claim; 2] {
    let nodes = cx.peers().collect();
    let waits = StepFact::Waits { request, nodes, needed: 1, reason: "a majority".to_owned() };
    cx.reasons(|_| [waits, StepFact::OutdatedTerm, StepFact::LogMismatch, StepFact::OlderVersion]);
    cx.report_violation("One leader", "two nodes lead");
    cx.refuse(request, Refusal::NotLeader { leader: None });
    let candidate = NodeId::from_index(cx.random().below(3) as usize);
    [Claim::Stands { term: cx.random().bits() }, Claim::Votes { term: 1, candidate }]
}

fn use_timers(request: RequestId, cx: &mut Context<'_, Forgetful>) {
    let (_, _, _) = (cx.nodes(), cx.now(), cx.peers().count());
    let delay = VirtualDuration::millis(cx.random().below(10));
    cx.set_timer((), delay);
    cx.cancel_timer(());
    cx.send(cx.me(), ());
    cx.refuse(request, Refusal::Conflict);
}

fn respond(operation: &Operation, value: Value) -> Answer {
    match operation {
        Operation::Read => Answer::Ok(Reply::Value(value)),
        Operation::CompareAndSet { .. } => Answer::Ok(Reply::Answer(true)),
        _ => Answer::Unknown,
    }
}

fn describe(state: &mut State, request: RequestId) -> Summary {
    state.set("term", 1_u64);
    Summary::from_debug(&()).about(request)
}

fn targets(command: OperatorCommand) -> Vec<NodeId> {
    match command {
        OperatorCommand::TransferLeadership { to: node }
        | OperatorCommand::AddLearner { node }
        | OperatorCommand::AddVoter { node }
        | OperatorCommand::RemoveNode { node } => vec![node],
        OperatorCommand::SetVoters { voters } => voters,
        OperatorCommand::Promote => vec![NodeId(0)],
        _ => Vec::new(),
    }
}

fn read_log(log: &dyn AuditedLog) -> [u64; 6] {
    let _ = (log.voters(1), log.voters_in_force(), log.matched(NodeId(0)));
    [log.base(), log.last(), log.term(1), log.digest(1), log.durable(), log.committed()]
}

fn prepare(scenario: &Scenario, run: &Run) -> Result<Experiment, (usize, String)> {
    let _ = run.failures();
    Experiment::with_strategies(&[ENTRY], scenario, &scenario.variants[0])
        .map_err(|error: ExperimentError| (error.fields().len(), error.message()))
}

fn record(log: &Recorder) -> Checker {
    log.enqueue("queue", 1, || ());
    log.increment("counter", 1, || ());
    Checker::new().model_file("account.py")
}

/// A register whose writes may be lost.
struct Lossy;

impl NondeterministicSpecification for Lossy {
    type State = u64;
    type Operation = u64;
    type Reply = ();

    fn initial(&self) -> Vec<u64> {
        vec![0]
    }

    fn step(&self, &old: &u64, &new: &u64, _: Option<&()>) -> Vec<u64> {
        vec![old, new]
    }
}
