//! Evaluates custom metrics over the events of a run as they occur.

use anachron_trace::{Event, EventKind, Observer};

use super::{Accumulator, CustomMetric, event_fields};
use crate::Experiment;
use crate::measurement::expression::Expression;
use crate::metrics::MetricValue;
use crate::metrics::observed::Observed;

/// Simulates a run again, and returns the values of the custom metrics at these indices over its events after the warm-up.
pub(in crate::metrics) fn measure(run: &Observed<'_>, indices: &[usize]) -> Vec<(String, MetricValue)> {
    if indices.is_empty() {
        return Vec::new();
    }
    let experiment = run.experiment;
    let accumulators = indices.iter().map(|&index| Accumulator::new(&experiment.own[index])).collect();
    let mut observer = EventObserver { experiment, accumulators };
    experiment.strategy.simulate(&experiment.environment(run.result.seed), &mut observer, run.interrupted);
    let accumulators = observer.accumulators.into_iter();
    accumulators
        .filter_map(|accumulator| Some((accumulator.metric.name.clone(), accumulator.finish()?)))
        .collect()
}

struct EventObserver<'e> {
    experiment: &'e Experiment,
    accumulators: Vec<Accumulator<'e>>,
}

impl Observer for EventObserver<'_> {
    fn reads(&self) -> bool {
        self.accumulators.iter().any(|accumulator| sees_notes(accumulator.metric))
    }

    fn observe(&mut self, event: Event) {
        if event.time < self.experiment.measurement.collector.start {
            return;
        }
        let fields = event_fields(self.experiment, &event);
        for accumulator in &mut self.accumulators {
            if !matches!(event.what, EventKind::Note { .. }) || sees_notes(accumulator.metric) {
                accumulator.add(&fields);
            }
        }
    }
}

/// Returns whether a metric names notes, which are too costly to produce otherwise.
fn sees_notes(metric: &CustomMetric) -> bool {
    metric.condition.iter().chain([&metric.value]).any(names_notes)
}

fn names_notes(expression: &Expression) -> bool {
    match expression {
        Expression::Text(text) => text == "note",
        Expression::Not(operand) => names_notes(operand),
        Expression::Binary(_, left, right) => names_notes(left) || names_notes(right),
        _ => false,
    }
}
