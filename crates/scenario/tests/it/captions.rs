//! Caption placeholders: parsing, error messages and the lint for hard-coded values.

use anachron_scenario::{CaptionSegment, Document, OperationFact, Placeholder, Scenario};
use anachron_vocabulary::{ClientId, NodeId, VirtualTime};

/// Returns the text of a small scenario with this result caption.
fn scenario_text(caption: &str) -> String {
    let caption = serde_json::to_string(caption).expect("a string serializes to JSON");
    format!(
        r#"{{
  "id": "small",
  "title": "A small scenario",
  "story": "P writes, and Q reads.",
  "notice": {caption},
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

fn parsed(caption: &str) -> Scenario {
    Scenario::parse(&scenario_text(caption)).unwrap_or_else(|errors| panic!("{errors}"))
}

#[test]
fn parses_placeholders() {
    let scenario = parsed("Q gets {Q#1} at {Q#1 when}; {leader at 60ms} leads, {n2 at 1s} is there.");
    let placeholders = scenario.caption(&scenario.result).into_iter().filter_map(|segment| match segment {
        CaptionSegment::Blank(placeholder) => Some(placeholder),
        CaptionSegment::Text(_) => None,
    });
    let operation = |fact| Placeholder::Operation { client: ClientId(1), number: 1, fact };
    let expected = [
        operation(OperationFact::Answer),
        operation(OperationFact::When),
        Placeholder::Leader { at: VirtualTime(60_000_000) },
        Placeholder::Holds { node: NodeId(1), at: VirtualTime(1_000_000_000) },
    ];
    assert_eq!(placeholders.collect::<Vec<_>>(), expected);
}

/// Files that predate placeholders may contain literal braces.
#[test]
fn other_braces_are_text() {
    for text in ["the baskets {} and {bread, milk}", "{\"a\": 1}", "{ and nothing more", "a } b { c"] {
        assert_eq!(parsed(text).caption(text), [CaptionSegment::Text(text.to_owned())]);
    }
}

#[test]
fn invalid_placeholder_reports_position() {
    let first_error = |caption: &str| {
        let errors = Scenario::parse(&scenario_text(caption)).expect_err("an invalid placeholder");
        let first = errors.first();
        (first.line, first.column, first.diagnostic.to_string())
    };
    // The column must account for escape sequences in the source.
    let (line, column, message) = first_error("\"é\" {R#1}");
    assert_eq!((line, column), (5, 20));
    assert!(message.starts_with("unknown client `R`"), "{message}");
    for (caption, expected) in [
        ("{Q#2}", "from 1 to 1"),
        ("{Q#1 wen}", "`when`, `took`, `by` or `stamp`"),
        ("{n9 at 5ms}", "unknown node `n9`"),
        ("{n1 at 5}", "has no unit"),
        ("{Q#1", "unterminated placeholder"),
    ] {
        let (.., message) = first_error(caption);
        assert!(message.contains(expected), "{caption}: {message}");
    }
}

#[test]
fn lint_finds_run_dependent_values() {
    let lint_columns = |caption: &str| {
        let (document, scenario) =
            Document::parse(scenario_text(caption), "scenario").expect("a valid scenario");
        document.lint_captions(&scenario).into_iter().map(|error| error.column).collect::<Vec<_>>()
    };
    assert_eq!(
        lint_columns("P writes x = 1 at 10 ms. n3 is down for 35 ms. Q gets {Q#1}, then 2 more follow."),
        Vec::<usize>::new()
    );
    assert_eq!(lint_columns("Q gets 1."), [21]);
    assert_eq!(lint_columns("Q reads there: 1"), [29]);
    assert_eq!(lint_columns("It is acknowledged at 82 ms."), [36]);
    assert_eq!(lint_columns("The stamp is 2@n1, the vector [2, 1]."), [27, 44]);
}
