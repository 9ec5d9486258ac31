//! Chooses the runs of a guided search, which branches from the rare states that earlier runs have reached.
//!
//! ```text
//! run ─▶ features, each with the time at which it first appeared   (`guide/features.rs`)
//!     ─▶ a rare feature from which few runs have branched          (this file)
//!     ─▶ that run's seed and faults up to then, and new faults     (`description/branch.rs`)
//!        that often repeat the causes of other features           (`description/episode.rs`)
//! ```
//!
//! Runs are deterministic, so a branch reaches the same state again without a snapshot. Each run is chosen from the results of a
//! fixed set of earlier ones (see [`lookahead`]), so the search does not depend on the number of threads.
//!
//! The first seed determines the whole search. It uses only two threads after its eighth run, and one more for every twelve runs.
//! From then on, a seed in the output is only a number, so a failure is saved as a file, and so is the first run to reach each
//! assertion. A search that continues an unfinished file runs the file's seeds again first.

mod budget;
mod features;

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anachron_node::Random;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
use budget::Budget;
use features::{SERVER_WEIGHT, Sighting};

use crate::hosts::Outcome;
use crate::hosts::description::{Brancher, ClusterFile, Episode, Plan, Trunk};

/// The IDs of the random streams with which a run's starting point and its new faults are chosen.
const CHOICE_STREAM: u64 = 0x6775_6964_6500;
const FAULT_STREAM: u64 = CHOICE_STREAM + 1;

/// The number of runs at the start that are ordinary seeds.
const FIRST_ORDINARY_RUNS: u64 = 8;

/// The number of features whose causes a branch may repeat.
const EPISODES: usize = 24;

/// The ends of the periods, in percent of a run, for each of which a feature keeps one example. An early example has the most time
/// left, but the servers may have no data yet. An example from after the last period is used only if there is no other.
const PERIODS: [u64; 3] = [15, 35, 60];

/// The number of branches after which a new example replaces one. A feature does not show the whole state, so an example may be a
/// dead end.
const WORN_OUT: u32 = 4;

/// The number of features that a family may have before they share its weight, and before further ones are ignored.
const SMALL_FAMILY: u32 = 4;
const MAX_FAMILY: u32 = 256;

/// Returns how many of the runs just before the one at `index` may still be unfinished when it starts.
///
/// A discovery goes unused for that many runs, so the number stays a small fraction of the search.
pub(crate) fn lookahead(index: u64) -> u64 {
    if index < FIRST_ORDINARY_RUNS { index } else { (1 + index / 12).min(255) }
}

/// One run of a guided search.
pub(crate) struct Case {
    /// Its seed and faults.
    pub plan: Plan,
    index: u64,
    /// The time up to which it repeats another run. `None` for an ordinary seed.
    cut: Option<VirtualTime>,
}

impl Case {
    /// Returns whether the plan is not the one that its seed generates.
    pub(crate) fn is_branch(&self) -> bool {
        self.cut.is_some()
    }
}

/// What a run has shown.
struct Observation {
    /// `None` if it has failed, because its branches would mostly find the same failure.
    trunk: Option<Trunk>,
    cut: Option<VirtualTime>,
    sightings: Vec<Sighting>,
}

/// A run from which others can branch.
struct Parent {
    trunk: Trunk,
    /// The time and index of each of its features.
    features: Vec<(VirtualTime, usize)>,
}

/// A point at which a run first showed a feature.
#[derive(Clone)]
struct Example {
    parent: Arc<Parent>,
    time: VirtualTime,
    host: NodeId,
    /// The number of times that it has been chosen.
    branches: u32,
}

enum Choice {
    /// The seed at this distance from the first.
    Ordinary(u64),
    /// The point from which the run branches, and the causes of other features.
    Branch(Example, Vec<Episode>),
}

#[derive(Default)]
struct Feature {
    weight: f64,
    family: usize,
    /// The number of runs that have reached it, other than by repeating a prefix.
    runs: u32,
    /// The number of runs that have branched from it.
    branches: u32,
    /// In order of time.
    examples: Vec<Example>,
}

