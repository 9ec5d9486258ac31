//! Tests that the closure passed to `sweep` can compute any metric.

use anachron::{Experiment, Model, Operation, Sums, VirtualTime, script};

#[test]
fn message_metrics_are_collected_by_default() {
    let mut scenario = anachron::scenario(Model::Register, 3, "abd");
    let write = script([(VirtualTime(1_000_000), Operation::Write(1.into()))]);
    scenario.clients.push(scenario.cluster.client("writer", write));
    let runs = anachron::sweep(&scenario, "abd", 0..3, Experiment::metrics).expect("three runs");
    let mut sums = Sums::default();
    for (_, metrics) in &runs {
        sums.add(metrics);
    }
    let statistics = sums.statistics(&["messages".to_owned(), "bytes".to_owned()]);
    assert_eq!(statistics.len(), 2, "both metrics should have a statistic");
    assert!(
        statistics.iter().all(|statistic| statistic.estimate.value > 0.0),
        "a write to three nodes sends messages"
    );
}
