//! What a test's clients ask and what goes wrong: drawn from a seed as the flags say, or taken from a story.

use anachron_history::History;
use anachron_program::{Nemesis, Test, Workload, as_test, last_reads, variant};
use anachron_report::Style;
use anachron_scenario::Scenario;
use anachron_vocabulary::{VirtualDuration, VirtualTime};
use anachron_world::{Distribution, Fault, FaultKind};

use crate::args::{Concurrency, TestArgs};
use crate::exit::Failure;
use crate::{program, source};

/// Where the scenarios of a test come from.
pub(super) enum Plan {
    Drawn(Test),
    Story(Box<Scenario>),
}

impl Plan {
    /// The one that the command line describes.
    pub(super) fn of(args: &TestArgs, style: Style) -> Result<Self, Failure> {
        let Some(story) = &args.story else { return Ok(Self::Drawn(drawn(args))) };
        let source = source::load(story, style)?;
        let unfit =
            |why: String| Failure::usage(format!("cannot test with the scenario `{}`: {why}", source.name));
        let story = as_test(args.workload, source.scenario.clone()).map_err(unfit)?;
        program::setting(&story).map_err(unfit)?;
        Ok(Self::Story(Box::new(story)))
    }

    /// The seed to take if the command line names none.
    pub(super) fn seed(&self) -> u64 {
        match self {
            Self::Drawn(_) => 0,
            Self::Story(story) => story.variants[0].seed,
        }
    }

    /// The scenario of a seed, with the program as its only variant.
    pub(super) fn scenario(&self, seed: u64) -> Scenario {
        match self {
            Self::Drawn(test) => test.scenario(seed),
            Self::Story(story) => Scenario { variants: vec![variant(seed)], ..Scenario::clone(story) },
        }
    }

    /// A scenario without what its clients had no time for, if there is any such thing. A story is played as it stands.
    pub(super) fn without_backlog(&self, scenario: &Scenario, history: &History) -> Option<Scenario> {
        match self {
            Self::Drawn(test) => test.without_backlog(scenario, history),
            Self::Story(_) => None,
        }
    }

    /// From when on the reads of a run have to show everything. `None` if a fault lasts to its end.
    pub(super) fn last_reads(&self, history: &History) -> Option<VirtualTime> {
        match self {
            Self::Drawn(test) => Some(test.last_reads()),
            Self::Story(story) => last_reads(story, history),
        }
    }

    /// True if a node is stopped for a while, or its clock is changed.
    pub(super) fn needs_virtual_time(&self) -> bool {
        use FaultKind::{ClockDrift, ClockFreeze, ClockStep, Pause};
        match self {
            Self::Drawn(test) => {
                test.nemeses.iter().any(|nemesis| matches!(nemesis, Nemesis::Clock | Nemesis::Pause))
            }
            Self::Story(story) => {
                let mut planned = story.fault_plan.iter().flat_map(|plan| &plan.kinds);
                planned
                    .any(|planned| matches!(planned.kind, Pause | ClockStep(_) | ClockDrift(_) | ClockFreeze))
                    || story.faults.iter().any(|scheduled| {
                        matches!(
                            scheduled.fault,
                            Fault::Pause { .. }
                                | Fault::ClockStep { .. }
                                | Fault::ClockDrift { .. }
                                | Fault::ClockFreeze { .. }
                        )
                    })
            }
        }
    }

    /// For how long clients ask.
    pub(super) fn time(&self) -> VirtualDuration {
        match self {
            Self::Drawn(test) => test.time,
            Self::Story(story) => story.duration,
        }
    }
}

/// The test that the flags describe.
fn drawn(args: &TestArgs) -> Test {
    let nodes: Vec<String> = match args.node_count {
        // As Maelstrom has it.
        Some(count) => (0..count).map(|number| format!("n{number}")).collect(),
        None if args.nodes.is_empty() => (1..=5).map(|number| format!("n{number}")).collect(),
        None => args.nodes.clone(),
    };
    let clients = match args.concurrency {
        Concurrency::Clients(clients) => usize::from(clients),
        Concurrency::ANode(each) => usize::from(each) * nodes.len(),
    };
    let is_lin_kv = args.workload == Workload::LinKv;
    Test {
        workload: args.workload,
        nodes,
        clients,
        pause: (args.rate > 0.0).then(|| seconds(1.0 / args.rate)),
        time: seconds(args.time_limit),
        latency: latency(args),
        loss: args.loss,
        nemeses: args.nemesis.clone(),
        nemesis_interval: seconds(args.nemesis_interval),
        keys: args.key_count.map_or(if is_lin_kv { 2 } else { 10 }, usize::from),
        steps: args.max_txn_length.into(),
        writes: args.max_writes_per_key.into(),
    }
}

#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // the flags are within bounds
fn seconds(seconds: f64) -> VirtualDuration {
    VirtualDuration((seconds * 1e9) as u64)
}

/// How long a message takes. A machine needs a little time of its own: without it, no two requests would ever be under way at once.
fn latency(args: &TestArgs) -> Distribution {
    let mean = seconds(args.latency / 1e3);
    let of_the_machine =
        Distribution::Uniform { low: VirtualDuration::micros(50), high: VirtualDuration::micros(500) };
    if mean == VirtualDuration::ZERO {
        return of_the_machine;
    }
    match &*args.latency_dist {
        "uniform" => Distribution::Uniform { low: VirtualDuration::ZERO, high: mean.saturating_mul(2) },
        "exponential" => Distribution::Exponential { mean },
        _ => Distribution::Shifted { by: mean, rest: Box::new(of_the_machine) },
    }
}
