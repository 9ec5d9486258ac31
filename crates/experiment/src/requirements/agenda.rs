//! Derives what a search is meant to test from the description of its strategy.

use anachron_findings::coverage::{Agenda, AgendaStatus};
use anachron_scenario::{Check, Scenario};
use anachron_strategies::separate_tests::SeparateTests;
use anachron_strategies::{Declared, Promises, Survives};

fn status_of_check(is_promised: bool, has_run: bool) -> AgendaStatus {
    match (is_promised, has_run) {
        (false, _) => AgendaStatus::Off,
        (true, false) => AgendaStatus::Idle,
        (true, true) => AgendaStatus::On,
    }
}

/// A check that applies only if the options make a promise.
struct OptionalCheck {
    name: &'static str,
    is_promised: fn(&Promises) -> bool,
    has_evidence: fn(&Scenario) -> bool,
}

const OPTIONAL_CHECKS: [OptionalCheck; 8] = [
    OptionalCheck { name: "linearizability", is_promised: |it| it.linearizable, has_evidence: |_| true },
    OptionalCheck { name: "order of updates", is_promised: |it| it.ordered_updates, has_evidence: |_| true },
    OptionalCheck { name: "freshness of reads", is_promised: |it| it.fresh_reads, has_evidence: |_| true },
    OptionalCheck {
        name: "causal order of concurrent leaders",
        is_promised: |it| it.causal && !it.ordered_updates,
        has_evidence: |_| true,
    },
    OptionalCheck {
        name: "durability of writes",
        is_promised: |it| it.writes_survive > Survives::Nothing,
        has_evidence: |_| true,
    },
    OptionalCheck { name: "convergence", is_promised: Promises::converges_when_idle, has_evidence: heals },
    OptionalCheck { name: "recovery after the faults", is_promised: |it| it.recovers, has_evidence: heals },
    OptionalCheck {
        name: "leader stability",
        is_promised: |it| it.stable_leader,
        has_evidence: |scenario| requires(scenario, Check::StableLeader),
    },
];

fn heals(scenario: &Scenario) -> bool {
    scenario.recovery.heal || requires(scenario, Check::Probes)
}

fn requires(scenario: &Scenario, check: Check) -> bool {
    scenario.option_checks().is_some_and(|checks| checks.require.contains(&check))
}

/// Returns the agenda of a generated scenario, if its strategy is described. Only `--chaos` derives checks from the options.
pub(crate) fn agenda_of_run(declared: Declared, scenario: &Scenario, is_chaos: bool) -> Option<Agenda> {
    let subject = declared.subject(scenario, &scenario.variants[0])?;
    let mut agenda = Agenda::default();
    for situation in subject.description.situations {
        let status = if situation.applies_to(subject) { AgendaStatus::On } else { AgendaStatus::Off };
        agenda.situations.insert(situation.name.to_owned(), status);
    }
    if !is_chaos {
        return Some(agenda);
    }

    let promises = subject.promises();
    let of_modes = subject.description.entry.promises_of_modes();
    for check in &OPTIONAL_CHECKS {
        let status = status_of_check((check.is_promised)(&promises), (check.has_evidence)(scenario));
        // A promise that no mode makes is foreign to the protocol, and was not turned off by an option.
        if status != AgendaStatus::Off || of_modes.iter().any(check.is_promised) {
            agenda.checks.insert(check.name.to_owned(), status);
        }
    }

    if subject.description.entry.declared().duties.versions.is_some() {
        let status = status_of_check(declared.duties.versions.is_some(), true);
        agenda.checks.insert("retention and delivery order of versions".to_owned(), status);
    }

    // A seed runs at most one separate test, and only if its options promise recovery.
    let tests = SeparateTests::choose(declared, scenario, subject.variant);
    if subject.description.drills.is_some() && subject.variant.strategy.weakenings.is_empty() {
        let has_drill = promises.recovers && tests.drill.is_some() && !tests.tests_answers;
        agenda.checks.insert("drills".to_owned(), status_of_check(true, has_drill));
    }
    if tests.may_test_answers {
        let answers = status_of_check(true, promises.recovers && tests.tests_answers);
        agenda.checks.insert("an answer without a retry".to_owned(), answers);
    }
    Some(agenda)
}
