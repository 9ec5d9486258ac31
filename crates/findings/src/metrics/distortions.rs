//! Detects when a workload, rather than the strategy, accounts for part of a metric.
//!
//! The clients that are best at finding bugs visit every node, give up early and stop when they are done. Each run that
//! is measured therefore also measures these effects, and the sums decide whether they matter:
//!
//! ```text
//! note: abd loss=30%: the latency omits the 34% of `write` operations that did not succeed
//! hint: for a workload that is meant for measuring, add `--benchmark`
//! ```
//!
//! A *figure* is a ratio that each run collects beside the selected metrics, such as the share of its operations without a
//! result. The figures are the context of those metrics: a sweep adds them up and saves them, but does not print them.

use anachron_vocabulary::VirtualDuration;

use super::{LATENCY, Sums, split_prefix, split_window};

/// The figure whose presence says that `--benchmark` would change the workload. It is a figure because a merge has only the sums.
pub const HAS_REMEDY: &str = "has-remedy";

/// The figure of the mean time between a response and the client's next request, in microseconds.
pub const THINK_TIME: &str = "think-time";

/// Two rows have another pace if one's think time exceeds the other's by this many percent.
const PACE_TOLERANCE_PERCENT: u64 = 30;

/// A way in which the workload has affected a selected metric.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Distortion {
    /// A stable name for programs.
    pub code: &'static str,
    /// The effect and its size.
    pub text: String,
    /// The effect in a few words, for a plot.
    pub brief: &'static str,
    /// The remedy, or an empty string if the workload is already the one for measuring.
    pub hint: &'static str,
}

/// A cause of distortions: its [`code`](Distortion::code), and its [`brief`](Distortion::brief) description.
struct Cause(&'static str, &'static str);

const ELECTION: Cause = Cause("first-election", "the first election is included");

const IDLE: Cause = Cause("idle-clients", "clients finish early");

/// A figure that measures an effect of the workload. `EFFECTS` describes each.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the table documents the variants
pub enum Share {
    Omitted,
    Redirected,
    Forwarded,
    EarlyWait,
    EarlyFailures,
    EarlyTime,
    IdleInPeriod,
    Late,
    IdleInRun,
}

impl Share {
    /// Returns the name of the figure in a sweep file.
    pub fn name(self) -> &'static str {
        match self {
            Self::Omitted => "omitted",
            Self::Redirected => "redirected",
            Self::Forwarded => "forwarded",
            Self::EarlyWait => "early-wait",
            Self::EarlyFailures => "early-failures",
            Self::EarlyTime => "early-time",
            Self::IdleInPeriod => "idle-in-period",
            Self::Late => "late",
            Self::IdleInRun => "idle-in-run",
        }
    }
}

/// An effect that is measured as a share.
struct Effect {
    share: Share,
    cause: Cause,
    /// Returns whether the effect is part of a selected metric.
    affects: fn(&str) -> bool,
    /// The description, in which `SHARE` stands for the percentage, and `OPERATIONS` for what it is a share of.
    text: &'static str,
}

/// The share up to which an effect is negligible, in percent.
const TOLERATED_PERCENT: u128 = 5;

/// The figures of success rates and of availability. These are compared close to 100%, where one point is a real difference.
const SENSITIVE_SHARES: [Share; 2] = [Share::EarlyFailures, Share::EarlyTime];

const EFFECTS: [Effect; 9] = [
    Effect {
        share: Share::Omitted,
        cause: Cause("omitted-operations", "latencies omit unsuccessful operations"),
        affects: is_latency_of_successes,
        text: "the latency omits the SHARE of OPERATIONS that did not succeed",
    },
    Effect {
        share: Share::Redirected,
        cause: Cause("redirects", "latencies include redirects"),
        affects: is_latency_of_successes,
        text: "redirects account for SHARE of the latency of OPERATIONS",
    },
    Effect {
        share: Share::Forwarded,
        cause: Cause("forwarding", "latencies include forwarding"),
        affects: is_latency_of_successes,
        text: "forwarding between nodes accounts for SHARE of the latency of OPERATIONS",
    },
    Effect {
        share: Share::EarlyWait,
        cause: ELECTION,
        affects: is_latency_of_successes,
        text: "the first election accounts for SHARE of the latency of OPERATIONS",
    },
    Effect {
        share: Share::EarlyFailures,
        cause: ELECTION,
        affects: |name| is_one_of(name, &["completed"]),
        text: "SHARE of OPERATIONS failed during the first election",
    },
    Effect {
        share: Share::EarlyTime,
        cause: ELECTION,
        affects: |name| is_one_of(name, &["available", "outage", "throughput"]),
        text: "the first election takes SHARE of the measured time",
    },
    Effect {
        share: Share::IdleInPeriod,
        cause: IDLE,
        affects: |name| split_window(name).is_none() && is_one_of(name, &["throughput"]),
        text: "clients that have finished their operations are idle for SHARE of the measured time",
    },
    Effect {
        share: Share::Late,
        cause: Cause("late-responses", "throughput omits late responses"),
        affects: |name| split_window(name).is_none() && is_one_of(name, &["throughput"]),
        text: "the throughput omits the SHARE of OPERATIONS that were still pending at the end of the run",
    },
    Effect {
        share: Share::IdleInRun,
        cause: IDLE,
        affects: |name| split_window(name).is_some(),
        text: "clients that have finished their operations are idle for the last SHARE of the run",
    },
];

