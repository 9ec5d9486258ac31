//! Tests of `anachron::record`.

use std::collections::{BTreeSet, VecDeque};
use std::future::pending;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Barrier, Mutex};
use std::task::{Context, Waker};
use std::thread;
use std::time::Duration;

use anachron::check::{AnomalyKind, Checker, IsolationLevel, Model, Verdict};
use anachron::record::{
    End, Nondeterministic, NondeterministicSpecification, Operation, Pending, Recorder, Specification,
    ToValue, Transaction,
};
use anachron_checker::testing::TestRng;
use anachron_vocabulary::Outcome;

const NONE: Option<i32> = None;

fn panic_message(run: impl FnOnce()) -> String {
    *catch_unwind(AssertUnwindSafe(run)).expect_err("expected a panic").downcast::<String>().unwrap()
}

fn outcomes(log: &Recorder) -> Vec<Outcome> {
    log.history().records.into_iter().map(|record| record.outcome).collect()
}

#[test]
fn handles_can_move_between_threads() {
    fn assert_shareable<T: Send + Sync + 'static>() {}
    assert_shareable::<(Recorder, Pending, Transaction, Recorder<BoundedQueue>, Pending<BoundedQueue>)>();
}

/// Returns two functions. The first records operations that are valid for `model`, and the second adds one
/// that causes a violation.
fn script(model: Model) -> [fn(&Recorder); 2] {
    macro_rules! script {
        ($($valid:ident $arguments:tt),+ ; $invalid:ident $last:tt) => {
            [|log| { $(let _ = log.$valid $arguments;)+ }, |log| { let _ = log.$invalid $last; }]
        };
    }
    match model {
        Model::Register => {
            script!(read("k", || NONE), write("k", true, || ()), read("k", || true); read("k", || false))
        }
        Model::CasRegister => {
            script!(cas("k", NONE, 1, || true), cas("k", 2, 3, || false), read("k", || 1); cas("k", 1, 2, || false))
        }
        Model::KeyValue => script!(
            write("k", "a", || ()), append("k", "b", || ()), read("k", || "ab"), delete("k", || ());
            read("k", || "ab")
        ),
        Model::MultiRegister => script!(
            multi_write([("x", 1), ("y", 2)], || ()), multi_read(["y", "x"], || [2, 1]);
            multi_read(["x", "y"], || (1, NONE))
        ),
        Model::Mutex => {
            script!(acquire("k", || "guard"), release("k", || ()), acquire("k", || ()); acquire("k", || ()))
        }
        Model::FencingLock => {
            script!(acquire_token("k", || 5), release_token("k", 5, || ()); acquire_token("k", || 4))
        }
        Model::LeaderRegister => script!(
            claim("k", "a", || true), claim("k", "b", || false), read("k", || "a"), resign("k", "a", || true);
            claim("k", "b", || false)
        ),
        Model::Queue => script!(
            enqueue("k", 1, || ()), enqueue("k", 2, || ()), peek("k", || 1), dequeue("k", || 1), drain("k", || [2]);
            dequeue("k", || 2)
        ),
        Model::Stack => script!(push("k", 1, || ()), push("k", 2, || ()), pop("k", || 2); pop("k", || NONE)),
        Model::Set => script!(
            add("k", 1, || true), add("k", 1, || false), add("k", 2, || ()), remove("k", 2, || true),
            contains("k", 1, || true), read("k", || BTreeSet::from([1]));
            read("k", || [1, 1])
        ),
        Model::Multiset => {
            script!(add("k", 1, || ()), add("k", 1, || ()), remove("k", 1, || true); contains("k", 1, || false))
        }
        Model::Counter => script!(increment("k", 2, || ()), increment("k", 3, || 5_usize); read("k", || 4)),
        Model::List => {
            script!(append("k", 1, || ()), append("k", 2, || ()), read("k", || vec![1, 2]); read("k", || [2, 1]))
        }
        Model::PriorityQueue => script!(
            insert("k", 10, || ()), insert("k", 9, || ()), insert("k", 11, || ()), extract_min("k", || 9);
            extract_min("k", || 11)
        ),
        Model::OwnedLock => script!(acquire_as("k", "a", || ()); release_as("k", "b", || ())),
        Model::ReentrantLock => script!(
            acquire_as("k", 1, || ()), acquire_as("k", 1, || ()), release_as("k", 1, || ());
            acquire_as("k", 2, || ())
        ),
        Model::Semaphore => script!(
            acquire_permits("k", 2, || ()), release_permits("k", 1, || ()), acquire_permits("k", 1, || ());
            acquire_permits("k", 1, || ())
        ),
        Model::Transactions => script!(
            transaction(|txn| { txn.append("x", 1); txn.read("x", [1]) == [1] });
            transaction(|txn| txn.read("x", NONE).is_none())
        ),
        Model::Deque => script!(
            push_at("k", End::Back, 1, || ()), push_at("k", End::Front, 2, || ()), peek_at("k", End::Back, || 1);
            pop_at("k", End::Front, || 1)
        ),
    }
}

