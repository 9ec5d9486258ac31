//! How clients handle responses, timeouts and rejections.

use anachron_node::{Answer, Refusal};
use anachron_sim::{
    AfterTimeout, ClientPlan, Distribution, Environment, Fault, Link, LinkOverride, NodeChoice, Retry, Run,
    ScriptedOperation, Workload,
};
use anachron_trace::EventKind;
use anachron_vocabulary::{ClientId, NodeId, Operation, Outcome, Reply, VirtualTime};

use crate::common::scripted::{Do, On, run_rules};
use crate::common::trace::Trace;
use crate::common::{
    KEY, at, c, client, cluster, constant, fault, ms, n, no_retry, permanent, retry, script, write,
};

fn done() -> Answer {
    Answer::Ok(Reply::Done)
}

fn not_leader(leader: Option<u16>) -> Answer {
    Answer::Refused(Refusal::NotLeader { leader: leader.map(NodeId) })
}

/// Returns an environment with 1 ms links and one client, which writes 1 at 10 ms and times out after 20 ms.
fn single_client(nodes: u16, choice: NodeChoice, retry: Retry) -> Environment {
    let plan = ClientPlan { choice, retry, ..client("a", script(&[(10, write(1))])) };
    Environment { clients: vec![plan], ..cluster(nodes) }
}

/// Returns the first operation's outcome, and its end time in milliseconds.
fn first_outcome(run: &Run) -> (Outcome, Option<u64>) {
    let record = &run.history.records[0];
    (
        record.outcome.clone(),
        record.end.map(|end| u64::try_from(end.0 / 1_000_000).expect("times are non-negative")),
    )
}

/// Returns the send time in milliseconds, the target node and the ID of each request from the first client.
fn sent_requests(trace: &Trace) -> Vec<(u64, String, String)> {
    let describe = |message: &crate::common::trace::MessageRecord| {
        let serial = message.summary.requests[0].serial;
        (message.sent.0 / 1_000_000, message.to.to_string(), serial.to_string())
    };
    trace.messages.iter().filter(|message| message.from == c(0)).map(describe).collect()
}

fn assert_requests(trace: &Trace, expected: &[(u64, &str, &str)]) {
    let actual = sent_requests(trace);
    let actual: Vec<_> = actual.iter().map(|(time, node, id)| (*time, node.as_str(), id.as_str())).collect();
    assert_eq!(actual, expected);
}

const FIRST_NODE: NodeChoice = NodeChoice::Fixed(NodeId(0));

#[test]
fn maps_responses_and_timeouts_to_outcomes() {
    let env = single_client(1, FIRST_NODE, no_retry());
    let respond = |response| vec![(0, On::EveryRequest, vec![Do::ReplyToLast(response)])];
    assert_eq!(first_outcome(&run_rules(&env, &[]).0), (Outcome::Unknown, Some(30)));
    assert_eq!(first_outcome(&run_rules(&env, &respond(done())).0), (Outcome::Ok(Reply::Done), Some(12)));
    for reason in [
        Refusal::Unsupported,
        Refusal::NoQuorum,
        Refusal::LockState,
        Refusal::NotLeader { leader: None },
        Refusal::NotLeader { leader: Some(NodeId(0)) },
    ] {
        assert_eq!(
            first_outcome(&run_rules(&env, &respond(Answer::Refused(reason))).0),
            (Outcome::Failed, Some(12)),
            "{reason}"
        );
    }
    assert_eq!(first_outcome(&run_rules(&env, &respond(Answer::Unknown)).0), (Outcome::Unknown, Some(12)));
}

#[test]
fn pending_operation_is_unknown_with_no_end_time() {
    let mut env = single_client(1, FIRST_NODE, no_retry());
    env.duration = ms(25);
    assert_eq!(first_outcome(&run_rules(&env, &[]).0), (Outcome::Unknown, None));
    // An operation scheduled after the end of the run is not in the history.
    env.duration = ms(9);
    assert!(run_rules(&env, &[]).0.history.records.is_empty());
}

#[test]
fn rejection_after_unresolved_attempt_is_unknown() {
    // Attempt 1 times out and the later attempts are rejected, but attempt 1 may still take effect.
    for after_timeout in [AfterTimeout::SameRequest, AfterTimeout::NewRequest] {
        let env = single_client(1, FIRST_NODE, retry(3, after_timeout));
        for reason in [Refusal::NotLeader { leader: None }, Refusal::NoQuorum, Refusal::Unsupported] {
            let reject = vec![Do::ReplyToLast(Answer::Refused(reason))];
            let rules = [(0, On::Request(2), reject.clone()), (0, On::Request(3), reject)];
            let (run, _) = run_rules(&env, &rules);
            assert_eq!(run.history.records[0].outcome, Outcome::Unknown, "{reason}");
        }
        // The same holds if the node reports the outcome of attempt 1 as unknown.
        let rules = [
            (0, On::Request(1), vec![Do::ReplyToLast(Answer::Unknown)]),
            (0, On::Request(2), vec![Do::ReplyToLast(Answer::Refused(Refusal::Unsupported))]),
        ];
        assert_eq!(first_outcome(&run_rules(&env, &rules).0), (Outcome::Unknown, Some(19)));
    }
}

