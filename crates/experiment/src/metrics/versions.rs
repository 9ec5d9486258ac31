//! The cost of versions: the siblings that reads find, and the size of the clocks that writes replicate.

use anachron_node::VersionFact;
use anachron_trace::{Event, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::MetricValue;
use super::clients::OperationSet;
use super::observed::Observed;

/// The numbers that the replicas of a run have reported, each with its time.
#[derive(Default)]
pub(super) struct Samples {
    siblings: Vec<(VirtualTime, usize)>,
    bytes: Vec<(VirtualTime, usize)>,
}

impl Samples {
    /// Simulates the run again, because replicas describe their versions only on request.
    fn of(run: &Observed<'_>) -> Self {
        let mut environment = run.experiment.environment(run.result.seed);
        // The probes after the run are no part of the workload.
        environment.recovery = None;

        let mut samples = Self::default();
        run.experiment.strategy.simulate(&environment, &mut samples, run.interrupted);
        samples
    }
}

impl Observer for Samples {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Nothing
    }

    fn observe(&mut self, _: Event) {}

    fn wants_version_facts(&self) -> bool {
        true
    }

    fn on_version_fact(&mut self, time: VirtualTime, _: NodeId, fact: &VersionFact) {
        match fact {
            VersionFact::Read { versions, .. } if !versions.is_empty() => {
                self.siblings.push((time, versions.len()));
            }
            VersionFact::Wrote { bytes, .. } => self.bytes.push((time, *bytes)),
            _ => {}
        }
    }
}

/// Returns the number of versions in each read's result, unless the key has none.
pub(super) fn siblings(set: &OperationSet<'_>) -> Option<MetricValue> {
    in_window(set, &set.run.versions.get_or_init(|| Samples::of(set.run)).siblings)
}

/// Returns the encoded size of the clocks that each write replicates.
pub(super) fn version_bytes(set: &OperationSet<'_>) -> Option<MetricValue> {
    in_window(set, &set.run.versions.get_or_init(|| Samples::of(set.run)).bytes)
}

fn in_window(set: &OperationSet<'_>, samples: &[(VirtualTime, usize)]) -> Option<MetricValue> {
    let duration = set.run.experiment.world.duration;
    let samples = samples.iter().filter(|(time, _)| set.window.contains(&time.0) && time.0 <= duration.0);
    let counts: Vec<u64> = samples.map(|&(_, count)| count as u64).collect();
    (!counts.is_empty()).then_some(MetricValue::Counts(counts))
}