/// Returns the parts of a metric's name without its group or window, such as `latency`, `write` and `ok`.
fn parts(name: &str) -> impl Iterator<Item = &str> {
    split_prefix(name).1.split('.')
}

fn is_one_of(name: &str, metrics: &[&str]) -> bool {
    parts(name).next().is_some_and(|metric| metrics.contains(&metric))
}

fn is_latency_of_successes(name: &str) -> bool {
    is_one_of(name, &[LATENCY]) && parts(name).nth(2).is_none_or(|outcome| outcome == "ok")
}

/// Returns whether the results depend on how often the clients send requests. The time that something takes hardly does.
/// Without a metric, the result is the rate of violations, which does.
pub fn depends_on_pace(wanted: &[String]) -> bool {
    let unaffected = [LATENCY, "election", "leaderless", "idle-messages", "version-bytes"];
    wanted.is_empty() || !wanted.iter().all(|name| is_one_of(name, &unaffected))
}

/// Returns the name of a figure, which may be about only one operation.
pub fn figure_name(name: &str, operation: Option<&str>) -> String {
    operation.map_or_else(|| name.to_owned(), |operation| format!("{name}.{operation}"))
}

/// Returns each effect that is part of a selected metric, with the only operation that it is about.
fn selected_effects(wanted: &[String]) -> Vec<(&'static Effect, Option<&str>)> {
    let mut selected: Vec<(&Effect, Option<&str>)> = Vec::new();
    for effect in &EFFECTS {
        for name in wanted.iter().filter(|name| (effect.affects)(name)) {
            let operation = if is_one_of(name, &[LATENCY]) { parts(name).nth(1) } else { None };
            if selected.iter().all(|&(other, its)| (other.share, its) != (effect.share, operation)) {
                selected.push((effect, operation));
            }
        }
    }
    selected
}

/// Returns the shares that a run must collect for [`Sums::distortions`], each with the only operation that it is about.
pub fn needed_shares(wanted: &[String]) -> impl Iterator<Item = (Share, Option<&str>)> {
    selected_effects(wanted).into_iter().map(|(effect, operation)| (effect.share, operation))
}

impl Sums {
    /// Returns the ways in which the workload accounts for a real share of the statistics that `wanted` selects.
    ///
    /// `reference` has the runs that these are compared with, if their clients should have the same pace.
    pub fn distortions(&self, wanted: &[String], reference: Option<&Self>) -> Vec<Distortion> {
        let hint = match self.figure(HAS_REMEDY) {
            Some(_) => "for a workload that is meant for measuring, add `--benchmark`",
            None => "",
        };
        let mut found = Vec::new();
        for (effect, operation) in selected_effects(wanted) {
            let name = figure_name(effect.share.name(), operation);
            let Some((part, whole)) = self.figure(&name) else { continue };
            let tolerated = if SENSITIVE_SHARES.contains(&effect.share) { 1 } else { TOLERATED_PERCENT };
            if part.saturating_mul(100) > whole.saturating_mul(tolerated) {
                let percent = part.saturating_mul(100).saturating_add(whole / 2) / whole;
                let operations =
                    operation.map_or("operations".to_owned(), |name| format!("`{name}` operations"));
                let text =
                    effect.text.replace("SHARE", &format!("{percent}%")).replace("OPERATIONS", &operations);
                found.push(Distortion { code: effect.cause.0, text, brief: effect.cause.1, hint });
            }
        }

        if let Some((own, other)) = self.think_time().zip(reference.and_then(Self::think_time))
            && depends_on_pace(wanted)
            && own.0.abs_diff(other.0) > own.0.min(other.0) / 100 * PACE_TOLERANCE_PERCENT
        {
            let text = format!(
                "the clients pause for {own} between operations, but for {other} in the variant's first row, so the rows \
                 have different workloads"
            );
            found.push(Distortion { code: "different-pace", text, brief: "the clients' pace differs", hint });
        }
        found
    }

    /// Returns the numerator and the denominator of a figure that was collected as context.
    fn figure(&self, name: &str) -> Option<(u128, u128)> {
        self.context()
            .find(|&(other, _, whole)| other == name && whole > 0)
            .map(|(_, part, whole)| (part, whole))
    }

    fn think_time(&self) -> Option<VirtualDuration> {
        let (total, runs) = self.figure(THINK_TIME)?;
        Some(VirtualDuration(u64::try_from(total / runs).ok()?.saturating_mul(1_000)))
    }
}
