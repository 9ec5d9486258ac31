//! Names the kinds of fault in a row's runs, for the headings of a sweep.

use anachron_loader::Source;
use anachron_scenario::Scenario;
use anachron_scenario::fault_request::FaultRequest;
use anachron_sim::Fault;

/// What stands for the faults that `--chaos` chooses for each seed.
const DRAWN: &str = "drawn for each seed";

/// Returns the kinds of fault in a scenario, under their names in `--faults`.
pub(super) fn of_row(source: &Source, is_chaos: bool) -> Vec<String> {
    let scenario = &source.scenario;
    let mut names = Vec::new();
    if is_chaos && source.leaves_faults_open() {
        names.push(DRAWN.to_owned());
    } else {
        for scheduled in &scenario.faults {
            add_kinds(&scheduled.fault, &mut names);
        }
        names.extend(
            scenario.fault_plan.recurring().map(|fault| {
                FaultRequest { scope: fault.scope, ..FaultRequest::of(fault.kind.row()) }.name()
            }),
        );
    }
    names.extend(lasting_faults(scenario).map(str::to_owned));

    let mut distinct = Vec::new();
    for name in names {
        if !distinct.contains(&name) {
            distinct.push(name);
        }
    }
    distinct
}

fn add_kinds(fault: &Fault, names: &mut Vec<String>) {
    fault.clone().for_each_part_mut(&mut |part| names.extend(part.row().map(|row| row.name.to_owned())));
}

/// Returns the faults that are settings of the links and the clocks, and so last for the whole workload.
fn lasting_faults(scenario: &Scenario) -> impl Iterator<Item = &'static str> {
    let network = &scenario.cluster.network;
    let links = || network.exceptions.values().chain([&network.between_nodes, &network.with_clients]);
    let clocks = || scenario.cluster.clocks.iter();
    let plan = &scenario.fault_plan;
    let faults = [
        ("message loss", links().any(|link| !link.drop.is_zero())),
        ("duplication", links().any(|link| !link.duplicate.is_zero())),
        ("reordering", links().any(|link| !link.reorder.is_zero())),
        ("clock skew", plan.clock_skew().is_some() || clocks().any(|clock| clock.offset != 0)),
        ("clock drift", plan.clock_drift_ppm().is_some() || clocks().any(|clock| clock.drift_ppm != 0)),
    ];
    faults.into_iter().filter_map(|(name, is_present)| is_present.then_some(name))
}