#[test]
fn retries_follow_timeout_policy() {
    let run_with = |after_timeout| run_rules(&single_client(1, FIRST_NODE, retry(3, after_timeout)), &[]);
    let (run, trace) = run_with(AfterTimeout::SameRequest);
    assert_requests(&trace, &[(10, "n1", "1"), (35, "n1", "1"), (60, "n1", "1")]);
    assert_eq!(first_outcome(&run), (Outcome::Unknown, Some(80)));
    let (run, trace) = run_with(AfterTimeout::NewRequest);
    assert_requests(&trace, &[(10, "n1", "1"), (35, "n1", "2"), (60, "n1", "3")]);
    assert_eq!(first_outcome(&run), (Outcome::Unknown, Some(80)));
    let (run, trace) = run_with(AfterTimeout::GiveUp);
    assert_requests(&trace, &[(10, "n1", "1")]);
    assert_eq!(first_outcome(&run), (Outcome::Unknown, Some(30)));
}

#[test]
fn request_ids_are_not_reused_across_operations() {
    let mut env = single_client(1, FIRST_NODE, retry(2, AfterTimeout::NewRequest));
    env.clients[0].workload = script(&[(10, write(1)), (10, write(2)), (10, Operation::Read)]);
    let (run, trace) = run_rules(&env, &[(0, On::Request(2), vec![Do::ReplyToLast(done())])]);
    let ids: Vec<_> = sent_requests(&trace).into_iter().map(|(_, _, id)| id).collect();
    assert_eq!(ids, ["1", "2", "3", "4", "5", "6"]);
    assert_eq!(run.history.records.len(), 3);
}

#[test]
fn late_response_is_accepted_only_for_current_id() {
    // The node responds to request 1 after 40 ms, at 51 ms. The response arrives at 52 ms.
    let rules = [
        (0, On::Request(1), vec![Do::Timer("late", ms(40))]),
        (0, On::Timer("late"), vec![Do::Reply(1, done())]),
    ];
    let (run, _) = run_rules(&single_client(1, FIRST_NODE, retry(3, AfterTimeout::SameRequest)), &rules);
    assert_eq!(first_outcome(&run), (Outcome::Ok(Reply::Done), Some(52)));
    let (run, _) = run_rules(&single_client(1, FIRST_NODE, retry(3, AfterTimeout::NewRequest)), &rules);
    assert_eq!(first_outcome(&run), (Outcome::Unknown, Some(80)));
    let (run, _) = run_rules(&single_client(1, FIRST_NODE, no_retry()), &rules);
    assert_eq!(first_outcome(&run), (Outcome::Unknown, Some(30)));
    // The client also accepts the response while it is backing off.
    let mut backing_off = retry(3, AfterTimeout::SameRequest);
    backing_off.backoff = constant(100);
    let (run, trace) = run_rules(&single_client(1, FIRST_NODE, backing_off), &rules);
    assert_eq!(first_outcome(&run), (Outcome::Ok(Reply::Done), Some(52)));
    assert_eq!(sent_requests(&trace).len(), 1, "no retry after the operation completes");
}

#[test]
fn late_rejection_does_not_end_next_attempt() {
    // Both attempts have the same ID. n1's rejection arrives while the client is waiting for n2, and must not
    // be mistaken for n2's response.
    let env = single_client(
        2,
        NodeChoice::RoundRobin(vec![NodeId(0), NodeId(1)]),
        retry(2, AfterTimeout::SameRequest),
    );
    for late in [not_leader(None), Answer::Unknown] {
        let rules = [
            (0, On::Request(1), vec![Do::Timer("late", ms(28))]),
            (0, On::Timer("late"), vec![Do::Reply(1, late)]),
            (1, On::Request(1), vec![Do::Timer("work", ms(10))]),
            (1, On::Timer("work"), vec![Do::Reply(1, done())]),
        ];
        let (run, trace) = run_rules(&env, &rules);
        assert_requests(&trace, &[(10, "n1", "1"), (35, "n2", "1")]);
        assert_eq!(first_outcome(&run), (Outcome::Ok(Reply::Done), Some(47)));
    }
}

