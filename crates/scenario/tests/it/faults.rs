//! Parsing of faults with random start times, faults that target the leader or clients, and client streams.

use anachron_environment::{Distribution, Fault, FaultKind, Scope};
use anachron_scenario::{Scenario, ScheduledFault};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

/// Parses a scenario with these faults and extra fields. Returns the first error message on failure.
fn parse(faults: &str, extra_fields: &str) -> Result<Scenario, String> {
    let text = format!(
        r#"{{"id": "f", "title": "t", "story": "s", "notice": "n", "source": "s", "model": "register", "duration": "1s",
        "clients": [{{"name": "A", "operations": [{{"f": "read"}}]}}], "faults": [{faults}], {extra_fields}
        "variants": [{{"name": "v", "title": "t", "strategy": {{"name": "raft"}}, "expect": {{"verdict": "linearizable"}}}}]}}"#
    );
    let scenario = Scenario::parse(&text).map_err(|errors| errors.first().diagnostic.to_string())?;
    assert_eq!(scenario.environment(&scenario.variants[0]).validate(), Ok(()));
    Ok(scenario)
}

fn parse_fault(text: &str) -> ScheduledFault {
    parse(text, "").expect(text).faults.remove(0)
}

fn fault_error(text: &str) -> String {
    parse(text, "").expect_err(text)
}