#[derive(Default)]
struct State {
    features: Vec<Feature>,
    feature_indexes: HashMap<u64, usize>,
    family_sizes: Vec<u32>,
    family_indexes: HashMap<u64, usize>,
    /// The number of runs whose observations the features include, and the observations of later ones.
    learned: u64,
    observations: SortedMap<u64, Option<Observation>>,
    /// The number of runs that have been chosen, and the choices for those that have not run yet.
    chosen: u64,
    choices: SortedMap<u64, Choice>,
    budget: Budget,
}

/// The state of a guided search, which its threads share.
pub(crate) struct Guide {
    brancher: Brancher,
    first_seed: u64,
    state: Mutex<State>,
}

impl Guide {
    /// Starts a search whose runs are numbered from `first_seed`. Returns `None` if the file has no random faults.
    pub(crate) fn new(file: &ClusterFile, first_seed: u64) -> Option<Self> {
        Some(Self { brancher: Brancher::new(file)?, first_seed, state: Mutex::default() })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the run with the number `seed`. The runs before its [`lookahead`] must have been [recorded](Self::record).
    pub(crate) fn case(&self, seed: u64) -> Case {
        let index = seed - self.first_seed;
        // The first run may be repeated, to confirm the results in a file.
        let choice = if index < FIRST_ORDINARY_RUNS { Choice::Ordinary(index) } else { self.choice(index) };
        let (Example { parent, time, host, .. }, episodes) = match choice {
            Choice::Branch(example, episodes) => (example, episodes),
            Choice::Ordinary(offset) => {
                return Case { plan: self.brancher.ordinary(self.first_seed + offset), index, cut: None };
            }
        };
        let focus = (host.index() < self.brancher.servers().len()).then_some(host);
        let mut random = Random::new(seed, FAULT_STREAM);
        let plan = self.brancher.branch(&parent.trunk, time, focus, &episodes, &mut random);
        Case { plan, index, cut: Some(time) }
    }

    fn choice(&self, index: u64) -> Choice {
        let state = &mut *self.lock();
        while state.chosen <= index {
            let next = state.chosen;
            while state.learned < next - lookahead(next) {
                let observation =
                    state.observations.remove(&state.learned).expect("the run has been recorded");
                state.learn(observation, self.brancher.duration());
            }
            let mut random = Random::new(self.first_seed + next, CHOICE_STREAM);
            let choice = if state.budget.allows_branch()
                && let Some(example) = state.choose(&self.brancher, &mut random)
            {
                Choice::Branch(example, state.episodes(&self.brancher, &mut random))
            } else {
                Choice::Ordinary(state.budget.ordinary)
            };
            state.budget.spend(matches!(choice, Choice::Branch(..)));
            state.choices.insert(next, choice);
            state.chosen += 1;
        }
        state.choices.remove(&index).unwrap_or(Choice::Ordinary(index))
    }

    /// Records a run's outcome, if it has one. `assertions` has the time, host and name of each assertion that it has reached.
    pub(crate) fn record(
        &self,
        case: &Case,
        outcome: Option<&Outcome>,
        assertions: &[(VirtualTime, NodeId, String)],
        has_failed: bool,
    ) {
        let observation = outcome.map(|outcome| Observation {
            trunk: (!has_failed).then(|| self.brancher.trunk(&case.plan, Some(outcome))),
            cut: case.cut,
            sightings: features::find(outcome, assertions, self.brancher.servers()),
        });
        self.lock().observations.insert(case.index, observation);
    }
}

fn period(time: VirtualTime, duration: VirtualDuration) -> usize {
    PERIODS.partition_point(|percent| percent * (duration.0 / 100) <= time.0)
}

/// Returns an index with a probability that is proportional to its odds, or `None` if all are zero.
fn pick_index(odds: &[f64], random: &mut Random) -> Option<usize> {
    let fraction = f64::from(u32::try_from(random.below(1 << 30)).ok()?) / f64::from(1 << 30);
    let mut rest = fraction * odds.iter().sum::<f64>();
    odds.iter().position(|odds| {
        rest -= odds;
        rest < 0.0
    })
}

impl Feature {
    /// Returns the index of a random example. The feature must have one.
    fn pick_example(&self, duration: VirtualDuration, random: &mut Random) -> usize {
        let count = self.examples.partition_point(|example| period(example.time, duration) < PERIODS.len());
        usize::try_from(random.below(count.max(1) as u64)).expect("the index is in range")
    }
}

impl State {
    /// Returns the index of a feature, or `None` if it is new and its family is full.
    fn index(&mut self, sighting: &Sighting) -> Option<usize> {
        if let Some(&index) = self.feature_indexes.get(&sighting.id) {
            return Some(index);
        }
        let family = *self.family_indexes.entry(sighting.family).or_insert_with(|| {
            self.family_sizes.push(0);
            self.family_sizes.len() - 1
        });
        if self.family_sizes[family] == MAX_FAMILY {
            return None;
        }
        self.family_sizes[family] += 1;
        self.feature_indexes.insert(sighting.id, self.features.len());
        self.features.push(Feature { weight: sighting.weight, family, ..Feature::default() });
        Some(self.features.len() - 1)
    }

