//! The phase after the workload: healing, and the probes for convergence and progress.

use anachron_node::{Answer, Context, Disk, OperatorCommand, Replica, Request, View};
use anachron_sim::{
    Control, Environment, Fault, FinalProbes, FinalState, OperatorAction, UnsyncedTail, simulate,
};
use anachron_trace::{EventKind, NoopObserver, Recorder};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Outcome, Reply, Value};

use crate::common::scripted::{Do, On, run_rules};
use crate::common::store::{Settings, Store};
use crate::common::trace::Trace;
use crate::common::{KEY, at, client, cluster, ms, n, permanent, script, write};

fn with_probes(nodes: u16) -> Environment {
    let probes = FinalProbes { settle: ms(500), probe: (KEY, Operation::Read), within: ms(500) };
    Environment { recovery: Some(probes), duration: ms(300), ..cluster(nodes) }
}

fn run_store(env: &Environment) -> (anachron_sim::Run, Trace) {
    let mut recorder = Recorder::default();
    let run = simulate::<Store>(env, &Settings::default(), &mut recorder, Control::default());
    run.history.validate().expect("a well-formed history");
    (run, Trace::new(recorder.events))
}

#[test]
fn replicas_converge_after_healing() {
    let mut env = with_probes(3);
    env.clients = vec![client("a", script(&[(10, write(1)), (100, write(2)), (200, write(3))]))];
    env.faults = vec![
        permanent(50, Fault::Crash { node: NodeId(0), tail: UnsyncedTail::Lose, wipe: false }),
        permanent(60, Fault::Pause { node: NodeId(1) }),
        permanent(70, Fault::ClockFreeze { node: NodeId(2) }),
        permanent(0, Fault::Partition { groups: vec![vec![n(0)], vec![n(1), n(2)]] }),
        permanent(80, Fault::LyingSync { node: NodeId(2) }),
        // This fault is scheduled after the end of the run, and must not start while the cluster recovers.
        permanent(600, Fault::Crash { node: NodeId(0), tail: UnsyncedTail::Lose, wipe: true }),
    ];
    let (run, trace) = run_store(&env);
    let outcomes: Vec<_> = run.history.records.iter().map(|record| record.outcome.clone()).collect();
    assert_eq!(outcomes, [Outcome::Ok(Reply::Done), Outcome::Unknown, Outcome::Unknown]);
    let contents = vec![(KEY, Value::Integer(1))];
    let final_state = FinalState {
        converged: true,
        contents: Some(vec![contents.clone(), contents.clone(), contents]),
        progressed: true,
    };
    assert_eq!(run.rest, Some(final_state));
    let ended = trace.count(|kind| matches!(kind, EventKind::FaultEnds { .. }));
    assert_eq!((ended, trace.count(|kind| matches!(kind, EventKind::FaultBegins { .. }))), (5, 5));
}

#[test]
fn probe_is_in_trace_but_not_in_history() {
    // The probe's ID in the trace must differ from that of every operation in the history.
    let mut env = with_probes(2);
    env.clients = vec![client("a", script(&[(10, write(1)), (20, write(2))]))];
    let (run, trace) = run_store(&env);
    assert_eq!(run.history.records.len(), 2);
    assert_eq!(run.history.clients.len(), 1);
    let mut calls = trace.events.iter().filter_map(|event| match event.what {
        EventKind::Call { client, id, .. } => Some((client, id.0)),
        _ => None,
    });
    assert!(calls.by_ref().take(2).eq([(ClientId(0), 0), (ClientId(0), 1)]));
    assert_eq!(calls.next(), Some((ClientId(1), 2)));
}