#[test]
fn every_model_accepts_valid_results_and_rejects_an_invalid_one() {
    for model in Model::ALL {
        let log = match model {
            Model::Semaphore => Recorder::new(Checker::new().model(model).initial(2)),
            _ => Recorder::new(model),
        };
        let [valid, invalid] = script(model);
        valid(&log);
        assert_eq!(log.check().verdict(), Verdict::Pass, "{model}: {}", log.check());
        invalid(&log);
        assert_eq!(log.check().verdict(), Verdict::Violation, "{model}: {}", log.check());
    }
}

#[test]
fn distinct_values_stay_distinct() {
    let values: [&dyn ToValue; 9] =
        [&1, &"1", &true, &"true", &NONE, &"null", &u64::MAX, &-1, &(u64::MAX - 1)];
    assert_eq!(values.iter().map(ToValue::to_value).collect::<BTreeSet<_>>().len(), values.len());
}

#[test]
fn empty_and_malformed_histories_fail() {
    let log = Recorder::new(Model::Register);
    assert!(panic_message(|| log.check().assert()).contains("no successful operations"));
    log.begin("x", Operation::Read).fail();
    log.begin("x", Operation::Read).unknown();
    assert_eq!(log.check().verdict(), Verdict::Empty);
    assert_eq!(Recorder::of(BoundedQueue).check().verdict(), Verdict::Empty);

    log.enqueue("x", 1, || ());
    assert!(panic_message(|| drop(log.check())).contains("does not support `enqueue`"));

    let log = Recorder::new(Model::Register);
    log.begin("x", Operation::Read).complete(());
    assert!(panic_message(|| drop(log.check())).contains("invalid result for `read`"));

    let client = Recorder::of(BoundedQueue).client();
    let (first, second) = (client.begin("q", Request::Pop), client.begin("q", Request::Pop));
    first.complete(Response::Item(None));
    second.complete(Response::Item(None));
    assert!(panic_message(|| drop(client.check())).contains("its own `Recorder::client()`"));
}

#[test]
fn an_unknown_write_may_take_effect_but_a_failed_one_cannot() {
    let verdict = |finish: fn(Pending)| {
        let log = Recorder::new(Model::Register);
        finish(log.begin("x", Operation::Write(1.into())));
        log.read("x", || NONE);
        log.read("x", || 1);
        log.check().verdict()
    };
    assert_eq!(verdict(Pending::unknown), Verdict::Pass);
    assert_eq!(verdict(drop), Verdict::Pass);
    assert_eq!(verdict(std::mem::forget), Verdict::Pass);
    assert_eq!(verdict(Pending::fail), Verdict::Violation);
    assert_eq!(verdict(|write| write.complete(())), Verdict::Violation);
}

