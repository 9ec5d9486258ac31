//! Accounts for the faults that a test lists, and collects the warnings of a run for its sweep.

use anachron_experiment::assess::Policy;
use anachron_experiment::{Coverage, Miss, Request};
use anachron_report::notice::{Notice, Shown};
use anachron_run::{Severity, warning_notices};
use anachron_run_output::notices;
use anachron_sim::Fault;
use anachron_vocabulary::Outcome;

use super::TestRun;
use super::swarm::is_caused_by;
use crate::runtime::Nemesis;

/// The number of words at the start of a warning by which a sweep groups it.
const NAME_WORDS: usize = 6;

impl TestRun<'_> {
    /// Returns which of the listed faults have acted, which operations have succeeded, and the reasons to doubt a pass.
    pub fn account(&self) -> Coverage {
        let mut coverage = self.exercised();
        for warning in self.warnings() {
            // The nodes and the numbers vary between runs.
            let words = warning
                .split_whitespace()
                .filter(|word| !word.contains(|letter: char| letter.is_ascii_digit()));
            let name = words.take(NAME_WORDS).collect::<Vec<_>>().join(" ");
            coverage.warn(&name, &warning, &format!("`--seed {}` shows such a run", self.seed()));
        }
        coverage
    }

    /// Returns the run's findings, warnings and notes.
    pub fn notices(&self) -> Vec<Notice> {
        let mut found = notices::of_findings(&self.assessment, self.status(), None);
        let in_text = self.warnings().into_iter().map(|text| Notice::warning("doubtful-program", text));
        found.extend(in_text.map(|notice| notice.shown(Shown::InResult)));

        // What a run has not exercised matters little once it has failed.
        let shown = if self.status() == Severity::Pass { Shown::Always } else { Shown::IfVerbose };
        let coverage = self.exercised();
        found.extend(
            warning_notices(&coverage, &coverage.warnings(), Policy::RUN)
                .into_iter()
                .map(|notice| notice.shown(shown)),
        );
        found.extend(self.exception_note().map(|note| note.shown(Shown::InResult)));
        if self.is_deterministic() == Some(false) {
            let text =
                "the node program is not deterministic: a second run of this seed differs from the first";
            found.push(Notice::note("nondeterminism", text).shown(Shown::InResult));
        }
        found
    }

    /// Like [`account`](Self::account), without the warnings that [`text`](Self::text) has.
    fn exercised(&self) -> Coverage {
        let mut operations = self.history().records.iter().map(|record| {
            (self.test.workload.operation_name(&record.operation), matches!(record.outcome, Outcome::Ok(_)))
        });
        let mut coverage = Coverage::of_programs(self.requests(), &mut operations);
        // Without a file, the test has asked for kills, and not for power losses.
        if let Some(scenario) = &self.test.scenario {
            coverage.record_limitations(&self.first.activity.limitations, &scenario.allow_idle);
        }
        coverage
    }

    fn requests(&self) -> Vec<Request> {
        let mut misses = self.first.activity.faults.iter().map(|idle| idle.map(Miss::Idle));
        let Some(scenario) = &self.test.scenario else {
            let listed = Nemesis::ALL
                .into_iter()
                .filter(|(_, nemesis)| self.test.scenario_generator.nemeses.contains(nemesis));
            let request = |(name, nemesis): (&str, Nemesis)| {
                let faults = self.environment.faults.iter().zip(misses.clone());
                let own = faults.filter(|(scheduled, _)| is_caused_by(&scheduled.fault, nemesis));
                Request {
                    name: name.to_owned(),
                    instances: own.map(|(_, miss)| miss).collect(),
                    ..Request::default()
                }
            };
            return listed.map(request).collect();
        };
        let allowed = scenario.allow_idle.clone();
        let request = |name: &str, at_ns, instances| Request {
            name: name.to_owned(),
            at_ns,
            allowed: allowed.get(name).cloned(),
            instances,
        };
        let mut requests = Vec::new();
        for scheduled in &scenario.faults {
            let is_timed = !matches!(scheduled.fault, Fault::AtRandom { .. } | Fault::Acknowledged { .. });
            requests.push(request(
                &scheduled.label,
                is_timed.then_some(scheduled.at.0),
                misses.next().into_iter().collect(),
            ));
        }
        // The faults of a plan follow the scheduled ones.
        if !scenario.fault_plan.is_empty() {
            requests.push(request("fault_plan", None, misses.collect()));
        }
        requests
    }
}
