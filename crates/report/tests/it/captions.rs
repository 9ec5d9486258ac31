//! What a run makes of a caption's placeholders.

use anachron_checker::{CheckOptions, Judgement, Model};
use anachron_node::{Clock, Datum, Property, Version};
use anachron_report::{NodeName, Style, Telling, with_node_names};
use anachron_trace::Happening;
use anachron_vocabulary::{
    Blank, ClientId, Key, NodeId, Operation, OperationFact, Outcome, Piece, VirtualTime,
};

use crate::build::Run;

fn filled(run: &Run, blanks: &[Blank]) -> Vec<String> {
    let nodes = ["north", "south"].map(|name| NodeName { name: name.to_owned(), note: None });
    let (options, judgement) = (CheckOptions::new(Model::Register), Judgement { parts: Vec::new() });
    let telling = Telling {
        history: &run.history,
        events: &run.events,
        nodes: &nodes,
        options: &options,
        judgement: &judgement,
        explanation: None,
        beside: &[],
    };
    let one =
        |blank: &Blank| telling.caption(&[Piece::Text("=".into()), Piece::Blank(*blank)], Style::default());
    blanks.iter().map(one).collect()
}

fn about(client: u32, number: usize, fact: OperationFact) -> Blank {
    Blank::Operation { client: ClientId(client), number, fact }
}

#[test]
fn a_run_fills_in_answers_times_nodes_and_stamps() {
    use OperationFact::{Answer, By, Stamp, Took, When};

    let mut run = Run::new();
    let write = run.write("a", 5, 0.0, 10.04);
    let read = run.read("b", 5, 20.0, 24.0);
    run.operation("b", "x", Operation::Write(6.into()), (30.0, Some(40.0)), Outcome::Failed);
    run.operation("a", "x", Operation::Write(7.into()), (30.0, None), Outcome::Unknown);
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1);
    run.served(write, 0).served(read, 1);
    let clock = Clock::Stamp { counter: 2, node: NodeId(1) };
    let held = Datum::Versions(vec![Version { value: Some(5.into()), clock }]);
    run.at(5.0, Happening::Facts { node: NodeId(0), changed: vec![(Property::Value(Key(0)), Some(held))] });
    run.role(50.0, 1, "leader", 2).sorted();

    let at = |ms: u64| VirtualTime(ms * 1_000_000);
    let blanks = [
        about(0, 1, Answer),
        about(0, 1, When),
        about(0, 1, Stamp),
        about(1, 1, Answer),
        about(1, 1, Took),
        about(1, 1, By),
        about(1, 2, Answer),
        about(0, 2, Answer),
        about(0, 2, When),
        about(0, 3, Answer),
        Blank::Holds { node: NodeId(0), at: at(4) },
        Blank::Holds { node: NodeId(0), at: at(6) },
        Blank::Leader { at: at(30) },
        Blank::Leader { at: at(60) },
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
    assert_eq!(filled(&run, &blanks), expected);
}

#[test]
fn texts_of_strategies_get_the_names_of_the_nodes() {
    let event = |text: &str| {
        let note = Happening::Note { node: NodeId(0), text: text.to_owned() };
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
