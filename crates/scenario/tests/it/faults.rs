//! Faults whose times are drawn and whose victim is the leader, as files write them.

use anachron_scenario::{Scenario, ScheduledFault};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
use anachron_world::{Distribution, Fault, FaultKind};

/// The scenario with these faults, or what is wrong with it.
fn read(faults: &str, more: &str) -> Result<Scenario, String> {
    let text = format!(
        r#"{{"id": "f", "title": "t", "story": "s", "notice": "n", "source": "s", "model": "register", "duration": "1s",
        "clients": [{{"name": "A", "operations": [{{"f": "read"}}]}}], "faults": [{faults}], {more}
        "variants": [{{"name": "v", "title": "t", "strategy": {{"name": "raft"}}, "expect": {{"verdict": "linearizable"}}}}]}}"#
    );
    let scenario = Scenario::parse(&text).map_err(|errors| errors.first().message.clone())?;
    assert_eq!(scenario.world(&scenario.variants[0]).check(), Ok(()));
    Ok(scenario)
}

fn fault(text: &str) -> ScheduledFault {
    read(text, "").expect(text).faults.remove(0)
}

fn mistake(text: &str) -> String {
    read(text, "").expect_err(text)
}

#[test]
fn the_leader_stands_for_each_node_that_may_lead() {
    let ScheduledFault { fault: struck, label, until, .. } =
        fault(r#"{"at": "5ms", "lasting": "10ms", "pause": ["leader", "n2"]}"#);
    assert_eq!((&*label, until), ("leader follower paused", Some(VirtualTime(15_000_000))));
    let Fault::AtLeader(each) = struck else { panic!("{struck:?}") };
    let nodes: Vec<Vec<NodeId>> = each.iter().map(Fault::nodes).collect();
    let n = |numbers: &[u16]| numbers.iter().copied().map(NodeId).collect::<Vec<_>>();
    assert_eq!(nodes, [n(&[0, 1]), n(&[1]), n(&[1, 2])], "n2 is named once, also if it leads");
    // A mistake whoever leads is one.
    assert!(mistake(r#"{"at": "5ms", "pause": ["leader", "n9"]}"#).contains("unknown node `n9`"));
    assert!(mistake(r#"{"at": "5ms", "cut": {"from": "leader", "to": "leader"}}"#).contains("no link"));
    assert!(mistake(r#"{"at": "5ms", "pause": ["leader", "leader"]}"#).contains("listed twice"));
    // Sides that name the leader and its node are still sides.
    let sides = fault(r#"{"at": "5ms", "partition": [["leader"], ["n1", "n2", "A"]]}"#).fault;
    let Fault::AtLeader(each) = sides else { panic!("{sides:?}") };
    assert_eq!(each.len(), 3);
}

#[test]
fn a_time_can_be_drawn() {
    let drawn =
        fault(r#"{"at": {"uniform": {"low": "100ms", "high": "200ms"}}, "lasting": "10ms", "crash": "n1"}"#);
    assert_eq!((drawn.at, drawn.until), (VirtualTime::ZERO, None));
    for draw in [0, u64::MAX / 2, u64::MAX] {
        let timed = drawn.timed([draw; 4]);
        assert!((100_000_000..=200_000_000).contains(&timed.at.0));
        assert_eq!(timed.until, Some(timed.at + VirtualDuration::millis(10)));
        assert!(matches!(timed.fault, Fault::Crash { .. }));
    }
    assert_eq!(fault(r#"{"at": {"constant": "5ms"}, "pause": "n1"}"#).at, VirtualTime(5_000_000));
    let ever = fault(r#"{"at": {"exponential": {"mean": "1s"}}, "pause": "n1"}"#);
    assert!(matches!(
        ever.fault,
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
        assert!(mistake(text).contains(expected), "{text}: {}", mistake(text));
    }
}

#[test]
fn a_plan_can_aim_at_the_leader_and_at_clients() {
    let plan = |plan: &str| read("", &format!(r#""fault_plan": {plan},"#));
    let rhythm = r#"{"every": "100ms", "lasting": "50ms"}"#;
    let read = plan(&format!(r#"{{"at_clients": {{"cut": {rhythm}}}, "at_leader": {{"deaf": {rhythm}}}}}"#));
    let kinds: Vec<FaultKind> = read
        .expect("a plan")
        .fault_plan
        .expect("a plan")
        .kinds
        .into_iter()
        .map(|planned| planned.kind)
        .collect();
    let boxed = Box::new;
    assert_eq!(
        kinds,
        [FaultKind::AtLeader(boxed(FaultKind::Deaf)), FaultKind::AtClients(boxed(FaultKind::OneWay))]
    );
    assert!(plan("{}").expect_err("no kinds").contains("missing field `kinds`"));
    let wrong =
        plan(&format!(r#"{{"at_clients": {{"crash": {rhythm}}}}}"#)).expect_err("clients don't crash");
    assert!(wrong.contains("unknown field `crash`"), "{wrong}");
}

#[test]
fn a_client_with_streams_has_several_operations_open() {
    let read = |client: &str| {
        let text = format!(
            r#"{{"id": "f", "title": "t", "story": "s", "notice": "n", "source": "s", "model": "register", "duration": "1s",
            "clients": [{client}], "faults": [{{"at": "1ms", "client-crash": "A"}}],
            "variants": [{{"name": "v", "title": "t", "strategy": {{"name": "raft"}}, "expect": {{"verdict": "linearizable"}}}}]}}"#
        );
        Scenario::parse(&text).map_err(|errors| errors.first().message.clone())
    };
    let three = r#"[{"f": "write", "arg": 1}, {"f": "read"}, {"f": "write", "arg": 2}]"#;
    let scenario = read(&format!(r#"{{"name": "A", "streams": 2, "operations": {three}}}"#)).expect("right");
    let clients: Vec<(&str, usize)> = scenario
        .clients
        .iter()
        .map(|client| match &client.workload {
            anachron_world::Workload::Script(operations) => (&*client.name, operations.len()),
            anachron_world::Workload::Generated(_) => panic!("a script"),
        })
        .collect();
    assert_eq!(clients, [("A.1", 2), ("A.2", 1)]);
    assert_eq!(scenario.faults[0].label, "A.1 A.2 down", "the client is all of its streams");
    let workload = r#"{"operations": 5}"#;
    let grouped = read(&format!(r#"{{"name": "A", "count": 2, "streams": 2, "workload": {workload}}}"#));
    let names: Vec<String> = grouped.expect("right").clients.into_iter().map(|client| client.name).collect();
    assert_eq!(names, ["A1.1", "A1.2", "A2.1", "A2.2"]);
    for (client, expected) in [
        (format!(r#"{{"name": "A", "streams": 4, "operations": {three}}}"#), "more streams than operations"),
        (format!(r#"{{"name": "A", "streams": 0, "workload": {workload}}}"#), "at least 1"),
        (
            format!(r#"{{"name": "A", "count": 200, "streams": 200, "workload": {workload}}}"#),
            "at most 10000 clients",
        ),
        (format!(r#"{{"name": "n1", "streams": 2, "workload": {workload}}}"#), "already in use"),
    ] {
        let found = read(&client).expect_err(&client);
        assert!(found.contains(expected), "{client}: {found}");
    }
    assert!(mistake(r#"{"at": "5ms", "client-crash": ["A", "n1"]}"#).contains("expected clients"));
    assert!(mistake(r#"{"at": "5ms", "until": "6ms", "session-expiry": "A"}"#).contains("is instantaneous"));
}
