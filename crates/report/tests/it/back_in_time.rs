//! Tests of the sentence that says when a client's reads go back in time.

use anachron_checker::explain::{AnomalyKind, Explanation};
use anachron_checker::{CheckOptions, HistoryVerdict, Model};
use anachron_report::{NodeName, ReportInput};
use anachron_vocabulary::{Operation, OperationId, Outcome};

use crate::build::Run;

/// Returns the sentence that is added to an explanation of the operations `numbered`, for a register that starts at 0.
fn sentence(run: &Run, numbered: &[OperationId], nodes: &[NodeName]) -> Option<String> {
    let explanation = Explanation::new(AnomalyKind::StaleRead, String::new(), Vec::new(), numbered.to_vec());
    let input = ReportInput {
        history: &run.history,
        events: &[],
        nodes,
        options: &CheckOptions::new(Model::Register).initial(0.into()),
        judgement: &HistoryVerdict { parts: Vec::new() },
        explanation: Some(&explanation),
        responses: None,
        run_failures: &[],
    };
    input.sentences().pop()
}

fn in_run(run: &Run, numbered: &[OperationId]) -> Option<String> {
    sentence(run, numbered, &[NodeName { name: "n1".to_owned(), note: None }])
}

#[test]
fn older_value_after_a_newer_one_is_reported_once() {
    let mut run = Run::new();
    let write = run.write("w", 1, 0.0, 5.0);
    let (newer, older) = (run.read("r", 1, 10.0, 12.0), run.read("r", 0, 20.0, 22.0));
    assert_eq!(
        in_run(&run, &[write, older]).as_deref(),
        Some("Non-monotonic reads of x: r read 1, then the older value 0 (10 ms to 20 ms).")
    );
    assert_eq!(in_run(&run, &[newer, older]), None, "the counterexample already has both reads");
    assert_eq!(sentence(&run, &[write, older], &[]), None, "a recorded history may be an excerpt");
}

#[test]
fn returning_to_a_value_is_reported_even_if_the_writes_are_concurrent() {
    let mut run = Run::new();
    run.write("a", 1, 0.0, 5.0);
    run.write("b", 5, 0.0, 5.0);
    let first = run.read("r", 1, 10.0, 12.0);
    run.read("r", 5, 20.0, 22.0);
    assert_eq!(in_run(&run, &[first]), None, "neither value is older");
    run.read("r", 1, 30.0, 32.0);
    assert_eq!(
        in_run(&run, &[first]).as_deref(),
        Some("Non-monotonic reads of x: r read 1, then 5, then 1 again (10 ms to 30 ms).")
    );
}

#[test]
fn value_that_may_have_been_written_again_is_not_older() {
    for (outcome, is_reported) in [(Outcome::Unknown, false), (Outcome::Failed, true)] {
        let mut run = Run::new();
        run.operation("a", "x", Operation::Write(0.into()), (0.0, Some(2.0)), outcome);
        run.write("w", 1, 3.0, 5.0);
        run.read("r", 1, 10.0, 12.0);
        let last = run.read("r", 0, 20.0, 22.0);
        assert_eq!(in_run(&run, &[last]).is_some(), is_reported);
    }
}

#[test]
fn reads_of_different_clients_are_not_compared() {
    let mut run = Run::new();
    run.write("w", 1, 0.0, 5.0);
    run.read("a", 1, 10.0, 12.0);
    let stale = run.read("b", 0, 20.0, 22.0);
    assert_eq!(in_run(&run, &[stale]), None);
}