#[test]
fn deadline_ends_operation_in_any_state() {
    let policy = |deadline, backoff| Retry {
        deadline: Some(ms(deadline)),
        backoff: constant(backoff),
        ..retry(9, AfterTimeout::SameRequest)
    };
    // The deadline expires during an attempt, and then during a backoff. No attempt starts at the deadline.
    let (run, trace) = run_rules(&single_client(1, FIRST_NODE, policy(30, 5)), &[]);
    assert_eq!(first_outcome(&run), (Outcome::Unknown, Some(40)));
    assert_eq!(sent_requests(&trace).len(), 2);
    let (run, trace) = run_rules(&single_client(1, FIRST_NODE, policy(23, 5)), &[]);
    assert_eq!(first_outcome(&run), (Outcome::Unknown, Some(33)));
    assert_eq!(sent_requests(&trace).len(), 1);
    // Every attempt is rejected, so the operation fails at the deadline.
    let reject = [(0, On::EveryRequest, vec![Do::ReplyToLast(not_leader(None))])];
    let (run, trace) = run_rules(&single_client(1, FIRST_NODE, policy(24, 5)), &reject);
    assert_eq!(first_outcome(&run), (Outcome::Failed, Some(34)));
    assert_eq!(sent_requests(&trace).len(), 4); // sent at 10, 17, 24 and 31 ms, each rejected 2 ms later
}

#[test]
fn backoff_follows_distribution_unless_redirected() {
    let mut policy = retry(40, AfterTimeout::GiveUp);
    policy.backoff = Distribution::Uniform { low: ms(2), high: ms(6) };
    let reject = [(0, On::EveryRequest, vec![Do::ReplyToLast(not_leader(None))])];
    let (_, trace) = run_rules(&single_client(1, FIRST_NODE, policy.clone()), &reject);
    let sent: Vec<_> = trace.link(c(0), n(0)).map(|message| message.sent).collect();
    assert_eq!(sent.len(), 40);
    let backoffs: Vec<_> = sent.windows(2).map(|pair| pair[1].since(pair[0]) - ms(2)).collect();
    assert!(backoffs.iter().all(|backoff| (ms(2)..=ms(6)).contains(backoff)), "{backoffs:?}");
    assert!(
        backoffs.iter().any(|backoff| *backoff < ms(3)) && backoffs.iter().any(|backoff| *backoff > ms(5))
    );
    let rules = [
        (0, On::EveryRequest, vec![Do::ReplyToLast(not_leader(Some(2)))]),
        (2, On::EveryRequest, vec![Do::ReplyToLast(done())]),
    ];
    let leader = NodeChoice::Leader(vec![NodeId(0), NodeId(1)]);
    let (run, trace) = run_rules(&single_client(3, leader, policy), &rules);
    assert_requests(&trace, &[(10, "n1", "1"), (12, "n3", "1")]);
    assert_eq!(first_outcome(&run), (Outcome::Ok(Reply::Done), Some(14)));
}

/// Returns the nodes that a client contacts for three operations of two attempts each, if no node responds.
fn contacted_nodes(choice: NodeChoice) -> Vec<String> {
    let mut env = single_client(3, choice, retry(2, AfterTimeout::SameRequest));
    env.clients[0].workload = script(&[(10, write(1)), (100, write(2)), (200, write(3))]);
    sent_requests(&run_rules(&env, &[]).1).into_iter().map(|(_, node, _)| node).collect()
}

#[test]
fn node_choice_determines_retry_order() {
    let all = || vec![NodeId(0), NodeId(1), NodeId(2)];
    assert_eq!(contacted_nodes(FIRST_NODE), ["n1"; 6]);
    assert_eq!(contacted_nodes(NodeChoice::RoundRobin(all())), ["n1", "n2", "n3", "n1", "n2", "n3"]);
    assert_eq!(
        contacted_nodes(NodeChoice::RoundRobin(vec![NodeId(2), NodeId(0)])),
        ["n3", "n1", "n3", "n1", "n3", "n1"]
    );
    assert_eq!(contacted_nodes(NodeChoice::Leader(all())), ["n1", "n2", "n3", "n1", "n2", "n3"]);
    assert_eq!(contacted_nodes(NodeChoice::Leader(vec![NodeId(1)])), ["n2"; 6]);
    let sticky = contacted_nodes(NodeChoice::Sticky(all()));
    let order = ["n1", "n2", "n3", "n1", "n2", "n3", "n1", "n2"];
    assert!((0..3).any(|start| sticky == order[start..start + 6]), "{sticky:?}");
}

