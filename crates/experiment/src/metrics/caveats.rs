//! The figures that a run collects to qualify the selected metrics, and errors for the metrics that cannot be measured.

use anachron_findings::metrics::omissions::figure_name;
use anachron_findings::metrics::{CONTEXT, split_prefix, split_window, window_length};
use anachron_sim::Fault;
use anachron_vocabulary::{Diagnostic, VirtualDuration};

use super::first_anomaly;
use super::scope::MAX_WINDOWS;
use super::table::{Compute, proportion};
use super::{MetricValue, built_in_metrics, clients, idle, is_related, omissions, waits};
use crate::Experiment;
use anachron_findings::metrics::{ANOMALY_RATE, FIRST_ANOMALY};

/// A figure that is collected to qualify the selected metrics.
pub(super) struct Context<'a> {
    pub prefix: &'a str,
    pub name: &'static str,
    /// The name of the only operation that it is about.
    pub operation: Option<&'a str>,
    pub compute: Compute,
}

impl Context<'_> {
    /// Creates a figure about all operations of a run.
    pub(super) fn of_run(name: &'static str, compute: Compute) -> Self {
        Self { prefix: "", name, operation: None, compute }
    }

    pub(super) fn name(&self) -> String {
        format!("{}{}", self.prefix, figure_name(self.name, self.operation))
    }

    pub(super) fn key(&self) -> String {
        format!("{CONTEXT}{}", self.name())
    }
}

fn built_in(name: &str) -> Compute {
    built_in_metrics().iter().find(|doc| doc.name == name).expect("a built-in metric").compute
}

fn wants_all(wanted: &[String]) -> bool {
    built_in_metrics().iter().all(|doc| wanted.iter().any(|name| name == doc.name))
}

/// Returns the figures that the caveats and plots of these metrics need.
pub(super) fn context_for<'a>(
    experiment: &Experiment,
    wanted: &'a [String],
    follows_requests: bool,
) -> Vec<Context<'a>> {
    let mut all = omissions::context_for(wanted);
    let mut add =
        |prefix, name, compute: Compute| all.push(Context { prefix, name, operation: None, compute });
    for name in wanted {
        let (prefix, metric) = split_prefix(name);
        let (group, _) = split_prefix(split_window(name).map_or(name, |(_, rest)| rest));
        if group != prefix {
            add(&prefix[..prefix.len() - group.len()], "faulty", built_in("faulty"));
        } else if is_related("election", metric) || is_related("leaderless", metric) {
            add(prefix, "unfinished-elections", built_in("unfinished-elections"));
        } else if is_related("outage", metric) {
            add(prefix, "unfinished-outages", built_in("unfinished-outages"));
        }
        if is_related("outage", metric) {
            add(group, "uncertain-outages", waits::uncertain_outage);
        } else if metric == "available" {
            add(group, "unobserved", waits::unobserved);
            for prefix in ["", group] {
                add(prefix, "max-wait", |set| Some(MetricValue::Ratio { total: set.run.max_wait?, of: 1 }));
            }
            if group.is_empty() && experiment.measurement.max_wait.is_none() {
                add("", "hidden-waits", waits::hidden_by_shared_threshold);
            }
        } else if is_related(FIRST_ANOMALY, metric) || metric == ANOMALY_RATE {
            add("", "late-anomalies", first_anomaly::is_late);
        } else if metric == "idle-messages" && !wants_all(wanted) {
            add("", "never-idle", |set| proportion(idle::messages(set.run).is_none().into(), 1));
        }
    }
    if follows_requests {
        add("", "cut-off", |set| {
            let count = set.count(|operation| operation.record.end.is_none()) + set.unsent();
            (count > 0).then_some(MetricValue::Ratio { total: count, of: 1 })
        });
    }
    // A backlog does not affect the figures of whole runs, such as the rate of violations.
    let is_about_clients = |name: &String| {
        built_in_metrics().iter().any(|doc| doc.of_clients && is_related(doc.name, split_prefix(name).1))
    };
    let has_rate = experiment.world.clients.iter().any(|client| client.workload.rate().is_some());
    if has_rate && (follows_requests || wanted.iter().any(is_about_clients)) {
        add("", "queued", built_in("queued"));
        add("", "growing-backlog", clients::growing_backlog);
    }
    all
}

impl Experiment {
    /// Returns the reason why these metrics cannot be measured, if there is one other than an unknown name.
    pub fn measurement_error(&self, wanted: &[String]) -> Option<Diagnostic> {
        let duration = self.world.duration;
        let warm_up = VirtualDuration(self.measurement.collector.start.0);
        if !wanted.is_empty() && warm_up >= duration {
            return Some(
                Diagnostic::new(format!(
                    "the warm-up of {warm_up} leaves nothing of a run of {duration} to measure"
                ))
                .with_hint("lower `measurement.warm_up` or raise `duration`"),
            );
        }
        let windows = duration.0.div_ceil(wanted.iter().filter_map(|name| window_length(name)).min()?);
        (windows > MAX_WINDOWS).then(|| {
            Diagnostic::new(format!(
                "a run of {duration} has {windows} such windows, but the limit is {MAX_WINDOWS}"
            ))
            .with_hint("use longer windows or a shorter `duration`")
        })
    }

    /// Returns a remark and its hint if these metrics include a latency that omits the processing time of the request itself.
    pub fn measurement_warning(&self, wanted: &[String]) -> Option<(&'static str, &'static str)> {
        let mut faults = self.world.faults.iter().flat_map(|scheduled| scheduled.fault.parts());
        let is_misleading = !self.world.settings.service_time
            && wanted.iter().any(|name| is_related("latency", split_prefix(name).1))
            && faults.any(|fault| matches!(fault, Fault::Busy { .. }));
        is_misleading.then_some((
            "`busy` delays only later requests, so a latency omits the request's own processing time",
            "to include it, as engine 4 does, pass `--set simulation.service_time=true`",
        ))
    }
}
