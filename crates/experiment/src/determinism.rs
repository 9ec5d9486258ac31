//! Detects nondeterministic replicas by running a seed again.
//!
//! A replica that uses `thread_rng`, iterates over a `HashMap` or reads the wall clock produces failures that cannot be replayed
//! or shrunk. [`check`] reports the first event at which two runs of one seed differ. It can miss nondeterminism that did not
//! affect the runs that it compared.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_sim::Environment;
use anachron_trace::{Event, EventKind, Fingerprint, Recorder};

use crate::Experiment;

/// The number of traces to compare with the first one when locating a difference.
const TRACE_ATTEMPTS: usize = 8;

/// The maximum number of characters to show from an event's description.
const MAX_EVENT_LENGTH: usize = 240;

/// Evidence that one seed produced different runs.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub struct Nondeterminism {
    /// The seed.
    pub seed: u64,
    /// The first event that differs, as it occurred in each of two runs. `None` if all later runs of the seed
    /// had the same trace.
    pub events: Option<[String; 2]>,
}

impl fmt::Display for Nondeterminism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "the strategy is nondeterministic: two runs of seed {} differ", self.seed)?;
        match &self.events {
            Some([first, second]) => write!(
                f,
                "The first event that differs:\n  one run:   {first}\n  the other: {second}\n\
                 hint: use `cx.random()`, `cx.now()` and `BTreeMap` instead of `thread_rng`, the system clock and `HashMap`"
            ),
            None => f.write_str(
                "hint: the traces of later runs agree; look for state shared between runs, such as a `static`, \
                 or a `Hash` that depends on an address",
            ),
        }
    }
}

/// Returns whether to run a passing seed twice, given its index in the range of seeds.
///
/// This selects the first few seeds and every sixteenth, which adds about 6% to a long campaign.
pub(crate) fn is_sampled(index: u64) -> bool {
    index < 6 || index.is_multiple_of(16)
}

/// Runs `seed` again and compares the result with `fingerprint`, which is from an earlier run.
///
/// Returns `None` if the fingerprints are equal or `interrupted` is set.
pub fn check(
    experiment: &Experiment,
    seed: u64,
    fingerprint: Fingerprint,
    interrupted: &AtomicBool,
) -> Option<Nondeterminism> {
    let environment = experiment.environment(seed);
    if experiment.run_monitored(&environment, interrupted).0.fingerprint == fingerprint {
        return None;
    }
    let first = record_trace(experiment, &environment, interrupted);
    let events = (0..TRACE_ATTEMPTS)
        .find_map(|_| first_difference(&first, &record_trace(experiment, &environment, interrupted)));
    // Interrupted runs differ even if the replica is deterministic.
    (!interrupted.load(Ordering::Relaxed)).then_some(Nondeterminism { seed, events })
}

fn record_trace(experiment: &Experiment, environment: &Environment, interrupted: &AtomicBool) -> Vec<Event> {
    let mut recorder = Recorder::default();
    experiment.strategy.simulate(environment, &mut recorder, interrupted);
    recorder.events
}

fn first_difference(first: &[Event], second: &[Event]) -> Option<[String; 2]> {
    let index = (0..first.len().max(second.len())).find(|&index| first.get(index) != second.get(index))?;
    let texts = [first.get(index), second.get(index)];
    let mut texts = texts.map(|event| event.map_or("the run has ended".to_owned(), describe));
    if texts[0] == texts[1] {
        texts = [&first[index], &second[index]].map(|event| format!("{event:?}"));
    }
    let common = texts[0].chars().zip(texts[1].chars()).take_while(|(a, b)| a == b).count();
    Some(texts.map(|text| excerpt(&text, common)))
}

fn describe(event: &Event) -> String {
    let description = match &event.what {
        EventKind::Sent { from, to, label, .. } => format!("{from} sends to {to}: {label}"),
        EventKind::Timer { node, label } => format!("timer {label} fires on {node}"),
        EventKind::Appended { node, label } => format!("{node} appends {label}"),
        EventKind::Role { node, role, term, commit, .. } => {
            format!("{node} is {role} in term {term}, with commit index {commit}")
        }
        EventKind::Note { node, text } | EventKind::Broken { node, text, .. } => format!("{node} {text}"),
        other => format!("{other:?}"),
    };
    format!("at {}, {description}", event.time)
}

/// Shortens a long text to its start and the characters around index `focus`.
fn excerpt(text: &str, focus: usize) -> String {
    let half = MAX_EVENT_LENGTH / 2;
    let start = focus.saturating_sub(half / 2).max(half);
    let mut excerpt: String = text.chars().take(half).collect();
    if start > half {
        excerpt.push('…');
    }
    excerpt.extend(text.chars().skip(start).take(half));
    if text.chars().count() > start + half {
        excerpt.push('…');
    }
    excerpt
}