#[test]
fn only_round_robin_switches_away_from_a_responsive_node() {
    let respond = |node| (node, On::EveryRequest, vec![Do::ReplyToLast(done())]);
    for (choice, expected) in [
        (NodeChoice::Sticky(vec![NodeId(2)]), vec!["n3"; 3]),
        (NodeChoice::Leader(vec![NodeId(0), NodeId(2)]), vec!["n1", "n3", "n3", "n3"]),
        (NodeChoice::RoundRobin(vec![NodeId(1), NodeId(2)]), vec!["n2", "n3", "n2"]),
    ] {
        let mut env = single_client(3, choice, retry(2, AfterTimeout::SameRequest));
        env.clients[0].workload = script(&[(10, write(1)), (100, write(2)), (200, write(3))]);
        let (_, trace) = run_rules(&env, &[respond(1), respond(2)]);
        assert_eq!(sent_requests(&trace).into_iter().map(|(_, node, _)| node).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn sticky_clients_spread_over_the_nodes() {
    let mut env = cluster(4);
    let all: Vec<_> = (0..4).map(NodeId).collect();
    let plan = |k| ClientPlan {
        choice: NodeChoice::Sticky(all.clone()),
        ..client(&format!("c{k}"), script(&[(10, write(1))]))
    };
    env.clients = (0..200).map(plan).collect();
    let (_, trace) = run_rules(&env, &[]);
    for node in 0..4 {
        let count = trace.messages.iter().filter(|message| message.to == n(node)).count();
        assert!((25..=75).contains(&count), "{count} of 200 chose node {node}");
    }
}

#[test]
fn nearest_node_has_lowest_mean_latency() {
    let near =
        |node, millis| LinkOverride { from: c(0), to: n(node), link: Link::reliable(constant(millis)) };
    let mut env = single_client(3, NodeChoice::Nearest, retry(2, AfterTimeout::SameRequest));
    env.client_network = Link::reliable(constant(9));
    env.link_overrides = vec![near(2, 2), near(0, 5)];
    let (_, trace) = run_rules(&env, &[]);
    assert_eq!(sent_requests(&trace).into_iter().map(|(_, node, _)| node).collect::<Vec<_>>(), ["n3", "n1"]);
}

#[test]
fn script_can_override_node_for_one_operation() {
    // The script sends the first attempt to another node. A timeout there must not make the client skip its
    // preferred node, which it has not tried yet.
    let mut env = single_client(
        3,
        NodeChoice::Leader((0..3).map(NodeId).collect()),
        retry(2, AfterTimeout::SameRequest),
    );
    let scripted = |time, node: Option<u16>| ScriptedOperation {
        at: at(time),
        key: KEY,
        operation: write(1),
        node: node.map(NodeId),
    };
    env.clients[0].workload = Workload::Script(vec![scripted(10, Some(2)), scripted(100, None)]);
    let (_, trace) = run_rules(&env, &[]);
    assert_eq!(
        sent_requests(&trace).into_iter().map(|(_, node, _)| node).collect::<Vec<_>>(),
        ["n3", "n1", "n2", "n3"]
    );
}

#[test]
fn acquire_is_retried_with_new_ids_until_granted() {
    let held = Answer::Refused(Refusal::LockState);
    let mut env = single_client(1, FIRST_NODE, Retry { lock_retry_interval: Some(ms(8)), ..no_retry() });
    env.clients[0].workload = script(&[(10, Operation::Acquire)]);
    let rejections = (1..4).map(|k| (0, On::Request(k), vec![Do::ReplyToLast(held.clone())]));
    let rules: Vec<_> = rejections.chain([(0, On::Request(4), vec![Do::ReplyToLast(done())])]).collect();
    let (run, trace) = run_rules(&env, &rules);
    assert_requests(&trace, &[(10, "n1", "1"), (20, "n1", "2"), (30, "n1", "3"), (40, "n1", "4")]);
    assert_eq!(first_outcome(&run), (Outcome::Ok(Reply::Done), Some(42)));
    // With a deadline, the operation fails, because every attempt was rejected.
    env.clients[0].retry.deadline = Some(ms(25));
    assert_eq!(first_outcome(&run_rules(&env, &rules).0), (Outcome::Failed, Some(35)));
    // A rejected release fails and is not retried.
    env.clients[0].workload = script(&[(10, Operation::Release)]);
    assert_eq!(first_outcome(&run_rules(&env, &rules).0), (Outcome::Failed, Some(12)));
    // So does a rejected acquire if lock retries are disabled.
    env.clients[0] = ClientPlan {
        workload: script(&[(10, Operation::Acquire)]),
        retry: retry(5, AfterTimeout::SameRequest),
        ..env.clients[0].clone()
    };
    assert_eq!(first_outcome(&run_rules(&env, &rules).0), (Outcome::Failed, Some(12)));
}

#[test]
fn operations_of_one_client_are_sequential() {
    let mut env = single_client(1, FIRST_NODE, no_retry());
    env.client_network.latency = Distribution::ZERO;
    env.clients[0].workload = script(&[(10, write(1)), (10, write(2)), (5, write(3)), (500, write(4))]);
    let (run, trace) = run_rules(&env, &[(0, On::EveryRequest, vec![Do::ReplyToLast(done())])]);
    let times: Vec<_> =
        run.history.records.iter().map(|record| (record.call.0, record.end.map(|end| end.0))).collect();
    let ms10 = 10_000_000;
    let expected = [(ms10, ms10), (ms10 + 1, ms10 + 1), (ms10 + 2, ms10 + 2), (500_000_000, 500_000_000)];
    assert_eq!(times, expected.map(|(call, end)| (call, Some(end))));
    assert!(run.history.records.windows(2).all(|pair| pair[0].precedes(&pair[1])));
    // The trace has the same call times.
    let calls = trace.events.iter().filter_map(|event| match event.what {
        EventKind::Call { id, .. } => Some((event.time, id)),
        _ => None,
    });
    for (time, id) in calls {
        assert_eq!(
            VirtualTime(u64::try_from(run.history.record(id).call.0).expect("times are non-negative")),
            time
        );
    }
}

#[test]
fn extra_responses_are_ignored() {
    // The first request gets a second response immediately, and a third while the next operation is pending.
    let mut env = single_client(1, FIRST_NODE, no_retry());
    env.clients[0].workload = script(&[(10, write(1)), (50, Operation::Read)]);
    let two_replies =
        vec![Do::ReplyToLast(done()), Do::ReplyToLast(not_leader(None)), Do::Timer("again", ms(39))];
    let rules = [
        (0, On::Request(1), two_replies),
        (0, On::Timer("again"), vec![Do::Reply(1, Answer::Ok(Reply::Value(9.into())))]),
    ];
    let (run, _) = run_rules(&env, &rules);
    assert_eq!(run.history.records[0].outcome, Outcome::Ok(Reply::Done));
    assert_eq!(run.history.records[1].outcome, Outcome::Unknown);
}

#[test]
fn crashed_client_resumes_in_new_session() {
    let mut env = cluster(1);
    env.clients = vec![
        client("a", script(&[(10, write(1)), (50, write(2)), (60, write(3))])),
        client("b", script(&[])),
    ];
    env.faults = vec![fault(15, 100, Fault::ClientCrash { client: ClientId(0) })];
    let rules =
        [(0, On::EveryRequest, vec![Do::ReplyToLast(Answer::Ok(Reply::Done))]), (0, On::Request(1), vec![])];
    // The first response is lost, because it arrives while the client is down.
    env.client_network = Link::reliable(constant(4));
    let (run, trace) = run_rules(&env, &rules);
    let actual: Vec<_> = run
        .history
        .records
        .iter()
        .map(|record| (record.call.0 / 1_000_000, record.outcome.clone()))
        .collect();
    let done = Outcome::Ok(Reply::Done);
    assert_eq!(actual, [(10, Outcome::Unknown), (100, done.clone()), (108, done)]);
    assert_eq!(run.history.records[0].end.map(|end| end.0), Some(15_000_000));
    // The two clients and the final probe have IDs 0 to 2, so the first client's next session has ID 3.
    let requests: Vec<String> = trace.inputs(0).into_iter().filter(|line| line.contains("request")).collect();
    assert_eq!(requests, ["14 request 0.1", "104 request 3.2", "112.000001 request 3.3"]);
}

#[test]
fn session_expiry_affects_only_pending_operation() {
    let expiry = |at| permanent(at, Fault::SessionExpiry { client: ClientId(0) });
    let succeeded = |expiry_time| {
        let mut env = cluster(1);
        env.clients = vec![client("a", script(&[(10, write(1)), (30, write(2))]))];
        env.faults = vec![expiry(expiry_time)];
        let (run, _) =
            run_rules(&env, &[(0, On::EveryRequest, vec![Do::ReplyToLast(Answer::Ok(Reply::Done))])]);
        run.history.records.iter().map(|record| matches!(record.outcome, Outcome::Ok(_))).collect::<Vec<_>>()
    };
    assert_eq!(
        (succeeded(11), succeeded(20), succeeded(0)),
        (vec![false, true], vec![true, true], vec![true, true])
    );
}
