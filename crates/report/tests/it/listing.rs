//! Tests that a counterexample lists the operations that its heading announces.

use std::collections::BTreeSet;

use anachron_checker::explain::explain_first;
use anachron_checker::testing::{self, Shape};
use anachron_checker::{CheckOptions, Model, check};
use anachron_report::{ReportInput, Style};

#[test]
fn heading_counts_the_listed_operations() {
    let (mut with_context, mut abridged) = (0, 0);
    for model in [Model::CasRegister, Model::KeyValue, Model::Queue, Model::Semaphore, Model::Counter] {
        for seed in 0..8 {
            let shape = Shape {
                model,
                operations: 200,
                concurrency: 3,
                values: 5,
                keys: 1,
                unknown_permille: 0,
                seed,
            };
            let mut history = testing::linearizable(&shape);
            testing::inject_violation(&mut history, seed)
                .or_else(|| testing::inject_duplicate(&mut history, seed));
            let options = CheckOptions::new(model).initial(testing::initial(model));
            let verdict = check(&history, &options).expect("operations of the model");
            let Some((_, counterexample)) = verdict.violation() else { continue };
            for explanation in [explain_first(&history, &options, &verdict).as_ref(), None] {
                let input = ReportInput {
                    history: &history,
                    events: &[],
                    nodes: &[],
                    options: &options,
                    judgement: &verdict,
                    explanation,
                    responses: None,
                    run_failures: &[],
                };
                let text =
                    input.violation_text(&input.sentences(), &[], Style::default()).expect("a violation");
                let words = text.split(|c: char| !c.is_alphanumeric());
                let listed: BTreeSet<usize> =
                    words.filter_map(|word| word.strip_prefix("op")?.parse().ok()).collect();
                assert!(
                    !listed.is_empty() && text.contains(&format!("Counterexample ({} of ", listed.len())),
                    "{text}"
                );
                if text.contains(" more in ") {
                    abridged += 1;
                } else {
                    assert_eq!(listed.last(), Some(&listed.len()), "{text}");
                    with_context += usize::from(listed.len() < counterexample.operations.len());
                }
            }
        }
    }
    assert!(with_context > 0 && abridged > 0, "{with_context} {abridged}");
}