    fn learn(&mut self, observation: Option<Observation>, duration: VirtualDuration) {
        self.learned += 1;
        let Some(Observation { trunk, cut, sightings }) = observation else { return };
        let known = self.features.len();
        let seen: Vec<(usize, &Sighting)> =
            sightings.iter().filter_map(|sighting| Some((self.index(sighting)?, sighting))).collect();
        if self.features[known..].iter().any(|feature| feature.weight >= SERVER_WEIGHT) {
            self.budget.reward(cut.is_some());
        }
        let features = seen.iter().map(|(index, sighting)| (sighting.time, *index)).collect();
        let parent = trunk.map(|trunk| Arc::new(Parent { trunk, features }));
        for (index, &Sighting { time, host, .. }) in
            seen.into_iter().filter(|(_, seen)| Some(seen.time) > cut)
        {
            let Feature { runs, examples, .. } = &mut self.features[index];
            *runs += 1;
            if let Some(parent) = parent.clone().filter(|_| time.0 < duration.0) {
                let example = Example { parent, time, host, branches: 0 };
                match examples
                    .binary_search_by_key(&period(time, duration), |other| period(other.time, duration))
                {
                    Ok(slot) if examples[slot].branches >= WORN_OUT => examples[slot] = example,
                    Ok(_) => {}
                    Err(slot) => examples.insert(slot, example),
                }
            }
        }
    }

    /// Returns the odds of repeating the causes of a feature, which fall with its frequency.
    fn rarity(&self, feature: &Feature) -> f64 {
        if feature.examples.is_empty() {
            return 0.0;
        }
        let family_size = f64::from(self.family_sizes[feature.family].max(SMALL_FAMILY));
        feature.weight * feature.weight / family_size / (f64::from(feature.runs) + 1.0)
    }

    /// Returns the odds of branching from a feature. They fall with the square of its frequency and of its branches, so a
    /// discovery gets most of the next runs, and nothing is ever ruled out.
    fn odds(&self, feature: &Feature, duration: VirtualDuration) -> f64 {
        let Some(first) = feature.examples.first() else { return 0.0 };
        let percent_left = u32::try_from(100 * (duration.0 - first.time.0) / duration.0).unwrap_or(0);
        let promise = f64::from(10 + percent_left) / (f64::from(feature.branches) + 4.0);
        self.rarity(feature) / (f64::from(feature.runs) + 1.0) * promise * promise
    }

    fn choose(&mut self, brancher: &Brancher, random: &mut Random) -> Option<Example> {
        let duration = brancher.duration();
        let odds: Vec<f64> = self.features.iter().map(|feature| self.odds(feature, duration)).collect();
        let feature = &mut self.features[pick_index(&odds, random)?];
        let slot = feature.pick_example(duration, random);
        feature.examples[slot].branches += 1;
        let example = feature.examples[slot].clone();
        // Features that appear together, such as the lines of one burst, describe one state.
        let tolerance = brancher.timeout().0 / 50;
        for &(time, index) in &example.parent.features {
            self.features[index].branches += u32::from(time.0.abs_diff(example.time.0) <= tolerance);
        }
        Some(example)
    }

    fn episodes(&self, brancher: &Brancher, random: &mut Random) -> Vec<Episode> {
        let odds: Vec<f64> = self.features.iter().map(|feature| self.rarity(feature)).collect();
        let episode = |_| {
            let feature = &self.features[pick_index(&odds, random)?];
            let example = &feature.examples[feature.pick_example(brancher.duration(), random)];
            brancher.episode(&example.parent.trunk, example.time)
        };
        (0..EPISODES).filter_map(episode).collect()
    }
}