#[test]
fn leader_target_expands_to_each_node() {
    let ScheduledFault { fault, label, until, .. } =
        parse_fault(r#"{"at": "5ms", "lasting": "10ms", "pause": ["leader", "n2"]}"#);
    assert_eq!((&*label, until), ("leader follower paused", Some(VirtualTime(15_000_000))));
    let Fault::AtLeader(per_leader) = fault else { panic!("{fault:?}") };
    let nodes: Vec<Vec<NodeId>> = per_leader.iter().map(Fault::nodes).collect();
    let ids = |numbers: &[u16]| numbers.iter().copied().map(NodeId).collect::<Vec<_>>();
    assert_eq!(nodes, [ids(&[0, 1]), ids(&[1]), ids(&[1, 2])], "n2 appears once even if it is the leader");
    // A fault that is invalid for every leader is rejected.
    assert!(fault_error(r#"{"at": "5ms", "pause": ["leader", "n9"]}"#).contains("unknown node `n9`"));
    assert!(fault_error(r#"{"at": "5ms", "cut": {"from": "leader", "to": "leader"}}"#).contains("no link"));
    assert!(fault_error(r#"{"at": "5ms", "pause": ["leader", "leader"]}"#).contains("listed twice"));
    // A partition may list both `leader` and the node that happens to be the leader.
    let partition = parse_fault(r#"{"at": "5ms", "partition": [["leader"], ["n1", "n2", "A"]]}"#).fault;
    let Fault::AtLeader(per_leader) = partition else { panic!("{partition:?}") };
    assert_eq!(per_leader.len(), 3);
}

#[test]
fn start_time_can_be_random() {
    let random = parse_fault(
        r#"{"at": {"uniform": {"low": "100ms", "high": "200ms"}}, "lasting": "10ms", "crash": "n1"}"#,
    );
    assert_eq!((random.at, random.until), (VirtualTime::ZERO, None));
    for sample in [0, u64::MAX / 2, u64::MAX] {
        let timed = random.sample_times([sample; 4]);
        assert!((100_000_000..=200_000_000).contains(&timed.at.0));
        assert_eq!(timed.until, Some(timed.at + VirtualDuration::millis(10)));
        assert!(matches!(timed.fault, Fault::Crash { .. }));
    }
    assert_eq!(parse_fault(r#"{"at": {"constant": "5ms"}, "pause": "n1"}"#).at, VirtualTime(5_000_000));
    let unbounded = parse_fault(r#"{"at": {"exponential": {"mean": "1s"}}, "pause": "n1"}"#);
    assert!(matches!(
        unbounded.fault,
        Fault::AtRandom { after: Distribution::Exponential { .. }, lasting: None, .. }
    ));
    for (text, expected) in [
        (r#"{"at": {"uniform": {"low": "1ms", "high": "1s"}}, "pause": "n1"}"#, "not before the end"),
        (r#"{"at": {"uniform": {"low": "9ms", "high": "1ms"}}, "pause": "n1"}"#, "is greater than"),
        (r#"{"at": {"exponential": {"mean": "1s"}}, "until": "5ms", "pause": "n1"}"#, "use `lasting`"),
        (r#"{"at": "1ms", "until": "5ms", "lasting": "1ms", "pause": "n1"}"#, "remove `lasting`"),
        (
            r#"{"at": "1ms", "lasting": "1ms", "clock-step": {"nodes": "n1", "by": "1ms"}}"#,
            "remove `lasting`",
        ),
        (r#"{"at": "1ms", "lasting": "0ms", "pause": "n1"}"#, "greater than zero"),
        (r#"{"at": "1ms", "lasting": "1s", "pause": "n1"}"#, "after the end"),
    ] {
        assert!(fault_error(text).contains(expected), "{text}: {}", fault_error(text));
    }
}

#[test]
fn fault_plan_can_target_leader_and_clients() {
    let plan = |plan: &str| parse("", &format!(r#""fault_plan": {plan},"#));
    let timing = r#"{"every": "100ms", "lasting": "50ms"}"#;
    let result =
        plan(&format!(r#"{{"at_clients": {{"cut": {timing}}}, "at_leader": {{"deaf": {timing}}}}}"#));
    let scenario = result.expect("a plan");
    let kinds: Vec<_> =
        scenario.fault_plan.recurring().map(|fault| (fault.scope, fault.kind.clone())).collect();
    assert_eq!(kinds, [(Scope::Leader, FaultKind::Deaf), (Scope::Clients, FaultKind::OneWay)]);
    assert!(plan("{}").expect_err("no kinds").contains("missing field `kinds`"));
    let error = plan(&format!(r#"{{"at_clients": {{"crash": {timing}}}}}"#))
        .expect_err("`at_clients` does not allow `crash`");
    assert!(error.contains("unknown field `crash`"), "{error}");
}

#[test]
fn streams_expand_to_separate_clients() {
    let parse_client = |client: &str| {
        let text = format!(
            r#"{{"id": "f", "title": "t", "story": "s", "notice": "n", "source": "s", "model": "register", "duration": "1s",
            "clients": [{client}], "faults": [{{"at": "1ms", "client-crash": "A"}}],
            "variants": [{{"name": "v", "title": "t", "strategy": {{"name": "raft"}}, "expect": {{"verdict": "linearizable"}}}}]}}"#
        );
        Scenario::parse(&text).map_err(|errors| errors.first().diagnostic.to_string())
    };
    let script = r#"[{"f": "write", "arg": 1}, {"f": "read"}, {"f": "write", "arg": 2}]"#;
    let scenario =
        parse_client(&format!(r#"{{"name": "A", "streams": 2, "operations": {script}}}"#)).expect("valid");
    let clients: Vec<(&str, usize)> = scenario
        .clients
        .iter()
        .map(|client| match &client.workload {
            anachron_environment::Workload::Script(operations) => (&*client.name, operations.len()),
            anachron_environment::Workload::Generated(_) => panic!("expected a scripted workload"),
        })
        .collect();
    assert_eq!(clients, [("A.1", 2), ("A.2", 1)]);
    assert_eq!(scenario.faults[0].label, "A.1 A.2 down", "a client's name covers all its streams");
    let workload = r#"{"operations": 5}"#;
    let grouped =
        parse_client(&format!(r#"{{"name": "A", "count": 2, "streams": 2, "workload": {workload}}}"#));
    let names: Vec<String> = grouped.expect("valid").clients.into_iter().map(|client| client.name).collect();
    assert_eq!(names, ["A1.1", "A1.2", "A2.1", "A2.2"]);
    for (client, expected) in [
        (format!(r#"{{"name": "A", "streams": 4, "operations": {script}}}"#), "more streams than operations"),
        (format!(r#"{{"name": "A", "streams": 0, "workload": {workload}}}"#), "at least 1"),
        (
            format!(r#"{{"name": "A", "count": 200, "streams": 200, "workload": {workload}}}"#),
            "at most 10000 clients",
        ),
        (format!(r#"{{"name": "n1", "streams": 2, "workload": {workload}}}"#), "already in use"),
    ] {
        let message = parse_client(&client).expect_err(&client);
        assert!(message.contains(expected), "{client}: {message}");
    }
    assert!(fault_error(r#"{"at": "5ms", "client-crash": ["A", "n1"]}"#).contains("expected clients"));
    assert!(
        fault_error(r#"{"at": "5ms", "until": "6ms", "session-expiry": "A"}"#).contains("is instantaneous")
    );
}

/// Parses a fault in a cluster of `nodes`, and checks that it survives being written.
fn action(action: &str, nodes: &str) -> Fault {
    let cluster = format!(r#""cluster": {{"nodes": {nodes}}},"#);
    let scenario = parse(&format!(r#"{{"at": "5ms", {action}}}"#), &cluster).expect(action);
    let written = scenario.to_json().expect(action);
    assert_eq!(Scenario::parse(&written).expect(&written), scenario, "{written}");
    scenario.faults[0].fault.clone()
}

#[test]
fn followers_are_all_nodes_but_the_leader() {
    for text in [
        r#""crash": "followers""#,
        r#""kill": "followers""#,
        r#""isolate": ["A", "followers"]"#,
        r#""partition": [["leader", "A"], ["followers"]]"#,
        r#""cut": {"from": "leader", "to": "followers", "both_ways": true}"#,
        r#""cut": {"from": "followers", "to": ["followers", "A"]}"#,
    ] {
        for (nodes, followers) in [("2", r#""n1""#), ("4", r#""n1", "n3", "n4""#)] {
            let Fault::AtLeader(per_leader) = action(text, nodes) else { panic!("{text}") };
            let listed = text.replace(r#": "followers""#, r#": ["followers"]"#);
            let explicit = listed.replace("leader", "n2").replace(r#""followers""#, followers);
            assert_eq!(per_leader[1], action(&explicit, nodes), "{text}");
        }
    }
    assert!(fault_error(r#"{"at": "5ms", "pause": ["n2", "followers"]}"#).contains("listed twice"));
}

#[test]
fn rest_is_the_nodes_in_no_other_group() {
    let partition = |groups: &str| action(&format!(r#""partition": {groups}"#), "4");
    for (groups, explicit) in [
        (r#"[["rest"], ["n2"]]"#, r#"[["n1", "n3", "n4"], ["n2"]]"#),
        (r#"[["n2"], ["A", "n3", "rest"]]"#, r#"[["n2"], ["n1", "n3", "n4", "A"]]"#),
        (r#"[["n2", "n4"], ["rest"]]"#, r#"[["n2", "n4"], ["n1", "n3"]]"#),
        (r#"[["n2"], ["n1"], ["rest"]]"#, r#"[["n2"], ["n1"], ["n3", "n4"]]"#),
    ] {
        assert_eq!(partition(groups), partition(explicit));
        let Fault::AtLeader(per_leader) = partition(&groups.replace("n2", "leader")) else {
            panic!("{groups}")
        };
        assert_eq!(per_leader[1], partition(explicit));
    }
    assert!(fault_error(r#"{"at": "5ms", "partition": [["nodes"], ["rest"]]}"#).contains("is empty"));
    assert!(fault_error(r#"{"at": "5ms", "partition": [["rest"], ["rest"]]}"#).contains("only one group"));
}

#[test]
fn names_in_the_file_take_precedence_over_followers_and_rest() {
    let named = action(r#""partition": [["followers"], ["rest"]]"#, r#"["followers", "rest", "other"]"#);
    assert_eq!(named, action(r#""partition": [["n1"], ["n2"]]"#, "3"));
}
