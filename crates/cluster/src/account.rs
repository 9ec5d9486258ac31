//! Accounts for the faults that a cluster file lists, and collects the warnings of a run for its sweep.

use anachron_environment::Fault;
use anachron_experiment::{Coverage, Miss};
use anachron_report::number::count;
use anachron_run::Severity;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Outcome, VirtualDuration};

use super::ClusterRun;
use super::output::shared_files_warning;
use crate::hosts::Effect;

const LOG_HINT: &str = "`--log FILE` shows the details of a single run";

impl ClusterRun {
    /// Returns whether the run has faults that target the leader, and none of them has found one.
    pub(super) fn has_missed_leader(&self) -> bool {
        let planned = self.plan.labelled_scenario().faults;
        let faults = planned.iter().zip(&self.outcome.faults);
        let mut at_leader =
            faults.filter(|(planned, _)| matches!(planned.fault, Fault::AtLeader(_))).peekable();
        self.until.is_none()
            && at_leader.peek().is_some()
            && at_leader.all(|(_, resolved)| resolved.parts().is_empty())
    }

    /// Returns which of the listed faults have acted, which operations have succeeded, and the reasons to doubt a pass.
    pub fn account(&self) -> Coverage {
        let mut operations = self.report.history().records.iter().map(|record| {
            let name = record.operation.as_raw().map_or(record.operation.name(), |raw| &*raw.f);
            (name, matches!(record.outcome, Outcome::Ok(_)))
        });
        self.with_warnings(Coverage::of_programs(
            self.cluster.file.requests(&self.plan, &self.misses()),
            &mut operations,
        ))
    }

    /// Like [`account`](Self::account), but a run that has failed or was stopped need not have exercised anything.
    pub(super) fn account_for_warnings(&self) -> Coverage {
        if matches!(self.status(), Severity::Pass | Severity::Empty) && self.until.is_none() {
            return self.account();
        }
        // These may explain a failure.
        let mut requests = self.cluster.file.requests(&self.plan, &self.misses());
        requests.retain(|request| {
            request
                .instances
                .iter()
                .any(|miss| matches!(miss, Some(Miss::UnknownLeader | Miss::NoData | Miss::ActionFailed)))
        });
        self.with_warnings(Coverage::of_programs(requests, &mut std::iter::empty()))
    }

    fn with_warnings(&self, mut coverage: Coverage) -> Coverage {
        let missed = self.missed_faults();
        let early_end = self.outcome.finish.filter(|_| missed > 0).map(|finish| {
            let text = format!(
                "the test ended at {}, before {missed} of its {} had started",
                self.format_time(finish),
                count(self.scenario.faults.len() as u64, "fault")
            );
            (text, "set `duration` to about the length of the test, or run the test in a loop")
        });
        let warnings = [
            ("assertion-records", self.assertions.warning(&self.scenario).map(|text| (text, LOG_HINT))),
            ("early-end", early_end),
            ("recovery", self.recovery_warning()),
            ("outside-files", shared_files_warning(&self.outcome)),
        ];
        for (name, warning) in warnings {
            let Some((text, hint)) = warning else { continue };
            coverage.warn(name, &text, hint);
        }
        coverage
    }

    /// Returns a warning and its hint if the servers were not seen to recover, although that is no failure.
    fn recovery_warning(&self) -> Option<(String, &'static str)> {
        let finish =
            self.outcome.finish.filter(|_| self.outcome.termination.is_none() && self.until.is_none())?;
        let mut exits = SortedSet::new();
        let looping = self
            .outcome
            .allowed_exits
            .iter()
            .find(|(time, node, restarts)| *time > finish && *restarts && !exits.insert(*node));
        match looping {
            Some(&(_, node, _)) => {
                let name = self.scenario.node_name(node);
                Some((format!("{name} kept exiting after the test, which `restart = true` allows"), LOG_HINT))
            }
            None => self.outcome.recovery.is_none().then(|| {
                let text = "the run ended before the servers were seen to recover";
                (text.to_owned(), "raise `recovery_timeout`")
            }),
        }
    }

    /// Returns, for each fault of the plan, the reason why it had no effect on the test.
    fn misses(&self) -> Vec<Option<Miss>> {
        let (outcome, started) = (&self.outcome, self.faults_during_test());
        let end = outcome.finish.unwrap_or(self.end());
        let miss = |(index, effect): (usize, Option<Effect>)| {
            let planned = &self.scenario.faults[index];
            let Some(fault) = started.iter().find(|fault| fault.index == index) else {
                return Some(match effect {
                    _ if self.start + VirtualDuration(planned.at.0) >= end => Miss::AfterEnd,
                    _ if planned.fault.parts().is_empty() => Miss::UnknownLeader,
                    Some(Effect::AimedCrash { .. }) => Miss::NoSuchCall,
                    _ => Miss::AfterEnd,
                });
            };
            match effect {
                Some(Effect::Action { name, .. }) => {
                    (!outcome.actions.contains(&(name, true))).then_some(Miss::ActionFailed)
                }
                Some(Effect::Corrupt { .. }) => {
                    let mut damages = outcome.damages.iter().filter(|(time, host, _)| {
                        *time == self.start + fault.at && planned.fault.nodes().contains(host)
                    });
                    damages.all(|(.., description)| description.is_none()).then_some(Miss::NoData)
                }
                _ => None,
            }
        };
        self.plan.effects().into_iter().enumerate().map(miss).collect()
    }
}
