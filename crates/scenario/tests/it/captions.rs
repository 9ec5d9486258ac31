//! Placeholders in a story's texts: what they become, what is told of mistakes, and what may not stand without them.

use anachron_scenario::{Blank, OperationFact, Piece, Scenario};
use anachron_vocabulary::{ClientId, NodeId, VirtualTime};

/// A small story with this notice.
fn story(notice: &str) -> String {
    let notice = serde_json::to_string(notice).expect("a text");
    format!(
        r#"{{
  "id": "small",
  "title": "A small story",
  "story": "P writes, and Q reads.",
  "notice": {notice},
  "source": "This test",
  "model": "register",
  "clients": [
    {{ "name": "P", "operations": [{{ "at": "10ms", "f": "write", "arg": 1 }}] }},
    {{ "name": "Q", "operations": [{{ "at": "20ms", "f": "read" }}] }}
  ],
  "faults": [{{ "at": "15ms", "until": "50ms", "partition": [["n1", "n2"], ["n3"]] }}],
  "duration": "100ms",
  "variants": [
    {{ "name": "raft", "title": "Raft", "strategy": {{ "name": "raft" }}, "expect": {{ "verdict": "linearizable" }} }}
  ]
}}"#
    )
}

fn parsed(notice: &str) -> Scenario {
    Scenario::parse(&story(notice)).unwrap_or_else(|errors| panic!("{errors}"))
}

#[test]
fn placeholders_name_operations_nodes_and_times() {
    let scenario = parsed("Q gets {Q#1} at {Q#1 when}; {leader at 60ms} leads, {n2 at 1s} is there.");
    let blanks = scenario.caption(&scenario.notice).into_iter().filter_map(|piece| match piece {
        Piece::Blank(blank) => Some(blank),
        Piece::Text(_) => None,
    });
    let about = |fact| Blank::Operation { client: ClientId(1), number: 1, fact };
    let expected = [
        about(OperationFact::Answer),
        about(OperationFact::When),
        Blank::Leader { at: VirtualTime(60_000_000) },
        Blank::Holds { node: NodeId(1), at: VirtualTime(1_000_000_000) },
    ];
    assert_eq!(blanks.collect::<Vec<_>>(), expected);
}

/// Files from before there were placeholders have braces, too.
#[test]
fn other_braces_are_text() {
    for text in ["the baskets {} and {bread, milk}", "{\"a\": 1}", "{ and nothing more", "a } b { c"] {
        assert_eq!(parsed(text).caption(text), [Piece::Text(text.to_owned())]);
    }
}

#[test]
fn a_mistake_is_told_with_its_place() {
    let complaint = |notice: &str| {
        let errors = Scenario::parse(&story(notice)).expect_err("a mistake");
        let first = errors.first();
        (first.line, first.column, first.message.clone())
    };
    // Escapes take more room in the file than in the text.
    let (line, column, message) = complaint("\"é\" {R#1}");
    assert_eq!((line, column), (5, 20));
    assert!(message.starts_with("unknown client `R`"), "{message}");
    for (notice, said) in [
        ("{Q#2}", "from 1 to 1"),
        ("{Q#1 wen}", "`when`, `took`, `by` or `stamp`"),
        ("{n9 at 5ms}", "unknown node `n9`"),
        ("{n1 at 5}", "has no unit"),
        ("{Q#1", "unterminated placeholder"),
    ] {
        let (.., message) = complaint(notice);
        assert!(message.contains(said), "{notice}: {message}");
    }
}

#[test]
fn what_only_a_run_can_say_is_found() {
    let found = |notice: &str| {
        let text = story(notice);
        let scenario = Scenario::parse(&text).expect("a story");
        scenario.literals(&text).into_iter().map(|error| error.column).collect::<Vec<_>>()
    };
    assert_eq!(
        found("P writes x = 1 at 10 ms. n3 is down for 35 ms. Q gets {Q#1}, then 2 more follow."),
        Vec::<usize>::new()
    );
    assert_eq!(found("Q gets 1."), [21]);
    assert_eq!(found("Q reads there: 1"), [29]);
    assert_eq!(found("It is acknowledged at 82 ms."), [36]);
    assert_eq!(found("The stamp is 2@n1, the vector [2, 1]."), [27, 44]);
}
