//! `anachron test --shrink`: the smallest story in which a program fails as it did in a test.

use std::path::Path;

use anachron_experiment::shrink::{Broken, OwnJudge};
use anachron_program::Topology;
use anachron_scenario::Scenario;
use anachron_vocabulary::OperationId;

use super::super::shrink::Smaller;
use super::Lab;
use super::plan::Plan;
use super::tried::{Tried, Verdict};
use crate::args::Played;
use crate::exit::{Exit, Failure};
use crate::output::Output;
use crate::program;
use crate::target::Target;

impl Lab<'_> {
    /// Writes the smallest story that fails like this run.
    pub(super) fn shrink(
        &self,
        tried: &Tried,
        out: (&Path, Target),
        output: &mut Output,
    ) -> Result<Exit, Failure> {
        let args = self.args;
        let played = Played { bin: Some(args.bin.clone()), arguments: args.arguments.clone() };
        let [mut options, arguments] = program::options(&played, output.style);
        let mut topologies = Topology::ALL.iter().filter(|(_, topology)| *topology != Topology::Grid);
        if let Some((name, _)) = topologies.find(|(_, topology)| *topology == args.topology)
            && args.workload.has_own_judge()
        {
            options = format!(" --topology {name}{options}");
        }
        let judge: OwnJudge<'_> = &|story: &Scenario, seed| {
            let lab = Lab { args, plan: Plan::Story(Box::new(story.clone())) };
            lab.tried(seed).map(|tried| broken(&tried)).unwrap_or_default()
        };
        let smaller = Smaller {
            scenario: &tried.scenario,
            variant: &tried.scenario.variants[0],
            seed: tried.seed,
            most_runs: None,
            budget: args.budget,
            options: [options, arguments],
            own: args.workload.has_own_judge().then_some((args.workload, judge)),
        };
        smaller.write(Some(out), output)
    }
}

/// The rules that a run breaks, each once: those of its workload, then those of every program.
fn broken(tried: &Tried) -> Vec<Broken> {
    let records = &tried.run.history.records;
    let place = |id: &OperationId| {
        let client = records[id.index()].client;
        (client.index(), records[..id.index()].iter().filter(|other| other.client == client).count())
    };
    let mut all: Vec<Broken> = Vec::new();
    if let Verdict::Wrong(findings) = &tried.verdict {
        for finding in findings {
            if all.iter().all(|broken| broken.rule != finding.rule) {
                all.push(Broken {
                    rule: finding.rule,
                    operations: finding.operations.iter().map(place).collect(),
                });
            }
        }
    }
    all.extend(tried.broken.iter().map(|breach| Broken { rule: breach.invariant, operations: Vec::new() }));
    all
}
