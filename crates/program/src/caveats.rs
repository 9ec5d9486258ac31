//! Says when a scenario's result may be due to the scenario, and not to the program that ran in it.

use anachron_loader::{PROGRAM_STRATEGY, Source};
use anachron_report::notice::Notice;
use anachron_run::{Report, Severity};
use anachron_scenario::{AfterTimeout, Scenario, ScriptedOperation};
use anachron_sim::Fault;
use anachron_vocabulary::{Endpoint, Operation};

use super::strategy::{CLOCK_SPEED, WARM_UP};
use super::{Program, Workload};

impl Program {
    /// Returns a likely reason why a run of this program did not pass, other than a bug in its replication.
    pub fn diagnose(&self, report: &Report<'_>) -> Option<Notice> {
        let scenario = &report.source().scenario;
        let variant = Some(report.variant()).filter(|variant| variant.strategy.name == PROGRAM_STRATEGY)?;
        match report.status() {
            Severity::Empty if !variant.strategy.options.contains_key(WARM_UP) => {
                let options =
                    self.measurements(Workload::for_model(scenario.model)?).ok()?.campaign_options();
                let text = "the program serves no request at first, probably until it has elected a leader";
                Some(Notice::note("no-warm-up", text).with_hint(format!(
                    "to let it do so before time zero, pass `--set variants.{}.strategy.options.{WARM_UP}={}`",
                    variant.name,
                    options.get(WARM_UP)?.as_str()?
                )))
            }
            Severity::Violation => {
                let mut updates =
                    report.run().history().records.iter().filter(|record| !record.operation.is_read());
                let has_retry = updates.any(|record| {
                    scenario.clients.get(record.client.index()).is_some_and(|client| {
                        client.retry.attempts > 1
                            && client.retry.after_timeout == AfterTimeout::SameRequest
                            && record.end.is_none_or(|end| end.0.abs_diff(record.call.0) > client.timeout.0)
                    })
                });
                has_retry.then(|| {
                    let text = "clients resend a request after a timeout, so the program must execute each `msg_id` once";
                    Notice::note("resent-requests", text).with_hint(
                        "to rule that out as the cause, pass `--set 'clients.*.retry.after_timeout=give-up'`",
                    )
                })
            }
            _ => None,
        }
    }

    /// Returns a note for each variant whose program runs on faster clocks than the scenario.
    pub fn clock_notes(source: &Source) -> Vec<Notice> {
        let notes = source.program_variants().filter_map(|variant| {
            let speed = variant.strategy.options.get(CLOCK_SPEED)?.as_u64().filter(|&speed| speed > 1)?;
            let text = format!(
                "the program's clocks run {speed} times as fast, so that its timeouts fit this scenario"
            );
            Some(Notice::note("clock-speed", text).with_hint(format!(
                "to change that, pass `--set variants.{}.strategy.options.{CLOCK_SPEED}=N`",
                variant.name
            )))
        });
        notes.collect()
    }

    /// Returns why a scenario for the built-in strategies cannot show whether a key-value program is correct.
    pub fn inapplicability(scenario: &Scenario) -> Option<String> {
        if Workload::for_model(scenario.model) != Some(Workload::LinKv) {
            return Some(format!(
                "the `lin-kv` workload cannot express the `{}` model",
                scenario.model.name()
            ));
        }
        if !scenario.initial_by_key.is_empty() {
            return Some("node programs do not support per-key initial values".to_owned());
        }
        for ScriptedOperation { operation, .. } in scripted(scenario) {
            match operation {
                Operation::CompareAndSet { expected, .. } if *expected == scenario.initial => {
                    return Some(
                        "a `cas` expects the initial value, but a program starts without keys".to_owned(),
                    );
                }
                Operation::Read | Operation::Write(_) | Operation::CompareAndSet { .. } => {}
                other => return Some(format!("the `lin-kv` workload has no `{}`", other.name())),
            }
        }
        let loses_data = |part: &Fault| part.loses_synced_data() || matches!(part, Fault::Rot { .. });
        if scenario.faults.iter().any(|scheduled| scheduled.fault.any_part(&loses_data)) {
            return Some("a disk loses synced data, which few protocols tolerate".to_owned());
        }
        let first_call = scripted(scenario).map(|scripted| scripted.at).min().unwrap_or_default();
        let nodes = scenario.cluster.nodes.len();
        if scenario
            .faults
            .iter()
            .any(|scheduled| scheduled.at <= first_call && leaves_no_majority(&scheduled.fault, nodes))
        {
            return Some("a partition leaves no majority before the first operation".to_owned());
        }
        let mut retries = scenario.clients.iter().map(|client| &client.retry);
        retries
            .any(|retry| retry.attempts > 1 && retry.after_timeout == AfterTimeout::NewRequest)
            .then(|| "a client retries with a new request, which no program can deduplicate".to_owned())
    }
}

pub(super) fn scripted(scenario: &Scenario) -> impl Iterator<Item = &ScriptedOperation> {
    scenario.clients.iter().flat_map(super::shrink::script)
}

fn leaves_no_majority(fault: &Fault, nodes: usize) -> bool {
    let Fault::Partition { groups } = fault else { return false };
    let sizes =
        groups.iter().map(|group| group.iter().filter(|member| matches!(member, Endpoint::Node(_))).count());
    sizes.clone().sum::<usize>() == nodes && sizes.max().is_some_and(|largest| 2 * largest <= nodes)
}
