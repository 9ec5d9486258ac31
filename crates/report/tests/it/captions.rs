//! Tests of how a caption's placeholders are filled in from a run.

use anachron_checker::{CheckOptions, HistoryVerdict, Model};
use anachron_node::{Clock, Datum, Property, Version};
use anachron_report::{NodeName, ReportInput, Style, with_node_names};
use anachron_trace::EventKind;
use anachron_vocabulary::{
    CaptionSegment, ClientId, Key, NodeId, Operation, OperationFact, Outcome, Placeholder, Reply, VirtualTime,
};

use crate::build::Run;

fn fill(run: &Run, placeholders: &[Placeholder]) -> Vec<String> {
    let nodes = ["north", "south"].map(|name| NodeName { name: name.to_owned(), note: None });
    let (options, verdict) = (CheckOptions::new(Model::Register), HistoryVerdict { parts: Vec::new() });
    let input = ReportInput {
        history: &run.history,
        events: &run.events,
        nodes: &nodes,
        options: &options,
        judgement: &verdict,
        explanation: None,
        responses: None,
        run_failures: &[],
    };
    let fill_one = |placeholder: &Placeholder| {
        input.caption(
            &[CaptionSegment::Text("=".into()), CaptionSegment::Blank(*placeholder)],
            Style::default(),
        )
    };
    placeholders.iter().map(fill_one).collect()
}

fn operation_fact(client: u32, number: usize, fact: OperationFact) -> Placeholder {
    Placeholder::Operation { client: ClientId(client), number, fact }
}

#[test]
fn fills_in_results_times_nodes_and_timestamps() {
    use OperationFact::{Answer, By, Stamp, Took, When};

    let mut run = Run::new();
    let write = run.write("a", 5, 0.0, 10.04);
    let read = run.read("b", 5, 20.0, 24.0);
    run.operation("b", "x", Operation::Write(6.into()), (30.0, Some(40.0)), Outcome::Failed);
    run.operation("a", "x", Operation::Write(7.into()), (30.0, None), Outcome::Unknown);
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1);
    run.serve(write, 0).serve(read, 1);
    let clock = Clock::Stamp { counter: 2, node: NodeId(1) };
    let stored = Datum::Versions(vec![Version { value: Some(5.into()), clock }]);
    run.at(5.5, EventKind::Facts { node: NodeId(0), changed: vec![(Property::Value(Key(0)), Some(stored))] });
    run.role(50.0, 1, "leader", 2).sort_events();

    let at = |ms: u64| VirtualTime(ms * 1_000_000);
    let placeholders = [
        operation_fact(0, 1, Answer),
        operation_fact(0, 1, When),
        operation_fact(0, 1, Stamp),
        operation_fact(1, 1, Answer),
        operation_fact(1, 1, Took),
        operation_fact(1, 1, By),
        operation_fact(1, 2, Answer),
        operation_fact(0, 2, Answer),
        operation_fact(0, 2, When),
        operation_fact(0, 3, Answer),
        Placeholder::Holds { node: NodeId(0), at: at(4) },
        Placeholder::Holds { node: NodeId(0), at: at(6) },
        Placeholder::Leader { at: at(30) },
        Placeholder::Leader { at: at(60) },
    ];
    let expected = [
        "=acknowledged",
        "=10 ms",
        "=2@south",
        "=5",
        "=4 ms",
        "=south",
        "=rejected with an error",
        "=never acknowledged",
        "=never",
        "=nothing (no request was sent)",
        "=nothing",
        "=5",
        "=north",
        "=south",
    ];
    assert_eq!(fill(&run, &placeholders), expected);
}

#[test]
fn strategy_notes_use_scenario_node_names() {
    let event = |text: &str| {
        let note = EventKind::Note { node: NodeId(0), text: text.to_owned() };
        let event = anachron_trace::Event { time: VirtualTime::ZERO, step: 0, what: note };
        let nodes = ["north", "south"].map(str::to_owned);
        anachron_report::jsonl::event(&Run::new().history, &nodes, &event)
    };
    assert!(
        event("votes for n2 at 5@n1, not n12x or \"n1\"")
            .contains("votes for south at 5@north, not n12x or \\\"n1\\\"")
    );
    let names = anachron_node::Names::default();
    assert_eq!(with_node_names("n1, nothing and no n", &names), "n1, nothing and no n");
}

#[test]
fn describes_boolean_results() {
    let cas = Operation::CompareAndSet { expected: 0.into(), new: 1.into() };
    for (operation, answer, expected) in [
        (cas.clone(), true, "=successful"),
        (cas, false, "=unsuccessful"),
        (Operation::Contains(1.into()), true, "=true"),
    ] {
        let mut run = Run::new();
        run.operation("a", "x", operation, (0.0, Some(10.0)), Outcome::Ok(Reply::Answer(answer)));
        assert_eq!(fill(&run, &[operation_fact(0, 1, OperationFact::Answer)]), [expected]);
    }
}