#[test]
fn response_after_end_of_run_is_ignored() {
    // The operation is still pending when the history is finalized, and its response arrives later.
    let mut env = with_probes(1);
    env.clients = vec![client("a", script(&[(295, write(1)), (296, write(2))]))];
    env.clients[0].timeout = ms(100);
    let delayed_reply = |response: Answer| {
        vec![
            (0, On::Request(1), vec![Do::Timer("late", ms(30))]),
            (0, On::Timer("late"), vec![Do::Reply(1, response)]),
        ]
    };
    let rejected = Answer::Refused(anachron_node::Refusal::NotLeader { leader: None });
    for response in [Answer::Ok(Reply::Done), rejected, Answer::Unknown] {
        let (run, trace) = run_rules(&env, &delayed_reply(response));
        assert_eq!(run.history.records.len(), 1);
        assert_eq!(run.history.records[0].outcome, Outcome::Unknown);
        assert_eq!(run.history.records[0].end, None);
        assert!(!run.rest.expect("probes are enabled").progressed);
        let calls = trace.count(|kind| matches!(kind, EventKind::Call { client: ClientId(0), .. }));
        assert_eq!(calls, 1, "no operation starts after the run ends");
    }
}

#[test]
fn operator_actions_after_end_of_run_are_skipped() {
    let mut env = with_probes(1);
    let promote = |time| OperatorAction { at: at(time), node: NodeId(0), command: OperatorCommand::Promote };
    env.operator = vec![promote(300), promote(301), promote(900)];
    let (_, trace) = run_rules(&env, &[]);
    assert_eq!(trace.count(|kind| matches!(kind, EventKind::Operator { .. })), 1);
}

#[test]
fn progress_requires_timely_success_from_any_node() {
    let done = Answer::Ok(Reply::Done);
    let progressed = |rules: &[(u16, On, Vec<Do>)]| {
        run_rules(&with_probes(3), rules).0.rest.expect("probes are enabled").progressed
    };
    assert!(!progressed(&[]));
    assert!(progressed(&[(2, On::EveryRequest, vec![Do::ReplyToLast(done.clone())])]));
    let rejected = Answer::Refused(anachron_node::Refusal::NoQuorum);
    assert!(!progressed(&[(0, On::EveryRequest, vec![Do::ReplyToLast(rejected)])]));
    // The first node responds just before or just after the deadline.
    let delayed_reply = |millis| {
        [
            (0, On::Request(1), vec![Do::Timer("t", ms(millis))]),
            (0, On::Timer("t"), vec![Do::Reply(1, done.clone())]),
        ]
    };
    assert!(progressed(&delayed_reply(490)));
    assert!(!progressed(&delayed_reply(505)));
}

/// A replica that stores one value and never replicates it. The value is the node's ID if the configuration
/// is `true`, and a constant otherwise.
struct Unreplicated(u16);

impl Replica for Unreplicated {
    type Config = bool;
    type Message = ();
    type Timer = ();
    type Record = ();

    fn boot(diverge: &bool, _: Disk<'_, ()>, cx: &mut Context<'_, Self>) -> Self {
        Self(if *diverge { cx.me().0 } else { 7 })
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        cx.reply(request.id, Answer::Ok(Reply::Done));
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        vec![(KEY, i64::from(self.0).into())]
    }
}

#[test]
fn divergence_is_detected() {
    for diverge in [true, false] {
        let final_state =
            simulate::<Unreplicated>(&with_probes(3), &diverge, &mut NoopObserver, Control::default())
                .rest
                .expect("probes are enabled");
        assert_eq!((final_state.converged, final_state.progressed), (!diverge, true));
        assert_eq!(final_state.contents.map(|nodes| nodes.len()), Some(3));
    }
    let without_probes = Environment { recovery: None, ..with_probes(3) };
    assert_eq!(
        simulate::<Unreplicated>(&without_probes, &true, &mut NoopObserver, Control::default()).rest,
        None
    );
}

#[test]
fn step_limit_skips_final_probes() {
    // The cluster has no steps left in which to recover, so reporting divergence or no progress would be
    // misleading.
    let mut env = with_probes(2);
    env.step_limit = 40;
    let rules =
        [(0, On::Boot, vec![Do::Send(0, "again")]), (0, On::Message("again"), vec![Do::Send(0, "again")])];
    let (run, _) = run_rules(&env, &rules);
    assert!(run.step_limit_reached);
    assert_eq!(run.statistics.steps, 40);
    assert_eq!(run.rest, None);
    let (run, _) = run_rules(&with_probes(2), &[]);
    assert!(!run.step_limit_reached);
}