#[test]
fn panics_and_cancellations_have_unknown_outcomes() {
    let log = Recorder::new(Model::Register);
    panic_message(|| log.write("x", 1, || panic!("{}", String::from("crash"))));
    let mut task = Box::pin(async {
        let write = log.begin("x", Operation::Write(2.into()));
        pending::<()>().await;
        write.complete(());
    });
    assert!(task.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    drop(task);
    assert_eq!(outcomes(&log), [Outcome::Unknown, Outcome::Unknown]);
    log.read("x", || 2);
    log.read("x", || 1);
    log.check().assert();
}

#[test]
fn a_client_keeps_its_identity_across_threads() {
    let log = Recorder::new(Model::Register);
    let (a, b) = (log.client(), log.client());
    // Three reads, two with a client and one without, overlap on this thread and finish on another.
    let reads = [&a, &b, &log].map(|handle| handle.begin("x", Operation::Read));
    thread::scope(|scope| {
        scope.spawn(|| {
            for read in reads {
                read.complete(NONE);
            }
            a.clone().read("x", || NONE);
            log.read("x", || NONE);
        });
    });
    log.read("x", || NONE);
    log.read("x", || NONE);
    let history = log.history();
    let clients: Vec<_> = history.records.iter().map(|record| history.client_name(record.client)).collect();
    assert_eq!(clients, ["c1", "c2", "c3", "c1", "t1", "t2", "t2"]);
    log.check().assert();
}

#[test]
fn timestamps_order_consecutive_operations_but_not_overlapping_ones() {
    let (log, barrier) = (Recorder::new(Model::Register), Barrier::new(2));
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| (0..200).for_each(|round| log.write(round, 0, || _ = barrier.wait())));
        }
    });
    let records = log.history().records;
    assert_eq!(records.len(), 400);
    for (index, earlier) in records.iter().enumerate() {
        for later in &records[index + 1..] {
            assert!(earlier.key != later.key || !earlier.precedes(later));
            assert!(earlier.client != later.client || earlier.precedes(later));
        }
    }
}

#[test]
fn a_snapshot_during_a_run_is_linearizable() {
    let (log, counter) = (Recorder::new(Model::Register), AtomicU64::new(0));
    log.write("x", 0, || ());
    thread::scope(|scope| {
        scope.spawn(|| (1..2_000).for_each(|n| log.write("x", n, || counter.store(n, Ordering::Release))));
        scope.spawn(|| (1..2_000).for_each(|_| _ = log.read("x", || counter.load(Ordering::Acquire))));
        (0..5).for_each(|_| log.check().assert());
    });
    log.check().assert();
}

#[test]
fn write_skew_satisfies_snapshot_isolation_but_not_serializability() {
    let check = |level| {
        let log = Recorder::new(level);
        let mut transactions = [log.begin_transaction(), log.begin_transaction()];
        for (txn, [read, write]) in transactions.iter_mut().zip([["x", "y"], ["y", "x"]]) {
            txn.read(read, NONE);
            txn.write(write, 1);
        }
        transactions.into_iter().for_each(Transaction::commit);
        log.begin_transaction().commit();
        log.check()
    };
    check(IsolationLevel::SNAPSHOT_ISOLATION).assert();
    let message = panic_message(|| check(IsolationLevel::SERIALIZABLE).assert());
    assert!(message.to_lowercase().contains("write skew"), "{message}");
}

#[test]
fn an_append_is_visible_unless_its_transaction_aborted() {
    let anomaly = |finish: fn(Transaction)| {
        let log = Recorder::new(IsolationLevel::READ_COMMITTED);
        let mut txn = log.begin_transaction();
        txn.append("x", 1);
        finish(txn);
        log.transaction(|txn| txn.read("x", [1]) == [1]);
        let report = log.check();
        (report.verdict(), report.anomaly())
    };
    for finish in [Transaction::commit, drop, std::mem::forget] {
        assert_eq!(anomaly(finish), (Verdict::Pass, None));
    }
    assert_eq!(anomaly(Transaction::abort), (Verdict::Violation, Some(AnomalyKind::AbortedRead)));
}

#[test]
fn session_order_applies_within_a_client_only() {
    let verdict = |is_same_client: bool| {
        let log = Recorder::new(IsolationLevel::SESSION_SERIALIZABLE);
        let writer = log.client();
        let reader = if is_same_client { writer.clone() } else { log.client() };
        let mut txn = writer.begin_transaction();
        txn.write("x", 1);
        txn.commit();
        reader.transaction(|txn| txn.read("x", NONE).is_none());
        log.check().verdict()
    };
    assert_eq!([verdict(false), verdict(true)], [Verdict::Pass, Verdict::Violation]);
}

/// A queue with room for two items.
struct BoundedQueue;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Request {
    Push(u32),
    Pop,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Response {
    Accepted(bool),
    Item(Option<u32>),
}

fn apply(queue: &mut VecDeque<u32>, request: Request) -> Response {
    match request {
        Request::Push(_) if queue.len() >= 2 => Response::Accepted(false),
        Request::Push(item) => {
            queue.push_back(item);
            Response::Accepted(true)
        }
        Request::Pop => Response::Item(queue.pop_front()),
    }
}

impl Specification for BoundedQueue {
    type State = VecDeque<u32>;
    type Operation = Request;
    type Reply = Response;

    fn initial(&self) -> VecDeque<u32> {
        VecDeque::new()
    }

