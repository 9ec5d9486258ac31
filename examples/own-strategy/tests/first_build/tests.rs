//! What the program says, and what it finds.

use super::*;

const TWO_HOSTS: &str = include_str!("two-hosts.json");

#[test]
fn a_program_of_the_first_builds_runs_judges_and_sweeps() {
    let scenario = scenario(TWO_HOSTS).expect("the file of then");
    for variant in &scenario.variants {
        let experiment = experiment(TWO_HOSTS, &scenario, variant).expect("the strategy is known");
        let trial = experiment.trial(variant.seed, Limits::default(), &NEVER);
        let is_broken = variant.expect.verdict == anachron_scenario::ExpectedVerdict::NotLinearizable;
        assert_eq!(
            trial.decision() == anachron_checker::Decision::NotLinearizable,
            is_broken,
            "{}",
            variant.name
        );
        let summary = sweep(&experiment, 0..20, cores(), Limits::default(), &NEVER, &mut |_| {});
        assert_eq!(summary.undecided, 0, "{}", variant.name);
    }
    let told = run(TWO_HOSTS, None, None).expect("it runs");
    assert!(told.contains("NOT LINEARIZABLE: stale read"), "{told}");
}