    fn step(
        &self,
        state: &VecDeque<u32>,
        request: &Request,
        reply: Option<&Response>,
    ) -> Option<VecDeque<u32>> {
        let mut next = state.clone();
        let expected = apply(&mut next, *request);
        reply.is_none_or(|reply| *reply == expected).then_some(next)
    }
}

#[test]
fn a_correct_queue_meets_its_specification() {
    let (log, queue) = (&Recorder::of(BoundedQueue), &Mutex::new(VecDeque::new()));
    thread::scope(|scope| {
        for thread in 0..4 {
            scope.spawn(move || {
                for n in 0..100 {
                    let request = if n % 3 == 2 { Request::Pop } else { Request::Push(thread * 1000 + n) };
                    log.call("q", request, || apply(&mut queue.lock().unwrap(), request));
                }
            });
        }
    });
    log.check().assert();
    let report = log.budget(Duration::ZERO).check();
    assert_eq!(report.verdict(), Verdict::Undecided);
    assert!(panic_message(|| report.assert()).contains("UNDECIDED"));
}

/// Records 20 valid operations on each of two queues, then overfills one, then continues to use it.
fn overfilled_queue() -> Recorder<BoundedQueue> {
    let log = Recorder::of(BoundedQueue);
    for (item, key) in (10..30).zip(["other", "jobs"].into_iter().cycle()) {
        log.call(key, Request::Push(item), || Response::Accepted(true));
        log.call(key, Request::Pop, || Response::Item(Some(item)));
    }
    log.begin("jobs", Request::Pop).fail();
    log.call("jobs", Request::Push(1), || Response::Accepted(true));
    for push in [2, 3].map(|item| log.begin("jobs", Request::Push(item))) {
        push.complete(Response::Accepted(true));
    }
    log.call("jobs", Request::Pop, || Response::Item(Some(1)));
    log
}

#[test]
fn a_custom_violation_has_a_counterexample_and_a_timeline() {
    let report = overfilled_queue().check();
    let (history, counterexample) = (report.history(), report.counterexample().unwrap());
    assert_eq!(counterexample.len(), 23);
    assert!(counterexample.iter().all(|&id| history.key_name(history.record(id).key) == "jobs"));
    assert!(report.certificate().is_none());

    let text = report.to_string().split_whitespace().collect::<Vec<_>>().join(" ");
    for expected in [
        "NOT LINEARIZABLE",
        "client c2",
        "Push(1) on jobs → Accepted(true)",
        "reaches state [] after 20 earlier operations",
        "cannot return Accepted(true) in state [1, ",
        "custom specification",
    ] {
        assert!(text.contains(expected), "no `{expected}` in:\n{report}");
    }
}

#[cfg(feature = "html")]
#[test]
fn a_failed_assertion_writes_the_html_report() {
    let message = panic_message(|| overfilled_queue().check().assert());
    let (_, path) = message.rsplit_once("HTML report: ").unwrap();
    let html = std::fs::read_to_string(path.trim()).unwrap();
    assert!(html.contains("cannot return Accepted(true)") && !html.contains(r#"id="engine""#));
}

/// A register whose writes may be lost if `is_lossy` is set.
struct Register {
    is_lossy: bool,
}

impl NondeterministicSpecification for Register {
    type State = Option<usize>;
    /// The value to write, or `None` for a read.
    type Operation = Option<usize>;
    type Reply = Option<usize>;

    fn initial(&self) -> Vec<Option<usize>> {
        vec![None]
    }

    fn step(
        &self,
        &state: &Self::State,
        &write: &Self::Operation,
        reply: Option<&Self::Reply>,
    ) -> Vec<Self::State> {
        match write {
            Some(_) => vec![write, if self.is_lossy { state } else { write }],
            None => Vec::from_iter(reply.is_none_or(|read| *read == state).then_some(state)),
        }
    }
}

#[test]
fn a_nondeterministic_choice_is_made_once() {
    let verdict = |reads: [Option<usize>; 2]| {
        let log = Recorder::of(Nondeterministic(Register { is_lossy: true }));
        log.call("x", Some(1), || None);
        for read in reads {
            log.call("x", None, || read);
        }
        log.check().verdict()
    };
    assert_eq!([[None, None], [Some(1), Some(1)]].map(verdict), [Verdict::Pass; 2]);
    assert_eq!([[None, Some(1)], [Some(1), None]].map(verdict), [Verdict::Violation; 2]);
}

#[test]
fn a_custom_register_agrees_with_the_built_in_one() {
    let (mut rng, mut violations) = (TestRng::new(1), 0);
    for _ in 0..200 {
        let built_in = Recorder::new(Model::Register);
        let custom = Recorder::of(Nondeterministic(Register { is_lossy: false }));
        let mut in_flight = Vec::new();
        for _ in 0..20 {
            let value = Some(rng.index(3)).filter(|&value| value > 0);
            if in_flight.is_empty() || rng.index(2) == 0 {
                let key = rng.index(2);
                let operation = value.map_or(Operation::Read, |value| Operation::Write(value.to_value()));
                in_flight.push((built_in.begin(key, operation), custom.begin(key, value), value.is_some()));
                continue;
            }
            let (built_in_op, custom_op, is_write) = in_flight.swap_remove(rng.index(in_flight.len()));
            let ((), ()) = match rng.index(8) {
                0 => (built_in_op.fail(), custom_op.fail()),
                1 => (built_in_op.unknown(), custom_op.unknown()),
                _ if is_write => (built_in_op.complete(()), custom_op.complete(None)),
                _ => (built_in_op.complete(value), custom_op.complete(value)),
            };
        }
        let report = custom.check();
        // Only the built-in model can tell that no read has succeeded.
        let is_violation = |verdict| verdict == Verdict::Violation;
        assert_eq!(is_violation(report.verdict()), is_violation(built_in.check().verdict()), "{report}");
        violations += usize::from(report.to_string().contains("cannot come next"));
    }
    assert!((40..160).contains(&violations), "{violations} violations");
}

#[test]
fn a_lock_operation_that_returns_false_has_no_effect() {
    let log = Recorder::new(Model::Mutex);
    log.call("m", Operation::Acquire, || true);
    log.call("m", Operation::Acquire, || false);
    log.check().assert();
    log.call("m", Operation::Release, || false);
    log.call("m", Operation::Acquire, || true);
    assert_eq!(log.check().verdict(), Verdict::Violation);
}

#[test]
fn an_acquire_that_returns_none_is_rejected() {
    for model in [Model::Mutex, Model::FencingLock] {
        let log = Recorder::new(model);
        log.begin("lock", Operation::Acquire).complete(Some(1));
        log.begin("lock", Operation::Acquire).complete(None::<i64>);
        log.check().assert();
    }
}

/// Records a write of 1 and a read of `result` by two clients.
fn write_and_read(overlaps: bool, result: i64) -> anachron::check::Report {
    let log = Recorder::new(Model::Register);
    let write = log.begin("x", Operation::Write(1.into()));
    if overlaps {
        log.read("x", || result);
        write.complete(());
    } else {
        write.complete(());
        log.read("x", || result);
    }
    log.check()
}

#[test]
fn a_pass_without_overlap_has_a_warning() {
    assert!(write_and_read(false, 1).notes()[0].contains("2 clients never overlapped"));
    let single_client = Recorder::new(Model::Register);
    single_client.write("x", 1, || ());
    single_client.read("x", || 1_i64);
    for report in [write_and_read(true, 1), write_and_read(false, 2), single_client.check()] {
        assert!(report.notes().is_empty() && !report.to_string().contains("format"), "{report}");
    }
}

#[test]
fn repeat_prefers_a_failure_and_then_a_run_with_overlap() {
    let repeat = |runs: [(bool, i64); 3]| {
        let mut reports = runs.into_iter().map(|(overlaps, result)| write_and_read(overlaps, result));
        let report = anachron::record::repeat(3, || reports.next().unwrap());
        (report.verdict(), report.notes().len(), reports.len())
    };
    assert_eq!(repeat([(true, 1), (false, 2), (true, 1)]), (Verdict::Violation, 0, 1));
    assert_eq!(repeat([(false, 1), (true, 1), (false, 1)]), (Verdict::Pass, 0, 0));
    assert_eq!(repeat([(false, 1); 3]), (Verdict::Pass, 1, 0));
}

#[test]
fn threads_that_never_meet_finish_and_are_reported() {
    let log = Recorder::new(Model::Register);
    for value in 0..2 {
        std::thread::scope(|scope| _ = scope.spawn(|| log.write("x", value, || ())));
    }
    assert!(log.check().notes().iter().any(|note| note.contains("never overlapped")));
}
